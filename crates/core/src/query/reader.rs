//! Reads events from the disk, on any thread and without the core. With a snapshot, each response shows one consistent state.
//!
//! After each step, the core stores every changed event's *working copy*, which has all edits. A policy can also have an
//! *effective version*, the one that calendars show. A [`Version`] chooses between them. Every change has a *number*, which
//! rises on this node.

mod agenda;
mod collections;
mod collisions;
mod documents;
mod export;
mod policies;
mod preview;
mod ranges;
mod records;
mod search;
mod times;
mod users;

use std::collections::BTreeMap;

pub use collections::{Item, ItemHead, News};
pub use documents::DocumentReference;
use fasti_base::disk::{Disk, DiskError, Table, Viewer, decoded, key_text, read};
use fasti_calendar::Span;
use fasti_events::privacy::Privacy;
use fasti_events::schedule::Schedule;
use jiff::Timestamp;
use jiff::civil::DateTime;
pub use preview::present;
pub use records::{PersonMatches, RECORDS_MAX, RecordsIndex, Subject};
pub use search::{SearchIndex, SearchQuery, plain};
pub use users::{Commitments, Snapshot};

use self::times::times_of;
use crate::model::command::EventsQuery;
use crate::model::lists::Page;
use crate::model::{
    Appended, EventText, EventView, ImportSample, ImportSource, ImportSourcePage, Version,
};
use crate::state::calendars::imports;
use crate::state::calendars::people::read_account;
use crate::state::calendars::private::Overlay;
use crate::state::calendars::projection::is_event;
use crate::state::calendars::rows::{
    EFFECTIVE_SPAN, EffectiveRow, Stored, UNDATED, effective_key, time_key, time_of,
};
use crate::state::present::{self as presentation, Audience, Presented};

/// The number of rows that a scan reads at a time.
const ROWS_AT_ONCE: usize = 32;
/// The maximum number of events on a page.
const PAGE_MAX: usize = 1000;
/// The size limit for the events in a response, which is enough for a few thousand. The response says if it omits any.
const ANSWER_BYTES_MAX: usize = 8 << 20;

/// Reads events as one viewer sees them. See [`Snapshot::new`].
#[derive(Clone, Copy)]
pub struct Reader<'a> {
    disk: &'a dyn Disk,
    viewer: Option<&'a Viewer>,
    only_mine: bool,
    is_export: bool,
}

