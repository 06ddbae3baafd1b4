//! Finds events by time, without reading the others.
//!
//! The index in [`Table::Times`] has each event's span of time, from the start of its first occurrence to the end of its last.
//! Spans are sorted by a *class* of length, and then by start. One of class `n` lasts at most 2^n seconds, so it can overlap a
//! range only if it starts at most that long before it. Each class therefore needs one short scan.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use fasti_base::disk::{Disk, DiskError, Table, key_text};
use fasti_base::person::Tag;
use fasti_calendar::Span;
use fasti_events::place::is_calendar;
use fasti_state::calendars::people::{COMPLETE, read_people};
use fasti_state::calendars::rows::{
    EFFECTIVE_SPAN, FIRST_OCCURRENCE, UNDATED, local_seconds, time_key, time_of,
};
use jiff::Timestamp;
use jiff::civil::DateTime;

use super::Reader;

/// With more events in a range, scanning in UID order fills a page sooner.
pub(super) const CANDIDATES_MAX: usize = 20_000;

impl Reader<'_> {
    /// The UIDs of the events that may take place in a range. Undated events are omitted.
    pub fn near(&self, range: &Range<Timestamp>) -> Result<Vec<String>, DiskError> {
        Ok(self.spans_near(range)?.into_iter().map(|event| event.uid).collect())
    }

    /// The results of [`Self::near`] that have or had one of these addresses as a guest or as the organizer. Reads no event.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn near_involving(
        &self,
        range: &Range<Timestamp>,
        addresses: &[String],
    ) -> Result<Vec<String>, DiskError> {
        let tags: Vec<Tag> = addresses.iter().map(|address| Tag::of(address)).collect();
        let mut found = Vec::new();
        for uid in self.near(range)? {
            let people = read_people(self.disk, Tag::of(&uid))?;
            if tags.iter().any(|tag| people.invited.contains(tag) || people.former.contains(tag)) {
                found.push(uid);
            }
        }
        Ok(found)
    }

    /// The one of a user's addresses that an event invited earlier, unless it still invites any of them.
    ///
    /// # Errors
    /// [`DiskError`]
    #[doc(hidden)]
    pub fn removed_address(
        &self,
        uid: &str,
        addresses: &[String],
    ) -> Result<Option<String>, DiskError> {
        let people = read_people(self.disk, Tag::of(uid))?;
        let is_invited = |address: &String| people.invited.contains(&Tag::of(address));
        if people.former.is_empty() || addresses.iter().any(is_invited) {
            return Ok(None);
        }
        Ok(addresses.iter().find(|address| people.former.contains(&Tag::of(address))).cloned())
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

    /// Like [`Self::near`], with the start of each event's span.
    pub(super) fn spans_near(&self, range: &Range<Timestamp>) -> Result<Vec<NearEvent>, DiskError> {
        let mut found = Vec::new();
        // A policy whose effective version has other times than its working copy has a second row.
        let mut effective_starts = BTreeMap::new();
        for class in 0..=Span::ENDLESS {
            let (earliest, latest) = Span::reaching(class, range);
            let end = time_key(class, latest.saturating_add(1), "");
            self.disk.range(Table::Times, &time_key(class, earliest, ""), &mut |key, value| {
                if *key >= end[..] {
                    return false;
                }
                let Some((start, uid)) = time_of(key) else { return true };
                if value == EFFECTIVE_SPAN {
                    effective_starts.insert(uid, start);
                } else {
                    found.push(NearEvent { uid, start });
                }
                true
            })?;
        }

        // Such a policy is listed once, with the earlier start.
        for event in &mut found {
            if let Some(effective_start) = effective_starts.remove(&event.uid) {
                event.start = event.start.min(effective_start);
            }
        }
        found.extend(effective_starts.into_iter().map(|(uid, start)| NearEvent { uid, start }));
        Ok(found)
    }
}

/// An event that may take place in a range.
pub(super) struct NearEvent {
    pub(super) uid: String,
    /// The earliest time at which it can take place, in Unix seconds.
    pub(super) start: i64,
}

/// The UIDs after `after` whose first occurrence may overlap a range. `None` if the caller has to scan all events.
pub(super) fn candidates(
    disk: &dyn Disk,
    from: Option<DateTime>,
    to: Option<DateTime>,
    after: &str,
) -> Result<Option<BTreeSet<String>>, DiskError> {
    if from.is_none() && to.is_none() {
        return Ok(None);
    }
    // After an upgrade, the older events have yet to be indexed.
    if disk.get(Table::Meta, COMPLETE)?.is_none() {
        return Ok(None);
    }
    let from = from.map_or(i64::MIN, local_seconds);
    let to = to.map_or(i64::MAX, local_seconds);

    let mut found = BTreeSet::new();
    let mut rows_read = 0;
    // A finite span includes the first occurrence's local time, whatever its zone. An event without one, such as an endless
    // series, has a row for its first occurrence in a second section of the index.
    for section in [0, FIRST_OCCURRENCE] {
        for class in 0..Span::ENDLESS {
            let first = time_key(section + class, earliest_start(class, from), "");
            let end = time_key(section + class, to.saturating_add(1), "");
            disk.range(Table::Times, &first, &mut |key, _| {
                if *key >= end[..] {
                    return false;
                }
                let Some((_, uid)) = time_of(key) else { return false };
                rows_read += 1;
                if *uid > *after && !is_calendar(&uid) {
                    found.insert(uid);
                }
                rows_read <= CANDIDATES_MAX
            })?;
        }
    }
    Ok((rows_read <= CANDIDATES_MAX).then_some(found))
}

/// The earliest start with which a span of this class can still reach the time `from`.
fn earliest_start(class: u8, from: i64) -> i64 {
    match 1_i64.checked_shl(class.into()) {
        Some(longest) if longest > 0 => from.saturating_sub(longest),
        _ => i64::MIN,
    }
}
