//! The office's document: the policy calendar as one node's clients follow and edit it.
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
//! - Automerge applies a client's change only after `wire` and `admission` accept it.
//! - The caller stores [`Library::take_unstored`] atomically before it sends any message.
//!
//! | Module | Job |
//! |---|---|
//! | `library`, `catalog`, `branches` | All documents, and their stored form |
//! | `shared`, `editor` | The two kinds of document |
//! | `history`, `actors`, `operation_cache` | Who made each change, which changes precede it, and what it touches |
//! | `sync`, `admission` | An editing client's connection, and the check of its changes |
//! | `read_only` | The notice for a client that edits through a read-only URL |
//! | `edits`, `versions` | From changes to writes |
//! | `intent`, `replay`, `keystrokes` | Find the value that a user meant, where Automerge showed a mix or hid their keys |
//! | `outcomes`, `answers` | From the writes' results to `edits[hash]` |
//! | `own_values`, `pending` | The user's own values in a text document |
//! | `texts` | Line ends and the description in a text document |
//! | `update`, `assignments` | Change values without hiding the edits that are on their way |
//! | `diff`, `merge` | Compare and merge values |

mod actors;
mod admission;
mod answers;
mod assignments;
mod branches;
mod catalog;
mod diff;
mod editor;
mod edits;
mod history;
mod intent;
mod keystrokes;
mod library;
mod merge;
mod operation_cache;
mod outcomes;
mod own_values;
mod pending;
mod read_only;
mod replay;
mod shared;
mod sync;
mod texts;
mod update;
mod versions;

pub use actors::NODE_ACTOR_PREFIX;
pub use branches::convert_branches;
pub use catalog::{Catalog, Chunk, Host, Owner};
pub use editor::{Editor, Source};
pub use edits::Batch;
pub use library::Library;
pub use outcomes::{Answer, EditOutcome, FieldResult, OutcomeKind, WriteResult};
pub use pending::WorkingCopy;
pub use read_only::with_read_only_notice;
pub use shared::{Shared, exchange_read_only, receive_read_only};
pub use sync::Connection;
pub use update::Strings;
pub use versions::Edit;
