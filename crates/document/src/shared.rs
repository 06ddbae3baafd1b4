//! The shared document. Only the node writes it, so its changes form a chain, and a length names a version.

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;

use automerge::transaction::{Transactable as _, Transaction};
use automerge::{
    ActorId, Automerge, AutomergeError, Change, ChangeHash, ObjId, ObjType, ROOT, ReadDoc as _,
    legacy,
};
use serde_json::{Value, json};

use crate::actors;
use crate::error::Error;
use crate::json::{self, Size};
use crate::paths::{POLICIES, Path, TODAY};

/// Each change counts as this much history.
pub(crate) const CHANGE_BYTES: usize = 256;
/// The latest changes are kept in their encoded form up to this size, because encoding one again reads the document.
const RECENT_BYTES_MAX: usize = 256 << 10;

pub(crate) struct Shared {
    pub(crate) document: Automerge,
    pub(crate) size: Size,
    /// The length at which it was loaded.
    pub(crate) loaded: usize,
    /// Each change's hash and last operation counter, in order.
    chain: Vec<(ChangeHash, u64)>,
    positions: HashMap<ChangeHash, usize>,
    actors: HashSet<ActorId>,
    recent: VecDeque<Vec<u8>>,
    /// The length after each policy's last change, since the document was loaded.
    changed: HashMap<String, usize>,
    /// The result of [`Self::save`], until the next change.
    saved: Option<Arc<[u8]>>,
}

