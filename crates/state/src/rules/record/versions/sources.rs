//! [`VersionSource`]: the log entries that produced a version's content. This file orders such sets, in the same way on every
//! node.

use std::collections::BTreeSet;

use fasti_replication::log::graph::{Graph, Index};

/// Entries that together make up a version: one approval, or concurrent edits. Sorted.
pub type VersionSource = Vec<Index>;

/// The edits that no other one descends from. `edits` must have ancestors first.
pub(super) fn heads(graph: &Graph, edits: &[Index]) -> VersionSource {
    let mut heads = Vec::new();
    for at in edits.iter().rev() {
        if !graph.is_ancestor(*at, &heads) {
            heads.push(*at);
        }
    }
    heads.reverse();
    heads
}

/// Whether every entry of one source is among the other's entries or their ancestors.
pub(super) fn precedes(graph: &Graph, earlier: &VersionSource, later: &VersionSource) -> bool {
    earlier.iter().all(|at| graph.is_ancestor(*at, later))
}

/// Sorts ancestors first, in the same order on every node.
pub(super) fn causal_rank(graph: &Graph, source: &VersionSource) -> impl Ord + use<> {
    let depth = source.iter().map(|at| graph.node(*at).depth).max();
    let mut hashes = Vec::from_iter(source.iter().map(|at| graph.node(*at).hash));
    hashes.sort_unstable();
    (depth, source.len(), hashes)
}

/// The sources by [`causal_rank`], without an empty one.
pub(super) fn oldest_first(graph: &Graph, sources: BTreeSet<VersionSource>) -> Vec<VersionSource> {
    let mut sources = Vec::from_iter(sources.into_iter().filter(|source| !source.is_empty()));
    sources.sort_by_cached_key(|source| causal_rank(graph, source));
    sources
}

/// The last `count` sources, oldest first.
pub(super) fn last_sources(
    graph: &Graph,
    sources: BTreeSet<VersionSource>,
    count: usize,
) -> Vec<VersionSource> {
    let mut sources = oldest_first(graph, sources);
    sources.split_off(sources.len().saturating_sub(count))
}

/// The last `count` edits, each as a source of its own, oldest first.
pub(super) fn last_edits(graph: &Graph, edits: &[Index], count: usize) -> Vec<VersionSource> {
    last_sources(graph, edits.iter().map(|at| vec![*at]).collect(), count)
}
