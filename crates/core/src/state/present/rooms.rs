//! What calendars show about an event's rooms: a label if it lacks one, and an office's own room for a policy's meeting.
//!
//! The notes are stored among the responses of resources, without an address. They therefore change the ETag that apps
//! see, and never fail an edit's precondition.

use fasti_base::error::Object;
use fasti_events::privacy::{BUSY, Privacy};
use fasti_events::room_label;
use serde_json::json;

use super::{Audience, Content};
use crate::model::{Attendance, Rsvp};

#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub(crate) struct RoomNotes {
    /// The prefix of the title.
    pub(crate) label: Option<String>,
    /// Replaces the event's location.
    pub(crate) location: Option<String>,
}

impl RoomNotes {
    pub(crate) fn among(responses: &[Rsvp]) -> Self {
        let text = |attendance| {
            let mut notes = responses.iter().filter(|response| Self::is_note(response));
            notes.find(|note| note.attendance == attendance).map(|note| note.reason.clone())
        };
        Self { label: text(Attendance::Declined), location: text(Attendance::Accepted) }
    }

    pub(crate) fn is_note(response: &Rsvp) -> bool {
        response.address.is_empty()
    }

    pub(crate) fn into_responses(self) -> impl Iterator<Item = Rsvp> {
        let notes = [(Attendance::Declined, self.label), (Attendance::Accepted, self.location)];
        notes.into_iter().filter_map(|(attendance, text)| {
            let (address, occurrence) = (String::new(), String::new());
            Some(Rsvp {
                address,
                occurrence,
                resource: None,
                attendance,
                reason: text?,
                next_free: None,
            })
        })
    }

    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(crate) fn apply(&self, event: &mut Object) {
        self.set_location(event);
        // A placeholder names no room, and is recognized by its title.
        let is_placeholder = Privacy::of(event) != Privacy::Public
            && event.get("title").is_some_and(|title| title == BUSY);
        if let Some(label) = self.label.as_ref().filter(|_| !is_placeholder) {
            room_label::add(event, label);
        }
    }

    pub(crate) fn set_location(&self, event: &mut Object) {
        if let Some(name) = &self.location {
            event.insert("locations".into(), json!({ "1": { "@type": "Location", "name": name } }));
        }
    }

    pub(super) fn shown_to(&self, audience: Audience, event: Content) -> Content {
        if self.is_empty()
            || !matches!(audience, Audience::Agenda | Audience::CalendarApp | Audience::Feed)
        {
            return event;
        }
        let mut event = event.into_object();
        self.apply(&mut event);
        Content::Parsed(event)
    }
}
