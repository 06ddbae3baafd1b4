//! The stored form of events for `query::reader`, and the code that keeps an event's index rows consistent with it. Each step
//! updates these rows, so readers and the core never wait for each other.
//!
//! - An event's working copy and its effective version differ only for policies and for other events with approvals.
//! - An event's `place` is a calendar's ID and a CalDAV resource name in it, such as `4711.ics`. A *departure* records that an
//!   event left a place, so that the next sync tells calendar apps to delete it there.
//! - A *change number* is a position in this node's change feed (`changes`). Sync tokens refer to these numbers.
//! - An event is indexed by a span of time that covers all of its occurrences. It begins at Unix second `first`, and lasts at
//!   most `2^length` seconds. `length` is therefore a *length class*, not a duration.
//!
//! | Table | Key | Value |
//! |---|---|---|
//! | `Views` | UID | `Stored` |
//! | `Meta` | `effective_key` | `EffectiveRow` |
//! | `Meta` | `last_in` | The number of a calendar's last change |
//! | `Meta` | `blocks_of`, then a `block_start` | Empty |
//! | `Places` | `place_key` | `Placed` |
//! | `Places` | `uid_key` | The event's resource name |
//! | `Times` | `time_key` | Empty, or `EFFECTIVE_SPAN` |
//! | `Departures` | `departure_key`, then the resource name | The hash of the UID |
//! | `Changes` | `change_place` | A list of `ChangeRow` |
//!
//! Two things need care. The structs are encoded with postcard, which stores fields by position, so adding or reordering a field
//! changes the disk format. And no list of an event's index rows is stored: `store` finds the rows to delete by running
//! `index_rows` on the old event. If `index_rows` stops producing a key, the rows already stored under it stay behind.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::disk::{Pages, Table};
use fasti_base::error::Object;
use fasti_base::ids::OfficeId;
use fasti_base::person::Tag;
use fasti_calendar::{Kind, Span};
use fasti_events::parsed::Event;
use fasti_events::place::{Place, is_calendar, known_as};
use fasti_events::schedule::Schedule;
use fasti_model::{ApprovalStatus, ReviewLabel, RoomLabel, Rsvp, Version};
use jiff::civil::DateTime;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::working_copy::WorkingCopy;
use crate::present::{Content, RoomNotes, Shown, Versions};

/// The length class in [`Table::Times`] for an event without a usable time, such as a task without dates.
pub const UNDATED: u8 = 255;

/// Added to the length class in [`Table::Times`] for rows that index only a first occurrence, by its local time.
///
/// `query::reader::ranges` finds events by their first occurrence. A finite span already covers it, so these rows exist only for
/// versions without one: endless series, unusable schedules, and events that were removed from their calendar.
pub const FIRST_OCCURRENCE: u8 = 128;

/// The value of a row in [`Table::Times`] for an effective version's span. All other rows there are empty.
///
/// The event may have a second row, for its working copy. If both spans have the same key, only the empty row is stored.
pub const EFFECTIVE_SPAN: &[u8] = &[1];

/// One event's rows in `Table::Places` and `Table::Times`: their values, by table and key.
type IndexRows = BTreeMap<(Table, Vec<u8>), Vec<u8>>;

/// A version's span, as [`time_key`] takes it.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct StoredSpan {
    /// The length class, or [`UNDATED`].
    pub(super) length: u8,
    /// In Unix seconds.
    pub(super) first: i64,
}

/// An effective version that differs from its working copy.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct StoredVersion {
    etag: String,
    /// As JSCalendar.
    text: String,
}

/// An event's working copy, as a row in [`Table::Views`], by UID. A calendar's properties are stored in the same form.
///
/// `Self::split_at_rsvps` repeats the order and the types of the fields up to `event`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Stored {
    /// The number of its last change: see [`Table::Changes`].
    pub number: u64,
    /// The working copy's ETag, so that a reader need not hash it.
    pub etag: String,
    /// See [`WorkingCopy::creator`].
    office: Option<OfficeId>,
    /// The calendar ID and the resource name under which its effective version is listed. `None` if that version is hidden or was
    /// removed from its calendar, or if the row holds a calendar's properties.
    pub place: Option<(String, String)>,
    /// The working copy's span in [`Table::Times`]. `None` if it was removed from its calendar, or if the row holds a
    /// calendar's properties.
    span: Option<StoredSpan>,
    /// The working copy, as JSCalendar text.
    event: String,
    /// The responses of the resources that it invites.
    pub rsvps: Vec<Rsvp>,
}

