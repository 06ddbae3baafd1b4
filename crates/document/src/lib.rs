//! The policy calendar as Automerge documents that clients can edit. There are two, and neither uses the other's code.
//!
//! | Module | Job |
//! |---|---|
//! | [`network`] | The network's document, which every office derives from the log |
//! | [`draft`] | From a draft of the network's document to writes |
//! | `office` | The office's document, and each editing user's copy of it. A [`Library`] holds them. |
//!
//! Both use the remaining modules:
//!
//! | Module | Job |
//! |---|---|
//! | `wire`, `check` | Validate a client's change before Automerge sees it: its bytes, and then its references |
//! | `operations` | A change's operations. No other module imports `automerge::legacy`. |
//! | `ancestors` | The changes that precede a change |
//! | `json`, `paths` | Read values |
//! | `unfinished` | Recognize a half-typed day |
//!
//! This crate has no clock, thread or storage: see [`Host`]. It is internal to Fasti: only the types that
//! `fasti_node::embed` exports keep their interface across releases.

mod ancestors;
mod check;
pub mod draft;
mod error;
mod json;
pub mod network;
mod office;
mod operations;
mod paths;
mod unfinished;
mod wire;

pub use error::{Error, MESSAGE_BYTES_MAX, Refusal};
pub use json::Size;
pub use office::{
    Answer, Batch, Catalog, Chunk, Connection, Edit, EditOutcome, Editor, FieldResult, Host,
    Library, NODE_ACTOR_PREFIX, OutcomeKind, Owner, Shared, Source, Strings, WorkingCopy,
    WriteResult, convert_branches, exchange_read_only, receive_read_only, with_read_only_notice,
};
