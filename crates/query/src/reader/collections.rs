//! Calendars as calendar apps see them: their properties, and their events by name.
//!
//! An app finds an event by its calendar and its name there. A calendar's *properties*, such as its title, are stored like an
//! event, under a UID that starts with [`CALENDAR_UIDS`]. `news` lists a calendar's changes.

mod news;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::disk::{DiskError, Table, decoded, key_text, scan};
use fasti_base::error::Object;
use fasti_calendar::Kind;
use fasti_events::personal::Personal;
use fasti_events::place::{CALENDAR_UIDS, DEFAULT_CALENDAR, Place, REMOVED};
use fasti_model::lists::Page;
use fasti_model::{Rsvp, Version};
use fasti_state::calendars::rows::{EffectiveRow, Placed, Stored, effective_key, place_key};
use fasti_state::present::{Access, Outlet, RoomNotes, UserInput, present};
use serde_json::json;

pub use self::news::News;
use super::Reader;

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

impl Reader<'_> {
    /// Each calendar's properties (a Group, RFC 8984, section 5.3), which may be empty. A calendar exists if it was created,
    /// has events, or is the default.
    pub fn calendars(&self) -> Result<BTreeMap<String, Object>, DiskError> {
        let mut calendars = BTreeMap::from([(DEFAULT_CALENDAR.to_owned(), Object::new())]);

        let mut from = Vec::new();
        while let Some(id) = self.first_calendar_from(&from)? {
            // A key is the calendar's ID, a zero byte and a name. So this skips the calendar's other rows.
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
            if let Some(about) = self.visible_calendar(&id, about)? {
                visible.insert(id, about);
            }
        }
        Ok(visible)
    }

    /// One calendar's properties. `None` if there is no such calendar.
    pub fn calendar(&self, id: &str) -> Result<Option<Object>, DiskError> {
        let uid = format!("{CALENDAR_UIDS}{id}");
        if let Some(about) = self.stored(&uid)?.and_then(|stored| properties(&uid, stored)) {
            return self.visible_calendar(id, about);
        }

        let mut exists = id == DEFAULT_CALENDAR;
        let first = place_key(id, "");
        self.disk.range(Table::Places, &first, &mut |key, _| {
            exists |= key.starts_with(&first);
            false
        })?;
        if exists { self.visible_calendar(id, Object::new()) } else { Ok(None) }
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
            let rows = self.unfiltered_items(calendar, &after, limit.saturating_add(1))?;
            next = rows.get(limit).map(|head| head.name.clone());
            for head in rows {
                found.extend(self.visible_head(calendar, head)?);
            }
        }
        Ok(Page::cut(found, limit, |last| last.name.clone()))
    }

    /// Narrows a list of UIDs down to a calendar. It parses no event, and reads the shorter of the calendar and the list.
    pub fn narrow_to(&self, calendar: &str, uids: &mut Vec<String>) -> Result<(), DiskError> {
        if let Some(own) = self.uids_in(calendar, uids.len())? {
            uids.retain(|uid| own.contains(uid));
            return Ok(());
        }

        for uid in std::mem::take(uids) {
            let place = self.stored(&uid)?.and_then(|stored| stored.place);
            if place.is_some_and(|(its_calendar, _)| its_calendar == calendar) {
                uids.push(uid);
            }
        }
        Ok(())
    }

    /// The UIDs that may be in the [selected](Self::with_calendar) calendar. `None` if there are more than `most`.
    pub(super) fn selected_uids(
        &self,
        version: Version,
        most: usize,
    ) -> Result<Option<BTreeSet<String>>, DiskError> {
        let Some(calendar) = self.only_calendar else { return Ok(None) };
        let Some(mut uids) = self.uids_in(calendar, most)? else { return Ok(None) };

        // The index lists effective versions. A working copy can be elsewhere only if those differ, as they do for a draft.
        if version == Version::Working {
            scan(self.disk, Table::Meta, &effective_key(""), &[], |uid, _| {
                uids.insert(key_text(uid));
                Ok(uids.len() <= most)
            })?;
        }
        Ok((uids.len() <= most).then_some(uids))
    }

    /// True if no calendar is selected. Another user's private calendar seems empty.
    pub(super) fn is_in_selected_calendar(
        &self,
        uid: &str,
        stored: &Stored,
        version: Version,
    ) -> Result<bool, DiskError> {
        let Some(selected) = self.only_calendar else { return Ok(true) };
        let calendar = match version {
            Version::Effective => stored.place.as_ref().map(|(calendar, _)| calendar.clone()),
            Version::Working => Place::of(uid, &stored.object()).map(|place| place.calendar),
        };
        if calendar.as_deref() != Some(selected) {
            return Ok(false);
        }
        Ok(self.visible_calendar(selected, Object::new())?.is_some())
    }

    /// An event by its calendar and name.
    pub fn item(&self, calendar: &str, name: &str) -> Result<Option<Item>, DiskError> {
        match self.head_at(calendar, name)? {
            Some(head) => self.item_of(&head.uid),
            None => Ok(None),
        }
    }

    /// An event by its UID in Fasti, if it is in a calendar.
    pub fn item_of(&self, uid: &str) -> Result<Option<Item>, DiskError> {
        self.item_for(uid, Outlet::CalendarApp)
    }

    /// Like [`Self::item_of`], as a feed shows it outside this office. `None` if a feed omits it.
    pub fn item_told(&self, uid: &str) -> Result<Option<Item>, DiskError> {
        Ok(self.item_for(uid, Outlet::Feed)?.map(|item| Item { rsvps: Vec::new(), ..item }))
    }

    /// The calendar of the first place at or after a key.
    fn first_calendar_from(&self, key: &[u8]) -> Result<Option<String>, DiskError> {
        let mut found = None;
        self.disk.range(Table::Places, key, &mut |key, _| {
            found = key.split(|byte| *byte == 0).next().map(key_text);
            false
        })?;
        Ok(found)
    }

    /// The UIDs of a calendar's events. `None` if there are more than `most`.
    fn uids_in(&self, calendar: &str, most: usize) -> Result<Option<BTreeSet<String>>, DiskError> {
        let heads = self.unfiltered_items(calendar, "", most + 1)?;
        Ok((heads.len() <= most).then(|| heads.into_iter().map(|head| head.uid).collect()))
    }

    /// Up to `limit` items after a name, including those that the viewer may not see.
    fn unfiltered_items(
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
                found.push(decode_head(name, row)?);
            }
            Ok(found.len() < limit)
        })?;
        Ok(found)
    }

    /// An item of a list as the viewer sees it. Reads the event only if that differs from the office's view, because its ETag
    /// then differs too.
    fn visible_head(&self, calendar: &str, head: ItemHead) -> Result<Option<ItemHead>, DiskError> {
        let Some(UserInput { access, personal, guest_addresses, .. }) =
            self.user_input(&head.uid, Some(calendar))?
        else {
            return Ok(Some(head));
        };

        let is_office_view = personal == Personal::default() && guest_addresses.is_none();
        match access {
            Access::None => Ok(None),
            Access::Full if is_office_view => Ok(Some(head)),
            Access::Full | Access::Busy => {
                let item = self.item_of(&head.uid)?;
                Ok(item.map(|item| ItemHead { etag: item.etag, ..head }))
            }
        }
    }

    /// The item with this name, whatever the viewer may see.
    fn head_at(&self, calendar: &str, name: &str) -> Result<Option<ItemHead>, DiskError> {
        let row = self.disk.get(Table::Places, &place_key(calendar, name))?;
        row.map(|row| decode_head(name.as_bytes(), &row)).transpose()
    }

    fn item_for(&self, uid: &str, outlet: Outlet) -> Result<Option<Item>, DiskError> {
        let Some(stored) = self.stored(uid)? else { return Ok(None) };
        let Some((calendar, name)) = stored.place.clone() else { return Ok(None) };
        let effective = self.effective_row(uid)?;
        let item_etag = stored.item_etag(&effective);
        let mut rsvps = stored.rsvps.clone();
        rsvps.retain(|response| !RoomNotes::is_note(response));
        let Some(presented) = self.presented(uid, stored, effective, outlet)? else {
            return Ok(None);
        };

        if presented.is_partial() {
            // A resource's reason can name the dates of other occurrences.
            rsvps.retain(|response| response.reason.is_empty());
        }

        // An item's ETag is the event's, and then a suffix for the resources' responses. The viewer's version has its own
        // ETag, which extends the event's unless it is a stand-in.
        let event_etag = Item::etag_of_event(&item_etag);
        let mut etag = presented.etag().to_owned();
        if etag.starts_with(event_etag) {
            etag.push_str(&item_etag[event_etag.len()..]);
        } else {
            // A stand-in has no participants that could respond.
            rsvps.clear();
        }

        let place = Place { calendar, name };
        Ok(Some(Item { uid: uid.to_owned(), place, etag, event: presented.into_object(), rsvps }))
    }
}

fn decode_head(name: &[u8], row: &[u8]) -> Result<ItemHead, DiskError> {
    let Placed { uid, etag, kind } = decoded(Table::Places, row)?;
    let kind = Kind::ALL.get(usize::from(kind)).copied().unwrap_or(Kind::Event);
    Ok(ItemHead { uid, name: key_text(name), etag, kind })
}

/// A calendar's properties, unless it was deleted.
fn properties(uid: &str, stored: Stored) -> Option<Object> {
    let versions = stored.into_versions(uid, EffectiveRow::default());
    let properties = present(versions, Outlet::Office)?.into_object();
    let is_deleted = properties.get(REMOVED) == Some(&json!(true));
    (!is_deleted).then_some(properties)
}
