//! An Automerge document with an index of its changes: who made each, and which ones it descends from.
//!
//! A `position` is a change's index in [`History::links`]. A client's change is *answered* once a change of the node descends from
//! it. A `past` is a set of changes with all of their ancestors. Bytes *count as history* if they add to a document's [`Size`],
//! but to no current value.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use automerge::transaction::{CommitOptions, Transaction};
use automerge::{ActorId, Automerge, AutomergeError, Change, ChangeHash, PatchLog, ReadDoc as _};

use super::actors::Author;
use crate::ancestors::Ancestors;
use crate::error::Error;
use crate::json::Size;
use crate::operations::OpId;

/// Each change counts as this much history, and each gap in its ancestors as `GAP_BYTES` more.
const CHANGE_BYTES: usize = 256;
const GAP_BYTES: usize = 16;
/// Each operation counter that a client uses or skips counts as this much history. That keeps counters within 32 bits.
const COUNTER_BYTES: usize = 2;
/// Changes are applied in batches of about this many operations, because Automerge first expands all of them.
const APPLY_OPERATIONS: usize = 20_000;
/// The same in bytes. Automerge stores a batch's values in one block, and each edit within it keeps a further copy of its rest.
const APPLY_BYTES: usize = 8 << 10;

/// A document and its index.
#[derive(Clone, Default)]
pub(crate) struct History {
    pub(crate) document: Automerge,
    pub(crate) size: Size,
    /// All changes, each after its dependencies.
    pub(crate) links: Vec<IndexedChange>,
    /// The positions of the clients' changes.
    pub(crate) edits: Vec<usize>,
    /// Those that no change of the node descends from. They are the last ones, because answers come in order.
    pub(crate) unanswered: BTreeMap<usize, Change>,
    /// The node's changes and their ancestors.
    pub(crate) answered: Ancestors,
    /// The highest operation counter of any change.
    pub(crate) max_op: u64,
    /// The chunks to append to the stored ones.
    pub(crate) unstored: Vec<Vec<u8>>,
    positions: HashMap<ChangeHash, usize>,
    actors: HashMap<ActorId, ChangeAuthor>,
    /// The positions of the changes of [`Author::Node`].
    updates: Vec<usize>,
    /// The changes that are in the index, but not yet in the document.
    unapplied: Vec<Change>,
    unapplied_operations: usize,
    unapplied_bytes: usize,
}

/// A change in the index.
#[derive(Clone)]
pub(crate) struct IndexedChange {
    pub(crate) hash: ChangeHash,
    pub(crate) author: Author,
    /// Its actor's number.
    pub(crate) actor: usize,
    /// The position of its actor's previous change.
    pub(crate) previous: Option<usize>,
    pub(crate) parents: Box<[usize]>,
    /// Including itself.
    pub(crate) ancestors: Ancestors,
    pub(crate) max_op: u64,
}

/// A writer of changes.
#[derive(Clone)]
struct ChangeAuthor {
    /// Actors are numbered in the order of their first changes.
    number: usize,
    /// The positions of its changes.
    changes: Vec<usize>,
}

impl History {
    /// Adds a stored change. Call [`Self::apply`] after the last one.
    pub(crate) fn load(&mut self, change: Change, author: Author) -> Result<(), Error> {
        if !change.deps().iter().all(|dep| self.has(dep)) {
            return Err(Error::Damaged);
        }
        self.push(change, author);
        let is_full =
            self.unapplied_operations >= APPLY_OPERATIONS || self.unapplied_bytes >= APPLY_BYTES;
        if is_full { self.apply() } else { Ok(()) }
    }

    /// Adds a new change whose dependencies it has. The document gets it with [`Self::apply`].
    pub(crate) fn add(&mut self, change: Change, author: Author) {
        self.unstored.push(change.raw_bytes().to_vec());
        self.push(change, author);
    }

    /// Applies the added changes. Discard the history after an error.
    pub(crate) fn apply(&mut self) -> Result<(), Error> {
        let Some(last) = self.unapplied.last().map(Change::hash) else { return Ok(()) };
        self.unapplied_operations = 0;
        self.unapplied_bytes = 0;
        self.document.apply_changes(std::mem::take(&mut self.unapplied))?;
        match self.document.get_change_meta_by_hash(&last) {
            Some(_) => Ok(()),
            None => Err(Error::Damaged),
        }
    }

