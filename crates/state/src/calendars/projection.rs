//! The projection: events and their indexes, written once per step for readers on other threads. `rows` has the layout.
//!
//! - An event's `place` is its calendar's ID and a CalDAV resource name in it, such as `4711.ics`.
//! - A *span* covers all of an event's occurrences. It is indexed by its first second and its length class: a span of class `n`
//!   lasts at most `2^n` seconds.
//! - Calendar apps' sync tokens refer to change numbers, which are positions in this node's change feed.
//!
//! Events are stored at the end of a step, so a lookup sees them *as of the last step*, without the current step's edits.
//! `uid_at` and `place_of` also see this step's local moves.
//!
//! A joining node shows previews of events, as a peer sent them. They are *unverified* until it has checked them against the log.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use fasti_base::disk::{Pages, Table, key_text};
use fasti_base::error::Object;
use fasti_base::ids::OfficeId;
use fasti_base::person::Tag;
use fasti_calendar::Span;
use fasti_events::parsed::Event;
use fasti_events::place::{CALENDAR_UIDS, Place, REMOVED, is_calendar};
use fasti_model::{ApprovalStatus, Rsvp};
use fasti_policy::{self as policy, parts};
use fasti_replication::log::row::Release;
use jiff::Timestamp;

use super::dated::{self, draft_key};
use super::rows::{
    self, EVENT_COUNT, Effective, EffectiveRow, HAS_EFFECTIVE_ROWS, Placed, Stored, StoredSpan,
    place_key, uid_key,
};
use super::spellings;
use super::working_copy::WorkingCopy;

/// In [`Table::Meta`]: the release that last checked all effective versions, and for which office. The key changes when a
/// check writes new rows, so that a store of the same release number gets them too.
const EFFECTIVE_CHECKED: &[u8] = b"labeled effective versions checked";
/// In [`Table::Meta`]: see [`Projection::follows_creators_from`].
const FOLLOWS_CREATORS: &[u8] = b"bookings follow creators from";

/// The stored working copies and effective versions, with their indexes. Readers use these rows.
#[derive(Clone)]
pub struct Projection {
    pages: Pages,
    /// The number of events, including canceled ones.
    count: u64,
    /// The number of events that come from a peer's preview.
    unverified: u64,
    /// The new addresses from this step's local writes, by UID, which the indexes lack so far. `None` if the event was removed.
    moves: BTreeMap<String, Option<Address>>,
    /// The UIDs in `moves` that had an address before their move.
    vacated: BTreeSet<String>,
    /// Unchanged events that get a new change number at the end of this step, so that calendar apps list them again.
    to_relist: BTreeSet<String>,
    /// False for a store that release 0.1 wrote last.
    has_effective_rows: bool,
    /// The result of [`Self::calendars`], so that a batch reads them once.
    calendars: OnceCell<BTreeMap<String, Object>>,
}

/// How CalDAV clients identify an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address {
    /// Its calendar and resource name.
    pub place: Place,
    /// The iCalendar UID, which is unique only within a calendar.
    pub client_uid: String,
}

impl Projection {
    pub(super) fn open(pages: Pages) -> Self {
        let count = pages.read_as(Table::Meta, EVENT_COUNT.as_bytes()).unwrap_or_default();
        let has_effective_rows = pages.read(Table::Meta, HAS_EFFECTIVE_ROWS.as_bytes()).is_some();
        let mut projection = Self {
            pages,
            count,
            unverified: 0,
            moves: BTreeMap::new(),
            vacated: BTreeSet::new(),
            to_relist: BTreeSet::new(),
            has_effective_rows,
            calendars: OnceCell::new(),
        };
        projection.unverified = projection.unverified_uids().len() as u64;
        projection
    }

    pub(super) fn pages(&self) -> &Pages {
        &self.pages
    }

    /// Drops the cached calendars, because the caller may change their rows.
    pub(super) fn pages_mut(&mut self) -> &mut Pages {
        self.calendars.take();
        &mut self.pages
    }

    /// The number of events, including canceled ones.
    pub fn count(&self) -> u64 {
        self.count
    }

    /// An event's row, as of the last step.
    pub fn row(&self, uid: &str) -> Option<Stored> {
        self.pages.read_as(Table::Views, uid.as_bytes())
    }

    /// Whether an event has a row, as of the last step.
    pub(super) fn contains(&self, uid: &str) -> bool {
        self.pages.read(Table::Views, uid.as_bytes()).is_some()
    }

    /// The size of an event's row in bytes, or zero if it has none.
    pub fn row_bytes(&self, uid: &str) -> usize {
        self.pages.read(Table::Views, uid.as_bytes()).map_or(0, |row| row.len())
    }

