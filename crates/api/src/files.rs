//! The files of policies' documents, in one directory. All methods that touch the directory block.
//!
//! ```text
//! HASH            the content, which never changes
//! HASH.upload     empty; keeps a document that no policy names yet
//! HASH.damaged    content that no longer has its hash
//! HASH.partial    the part that has arrived from peers; it outlasts outages and restarts
//! *.partial       an upload in progress
//! ```

use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use fasti_policy::documents::DocumentHash;
use sha2::{Digest as _, Sha256};
use tempfile::NamedTempFile;

pub(crate) const UPLOAD: &str = "upload";
const DAMAGED: &str = "damaged";
const PARTIAL: &str = "partial";

/// The unit of reads and writes.
pub(crate) const BUFFER_BYTES: usize = 64 << 10;

/// The directory of the files that are attached to policies, each named by its hash. It is created with the first file.
#[derive(Debug)]
pub struct DocumentFiles {
    dir: PathBuf,
    /// The number of changes since startup. Its lock orders them with the deletion of unused files.
    pub(crate) changes: Mutex<u64>,
}

/// A document that is being received. Dropping it deletes its file, unless it came from [`DocumentFiles::resume`].
#[derive(Debug)]
pub struct IncomingDocument {
    file: NamedTempFile,
    hasher: Sha256,
}

impl IncomingDocument {
    /// Appends bytes.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.hasher.update(bytes);
        self.file.write_all(bytes)
    }

    /// The hash of the bytes so far.
    pub fn hash(&self) -> DocumentHash {
        DocumentHash(self.hasher.clone().finalize().into())
    }

    /// Deletes the bytes so far.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn discard(self) -> io::Result<()> {
        remove(self.file.path())
    }
}

impl DocumentFiles {
    /// The path of a document's content, whether or not it is stored.
    pub fn path(&self, hash: DocumentHash) -> PathBuf {
        self.dir.join(hash.to_string())
    }

    /// Starts to receive a document.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn begin(&self) -> io::Result<IncomingDocument> {
        self.create_dir()?;
        let file = NamedTempFile::with_suffix_in(format!(".{PARTIAL}"), &self.dir)?;
        Ok(IncomingDocument { file, hasher: Sha256::new() })
    }

    /// Starts or continues to receive a document from peers, after the bytes that it has [received](Self::received).
    ///
    /// # Errors
    /// If the disk fails.
    pub fn resume(&self, hash: DocumentHash) -> io::Result<IncomingDocument> {
        self.create_dir()?;
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(false);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);

        // Without random bytes and cleanup, this "temporary" file has a fixed name and survives.
        let mut file = tempfile::Builder::new()
            .prefix(&format!("{hash}.{PARTIAL}"))
            .rand_bytes(0)
            .disable_cleanup(true)
            .make_in(&self.dir, |path| options.open(path))?;
        Ok(IncomingDocument { hasher: hash_rest(file.as_file_mut())?, file })
    }

    /// The number of bytes that peers have sent of a missing document.
    pub fn received(&self, hash: DocumentHash) -> u64 {
        fs::metadata(self.path(hash).with_extension(PARTIAL)).map_or(0, |metadata| metadata.len())
    }

    fn create_dir(&self) -> io::Result<()> {
        if !self.dir.exists() {
            let mut builder = fs::DirBuilder::new();
            #[cfg(unix)]
            std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
            builder.recursive(true).create(&self.dir)?;
            File::open(self.dir.join(".."))?.sync_all()?;
        }
        Ok(())
    }

    /// Makes a document durable under its hash.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn store(&self, incoming: IncomingDocument) -> io::Result<()> {
        let path = self.path(incoming.hash());
        incoming.file.as_file().sync_all()?;
        self.change(|| incoming.file.persist(&path).map(drop).map_err(|error| error.error))?;
        remove(&path.with_extension(DAMAGED))?;
        File::open(&self.dir)?.sync_all()
    }

    /// Opens a document after checking its hash. A damaged one is set aside, and counts as missing from then on.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn open(&self, hash: DocumentHash) -> io::Result<Option<File>> {
        let path = self.path(hash);
        let Some(mut file) = if_found(File::open(&path))? else { return Ok(None) };
        if DocumentHash(hash_rest(&mut file)?.finalize().into()) != hash {
            tracing::error!(%hash, "a stored document is damaged; unless another office has it, add a copy with `fasti policy upload`");
            self.change(|| if_found(fs::rename(&path, path.with_extension(DAMAGED))).map(drop))?;
            return Ok(None);
        }
        file.rewind()?;
        Ok(Some(file))
    }

    /// Deletes the uploads that a crash interrupted.
    pub(crate) fn new(dir: PathBuf) -> io::Result<Self> {
        let files = Self { dir, changes: Mutex::new(0) };
        for path in files.paths()? {
            if is_partial(&path) && hash_in_name(&path).is_none() {
                remove(&path)?;
            }
        }
        Ok(files)
    }

    /// Like [`Self::store`], for a document that no policy may name yet.
    pub(crate) fn store_upload(&self, incoming: IncomingDocument) -> io::Result<()> {
        self.change(|| File::create(self.path(incoming.hash()).with_extension(UPLOAD)).map(drop))?;
        self.store(incoming)
    }

    /// Ends an upload's grace period, so that an erasure deletes it at once.
    pub(crate) fn mark_published(&self, hash: DocumentHash) -> io::Result<()> {
        self.change(|| remove(&self.path(hash).with_extension(UPLOAD)))
    }

    pub(crate) fn is_upload(&self, hash: DocumentHash) -> bool {
        self.path(hash).with_extension(UPLOAD).exists()
    }

    /// Whether a damaged copy was set aside, and has not been replaced.
    pub(crate) fn is_damaged(&self, hash: DocumentHash) -> bool {
        self.path(hash).with_extension(DAMAGED).exists()
    }

    /// `None` if the document is not stored.
    pub(crate) fn size(&self, hash: DocumentHash) -> Option<u64> {
        fs::metadata(self.path(hash)).ok().map(|metadata| metadata.len())
    }

    /// Reports that a file was deleted from outside.
    pub(crate) fn note_missing(&self) {
        *locked(&self.changes) += 1;
    }

    fn change(&self, change: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        let mut changes = locked(&self.changes);
        *changes += 1;
        change()
    }

    pub(crate) fn paths(&self) -> io::Result<Vec<PathBuf>> {
        let entries = if_found(fs::read_dir(&self.dir))?.into_iter().flatten();
        entries.map(|entry| Ok(entry?.path())).collect()
    }
}

/// The document that a file belongs to.
pub(crate) fn hash_in_name(path: &Path) -> Option<DocumentHash> {
    path.file_stem()?.to_str()?.parse().ok()
}

pub(crate) fn is_partial(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == PARTIAL)
}

/// Reads a file to its end.
fn hash_rest(file: &mut File) -> io::Result<Sha256> {
    let mut hasher = Sha256::new();
    let mut buffer = vec![0; BUFFER_BYTES];
    while let count @ 1.. = file.read(&mut buffer)? {
        hasher.update(&buffer[..count]);
    }
    Ok(hasher)
}

pub(crate) fn remove(path: &Path) -> io::Result<()> {
    if_found(fs::remove_file(path)).map(drop)
}

fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

pub(crate) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
