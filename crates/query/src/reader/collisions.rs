//! Selects the occurrences of an agenda that can collide. The engine checks them, because it has the bookings.
//!
//! An occurrence collides if its room is taken, or if it overlaps a meeting that a policy requires. Each future occurrence for
//! which that is possible is a candidate.

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_booking::Span;
use fasti_calendar::{Anchor, Occurrence, Zone};
use fasti_events::privacy::is_redacted;
use fasti_events::schedule::ZONE;
use fasti_model::{
    Candidate, CandidateEvent, CollisionQuery, EventText, EventView, OccurrenceView,
};
use fasti_state::rules::collisions::{is_busy, places};
use jiff::Timestamp;

/// The number of occurrences in one query, which writes wait for. Each takes up to about 10 µs.
const SLICE_SIZE: usize = 500;

/// Collects candidates while an agenda is read, so that no event is parsed twice. It gets only what the viewer sees.
pub(super) struct Candidates {
    now: Timestamp,
    events: BTreeMap<String, Collected>,
}

struct Collected {
    event: CandidateEvent,
    /// The series' [`places`].
    places: Option<Vec<String>>,
    is_busy: bool,
    booking_zone: Option<Zone>,
}

impl Candidates {
    pub(super) fn after(now: Timestamp) -> Self {
        Self { now, events: BTreeMap::new() }
    }

    /// `has_refusal` says whether the event's row has a room's label or refusal.
    pub(super) fn add_event(
        &mut self,
        view: &EventView<EventText>,
        series: &Object,
        has_refusal: bool,
    ) {
        let event = CandidateEvent {
            uid: view.uid.clone(),
            creator: view.office,
            // A stand-in names no room.
            may_lack_room: has_refusal && !is_redacted(series),
            occurrences: Vec::new(),
        };
        let booking_zone = series.get(ZONE).and_then(|name| Zone::iana(name.as_str()?));
        let collected =
            Collected { event, places: places(series), is_busy: is_busy(series), booking_zone };
        self.events.insert(view.uid.clone(), collected);
    }

    pub(super) fn add_occurrence(&mut self, occurrence: &Occurrence, shown: &OccurrenceView) {
        let Some(collected) = self.events.get_mut(&shown.uid) else { return };

        let mut start = occurrence.starts_at;
        let mut end = occurrence.ends_at;
        // A floating event takes the time for which it has booked.
        let is_floating = matches!(occurrence.anchor, Anchor::Floating);
        if is_floating && let Some(zone) = &collected.booking_zone {
            start = zone.to_timestamp(occurrence.start).unwrap_or(start);
            end = zone.to_timestamp(occurrence.end).unwrap_or(end);
        }
        if end <= self.now {
            return;
        }

        let (places, is_busy) = match shown.event.as_ref().map(EventText::object) {
            Some(own) => (places(&own), is_busy(&own)),
            None => (collected.places.clone(), collected.is_busy),
        };
        let Some(places) = places else { return };
        if !is_busy && !collected.event.may_lack_room {
            return;
        }

        let has_no_zone = is_floating && collected.booking_zone.is_none();
        collected.event.occurrences.push(Candidate {
            recurrence_id: shown.recurrence_id.clone().unwrap_or_default(),
            span: Span { start: start.as_second(), end: end.as_second() },
            places,
            is_busy,
            floating: has_no_zone.then_some(occurrence.start..occurrence.end),
        });
    }

    /// Divides the occurrences into queries of [`SLICE_SIZE`]. An event can span several.
    pub(super) fn into_queries(self) -> Vec<CollisionQuery> {
        let mut queries = Vec::new();
        let mut events = Vec::new();
        let mut size = 0;
        for Collected { mut event, .. } in self.events.into_values() {
            let mut rest = std::mem::take(&mut event.occurrences).into_iter();
            while rest.len() > 0 {
                let occurrences = Vec::from_iter(rest.by_ref().take(SLICE_SIZE - size));
                size += occurrences.len();
                events.push(CandidateEvent { occurrences, ..event.clone() });
                if size == SLICE_SIZE {
                    queries.push(CollisionQuery { events: std::mem::take(&mut events) });
                    size = 0;
                }
            }
        }

        if size > 0 {
            queries.push(CollisionQuery { events });
        }
        queries
    }
}
