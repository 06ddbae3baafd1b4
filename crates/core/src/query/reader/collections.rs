//! Calendars as calendar apps see them: their events by name, and their changes since a change number.
//!
//! Every change on this node has a rising *number*, from which apps' sync tokens are made. An event's *place* is its calendar
//! and its name there, and a *departure* records that it left one. A *stand-in* is the "Busy" version of a private event.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use fasti_base::disk::{DiskError, Table, decoded, key_text, read, scan};
use fasti_base::error::Object;
use fasti_base::person::Tag;
use fasti_calendar::Kind;
use fasti_events::personal::Personal;
use fasti_events::place::{CALENDAR_UIDS, DEFAULT_CALENDAR, Place, REMOVED};
use fasti_replication::log::Entries;
use fasti_replication::log::row::Row;
use fasti_replication::statement::Statement;
use serde_json::json;

use super::Reader;
use crate::model::Rsvp;
use crate::model::lists::Page;
use crate::state::calendars::rows::{
    CHANGES, ChangeRow, EffectiveRow, LAST_NUMBER, MAY_WRITE, NUMBERING, OFFICE_NAME, Placed,
    SKIPPED_NUMBERS, Stored, change_place, departure_key, last_in, place_key,
};
use crate::state::present::{Access, Audience, RoomNotes, UserInput, present};

/// An event in a calendar.
#[derive(Clone, Debug, PartialEq)]
pub struct Item {
    /// Its UID in Fasti.
    pub uid: String,
    /// Its calendar and name.
    pub place: Place,
    /// Its ETag, without quotes.
    pub etag: String,
    /// The event in JSCalendar, without its place, and with the UID that apps know it by.
    pub event: Object,
    /// The responses of the resources that it invites.
    pub rsvps: Vec<Rsvp>,
}

impl Item {
    /// The event's own part of an item's ETag. The rest changes with the responses of resources.
    pub fn etag_of_event(etag: &str) -> &str {
        etag.split_once('-').map_or(etag, |(of_event, _)| of_event)
    }
}

/// An [`Item`] in a list, without its content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ItemHead {
    /// Its UID in Fasti.
    pub uid: String,
    /// Its name in the calendar.
    pub name: String,
    /// Its ETag, without quotes.
    pub etag: String,
    /// Whether it is an event, a task or a journal entry.
    pub kind: Kind,
}

/// A change in a calendar.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum News {
    /// An event was added or changed.
    Changed(ItemHead),
    /// The calendar no longer has an event with this name.
    Departed(String),
}

fn head(name: &[u8], row: &[u8]) -> Result<ItemHead, DiskError> {
    let Placed { uid, etag, kind } = decoded(Table::Places, row)?;
    let kind = Kind::ALL.get(usize::from(kind)).copied().unwrap_or(Kind::Event);
    Ok(ItemHead { uid, name: key_text(name), etag, kind })
}