impl Reader<'_> {
    fn stored(&self, uid: &str) -> Result<Option<Stored>, DiskError> {
        read(self.disk, Table::Views, uid.as_bytes())
    }

    fn effective_row(&self, uid: &str) -> Result<EffectiveRow, DiskError> {
        Ok(read(self.disk, Table::Meta, &effective_key(uid))?.unwrap_or_default())
    }

    /// The version of a stored event that an audience sees.
    fn presented(
        &self,
        uid: &str,
        stored: Stored,
        effective: EffectiveRow,
        audience: Audience,
    ) -> Result<Option<Presented>, DiskError> {
        let user = self.user_input(uid, stored.place.as_ref().map(|(calendar, _)| &**calendar))?;
        let mut versions = stored.into_versions(uid, effective).with_user(user);
        if audience.is_external() {
            let overlay: Option<Overlay> = read(self.disk, Table::Own, uid.as_bytes())?;
            versions = versions
                .with_local_privacy(overlay.map_or(Privacy::Public, |overlay| overlay.privacy()));
        }
        Ok(presentation::present(versions, audience))
    }

    /// One version of a stored event, unparsed.
    fn view(
        &self,
        uid: &str,
        stored: Stored,
        version: Version,
    ) -> Result<Option<EventView<EventText>>, DiskError> {
        let audience = match version {
            Version::Working if self.is_export => Audience::Export,
            Version::Working => Audience::Office,
            Version::Effective => Audience::Agenda,
        };
        let presented = self.presented(uid, stored, self.effective_row(uid)?, audience)?;
        Ok(presented.map(Presented::into_text_view))
    }

    fn text_view(
        &self,
        uid: &str,
        version: Version,
    ) -> Result<Option<EventView<EventText>>, DiskError> {
        self.stored(uid)?.map_or(Ok(None), |stored| self.view(uid, stored, version))
    }

    /// Visits one version of each event after a UID, in order, until `visit` returns false.
    fn each_view(
        &self,
        after: &str,
        version: Version,
        mut visit: impl FnMut(EventView<EventText>) -> bool,
    ) -> Result<(), DiskError> {
        let mut after = after.to_owned();
        loop {
            // A disk cannot be read again from inside a range.
            let mut rows = Vec::with_capacity(ROWS_AT_ONCE);
            self.disk.range(Table::Views, after.as_bytes(), &mut |key, row| {
                if key != after.as_bytes() {
                    rows.push((key_text(key), decoded(Table::Views, row)));
                }
                rows.len() < ROWS_AT_ONCE
            })?;
            let Some((last, _)) = rows.last() else { return Ok(()) };
            after.clone_from(last);
            for (uid, stored) in rows.into_iter().filter(|(uid, _)| is_event(uid)) {
                if self.view(&uid, stored?, version)?.is_some_and(|view| !visit(view)) {
                    return Ok(());
                }
            }
        }
    }

    /// An event's working copy.
    ///
    /// # Errors
    /// [`DiskError`]; likewise for all that follow.
    pub fn event(&self, uid: &str) -> Result<Option<EventView>, DiskError> {
        self.event_in(uid, Version::Working)
    }

    /// Like [`Self::event`], in a chosen version. A policy for other offices has no effective version here.
    pub fn event_in(&self, uid: &str, version: Version) -> Result<Option<EventView>, DiskError> {
        Ok(self.text_view(uid, version)?.map(EventView::read))
    }

    /// Whether this office keeps details of an event that other offices do not get.
    ///
    /// Internal: outside the compatibility promise.
    pub fn has_private_details(&self, uid: &str) -> Result<bool, DiskError> {
        Ok(read::<Overlay>(self.disk, Table::Own, uid.as_bytes())?.is_some())
    }

    /// Whether a policy's effective version is canceled, even if it applies only to other offices.
    pub fn is_canceled_in_effect(&self, uid: &str) -> Result<bool, DiskError> {
        let Some(stored) = self.stored(uid)? else { return Ok(false) };
        let event = self.effective_row(uid)?.object(&stored);
        Ok(event.get("status").is_some_and(|status| status == "cancelled"))
    }

    /// A page of an import source, from the row key `from` on. `user` is the importing user's name.
    pub fn import_source(
        &self,
        source: &ImportSource,
        user: &str,
        from: &str,
        limit: Option<usize>,
    ) -> Result<ImportSourcePage, DiskError> {
        let account = read_account(self.disk, user)?;
        let user = account.first_author();
        imports::page(self.disk, source, user, from, limit)
    }

    /// Samples of a source and of its owner's other sources.
    pub fn import_samples(
        &self,
        source: &ImportSource,
        user: &str,
    ) -> Result<Vec<ImportSample>, DiskError> {
        imports::samples(self.disk, source, read_account(self.disk, user)?.first_author())
    }

    /// A page of events, by UID.
    pub fn events(
        &self,
        query: &EventsQuery,
        version: Version,
    ) -> Result<Page<EventView<EventText>>, DiskError> {
        let parse = |text: &Option<String>| text.as_ref().and_then(|text| text.parse().ok());
        let from: Option<DateTime> = parse(&query.from);
        let to: Option<DateTime> = parse(&query.to);
        let limit = query.limit.clamp(1, PAGE_MAX);
        let after = query.after.as_deref().unwrap_or_default();

        let mut page = Vec::new();
        let mut has_more = false;
        let mut bytes = 0;
        let mut visit = |view: EventView<EventText>| {
            if !is_in_range(&view.event, from, to) {
                return true;
            }
            bytes += view.event.0.len();
            let is_too_large = !page.is_empty() && bytes > ANSWER_BYTES_MAX;
            has_more = page.len() == limit || is_too_large;
            if !has_more {
                page.push(view);
            }
            !has_more
        };

        if let Some(candidates) = ranges::candidates(self.disk, from, to, after)? {
            for uid in candidates.into_iter().filter(|uid| is_event(uid)) {
                if self.text_view(&uid, version)?.is_some_and(|view| !visit(view)) {
                    break;
                }
            }
        } else {
            self.each_view(after, version, visit)?;
        }

        let next = if has_more { page.last().map(|last| last.uid.clone()) } else { None };
        Ok(Page { items: page, next })
    }

    /// The UIDs of the events that may take place in a range. Undated events are omitted.
    pub fn near(&self, range: &std::ops::Range<Timestamp>) -> Result<Vec<String>, DiskError> {
        Ok(self.near_with_first(range)?.into_iter().map(|(_, uid)| uid).collect())
    }

    /// For each address, the results of [`Self::near`] whose text contains it. That is faster than parsing their participants.
    pub fn near_naming(
        &self,
        range: &std::ops::Range<Timestamp>,
        addresses: &[&str],
    ) -> Result<Vec<Vec<String>>, DiskError> {
        let mut found = vec![Vec::new(); addresses.len()];
        for uid in self.near(range)? {
            let view = self
                .text_view(&uid, Version::Effective)?
                .filter(|view| view.event.0.contains("participants"));
            let Some(text) = view.map(|view| view.event.0.to_lowercase()) else { continue };
            for (address, uids) in addresses.iter().zip(&mut found) {
                if text.contains(address) {
                    uids.push(uid.clone());
                }
            }
        }
        Ok(found)
    }

    /// Like [`Self::near`], with the earliest Unix time at which each event can take place.
    fn near_with_first(
        &self,
        range: &std::ops::Range<Timestamp>,
    ) -> Result<Vec<(i64, String)>, DiskError> {
        let mut found = Vec::new();
        let mut effective = BTreeMap::new();
        // The index is sorted by a class of length and then by start, so each class needs one scan.
        for length in 0..=Span::ENDLESS {
            let (first, last) = Span::reaching(length, range);
            let end = time_key(length, last.saturating_add(1), "");
            self.disk.range(Table::Times, &time_key(length, first, ""), &mut |key, value| {
                if *key >= end[..] {
                    return false;
                }
                match time_of(key) {
                    Some((first, uid)) if value == EFFECTIVE_SPAN => {
                        effective.insert(uid, first);
                    }
                    other => found.extend(other),
                }
                true
            })?;
        }

        // An event whose versions differ in time is listed once.
        for (first, uid) in &mut found {
            *first = effective.remove(uid).map_or(*first, |other| other.min(*first));
        }
        found.extend(effective.into_iter().map(|(uid, first)| (first, uid)));
        Ok(found)
    }

    /// The UIDs of the events without a time, which are tasks.
    pub fn undated(&self) -> Result<Vec<String>, DiskError> {
        let mut found = Vec::new();
        self.disk.range(Table::Times, &[UNDATED], &mut |key, _| {
            // The UID follows the class (1 byte) and the time (8).
            found.push(key_text(&key[9..]));
            true
        })?;
        Ok(found)
    }

    /// A page of the changes after a number.
    pub fn changes(&self, after: u64, limit: usize) -> Result<Page<Appended, u64>, DiskError> {
        let limit = limit.max(1);
        let mut changes = Vec::new();
        self.each_change(after, |number, row, uids| {
            let Some(row) = row else { return true };
            let author = row.entry.log.author;
            let time = row.entry.link.time;
            let person = row.entry.link.body.map_or_else(|_| "".into(), |body| body.person).into();
            changes.push(Appended { number, hash: row.hash, author, time, person, uids });
            changes.len() <= limit
        })?;
        changes.iter_mut().try_for_each(|change| self.hide_secrets(change))?;
        Ok(Page::cut(changes, limit, |last| last.number))
    }

    /// Removes other users' secret events from a change.
    pub fn hide_secrets(&self, change: &mut Appended) -> Result<(), DiskError> {
        for uid in std::mem::take(&mut change.uids) {
            if !self.hides(&uid)? {
                change.uids.push(uid);
            }
        }
        Ok(())
    }

    /// The current state of the events whose last change this was. A follower that catches up therefore gets each event once,
    /// however often it was edited.
    pub fn last_changed_by(&self, change: &Appended) -> Result<Vec<EventView>, DiskError> {
        let mut events = Vec::new();
        for uid in change.uids.iter().filter(|uid| is_event(uid)) {
            let stored = self.stored(uid)?.filter(|stored| stored.number == change.number);
            let Some(stored) = stored else { continue };
            events.extend(self.view(uid, stored, Version::Working)?.map(EventView::read));
        }
        Ok(events)
    }
}

/// Whether an event overlaps a range of local times. An event without a duration does so if it starts in the range.
fn is_in_range(event: &EventText, from: Option<DateTime>, to: Option<DateTime>) -> bool {
    if from.is_none() && to.is_none() {
        return true;
    }
    let Some((start, end)) = Schedule::of(&times_of(event)).local_span() else { return false };
    let is_earlier = from.is_some_and(|from| end <= from && start < from);
    let is_later = to.is_some_and(|to| start >= to);
    !is_earlier && !is_later
}
