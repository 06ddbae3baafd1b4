//! A trial reading of a file, to compare its rows with the samples that the node keeps of each source.
//!
//! Each row of a source's *sample* has three hashes, separated by spaces: of its row key, its title and its start.
//!
//! The comparison shows whether a file under a new name is an edition of a known list. The survey also finds namesakes: rows with
//! different keys and the same title and start, which the node must not mistake for each other when it looks for a changed ID.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::ical::{Depth, fingerprint};

use crate::error::Error;
use crate::file::{File, read_once};
use crate::item::{FROM, Item, Subject};
use crate::mapping::Mapping;
use crate::options::Options;
use crate::output::Keys;
use crate::summary::Summary;
use crate::twins::{Twins, content_key};

/// Rows that share a title and start with more others are not compared with earlier imports.
const NAMESAKES_MAX: usize = 128;

pub(crate) struct Survey {
    /// By the hash of each row's key.
    rows: BTreeMap<u32, RowHashes>,
    /// The [`content_key`] of each event without a UID.
    contents: BTreeSet<String>,
    /// Whether two items have the same [`Item::group_key`].
    repeats_keys: bool,
    /// Whether every item [is over](Item::is_over).
    pub(crate) is_all_past: bool,
    pub(crate) summary: Summary,
    /// False if the import would fail as a whole with these choices.
    pub(crate) is_readable: bool,
}

/// `None` where the row has no such value.
#[derive(Clone, Copy)]
struct RowHashes {
    title: Option<u32>,
    start: Option<u32>,
}

/// The keys of a file's rows that share their title and start with another row.
#[derive(Default)]
pub(crate) struct Namesakes {
    /// The hashes of the keys, by those of the title and the start.
    groups: BTreeMap<[u32; 2], Vec<u32>>,
    /// For each key, the first one in its group.
    firsts: BTreeMap<u32, u32>,
}

/// How a file's rows compare with a source's sample.
#[derive(Clone, Copy, Default)]
pub(crate) struct Overlap {
    /// The rows with the same key and title. Without titles, the start decides.
    pub(crate) shared: usize,
    /// The rows with the same key and another title, in lists that have starts.
    pub(crate) retitled: usize,
    /// Those of them that have another start too.
    clashing: usize,
    /// The sampled rows whose keys the file lacks.
    pub(crate) absent: usize,
    /// The most rows that could be shared.
    possible: usize,
}

impl Survey {
    /// Reads the file as if its source had these choices.
    pub(crate) fn take(file: &File<'_>, options: &Options, remembered: Mapping) -> Self {
        let options = Options { remembered, ..options.clone() };
        let mut rows = BTreeMap::new();
        let mut contents = BTreeSet::new();
        let mut group_keys = BTreeSet::new();
        let mut repeats_keys = false;
        let mut is_all_past = true;
        let mut take = |item: Item| {
            repeats_keys |= !group_keys.insert(item.group_key(options.subject));
            is_all_past = is_all_past && item.is_over();
            contents.extend(item.traits().as_deref().and_then(content_key));
            rows.extend(hashes(&item, options.subject));
            true
        };
        let keys = Keys::Replace { keys: &BTreeMap::new(), earlier: &Twins::default() };
        let (mut summary, result) = read_once(file, &options, Depth::Identity, keys, &mut take);

        let is_readable = result.is_ok();
        if let Err(Error::Columns { sheets, .. }) = result {
            summary.sheets = sheets;
        }
        Self { rows, contents, repeats_keys, is_all_past, summary, is_readable }
    }

    /// Whether two items may have the same key in the real reading, which replaces the keys of events without a UID.
    pub(crate) fn may_repeat_keys(&self) -> bool {
        self.repeats_keys || !self.contents.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.rows.len()
    }

    /// Whether the file has the row with this fingerprint of a key.
    pub(crate) fn has(&self, key: &str) -> bool {
        hash(key).is_some_and(|key| self.rows.contains_key(&key))
    }

