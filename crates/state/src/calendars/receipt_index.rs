//! Finds the receipts that name an entry. The index is stored, so receipts cost no memory or startup time.
//!
//! A receipt claims that an office has stored some entries with policy versions, or that its systems have confirmed them. Reports
//! cite receipts as evidence.
//!
//! This type also collects the reasons for this office's own next receipts. `core::own_entries` takes them in each step.
//!
//! ```text
//! "receipts/index/" | named entry u32 | claim u8 | receipt u32      a byte for each further entry: its distance from the first
//! ```
//!
//! A receipt has one row for the entries that it names in each [group](GROUP). For one that names the entries 40, 41 and 45, the
//! key has 40, and the value is `[1, 5]`. Up to store format 11, each entry had a row of its own, whose value was empty.

use std::collections::BTreeSet;

use fasti_base::disk::{Pages, Table};
use fasti_model::network_document::JoinEntries;
use fasti_replication::bodies::receipts::{Claim, Receipt};
use fasti_replication::log::graph::{Graph, Index};

const PREFIX: &[u8] = b"receipts/index/";

/// The number of consecutive entries that can share a row. A lookup reads the rows of its entry's group.
const GROUP: Index = 32;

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

/// The key of a row, after its prefix.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    entry: Index,
    claim: u8,
    receipt: Index,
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
        let rows = self.rows_naming(entry).into_iter();
        rows.filter(|row| row.claim == claim as u8).map(|row| row.receipt).collect()
    }

    /// The receipts that make any claim about an entry, once for each claim.
    pub fn naming_at_all(&self, entry: Index) -> Vec<Index> {
        self.rows_naming(entry).into_iter().map(|row| row.receipt).collect()
    }

    /// Sorted by claim, and then by receipt.
    fn rows_naming(&self, entry: Index) -> BTreeSet<Key> {
        let from = [PREFIX, &(entry - entry % GROUP).to_be_bytes()].concat();
        let to = [PREFIX, &entry.to_be_bytes(), &[u8::MAX]].concat();

        let mut found = BTreeSet::new();
        self.pages.each_between(Table::Meta, &from, &to, |key, distances| {
            let Some(key) = Key::decode(key) else { return true };
            let distance = (entry - key.entry) as u8;
            if distance == 0 || distances.contains(&distance) {
                found.insert(Key { entry, ..key });
            }
            true
        });
        found
    }

    /// The receipts that confirm any entry. This reads the whole index.
    pub fn confirming(&self) -> BTreeSet<Index> {
        let mut receipts = BTreeSet::new();
        self.pages.each(Table::Meta, PREFIX, |key, _| {
            let Some(key) = Key::decode(key) else { return false };
            if key.claim == Claim::Confirmed as u8 {
                receipts.insert(key.receipt);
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
        for (claim, hashes) in
            [(Claim::Stored, &receipt.stored), (Claim::Confirmed, &receipt.confirmed)]
        {
            let mut entries: Vec<Index> =
                hashes.iter().filter_map(|hash| graph.index(hash)).collect();
            entries.sort_unstable();
            entries.retain(|entry| graph.is_ancestor(*entry, &[at]));
            self.insert_rows(at, claim, &entries);
        }
    }

    /// `entries` must be sorted.
    fn insert_rows(&mut self, receipt: Index, claim: Claim, entries: &[Index]) {
        for group in entries.chunk_by(|a, b| a / GROUP == b / GROUP) {
            let [first, others @ ..] = group else { continue };
            let key = Key { entry: *first, claim: claim as u8, receipt };
            let distances = others.iter().map(|other| (other - first) as u8).collect();
            self.pages.put(Table::Meta, &key.encode(), distances);
        }
    }
}

impl Key {
    fn encode(self) -> Vec<u8> {
        [PREFIX, &self.entry.to_be_bytes(), &[self.claim], &self.receipt.to_be_bytes()].concat()
    }

    fn decode(key: &[u8]) -> Option<Self> {
        let (entry, rest) = key.strip_prefix(PREFIX)?.split_first_chunk()?;
        let (claim, receipt) = rest.split_first()?;
        Some(Self {
            entry: Index::from_be_bytes(*entry),
            claim: *claim,
            receipt: Index::from_be_bytes(receipt.try_into().ok()?),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use fasti_base::disk::Memory;

    use super::*;

    fn empty_index() -> ReceiptIndex {
        ReceiptIndex::new(Pages::new(Arc::new(Memory::default())))
    }

    #[test]
    fn neighboring_entries_share_a_row() {
        let mut index = empty_index();
        let named = [0, 31, 32, 40, 41, 45, 63, 64];
        index.insert_rows(100, Claim::Stored, &named);
        assert_eq!(index.pages.len(), 3);

        for entry in 0..100 {
            let expected = if named.contains(&entry) { vec![100] } else { Vec::new() };
            assert_eq!(index.naming(entry, Claim::Stored), expected, "entry {entry}");
            assert!(index.naming(entry, Claim::Confirmed).is_empty());
        }
    }

    #[test]
    fn rows_of_format_11_are_found_among_shared_ones_in_order_of_arrival() {
        let mut index = empty_index();
        // Receipt 50 says that entry 41 is stored.
        index.pages.put(Table::Meta, b"receipts/index/\0\0\0\x29\0\0\0\0\x32", Vec::new());
        index.insert_rows(60, Claim::Stored, &[40, 41]);
        index.insert_rows(55, Claim::Confirmed, &[39, 41]);

        assert_eq!(index.naming(41, Claim::Stored), [50, 60]);
        assert_eq!(index.naming_at_all(41), [50, 60, 55]);
        assert_eq!(index.confirming(), BTreeSet::from([55]));
        assert!(index.naming_at_all(42).is_empty());
    }
}
