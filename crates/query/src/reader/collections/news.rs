//! A calendar's changes since a calendar app last synced it.
//!
//! Apps' sync tokens are made from the rising numbers of the change feed. An app knows each event by its name in the calendar.
//! When an event leaves a name, because it was moved or removed, a row records that departure.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::disk::{DiskError, Table, key_text, scan};
use fasti_base::person::Tag;
use fasti_state::calendars::rows::{CHANGES, block_start, blocks_of, departure_key};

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

/// The parts of the change feed that may have one calendar's changes.
struct Stretches {
    /// In order.
    parts: Vec<Stretch>,
    /// How many numbers the parts cover.
    length: u64,
    /// The number up to which the parts are complete.
    end: u64,
}

/// The change numbers in `after + 1..=until`.
struct Stretch {
    after: u64,
    until: u64,
}

impl Stretches {
    /// Appends a part, unless it is empty.
    fn push(&mut self, part: Stretch) {
        if part.until <= part.after {
            return;
        }
        self.length += part.until - part.after;
        match self.parts.last_mut() {
            Some(last) if last.until == part.after => last.until = part.until,
            _ => self.parts.push(part),
        }
    }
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

    /// Takes the shorter of two lists: the calendar's events, or the changes in its blocks, which other calendars share.
    fn candidates(
        &self,
        calendar: &str,
        after: u64,
        until: u64,
        limit: usize,
    ) -> Result<ChangedEvents, DiskError> {
        let stretches = self.stretches(calendar, after, until, limit)?;
        let changes = stretches.length.min(limit as u64) as usize;
        let Some(uids) = self.uids_in(calendar, changes)? else {
            return self.changed_events(stretches, limit);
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

    /// The parts of `after + 1..=until` that may have a calendar's changes. Stops once they cover `limit` numbers.
    fn stretches(
        &self,
        calendar: &str,
        after: u64,
        until: u64,
        limit: usize,
    ) -> Result<Stretches, DiskError> {
        let mut stretches = Stretches { parts: Vec::new(), length: 0, end: until };

        // Any block before the first listed one may have changes.
        let mut unlisted_until = until;
        self.each_block(calendar, 0, |block| {
            unlisted_until = block.after.min(until);
            false
        })?;
        stretches.push(Stretch { after, until: unlisted_until });

        self.each_block(calendar, after, |block| {
            if block.after >= until {
                return false;
            }
            if stretches.length >= limit as u64 {
                stretches.end = block.after;
                return false;
            }
            stretches
                .push(Stretch { after: block.after.max(after), until: block.until.min(until) });
            true
        })?;
        Ok(stretches)
    }

    /// Visits a calendar's listed blocks that reach beyond the number `after`, until `visit` returns false.
    fn each_block(
        &self,
        calendar: &str,
        after: u64,
        mut visit: impl FnMut(Stretch) -> bool,
    ) -> Result<(), DiskError> {
        let from = block_start(after.saturating_add(1)).to_be_bytes();
        scan(self.disk, Table::Meta, &blocks_of(calendar), &from, |key, _| {
            let start = key.try_into().map_err(|_| DiskError::damaged(Table::Meta))?;
            let after = u64::from_be_bytes(start).saturating_sub(1);
            Ok(visit(Stretch { after, until: after.saturating_add(CHANGES as u64) }))
        })
    }

    /// Examines the changes in these stretches, but at most `limit` of them.
    fn changed_events(
        &self,
        stretches: Stretches,
        limit: usize,
    ) -> Result<ChangedEvents, DiskError> {
        let mut uids = BTreeSet::new();
        let mut examined = 0;
        let mut end = stretches.end;
        for Stretch { after, until } in stretches.parts {
            self.each_change(after, |change| {
                if change.number > until {
                    return false;
                }
                uids.extend(change.uids);
                examined += 1;
                if examined >= limit {
                    end = change.number;
                }
                examined < limit
            })?;
            if examined >= limit {
                break;
            }
        }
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
