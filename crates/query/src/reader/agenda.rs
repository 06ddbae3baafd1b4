//! The occurrences in a range of time, with as many of their events as fit in a response.
//!
//! A read has three steps:
//!
//! 1. `fill_agenda` expands the events near the range, up to the query's limit on occurrences.
//! 2. `select` chooses the events whose text fits in the response.
//! 3. `overridden_occurrences` builds the text of each occurrence that has an override, within a size limit of its own.
//!
//! If any step leaves something out, the response has `more` set.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use fasti_base::disk::DiskError;
use fasti_base::error::{CommandError, invalid};
use fasti_calendar::{Agenda, AgendaItem, Anchor, Kind, Series, Zone};
use fasti_events::schedule::Schedule;
use fasti_model::{
    AgendaQuery, AgendaView, Attendance, CollisionQuery, EventText, EventView, OccurrenceView,
    Version,
};
use jiff::Timestamp;
use jiff::civil::DateTime;
use serde_json::json;

use super::collisions::Candidates;
use super::ranges::NearEvent;
use super::times::times_of;
use super::{ANSWER_BYTES_MAX, Reader};

/// The maximum number of occurrences in a response.
const OCCURRENCES_MAX: usize = 10_000;
/// An event above this size counts as long. Few users write that much.
const LONG_BYTES: usize = 16 << 10;

/// An event with an occurrence in the range. Earlier events may still displace it from the page.
struct Found {
    is_recurring: bool,
    is_all_day: bool,
    /// Most ranges have few events, which then need not be read again.
    cached: Option<EventView<EventText>>,
}

/// An event in the response.
struct Listed {
    view: EventView<EventText>,
    is_recurring: bool,
    is_all_day: bool,
}

/// An occurrence with its override applied.
struct Overridden {
    event: EventText,
    is_all_day: bool,
}

/// The part of an agenda that fits in a response.
struct Selection<'a> {
    events: BTreeMap<&'a str, Listed>,
    /// The occurrences before the response became full.
    items: &'a [AgendaItem],
    omits_events: bool,
}

impl Reader<'_> {
    /// The events and occurrences in a range of time.
    ///
    /// # Errors
    /// If the range or the zone is invalid, or the disk cannot be read.
    pub fn agenda(&self, query: &AgendaQuery) -> Result<AgendaView, CommandError> {
        self.collect_agenda(query, None)
    }

    /// Like [`Self::agenda`], with the queries that find the collisions of its occurrences after `now`.
    ///
    /// # Errors
    /// As for [`Self::agenda`].
    pub fn agenda_with_collisions(
        &self,
        query: &AgendaQuery,
        now: Timestamp,
    ) -> Result<(AgendaView, Vec<CollisionQuery>), CommandError> {
        let mut candidates = Candidates::after(now);
        let agenda = self.collect_agenda(query, Some(&mut candidates))?;
        Ok((agenda, candidates.into_queries()))
    }

    fn collect_agenda(
        &self,
        query: &AgendaQuery,
        mut candidates: Option<&mut Candidates>,
    ) -> Result<AgendaView, CommandError> {
        let version = query.version;
        let (zone, range) = parse_range(query)?;
        let mut agenda =
            Agenda::new(range.clone(), zone.clone(), query.limit.clamp(1, OCCURRENCES_MAX));
        let found = self.fill_agenda(&mut agenda, &range, version, candidates.as_deref_mut())?;
        let page = agenda.finish();

        let Selection { events, items, omits_events } = self.select(&page.items, found, version)?;
        let mut more = page.is_partial || omits_events;
        let mut overridden = overridden_occurrences(items, &events);

        let mut occurrences = Vec::with_capacity(items.len());
        for (at, item) in items.iter().enumerate() {
            let Some(event) = events.get(&*item.uid) else { continue };
            let own_version = overridden.remove(&at);
            // The override did not fit, and the series' values would be wrong for this occurrence.
            if item.occurrence.is_override && own_version.is_none() {
                more = true;
                continue;
            }

            let shown = event.occurrence(item, own_version, &zone);
            if let Some(candidates) = &mut candidates {
                candidates.add_occurrence(&item.occurrence, &shown);
            }
            occurrences.push(shown);
        }

        let events = events.into_values().map(|event| event.view).collect();
        Ok(AgendaView { events, occurrences, more })
    }

    /// Adds the events near a range to the agenda. Returns those that it took, by UID.
    fn fill_agenda(
        &self,
        agenda: &mut Agenda,
        range: &Range<Timestamp>,
        version: Version,
        mut candidates: Option<&mut Candidates>,
    ) -> Result<BTreeMap<String, Found>, DiskError> {
        let mut near = self.spans_near(range)?;
        if let Some(selected) = self.selected_uids(version, near.len())? {
            near.retain(|event| selected.contains(&event.uid));
        }

        let mut found = BTreeMap::new();
        let mut bytes_read = 0;
        for NearEvent { uid, start } in near {
            // A full agenda ends before its range does, so later events need not be read.
            if start > agenda.end().as_second() {
                continue;
            }
            let Some(stored) = self.stored(&uid)?.filter(|row| row.is_listed(version)) else {
                continue;
            };
            let has_refusal = stored
                .rsvps
                .iter()
                .any(|rsvp| matches!(rsvp.attendance, Attendance::Declined | Attendance::Partly));
            let Some(view) = self.view(&uid, stored, version)? else { continue };
            let Ok(series) = Series::new(Arc::new(times_of(&view.event))) else { continue };

            // A journal entry has a date, but occupies no time.
            if Kind::of(series.event()) == Kind::Journal || !agenda.add(&uid, &series) {
                continue;
            }
            if let Some(candidates) = &mut candidates {
                candidates.add_event(&view, series.event(), has_refusal);
            }

            bytes_read += view.event.0.len();
            let event = Found {
                is_recurring: series.is_recurring(),
                is_all_day: Schedule::of(series.event()).is_all_day(),
                cached: (bytes_read <= ANSWER_BYTES_MAX).then_some(view),
            };
            found.insert(uid, event);
        }
        Ok(found)
    }

    /// Chooses the events that fit in the response. Long ones get only half of it, so that they cannot displace all others.
    fn select<'a>(
        &self,
        items: &'a [AgendaItem],
        mut found: BTreeMap<String, Found>,
        version: Version,
    ) -> Result<Selection<'a>, DiskError> {
        let mut events = BTreeMap::new();
        let mut omits_events = false;
        let mut bytes = 0;
        let mut long_bytes = 0;
        for (at, item) in items.iter().enumerate() {
            // Only an event's first occurrence finds it.
            let uid = &*item.uid;
            let Some(Found { is_recurring, is_all_day, cached }) = found.remove(uid) else {
                continue;
            };
            let view = match cached {
                Some(view) => Some(view),
                None => self.text_view(uid, version)?,
            };
            let Some(view) = view else { continue };

            let size = view.event.0.len();
            if size > LONG_BYTES {
                if long_bytes + size > ANSWER_BYTES_MAX / 2 {
                    omits_events = true;
                    continue;
                }
                long_bytes += size;
            }
            bytes += size;
            if bytes > ANSWER_BYTES_MAX {
                return Ok(Selection { events, items: &items[..at], omits_events: true });
            }
            events.insert(uid, Listed { view, is_recurring, is_all_day });
        }
        Ok(Selection { events, items, omits_events })
    }
}