    /// An event as of the last step.
    pub fn working_copy(&self, uid: &str) -> Option<WorkingCopy> {
        self.row(uid).map(|row| row.into_working_copy(uid))
    }

    /// An event as this office's calendars showed it after the last step.
    pub fn shown(&self, uid: &str) -> Option<Event> {
        let stored = self.row(uid).filter(|stored| stored.place.is_some())?;
        Some(Event::new(EffectiveRow::read(&self.pages, uid).object(&stored)))
    }

    /// The ETag that calendar apps saw after the last step.
    pub fn item_etag(&self, uid: &str) -> Option<String> {
        Some(self.row(uid)?.item_etag(&EffectiveRow::read(&self.pages, uid)))
    }

    /// Whether the stored effective version already equals this one. `validity` and `is_draft` are not compared.
    pub(crate) fn has_effective(&self, uid: &str, effective: &Effective) -> bool {
        EffectiveRow::read(&self.pages, uid) == EffectiveRow::of(effective)
    }

    /// Whether an event belongs to a draft or to a policy for other offices, as of the last step.
    pub fn is_hidden(&self, uid: &str) -> bool {
        EffectiveRow::read(&self.pages, uid).is_hidden
    }

    /// Whether an event is a draft, as of the last step.
    pub fn is_draft(&self, uid: &str) -> bool {
        policy::candidate_id(uid).is_some()
            && self.pages.read(Table::Meta, &draft_key(Tag::of(uid))).is_some()
    }

    /// Whether any policy is stored as a draft.
    pub fn has_drafts(&self) -> bool {
        let mut found = false;
        self.pages.each(Table::Meta, super::dated::DRAFT, |key, _| {
            found = key.starts_with(super::dated::DRAFT);
            false
        });
        found
    }

    /// The UIDs that have the prefix of policies.
    pub fn policy_uids(&self) -> BTreeSet<String> {
        let prefix = policy::uid("");
        let mut uids = BTreeSet::new();
        self.each_uid(&prefix, |uid| uid.starts_with(&prefix) && uids.insert(uid));
        uids
    }

    /// The UIDs of a policy's meeting and deadlines, as of the last step.
    pub fn parts_of(&self, uid: &str) -> Vec<String> {
        EffectiveRow::read(&self.pages, uid).parts
    }

    /// A policy's approval status, as of the last step.
    pub(crate) fn approval(&self, uid: &str) -> Option<ApprovalStatus> {
        EffectiveRow::read(&self.pages, uid).approval
    }

    /// Whether a policy was disputed or had a pending change, as of the last step.
    pub(crate) fn is_contested(&self, uid: &str) -> bool {
        self.approval(uid).is_some_and(|status| status.changed || status.disputed)
    }

    /// Returns whether all effective versions must be checked, and records the check as done. That is the case if another release
    /// or office made the last check, or after `require_effective_check`.
    pub(crate) fn begin_effective_check(&mut self, office: OfficeId) -> bool {
        let current = (Release::THIS, office);
        let is_due = self.pages.read_as(Table::Meta, EFFECTIVE_CHECKED) != Some(current);
        if is_due {
            self.pages.put_as(Table::Meta, EFFECTIVE_CHECKED, &current);
        }
        is_due
    }

    /// The index of the first entry that arrived after the upgrade from release 0.5.
    ///
    /// From that entry on, when an event's creator moves it, this office's booking follows automatically. After an earlier move,
    /// the booking still waits for a user's decision.
    pub(crate) fn follows_creators_from(&self) -> u32 {
        self.pages.read_as(Table::Meta, FOLLOWS_CREATORS).unwrap_or_default()
    }

    /// Sets `follows_creators_from`, unless it is already stored. Call at each start, with the length of the log.
    pub fn begin_following_creators(&mut self, entries: u32) {
        if self.pages.read(Table::Meta, FOLLOWS_CREATORS).is_none() {
            self.pages.put_as(Table::Meta, FOLLOWS_CREATORS, &entries);
        }
    }

    pub(super) fn require_effective_check(&mut self) {
        self.pages.remove(Table::Meta, EFFECTIVE_CHECKED);
    }

    /// Returns true once for each store: its policies must then get their effective versions.
    pub(crate) fn begin_effective_versions(&mut self) -> bool {
        let is_first = !std::mem::replace(&mut self.has_effective_rows, true);
        if is_first {
            self.pages.put_as(Table::Meta, HAS_EFFECTIVE_ROWS.as_bytes(), &true);
        }
        is_first
    }

