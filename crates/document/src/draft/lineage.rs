//! Finds a draft's own changes, and checks that all of them descend from one base and lead to one head.
//!
//! The network's document is called `shared` here. The draft's own changes are those that `shared` lacks, the last of them is
//! its head, and a `position` is an index among them. A draft that has merged newer changes of the document is refused, because
//! Automerge may have mixed two edits of one value.

use std::collections::{HashMap, HashSet};

use automerge::{ActorId, Automerge, Change, ChangeHash, ObjId};
use serde_json::Value;

use super::error::{ACTORS_MAX, DraftError};
use crate::ancestors::Ancestors;
use crate::check;
use crate::error::Refusal::{self, Malformed};
use crate::error::require;
use crate::origin::is_from_office;
use crate::wire::Scanned;

/// The limit on the ranges in all sets of ancestors. Two interleaved branches need a quadratic number.
const RANGES_MAX: usize = 1 << 20;

/// The changes of a draft, and their place in the network's document.
#[derive(Default)]
pub(super) struct Lineage {
    pub(super) base: Vec<ChangeHash>,
    /// The hashes of the log entries that the base's heads derive from.
    pub(super) base_entries: Vec<[u8; 32]>,
    /// The latest time of the base's heads, as a Unix time in seconds.
    base_time: i64,
    /// Each follows its dependencies.
    pub(super) own: Vec<Own>,
    /// The positions of each actor's changes.
    pub(super) actors: HashMap<ActorId, Vec<usize>>,
    positions: HashMap<ChangeHash, usize>,
    /// The highest operation counter of the base.
    pub(super) base_max_op: u64,
    /// The highest operation counter of the base or any own change so far.
    max_op: u64,
    /// Counts toward [`RANGES_MAX`].
    ranges: usize,
}

/// A change that the network's document lacks.
pub(super) struct Own {
    pub(super) change: Change,
    /// The positions of the draft's changes that it descends from, with its own.
    pub(super) ancestors: Ancestors,
}

impl Lineage {
    pub(super) fn of(shared: &Automerge, sent: &[Scanned]) -> Result<Self, DraftError> {
        let changes = own_changes(shared, sent)?;
        let Some(first) = changes.first() else { return Ok(Self::default()) };

        let mut lineage = Self::from_base(shared, first.deps());
        // A draft may take newer changes before its first edit. Those are part of its base.
        if has_newer_change(shared, sent, &lineage.base) {
            return Err(DraftError::Merged);
        }
        for change in changes {
            lineage.add(shared, change)?;
        }

        let all = Ancestors::from_ranges(std::iter::once(0..lineage.own.len()));
        if lineage.own.last().is_some_and(|last| last.ancestors != all) {
            return Err(DraftError::SeveralHeads);
        }
        Ok(lineage)
    }

    fn from_base(shared: &Automerge, base: &[ChangeHash]) -> Self {
        let heads =
            Vec::from_iter(base.iter().filter_map(|hash| shared.get_change_meta_by_hash(hash)));
        let max_op = heads.iter().map(|head| head.max_op).max().unwrap_or(0);
        let messages = heads.iter().filter_map(|head| head.message.as_deref());
        let base_entries = messages.flat_map(entries_in).collect();
        let base_time = heads.iter().map(|head| head.timestamp).max().unwrap_or(0);
        Self {
            base: base.to_vec(),
            base_entries,
            base_time,
            base_max_op: max_op,
            max_op,
            ..Self::default()
        }
    }

    /// When each own change was made, as a Unix time in microseconds. A change without a time counts as newer than any other.
    ///
    /// Automerge counts whole seconds. A change gets the end of its second, so that it follows the edits which its user saw then.
    pub(super) fn times(&self) -> Vec<i64> {
        let time_of = |own: &Own| match own.change.timestamp() {
            0 => i64::MAX,
            // The device's clock can be behind.
            second => second.max(self.base_time).saturating_mul(1_000_000).saturating_add(999_999),
        };
        self.own.iter().map(time_of).collect()
    }

