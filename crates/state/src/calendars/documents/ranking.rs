//! The feature level and the author's time of each edit, and the order of concurrent values that follows from them.
//!
//! An *activation* is an entry that raises the network's feature level, and an edit has the highest level among its ancestors. The
//! level decides which of two concurrent values wins:
//!
//! | Level | Winner |
//! |---|---|
//! | 1 and 2 | The value with the higher operation counter, and then the higher author ID |
//! | 3 | The edit whose entry has the later time |
//! | 4 and above | The edit with the later author's time, which its sender can state in the edit's [`Annotation`] |

use std::cell::RefCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::EntryHash;
use fasti_base::level::Level;
use fasti_base::mutation::{Mutation, is};
use fasti_events::document::{self, Author, Written};
use fasti_events::time_fields;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::statement::annotation::{ANNOTATIONS, Annotation, Cause};

/// The level from which the newer of two concurrent edits wins.
const NEWER_WINS: Level = Level(3);
/// The level from which that includes a clear, and a change of a value's form.
const NEWER_ALWAYS_WINS: Level = Level(6);
/// The limit on the versions that one conflict offers.
const SIDES_MAX: usize = 8;
/// The limit on the edits in an [`AuthorshipCache`].
const CACHED_MAX: usize = 16 * 1024;

/// The merge rules of each edit, which depend on the activations among its ancestors.
#[derive(Clone, Copy)]
pub struct Rules<'a> {
    pub(crate) graph: &'a Graph,
    pub(super) activations: &'a BTreeMap<Index, Level>,
    pub(super) cache: &'a AuthorshipCache,
}

/// When and why an edit was made. Times are Unix times in microseconds.
#[derive(Clone)]
pub struct Authorship {
    /// The time that its author stated, or else its entry's.
    pub time: i64,
    /// The kind of act that led to the edit, from its annotation.
    pub cause: Cause,
    /// Whether it is the result of a merge in which passages clashed.
    pub(crate) has_rival: bool,
    /// The fields that replace or merge a value with a later time.
    later: BTreeMap<String, i64>,
}

/// Spares reading an entry's body for each comparison.
#[derive(Clone, Default)]
pub(super) struct AuthorshipCache(RefCell<BTreeMap<EntryHash, Authorship>>);

/// The time, counter and author by which edits are ordered.
type Rank = (i64, u32, Author);

impl Authorship {
    /// The author's time of one field's value.
    pub fn time_of(&self, path: &str) -> i64 {
        self.later.get(path).map_or(self.time, |time| self.time.max(*time))
    }

    /// The latest author's time of the fields that `selects` accepts.
    pub fn latest(&self, selects: impl Fn(&str) -> bool) -> i64 {
        let later = self.later.iter().filter(|(path, _)| selects(path));
        later.map(|(_, time)| *time).fold(self.time, i64::max)
    }
}

