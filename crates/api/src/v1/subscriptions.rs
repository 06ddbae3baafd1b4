//! Manages the subscriptions of external systems.
//!
//! A subscription has a *target*, which is a URL with JSON options, and a *filter*, which selects the changes to deliver. A
//! target is a webhook, a broker or a mail server that gets deliveries, a feed that is only read, or a *synced calendar* such
//! as Google's, which is both read and written. A delivery is *dead* once the node has given up retrying it.

pub(super) mod counts;
pub(super) mod filter;
mod kind;
mod ownership;
mod preview;
pub(super) mod redact;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::{Extension, Json};
use fasti_core::command::{
    self, EditSubscription, Once, Replay, Replayed, SaveTestResult, SubscriptionView,
    Subscriptions, Unsubscribe,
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
use serde_json::{Map, Value, json};

use self::counts::{EventCount, MissingPolicies};
use self::filter::FilterNames;
use self::kind::Kind;
pub(crate) use self::preview::{PREVIEW, preview};
use crate::guard::audit::{self, Did};
use crate::http::extract::Id;
use crate::http::json::JsonObject;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging};
use crate::http::problem::{Problem, invalid};
use crate::http::response::{Accepted, Created, DroppedDeliveries, NoContent};
use crate::state::AppState;
use crate::v1::idempotency::Idempotent;

/// How long the previous secret stays valid after a rotation, so that all receivers can switch to the new one.
const ROTATION: Duration = Duration::from_secs(24 * 3600);
/// A type that no change has. A filter with only this type delivers nothing.
const NO_CHANGES: &str = "none";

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
    /// system's), `headers`, `client_cert` and `client_key` (PEM text), and `oauth`.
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

/// Changes to a subscription. Absent fields keep their values. See `NewSubscription` for their meanings.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct EditSubscriptionBody {
    name: Option<String>,
    callback_url: Option<String>,
    kind: Option<Kind>,
    direction: Option<Direction>,
    /// Replaces all options.
    options: Option<Map<String, Value>>,
    /// Changes these options and keeps the others. A key is a name or a path such as `headers/X-Key`. Null removes the option.
    set_options: Option<Map<String, Value>>,
    types: Option<BTreeSet<String>>,
    calendars: Option<BTreeSet<String>>,
    offices: Option<BTreeSet<OfficeId>>,
    approved: Option<bool>,
    format: Option<Format>,
    /// Changes stay queued while delivery is paused.
    paused: Option<bool>,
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
    /// After creation or an edit: the filter's values that match nothing.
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

