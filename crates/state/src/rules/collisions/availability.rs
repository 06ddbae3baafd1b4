//! Tells a form for which occurrences a resource is taken, before the event is saved.
//!
//! It examines the same occurrences and rivals as the refusal in [`super::added`], but needs no write.

use std::collections::BTreeSet;

use fasti_booking::{ResourceBookings, Span};
use fasti_calendar::Zone;
use fasti_events::parsed::Event;
use fasti_model::{AvailabilityView, TakenTime};
use fasti_policy::parts;

use super::contests::{self, Contest};
use super::rooms::Need;
use super::{CheckedEvent, ROOM_HORIZON, occupancy, occurrences};
use crate::State;
use crate::rules::bookings::timestamp;
use crate::rules::{effective, meeting_rooms, room_zones};

/// The limit on the occurrences that are listed.
const LISTED_MAX: usize = 5;
/// For an occurrence that has begun, free times are sought from the next multiple of so many seconds.
const QUARTER_HOUR: i64 = 900;

/// `uid` is empty for a new event. `now` is a Unix time in milliseconds.
pub fn of(
    state: State<'_>,
    room: ResourceBookings<'_>,
    uid: &str,
    event: &Event,
    now: i64,
) -> AvailabilityView {
    let now = now.div_euclid(1000);
    let related = if parts::is_meeting(uid) {
        meeting_rooms::succession(state, &effective::source(state.calendars, uid))
    } else {
        BTreeSet::new()
    };
    let subject = CheckedEvent { uid, event, offices: &[], related: &related };
    let mut need = Need::requested(room);
    need.zone = room_zones::of_room(state.calendars, room).and_then(Zone::iana);

    let upcoming = occurrences(state, event, now, ROOM_HORIZON);
    let all = contests::of_need(&need, state, &subject, &upcoming.candidates, now);
    let taken = Vec::from_iter(all.iter().filter(|contest| lacks_room(room, contest)));
    let next_free = taken.first().and_then(|first| next_free(state, room, &subject, first, now));

    AvailabilityView {
        resource: room.id,
        booked: all.first().is_some_and(|next| has_claim(room, next)),
        taken_count: taken.len(),
        taken: taken.iter().take(LISTED_MAX).map(|contest| view(state, room, contest)).collect(),
        next_free: next_free.map(|start| timestamp(start).to_string()),
    }
}

/// Whether an occurrence has a settled or tentative claim.
fn has_claim(room: ResourceBookings<'_>, contest: &Contest) -> bool {
    contest.time.claim.is_some_and(|key| occupancy::claimant(room, key).is_some())
}

fn lacks_room(room: ResourceBookings<'_>, contest: &Contest) -> bool {
    if has_claim(room, contest) {
        return contest.is_taken;
    }
    // A new request comes after all others.
    let rivals = Vec::from_iter(&contest.rivals);
    room.is_retired()
        || contest.has_own_rivals
        || occupancy::is_full(room, contest.time.span, &rivals)
}

/// The next Unix time in seconds at which an occurrence could start.
fn next_free(
    state: State<'_>,
    room: ResourceBookings<'_>,
    subject: &CheckedEvent<'_>,
    contest: &Contest,
    now: i64,
) -> Option<i64> {
    let span = contest.time.span;
    let next_quarter = now - now.rem_euclid(QUARTER_HOUR) + QUARTER_HOUR;
    let start = span.start.max(next_quarter);
    let wanted = Span { start, end: start + (span.end - span.start) };

    let gaps = occupancy::next_gaps(state, room, wanted, 1, &|other| subject.includes(other));
    gaps.first().map(|gap| gap.start)
}

/// Names only a booking, because a location can be private.
fn view(state: State<'_>, room: ResourceBookings<'_>, contest: &Contest) -> TakenTime {
    let claims = contest.rivals.iter().filter_map(|rival| rival.claim);
    let last = claims.max_by_key(|key| room.span(*key).end);
    TakenTime {
        start: timestamp(contest.time.span.start).to_string(),
        by: last.map(|key| state.log.current_name(&room.book(key.book).author)),
        until: last.map(|key| timestamp(room.span(key).end).to_string()),
    }
}
