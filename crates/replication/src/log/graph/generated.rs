//! Random causal histories, for the tests of the graph and of the state that depends on it.
#![allow(clippy::unwrap_used)]

use fasti_base::ids::{EntryHash, Incarnation, LogId, OfficeId};
use fasti_base::time::Rng;

use super::{Graph, Index};
use crate::log::row::Header;
use crate::statement::EDIT;

/// A possible set of entries, in the order in which they were written.
#[derive(Default)]
pub struct History {
    /// The entries. The other lists use the same positions.
    pub headers: Vec<Header>,
    /// Each entry's predecessor in its log, and its other parents.
    pub(super) prev: Vec<Option<usize>>,
    parents: Vec<Vec<usize>>,
    /// For each entry, a bit set of itself and its ancestors.
    pub under: Vec<u128>,
}

/// A random number less than `below`.
pub fn roll(rng: &mut Rng, below: usize) -> usize {
    (rng.next() % below as u64) as usize
}

/// The positions of the set bits.
pub fn places(bits: u128) -> impl Iterator<Item = usize> {
    (0..128).filter(move |at| bits >> at & 1 == 1)
}

impl History {
    /// Four authors with two logs each, who have seen some of each other's entries. Occasionally, a log forks.
    pub fn random(rng: &mut Rng, length: usize) -> Self {
        let mut history = Self::default();
        for _ in 0..length {
            let author = OfficeId([roll(rng, 4) as u8; 32]);
            let log = LogId { author, incarnation: Incarnation(rng.next() % 2) };
            let own = (0..history.headers.len()).filter(|at| history.headers[*at].log == log);
            let own: Vec<usize> = own.collect();
            let prev = match own.last() {
                Some(_) if roll(rng, 8) == 0 => own.get(roll(rng, own.len() + 1)).copied(),
                last => last.copied(),
            };
            let mut known = prev.map_or(0, |prev| history.under[prev]);
            for under in &history.under {
                if roll(rng, 4) == 0 {
                    known |= under;
                }
            }
            history.add(rng, log, prev, known);
        }
        history
    }

    fn add(&mut self, rng: &mut Rng, log: LogId, prev: Option<usize>, known: u128) {
        let at = self.headers.len();
        let mut hash = [0; 32];
        for part in hash.as_chunks_mut().0 {
            *part = rng.next().to_be_bytes();
        }
        let is_head = |at: &usize| places(known).all(|o| o == *at || self.under[o] >> at & 1 == 0);
        let parents = places(known).filter(|at| Some(*at) != prev).filter(is_head);
        self.parents.push(parents.collect());
        self.prev.push(prev);
        let seq = prev.map_or(0, |prev| self.headers[prev].seq) + 1;
        let header = Header::bare(EntryHash(hash), log, seq);
        // Times sometimes decrease, as after a clock correction.
        let time = at as i64 + i64::from(hash[0] % 8);
        self.headers.push(Header { time, kind: EDIT, ..header });
        self.under.push(known | 1 << at);
    }

    /// A random causal order of arrival.
    pub fn order(&self, rng: &mut Rng) -> Vec<usize> {
        let (mut order, mut held) = (Vec::new(), 0_u128);
        while order.len() < self.headers.len() {
            let is_ready =
                |at: &usize| held >> at & 1 == 0 && self.under[*at] & !held & !(1 << at) == 0;
            let ready: Vec<usize> = (0..self.headers.len()).filter(is_ready).collect();
            let next = ready[roll(rng, ready.len())];
            held |= 1 << next;
            order.push(next);
        }
        order
    }

    /// An entry's parents as indexes in a graph, which must hold them all.
    pub fn parents(&self, graph: &Graph, at: usize) -> Box<[Index]> {
        let parents = self.prev[at].iter().chain(&self.parents[at]);
        parents.map(|it| graph.index(&self.headers[*it].hash).unwrap()).collect()
    }
}

#[cfg(test)]
pub(crate) fn append(graph: &mut Graph, history: &History, at: usize) -> Index {
    let parents = history.parents(graph, at);
    graph.append(&history.headers[at], parents)
}
