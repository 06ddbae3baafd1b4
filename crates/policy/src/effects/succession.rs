//! Warnings about an act that leaves neither a policy nor its successor in force, or both, and about what ends with
//! a predecessor.
//!
//! Once a successor has begun, it displaces its predecessor even if it is canceled or revoked. Only another approval of
//! the predecessor ends that, and for all days.

use std::collections::BTreeSet;

use fasti_base::ids::{OfficeId, OfficeIdentity, ResourceId};
use fasti_base::warning::{Warning, WarningKind};
use jiff::civil::Date;

use super::{Days, Facts, office_list};
use crate::meeting::{Meeting, Room, meeting_on};
use crate::parts;
use crate::timeline::{Standing, Timeline};

/// A room that one office has booked for a predecessor's meeting, and not for its successor's.
pub struct OwnRoom {
    /// The room.
    pub id: ResourceId,
    /// Its name.
    pub name: String,
    /// The office.
    pub office: OfficeIdentity,
    /// The office's name.
    pub office_name: String,
}

/// Names the deadlines from today on that a predecessor loses from `before` to `after`, unless a successor has them too.
pub fn on_lost_deadlines(
    before: &Facts,
    after: &Facts,
    successors: &[Facts],
    today: Date,
) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for (name, day) in parts::deadlines(&after.content).into_iter().filter(|(_, day)| *day >= today)
    {
        let has_it = |later: &&Facts| parts::deadlines(&later.content).contains(&(name, day));
        let heirs: Vec<&Facts> = successors.iter().filter(has_it).collect();
        let offices = offices_where(&[before, after], |office| {
            before.timeline.deadline_applies(office, day)
                && !after.timeline.deadline_applies(office, day)
                && !heirs.iter().any(|later| later.timeline.deadline_applies(office, day))
        });
        warnings.extend(offices.map(|offices| {
            Warning::new(WarningKind::DeadlineCanceled, format!(
                "this cancels the deadline {name:?} of {:?}: {offices}, on {day}; to keep it, add it to the successor",
                after.id
            ))
        }));
    }
    warnings
}

/// Warns if an office's own room is released, although its meeting goes on under a successor.
pub fn on_released_room(
    before: &Facts,
    after: &Facts,
    successor: &Facts,
    room: &OwnRoom,
    today: Date,
) -> Option<Warning> {
    let released = BothMeet::all(before, after, successor, today).into_iter().find(|days| {
        let keeps_room = days.new_room.as_ref().is_some_and(|named| named.id == room.id);
        is_handed_over([before, after, successor], &room.office, days.first) && !keeps_room
    })?;
    Some(Warning::new(
        WarningKind::RoomReleased,
        format!(
            "this releases the room {:?}, which was booked for the meeting of {:?}: {}, from {}; to keep it, that office must book it for {:?}",
            room.name, after.id, room.office_name, released.first, successor.id
        ),
    ))
}

/// Warns if the room that a predecessor's meeting names is released, and its successor's meeting names none.
pub fn on_dropped_room(
    before: &Facts,
    after: &Facts,
    successor: &Facts,
    today: Date,
) -> Option<Warning> {
    let policies = [before, after, successor];
    BothMeet::all(before, after, successor, today).into_iter().find_map(|days| {
        let (Some(room), None) = (days.old_room, days.new_room) else { return None };
        let offices = offices_where(&policies, |office| is_handed_over(policies, office, days.first))?;
        Some(Warning::new(WarningKind::RoomReleased, format!(
            "this releases the room {:?}, which the meeting of {:?} names: {offices}, from {}; to keep it, name it in the meeting of {:?}",
            room.name, after.id, days.first, successor.id
        )))
    })
}

/// Days on which a predecessor and its successor both call a meeting, and neither changes.
struct BothMeet {
    first: Date,
    old_room: Option<Room>,
    new_room: Option<Room>,
}

impl BothMeet {
    /// All of them from today on, in order.
    fn all(before: &Facts, after: &Facts, successor: &Facts, today: Date) -> Vec<Self> {
        let old_meetings = Meeting::by_period(&before.content, before.timeline.first);
        let new_meetings = Meeting::by_period(&successor.content, successor.timeline.first);

        let mut turning_days = BTreeSet::from([today]);
        turning_days.extend(before.timeline.standing_days());
        turning_days.extend(after.timeline.standing_days());
        turning_days.extend(old_meetings.keys().chain(new_meetings.keys()));

        let from = |first: &Date| {
            let old_room = meeting_on(&old_meetings, *first)?.meeting.room.clone();
            let new_room = meeting_on(&new_meetings, *first)?.meeting.room.clone();
            Some(Self { first: *first, old_room, new_room })
        };
        turning_days.range(today..).filter_map(from).collect()
    }
}

/// Whether an act puts a successor in force in the place of its predecessor, at an office on a day.
fn is_handed_over(
    [before, after, successor]: [&Facts; 3],
    office: &OfficeIdentity,
    day: Date,
) -> bool {
    let standing = |policy: &Facts| policy.timeline.standing(office, day);
    standing(before) == Standing::InForce
        && standing(after) == Standing::Superseded
        && standing(successor) == Standing::InForce
}

