//! An event as apps have it, and what is made of that for as long as an answer needs it.

use std::cell::OnceCell;
use std::sync::Arc;

use fasti_calendar::{Kind, Series, ical};
use fasti_core::collection::Place;
use fasti_core::command::Object;
use fasti_core::reader::Item;

use super::path::Target;
use crate::listing;

pub(crate) struct Event {
    /// Its uid here.
    pub(crate) uid: String,
    pub(crate) place: Place,
    /// Without quotes.
    pub(crate) etag: String,
    /// JSCalendar, without what says where it is.
    pub(crate) object: Arc<Object>,
    text: OnceCell<String>,
    series: OnceCell<Option<Series>>,
}

impl From<Item> for Event {
    fn from(Item { uid, place, etag, event, .. }: Item) -> Self {
        let (text, series) = (OnceCell::new(), OnceCell::new());
        Self { uid, place, etag, object: Arc::new(event), text, series }
    }
}

impl Event {
    pub(crate) fn kind(&self) -> Kind {
        Kind::of(&self.object)
    }

    pub(crate) fn target(&self) -> Target {
        Target::Object(self.place.calendar.clone(), self.place.name.clone())
    }

    /// The UID that apps know it by.
    pub(crate) fn known_as(&self) -> &str {
        self.member("uid").unwrap_or(&self.uid)
    }

    /// In iCalendar.
    pub(crate) fn text(&self) -> &str {
        self.text.get_or_init(|| ical::write(std::slice::from_ref(&*self.object)))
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
