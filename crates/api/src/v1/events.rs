//! Lists, searches, reads and writes events: JSCalendar (RFC 8984) over HTTP, with entity tags against lost updates.
//!
//! By default, a list has a policy's effective version, and a single event is its working copy, for editing. The node's token
//! reads a user's private event by its UID or with `include_private`, and such reads go into the audit log.

mod bodies;

use std::collections::BTreeMap;

use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::{Extension, Json};
use fasti_base::error::{CommandError, Condition};
use fasti_base::person::PersonRole;
use fasti_calendar::Zone;
use fasti_events::parsed;
use fasti_model::command::{
    AgendaQuery, AgendaView, Cancel, Collision, EventText, EventView, EventsQuery, HistoryEntry,
    OccurrenceView, Patch, Put, ReadScope, Restore, Version, WriteOptions,
};
use fasti_model::lists::Page;
use fasti_query::Reader;
use fasti_query::reader::next_occurrence;
use fasti_reports::earlier;
use jiff::Timestamp;
use jiff::civil::{Date, DateTime, Time};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use self::bodies::{Event, EventPatch, Events};
use crate::guard::audit::{self, Did};
use crate::guard::private_access;
use crate::http::conditions::{IfNoneMatch, Precondition, typed_etag};
use crate::http::extract::{Id, Query, path_segment};
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging};
use crate::http::prefer::{self, OMIT_LABELS};
use crate::http::problem::{Problem, invalid};
use crate::http::response::{
    Accepted, Created, ETag, EffectList, Location, NotModified, Pending, Rendered, WarningHeader,
    header_text, responses,
};
use crate::http::{attachments, body, texts};
use crate::state::AppState;
use crate::v1::batch::{self, BatchResponse};
use crate::v1::effects::{self, Explained, Mode, Write, WriteResult};
use crate::v1::idempotency::KeyHeader;
use crate::v1::{me, report};

/// The default number of events in a page.
const PAGE: usize = 100;
const PAGE_MAX: usize = 1000;
/// The most occurrences in an agenda.
const OCCURRENCES_MAX: usize = 10_000;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ListQuery {
    /// Only events that end after this day or local date-time.
    #[schemars(example = &"2024-04-01")]
    from: Option<String>,
    /// Only events that start before this local date-time, or on or before this day.
    #[schemars(example = &"2024-04-30")]
    to: Option<String>,
    /// The `next` value of the previous page. Not allowed with `expand`.
    after: Option<String>,
    /// Up to 1,000 events (100 by default), or with `expand` up to 10,000 occurrences (1,000 by default).
    #[schemars(range(min = 1, max = OCCURRENCES_MAX))]
    limit: Option<usize>,
    /// List occurrences. Requires `from` and `to`.
    #[serde(default)]
    expand: bool,
    /// Only with `expand`: the time zone of the range and of events without one. The default is the office's.
    zone: Option<String>,
    /// The version of policies. The default is the effective version.
    version: Option<Version>,
    /// Only the events in the calendar with this ID.
    #[schemars(example = &"default")]
    calendar: Option<String>,
    /// Only the events that you created, organize or are invited to, and your office's policies.
    #[serde(default)]
    mine: bool,
    /// With the node's token: show the text of users' private and confidential events.
    #[serde(default)]
    include_private: bool,
    /// Show booked rooms, leave out private events, and record the request in the audit log. Not allowed with `expand`.
    #[serde(default)]
    export: bool,
    /// Only with `export`: leave out the private and confidential events. The default is true, so pages can be short.
    omit_private: Option<bool>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct EventPage {
    /// Sorted by UID.
    events: Vec<EventView<EventText>>,
    /// The `after` value for the next page. Null on the last page.
    next: Option<String>,
    /// Only with `omit_private=false`: the UIDs of this page's private and confidential events. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    private: Vec<String>,
    /// Only with `export`: the number of private and confidential events that this page leaves out, by calendar ID.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    omitted_private: BTreeMap<String, u64>,
}

/// The events in a time range, and their occurrences.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Agenda {
    #[serde(flatten)]
    agenda: AgendaView,
    /// Only for staff: the UIDs of the events that they may change.
    #[serde(skip_serializing_if = "Option::is_none")]
    editable: Option<Vec<String>>,
    /// The taken rooms and required meetings that future occurrences collide with, by event UID. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    collisions: Vec<Collision>,
}

