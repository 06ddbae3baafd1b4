//! The Automerge documents in memory ([`Content`]), and how they are saved and loaded. Only the keeper's thread uses them.
//!
//! The store has the documents' histories, in chunks, and one [`DocumentProgress`]. That record's *catalog* lists the stored
//! documents, and its position says how far they reflect the change feed. An erasure or a restore replaces all documents.

use std::collections::BTreeSet;

use fasti_core::CommandError;
use fasti_core::command::PolicyCalendarPlan;
use fasti_document::{Catalog, Chunk, Host, Library, Size};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::store::DocumentStore;
use crate::document::unavailable;

/// Bounds the memory for current values, because the whole shared document is in memory.
const CONTENT_BYTES_MAX: usize = 256 << 20;
/// An unchanged document's position is stored after this many changes, which a restart reads again.
const UNSTORED_CHANGES_MAX: u64 = 10_000;

/// The facts that are stored with the documents.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct DocumentProgress {
    /// Identifies the change feed. A restored database has a new one.
    pub(crate) numbering: u64,
    /// The number of erasures that preceded the documents or do not concern them.
    pub(crate) erasures: u64,
    /// The number of requests to erase a person that preceded the clients' changes.
    #[serde(default)]
    pub(crate) person_erasures: u64,
    /// The number of the last change that the shared document reflects.
    pub(crate) position: u64,
    /// The day, time zone and release for which all policies were last read.
    pub(crate) read_for: String,
    /// The number of chunks that were ever stored.
    changes: usize,
    #[serde(default)]
    catalog: Catalog,
}

/// The members that releases 0.4 and 0.5 store instead of a catalog.
#[derive(Deserialize)]
struct Previous {
    id: String,
    size: Size,
}

/// The loaded documents.
pub(crate) struct Content {
    pub(crate) checkpoint: DocumentProgress,
    /// The shared document, and those of the users who edit.
    pub(crate) library: Library,
    /// The policies that the documents may name, in their histories too. `None` until the first update.
    pub(crate) policy_ids: Option<BTreeSet<String>>,
    /// The progress of the checkpoint that was last stored.
    stored: Progress,
}

/// The parts of a [`DocumentProgress`] that can advance without a change of any document.
#[derive(Clone, Copy)]
struct Progress {
    position: u64,
    erasures: u64,
    person_erasures: u64,
}

impl DocumentProgress {
    /// Reads it, and converts the documents of an earlier release. `None` if nothing is stored.
    pub(crate) fn load(store: &mut dyn DocumentStore) -> Result<Option<Self>, CommandError> {
        let Some(bytes) = store.load(&mut |_| {}).map_err(unavailable)? else { return Ok(None) };
        let mut checkpoint: Self = serde_json::from_slice(&bytes).map_err(unavailable)?;
        if let Ok(previous) = serde_json::from_slice(&bytes) {
            checkpoint.convert_from_release_0_5(previous, store)?;
        }
        Ok(Some(checkpoint))
    }

    /// Rewrites the chunks of releases 0.4 and 0.5 as separate documents with a catalog.
    fn convert_from_release_0_5(
        &mut self,
        Previous { id, size }: Previous,
        store: &mut dyn DocumentStore,
    ) -> Result<(), CommandError> {
        let mut old_chunks = Vec::new();
        store.load(&mut |chunk| old_chunks.push(chunk.to_vec())).map_err(unavailable)?;
        if old_chunks.len() != self.changes {
            return Err(unavailable(fasti_document::Error::Damaged));
        }

        let converted =
            fasti_document::convert_branches(&id, size, old_chunks).map_err(unavailable)?;
        self.write(store, converted)
    }

    fn progress(&self) -> Progress {
        Progress {
            position: self.position,
            erasures: self.erasures,
            person_erasures: self.person_erasures,
        }
    }

    /// Stores itself with a new catalog and new chunks, and then removes the replaced documents.
    fn write(
        &mut self,
        store: &mut dyn DocumentStore,
        (catalog, chunks): (Catalog, Vec<Chunk>),
    ) -> Result<(), CommandError> {
        let first = self.changes;
        self.catalog = catalog;
        self.changes += chunks.len();
        let bytes = serde_json::to_vec(self).map_err(unavailable)?;
        store.append(&bytes, first, &chunks).map_err(unavailable)?;

        for number in self.catalog.obsolete.drain(..) {
            store.remove_document(number).map_err(unavailable)?;
        }
        Ok(())
    }
}

impl Content {
    pub(crate) fn new(
        numbering: u64,
        plan: &PolicyCalendarPlan,
        host: &mut dyn Host,
    ) -> Result<Self, CommandError> {
        let PolicyCalendarPlan { erasures, person_erasures, .. } = *plan;
        let checkpoint = DocumentProgress {
            numbering,
            erasures,
            person_erasures,
            ..DocumentProgress::default()
        };
        Ok(Self::of(checkpoint, Library::new(host).map_err(unavailable)?))
    }

    pub(crate) fn load(
        checkpoint: DocumentProgress,
        host: &mut dyn Host,
    ) -> Result<Self, CommandError> {
        let library = Library::load(checkpoint.catalog.clone(), host).map_err(unavailable)?;
        Ok(Self::of(checkpoint, library))
    }

    fn of(checkpoint: DocumentProgress, library: Library) -> Self {
        let stored = checkpoint.progress();
        Self { checkpoint, library, policy_ids: None, stored }
    }

    /// Writes a plan's day and these policies to the shared document. Each is an ID with its content, or with `None` to
    /// remove it. Discard the content after an error.
    pub(crate) fn apply(
        &mut self,
        plan: &PolicyCalendarPlan,
        policies: Vec<(String, Option<Value>)>,
    ) -> Result<(), CommandError> {
        self.library.update(&plan.today, &plan.time_zone, policies).map_err(unavailable)?;
        if self.library.shared.size().current() > CONTENT_BYTES_MAX {
            return Err(unavailable(format!(
                "the policies exceed its limit of {} MiB",
                CONTENT_BYTES_MAX >> 20
            )));
        }
        Ok(())
    }

    /// Makes all changes durable, and returns whether there were any. Discard the content after an error.
    pub(crate) fn store(&mut self, store: &mut dyn DocumentStore) -> Result<bool, CommandError> {
        let now = self.checkpoint.progress();
        let has_changed = self.library.differs_from(&self.checkpoint.catalog);
        let is_far_ahead = now.position >= self.stored.position + UNSTORED_CHANGES_MAX;
        let has_new_erasures = now.erasures != self.stored.erasures
            || now.person_erasures != self.stored.person_erasures;

        if has_changed || is_far_ahead || has_new_erasures {
            self.checkpoint.write(store, self.library.take_unstored())?;
            self.stored = now;
        }
        Ok(has_changed)
    }
}
