//! A meeting's organizer and attendees, which are read from Microsoft 365 or Google and never written there.
//!
//! Each participant's calendar has its own copy of the meeting, which that participant owns. Fasti's resources, such as
//! rooms and equipment, are invited by address, like people.

use std::collections::BTreeMap;

use fasti_calendar::{Object, ical};
use fasti_events::address::is_of_resource;
use fasti_model::command::CopyOwner;
use jiff::civil::DateTime;
use serde_json::{Value, json};

/// The members of JSCalendar that describe the people.
pub(super) const MEMBERS: [&str; 2] = ["participants", "replyTo"];
/// An event has a limited number of fields. Larger meetings list only their rooms and the calendar's owner.
const ATTENDEES_MAX: usize = 200;

/// The people of one copy of a meeting.
#[derive(Clone, Debug)]
pub(super) struct Meeting {
    pub(super) owner: CopyOwner,
    organizer: Person,
    attendees: Vec<Person>,
    /// The revision of an invitee's copy, if the service has one.
    pub(super) sequence: Option<u64>,
    /// An invitee's responses to single occurrences, where they differ from the series.
    responses: BTreeMap<DateTime, Option<&'static str>>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Person {
    /// In lowercase.
    pub(super) address: String,
    pub(super) name: String,
    pub(super) is_room: bool,
    /// A `participationStatus`, or `None` without a response.
    pub(super) response: Option<&'static str>,
}

impl Meeting {
    /// The organizer's copy, unless nobody else is invited.
    pub(super) fn organized(organizer: Person, attendees: Vec<Person>) -> Option<Self> {
        let has_guests = attendees.iter().any(|attendee| attendee.address != organizer.address);
        has_guests.then(|| Self::new(CopyOwner::Organizer, organizer, attendees))
    }

    /// An invitee's copy. Its owner is added to the attendees, because a mailing list may stand for them.
    pub(super) fn received(organizer: Person, mut attendees: Vec<Person>, own: Person) -> Self {
        attendees.retain(|attendee| attendee.address != own.address);
        // Only the organizer's copy has reliable responses of others.
        attendees.iter_mut().for_each(|attendee| attendee.response = None);
        let owner = if own.is_room { CopyOwner::Room } else { CopyOwner::Attendee };
        let mut meeting = Self::new(owner(own.address.clone()), organizer, attendees);
        meeting.attendees.push(own);
        meeting
    }

    fn new(owner: CopyOwner, organizer: Person, mut attendees: Vec<Person>) -> Self {
        attendees
            .retain(|attendee| attendee.has_address() && attendee.address != organizer.address);
        if attendees.len() > ATTENDEES_MAX {
            attendees.retain(Person::is_bookable);
            attendees.truncate(ATTENDEES_MAX);
        }
        Self { owner, organizer, attendees, sequence: None, responses: BTreeMap::new() }
    }

    /// If the organizer hides the guest list, keeps only the rooms and the calendar's owner.
    pub(super) fn hiding_guests(mut self, is_hidden: bool) -> Self {
        let own = self.owner.invitee();
        self.attendees.retain(|attendee| {
            !is_hidden || attendee.is_bookable() || own == Some(&attendee.address)
        });
        self
    }

    /// Records the owner's response in the copy of one occurrence.
    pub(super) fn note_occurrence(&mut self, id: DateTime, occurrence: Option<&Self>) {
        if let Some((series, one)) = self.own().zip(occurrence.and_then(Self::own))
            && series.response != one.response
        {
            self.responses.insert(id, one.response);
        }
    }

    /// The patch that gives an occurrence its own choice of Fasti's resources. Either part may lack attendees.
    pub(super) fn room_patch(series: Option<&Self>, occurrence: Option<&Self>) -> Object {
        let usual = series.map(Self::rooms).unwrap_or_default();
        let own = occurrence.map(Self::rooms).unwrap_or_default();
        if series.is_none() && !own.is_empty() {
            return Object::from_iter([("participants".to_owned(), Value::Object(own))]);
        }

        // A room that only the series has becomes null, which removes it.
        let ids = usual.keys().chain(own.keys());
        ids.filter(|id| usual.contains_key(*id) != own.contains_key(*id))
            .map(|id| (format!("participants/{id}"), own.get(id).cloned().unwrap_or_default()))
            .collect()
    }

    /// Adds the people to an event of JSCalendar.
    pub(super) fn add_to(&self, event: &mut Object) {
        let mut participants = Object::new();
        for attendee in &self.attendees {
            participants.insert(attendee.id(), attendee.participant("attendee"));
        }
        if self.organizer.has_address() {
            let owner = self.organizer.participant("owner");
            participants.entry(self.organizer.id()).or_insert(owner);
            event.insert("replyTo".into(), json!({ "imip": self.organizer.uri() }));
        }
        participants.sort_keys();
        event.insert("participants".into(), Value::Object(participants));
        event.extend(self.sequence.map(|number| ("sequence".to_owned(), json!(number))));

        let Some(own) = self.own() else { return };
        let path = format!("participants/{}/participationStatus", own.id());
        for (id, response) in &self.responses {
            let overrides = event.entry("recurrenceOverrides").or_insert_with(|| json!({}));
            let patch = &mut overrides[id.to_string()];
            if patch["excluded"] != true {
                patch[&path] = json!(response.unwrap_or("needs-action"));
            }
        }
    }

    /// Fasti's resources, by participant ID. Their responses come from their bookings.
    pub(super) fn rooms(&self) -> Object {
        let mut rooms = Object::new();
        for room in self.attendees.iter().filter(|attendee| is_of_resource(&attendee.address)) {
            let room = Person { response: None, ..room.clone() };
            rooms.insert(room.id(), room.participant("attendee"));
        }
        rooms.sort_keys();
        rooms
    }

    /// The calendar's owner in an invitee's copy. [`Self::received`] puts them last.
    fn own(&self) -> Option<&Person> {
        if self.owner.invitee().is_some() { self.attendees.last() } else { None }
    }
}

impl Person {
    fn has_address(&self) -> bool {
        !self.address.is_empty() && !self.address.contains(char::is_control)
    }

    /// A service takes the address of one of Fasti's resources for a person's.
    fn is_bookable(&self) -> bool {
        self.is_room || is_of_resource(&self.address)
    }

    fn uri(&self) -> String {
        format!("mailto:{}", self.address)
    }

    fn id(&self) -> String {
        ical::participant_id(&self.uri())
    }

    fn participant(&self, role: &str) -> Value {
        let members = [
            ("@type", json!("Participant")),
            ("sendTo", json!({ "imip": self.uri() })),
            ("roles", json!({ role: true })),
            ("name", json!((!self.name.is_empty()).then_some(&self.name))),
            ("kind", json!(self.is_room.then_some("location"))),
            ("participationStatus", json!(self.response)),
        ];
        members.into_iter().filter(|(_, value)| !value.is_null()).collect()
    }
}