/// Selects deliveries by `uid` or by `since`. Without either, it selects dead-lettered deliveries, and those that await a retry.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReplayBody {
    /// Replay this event.
    uid: Option<String>,
    /// Send a cancellation of `uid`, which this node must not have. For an event that was lost in a restore.
    #[serde(default)]
    cancel_unknown: bool,
    /// Replay every event that changed or was delivered since this day or RFC 3339 time, or since the `beginning`.
    since: Option<String>,
    /// Only failed deliveries from this day or time on.
    from: Option<String>,
    /// Only failed deliveries before this day or time.
    to: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ReplayResult {
    /// The number of deliveries queued immediately. With `since`, they are queued gradually instead.
    replayed: u64,
    /// With `since`: the events that the replay sends.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "EventCount")]
    events: Option<EventCount>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ResolveHeldChangesBody {
    keep: Side,
    /// List the events and change nothing.
    #[serde(default)]
    dry_run: bool,
}

/// The side whose versions are kept.
#[derive(Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum Side {
    /// Write Fasti's versions back to the calendar.
    Fasti,
    /// Apply the calendar's changes at every office.
    Remote,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct HeldChanges {
    /// The UIDs of the events that were held.
    uids: Vec<String>,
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

    let view = app.handle.ask(Once { key, request: new }).await?;
    // On a retry, the stored secret is not the one that was just generated.
    let stored = app.handle.ask(command::Target { system: view.id.to_string() }).await?;
    ownership::check(&app, &stored.target)?;
    app.people.note_set_up(app.handle.viewer.name(), view.id.to_string()).await;

    let text = stored.secrets.first().map(|secret| Key::new(secret.0.clone()).to_text());
    let missing = counts::missing(&app, &view).await?;
    let subscription = Subscription { secret: text, warnings, missing, ..shown(&app, view).await? };
    Ok((done, Created(Json(subscription))))
}

/// Validates a new subscription, and resolves the names in it.
async fn parse(app: &AppState, body: SubscribeBody) -> Result<NewSubscription, Problem> {
    let mut target =
        target(app, body.callback_url, body.options, body.format, body.kind, body.direction)?;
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

/// Whether the target gets no deliveries.
fn is_read_only(app: &AppState, target: &Target) -> bool {
    target.direction() == Direction::Receive || app.handle.services().targets.is_read_only(target)
}

/// The types to store in a target's filter. A read-only target gets [`NO_CHANGES`], but a receive-only calendar keeps its types
/// for when it is sent events again.
fn stored_types(app: &AppState, target: &Target, types: BTreeSet<String>) -> BTreeSet<String> {
    let keeps_types = !types.is_empty() && kind::is_synced(&target.url);
    if is_read_only(app, target) && !keeps_types {
        return BTreeSet::from([NO_CHANGES.to_owned()]);
    }
    types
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

/// Builds and validates a target. Its format, kind, direction and owning token are all stored among its options.
fn target(
    app: &AppState,
    url: String,
    mut options: Map<String, Value>,
    format: Option<Format>,
    kind: Option<Kind>,
    direction: Option<Direction>,
) -> Result<Target, Problem> {
    if direction.is_some() && !kind::is_synced(&url) {
        return Err(invalid("direction", "only a synced calendar can have a direction"));
    }
    options.extend(direction.map(|direction| ("direction".to_owned(), json!(direction))));

    if options.contains_key("kind") {
        return Err(invalid("options", "kind is not an option: use the kind field, or --kind"));
    }
    if let Some(kind) = kind {
        kind.declare(&url, &mut options)?;
    }

    options.extend(format.map(|format| ("format".to_owned(), json!(format))));
    // Only webhooks have this option, so the default is not stored.
    options.retain(|name, value| name != "format" || *value != json!(Format::default()));

    if let Some(name) = app.token_name() {
        options.entry("token").or_insert_with(|| name.into());
    }

    let target = Target { url, options: Value::Object(options).to_string() };
    // Validating another kind of target can touch this machine's files.
    ownership::check_kind(app, &target)?;
    app.handle
        .services()
        .targets
        .validate(&target)
        .map_err(|error| invalid(&error.field, error.problem))?;
    ownership::check(app, &target)?;
    Ok(target)
}

/// The URL with each `@` after its host as `%40`.
fn with_encoded_path(url: &str) -> String {
    let rest = url.split_once("://").map_or("", |(_, rest)| rest);
    let tail = rest.find(['/', '?', '#']).map_or("", |start| &rest[start..]);
    url[..url.len() - tail.len()].to_owned() + &tail.replace('@', "%40")
}

/// Sets `NAME` or `NAME/KEY`, or removes it if the value is null.
fn set_option(options: &mut Map<String, Value>, path: &str, value: Value) -> Result<(), Problem> {
    let (options, name) = match path.split_once('/') {
        Some((parent, key)) => (options.entry(parent).or_insert(json!({})).as_object_mut(), key),
        None => (Some(options), path),
    };

    let missing = || invalid("set_options", format!("the subscription has no option {path:?}"));
    let options = options.ok_or_else(missing)?;
    if value.is_null() {
        // A misspelled name must not pass for a removal.
        return options.shift_remove(name).map(drop).ok_or_else(missing);
    }
    options.insert(name.to_owned(), value);
    Ok(())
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

const NEW_VERSION: &str = "the subscription now gets other versions of policies, but the system keeps those that it has; send the new ones with `fasti subscription replay NAME --since beginning`";

pub(crate) const EDIT: Doc =
    Doc::new("editSubscription", "Edit, pause or resume a subscription").path(NAME).errors(&[404]);

pub(crate) async fn edit(
    app: AppState,
    Id(system): Id,
    JsonObject(body): JsonObject<EditSubscriptionBody>,
) -> Result<(Extension<Did>, Json<Subscription>), Problem> {
    let system = ownership::managed(&app, system).await?;
    let before = app.handle.ask(command::Target { system: system.clone() }).await?;

    let mut new_target = if body.changes_target() {
        Some(edited_target(&app, &before.target, &body).await?)
    } else {
        None
    };
    let filter = edited_filter(&app, &before, new_target.as_ref().unwrap_or(&before.target), &body);

    let names = FilterNames::load(&app).await?;
    let filter = names.resolve(filter, &before.filter);
    let name = body.name.as_ref().unwrap_or(&before.name);
    if let Some(target) = &mut new_target {
        names.resolve_option(target, name, Some(&before.target))?;
    }

    let target = new_target.as_ref().unwrap_or(&before.target);
    let mut warnings = names.warnings(&filter, target, name);
    warnings.extend(edit_warnings(&before, target, &filter, body.options.is_some()));

    let sets_target = new_target.is_some();
    let may_miss_policies = sets_target || filter != before.filter;
    let edit = SubscriptionEdit {
        name: body.name,
        target: new_target,
        filter: Some(filter),
        paused: body.paused,
        secret: None,
    };
    let done = audit::did(describe_edit(&before, &edit));
    let view = app.handle.ask(EditSubscription { system, edit }).await?;

    if sets_target {
        app.people.note_set_up(app.handle.viewer.name(), view.id.to_string()).await;
    }
    let missing = if may_miss_policies { counts::missing(&app, &view).await? } else { None };
    Ok((done, Json(Subscription { warnings, missing, ..shown(&app, view).await? })))
}

impl EditSubscriptionBody {
    fn changes_target(&self) -> bool {
        self.callback_url.is_some()
            || self.options.is_some()
            || self.set_options.is_some()
            || self.kind.is_some()
            || self.direction.is_some()
            || self.format.is_some()
    }
}

async fn edited_target(
    app: &AppState,
    old: &Target,
    body: &EditSubscriptionBody,
) -> Result<Target, Problem> {
    let url = body.callback_url.clone().unwrap_or_else(|| old.url.clone());
    let is_same_url = url == old.url;
    let options = edited_options(old, &url, body)?;

    // A feed that moves stays a feed. Any other new URL is treated as in `add`.
    let old_kind = Kind::of(old);
    let stays_feed = old_kind == Some(Kind::Feed) && kind::is_http(&url);
    let inherited_kind = if is_same_url || stays_feed { old_kind } else { None };
    let kind = body.kind.or(inherited_kind);

    // A stored URL stays valid, even if an `@` in its path now looks like the end of a password.
    let url_to_check = if is_same_url { with_encoded_path(&url) } else { url.clone() };
    let checked = target(app, url_to_check, options, body.format, kind, body.direction)?;
    let mut target = Target { url, ..checked };

    if kind.is_none() {
        kind::probe(app, &mut target).await?;
    } else if body.kind.is_none() && old.is_unchecked() {
        kind::mark_unchecked(&mut target);
    }
    Ok(target)
}

/// The stored options with a request's changes. They lack the kind, which [`target`] adds again.
fn edited_options(
    old: &Target,
    url: &str,
    body: &EditSubscriptionBody,
) -> Result<Map<String, Value>, Problem> {
    let mut options: Map<String, Value> = serde_json::from_str(&old.options).unwrap_or_default();
    options.shift_remove("kind");
    if !kind::is_synced(url) {
        options.shift_remove("direction");
    }

    if let Some(replacement) = &body.options {
        // New options must not silently change the format or the owner, or make a one-way sync two-way.
        options.retain(|name, _| matches!(name.as_str(), "format" | "direction" | "token"));
        options.extend(replacement.clone());
    }
    for (path, value) in body.set_options.iter().flatten() {
        set_option(&mut options, path, value.clone())?;
    }
    Ok(options)
}

/// The filter after an edit, for the subscription's new `target`.
fn edited_filter(
    app: &AppState,
    before: &outbox::Subscription,
    target: &Target,
    body: &EditSubscriptionBody,
) -> Filter {
    let old = &before.filter;
    let mut types = body.types.as_ref().unwrap_or(&old.types).clone();
    // `stored_types` adds this again if the target stays read-only.
    if is_read_only(app, &before.target) {
        types.remove(NO_CHANGES);
    }

    Filter {
        types: stored_types(app, target, types),
        calendars: body.calendars.as_ref().unwrap_or(&old.calendars).clone(),
        offices: body.offices.as_ref().unwrap_or(&old.offices).clone(),
        approved: body.approved.unwrap_or(old.approved),
        room: old.room,
    }
}

/// Warns of a new URL whose kind is unknown, of lost options, and of a switch to other versions of policies.
fn edit_warnings(
    before: &outbox::Subscription,
    target: &Target,
    filter: &Filter,
    replaces_options: bool,
) -> Vec<String> {
    let mut warnings = Vec::new();
    if target.url != before.target.url {
        warnings.extend(kind::warning(target));
    }

    let old: Value = serde_json::from_str(&before.target.options).unwrap_or_default();
    let new: Value = serde_json::from_str(&target.options).unwrap_or_default();
    let is_lost = |name: &&str| !old[*name].is_null() && new[*name].is_null();
    let lost = Vec::from_iter(["effective", "proposals", "two_way"].into_iter().filter(is_lost));
    if replaces_options && !lost.is_empty() {
        warnings.push(format!(
            "the new options removed {}; to keep other options, use --keep-options or set_options",
            lost.join(", ")
        ));
    }

    let version = |options: &Value| (options["effective"] == true, options["proposals"] == false);
    if version(&old) != version(&new) || filter.approved != before.filter.approved {
        warnings.push(NEW_VERSION.into());
    }
    warnings
}

/// An edit's action for the audit log.
fn describe_edit(before: &outbox::Subscription, edit: &SubscriptionEdit) -> String {
    let mut text = format!("edited system {:?}", before.name);
    if let Some(target) = &edit.target {
        let subject = if target.url == before.target.url { "options" } else { "URL" };
        text.push_str(&format!("; new {subject} ({})", destination(target)));
    }
    if let Some(name) = &edit.name {
        text.push_str(&format!("; new name {name:?}"));
    }
    if edit.filter.as_ref().is_some_and(|filter| *filter != before.filter) {
        text.push_str("; new filter");
    }
    if let Some(paused) = edit.paused {
        text.push_str(&format!("; paused={paused}"));
    }
    text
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

pub(crate) const REPLAY: Doc = Doc::new("replay", "Deliver events again").path(NAME).errors(&[404]);

pub(crate) async fn replay(
    app: AppState,
    Id(system): Id,
    JsonObject(ReplayBody { uid, cancel_unknown, since, from, to }): JsonObject<ReplayBody>,
) -> Result<Accepted<Json<ReplayResult>>, Problem> {
    let system = ownership::managed(&app, system).await?;

    let time = |name: &str, text: Option<String>, default: i64| {
        text.map_or(Ok(default), |text| moment(name, &text))
    };
    let what = match (uid, since) {
        (Some(uid), None) if cancel_unknown => {
            let replayed = app.handle.ask(command::CancelUnknown { system, uid }).await?;
            return Ok(Accepted(Json(ReplayResult { replayed, events: None })));
        }
        (None, _) if cancel_unknown => return Err(invalid("uid", "name the event to cancel")),
        (Some(uid), None) => Replayed::Event(uid),
        (None, Some(since)) => Replayed::Since(match since.as_str() {
            "beginning" => i64::MIN,
            since => moment("since", since)?,
        }),
        (None, None) => {
            Replayed::Dead { from: time("from", from, i64::MIN)?, to: time("to", to, i64::MAX)? }
        }
        (Some(_), Some(_)) => return Err(invalid("since", "omit it to replay one event")),
    };

    let replayed = app.handle.ask(Replay { system: system.clone(), what: what.clone() }).await?;
    let events = match what {
        Replayed::Since(since) => Some(counts::replayed(&app, &system, since).await?),
        Replayed::Event(_) | Replayed::Dead { .. } => None,
    };
    Ok(Accepted(Json(ReplayResult { replayed, events })))
}

pub(crate) const RESOLVE: Doc =
    Doc::new("resolveHeldChanges", "Accept or reject the held changes of a synced calendar")
        .path(NAME)
        .errors(&[404]);

pub(crate) async fn resolve(
    app: AppState,
    Id(system): Id,
    JsonObject(ResolveHeldChangesBody { keep, dry_run }): JsonObject<ResolveHeldChangesBody>,
) -> Result<(Extension<Did>, Json<HeldChanges>), Problem> {
    let subscription = app.handle.ask(command::Target { system: system.clone() }).await?;
    // Without a decision, the changes are only listed.
    let accepts = if dry_run { None } else { Some(keep == Side::Remote) };
    let held = app.handle.services().targets.resolve_held(subscription, accepts);
    let uids = held.await.map_err(Problem::unavailable)?;

    if keep == Side::Fasti && !dry_run {
        let replay =
            |uid: &String| Replay { system: system.clone(), what: Replayed::Event(uid.clone()) };
        let replays: Vec<Replay> = uids.iter().map(replay).collect();
        for replayed in app.handle.ask_all(replays).await {
            replayed?;
        }
    }

    let verb = match keep {
        _ if dry_run => "listed",
        Side::Fasti => "rejected",
        Side::Remote => "accepted",
    };
    let done = audit::did(format!("{verb} {} held changes from system {system:?}", uids.len()));
    Ok((done, Json(HeldChanges { uids })))
}
