//! An event as it was read from Microsoft 365 or Google.
//!
//! A service stores a series as one [`Item`], and each changed occurrence as another. [`Stored`] combines them, and
//! [`Stored::resource`] converts the result for calendar sync.

use std::collections::BTreeMap;

use fasti_model::command::CopyOwner;
use fasti_outbound::digest::hashed;
use jiff::civil::DateTime;

use super::event::{Event, Fields};
use super::meeting::Meeting;
use crate::remote::{Identity, Resource};

/// An event, a series, or one of its occurrences.
pub(crate) struct Item {
    pub(super) id: String,
    pub(super) etag: String,
    /// None if it was deleted.
    pub(super) fields: Option<Fields>,
    pub(super) meeting: Option<Meeting>,
}

impl Item {
    pub(super) fn into_event(self) -> Option<Event> {
        Some(Event { meeting: self.meeting, ..Event::new(self.fields?) })
    }
}

/// An event with all its changed occurrences. `id` and `etag` are those of the series' item.
pub(crate) struct Stored {
    pub(super) id: String,
    pub(super) etag: String,
    /// Covers the ETags of the changed occurrences too.
    pub(super) revision: String,
    pub(super) uid: String,
    /// Shows which of Fasti's events it is, and who created it.
    pub(super) identity: Identity,
    /// The role of the calendar's owner, such as organizer or attendee.
    pub(super) owner: CopyOwner,
    /// None if it was deleted.
    pub(super) event: Option<Event>,
    /// The item IDs of the changed occurrences, by recurrence ID.
    pub(super) exceptions: BTreeMap<DateTime, String>,
}

impl Stored {
    pub(super) fn new(item: Item, uid: &str) -> Self {
        Self {
            id: item.id.clone(),
            etag: item.etag.clone(),
            revision: item.etag.clone(),
            uid: uid.to_owned(),
            identity: Identity::default(),
            owner: item.meeting.as_ref().map(|meeting| meeting.owner.clone()).unwrap_or_default(),
            event: item.into_event(),
            exceptions: BTreeMap::new(),
        }
    }

    /// The event in the form that all servers share. `None` if it was deleted.
    pub(super) fn resource(&self) -> Option<Resource> {
        let event = self.event.as_ref()?;
        let owner = self.owner.clone();
        let identity = Identity {
            revision: Some(self.revision.clone()),
            has_rooms: event.has_rooms(),
            ..self.identity.clone()
        };
        Some(Resource { etag: event.tag(), text: event.text(&self.uid), owner, identity })
    }

    /// Records a changed occurrence.
    pub(super) fn set(&mut self, id: DateTime, occurrence: Item) {
        self.revision = hashed(&format!("{}{}", self.revision, occurrence.etag));
        let Some(event) = &mut self.event else { return };

        // Of an occurrence's people, only its rooms and the response of the calendar's owner are read.
        let has_people = event.meeting.is_some() || occurrence.meeting.is_some();
        if has_people && occurrence.fields.is_some() && event.main.occurs(id) {
            let rooms = Meeting::room_patch(event.meeting.as_ref(), occurrence.meeting.as_ref());
            if !rooms.is_empty() {
                event.rooms.insert(id, rooms);
            }
            if let Some(meeting) = &mut event.meeting {
                meeting.note_occurrence(id, occurrence.meeting.as_ref());
            }
        }
        event.set(id, occurrence.fields);
    }

    /// Takes an occurrence's seal if it is the latest. Seals sort by age.
    pub(super) fn note_seal(&mut self, seal: Option<&str>) {
        if seal > self.identity.watermark.seal.as_deref() {
            self.identity.watermark.seal = seal.map(str::to_owned);
        }
    }

    pub(super) fn has_uid(&self, uid: &str) -> bool {
        let others = self.identity.uids.iter().chain(&self.identity.uid_if_copied);
        others.chain([&self.uid]).any(|own| own == uid)
    }
}