impl Listed {
    fn occurrence(
        &self,
        item: &AgendaItem,
        own_version: Option<Overridden>,
        zone: &Zone,
    ) -> OccurrenceView {
        let occurrence = &item.occurrence;
        let is_all_day = own_version.as_ref().map_or(self.is_all_day, |own| own.is_all_day);
        // An all-day event has the same dates in every zone.
        let start = if is_all_day { occurrence.start } else { zone.to_local(occurrence.starts_at) };
        let end = if is_all_day { occurrence.end } else { zone.to_local(occurrence.ends_at) };

        let format = |at: DateTime| at.strftime("%Y-%m-%dT%H:%M:%S").to_string();
        OccurrenceView {
            uid: item.uid.to_string(),
            recurrence_id: self.is_recurring.then(|| format(occurrence.recurrence_id)),
            start: format(start),
            end: format(end),
            starts_at: occurrence.starts_at.to_string(),
            ends_at: occurrence.ends_at.to_string(),
            unknown_zone: occurrence.anchor == Anchor::UnknownZone && !is_all_day,
            event: own_version.map(|own| own.event),
        }
    }
}

fn parse_range(query: &AgendaQuery) -> Result<(Zone, Range<Timestamp>), CommandError> {
    let Some(zone) = Zone::iana(&query.zone) else {
        let problem = format!("{:?} is not an IANA time zone such as America/Denver", query.zone);
        return Err(invalid("zone", problem));
    };

    let parse = |name: &str, text: &str| {
        let local: Option<DateTime> = text.parse().ok();
        local
            .and_then(|local| zone.to_timestamp(local))
            .ok_or_else(|| invalid(name, "expected a local date-time such as 2024-04-01T00:00:00"))
    };
    let range = parse("from", &query.from)?..parse("to", &query.to)?;
    Ok((zone, range))
}

/// The occurrences that an override changes, by position in `items`. Each event gets an equal share of the remaining bytes.
fn overridden_occurrences(
    items: &[AgendaItem],
    events: &BTreeMap<&str, Listed>,
) -> BTreeMap<usize, Overridden> {
    let mut by_event: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (at, item) in items.iter().enumerate() {
        if item.occurrence.is_override {
            by_event.entry(&item.uid).or_default().push(at);
        }
    }

    let mut overridden = BTreeMap::new();
    let mut bytes_left = ANSWER_BYTES_MAX;
    let mut events_left = by_event.len();
    for (uid, positions) in by_event {
        let mut share = bytes_left / events_left;
        events_left -= 1;
        let Some(listed) = events.get(uid) else { continue };
        let Ok(series) = Series::new(Arc::new(listed.view.event.object())) else { continue };

        for at in positions {
            let event = series.instance(items[at].occurrence.recurrence_id);
            let text = json!(event).to_string();
            if text.len() > share {
                break;
            }
            share -= text.len();
            bytes_left -= text.len();

            let is_all_day = Schedule::of(&event).is_all_day();
            overridden.insert(at, Overridden { event: EventText(text), is_all_day });
        }
    }
    overridden
}
