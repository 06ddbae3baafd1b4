//! The event stream: server-sent events for every change, resumable without gaps or duplicates.
//!
//! A message's ID is the change's sequence number at this node. A follower first subscribes to live changes, and then
//! reads the earlier ones from disk. A slow follower returns to the disk, so it misses nothing and buffers only one
//! page. An event is sent only with its latest change, so a client that resumes after a week gets each event once.
//!
//! Conflicts have no history. A follower gets the open ones once it has caught up, and whenever they change.
//!
//! Revoking an app password ends all users' streams, and those who still have access reconnect. A stream also ends with
//! its session or its named token.

use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::Extension;
use axum::extract::FromRequestParts;
use axum::http::HeaderMap;
use axum::http::request::Parts;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use fasti_base::error::{CommandError, Object};
use fasti_base::ids::EntryHash;
use fasti_model::Appended;
use fasti_model::command::{CONFLICTS_AT_ONCE, ConflictView, ConflictsQuery, EventText, Version};
use fasti_model::lists::ListConflicts;
use fasti_query::Reader;
use futures::StreamExt as _;
use schemars::{JsonSchema, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::sync::broadcast::{self, error::RecvError};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::Client;
use crate::access::sessions::SessionId;
use crate::access::tokens::Token;
use crate::conflict::Conflict;
use crate::guard::auth::Caller;
use crate::http::extract::Query;
use crate::http::operation::{Doc, Input, Operation, Output, Success};
use crate::http::problem::Problem;
use crate::http::response::unstructured;
use crate::state::AppState;
use crate::v1::changes::Change;
use crate::v1::conflict_details::Details;
use crate::v1::me;

/// The number of changes that are read from the disk at a time.
const PAGE: usize = 256;

/// The most bytes of messages that are prepared in advance.
const AHEAD_BYTES: usize = 256 * 1024;

/// The delay between a change and the check for conflicts. A check makes the node do work that it would otherwise defer.
const CONFLICTS_EVERY: Duration = Duration::from_millis(100);

/// When a client should reconnect. It resumes where it was, so a short delay is cheap.
const RETRY: Duration = Duration::from_secs(1);

/// Often enough for the usual proxy, which closes a connection that is idle for a minute.
const KEEP_ALIVE: Duration = Duration::from_secs(15);

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct StreamQuery {
    /// The first change number to send, or 0 for all. By default the stream starts with the next change.
    from: Option<u64>,
    /// Send only `entry` messages.
    #[serde(default)]
    entries_only: bool,
    /// Send `event` messages only for the events that you created, organize or are invited to, and your office's policies.
    #[serde(default)]
    mine: bool,
    /// The version of policies. The default is the effective version, so a draft has no `event` message.
    version: Option<Version>,
    /// With the node's token: show the text of users' private and confidential events.
    #[serde(default)]
    include_private: bool,
}

/// Extracts the `Last-Event-ID` header.
pub(crate) struct LastEventId(Option<u64>);

impl<S: Sync> FromRequestParts<S> for LastEventId {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        last_event_id(&parts.headers).map(Self)
    }
}

impl Input for LastEventId {
    fn describe(operation: &mut Operation<'_>) {
        operation.header(
            "Last-Event-ID",
            json_schema!({ "type": "integer", "minimum": 0 }),
            "The ID of the last message received. Overrides `from`.",
        );
    }
}

/// The data of an `event` message in `/v1/stream`.
#[derive(Serialize, JsonSchema)]
struct EventMessage {
    uid: String,
    etag: String,
    /// The entry that changed the event.
    entry: EntryHash,
    #[schemars(with = "EventText")]
    event: Object,
}

/// The data of a `conflicts` message in `/v1/stream`.
#[derive(Serialize, JsonSchema)]
struct ConflictsMessage<'a> {
    /// The IDs of up to 200 conflicts that the caller may resolve.
    open: Vec<&'a str>,
    /// Those that are new or modified since the previous message.
    #[schemars(with = "Vec<Conflict>")]
    changed: Vec<Value>,
}

/// A response of server-sent events.
pub(crate) struct EventStream(Response);

impl IntoResponse for EventStream {
    fn into_response(self) -> Response {
        // nginx would hold messages back to fill its buffer.
        ([("x-accel-buffering", "no")], self.0).into_response()
    }
}

impl Output for EventStream {
    fn describe(operation: &mut Operation<'_>) -> Vec<Success> {
        // OpenAPI 3.1 cannot attach schemas to messages, so these are only listed as components.
        operation.schemas.responses.subschema_for::<EventMessage>();
        operation.schemas.responses.subschema_for::<ConflictsMessage<'_>>();
        vec![unstructured("text/event-stream")]
    }
}

