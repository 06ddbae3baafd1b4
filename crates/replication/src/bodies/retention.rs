//! Statements about retention periods and legal holds.

pub mod cleanup;

use fasti_base::field::is_name;
use fasti_base::field::is_uid;
pub use fasti_base::names::HashedNames;
use serde::{Deserialize, Serialize};

/// The longest retention period, in months.
pub const MONTHS_MAX: u16 = 1200;

/// The longest reason for a legal hold, in bytes.
pub const HOLD_BYTES_MAX: usize = 200;

/// The target of a retention period or a legal hold.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Kept {
    /// All events of a calendar, by its ID.
    Calendar(String),
    /// One event, by its UID.
    Event(String),
}

/// An admin's retention period and legal hold. It replaces its ancestors that have the same target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keep {
    /// The target.
    pub what: Kept,
    /// The retention period after each event's end. `None` means forever. Only a calendar can have one.
    pub months: Option<u16>,
    /// The reason for a legal hold, which blocks erasure regardless of the period. `None` without a hold.
    pub hold: Option<String>,
}

impl Keep {
    /// Whether the target, the period and the reason are valid.
    pub fn is_sound(&self) -> bool {
        let is_named = match &self.what {
            Kept::Calendar(id) => is_name(id),
            Kept::Event(uid) => is_uid(uid) && self.months.is_none(),
        };
        let is_reason = |reason: &String| {
            (1..=HOLD_BYTES_MAX).contains(&reason.len()) && !reason.chars().any(char::is_control)
        };
        is_named
            && self.months.is_none_or(|months| (1..=MONTHS_MAX).contains(&months))
            && self.hold.as_ref().is_none_or(is_reason)
    }
}