/// An event's effective version at this office. The default stands for an ordinary event.
#[derive(Clone, Debug, Default)]
pub struct Effective {
    /// The version that calendars show. `None` if it equals the working copy.
    pub event: Option<WorkingCopy>,
    /// Whether this office's calendars omit the policy, because it is a draft or applies to other offices only.
    pub is_hidden: bool,
    /// `None` for an event that was never proposed or decided on.
    pub approval: Option<ApprovalStatus>,
    /// The policy's *parts*: the events that are derived from it, such as its meeting and deadlines.
    pub parts: Vec<WorkingCopy>,
    pub(crate) is_draft: bool,
    /// The days on which this version stays correct, because the policy has the same terms and standing as today. `None` if
    /// neither the day nor the time zone matters.
    pub(crate) validity: Option<std::ops::Range<jiff::civil::Date>>,
    /// The time zone of a meeting that this office must show but cannot, because this release lacks that zone.
    pub(crate) unknown_zone: Option<String>,
    /// The label before its title, and before those of its parts.
    pub(crate) label: Option<ReviewLabel>,
    /// Whether the version that agendas show asks offices to sign off.
    pub(crate) requests_sign_off: bool,
}

/// An [`Effective`] in [`Table::Meta`], under [`effective_key`]. The default has no row.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct EffectiveRow {
    /// `None` if it equals the working copy. `Self::text_in` needs this field to come first, and repeats its layout.
    event: Option<StoredVersion>,
    /// That version's span in [`Table::Times`]. `None` if `event` is `None`.
    span: Option<StoredSpan>,
    pub(super) is_hidden: bool,
    pub(super) approval: Option<ApprovalStatus>,
    /// The UIDs of the policy's parts.
    pub(super) parts: Vec<String>,
}

impl EffectiveRow {
    /// The JSCalendar text in an encoded row, if it differs from the working copy.
    pub fn text_in(row: &[u8]) -> Option<&str> {
        let (event, _) = postcard::take_from_bytes::<Option<(&str, &str)>>(row).ok()?;
        event.map(|(_, text)| text)
    }

    /// An event's row, or the default if it has none.
    pub(super) fn read(pages: &Pages, uid: &str) -> Self {
        pages.read_as(Table::Meta, &effective_key(uid)).unwrap_or_default()
    }

    pub(super) fn of(effective: &Effective) -> Self {
        let Effective { event, is_hidden, approval, parts, .. } = effective;
        Self {
            event: event.as_ref().map(|copy| StoredVersion {
                etag: copy.etag.clone(),
                text: serde_json::to_string(copy.event.object()).unwrap_or_default(),
            }),
            span: event.as_ref().map(|copy| span(&copy.event)),
            is_hidden: *is_hidden,
            approval: *approval,
            parts: parts.iter().map(|part| part.uid.clone()).collect(),
        }
    }

    /// Whether the effective version differs from the working copy.
    pub fn has_own_version(&self) -> bool {
        self.event.is_some()
    }

    /// The effective version of a stored event.
    pub fn object(&self, stored: &Stored) -> Object {
        let text = self.event.as_ref().map_or(&stored.event, |version| &version.text);
        serde_json::from_str(text).unwrap_or_default()
    }
}

impl Stored {
    /// The JSCalendar text in an encoded row, without copying anything.
    pub fn text_in(row: &[u8]) -> Option<&str> {
        Self::split_at_rsvps(row).map(|(text, _)| text)
    }

    /// The names of the rooms that calendars show as the location of the event in an encoded row, in place of its own.
    pub fn rooms_in(row: &[u8]) -> Option<String> {
        let (_, rest) = Self::split_at_rsvps(row)?;
        let (rsvps, _) = postcard::take_from_bytes::<Vec<Rsvp>>(rest).ok()?;
        let notes = RoomNotes::among(&rsvps);
        notes.location.or(notes.booked)
    }

