//! The record of completed requests, which makes a retry harmless.
//!
//! A client sends an *idempotency key* with a request, and the same key with each retry. Here, an [`IdempotencyKey`] has the
//! hashes of that key and of the request's body. A retry matches both. A request that matches only the key *reuses* it.
//!
//! A key is stored in the same transaction as the write it guards, so a crash keeps both or
//! neither. Records hold references to results, warnings and the outcomes of fields, but no values or secrets.
//!
//! ```text
//! Table::Meta   "idempotency/key/"  key hash (16) body hash (16)           -> Record, as JSON
//!               "idempotency/time/" time (8) key hash (16) body hash (16)  -> empty
//! ```

use fasti_base::disk::{Pages, Table};
use fasti_base::error::{CommandError, Written};
use fasti_base::ids::{EntryHash, ResourceId};
use fasti_base::time::{Instant, Now, SECOND};
use fasti_model::command::{Answer, EditedEvent, IdempotencyKey, Reply};
use fasti_model::systems::SubscriptionId;
use fasti_outbox::Outbox;
use fasti_policy::FieldOutcome;
use fasti_query::viewer::Context;
use fasti_query::views;
use fasti_replication::gossip::Gossip;
use serde::{Deserialize, Serialize};

/// The documented seven days, and one more for clock corrections. In milliseconds.
const RETENTION: i64 = 8 * 86_400_000;
/// Also the delay after startup, by which peers will have revealed a wrong clock.
pub(crate) const EXPIRE_EVERY: u64 = 3600 * SECOND;
/// Records that one step deletes, so that expiry never delays a write for long.
const EXPIRE_AT_ONCE: usize = 1024;

/// The warning for a CloudEvent whose ID does not identify it.
pub(crate) const REUSED_ID: &str = "this source and id were also used for a different event. Give each event its own id: an event that repeats an earlier id and body is ignored as a retry";

const BY_TIME: &[u8] = b"idempotency/time/";

/// What a completed request created.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Created {
    Event(Written),
    Resource(ResourceId),
    /// The event's UID and the resource of the first booking. `None` if the response listed no booking.
    Bookings(Option<(String, ResourceId)>),
    Subscription(SubscriptionId),
    Erasure(EntryHash),
    PersonErasure(EntryHash),
    /// The UIDs of a split series and of its continuation.
    Parts([String; 2]),
    Edited(EditedEvent),
    /// The result cannot be returned again.
    Opaque,
}

impl Created {
    pub(crate) fn of(answer: &Answer) -> Self {
        match answer {
            Answer::Written(written) => Self::Event(written.clone()),
            Answer::Resource(resource) => Self::Resource(resource.id),
            Answer::Booked(bookings) => {
                Self::Bookings(bookings.first().map(|first| (first.uid.clone(), first.resource)))
            }
            Answer::Subscription(subscription) => Self::Subscription(subscription.id),
            Answer::Erased(erasure) => Self::Erasure(erasure.by.entry),
            Answer::PersonErasure(request) => Self::PersonErasure(request.by.entry),
            Answer::Parts(parts) => Self::Parts(parts.each_ref().map(|part| part.uid.clone())),
            Answer::Edited(edited) => Self::Edited(edited.clone()),
            _ => Self::Opaque,
        }
    }

    /// The reply to a retry: the original write, or the created object in its current state.
    pub(crate) fn reply(self, cx: Context<'_>, gossip: &Gossip, outbox: &Outbox) -> Reply {
        let Context { state, actor, .. } = cx;
        Ok(match self {
            // `created` is not serialized, and keys guard only requests that create.
            Self::Event(written) => {
                Answer::Written(Written { created: true, replayed: true, ..written })
            }
            Self::Resource(id) => Answer::Resource(views::bookings::resource(cx, &id)?),
            Self::Bookings(None) => Answer::Booked(Vec::new()),
            Self::Bookings(Some((uid, resource))) => {
                Answer::Booked(views::bookings::of_event(cx, &uid, resource))
            }
            Self::Subscription(id) => {
                let found = outbox.subscriptions().into_iter().find(|view| view.id == id);
                Answer::Subscription(found.ok_or(CommandError::AlreadyProcessed)?)
            }
            Self::Erasure(entry) => {
                let at = state.log.graph().index(&entry).ok_or(CommandError::AlreadyProcessed)?;
                Answer::Erased(views::erasures::one(cx, gossip, at))
            }
            Self::PersonErasure(entry) => {
                let at = state.log.graph().index(&entry).ok_or(CommandError::AlreadyProcessed)?;
                Answer::PersonErasure(views::erasures::of_person(cx, at))
            }
            Self::Parts(uids) => {
                let [old, new] = uids.map(|uid| {
                    views::event(state, actor, &uid).map_err(|_| CommandError::AlreadyProcessed)
                });
                Answer::Parts([old?, new?])
            }
            Self::Edited(edited) => Answer::Edited(edited),
            Self::Opaque => return Err(CommandError::AlreadyProcessed),
        })
    }
}