responses! {
    pub(crate) enum ListResponse {
        Page(Rendered<Json<EventPage>>),
        Agenda(Rendered<Json<Agenda>>),
    }
}

pub(crate) const LIST: Doc = Doc::new("listEvents", "List events or their occurrences")
    .details("With `expand`, the header `Prefer: omit-attachments` leaves out the content of policies' documents. `Prefer: omit-texts` leaves out each event's `description`, `links`, `fasti:icalendar` and `fasti:policy`. `Prefer: omit-labels` leaves labels and notes out of the text, and adds `labels`. It also applies to a search, and to one event's text.")
    .outcomes(&[(200, "A page of events, or with `expand` an agenda.")])
    .errors(&[422]);

pub(crate) async fn list(
    app: AppState,
    headers: HeaderMap,
    Query(params): Query<ListQuery>,
) -> Result<(Option<Extension<Did>>, ListResponse), Problem> {
    me::check_mine(&app, params.mine)?;
    if params.omit_private.is_some() && !params.export {
        return Err(Problem::malformed("omit_private requires export=true"));
    }
    if params.expand {
        return expanded(&app, params, &headers).await;
    }
    if params.zone.is_some() {
        return Err(Problem::malformed("zone requires expand=true"));
    }

    let limit = Paging::new(params.limit, None).limit(PAGE_MAX)?.unwrap_or(PAGE);
    let query = EventsQuery {
        after: params.after,
        from: params.from.map(|text| moment(Bound::From, &text)).transpose()?,
        to: params.to.map(|text| moment(Bound::To, &text)).transpose()?,
        limit,
        version: params.version.unwrap_or_default(),
    };

    // An export finds the private events, in order to leave them out or to list them.
    let reads_private = params.include_private || params.export;
    let omits_private = params.omit_private.unwrap_or(!params.include_private);
    let is_audited = app.has_node_token();
    let omits_texts = texts::is_omission_requested(&headers);
    let omits_labels = prefer::has(&headers, OMIT_LABELS);
    // The reader's thread also serializes the page, so that a long response delays no other request.
    let read = move |reader: Reader<'_>| {
        let reader = reader
            .with_only_mine(params.mine)
            .with_calendar(params.calendar.as_deref())
            .with_export(params.export)
            .with_separate_labels(omits_labels)
            .with_users_private(reads_private);
        let Page { items, next } = reader.events(&query)?;

        let mut events = Vec::new();
        let mut private = Vec::new();
        let mut omitted_private = BTreeMap::new();
        for view in items {
            if params.export && reader.has_private_text(&view)? {
                if omits_private {
                    let event = parsed::Event::new(view.event.object());
                    *omitted_private.entry(event.calendar().to_owned()).or_default() += 1;
                    continue;
                }
                private.push(view.uid.clone());
            }
            events.push(view);
        }
        if omits_texts {
            events.iter_mut().for_each(|view| texts::omit_from_event(&mut view.event));
        }

        let access = private_read(&reader, &events, is_audited)?;
        let action = match (params.export, access) {
            (true, Some(access)) => Some(format!("exported {} events; {access}", events.len())),
            (true, None) => Some(format!("exported {} events", events.len())),
            (false, access) => access,
        };
        let page = Rendered::new(Json(EventPage { events, next, private, omitted_private }));
        Ok((action.map(audit::did), ListResponse::Page(page)))
    };
    app.handle.read(read).await
}

