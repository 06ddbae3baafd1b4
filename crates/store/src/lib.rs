//! The durable half of a node: one redb file, `fasti.redb`, in the node's folder, and `fasti.journal` and
//! `fasti.position` while it is open.
//!
//! The core decides what is to be written, in rows of bytes, and reads them again: the store is one implementation of its
//! port to the disk ([`fasti_core::Disk`]) and knows nothing of what is in them. [`Store::commit`] makes the writes of one
//! or more of the core's steps durable in one transaction, wholly or not at all. The office's secret key is not in the
//! store.
//!
//! | module | what is there |
//! |---|---|
//! | `store`, `snapshot` | writing, and reading a state |
//! | `reopenable`, `tables`, `change` | the open database, what it consists of, and what a transaction changes |
//! | `journal`, `flush` | small commits, and the thread that copies their rows into the tables |
//! | `sealed`, `packed` | rows under checksums, and compressed ones |
//! | `renewal` | giving back the room of what was deleted, and leaving nothing of it |
//! | `backup`, `bundle`, `blocks` | files that go elsewhere: all that an office needs; a report with its proof |
//! | `condition`, `integrity` | the failures that were noticed, and the check of all pages |
//! | `pages`, `salvage` | reading a damaged file without redb, and copying its readable rows |
//! | `scratch` | temporary rows for verifying a bundle |
//! | `error` | what can go wrong, and what to do |
//! | `compat` | wrappers for released items |
//!
//! ```
//! use fasti_core::{Disk as _, NetworkId, OfficeId, Table, Write};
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
//! # What lies where
//!
//! ```text
//! table      key                              value
//! ---------  -------------------------------  ----------------------------------
//! meta       "format"                         u32, big-endian: see FORMAT
//!            "network", "office"              32 bytes each
//!            "name"                           UTF-8
//!            "journal"                        salt and generation, while there is a journal
//! settings   name                             any bytes
//! entries, events, views, ...: the core's     bytes, as the core's modules say
//! ```
//! After each value but the format comes a checksum: see `sealed`.
//!
//! `meta` keeps its name and its types in every format version, so that any version of this program
//! can say which version a file is of.
//!
//! # What is promised
//!
//! * What a commit returned `Ok` for is there after any crash. A commit that was under way is there
//!   wholly or not at all; the tests crash a disk at every write and every sync to see it.
//! * One process at a time has the folder open.
//! * Nothing damaged is ever shown: every row has a checksum, and is read with it. [`Store::check`] reads all of them, so that
//!   what nobody reads is noticed as well. A file that wasn't closed in good order is checked when it is opened.

mod backup;
mod blocks;
mod bundle;
mod change;
mod compat;
mod condition;
mod error;
mod flush;
mod integrity;
mod journal;
mod packed;
mod pages;
mod renewal;
mod reopenable;
mod salvage;
mod scratch;
mod sealed;
mod snapshot;
mod store;
mod tables;

pub use backup::{
    BACKUP_FORMAT, BackupError, Contents, Head, RestoreError, check, read_attachments, seal,
};
pub use bundle::{BUNDLE_FORMAT, BundleError, check_bundle, stream_bundle, write_bundle};
pub use condition::Condition;
pub use error::{CommitError, CreateError, OpenError, ReadError};
pub use reopenable::CACHE_BYTES;
pub use salvage::Salvaged;
pub use snapshot::Snapshot;
pub use store::Store;
pub use tables::{FORMAT, Meta};
