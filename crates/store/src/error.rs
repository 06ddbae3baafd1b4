//! The store's errors. Operators read these messages, so they include the remedy.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use fasti_base::disk::DiskError;

/// Why a store could not be created.
#[derive(Debug, thiserror::Error)]
pub enum CreateError {
    /// The directory already has a store. Nothing was overwritten.
    #[error("{} already exists: this directory belongs to an office; choose another", path.display())]
    Exists {
        /// The existing file.
        path: PathBuf,
    },
    /// A file system operation failed.
    #[error("cannot create {}: check the directory's owner, permissions and free space", path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
    /// The initial writes failed.
    #[error("cannot write the restored database")]
    Commit(#[from] CommitError),
    /// The database could not be opened.
    #[error(transparent)]
    Open(#[from] OpenError),
}

/// Why a store could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The directory has no store.
    #[error("no database at {}: run `fasti init` or `fasti join` first, or choose another directory", path.display())]
    Missing {
        /// The file that was expected.
        path: PathBuf,
    },
    /// The file is not a Fasti database.
    #[error("{} is not a Fasti database: choose another directory, or move the file away; if it was one, run `fasti repair`", path.display())]
    Foreign {
        /// The file.
        path: PathBuf,
    },
    /// The database or its journal is damaged.
    #[error(
        "{} is damaged ({what}): run `fasti repair`, or restore the data directory from a backup",
        path.display()
    )]
    Damaged {
        /// The file.
        path: PathBuf,
        /// A description of the damage.
        what: String,
    },
    /// A later release wrote the store in a format that this one does not support. Nothing was changed.
    #[error("{}: upgrade the program", formats(*found, *known))]
    Newer {
        /// The store's format version, or 0 if redb's own file format is too new.
        found: u32,
        /// The format version that this release writes, [`crate::FORMAT`].
        known: u32,
    },
    /// An earlier release wrote the store in a format that this one no longer supports.
    #[error("{}: run the version that created it, or join again as a new office", formats(*found, *known))]
    Older {
        /// The store's format version, or 0 if redb's own file format is too old.
        found: u32,
        /// The format version that this release writes, [`crate::FORMAT`].
        known: u32,
    },
    /// Another process, or another [`crate::Store`] in this process, has the database open.
    #[error("{} is in use: stop the other `fasti` process that uses this directory first", path.display())]
    InUse {
        /// The file.
        path: PathBuf,
    },
    /// The process lacks permission to read and write the file.
    #[error("no permission to read and write {}: check its owner and permissions", path.display())]
    Denied {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
    /// The disk is full. Opening or repairing a database writes to its file, and therefore needs some space.
    #[error("cannot open {} because the disk is full: free some space", path.display())]
    Full {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
    /// The disk failed.
    #[error("cannot open {}: check the disk", path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
}

/// Why writes were not stored.
///
/// After [`CommitError::Full`] or [`CommitError::Failed`], the outcome is unknown: the transaction is stored either
/// completely or not at all. The store refuses writes until [`crate::Store::reopen`], after which reads show the
/// outcome.
#[derive(Debug, thiserror::Error)]
pub enum CommitError {
    /// The disk is full, or a quota or file size limit was reached.
    #[error("the disk is full: free some space; earlier data is intact")]
    Full(#[source] Box<redb::Error>),
    /// The disk failed.
    #[error("the disk failed to store a change: check it; earlier data is intact")]
    Failed(#[source] Box<redb::Error>),
    /// The store is closed, or an earlier commit failed, so it needs [`crate::Store::reopen`]. Nothing was stored.
    #[error("an earlier change could not be stored, and the database has not been reopened since")]
    NotReopened,
    /// A read failed. Nothing was stored, unless the failure was in taking the snapshot that follows a commit.
    #[error(transparent)]
    Read(#[from] DiskError),
    /// The database or its journal was deleted or moved. Nothing was stored.
    ///
    /// [`crate::Store::set`] and [`crate::Store::renew`] check for this. [`crate::Store::commit`] does not, so its
    /// caller should check [`crate::Store::is_deleted`].
    #[error(
        "fasti.redb or fasti.journal was deleted or moved: do not stop the node, and run `fasti doctor`"
    )]
    Deleted,
}

/// Why stored data could not be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// Data is missing or corrupt.
    #[error(
        "the database is damaged ({what}): stop the node and run `fasti repair`, or restore the data directory from a backup"
    )]
    Damaged {
        /// A description of the damage.
        what: String,
    },
    /// The store was closed, or could not be reopened.
    #[error("the database is closed")]
    Closed,
    /// The disk failed.
    #[error("cannot read the database: check the disk")]
    Failed(#[source] Box<redb::Error>),
}

impl CommitError {
    pub(crate) fn storage(error: impl Into<redb::Error>) -> Self {
        let error = error.into();
        match &error {
            redb::Error::Io(io) if is_full(io) => Self::Full(Box::new(error)),
            _ => Self::Failed(Box::new(error)),
        }
    }
}

impl From<ReadError> for DiskError {
    fn from(error: ReadError) -> Self {
        Self(Arc::new(error))
    }
}

impl ReadError {
    pub(crate) fn storage(error: impl Into<redb::Error>) -> Self {
        match error.into() {
            redb::Error::Corrupted(what) => Self::Damaged { what },
            redb::Error::TableDoesNotExist(table) => {
                Self::Damaged { what: format!("table {table} is missing") }
            }
            redb::Error::DatabaseClosed => Self::Closed,
            redb::Error::Io(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                Self::Damaged { what: "truncated".into() }
            }
            error => Self::Failed(Box::new(error)),
        }
    }
}

fn formats(found: u32, known: u32) -> String {
    match found {
        0 => "the database has a redb file format that this program does not support".into(),
        _ => format!("the database has format {found}, and this program supports format {known}"),
    }
}

pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::FileTooLarge
    )
}
