//! Who owns a resource, and since when: a path of tenures that begins with its definition. Each ends with the entry that
//! begins the next one; of what an owner wrote that counts which lies under this entry, as whoever wrote it knew that.

use std::collections::BTreeMap;

use fasti_base::ids::{EntryHash, OfficeId};
use fasti_base::mutation::{Mutation, is};
use fasti_replication::log::graph::{Graph, Index};
use serde::{Deserialize, Serialize};

/// The time for which a resource is one office's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Tenure {
    pub(crate) owner: OfficeId,
    /// The entry that begins it.
    pub(crate) since: Index,
    pub(crate) hash: EntryHash,
}

/// How a tenure began. Takeovers come first: who takes over has not heard of a hand-over beside that.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum How {
    TakenOver,
    HandedOn,
}

/// What an office's word on a resource is worth.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Right {
    /// It owned the resource, and it counts.
    Owner,
    /// It owned the resource as far as it knew, and somebody else did.
    Lapsed,
    /// It was somebody else's, and the office knew that.
    None,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Tenures {
    /// Never empty. Each begins with an entry that lies under the next one's.
    path: Vec<Tenure>,
    /// Those that would follow a tenure, by its first entry: the first of them does.
    next: BTreeMap<EntryHash, BTreeMap<(How, EntryHash), Tenure>>,
}

impl Tenures {
    /// As the definition has it.
    pub(crate) fn new(first: Tenure) -> Self {
        Self { path: vec![first], next: BTreeMap::new() }
    }

    /// Who owns the resource, by all that is held.
    pub(crate) fn owner(&self) -> OfficeId {
        self.present().owner
    }

    /// The last tenure.
    pub(crate) fn present(&self) -> &Tenure {
        &self.path[self.path.len() - 1]
    }

    /// Takes an entry that gives the resource to another owner, if it follows the last tenure that its author knew of.
    /// So nobody who has handed a resource on takes it back.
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
        if let Some(place) = self.path.iter().rposition(|it| it.hash == after) {
            self.path.truncate(place + 1);
            while let Some(next) = self.after(self.present(), |_| true) {
                self.path.push(next);
            }
        }
    }

    fn after(&self, tenure: &Tenure, knows: impl Fn(&Tenure) -> bool) -> Option<Tenure> {
        let mut all = self.next.get(&tenure.hash)?.values().filter(|it| knows(it));
        if is(Mutation::FirstComes) {
            return all.min_by_key(|it| it.since).copied();
        }
        all.next().copied()
    }

    /// The last tenure by what lies under an entry, and the place in the path up to which that is the same.
    fn known_to(&self, graph: &Graph, at: Index) -> (usize, Tenure) {
        let knows = |it: &Tenure| graph.is_ancestor(it.since, &graph.node(at).parents);
        // What is first of all is also first of those that the author knew.
        let place = self.path[1..].partition_point(knows);
        let mut last = self.path[place];
        while let Some(next) = self.after(&last, knows) {
            last = next;
        }
        (place, last)
    }

    /// What this author's word is worth in this entry.
    pub(crate) fn right(&self, graph: &Graph, at: Index, author: &OfficeId) -> Right {
        let (place, known) = self.known_to(graph, at);
        if known.owner != *author {
            return Right::None;
        }
        let end = self.path.get(place + 1);
        let counts = self.path[place] == known
            && end.is_none_or(|end| graph.is_ancestor(at, &[end.since]))
            || is(Mutation::NoTenure);
        if counts { Right::Owner } else { Right::Lapsed }
    }
}
