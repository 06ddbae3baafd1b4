//! Publications and edits of terms, compared with the values that their sender had seen.
//!
//! The sender of a publication may not know the latest changes, and must not undo them.
//!
//! | Request | Shows what the sender had seen by | Module |
//! |---|---|---|
//! | A timed publication | Its time or ETag | [`timed`] |
//! | A write-back | Naming the delivery that it edits | [`write_back`] |
//! | An edit in an app | Stating the earlier values | [`term_edits`] |
//! | A resend | Repeating its last values | [`resends`] |
//!
//! Each of them selects the fields to write, and [`applying`] writes those. Any other publication goes there directly.

pub(super) mod applying;
pub mod drafts;
mod earlier_values;
mod lost_write_backs;
mod overtaken;
mod own_pending;
mod partial;
pub mod resends;
mod seen_values;
mod sender;
pub(crate) mod term_edits;
mod timed;
pub mod write_back;

use fasti_base::error::{CommandError, Condition, Written};
use fasti_policy::sender_time::Sender;
use fasti_policy::{OutcomeKind, PolicyEvent, paths};

use crate::transaction::Transaction;

/// Writes a publication that is neither a write-back nor a [`resends::Resend`].
pub fn publish(tx: &mut Transaction<'_>, request: &PolicyEvent) -> Result<Written, CommandError> {
    let has_etag = matches!(request.condition, Condition::Matches(_));
    match sender::load(tx, request, None) {
        Some(sender) => {
            sender::check_time(tx, request)?;
            timed::apply_newer(tx, request, sender)
        }
        None if has_etag => timed::apply_newer(tx, request, Sender::default()),
        None => apply_all(tx, request),
    }
}

/// Writes every field. Only one that repeats a pending change gets an outcome, because the response does not show that it still waits.
fn apply_all(tx: &mut Transaction<'_>, request: &PolicyEvent) -> Result<Written, CommandError> {
    let mut written = applying::apply(tx, request)?;
    remember(tx, request, request);

    let beside_pending = applying::still_pending(tx, request, &written).unwrap_or_default();
    let waiting = beside_pending.iter().filter(|field| field.outcome == OutcomeKind::Pending);
    let outcomes = waiting.map(|field| OutcomeKind::Pending.of(&field.field, None)).collect();
    tx.report(outcomes, false, &mut written.warnings);
    Ok(written)
}

/// Records the values that a request has set, so that a later resend of them is recognized.
fn remember(tx: &mut Transaction<'_>, request: &PolicyEvent, values: &PolicyEvent) {
    if let Ok(fields) = paths::flatten(values.fields()) {
        resends::record::store(tx, request, values.kind, &fields);
    }
}
