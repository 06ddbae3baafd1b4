//! Finds the unedited events whose stored room data is outdated, and decides who must hear of that.
//!
//! Each event is stored with a list of [`Rsvp`]s. It has the responses of the resources that the event invites, and also
//! [`RoomNotes`] for calendars. Two of those notes are treated separately here:
//!
//! - The *booked room* is the name that calendars show as the location of an event that has none.
//! - The label for a *typed room* warns that a room is taken at a time for which the event has no claim on it, as when it only
//!   names the room as its location.

use std::collections::{BTreeMap, BTreeSet};

use fasti_model::Rsvp;

use super::effective::{self, Projected};
use crate::State;
use crate::calendars::working_copy::WorkingCopy;
use crate::present::RoomNotes;
use crate::rules::room_status;

/// A stored event, and how its room data is outdated.
pub(super) struct OutdatedRooms {
    pub(super) copy: WorkingCopy,
    pub(super) news: RoomNews,
}

/// The most important difference between an event's stored and current room data.
#[derive(Clone, Copy)]
pub(super) enum RoomNews {
    /// A response differs, or a note other than the two below.
    Responses,
    /// The label for a typed room differs.
    TypedRoom,
    /// The stored data lacks the booked room. Unless a booking has just changed, an earlier release stored it.
    FirstLocation,
    /// The booked room has another name, as after a renaming.
    OtherLocation,
}

/// How streams and subscriptions hear that an event was stored again. Calendar apps get it in every case.
pub(super) enum Announcement {
    /// As any other change.
    Ordinary,
    /// As a change only in how calendars show the event.
    Redisplay,
    /// Not at all.
    Silent,
}

/// An event's room data, by kind.
struct RoomData {
    booked_room: Vec<Rsvp>,
    typed_room: Vec<Rsvp>,
    responses: Vec<Rsvp>,
}

impl RoomNews {
    /// For an event that changed in no other way. `is_upgrade` says that another release may have stored it.
    pub(super) fn announcement(self, is_upgrade: bool) -> Announcement {
        match self {
            Self::Responses => Announcement::Ordinary,
            // An upgrade delivers the new labels to no system.
            Self::TypedRoom if is_upgrade => Announcement::Silent,
            Self::TypedRoom | Self::OtherLocation => Announcement::Redisplay,
            Self::FirstLocation => Announcement::Silent,
        }
    }

    /// `None` if nothing differs.
    fn between(old: &RoomData, new: &RoomData) -> Option<Self> {
        if differ(&old.responses, &new.responses) {
            Some(Self::Responses)
        } else if differ(&old.typed_room, &new.typed_room) {
            Some(Self::TypedRoom)
        } else if !differ(&old.booked_room, &new.booked_room) {
            None
        } else if old.booked_room.is_empty() {
            Some(Self::FirstLocation)
        } else {
            Some(Self::OtherLocation)
        }
    }
}

impl RoomData {
    fn of(all: Vec<Rsvp>) -> Self {
        let (booked_room, rest): (_, Vec<_>) = all.into_iter().partition(RoomNotes::is_booked_room);
        let (typed_room, responses) = rest.into_iter().partition(RoomNotes::is_typed_room);
        Self { booked_room, typed_room, responses }
    }
}

/// Those of the `candidates` whose room data is outdated, by UID.
pub(super) fn find(
    state: State<'_>,
    candidates: &BTreeSet<String>,
) -> BTreeMap<String, OutdatedRooms> {
    let mut outdated = BTreeMap::new();
    for uid in candidates {
        let Some((copy, stored)) = state.calendars.projection().with_rsvps(uid) else { continue };
        let versions = effective::versions(state, Some(copy.clone()));
        let current = current_rsvps(state, &versions);
        if let Some(news) = RoomNews::between(&RoomData::of(stored), &RoomData::of(current)) {
            outdated.insert(uid.clone(), OutdatedRooms { copy, news });
        }
    }
    outdated
}

/// The responses and notes for the version of an event that calendars show.
pub(super) fn current_rsvps(state: State<'_>, versions: &Projected) -> Vec<Rsvp> {
    let Some((copy, effective)) = versions else { return Vec::new() };
    let shown = effective.event.as_ref().unwrap_or(copy);
    room_status::responses(state, &copy.uid, &shown.event)
}

/// Only the occurrence, the attendance and the reason count.
fn differ(old: &[Rsvp], new: &[Rsvp]) -> bool {
    let old = old.iter().map(|rsvp| (&rsvp.occurrence, rsvp.attendance, &rsvp.reason));
    let new = new.iter().map(|rsvp| (&rsvp.occurrence, rsvp.attendance, &rsvp.reason));
    old.ne(new)
}
