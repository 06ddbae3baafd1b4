//! A delivery, and what comes of it.

use std::sync::Arc;

use fasti_base::error::Object;
use fasti_base::ids::{EntryHash, NetworkId, OfficeId};
use serde_json::Value;

use super::owed::{DeliveryState, Outcome};
use super::subscription::{Subscription, SubscriptionId};

/// A state of an event, on its way to a system.
#[derive(Clone, Debug, PartialEq)]
pub struct Delivery {
    /// The network and the office that deliver.
    pub source: (NetworkId, OfficeId),
    /// All keys of that office. Earlier deliveries can have any of them as their source.
    pub source_keys: Vec<OfficeId>,
    /// The event.
    pub uid: String,
    /// Rises with every state of the event, as this office tells it; below 2^53.
    pub version: u64,
    /// What kind of change it was: of policies as it was published, else `event_update` or `event_cancel`.
    pub kind: String,
    /// How final the state is.
    pub state: DeliveryState,
    /// Whether the owner of a resource that it books has yet to answer: who is told only once waits for that.
    pub awaits_booking: bool,
    /// For a synced calendar: whether an office mails the event's attendees, so that its server must not.
    pub is_mailed: bool,
    /// For the calendar of a room: that the event doesn't have it.
    pub room_taken: Option<RoomTaken>,
    /// The booked room, if it stands in for the event's location.
    pub booked_room: Option<String>,
    /// When it came about here (milliseconds since 1970).
    pub made: i64,
    /// The author's time of the change, as a Unix time in microseconds. `None` if the system gets none of its content.
    pub changed: Option<i64>,
    /// Which attempt this is, from 1.
    pub attempt: u32,
    /// JSCalendar. What somebody took out of its calendar is cancelled, and has `fasti:removed` besides.
    pub event: Object,
    /// Of a policy: what its publisher said, as `policy_id`, `start_date`, `end_date` and whatever else.
    pub policy: Option<Object>,
    /// Of a policy: where its approval stands.
    pub approval: Option<Value>,
    /// For a policy: the publisher's fields exactly as published, including nulls.
    pub payload: Option<Object>,
    /// Whether the event has an open conflict.
    pub conflict: bool,
    /// Whether a conflict is about the event's own values, and not only its bookings, so that a decision can undo this state.
    pub has_rival_edits: bool,
    /// For a policy: the opaque name of this delivery, which a write-back returns.
    pub base: Option<String>,
    /// For a cancellation: whether the event or its history was erased, so that a copy must not keep earlier text.
    pub is_erased: bool,
}

/// Others hold a room when an event wants it. Moments are in seconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RoomTaken {
    /// How many of the event's occurrences don't have it.
    pub count: usize,
    /// When the first of them begins.
    pub start: i64,
    /// When the room is free next for as long as that one takes.
    pub next_free: Option<i64>,
}

/// A delivery that is to be tried.
#[derive(Clone, Debug)]
pub struct Attempt {
    /// Tells it from all others, those of a core that was opened before among them.
    pub number: u64,
    /// To whom, and how.
    pub subscription: Arc<Subscription>,
    /// What.
    pub delivery: Delivery,
    /// The latest entries that changed the event, when this was made of it.
    pub heads: Vec<EntryHash>,
}

/// What came of it.
#[derive(Clone, Debug)]
pub struct Tried {
    /// See [`Attempt::number`].
    pub number: u64,
    /// To whom.
    pub subscription: SubscriptionId,
    /// The event.
    pub uid: String,
    /// See [`Attempt::heads`].
    pub heads: Vec<EntryHash>,
    /// What came of it.
    pub outcome: Outcome,
}
