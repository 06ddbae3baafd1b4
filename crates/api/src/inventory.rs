//! Compares the stored documents with the policies that name them: finds the missing ones and deletes the unused ones.
//!
//! A *reference* is one mention of an attached document in a policy version. An upload that no policy names yet has a marker
//! file, which keeps it for a grace period.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use fasti_base::ids::OfficeId;
use fasti_policy::documents::{DOCUMENT_BYTES_MAX, DocumentHash};
use fasti_query::{DocumentReference, Reader};
use fasti_state::backup;
use serde::{Deserialize, Serialize};

use crate::files::{DocumentFiles, UPLOAD, hash_in_name, is_partial, locked, remove};
use crate::services::Storage;

/// How long an upload waits for a policy to name it.
const UPLOAD_GRACE: Duration = Duration::from_secs(24 * 60 * 60);
/// After this time the directory is read again, even if the node has changed nothing.
const AGE_MAX: Duration = Duration::from_secs(60);
/// A transfer counts as running for this long after a chunk.
const CHUNK_GAP_MAX: Duration = Duration::from_secs(8);
/// The most hashes in [`MissingDocuments`].
const LISTED_MAX: usize = 20;

/// Tracks the files that are attached to policies: those that this node stores, and those that it and its peers lack.
#[derive(Debug)]
pub struct DocumentInventory {
    files: DocumentFiles,
    last: Mutex<Option<Scan>>,
    elsewhere: Mutex<BTreeMap<OfficeId, MissingDocuments>>,
    store_error: Mutex<Option<String>>,
    last_chunk: Mutex<Option<Instant>>,
}

/// The documents that this office should have.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Holdings {
    /// The documents that are stored here.
    pub stored: Vec<DocumentHash>,
    /// Their total size.
    pub bytes: u64,
    /// The missing documents, newest first.
    pub missing: Vec<DocumentHash>,
    /// The missing documents with the sizes that policies state, smallest first.
    pub wanted: Vec<(u64, DocumentHash)>,
    /// Whether any policy has ever had a document.
    pub is_used: bool,
}

/// The documents that an office lacks, as it tells its peers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MissingDocuments {
    pub(crate) count: u64,
    pub(crate) newest: Vec<DocumentHash>,
}

/// The cached result of the last update.
#[derive(Debug)]
struct Scan {
    inputs: ScanInputs,
    time: Instant,
    holdings: Arc<Holdings>,
}

/// A scan is repeated when one of these changes.
#[derive(Debug, PartialEq, Eq)]
struct ScanInputs {
    references_version: u64,
    file_changes: u64,
    is_catching_up: bool,
}

impl Holdings {
    /// The number of missing documents, and the newest of them.
    pub fn summary(&self) -> MissingDocuments {
        let newest = self.missing.iter().take(LISTED_MAX).copied().collect();
        MissingDocuments { count: self.missing.len() as u64, newest }
    }
}

impl DocumentInventory {
    /// Opens a directory, which need not exist.
    ///
    /// # Errors
    /// If the directory cannot be read.
    pub fn open(dir: PathBuf) -> io::Result<Self> {
        Ok(Self {
            files: DocumentFiles::new(dir)?,
            last: Mutex::default(),
            elsewhere: Mutex::default(),
            store_error: Mutex::default(),
            last_chunk: Mutex::default(),
        })
    }

    /// The directory.
    pub fn files(&self) -> &DocumentFiles {
        &self.files
    }

    /// Deletes the unused files, and returns the current holdings. Blocks, but is cheap if nothing has changed.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn update(&self, storage: &dyn Storage) -> io::Result<Arc<Holdings>> {
        // The lock precedes the snapshot, so every published upload has its reference there.
        let changes = locked(&self.files.changes);
        let disk = storage.snapshot()?;
        let reader = Reader::office(&*disk);
        let version = reader.documents_version().map_err(io::Error::other)?;
        let is_catching_up = backup::is_catching_up(&*disk).map_err(io::Error::other)?;
        let inputs =
            ScanInputs { references_version: version, file_changes: *changes, is_catching_up };

