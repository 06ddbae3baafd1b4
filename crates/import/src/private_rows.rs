//! Keeps a private event private when its row, which has no UID, gets a new title or start.
//!
//! For example, Ann imports "Hearing" on June 14, and makes it private in Fasti. The next edition calls it "Hearing: J. Doe". That is
//! a new event, because only its title and start identify the row. But the old row is gone and had the same start, so the new event
//! gets its privacy.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::ical::fingerprint;
use fasti_model::command::PrivateRow;

use crate::item::Item;
use crate::survey::Survey;

/// The most private events that one row is compared with.
const CANDIDATES_MAX: usize = 64;
/// The hex digits of each of the [`PrivateRow::hashes`].
const HASH_DIGITS: usize = 8;

/// The UIDs of the private events whose rows a file no longer has, by the hashes of those rows' cells.
#[derive(Default)]
pub(crate) struct DepartedRows {
    by_title: BTreeMap<String, BTreeSet<String>>,
    by_start: BTreeMap<String, BTreeSet<String>>,
}

impl DepartedRows {
    /// `rows` are those of the list's earlier editions, so an event can have several.
    pub(crate) fn new(rows: &[PrivateRow], file: &Survey) -> Self {
        let present = rows.iter().filter(|row| file.has_content(&row.traits));
        let present: BTreeSet<&String> = present.map(|row| &row.uid).collect();

        let mut departed = Self::default();
        for row in rows.iter().filter(|row| !present.contains(&row.uid)) {
            let hashes: Vec<&str> = row.hashes.split(' ').collect();
            let [_key, title, start] = hashes[..] else { continue };
            departed.by_title.entry(title.to_owned()).or_default().insert(row.uid.clone());
            departed.by_start.entry(start.to_owned()).or_default().insert(row.uid.clone());
        }
        departed
    }

    /// See [`Item::may_revise`].
    pub(crate) fn resembling(&self, item: &Item) -> Vec<String> {
        if self.by_start.is_empty() || item.content.contains_key("privacy") {
            return Vec::new();
        }
        let has_own_uid = item.traits().is_none();
        if has_own_uid {
            return Vec::new();
        }

        let same_start = cell_hash(item, "start").and_then(|hash| self.by_start.get(&hash));
        let same_title = cell_hash(item, "title").and_then(|hash| self.by_title.get(&hash));
        let uids = same_start.into_iter().chain(same_title).flatten();
        uids.take(CANDIDATES_MAX).cloned().collect()
    }
}

fn cell_hash(item: &Item, member: &str) -> Option<String> {
    let mut hash = fingerprint(&[item.content.get(member)?.as_str()?]);
    hash.truncate(HASH_DIGITS);
    Some(hash)
}
