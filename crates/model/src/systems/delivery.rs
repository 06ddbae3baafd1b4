//! Deliveries, attempts and their results.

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
    /// This office's version number for the event. It rises with each state, and stays below 2^53.
    pub version: u64,
    /// The change type: the published one for a policy, otherwise `event_update` or `event_cancel`.
    pub kind: String,
    /// How final the state is.
    pub state: DeliveryState,
    /// Whether a booking awaits its resource's owner. Connectors that notify only once wait for that decision.
    pub awaits_booking: bool,
    /// For a synced calendar: whether an office mails the event's attendees, so that its server must not.
    pub is_mailed: bool,
    /// For a room's calendar: set if the event did not get the room.
    pub room_taken: Option<RoomTaken>,
    /// The booked room, if it stands in for the event's location.
    pub booked_room: Option<String>,
    /// When this state arose at this node (Unix milliseconds).
    pub made: i64,
    /// The author's time of the change, as a Unix time in microseconds. `None` if the system gets none of its content.
    pub changed: Option<i64>,
    /// Which attempt this is, from 1.
    pub attempt: u32,
    /// The event as JSCalendar. An event that was removed from its calendar is canceled and has `fasti:removed`.
    pub event: Object,
    /// For a policy: the publisher's fields, such as `policy_id`, `start_date` and `end_date`.
    pub policy: Option<Object>,
    /// For a policy: its approval status. For mail, it includes the `stage`.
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

/// A room is booked by others at an event's time. Times are Unix seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RoomTaken {
    /// The number of occurrences that did not get the room.
    pub count: usize,
    /// When the first of them begins.
    pub start: i64,
    /// The start of the room's next free period that fits that occurrence.
    pub next_free: Option<i64>,
}

/// One attempt to send a delivery.
#[derive(Clone, Debug)]
pub struct Attempt {
    /// Identifies the attempt, also across reopenings of the core.
    pub number: u64,
    /// The destination.
    pub subscription: Arc<Subscription>,
    /// The content to send.
    pub delivery: Delivery,
    /// The event's latest entries when the attempt was created.
    pub heads: Vec<EntryHash>,
}

/// The result of an [`Attempt`].
#[derive(Clone, Debug)]
pub struct Tried {
    /// See [`Attempt::number`].
    pub number: u64,
    /// The attempt's subscription.
    pub subscription: SubscriptionId,
    /// The event.
    pub uid: String,
    /// See [`Attempt::heads`].
    pub heads: Vec<EntryHash>,
    /// The outcome.
    pub outcome: Outcome,
}
