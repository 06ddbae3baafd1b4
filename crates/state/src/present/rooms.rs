//! What calendars show about an event's rooms: a label before its title if it lacks its room, the booked room if it has no
//! location, and an office's own room for a policy's meeting.
//!
//! The notes are stored among the responses of resources, without an address. They therefore change the ETag that apps
//! see, and never fail an edit's precondition. Such a response has the note's text as its reason, and its attendance says which
//! note it is:
//!
//! | Attendance | Note |
//! |---|---|
//! | `Declined` | The label, for an invited or booked room |
//! | `Partly` | The label, for a *typed* room: one that the event only names as its location, or has not yet booked for that day |
//! | `Accepted` | The location |
//! | `Waiting` | The booked room |

use fasti_base::error::Object;
use fasti_events::privacy::is_redacted;
use fasti_events::room_label;
use fasti_model::{Attendance, Rsvp};
use serde_json::{Value, json};

use super::{Content, Outlet};

/// In the API, the member that marks a location as the booked room.
pub const BOOKED: &str = "fasti:booked";
/// Joins the names of several rooms.
pub const ROOM_SEPARATOR: &str = ", ";

/// Deliveries' revisions hash its serialized form.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct RoomNotes {
    /// The prefix of the title.
    pub(crate) label: Option<String>,
    /// Whether the label concerns a room that the event uses without a claim.
    #[serde(skip)]
    pub is_typed: bool,
    /// Replaces the event's location.
    pub(crate) location: Option<String>,
    /// The location of an event that has none.
    #[serde(skip)]
    pub booked: Option<String>,
}

/// Whether the event names at least one location.
pub fn has_location(event: &Object) -> bool {
    event.get("locations").and_then(Value::as_object).is_some_and(|places| !places.is_empty())
}

impl RoomNotes {
    /// Reads the notes from an event's stored responses.
    pub(crate) fn among(responses: &[Rsvp]) -> Self {
        let text = |attendance| {
            let mut notes = responses.iter().filter(|response| Self::is_note(response));
            notes.find(|note| note.attendance == attendance).map(|note| note.reason.clone())
        };
        Self {
            label: text(Attendance::Declined).or_else(|| text(Attendance::Partly)),
            is_typed: text(Attendance::Partly).is_some(),
            location: text(Attendance::Accepted),
            booked: text(Attendance::Waiting),
        }
    }

    /// Whether a stored response has no address, and so carries these notes instead.
    pub fn is_note(response: &Rsvp) -> bool {
        response.address.is_empty()
    }

    /// Whether a response is the stored form of [`Self::booked`].
    pub(crate) fn is_booked_room(response: &Rsvp) -> bool {
        Self::is_note(response) && response.attendance == Attendance::Waiting
    }

    /// Whether a response is the stored form of a typed room's label.
    pub(crate) fn is_typed_room(response: &Rsvp) -> bool {
        Self::is_note(response) && response.attendance == Attendance::Partly
    }

    /// The stored form of the notes.
    pub(crate) fn into_responses(self) -> impl Iterator<Item = Rsvp> {
        let of_label = if self.is_typed { Attendance::Partly } else { Attendance::Declined };
        let notes = [
            (of_label, self.label),
            (Attendance::Accepted, self.location),
            (Attendance::Waiting, self.booked),
        ];
        notes.into_iter().filter_map(|(attendance, text)| {
            Some(Rsvp {
                address: String::new(),
                occurrence: String::new(),
                resource: None,
                attendance,
                reason: text?,
                next_free: None,
            })
        })
    }

    /// The notes without the booked room, which an event that names no location would show.
    pub fn without_booked(self) -> Self {
        Self { booked: None, ..self }
    }

    /// The notes for an output that shows no label about a room.
    pub fn without_label(self) -> Self {
        Self { label: None, is_typed: false, ..self }
    }

    /// Whether the notes change nothing.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Adds the location, the booked room and the label to an event. A placeholder gets only the location.
    pub fn apply(&self, event: &mut Object) {
        self.set_location(event);
        // A placeholder names no room.
        if is_redacted(event) {
            return;
        }
        if let Some(name) = &self.booked
            && !has_location(event)
        {
            insert_location(event, name);
        }
        if let Some(label) = &self.label {
            room_label::add(event, label);
        }
    }

    /// Adds only the location to an event.
    pub fn set_location(&self, event: &mut Object) {
        if let Some(name) = &self.location {
            insert_location(event, name);
        }
    }

    pub(super) fn shown_to(&self, outlet: Outlet, event: Content) -> Content {
        // An export gets no label, which importing it would store in the title.
        if matches!(outlet, Outlet::Export | Outlet::WorkingCopyExport) {
            return self.clone().without_label().shown_to(Outlet::Agenda, event);
        }
        let sees_notes = matches!(outlet, Outlet::Agenda | Outlet::CalendarApp | Outlet::Feed);
        if self.is_empty() || !sees_notes {
            return event;
        }

        // Only the agenda gets the mark. iCalendar has none, so copies are recognized by the room's name instead.
        let marked_room = match &self.booked {
            Some(name) if outlet == Outlet::Agenda => {
                Some(json!({ "1": { "@type": "Location", "name": name, BOOKED: true } }))
            }
            _ => None,
        };

        // An agenda can have thousands of booked events, and parsing them would double its time. So append to the JSON text.
        if let Content::Json(text) = &event
            && let Some(places) = &marked_room
            && self.label.is_none()
            && !text.contains("\"locations\"")
            && let Some(members) = text.strip_suffix('}')
        {
            return Content::Json(format!("{members},\"locations\":{places}}}"));
        }

        let mut event = event.into_object();
        if let Some(places) = marked_room
            && !has_location(&event)
        {
            event.insert("locations".into(), places);
        }
        self.apply(&mut event);
        Content::Parsed(event)
    }
}

fn insert_location(event: &mut Object, name: &str) {
    event.insert("locations".into(), json!({ "1": { "@type": "Location", "name": name } }));
}
