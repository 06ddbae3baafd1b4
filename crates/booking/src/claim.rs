//! The identity, the time and the state of a claim.

use fasti_replication::bodies::resource::Slot;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A claim: the local index of its booking's entry, and one of that booking's slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Key {
    pub book: u32,
    pub(crate) slot: u32,
}

/// The state of a booking at this node.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum BookingState {
    /// Waiting for the resource's owner to grant it.
    Tentative,
    /// Granted.
    Settled,
    /// Another booking holds the time, or a former owner granted it.
    Displaced,
    /// Released.
    Cancelled,
}

/// Seconds from the first to the one after the last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Span {
    pub start: i64,
    pub end: i64,
}

impl Span {
    pub fn overlaps(self, other: Span) -> bool {
        self.start < other.end && other.start < self.end
    }

    pub fn of(slot: &Slot) -> Self {
        Self { start: slot.start, end: slot.end }
    }

    /// Such spans are at most `1 << class` seconds long.
    pub(super) fn class(self) -> u32 {
        self.end.saturating_sub(self.start).unsigned_abs().next_power_of_two().trailing_zeros()
    }
}

/// What became of a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum State {
    /// It has its time.
    Held,
    /// Others were there first; it is tried again when they go.
    Waits,
    /// It is displaced for good.
    Out(Why),
    /// It was given up.
    Released,
}

/// Why a claim is displaced for good.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Why {
    /// Its author has too many.
    TooMany,
    /// Too many wait for its time.
    Crowded,
}

/// A claim that came up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Claimed {
    /// How many came up before.
    pub(crate) nth: u32,
    /// The time that it takes, with what it needs before and after.
    pub(crate) span: Span,
    pub(super) capacity: u32,
    pub(crate) state: State,
}
