//! Calendars as CalDAV clients see them: collections of events, each under its own name (RFC 4791, section 4.2).
//!
//! An event names its calendar. A calendar's title and color are a separate object that merges like an event.

pub use crate::calendar_object::{CalendarObject, ObjectError};
pub use crate::place::{
    COMPONENTS, DEFAULT_CALENDAR, NAME_BYTES_MAX, Place, content, is_calendar, is_name, uid_beside,
};
pub use crate::schedule::ZONE;
