//! Finds the receipts that name an entry. The index is stored, so receipts cost no memory or startup time.
//!
//! A receipt claims that an office has stored some entries with policy versions, or that its systems have confirmed them. Reports
//! cite receipts as evidence.
//!
//! This type also collects the reasons for this office's own next receipts. `core::own_entries` takes them in each step.
//!
//! ```text
//! "receipts/index/" | named entry u32 | claim u8 | receipt u32      no value
//! ```

use std::collections::BTreeSet;

use fasti_base::disk::{Pages, Table};
use fasti_model::network_document::JoinEntries;
use fasti_replication::bodies::receipts::{Claim, Receipt};
use fasti_replication::log::graph::{Graph, Index};

const PREFIX: &[u8] = b"receipts/index/";

/// Finds the receipts that name an entry, and collects the step's reasons to write new ones.
#[derive(Clone)]
pub struct ReceiptIndex {
    pages: Pages,
    /// The entries of this step that may need a receipt, with their policies' UIDs.
    new_versions: Vec<(Index, String)>,
    /// The UIDs of the policies that were erased in this step.
    erased_policies: Vec<String>,
    /// This step's last request for a receipt that descends from some concurrent entries, and so *joins* them.
    join: Option<JoinEntries>,
}

impl ReceiptIndex {
    pub(super) fn new(pages: Pages) -> Self {
        Self { pages, new_versions: Vec::new(), erased_policies: Vec::new(), join: None }
    }

    pub(super) fn pages(&self) -> &Pages {
        &self.pages
    }

    pub(super) fn pages_mut(&mut self) -> &mut Pages {
        &mut self.pages
    }

    /// The receipts that make a claim about an entry, with any verdict, in order of arrival.
    pub fn naming(&self, entry: Index, claim: Claim) -> Vec<Index> {
        self.pages.collect(Table::Meta, &prefix(entry, claim), |key, _| {
            key.try_into().ok().map(Index::from_be_bytes)
        })
    }

    /// The receipts that make any claim about an entry, once for each claim.
    pub fn naming_at_all(&self, entry: Index) -> Vec<Index> {
        let prefix = [PREFIX, &entry.to_be_bytes()].concat();
        self.pages.collect(Table::Meta, &prefix, |key, _| {
            key.last_chunk().copied().map(Index::from_be_bytes)
        })
    }

    /// The receipts that confirm any entry. This reads the whole index.
    pub fn confirming(&self) -> BTreeSet<Index> {
        let mut receipts = BTreeSet::new();
        self.pages.each(Table::Meta, PREFIX, |key, _| {
            let Some(key) = key.strip_prefix(PREFIX) else { return false };
            if let Some((named, receipt)) = key.split_last_chunk()
                && named.last() == Some(&(Claim::Confirmed as u8))
            {
                receipts.insert(Index::from_be_bytes(*receipt));
            }
            true
        });
        receipts
    }

    /// The entries of this step that may need a receipt, with their policies' UIDs.
    pub fn take_new_versions(&mut self) -> Vec<(Index, String)> {
        std::mem::take(&mut self.new_versions)
    }

    pub(super) fn note_version(&mut self, at: Index, uid: &str) {
        self.new_versions.push((at, uid.to_owned()));
    }

    /// The UIDs of the policies that were erased in this step.
    pub fn take_erased_policies(&mut self) -> Vec<String> {
        std::mem::take(&mut self.erased_policies)
    }

    pub(super) fn note_erased_policy(&mut self, uid: &str) {
        self.erased_policies.push(uid.to_owned());
    }

    /// This step's last request for a receipt that joins concurrent entries.
    pub fn take_join(&mut self) -> Option<JoinEntries> {
        self.join.take()
    }

    /// Asks for a receipt that joins concurrent entries, in place of this step's earlier request.
    pub fn request_join(&mut self, request: JoinEntries) {
        self.join = Some(request);
    }

    /// Indexes the receipt at `at`. A claim about an entry that is not its ancestor is ignored, because its office need not
    /// have had that entry.
    pub(super) fn insert(&mut self, graph: &Graph, at: Index, receipt: &Receipt) {
        for (claim, hash) in receipt.claims() {
            if let Some(entry) = graph.index(hash)
                && graph.is_ancestor(entry, &[at])
            {
                let key = [&prefix(entry, claim)[..], &at.to_be_bytes()].concat();
                self.pages.put(Table::Meta, &key, Vec::new());
            }
        }
    }
}

fn prefix(entry: Index, claim: Claim) -> Vec<u8> {
    [PREFIX, &entry.to_be_bytes(), &[claim as u8]].concat()
}