/// The action for the audit log, if the caller's reads are audited and any of these events is private.
fn private_read(
    reader: &Reader<'_>,
    events: &[EventView<EventText>],
    is_audited: bool,
) -> Result<Option<String>, CommandError> {
    if !is_audited {
        return Ok(None);
    }

    let mut disclosed = Vec::new();
    for view in events {
        if reader.discloses(&view.uid)? {
            disclosed.push(&view.uid);
        }
    }
    private_access::describe(reader, "read", disclosed)
}

/// Lists the agenda of a range: each event once, and its occurrences.
async fn expanded(
    app: &AppState,
    params: ListQuery,
    headers: &HeaderMap,
) -> Result<(Option<Extension<Did>>, ListResponse), Problem> {
    let malformed = || {
        Problem::malformed("expand=true requires from and to, and does not support after or export")
    };
    let (from, to) = params.from.zip(params.to).ok_or_else(malformed)?;
    if params.after.is_some() || params.export {
        return Err(malformed());
    }
    let limit = Paging::new(params.limit, None).limit(OCCURRENCES_MAX)?.unwrap_or(PAGE_MAX);
    let version = params.version.unwrap_or_default();
    let query = AgendaQuery { limit, version, ..range(app, &from, &to, params.zone)? };

    let is_audited = app.has_node_token();
    let is_staff = app.handle.viewer.role() == PersonRole::Staff;
    let omits_documents = attachments::is_omission_requested(headers);
    let omits_texts = texts::is_omission_requested(headers);
    let omits_labels = prefer::has(headers, OMIT_LABELS);
    // Long ranges have their own threads, so that they do not delay the usual short ones.
    let pool = if exceeds_a_week(&query) { &app.node.long_reads } else { &app.node.short_reads };
    let read = move |reader: Reader<'_>| {
        let reader =
            reader.with_users_private(params.include_private).with_separate_labels(omits_labels);
        let selected = reader.with_only_mine(params.mine).with_calendar(params.calendar.as_deref());
        let (mut agenda, collision_queries) =
            selected.agenda_with_collisions(&query, Timestamp::now())?;
        let editable = is_staff.then(|| reader.own_events(&agenda.events)).transpose()?;
        let events = agenda.events.iter_mut().map(|view| &mut view.event);
        let overridden = agenda.occurrences.iter_mut().filter_map(|item| item.event.as_mut());
        if omits_texts {
            events.chain(overridden).for_each(texts::omit_from_event);
        } else if omits_documents {
            events.chain(overridden).for_each(attachments::omit_documents);
        }

        let action = private_read(&reader, &agenda.events, is_audited)?;
        Ok::<_, Problem>((
            action,
            Agenda { agenda, editable, collisions: Vec::new() },
            collision_queries,
        ))
    };
    let (action, mut agenda, collision_queries) = app.handle.read_in(pool, read).await?;

    // The snapshot yields only the queries for collisions. The core answers them.
    for found in app.handle.ask_all(collision_queries).await {
        agenda.collisions.extend(found?);
    }

    let render = move |_: Reader<'_>| Ok::<_, Problem>(Rendered::new(Json(agenda)));
    let body = app.handle.read_in(pool, render).await?;
    Ok((action.map(audit::did), ListResponse::Agenda(body)))
}

/// Whether a range is longer than the week that most pages show. A day's allowance covers inclusive ends.
fn exceeds_a_week(query: &AgendaQuery) -> bool {
    let Ok(from) = query.from.parse::<DateTime>() else { return false };
    let Ok(to) = query.to.parse::<DateTime>() else { return false };
    to.duration_since(from).as_hours() > 8 * 24
}

/// The query for a range's agenda, with the largest limit.
pub(crate) fn range(
    app: &AppState,
    from: &str,
    to: &str,
    zone: Option<String>,
) -> Result<AgendaQuery, Problem> {
    Ok(AgendaQuery {
        from: moment(Bound::From, from)?,
        to: moment(Bound::To, to)?,
        zone: zone.unwrap_or_else(|| app.zone.name().to_owned()),
        limit: OCCURRENCES_MAX,
        version: Version::default(),
    })
}