    /// An encoded row's JSCalendar text, and the bytes after it.
    fn split_at_rsvps(row: &[u8]) -> Option<(&str, &[u8])> {
        // The fields of `Stored`, up to `event`.
        type Start<'a> = (
            u64,
            &'a str,
            Option<OfficeId>,
            Option<(&'a str, &'a str)>,
            Option<StoredSpan>,
            &'a str,
        );
        postcard::take_from_bytes::<Start<'_>>(row).ok().map(|(start, rest)| (start.5, rest))
    }

    /// The ETag for calendar apps: the effective version's, then a dash and a hash of the resources' responses, if there are any.
    /// A room's response therefore changes the ETag even if no field of the event changes.
    pub fn item_etag(&self, effective: &EffectiveRow) -> String {
        let etag = effective.event.as_ref().map_or(&self.etag, |version| &version.etag);
        if self.rsvps.is_empty() {
            return etag.clone();
        }
        let hash = Sha256::digest(postcard::to_vec(&self.rsvps).unwrap_or_default());
        format!("{etag}-{}", hex::encode(&hash[..4]))
    }

    /// The label that calendars show if the event lacks its room.
    pub fn room_label(&self) -> Option<RoomLabel> {
        RoomNotes::among(&self.rsvps).label.as_deref().map(RoomLabel::of_stored)
    }

    /// Whether this version is in a calendar.
    pub fn is_listed(&self, version: Version) -> bool {
        match version {
            Version::Working => self.span.is_some(),
            Version::Effective => self.place.is_some(),
        }
    }

    /// The input of [`crate::present::present`].
    pub fn into_versions(self, uid: &str, effective: EffectiveRow) -> Versions {
        let shown = match effective.event {
            _ if effective.is_hidden => Shown::Hidden,
            Some(StoredVersion { etag, text }) => Shown::Other { etag, event: Content::Json(text) },
            None => Shown::WorkingCopy,
        };
        Versions::new(uid, self.etag, self.office, Content::Json(self.event))
            .with_effective(shown, effective.approval)
            .with_rooms(RoomNotes::among(&self.rsvps))
    }

    pub(super) fn into_working_copy(self, uid: &str) -> WorkingCopy {
        let event = Event::new(self.object());
        WorkingCopy { uid: uid.to_owned(), etag: self.etag, creator: self.office, event }
    }

    /// The working copy, whatever its reader may see.
    pub fn object(&self) -> Object {
        serde_json::from_str(&self.event).unwrap_or_default()
    }
}

/// A row in [`Table::Places`], under `place_key`. It is enough to list a calendar without reading the events.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Placed {
    /// The event that has this resource name.
    pub uid: String,
    /// The ETag of the listed version.
    pub etag: String,
    /// The index of the event's kind in [`Kind::ALL`].
    pub kind: u8,
}

/// The key of the row with an event's effective version.
pub fn effective_key(uid: &str) -> Vec<u8> {
    [EFFECTIVE_ROWS.as_bytes(), uid.as_bytes()].concat()
}

/// The key of a `Placed` row. The zero byte is a safe separator, because calendar IDs and names have no control characters.
pub fn place_key(calendar: &str, name: &str) -> Vec<u8> {
    [calendar.as_bytes(), &[0], name.as_bytes()].concat()
}

/// The key that maps an iCalendar UID, as calendar apps know it, to the event's resource name. The second zero byte sorts it
/// before every `place_key` of the calendar.
pub(crate) fn uid_key(calendar: &str, known_as: &str) -> Vec<u8> {
    [calendar.as_bytes(), &[0, 0], known_as.as_bytes()].concat()
}

/// The start of a key in `Table::Departures`. `note_departure` appends the resource name.
pub fn departure_key(calendar: &str, number: u64) -> Vec<u8> {
    [calendar.as_bytes(), &[0], &number.to_be_bytes()].concat()
}

/// A key in [`Table::Times`]. Keys sort by length class and then by first second, so a search for a time range needs one scan for
/// each class: see [`Span::reaching`]. Flipping the sign bit makes times before 1970 sort first.
pub fn time_key(length: u8, first: i64, uid: &str) -> Vec<u8> {
    [&[length], &(first ^ i64::MIN).to_be_bytes()[..], uid.as_bytes()].concat()
}

/// The first second and the UID in a `time_key`. `None` if the key is too short.
pub fn time_of(key: &[u8]) -> Option<(i64, String)> {
    let (first, uid) = key.get(1..)?.split_first_chunk()?;
    let first = i64::from_be_bytes(*first) ^ i64::MIN;
    Some((first, String::from_utf8_lossy(uid).into_owned()))
}

