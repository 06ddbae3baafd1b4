//! Manages the subscriptions of external systems.
//!
//! A subscription's target is a webhook, a broker or a mail server that gets deliveries, a feed that is only read, or a
//! *synced calendar* such as Google's, which is both read and written.
//!
//! This file lists, adds and removes subscriptions, and rotates their secrets. `edit` changes them, `connection` tests them, and
//! `replay` sends events again. `system` is a subscription's name or ID. The core stores subscriptions, and `services().targets`
//! talks to the external systems.

mod connection;
pub(super) mod counts;
mod edit;
pub(super) mod filter;
mod kind;
mod ownership;
mod preview;
pub(super) mod redact;
mod replay;
mod target;

use std::collections::BTreeSet;
use std::time::Duration;

use axum::{Extension, Json};
use fasti_base::error::CommandError;
use fasti_base::ids::{OfficeId, ResourceId};
use fasti_base::warning::{Warning, WarningListsIfAny};
use fasti_calendar::Zone;
use fasti_model::command::{self, EditSubscription, SubscriptionView, Subscriptions, Unsubscribe};
use fasti_model::systems::{
    Direction, Format, NewSubscription, Secret, Start, SubscriptionEdit, Target,
};
use fasti_query::Reader;
use fasti_replication::notice::systems::{Filter, SystemState};
use fasti_webhook::Secret as Key;
use jiff::Timestamp;
use jiff::civil::{Date, Time};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

pub(crate) use self::connection::{CHECK, TEST, check, test};
pub(crate) use self::edit::{EDIT, edit};
use self::filter::FilterNames;
use self::kind::Kind;
pub(crate) use self::preview::{PREVIEW, preview};
pub(crate) use self::replay::{REPLAY, RESOLVE, replay, resolve};
use self::target::{TargetFields, stored_types};
use crate::guard::audit::{self, Did};
use crate::http::extract::Id;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging};
use crate::http::problem::{Problem, invalid};
use crate::http::response::{Created, DroppedDeliveries, NoContent};
use crate::state::AppState;
use crate::v1::idempotency::Idempotent;

/// How long the previous secret stays valid after a rotation, so that all receivers can switch to the new one.
const ROTATION: Duration = Duration::from_secs(24 * 3600);
/// A type that no change has. A filter with only this type delivers nothing.
const NO_CHANGES: &str = "none";

/// The description of the path parameter, for OpenAPI.
pub(super) const NAME: &str = "The subscription's name or ID.";

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "NewSubscription")]
pub(crate) struct SubscribeBody {
    #[schemars(length(min = 1, max = 64))]
    name: String,
    /// A webhook's URL, or another target from docs/systems.md. Credentials in it are never returned.
    callback_url: String,
    /// If omitted, an HTTP URL is a webhook, unless its path ends in `.ics`. Any other feed needs `feed`, or it is sent events.
    kind: Option<Kind>,
    /// For a synced calendar. `send` imports nothing, and `receive` never writes to the calendar. The default is `both`.
    direction: Option<Direction>,
    /// Options for the target. Webhooks accept `timeout_s` (15 by default), `ca` (PEM certificates that replace the
    /// system's), `headers`, `client_cert` and `client_key` (PEM text), `oauth`, and `accept_errors` (a 2xx response confirms even
    /// if its body reports an error or is a web page). Webhooks and brokers get adopted terms only. `proposals: true` adds first
    /// proposals, and `effective: false` every edit, approved or not.
    #[serde(default)]
    options: Map<String, Value>,
    /// Only these types of change: `policy_start`, `policy_update`, `policy_end`, `policy_cancel`, `event_update` or
    /// `event_cancel`.
    #[serde(default)]
    types: BTreeSet<String>,
    /// Only events in these calendars, by ID or title.
    #[serde(default)]
    calendars: BTreeSet<String>,
    /// Only changes by these offices.
    #[serde(default)]
    offices: BTreeSet<OfficeId>,
    /// Only approved versions of policies.
    #[serde(default)]
    approved: bool,
    /// The default is `cloudevents`. `plain` sends only policies, unless `types` names other changes.
    format: Option<Format>,
    /// The name or ID of a resource whose calendar this system is. It receives the resource's bookings, and its own events
    /// book the resource.
    room: Option<String>,
    /// The existing events to deliver: none (`now`), all (`beginning`), or those changed since a day or an RFC 3339 time. The default
    /// is all that have not ended, and `now` for mail.
    start: Option<String>,
    /// The signing secret: `whsec_` and 24 to 64 bytes in Base64. The default is random.
    secret: Option<String>,
}

