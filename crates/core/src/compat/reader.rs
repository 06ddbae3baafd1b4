//! The released reader, which takes its viewer from [`Disk::viewer`]. New code uses [`crate::query::Reader`].

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

use fasti_base::disk::{Disk, DiskError, Each, Table, Viewer};
use fasti_base::error::{CommandError, Object};
use jiff::Timestamp;

use crate::model::lists::Page;
use crate::model::{
    AgendaQuery, AgendaView, Appended, EventText, EventView, EventsQuery, RecordView, Version,
};
use crate::query::Subject;
use crate::query::reader;
pub use crate::query::reader::{
    Commitments, Item, ItemHead, News, PersonMatches, RECORDS_MAX, RecordsIndex, SearchIndex,
    SearchQuery, Snapshot, present,
};
use crate::state::calendars::rows::uid_key;

/// Reads events from a disk.
#[derive(Clone, Copy)]
pub struct Reader<'a>(pub &'a dyn Disk);

impl Reader<'_> {
    /// An event's working copy.
    ///
    /// # Errors
    /// [`DiskError`]; likewise for all that follow.
    pub fn event(&self, uid: &str) -> Result<Option<EventView>, DiskError> {
        self.current().event(uid)
    }

    /// Like [`Self::event`], in a chosen version. A policy for other offices has no effective version here.
    pub fn event_in(&self, uid: &str, version: Version) -> Result<Option<EventView>, DiskError> {
        self.current().event_in(uid, version)
    }

    /// A page of events by UID, and whether there are more.
    pub fn events(
        &self,
        query: &EventsQuery,
    ) -> Result<(Vec<EventView<EventText>>, bool), DiskError> {
        self.events_in(query, Version::Working)
    }

    /// Like [`Self::events`], in a chosen version.
    pub fn events_in(
        &self,
        query: &EventsQuery,
        version: Version,
    ) -> Result<(Vec<EventView<EventText>>, bool), DiskError> {
        self.current().events(query, version).map(with_more)
    }

    /// The UIDs of the events that may take place in a range. Undated events are omitted.
    pub fn near(&self, range: &std::ops::Range<Timestamp>) -> Result<Vec<String>, DiskError> {
        self.current().near(range)
    }

    /// For each address, the results of [`Self::near`] whose text contains it. That is faster than parsing their participants.
    pub fn near_naming(
        &self,
        range: &std::ops::Range<Timestamp>,
        addresses: &[&str],
    ) -> Result<Vec<Vec<String>>, DiskError> {
        self.current().near_naming(range, addresses)
    }

    /// The UIDs of the events without a time, which are tasks.
    pub fn undated(&self) -> Result<Vec<String>, DiskError> {
        self.current().undated()
    }

    /// The events and occurrences in a range of time.
    ///
    /// # Errors
    /// If the range or the zone is invalid, or the disk cannot be read.
    pub fn agenda(&self, query: &AgendaQuery) -> Result<AgendaView, CommandError> {
        self.agenda_in(query, Version::Working)
    }

    /// Like [`Self::agenda`], in a chosen version.
    ///
    /// # Errors
    /// As for [`Self::agenda`].
    pub fn agenda_in(
        &self,
        query: &AgendaQuery,
        version: Version,
    ) -> Result<AgendaView, CommandError> {
        self.current().agenda(query, version)
    }

    /// Up to `limit` changes after a number.
    pub fn changes(&self, after: u64, limit: usize) -> Result<Vec<Appended>, DiskError> {
        Ok(self.current().changes(after, limit)?.items)
    }

    /// Removes other users' secret events from a change.
    pub fn hide_secrets(&self, change: &mut Appended) -> Result<(), DiskError> {
        self.current().hide_secrets(change)
    }

    /// The current state of the events whose last change this was. A follower that catches up therefore gets each event once,
    /// however often it was edited.
    pub fn last_changed_by(&self, change: &Appended) -> Result<Vec<EventView>, DiskError> {
        self.current().last_changed_by(change)
    }

    /// The number of the last change; 0 before the first.
    pub fn last_number(&self) -> Result<u64, DiskError> {
        self.current().last_number()
    }

    /// The number of the last change in a calendar; 0 before the first.
    pub fn last_number_in(&self, calendar: &str) -> Result<u64, DiskError> {
        self.current().last_number_in(calendar)
    }

    /// Identifies the sequence of change numbers. When it changes, earlier numbers are invalid.
    pub fn numbering(&self) -> Result<u64, DiskError> {
        self.current().numbering()
    }

    /// Whether this office may write.
    pub fn may_write(&self) -> Result<bool, DiskError> {
        self.current().may_write()
    }

    /// The size of the largest iCalendar object that the network's feature level allows, in bytes.
    pub fn upload_bytes_max(&self) -> Result<usize, DiskError> {
        self.current().upload_bytes_max()
    }

    /// This office's name in its users' addresses.
    pub fn office_name(&self) -> Result<String, DiskError> {
        self.current().office_name()
    }

    /// Each calendar's properties (a Group, RFC 8984, section 5.3), which may be empty. A calendar exists if it was created,
    /// has events, or is the default.
    pub fn calendars(&self) -> Result<BTreeMap<String, Object>, DiskError> {
        self.current().calendars()
    }

    /// One calendar's properties. `None` if there is no such calendar.
    pub fn calendar(&self, id: &str) -> Result<Option<Object>, DiskError> {
        self.current().calendar(id)
    }

    /// Up to `limit` of a calendar's events, in the order of their names after `after`.
    pub fn items(
        &self,
        calendar: &str,
        after: &str,
        limit: usize,
    ) -> Result<Vec<ItemHead>, DiskError> {
        Ok(self.current().items(calendar, after, limit)?.items)
    }

    /// An event by its calendar and name.
    pub fn item(&self, calendar: &str, name: &str) -> Result<Option<Item>, DiskError> {
        self.current().item(calendar, name)
    }

    /// An event by its UID in Fasti, if it is in a calendar.
    pub fn item_of(&self, uid: &str) -> Result<Option<Item>, DiskError> {
        self.current().item_of(uid)
    }

    /// Like [`Self::item_of`], as a feed shows it outside this office. `None` if a feed omits it.
    pub fn item_told(&self, uid: &str) -> Result<Option<Item>, DiskError> {
        self.current().item_told(uid)
    }

    /// An event by its calendar and the UID that apps know it by there.
    pub fn item_known_as(&self, calendar: &str, uid: &str) -> Result<Option<Item>, DiskError> {
        let name = self.0.get(Table::Places, &uid_key(calendar, uid))?;
        name.map_or(Ok(None), |name| self.item(calendar, &String::from_utf8_lossy(&name)))
    }

    /// A calendar's changes with numbers in `after + 1..=until`, in order. Each event appears once, in its current state and
    /// with the number of its last change. An event that changed again later is omitted.
    ///
    /// Examines at most `limit` changes, and also returns the number up to which the result is complete.
    pub fn news(
        &self,
        calendar: &str,
        after: u64,
        until: u64,
        limit: usize,
    ) -> Result<(Vec<(u64, News)>, u64), DiskError> {
        self.current().news(calendar, after, until, limit)
    }

    /// The records by or about a person in a period (Unix milliseconds), and whether there are more.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn records_of(
        &self,
        person: &str,
        time: &RangeInclusive<i64>,
    ) -> Result<(Vec<RecordView>, bool), DiskError> {
        self.page_of_records(&mut RecordsIndex::default(), person, time, 0, RECORDS_MAX)
    }

    /// Like [`Self::records_of`], after skipping records in order of arrival. Only a new index reads the whole log.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn page_of_records(
        &self,
        index: &mut RecordsIndex,
        person: &str,
        time: &RangeInclusive<i64>,
        skip: usize,
        limit: usize,
    ) -> Result<(Vec<RecordView>, bool), DiskError> {
        self.current().records(index, &Subject::named(person), time, skip, limit).map(with_more)
    }

    /// Finds the events from which to erase a person, given a name or an address.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn find_person(&self, person: &str) -> Result<PersonMatches, DiskError> {
        self.current().find_person(&Subject::named(person))
    }

    /// Events that have all of these words: in title or notes (of single occurrences too), places, participants, or a
    /// policy's number and payload. `now` is a local date-time. Reads every event; see [`Self::search_with`].
    pub fn search(
        &self,
        words: &str,
        now: &str,
        limit: usize,
    ) -> Result<Vec<EventView<EventText>>, DiskError> {
        let query = SearchQuery { words, now, skip: 0, limit, version: Version::Working };
        Ok(self.search_with(&mut SearchIndex::default(), query)?.0)
    }

    /// A page of matches, and whether there are more. Updates the index first, which all users can share.
    pub fn search_with(
        &self,
        index: &mut SearchIndex,
        query: SearchQuery<'_>,
    ) -> Result<(Vec<EventView<EventText>>, bool), DiskError> {
        self.current().search(index, query).map(with_more)
    }
}

