//! Header blocks: entry headers are stored and cached in blocks of 64, in order of arrival. A block has no bodies. It
//! records the ancestry of each entry, so that a query about an old entry needs no earlier block.
//!
//! An entry's ancestry is a vector [`Clock`]. To save space, a block stores it in two parts: a bit set of the ancestors
//! inside the block, and a clock for those outside. Most entries inherit that clock from a parent in the block, and store
//! none.
//!
//! For example, a block starts with entry 64, whose parent is 60, and continues with its child 65. Entry 64 has the bit set
//! `0b01` and stores the clock of 60. Entry 65 has `0b11` and stores no clock, because that of 64 applies.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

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
pub(crate) fn merge_clock(clock: &mut Clock, other: &Clock) {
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

/// An entry's place in its branch.
#[derive(Clone, Copy)]
pub(crate) struct Position {
    pub(crate) branch: u32,
    pub(crate) nth: u32,
}

/// The ancestors of an entry, as its block stores them.
#[derive(Default)]
pub(crate) struct Ancestry {
    /// A bit set of those in the block.
    inside: u64,
    /// Those in earlier blocks, unless the entries in `inside` imply them.
    outside: Clock,
}

/// Up to [`BLOCK`] entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct Block {
    /// The index of the first entry.
    first: Index,
    nodes: Vec<Node>,
    /// For each entry, a bit set of itself and its ancestors in this block. Bit `n` stands for `nodes[n]`.
    ancestors: Vec<u64>,
    /// For each branch, a bit set of its entries in this block.
    by_branch: BTreeMap<u32, u64>,
    /// By position, the ancestry that an entry gets from parents in earlier blocks, unless its ancestors in this block
    /// imply it.
    outside: BTreeMap<u8, Clock>,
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
            block.push(node, Ancestry::default());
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

    /// The ancestry of a next entry with these parents. `position` and `clock` look up a parent in an earlier block.
    pub(crate) fn ancestry_of_next(
        &self,
        parents: &[Index],
        position: impl Fn(Index) -> Position,
        clock: impl Fn(Index) -> Clock,
    ) -> Ancestry {
        let inside = self.ancestors_inside(parents);
        let mut earlier: Vec<Index> =
            parents.iter().copied().filter(|parent| *parent < self.first).collect();
        earlier.sort_unstable();

        // The newest parent usually covers most of the others.
        let mut outside = Clock::new();
        for parent in earlier.into_iter().rev() {
            let Position { branch, nth } = position(parent);
            let covered =
                outside.get(&branch).copied().unwrap_or(0).max(self.count(inside, branch));
            let is_covered = covered > nth;
            if !is_covered {
                merge_clock(&mut outside, &clock(parent));
            }
        }
        outside.retain(|branch, count| *count > self.count(inside, *branch));
        Ancestry { inside, outside }
    }

    /// Adds the next entry, with its ancestry from [`Block::ancestry_of_next`].
    pub(crate) fn push(&mut self, node: Node, Ancestry { inside, outside }: Ancestry) {
        let place = self.nodes.len();
        if !outside.is_empty() {
            self.outside.insert(place as u8, outside);
        }
        let own_bit = 1 << place;
        *self.by_branch.entry(node.branch).or_default() |= own_bit;
        self.ancestors.push(inside | own_bit);
        self.nodes.push(node);
    }

    /// The bit set of these parents and their ancestors in this block.
    fn ancestors_inside(&self, parents: &[Index]) -> u64 {
        parents.iter().fold(0, |set, parent| set | self.ancestors_of(*parent))
    }

    /// The bit set of an entry and its ancestors. Empty if the entry is not in this block.
    fn ancestors_of(&self, index: Index) -> u64 {
        let place = index.checked_sub(self.first);
        place.and_then(|place| self.ancestors.get(place as usize)).copied().unwrap_or(0)
    }

    /// The clocks that the entries in a bit set get from earlier blocks.
    fn outside_clocks(&self, set: u64) -> impl Iterator<Item = &Clock> {
        let in_set = self.outside.iter().filter(move |(place, _)| (set >> **place) & 1 == 1);
        in_set.map(|(_, clock)| clock)
    }

    /// The number of a branch's entries among the entries in a bit set and their ancestors.
    fn count(&self, set: u64, branch: u32) -> u32 {
        let in_branch = self.by_branch.get(&branch).map_or(0, |entries| entries & set);
        // The highest bit is the branch's newest entry in the set.
        if let Some(last) = in_branch.checked_ilog2() {
            // An entry descends from all earlier ones in its branch.
            return self.nodes[last as usize].nth + 1;
        }
        self.outside_clocks(set).filter_map(|clock| clock.get(&branch)).max().copied().unwrap_or(0)
    }

    /// The number of a branch's entries that are this entry or its ancestors.
    pub(crate) fn clock_component(&self, index: Index, branch: u32) -> u32 {
        self.count(self.ancestors_of(index), branch)
    }

    /// An entry's vector clock, which includes the entry.
    pub(crate) fn clock(&self, index: Index) -> Clock {
        let ancestors = self.ancestors_of(index);
        let mut clock = Clock::new();
        for outside in self.outside_clocks(ancestors) {
            merge_clock(&mut clock, outside);
        }
        for branch in self.by_branch.keys() {
            let count = self.count(ancestors, *branch);
            if count > 0 {
                clock.insert(*branch, count);
            }
        }
        clock
    }

    // ---- On the disk ----

    pub(crate) fn encode(&self) -> Vec<u8> {
        postcard::to_vec(&Columns::of(self)).unwrap_or_default()
    }

    /// `None` if the bytes are not a valid block. `first` is the index of its first entry.
    pub(crate) fn decode(first: Index, bytes: &[u8]) -> Option<Self> {
        let mut columns: Columns = postcard::from_bytes_exact(bytes).ok()?;
        if !columns.has_valid_lengths() {
            return None;
        }

        let mut block = Self::new(first);
        let mut depths = sums(columns.depths);
        let mut times = sums(columns.times);
        for (place, distances) in columns.parents.into_iter().enumerate() {
            // The entry takes its branch's next position and sequence number.
            let next_in_branch = columns.branches.get_mut(usize::from(columns.of[place]))?;
            let NextInBranch { branch, nth, seq } = *next_in_branch;
            next_in_branch.nth = nth.checked_add(1)?;
            next_in_branch.seq = seq.checked_add(1)?;

            let index = first.checked_add(block.len())?;
            let parent =
                |distance: u32| index.checked_sub(distance).filter(|parent| *parent < index);
            let parents = distances.into_iter().map(parent).collect::<Option<Box<[Index]>>>()?;
            let inside = block.ancestors_inside(&parents);
            let outside = columns.before.remove(&(place as u8)).unwrap_or_default();

            let (rules, kind, verdict) = columns.rest[place];
            let node = Node {
                hash: columns.hashes[place],
                branch,
                nth,
                seq,
                depth: depths.next()? as u32,
                parents,
                time: times.next()?,
                rules,
                kind,
                counter: columns.counters[place],
                verdict,
            };
            block.push(node, Ancestry { inside, outside });
        }
        Some(block)
    }
}