/// A subscription and its delivery status.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Subscription {
    #[serde(flatten)]
    view: SubscriptionView,
    /// The target's options, without secrets.
    options: Value,
    format: Format,
    /// Null for targets other than webhooks and feeds, and for an HTTP URL that is paused until an edit gives it a kind.
    kind: Option<Kind>,
    direction: Direction,
    /// Whether its last test or check failed, and nothing has succeeded since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    test_failed: bool,
    /// The signing secret. Returned only on creation and rotation.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    secret: Option<String>,
    /// After a rotation: the expiration time of the previous secret (Unix milliseconds).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "i64")]
    old_secret_until: Option<i64>,
    #[serde(flatten, with = "WarningListsIfAny")]
    warnings: Vec<Warning>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct SubscriptionList {
    /// Sorted by name.
    subscriptions: Vec<Subscription>,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const LIST: Doc = Doc::new("listSubscriptions", "List this node's subscriptions");

pub(crate) async fn list(app: AppState, paging: Paging) -> Result<Json<SubscriptionList>, Problem> {
    let page = app.handle.list(Subscriptions, paging.range()?).await?;
    let mut subscriptions = Vec::new();
    for view in page.items {
        subscriptions.push(shown(&app, view).await?);
    }
    Ok(Json(SubscriptionList { subscriptions, next: Next::after_key(page.next) }))
}

/// The subscription with this name or ID.
pub(super) async fn find(app: &AppState, system: String) -> Result<SubscriptionView, Problem> {
    let is_match = |view: &SubscriptionView| view.name == system || view.id.to_string() == system;
    let found = app.handle.ask(Subscriptions).await?.into_iter().find(is_match);
    found.ok_or_else(|| CommandError::UnknownSystem(system).into())
}

/// Adds the details of a subscription's target, which the core does not interpret, and redacts those that the caller may not see.
async fn shown(app: &AppState, mut view: SubscriptionView) -> Result<Subscription, Problem> {
    let id = view.id;
    let read = move |reader: Reader<'_>| {
        Ok::<_, Problem>(fasti_outbox::has_failed_test(reader.disk(), id)?)
    };
    let test_failed = view.state != SystemState::Active && app.handle.read(read).await?;

    let target = Target { url: view.url.clone(), options: view.options.clone() };
    let targets = &app.handle.services().targets;
    view.problem = match (view.problem, targets.read_problem(view.id)) {
        // An earlier test's error must not hide a current one.
        (Some(tested), Some(read)) if test_failed && tested != read => {
            Some(format!("{read}; {tested}"))
        }
        (problem, read) => problem.or(read),
    };

    if redact::applies_to(&app.handle.viewer, &view.url) && !ownership::is_own(app, &target) {
        view.url = redact::url(&view.url);
        view.problem = view.problem.as_deref().map(redact::problem);
    }
    Ok(Subscription {
        view,
        test_failed,
        options: targets.describe(&target),
        format: target.options.format(),
        kind: Kind::of(&target),
        direction: target.direction(),
        secret: None,
        old_secret_until: None,
        warnings: Vec::new(),
    })
}

pub(crate) const READ: Doc =
    Doc::new("readSubscription", "Get a subscription").path(NAME).errors(&[404]);

pub(crate) async fn read(app: AppState, Id(system): Id) -> Result<Json<Subscription>, Problem> {
    let view = find(&app, system).await?;
    Ok(Json(shown(&app, view).await?))
}

pub(crate) const ADD: Doc = Doc::new("subscribe", "Subscribe an external system").details(
    "The system receives each changed event's latest state at least once, with retries until it confirms. The signing secret \
     (Standard Webhooks) is shown only in this response.",
);

pub(crate) async fn add(
    app: AppState,
    Idempotent(key, body): Idempotent<SubscribeBody>,
) -> Result<(Extension<Did>, Created<Json<Subscription>>), Problem> {
    let new = parse(&app, body).await?;
    let done = audit::did(format!("added system {:?} ({})", new.name, destination(&new.target)));
    let warnings = FilterNames::load(&app).await?.warnings(&new.filter, &new.target, &new.name);

    let view = app.handle.ask_once(new, key).await?;
    // On a retry, the stored secret is not the one that was just generated.
    let stored = app.handle.ask(command::Target { system: view.id.to_string() }).await?;
    ownership::check(&app, &stored.target)?;
    // If this user leaves, the subscription pauses.
    app.people.note_set_up(app.handle.viewer.name(), view.id.to_string()).await;

    let text = stored.secrets.first().map(|secret| Key::new(secret.0.clone()).to_text());
    let subscription = Subscription { secret: text, warnings, ..shown(&app, view).await? };
    Ok((done, Created(Json(subscription))))
}

