//! Whatever calendars show as occupied is occupied, for rooms and for people, in the next two years.
//!
//! These checks read only the calendars that a reader's app gets, and never a booking's state.
//!
//! A label is for a collision that a user confirmed, or that an office could not know of. Among connected offices, it excuses
//! nothing else, and the event that booked first never gets it.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::{Date, DateTime};
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};

use super::{Fault, Findings, Rule};
use crate::histories::icalendar::{Calendar, Occurrence, zone};
use crate::histories::step::{Actor, Office, User};
use crate::histories::views;
use crate::histories::world::{Response, World, items, text};

pub(crate) const OVERFULL: Fault =
    Fault(Rule::RoomsHaveOneHolder, "unlabeled events exceed a room's capacity");
pub(crate) const NEEDLESS_LABEL: Fault =
    Fault(Rule::RoomsHaveOneHolder, "an event without a rival is labeled");
pub(crate) const NOT_WARNED: Fault =
    Fault(Rule::RoomsHaveOneHolder, "a lower capacity overfills a room without a warning");
pub(crate) const NOT_REFUSED: Fault =
    Fault(Rule::RoomsHaveOneHolder, "a write takes a full room without a confirmation");
pub(crate) const NEEDLESS_REFUSAL: Fault =
    Fault(Rule::RoomsHaveOneHolder, "a confirmed collision shows in no calendar");
pub(crate) const ROOM_LOST: Fault =
    Fault(Rule::RoomsHaveOneHolder, "a booked occurrence loses its room to a later request");
pub(crate) const WRONG_BUSY_TIME: Fault =
    Fault(Rule::RoomsHaveOneHolder, "busy times differ from a person's calendar");

/// Busy times can be asked for a year at most.
const YEAR_DAYS: i32 = 364;
const TAKEN: &str = "[Room taken";

#[derive(Clone, Copy)]
pub(crate) struct Room {
    pub(crate) name: &'static str,
    pub(crate) owner: Office,
    pub(crate) capacity: usize,
}

/// A successful write, or a step that only lets time pass.
pub(crate) struct RoomRequest<'a> {
    /// The event that it moves.
    pub(crate) moves: Option<&'a str>,
    /// Whether it may end an event's use of the room.
    pub(crate) frees_time: bool,
    pub(crate) consent: Consent,
    /// Whether the readers' apps show its label.
    pub(crate) is_public: bool,
    /// The events that had booked the room before.
    pub(crate) is_earlier_booking: &'a dyn Fn(&Calendar) -> bool,
}

/// Whether a step may leave an occurrence without its room.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Consent {
    Missing,
    /// Its author confirmed that the room is taken.
    Confirmed,
    /// It changes when or where a policy binds, which always applies.
    Needless,
}

/// The calendars of an office's reader.
pub(crate) struct Shown {
    office: Office,
    objects: Vec<Calendar>,
    first_day: Date,
}

impl Shown {
    pub(crate) fn read(world: &mut World, office: Office) -> Self {
        let objects = views::app_calendar(world, Actor(office, User::Rita)).into_values().collect();
        // Tomorrow may have begun in the room's zone.
        Self { office, objects, first_day: world.today() + 2.days() }
    }

    pub(crate) fn has(&self, uid: &str) -> bool {
        self.objects.iter().any(|object| object.uid() == uid)
    }

    pub(crate) fn check_capacity(&self, room: Room, findings: &mut Findings) {
        let mut unlabeled = self.in_room(room);
        unlabeled.retain(|occurrence| !is_labeled(occurrence));
        if let Some(crowd) = crowds(&unlabeled, room).next() {
            let Room { name, capacity, .. } = room;
            let office = self.office;
            findings
                .add(OVERFULL, format!("{name} holds {capacity}, and {office} shows {crowd:#?}"));
        }
    }

    /// The writer is warned if the room is overfull, even without the events that were labeled `before` the write.
    pub(crate) fn check_warning(
        &self,
        before: &Self,
        room: Room,
        response: &Response,
        findings: &mut Findings,
    ) {
        let labeled = before.in_room(room).into_iter().filter(is_labeled);
        let labeled: BTreeSet<_> = labeled.map(|one| (one.uid, one.start)).collect();
        let mut rivals = self.in_room(room);
        rivals.retain(|one| !labeled.contains(&(one.uid.clone(), one.start)));

        if let Some(crowd) = crowds(&rivals, room).next()
            && !response.warnings().contains(room.name)
        {
            findings.add(NOT_WARNED, format!("{} now shows {crowd:#?}", self.office));
        }
    }

