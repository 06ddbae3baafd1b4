//! The identity, the time and the state of a claim.
//!
//! A booking has one claim for each occurrence of its event. The fold goes through the claims in the order that the
//! resource's owner decided, and allocates each.

use fasti_replication::bodies::resource::{Slot, Terms};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A claim: the local index of its booking's entry, and one of that booking's slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Key {
    /// The local index of the booking's entry.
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

/// A half-open interval of Unix time, in seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Span {
    /// The first second.
    pub start: i64,
    /// The second after the last.
    pub end: i64,
}

impl Span {
    /// Whether the spans intersect. Adjacent spans do not.
    pub fn overlaps(self, other: Span) -> bool {
        self.start < other.end && other.start < self.end
    }

    /// Whether all of `other` lies within this span.
    pub fn contains(self, other: Span) -> bool {
        self.start <= other.start && other.end <= self.end
    }

    /// The span with a resource's buffers before and after it.
    #[must_use]
    pub fn with_buffers(self, terms: Terms) -> Span {
        Span {
            start: self.start.saturating_sub(terms.before.into()),
            end: self.end.saturating_add(terms.after.into()),
        }
    }

    /// The shortest span that includes both.
    #[must_use]
    pub fn hull(self, other: Span) -> Span {
        Span { start: self.start.min(other.start), end: self.end.max(other.end) }
    }

    /// A slot's time, without buffers.
    pub fn of(slot: &Slot) -> Self {
        Self { start: slot.start, end: slot.end }
    }

    /// The size class: the span is at most `1 << class` seconds long.
    pub(super) fn class(self) -> u32 {
        self.end.saturating_sub(self.start).unsigned_abs().next_power_of_two().trailing_zeros()
    }
}

/// The result of allocating a claim. [`BookingState`] is the form that users see.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClaimState {
    /// The claim holds its time.
    Held,
    /// Other claims hold the time. The claim is retried when one of them is released.
    Waits,
    /// The claim is permanently displaced.
    Out(Why),
    /// The claim was released.
    Released,
}

/// The reason that a claim is permanently displaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Why {
    /// Its author already had [`OPEN_MAX`](crate::OPEN_MAX) held or waiting claims on the resource.
    TooMany,
    /// The waiting list for its time was full.
    Crowded,
    /// The resource was retired at its turn.
    Retired,
}

/// The allocation of a claim that the fold has reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Claimed {
    /// The number of claims that the fold reached earlier.
    pub(crate) nth: u32,
    /// The time that the claim occupies, with buffers.
    pub(crate) span: Span,
    pub(super) capacity: u32,
    pub(crate) state: ClaimState,
}