/// Stores an event and updates its index rows, as part of the change `number`. If `versions` is `None`, removes the event.
///
/// Returns whether the event was stored before this call.
pub(super) fn store(
    pages: &mut Pages,
    uid: &str,
    number: u64,
    versions: Option<(WorkingCopy, Effective)>,
    rsvps: Vec<Rsvp>,
) -> bool {
    let before = pages.read_as::<Stored>(Table::Views, uid.as_bytes());
    let old_row = before.as_ref().map(|_| EffectiveRow::read(pages, uid)).unwrap_or_default();
    let new_row =
        versions.as_ref().map(|(_, effective)| EffectiveRow::of(effective)).unwrap_or_default();
    let old_index = match &before {
        Some(stored) => index_rows(uid, stored, &old_row, &old_row.object(stored)),
        None => IndexRows::new(),
    };

    // Build the new rows. The place follows the effective version, and `Stored::span` follows the working copy.
    let mut after = None;
    let mut new_index = IndexRows::new();
    if let Some((WorkingCopy { etag, creator: office, event, .. }, effective)) = versions {
        let span = Place::of(uid, event.object()).map(|_| span(&event));
        let text = serde_json::to_string(event.object()).unwrap_or_default();
        let shown = effective.event.map_or(event, |copy| copy.event);
        let place = if effective.is_hidden { None } else { free_place(pages, uid, &shown) };

        let stored = Stored { number, etag, office, place, span, event: text, rsvps };
        new_index = index_rows(uid, &stored, &new_row, shown.object());
        after = Some(stored);
    }

    if new_row != old_row {
        match new_row == EffectiveRow::default() {
            true => pages.remove(Table::Meta, &effective_key(uid)),
            false => pages.put_as(Table::Meta, &effective_key(uid), &new_row),
        }
    }
    replace_index_rows(pages, &old_index, &new_index);

    // Advance the sync tokens of the old and the new calendar, and record a departure if the event left its place.
    let old_place = before.as_ref().and_then(|stored| stored.place.as_ref());
    let new_place = after.as_ref().and_then(|stored| stored.place.as_ref());
    let calendars = new_place.into_iter().chain(old_place).map(|(calendar, _)| calendar);
    for calendar in BTreeSet::from_iter(calendars) {
        note_last(pages, calendar, number);
    }
    if new_place != old_place
        && let Some((calendar, name)) = old_place
    {
        note_departure(pages, uid, calendar, name, number);
    }

    match after {
        Some(stored) => pages.put_as(Table::Views, uid.as_bytes(), &stored),
        None if before.is_some() => pages.remove(Table::Views, uid.as_bytes()),
        None => {}
    }
    before.is_some()
}

/// Writes only the differences, because each row costs the disk a page or two.
fn replace_index_rows(pages: &mut Pages, old: &IndexRows, new: &IndexRows) {
    for ((table, key), row) in old.iter().filter(|(key, _)| !new.contains_key(*key)) {
        // Another event may have taken its place in the same step.
        if pages.read(*table, key).as_ref() == Some(row) {
            pages.remove(*table, key);
        }
    }
    for ((table, key), row) in new.iter().filter(|(key, row)| old.get(*key) != Some(*row)) {
        pages.put(*table, key, row.clone());
    }
}

/// Frees an event's place and records the departure, so that another event can take the place in the same step.
///
/// Call [`store`] for the event afterward. For example, if two events swap names, both are vacated first. Otherwise `free_place`
/// would find the first one's new name taken, and add a prefix.
pub(super) fn vacate(pages: &mut Pages, uid: &str, number: u64) {
    let Some(mut stored) = pages.read_as::<Stored>(Table::Views, uid.as_bytes()) else { return };
    let Some((calendar, name)) = stored.place.clone() else { return };
    let effective = EffectiveRow::read(pages, uid);
    for ((table, key), row) in index_rows(uid, &stored, &effective, &effective.object(&stored)) {
        if table == Table::Places && pages.read(table, &key) == Some(row) {
            pages.remove(table, &key);
        }
    }

    note_departure(pages, uid, &calendar, &name, number);
    note_last(pages, &calendar, number);
    stored.place = None;
    pages.put_as(Table::Views, uid.as_bytes(), &stored);
}

