//! Finds the operations of one history by their IDs, and decodes each change only once.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use automerge::ExpandedChange;

use super::history::History;
use crate::operations::{Found, Object, ObjectId, Op, OpId};
use crate::paths::Path;

/// [`Operations::trim`] empties a cache with more operations.
const CACHED_MAX: usize = 65_536;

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