/// A stored block. Columns and delta encoding make it compress well.
#[derive(Serialize, Deserialize)]
struct Columns {
    hashes: Vec<EntryHash>,
    /// The block's branches, each with the position and sequence number of its first entry here.
    branches: Vec<NextInBranch>,
    /// Each entry's branch, as an index into `branches`.
    of: Vec<u8>,
    /// Each parent as a distance back from its child.
    parents: Vec<Vec<u32>>,
    /// This column and the next hold [`differences`].
    depths: Vec<i64>,
    times: Vec<i64>,
    counters: Vec<u32>,
    /// The rules, kind and verdict.
    rest: Vec<(u8, u16, Verdict)>,
    /// [`Block::outside`].
    before: BTreeMap<u8, Clock>,
}

/// The position and sequence number of a branch's next entry, while a block is read from its start.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct NextInBranch {
    branch: u32,
    nth: u32,
    seq: u64,
}

impl Columns {
    fn of(block: &Block) -> Self {
        let nodes = || block.nodes.iter();
        let mut branches: Vec<NextInBranch> = Vec::new();
        let mut of = Vec::new();
        for node in nodes() {
            let listed = branches.iter().position(|listed| listed.branch == node.branch);
            of.push(listed.unwrap_or(branches.len()) as u8);
            if listed.is_none() {
                branches.push(NextInBranch { branch: node.branch, nth: node.nth, seq: node.seq });
            }
        }

        let distances = |(index, node): (Index, &Node)| {
            node.parents.iter().map(|parent| index - parent).collect()
        };
        Self {
            hashes: nodes().map(|node| node.hash).collect(),
            branches,
            of,
            parents: (block.first..).zip(nodes()).map(distances).collect(),
            depths: differences(nodes().map(|node| i64::from(node.depth))),
            times: differences(nodes().map(|node| node.time)),
            counters: nodes().map(|node| node.counter).collect(),
            rest: nodes().map(|node| (node.rules, node.kind, node.verdict)).collect(),
            before: block.outside.clone(),
        }
    }

    /// Whether the entries fit into a block, and each of their columns has one value for each.
    fn has_valid_lengths(&self) -> bool {
        let count = self.hashes.len();
        let lengths = [
            self.of.len(),
            self.parents.len(),
            self.depths.len(),
            self.times.len(),
            self.counters.len(),
            self.rest.len(),
        ];
        count <= BLOCK as usize && lengths.iter().all(|length| *length == count)
    }
}

/// Delta-encodes a sequence. [`sums`] reverses it.
fn differences(numbers: impl Iterator<Item = i64>) -> Vec<i64> {
    let mut last = 0_i64;
    numbers.map(|number| number.wrapping_sub(std::mem::replace(&mut last, number))).collect()
}

fn sums(differences: Vec<i64>) -> impl Iterator<Item = i64> {
    differences.into_iter().scan(0_i64, |sum, difference| {
        *sum = sum.wrapping_add(difference);
        Some(*sum)
    })
}
