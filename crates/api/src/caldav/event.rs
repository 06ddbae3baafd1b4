//! An event as calendar apps see it, with the derived forms that one response needs.

use std::cell::OnceCell;
use std::sync::Arc;

use fasti_base::error::Object;
use fasti_calendar::{Kind, Series};
use fasti_events::collection::Place;
use fasti_events::scheduling;
use fasti_model::command::Rsvp;
use fasti_query::Item;

use super::path::DavPath;
use super::rsvp;
use crate::listing;

pub(crate) struct Event {
    /// Its UID in Fasti.
    pub(crate) uid: String,
    /// Its calendar, and its name in the URL.
    pub(crate) place: Place,
    /// Without quotes.
    pub(crate) etag: String,
    /// JSCalendar, without the members that store its place.
    pub(crate) object: Arc<Object>,
    /// The responses of invited rooms and other resources.
    rsvps: Vec<Rsvp>,
    text: OnceCell<String>,
    series: OnceCell<Option<Series>>,
}

impl From<Item> for Event {
    fn from(Item { uid, place, etag, event, rsvps }: Item) -> Self {
        let object = Arc::new(event);
        Self { uid, place, etag, object, rsvps, text: OnceCell::new(), series: OnceCell::new() }
    }
}

impl Event {
    pub(crate) fn kind(&self) -> Kind {
        Kind::of(&self.object)
    }

    pub(crate) fn target(&self) -> DavPath {
        DavPath::Object(self.place.calendar.clone(), self.place.name.clone())
    }

    /// The event in iCalendar.
    pub(crate) fn text(&self) -> &str {
        self.text.get_or_init(|| rsvp::written(&self.object, &self.rsvps))
    }

    /// The quoted schedule tag, if the event has an organizer. Unlike the ETag, it ignores attendees' responses (RFC 6638,
    /// section 3.2.10).
    pub(crate) fn schedule_tag(&self) -> Option<String> {
        scheduling::schedule_tag(&self.object)
    }

    /// An inbox message about this event, with its own name, ETag and iCalendar text.
    pub(crate) fn as_message(&self, name: String, etag: String, text: String) -> Self {
        Self {
            uid: self.uid.clone(),
            place: Place { name, ..self.place.clone() },
            etag,
            object: Arc::clone(&self.object),
            rsvps: Vec::new(),
            text: text.into(),
            series: OnceCell::new(),
        }
    }

    /// Its occurrences. `None` if it has no time.
    pub(crate) fn series(&self) -> Option<&Series> {
        self.series.get_or_init(|| Series::new(Arc::clone(&self.object)).ok()).as_ref()
    }

    /// A JSCalendar member whose value is a string, such as `title`.
    pub(crate) fn member(&self, name: &str) -> Option<&str> {
        listing::text(&self.object, name)
    }
}
