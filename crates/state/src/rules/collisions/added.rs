//! Finds the collisions that a write adds in rooms and other resources. It is refused for them until its author confirms it.
//!
//! A write adds a collision if it puts an upcoming occurrence into a resource at a time that its event did not have there, and other
//! events fill the resource then. So a meeting that already waits for its room can get a new title, or be shortened.
//!
//! A policy is checked only if the write changes its meeting. New days, an approval or the end of a stay always apply.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_base::ids::ResourceId;
use fasti_base::warning::{Warning, WarningKind};
use fasti_booking::{ResourceBookings, Span};
use fasti_calendar::Zone;
use fasti_events::parsed::Event;
use fasti_policy::amendments;
use fasti_policy::fields::{MEETING, MOVES};
use serde_json::Value;

use super::contests::{self, Contest};
use super::rooms::{self, Need};
use super::{
    CheckedEvent, ROOM_HORIZON, each_event, local_text, meeting_to_replace, occupancy, occurrences,
    with_event,
};
use crate::State;
use crate::rules::record::PolicyRecord;
use crate::rules::{meeting_rooms, policies};

/// The limit on the free times that a refusal names for each resource.
const FREE_TIMES_MAX: usize = 3;
/// A free time of this many seconds is described only by its start, and ends the list.
const LONG_FREE_TIME: i64 = 3 * 86_400;

/// What a command has done, between two states.
#[derive(Clone, Copy)]
pub struct Write<'a> {
    /// The state before the command.
    pub before: State<'a>,
    /// The state after it, on a copy.
    pub after: State<'a>,
    /// The UIDs of the events that it wrote or booked for.
    pub uids: &'a BTreeSet<String>,
    /// Whether it asks for a booking, which concerns the version that calendars show.
    pub is_booking_request: bool,
    /// A Unix time in milliseconds.
    pub now: i64,
}

/// An upcoming occurrence in a resource.
struct Placement<'a> {
    room: ResourceBookings<'a>,
    contest: Contest,
    /// Whether it books the resource, and does not only name it.
    is_booking: bool,
    zone: Zone,
}

/// Whether an edit may add a collision. This test is cheap for an event without a room, and needs no entry.
pub fn may_follow_edit(
    state: State<'_>,
    uid: &str,
    before: Option<&Event>,
    after: &Event,
    now: i64,
) -> bool {
    if state.calendars.bookings().registers().next().is_none() {
        return false;
    }
    if after.policy().is_some() {
        return changes_meeting(before, after) && meets_in_room(state, uid, after);
    }
    with_event(state, uid, after, |subject| {
        let needs = rooms::all_needs(state, subject);
        placements(state, subject, &needs, now).iter().any(Placement::may_collide)
    })
}

/// Like [`may_follow_edit`], for a request to book a resource for this version of an event.
pub fn may_follow_booking(
    state: State<'_>,
    uid: &str,
    event: &Event,
    room: ResourceBookings<'_>,
    now: i64,
) -> bool {
    with_event(state, uid, event, |subject| {
        let needs = [Need::requested(room)];
        placements(state, subject, &needs, now).iter().any(Placement::may_collide)
    })
}

/// One warning for each event and resource in which a command adds collisions.
pub fn by(write: Write<'_>) -> Vec<Warning> {
    let Write { after, uids, now, .. } = write;
    if after.calendars.bookings().registers().next().is_none() {
        return Vec::new();
    }

    // Few writes collide at all, so the earlier times are read only on demand.
    let mut earlier = None;
    let mut warnings = Vec::new();
    for uid in uids {
        let Some(record) = PolicyRecord::now(after, uid).existing() else { continue };
        let old = write.before.event(uid).map(|copy| copy.event);
        let new = &record.working().event;
        let sets_times = new.policy().is_none() || changes_meeting(old.as_ref(), new);
        if !sets_times && !write.is_booking_request {
            continue;
        }

        let version = if write.is_booking_request { Version::Booked } else { Version::Planned };
        let mut added: BTreeMap<ResourceId, BTreeMap<Span, Placement<'_>>> = BTreeMap::new();
        for placement in of_record(after, &record, version, now) {
            if placement.may_collide()
                && placement.collides_beyond(earlier.get_or_insert_with(|| earlier_times(write)))
            {
                let span = placement.contest.time.span;
                added.entry(placement.room.id).or_default().insert(span, placement);
            }
        }

        let texts = added.values().filter_map(|placements| describe(after, uid, placements));
        warnings.extend(texts.map(|text| {
            let names_event = uids.len() > 1;
            let text = if names_event { format!("{:?}: {text}", new.title()) } else { text };
            Warning::new(WarningKind::RoomTaken, text)
        }));
    }
    warnings
}

