//! Iterates over all events of some calendars, with one page in memory at a time.

use std::collections::VecDeque;

use axum::body::Body;
use fasti_base::disk::DiskError;
use fasti_base::error::{CommandError, Object};
use fasti_calendar::ical;
use fasti_query::{Item, ItemHead, Reader};
use serde_json::Value;

use crate::client::{Client, Rest};

/// The number of events that a listing reads at a time, about 100 kB.
const PAGE: usize = 500;

/// An object's member, if its value is a string.
pub(crate) fn text<'a>(object: &'a Object, name: &str) -> Option<&'a str> {
    object.get(name).and_then(Value::as_str)
}

/// A cursor over calendars' events, which each calendar sorts by their names in CalDAV URLs.
pub(crate) struct Listing {
    /// The remaining calendars, starting with the current one.
    calendars: VecDeque<String>,
    page: VecDeque<ItemHead>,
    /// The name of the last event that was returned from the current calendar.
    after: String,
}

impl Listing {
    /// Lists the calendars in order. The first one starts after the name `after`, which may be empty.
    pub(crate) fn new(calendars: impl IntoIterator<Item = String>, after: String) -> Self {
        Self { calendars: calendars.into_iter().collect(), page: VecDeque::new(), after }
    }

    /// The next event, and its calendar.
    pub(crate) fn next(
        &mut self,
        reader: Reader<'_>,
    ) -> Result<Option<(String, ItemHead)>, DiskError> {
        while let Some(calendar) = self.calendars.front() {
            if let Some(head) = self.page.pop_front() {
                self.after.clone_from(&head.name);
                return Ok(Some((calendar.clone(), head)));
            }

            self.page = reader.items(calendar, &self.after, PAGE)?.items.into();
            if self.page.is_empty() {
                self.calendars.pop_front();
                self.after.clear();
            }
        }
        Ok(None)
    }
}

/// Streams the calendars' events as one iCalendar file with these properties. `read` loads an event by its UID, and returns
/// `None` to omit it.
pub(crate) async fn file(
    client: &Client,
    calendars: Vec<String>,
    only_mine: bool,
    properties: Vec<(&'static str, String)>,
    read: impl Fn(Reader<'_>, &str) -> Result<Option<Item>, DiskError> + Send + 'static,
) -> Result<Body, CommandError> {
    let mut listing = Listing::new(calendars, String::new());
    let mut writer = None;
    let add = move |reader: Reader<'_>, out: &mut String| {
        let writer = writer.get_or_insert_with(|| {
            let properties: Vec<_> =
                properties.iter().map(|(name, value)| (*name, value.as_str())).collect();
            ical::Writer::begin(&properties, out)
        });

        // CalDAV gives the node's token whole events. A feed's `read` removes all private details itself.
        let reader = reader.with_only_mine(only_mine).with_users_private(true);
        let Some((_, head)) = listing.next(reader)? else {
            writer.end(out);
            return Ok(Rest::Nothing);
        };
        if let Some(item) = read(reader, &head.uid)? {
            writer.add(&item.event, out);
        }
        Ok(Rest::More)
    };
    client.stream_text(add).await
}
