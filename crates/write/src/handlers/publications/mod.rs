//! Publications and edits of terms, compared with the values that their sender had seen.
//!
//! The sender of a publication may not know the latest changes, and must not undo them.
//!
//! | Request | Shows what the sender had seen by | Module |
//! |---|---|---|
//! | A timed publication | Its time or ETag | [`timed`] |
//! | A write-back | Naming the delivery that it edits | [`write_back`] |
//! | An edit in an app | Stating the earlier values | [`term_edits`] |
//!
//! Each of them selects the fields to write, and [`applying`] writes those. Any other publication goes there directly.

pub(super) mod applying;
pub mod drafts;
mod earlier_values;
mod own_pending;
mod seen_values;
mod sender;
pub(crate) mod term_edits;
mod timed;
pub mod write_back;

use fasti_base::error::{CommandError, Condition, Written};
use fasti_policy::PolicyEvent;
use fasti_policy::sender_time::Sender;

use crate::transaction::Transaction;

/// Writes a publication that is not a write-back.
pub fn publish(tx: &mut Transaction<'_>, request: &PolicyEvent) -> Result<Written, CommandError> {
    let has_etag = matches!(request.condition, Condition::Matches(_));
    match sender::load(tx, request, None) {
        Some(sender) => timed::apply_newer(tx, request, sender),
        None if has_etag => timed::apply_newer(tx, request, Sender::default()),
        None => applying::apply(tx, request),
    }
}
