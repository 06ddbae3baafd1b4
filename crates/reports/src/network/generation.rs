//! The entries that change the past of the network's Automerge document, and therefore its ID.
//!
//! A removal can reject an edit that already has a change, and an erasure destroys one. Automerge cannot forget a change,
//! so the document starts again under a new ID. Offices with the same entries have the same generation.

use std::collections::BTreeSet;

use fasti_base::ids::EntryHash;
use fasti_replication::bodies::receipts::Receipt;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::{ERASE, RECEIPT, Statement};
use fasti_state::rules::erased_entries;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::NetworkLog;

/// The inputs of the document's ID, as of some length of the log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Generation {
    /// The first entries of all sides of forks, and the effective removals, demotions and key replacements.
    rewrites: BTreeSet<EntryHash>,
    /// The erasures that void an entry which a receipt names.
    erasures: BTreeSet<EntryHash>,
    /// The number of entries that were examined.
    length: Index,
}

impl Generation {
    /// A digest of only the erasures. Two documents with the same one differ by no erased text.
    pub fn erasures_digest(&self) -> [u8; 32] {
        let mut digest = Sha256::new_with_prefix(b"fasti/erasures/1\0");
        for entry in &self.erasures {
            digest.update(entry.0);
        }
        digest.finalize().into()
    }
}

impl NetworkLog<'_> {
    /// The current generation. With an earlier one of the same log, only the later entries are read.
    pub fn generation(self, earlier: Option<&Generation>) -> Generation {
        let rewrites = self.rewrites();

        // A removal can reject an erasure or a receipt, so all erasures are then examined again.
        let mut generation = match earlier {
            Some(earlier) if earlier.rewrites == rewrites => earlier.clone(),
            _ => Generation {
                rewrites,
                erasures: self.with_receipts(self.plan.plan.erasures.iter().copied()),
                length: self.plan.length,
            },
        };

        let length = self.state.log.graph().len();
        for at in generation.length..length {
            generation.erasures.extend(self.with_receipts(self.erasures_concerned(at)));
        }
        generation.length = length;
        generation
    }

    /// The digest from which the document's ID is made.
    pub fn digest(self, generation: &Generation, format: u32) -> [u8; 32] {
        let mut digest = Sha256::new();
        digest.update(b"fasti/document/1\0");
        digest.update(self.state.log.network().0);
        digest.update(format.to_be_bytes());
        for entry in generation.rewrites.union(&generation.erasures) {
            digest.update(entry.0);
        }
        digest.finalize().into()
    }

    /// The events that were erased since a generation was read.
    pub fn erased_since(self, earlier: &Generation) -> BTreeSet<[u8; 16]> {
        let mut subjects = BTreeSet::new();
        for at in earlier.length..self.state.log.graph().len() {
            if let Some(Statement::Erase(erase)) = self.accepted(at, ERASE) {
                subjects.extend(erase.events.iter().map(|subject| subject.0));
            }
        }
        subjects
    }

    fn rewrites(self) -> BTreeSet<EntryHash> {
        let graph = self.state.log.graph();
        let sides = graph.forks().flat_map(|(log, seq)| graph.histories_at(&log, seq));

        let statements = self.state.log.membership().statements().iter().map(|(at, _)| *at);
        let revocations = statements.filter(|at| self.state.log.roster().is_effective(*at));

        sides.chain(revocations).map(|at| self.node(at).hash).collect()
    }

    /// The erasures that a new entry may add to the generation: the entry itself, or those of the entries that it names.
    fn erasures_concerned(self, at: Index) -> Vec<Index> {
        if self.node(at).kind == ERASE {
            return vec![at];
        }

        // An erasure after the plan is examined by itself, with all receipts of this snapshot.
        if self.plan.erasures == 0 {
            return Vec::new();
        }
        match self.accepted(at, RECEIPT) {
            Some(Statement::Receipt(receipt)) => self.erasures_of_named(&receipt),
            _ => Vec::new(),
        }
    }

    fn erasures_of_named(self, receipt: &Receipt) -> Vec<Index> {
        let graph = self.state.log.graph();
        let named = receipt.claims().filter_map(|(_, hash)| graph.index(hash));
        let subjects = named.filter_map(|at| graph.said(at)).map(|stored| stored.about);
        subjects.flat_map(|subject| self.state.calendars.documents().erased_by(&subject)).collect()
    }

    /// The accepted erasures that void an entry which a receipt names.
    fn with_receipts(self, erasures: impl IntoIterator<Item = Index>) -> BTreeSet<EntryHash> {
        let has_receipt = |erasure: &Index| {
            let Some(Statement::Erase(erase)) = self.accepted(*erasure, ERASE) else {
                return false;
            };
            erase.events.iter().any(|subject| {
                let voided = erased_entries::voided(self.state, *erasure, subject);
                erased_entries::has_receipt(self.state, &voided)
            })
        };

        let distinct = BTreeSet::from_iter(erasures).into_iter();
        distinct.filter(has_receipt).map(|at| self.node(at).hash).collect()
    }

    fn accepted(self, at: Index, kind: u16) -> Option<Statement> {
        let is_wanted = self.node(at).kind == kind && self.state.log.is_accepted(at);
        if is_wanted { self.state.log.statement(at) } else { None }
    }
}
