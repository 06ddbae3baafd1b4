//! The identity, the time and the state of a claim.

use serde::{Deserialize, Serialize};

pub(crate) use crate::model::Key;
use crate::replication::bodies::resource::Slot;

/// Seconds from the first to the one after the last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Span {
    pub(crate) start: i64,
    pub(crate) end: i64,
}

impl Span {
    pub(crate) fn overlaps(self, other: Span) -> bool {
        self.start < other.end && other.start < self.end
    }

    pub(crate) fn of(slot: &Slot) -> Self {
        Self { start: slot.start, end: slot.end }
    }

    /// Such spans are at most `1 << class` seconds long.
    pub(super) fn class(self) -> u32 {
        self.end.saturating_sub(self.start).unsigned_abs().next_power_of_two().trailing_zeros()
    }
}

/// What became of a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum State {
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
pub(crate) enum Why {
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
