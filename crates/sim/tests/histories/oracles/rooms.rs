//! The room has one holder at a time, and calendars and warnings say truly who it is.

use std::collections::BTreeSet;

use jiff::civil::{Date, DateTime};
use jiff::tz::TimeZone;
use serde_json::Value;

use super::occupancy::{Room, Shown};
use super::{Fault, Findings, Rule};
use crate::histories::icalendar::{Calendar, LAST_COMPARED, zone};
use crate::histories::step::{Actor, GATHERINGS, Office, ROOM, ROOM_ADDRESS, User};
use crate::histories::views::{self, Agenda};
use crate::histories::world::{Response, World, items, text};

pub(crate) const DOUBLE_BOOKED: Fault =
    Fault(Rule::RoomsHaveOneHolder, "two settled bookings overlap");
pub(crate) const FALSE_ACCEPTANCE: Fault =
    Fault(Rule::RoomsHaveOneHolder, "a calendar shows the room as accepted without a booking");
pub(crate) const WRONG_DAY: Fault =
    Fault(Rule::RoomsHaveOneHolder, "an all-day booking misses its room's day");
pub(crate) const ABANDONED: Fault =
    Fault(Rule::RoomsHaveOneHolder, "a booking has neither an event nor a conflict");
pub(crate) const NOT_SHOWN: Fault =
    Fault(Rule::RoomsHaveOneHolder, "a booked event does not show its room");
pub(crate) const STORED: Fault =
    Fault(Rule::RoomsHaveOneHolder, "a shown room is stored as a location");
pub(crate) const NOT_REFUSED: Fault =
    Fault(Rule::RoomsHaveOneHolder, "naming the taken room as a location needs no confirmation");
const BOOKER_NOT_WARNED: Fault =
    Fault(Rule::RoomsHaveOneHolder, "booking a typed room in a calendar leaves no note");
pub(crate) const UNLABELED: Fault = Fault(
    Rule::RoomsHaveOneHolder,
    "an event shows the room during another's booking, without a label",
);

/// A settled booking that has not begun.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Booking {
    start: DateTime,
    end: DateTime,
    uid: String,
    office: Office,
}

/// The gatherings whose authors typed a location. No later step types one.
#[derive(Default)]
pub(crate) struct Locations(BTreeSet<String>);

impl Locations {
    /// A user has created an event through the API.
    pub(crate) fn add(
        &mut self,
        world: &mut World,
        (by, uid, event): (Actor, &str, &Value),
        response: &Response,
        findings: &mut Findings,
    ) {
        if event["locations"].is_null() {
            return;
        }
        self.0.insert(uid.into());
        // A location names only a room of the event's office.
        if world.room_owner == Some(by.0) && response.is_success() && response.confirmed.is_empty()
        {
            let start: DateTime = text(&event["start"]).parse().unwrap();
            if let Some(holder) = bookings(world, by.0).iter().find(|held| held.start == start) {
                findings.add(NOT_REFUSED, format!("{uid} collides with {holder:?}"));
            }
        }
    }

    /// A user has created an event in a calendar, which now shows `item`. If it books a room that another event has as its
    /// location, the user gets a warning, unless that event is private. Needs a connected and settled network.
    pub(crate) fn check_booker(
        &self,
        world: &mut World,
        office: Office,
        item: &Calendar,
        findings: &mut Findings,
    ) {
        if self.0.is_empty() || item.notes().iter().any(|note| note.contains(ROOM)) {
            return;
        }
        let settled = bookings(world, office);
        for other in views::app_calendar(world, Actor(office, User::Rita)).values() {
            let uid = other.uid();
            let collides = self.0.contains(uid)
                && other.location() == Some(ROOM)
                && other.occurrences().iter().any(|one| holds(&settled, item.uid(), one.start));
            if collides && is_of_owner(world, uid) {
                let [event, own] = [format!("/v1/events/{uid}"), format!("/v1/bookings?uid={uid}")]
                    .map(|path| world.find(office.operator(), &path));
                if event["privacy"].is_null() && items(&own["bookings"]).is_empty() {
                    findings.add(BOOKER_NOT_WARNED, format!("{} collides with {uid}", item.uid()));
                }
            }
        }
    }

    /// Needs a connected and settled network.
    pub(crate) fn check(&self, world: &mut World, findings: &mut Findings) {
        for uid in GATHERINGS.into_iter().filter(|uid| !self.0.contains(*uid)) {
            let event = world.find(Office::Core.operator(), &format!("/v1/events/{uid}"));
            let subject = format!("The locations in the working copy of {uid}");
            findings.compare(STORED, &subject, &Value::Null, &event["locations"]);
        }
    }
}

