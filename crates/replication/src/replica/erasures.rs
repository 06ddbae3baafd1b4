//! Erasures, and bodies that are missing without one.
//!
//! An accepted erasure rejects every entry about its subjects that does not descend from it. The erasure stays open, and
//! the bodies stay on disk, until no removal can void it any more. An erasure becomes void if a concurrent entry removes
//! the admin who wrote it.

use std::collections::BTreeSet;

use fasti_base::disk::{Pages, Table};

use super::state_machine::StateMachine;
use crate::log::entry::About;
use crate::log::graph::{Graph, Index};
use crate::log::row::Verdict;

/// The key of the open erasures in [`Table::Meta`].
const OPEN_KEY: &[u8] = b"erasing";

/// The known erasures, and the entries whose bodies must be fetched.
#[derive(Clone, Default)]
pub struct Erasures {
    all: BTreeSet<Index>,
    open: BTreeSet<Index>,
    missing: BTreeSet<Index>,
    /// How many peers were asked since a body last went missing.
    requests: usize,
}

/// Whether an accepted erasure covers an entry about this subject with these parents.
pub fn is_erased(
    graph: &Graph,
    state: &dyn StateMachine,
    subject: &About,
    parents: &[Index],
) -> bool {
    state.erasures_of(subject).into_iter().any(|erasure| covers(graph, erasure, parents))
}

impl Erasures {
    pub(super) fn load(pages: &Pages) -> Self {
        Self { open: pages.read_as(Table::Meta, OPEN_KEY).unwrap_or_default(), ..Self::default() }
    }

    /// All erasures, with any verdict.
    pub fn all(&self) -> &BTreeSet<Index> {
        &self.all
    }

    /// The erasures whose bodies are not destroyed yet.
    pub fn open(&self) -> &BTreeSet<Index> {
        &self.open
    }

    /// The entries that arrived without a body, although no known erasure covers them.
    pub fn missing(&self) -> &BTreeSet<Index> {
        &self.missing
    }

    /// Whether bodies are missing that a member not yet asked may have.
    pub(crate) fn awaits_bodies(&self, members: usize) -> bool {
        !self.missing.is_empty() && self.requests <= members
    }

    /// Whether a finished erasure covers an entry, whose body must then not be stored.
    pub(super) fn has_destroyed(
        &self,
        graph: &Graph,
        state: &dyn StateMachine,
        subject: &About,
        parents: &[Index],
    ) -> bool {
        let destroys = |erasure| !self.open.contains(&erasure) && covers(graph, erasure, parents);
        !self.all.is_empty() && state.erasures_of(subject).into_iter().any(destroys)
    }

    pub(super) fn insert(&mut self, erasure: Index) {
        self.all.insert(erasure);
    }

    pub(super) fn set_open(&mut self, pages: &mut Pages, erasure: Index, is_open: bool) {
        if is_open {
            self.open.insert(erasure);
        } else {
            self.open.remove(&erasure);
        }
        pages.put_as(Table::Meta, OPEN_KEY, &self.open);
    }

    pub(super) fn add_missing(&mut self, at: Index) {
        self.missing.insert(at);
        self.reset_requests();
    }

    pub(super) fn remove_missing(&mut self, at: Index) {
        self.missing.remove(&at);
    }

    pub(super) fn note_request(&mut self) {
        self.requests += 1;
    }

    pub(super) fn reset_requests(&mut self) {
        self.requests = 0;
    }
}

fn covers(graph: &Graph, erasure: Index, parents: &[Index]) -> bool {
    graph.node(erasure).verdict == Verdict::Accepted && !graph.is_ancestor(erasure, parents)
}
