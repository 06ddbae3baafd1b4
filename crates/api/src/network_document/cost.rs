//! Estimates the memory that Automerge needs for work on the network's document. A failed allocation ends the process, so the
//! node compares an estimate with its available memory before it begins.
//!
//! The rates are above the measured ones, because a limit on the process can also count
//! allocated memory that is never touched.

use std::collections::{BTreeMap, BTreeSet};

use automerge::sync::{Capability, State};
use automerge::{Automerge, Change, ChangeHash};
use fasti_document::network::Release;

/// A loaded document.
const TO_HOLD: Rates = Rates { operation: 8, whole_byte: 2, change: 500 };
/// Saving a loaded document.
const TO_SAVE: Rates = Rates { operation: 25, whole_byte: 4, change: 500 };
/// Turning a document back into changes, as for a sync.
const TO_EXTRACT: Rates = Rates { operation: 130, whole_byte: 6, change: 2000 };
/// Applying a batch of changes.
const TO_APPLY: Rates = Rates { operation: 2000, whole_byte: 12, change: 4000 };

/// See [`Release::size`].
const WHOLE_BYTES_PER_OPERATION: u64 = 32;
/// The most that one change has, since it concerns one policy.
const CHANGE_BYTES_MAX: u64 = 1 << 20;

/// Some of the document's changes.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Amount {
    pub(crate) operations: u64,
    /// The bytes of strings that are stored whole.
    pub(crate) whole_bytes: u64,
    pub(crate) changes: u64,
}

/// The bytes of memory for each unit of an [`Amount`].
struct Rates {
    operation: u64,
    whole_byte: u64,
    change: u64,
}

impl Amount {
    pub(crate) fn of(release: &Release) -> Self {
        let whole_size = release.size.saturating_sub(release.operation_count);
        Self {
            operations: release.operation_count,
            whole_bytes: whole_size * WHOLE_BYTES_PER_OPERATION,
            changes: release.change_count.into(),
        }
    }

    /// Counts all of the change's bytes as whole strings.
    pub(crate) fn add(&mut self, change: &Change) {
        self.operations += change.len() as u64;
        self.whole_bytes += change.raw_bytes().len() as u64;
        self.changes += 1;
    }

    pub(crate) fn cost_to_hold(self) -> u64 {
        self.cost(&TO_HOLD)
    }

    pub(crate) fn cost_to_save(self) -> u64 {
        self.cost(&TO_SAVE)
    }

    pub(crate) fn cost_to_apply(self) -> u64 {
        self.cost(&TO_APPLY)
    }

    /// The cost of the next message to a client of a document of this amount. The cases are those of Automerge's
    /// `generate_sync_message`.
    pub(crate) fn cost_to_sync(self, document: &Automerge, state: &State) -> u64 {
        let mut capabilities = state.their_capabilities.iter().flatten();
        let takes_saved = capabilities.any(|capability| *capability == Capability::MessageV2);
        let has_nothing = state.their_heads.as_ref().is_some_and(Vec::is_empty);
        if takes_saved && has_nothing {
            return self.cost_to_save();
        }

        let unsent = unsent_changes(document, state);
        let changes = unsent.len() as u64;
        if takes_saved && changes > self.changes / 3 {
            return self.cost_to_save();
        }

        let whole_bytes = self.whole_bytes.min(changes * CHANGE_BYTES_MAX);
        Self { operations: unsent.values().sum(), whole_bytes, changes }.cost(&TO_EXTRACT)
    }

    fn cost(self, rates: &Rates) -> u64 {
        self.operations * rates.operation
            + self.whole_bytes * rates.whole_byte
            + self.changes * rates.change
    }
}

/// The number of operations in each change that a client lacks or has asked for, and has not been sent.
fn unsent_changes(document: &Automerge, state: &State) -> BTreeMap<ChangeHash, u64> {
    let mut wanted = lacking_changes(document, state);
    wanted.extend(state.their_need.iter().flatten());

    let unsent = wanted.difference(&state.sent_hashes);
    let known = unsent.filter_map(|hash| document.get_change_meta_by_hash(hash));
    known.map(|change| (change.hash, (change.max_op + 1).saturating_sub(change.start_op))).collect()
}

/// The changes that are in none of the client's Bloom filters, and their descendants.
fn lacking_changes(document: &Automerge, state: &State) -> BTreeSet<ChangeHash> {
    let mut lacking = BTreeSet::new();
    let Some(summaries @ [_, ..]) = state.their_have.as_deref() else { return lacking };
    let shared: Vec<ChangeHash> =
        summaries.iter().flat_map(|summary| &summary.last_sync).copied().collect();

    // Each change follows its dependencies.
    for change in document.get_changes_meta(&shared) {
        let is_listed = summaries.iter().any(|summary| summary.bloom.contains_hash(&change.hash));
        if !is_listed || change.deps.iter().any(|dependency| lacking.contains(dependency)) {
            lacking.insert(change.hash);
        }
    }
    lacking
}