    /// The rest of each label that says that the room is taken, by its event's UID.
    fn taken_labels(&self) -> BTreeMap<&str, String> {
        let mut labels = BTreeMap::new();
        for object in &self.objects {
            if let Some(first) = self.upcoming(object).first()
                && let Some(days) = label_days(first, TAKEN)
            {
                labels.insert(object.uid(), days.to_owned());
            }
        }
        labels
    }

    /// An occurrence for which the room is certainly taken, at a time for which its event did not lack the room `before`.
    ///
    /// So a meeting that waits can move within the time that it waited for.
    fn newly_taken(&self, object: &Calendar, before: &Self) -> Option<Occurrence> {
        let old_objects = before.objects.iter().filter(|old| old.uid() == object.uid());
        let mut waited: Vec<Occurrence> = old_objects.flat_map(|old| self.upcoming(old)).collect();
        waited.retain(is_labeled);

        let occurrences = self.upcoming(object);
        let is_series = occurrences.len() > 1;
        let booked_until = self.first_day + YEAR_DAYS.days();
        let is_taken = |one: &Occurrence| match label_days(one, TAKEN) {
            None => false,
            // Without days, a series' label says nothing about the occurrences that it has not booked yet.
            Some("") => !is_series || one.start.date() < booked_until,
            Some(days) => is_listed(one, days),
        };
        let mut taken = occurrences.into_iter().filter(is_taken);
        taken.find(|one| !waited.iter().any(|old| overlaps(one, old)))
    }

    fn in_room(&self, room: Room) -> Vec<Occurrence> {
        let objects = self.objects.iter().filter(|object| object.location() == Some(room.name));
        objects.flat_map(|object| self.at_room_time(object, room)).collect()
    }

    /// An all-day event takes the day of the room's office.
    fn at_room_time(&self, object: &Calendar, room: Room) -> Vec<Occurrence> {
        let mut occurrences = self.upcoming(object);
        if object.is_all_day() {
            let room_zone = TimeZone::get(room.owner.zone()).unwrap();
            for Occurrence { start, end, .. } in &mut occurrences {
                for time in [start, end] {
                    *time = zone().to_datetime(room_zone.to_timestamp(*time).unwrap());
                }
            }
        }
        occurrences
    }

    fn upcoming(&self, object: &Calendar) -> Vec<Occurrence> {
        let all = object.occurrences_until(self.first_day + (2 * YEAR_DAYS - 1).days());
        all.into_iter().filter(|one| one.start.date() >= self.first_day).collect()
    }

    /// The start of each half hour in which the reader must attend a policy's meeting, or is invited to another.
    fn busy_times(&self) -> BTreeSet<DateTime> {
        let address = self.office.reader_address();
        let attends = |object: &&Calendar| {
            let is_required = object.description().contains("Required by policy");
            let is_invited = object.response(&address).is_some_and(|status| status != "DECLINED");
            is_required || is_invited
        };
        let attended = self.objects.iter().filter(attends).filter(|object| !object.is_free());
        let occurrences = attended.flat_map(|object| self.upcoming(object));
        occurrences.flat_map(|one| half_hours(one.start, one.end)).collect()
    }
}

/// A label that says that the room is taken needs another event at that time, in some office's calendar.
pub(crate) fn check_labels(offices: &[Shown], room: Room, findings: &mut Findings) {
    let mut all = BTreeSet::new();
    for shown in offices {
        all.extend(shown.objects.iter().flat_map(|object| shown.at_room_time(object, room)));
    }
    let has_rival = |one: &Occurrence| all.iter().any(|other| is_rival(one, other));

    for shown in offices {
        for object in shown.objects.iter().filter(|object| object.location() == Some(room.name)) {
            let occurrences = shown.at_room_time(object, room);
            let Some(first) = occurrences.first() else { continue };
            let Some(days) = label_days(first, TAKEN) else { continue };

            let mut named = occurrences.iter().filter(|one| is_listed(one, days));
            // A series is labeled as a whole for the days that it has booked so far, and its later ones may be free.
            let is_needed = if days.is_empty() {
                occurrences.iter().any(has_rival)
            } else {
                named.all(has_rival)
            };
            if !is_needed {
                findings.add(NEEDLESS_LABEL, format!("{first:?}"));
            }
        }
    }
}

