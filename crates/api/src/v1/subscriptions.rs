//! Manages the subscriptions of external systems.
//!
//! A subscription's target is a webhook, a broker or a mail server that gets deliveries, a feed that is only read, or a
//! *synced calendar* such as Google's, which is both read and written.
//!
//! This file lists, adds, removes and tests subscriptions, and rotates their secrets. `edit` changes them, and `replay` sends
//! events again. `system` is a subscription's name or ID. The core stores subscriptions, and `services().targets` talks to the
//! external systems.

mod advice;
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
use std::sync::Arc;
use std::time::Duration;

use axum::{Extension, Json};
use fasti_core::command::{
    self, EditSubscription, Once, SaveTestResult, SubscriptionView, Subscriptions, Unsubscribe,
};
use fasti_core::ids::ResourceId;
use fasti_core::outbox::{
    self, Direction, Filter, Format, NewSubscription, Secret, Start, SubscriptionEdit, SystemState,
    Target,
};
use fasti_core::query::Reader;
use fasti_core::{CommandError, OfficeId};
use fasti_webhook::Secret as Key;
use jiff::Timestamp;
use jiff::civil::{Date, Time};
use jiff::tz::TimeZone;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use self::counts::MissingPolicies;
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
    /// If omitted, an HTTP URL whose path ends in `.ics` is a feed. Any other HTTP URL gets a GET, which follows
    /// redirects, and is refused if it returns iCalendar.
    kind: Option<Kind>,
    /// For a synced calendar. `send` imports nothing, and `receive` never writes to the calendar. The default is `both`.
    direction: Option<Direction>,
    /// Options for the target. Webhooks accept `timeout_s` (15 by default), `ca` (PEM certificates that replace the
    /// system's), `headers`, `client_cert` and `client_key` (PEM text), `oauth`, and `accept_errors` (a 2xx response confirms even
    /// if its body reports an error). With `effective`, a change to a policy is sent only once it is approved.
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
    /// The earliest changes to deliver: `now` (the default), `beginning`, a day or an RFC 3339 time.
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
    /// Null for targets other than webhooks and feeds.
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
    /// After creation or an edit: for example, a filter that matches nothing or leaves out changes, or that the system gets
    /// unapproved changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
    /// After creation, or an edit of the target or filter. Absent if no policy is missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "MissingPolicies")]
    missing: Option<MissingPolicies>,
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
    let read =
        move |reader: Reader<'_>| Ok::<_, Problem>(outbox::has_failed_test(reader.disk(), id)?);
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
        format: target.format(),
        kind: Kind::of(&target),
        direction: target.direction(),
        secret: None,
        old_secret_until: None,
        warnings: Vec::new(),
        missing: None,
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
    let mut warnings = FilterNames::load(&app).await?.warnings(&new.filter, &new.target, &new.name);
    warnings.extend(kind::warning(&new.target));
    warnings.extend(advice::warnings(&new.filter, &new.target));

    let view = app.handle.ask(Once { key, request: new }).await?;
    // On a retry, the stored secret is not the one that was just generated.
    let stored = app.handle.ask(command::Target { system: view.id.to_string() }).await?;
    ownership::check(&app, &stored.target)?;
    // If this user leaves, the operator is shown what they set up.
    app.people.note_set_up(app.handle.viewer.name(), view.id.to_string()).await;

    let text = stored.secrets.first().map(|secret| Key::new(secret.0.clone()).to_text());
    let missing = counts::missing(&app, &view).await?;
    let subscription = Subscription { secret: text, warnings, missing, ..shown(&app, view).await? };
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
    if body.kind.is_none() {
        kind::probe(app, &mut target).await?;
    }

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
        filter: names.resolve(filter, &Filter::default()),
        start: body.start.map_or(Ok(Start::Now), |text| parse_start(&text))?,
        secret: Secret(secret.into_bytes()),
    })
}

