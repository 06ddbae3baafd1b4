//! What people and programs read of events, on any thread and beside the core: all of it is on the disk. An answer is of
//! one state of the disk, if that is what the reader was given.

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

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub use collections::{Item, ItemHead, News};
pub use documents::DocumentReference;
use fasti_base::disk::{Disk, DiskError, Table, Viewer, decoded, key_text, read};
use fasti_base::error::{CommandError, Object, invalid};
use fasti_calendar::{Agenda, AgendaItem, Kind, Series, Span, Zone};
use fasti_events::privacy::Privacy;
use fasti_events::schedule::Schedule;
use jiff::Timestamp;
use jiff::civil::DateTime;
pub use preview::present;
pub use records::{PersonMatches, RECORDS_MAX, RecordsIndex, Subject};
pub use search::{SearchIndex, SearchQuery};
use serde_json::json;
pub use users::{Commitments, Snapshot};

use self::collisions::Candidates;
use self::times::times_of;
use crate::model::command::{AgendaQuery, EventsQuery};
use crate::model::lists::Page;
use crate::model::{
    AgendaView, Appended, Attendance, CollisionQuery, EventText, EventView, ImportSample,
    ImportSource, ImportSourcePage, OccurrenceView, Version,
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
/// Most events on one page.
const PAGE_MAX: usize = 1000;
/// Most occurrences in an answer.
const OCCURRENCES_MAX: usize = 10_000;
/// Most bytes of events in an answer: some thousand. What comes after is left out, and said to be.
const ANSWER_BYTES_MAX: usize = 8 << 20;
/// Events of more bytes are long: few people write so much.
const LONG_BYTES: usize = 16 << 10;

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

    /// An event as it stands.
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
        let (from, to): (Option<DateTime>, Option<DateTime>) =
            (parse(&query.from), parse(&query.to));
        let limit = query.limit.clamp(1, PAGE_MAX);
        let after = query.after.as_deref().unwrap_or_default();
        let (mut page, mut more, mut bytes) = (Vec::new(), false, 0);
        let mut visit = |view: EventView<EventText>| {
            if from.is_some() || to.is_some() {
                let span = Schedule::of(&times_of(&view.event)).local_span();
                let Some((start, end)) = span else { return true };
                let over = from.is_some_and(|from| end <= from && start < from);
                if over || to.is_some_and(|to| start >= to) {
                    return true;
                }
            }
            bytes += view.event.0.len();
            more = page.len() == limit || !page.is_empty() && bytes > ANSWER_BYTES_MAX;
            if !more {
                page.push(view);
            }
            !more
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
        Ok(Page { next: page.last().filter(|_| more).map(|last| last.uid.clone()), items: page })
    }

    /// The uids of events that may take place in a range. Those that have no time are not among them.
    pub fn near(&self, range: &std::ops::Range<Timestamp>) -> Result<Vec<String>, DiskError> {
        Ok(self.near_with_first(range)?.into_iter().map(|it| it.1).collect())
    }

    /// Those of them that have each of these addresses somewhere in their text, which is quicker to see than who takes part.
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
            for (_, uids) in addresses.iter().zip(&mut found).filter(|it| text.contains(it.0)) {
                uids.push(uid.clone());
            }
        }
        Ok(found)
    }

    /// The uids near a range, each with the first second in which anything of it can take place.
    fn near_with_first(
        &self,
        range: &std::ops::Range<Timestamp>,
    ) -> Result<Vec<(i64, String)>, DiskError> {
        let (mut found, mut effective) = (Vec::new(), BTreeMap::new());
        for length in 0..=Span::ENDLESS {
            let (first, last) = Span::reaching(length, range);
            let end = time_key(length, last.saturating_add(1), "");
            self.disk.range(Table::Times, &time_key(length, first, ""), &mut |key, value| {
                let is_inside = *key < end[..];
                match time_of(key).filter(|_| is_inside) {
                    Some((first, uid)) if value == EFFECTIVE_SPAN => {
                        effective.insert(uid, first);
                    }
                    other => found.extend(other),
                }
                is_inside
            })?;
        }
        // An event whose versions differ in time is listed once.
        for (first, uid) in &mut found {
            *first = effective.remove(uid).map_or(*first, |other| other.min(*first));
        }
        found.extend(effective.into_iter().map(|(uid, first)| (first, uid)));
        Ok(found)
    }

    /// The uids of events that have no time: tasks.
    pub fn undated(&self) -> Result<Vec<String>, DiskError> {
        let mut found = Vec::new();
        self.disk.range(Table::Times, &[UNDATED], &mut |key, _| {
            found.push(key_text(&key[9..]));
            true
        })?;
        Ok(found)
    }

    /// The events and occurrences in a range of time.
    ///
    /// # Errors
    /// If the range or the zone is invalid, or the disk cannot be read.
    pub fn agenda(
        &self,
        query: &AgendaQuery,
        version: Version,
    ) -> Result<AgendaView, CommandError> {
        self.collect_agenda(query, version, None)
    }

    /// Like [`Self::agenda`], with the queries that find the collisions of its occurrences after `now`.
    ///
    /// # Errors
    /// As for [`Self::agenda`].
    pub fn agenda_with_collisions(
        &self,
        query: &AgendaQuery,
        version: Version,
        now: Timestamp,
    ) -> Result<(AgendaView, Vec<CollisionQuery>), CommandError> {
        let mut candidates = Candidates::after(now);
        let agenda = self.collect_agenda(query, version, Some(&mut candidates))?;
        Ok((agenda, candidates.into_queries()))
    }

    fn collect_agenda(
        &self,
        query: &AgendaQuery,
        version: Version,
        mut candidates: Option<&mut Candidates>,
    ) -> Result<AgendaView, CommandError> {
        let zone = Zone::iana(&query.zone).ok_or_else(|| {
            let problem =
                format!("{:?} is not an IANA time zone such as America/Denver", query.zone);
            invalid("zone", problem)
        })?;
        let moment = |name: &str, text: &str| {
            let local: Option<DateTime> = text.parse().ok();
            local.and_then(|local| zone.to_timestamp(local)).ok_or_else(|| {
                invalid(name, "expected a local date-time such as 2024-04-01T00:00:00")
            })
        };
        let range = moment("from", &query.from)?..moment("to", &query.to)?;
        let max = query.limit.clamp(1, OCCURRENCES_MAX);
        let mut agenda = Agenda::new(range.clone(), zone.clone(), max);
        let (mut known, mut at_hand) = (BTreeMap::new(), 0);
        for (first, uid) in self.near_with_first(&range)? {
            if first > agenda.end().as_second() {
                continue;
            }
            let Some(stored) = self.stored(&uid)?.filter(|row| row.is_listed(version)) else {
                continue;
            };
            let has_refusal =
                stored.rsvps.iter().any(|rsvp| rsvp.attendance == Attendance::Declined);
            let Some(view) = self.view(&uid, stored, version)? else { continue };
            let Ok(series) = Series::new(Arc::new(times_of(&view.event))) else { continue };
            // A journal is about a day, and takes none of it.
            if Kind::of(series.event()) == Kind::Journal || !agenda.add(&uid, &series) {
                continue;
            }
            if let Some(candidates) = &mut candidates {
                candidates.add_event(&view, series.event(), has_refusal);
            }
            let (is_recurring, is_of_days) = (series.is_recurring(), is_of_days(series.event()));
            // Most ranges have few events: they needn't be read again.
            at_hand += view.event.0.len();
            let view = (at_hand <= ANSWER_BYTES_MAX).then_some(view);
            known.insert(uid, Known { is_recurring, is_of_days, view });
        }
        let page = agenda.finish();
        // Only now it is known which events are told. Long ones get half of the room, so that they leave some to all others.
        let (mut events, mut left_out) = (BTreeMap::new(), BTreeSet::new());
        let (mut bytes, mut of_long, mut end) = (0, 0, page.items.len());
        for (at, item) in page.items.iter().enumerate() {
            let uid = &*item.uid;
            if events.contains_key(uid) || left_out.contains(uid) {
                continue;
            }
            let Some(Known { is_recurring, is_of_days, view }) = known.remove(uid) else {
                continue;
            };
            let Some(view) =
                view.map_or_else(|| self.text_view(uid, version), |it| Ok(Some(it)))?
            else {
                continue;
            };
            let size = view.event.0.len();
            if size > LONG_BYTES && of_long + size > ANSWER_BYTES_MAX / 2 {
                left_out.insert(uid);
                continue;
            }
            if bytes + size > ANSWER_BYTES_MAX {
                end = at;
                break;
            }
            bytes += size;
            of_long += if size > LONG_BYTES { size } else { 0 };
            events.insert(uid, Near { view, is_recurring, is_of_days });
        }
        let items = &page.items[..end];
        let mut more = page.is_partial || end < page.items.len() || !left_out.is_empty();
        let mut changed = changed_by_overrides(items, &events);
        let mut occurrences = Vec::with_capacity(items.len());
        for (at, item) in items.iter().enumerate() {
            let Some(event) = events.get(&*item.uid) else { continue };
            let override_ = changed.remove(&at);
            if item.occurrence.is_override && override_.is_none() {
                more = true;
                continue;
            }
            let shown = event.occurrence(item, override_, &zone);
            if let Some(candidates) = &mut candidates {
                candidates.add_occurrence(&item.occurrence, &shown);
            }
            occurrences.push(shown);
        }
        Ok(AgendaView {
            events: events.into_values().map(|near| near.view).collect(),
            occurrences,
            more,
        })
    }

    // ---- Changes ----

    /// A page of the changes after a number.
    pub fn changes(&self, after: u64, limit: usize) -> Result<Page<Appended, u64>, DiskError> {
        let (mut changes, limit) = (Vec::new(), limit.max(1));
        self.each_change(after, |number, row, uids| {
            let Some(row) = row else { return true };
            let (author, link) = (row.entry.log.author, row.entry.link);
            let (time, person) =
                (link.time, link.body.map_or_else(|_| "".into(), |it| it.person).into());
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

    /// The events whose last change this was, as they are: whoever follows changes is told each event once, however often it
    /// was edited meanwhile.
    pub fn last_changed_by(&self, change: &Appended) -> Result<Vec<EventView>, DiskError> {
        let mut events = Vec::new();
        for uid in change.uids.iter().filter(|uid| is_event(uid)) {
            let stored = self.stored(uid)?.filter(|it| it.number == change.number);
            let Some(stored) = stored else { continue };
            events.extend(self.view(uid, stored, Version::Working)?.map(EventView::read));
        }
        Ok(events)
    }
}

/// An event that takes place in a range, before it is known whether it is told.
struct Known {
    is_recurring: bool,
    is_of_days: bool,
    view: Option<EventView<EventText>>,
}

/// Of an event that takes place in a range, what is told of it and its occurrences.
struct Near {
    view: EventView<EventText>,
    is_recurring: bool,
    is_of_days: bool,
}

/// A day is the same day everywhere.
fn is_of_days(event: &Object) -> bool {
    Schedule::of(event).is_all_day()
}

impl Near {
    fn occurrence(
        &self,
        item: &AgendaItem,
        changed: Option<(EventText, bool)>,
        zone: &Zone,
    ) -> OccurrenceView {
        let of = &item.occurrence;
        let local = |at: DateTime| at.strftime("%Y-%m-%dT%H:%M:%S").to_string();
        let (event, is_of_days) = match changed {
            Some((event, is_of_days)) => (Some(event), is_of_days),
            None => (None, self.is_of_days),
        };
        let (start, end) = match is_of_days {
            true => (of.start, of.end),
            false => (zone.to_local(of.starts_at), zone.to_local(of.ends_at)),
        };
        OccurrenceView {
            uid: item.uid.to_string(),
            recurrence_id: self.is_recurring.then(|| local(of.recurrence_id)),
            start: local(start),
            end: local(end),
            starts_at: of.starts_at.to_string(),
            ends_at: of.ends_at.to_string(),
            event,
        }
    }
}

/// What overrides make of occurrences, by their places among the items, and whether those are a matter of days. Each event
/// has a fair share of the room that there is for them.
fn changed_by_overrides(
    items: &[AgendaItem],
    events: &BTreeMap<&str, Near>,
) -> BTreeMap<usize, (EventText, bool)> {
    let mut places: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (at, item) in items.iter().enumerate().filter(|it| it.1.occurrence.is_override) {
        places.entry(&item.uid).or_default().push(at);
    }
    let (mut changed, mut room, mut left) = (BTreeMap::new(), ANSWER_BYTES_MAX, places.len());
    for (uid, places) in places {
        let mut share = room / left;
        left -= 1;
        let series =
            events.get(uid).and_then(|it| Series::new(Arc::new(it.view.event.object())).ok());
        let Some(series) = series else { continue };
        for at in places {
            let event = series.instance(items[at].occurrence.recurrence_id);
            let text = json!(event).to_string();
            if text.len() > share {
                break;
            }
            (share, room) = (share - text.len(), room - text.len());
            changed.insert(at, (EventText(text), is_of_days(&event)));
        }
    }
    changed
}
