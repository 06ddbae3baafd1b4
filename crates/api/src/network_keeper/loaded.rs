//! The network's document in Automerge's memory. The derivation does not need it, so it is loaded only for clients.
//!
//! The stored rows have the document's changes, numbered from zero. A [`Release`] says how many of them clients may get, and
//! which heads must result.

use automerge::Automerge;
use axum::body::Bytes;
use fasti_document::Error;
use fasti_document::network::{Release, read_change};

use super::log::StoredRows;
use super::slabs;
use super::watchdog::Heartbeat;
use crate::network_document::{Amount, Unserved, memory};

/// Applying changes takes memory in proportion to the batch, and time in proportion to the document for each batch.
/// So a batch has this many operations, or a fraction of the document's if that is more.
const BATCH_OPERATIONS_MIN: u64 = 50_000;
const BATCHES_PER_DOCUMENT: u64 = 16;
/// Whole strings have many bytes in few operations.
const BATCH_BYTES_MAX: u64 = 16 << 20;
/// A smaller batch leaves no [slab](slabs) that is worth dividing.
const LARGE_BATCH_BYTES: u64 = 128 << 10;

#[derive(Default)]
pub(super) struct Loaded {
    pub(super) automerge: Automerge,
    /// The number of changes that it has, and so the number of the next one to apply.
    change_count: u32,
    /// Its content after the last [`Self::advance`].
    pub(super) amount: Amount,
    /// The result of [`Self::save`], until the next change.
    saved: Option<Bytes>,
}

pub(super) enum LoadError {
    /// The rows are intact, but the process lacks the memory for them.
    Refused(Unserved),
    /// The rows cannot be read, or are damaged.
    Rows(Error),
}

impl Loaded {
    /// Applies the released changes that it lacks.
    pub(super) fn advance(
        &mut self,
        rows: &mut StoredRows,
        release: &Release,
        heartbeat: &Heartbeat,
    ) -> Result<(), LoadError> {
        while self.change_count < release.change_count {
            self.saved = None;
            heartbeat.beat_before_work(release);
            self.apply_batch(rows, release)?;
        }
        self.amount = Amount::of(release);

        let heads = self.automerge.get_heads().into_iter().map(|hash| hash.0);
        if release.heads == heads.collect() { Ok(()) } else { Err(Error::Damaged.into()) }
    }

    /// Whether [`Self::save`] already has its result for this release.
    pub(super) fn has_saved(&self, release: &Release) -> bool {
        self.saved.is_some() && self.change_count == release.change_count
    }

    pub(super) fn save(&mut self) -> Bytes {
        self.saved.get_or_insert_with(|| self.automerge.save().into()).clone()
    }

    fn apply_batch(&mut self, rows: &mut StoredRows, release: &Release) -> Result<(), LoadError> {
        let operations_max =
            BATCH_OPERATIONS_MIN.max(release.operation_count / BATCHES_PER_DOCUMENT);
        // The batch's last change can exceed this.
        let cost_max = memory::available() / 2;

        let mut batch = Vec::new();
        let mut amount = Amount::default();
        while self.change_count < release.change_count
            && amount.operations < operations_max
            && amount.whole_bytes < BATCH_BYTES_MAX
            && amount.cost_to_apply() <= cost_max
        {
            let change = read_change(rows, self.change_count)?;
            amount.add(&change);
            batch.push(change);
            self.change_count += 1;
        }
        memory::require(amount.cost_to_apply()).map_err(LoadError::Refused)?;

        self.automerge.apply_changes(batch).map_err(Error::from)?;
        if amount.whole_bytes >= LARGE_BATCH_BYTES {
            slabs::divide(&mut self.automerge).map_err(Error::from)?;
        }
        Ok(())
    }
}

impl From<Error> for LoadError {
    fn from(error: Error) -> Self {
        Self::Rows(error)
    }
}