impl Shared {
    /// Continues a document under a new actor.
    pub(crate) fn new(mut document: Automerge, size: Size, actor: ActorId) -> Self {
        let (mut chain, mut actors) = (Vec::new(), HashSet::new());
        for change in document.get_changes_meta(&[]) {
            chain.push((change.hash, change.max_op));
            actors.insert(change.actor.into_owned());
        }
        let positions = chain.iter().enumerate().map(|(at, (hash, _))| (*hash, at)).collect();
        document.set_actor(actor);
        let (recent, changed) = Default::default();
        Self {
            document,
            size,
            loaded: chain.len(),
            chain,
            positions,
            actors,
            recent,
            changed,
            saved: None,
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.chain.len()
    }

    /// The heads of the first `length` changes.
    pub(crate) fn heads_at(&self, length: usize) -> Vec<ChangeHash> {
        Vec::from_iter(self.chain[..length].last().map(|(hash, _)| *hash))
    }

    /// The last operation counter of the first `length` changes.
    pub(crate) fn max_op_at(&self, length: usize) -> u64 {
        self.chain[..length].last().map_or(0, |(_, max_op)| *max_op)
    }

    pub(crate) fn hashes_from(&self, position: usize) -> impl Iterator<Item = ChangeHash> {
        self.chain[position..].iter().map(|(hash, _)| *hash)
    }

    pub(crate) fn position(&self, hash: &ChangeHash) -> Option<usize> {
        self.positions.get(hash).copied()
    }

    /// The position of the only change that can have an operation with this counter.
    pub(crate) fn position_of_counter(&self, counter: u64) -> Option<usize> {
        Some(self.chain.partition_point(|(_, max_op)| *max_op < counter))
            .filter(|at| *at < self.len())
    }

    pub(crate) fn has_actor(&self, actor: &ActorId) -> bool {
        self.actors.contains(actor)
    }

    pub(crate) fn change(&self, position: usize) -> Option<Change> {
        match (position + self.recent.len()).checked_sub(self.len()) {
            Some(at) => Change::try_from(&self.recent.get(at)?[..]).ok(),
            None => self.document.get_change_by_hash(&self.chain.get(position)?.0),
        }
    }

    /// The encoded changes from a position on.
    pub(crate) fn changes_from(&self, position: usize) -> Vec<Vec<u8>> {
        if let Some(at) = (position + self.recent.len()).checked_sub(self.len()) {
            return self.recent.range(at..).cloned().collect();
        }
        let changes = self.document.get_changes(&self.heads_at(position));
        changes.iter().map(|change| change.raw_bytes().to_vec()).collect()
    }

    pub(crate) fn save(&mut self) -> Arc<[u8]> {
        Arc::clone(self.saved.get_or_insert_with(|| self.document.save().into()))
    }

    pub(crate) fn policy_ids(&self) -> Vec<String> {
        let policies = json::map_at(&self.document, &[POLICIES], None);
        policies.map(|policies| self.document.keys(policies).collect()).unwrap_or_default()
    }

    /// Writes the day and some policies as one change, if any differ.
    pub(crate) fn update(
        &mut self,
        [today, time_zone]: [&str; 2],
        policies: &[(String, Option<Value>)],
    ) -> Result<Option<Vec<u8>>, Error> {
        let length = self.len() + 1;
        let (mut tx, size) = (self.document.transaction(), &mut self.size);
        for (key, text) in [(TODAY, today), ("time_zone", time_zone)] {
            json::set(&mut tx, size, &ROOT, key, Some(&json!(text)))?;
        }
        let map = root_map(&mut tx, POLICIES)?;
        for (id, policy) in policies {
            let before = tx.pending_ops();
            json::set(&mut tx, size, &map, id, policy.as_ref())?;
            if tx.pending_ops() > before {
                self.changed.insert(id.clone(), length);
            }
        }
        let change = tx.commit().0.and_then(|hash| self.document.get_change_by_hash(&hash));
        Ok(change.map(|change| self.record(&change)))
    }

    /// Whether a path may have changed after the first `length` changes, which must include all loaded ones.
    pub(crate) fn has_changed(&self, path: &Path, length: usize) -> bool {
        match path.get(1) {
            Some(id) => self.changed.get(&**id).is_some_and(|changed| *changed > length),
            None => self.len() > length,
        }
    }

    /// Makes later operations' counters higher than `counter`, by writing `today` again.
    ///
    /// A later update then wins over a branch's value, so a repair need not copy it. An empty change cannot skip counters,
    /// because a saved document with one does not load.
    pub(crate) fn skip_counters(&mut self, counter: u64) -> Result<Option<Vec<u8>>, Error> {
        let (Some((automerge::Value::Scalar(today), ObjId::Id(old, writer, _))), true) =
            (self.document.get(ROOT, TODAY)?, counter > self.max_op_at(self.len()))
        else {
            return Ok(None);
        };
        let operation = legacy::Op {
            action: legacy::OpType::Put(today.into_owned()),
            obj: legacy::ObjectId::Root,
            key: legacy::Key::Map(TODAY.into()),
            pred: vec![legacy::OpId(old, writer)].into(),
            insert: false,
        };
        let actor = self.document.get_actor().clone();
        let last = self.heads_at(self.len());
        let previous = last.first().and_then(|hash| self.document.get_change_meta_by_hash(hash));
        let seq = previous.filter(|last| *last.actor == actor).map_or(1, |last| last.seq + 1);
        let change = actors::change(actor, seq, last, counter + 1, vec![operation]);
        self.document.apply_changes([change.clone()])?;
        Ok(Some(self.record(&change)))
    }

    fn record(&mut self, change: &Change) -> Vec<u8> {
        self.positions.insert(change.hash(), self.len());
        self.chain.push((change.hash(), change.max_op()));
        self.actors.insert(change.actor_id().clone());
        self.size.total += CHANGE_BYTES;
        self.size.history += CHANGE_BYTES;
        self.saved = None;
        self.recent.push_back(change.raw_bytes().to_vec());
        let mut bytes: usize = self.recent.iter().map(Vec::len).sum();
        while bytes > RECENT_BYTES_MAX {
            bytes -= self.recent.pop_front().map_or(bytes, |oldest| oldest.len());
        }
        change.raw_bytes().to_vec()
    }
}

/// The map under a key of the root, which is created if necessary.
pub(crate) fn root_map(tx: &mut Transaction<'_>, key: &str) -> Result<ObjId, AutomergeError> {
    json::map_at(tx, &[key], None).map_or_else(|| tx.put_object(ROOT, key, ObjType::Map), Ok)
}