/// Records that an event left a place in the change `number`.
///
/// The value is the [`Tag`] of the UID, with which readers hide the departure of a secret event. Release 0.1 left the value
/// empty, so readers must accept a row without a tag.
pub(super) fn note_departure(
    pages: &mut Pages,
    uid: &str,
    calendar: &str,
    name: &str,
    number: u64,
) {
    // The key includes the name, because one change can remove several events.
    let key = [&departure_key(calendar, number)[..], name.as_bytes()].concat();
    pages.put(Table::Departures, &key, Tag::of(uid).0.to_vec());
}

/// Gives an unchanged event a later change number, so that calendar apps list it again at their next sync.
pub(super) fn relist(pages: &mut Pages, uid: &str, number: u64) {
    if let Some(stored) = pages.read_as::<Stored>(Table::Views, uid.as_bytes()) {
        if let Some((calendar, _)) = &stored.place {
            note_last(pages, calendar, number);
        }
        pages.put_as(Table::Views, uid.as_bytes(), &Stored { number, ..stored });
    }
}

/// Records a change in a calendar. If it is the last one so far, this advances the calendar's sync token.
pub(super) fn note_last(pages: &mut Pages, calendar: &str, number: u64) {
    let key = last_in(calendar);
    let last: u64 = pages.read_as(Table::Meta, &key).unwrap_or_default();
    if number > last {
        pages.put_as(Table::Meta, &key, &number);
    }

    // The block of `last` is not listed yet if the calendar has had no other, or if release 0.8 or earlier stored that change.
    let blocks = [last, number].map(block_start);
    if blocks[0] != blocks[1] {
        for start in blocks {
            let key = [&blocks_of(calendar)[..], &start.to_be_bytes()].concat();
            pages.put(Table::Meta, &key, Vec::new());
        }
    }
}

/// The rows that find an event by place, by iCalendar UID and by time. `event` is its effective version.
fn index_rows(uid: &str, stored: &Stored, effective: &EffectiveRow, event: &Object) -> IndexRows {
    let mut rows = BTreeMap::new();
    if let Some((calendar, name)) = &stored.place {
        let kind = Kind::of(event) as u8;
        let placed = Placed { uid: uid.to_owned(), etag: stored.item_etag(effective), kind };
        let placed = postcard::to_vec(&placed).unwrap_or_default();
        rows.insert((Table::Places, place_key(calendar, name)), placed);
        let known_as = known_as(event).unwrap_or(uid);
        rows.insert((Table::Places, uid_key(calendar, known_as)), name.clone().into());
    }

    if let Some(StoredSpan { length, first }) = effective.span {
        rows.insert((Table::Times, time_key(length, first, uid)), EFFECTIVE_SPAN.to_vec());
    }
    if let Some(StoredSpan { length, first }) = stored.span {
        rows.insert((Table::Times, time_key(length, first, uid)), Vec::new());
    }
    let firsts = first_occurrences(uid, stored, effective);
    rows.extend(firsts.into_iter().map(|key| ((Table::Times, key), Vec::new())));
    rows
}

/// An event's keys under [`FIRST_OCCURRENCE`]: one for each version that has a start but no finite span.
fn first_occurrences(uid: &str, stored: &Stored, effective: &EffectiveRow) -> Vec<Vec<u8>> {
    let mut keys = Vec::new();
    if !is_calendar(uid) {
        keys.extend(first_occurrence_key(uid, stored.span, &stored.event));
    }
    if let Some(version) = &effective.event {
        keys.extend(first_occurrence_key(uid, effective.span, &version.text));
    }
    keys
}

/// `text` is one version as JSCalendar, and `span` is that version's.
fn first_occurrence_key(uid: &str, span: Option<StoredSpan>, text: &str) -> Option<Vec<u8>> {
    if span.is_some_and(|span| span.length < Span::ENDLESS) {
        return None;
    }

    let (start, end) = Schedule::of(&serde_json::from_str(text).ok()?).local_span()?;
    let start = local_seconds(start);
    let seconds = local_seconds(end).abs_diff(start);
    // The length class: the smallest `length` for which `2^length` seconds cover the occurrence.
    let length = seconds.next_power_of_two().trailing_zeros() as u8;
    Some(time_key(FIRST_OCCURRENCE + length, start, uid))
}

/// A local time as seconds since 1970, as if it were in UTC.
pub fn local_seconds(time: DateTime) -> i64 {
    time.duration_since(DateTime::constant(1970, 1, 1, 0, 0, 0, 0)).as_secs()
}