    fn add(&mut self, shared: &Automerge, change: Change) -> Result<(), DraftError> {
        let deps = change.deps();
        let parents =
            Vec::from_iter(deps.iter().filter_map(|dep| self.positions.get(dep).copied()));
        let is_on_base = match parents[..] {
            [] => deps == self.base,
            _ => deps.iter().all(|dep| self.positions.contains_key(dep) || self.base.contains(dep)),
        };
        if !is_on_base {
            return Err(DraftError::Merged);
        }

        let position = self.own.len();
        let ancestors = self.ancestors(&parents, position)?;
        self.check_actor(shared, &change, &ancestors)?;
        let counters = parents.iter().map(|at| self.own[*at].change.max_op());
        check::check_counter(&change, counters.fold(self.base_max_op, u64::max), self.max_op)?;

        self.max_op = self.max_op.max(change.max_op());
        self.actors.entry(change.actor_id().clone()).or_default().push(position);
        self.positions.insert(change.hash(), position);
        self.own.push(Own { change, ancestors });
        if self.actors.len() > ACTORS_MAX {
            return Err(DraftError::TooComplex);
        }
        Ok(())
    }

    fn ancestors(&mut self, parents: &[usize], position: usize) -> Result<Ancestors, DraftError> {
        let inherited = parents.iter().flat_map(|at| self.own[*at].ancestors.ranges());
        let mut ranges = Vec::from_iter(inherited.take(RANGES_MAX));
        ranges.push(position..position + 1);

        self.ranges += ranges.len();
        if self.ranges > RANGES_MAX {
            return Err(DraftError::TooComplex);
        }
        Ok(Ancestors::from_ranges(ranges))
    }

    /// Checks that a change continues the history of an actor that is no office's.
    fn check_actor(
        &self,
        shared: &Automerge,
        change: &Change,
        ancestors: &Ancestors,
    ) -> Result<(), Refusal> {
        let earlier = self.actors.get(change.actor_id()).map_or(&[][..], Vec::as_slice);
        let follows = match earlier.last() {
            Some(last) => ancestors.contains(*last),
            None => !has_actor(shared, change.actor_id()),
        };
        require(follows && change.seq() == earlier.len() as u64 + 1, Refusal::ForkedActor)
    }
}

/// Parses the changes that the document lacks, without repetitions. It has all of their other dependencies.
fn own_changes(shared: &Automerge, sent: &[Scanned]) -> Result<Vec<Change>, DraftError> {
    let is_shared = |hash: &ChangeHash| shared.get_change_meta_by_hash(hash).is_some();
    let all = HashSet::<ChangeHash>::from_iter(sent.iter().map(|change| change.hash));
    let mut taken = HashSet::new();
    let mut changes = Vec::new();

    for scanned in sent {
        if is_shared(&scanned.hash) || taken.contains(&scanned.hash) {
            continue;
        }
        let change = check::parse(scanned)?;

        // An office that is behind must not take another office's change for the user's edit.
        if is_from_office(change.message().unwrap_or_default()) {
            return Err(DraftError::UnknownBase);
        }
        require(!change.deps().is_empty(), Refusal::Foreign)?;
        match change.deps().iter().find(|dep| !taken.contains(*dep) && !is_shared(dep)) {
            Some(dep) if all.contains(dep) => {
                return Err(Malformed("it precedes a change that it depends on").into());
            }
            Some(_) => return Err(DraftError::UnknownBase),
            None => {}
        }

        taken.insert(scanned.hash);
        changes.push(change);
    }
    Ok(changes)
}

/// Whether one of the sent changes is in the document, and the base does not descend from it.
fn has_newer_change(shared: &Automerge, sent: &[Scanned], base: &[ChangeHash]) -> bool {
    let hashes = sent.iter().map(|change| change.hash);
    let known: HashSet<ChangeHash> =
        hashes.filter(|hash| shared.get_change_meta_by_hash(hash).is_some()).collect();

    // The usual draft has none of the document's changes, so the newer ones need not be listed.
    !known.is_empty()
        && shared.get_changes_meta(base).iter().any(|newer| known.contains(&newer.hash))
}

/// The entries that the message of an office's change names.
fn entries_in(message: &str) -> Vec<[u8; 32]> {
    let message = serde_json::from_str::<Value>(message).unwrap_or_default();
    let merged = message["merges"].as_array().into_iter().flatten();
    let texts = merged.chain([&message["entry"]]).filter_map(Value::as_str);
    texts.filter_map(|text| hex::decode(text).ok()?.try_into().ok()).collect()
}

/// Automerge has no other way to look up an actor.
fn has_actor(shared: &Automerge, actor: &ActorId) -> bool {
    shared.import_obj(&format!("1@{actor}")).is_ok_and(|id| id != ObjId::Root)
}
