//! What can go wrong, each with its remedy: these texts are what an operator reads.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use fasti_core::DiskError;

/// Why a store could not be made.
#[derive(Debug, thiserror::Error)]
pub enum CreateError {
    /// Nothing is overwritten.
    #[error("{} already exists: this directory belongs to an office; choose another", path.display())]
    Exists {
        /// The file that is in the way.
        path: PathBuf,
    },
    /// The file system said no.
    #[error("cannot create {}: check the directory's owner, permissions and free space", path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// What it said.
        source: io::Error,
    },
    /// The first writes.
    #[error("cannot write the restored database")]
    Commit(#[from] CommitError),
    /// Made, but then not to be opened.
    #[error(transparent)]
    Open(#[from] OpenError),
}

/// Why a store could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// No office lives in this folder.
    #[error("no database at {}: run `fasti init` or `fasti join` first, or choose another directory", path.display())]
    Missing {
        /// The file that was expected.
        path: PathBuf,
    },
    /// A file of that name, made by something else.
    #[error("{} is not a Fasti database: choose another directory, or move the file away; if it was one, run `fasti repair`", path.display())]
    Foreign {
        /// The file.
        path: PathBuf,
    },
    /// The bytes are not those that were written.
    #[error(
        "{} is damaged ({what}): run `fasti repair`, or restore the data directory from a backup",
        path.display()
    )]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What was found.
        what: String,
    },
    /// Written by a later version of this program. Nothing was changed.
    #[error("{}: upgrade the program", formats(*found, *known))]
    Newer {
        /// The file's format; 0 for a newer file format of redb itself.
        found: u32,
        /// [`crate::FORMAT`].
        known: u32,
    },
    /// Written by an earlier version, which this one doesn't read.
    #[error("{}: run the version that created it, or join again as a new office", formats(*found, *known))]
    Older {
        /// The file's format; 0 for an older file format of redb itself.
        found: u32,
        /// [`crate::FORMAT`].
        known: u32,
    },
    /// Another process, or another [`crate::Store`] in this one, has it open.
    #[error("{} is in use: stop the other `fasti` process that uses this directory first", path.display())]
    InUse {
        /// The file.
        path: PathBuf,
    },
    /// Its owner is someone else.
    #[error("no permission to read and write {}: check its owner and permissions", path.display())]
    Denied {
        /// The file.
        path: PathBuf,
        /// What the file system said.
        source: io::Error,
    },
    /// Opening writes a little, as a repair does.
    #[error("cannot open {} because the disk is full: free some space", path.display())]
    Full {
        /// The file.
        path: PathBuf,
        /// What the file system said.
        source: io::Error,
    },
    /// The disk failed.
    #[error("cannot open {}: check the disk", path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// What the file system said.
        source: io::Error,
    },
}

/// Why writes were not stored.
///
/// After [`CommitError::Full`] or [`CommitError::Failed`] it is not known whether the transaction is on
/// the disk: it is so wholly or not at all. The store takes no more writes until
/// [`crate::Store::reopen`], after which it shows what is there.
#[derive(Debug, thiserror::Error)]
pub enum CommitError {
    /// No room.
    #[error("the disk is full: free some space; earlier data is intact")]
    Full(#[source] Box<redb::Error>),
    /// The disk failed.
    #[error("the disk failed to store a change: check it; earlier data is intact")]
    Failed(#[source] Box<redb::Error>),
    /// An earlier commit failed. Nothing of this one was stored.
    #[error("an earlier change could not be stored, and the database has not been reopened since")]
    NotReopened,
    /// What the change builds upon could not be read. Nothing was stored.
    #[error(transparent)]
    Read(#[from] DiskError),
    /// See [`crate::Store::is_deleted`]. Nothing was stored.
    #[error(
        "fasti.redb or fasti.journal was deleted or moved: do not stop the node, and run `fasti doctor`"
    )]
    Deleted,
}

/// Why something stored could not be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// Something that is lost or unreadable.
    #[error(
        "the database is damaged ({what}): stop the node and run `fasti repair`, or restore the data directory from a backup"
    )]
    Damaged {
        /// What, and how.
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