/// Validates a new subscription, and resolves the names in it.
async fn parse(app: &AppState, body: SubscribeBody) -> Result<NewSubscription, Problem> {
    let fields = TargetFields {
        url: body.callback_url,
        options: body.options,
        format: body.format,
        kind: body.kind,
        direction: body.direction,
    };
    let mut target = fields.into_target(app)?;

    let room = match body.room {
        Some(named) => Some(resource(app, named).await?),
        None => None,
    };
    let filter = Filter {
        types: stored_types(app, &target, body.types),
        calendars: body.calendars,
        offices: body.offices,
        approved: body.approved,
        room,
    };
    let secret = match body.secret {
        Some(text) => {
            Key::from_text(&text).map_err(|error| invalid("secret", error.to_string()))?
        }
        None => new_secret()?,
    };

    let names = FilterNames::load(app).await?;
    names.resolve_option(&mut target, &body.name, None)?;
    Ok(NewSubscription {
        name: body.name,
        target,
        filter: names.resolve(filter, &Filter::default())?,
        start: parse_start(&app.zone, body.start.as_deref())?,
        secret: Secret(secret.into_bytes()),
    })
}

/// Describes a target for the audit log. The rest of its URL can be a credential.
pub(super) fn destination(target: &Target) -> String {
    let token = target.options.token().map(|name| format!(", token={name:?}")).unwrap_or_default();
    format!("{}, private={}{token}", redact::url(&target.url), target.gets_private_details())
}

/// The bookable resource with this name or ID.
async fn resource(app: &AppState, named: String) -> Result<ResourceId, Problem> {
    let mut all = app.handle.ask(command::Resources).await?;
    all.retain(|resource| resource.description.name == named || resource.id.to_string() == named);
    match &all[..] {
        [one] => Ok(one.id),
        [] => Err(invalid("room", CommandError::UnknownResource(named).to_string())),
        _ => Err(invalid("room", CommandError::AmbiguousResource(named).to_string())),
    }
}

fn new_secret() -> Result<Key, Problem> {
    let mut bytes = vec![0; 32];
    getrandom::fill(&mut bytes).map_err(|_| Problem::unexpected())?;
    Ok(Key::new(bytes))
}

/// Parses `now`, `beginning`, a day in `zone` or a timestamp.
fn parse_start(zone: &Zone, text: Option<&str>) -> Result<Start, Problem> {
    match text {
        None => Ok(Start::default()),
        Some("now") => Ok(Start::Now),
        Some("beginning") => Ok(Start::Beginning),
        Some(text) => moment(zone, "start", text).map(Start::Time),
    }
}

/// Parses the field `name` as a timestamp or as the start of a day in `zone`. Returns Unix milliseconds.
fn moment(zone: &Zone, name: &str, text: &str) -> Result<i64, Problem> {
    if let Ok(at) = text.parse::<Timestamp>() {
        return Ok(at.as_millisecond());
    }

    if text.len() == "2024-04-01".len()
        && let Ok(day) = text.parse::<Date>()
        && let Some(at) = zone.to_timestamp(day.to_datetime(Time::midnight()))
    {
        return Ok(at.as_millisecond());
    }
    Err(invalid(
        name,
        "expected a date such as 2024-04-01, or a timestamp such as 2024-04-01T09:00:00Z",
    ))
}

pub(crate) const REMOVE: Doc =
    Doc::new("unsubscribe", "Remove a subscription and its delivery records")
        .path(NAME)
        .errors(&[404]);

pub(crate) async fn remove(
    app: AppState,
    Id(system): Id,
) -> Result<(DroppedDeliveries, NoContent), Problem> {
    let system = ownership::managed(&app, system).await?;
    let view = find(&app, system.clone()).await?;
    app.handle.ask(Unsubscribe { system }).await?;
    Ok((DroppedDeliveries((view.pending + view.dead).into()), NoContent))
}

pub(crate) const ROTATE: Doc = Doc::new("rotateSecret", "Rotate a subscription's signing secret")
    .details("The new secret is shown only in this response. For one day, deliveries are signed with both secrets.").path(NAME).errors(&[404]);

pub(crate) async fn rotate(app: AppState, Id(system): Id) -> Result<Json<Subscription>, Problem> {
    let system = ownership::managed(&app, system).await?;
    let secret = new_secret()?;
    let text = secret.to_text();
    let until = (Timestamp::now() + ROTATION).as_millisecond();

    let secret = Some((Secret(secret.into_bytes()), until));
    let edit = SubscriptionEdit { secret, ..SubscriptionEdit::default() };
    let view = app.handle.ask(EditSubscription { system, edit }).await?;
    Ok(Json(Subscription {
        secret: Some(text),
        old_secret_until: Some(until),
        ..shown(&app, view).await?
    }))
}
