//! Compares vector clocks with explicit ancestor sets, in histories with forks.

use std::collections::BTreeSet;

use fasti_base::time::Rng;

use super::generated::{History, append, roll};
use super::*;

#[test]
fn a_clock_says_what_a_walk_finds() {
    let mut forks = 0;
    for seed in 0..300 {
        let mut rng = Rng(seed);
        let history = History::random(&mut rng, 40);
        let mut digests = BTreeSet::new();
        for _ in 0..2 {
            let disk = Arc::new(Memory::default());
            let room = [0, usize::MAX][roll(&mut rng, 2)];
            let mut graph = Graph::new(disk.clone(), room);
            for at in history.order(&mut rng) {
                append(&mut graph, &history, at);
                if roll(&mut rng, 3) == 0 {
                    disk.commit(&graph.save().unwrap());
                }
                // As after a restart.
                if roll(&mut rng, 10) == 0 {
                    disk.commit(&graph.save().unwrap());
                    graph = Graph::new(disk.clone(), room);
                    graph.load(room).unwrap();
                }
            }
            let index = |at: usize| graph.index(&history.headers[at].hash).unwrap();
            for new in 0..history.headers.len() {
                let clock = graph.clock([index(new)]);
                for old in 0..history.headers.len() {
                    let is_ancestor = history.under[new] >> old & 1 == 1;
                    let said = graph.is_ancestor(index(old), &[index(new)]);
                    assert_eq!(said, is_ancestor, "seed {seed}: {old} under {new}");
                    assert_eq!(graph.is_in(index(old), &clock), is_ancestor, "seed {seed}");
                }
                assert_eq!(clock.values().sum::<u32>(), history.under[new].count_ones());
                assert_eq!(graph.heads_of(&clock), [index(new)], "seed {seed}");
            }
            let mut heads: Vec<EntryHash> =
                graph.heads_of(&graph.now()).into_iter().map(|at| graph.node(at).hash).collect();
            heads.sort();
            assert_eq!(heads, graph.heads());
            assert_first_over(&graph, &history, seed);
            assert_dates(&graph, seed);
            digests.insert((graph.digest().0, graph.heads(), graph.forks().collect::<Vec<_>>()));
            forks += graph.forks().count();
        }
        assert_eq!(digests.len(), 1, "seed {seed}: the order of arrival decides");
    }
    assert!(forks > 300, "hardly anybody signed two histories");
}

/// Checks each office's first descendants of an entry.
fn assert_first_over(graph: &Graph, history: &History, seed: u64) {
    let headers = &history.headers;
    for at in (0..headers.len()).step_by(5) {
        let knows = |it: usize| history.under[it] >> at & 1 == 1;
        for office in (0..4).map(|it| OfficeId([it; 32])) {
            let is_first = |it: &usize| {
                let before = history.prev[*it];
                headers[*it].log.author == office && knows(*it) && !before.is_some_and(knows)
            };
            let first = (0..headers.len()).filter(is_first).map(|it| headers[it].hash);
            let found = graph.first_descendant(office, graph.index(&headers[at].hash).unwrap());
            let found: BTreeSet<EntryHash> = found.map(|it| graph.node(it).hash).collect();
            assert_eq!(found, first.collect(), "seed {seed}");
        }
    }
}

/// Checks each branch's first and last entry in a time range.
fn assert_dates(graph: &Graph, seed: u64) {
    for (branch, count) in graph.now() {
        for (from, to) in (-1..50).step_by(5).flat_map(|from| [(from, from + 3), (from, 60)]) {
            let is_in = |nth: &u32| {
                let date = graph.node(graph.nth(branch, *nth).unwrap()).time;
                (from..=to).contains(&date)
            };
            let first = (0..count).find(is_in);
            assert_eq!(graph.first_dated(branch, &(from..=to)), first, "seed {seed}");
            let last = (0..count).rev().find(is_in);
            assert_eq!(graph.last_dated(branch, &(from..=to)), last, "seed {seed}");
        }
    }
}