    /// Whether the file has an event with the title, start, location and description of an earlier row's traits.
    pub(crate) fn has_content(&self, traits: &str) -> bool {
        content_key(traits).is_some_and(|key| self.contents.contains(&key))
    }

    pub(crate) fn namesakes(&self) -> Namesakes {
        let mut groups: BTreeMap<_, Vec<u32>> = BTreeMap::new();
        for (key, row) in &self.rows {
            if let RowHashes { title: Some(title), start: Some(start) } = *row {
                groups.entry([title, start]).or_default().push(*key);
            }
        }
        groups.retain(|_, keys| keys.len() > 1);
        let small = groups.values().filter(|keys| keys.len() <= NAMESAKES_MAX);
        let firsts = small.flat_map(|keys| keys.iter().map(|key| (*key, keys[0]))).collect();
        Namesakes { groups, firsts }
    }

    pub(crate) fn compare(&self, sample: &[String]) -> Overlap {
        let mut overlap = Overlap::default();
        let mut highest_key = 0;
        for row in sample {
            let [Some(key), title, start] = Vec::from_iter(row.split(' ').map(hash))[..] else {
                continue;
            };
            highest_key = highest_key.max(key);
            let Some(new) = self.rows.get(&key) else {
                overlap.absent += 1;
                continue;
            };

            // `None` if either row lacks the value.
            let is_same = |old: Option<u32>, new: Option<u32>| Some(old? == new?);
            match (is_same(title, new.title), is_same(start, new.start)) {
                (Some(true), _) | (None, Some(true) | None) => overlap.shared += 1,
                (Some(false), Some(is_same_start)) => {
                    overlap.retitled += 1;
                    overlap.clashing += usize::from(!is_same_start);
                }
                (Some(false), None) | (None, Some(false)) => {}
            }
        }

        // A sample has the rows whose keys have the lowest hashes. So it says nothing about the file's rows with higher ones.
        let comparable = self.rows.range(..=highest_key).count();
        Overlap { possible: sample.len().min(comparable), ..overlap }
    }
}

impl Namesakes {
    pub(crate) fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// A number that an item's key shares with those of its namesakes, if it has any.
    pub(crate) fn group(&self, key: &str) -> Option<u32> {
        self.firsts.get(&hash(&fingerprint(&[key]))?).copied()
    }

    /// See [`Item::namesakes`].
    pub(crate) fn of(&self, item: &Item, subject: Subject) -> Option<Vec<String>> {
        let (own, RowHashes { title, start }) = hashes(item, subject)?;
        let keys = self.groups.get(&[title?, start?]).map_or(&[][..], Vec::as_slice);
        let others = keys.iter().filter(|key| **key != own).map(|key| format!("{key:08x}"));
        (keys.len() <= NAMESAKES_MAX).then(|| others.collect())
    }
}

impl Overlap {
    /// Whether the file and the source share at least half of the shorter one's rows.
    pub(crate) fn is_same_list(self) -> bool {
        self.shared > self.clashing && self.shared * 2 >= self.possible
    }
}

/// The hash of an item's key, and those of its title and start. `None` for an amendment.
fn hashes(item: &Item, subject: Subject) -> Option<(u32, RowHashes)> {
    if item.content.contains_key(FROM) {
        return None;
    }
    let of_field = |name: &str| hash(&fingerprint(&[item.content.get(name)?.as_str()?]));
    let start_field = if subject == Subject::Policies { "start_date" } else { "start" };

    let key = hash(&fingerprint(&[item.key(subject)]))?;
    Some((key, RowHashes { title: of_field("title"), start: of_field(start_field) }))
}

/// The first 8 hex digits of a fingerprint.
fn hash(fingerprint: &str) -> Option<u32> {
    u32::from_str_radix(fingerprint.get(..8)?, 16).ok()
}
