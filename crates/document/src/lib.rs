//! The policy calendar as an Automerge document that clients can edit.
//!
//! Only the node writes the *shared document*. Each editing user has a private *branch* with their clients' changes and
//! the node's answers. An editor syncs with both, and everyone else with the shared document alone. An edit takes four
//! steps:
//!
//! 1. [`Connection::exchange`] checks a client's change and adds it to the branch.
//! 2. [`Document::unanswered`] interprets the branch's new changes as [`Edit`]s.
//! 3. The caller writes each edit to the log, like any other write.
//! 4. The caller [updates](Document::update) the shared document. [`Document::answer`] adds the outcomes to the branch,
//!    and *repairs* the touched fields there, so that the client equals the node.
//!
//! Invariants:
//!
//! - No byte from a client enters the shared document, which is a chain of the node's changes.
//! - A client's change is answered exactly if it is an ancestor of a change of the node.
//! - A client receives a shared change together with the repair of the fields that its user has ever touched.
//! - Automerge applies a client's change only after `wire` and `check` accept it, and only to a disposable view.
//! - The caller stores [`Document::take_unstored`] atomically before it sends any message.
//!
//! This crate has no clock, thread or storage, and knows no rules for policies. It is internal to Fasti: only the
//! types that `fasti_node::embed` exports keep their interface across releases.
//!
//! | Module | Job |
//! |---|---|
//! | `document` | Holds the shared document and the branches, and encodes them for storage |
//! | `shared`, `branch` | The two kinds of history, and ancestry across them |
//! | `views` | Automerge documents with one branch, for reading and answering it |
//! | `wire`, `check`, `operations` | Validate a change's bytes, and then its references |
//! | `sync` | The node's side of the sync protocol, for editors |
//! | `edits`, `versions` | From changes to writes |
//! | `typing`, `keystrokes` | Continue a user's typing when another writer's value hides it |
//! | `repair` | Makes a user's copy equal to the shared document |
//! | `outcomes`, `answers` | From the writes' results to `edits[hash]` |
//! | `json`, `paths` | The document's values as JSON, and its keys |
//! | `actors`, `diff` | The node's actor IDs, and the comparison of sequences |

mod actors;
mod answers;
mod branch;
mod check;
mod diff;
mod document;
mod edits;
mod error;
mod json;
mod keystrokes;
mod operations;
mod outcomes;
mod paths;
mod repair;
mod shared;
mod sync;
mod typing;
mod versions;
mod views;
mod wire;

pub use actors::NODE_ACTOR_PREFIX;
pub use document::{Document, Loader};
pub use edits::Batch;
pub use error::{Error, MESSAGE_BYTES_MAX, Refusal};
pub use json::Size;
pub use outcomes::{Answer, EditOutcome, FieldResult, OutcomeKind, WriteResult};
pub use sync::Connection;
pub use versions::Edit;
