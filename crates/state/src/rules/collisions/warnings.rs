//! Describes the collisions of whole events and policies, as warnings for writes and reviews.
//!
//! An occurrence collides with a room that is taken, with a meeting that a policy requires, or with an event that only names its
//! booked room as its location. A warning names a room or a policy's ID, and never another event.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::warning::{Warning, WarningKind};
use fasti_booking::{ResourceBookings, Span};
use fasti_calendar::Zone;
use fasti_events::parsed::Event;
use fasti_model::CollisionKind;
use fasti_policy as policy;
use jiff::Timestamp;

use super::contests::{self, Contest};
use super::rooms::Need;
use super::{
    CheckedEvent, Occurrences, ROOM_HORIZON, can_collide, each_event, local_text, meetings,
    occupancy, occurrences, rooms, with_event,
};
use crate::State;
use crate::calendars::located::Basis;
use crate::rules::bookings::{HORIZON, timestamp};
use crate::rules::record::PolicyRecord;
use crate::rules::{effective, policies};

/// The limit on the collisions that one command lists.
const WARNINGS_MAX: usize = 20;
/// The members that an edit of an event's wording changes.
const WORDING: [&str; 4] = ["title", "description", "updated", "sequence"];

/// What a command last did to an event.
pub enum Written {
    /// It left this working copy.
    Edited(Box<Event>),
    /// It asked for approval.
    Proposed,
    /// It decided on the event or booked a room, which concerns the version that calendars show.
    Applied,
}

/// The occurrences of an event whose booked room another event uses without a claim.
#[derive(Default)]
pub struct TypedRooms {
    /// The room's name and the start of each such occurrence.
    pub starts: BTreeSet<(String, Timestamp)>,
    /// Describes them all.
    pub warning: String,
}

/// The kind of thing that an occurrence collides with.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Obstacle {
    Collision(CollisionKind),
    /// Another event names the booked room as its location.
    TypedRoom,
}

/// The state that events are checked against.
#[derive(Clone, Copy)]
struct Finder<'a> {
    state: State<'a>,
    /// Unix time in seconds.
    now: i64,
}

impl<'a> Finder<'a> {
    /// `None` if nothing can collide. `now` is a Unix time in milliseconds.
    fn new(state: State<'a>, now: i64) -> Option<Self> {
        can_collide(state).then_some(Self { state, now: now.div_euclid(1000) })
    }
}

/// The starts of the colliding occurrences with their time zones, by obstacle and by the room's name or the policy's ID.
type Found = BTreeMap<(Obstacle, String), BTreeMap<Timestamp, Zone>>;

/// False for most policies, which have neither a meeting nor a timed occurrence.
pub fn may_collide(event: &Event) -> bool {
    let schedule = event.schedule();
    event.policy().is_none()
        || !schedule.is_all_day()
        || schedule.has_overrides()
        || meetings::has_meeting(event.object())
}

/// Whether an edit may give an event other collisions. A new title or description of an ordinary event does not.
pub fn may_change(before: Option<&Event>, after: &Event) -> bool {
    let Some(before) = before else { return may_collide(after) };
    if before.policy().is_some() || after.policy().is_some() {
        return may_collide(before) || may_collide(after);
    }

    let old = before.object();
    let new = after.object();
    let mut members = old.keys().chain(new.keys());
    members.any(|name| !WORDING.contains(&name.as_str()) && old.get(name) != new.get(name))
}

/// The warnings of a command. `now` is a Unix time in milliseconds.
pub fn of_write(state: State<'_>, written: &BTreeMap<String, Written>, now: i64) -> Vec<Warning> {
    let Some(finder) = Finder::new(state, now) else { return Vec::new() };
    let titles = written.values().filter_map(|action| match action {
        Written::Edited(event) => Some(event.title()),
        Written::Proposed | Written::Applied => None,
    });
    // If the command edited events with different titles, each warning names its event.
    let names_events = BTreeSet::from_iter(titles).len() > 1;

    let mut warnings = Vec::new();
    for (uid, action) in written {
        for line in of_action(finder, uid, action) {
            warnings.push(match action {
                Written::Edited(event) if names_events => format!("{:?}: {line}", event.title()),
                _ => line,
            });
        }
        if warnings.len() > WARNINGS_MAX {
            break;
        }
    }
    bounded(warnings).into_iter().map(|text| Warning::new(WarningKind::Collision, text)).collect()
}