pub(crate) const STREAM: Doc = Doc::new("followEvents", "Stream every change").details(
    "Server-sent events. Each change produces an `event` message (`EventMessage`) for each affected event, and then an `entry` \
     message (`Change`) with the change's number as its ID. An event is sent only with its latest change. A client that \
     reconnects with `Last-Event-ID` misses nothing. Numbers are specific to the node, and jump after a restore; an unknown ID restarts \
     the stream from the first change. A `conflicts` message (`ConflictsMessage`) follows once the client has caught up, and \
     whenever the open conflicts change.",
);

pub(crate) async fn stream(
    app: AppState,
    Extension(caller): Extension<Caller>,
    Extension(session): Extension<Option<SessionId>>,
    Extension(token): Extension<Option<Token>>,
    LastEventId(last_received): LastEventId,
    Query(query): Query<StreamQuery>,
) -> Result<EventStream, Problem> {
    me::check_mine(&app, query.mine)?;
    let removals = app.people.removals();
    let live = app.handle.follow()?;

    let last_change = app.handle.services().storage.last_change();
    let start_after = match last_received {
        Some(number) if number <= last_change => number,
        // The number is from another node, or from before this one was set up again. The client starts over.
        Some(_) => 0,
        None => query.from.map_or(last_change, |from| from.saturating_sub(1)).min(last_change),
    };
    let follower = Follower {
        handle: app.handle.clone(),
        live,
        last_queued: start_after,
        is_behind: start_after < last_change,
        entries_only: query.entries_only,
        only_mine: query.mine,
        includes_private: query.include_private,
        version: query.version.unwrap_or_default(),
        changes: VecDeque::new(),
        messages: VecDeque::new(),
        conflicts: BTreeMap::new(),
        conflicts_due: (!query.entries_only).then(Instant::now),
        has_sent_conflicts: false,
    };

    // The first message carries only the position, so that a client can resume even if it disconnects before any change.
    let first = Event::default().id(start_after.to_string()).retry(RETRY);
    let messages = futures::stream::unfold(follower, |mut follower| async move {
        Some((follower.next_message().await?, follower))
    })
    .take_until(end_of_stream(&app, &caller, session, token, removals));

    let messages = futures::stream::iter([first]).chain(messages).map(Ok::<_, Infallible>);
    let events = Sse::new(messages).keep_alive(KeepAlive::new().interval(KEEP_ALIVE));
    Ok(EventStream(events.into_response()))
}

/// Lists the stream among its user's credentials, and returns a future that completes when the node stops or the caller may
/// have lost access.
fn end_of_stream(
    app: &AppState,
    caller: &Caller,
    session: Option<SessionId>,
    token: Option<Token>,
    mut removals: watch::Receiver<()>,
) -> impl Future<Output = ()> + use<> {
    let is_user = token.is_none() && !caller.name.is_empty();
    let sessions = Arc::clone(&app.sessions);
    let tokens = app.tokens.clone();
    let credential_ended = async move {
        match (session, token) {
            (Some(session), _) => sessions.over(session).await,
            (None, Some(token)) => tokens.ended(&token).await,
            (None, None) => std::future::pending().await,
        }
    };

    let mut stopping = app.stopping.clone();
    let people = Arc::clone(&app.people);
    let listed = app.streams.open(&caller.name);
    async move {
        tokio::select! {
            _ = stopping.wait_for(|stopping| *stopping) => {}
            _ = removals.changed(), if is_user => {}
            () = people.lapsed(&listed.author), if is_user => {}
            () = listed.revoked.notified() => {}
            () = credential_ended => {}
        }
    }
}

fn last_event_id(headers: &HeaderMap) -> Result<Option<u64>, Problem> {
    let Some(value) = headers.get("last-event-id") else { return Ok(None) };
    match value.to_str().map(str::parse) {
        Ok(Ok(number)) => Ok(Some(number)),
        _ => Err(Problem::malformed(
            "Last-Event-ID must be the numeric ID of the last message received; omit it to start now, or use ?from=0 to start at \
             the beginning",
        )),
    }
}

/// One client's position in the node's changes. Changes move from `live` or the disk to `changes`, and then to `messages`.
struct Follower {
    handle: Client,
    live: broadcast::Receiver<Arc<[Appended]>>,
    /// The number of the last change that was queued.
    last_queued: u64,
    /// Whether the next changes must be read from the disk.
    is_behind: bool,
    entries_only: bool,
    only_mine: bool,
    includes_private: bool,
    version: Version,
    /// The changes that have no messages yet.
    changes: VecDeque<Appended>,
    /// The messages that are ready to send.
    messages: VecDeque<Event>,
    /// The open conflicts as the client last received them, by ID.
    conflicts: BTreeMap<String, ConflictView>,
    /// When to check the conflicts next.
    conflicts_due: Option<Instant>,
    has_sent_conflicts: bool,
}

impl Follower {
    /// Waits for the next message. `None` if the node stops or fails, after which the client reconnects.
    async fn next_message(&mut self) -> Option<Event> {
        loop {
            if let Some(message) = self.messages.pop_front() {
                return Some(message);
            }

            let is_running = if self.changes.is_empty() {
                self.wait_for_work().await
            } else {
                self.prepare_messages().await.map(|()| true)
            };
            match is_running {
                Ok(true) => {}
                Ok(false) => return None,
                Err(error) => {
                    tracing::debug!(%error, "an event stream ended");
                    return None;
                }
            }
        }
    }