/// Adds the rows under [`FIRST_OCCURRENCE`] for an event that release 0.1 stored.
pub(super) fn index_first_occurrences(pages: &mut Pages, uid: &str) {
    let Some(stored) = pages.read_as::<Stored>(Table::Views, uid.as_bytes()) else { return };
    for key in first_occurrences(uid, &stored, &EffectiveRow::read(pages, uid)) {
        pages.put(Table::Times, &key, Vec::new());
    }
}

/// The calendar ID and the resource name under which to list an event. `None` if it is in no calendar.
///
/// Two offices may give two events one name concurrently. Both are shown: the event that this node stores second gets a hash of
/// its UID as a prefix.
fn free_place(pages: &Pages, uid: &str, event: &Event) -> Option<(String, String)> {
    let Place { calendar, mut name } = Place::of(uid, event.object())?;
    let occupant = pages.read_as::<Placed>(Table::Places, &place_key(&calendar, &name));
    if occupant.is_some_and(|other| other.uid != uid) {
        name = format!("{}-{name}", hex::encode(&Sha256::digest(uid)[..8]));
    }
    Some((calendar, name))
}

/// An event without a usable time is [`UNDATED`], at second 0.
pub(super) fn span(event: &Event) -> StoredSpan {
    let Ok(series) = event.series() else { return StoredSpan { length: UNDATED, first: 0 } };
    let Span { length, first } = Span::of(series);
    StoredSpan { length, first }
}

/// The key in [`Table::Meta`] of the number of a calendar's last change.
pub fn last_in(calendar: &str) -> Vec<u8> {
    [LAST_NUMBER.as_bytes(), b" in ", calendar.as_bytes()].concat()
}

/// The prefix of the keys in [`Table::Meta`] that list the *blocks* with a calendar's changes. A block is a row of
/// [`Table::Changes`]. The list is complete from its first block on, and says nothing about earlier ones.
pub fn blocks_of(calendar: &str) -> Vec<u8> {
    [b"change blocks/", calendar.as_bytes(), &[0]].concat()
}

/// The first number in the block of a change. The number 0, which precedes all changes, belongs to the first block.
pub fn block_start(number: u64) -> u64 {
    let size = CHANGES as u64;
    number.saturating_sub(1) / size * size + 1
}

/// The number of this node's last change. This and the following strings are keys in [`Table::Meta`].
pub const LAST_NUMBER: &str = "last number";
/// The number of events, including canceled ones.
pub(crate) const EVENT_COUNT: &str = "events";
/// The prefix of `effective_key`.
pub(crate) const EFFECTIVE_ROWS: &str = "effective/";
/// Present once the store has effective versions, which release 0.1 did not write.
pub(super) const HAS_EFFECTIVE_ROWS: &str = "effective versions";
/// Identifies this disk's sequence of change numbers. Backups omit it, so a restore gets a new value, which tells clients that
/// their earlier numbers are invalid.
pub const NUMBERING: &str = "numbering";
/// The ranges of change numbers that restores skipped, in order.
pub const SKIPPED_NUMBERS: &str = "skipped numbers";
/// The name of this office in addresses.
pub const OFFICE_NAME: &str = "office name";
/// The name of this office that users see.
pub const DISPLAY_NAME: &str = "office display name";
/// The number of member offices.
pub const OFFICE_COUNT: &str = "office count";
/// Whether this office may write.
pub const MAY_WRITE: &str = "may write";
/// The network's active feature level.
pub const LEVEL: &str = "feature level";

/// The number of consecutive changes in a row of [`Table::Changes`].
pub const CHANGES: usize = if cfg!(test) { 4 } else { 64 };

/// One stored change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeRow {
    /// The local index of the log entry that caused it. `None` for a change without one, such as a peer's preview.
    pub entry: Option<u32>,
    /// The UIDs of the events that it affected. `None` if the entry is an edit: the UID is then read from the entry's body, so
    /// that erasing the body also removes the UID.
    pub uids: Option<Vec<String>>,
}

/// The key of a change's row in `Table::Changes`, and the change's offset in that row. Numbers start at 1, so with 64 changes in
/// a row, change 65 is at offset 0 of row 1.
pub fn change_place(number: u64) -> ([u8; 8], usize) {
    let row = (number - 1) / CHANGES as u64;
    let offset = (number - 1) % CHANGES as u64;
    (row.to_be_bytes(), offset as usize)
}
