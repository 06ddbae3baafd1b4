//! Durable storage for a Fasti node, and the file formats of backups and report bundles.
//!
//! A [`Store`] keeps the core's rows, which are opaque keys and values in tables, and the node's named settings. The
//! core decides which rows to write, and reads them through [`fasti_base::disk::Disk`]. [`Store::commit`] makes the writes of
//! one or more core steps durable in one atomic transaction. A [`Snapshot`] is a consistent view that later commits do
//! not change. The office's secret key is not in the store.
//!
//! The database is one redb file in the data directory, `fasti.redb`. While it is open, small commits go to a
//! write-ahead log, `fasti.journal`, and `fasti.position` records where the last acknowledged commit ends.
//!
//! A *backup* is one file from which an office can be restored: see [`Snapshot::back_up`] and [`Store::restore`].
//! A report bundle is one file with a report's signed evidence, which nonmembers can verify with [`check_bundle`].
//!
//! | Module | Job |
//! |---|---|
//! | `store`, `snapshot` | Commits and consistent reads |
//! | `reopenable`, `opening`, `tables`, `change` | The open database, its tables and a transaction's changes |
//! | `journal`, `flush` | Small commits, and the thread that copies their rows into the tables |
//! | `checksum`, `packed`, `young` | Row checksums and compression |
//! | `renewal` | Rewrites the database to reclaim space and purge deleted data |
//! | `backup`, `bundle`, `blocks` | Backups, bundles and their shared block format |
//! | `condition`, `integrity` | Detected failures, and the check of all pages |
//! | `pages`, `salvage` | Read a damaged file without redb, and copy its readable rows |
//! | `scratch` | Temporary rows for verifying a bundle |
//! | `error` | Errors and their remedies |
//!
//! # Example
//!
//! A snapshot does not see a later commit:
//!
//! ```
//! use fasti_base::disk::{Disk as _, Table, Write};
//! use fasti_base::ids::{NetworkId, OfficeId};
//! use fasti_store::{Meta, Store};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let folder = tempfile::tempdir()?;
//! let meta = Meta { network: NetworkId([1; 32]), office: OfficeId([2; 32]), name: "Denver".into() };
//! let store = Store::create(folder.path(), &meta, &[("bootstrap", b"/dns/boston/tcp/4001")], &[])?;
//!
//! let before = store.snapshot()?;
//! let key = b"monday".to_vec();
//! store.commit(&[Write { table: Table::Views, key, value: Some(b"{}".to_vec()) }])?;
//! assert_eq!(store.get(Table::Views, b"monday")?, Some(b"{}".to_vec()));
//! assert_eq!(before.get(Table::Views, b"monday")?, None);
//! # Ok(())
//! # }
//! ```
//!
//! # Layout
//!
//! ```text
//! table      key                              value
//! ---------  -------------------------------  ----------------------------------
//! meta       "format"                         u32, big-endian: FORMAT, with bit 16 set while there is a journal
//!            "network", "office"              32 bytes each
//!            "name"                           UTF-8
//!            "journal"                        salt and generation, while there is a journal
//!            "flushed"                        the journal position of a flush, until the next checkpoint
//! settings   name                             any bytes
//! entries, events, views, ...                 keys and values that the core defines
//! ```
//!
//! Every value except the format ends in a checksum. The name and types of `meta` never change, so any release can read
//! any file's format version.
//!
//! # Guarantees
//!
//! - A commit that returned `Ok` survives any crash. An interrupted commit is stored completely or not at all. The
//!   tests check this by simulating a crash at every write and sync.
//! - Only one process at a time can open a store.
//! - Reads verify each row's checksum, and fail instead of returning damaged data. [`Store::check`] also finds damage
//!   in rows that are otherwise never read. After an unclean shutdown, opening the store checks the file.

mod backup;
mod blocks;
mod bundle;
mod change;
mod checksum;
mod condition;
mod error;
mod flush;
mod integrity;
mod journal;
mod opening;
mod packed;
mod pages;
mod renewal;
mod reopenable;
mod salvage;
mod scratch;
mod snapshot;
mod store;
mod tables;
mod young;

pub use backup::{
    BACKUP_FORMAT, BackupError, Contents, Head, RestoreError, check, read_attachments, seal,
};
pub use bundle::{BUNDLE_FORMAT, BundleError, check_bundle, open_bundle, stream_bundle};
pub use condition::Condition;
pub use error::{CommitError, CreateError, OpenError, ReadError};
pub use opening::CACHE_BYTES;
pub use salvage::Salvaged;
pub use snapshot::Snapshot;
pub use store::Store;
pub use tables::{FORMAT, Meta};
