//! Gives the derivation in `fasti-document` its two inputs: the core's log, and the stored rows.
//!
//! That crate does not depend on the core or on a database, so it declares them as the traits [`Log`] and [`RowSource`], and
//! documents each method there. These wrappers only convert types. A [`Position`] is an entry's index in this node's log.

use fasti_document::Error;
use fasti_document::network::{
    Adopted, Authorship, Clock, Entry, Log, Place, Position, Rival, RowSource, Subject,
};
use fasti_reports::network::NetworkLog;

use crate::network_document::NetworkStore;

pub(super) struct SnapshotLog<'a>(pub(super) NetworkLog<'a>);

pub(super) struct StoredRows(pub(super) Box<dyn NetworkStore>);

impl SnapshotLog<'_> {
    pub(super) fn entry(&self, at: Position) -> Entry {
        let node = self.0.node(at);
        Entry {
            place: Place { branch: node.branch, nth: node.nth },
            parents: node.parents.to_vec(),
            policy: self.0.policy_of(at),
            superseded: self.0.superseded_by(at),
        }
    }
}

impl Log for SnapshotLog<'_> {
    fn clock(&self, at: Position) -> Clock {
        self.0.clock(at)
    }

    fn authorship(&self, at: Position) -> Authorship {
        let node = self.0.node(at);
        let author = self.0.author(at);
        Authorship {
            hash: node.hash.0,
            chain: author.chain,
            time: node.time,
            office: author.office,
            person: author.person,
            reason: author.reason,
            is_approval: author.is_approval,
            adopted_edits: if author.is_approval { self.0.adopted_edits(at) } else { Vec::new() },
        }
    }

    fn subject(&self, policy: &str) -> Subject {
        self.0.subject(policy)
    }

    fn adopted(&self, policy: &str, heads: &[Position]) -> Option<Adopted> {
        let adopted = self.0.adopted(policy, heads)?;
        let rivals = adopted.rivals.into_iter().map(|(path, value)| Rival { path, value });
        Some(Adopted { members: adopted.members, rivals: rivals.collect() })
    }
}

impl RowSource for StoredRows {
    fn row(&mut self, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        self.0.get(key).map_err(|error| Error::Host(error.into()))
    }
}