impl<'a> Reader<'a> {
    /// The same state as a user of this office sees it. An empty name stands for the whole office. A user sees no drafts.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn for_user(self, name: &str) -> Result<Snapshot<'a>, DiskError> {
        Snapshot::of_user(self.0, name, false)
    }

    /// With `only_mine`, the user sees only the events that they created, organize or are invited to, and the calendar
    /// of policies. It has no effect without a user.
    pub fn with_only_mine(self, only_mine: bool) -> Snapshot<'a> {
        let viewer = self.0.viewer().map(|viewer| Viewer { only_mine, ..viewer.clone() });
        Snapshot { disk: self.0, viewer }
    }

    /// The commitments of each address in a range. Secret events count only if this reader's user may see them.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn commitments(
        &self,
        range: &Range<Timestamp>,
        addresses: &[&str],
    ) -> Result<Vec<Commitments>, DiskError> {
        self.current().commitments(range, addresses)
    }

    /// Whether this reader's user created a calendar and every event in it.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn owns_calendar(&self, id: &str) -> Result<bool, DiskError> {
        self.current().owns_calendar(id)
    }

    /// Whether an event is another user's secret, so that even its UID must not be shown.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn hides(&self, uid: &str) -> Result<bool, DiskError> {
        self.current().hides(uid)
    }

    fn current(&self) -> reader::Reader<'a> {
        reader::Reader::new(self.0, self.0.viewer())
    }
}

impl Disk for Snapshot<'_> {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
        self.disk.get(table, key)
    }

    fn range(&self, table: Table, from: &[u8], each: &mut Each<'_>) -> Result<(), DiskError> {
        self.disk.range(table, from, each)
    }

    fn viewer(&self) -> Option<&Viewer> {
        self.viewer.as_ref()
    }
}

fn with_more<T, Cursor>(page: Page<T, Cursor>) -> (Vec<T>, bool) {
    (page.items, page.next.is_some())
}