    /// Makes a change of the node that descends from `past` and from nothing else, unless `write` changes nothing.
    pub(crate) fn write(
        &mut self,
        past: &Ancestors,
        options: CommitOptions,
        write: impl FnOnce(&mut Transaction<'_>, &mut Size) -> Result<(), AutomergeError>,
    ) -> Result<(), Error> {
        let heads = self.hashes(&self.heads(past));
        let mut tx = if heads == self.document.get_heads() {
            self.document.transaction()
        } else {
            let at_heads = self.document.transaction_at(PatchLog::inactive(), &heads);
            at_heads.map_err(AutomergeError::from)?
        };
        write(&mut tx, &mut self.size)?;

        let (hash, _patches) = tx.commit_with(options);
        if let Some(change) = hash.and_then(|hash| self.document.get_change_by_hash(&hash)) {
            self.index(&change, Author::Node);
            self.unstored.push(change.raw_bytes().to_vec());
        }
        Ok(())
    }

    pub(crate) fn has(&self, hash: &ChangeHash) -> bool {
        self.positions.contains_key(hash)
    }

    pub(crate) fn change(&self, position: usize) -> Option<Change> {
        let stored = || self.document.get_change_by_hash(&self.links.get(position)?.hash);
        self.unanswered.get(&position).cloned().or_else(stored)
    }

    /// Unknown hashes are left out.
    pub(crate) fn positions(&self, hashes: &[ChangeHash]) -> Vec<usize> {
        hashes.iter().filter_map(|hash| self.positions.get(hash).copied()).collect()
    }

    /// Sorted, like Automerge's heads.
    pub(crate) fn hashes(&self, positions: &[usize]) -> Vec<ChangeHash> {
        let mut hashes = Vec::from_iter(positions.iter().map(|at| self.links[*at].hash));
        hashes.sort_unstable();
        hashes
    }

    /// These changes and all that they descend from.
    pub(crate) fn ancestors(&self, positions: &[usize]) -> Ancestors {
        positions.iter().fold(Ancestors::default(), |all, at| all.union(&self.links[*at].ancestors))
    }

    /// The changes of a set that no other one descends from, the latest first.
    pub(crate) fn heads(&self, past: &Ancestors) -> Vec<usize> {
        self.latest(past, |range| range.last())
    }

    /// The same among the changes of the node.
    pub(crate) fn node_heads(&self, past: &Ancestors) -> Vec<usize> {
        self.latest(past, |range| last_within(&self.updates, range))
    }

    /// The same among the changes of clients.
    pub(crate) fn client_heads(&self, past: &Ancestors) -> Vec<usize> {
        self.latest(past, |range| last_within(&self.edits, range))
    }

    /// The highest operation counter of these changes.
    pub(crate) fn max_op_at(&self, positions: &[usize]) -> u64 {
        positions.iter().map(|at| self.links[*at].max_op).max().unwrap_or(0)
    }

    /// The positions of an actor's changes, by sequence number.
    pub(crate) fn changes_of(&self, actor: &ActorId) -> &[usize] {
        self.actors.get(actor).map_or(&[], |actor| &actor.changes)
    }

    pub(crate) fn actor_count(&self) -> usize {
        self.actors.len()
    }

    /// The position of the only change that can have an operation.
    pub(crate) fn position_of_operation(&self, id: &OpId) -> Option<usize> {
        let own = self.changes_of(&id.1);
        own.get(own.partition_point(|at| self.links[*at].max_op < id.0)).copied()
    }

    /// The heads of `past` among one kind of change. `last_in` finds the last change of that kind in a range.
    fn latest(
        &self,
        past: &Ancestors,
        last_in: impl Fn(Range<usize>) -> Option<usize>,
    ) -> Vec<usize> {
        let mut rest = past.clone();
        let mut heads = Vec::new();
        loop {
            let Some(head) = rest.ranges().rev().find_map(&last_in) else { return heads };
            rest = rest.without(&self.links[head].ancestors);
            heads.push(head);
        }
    }

    /// Indexes a change, counts its size, and queues it for [`Self::apply`].
    fn push(&mut self, change: Change, author: Author) {
        let mut bytes = change.raw_bytes().len();
        if author == Author::Client {
            let counters = change.max_op().saturating_sub(self.max_op).max(change.len() as u64);
            bytes += counters as usize * COUNTER_BYTES;
            self.edits.push(self.links.len());
            self.unanswered.insert(self.links.len(), change.clone());
        }
        self.size.add_history(bytes);

        self.index(&change, author);
        self.unapplied_operations += change.len() + 1;
        self.unapplied_bytes += change.raw_bytes().len();
        self.unapplied.push(change);
    }

    /// Gives a change the next position. A change of the node answers all of its ancestors.
    fn index(&mut self, change: &Change, author: Author) {
        let hash = change.hash();
        let max_op = change.max_op();
        let at = self.links.len();

        let parents = self.positions(change.deps());
        let own = std::iter::once(at..at + 1);
        let ancestors = Ancestors::from_ranges(self.ancestors(&parents).ranges().chain(own));
        let gaps = ancestors.ranges().count() - 1;
        self.size.add_history(CHANGE_BYTES + gaps * GAP_BYTES);

        if author == Author::Node {
            self.updates.push(at);
            self.answered = self.answered.union(&ancestors);
            self.unanswered.retain(|edit, _| !ancestors.contains(*edit));
        }

        let next_number = self.actors.len();
        let actor = self.actors.entry(change.actor_id().clone());
        let actor = actor.or_insert(ChangeAuthor { number: next_number, changes: Vec::new() });
        let previous = actor.changes.last().copied();
        actor.changes.push(at);

        self.max_op = self.max_op.max(max_op);
        self.positions.insert(hash, at);
        self.links.push(IndexedChange {
            hash,
            author,
            actor: actor.number,
            previous,
            parents: parents.into(),
            ancestors,
            max_op,
        });
    }
}

fn last_within(sorted: &[usize], range: Range<usize>) -> Option<usize> {
    let before = &sorted[..sorted.partition_point(|at| *at < range.end)];
    before.last().copied().filter(|at| *at >= range.start)
}
