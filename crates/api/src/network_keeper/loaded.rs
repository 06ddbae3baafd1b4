//! The network's document in Automerge's memory. The derivation does not need it, so it is loaded only for clients.
//!
//! The stored rows have the document's changes, numbered from zero. A [`Release`] says how many of them clients may get, and
//! which heads must result. Loading starts from a saved copy, if there is one, and applies the changes after it.

use automerge::Automerge;
use axum::body::Bytes;
use fasti_document::Error;
use fasti_document::network::{Release, RowBatch, RowSource as _, read_change};

use super::log::StoredRows;
use super::slabs;

/// The key of a saved document, which loads several times faster than its changes apply.
const SAVED: &[u8] = b"saved";

/// Applying changes takes memory in proportion to the batch, and time in proportion to the document for each batch.
/// So a batch has this many operations, or a fraction of the document's if that is more.
const BATCH_OPERATIONS_MIN: u64 = 50_000;
const BATCHES_PER_DOCUMENT: u64 = 16;
/// Whole strings have many bytes in few operations.
const BATCH_BYTES_MAX: usize = 16 << 20;
/// A smaller batch leaves no [slab](slabs) that is worth dividing.
const LARGE_BATCH_BYTES: usize = 128 << 10;

pub(super) struct Loaded {
    pub(super) automerge: Automerge,
    /// The number of changes that it has, and so the number of the next one to apply.
    change_count: u32,
    /// The result of [`Self::save`], until the next change.
    saved: Option<Bytes>,
}

impl Loaded {
    pub(super) fn new(rows: &mut StoredRows, release: &Release) -> Result<Self, Error> {
        let mut automerge = Automerge::new();
        if let Some(bytes) = rows.row(SAVED)? {
            automerge = Automerge::load(&bytes)?;
            slabs::divide(&mut automerge)?;
        }
        let change_count = automerge::ReadDoc::stats(&automerge).num_changes as u32;
        let mut loaded = Self { automerge, change_count, saved: None };

        // If much had to be applied, save the result, so that the next load starts from here.
        let applied_operations = loaded.advance(rows, release)?;
        if applied_operations >= BATCH_OPERATIONS_MIN {
            let row = RowBatch::from([(SAVED.to_vec(), loaded.save().to_vec())]);
            rows.0.put(row).map_err(|error| Error::Host(error.into()))?;
        }
        Ok(loaded)
    }

    /// Applies the released changes that it lacks, and returns their number of operations.
    pub(super) fn advance(
        &mut self,
        rows: &mut StoredRows,
        release: &Release,
    ) -> Result<u64, Error> {
        if self.change_count == release.change_count {
            return Ok(0);
        }
        self.saved = None;

        let batch_max = BATCH_OPERATIONS_MIN.max(release.operation_count / BATCHES_PER_DOCUMENT);
        let mut applied = 0;
        while self.change_count < release.change_count {
            applied += self.apply_batch(rows, release.change_count, batch_max)?;
        }

        let heads = self.automerge.get_heads().into_iter().map(|hash| hash.0);
        if release.heads == heads.collect() { Ok(applied) } else { Err(Error::Damaged) }
    }

    pub(super) fn save(&mut self) -> Bytes {
        self.saved.get_or_insert_with(|| self.automerge.save().into()).clone()
    }

    fn apply_batch(
        &mut self,
        rows: &mut StoredRows,
        change_count: u32,
        operations_max: u64,
    ) -> Result<u64, Error> {
        let mut batch = Vec::new();
        let mut operations = 0;
        let mut bytes = 0;
        while self.change_count < change_count
            && operations < operations_max
            && bytes < BATCH_BYTES_MAX
        {
            let change = read_change(rows, self.change_count)?;
            operations += change.len() as u64;
            bytes += change.raw_bytes().len();
            batch.push(change);
            self.change_count += 1;
        }

        self.automerge.apply_changes(batch)?;
        if bytes >= LARGE_BATCH_BYTES {
            slabs::divide(&mut self.automerge)?;
        }
        Ok(operations)
    }
}