    /// An event and the responses of its resources, as of the last step.
    pub(crate) fn with_rsvps(&self, uid: &str) -> Option<(WorkingCopy, Vec<Rsvp>)> {
        let mut row = self.row(uid)?;
        let rsvps = std::mem::take(&mut row.rsvps);
        Some((row.into_working_copy(uid), rsvps))
    }

    /// Visits the UIDs of events and calendars in order, until `visit` returns false.
    pub fn each_uid(&self, from: &str, mut visit: impl FnMut(String) -> bool) {
        self.pages.each(Table::Views, from.as_bytes(), |uid, _| visit(key_text(uid)));
    }

    /// Possible duplicates of an event. It examines up to `limit` events whose spans have the same start and length class, and
    /// returns the UIDs of those whose JSON contains the event's title.
    pub fn resembling(&self, event: &Event, limit: usize) -> Vec<String> {
        let StoredSpan { length, first } = rows::span(event);
        let prefix = rows::time_key(length, first, "");
        let mut uids = Vec::new();
        self.pages.each(Table::Times, &prefix, |key, _| {
            let Some(uid) = key.strip_prefix(&prefix[..]) else { return false };
            uids.push(key_text(uid));
            uids.len() < limit
        });

        let title = serde_json::Value::from(event.title()).to_string();
        uids.retain(|uid| {
            let row = self.pages.read(Table::Views, uid.as_bytes()).unwrap_or_default();
            Stored::text_in(&row).is_some_and(|text| text.contains(&title))
        });
        uids
    }

    /// Examines up to `limit` events that may take place at an event's start, and returns the UIDs of those in which a
    /// participant has a response.
    pub fn answered_near(&self, event: &Event, limit: usize) -> Vec<String> {
        let start = rows::span(event).first;
        let moment = |second| Timestamp::from_second(second).unwrap_or_default();
        // A span can begin a day before its event.
        let range = moment(start)..moment(start + 2 * 86_400);
        self.near(range, limit, |text| text.contains("participationStatus"))
    }

    /// Examines up to `limit` events that may take place in a range, and returns the UIDs of those whose working copy's JSON
    /// passes `test`. A UID can repeat, because each version of an event can have its own span.
    pub(crate) fn near(
        &self,
        range: std::ops::Range<Timestamp>,
        limit: usize,
        test: impl Fn(&str) -> bool,
    ) -> Vec<String> {
        let mut uids = Vec::new();
        for length in 0..=Span::ENDLESS {
            let (first, last) = Span::reaching(length, &range);
            let end = rows::time_key(length, last.saturating_add(1), "");
            self.pages.each(Table::Times, &rows::time_key(length, first, ""), |key, _| {
                if *key >= end[..] || uids.len() >= limit {
                    return false;
                }
                uids.extend(rows::time_of(key).map(|(_, uid)| uid));
                true
            });
        }

        uids.retain(|uid| {
            let row = self.pages.read(Table::Views, uid.as_bytes()).unwrap_or_default();
            Stored::text_in(&row).is_some_and(&test)
        });
        uids
    }

    /// Up to `limit` UIDs of events with the same local start, of any length.
    pub fn starting_with(&self, event: &Event, limit: usize) -> Vec<String> {
        let StoredSpan { length, first } = rows::span(event);
        let mut uids = Vec::new();
        // The next length class to scan. An undated event has no start, so nothing is scanned for it.
        let mut next = (length <= Span::ENDLESS).then_some(0);
        while let Some(length) = next.take().filter(|length| *length <= Span::ENDLESS) {
            let prefix = rows::time_key(length, first, "");
            self.pages.each(Table::Times, &prefix, |key, _| {
                let Some(uid) = key.strip_prefix(&prefix[..]) else {
                    // The scan has passed the prefix. Continuing at this key's class skips the classes that no event has.
                    next = key.first().map(|found| (*found).max(length + 1));
                    return false;
                };
                uids.push(key_text(uid));
                uids.len() < limit
            });
        }
        uids
    }

    /// The UIDs that have this policy ID in any letter case, including those that this step added.
    pub fn policy_spellings(&self, id: &str) -> BTreeSet<String> {
        spellings::of(&self.pages, id)
    }

    /// Adds the policies that an earlier release stored to [`Self::policy_spellings`]. Call at each start.
    pub fn complete_spellings(&mut self) {
        if self.pages.read(Table::Meta, spellings::COMPLETE).is_some() {
            return;
        }
        for uid in self.policy_uids() {
            spellings::add(&mut self.pages, &uid);
        }
        self.pages.put(Table::Meta, spellings::COMPLETE, Vec::new());
    }

