//! Reads events from the disk, on any thread and without the core. With a snapshot, each response shows one consistent state.
//!
//! After each step, the core stores every changed event's working copy. A policy can also have an effective version. A
//! [`Version`] chooses between them.
//!
//! A [`Reader`]'s viewer and the outlet of the result both decide which details of an event are shown. Every event passes through
//! `Reader::presented`, which applies them.
//!
//! This file reads single events and lists them by UID. Each submodule adds the methods for one other kind of read.

mod agenda;
mod changes;
mod collections;
mod collisions;
mod documents;
mod export;
mod facts;
mod labels;
mod ownership;
mod policies;
mod preview;
mod ranges;
mod records;
mod search;
mod times;
mod users;

use fasti_base::disk::{Disk, DiskError, Table, Viewer, decoded, key_text, read};
use fasti_events::privacy::Privacy;
use fasti_events::schedule::Schedule;
use fasti_model::command::EventsQuery;
use fasti_model::lists::Page;
use fasti_model::{EventText, EventView, ImportSample, ImportSource, ImportSourcePage, Version};
use fasti_state::calendars::imports;
use fasti_state::calendars::people::read_account;
use fasti_state::calendars::private::Overlay;
use fasti_state::calendars::projection::is_event;
use fasti_state::calendars::rows::{EffectiveRow, Stored, effective_key};
use fasti_state::present::{self as presentation, Outlet, Presented};
use jiff::civil::DateTime;

use self::times::times_of;
pub use collections::{Item, ItemHead, News};
pub use documents::DocumentReference;
pub use ownership::Commitments;
pub use preview::present;
pub use records::{PersonMatches, RECORDS_MAX, RecordsIndex, Subject};
pub use search::{SearchIndex, SearchQuery, next_occurrence, plain};
pub use users::Snapshot;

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
    /// `None` for the whole office.
    viewer: Option<&'a Viewer>,
    /// See [`Self::with_only_mine`].
    only_mine: bool,
    /// See [`Self::with_calendar`].
    only_calendar: Option<&'a str>,
    /// See [`Self::with_export`].
    is_export: bool,
    /// See [`Self::with_separate_labels`].
    separates_labels: bool,
    /// See [`Self::with_users_private`].
    shows_users_private: bool,
}

impl Reader<'_> {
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
    pub fn events(&self, query: &EventsQuery) -> Result<Page<EventView<EventText>>, DiskError> {
        let version = query.version;
        let parse = |text: &Option<String>| text.as_ref().and_then(|text| text.parse().ok());
        let from: Option<DateTime> = parse(&query.from);
        let to: Option<DateTime> = parse(&query.to);
        let limit = query.limit.clamp(1, PAGE_MAX);
        let after = query.after.as_deref().unwrap_or_default();

        let mut page = PageBuilder::new(limit);
        let mut visit = |view: EventView<EventText>| {
            if is_in_range(&view.event, from, to) {
                page.add(view);
            }
            !page.has_more
        };

        // The index with fewer events selects the candidates.
        let in_range = ranges::candidates(self.disk, from, to, after)?;
        let most = in_range.as_ref().map_or(ranges::CANDIDATES_MAX, |uids| uids.len());
        match self.selected_uids(version, most)?.or(in_range) {
            Some(uids) => {
                for uid in uids.into_iter().filter(|uid| uid.as_str() > after && is_event(uid)) {
                    let Some(view) = self.text_view(&uid, version)? else { continue };
                    if !visit(view) {
                        break;
                    }
                }
            }
            None => self.each_view(after, version, visit)?,
        }
        Ok(page.finish())
    }

    /// The row with an event's working copy, whatever the viewer may see.
    fn stored(&self, uid: &str) -> Result<Option<Stored>, DiskError> {
        read(self.disk, Table::Views, uid.as_bytes())
    }

    /// How an event's effective version differs from its working copy. For most events, it does not.
    fn effective_row(&self, uid: &str) -> Result<EffectiveRow, DiskError> {
        Ok(read(self.disk, Table::Meta, &effective_key(uid))?.unwrap_or_default())
    }

    /// The version of a stored event that an outlet sees.
    fn presented(
        &self,
        uid: &str,
        stored: Stored,
        effective: EffectiveRow,
        outlet: Outlet,
    ) -> Result<Option<Presented>, DiskError> {
        let calendar = stored.place.as_ref().map(|(calendar, _)| &**calendar);
        let user = self.user_input(uid, calendar)?;
        let mut versions = stored.into_versions(uid, effective).with_user(user);

        // An overlay has the private details that only this office keeps. They must not leave it.
        if outlet.is_external() {
            let overlay: Option<Overlay> = read(self.disk, Table::Own, uid.as_bytes())?;
            let privacy = overlay.map_or(Privacy::Public, |overlay| overlay.privacy());
            versions = versions.with_local_privacy(privacy);
        }
        Ok(presentation::present(versions, outlet))
    }

    /// One version of a stored event, unparsed.
    fn view(
        &self,
        uid: &str,
        stored: Stored,
        version: Version,
    ) -> Result<Option<EventView<EventText>>, DiskError> {
        if !self.is_in_selected_calendar(uid, &stored, version)? {
            return Ok(None);
        }

        let outlet = match version {
            Version::Working if self.is_export => Outlet::WorkingCopyExport,
            Version::Working => Outlet::Office,
            Version::Effective if self.is_export => Outlet::Export,
            Version::Effective if self.separates_labels => {
                return self.view_with_separate_labels(uid, stored);
            }
            Version::Effective => Outlet::Agenda,
        };
        let presented = self.presented(uid, stored, self.effective_row(uid)?, outlet)?;
        Ok(presented.map(Presented::into_text_view))
    }

    /// Like [`Self::view`], by UID.
    fn text_view(
        &self,
        uid: &str,
        version: Version,
    ) -> Result<Option<EventView<EventText>>, DiskError> {
        let Some(stored) = self.stored(uid)? else { return Ok(None) };
        self.view(uid, stored, version)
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
            // A disk cannot be read again from inside a range, so the rows are collected first.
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
                let Some(view) = self.view(&uid, stored?, version)? else { continue };
                if !visit(view) {
                    return Ok(());
                }
            }
        }
    }
}

/// Collects events until a page has its limit, or [`ANSWER_BYTES_MAX`].
struct PageBuilder {
    items: Vec<EventView<EventText>>,
    limit: usize,
    bytes: usize,
    /// Whether an event did not fit. The caller then stops.
    has_more: bool,
}

impl PageBuilder {
    fn new(limit: usize) -> Self {
        Self { items: Vec::new(), limit, bytes: 0, has_more: false }
    }

    fn add(&mut self, view: EventView<EventText>) {
        self.bytes += view.event.0.len();
        // The first event always fits, so that every page makes progress.
        let is_too_large = !self.items.is_empty() && self.bytes > ANSWER_BYTES_MAX;
        self.has_more = self.items.len() == self.limit || is_too_large;
        if !self.has_more {
            self.items.push(view);
        }
    }

    fn finish(self) -> Page<EventView<EventText>> {
        let next =
            if self.has_more { self.items.last().map(|last| last.uid.clone()) } else { None };
        Page { items: self.items, next }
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
