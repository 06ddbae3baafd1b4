//! When an event takes place. Expanding recurrences is the job of `fasti_calendar::Series`.

use fasti_base::error::Object;
use fasti_calendar::Zone;
use jiff::Span;
use jiff::civil::DateTime;
use serde_json::Value;

/// The field that names the time zone in which a floating event is booked.
pub const ZONE: &str = "fasti:zone";

/// An event's start, duration and time zone, and whether it recurs.
#[derive(Clone, Debug)]
pub struct Schedule {
    /// The start or, for a task without one, the due time.
    anchor: Option<DateTime>,
    duration: Option<Span>,
    time_zone: Option<String>,
    booking_zone: Option<String>,
    has_start: bool,
    has_due: bool,
    is_all_day: bool,
    has_rules: bool,
    has_overrides: bool,
}

/// An event's start or, for a task without one, its due time.
pub fn anchor(event: &Object) -> Option<DateTime> {
    event.get("start").or_else(|| event.get("due"))?.as_str()?.parse().ok()
}

/// See [`Schedule::is_all_day`].
pub fn is_all_day(event: &Object) -> bool {
    event.get("showWithoutTime") == Some(&Value::Bool(true))
}

impl Schedule {
    /// Reads the schedule of a JSCalendar object.
    pub fn of(event: &Object) -> Self {
        let text = |name: &str| event.get(name).and_then(Value::as_str);
        Self {
            anchor: anchor(event),
            duration: text("duration").and_then(|duration| duration.parse().ok()),
            time_zone: text("timeZone").map(str::to_owned),
            booking_zone: text(ZONE).map(str::to_owned),
            has_start: event.contains_key("start"),
            has_due: event.contains_key("due"),
            is_all_day: is_all_day(event),
            has_rules: event.contains_key("recurrenceRules"),
            has_overrides: event.contains_key("recurrenceOverrides"),
        }
    }

    /// The start and end of the first occurrence, in the event's own time zone.
    pub fn local_span(&self) -> Option<(DateTime, DateTime)> {
        let start = self.anchor?;
        let end = self.duration.and_then(|duration| start.checked_add(duration).ok());
        Some((start, end.unwrap_or(start)))
    }

    /// Whether it has a start. Tasks and journal entries need none.
    pub fn has_start(&self) -> bool {
        self.has_start
    }

    /// Whether it has a due time, as tasks may.
    pub fn has_due(&self) -> bool {
        self.has_due
    }

    /// Whether it covers whole days, which are the same in every time zone.
    pub fn is_all_day(&self) -> bool {
        self.is_all_day
    }

    /// Whether it has no time zone, and so follows the reader's.
    pub fn is_floating(&self) -> bool {
        self.time_zone.is_none()
    }

    /// The name of its own time zone, which need not be an IANA zone.
    pub fn time_zone(&self) -> Option<&str> {
        self.time_zone.as_deref()
    }

    /// The name of the time zone in which it is booked if it is floating.
    pub fn booking_zone(&self) -> Option<&str> {
        self.booking_zone.as_deref()
    }

    /// Its own time zone, else its booking zone, else UTC. `None` if that is not an IANA zone.
    pub fn zone(&self) -> Option<Zone> {
        Zone::iana(self.time_zone.as_deref().or(self.booking_zone()).unwrap_or("UTC"))
    }

    /// Whether it has recurrence rules.
    pub fn has_rules(&self) -> bool {
        self.has_rules
    }

    /// Whether single occurrences are added, changed or excluded.
    pub fn has_overrides(&self) -> bool {
        self.has_overrides
    }
}
