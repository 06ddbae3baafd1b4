//! Sign-offs and their retractions, as their entries state them.
//!
//! A retraction takes a sign-off back.
//!
//! The values here do not depend on whether the entry is accepted, or on which state of the policy is read. So the cached
//! [listing](super::listings) of a policy's entries can keep them.

use fasti_base::ids::EntryHash;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::statement::Statement;

pub(crate) struct SignOffEntry {
    pub(crate) at: Index,
    /// The entries of the signed version, or the retracted sign-offs. Sorted.
    pub(crate) named: Vec<Index>,
    pub(crate) note: Option<String>,
    pub(crate) act: Act,
}

pub(crate) enum Act {
    /// With the IDs of the requests that it answers, from feature level 3 on.
    SignOff(Option<Vec<String>>),
    Retraction,
}

impl SignOffEntry {
    /// `None` if the entry has no body, or names an entry that its author cannot have had.
    pub(super) fn read(graph: &Graph, at: Index) -> Option<Self> {
        let (body, act) = match Statement::read(graph, at)? {
            Statement::SignOff(body) => (body, Act::SignOff(None)),
            Statement::SignOffRequests(body, requests) => (body, Act::SignOff(Some(requests))),
            Statement::RetractSignOff(body) => (body, Act::Retraction),
            _ => return None,
        };
        let named = named_ancestors(graph, at, &body.entries)?;
        Some(Self { at, named, note: Some(body.note).filter(|note| !note.is_empty()), act })
    }
}

/// The entries with these hashes, sorted. `None` unless all are ancestors of `statement`.
fn named_ancestors(graph: &Graph, statement: Index, hashes: &[EntryHash]) -> Option<Vec<Index>> {
    let mut entries = Vec::new();
    for hash in hashes {
        let entry = graph.index(hash)?;
        if !graph.is_ancestor(entry, &[statement]) {
            return None;
        }
        entries.push(entry);
    }
    entries.sort_unstable();
    Some(entries)
}
