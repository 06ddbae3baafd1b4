//! Merges the statements about one calendar or event into its rule, as in an observed-remove set.
//!
//! Each statement has the whole rule, so it repeats the parts that its admin did not change. Only its changes count. For example,
//! Denver releases "case 12" while Boston adds "audit", and so writes "case 12; audit". Only "audit" remains.

use std::collections::BTreeMap;

use fasti_base::level::Level;
use fasti_replication::bodies::retention::Keep;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::replica::Replica;

use super::{Rule, reasons};

/// Below this level, a statement sets all that it repeats.
const CHANGES_ONLY: Level = Level(6);

/// An accepted statement, with the parts that it changes.
struct Change<'a> {
    at: Index,
    keep: &'a Keep,
    sets_period: bool,
    /// The reasons of the holds that it places.
    placed: Vec<String>,
}

pub(super) fn rule(log: &Replica, statements: &BTreeMap<Index, Keep>) -> Rule {
    let graph = log.graph();
    if let [latest] = graph.standing(statements)[..] {
        return stated(latest);
    }

    // Ancestors have lower indexes, so their changes are known first.
    let mut changes: Vec<Change<'_>> = Vec::new();
    for (&at, keep) in statements.iter().filter(|(at, _)| log.is_accepted(**at)) {
        let seen: Vec<_> = changes.iter().filter(|old| graph.is_ancestor(old.at, &[at])).collect();
        let before = merge(graph, &seen);
        let after = stated(keep);

        // An admin who repeats a whole rule means to confirm it.
        let sets_all = after == before || log.levels().at(graph, &[at]) < CHANGES_ONLY;
        let sets_period = sets_all || after.months != before.months;
        let mut placed = after.holds;
        placed.retain(|reason| sets_all || !before.holds.contains(reason));
        changes.push(Change { at, keep, sets_period, placed });
    }
    merge(graph, &changes.iter().collect::<Vec<_>>())
}

/// `changes` has ancestors first.
fn merge(graph: &Graph, changes: &[&Change<'_>]) -> Rule {
    let heads = latest(graph, changes.iter().copied());
    if let [head] = heads[..] {
        return stated(head.keep);
    }

    // Of concurrent periods, the longest applies. One without months means forever.
    let setters = latest(graph, changes.iter().copied().filter(|change| change.sets_period));
    let periods: Option<Vec<u16>> = setters.iter().map(|change| change.keep.months).collect();
    let months = periods.and_then(|periods| periods.into_iter().max());

    let mut texts: Vec<&String> = heads.iter().filter_map(|head| head.keep.hold.as_ref()).collect();
    texts.sort();
    let mut holds = reasons(texts);
    holds.retain(|reason| is_in_force(graph, changes, reason));
    Rule { months, holds }
}

/// Whether a statement placed the hold that no release has seen.
fn is_in_force(graph: &Graph, changes: &[&Change<'_>], reason: &String) -> bool {
    let releases = changes.iter().filter(|change| !reasons(&change.keep.hold).contains(reason));
    let releases: Vec<Index> = releases.map(|change| change.at).collect();
    let mut placements = changes.iter().filter(|change| change.placed.contains(reason));
    placements.any(|change| !graph.is_ancestor(change.at, &releases))
}

/// Those of the changes from which no other descends.
fn latest<'a>(
    graph: &Graph,
    changes: impl DoubleEndedIterator<Item = &'a Change<'a>>,
) -> Vec<&'a Change<'a>> {
    let mut heads: Vec<&Change<'_>> = Vec::new();
    for change in changes.rev() {
        if !heads.iter().any(|head| graph.is_ancestor(change.at, &[head.at])) {
            heads.push(change);
        }
    }
    heads
}

fn stated(keep: &Keep) -> Rule {
    Rule { months: keep.months, holds: reasons(&keep.hold) }
}
