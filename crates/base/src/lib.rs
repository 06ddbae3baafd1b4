//! The types that Fasti's crates share: IDs, time, errors, users, size limits and the storage interface.
//!
//! Fasti is a calendar that offices replicate through signed, append-only logs of entries. Its core is a deterministic
//! state machine that runs in steps. A step receives the time as a [`time::Now`], reads and writes rows through
//! [`disk::Pages`], and returns its writes for the caller to commit in one transaction.
//!
//! Invariants:
//!
//! - This crate reads no clock, file or socket. Time, salts and random seeds are arguments.
//! - A step reads its own writes, and the disk does not change until the caller commits them.
//! - After a failed read, [`disk::Pages::take`] returns the error instead of writes that may rest on missing data.
//! - A stored row holds exactly one value: trailing bytes are damage.
//! - Without the `mutations` feature, only this crate's own tests can inject a fault.
//!
//! This crate is internal to Fasti: only the items that a released crate re-exports keep their paths and signatures.
//!
//! | Module | Job |
//! |---|---|
//! | [`ids`] | Identifies offices, networks, logs, entries, resources and documents |
//! | [`time`] | Monotonic and wall-clock time, and seeded random numbers |
//! | [`disk`] | The storage interface, its tables and a step's write buffer |
//! | [`field`] | An event as a flat map from paths to values |
//! | [`level`] | Feature levels, which let a network upgrade one node at a time |
//! | [`capacity`] | The size limits on an edit at each level |
//! | [`json`] | The memory that JSON values take |
//! | [`person`], [`account`] | Users, their roles, and their identity across renames |
//! | [`actor`] | The user or process that a command runs for |
//! | [`names`] | Finds a person's names in text |
//! | [`error`] | The preconditions, results and errors of commands |
//! | [`warning`] | The kinds of warnings, and which of them need a confirmation |
//! | [`mutation`] | Deliberate faults that the tests must detect |
//! | [`schema!`] | Implements `JsonSchema` where it cannot be derived |
//!
//! # Example
//!
//! A step's writes reach the disk together, and only if all of its reads succeeded:
//!
//! ```
//! use std::sync::Arc;
//!
//! use fasti_base::disk::{self, Memory, Pages, Table};
//!
//! let store = Arc::new(Memory::default());
//! let mut pages = Pages::new(store.clone());
//!
//! // The step sees its own write before the disk has it.
//! pages.put_as(Table::Meta, b"counter", &7_u64);
//! assert_eq!(pages.read_as(Table::Meta, b"counter"), Some(7_u64));
//! assert_eq!(disk::read::<u64>(&*store, Table::Meta, b"counter")?, None);
//!
//! store.commit(&pages.take()?);
//! assert_eq!(disk::read(&*store, Table::Meta, b"counter")?, Some(7_u64));
//!
//! // A row that cannot be decoded reads as absent, and fails the whole step.
//! pages.put(Table::Meta, b"counter", vec![0xff]);
//! assert_eq!(pages.read_as::<u64>(Table::Meta, b"counter"), None);
//! assert!(pages.take().is_err());
//! # Ok::<(), disk::DiskError>(())
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod account;
pub mod actor;
pub mod capacity;
pub mod disk;
pub mod error;
pub mod field;
pub mod ids;
pub mod json;
pub mod level;
pub mod mutation;
pub mod names;
pub mod person;
mod schema;
pub mod time;
pub mod warning;