impl Reader<'_> {
    /// The number of the last change; 0 before the first.
    pub fn last_number(&self) -> Result<u64, DiskError> {
        self.fact(LAST_NUMBER)
    }

    /// The number of the last change in a calendar; 0 before the first.
    pub fn last_number_in(&self, calendar: &str) -> Result<u64, DiskError> {
        Ok(read(self.disk, Table::Meta, &last_in(calendar))?.unwrap_or_default())
    }

    /// Identifies the sequence of change numbers. When it changes, earlier numbers are invalid.
    pub fn numbering(&self) -> Result<u64, DiskError> {
        Ok(self.fact::<u64>(NUMBERING)? ^ self.selection())
    }

    /// Whether this office may write.
    pub fn may_write(&self) -> Result<bool, DiskError> {
        self.fact(MAY_WRITE)
    }

    /// The network's active feature level.
    pub fn level(&self) -> Result<fasti_base::level::Level, DiskError> {
        self.fact(crate::state::calendars::rows::LEVEL)
    }

    /// The size of the largest iCalendar object that the network's feature level allows, in bytes.
    pub fn upload_bytes_max(&self) -> Result<usize, DiskError> {
        let level = self.level()?;
        Ok(fasti_replication::log::entry::Capacity::at(level)
            .bytes
            .min(fasti_events::event::ICALENDAR_BYTES_MAX))
    }

    /// This office's name in its users' addresses.
    pub fn office_name(&self) -> Result<String, DiskError> {
        self.fact(OFFICE_NAME)
    }

    /// This office's current name. After a rename, its users' addresses keep [`Self::office_name`].
    pub fn display_name(&self) -> Result<String, DiskError> {
        self.fact(crate::state::calendars::rows::DISPLAY_NAME)
    }

    fn fact<T: Default + serde::de::DeserializeOwned>(&self, name: &str) -> Result<T, DiskError> {
        Ok(read(self.disk, Table::Meta, name.as_bytes())?.unwrap_or_default())
    }

    /// Each calendar's properties (a Group, RFC 8984, section 5.3), which may be empty. A calendar exists if it was created,
    /// has events, or is the default.
    pub fn calendars(&self) -> Result<BTreeMap<String, Object>, DiskError> {
        let mut calendars = BTreeMap::from([(DEFAULT_CALENDAR.to_owned(), Object::new())]);

        let mut from = Vec::new();
        // Read each calendar's first row, and skip the rest.
        loop {
            let mut found = None;
            self.disk.range(Table::Places, &from, &mut |key, _| {
                found = key.split(|byte| *byte == 0).next().map(key_text);
                false
            })?;
            let Some(id) = found else { break };
            from = [id.as_bytes(), &[1]].concat();
            calendars.entry(id).or_default();
        }

        scan(self.disk, Table::Views, CALENDAR_UIDS.as_bytes(), &[], |id, row| {
            let id = key_text(id);
            let stored = decoded(Table::Views, row)?;
            if let Some(about) = properties(&format!("{CALENDAR_UIDS}{id}"), stored) {
                calendars.insert(id, about);
            }
            Ok(true)
        })?;

        let mut visible = BTreeMap::new();
        for (id, about) in calendars {
            visible.extend(self.own_calendar(&id, about)?.map(|about| (id, about)));
        }
        Ok(visible)
    }

    /// One calendar's properties. `None` if there is no such calendar.
    pub fn calendar(&self, id: &str) -> Result<Option<Object>, DiskError> {
        let uid = format!("{CALENDAR_UIDS}{id}");
        if let Some(about) = self.stored(&uid)?.and_then(|stored| properties(&uid, stored)) {
            return self.own_calendar(id, about);
        }

        let mut exists = id == DEFAULT_CALENDAR;
        let first = place_key(id, "");
        self.disk.range(Table::Places, &first, &mut |key, _| {
            exists |= key.starts_with(&first);
            false
        })?;
        if exists { self.own_calendar(id, Object::new()) } else { Ok(None) }
    }

    /// A page of a calendar's events, by name.
    pub fn items(
        &self,
        calendar: &str,
        after: &str,
        limit: usize,
    ) -> Result<Page<ItemHead>, DiskError> {
        let limit = limit.max(1);
        let mut found = Vec::new();
        let mut next = Some(after.to_owned());
        // The viewer may not see every row, so a page can take several scans.
        while found.len() <= limit
            && let Some(after) = next
        {
            let rows = self.all_items(calendar, &after, limit.saturating_add(1))?;
            next = rows.get(limit).map(|head| head.name.clone());
            for head in rows {
                found.extend(self.own_head(calendar, head)?);
            }
        }
        Ok(Page::cut(found, limit, |last| last.name.clone()))
    }

    /// An entry of a list as the user sees it. Reads the event only if that differs from the office's view.
    fn own_head(&self, calendar: &str, head: ItemHead) -> Result<Option<ItemHead>, DiskError> {
        Ok(match self.user_input(&head.uid, Some(calendar))? {
            None => Some(head),
            Some(UserInput { access: Access::None, .. }) => None,
            Some(UserInput { access: Access::Full, personal, .. })
                if personal == Personal::default() =>
            {
                Some(head)
            }
            Some(_) => self.item_of(&head.uid)?.map(|item| ItemHead { etag: item.etag, ..head }),
        })
    }

    fn all_items(
        &self,
        calendar: &str,
        after: &str,
        limit: usize,
    ) -> Result<Vec<ItemHead>, DiskError> {
        let mut found = Vec::new();
        // Names have no control characters. Keys that begin with a zero byte are the index by UID.
        let from = if after.is_empty() { "\u{1}" } else { after };
        scan(self.disk, Table::Places, &place_key(calendar, ""), from.as_bytes(), |name, row| {
            if name != after.as_bytes() {
                found.push(head(name, row)?);
            }
            Ok(found.len() < limit)
        })?;
        Ok(found)
    }

    /// An event by its calendar and name.
    pub fn item(&self, calendar: &str, name: &str) -> Result<Option<Item>, DiskError> {
        match self.disk.get(Table::Places, &place_key(calendar, name))? {
            Some(row) => self.item_of(&head(name.as_bytes(), &row)?.uid),
            None => Ok(None),
        }
    }

    /// An event by its UID in Fasti, if it is in a calendar.
    pub fn item_of(&self, uid: &str) -> Result<Option<Item>, DiskError> {
        self.item_for(uid, Audience::CalendarApp)
    }

    /// Like [`Self::item_of`], as a feed shows it outside this office. `None` if a feed omits it.
    pub fn item_told(&self, uid: &str) -> Result<Option<Item>, DiskError> {
        Ok(self.item_for(uid, Audience::Feed)?.map(|item| Item { rsvps: Vec::new(), ..item }))
    }

    fn item_for(&self, uid: &str, audience: Audience) -> Result<Option<Item>, DiskError> {
        let Some(stored) = self.stored(uid)? else { return Ok(None) };
        let Some((calendar, name)) = stored.place.clone() else { return Ok(None) };
        let effective = self.effective_row(uid)?;
        let item_etag = stored.item_etag(&effective);
        let mut rsvps = stored.rsvps.clone();
        rsvps.retain(|response| !RoomNotes::is_note(response));
        let Some(presented) = self.presented(uid, stored, effective, audience)? else {
            return Ok(None);
        };

        // The user's version has its own ETag, which extends the shared one unless it is a stand-in.
        let shared = Item::etag_of_event(&item_etag);
        let mut etag = presented.etag().to_owned();
        if etag.starts_with(shared) {
            etag.push_str(&item_etag[shared.len()..]);
        } else {
            // A stand-in has no participants that could respond.
            rsvps.clear();
        }

        let place = Place { calendar, name };
        Ok(Some(Item { uid: uid.to_owned(), place, etag, event: presented.into_object(), rsvps }))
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
        let mut uids = BTreeSet::new();
        let mut examined = 0;
        let mut end = until;
        self.each_change(after, |number, _, changed| {
            if number > until {
                return false;
            }
            examined += 1;
            uids.extend(changed);
            end = if examined < limit { until } else { number };
            examined < limit
        })?;

        let mut news = Vec::new();
        for uid in uids {
            let Some(Stored { number, place: Some((its_calendar, name)), .. }) =
                self.stored(&uid)?
            else {
                continue;
            };
            let number = number.max(self.personal_number(&uid)?);
            if its_calendar == calendar
                && (after + 1..=end).contains(&number)
                && let Some(row) = self.disk.get(Table::Places, &place_key(calendar, &name))?
            {
                match self.own_head(calendar, head(name.as_bytes(), &row)?)? {
                    Some(head) => news.push((number, News::Changed(head))),
                    None if self.may_have_seen(&uid)? => news.push((number, News::Departed(name))),
                    None => {}
                }
            }
        }

        for (name, (number, event)) in self.departures(calendar, after, end)? {
            // Another event may have its name now.
            let successor = match self.disk.get(Table::Places, &place_key(calendar, &name))? {
                Some(row) => self.own_head(calendar, head(name.as_bytes(), &row)?)?,
                None => None,
            };
            if successor.is_some() {
                continue;
            }
            let is_hidden = match event {
                Some(tag) => self.hides_tag(tag)?,
                None => false,
            };
            if !is_hidden {
                news.push((number, News::Departed(name)));
            }
        }

        news.sort_by_key(|(number, _)| *number);
        Ok((news, end))
    }

    /// The names that events have left in a calendar, each with the number of the last departure and that event's tag.
    fn departures(
        &self,
        calendar: &str,
        after: u64,
        until: u64,
    ) -> Result<BTreeMap<String, (u64, Option<Tag>)>, DiskError> {
        let mut names = BTreeMap::new();
        let first = departure_key(calendar, after + 1);
        let of_calendar = &first[..first.len() - 8];
        self.disk.range(Table::Departures, &first, &mut |key, event| {
            let rest = key.strip_prefix(of_calendar).and_then(<[u8]>::split_first_chunk);
            let Some((number, name)) = rest else { return false };
            let number = u64::from_be_bytes(*number);
            if number <= until {
                names.insert(key_text(name), (number, event.try_into().ok().map(Tag)));
            }
            number <= until
        })?;
        Ok(names)
    }

    /// The number that lies `count` changes before another. Numbers have a gap after a restore.
    pub fn number_before(&self, number: u64, count: u64) -> Result<u64, DiskError> {
        let skipped: Vec<Range<u64>> = self.fact(SKIPPED_NUMBERS)?;
        let earlier = skipped.iter().rev().filter(|gap| gap.end <= number);
        Ok(earlier.fold(number.saturating_sub(count), |found, gap| {
            if found < gap.end { found.saturating_sub(gap.end - gap.start) } else { found }
        }))
    }

    /// Visits the changes after a number, in order, until `each` returns false. It gets a change's number, its entry if it has
    /// one, and the UIDs of the affected events.
    pub(super) fn each_change(
        &self,
        after: u64,
        mut each: impl FnMut(u64, Option<Row>, Vec<String>) -> bool,
    ) -> Result<(), DiskError> {
        let mut entries = Entries::new(self.disk);
        let (first, _) = change_place(after.saturating_add(1));
        scan(self.disk, Table::Changes, &[], &first, |key, row| {
            let position = key.try_into().map_err(|_| DiskError::damaged(Table::Changes))?;
            let rows: Vec<ChangeRow> = decoded(Table::Changes, row)?;
            let numbered = (u64::from_be_bytes(position) * CHANGES as u64 + 1..).zip(rows);
            for (number, ChangeRow { entry, uids }) in
                numbered.filter(|(number, _)| *number > after)
            {
                let row = entry.map(|entry| entries.row(entry)).transpose()?;
                let uids = uids.unwrap_or_else(|| row.as_ref().map(edited).unwrap_or_default());
                if !each(number, row, uids) {
                    return Ok(false);
                }
            }
            Ok(true)
        })
    }
}

/// The event that an entry edits.
fn edited(row: &Row) -> Vec<String> {
    match Statement::of(&row.entry.link) {
        Ok(Statement::Edit(edit)) => vec![edit.uid],
        _ => Vec::new(),
    }
}

/// A calendar's properties, unless it was deleted.
fn properties(uid: &str, stored: Stored) -> Option<Object> {
    let about = present(stored.into_versions(uid, EffectiveRow::default()), Audience::Office)?;
    Some(about.into_object()).filter(|about| about.get(REMOVED) != Some(&json!(true)))
}
