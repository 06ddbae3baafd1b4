//! Blocks: the unit in which entry headers are stored and cached, 64 in order of arrival. A block has no bodies. It
//! records the ancestry of each entry, so that a query about an old entry needs no earlier block.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use fasti_base::codec::exactly;
use fasti_base::ids::EntryHash;
use serde::{Deserialize, Serialize};

use crate::log::row::{Rejection, Verdict};

/// A local index: an entry's position in this node's order of arrival.
pub type Index = u32;

/// The number of entries in a block. Tests use fewer, so that short histories span many blocks.
pub const BLOCK: u32 = if cfg!(test) { 8 } else { 64 };

/// A vector clock: for each branch, the number of its entries that are included.
pub type Clock = BTreeMap<u32, u32>;

/// Merges `other` into `clock` by the pointwise maximum.
pub(crate) fn raise(clock: &mut Clock, other: &Clock) {
    for (branch, count) in other {
        let known = clock.entry(*branch).or_default();
        *known = (*known).max(*count);
    }
}

/// A vertex of the causal graph: an entry without its body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    /// The entry's hash.
    pub hash: EntryHash,
    /// The number of its [branch](crate::log::graph::Branch).
    pub branch: u32,
    /// Its position in the branch, from 0.
    pub nth: u32,
    /// Its sequence number in its log, from 1.
    pub seq: u64,
    /// One more than the deepest parent's depth. Ordering by depth respects causality.
    pub depth: u32,
    /// The author's previous entry and the parents.
    pub parents: Box<[Index]>,
    /// Milliseconds since 1970, by the author's clock.
    pub time: i64,
    /// See [`crate::log::entry::Link::rules`].
    pub rules: u8,
    /// See [`crate::log::entry::Link::kind`].
    pub kind: u16,
    /// See [`crate::log::entry::Link::counter`].
    pub counter: u32,
    /// The current result of validation.
    pub verdict: Verdict,
}

/// A reference to a [`Node`], which keeps its block in memory.
#[derive(Clone, Debug)]
pub struct At {
    block: Arc<Block>,
    place: usize,
}

impl Deref for At {
    type Target = Node;

    fn deref(&self) -> &Node {
        &self.block.nodes[self.place]
    }
}

/// Up to [`BLOCK`] entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct Block {
    /// The index of the first entry.
    first: Index,
    nodes: Vec<Node>,
    /// For each entry, a bit set of itself and its ancestors in this block.
    under: Vec<u64>,
    /// For each branch, a bit set of its entries in this block.
    of: BTreeMap<u32, u64>,
    /// By position, the ancestry that an entry gets from parents in earlier blocks, unless its ancestors in this block
    /// imply it.
    before: BTreeMap<u8, Clock>,
}

impl Block {
    pub(crate) fn new(first: Index) -> Self {
        Self { first, ..Self::default() }
    }

    /// A placeholder for a block that cannot be read.
    pub(crate) fn unreadable(first: Index) -> Self {
        let mut block = Self::new(first);
        for _ in 0..BLOCK {
            let node = Node {
                hash: EntryHash([0; 32]),
                branch: 0,
                nth: 0,
                seq: 1,
                depth: 0,
                parents: Box::default(),
                time: 0,
                rules: 0,
                kind: 0,
                counter: 0,
                verdict: Verdict::Rejected(Rejection::Malformed),
            };
            block.push(node, 0, Clock::new());
        }
        block
    }

    pub(crate) fn first(&self) -> Index {
        self.first
    }

    pub(crate) fn len(&self) -> u32 {
        self.nodes.len() as u32
    }

    pub(crate) fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// The node of an entry, if it is in this block.
    pub(crate) fn at(self: Arc<Self>, index: Index) -> Option<At> {
        let place = index.checked_sub(self.first)? as usize;
        (place < self.nodes.len()).then_some(At { block: self, place })
    }

    pub(crate) fn set_verdict(&mut self, index: Index, verdict: Verdict) {
        if let Some(node) = self.nodes.get_mut(index.wrapping_sub(self.first) as usize) {
            node.verdict = verdict;
        }
    }

    /// The ancestry of a next entry with these parents: a bit set for this block, and a clock for the earlier entries
    /// that the bit set does not imply. For a parent in an earlier block, `place` returns its branch and position, and
    /// `clock` its vector clock.
    pub(crate) fn below(
        &self,
        parents: &[Index],
        place: impl Fn(Index) -> (u32, u32),
        clock: impl Fn(Index) -> Clock,
    ) -> (u64, Clock) {
        let under = self.below_parents(parents);
        let mut before = Clock::new();
        let mut outside: Vec<Index> =
            parents.iter().copied().filter(|it| *it < self.first).collect();
        // The newest parent usually covers most of the others.
        outside.sort_unstable();
        for parent in outside.into_iter().rev() {
            let (branch, nth) = place(parent);
            let known = before.get(&branch).copied().unwrap_or(0);
            if known.max(self.count(under, branch)) <= nth {
                raise(&mut before, &clock(parent));
            }
        }
        before.retain(|branch, count| *count > self.count(under, *branch));
        (under, before)
    }

    /// Adds the next entry, with its ancestry from [`Block::below`].
    pub(crate) fn push(&mut self, node: Node, under: u64, before: Clock) {
        let place = self.nodes.len();
        if !before.is_empty() {
            self.before.insert(place as u8, before);
        }
        let own = 1 << place;
        *self.of.entry(node.branch).or_default() |= own;
        self.under.push(under | own);
        self.nodes.push(node);
    }

    fn below_parents(&self, parents: &[Index]) -> u64 {
        let inside = parents.iter().filter_map(|it| it.checked_sub(self.first));
        inside.fold(0, |under, it| under | self.under.get(it as usize).copied().unwrap_or(0))
    }