/// Earlier uses of a key.
pub(crate) struct Lookup {
    /// The record of the request with the same body. `None` if there was no such request.
    pub(crate) result: Option<CompletedRequest>,
    /// Whether the key was used with a different body.
    pub(crate) reused: bool,
}

/// One completed request.
#[derive(Serialize, Deserialize)]
pub(crate) struct CompletedRequest {
    /// Unix milliseconds.
    time: i64,
    pub(crate) created: Created,
    /// Whether each of the request's fields took effect.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) outcomes: Vec<FieldOutcome>,
}

/// Finds earlier uses of a key. Fails if a strict key was used with a different body.
pub(crate) fn look_up(pages: &Pages, key: &IdempotencyKey) -> Result<Lookup, CommandError> {
    // Scan the rows of this key until one has another body.
    let prefix = [IdempotencyKey::ROWS, &key.name].concat();
    let mut reused = false;
    pages.each(Table::Meta, &prefix, |row, _| {
        let Some(body) = row.strip_prefix(&*prefix) else { return false };
        reused = body != key.body;
        !reused
    });

    if reused && key.is_strict {
        return Err(CommandError::IdempotencyKeyReused);
    }
    Ok(Lookup { result: read(pages, key), reused })
}

/// Stores the result of a request that succeeded.
pub(crate) fn record(
    pages: &mut Pages,
    time: i64,
    key: &IdempotencyKey,
    created: Created,
    outcomes: Vec<FieldOutcome>,
) {
    let row = serde_json::to_vec(&CompletedRequest { time, created, outcomes }).unwrap_or_default();
    pages.put(Table::Meta, &key.row_key(), row);
    pages.put(Table::Meta, &by_time(time, key), Vec::new());
}

/// Records a key without a result, and returns whether it was unused.
pub(crate) fn claim(
    pages: &mut Pages,
    time: i64,
    key: &IdempotencyKey,
) -> Result<bool, CommandError> {
    let is_new = look_up(pages, key)?.result.is_none();
    if is_new {
        record(pages, time, key, Created::Opaque, Vec::new());
    }
    Ok(is_new)
}

/// Deletes a key's record, so that the key counts as unused for this body again.
pub(crate) fn release(pages: &mut Pages, key: &IdempotencyKey) {
    if let Some(record) = read(pages, key) {
        pages.remove(Table::Meta, &key.row_key());
        pages.remove(Table::Meta, &by_time(record.time, key));
    }
}

/// Deletes expired records, and returns when to call it again.
pub(crate) fn expire(pages: &mut Pages, now: Now) -> Instant {
    let end = time_prefix(now.wall.saturating_sub(RETENTION));
    let mut expired = Vec::new();
    pages.each(Table::Meta, BY_TIME, |row, _| {
        if row >= &*end {
            return false;
        }
        expired.push(row.to_vec());
        expired.len() < EXPIRE_AT_ONCE
    });

    for row in &expired {
        // Both of a record's rows end with the hashes of its key and body.
        let hashes = row.get(end.len()..).unwrap_or_default();
        pages.remove(Table::Meta, row);
        pages.remove(Table::Meta, &[IdempotencyKey::ROWS, hashes].concat());
    }

    let may_have_more = expired.len() >= EXPIRE_AT_ONCE;
    now.monotonic.after(if may_have_more { 0 } else { EXPIRE_EVERY })
}

fn read(pages: &Pages, key: &IdempotencyKey) -> Option<CompletedRequest> {
    let row = pages.read(Table::Meta, &key.row_key())?;
    pages.sound(Table::Meta, serde_json::from_slice(&row).ok())
}

fn by_time(time: i64, key: &IdempotencyKey) -> Vec<u8> {
    [&time_prefix(time)[..], &key.name, &key.body].concat()
}

fn time_prefix(time: i64) -> Vec<u8> {
    [BY_TIME, &time.max(0).to_be_bytes()].concat()
}