/// The versions of an event that may be in a room.
#[derive(Clone, Copy)]
enum Version {
    /// The one that calendars show.
    Shown,
    /// The same, for a request to book a room for it.
    Booked,
    /// The one that they would show after an approval of the pending changes, if there are any.
    Planned,
}

impl Placement<'_> {
    fn may_collide(&self) -> bool {
        self.contest.has_own_rivals || self.lacks_room(self.contest.time.span)
    }

    /// Whether it collides at a time that none of the `earlier` placements had. Those are sorted by start.
    fn collides_beyond(&self, earlier: &[Placement<'_>]) -> bool {
        let span = self.contest.time.span;
        let overlapping = earlier
            .iter()
            .filter(|old| old.room.id == self.room.id && old.contest.time.span.overlaps(span));
        if self.contest.has_own_rivals && !overlapping.clone().any(|old| old.contest.has_own_rivals)
        {
            return true;
        }

        // An event that only named a taken room would push its rival out by booking it.
        let had_time =
            |old: &&Placement<'_>| old.is_booking || !self.is_booking || !old.contest.is_taken;
        let old_spans = overlapping.filter(had_time).map(|old| old.contest.time.span);
        without(span, old_spans).into_iter().any(|part| self.lacks_room(part))
    }

    /// Whether the resource has no place for a part of its time.
    fn lacks_room(&self, part: Span) -> bool {
        if self.is_booking && self.room.is_retired() {
            return true;
        }
        let rivals: Vec<_> = self.contest.rivals.iter().collect();
        occupancy::is_full(self.room, part, &rivals)
    }
}

/// Whether a policy's meeting has other terms or other moved occurrences.
fn changes_meeting(before: Option<&Event>, after: &Event) -> bool {
    fn meeting_terms(policy: &Object) -> Vec<&Value> {
        let meetings = amendments::values(policy, &MEETING).map(|(_, meeting)| meeting);
        meetings.chain(MOVES.value(policy)).collect()
    }
    let old_terms = before.map(|old| meeting_terms(old.object())).unwrap_or_default();
    old_terms != meeting_terms(after.object())
}

/// Whether a policy names a room in any period, or an office has ever chosen one for its meeting.
fn meets_in_room(state: State<'_>, uid: &str, policy: &Event) -> bool {
    let mut meetings = amendments::values(policy.object(), &MEETING);
    meetings.any(|(_, meeting)| !meeting[0]["room"].is_null())
        || state.calendars.bookings().of_event(&meeting_rooms::base_uid(uid)).next().is_some()
}