    /// The number of a branch's entries among the entries in `under` and their ancestors.
    fn count(&self, under: u64, branch: u32) -> u32 {
        let inside = self.of.get(&branch).map_or(0, |of| of & under);
        if let Some(last) = inside.checked_ilog2() {
            // An entry descends from all earlier ones in its branch.
            return self.nodes[last as usize].nth + 1;
        }
        let before = self.before.iter().filter(|it| under >> *it.0 & 1 == 1);
        before.filter_map(|(_, clock)| clock.get(&branch)).max().copied().unwrap_or(0)
    }

    /// One component of an entry's vector clock.
    pub(crate) fn knows(&self, index: Index, branch: u32) -> u32 {
        let under = self.under.get(index.wrapping_sub(self.first) as usize);
        under.map_or(0, |under| self.count(*under, branch))
    }

    /// An entry's vector clock, which includes the entry.
    pub(crate) fn clock(&self, index: Index) -> Clock {
        let mut clock = Clock::new();
        let under = self.under.get(index.wrapping_sub(self.first) as usize).copied().unwrap_or(0);
        for (_, before) in self.before.iter().filter(|it| under >> *it.0 & 1 == 1) {
            raise(&mut clock, before);
        }
        for branch in self.of.keys() {
            let count = self.count(under, *branch);
            if count > 0 {
                clock.insert(*branch, count);
            }
        }
        clock
    }

    // ---- On the disk ----

    pub(crate) fn encode(&self) -> Vec<u8> {
        postcard::to_stdvec(&Columns::of(self)).unwrap_or_default()
    }

    /// `None` if the bytes are not a valid block. `first` is the index of its first entry.
    pub(crate) fn decode(first: Index, bytes: &[u8]) -> Option<Self> {
        let Columns { hashes, branches, of, parents, depths, times, counters, rest, before } =
            exactly(bytes).ok()?;
        let (count, mut branches, mut before) = (hashes.len(), branches, before);
        let lengths = [of.len(), parents.len(), depths.len(), times.len(), counters.len()];
        if count > BLOCK as usize || lengths != [count; 5] || rest.len() != count {
            return None;
        }
        let mut block = Self::new(first);
        let (mut depths, mut times) = (sums(depths), sums(times));
        let places = hashes.into_iter().zip(of).zip(parents).zip(counters).zip(rest);
        for ((((hash, of), parents), counter), (rules, kind, verdict)) in places {
            let (branch, next, next_seq) = branches.get_mut(usize::from(of))?;
            let (branch, nth, seq) = (*branch, *next, *next_seq);
            (*next, *next_seq) = (nth.checked_add(1)?, seq.checked_add(1)?);
            let own = first.checked_add(block.len())?;
            let back = |it: u32| own.checked_sub(it).filter(|parent| *parent < own);
            let parents = parents.into_iter().map(back).collect::<Option<Box<[Index]>>>()?;
            let (depth, time) = (depths.next()? as u32, times.next()?);
            let under = block.below_parents(&parents);
            let before = before.remove(&(block.len() as u8)).unwrap_or_default();
            let node = Node {
                hash,
                branch,
                nth,
                seq,
                depth,
                parents,
                time,
                rules,
                kind,
                counter,
                verdict,
            };
            block.push(node, under, before);
        }
        Some(block)
    }
}

/// A stored block. Columns and delta encoding make it compress well.
#[derive(Serialize, Deserialize)]
struct Columns {
    hashes: Vec<EntryHash>,
    /// The block's branches, each with the position and sequence number of its first entry here.
    branches: Vec<(u32, u32, u64)>,
    /// Each entry's branch, as an index into `branches`.
    of: Vec<u8>,
    /// Each parent as a distance back from its child.
    parents: Vec<Vec<u32>>,
    depths: Vec<i64>,
    times: Vec<i64>,
    counters: Vec<u32>,
    /// The rules, kind and verdict.
    rest: Vec<(u8, u16, Verdict)>,
    before: BTreeMap<u8, Clock>,
}

impl Columns {
    fn of(block: &Block) -> Self {
        let nodes = || block.nodes.iter();
        let (mut branches, mut of): (Vec<(u32, u32, u64)>, _) = (Vec::new(), Vec::new());
        for node in nodes() {
            let known = branches.iter().position(|it| it.0 == node.branch);
            of.push(known.unwrap_or(branches.len()) as u8);
            if known.is_none() {
                branches.push((node.branch, node.nth, node.seq));
            }
        }
        let back = |(own, node): (Index, &Node)| node.parents.iter().map(|it| own - it).collect();
        Self {
            hashes: nodes().map(|it| it.hash).collect(),
            branches,
            of,
            parents: (block.first..).zip(nodes()).map(back).collect(),
            depths: differences(nodes().map(|it| i64::from(it.depth))),
            times: differences(nodes().map(|it| it.time)),
            counters: nodes().map(|it| it.counter).collect(),
            rest: nodes().map(|it| (it.rules, it.kind, it.verdict)).collect(),
            before: block.before.clone(),
        }
    }
}

/// Delta-encodes a sequence. [`sums`] reverses it.
fn differences(numbers: impl Iterator<Item = i64>) -> Vec<i64> {
    let mut last = 0_i64;
    numbers.map(|it| it.wrapping_sub(std::mem::replace(&mut last, it))).collect()
}

fn sums(differences: Vec<i64>) -> impl Iterator<Item = i64> {
    differences.into_iter().scan(0_i64, |sum, it| {
        *sum = sum.wrapping_add(it);
        Some(*sum)
    })
}