/// The collisions that approving the working copy would leave. Empty if nothing awaits approval.
pub fn of_pending(record: &PolicyRecord<'_>, now: i64) -> Vec<String> {
    if !may_collide(&record.working().event) || !record.awaits_approval() {
        return Vec::new();
    }
    let Some(finder) = Finder::new(record.scope.state, now) else {
        return Vec::new();
    };
    bounded(describe(&of_version(finder, &record.if_approved())))
}

/// The taken rooms of the version that calendars show.
pub fn of_rooms(record: &PolicyRecord<'_>, now: i64) -> Vec<String> {
    let finder = Finder::new(record.scope.state, now);
    let mut found = finder.map(|finder| of_version(finder, record)).unwrap_or_default();
    found.retain(|(kind, _), _| *kind != Obstacle::Collision(CollisionKind::Meeting));
    bounded(describe(&found))
}

/// The typed rooms that the version in calendars collides with. `None` if it cannot have any.
pub fn of_typed_rooms(state: State<'_>, uid: &str, now: i64) -> Option<TypedRooms> {
    let is_booked = state.calendars.bookings().of_event(uid).next().is_some();
    // The bookings of a policy's meeting change only after the command.
    if !is_booked || policy::parts::is_part(uid) {
        return None;
    }
    if state.calendars.located().is_empty() {
        return None;
    }

    let event = effective::scheduled(state, uid)?;
    let mut found = of_event(Finder::new(state, now)?, uid, &event);
    found.retain(|(kind, _), _| *kind == Obstacle::TypedRoom);

    let mut starts = BTreeSet::new();
    for ((_, room), times) in &found {
        starts.extend(times.keys().map(|start| (room.clone(), *start)));
    }
    Some(TypedRooms { starts, warning: bounded(describe(&found)).join("; ") })
}

/// A warning about the upcoming events that a room's capacity has no space for. `now` is a Unix time in milliseconds.
pub fn of_capacity(state: State<'_>, room: ResourceBookings<'_>, now: i64) -> Option<Warning> {
    let calendars = state.calendars;
    let future = Span { start: now.div_euclid(1000), end: i64::MAX };
    let mut uids = BTreeSet::new();
    for (key, _) in room.overlapping(future) {
        if occupancy::claimant(room, key).is_some() && occupancy::is_taken(room, key) {
            uids.insert(room.book(key.book).uid.clone());
        }
    }

    for uid in calendars.located().near(room.id, future) {
        // The count would reveal a private event's location.
        if calendars.private().contains(uid) && !calendars.bookings().is_booked(&room.id, uid) {
            continue;
        }
        let Some(event) = effective::scheduled(state, uid) else { continue };
        let days = contests::taken_days(state, uid, &event, |id| id == room.id);
        if days.last().is_some_and(|last| *last >= calendars.today()) {
            uids.insert(uid.clone());
        }
    }

    let name = &room.description().name;
    let events = match uids.len() {
        0 => return None,
        1 => "1 upcoming event".to_owned(),
        count => format!("{count} upcoming events"),
    };
    Some(Warning::new(
        WarningKind::Collision,
        format!("{name} is now too small for {events}; its schedule shows which"),
    ))
}

/// The warnings about one event, for the version that the command concerned.
fn of_action(finder: Finder<'_>, uid: &str, action: &Written) -> Vec<String> {
    let state = finder.state;
    let has_versions =
        policy::candidate_id(uid).is_some() || policies::has_approvals(state.calendars, uid);
    match action {
        Written::Edited(event) if !has_versions => describe(&of_event(finder, uid, event)),
        Written::Edited(_) | Written::Proposed => of_edited(finder, &PolicyRecord::now(state, uid)),
        Written::Applied => describe(&of_version(finder, &PolicyRecord::now(state, uid))),
    }
}

/// The collisions of the working copy, which may await approval.
fn of_edited(finder: Finder<'_>, record: &PolicyRecord<'_>) -> Vec<String> {
    let shown = describe(&of_version(finder, record));
    if !record.awaits_approval() {
        return shown;
    }

    let pending = describe(&of_version(finder, &record.if_approved())).into_iter();
    pending
        .map(|line| if shown.contains(&line) { line } else { format!("if approved, {line}") })
        .collect()
}