/// The most events in a page of search results.
const FOUND_MAX: usize = 50;
/// The longest search text, in bytes.
const WORDS_MAX: usize = 200;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SearchQuery {
    /// The search terms, at most 200 bytes.
    words: String,
    /// Also list each event's next occurrence, in this time zone.
    zone: Option<String>,
    /// The version of policies. The default is the effective version.
    version: Option<Version>,
    /// With the node's token: show the text of users' private and confidential events.
    #[serde(default)]
    include_private: bool,
    /// The maximum number of events.
    #[schemars(range(min = 1, max = FOUND_MAX), extend("default" = FOUND_MAX))]
    limit: Option<usize>,
    /// The value of `next` from the previous page.
    after: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct SearchResults {
    /// Title matches come first, and among them upcoming events.
    events: Vec<EventView<EventText>>,
    /// Only with `zone`: each event's next occurrence, or its first if all are over. They have no `event`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    occurrences: Vec<OccurrenceView>,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const SEARCH: Doc = Doc::new("searchEvents", "Search events")
    .details("Finds events that contain every word in their title, description, locations, participants, policy ID or payload, including overrides. In the effective version, a booked room counts as the location of an event without one.")
    .errors(&[422]);

pub(crate) async fn search(
    app: AppState,
    headers: HeaderMap,
    Query(SearchQuery { words, zone, version, include_private, limit, after }): Query<SearchQuery>,
) -> Result<(Option<Extension<Did>>, Json<SearchResults>), Problem> {
    if words.len() > WORDS_MAX {
        return Err(Problem::malformed(format!("words must be at most {WORDS_MAX} bytes")));
    }

    let unknown_zone = || invalid("zone", "expected an IANA time zone such as America/Denver");
    let zone = zone.map(|name| Zone::iana(&name).ok_or_else(unknown_zone)).transpose()?;

    let now = Timestamp::now().strftime("%Y-%m-%dT%H:%M:%S").to_string();
    let paging = Paging::new(limit, after);
    let limit = paging.limit(FOUND_MAX)?.unwrap_or(FOUND_MAX);
    let skip: usize = paging.position()?.unwrap_or_default();
    let is_audited = app.has_node_token();

    let omits_labels = prefer::has(&headers, OMIT_LABELS);

    // Locked before the snapshot is taken, so that the index never moves backward.
    let mut index = app.handle.search_index().await;
    let read = move |reader: Reader<'_>| {
        let version = version.unwrap_or_default();
        let query = fasti_query::SearchQuery { words: &words, now: &now, skip, limit, version };
        let reader = reader.with_users_private(include_private).with_separate_labels(omits_labels);
        let page = reader.search(&mut index, query)?;
        let action = private_read(&reader, &page.items, is_audited)?;

        let next_of =
            |view: &EventView<EventText>| next_occurrence(view, zone.as_ref()?, Timestamp::now());
        let occurrences = page.items.iter().filter_map(next_of).collect();
        let results = SearchResults { events: page.items, occurrences, next: Next::at(page.next) };
        Ok::<_, Problem>((action, results))
    };
    let (action, results) = app.handle.read(read).await?;
    Ok((action.map(audit::did), Json(results)))
}

responses! {
    pub(crate) enum CreateResponse {
        One(Created<(Option<Location>, WriteResult)>),
        Batch(BatchResponse),
    }
}

pub(crate) const CREATE: Doc = Doc::new("createEvent", "Create events")
    .details("An event without a `uid` gets a random one. Items of a batch succeed or fail separately, and the response has their results in order.")
    .outcomes(batch::OUTCOMES);

pub(crate) async fn create(
    app: AppState,
    Explained(mode, reason): Explained,
    header: KeyHeader,
    Events(value): Events,
) -> Result<CreateResponse, Problem> {
    let key = header.key(&value);
    if let Value::Array(events) = value {
        let write = |event| Ok(Write { request: creation(event)?, options: reason.clone().into() });
        let items = events.into_iter().map(write).collect();
        let answers = batch::write(&app, mode, key, items, not_created).await?;
        let results = batch::respond(mode, answers);
        return Ok(CreateResponse::Batch(results));
    }

    let request = creation(value)?;
    let options = WriteOptions { key, reason, ..WriteOptions::default() };
    let outcome = mode.write(&app, request, options).await.map_err(not_created)?;
    let location = format!("/v1/events/{}", path_segment(&outcome.answer.uid));
    let location = HeaderValue::try_from(location).ok().map(Location);
    Ok(CreateResponse::One(Created((location, mode.result(outcome)?))))
}

/// The request that creates an event, and fails if its UID is taken.
fn creation(event: Value) -> Result<Put, Problem> {
    let event = body::object(event)?;
    let uid = match event.get("uid") {
        None => random_uid()?,
        Some(Value::String(uid)) => uid.clone(),
        Some(_) => {
            return Err(invalid("uid", "expected a string; omit it to generate one"));
        }
    };
    Ok(Put { uid, event, condition: Condition::Absent })
}

fn not_created(error: CommandError) -> Problem {
    match error {
        CommandError::Precondition { .. } => {
            let detail = "an event with this uid already exists; change it with PUT or PATCH, or omit the uid to generate one";
            Problem::new(StatusCode::CONFLICT, "exists", detail)
        }
        error => error.into(),
    }
}

responses! {
    pub(crate) enum ReadResponse {
        Current(Event),
        Cached(NotModified<()>),
    }
}

#[derive(Deserialize, JsonSchema)]
pub(crate) struct ReadQuery {
    /// The version of policies. The default is the working copy.
    version: Option<Version>,
    /// The working copy at an earlier point: the entry hash of an edit in the event's history, the end of the office's day, or an RFC 3339 time.
    #[schemars(example = &"2024-04-01T09:00:00Z")]
    as_of: Option<String>,
}

pub(crate) const READ: Doc = Doc::new("readEvent", "Get an event")
    .details("A write whose `If-Match` has the effective version's ETag changes only what differs from that version. Earlier versions have no private details, which have no history.")
    .errors(&[403, 404, 422]);

pub(crate) async fn read(
    app: AppState,
    Id(uid): Id,
    Query(ReadQuery { version, as_of }): Query<ReadQuery>,
    headers: HeaderMap,
    cached: IfNoneMatch,
) -> Result<(ETag, ReadResponse), Problem> {
    let view = match (as_of, version.unwrap_or(Version::Working)) {
        (None, version) => event(&app, uid, version, prefer::has(&headers, OMIT_LABELS)).await?,
        (Some(as_of), Version::Working) => {
            let scope = ReadScope::One(uid);
            let as_of = report::as_of_in(&app.zone, &as_of)?;
            app.handle
                .read_planned(scope, move |plan, disk| earlier::event_as_of(plan, disk, &as_of))
                .await?
        }
        (Some(_), Version::Effective) => {
            return Err(Problem::malformed(
                "as_of reads only the working copy; GET /v1/policies/{id}/terms has earlier terms in force",
            ));
        }
    };

    let response = match cached.matches(&view.etag) {
        true => ReadResponse::Cached(NotModified(())),
        false => ReadResponse::Current(Event(view.event)),
    };
    Ok((typed_etag(&view.etag)?, response))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct HistoryQuery {
    /// The maximum number of edits. The latest are returned. A policy with many edits has shorter pages.
    #[schemars(range(min = 1, max = PAGE_MAX), extend("default" = PAGE))]
    limit: Option<usize>,
    /// The value of `next` from the previous page. The following page has earlier edits.
    after: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct EventHistory {
    /// The accepted edits, ordered by their authors' clocks.
    edits: Vec<HistoryEntry>,
    /// Whether there are earlier edits.
    more: bool,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const HISTORY: Doc = Doc::new("readHistory", "List an event's edits").errors(&[404]);

pub(crate) async fn history(
    app: AppState,
    Id(uid): Id,
    Query(query): Query<HistoryQuery>,
) -> Result<Json<EventHistory>, Problem> {
    let paging = Paging::new(query.limit, query.after);
    let limit = paging.limit(PAGE_MAX)?.unwrap_or(PAGE);
    let before = paging.position()?;

    let scope = ReadScope::One(uid);
    let reading = app.handle.read_planned(scope, move |plan, disk| {
        fasti_reports::effects::history_with_effects(plan, disk, before, limit)
    });
    let Page { items: edits, next } = reading.await?;
    Ok(Json(EventHistory { edits, more: next.is_some(), next: Next::at(next) }))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RestoreEventBody {
    /// The entry hash of an edit in the event's history, the end of the office's day, or an RFC 3339 time.
    #[schemars(example = &"2024-04-01T09:00:00Z")]
    as_of: String,
    /// The fields to restore, as JSON Pointers without the leading slash, such as
    /// `recurrenceOverrides/2024-04-08T09:00:00`. The default is all fields.
    #[serde(default)]
    fields: Vec<String>,
    /// For a policy: the reason, in up to 2,000 bytes. All offices can read it.
    reason: Option<String>,
}

pub(crate) const RESTORE: Doc = Doc::new("restoreEvent", "Restore an earlier state of an event")
    .details("Writes a new edit, so a restore can be undone. Released bookings are not restored. Private events have no history.")
    .errors(&[404, 422]);

pub(crate) async fn restore(
    app: AppState,
    mode: Mode,
    Id(uid): Id,
    Precondition(condition): Precondition,
    JsonBody(RestoreEventBody { as_of, fields, reason }): JsonBody<RestoreEventBody>,
) -> Result<WriteResult, Problem> {
    let restore = Restore { uid, as_of: report::as_of_in(&app.zone, &as_of)?, fields, condition };
    let reason = effects::reason(reason.as_deref())?;
    mode.result(mode.write(&app, restore, reason.into()).await?)
}

responses! {
    pub(crate) enum PutResponse {
        Replaced(WriteResult),
        New(Created<WriteResult>),
    }
}

pub(crate) const PUT: Doc = Doc::new("putEvent", "Create or replace an event")
    .details("Only changed fields are written, so concurrent edits to other fields survive.");

pub(crate) async fn put(
    app: AppState,
    Explained(mode, reason): Explained,
    Id(uid): Id,
    Precondition(condition): Precondition,
    Event(event): Event,
) -> Result<PutResponse, Problem> {
    let outcome = mode.write(&app, Put { uid, event, condition }, reason.into()).await?;
    Ok(match outcome.answer.created {
        true => PutResponse::New(Created(mode.result(outcome)?)),
        false => PutResponse::Replaced(mode.result(outcome)?),
    })
}

pub(crate) const PATCH: Doc = Doc::new("patchEvent", "Change fields of an event").errors(&[404]);

pub(crate) async fn patch(
    app: AppState,
    Explained(mode, reason): Explained,
    Id(uid): Id,
    Precondition(condition): Precondition,
    EventPatch(patch): EventPatch,
) -> Result<WriteResult, Problem> {
    mode.result(mode.write(&app, Patch { uid, patch, condition }, reason.into()).await?)
}

responses! {
    pub(crate) enum CancelResponse {
        Canceled((ETag, Option<Pending>, Option<WarningHeader>, Option<EffectList>, Event)),
        DryRun(Accepted<WriteResult>),
    }
}

pub(crate) const CANCEL: Doc = Doc::new("cancelEvent", "Cancel an event")
    .details("Sets the status to `cancelled` and returns the event. No data is removed. For an approved policy, the cancellation is pending until it is approved.")
    .outcomes(&[(200, "The event."), (202, "The result of a dry run.")])
    .errors(&[404]);

pub(crate) async fn cancel(
    app: AppState,
    Explained(mode, reason): Explained,
    Id(uid): Id,
    Precondition(condition): Precondition,
) -> Result<CancelResponse, Problem> {
    let outcome = mode.write(&app, Cancel { uid: uid.clone(), condition }, reason.into()).await?;
    if mode.dry_run {
        return Ok(CancelResponse::DryRun(Accepted(mode.result(outcome)?)));
    }

    let pending = outcome.answer.pending.then(|| Pending(HeaderValue::from_static("true")));
    let warning = WarningHeader::of(&outcome.answer.warnings);
    let effects = header_text(&outcome.effects.lines()).map(EffectList);
    let view = event(&app, uid, Version::Working, false).await?;
    let etag = typed_etag(&view.etag)?;
    Ok(CancelResponse::Canceled((etag, pending, warning, effects, Event(view.event))))
}

/// A client writes back what it reads by UID, so the node's token gets a user's private event in full.
async fn event(
    app: &AppState,
    uid: String,
    version: Version,
    omits_labels: bool,
) -> Result<EventView, Problem> {
    let read = move |reader: Reader<'_>| {
        let reader = reader.with_users_private(true).with_separate_labels(omits_labels);
        reader.event_in(&uid, version)?.ok_or(CommandError::UnknownEvent(uid))
    };
    Ok(app.handle.read(read).await?)
}

/// An end of a time range, which is named like its parameter.
#[derive(Clone, Copy, PartialEq)]
enum Bound {
    From,
    To,
}

/// Normalizes a day or a local date-time to a local date-time. A range includes its last day: `to=2024-04-30` ends at
/// `2024-05-01T00:00:00`.
fn moment(bound: Bound, text: &str) -> Result<String, Problem> {
    const DAY_BYTES: usize = "2024-04-01".len();
    const DATE_TIME_BYTES: usize = "2024-04-01T09:00:00".len();

    let is_end = bound == Bound::To;
    let name = if is_end { "to" } else { "from" };
    let moment = match text.len() {
        DAY_BYTES => match text.parse::<Date>() {
            Ok(day) if is_end => day.tomorrow().ok().map(|day| day.to_datetime(Time::midnight())),
            Ok(day) => Some(day.to_datetime(Time::midnight())),
            Err(_) => None,
        },
        DATE_TIME_BYTES => text.parse::<DateTime>().ok(),
        _ => None,
    };
    match moment {
        Some(moment) => Ok(moment.strftime("%Y-%m-%dT%H:%M:%S").to_string()),
        None => Err(Problem::malformed(format!(
            "{name} must be a date or a local date-time, such as 2024-04-01 or 2024-04-01T09:00:00"
        ))),
    }
}

/// A random UUID (RFC 9562, version 4), as RFC 8984 recommends for uids.
pub(crate) fn random_uid() -> Result<String, Problem> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|_| Problem::unexpected())?;
    // These bits hold the version and the variant.
    bytes[6] = bytes[6] & 0x0f | 0x40;
    bytes[8] = bytes[8] & 0x3f | 0x80;
    let hex = hex::encode(bytes);
    Ok([&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_at_the_end_of_a_span_belongs_to_it() {
        assert_eq!(moment(Bound::From, "2024-04-30").unwrap(), "2024-04-30T00:00:00");
        assert_eq!(moment(Bound::To, "2024-04-30").unwrap(), "2024-05-01T00:00:00");
        assert_eq!(moment(Bound::To, "2024-04-30T09:30:00").unwrap(), "2024-04-30T09:30:00");
        for wrong in ["2024-02-30", "tomorrow", "2024-04-30T09:30:00Z", "2024-04-30T09:30", ""] {
            assert!(moment(Bound::To, wrong).is_err(), "{wrong}");
        }
    }
}
