//! Judges the times of log entries. Each has its author's clock time, which may be wrong or false.
//!
//! An entry proves that its author had seen its ancestors. So each office's times are also evidence about other offices' entries.
//! An entry *existed* at a moment if it has more witnesses for that than against it:
//! - An office is a witness for it if it wrote the entry, or a descendant, with a time up to that moment.
//! - An office is a witness against it if it wrote the entry, or an ancestor, with a later time. A time after the report was
//!   `made` does not count.
//!
//! For example, Denver backdates an edit to March 1, but it descends from Boston's entry of June 1. One witness for March and one
//! against are no majority, so the edit is not in a report as of March. Moving a date takes more offices than contradict it.

use std::collections::BTreeMap;

use fasti_base::ids::{OfficeId, OfficeIdentity};
use fasti_replication::gossip::clocks::APART;
use fasti_replication::log::graph::{Clock, Graph, Index};
use fasti_replication::replica::Replica;

/// The tolerated difference between two clocks, if one is early and the other late.
const LEEWAY: i64 = 2 * APART;

/// The entries that existed at the time `until`. They include their ancestors, because a witness for an entry has seen those too.
pub(crate) fn there_by(log: &Replica, until: i64, made: i64) -> Clock {
    let graph = log.graph();
    let witnesses = Witnesses::new(log, until, made);

    let branches = graph.now().into_iter();
    let counts =
        branches.map(|(branch, length)| (branch, witnesses.count_existing(graph, branch, length)));
    counts.filter(|(_, count)| *count > 0).collect()
}

/// The office of each key. An office that rotated its key is still one witness.
pub(crate) struct Writers(BTreeMap<OfficeId, OfficeIdentity>);

impl Writers {
    pub(crate) fn of(log: &Replica) -> Self {
        let graph = log.graph();
        let roster = log.roster();
        let tips: Vec<Index> = graph.tips().collect();
        let origin = |key: &OfficeId| (*key, roster.origin(graph, *key, &tips));
        Self(roster.offices().map(origin).collect())
    }

    fn of_entry(&self, graph: &Graph, at: Index) -> OfficeIdentity {
        let key = graph.author(at);
        self.0.get(&key).copied().unwrap_or(OfficeIdentity::from_first_key(key))
    }

    /// Each office's latest time, up to `made`, among the last entries of each branch that an entry descends from.
    fn latest_ancestors(
        &self,
        graph: &Graph,
        at: Index,
        made: i64,
    ) -> BTreeMap<OfficeIdentity, i64> {
        let mut times = BTreeMap::new();
        for ancestor in graph.ends(&graph.clock([at])) {
            let time = graph.node(ancestor).time;
            if time <= made {
                let latest = times.entry(self.of_entry(graph, ancestor)).or_insert(time);
                *latest = time.max(*latest);
            }
        }
        times
    }

    /// Each office's earliest time among its first descendants of an entry.
    fn earliest_descendants(
        &self,
        graph: &Graph,
        at: Index,
        inside: &Clock,
    ) -> BTreeMap<OfficeIdentity, i64> {
        let mut times = BTreeMap::new();
        for (key, office) in &self.0 {
            for descendant in graph.first_descendant(*key, at).filter(|at| graph.is_in(*at, inside))
            {
                let time = graph.node(descendant).time;
                let earliest = times.entry(*office).or_insert(time);
                *earliest = time.min(*earliest);
            }
        }
        times
    }
}

/// The evidence that the entries' times give about one moment.
struct Witnesses {
    /// For each office, the entries that it had seen by then.
    seen: BTreeMap<OfficeIdentity, Clock>,
    /// For each office and branch, the position of its first entry with a later time.
    later: BTreeMap<OfficeIdentity, Clock>,
}

impl Witnesses {
    fn new(log: &Replica, until: i64, made: i64) -> Self {
        let graph = log.graph();
        let writers = Writers::of(log);

        let mut last_entries: BTreeMap<OfficeIdentity, Vec<Index>> = BTreeMap::new();
        let mut later: BTreeMap<OfficeIdentity, Clock> = BTreeMap::new();
        for branch in graph.now().into_keys() {
            let last_before = graph.last_dated(branch, &(i64::MIN..=until));
            if let Some(at) = last_before.and_then(|nth| graph.nth(branch, nth)) {
                last_entries.entry(writers.of_entry(graph, at)).or_default().push(at);
            }

            let first_after = graph.first_dated(branch, &(until.saturating_add(1)..=made));
            if let Some(at) = first_after.and_then(|nth| graph.nth(branch, nth)) {
                let office = writers.of_entry(graph, at);
                later.entry(office).or_default().insert(branch, graph.node(at).nth);
            }
        }

        let seen = last_entries.into_iter().map(|(office, last)| (office, graph.clock(last)));
        Self { seen: seen.collect(), later }
    }

    /// How many of a branch's first `length` entries existed.
    fn count_existing(&self, graph: &Graph, branch: u32, length: u32) -> u32 {
        let existed =
            |nth| graph.nth(branch, nth).is_some_and(|at| self.existed(graph, branch, nth, at));
        // Usually, all of them did.
        if length > 0 && existed(length - 1) {
            return length;
        }

        // A binary search for the first one that did not.
        let mut low = 0;
        let mut high = length;
        while low < high {
            let middle = low + (high - low) / 2;
            if existed(middle) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }

    /// `at` is the `nth` entry of `branch`.
    fn existed(&self, graph: &Graph, branch: u32, nth: u32, at: Index) -> bool {
        let in_favor = self.seen.values().filter(|seen| has_entry(seen, branch, nth)).count();
        if in_favor == 0 {
            return false;
        }

        let ancestors = graph.clock([at]);
        let wrote_later_ancestor = |firsts: &&Clock| {
            firsts.iter().any(|(branch, nth)| has_entry(&ancestors, *branch, *nth))
        };
        let against = self.later.values().filter(wrote_later_ancestor).count();
        in_favor > against
    }
}

fn has_entry(entries: &Clock, branch: u32, nth: u32) -> bool {
    entries.get(&branch).is_some_and(|count| *count > nth)
}

/// What other entries' times show about one entry's.
pub(crate) struct Bounds {
    /// The latest time of another office's entry before which this one did not exist.
    pub(crate) not_before: Option<i64>,
    /// Whether its own time is contradicted by more than [`LEEWAY`].
    pub(crate) impossible: bool,
}

impl Bounds {
    /// Uses only the descendants `inside` the report.
    pub(crate) fn of(
        graph: &Graph,
        writers: &Writers,
        inside: &Clock,
        made: i64,
        at: Index,
    ) -> Self {
        let author = writers.of_entry(graph, at);
        let time = graph.node(at).time;
        let ancestors = writers.latest_ancestors(graph, at, made);
        let descendants = writers.earliest_descendants(graph, at, inside);
        let existed = |moment: i64| {
            let in_favor = descendants.values().filter(|time| **time <= moment).count();
            let against = ancestors.values().filter(|time| **time > moment).count();
            in_favor > against
        };

        let of_others = ancestors.iter().filter(|(office, _)| **office != author);
        let other_times = of_others.map(|(_, time)| *time);
        let not_before = other_times.filter(|time| !existed(time.saturating_sub(1))).max();

        let is_in_future = time > made.saturating_add(LEEWAY);
        let is_too_early = !existed(time.saturating_add(LEEWAY));
        let is_too_late = existed(time.saturating_sub(LEEWAY));
        Self { not_before, impossible: is_in_future || is_too_early || is_too_late }
    }
}