/// Compares the labels at each office before and after a step. Needs a network that was connected and settled at both times.
pub(crate) fn check_request(
    request: &RoomRequest<'_>,
    before: &[Shown],
    after: &[Shown],
    findings: &mut Findings,
) {
    let mut has_changed_label = false;
    for (before, after) in before.iter().zip(after) {
        let old_labels = before.taken_labels();
        let new_labels = after.taken_labels();
        has_changed_label |= old_labels != new_labels;

        for object in &after.objects {
            let uid = object.uid();
            let Some(lost) = after.newly_taken(object, before) else { continue };

            // The time that a step frees may go to an earlier request that waited for it, and so cost a third event its room.
            let is_moved = request.moves == Some(uid);
            let has_got_time = |(other, days): (&&str, &String)| {
                let is_third = *other != uid && request.moves != Some(*other);
                is_third && new_labels.get(*other) != Some(days)
            };
            if request.frees_time && !is_moved && old_labels.iter().any(has_got_time) {
                continue;
            }

            let subject = format!("{} shows {lost:?}", after.office);
            if request.consent == Consent::Missing {
                findings.add(NOT_REFUSED, subject);
            } else if !is_moved && (request.is_earlier_booking)(object) {
                findings.add(ROOM_LOST, subject);
            }
        }
    }

    if request.consent == Consent::Confirmed && request.is_public && !has_changed_label {
        findings.add(NEEDLESS_REFUSAL, "No label has changed".to_owned());
    }
}

fn is_rival(one: &Occurrence, other: &Occurrence) -> bool {
    one.uid != other.uid && overlaps(one, other)
}

fn overlaps(one: &Occurrence, other: &Occurrence) -> bool {
    other.start < one.end && one.start < other.end
}

fn is_listed(occurrence: &Occurrence, label: &str) -> bool {
    listed_days(label).contains(&occurrence.start.date())
}

fn listed_days(label: &str) -> Vec<Date> {
    label.split([' ', ',']).filter_map(|word| word.parse().ok()).collect()
}

/// Every office gives the same busy times for a reader, who creates no events. Needs a connected and settled network.
pub(crate) fn check_busy_times(world: &mut World, own: &Shown, findings: &mut Findings) {
    let expected = own.busy_times();
    let address = own.office.reader_address();
    for asker in Office::ALL {
        let mut found = BTreeSet::new();
        for year in 0..2 {
            let [from, to] = [year, year + 1].map(|years| {
                let day = own.first_day + (years * YEAR_DAYS).days();
                zone().to_timestamp(day.into()).unwrap()
            });
            let path = format!("/v1/people/busy?addresses={address}&from={from}&to={to}");
            let answer = world.get(Actor(asker, User::Bob), &path);
            assert_eq!(answer["people"][0]["address"], address, "{asker} knows no such user");

            for period in items(&answer["people"][0]["busy"]) {
                let [start, end] = ["start", "end"].map(|name| {
                    zone().to_datetime(text(&period[name]).parse::<Timestamp>().unwrap())
                });
                found.extend(half_hours(start, end));
            }
        }
        let subject = format!("The busy times of {address}, as {asker} gives them");
        findings.compare_sets(WRONG_BUSY_TIME, &subject, &expected, &found);
    }
}

/// The occurrences that are under way at some start, if they are more than the room holds.
fn crowds(all: &[Occurrence], room: Room) -> impl Iterator<Item = Vec<&Occurrence>> {
    let under_way = |at: DateTime| -> Vec<&Occurrence> {
        all.iter().filter(|one| one.start <= at && at < one.end).collect()
    };
    all.iter().map(move |one| under_way(one.start)).filter(move |crowd| crowd.len() > room.capacity)
}

/// A label lists no days, or the first three and how many more there are.
fn is_labeled(occurrence: &Occurrence) -> bool {
    let Some(days) = label_days(occurrence, "[Room ") else { return false };
    let listed = listed_days(days);
    let Some(last_listed) = listed.last() else { return true };

    // In another office's zone, an all-day event begins or ends on its own date.
    let own_days = [occurrence.start.date(), occurrence.end.date()];
    let is_among_more = days.ends_with(" more") && own_days[1] > *last_listed;
    is_among_more || own_days.iter().any(|day| listed.contains(day))
}

/// The rest of a label with this opening.
fn label_days<'a>(occurrence: &'a Occurrence, opening: &str) -> Option<&'a str> {
    let (_, rest) = occurrence.title.split_once(opening)?;
    Some(rest.split_once(']')?.0)
}

fn half_hours(start: DateTime, end: DateTime) -> impl Iterator<Item = DateTime> {
    start.series(30.minutes()).take_while(move |time| *time < end)
}
