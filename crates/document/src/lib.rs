//! The policy calendar as an Automerge document, and the drafts with which clients edit it.
//!
//! | Module | Job |
//! |---|---|
//! | [`network`] | The document, which every office derives from the log |
//! | [`draft`] | From a draft of the document to writes |
//! | `wire`, `check` | Validate a draft's change before Automerge sees it: its bytes, and then its references |
//! | `operations` | A change's operations. No other module imports `automerge::legacy`. |
//! | `origin` | Tell an office's change from a client's |
//! | `ancestors` | The changes that precede a change |
//! | `json`, `paths` | Read values |
//! | `unfinished` | Recognize a half-typed day |
//!
//! This crate has no clock, thread or storage, and is internal to Fasti.

mod ancestors;
mod check;
pub mod draft;
mod error;
mod json;
pub mod network;
mod operations;
mod origin;
mod paths;
mod unfinished;
mod wire;

pub use error::{Error, MESSAGE_BYTES_MAX, Refusal};
pub use origin::has_client_change;