    /// A page of the UIDs of events.
    pub fn events_after(&self, after: &str, limit: usize) -> BTreeSet<String> {
        let mut uids = BTreeSet::new();
        self.each_uid(after, |uid| {
            if uid != after && is_event(&uid) {
                uids.insert(uid);
            }
            uids.len() < limit
        });
        uids
    }

    /// The properties of each calendar that was created or has events, by ID, as of the last step.
    pub(crate) fn calendars(&self) -> &BTreeMap<String, Object> {
        let read = |id: String| {
            let copy = self.working_copy(&format!("{CALENDAR_UIDS}{id}"));
            let about = copy.map(|copy| copy.event.into_object()).unwrap_or_default();
            let is_deleted = about.get(REMOVED).is_some_and(|removed| removed == true);
            (!is_deleted || !self.events_in(&id, 1).is_empty()).then_some((id, about))
        };
        self.calendars.get_or_init(|| self.calendar_ids().into_iter().filter_map(read).collect())
    }

    /// The calendars into which this step's local writes put an event. An ID can repeat.
    pub(crate) fn destinations(&self) -> impl Iterator<Item = &str> {
        self.moved().map(|(_, address)| address.place.calendar.as_str())
    }

    /// The IDs of the calendars that have properties or events, as of the last step.
    fn calendar_ids(&self) -> BTreeSet<String> {
        let mut ids = BTreeSet::new();
        self.each_uid(CALENDAR_UIDS, |uid| {
            ids.extend(uid.strip_prefix(CALENDAR_UIDS).map(str::to_owned));
            is_calendar(&uid)
        });

        // Read each calendar's first row, and skip the rest.
        let mut next = Some(Vec::new());
        while let Some(from) = next.take() {
            self.pages.each(Table::Places, &from, |key, _| {
                let id = key.split(|byte| *byte == 0).next().unwrap_or_default();
                ids.insert(String::from_utf8_lossy(id).into_owned());
                // All of this calendar's keys have a zero byte after the ID, so this key sorts after them.
                next = Some([id, &[1]].concat());
                false
            });
        }
        ids
    }

    /// The UIDs of the first events in a calendar, as of the last step.
    pub fn events_in(&self, calendar: &str, limit: usize) -> Vec<String> {
        let prefix = place_key(calendar, "");
        let mut uids = Vec::new();
        // The scan starts after the calendar's rows under `uid_key`.
        self.pages.each(Table::Places, &place_key(calendar, "\u{1}"), |key, row| {
            if !key.starts_with(&prefix) {
                return false;
            }
            uids.extend(postcard::from_bytes::<Placed>(row).ok().map(|placed| placed.uid));
            uids.len() < limit
        });
        uids
    }

    /// The UID of the event at a place, including this step's local writes.
    pub fn uid_at(&self, place: &Place) -> Option<String> {
        let moved_here = self.moved().find(|(_, address)| address.place == *place);
        moved_here.map(|(uid, _)| uid.clone()).or_else(|| self.indexed_at(place))
    }

    /// The place of the event with this iCalendar UID, including this step's local writes.
    pub fn place_of(&self, calendar: &str, client_uid: &str) -> Option<Place> {
        let matches = |address: &&Address| {
            address.place.calendar == calendar && address.client_uid == client_uid
        };
        if let Some(address) = self.moved().map(|(_, address)| address).find(matches) {
            return Some(address.place.clone());
        }

        let name = self.pages.read(Table::Places, &uid_key(calendar, client_uid))?;
        let name = String::from_utf8_lossy(&name).into_owned();
        let place = Place { calendar: calendar.to_owned(), name };
        self.indexed_at(&place).map(|_| place)
    }

    /// Records a local write that creates, moves or removes an event, until the end of the step. `had_address` is false for a
    /// creation, and `address` is `None` for a removal.
    pub fn note_move(&mut self, uid: &str, had_address: bool, address: Option<Address>) {
        if had_address {
            self.vacated.insert(uid.to_owned());
        } else {
            spellings::add(&mut self.pages, uid);
        }
        self.moves.insert(uid.to_owned(), address);
    }

