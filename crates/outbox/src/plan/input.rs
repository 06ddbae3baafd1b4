//! The input of a plan: plain values that `outbox::desired` reads from the log and the tables beforehand.
//!
//! A plan decides whether an external system needs a delivery of an event, and under which type. The input includes the policy's
//! history: see `outbox::transitions`. Validation can discard an entry that it had accepted, as after its author's removal.

use fasti_model::systems::DeliveryState;
use fasti_replication::log::graph::Index;
use fasti_replication::notice::systems::Filter;
use jiff::civil::Date;

use crate::origin::CopyOrigin;
use crate::row::{Holding, Row, Ruling};
use crate::transitions::Transition;

/// One event and one subscription.
pub(crate) struct Input<'a> {
    pub(crate) system: System<'a>,
    pub(crate) known: Known<'a>,
    pub(crate) version: Version,
}

/// The subscription's settings that affect a plan.
#[derive(Clone, Copy)]
pub(crate) struct System<'a> {
    pub(crate) filter: &'a Filter,
    /// A plain callback dispatches on a delivery's type, and ignores its state.
    pub(crate) is_plain: bool,
    pub(crate) is_mail: bool,
    /// Whether it mails guests or is only imported from. Neither is ever told to drop an event that still takes place.
    pub(crate) keeps_copies: bool,
}

/// What the node knows of the system's copy.
pub(crate) struct Known<'a> {
    /// The stored record of what was queued for the system, and what it confirmed.
    pub(crate) row: Row,
    /// Transitions before this entry need no delivery.
    pub(crate) cursor: Index,
    pub(crate) queue_state: QueueState<'a>,
    /// Whether Fasti made the copy in a synced calendar. Read only for an event that is not live, or is outside the filter's calendars.
    pub(crate) origin: Option<CopyOrigin>,
    /// Whether the node may have delivered the event after the backup that it was restored from, or through a removed subscription.
    pub(crate) is_forgotten: bool,
    /// Whether an entry behind the sent state has since been discarded, or accepted again.
    pub(crate) is_history_changed: bool,
}

/// The event's place in the subscription's queue.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum QueueState<'a> {
    Absent,
    /// With what the system will hold after the attempt in flight, if there is one and the event has versions.
    Queued(Option<&'a Holding>),
}

/// Which systems need the event.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Presence {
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
pub(crate) struct Version {
    pub(crate) presence: Presence,
    /// The type of the newest change.
    pub(crate) kind: &'static str,
    pub(crate) state: DeliveryState,
    pub(crate) selection: Selection,
    pub(crate) is_policy: bool,
    /// Whether the policy first reaches this office later than its publication.
    pub(crate) arrives_late: bool,
    /// Whether the last publication changed no field.
    pub(crate) is_retyped: bool,
    /// Whether the working copy equals the approved version.
    pub(crate) is_approved_as_is: bool,
    /// `None` for an event without versions, which is neither a policy nor has approvals.
    pub(crate) ruling: Option<Ruling>,
    /// The last approval, withdrawal or supersession.
    pub(crate) last_decision: Option<Index>,
    /// The policy's last day.
    pub(crate) end: Option<Date>,
    /// For a withheld event: the entry after its last erasure.
    pub(crate) erased_before: Index,
    /// The transitions that the filter selects, delivered or not. Empty if the newest change alone decides.
    pub(crate) transitions: Vec<Transition>,
}

/// How the filter applies to the newest change.
#[derive(Clone, Copy)]
pub(crate) struct Selection {
    pub(crate) is_selected: bool,
    /// Whether the filter would select it if it were a start.
    pub(crate) is_selected_as_start: bool,
    /// Whether the filter selects the event, apart from the type, office and calendar of its changes.
    pub(crate) is_in_scope: bool,
    /// Whether the event is outside the filter's calendars.
    pub(crate) is_outside_calendars: bool,
    /// Whether the filter may select an earlier change and not the newest.
    pub(crate) tracks_history: bool,
}

/// The digests of a version. They are costly, so they are computed only after a plan has chosen a type.
#[derive(Clone, Copy)]
pub(crate) struct Digests {
    /// See [`Sent::revision`](crate::row::Sent::revision).
    pub(crate) revision: [u8; 32],
    /// See [`Holding::content`].
    pub(crate) content: [u8; 32],
}

impl Version {
    pub(crate) fn has_versions(&self) -> bool {
        self.ruling.is_some()
    }
}
