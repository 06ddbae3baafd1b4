//! An index in memory of each event's start and word signature. It follows the change numbers, so writes do not pay for it.
//!
//! A [`Signature`] is a small Bloom filter of an event's words. The change numbers rise, but earlier ones become invalid when the
//! change feed's numbering changes, as after a restore.

use std::collections::BTreeSet;

use fasti_base::disk::{DiskError, Table};
use fasti_events::place::is_calendar;
use fasti_model::Version;
use fasti_state::calendars::rows::{EffectiveRow, Stored, effective_key};

use super::signature::{Signature, trigrams};
use super::text::Searchable;
use crate::reader::Reader;

/// Lets [`Reader::search`] skip events that cannot match. It holds no event text.
#[derive(Debug, Default)]
pub struct SearchIndex {
    /// `None` if the index is new or its last update failed. The next update then rebuilds it.
    position: Option<Position>,
    /// In the order of [`Entry::order`].
    entries: Vec<Entry>,
}

/// The state of the disk that the index reflects.
#[derive(Clone, Copy, Debug)]
struct Position {
    numbering: u64,
    last_change: u64,
}

/// One version of an event.
#[derive(Debug)]
struct Entry {
    uid: Box<str>,
    /// `None` if the event's versions are the same.
    version: Option<Version>,
    /// See [`sortable`].
    start: i64,
    is_recurring: bool,
    signature: Signature,
}

impl Entry {
    fn order(&self) -> (i64, &str) {
        (self.start, &self.uid)
    }
}

/// An event that may match.
pub(super) struct Candidate<'a> {
    pub(super) uid: &'a str,
    pub(super) may_be_in_title: bool,
}

impl SearchIndex {
    /// Brings the index to the state that a reader sees. After an error, the next call starts over.
    pub(super) fn update(&mut self, reader: Reader<'_>) -> Result<(), DiskError> {
        let now = Position { numbering: reader.numbering()?, last_change: reader.last_number()? };
        match self.position.take() {
            Some(before) if self.can_follow(before, now) => {
                if before.last_change < now.last_change {
                    self.follow(reader, before.last_change)?;
                }
            }
            _ => self.rebuild(reader)?,
        }
        self.position = Some(now);
        Ok(())
    }

    /// Upcoming and recurring events by start, then past events with the latest first.
    pub(super) fn candidates<'a>(
        &self,
        words: impl Iterator<Item = &'a String>,
        now: &str,
        version: Version,
    ) -> impl Iterator<Item = Candidate<'_>> {
        let wanted: Vec<u32> = words.flat_map(|word| trigrams(word)).collect();
        let now = sortable(now);
        let (earlier, later) =
            self.entries.split_at(self.entries.partition_point(|entry| entry.start < now));
        let recurring = earlier.iter().filter(|entry| entry.is_recurring);
        let past = earlier.iter().rev().filter(|entry| !entry.is_recurring);

        recurring.chain(later).chain(past).filter_map(move |entry| {
            let Entry { uid, signature, .. } = entry;
            let is_in_version = entry.version.is_none_or(|own| own == version);
            if !is_in_version || !signature.may_have(&wanted) {
                return None;
            }
            Some(Candidate { uid, may_be_in_title: signature.may_have_in_title(&wanted) })
        })
    }

    fn can_follow(&self, before: Position, now: Position) -> bool {
        // Another reader may have updated the index from a later snapshot.
        if before.numbering != now.numbering || before.last_change > now.last_change {
            return false;
        }
        // With more changes than entries, rebuilding is faster than following them.
        now.last_change - before.last_change <= self.entries.len() as u64
    }

    fn rebuild(&mut self, reader: Reader<'_>) -> Result<(), DiskError> {
        self.entries.clear();
        let prefix = effective_key("");
        let mut with_two_versions = BTreeSet::new();
        reader.disk.range(Table::Meta, &prefix, &mut |key, row| {
            let Some(uid) = key.strip_prefix(&prefix[..]) else { return false };
            if let Some(text) = EffectiveRow::text_in(row) {
                self.add(&String::from_utf8_lossy(uid), Some(Version::Effective), text, None);
                with_two_versions.insert(uid.to_vec());
            }
            true
        })?;

        reader.disk.range(Table::Views, &[], &mut |uid, row| {
            let version = with_two_versions.contains(uid).then_some(Version::Working);
            self.add_row(&String::from_utf8_lossy(uid), version, row);
            true
        })?;
        self.entries.shrink_to_fit();
        self.sort();
        Ok(())
    }

    /// Replaces the entries of the events that have changed after a number.
    fn follow(&mut self, reader: Reader<'_>, after: u64) -> Result<(), DiskError> {
        let mut changed = BTreeSet::new();
        reader.each_change(after, |change| {
            changed.extend(change.uids);
            true
        })?;
        if changed.is_empty() {
            return Ok(());
        }

        self.entries.retain(|entry| !changed.contains(&*entry.uid));
        for uid in changed {
            let Some(row) = reader.disk.get(Table::Views, uid.as_bytes())? else { continue };
            let effective = reader.disk.get(Table::Meta, &effective_key(&uid))?;
            let effective = effective.as_deref().and_then(EffectiveRow::text_in);
            if let Some(text) = effective {
                self.add(&uid, Some(Version::Effective), text, None);
            }
            self.add_row(&uid, effective.is_some().then_some(Version::Working), &row);
        }
        self.sort();
        Ok(())
    }

    /// The stable sort takes linear time when only the last entries are out of order.
    fn sort(&mut self) {
        self.entries.sort_by(|a, b| a.order().cmp(&b.order()));
    }

    fn add_row(&mut self, uid: &str, version: Option<Version>, row: &[u8]) {
        self.add(uid, version, Stored::text_in(row).unwrap_or_default(), Stored::rooms_in(row));
    }

    fn add(&mut self, uid: &str, version: Option<Version>, json: &str, rooms: Option<String>) {
        if is_calendar(uid) {
            return;
        }
        let mut text = Searchable::parse(json);
        text.rooms = rooms;
        self.entries.push(Entry {
            uid: uid.into(),
            version,
            start: sortable(&text.start),
            is_recurring: text.is_recurring(),
            signature: Signature::new(&text, self.entries.len() as u32),
        });
    }
}

/// The digits of a local date-time, down to seconds, as one number. Zero for an event without a start.
fn sortable(time: &str) -> i64 {
    let digits = time.bytes().filter(u8::is_ascii_digit).chain(std::iter::repeat(b'0'));
    digits.take(14).fold(0, |number, digit| number * 10 + i64::from(digit - b'0'))
}
