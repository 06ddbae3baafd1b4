//! The operations of a decoded Automerge change, and the keys of the document that they touch.
//!
//! Each operation edits one map, list or text. Its path is shortened to the value that the node writes as a whole: a
//! keystroke anywhere in a policy's title touches `policies/P-1/terms/title`.
//!
//! Automerge exposes operations only in its undocumented `legacy` module. The rest of this crate gets those types from here.

use std::sync::Arc;

pub(crate) use automerge::legacy::{ElementId, Key, ObjectId, Op, OpId, OpType};
use automerge::{ExpandedChange, ObjType};

use crate::paths::{POLICIES, Path, TERMS};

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

/// Whether the keys of the map at this path are parts of paths too.
fn has_fields(path: &Path) -> bool {
    let keys = Vec::from_iter(path.iter().map(|key| &**key));
    matches!(keys[..], [POLICIES] | [POLICIES, _] | [POLICIES, _, TERMS])
}