/// The collisions of a record's effective version, and of its meetings at all offices.
fn of_version(finder: Finder<'_>, record: &PolicyRecord<'_>) -> Found {
    let mut found = Found::new();
    each_event(record, |subject| collect(finder, subject, &mut found));
    found
}

fn of_event(finder: Finder<'_>, uid: &str, event: &Event) -> Found {
    let mut found = Found::new();
    with_event(finder.state, uid, event, |subject| collect(finder, subject, &mut found));
    found
}

/// Adds the collisions of an event's upcoming occurrences.
fn collect(finder: Finder<'_>, subject: &CheckedEvent<'_>, found: &mut Found) {
    let Finder { state, now } = finder;
    let needs = rooms::needs(state, subject);
    let length = if needs.is_empty() { HORIZON } else { ROOM_HORIZON };
    let upcoming = occurrences(state, subject.event, now, length);
    let Some(next) = upcoming.candidates.first() else { return };

    // Meetings are checked as far ahead as a series is booked.
    let end = next.span.start.max(now) + HORIZON;
    let is_own = |other: &str| subject.includes(other);
    for (occurrence, candidate) in upcoming.all.iter().zip(&upcoming.candidates) {
        if candidate.span.start >= end {
            break;
        }
        for policy in meetings::overlapping(state, candidate, subject.offices, &is_own, now) {
            let starts = found.entry((Obstacle::Collision(CollisionKind::Meeting), policy));
            starts.or_default().insert(occurrence.starts_at, occurrence.zone.clone());
        }
    }

    for need in &needs {
        collect_for_room(finder, subject, need, &upcoming, found);
    }
}

fn collect_for_room(
    finder: Finder<'_>,
    subject: &CheckedEvent<'_>,
    need: &Need<'_>,
    upcoming: &Occurrences,
    found: &mut Found,
) {
    let Finder { state, now } = finder;
    let description = need.room.description();
    let contests = contests::of_need(need, state, subject, &upcoming.candidates, now);
    for contest in &contests {
        let span = contest.time.span;
        let is_taken = contest.is_taken || contest.has_own_rivals;
        let obstacles = is_taken.then_some(Obstacle::Collision(CollisionKind::Room));
        let zone = upcoming.zone_in(need, contest.time.position);
        for obstacle in obstacles.into_iter().chain(outranked(need, contest)) {
            let starts = found.entry((obstacle, description.name.clone())).or_default();
            starts.insert(timestamp(span.start), zone.clone());
        }
    }
}

/// The kind of event without a claim that an occurrence's booking leaves no room for.
fn outranked(need: &Need<'_>, contest: &Contest) -> Option<Obstacle> {
    let rivals: Vec<_> = contest.rivals.iter().collect();
    if !need.is_booking() || !occupancy::is_full(need.room, contest.time.span, &rivals) {
        return None;
    }

    let has = |basis| rivals.iter().any(|rival| rival.rank.basis == basis);
    if has(Basis::Named) {
        Some(Obstacle::TypedRoom)
    } else if contest.is_taken {
        None
    } else {
        // The room's owner will claim this time for a series that is not booked that far ahead.
        let is_promised = has(Basis::Booked) || has(Basis::Waiting);
        is_promised.then_some(Obstacle::Collision(CollisionKind::Room))
    }
}

/// One warning for each room or policy.
fn describe(found: &Found) -> Vec<String> {
    let mut lines = Vec::new();
    for ((kind, name), starts) in found {
        let Some((first, zone)) = starts.first_key_value() else { continue };
        let first = format!("{} {}", local_text(first.as_second(), zone), zone.name());
        let obstacle = match kind {
            Obstacle::TypedRoom => {
                format!("another event has {name} as its location, without a booking,")
            }
            Obstacle::Collision(kind) => kind.describe(name),
        };

        lines.push(match starts.len() {
            1 => format!("{obstacle} at {first}"),
            count => format!("{obstacle} for {count} occurrences, first at {first}"),
        });
    }
    lines
}

fn bounded(mut warnings: Vec<String>) -> Vec<String> {
    if warnings.len() > WARNINGS_MAX {
        warnings.truncate(WARNINGS_MAX);
        warnings.push("more collisions are not listed".into());
    }
    warnings
}
