//! Statements about retention periods and legal holds.

pub mod cleanup;

use fasti_base::field::is_name;
use fasti_base::field::is_uid;
pub use fasti_base::names::HashedNames;
use serde::{Deserialize, Serialize};

/// The longest time, in months.
pub const MONTHS_MAX: u16 = 1200;

/// Longest reason of a hold in bytes.
pub const HOLD_BYTES_MAX: usize = 200;

/// What is kept.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Kept {
    /// All events of a calendar, by its id.
    Calendar(String),
    /// One event, by its uid.
    Event(String),
}

/// An admin's word on that. It takes the place of what was said of the same before.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keep {
    /// What it is about.
    pub what: Kept,
    /// For so many months after the end of each event; for ever if there is none. Only of calendars.
    pub months: Option<u16>,
    /// Why nothing of it may go, whatever its time; none if it may.
    pub hold: Option<String>,
}

impl Keep {
    /// Internal: outside the compatibility promise.
    pub fn is_sound(&self) -> bool {
        let is_named = match &self.what {
            Kept::Calendar(id) => is_name(id),
            Kept::Event(uid) => is_uid(uid) && self.months.is_none(),
        };
        let is_reason = |it: &String| {
            (1..=HOLD_BYTES_MAX).contains(&it.len()) && !it.chars().any(char::is_control)
        };
        is_named
            && self.months.is_none_or(|it| (1..=MONTHS_MAX).contains(&it))
            && self.hold.as_ref().is_none_or(is_reason)
    }
}
