//! An event as apps have it, and what is made of that for as long as an answer needs it.

use std::cell::OnceCell;
use std::sync::Arc;

use fasti_calendar::{Kind, Series, ical};
use fasti_core::collection::Place;
use fasti_core::command::{Object, Rsvp};
use fasti_core::event;
use fasti_core::reader::Item;
use serde_json::json;

use super::path::Target;
use super::rsvp;
use crate::listing;

/// Lines that apps write anew whenever they save.
const STAMPS: [&str; 3] = ["#DTSTAMP", "#LAST-MODIFIED", "#CREATED"];

pub(crate) struct Event {
    /// Its uid here.
    pub(crate) uid: String,
    pub(crate) place: Place,
    /// Without quotes.
    pub(crate) etag: String,
    /// JSCalendar, without what says where it is.
    pub(crate) object: Arc<Object>,
    rsvps: Vec<Rsvp>,
    text: OnceCell<String>,
    series: OnceCell<Option<Series>>,
}

impl From<Item> for Event {
    fn from(Item { uid, place, etag, event, rsvps }: Item) -> Self {
        let (text, series) = (OnceCell::new(), OnceCell::new());
        Self { uid, place, etag, object: Arc::new(event), rsvps, text, series }
    }
}

impl Event {
    pub(crate) fn kind(&self) -> Kind {
        Kind::of(&self.object)
    }

    pub(crate) fn target(&self) -> Target {
        Target::Object(self.place.calendar.clone(), self.place.name.clone())
    }

    /// The entity tag without what resources answer: the one that the core knows.
    pub(crate) fn own_etag(&self) -> String {
        Item::etag_of_event(&self.etag).to_owned()
    }

    /// The UID that apps know it by.
    pub(crate) fn known_as(&self) -> &str {
        self.member("uid").unwrap_or(&self.uid)
    }

    /// In iCalendar.
    pub(crate) fn text(&self) -> &str {
        self.text.get_or_init(|| rsvp::written(&self.object, &self.rsvps))
    }

    /// The schedule tag of an event that has an organizer, in quotes: it changes with all but people's answers (RFC 6638, 3.2.10).
    pub(crate) fn schedule_tag(&self) -> Option<String> {
        self.object.get("replyTo")?;
        let mut fields = event::flatten(&self.object).ok()?;
        fields.retain(|path, leaf| match path.starts_with(ical::KEPT) {
            // Lines that no other field stands for.
            true => leaf.to_json()[1] == json!([]) && !STAMPS.iter().any(|it| path.ends_with(it)),
            false => !["participationStatus", "expectReply", "sequence", "updated"]
                .iter()
                .any(|it| path.ends_with(it)),
        });
        Some(format!("\"{}\"", event::etag(&event::unflatten(&fields))))
    }

    /// A message about it.
    pub(crate) fn as_message(&self, name: String, etag: String, text: String) -> Self {
        let place = Place { name, ..self.place.clone() };
        let (uid, object) = (self.uid.clone(), Arc::clone(&self.object));
        Self {
            uid,
            place,
            etag,
            object,
            rsvps: Vec::new(),
            text: text.into(),
            series: OnceCell::new(),
        }
    }

    /// When it takes place; none if it has no time.
    pub(crate) fn series(&self) -> Option<&Series> {
        self.series.get_or_init(|| Series::new(Arc::clone(&self.object)).ok()).as_ref()
    }

    /// A member that is a text.
    pub(crate) fn member(&self, name: &str) -> Option<&str> {
        listing::text(&self.object, name)
    }
}
