//! The date with which a search result is listed.

use std::sync::Arc;

use fasti_calendar::{Anchor, Series, Zone};
use fasti_events::schedule::Schedule;
use fasti_model::{EventText, EventView, OccurrenceView};
use jiff::Timestamp;
use jiff::civil::DateTime;

use crate::reader::times::times_of;

/// An event's next occurrence in the reader's zone, or its first if all are over. `None` if it has no time.
pub fn next_occurrence(
    view: &EventView<EventText>,
    zone: &Zone,
    now: Timestamp,
) -> Option<OccurrenceView> {
    let series = Series::new(Arc::new(times_of(&view.event))).ok()?;
    let first_from = |from| series.occurrences(from..Timestamp::MAX, zone, 1).occurrences.pop();
    let found = first_from(now).or_else(|| first_from(Timestamp::MIN))?;

    // An all-day event has the same dates in every zone.
    let is_all_day = Schedule::of(&series.instance(found.recurrence_id)).is_all_day();
    let start = if is_all_day { found.start } else { zone.to_local(found.starts_at) };
    let end = if is_all_day { found.end } else { zone.to_local(found.ends_at) };

    let format = |at: DateTime| at.strftime("%Y-%m-%dT%H:%M:%S").to_string();
    Some(OccurrenceView {
        uid: view.uid.clone(),
        recurrence_id: series.is_recurring().then(|| format(found.recurrence_id)),
        start: format(start),
        end: format(end),
        starts_at: found.starts_at.to_string(),
        ends_at: found.ends_at.to_string(),
        unknown_zone: found.anchor == Anchor::UnknownZone && !is_all_day,
        event: None,
    })
}
