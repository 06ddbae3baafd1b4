//! The backup format: one file from which an office can be restored on another machine. `pack` writes it, `unpack`
//! reads and verifies it, and `content` converts between a backup and a store.
//!
//! A backup is a block file (see `blocks`) with the header
//! `"fasti backup" | BACKUP_FORMAT u32 | FORMAT of the store u32`. Integers are big-endian. The first block is the
//! [`Head`] in postcard. Each later block is a sequence of postcard-encoded [`Record`]s, compressed with zstd.
//!
//! The checksums detect damage but not forgery, since anyone who can back up an office already has its key.
//!
//! [`fasti_state::backup`] selects the rows and prepares them for the restored node. Merged events and their views are
//! included although they derive from the log, so a restored node works immediately.

mod attachment;
mod content;
mod hashes;
mod pack;
mod unpack;
mod unsynced;

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;

use fasti_base::disk::DiskError;
use fasti_base::ids::{NetworkId, OfficeId};
use serde::{Deserialize, Serialize};

use crate::blocks::{BlockError, OPENING_BYTES, Opening};
use crate::error::{CommitError, CreateError, ReadError};

/// The version of the backup file format. The rows inside have their own version, [`crate::FORMAT`].
pub const BACKUP_FORMAT: u32 = 2;

const MAGIC: [u8; 12] = *b"fasti backup";
/// Begins the names of the settings that are chunks of attached files.
const ATTACHMENT_PREFIX: &str = "attachment/";

/// A backup's header, which states its origin and time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    /// The ID of the office's network.
    pub network: NetworkId,
    /// The office that was backed up.
    pub office: OfficeId,
    /// The office's display name.
    pub name: String,
    /// The number of log entries in the backup.
    pub entries: u64,
    /// When the backup was taken, as Unix time in milliseconds.
    pub time: i64,
    /// The version of the program that took the backup.
    pub version: String,
}

/// One item in a backup. The order of the variants is part of the file format.
#[derive(Serialize, Deserialize)]
enum Record {
    Setting {
        name: String,
        #[serde(with = "serde_bytes")]
        value: Vec<u8>,
    },
    /// A row of the core's table with this name.
    Row {
        table: String,
        #[serde(with = "serde_bytes")]
        key: Vec<u8>,
        #[serde(with = "serde_bytes")]
        value: Vec<u8>,
    },
    /// The office's secret key.
    Key([u8; 32]),
}

/// The summary of a backup that was completely written or verified.
#[derive(Clone, PartialEq, Eq)]
pub struct Contents {
    /// The backup's header.
    pub head: Head,
    /// The office's secret key, if [`seal`] added it to the backup.
    pub key: Option<[u8; 32]>,
    /// The last checksum of the chain, which covers the whole backup. Identical files have the same value.
    pub sha256: [u8; 32],
    /// The backup's size in bytes.
    pub bytes: u64,
    /// The SHA-256 of each attached file, by its name.
    pub attachments: BTreeMap<String, [u8; 32]>,
}

impl std::fmt::Debug for Contents {
    /// Omits the secret key.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Contents").field("head", &self.head).finish_non_exhaustive()
    }
}

/// Why a backup could not be written, read or verified.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The file is not a Fasti backup.
    #[error("this is not a Fasti backup")]
    Foreign,
    /// The backup has an unsupported format version.
    #[error(
        "the backup is from another version of fasti, or its header is damaged; restore it with the version that created it"
    )]
    Format,
    /// The file is truncated.
    #[error("the backup is truncated; use another backup or copy")]
    Short,
    /// A block is damaged.
    #[error("the backup is damaged at byte {at}; use another backup or copy")]
    Damaged {
        /// The block's byte offset.
        at: u64,
    },
    /// The checksums match, but the content is invalid.
    #[error("the backup is inconsistent ({what}); use another one, and please report this")]
    Unsound {
        /// A description of the inconsistency.
        what: String,
    },
    /// Reading the backup failed.
    #[error("cannot read the backup")]
    Read(#[source] io::Error),
    /// Writing the backup failed.
    #[error("cannot write the backup; is there enough disk space?")]
    Write(#[source] io::Error),
    /// Reading the store's metadata or settings failed.
    #[error(transparent)]
    Store(#[from] ReadError),
    /// Reading one of the core's rows failed.
    #[error(transparent)]
    Row(#[from] DiskError),
    /// An attached file could not be read or written.
    #[error("cannot copy {}", path.display())]
    Attachment {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
}

/// Why a backup could not be restored.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The backup is unreadable or invalid.
    #[error(transparent)]
    Backup(#[from] BackupError),
    /// The new store could not be created.
    #[error(transparent)]
    Create(#[from] CreateError),
    /// Writing to the new store failed.
    #[error("cannot write the restored database")]
    Commit(#[from] CommitError),
}

pub use attachment::read_attachments;
pub use unpack::{check, seal};

fn opening(format: u32) -> Opening {
    let mut opening = [0; OPENING_BYTES];
    opening[..12].copy_from_slice(&MAGIC);
    opening[12..16].copy_from_slice(&BACKUP_FORMAT.to_be_bytes());
    opening[16..].copy_from_slice(&format.to_be_bytes());
    opening
}

impl From<BlockError> for BackupError {
    fn from(error: BlockError) -> Self {
        match error {
            BlockError::Foreign => Self::Foreign,
            BlockError::Format => Self::Format,
            BlockError::Short => Self::Short,
            BlockError::Damaged { at } => Self::Damaged { at },
            BlockError::Unsound(what) => Self::Unsound { what: what.into() },
            BlockError::Read(error) => Self::Read(error),
            BlockError::Write(error) => Self::Write(error),
        }
    }
}
