//! The policy calendar as Automerge documents that clients can edit.
//!
//! Only the node writes the [`Shared`] document, which read-only clients follow. Each editing user has a document of
//! their own, an [`Editor`], with the same policies, their clients' changes and the node's answers. A [`Library`] holds
//! all of them. An edit takes four steps:
//!
//! 1. [`Connection::exchange`] checks a client's change and adds it to the user's document.
//! 2. [`Editor::unanswered`] interprets the new changes as [`Edit`]s.
//! 3. The caller writes each edit to the log, like any other write, and [updates](Library::update) the shared document.
//! 4. [`Editor::answer`] adds the outcomes, and changes the values that differ from the shared document's.
//!
//! Invariants:
//!
//! - No byte from a client enters the shared document or another user's.
//! - A client's change is answered exactly if it is an ancestor of a change of the node.
//! - After a change of the node, no field is a mix of concurrent edits.
//! - Automerge applies a client's change only after `wire` and `check` accept it.
//! - The caller stores [`Library::take_unstored`] atomically before it sends any message.
//!
//! This crate has no clock, thread or storage: see [`Host`]. It is internal to Fasti: only the types that
//! `fasti_node::embed` exports keep their interface across releases.
//!
//! | Module | Job |
//! |---|---|
//! | `library`, `catalog`, `legacy` | All documents, and their stored form |
//! | `shared`, `editor` | The two kinds of document |
//! | `history`, `ancestors`, `actors` | Who made each change, and which changes precede it |
//! | `sync` | An editing client's connection |
//! | `read_only` | The notice for a client that edits through a read-only URL |
//! | `wire`, `check`, `operations` | Validate a change's bytes, and then its references |
//! | [`draft`] | From a draft of the network's document to writes |
//! | `edits`, `versions` | From changes to writes |
//! | `unfinished` | Recognize a half-typed day |
//! | `intent`, `replay`, `keystrokes` | Find the value that a user meant, where Automerge showed a mix or hid their keys |
//! | `outcomes`, `answers` | From the writes' results to `edits[hash]` |
//! | `overlay`, `pending` | The user's own values in a text document |
//! | `texts` | Line ends and the description in a text document |
//! | `update`, `assignments` | Change values without hiding the edits that are on their way |
//! | `json`, `paths`, `diff`, `merge` | Read, compare and merge values |
//! | [`network`] | The document that all offices share. It is independent of the others. |

mod actors;
mod ancestors;
mod answers;
mod assignments;
mod catalog;
mod check;
mod diff;
pub mod draft;
mod editor;
mod edits;
mod error;
mod history;
mod intent;
mod json;
mod keystrokes;
mod legacy;
mod library;
mod merge;
pub mod network;
mod operations;
mod outcomes;
mod overlay;
mod paths;
mod pending;
mod read_only;
mod replay;
mod shared;
mod sync;
mod texts;
mod unfinished;
mod update;
mod versions;
mod wire;

pub use actors::NODE_ACTOR_PREFIX;
pub use catalog::{Catalog, Chunk, Host, Owner};
pub use editor::{Editor, Source};
pub use edits::Batch;
pub use error::{Error, MESSAGE_BYTES_MAX, Refusal};
pub use json::Size;
pub use legacy::convert_branches;
pub use library::Library;
pub use outcomes::{Answer, EditOutcome, FieldResult, OutcomeKind, WriteResult};
pub use pending::WorkingCopy;
pub use read_only::with_read_only_notice;
pub use shared::{Shared, exchange_read_only, receive_read_only};
pub use sync::Connection;
pub use update::Strings;
pub use versions::Edit;
