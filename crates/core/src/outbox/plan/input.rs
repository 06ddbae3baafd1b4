//! The input of a plan: plain values that `outbox::desired` reads from the log and the tables beforehand.
//!
//! A plan decides whether an external system needs a delivery of an event, and under which type. The input includes the policy's
//! history: see `outbox::transitions`. Validation can discard an entry that it had accepted, as after its author's removal.

use fasti_replication::log::graph::Index;
use jiff::civil::Date;

use crate::model::systems::{DeliveryState, Filter};
use crate::outbox::origin::CopyOrigin;
use crate::outbox::row::{Holding, Row, Ruling};
use crate::outbox::transitions::Transition;

/// One event and one subscription.
pub(in crate::outbox) struct Input<'a> {
    pub(in crate::outbox) system: System<'a>,
    pub(in crate::outbox) known: Known<'a>,
    pub(in crate::outbox) version: Version,
}

/// The subscription's settings that affect a plan.
#[derive(Clone, Copy)]
pub(in crate::outbox) struct System<'a> {
    pub(in crate::outbox) filter: &'a Filter,
    /// A plain callback dispatches on a delivery's type, and ignores its state.
    pub(in crate::outbox) is_plain: bool,
    pub(in crate::outbox) is_mail: bool,
    /// Whether it mails guests or is only imported from. Neither is ever told to drop an event that still takes place.
    pub(in crate::outbox) keeps_copies: bool,
}

/// What the node knows of the system's copy.
pub(in crate::outbox) struct Known<'a> {
    /// The stored record of what was queued for the system, and what it confirmed.
    pub(in crate::outbox) row: Row,
    /// Transitions before this entry need no delivery.
    pub(in crate::outbox) cursor: Index,
    pub(in crate::outbox) queue_state: QueueState<'a>,
    /// Whether Fasti made the copy in a synced calendar. Read only for an event that is not live, or is outside the filter's calendars.
    pub(in crate::outbox) origin: Option<CopyOrigin>,
    /// Whether the node may have delivered the event after the backup that it was restored from, or through a removed subscription.
    pub(in crate::outbox) is_forgotten: bool,
    /// Whether an entry behind the sent state has since been discarded, or accepted again.
    pub(in crate::outbox) is_history_changed: bool,
}

/// The event's place in the subscription's queue.
#[derive(Clone, Copy, PartialEq)]
pub(in crate::outbox) enum QueueState<'a> {
    Absent,
    /// With what the system will hold after the attempt in flight, if there is one and the event has versions.
    Queued(Option<&'a Holding>),
}

/// Which systems need the event.
#[derive(Clone, Copy, PartialEq)]
pub(in crate::outbox) enum Presence {
    /// Those whose filter selects it.
    Live,
    /// Those that may hold a live copy, which they must drop.
    Withheld,
    /// It has no accepted edit. Unless that is announced, only systems that may know its UID need it.
    Gone { is_announced: bool },
    /// No system.
    Ignored,
}

/// The version that the system should hold.
pub(in crate::outbox) struct Version {
    pub(in crate::outbox) presence: Presence,
    /// The type of the newest change.
    pub(in crate::outbox) kind: &'static str,
    pub(in crate::outbox) state: DeliveryState,
    pub(in crate::outbox) selection: Selection,
    pub(in crate::outbox) is_policy: bool,
    /// Whether the policy first reaches this office later than its publication.
    pub(in crate::outbox) arrives_late: bool,
    /// Whether the last publication changed no field.
    pub(in crate::outbox) is_retyped: bool,
    /// Whether the working copy equals the approved version.
    pub(in crate::outbox) is_approved_as_is: bool,
    /// `None` for an event without versions, which is neither a policy nor has approvals.
    pub(in crate::outbox) ruling: Option<Ruling>,
    /// The last approval, withdrawal or supersession.
    pub(in crate::outbox) last_decision: Option<Index>,
    /// The policy's last day.
    pub(in crate::outbox) end: Option<Date>,
    /// For a withheld event: the entry after its last erasure.
    pub(in crate::outbox) erased_before: Index,
    /// The transitions that the filter selects, delivered or not. Empty if the newest change alone decides.
    pub(in crate::outbox) transitions: Vec<Transition>,
}

/// How the filter applies to the newest change.
#[derive(Clone, Copy)]
pub(in crate::outbox) struct Selection {
    pub(in crate::outbox) is_selected: bool,
    /// Whether the filter would select it if it were a start.
    pub(in crate::outbox) is_selected_as_start: bool,
    /// Whether the filter selects the event, apart from the type, office and calendar of its changes.
    pub(in crate::outbox) is_in_scope: bool,
    /// Whether the event is outside the filter's calendars.
    pub(in crate::outbox) is_outside_calendars: bool,
    /// Whether the filter may select an earlier change and not the newest.
    pub(in crate::outbox) tracks_history: bool,
}

/// The digests of a version. They are costly, so they are computed only after a plan has chosen a type.
#[derive(Clone, Copy)]
pub(in crate::outbox) struct Digests {
    /// See [`Sent::revision`](crate::outbox::row::Sent::revision).
    pub(in crate::outbox) revision: [u8; 32],
    /// See [`Holding::content`].
    pub(in crate::outbox) content: [u8; 32],
}

impl Version {
    pub(in crate::outbox) fn has_versions(&self) -> bool {
        self.ruling.is_some()
    }
}
