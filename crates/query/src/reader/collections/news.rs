//! A calendar's changes since a calendar app last synced it.
//!
//! Apps' sync tokens are made from the rising numbers of the change feed. An app knows each event by its name in the calendar.
//! When an event leaves a name, because it was moved or removed, a row records that departure.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::disk::{DiskError, Table, key_text};
use fasti_base::person::Tag;
use fasti_state::calendars::rows::departure_key;

use super::ItemHead;
use crate::reader::Reader;

/// A change in a calendar.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum News {
    /// An event was added or changed.
    Changed(ItemHead),
    /// The calendar no longer has an event with this name.
    Departed(String),
}

/// The events that a sequence of changes may have affected, in any calendar.
struct ChangedEvents {
    uids: BTreeSet<String>,
    /// The number up to which all changes were examined.
    end: u64,
}

/// The last time that an event left a name.
struct Departure {
    number: u64,
    /// The hash of the event's UID. `None` if the row lacks it.
    event: Option<Tag>,
}

impl Reader<'_> {
    /// A calendar's changes with numbers in `after + 1..=until`, in order. Each event appears once, in its current state and
    /// with the number of its last change. An event that changed again later is omitted.
    ///
    /// Examines at most `limit` changes or events, and also returns the number up to which the result is complete.
    pub fn news(
        &self,
        calendar: &str,
        after: u64,
        until: u64,
        limit: usize,
    ) -> Result<(Vec<(u64, News)>, u64), DiskError> {
        let ChangedEvents { uids, end } = self.candidates(calendar, after, until, limit)?;

        let mut news = Vec::new();
        for uid in uids {
            let Some(stored) = self.stored(&uid)? else { continue };
            let Some((its_calendar, name)) = stored.place else { continue };
            // A new reminder changes the event for this user only.
            let number = stored.number.max(self.personal_number(&uid)?);
            if its_calendar != calendar || !(after + 1..=end).contains(&number) {
                continue;
            }
            if let Some(change) = self.news_of_event(calendar, &uid, name)? {
                news.push((number, change));
            }
        }

        for (name, departure) in self.departures(calendar, after, end)? {
            if self.shows_departure(calendar, &name, &departure)? {
                news.push((departure.number, News::Departed(name)));
            }
        }

        news.sort_by_key(|(number, _)| *number);
        Ok((news, end))
    }

    /// Takes the shorter of two lists: the calendar's events, or the changes, which all calendars share.
    fn candidates(
        &self,
        calendar: &str,
        after: u64,
        until: u64,
        limit: usize,
    ) -> Result<ChangedEvents, DiskError> {
        let changes = until.saturating_sub(after).min(limit as u64) as usize;
        let Some(uids) = self.uids_in(calendar, changes)? else {
            return self.changed_events(after, until, limit);
        };

        // Even a small calendar can have had any number of departures.
        let mut examined = 0;
        let mut end = until;
        self.each_departure(calendar, after, until, |_, departure| {
            examined += 1;
            if examined >= limit {
                end = departure.number;
            }
            examined < limit
        })?;
        Ok(ChangedEvents { uids, end })
    }

    /// Examines the changes in `after + 1..=until`, but at most `limit` of them.
    fn changed_events(
        &self,
        after: u64,
        until: u64,
        limit: usize,
    ) -> Result<ChangedEvents, DiskError> {
        let mut uids = BTreeSet::new();
        let mut examined = 0;
        let mut end = until;
        self.each_change(after, |change| {
            if change.number > until {
                return false;
            }
            uids.extend(change.uids);
            examined += 1;
            if examined >= limit {
                end = change.number;
                return false;
            }
            true
        })?;
        Ok(ChangedEvents { uids, end })
    }

    /// What the viewer's apps must learn about a changed event that has this name in the calendar.
    fn news_of_event(
        &self,
        calendar: &str,
        uid: &str,
        name: String,
    ) -> Result<Option<News>, DiskError> {
        let Some(head) = self.head_at(calendar, &name)? else { return Ok(None) };
        Ok(match self.visible_head(calendar, head)? {
            Some(head) => Some(News::Changed(head)),
            // For example, its owner has made it secret. To this viewer's apps, it has left the calendar.
            None if self.may_have_seen(uid)? => Some(News::Departed(name)),
            None => None,
        })
    }

    /// Whether the viewer's apps must learn that an event has left a name.
    fn shows_departure(
        &self,
        calendar: &str,
        name: &str,
        departure: &Departure,
    ) -> Result<bool, DiskError> {
        // Another event may have the name now.
        if let Some(successor) = self.head_at(calendar, name)?
            && self.visible_head(calendar, successor)?.is_some()
        {
            return Ok(false);
        }

        // Even the name of a hidden event must not be shown.
        match departure.event {
            Some(event) => Ok(!self.hides_tag(event)?),
            None => Ok(true),
        }
    }

    /// The departures from a calendar with numbers in `after + 1..=until`, by name.
    fn departures(
        &self,
        calendar: &str,
        after: u64,
        until: u64,
    ) -> Result<BTreeMap<String, Departure>, DiskError> {
        let mut departures = BTreeMap::new();
        self.each_departure(calendar, after, until, |name, departure| {
            departures.insert(key_text(name), departure);
            true
        })?;
        Ok(departures)
    }

    /// Visits those departures and their names in order, until `visit` returns false.
    fn each_departure(
        &self,
        calendar: &str,
        after: u64,
        until: u64,
        mut visit: impl FnMut(&[u8], Departure) -> bool,
    ) -> Result<(), DiskError> {
        // A key is the calendar's prefix, the change's number and the name.
        let first = departure_key(calendar, after + 1);
        let prefix = &first[..first.len() - size_of::<u64>()];

        self.disk.range(Table::Departures, &first, &mut |key, row| {
            let rest = key.strip_prefix(prefix).and_then(<[u8]>::split_first_chunk);
            let Some((number, name)) = rest else { return false };
            let number = u64::from_be_bytes(*number);
            if number > until {
                return false;
            }
            let event = row.try_into().ok().map(Tag);
            visit(name, Departure { number, event })
        })
    }
}