/// Needs a connected and settled network.
pub(crate) fn check(world: &mut World, findings: &mut Findings) {
    let settled = bookings(world, Office::Core);
    for (one, next) in settled.iter().zip(settled.iter().skip(1)) {
        if next.start < one.end {
            findings.add(DOUBLE_BOOKED, format!("{one:?}\n  {next:?}"));
        }
    }
    check_use(world, &settled, findings);
    for office in Office::ALL {
        let (fault, subject) =
            (Fault(Rule::OutputsAgree, "bookings"), format!("Compared with Core, {office}"));
        findings.compare_sets(fault, &subject, &settled, &bookings(world, office));

        let room = Room { name: ROOM, owner: world.room_owner.unwrap(), capacity: 1 };
        Shown::read(world, office).check_capacity(room, findings);

        let now = zone().to_datetime(world.now());
        let app = views::app_calendar(world, Actor(office, User::Rita));
        for object in app.values() {
            check_acceptance(&format!("An app at {office}"), object, now, &settled, findings);
            check_label(world, office, object, &settled, findings);
            if object.occurrences().iter().any(|one| holds(&settled, &one.uid, one.start)) {
                let subject = format!("The location of {} in an app at {office}", object.uid());
                let is_gathering = GATHERINGS.contains(&object.uid());
                if is_gathering && object.location() != Some(ROOM) {
                    findings.add(NOT_SHOWN, format!("{subject} is {:?}", object.location()));
                }
            }
        }
        for object in views::synced_calendar(world, office).unwrap_or_default().values() {
            check_acceptance(
                &format!("{office}'s calendar server"),
                object,
                now,
                &settled,
                findings,
            );
        }
    }
}

/// A room's only booking lasts from midnight to midnight in its office's zone. Needs a connected and settled network.
pub(crate) fn check_day(
    world: &mut World,
    room: &str,
    zone: &str,
    day: Date,
    findings: &mut Findings,
) {
    let zone = TimeZone::get(zone).unwrap();
    let expected = [day, day.tomorrow().unwrap()]
        .map(|day| zone.to_timestamp(day.into()).unwrap().to_string());
    for office in Office::ALL {
        let list =
            world.get(office.operator(), &format!("/v1/bookings?state=settled&resource={room}"));
        let held = Vec::from_iter(
            items(&list["bookings"])
                .iter()
                .flat_map(|held| [text(&held["start"]), text(&held["end"])]),
        );
        if held != expected {
            findings.add(
                WRONG_DAY,
                format!("{office} has {room} booked for {held:?}, not {expected:?}"),
            );
        }
    }
}

/// A booking follows its event, or a conflict asks whether it should. The room's owner need not attend a policy's meeting.
fn check_use(world: &mut World, settled: &BTreeSet<Booking>, findings: &mut Findings) {
    let agendas = Office::ALL.map(|office| Agenda::read(world, office));
    let conflicts = Office::ALL.map(|office| world.get(office.operator(), "/v1/conflicts"));
    for booking in settled {
        let conflicts = &conflicts[booking.office as usize];
        let mut shown = agendas.iter().flat_map(|agenda| &agenda.occurrences);
        // The owner books the meetings that only other offices attend under the UID with which their series' begin.
        let is_meeting = booking.uid.ends_with("-meeting");
        let is_booked =
            |uid: &str| uid == booking.uid || (is_meeting && uid.starts_with(&booking.uid));
        if !shown.any(|one| is_booked(&one.uid) && one.start == booking.start)
            && !items(&conflicts["conflicts"]).iter().any(|conflict| conflict["uid"] == booking.uid)
        {
            findings.add(ABANDONED, format!("No office's agenda has an event for {booking:?}"));
        }
    }
}

/// A location stands for the room only in the events of the room's office.
fn check_label(
    world: &mut World,
    office: Office,
    object: &Calendar,
    settled: &BTreeSet<Booking>,
    findings: &mut Findings,
) {
    for shown in object.occurrences().iter().filter(|_| object.location() == Some(ROOM)) {
        let holder = settled.iter().find(|held| held.start == shown.start && held.uid != shown.uid);
        if holder.is_some() && !shown.title.contains("[Room ") && is_of_owner(world, &shown.uid) {
            findings.add(
                UNLABELED,
                format!("An app at {office} has {shown:?}\n  The holder is {holder:?}"),
            );
        }
    }
}

fn is_of_owner(world: &mut World, uid: &str) -> bool {
    let owner = world.room_owner.unwrap();
    let history = world.find(owner.operator(), &format!("/v1/events/{uid}/history?limit=1000"));
    items(&history["edits"]).first().is_some_and(|first| first["name"] == owner.to_string())
}

fn check_acceptance(
    calendar: &str,
    object: &Calendar,
    now: DateTime,
    settled: &BTreeSet<Booking>,
    findings: &mut Findings,
) {
    if object.response(ROOM_ADDRESS) != Some("ACCEPTED") {
        return;
    }
    for shown in object.occurrences().iter().filter(|shown| shown.start > now) {
        if !holds(settled, &shown.uid, shown.start) {
            let holder = settled.iter().find(|booking| booking.start == shown.start);
            findings.add(
                FALSE_ACCEPTANCE,
                format!("{calendar} has {shown:?}\n  The holder is {holder:?}"),
            );
        }
    }
}

fn holds(settled: &BTreeSet<Booking>, uid: &str, start: DateTime) -> bool {
    settled.iter().any(|booking| booking.uid == uid && booking.start == start)
}

fn bookings(world: &mut World, office: Office) -> BTreeSet<Booking> {
    let list = world.get(office.operator(), "/v1/bookings?state=settled");
    assert_eq!(list["more"], false);
    let booking = |item: &Value| {
        let [start, end] =
            ["start", "end"].map(|name| zone().to_datetime(text(&item[name]).parse().unwrap()));
        let office = Office::ALL.into_iter().find(|office| item["name"] == office.to_string());
        Booking { start, end, uid: text(&item["uid"]).into(), office: office.unwrap() }
    };
    let (all, now) =
        (items(&list["bookings"]).iter().map(booking), zone().to_datetime(world.now()));
    all.filter(|booking| booking.start > now && booking.start.date() < LAST_COMPARED).collect()
}