    /// Frees the old addresses of the moved events, which others may take in the same step. `to_store` has the UIDs that this
    /// step is about to store, and `number_of` gives each one's change number.
    ///
    /// An event that is not stored again in this step, because its merge was postponed, keeps its address.
    pub(crate) fn vacate_moved<'a>(
        &mut self,
        to_store: impl Iterator<Item = &'a str>,
        number_of: impl Fn(&str) -> u64,
    ) {
        let vacated = std::mem::take(&mut self.vacated);
        for uid in to_store.filter(|uid| vacated.contains(*uid)) {
            rows::vacate(&mut self.pages, uid, number_of(uid));
        }
        self.moves.clear();
        self.calendars.take();
    }

    /// Stores an event as part of the change `number`, or removes it if `versions` is `None`. `rsvps` has its resources'
    /// responses.
    pub(crate) fn store(
        &mut self,
        uid: &str,
        number: u64,
        versions: Option<(WorkingCopy, Effective)>,
        rsvps: Vec<Rsvp>,
    ) {
        self.calendars.take();
        let exists = versions.is_some();
        let is_draft = versions.as_ref().is_some_and(|(_, effective)| effective.is_draft);
        let existed = rows::store(&mut self.pages, uid, number, versions, rsvps);
        if policy::candidate_id(uid).is_some() {
            let tag = Tag::of(uid);
            if exists {
                dated::clear_gone(&mut self.pages, tag);
                spellings::add(&mut self.pages, uid);
            } else {
                dated::mark_gone(&mut self.pages, tag, existed);
                spellings::remove(&mut self.pages, uid);
            }
            dated::set_draft(&mut self.pages, tag, is_draft);
        }

        if !is_event(uid) || exists == existed {
            return;
        }
        self.count = if exists { self.count + 1 } else { self.count - 1 };
        self.pages.put_as(Table::Meta, EVENT_COUNT.as_bytes(), &self.count);
    }

    /// Adds the index rows that release 0.1 did not write for an event.
    pub(crate) fn complete_index(&mut self, uid: &str) {
        rows::index_first_occurrences(&mut self.pages, uid);
    }

    /// Gives an unchanged event a later change number, so that calendar apps list it again at their next sync.
    pub fn relist(&mut self, uid: &str, number: u64) {
        rows::relist(&mut self.pages, uid, number);
    }

    /// Advances the sync token of an event's calendar, for a change to one user's data.
    pub fn advance_sync_token(&mut self, uid: &str, number: u64) {
        if let Some((calendar, _)) = self.row(uid).and_then(|row| row.place) {
            rows::note_last(&mut self.pages, &calendar, number);
        }
    }

    /// Records that an event left a place, so that the next sync tells calendar apps to delete it there.
    pub fn note_departure(&mut self, uid: &str, place: &Place, number: u64) {
        rows::note_departure(&mut self.pages, uid, &place.calendar, &place.name, number);
        rows::note_last(&mut self.pages, &place.calendar, number);
    }

    /// Has the event [relisted](Self::relist) at the end of the step, when its change number is known.
    pub fn relist_after_step(&mut self, uid: &str) {
        self.to_relist.insert(uid.to_owned());
    }

    pub(crate) fn take_to_relist(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.to_relist)
    }

    /// The number of events that come from a peer's preview.
    pub fn unverified(&self) -> u64 {
        self.unverified
    }

    pub(crate) fn is_unverified(&self, uid: &str) -> bool {
        self.unverified > 0 && self.pages.read(Table::Unverified, uid.as_bytes()).is_some()
    }

    pub(crate) fn unverified_uids(&self) -> Vec<String> {
        self.pages.collect(Table::Unverified, &[], |uid, _| Some(key_text(uid)))
    }

    /// Call only for an event that is not marked yet, because each call increases the count.
    pub(crate) fn mark_unverified(&mut self, uid: &str) {
        self.pages.put(Table::Unverified, uid.as_bytes(), Vec::new());
        self.unverified += 1;
    }

    pub(crate) fn mark_verified(&mut self, uid: &str) {
        if self.is_unverified(uid) {
            self.pages.remove(Table::Unverified, uid.as_bytes());
            self.unverified -= 1;
        }
    }

    /// The UID and the new address of each event that this step's local writes created or moved.
    fn moved(&self) -> impl Iterator<Item = (&String, &Address)> {
        self.moves.iter().filter_map(|(uid, address)| Some((uid, address.as_ref()?)))
    }

    /// The event that the index has at a place, unless it has moved since.
    fn indexed_at(&self, Place { calendar, name }: &Place) -> Option<String> {
        let placed: Placed = self.pages.read_as(Table::Places, &place_key(calendar, name))?;
        Some(placed.uid).filter(|uid| !self.moves.contains_key(uid))
    }
}

/// Whether a row counts as an event, unlike a calendar's properties or a sign-off request.
pub fn is_event(uid: &str) -> bool {
    !is_calendar(uid) && !parts::is_sign_off(uid)
}
