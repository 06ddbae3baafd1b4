//! A backup: one file with all that an office needs to go on elsewhere. Here is the format; `pack` writes it,
//! `unpack` reads and checks it, `content` takes it from a store and makes a store of it.
//!
//! It is a file of blocks (`blocks`) that opens with `"fasti backup" | BACKUP_FORMAT u32 | FORMAT of the store u32`,
//! numbers big-endian. The first block is the [`Head`] in postcard; the others are postcard of one [`Record`] after
//! another, compressed with zstd.
//!
//! The checksums tell damage, not forgery: whoever can make a backup of an office has its key.
//!
//! Which rows are in it, and how the restored node begins with them, is the core's ([`fasti_core::backup`]). Events are
//! there as they are merged and read, though they follow from the log: so a restored node works at once.

mod attachment;
mod content;
mod hashes;
mod pack;
mod passing;
mod unpack;

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;

use fasti_core::{DiskError, NetworkId, OfficeId};
use serde::{Deserialize, Serialize};

use crate::blocks::{BlockError, OPENING_BYTES, Opening};
use crate::error::{CommitError, CreateError, ReadError};

/// The format of the file around the store's rows, whose own is [`crate::FORMAT`].
pub const BACKUP_FORMAT: u32 = 2;

const MAGIC: [u8; 12] = *b"fasti backup";
/// Begins the names of the settings that are chunks of attached files.
const ATTACHMENT_PREFIX: &str = "attachment/";

/// What a backup is of.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    /// The network.
    pub network: NetworkId,
    /// The office.
    pub office: OfficeId,
    /// The office's name, for people.
    pub name: String,
    /// How many entries it holds.
    pub entries: u64,
    /// When it was taken, in milliseconds since 1970.
    pub time: i64,
    /// The version of the program that took it.
    pub version: String,
}

/// One thing in a backup. The order of the variants is the format.
#[derive(Serialize, Deserialize)]
enum Record {
    Setting {
        name: String,
        #[serde(with = "serde_bytes")]
        value: Vec<u8>,
    },
    /// Of one of the core's tables, by its name.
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

/// What was found in a backup that was read to its end and is whole.
#[derive(Clone, PartialEq, Eq)]
pub struct Contents {
    /// What it is of.
    pub head: Head,
    /// The office's secret key, unless it was left out.
    pub key: Option<[u8; 32]>,
    /// Its last checksum: equal for equal files.
    pub sha256: [u8; 32],
    /// Its length in bytes.
    pub bytes: u64,
    /// The SHA-256 of each attached file, by its name.
    pub attachments: BTreeMap<String, [u8; 32]>,
}

impl std::fmt::Debug for Contents {
    /// Without the key.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Contents").field("head", &self.head).finish_non_exhaustive()
    }
}

/// Why a backup could not be taken, or can't be used.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// Something else.
    #[error("this is not a Fasti backup")]
    Foreign,
    /// Of another format.
    #[error(
        "the backup is from another version of fasti, or its header is damaged; restore it with the version that created it"
    )]
    Format,
    /// The end is missing.
    #[error("the backup is truncated; use another backup or copy")]
    Short,
    /// The bytes are not those that were written.
    #[error("the backup is damaged at byte {at}; use another backup or copy")]
    Damaged {
        /// Where the block begins that is not as it was.
        at: u64,
    },
    /// The bytes are those that were written, and wrong.
    #[error("the backup is inconsistent ({what}); use another one, and please report this")]
    Unsound {
        /// What was found.
        what: String,
    },
    /// Where it comes from.
    #[error("cannot read the backup")]
    Read(#[source] io::Error),
    /// Where it goes to.
    #[error("cannot write the backup; is there enough disk space?")]
    Write(#[source] io::Error),
    /// The store that it is taken of.
    #[error(transparent)]
    Store(#[from] ReadError),
    /// A row of it.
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

/// Why no store could be made of a backup.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The backup.
    #[error(transparent)]
    Backup(#[from] BackupError),
    /// The new store.
    #[error(transparent)]
    Create(#[from] CreateError),
    /// Writing to it.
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