    /// Turns queued changes into messages. A change's events come before its `entry` message, whose ID confirms them all.
    async fn prepare_messages(&mut self) -> Result<(), CommandError> {
        let mut changes = std::mem::take(&mut self.changes);
        let entries_only = self.entries_only;
        // No UID is hidden from the node's token, so this needs no reader thread.
        if entries_only && self.handle.viewer.name().is_empty() {
            self.messages = changes.into_iter().map(entry_message).collect();
            return Ok(());
        }

        let Self { only_mine, includes_private, version, .. } = *self;
        let prepare = move |reader: Reader<'_>| {
            let reader = reader.with_only_mine(only_mine).with_users_private(includes_private);
            let mut messages = VecDeque::new();
            let mut bytes = 0;
            while bytes < AHEAD_BYTES
                && let Some(mut change) = changes.pop_front()
            {
                reader.hide_secrets(&mut change)?;
                let events = if entries_only {
                    Vec::new()
                } else {
                    reader.last_changed_by(&change, version)?
                };
                for view in events {
                    let message = EventMessage {
                        uid: view.uid,
                        etag: view.etag,
                        entry: change.hash,
                        event: view.event,
                    };
                    let data = json!(message).to_string();
                    bytes += data.len();
                    messages.push_back(Event::default().event("event").data(data));
                }
                messages.push_back(entry_message(change));
            }
            Ok::<_, CommandError>((messages, changes))
        };
        (self.messages, self.changes) = self.handle.read(prepare).await?;
        Ok(())
    }

    /// Reads a page of changes from the disk, or waits for live changes or the check of conflicts. False if the node stops.
    async fn wait_for_work(&mut self) -> Result<bool, CommandError> {
        if self.is_behind {
            let after = self.last_queued;
            let read =
                move |reader: Reader<'_>| Ok::<_, CommandError>(reader.changes(after, PAGE)?);
            let page = self.handle.read(read).await?;
            self.is_behind = page.next.is_some();
            self.queue(page.items);
            return Ok(true);
        }

        let changes = tokio::select! {
            changes = self.live.recv() => changes,
            () = sleep_until(self.conflicts_due) => {
                self.check_conflicts().await?;
                return Ok(true);
            }
        };
        match changes {
            // Changes reach the disk before they are broadcast, so a gap can be filled from there.
            Ok(batch)
                if batch.first().is_some_and(|change| change.number > self.last_queued + 1) =>
            {
                self.is_behind = true;
            }
            Ok(batch) => {
                let new = batch.iter().filter(|change| change.number > self.last_queued);
                self.queue(new.cloned().collect());
            }
            Err(RecvError::Lagged(_)) => self.is_behind = true,
            Err(RecvError::Closed) => return Ok(false),
        }
        Ok(true)
    }

    /// Queues a `conflicts` message, unless the client already has the current ones.
    async fn check_conflicts(&mut self) -> Result<(), CommandError> {
        self.conflicts_due = None;
        let query = ConflictsQuery { to_decide: Some(true), ..ConflictsQuery::default() };
        let conflicts = self.handle.page(ListConflicts::new(query, CONFLICTS_AT_ONCE)).await?.items;

        let open: Vec<&str> = conflicts.iter().map(|conflict| conflict.id.as_str()).collect();
        let is_changed =
            |conflict: &&ConflictView| self.conflicts.get(&conflict.id) != Some(conflict);
        let changed: Vec<ConflictView> = conflicts.iter().filter(is_changed).cloned().collect();
        if self.has_sent_conflicts && changed.is_empty() && open.len() == self.conflicts.len() {
            return Ok(());
        }

        let details = Details::of(&self.handle, changed.iter().collect()).await?;
        let describe = move || changed.into_iter().map(|view| details.describe(view)).collect();
        let changed = self.handle.aside(describe).await?;
        let data = json!(ConflictsMessage { open, changed });
        self.messages.push_back(Event::default().event("conflicts").data(data.to_string()));

        self.conflicts =
            conflicts.into_iter().map(|conflict| (conflict.id.clone(), conflict)).collect();
        self.has_sent_conflicts = true;
        Ok(())
    }

    fn queue(&mut self, changes: Vec<Appended>) {
        let Some(last) = changes.last() else { return };
        self.last_queued = last.number;
        if !self.entries_only {
            self.conflicts_due.get_or_insert_with(|| Instant::now() + CONFLICTS_EVERY);
        }
        self.changes = changes.into();
    }
}

/// Sleeps forever if there is no deadline.
async fn sleep_until(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => tokio::time::sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}

fn entry_message(change: Appended) -> Event {
    let id = change.number.to_string();
    let data = serde_json::to_string(&Change::from(change)).unwrap_or_default();
    Event::default().event("entry").id(id).data(data)
}
