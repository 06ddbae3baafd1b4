//! The shared document. Only the node writes it, so its changes form a chain, and a length names a version.

use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::num::NonZeroU64;
use std::sync::Arc;

use automerge::transaction::{Transactable as _, Transaction};
use automerge::{
    ActorId, Automerge, AutomergeError, Change, ChangeHash, ExpandedChange, ObjId, ObjType, ROOT,
    ReadDoc as _, legacy,
};
use serde_json::{Value, json};

use crate::error::Error;
use crate::json::{self, Size};
use crate::paths::{POLICIES, Path, TODAY};

/// Every actor ID of a node starts with these bytes.
pub const NODE_ACTOR_PREFIX: [u8; 4] = [0xfa, 0x57, 0x10, 0x0d];

/// Each change counts as this much history.
pub(crate) const CHANGE_BYTES: usize = 256;
/// The latest changes are kept in their encoded form up to this size, because encoding one again reads the document.
const RECENT_BYTES_MAX: usize = 256 << 10;

pub(crate) struct Shared {
    pub(crate) document: Automerge,
    pub(crate) size: Size,
    /// Each change's hash and last operation counter, in order.
    chain: Vec<(ChangeHash, u64)>,
    positions: HashMap<ChangeHash, usize>,
    actors: HashSet<ActorId>,
    recent: VecDeque<Vec<u8>>,
    /// The keys that the next update writes again, even if their values are unchanged.
    stale: BTreeSet<Path>,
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
        let (recent, stale) = Default::default();
        Self { document, size, chain, positions, actors, recent, stale, saved: None }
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

    /// Writes the day and some policies as one change, if any differ or are stale.
    pub(crate) fn update(
        &mut self,
        [today, time_zone]: [&str; 2],
        policies: &[(String, Option<Value>)],
    ) -> Result<Option<Vec<u8>>, Error> {
        let ids = HashSet::<&str>::from_iter(policies.iter().map(|(id, _)| id.as_str()));
        let is_due = |path: &Path| path.get(1).is_none_or(|id| ids.contains(&**id));
        let (mut tx, size) = (self.document.transaction(), &mut self.size);
        for path in self.stale.extract_if(.., is_due) {
            json::remove(&mut tx, size, &path)?;
        }
        for (key, text) in [(TODAY, today), ("time_zone", time_zone)] {
            json::set(&mut tx, size, &ROOT, key, Some(&json!(text)))?;
        }
        let map = root_map(&mut tx, POLICIES)?;
        for (id, policy) in policies {
            json::set(&mut tx, size, &map, id, policy.as_ref())?;
        }
        let change = tx.commit().0.and_then(|hash| self.document.get_change_by_hash(&hash));
        Ok(change.map(|change| self.record(&change)))
    }

    /// Has the next update write these keys again. Returns the IDs of the policies that it must include.
    pub(crate) fn mark_stale(&mut self, paths: BTreeSet<Path>) -> BTreeSet<String> {
        let mut ids = BTreeSet::new();
        for path in paths {
            let exists = |length| json::has(&self.document, &path[..length]);
            match &path[..] {
                [root] if &**root == POLICIES => ids.extend(self.policy_ids()),
                [_, id, ..] if exists(2) => ids.extend([id.to_string()]),
                _ => {}
            }
            if exists(path.len()) {
                self.stale.insert(path);
            }
        }
        ids
    }

    /// Makes later operations' counters higher than `counter`, by writing `today` again.
    ///
    /// If one batch removes a value and adds a lower-numbered one, Automerge's patches keep the removed value. An empty
    /// change cannot skip counters, because a saved document with one does not load.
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
        let change = Change::from(ExpandedChange {
            operations: vec![operation],
            seq: previous
                .filter(|previous| *previous.actor == actor)
                .map_or(1, |previous| previous.seq + 1),
            actor_id: actor,
            hash: None,
            start_op: NonZeroU64::MIN.saturating_add(counter),
            time: 0,
            message: None,
            deps: last,
            extra_bytes: Vec::new(),
            author: None,
        });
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

/// An actor ID of the node, from any 12 bytes.
pub(crate) fn node_actor(seed: &[u8]) -> ActorId {
    ActorId::from([&NODE_ACTOR_PREFIX, &seed[..12]].concat())
}

pub(crate) fn is_node(actor: &ActorId) -> bool {
    actor.to_bytes().starts_with(&NODE_ACTOR_PREFIX)
}

/// The map under a key of the root, which is created if necessary.
pub(crate) fn root_map(tx: &mut Transaction<'_>, key: &str) -> Result<ObjId, AutomergeError> {
    json::map_at(tx, &[key], None).map_or_else(|| tx.put_object(ROOT, key, ObjType::Map), Ok)
}