/// The placements of a command's events before it, sorted by start. They share them, as the halves of a split series do.
fn earlier_times(write: Write<'_>) -> Vec<Placement<'_>> {
    let mut all = Vec::new();
    for uid in write.uids {
        let Some(record) = PolicyRecord::now(write.before, uid).existing() else { continue };
        all.extend(of_record(write.before, &record, Version::Shown, write.now));
        if is_pending(&record) {
            all.extend(of_record(write.before, &record, Version::Planned, write.now));
        }
    }
    all.sort_by_key(|placement| placement.contest.time.span);
    all
}

fn is_pending(record: &PolicyRecord<'_>) -> bool {
    let has_versions = fasti_policy::candidate_id(&record.uid).is_some()
        || policies::has_approvals(record.scope.state.calendars, &record.uid);
    has_versions && record.awaits_approval()
}

/// The placements of an event, or of a policy's meetings at all offices.
fn of_record<'a>(
    state: State<'a>,
    record: &PolicyRecord<'_>,
    version: Version,
    now: i64,
) -> Vec<Placement<'a>> {
    let preview = match version {
        Version::Planned if is_pending(record) => Some(record.if_approved()),
        _ => None,
    };

    let mut all = Vec::new();
    each_event(preview.as_ref().unwrap_or(record), |subject| {
        let sharing = match version {
            Version::Booked => sharing_a_booking(record),
            Version::Shown | Version::Planned => subject.related.clone(),
        };
        let subject = &CheckedEvent { related: &sharing, ..*subject };

        let mut needs = rooms::all_needs(state, subject);
        // A pending version books its rooms only when it is approved.
        if preview.is_none() {
            needs.iter_mut().for_each(|need| need.ignore_unbooked_invitation(subject.uid));
        }
        all.extend(placements(state, subject, &needs, now));
    });
    all
}

/// The base UIDs of the meetings whose room a new booking for a policy can have: its own, and one that it awaits approval to replace.
///
/// Any other predecessor or successor that still meets at that time is a rival, as when a successor binds only some offices.
fn sharing_a_booking(record: &PolicyRecord<'_>) -> BTreeSet<String> {
    let mut bases = BTreeSet::from([meeting_rooms::base_uid(&record.uid)]);
    if is_pending(record) {
        bases.extend(meeting_to_replace(record));
    }
    bases
}

fn placements<'a>(
    state: State<'_>,
    subject: &CheckedEvent<'_>,
    needs: &[Need<'a>],
    now: i64,
) -> Vec<Placement<'a>> {
    if needs.is_empty() {
        return Vec::new();
    }
    let now = now.div_euclid(1000);
    let upcoming = occurrences(state, subject.event, now, ROOM_HORIZON);

    let mut all = Vec::new();
    for need in needs {
        for contest in contests::of_need(need, state, subject, &upcoming.candidates, now) {
            let zone = upcoming.zone_in(need, contest.time.position).clone();
            all.push(Placement { room: need.room, contest, is_booking: need.is_booking(), zone });
        }
    }
    all
}

/// The parts of a span outside some others, which are sorted by start.
fn without(span: Span, others: impl Iterator<Item = Span>) -> Vec<Span> {
    let mut parts = Vec::new();
    let mut start = span.start;
    for other in others {
        if start < other.start {
            parts.push(Span { start, end: other.start });
        }
        start = start.max(other.end);
    }
    if start < span.end {
        parts.push(Span { start, end: span.end });
    }
    parts
}

/// Says when one resource is taken for an event, and when it is next free for the first of those occurrences.
fn describe(state: State<'_>, uid: &str, taken: &BTreeMap<Span, Placement<'_>>) -> Option<String> {
    let (span, Placement { room, zone, .. }) = taken.first_key_value()?;
    let name = &room.description().name;
    if room.is_retired() {
        return Some(format!("{name} is retired, and grants no more bookings"));
    }

    let first = format!("{} {}", local_text(span.start, zone), zone.name());
    let problem = match taken.len() {
        1 => format!("{name} is taken at {first}"),
        count => format!("{name} is taken for {count} occurrences, first at {first}"),
    };

    // The refused write's own times are no obstacle.
    let base = meeting_rooms::base_uid(uid);
    let is_own = |other: &str| other == uid || other.starts_with(&base);
    let gaps = occupancy::next_gaps(state, *room, *span, FREE_TIMES_MAX, &is_own);
    if gaps.is_empty() {
        return Some(format!("{problem}, and is not free for that long in the next three months"));
    }

    let mut free_times = Vec::new();
    for gap in gaps {
        let start = local_text(gap.start, zone);
        if gap.end - gap.start >= LONG_FREE_TIME {
            free_times.push(format!("from {start}"));
            break;
        }
        free_times.push(format!("from {start} to {}", local_text(gap.end, zone)));
    }
    Some(format!("{problem}; it is free {}", free_times.join(", ")))
}
