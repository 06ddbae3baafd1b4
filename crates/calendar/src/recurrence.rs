//! Expands JSCalendar recurrence rules (RFC 8984, 4.3.3) to local date-times. Rules have no time zone, and
//! `occurrences` converts their results to timestamps.
//!
//! RFC 5545, section 3.3.10 applies where RFC 8984 is silent: in a yearly rule with `byMonth`, `nthOfPeriod` counts
//! within the month.
//!
//! `parse` validates a [`Rule`], `plan` compiles it for one start, and `expand` iterates over the result. `dates` finds the
//! days that match.

mod dates;
mod expand;
mod parse;
mod plan;

use jiff::civil::DateTime;
use serde_json::Value;

use crate::Object;

pub use expand::Expansion;
pub use parse::local_date_time;
pub(crate) use plan::CompiledRule;

/// An invalid property of a recurrence rule.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{path}: expected {expected}, found {found}")]
pub struct RuleError {
    /// The property, as a JSON Pointer without the leading slash, such as `recurrenceRules/0/byDay`.
    pub path: String,
    /// A description of the valid values.
    pub expected: String,
    /// The actual value, truncated to 60 characters, or a description such as `a list`.
    pub found: String,
}

/// The unit of time by which a rule repeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Frequency {
    /// Years.
    Yearly,
    /// Months.
    Monthly,
    /// Weeks, from the rule's first day of the week.
    Weekly,
    /// Days.
    Daily,
    /// Hours.
    Hourly,
    /// Minutes.
    Minutely,
    /// Seconds.
    Secondly,
}

/// What a rule is used for, which decides whether the event's start counts (RFC 8984, sections 4.3.3 and 4.3.4).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The rule adds occurrences. The start is the first, even if it does not match the rule.
    Recurrence,
    /// The rule removes occurrences, and the start only if it matches.
    Exclusion,
}

impl Purpose {
    /// The member of an event that lists such rules.
    pub(crate) fn member(self) -> &'static str {
        match self {
            Self::Recurrence => "recurrenceRules",
            Self::Exclusion => "excludedRecurrenceRules",
        }
    }
}

/// What becomes of a day that its month does not have, such as February 30.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Skip {
    Omit,
    Backward,
    Forward,
}

/// A weekday, counted from Monday as 0. `nth` selects one in the cycle, such as -1 for the last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct NDay {
    weekday: u8,
    nth: Option<i32>,
}

/// A parsed and validated JSCalendar recurrence rule (RFC 8984, 4.3.3). It has no start or time zone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rule {
    frequency: Frequency,
    interval: i64,
    skip: Skip,
    week_start: u8,
    days: Vec<NDay>,
    month_days: Vec<i32>,
    /// Bit n stands for month n, from 1. It is 0 if the rule has no `byMonth`.
    months: u16,
    year_days: Vec<i32>,
    weeks: Vec<i32>,
    hours: Vec<u8>,
    minutes: Vec<u8>,
    seconds: Vec<u8>,
    positions: Vec<i32>,
    count: Option<u64>,
    until: Option<DateTime>,
}

impl Rule {
    /// Parses a RecurrenceRule object. `path` is its location for error messages, such as `recurrenceRules/0`.
    ///
    /// # Errors
    /// [`RuleError`] for the first invalid property.
    pub fn from_json(value: &Value, path: &str) -> Result<Self, RuleError> {
        parse::rule(value, path)
    }

    /// The unit of time by which the rule repeats.
    pub fn frequency(&self) -> Frequency {
        self.frequency
    }

    /// The number of occurrences after which the rule ends, if it has a count.
    pub fn count(&self) -> Option<u64> {
        self.count
    }

    /// The rule's inclusive end in local time, if it has one. The event's start is an occurrence even if it is later.
    pub fn until(&self) -> Option<DateTime> {
        self.until
    }

    /// Iterates over the rule's occurrences in order, from `start`.
    ///
    /// The start is always the first occurrence and is included in the count, even if it does not match the rule
    /// (RFC 8984, 4.3.3). Iteration ends with the year 9999 at the latest, or after a bounded search if nothing
    /// matches.
    pub fn occurrences(&self, start: DateTime) -> Expansion<'static> {
        Expansion::new(CompiledRule::new(self, start), Purpose::Recurrence)
    }

    /// Like [`occurrences`](Self::occurrences), restricted to `from..to`. A rule without a count skips directly to
    /// `from`. A rule with a count must step through the earlier occurrences.
    pub fn occurrences_between(
        &self,
        start: DateTime,
        from: DateTime,
        to: DateTime,
    ) -> Expansion<'static> {
        Expansion::new(CompiledRule::new(self, start), Purpose::Recurrence).between(from, to)
    }

    /// The properties that the rule implicitly takes from its start (RFC 8984, 4.3.3.1), such as a weekly rule's weekday.
    pub(crate) fn implied(&self, start: DateTime) -> Object {
        plan::Implied::new(self, start).to_json()
    }

    /// The date-times that the rule excludes as one of `excludedRecurrenceRules`. They include `start` only if it
    /// matches the rule.
    pub fn exclusions(&self, start: DateTime) -> Expansion<'static> {
        Expansion::new(CompiledRule::new(self, start), Purpose::Exclusion)
    }
}
