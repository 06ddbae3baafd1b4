//! The commands that change a node's log and calendars.
//!
//! It owns their handlers, the meaning of a requested change, and the [`Transaction`](transaction::Transaction) that records it.
//! `fasti-core` opens a transaction for each request, and calls its handler. [`found`] writes the first entry of a network.
//!
//! # Invariants
//! - A handler writes only through its transaction.
//! - Only `interpret` creates an edit of an event, so its rules apply to every input. Erasure and retention only remove data.
//! - A transaction cannot roll an entry back, so a handler validates before it writes.
//! - It cannot name the outbox or a report. Deliveries follow from the entries, whichever handler wrote them.
//!
//! # Modules
//! Each module uses only those in earlier rows.
//!
//! | Modules | Content |
//! |---|---|
//! | `authorship`, `interpret` | An edit's time, and what a requested change means |
//! | `open_conflicts`, `reason` | The conflicts that an edit would end, and the entries that store its reason |
//! | `watch` | A command's effects on policies |
//! | [`transaction`] | The handle through which commands write |
//! | [`handlers`] | The commands, by subject |

#![allow(rustdoc::private_intra_doc_links, reason = "only Fasti's own crates use this one")]

mod authorship;
pub mod handlers;
pub mod interpret;
mod open_conflicts;
pub mod reason;
pub mod transaction;
pub mod watch;

pub use self::handlers::network::found::{check_name, found, found_at_level};
