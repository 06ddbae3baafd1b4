//! Collisions of events with taken rooms and with the meetings that policies require.

use std::ops::Range;

use fasti_base::ids::OfficeId;
use fasti_booking::Span;
use fasti_calendar::Zone;
use jiff::civil::DateTime;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

requests! {
    /// The collisions of some of an agenda's occurrences.
    Collisions(CollisionQuery) for Anyone, query = true;
    /// The collisions that a policy would have after an approval, as text. Empty if nothing awaits approval.
    PendingCollisions {
        /// The policy ID, or an event's UID.
        policy: String,
    } for Anyone, query = true;
    /// The time zones of users at other offices, and the policies' meetings that they attend.
    OfficeSchedules {
        /// One address of each user.
        addresses: Vec<String>,
        /// The start of the range, as a Unix time in seconds.
        from: i64,
        /// Its end.
        to: i64,
    } for Anyone, query = true;
}

/// What a user's office adds to their busy times.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OfficeSchedule {
    /// The office's IANA time zone, if it has announced one.
    pub zone: Option<String>,
    /// Sorted by start.
    pub meetings: Vec<MeetingTime>,
}

/// One occurrence of a policy's meeting.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct MeetingTime {
    /// A Unix time in seconds.
    pub start: i64,
    /// The second after its last.
    pub end: i64,
    /// The UID of its series.
    pub uid: String,
    /// Whether the policy is only proposed.
    pub is_tentative: bool,
}

/// A reason that an occurrence may be unable to take place as planned.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Collision {
    /// The event's UID.
    pub uid: String,
    /// The occurrence's original local start. Null if the event does not recur.
    pub recurrence_id: Option<String>,
    /// What it collides with.
    pub kind: CollisionKind,
    /// The room's name, or the ID of the policy that requires the meeting.
    pub name: String,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// What an occurrence collides with.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum CollisionKind {
    /// Other events fill a room that the event books or names as its location.
    Room,
    /// A policy in force requires a meeting of the event's office.
    Meeting,
}

impl CollisionKind {
    /// The start of a warning. `name` is the room's, or the policy's ID.
    pub fn describe(self, name: &str) -> String {
        match self {
            Self::Room => format!("{name} is taken"),
            Self::Meeting => format!("it overlaps a required meeting of policy {name}"),
        }
    }
}

/// Occurrences to check, from `Reader::agenda_with_collisions`.
#[derive(Clone, Debug)]
pub struct CollisionQuery {
    /// The agenda's events that could collide.
    pub events: Vec<CandidateEvent>,
}

/// An event in an agenda, as its viewer sees it.
#[derive(Clone, Debug)]
pub struct CandidateEvent {
    /// Names the event in the collisions that are found.
    pub uid: String,
    /// The key that signed its first edit. `None` while it is only a peer's preview.
    pub creator: Option<OfficeId>,
    /// False if the stored responses show that its rooms need no check.
    pub may_lack_room: bool,
    /// Those in the agenda's range.
    pub occurrences: Vec<Candidate>,
}

/// An occurrence that takes place.
#[derive(Clone, Debug)]
pub struct Candidate {
    /// Empty if the event does not recur.
    pub recurrence_id: String,
    /// The time that it takes up.
    pub span: Span,
    /// The names of its own locations.
    pub places: Vec<String>,
    /// Whether it is timed and busy. Otherwise it collides with no meeting.
    pub is_busy: bool,
    /// Its local times, if neither the event nor a booking gives it a time zone.
    pub floating: Option<Range<DateTime>>,
}

impl Candidate {
    /// Its time in a room that has this zone.
    pub fn span_in(&self, zone: Option<&Zone>) -> Span {
        let (Some(local), Some(zone)) = (&self.floating, zone) else { return self.span };
        match (zone.to_timestamp(local.start), zone.to_timestamp(local.end)) {
            (Some(start), Some(end)) => Span { start: start.as_second(), end: end.as_second() },
            _ => self.span,
        }
    }
}
