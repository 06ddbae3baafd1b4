//! The office's Automerge documents, which URLs without `network` open.
//!
//! One shared document has the policy calendar, and only the node writes it. Each user who edits has a copy of their own.
//! The node writes the changes in that copy to the log, and then answers them there with the outcomes. All documents are
//! derived from the log and can always be rebuilt, apart from unanswered changes.
//!
//! | Module | Job |
//! |---|---|
//! | `keeper` | The thread that owns the documents, and runs the [jobs](crate::office_jobs) of all others |
//! | `content`, `store` | The documents in memory, and their storage |
//! | `peer` | One client's sync |
//! | `editing`, `editors` | The writes of one user's changes, and the task that starts them |
//! | `health` | The checks of `fasti doctor`, and the metric |

mod content;
mod editing;
pub(crate) mod editors;
pub(crate) mod health;
mod keeper;
pub(crate) mod peer;
mod store;

pub use self::editing::{AppliedChanges, apply_automerge, save_automerge};
pub use self::keeper::DocumentKeeper;
pub use self::store::DocumentStore;
