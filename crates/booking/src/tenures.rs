//! A resource's ownership: a sequence of tenures that begins with its definition.
//!
//! A tenure ends with the entry that begins the next one. The former owner's entries still take effect without a grant only if
//! they are ancestors of that entry, which means that its author knew them.
//!
//! For example, an admin moves a room from Denver to Boston while Denver is offline. The bookings that Denver grants in the
//! meantime become requests again, and wait for Boston's grant.

use std::collections::BTreeMap;

use fasti_base::ids::{EntryHash, OfficeId};
use fasti_base::mutation::{Mutation, is};
use fasti_replication::log::graph::{Graph, Index};
use serde::{Deserialize, Serialize};

/// A period in which one office owns a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Tenure {
    pub(crate) owner: OfficeId,
    /// The entry that begins it.
    pub(crate) since: Index,
    pub(crate) hash: EntryHash,
}

/// How a tenure began. A takeover sorts first, because its admin did not know of a concurrent handover.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum How {
    TakenOver,
    HandedOn,
}

/// An author's authority over a resource in one entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Right {
    /// The author owned the resource, so the entry is an operation.
    Owner,
    /// The author owned the resource according to the entry's ancestors, but a concurrent assignment overrides that.
    Lapsed,
    /// Another office owned the resource according to the entry's ancestors.
    None,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Tenures {
    /// The effective tenures, never empty. Each one's first entry is an ancestor of the next one's.
    path: Vec<Tenure>,
    /// The candidates to succeed each tenure, by the hash of its first entry. The first candidate wins.
    next: BTreeMap<EntryHash, BTreeMap<(How, EntryHash), Tenure>>,
}

impl Tenures {
    /// Starts with the tenure that the definition begins.
    pub(crate) fn new(first: Tenure) -> Self {
        Self { path: vec![first], next: BTreeMap::new() }
    }

    /// The owner according to all known entries.
    pub(crate) fn owner(&self) -> OfficeId {
        self.present().owner
    }

    /// The last tenure.
    pub(crate) fn present(&self) -> &Tenure {
        &self.path[self.path.len() - 1]
    }

    /// Applies a handover or takeover, if it follows the latest tenure that its author knew. An owner thus cannot
    /// revoke a handover.
    pub(crate) fn assign(
        &mut self,
        graph: &Graph,
        to: Tenure,
        after: EntryHash,
        author: &OfficeId,
        is_admin: bool,
    ) {
        let (_, known) = self.known_to(graph, to.since);
        let how = match known.owner == *author {
            true => How::HandedOn,
            false if is_admin => How::TakenOver,
            false => return,
        };
        if known.hash != after {
            return;
        }
        self.next.entry(after).or_default().insert((how, to.hash), to);
        if let Some(place) = self.path.iter().rposition(|tenure| tenure.hash == after) {
            self.path.truncate(place + 1);
            while let Some(next) = self.successor(self.present(), |_| true) {
                self.path.push(next);
            }
        }
    }

    /// The winning successor of a tenure, among the candidates that `knows` accepts.
    fn successor(&self, tenure: &Tenure, knows: impl Fn(&Tenure) -> bool) -> Option<Tenure> {
        let mut candidates = self.next.get(&tenure.hash)?.values().filter(|next| knows(next));
        // A fault that tests inject.
        if is(Mutation::FirstComes) {
            return candidates.min_by_key(|next| next.since).copied();
        }
        candidates.next().copied()
    }

    /// The last position in `path` that an entry's ancestors include, and the latest tenure according to those
    /// ancestors.
    fn known_to(&self, graph: &Graph, at: Index) -> (usize, Tenure) {
        let knows = |tenure: &Tenure| graph.is_ancestor(tenure.since, &graph.node(at).parents);
        // A candidate that wins among all candidates also wins among those that the author knew.
        let place = self.path[1..].partition_point(knows);
        let mut last = self.path[place];
        while let Some(next) = self.successor(&last, knows) {
            last = next;
        }
        (place, last)
    }

    /// The authority of `author` in entry `at`.
    pub(crate) fn right(&self, graph: &Graph, at: Index, author: &OfficeId) -> Right {
        let (place, known) = self.known_to(graph, at);
        if known.owner != *author {
            return Right::None;
        }

        let is_effective = self.path[place] == known;
        let next = self.path.get(place + 1);
        let is_within_tenure =
            is_effective && next.is_none_or(|next| graph.is_ancestor(at, &[next.since]));
        let counts = is_within_tenure || is(Mutation::NoTenure);
        if counts { Right::Owner } else { Right::Lapsed }
    }
}
