//! External systems: which ones this node delivers to, what they are owed, and what they confirmed.

mod kind;
mod redact;

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::IntoResponse;
use fasti_core::command::{
    self, DeliveriesQuery, DeliveryStatus, DeliveryView, EditSubscription, Once, Replay, Replayed,
    SubscriptionView, Subscriptions, Unconfirmed, Unsubscribe,
};
use fasti_core::ids::ResourceId;
use fasti_core::outbox::{
    Confirmed, Filter, Format, NewSubscription, Secret, Start, SubscriptionEdit, SubscriptionId,
    Target, confirmed, confirmed_after,
};
use fasti_core::{CommandError, OfficeId, Reader};
use fasti_webhook::Secret as Key;
use jiff::Timestamp;
use jiff::civil::{Date, Time};
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use self::kind::Kind;
use crate::guard::audit;
use crate::http::body;
use crate::http::extract::{Id, query};
use crate::http::problem::Problem;
use crate::listing::text;
use crate::state::AppState;
use crate::v1::idempotency;

/// After a rotation the secret before is good for so long: until all receivers have the new one.
const ROTATION: Duration = Duration::from_secs(24 * 3600);
/// The kind of changes that there are none of.
const NO_CHANGES: &str = "none";
const DELIVERIES: usize = 100;
const DELIVERIES_MAX: usize = 1000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Wanted {
    name: String,
    callback_url: String,
    kind: Option<Kind>,
    #[serde(default)]
    options: Map<String, Value>,
    #[serde(default)]
    types: BTreeSet<String>,
    #[serde(default)]
    calendars: BTreeSet<String>,
    #[serde(default)]
    offices: BTreeSet<OfficeId>,
    #[serde(default)]
    approved: bool,
    format: Option<Format>,
    room: Option<String>,
    start: Option<String>,
    secret: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Edit {
    name: Option<String>,
    callback_url: Option<String>,
    kind: Option<Kind>,
    options: Option<Map<String, Value>>,
    types: Option<BTreeSet<String>>,
    calendars: Option<BTreeSet<String>>,
    offices: Option<BTreeSet<OfficeId>>,
    approved: Option<bool>,
    format: Option<Format>,
    paused: Option<bool>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Again {
    uid: Option<String>,
    since: Option<String>,
    from: Option<String>,
    to: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ListQuery {
    office: Option<String>,
    system: Option<String>,
    uid: Option<String>,
    status: Option<DeliveryStatus>,
    after: Option<String>,
    limit: Option<usize>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Resolution {
    keep: Side,
    #[serde(default)]
    dry_run: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Side {
    Fasti,
    Remote,
}

fn invalid(path: &str, problem: impl Into<String>) -> Problem {
    CommandError::Invalid { path: path.into(), problem: problem.into() }.into()
}

pub(crate) async fn list(State(app): State<AppState>) -> Result<Json<Value>, Problem> {
    let all = app.handle.ask(Subscriptions).await?;
    let all: Vec<Value> = all.iter().map(|it| shown(&app, it)).collect();
    Ok(Json(json!({ "subscriptions": all })))
}

async fn find(app: &AppState, system: String) -> Result<SubscriptionView, Problem> {
    let is_it = |it: &SubscriptionView| it.name == system || it.id.to_string() == system;
    let found = app.handle.ask(Subscriptions).await?.into_iter().find(is_it);
    found.ok_or_else(|| CommandError::UnknownSystem(system).into())
}

/// With how it is reached, which the core doesn't look at.
fn shown(app: &AppState, view: &SubscriptionView) -> Value {
    let target = Target { url: view.url.clone(), options: view.options.clone() };
    let mut shown = json!(view);
    let targets = &app.handle.services().targets;
    shown["options"] = targets.describe(&target);
    shown["format"] = json!(target.format());
    if view.problem.is_none() {
        shown["problem"] = json!(targets.read_problem(view.id));
    }
    let kind = Kind::of(app, &target);
    shown["kind"] = json!(kind);
    shown["direction"] = json!(kind::direction(kind, &target));
    if redact::applies_to(&view.url) {
        shown["url"] = json!(redact::url(&view.url));
        shown["problem"] = json!(shown["problem"].as_str().map(redact::problem));
    }
    shown
}

pub(crate) async fn read(
    State(app): State<AppState>,
    Id(system): Id,
) -> Result<Json<Value>, Problem> {
    let view = find(&app, system).await?;
    Ok(Json(shown(&app, &view)))
}

/// The answer is the only one that has the secret.
pub(crate) async fn add(
    State(app): State<AppState>,
    headers: HeaderMap,
    body: Body,
) -> Result<impl IntoResponse, Problem> {
    let (key, wanted) = idempotency::parsed(&headers, "/v1/subscriptions", body).await?;
    let Wanted {
        name,
        callback_url,
        kind,
        options,
        types,
        calendars,
        offices,
        approved,
        format,
        room,
        start,
        secret,
    } = wanted;
    let target = target(&app, callback_url, options, format, kind)?;
    if kind.is_none() {
        kind::probe(&app, &target).await?;
    }
    let room = match room {
        Some(named) => Some(resource(&app, named).await?),
        None => None,
    };
    let is_read_only = app.handle.services().targets.is_read_only(&target);
    let types = if is_read_only { BTreeSet::from([NO_CHANGES.to_owned()]) } else { types };
    let secret = match secret {
        Some(text) => Key::from_text(&text).map_err(|it| invalid("secret", it.to_string()))?,
        None => new_secret()?,
    };
    let done = audit::did(format!("added system {name:?}"));
    let new = NewSubscription {
        name,
        target,
        filter: Filter { types, calendars, offices, approved, room },
        start: start.map_or(Ok(Start::Now), |text| begin(&text))?,
        secret: Secret(secret.into_bytes()),
    };
    let view = app.handle.ask(Once { key, request: new }).await?;
    // On a retry, the stored secret is not the one generated above.
    let stored = app.handle.ask(command::Target { system: view.id.to_string() }).await?;
    let text = stored.secrets.first().map(|secret| Key::new(secret.0.clone()).to_text());
    let mut shown = shown(&app, &view);
    shown["secret"] = json!(text);
    Ok((StatusCode::CREATED, done, Json(shown)))
}

/// The resource that has this name or id.
async fn resource(app: &AppState, named: String) -> Result<ResourceId, Problem> {
    let mut all = app.handle.ask(command::Resources).await?;
    all.retain(|it| it.description.name == named || it.id.to_string() == named);
    match &all[..] {
        [one] => Ok(one.id),
        [] => Err(invalid("room", CommandError::UnknownResource(named).to_string())),
        _ => Err(invalid("room", CommandError::AmbiguousResource(named).to_string())),
    }
}

fn target(
    app: &AppState,
    url: String,
    mut options: Map<String, Value>,
    format: Option<Format>,
    kind: Option<Kind>,
) -> Result<Target, Problem> {
    if options.contains_key("kind") {
        return Err(invalid("options", "kind is not an option: use the kind field, or --kind"));
    }
    if let Some(kind) = kind {
        kind.declare(app, &url, &mut options)?;
    }
    options.extend(format.map(|format| ("format".to_owned(), json!(format))));
    // Only webhooks have this option, so the default is not stored.
    options.retain(|name, value| name != "format" || *value != json!(Format::default()));
    let target = Target { url, options: Value::Object(options).to_string() };
    match app.handle.services().targets.validate(&target) {
        Err(error) => Err(invalid(&error.field, error.problem)),
        Ok(()) => Ok(target),
    }
}

fn new_secret() -> Result<Key, Problem> {
    let mut bytes = vec![0; 32];
    getrandom::fill(&mut bytes).map_err(|_| Problem::unexpected())?;
    Ok(Key::new(bytes))
}

/// `now`, `beginning`, a day (in UTC) or a moment.
fn begin(text: &str) -> Result<Start, Problem> {
    match text {
        "now" => Ok(Start::Now),
        "beginning" => Ok(Start::Beginning),
        _ => moment("start", text).map(Start::Time),
    }
}

fn moment(name: &str, text: &str) -> Result<i64, Problem> {
    if let Ok(at) = text.parse::<Timestamp>() {
        return Ok(at.as_millisecond());
    }
    let day = text.parse::<Date>().ok().filter(|_| text.len() == 10);
    let at = day.and_then(|it| TimeZone::UTC.to_timestamp(it.to_datetime(Time::midnight())).ok());
    at.map(|it| it.as_millisecond()).ok_or_else(|| {
        invalid(name, "expected a day such as 2024-04-01, or a moment such as 2024-04-01T09:00:00Z")
    })
}

pub(crate) async fn edit(
    State(app): State<AppState>,
    Id(system): Id,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<Value>, Problem> {
    let asked: Edit = body::parsed(&headers, body).await?;
    let before = app.handle.ask(command::Target { system: system.clone() }).await?;
    let old_kind = Kind::of(&app, &before.target);
    let target = match (asked.callback_url, asked.options, asked.format) {
        (None, None, None) if asked.kind.is_none() => None,
        (url, options, format) => {
            let url = url.unwrap_or_else(|| before.target.url.clone());
            let mut options = match options {
                Some(options) => options,
                None => {
                    let mut stored: Map<String, Value> =
                        serde_json::from_str(&before.target.options).unwrap_or_default();
                    stored.retain(|name, _| name != "kind");
                    stored
                }
            };
            options.entry("format").or_insert(json!(before.target.format()));
            // A feed that moves stays a feed. Any other new URL is treated as in `add`.
            let keeps_kind =
                url == before.target.url || old_kind == Some(Kind::Feed) && kind::is_http(&url);
            let kind = asked.kind.or(old_kind.filter(|_| keeps_kind));
            let target = target(&app, url, options, format, kind)?;
            if kind.is_none() {
                kind::probe(&app, &target).await?;
            }
            Some(target)
        }
    };
    let types = match (old_kind, asked.kind) {
        (_, Some(Kind::Feed)) => BTreeSet::from([NO_CHANGES.to_owned()]),
        (Some(Kind::Feed), Some(Kind::Webhook)) => BTreeSet::new(),
        _ => before.filter.types.clone(),
    };
    let filter = Filter {
        types: asked.types.unwrap_or(types),
        calendars: asked.calendars.unwrap_or_else(|| before.filter.calendars.clone()),
        offices: asked.offices.unwrap_or_else(|| before.filter.offices.clone()),
        approved: asked.approved.unwrap_or(before.filter.approved),
        room: before.filter.room,
    };
    let edit = SubscriptionEdit {
        name: asked.name,
        target,
        filter: Some(filter),
        paused: asked.paused,
        secret: None,
    };
    let view = app.handle.ask(EditSubscription { system, edit }).await?;
    Ok(Json(shown(&app, &view)))
}

pub(crate) async fn remove(
    State(app): State<AppState>,
    Id(system): Id,
) -> Result<StatusCode, Problem> {
    app.handle.ask(Unsubscribe { system }).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// As for [`add`]: the answer has the new secret.
pub(crate) async fn rotate(
    State(app): State<AppState>,
    Id(system): Id,
) -> Result<Json<Value>, Problem> {
    let secret = new_secret()?;
    let text = secret.to_text();
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let until = i64::try_from((since + ROTATION).as_millis()).unwrap_or(i64::MAX);
    let secret = Some((Secret(secret.into_bytes()), until));
    let edit = SubscriptionEdit { secret, ..SubscriptionEdit::default() };
    let view = app.handle.ask(EditSubscription { system, edit }).await?;
    let mut shown = shown(&app, &view);
    shown["secret"] = json!(text);
    shown["old_secret_until"] = json!(until);
    Ok(Json(shown))
}

/// Sends a message that is no delivery, and says what was answered.
pub(crate) async fn test(
    State(app): State<AppState>,
    Id(system): Id,
) -> Result<Json<Value>, Problem> {
    let subscription = app.handle.ask(command::Target { system }).await?;
    let answer = app.handle.services().targets.test(subscription).await;
    Ok(Json(match answer {
        Ok(said) => json!({ "delivered": true, "answer": said }),
        Err(problem) => json!({ "delivered": false, "problem": problem.to_string() }),
    }))
}

/// Tries all that is asked of a system, and says what came of each step.
pub(crate) async fn check(
    State(app): State<AppState>,
    Id(system): Id,
) -> Result<Json<Value>, Problem> {
    let subscription = app.handle.ask(command::Target { system }).await?;
    let steps = app.handle.services().targets.check(subscription).await;
    let passed = steps.iter().all(|it| it.1.is_ok());
    let steps = steps.into_iter().map(
        |(step, it)| json!({ "step": step, "problem": it.err().map(|error| error.to_string()) }),
    );
    Ok(Json(json!({ "passed": passed, "steps": steps.collect::<Vec<_>>() })))
}

pub(crate) async fn replay(
    State(app): State<AppState>,
    Id(system): Id,
    headers: HeaderMap,
    body: Body,
) -> Result<(StatusCode, Json<Value>), Problem> {
    let Again { uid, since, from, to } = body::parsed(&headers, body).await?;
    let time = |name: &str, text: Option<String>, other: i64| {
        text.map_or(Ok(other), |text| moment(name, &text))
    };
    let what = match (uid, since) {
        (Some(uid), None) => Replayed::Event(uid),
        (None, Some(since)) => Replayed::Since(match since.as_str() {
            "beginning" => i64::MIN,
            since => moment("since", since)?,
        }),
        (None, None) => {
            Replayed::Dead { from: time("from", from, i64::MIN)?, to: time("to", to, i64::MAX)? }
        }
        (Some(_), Some(_)) => return Err(invalid("since", "leave it out to replay one event")),
    };
    let count = app.handle.ask(Replay { system, what }).await?;
    Ok((StatusCode::ACCEPTED, Json(json!({ "replayed": count }))))
}

/// Decides the held changes of a synced calendar.
pub(crate) async fn resolve(
    State(app): State<AppState>,
    Id(system): Id,
    headers: HeaderMap,
    body: Body,
) -> Result<impl IntoResponse, Problem> {
    let Resolution { keep, dry_run } = body::parsed(&headers, body).await?;
    let subscription = app.handle.ask(command::Target { system: system.clone() }).await?;
    let held =
        app.handle.services().targets.resolve_held(subscription, keep == Side::Remote && !dry_run);
    let uids = held.await.map_err(|reason| {
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", reason.to_string())
    })?;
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
    Ok((done, Json(json!({ "uids": uids }))))
}

/// What is not confirmed; of one event also what is.
pub(crate) async fn deliveries(
    State(app): State<AppState>,
    uri: Uri,
) -> Result<Json<Value>, Problem> {
    let asked: ListQuery = query(&uri)?;
    if let Some(office) = asked.office {
        return unconfirmed(&app, office).await;
    }
    let limit = asked.limit.unwrap_or(DELIVERIES).clamp(1, DELIVERIES_MAX);
    let after = asked.after.as_deref().map(place).transpose()?;
    if asked.status == Some(DeliveryStatus::Confirmed) {
        return all_confirmed(&app, &asked, after, limit).await;
    }
    let query = DeliveriesQuery {
        system: asked.system.clone(),
        uid: asked.uid.clone(),
        status: asked.status,
        after,
        limit,
    };
    let (mut deliveries, more) = app.handle.ask(query).await?;
    if asked.uid.is_some() && asked.status.is_none() {
        let is_owed =
            |it: &DeliveryView| deliveries.iter().any(|owed| owed.subscription == it.subscription);
        let confirmed = rows(&app, &asked, None, limit).await?;
        let confirmed: Vec<_> = confirmed.into_iter().filter(|it| !is_owed(it)).collect();
        deliveries.extend(confirmed);
    }
    page(&app, deliveries, more).await
}

/// What systems of any office have not confirmed.
async fn unconfirmed(app: &AppState, office: String) -> Result<Json<Value>, Problem> {
    let (deliveries, more) = app.handle.ask(Unconfirmed { office }).await?;
    Ok(Json(json!({ "deliveries": deliveries, "more": more })))
}

/// What is owed of an event, as it would be sent now.
pub(crate) async fn delivery_of(
    State(app): State<AppState>,
    Id((system, uid)): Id<(String, String)>,
) -> Result<Json<Value>, Problem> {
    let asked = command::Delivery { system, uid };
    let (subscription, delivery) = app.handle.ask(asked).await?;
    let query = DeliveriesQuery {
        system: Some(subscription.id.to_string()),
        uid: Some(delivery.uid.clone()),
        limit: 1,
        ..DeliveriesQuery::default()
    };
    let view = titled(&app, app.handle.ask(query).await?.0).await?.pop();
    let (kind, body) = app.handle.services().targets.preview(&subscription.target, &delivery);
    let mut shown = json!(view);
    shown["content_type"] = json!(kind);
    shown["body"] = json!(body);
    Ok(Json(shown))
}

async fn all_confirmed(
    app: &AppState,
    asked: &ListQuery,
    after: Option<(SubscriptionId, String)>,
    limit: usize,
) -> Result<Json<Value>, Problem> {
    let mut deliveries = rows(app, asked, after, limit + 1).await?;
    let more = deliveries.len() > limit;
    deliveries.truncate(limit);
    page(app, deliveries, more).await
}

/// A delivery with its event as people know it.
#[derive(Serialize)]
struct Titled {
    #[serde(flatten)]
    delivery: DeliveryView,
    title: String,
}

async fn page(
    app: &AppState,
    deliveries: Vec<DeliveryView>,
    more: bool,
) -> Result<Json<Value>, Problem> {
    let last = deliveries.last().filter(|_| more);
    let next = last.map(|it| format!("{}/{}", it.subscription, it.uid));
    Ok(Json(json!({ "deliveries": titled(app, deliveries).await?, "next": next })))
}

async fn titled(app: &AppState, mut deliveries: Vec<DeliveryView>) -> Result<Vec<Titled>, Problem> {
    let mut visible = app.handle.ask(Subscriptions).await?;
    visible.retain(|subscription| !redact::applies_to(&subscription.url));
    for delivery in &mut deliveries {
        if !visible.iter().any(|subscription| subscription.id == delivery.subscription) {
            delivery.problem = delivery.problem.as_deref().map(redact::problem);
        }
    }
    let titled = |reader: Reader<'_>| {
        let titled = deliveries.into_iter().map(|delivery| {
            let event = reader.event(&delivery.uid)?.map(|it| it.event).unwrap_or_default();
            let title = text(&event, "title").unwrap_or(&delivery.uid).to_owned();
            Ok(Titled { delivery, title })
        });
        titled.collect()
    };
    app.handle.read(titled).await
}

/// What was confirmed, as the disk has it.
async fn rows(
    app: &AppState,
    asked: &ListQuery,
    after: Option<(SubscriptionId, String)>,
    limit: usize,
) -> Result<Vec<DeliveryView>, Problem> {
    let mut systems = app.handle.ask(Subscriptions).await?;
    systems.sort_by_key(|it| it.id);
    if let Some(system) = &asked.system {
        let only = find(app, system.clone()).await?.id;
        systems.retain(|it| it.id == only);
    }
    let mut deliveries = Vec::new();
    for system in systems {
        let after = match &after {
            Some((id, _)) if system.id < *id => continue,
            Some((id, uid)) if system.id == *id => uid.clone(),
            _ => String::new(),
        };
        let room = limit - deliveries.len();
        let (id, uid) = (system.id, asked.uid.clone());
        let read = move |Reader(disk): Reader<'_>| {
            Ok::<_, Problem>(match uid {
                Some(uid) => confirmed(disk, id, &uid)?.map(|row| (uid, row)).into_iter().collect(),
                None => confirmed_after(disk, id, &after, room)?,
            })
        };
        let found = app.handle.read(read).await?;
        deliveries.extend(found.into_iter().map(|(uid, row)| delivery(&system, uid, row)));
    }
    Ok(deliveries)
}

fn delivery(system: &SubscriptionView, uid: String, row: Confirmed) -> DeliveryView {
    DeliveryView {
        subscription: system.id,
        system: system.name.clone(),
        uid,
        version: row.version,
        kind: row.kind,
        status: DeliveryStatus::Confirmed,
        state: row.state,
        attempts: row.attempts,
        since: None,
        next: None,
        confirmed_at: Some(row.at),
        applied: row.applied,
        problem: None,
    }
}

/// Where the page before ended: a subscription and a uid.
fn place(text: &str) -> Result<(SubscriptionId, String), Problem> {
    let parts = text.split_once('/');
    let id = parts.and_then(|it| u64::from_str_radix(it.0, 16).ok());
    match (id, parts) {
        (Some(id), Some((_, uid))) => Ok((SubscriptionId(id), uid.to_owned())),
        _ => Err(invalid("after", "expected what \"next\" said")),
    }
}
