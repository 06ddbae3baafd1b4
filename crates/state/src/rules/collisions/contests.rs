//! Applies the rule in [`occupancy`] to the occurrences of one event: for warnings and marks, and for the days in its label.

use std::collections::BTreeSet;

use fasti_base::ids::ResourceId;
use fasti_booking::Span;
use fasti_events::parsed::Event;
use fasti_model::Candidate;
use jiff::civil::Date;

use super::occupancy::{self, Occupant};
use super::room_names::is_room;
use super::rooms::{Need, NeededTime};
use super::{CheckedEvent, related_meetings, unclaimed};
use crate::State;
use crate::calendars::located::Basis;

/// An occurrence in a room, with the other events that are there at that time.
pub(super) struct Contest {
    pub(super) time: NeededTime,
    pub(super) rivals: Vec<Occupant>,
    pub(super) is_taken: bool,
    /// Whether its event's other occurrences fill the booked room, as when one was moved onto another.
    pub(super) has_own_rivals: bool,
}

/// The days on which one of the selected rooms is taken for an occurrence that has no claim.
///
/// It omits the days before the event's last edit, and before the newest rival came, so that a label names no old days.
pub(crate) fn taken_days(
    state: State<'_>,
    uid: &str,
    event: &Event,
    selects: impl Fn(ResourceId) -> bool,
) -> BTreeSet<Date> {
    let Some(uses) = unclaimed::of_event(state, uid) else { return BTreeSet::new() };
    let related = related_meetings(state, uid, event);
    let subject = CheckedEvent { uid, event, offices: &[], related: &related };

    let mut taken = Vec::new();
    let mut newest_rival = 0;
    for used in uses.iter().filter(|used| *used.rank.uid == *uid && selects(used.room)) {
        let Some(room) = state.calendars.bookings().register(&used.room) else { continue };
        if !is_room(room) {
            continue;
        }
        let spans: Vec<Span> = used.times.iter().map(|time| time.span).collect();
        let occupants = occupancy::during(state, room, &spans);

        for (time, occupants) in used.times.iter().zip(&occupants) {
            let rivals = occupants.iter().filter(|other| !subject.includes(&other.rank.uid));
            let blocking = occupancy::blocking(room, time.span, &used.rank, rivals);
            if let Some(newest) = blocking.iter().map(|rival| rival.rank.since).max() {
                newest_rival = newest_rival.max(newest.div_euclid(1000));
                taken.push(time);
            }
        }
    }
    taken.into_iter().filter(|time| time.span.end > newest_rival).map(|time| time.day).collect()
}

/// Those of an event's occurrences that are in a needed room after a Unix time in seconds, each with its rivals.
pub(super) fn of_need(
    need: &Need<'_>,
    state: State<'_>,
    subject: &CheckedEvent<'_>,
    occurrences: &[Candidate],
    now: i64,
) -> Vec<Contest> {
    let room = need.room;
    let mut times = need.times(subject.uid, occurrences);
    times.retain(|time| time.span.end > now);
    // Only the part that is still to come counts.
    let spans: Vec<Span> =
        times.iter().map(|time| Span { start: time.span.start.max(now), ..time.span }).collect();
    let occupants = occupancy::during(state, room, &spans);

    // Few events have a rival, and a rank can need the event's history.
    let mut unclaimed_rank = None;
    let mut own_ends = Vec::new();
    let mut contests = Vec::new();
    for ((time, span), mut rivals) in times.into_iter().zip(spans).zip(occupants) {
        rivals.retain(|rival| !subject.includes(&rival.rank.uid));
        let is_taken = match time.claim.and_then(|key| occupancy::claimant(room, key)) {
            _ if rivals.is_empty() => false,
            Some(Occupant { rank, claim: Some(key), .. }) if rank.basis == Basis::Held => {
                occupancy::is_taken(room, key)
            }
            Some(request) => !occupancy::blocking(room, span, &request.rank, &rivals).is_empty(),
            None => {
                let rank = unclaimed_rank.get_or_insert_with(|| need.rank(state, subject));
                !occupancy::blocking(room, span, rank, &rivals).is_empty()
            }
        };

        own_ends.retain(|end| *end > time.span.start);
        let capacity = room.description().terms.capacity as usize;
        let has_own_rivals = need.is_booking() && own_ends.len() >= capacity;
        own_ends.push(time.span.end);
        contests.push(Contest { time, rivals, is_taken, has_own_rivals });
    }
    contests
}
