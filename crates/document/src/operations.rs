//! Finds operations by their IDs, and the keys of the document that they touch.
//!
//! An Automerge change is a list of *operations*, each of which edits one map, list or text. Its *path* is cut off at
//! the unit that the node writes: a keystroke anywhere in a policy's title touches `policies/P-1/terms/title`.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use automerge::legacy::{Key, ObjectId, Op, OpId, OpType};
use automerge::{ExpandedChange, ObjType};

use crate::history::History;
use crate::paths::{EDITS, POLICIES, Path, TERMS};

/// [`Operations::trim`] empties a cache with more operations.
const CACHED_MAX: usize = 65_536;

/// An operation in a decoded change.
#[derive(Clone)]
pub(crate) struct Found {
    change: Arc<ExpandedChange>,
    offset: usize,
}

/// A map, a list or a text.
pub(crate) struct Object {
    pub(crate) kind: ObjType,
    pub(crate) depth: usize,
    path: Path,
    /// Whether its keys continue its path.
    has_fields: bool,
}

/// A cache of decoded changes of one history. Each keystroke in a text refers to the change that made it.
#[derive(Default)]
pub(crate) struct Operations {
    changes: HashMap<usize, Arc<ExpandedChange>>,
    objects: HashMap<OpId, Arc<Object>>,
    /// The number of operations in `changes`.
    cached: usize,
    /// The number of operations that were decoded since a caller has reset it.
    pub(crate) decoded: usize,
}

impl Found {
    /// The operation with this ID, if the change has it.
    pub(crate) fn in_change(change: &Arc<ExpandedChange>, id: &OpId) -> Option<Self> {
        let offset = usize::try_from(id.0.checked_sub(change.start_op.get())?).ok()?;
        (id.1 == change.actor_id && offset < change.operations.len())
            .then(|| Self { change: Arc::clone(change), offset })
    }

    pub(crate) fn op(&self) -> &Op {
        &self.change.operations[self.offset]
    }
}

impl Object {
    pub(crate) fn root() -> Self {
        Self { kind: ObjType::Map, depth: 0, path: Path::new(), has_fields: true }
    }

    /// The object that an operation on this one makes, if it makes one.
    pub(crate) fn child(&self, op: &Op) -> Option<Self> {
        let OpType::Make(kind) = op.action else { return None };
        let path = self.path_of(&op.key);
        let has_fields = kind == ObjType::Map && self.has_fields && has_fields(&path);
        Some(Self { kind, depth: self.depth + 1, path, has_fields })
    }

    /// The path that an operation on this object touches.
    pub(crate) fn path_of(&self, key: &Key) -> Path {
        let mut path = self.path.clone();
        path.extend(self.field(key).map(Arc::from));
        path
    }

    /// The key, if it is a part of paths.
    pub(crate) fn field<'a>(&self, key: &'a Key) -> Option<&'a str> {
        match key {
            Key::Map(name) if self.has_fields => Some(name),
            _ => None,
        }
    }
}

impl Operations {
    /// Empties it if it is too large to keep for the next edit.
    pub(crate) fn trim(&mut self) {
        if self.cached + self.objects.len() > CACHED_MAX {
            *self = Self::default();
        }
    }

    pub(crate) fn memory(&self) -> usize {
        (self.cached + self.objects.len()) * size_of::<Op>()
    }

    /// The paths that a change touches.
    pub(crate) fn touched(&mut self, history: &History, at: usize) -> BTreeSet<Path> {
        let mut paths = BTreeSet::new();
        let Some(change) = self.change(history, at) else { return paths };
        for op in &change.operations {
            paths.extend(
                self.object(history, &change, &op.obj).map(|object| object.path_of(&op.key)),
            );
        }
        paths
    }

    pub(crate) fn change(&mut self, history: &History, at: usize) -> Option<Arc<ExpandedChange>> {
        if let Some(change) = self.changes.get(&at) {
            return Some(Arc::clone(change));
        }
        let change = history.change(at)?.decode();
        self.cached += change.operations.len() + 1;
        self.decoded += change.operations.len();
        Some(Arc::clone(self.changes.entry(at).or_insert(Arc::new(change))))
    }

    /// An operation, and the position of its change in the history.
    pub(crate) fn find(&mut self, history: &History, id: &OpId) -> Option<(usize, Found)> {
        let at = history.position_of_operation(id)?;
        Some((at, Found::in_change(&self.change(history, at)?, id)?))
    }

    /// An object that the history or the `current` change has made.
    pub(crate) fn object(
        &mut self,
        history: &History,
        current: &Arc<ExpandedChange>,
        id: &ObjectId,
    ) -> Option<Arc<Object>> {
        let ObjectId::Id(id) = id else {
            return Some(Arc::new(Object::root()));
        };
        if let Some(object) = self.objects.get(id) {
            return Some(Arc::clone(object));
        }
        let found = Found::in_change(current, id).or_else(|| Some(self.find(history, id)?.1))?;
        let parent = self.object(history, current, &found.op().obj)?;
        let object = Arc::new(parent.child(found.op())?);
        self.objects.insert(id.clone(), Arc::clone(&object));
        Some(object)
    }
}

/// Whether the keys of the map at this path are parts of paths too.
fn has_fields(path: &Path) -> bool {
    let keys = Vec::from_iter(path.iter().map(|key| &**key));
    matches!(keys[..], [EDITS] | [POLICIES] | [POLICIES, _] | [POLICIES, _, TERMS])
}