/// Describes a target for the audit log. The rest of its URL can be a credential.
pub(super) fn destination(target: &Target) -> String {
    let token = target.token().map(|name| format!(", token={name:?}")).unwrap_or_default();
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

/// Parses `now`, `beginning`, a day in UTC or a timestamp.
fn parse_start(text: &str) -> Result<Start, Problem> {
    match text {
        "now" => Ok(Start::Now),
        "beginning" => Ok(Start::Beginning),
        _ => moment("start", text).map(Start::Time),
    }
}

/// Parses the field `name` as a timestamp or as the start of a day in UTC. Returns Unix milliseconds.
fn moment(name: &str, text: &str) -> Result<i64, Problem> {
    if let Ok(at) = text.parse::<Timestamp>() {
        return Ok(at.as_millisecond());
    }

    if text.len() == "2024-04-01".len()
        && let Ok(day) = text.parse::<Date>()
        && let Ok(at) = TimeZone::UTC.to_timestamp(day.to_datetime(Time::midnight()))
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

#[derive(Serialize, JsonSchema)]
pub(crate) struct TestResult {
    delivered: bool,
    /// The system's response, if it accepted the message.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    answer: Option<String>,
    /// The error, if it did not.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    problem: Option<String>,
}

pub(crate) const TEST: Doc = Doc::new("testSubscription", "Send a test message")
    .details("The message has the type `fasti_test`. A failure makes the subscription `failing` until a test or a delivery succeeds.")
    .path(NAME)
    .errors(&[404]);

const TEST_HINT: &str = "a test has the type fasti_test and no policy_id, and a receiver should answer it with 200 and store nothing";

pub(crate) async fn test(app: AppState, Id(system): Id) -> Result<Json<TestResult>, Problem> {
    let system = ownership::managed(&app, system).await?;
    let subscription = app.handle.ask(command::Target { system }).await?;
    let result = app.handle.services().targets.test(Arc::clone(&subscription)).await;
    let problem = result.as_ref().err().map(ToString::to_string);
    save_result(&app, &subscription, problem.clone()).await;

    let is_webhook = subscription.target.kind() == Some(outbox::TargetKind::Webhook);
    let problem =
        problem.map(|problem| if is_webhook { format!("{problem}; {TEST_HINT}") } else { problem });
    Ok(Json(TestResult { delivered: result.is_ok(), answer: result.ok(), problem }))
}

/// The caller gets the result even if the node cannot store it, as with a full disk.
async fn save_result(app: &AppState, tested: &outbox::Subscription, problem: Option<String>) {
    let result = SaveTestResult { subscription: tested.id, target: tested.target.clone(), problem };
    if let Err(error) = app.handle.ask(result).await {
        tracing::warn!(%error, "the result of a subscription's test was not stored");
    }
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct CheckResult {
    /// Whether every step succeeded.
    passed: bool,
    steps: Vec<CheckStep>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct CheckStep {
    step: String,
    /// The error. Null if the step succeeded.
    problem: Option<String>,
}

pub(crate) const CHECK: Doc =
    Doc::new("checkSubscription", "Check every operation that a subscription needs")
        .details("For a synced calendar, this creates test events there and deletes them again.")
        .path(NAME)
        .errors(&[404]);

pub(crate) async fn check(app: AppState, Id(system): Id) -> Result<Json<CheckResult>, Problem> {
    let system = ownership::managed(&app, system).await?;
    let subscription = app.handle.ask(command::Target { system }).await?;
    let steps = app.handle.services().targets.check(Arc::clone(&subscription)).await;
    let failure =
        steps.iter().find_map(|(_, result)| result.as_ref().err()).map(ToString::to_string);
    let passed = failure.is_none();
    save_result(&app, &subscription, failure).await;

    let steps = steps.into_iter().map(|(step, result)| CheckStep {
        step,
        problem: result.err().map(|error| error.to_string()),
    });
    Ok(Json(CheckResult { passed, steps: steps.collect() }))
}
