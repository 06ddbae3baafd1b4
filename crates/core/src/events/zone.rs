//! The zone of an event that has none of its own.

use fasti_calendar::Zone;
use serde_json::Value;

use crate::error::Object;

/// The time zone in which an event without one is booked: a member of the event.
pub const ZONE: &str = "fasti:zone";

/// Whether an event takes place at different moments, depending on where the reader is.
pub(crate) fn is_floating(event: &Object) -> bool {
    event.get("timeZone").is_none_or(Value::is_null)
}

/// The zone in which an event starts, if it isn't one of the event's own.
pub(crate) fn zone_of(event: &Object) -> Option<Zone> {
    let name = if is_floating(event) { event.get(ZONE) } else { event.get("timeZone") };
    Zone::iana(name.and_then(Value::as_str).unwrap_or("UTC"))
}
