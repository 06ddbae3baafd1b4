//! What dates are worth. Each entry has one by its author's clock, which may be wrong, or lie. But whoever writes upon an entry has
//! seen it, and whatever it builds upon was there before it: so each office's dates say something of others' entries as well.
//!
//! An entry was there by a moment if more offices say so than say otherwise:
//! - those say so that wrote it, or something upon it, by then;
//! - those say otherwise that wrote it, or something that it builds upon, after that. What has a date after the report was made
//!   says nothing.
//!
//! So it takes as many offices to move a date as know better.

use std::collections::BTreeMap;

use fasti_base::ids::{OfficeId, OfficeIdentity};
use fasti_replication::gossip::clocks::APART;
use fasti_replication::log::graph::{Clock, Graph, Index};
use fasti_replication::replica::Replica;

/// Two clocks that are apart from the others', one this way and one that, are still taken for right.
const LEEWAY: i64 = 2 * APART;

/// What was there by a moment. What an entry builds upon is in it whenever the entry is: whoever says that this was there has seen
/// that too.
pub(super) fn there_by(log: &Replica, until: i64, made: i64) -> Clock {
    let (graph, said) = (log.graph(), Said::new(log, until, made));
    let there = |(branch, count)| (branch, said.there(graph, branch, count));
    graph.now().into_iter().map(there).filter(|it| it.1 > 0).collect()
}

/// The offices by their keys: one that took new ones still is one.
pub(super) struct Writers(BTreeMap<OfficeId, OfficeIdentity>);

impl Writers {
    pub(super) fn of(log: &Replica) -> Self {
        let (graph, roster) = (log.graph(), log.roster());
        let tips: Vec<Index> = graph.tips().collect();
        let origin = |key: &OfficeId| (*key, roster.origin(graph, *key, &tips));
        Self(roster.offices().map(origin).collect())
    }

    fn of_entry(&self, graph: &Graph, at: Index) -> OfficeIdentity {
        let key = graph.author(at);
        self.0.get(&key).copied().unwrap_or(OfficeIdentity::from_first_key(key))
    }
}

/// What the dates of all entries say of a moment.
struct Said {
    /// Of each office what it had seen with all that has a date by then.
    seen: BTreeMap<OfficeIdentity, Clock>,
    /// Of each office from where on its histories have entries with later dates.
    later: BTreeMap<OfficeIdentity, Clock>,
}

impl Said {
    fn new(log: &Replica, until: i64, made: i64) -> Self {
        let (graph, writers) = (log.graph(), Writers::of(log));
        let (mut last, mut first) = (Vec::new(), Vec::new());
        for branch in graph.now().into_keys() {
            let by = graph.last_dated(branch, &(i64::MIN..=until));
            last.extend(by.and_then(|nth| graph.nth(branch, nth)));
            let after = graph.first_dated(branch, &(until.saturating_add(1)..=made));
            first.extend(after.and_then(|nth| graph.nth(branch, nth)).map(|at| (branch, at)));
        }
        let mut of_office: BTreeMap<OfficeIdentity, Vec<Index>> = BTreeMap::new();
        for at in last {
            of_office.entry(writers.of_entry(graph, at)).or_default().push(at);
        }
        let mut later: BTreeMap<OfficeIdentity, Clock> = BTreeMap::new();
        for (branch, at) in first {
            later
                .entry(writers.of_entry(graph, at))
                .or_default()
                .insert(branch, graph.node(at).nth);
        }
        Self {
            seen: of_office.into_iter().map(|(office, all)| (office, graph.clock(all))).collect(),
            later,
        }
    }

    /// How many entries of a history were there.
    fn there(&self, graph: &Graph, branch: u32, count: u32) -> u32 {
        let was_there =
            |nth| graph.nth(branch, nth).is_some_and(|at| self.was_there(graph, branch, nth, at));
        // Mostly all of them were.
        if count > 0 && was_there(count - 1) {
            return count;
        }
        let (mut there, mut not) = (0, count);
        while there < not {
            let middle = there + (not - there) / 2;
            match was_there(middle) {
                true => there = middle + 1,
                false => not = middle,
            }
        }
        there
    }

    fn was_there(&self, graph: &Graph, branch: u32, nth: u32, at: Index) -> bool {
        let has = |seen: &&Clock| seen.get(&branch).is_some_and(|count| *count > nth);
        let say_so = self.seen.values().filter(has).count();
        if say_so == 0 {
            return false;
        }
        let below = graph.clock([at]);
        let is_below = |first: (&u32, &u32)| below.get(first.0).is_some_and(|it| it > first.1);
        say_so > self.later.values().filter(|firsts| firsts.iter().any(is_below)).count()
    }
}

/// What others' dates say of one entry.
pub(super) struct Bounds {
    /// It was not there before.
    pub(super) not_before: Option<i64>,
    /// Its own date can't be.
    pub(super) impossible: bool,
}

impl Bounds {
    /// As far as is known from what a report is made of.
    pub(super) fn of(
        graph: &Graph,
        writers: &Writers,
        inside: &Clock,
        made: i64,
        at: Index,
    ) -> Self {
        let (author, time) = (writers.of_entry(graph, at), graph.node(at).time);
        let mut below: BTreeMap<OfficeIdentity, i64> = BTreeMap::new();
        for last in graph.ends(&graph.clock([at])) {
            let date = graph.node(last).time;
            if date <= made {
                let latest = below.entry(writers.of_entry(graph, last)).or_insert(date);
                *latest = date.max(*latest);
            }
        }
        let mut above: BTreeMap<OfficeIdentity, i64> = BTreeMap::new();
        for (key, office) in &writers.0 {
            let first = graph.first_descendant(*key, at).filter(|it| graph.is_in(*it, inside));
            for date in first.map(|it| graph.node(it).time) {
                let earliest = above.entry(*office).or_insert(date);
                *earliest = date.min(*earliest);
            }
        }
        let there_by = |moment: i64| {
            let say_so = above.values().filter(|it| **it <= moment).count();
            say_so > below.values().filter(|it| **it > moment).count()
        };
        let others = below.iter().filter(|it| *it.0 != author).map(|it| *it.1);
        let not_before = others.filter(|date| !there_by(date.saturating_sub(1))).max();
        let impossible = time > made.saturating_add(LEEWAY)
            || !there_by(time.saturating_add(LEEWAY))
            || there_by(time.saturating_sub(LEEWAY));
        Self { not_before, impossible }
    }
}
