//! The network's document in Automerge's memory. The derivation does not need it, so it is loaded only for clients.
//!
//! The stored rows have the document's changes, numbered from zero. A [`Release`] says how many of them clients may get, and
//! which heads must result. Loading starts from a saved copy, if there is one, and applies the changes after it.
//!
//! The saved copy is only a cache. It loads several times faster than its changes apply, but takes far more memory meanwhile.
//! So a node that is short of memory neither reads nor writes it, and applies the changes in smaller batches.

use automerge::Automerge;
use axum::body::Bytes;
use fasti_document::Error;
use fasti_document::network::{Release, RowBatch, RowSource as _, read_change};

use super::log::StoredRows;
use super::slabs;
use super::watchdog::Heartbeat;
use crate::network_document::{Amount, Unserved, memory};

/// The key of the saved copy.
const SAVED: &[u8] = b"saved";

/// Applying changes takes memory in proportion to the batch, and time in proportion to the document for each batch.
/// So a batch has this many operations, or a fraction of the document's if that is more.
const BATCH_OPERATIONS_MIN: u64 = 50_000;
const BATCHES_PER_DOCUMENT: u64 = 16;
/// Whole strings have many bytes in few operations.
const BATCH_BYTES_MAX: u64 = 16 << 20;
/// A smaller batch leaves no [slab](slabs) that is worth dividing.
const LARGE_BATCH_BYTES: u64 = 128 << 10;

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
    /// Loads a release. Also returns the rows of a new saved copy, if the next load would gain by it.
    pub(super) fn new(
        rows: &mut StoredRows,
        release: &Release,
        heartbeat: &Heartbeat,
    ) -> Result<(Self, Option<RowBatch>), LoadError> {
        let uses_cache = Amount::of(release).cost_to_load_saved() <= memory::available();
        let automerge = if uses_cache { load_saved(rows)? } else { Automerge::new() };
        let change_count = automerge::ReadDoc::stats(&automerge).num_changes as u32;
        let mut loaded = Self { automerge, change_count, amount: Amount::default(), saved: None };

        let applied_operations = loaded.advance(rows, release, heartbeat)?;
        let is_worth_saving = uses_cache && applied_operations >= BATCH_OPERATIONS_MIN;
        let cache = is_worth_saving.then(|| [(SAVED.to_vec(), loaded.save().to_vec())].into());
        Ok((loaded, cache))
    }

    /// Applies the released changes that it lacks, and returns their number of operations.
    pub(super) fn advance(
        &mut self,
        rows: &mut StoredRows,
        release: &Release,
        heartbeat: &Heartbeat,
    ) -> Result<u64, LoadError> {
        let mut applied = 0;
        while self.change_count < release.change_count {
            self.saved = None;
            applied += self.apply_batch(rows, release)?;
            heartbeat.beat();
        }
        self.amount = Amount::of(release);

        let heads = self.automerge.get_heads().into_iter().map(|hash| hash.0);
        if release.heads == heads.collect() { Ok(applied) } else { Err(Error::Damaged.into()) }
    }

    /// Whether [`Self::save`] already has its result for this release.
    pub(super) fn has_saved(&self, release: &Release) -> bool {
        self.saved.is_some() && self.change_count == release.change_count
    }

    pub(super) fn save(&mut self) -> Bytes {
        self.saved.get_or_insert_with(|| self.automerge.save().into()).clone()
    }

    fn apply_batch(&mut self, rows: &mut StoredRows, release: &Release) -> Result<u64, LoadError> {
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
        Ok(amount.operations)
    }
}

impl From<Error> for LoadError {
    fn from(error: Error) -> Self {
        Self::Rows(error)
    }
}

/// An empty document if there is no saved copy.
fn load_saved(rows: &mut StoredRows) -> Result<Automerge, Error> {
    let Some(bytes) = rows.row(SAVED)? else { return Ok(Automerge::new()) };
    let mut automerge = Automerge::load(&bytes)?;
    slabs::divide(&mut automerge)?;
    Ok(automerge)
}
