//! Fuzzes iCalendar import, recurrence expansion and export.

use std::sync::Arc;

use fasti_calendar::{Series, Zone, ical};
use jiff::Timestamp;

const OCCURRENCES_MAX: usize = 20;

/// Takes an iCalendar file.
pub(crate) fn icalendar(bytes: &[u8]) {
    let zone = Zone::iana("America/Denver").expect("the time zone database is bundled");
    for (_, event) in ical::read(bytes).events {
        let exported = ical::write(std::slice::from_ref(&event));
        // RFC 5545, section 3.1.
        assert!(exported.split("\r\n").all(|line| line.len() <= 75), "not folded: {exported}");
        assert!(!ical::read(exported.as_bytes()).events.is_empty(), "unreadable: {exported}");

        let Ok(series) = Series::new(Arc::new(event)) else { continue };
        let found = series.occurrences(Timestamp::MIN..Timestamp::MAX, &zone, OCCURRENCES_MAX);
        assert!(found.occurrences.len() <= OCCURRENCES_MAX);
        for occurrence in found.occurrences {
            assert!(occurrence.starts_at <= occurrence.ends_at, "negative duration: {exported}");
        }
    }
}