/// Warns if canceling or revoking a running successor, from `before` to `after`, does not bring its predecessor back.
pub fn on_cancellation(
    before: &Facts,
    after: &Facts,
    predecessor: &Facts,
    today: Date,
) -> Option<Warning> {
    // The cancellation may still await approval, so the predecessor's timeline may lack it.
    let mut timeline = predecessor.timeline.clone();
    let successor = timeline.successors.iter_mut().find(|later| later.id == after.id)?;
    successor.timeline.cancellations.clone_from(&after.timeline.cancellations);

    let offices = offices_where(&[predecessor, before], |office| {
        before.timeline.standing(office, today) == Standing::InForce
            && after.timeline.standing(office, today) == Standing::Cancelled
            && is_displaced_by_nothing(&timeline, office, today)
    })?;
    Some(Warning::new(
        WarningKind::NeitherInForce,
        format!(
            "this leaves neither {:?} nor its predecessor {:?} in force: {offices}, from {today}; to bring the predecessor back, approve it again",
            after.id, predecessor.id
        ),
    ))
}

/// Warns if a predecessor returns, from `before` to `after`, on days on which its former successor is in force too.
pub fn on_return(before: &Facts, after: &Facts, successor: &Facts) -> Option<Warning> {
    let offices_on = |day| {
        offices_where(&[before, after, successor], |office| {
            before.timeline.standing(office, day) == Standing::Superseded
                && after.timeline.standing(office, day) == Standing::InForce
                && successor.timeline.standing(office, day) == Standing::InForce
        })
    };
    let mut turning_days = before.timeline.standing_days();
    turning_days.extend(after.timeline.standing_days());
    turning_days.extend(successor.timeline.standing_days());

    // The last overlap is the one that may still be running.
    let runs = Days::runs(turning_days.into_iter().map(|day| (day, offices_on(day))));
    let (days, offices) =
        runs.into_iter().rev().find_map(|(days, offices)| Some((days, offices?)))?;
    Some(Warning::new(
        WarningKind::BothInForce,
        format!(
            "this puts both {:?} and its successor {:?} in force: {offices}, {days}",
            after.id, successor.id
        ),
    ))
}

/// Warns if a predecessor that was out of force for its first proposal binds again, because its supersession ends that proposal.
pub fn on_ended_proposal(before: &Facts, after: &Facts) -> Option<Warning> {
    if before.has_applied || !after.has_applied {
        return None;
    }

    let offices_on = |day| {
        offices_where(&[before, after], |office| {
            after.timeline.standing(office, day) == Standing::InForce
        })
    };
    let turning_days = after.timeline.standing_days().into_iter();
    let runs = Days::runs(turning_days.map(|day| (day, offices_on(day))));
    let (days, offices) =
        runs.into_iter().rev().find_map(|(days, offices)| Some((days, offices?)))?;
    Some(Warning::new(
        WarningKind::BackInForce,
        format!(
            "this ends the proposal of {:?}, and puts it in force without an approval: {offices}, {days}; to keep it out of force, reject it first",
            after.id
        ),
    ))
}

/// Warns if approving a predecessor without a change does not bring it back, although its successor is canceled.
///
/// That is so for the first approval of a policy that was only published, because it repeats no earlier one.
pub fn on_unchanged_approval(policy: &Facts, today: Date) -> Option<Warning> {
    let timeline = &policy.timeline;
    let is_canceled = |office: &OfficeIdentity| {
        timeline.successor(office, today).is_some_and(|later| later.timeline.is_canceled(today))
    };
    let offices = offices_where(&[policy], |office| {
        is_canceled(office) && is_displaced_by_nothing(timeline, office, today)
    })?;
    Some(Warning::new(
        WarningKind::Succession,
        format!(
            "{:?} stays superseded, although no successor is in force: {offices}, from {today}; to bring it back, revoke the successor unless it is revoked, and approve this policy once more",
            policy.id
        ),
    ))
}

/// Whether a policy is superseded on a day on which none of its successors is in force.
fn is_displaced_by_nothing(timeline: &Timeline, office: &OfficeIdentity, day: Date) -> bool {
    let mut successors = timeline.successors.iter();
    timeline.standing(office, day) == Standing::Superseded
        && successors.all(|later| later.timeline.standing(office, day) != Standing::InForce)
}

/// Names the offices that pass a test, unless there are none.
fn offices_where(policies: &[&Facts], test: impl Fn(&OfficeIdentity) -> bool) -> Option<String> {
    let mut lists = policies.iter().map(|policy| &policy.offices);
    let Some(members) = lists.find(|members| !members.is_empty()) else {
        // These policies treat all offices alike.
        let any_office = OfficeIdentity::from_first_key(OfficeId([0; 32]));
        return test(&any_office).then(|| office_list(None));
    };

    let passed = members.iter().filter(|office| test(&office.identity));
    let names: Vec<String> = passed.map(|office| office.name.clone()).collect();
    match names.len() {
        0 => None,
        count if count == members.len() => Some(office_list(None)),
        _ => Some(office_list(Some(&names))),
    }
}