impl Rules<'_> {
    /// Whether an entry was written at level 2 or above.
    pub(crate) fn is_level_2(self, at: Index) -> bool {
        self.has_level(at, Level(2))
    }

    /// Whether an entry was written at level 3 or above.
    pub(crate) fn is_level_3(self, at: Index) -> bool {
        self.has_level(at, NEWER_WINS)
    }

    /// Whether an entry was written at level 4 or above.
    pub fn is_level_4(self, at: Index) -> bool {
        self.has_level(at, ANNOTATIONS.level)
    }

    /// Whether an entry was written at level 6 or above.
    pub fn is_level_6(self, at: Index) -> bool {
        self.has_level(at, NEWER_ALWAYS_WINS)
    }

    /// The lowest level at which one of these entries was written, which selects the rules for merging them.
    pub fn lowest_level(self, entries: impl IntoIterator<Item = Index>) -> Level {
        entries.into_iter().map(|at| self.level_of(at)).min().unwrap_or(Level::BASE)
    }

    fn level_of(self, at: Index) -> Level {
        let known = self.activations.iter().filter(|(by, _)| self.graph.is_ancestor(**by, &[at]));
        known.map(|(_, level)| *level).max().unwrap_or(Level::BASE)
    }

    /// When and why the edit at this index was made. The result is cached.
    pub fn authorship(self, at: Index) -> Authorship {
        let hash = self.graph.node(at).hash;
        if let Some(known) = self.cache.0.borrow().get(&hash) {
            return known.clone();
        }

        let entry_time = self.graph.node(at).time.saturating_mul(1000);
        let annotation =
            if self.is_level_4(at) { Annotation::try_read(self.graph, at) } else { None };
        // A missing body can arrive later.
        let is_final = annotation.is_some();
        let Annotation { time, cause, fields, .. } = annotation.unwrap_or_default();
        let found = Authorship {
            time: time.unwrap_or(entry_time),
            cause,
            has_rival: fields.values().any(|note| note.rival.is_some()),
            later: fields.into_iter().filter_map(|(path, note)| Some((path, note.time?))).collect(),
        };

        if is_final && found.later.len() <= SIDES_MAX {
            let mut cache = self.cache.0.borrow_mut();
            if cache.len() >= CACHED_MAX {
                cache.clear();
            }
            cache.insert(hash, found.clone());
        }
        found
    }

    /// Sorts the live values of a field, so that the winner is last.
    pub fn ranked(self, path: &str, mut values: Vec<Written>) -> Vec<Written> {
        if values.len() < 2 {
            return values;
        }

        // Below level 3, no value has a time, so its edit need not be looked up.
        let ranks_by_time = self.ranks_by_time();
        let writer = |value: &Written| {
            if ranks_by_time { self.graph.index_by_prefix(&value.by) } else { None }
        };
        let ranks = self.ranking(&Vec::from_iter(values.iter().filter_map(writer)), Some(path));

        values.sort_by_cached_key(|value| {
            let rank = writer(value).and_then(|at| ranks.get(&at));
            let time = rank.map_or(0, |(time, ..)| *time);
            (time, value.counter, value.by)
        });
        values
    }

    /// The edits that none of the others descends from, newest first. Those below level 3 follow, sorted by hash.
    pub fn heads(self, edits: impl IntoIterator<Item = Index>) -> Vec<Index> {
        let mut heads = Vec::new();
        for at in BTreeSet::from_iter(edits).into_iter().rev() {
            if !self.graph.is_ancestor(at, &heads) {
                heads.push(at);
            }
        }
        self.sort_newest_first(&mut heads, None, |at| *at);
        heads.truncate(SIDES_MAX);
        heads
    }

    /// Sorts concurrent writes to a field or, without a path, to a schedule. Those below level 3 follow, sorted by hash.
    pub(super) fn sort_newest_first<T>(
        self,
        writes: &mut [T],
        path: Option<&str>,
        writer: impl Fn(&T) -> Index,
    ) {
        if writes.len() > 1 {
            let ranks = self.ranking(&Vec::from_iter(writes.iter().map(&writer)), path);
            writes.sort_by_cached_key(|write| {
                (Reverse(ranks.get(&writer(write))), self.graph.node(writer(write)).hash)
            });
        }
    }

    /// Whether any edit can be of level 3.
    pub(super) fn ranks_by_time(self) -> bool {
        self.activations.values().any(|level| *level >= NEWER_WINS)
    }

    /// Whether any edit can be of level 6.
    pub(super) fn has_level_6(self) -> bool {
        self.activations.values().any(|level| *level >= NEWER_ALWAYS_WINS)
    }

    /// The rank of an edit of level 4 or above, by the latest author's time of the selected fields.
    pub(super) fn rank_in(self, at: Index, selects: impl Fn(&str) -> bool) -> Rank {
        let node = self.graph.node(at);
        (self.authorship(at).latest(selects), node.counter, document::author(&node.hash))
    }

    pub(crate) fn are_concurrent(self, a: Index, b: Index) -> bool {
        !self.graph.is_ancestor(a, &[b]) && !self.graph.is_ancestor(b, &[a])
    }

    /// The rank of each of these edits: by its author's time if all are of level 4, and otherwise by its entry's.
    /// An edit below level 3 has none.
    fn ranking(self, edits: &[Index], path: Option<&str>) -> BTreeMap<Index, Rank> {
        let is_by_author =
            edits.iter().all(|at| self.is_level_4(*at)) && !is(Mutation::RankByArrival);
        let rank = |&at: &Index| {
            let node = self.graph.node(at);
            let time = match (is_by_author, path) {
                (true, Some(path)) => self.authorship(at).time_of(path),
                (true, None) => self.authorship(at).latest(time_fields::is_of_series),
                (false, _) => node.time,
            };
            (at, (time, node.counter, document::author(&node.hash)))
        };
        edits.iter().filter(|at| self.is_level_3(**at)).map(rank).collect()
    }

    fn has_level(self, at: Index, least: Level) -> bool {
        if is(Mutation::BackdateRulesOf(least.0)) {
            return true;
        }
        let mut activations = self.activations.iter();
        activations.any(|(by, level)| *level >= least && self.graph.is_ancestor(*by, &[at]))
    }
}
