//! Derives the network's Automerge document from the log, so that all offices with the same entries have the same changes.
//!
//! No Automerge bytes travel between nodes. Each node turns signed entries into changes, byte for byte alike:
//!
//! - An entry that alters a policy's adopted content yields an *edit change*. A pending edit yields none; its approval does.
//! - The first entry that descends from concurrent edits of a policy also yields a *merge change*, which replaces
//!   Automerge's mix of those edits with Fasti's result. It is named by its inputs, so all such entries yield the same one.
//! - Until that entry exists, new changes are delayed, because clients would see the mix.
//!
//! A change depends only on its entry's ancestors. Automerge's own transactions also depend on the order in which changes
//! arrived, so changes are encoded by hand, from a table of each policy's operations. "The network's Automerge document"
//! in `docs/protocol.md` specifies the rules. **Raise [`FORMAT`] whenever a change's bytes would differ.**
//!
//! | Module | Job |
//! |---|---|
//! | `log` | The facts that the caller supplies |
//! | `deriver` | Takes entries, and decides which changes they yield and which are released |
//! | `history` | One policy's entries and changes, and its state among some entry's ancestors |
//! | `planner`, `wanted`, `words` | The operations that turn a state into the adopted content |
//! | `table`, `text`, `operation` | A policy's live operations |
//! | `encoder` | Operations in Automerge's format |
//! | `rows`, `markers` | Storage, and the index from entries to changes |

mod deriver;
mod encoder;
mod history;
mod log;
mod markers;
mod operation;
mod planner;
mod rows;
mod table;
mod text;
mod wanted;
mod words;

pub use deriver::{Deriver, MissingMerges, Progress, Release};
pub use log::{Adopted, Authorship, Clock, Entry, Log, Place, Position, Rival, Subject};
pub use rows::{RowBatch, RowSource, read_change};

/// The version of the derivation's rules. It is part of the document's ID.
pub const FORMAT: u32 = 3;