        let mut last = locked(&self.last);
        if let Some(scan) = last.as_ref()
            && scan.inputs == inputs
            && scan.time.elapsed() < AGE_MAX
        {
            return Ok(Arc::clone(&scan.holdings));
        }

        let references = reader.document_references(None).map_err(io::Error::other)?;
        // A restored or repaired log may still lack references.
        if !is_catching_up {
            self.delete_unused(&references)?;
        }

        let holdings = Holdings { is_used: version > 0, ..self.holdings(&references) };
        let scan = last.insert(Scan { inputs, time: Instant::now(), holdings: Arc::new(holdings) });
        Ok(Arc::clone(&scan.holdings))
    }

    /// Sorts the documents that offices share into stored and missing ones.
    fn holdings(&self, references: &[DocumentReference]) -> Holdings {
        let newest_first = references.iter().rev().filter(|reference| reference.is_shared());
        let documents = newest_first.map(|reference| &reference.document);

        let mut holdings = Holdings::default();
        let mut seen = BTreeSet::new();
        for document in documents.filter(|document| seen.insert(document.sha256)) {
            let hash = document.sha256;
            match self.files.size(hash) {
                Some(size) => {
                    holdings.stored.push(hash);
                    holdings.bytes += size;
                }
                None => {
                    holdings.missing.push(hash);
                    holdings.wanted.push((document.size.min(DOCUMENT_BYTES_MAX), hash));
                }
            }
        }

        holdings.wanted.sort_by_key(|(size, _)| *size);
        holdings
    }

    /// Records a peer's report. Returns whether it differs from the previous one.
    pub fn set_missing_at(&self, office: OfficeId, missing: &MissingDocuments) -> bool {
        let newest = missing.newest.iter().take(LISTED_MAX).copied().collect();
        let missing = MissingDocuments { count: missing.count, newest };
        locked(&self.elsewhere).insert(office, missing.clone()) != Some(missing)
    }

    /// Records why a document from a peer could not be stored, or that this failure has ended.
    pub fn set_store_error(&self, error: Option<&io::Error>) {
        *locked(&self.store_error) = error.map(ToString::to_string);
    }

    /// Records that part of a document has arrived.
    pub fn note_chunk(&self) {
        *locked(&self.last_chunk) = Some(Instant::now());
    }

    pub(crate) fn is_receiving(&self) -> bool {
        locked(&self.last_chunk).is_some_and(|time| time.elapsed() < CHUNK_GAP_MAX)
    }

    pub(crate) fn store_error(&self) -> Option<String> {
        locked(&self.store_error).clone()
    }

    pub(crate) fn missing_at(&self, office: OfficeId) -> Option<MissingDocuments> {
        locked(&self.elsewhere).get(&office).filter(|missing| missing.count > 0).cloned()
    }

    fn delete_unused(&self, references: &[DocumentReference]) -> io::Result<()> {
        let mut has_valid_reference: BTreeMap<DocumentHash, bool> = BTreeMap::new();
        for reference in references {
            *has_valid_reference.entry(reference.document.sha256).or_default() |=
                reference.is_valid;
        }

        for path in self.files.paths()? {
            let Some(hash) = hash_in_name(&path) else { continue };
            let marker = path.with_extension(UPLOAD);
            let is_unused = match has_valid_reference.get(&hash) {
                // A partial download is needed only while the document is wanted and still missing.
                Some(is_valid) if is_partial(&path) => !is_valid || self.files.size(hash).is_some(),
                // Any reference keeps the content. A valid one makes the upload's marker unnecessary.
                Some(is_valid) => *is_valid && path == marker,
                // Without a reference, only a recent upload stays.
                None => !is_recent(&marker),
            };
            if is_unused {
                remove(&path)?;
            }
        }
        Ok(())
    }
}

fn is_recent(marker: &Path) -> bool {
    let modified = marker.metadata().and_then(|metadata| metadata.modified());
    modified.is_ok_and(|time| time.elapsed().unwrap_or_default() < UPLOAD_GRACE)
}
