//! Some of one event's edits, and the search for those that a merge must read.
//!
//! A merge needs only the live values. If a policy's text was rewritten 500 times in a row, only the last of those edits is live,
//! and a merge need not read the others.
//!
//! [`Footprints`] index the paths of each edit. With them, a search leaves out the edits whose values were all replaced. Without
//! them, it returns every entry. A merge has the same result either way.
//!
//! Two kinds of edit keep a conflict open. One with an overwrite mark replaced a value that users can still choose. One with a
//! rival stores the other version of a text in which passages clashed.

use std::rc::Rc;
use std::sync::Arc;

use fasti_events::overwrite;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::statement::{EDIT, EventEdit, Statement};

use super::footprints::{Footprint, Footprints};

#[derive(Clone)]
pub(crate) struct EditSet<'a> {
    pub(super) graph: &'a Graph,
    /// Ancestors first. Only the edits that `includes` accepts are in the set.
    pub(super) entries: Arc<[Index]>,
    pub(super) includes: Rc<dyn Fn(Index) -> bool + 'a>,
    /// `None` unless the event is a policy with a long history.
    pub(super) footprints: Option<Arc<Footprints>>,
}

impl<'a> EditSet<'a> {
    /// `None` for an entry that is not in the set.
    pub(super) fn read(&self, at: Index) -> Option<EventEdit> {
        if !(self.includes)(at) || self.graph.node(at).kind != EDIT {
            return None;
        }
        match Statement::read(self.graph, at)? {
            Statement::Edit(edit) => Some(edit),
            _ => None,
        }
    }

    /// At least the edits with the latest writes to the selected paths, ancestors first.
    pub(super) fn live(&self, selects: &dyn Fn(&str) -> bool) -> Vec<Index> {
        self.live_within(&|_| true, selects)
    }

    /// Like [`Self::live`] for all fields. An event also exists if its only edits have no fields.
    pub(super) fn live_or_empty(&self) -> Vec<Index> {
        let live = self.live(&|_| true);
        if live.is_empty() { self.entries.to_vec() } else { live }
    }

    /// Like [`Self::live`], for a part of the set. The caller must still leave out the entries outside that part.
    pub(super) fn live_within(
        &self,
        within: &dyn Fn(Index) -> bool,
        selects: &dyn Fn(&str) -> bool,
    ) -> Vec<Index> {
        let Some(footprints) = &self.footprints else { return self.entries.to_vec() };
        let includes = |at| within(at) && (self.includes)(at);
        let always_replaces = |_: &Footprint, _: &str| true;
        Vec::from_iter(footprints.live(self.graph, &includes, selects, &always_replaces))
    }

    /// Like [`Self::live`] for all fields, but a write with an overwrite mark replaces no earlier one.
    pub(super) fn live_or_overwritten(&self) -> Vec<Index> {
        let Some(footprints) = &self.footprints else { return self.entries.to_vec() };
        let is_field = |path: &str| !overwrite::is_mark(path);
        let replaces = |edit: &Footprint, path: &str| !edit.writes(&overwrite::mark(path));
        Vec::from_iter(footprints.live(self.graph, &*self.includes, &is_field, &replaces))
    }

    /// At least the edits that store a rival.
    pub(super) fn with_rivals(&self) -> Vec<Index> {
        match &self.footprints {
            Some(footprints) => footprints.matching(|edit| edit.has_rival),
            None => self.entries.to_vec(),
        }
    }

    /// Whether the footprints show two concurrent edits, which a search may have left out.
    pub(super) fn lists_concurrent_edits(&self) -> bool {
        let Some(footprints) = &self.footprints else { return false };
        footprints.has_concurrent_edits(self.graph, &*self.includes)
    }

    /// Whether the footprints show a removal of a selected path, which a search may have left out.
    pub(super) fn lists_removal(&self, selects: impl Fn(&str) -> bool) -> bool {
        let Some(footprints) = &self.footprints else { return false };
        let removals = footprints.matching(|edit| edit.removed.iter().any(|path| selects(path)));
        removals.into_iter().any(&*self.includes)
    }

    /// The subset that `selects` accepts.
    pub(super) fn only(&self, selects: impl Fn(Index) -> bool + 'a) -> Self {
        let included = Rc::clone(&self.includes);
        let includes = Rc::new(move |at| selects(at) && included(at));
        Self { includes, ..self.clone() }
    }
}
