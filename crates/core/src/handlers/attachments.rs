//! Stores an event without its new attachments if it is too large with them.
//!
//! Synced calendars shorten their copies themselves, because they must restore the files when they write back.

use crate::error::{CommandError, Object, Written};
use crate::events::attachments;
use crate::transaction::Transaction;

/// Calls `write` again with a smaller event if it refuses the size, which it must do before it writes anything.
pub(crate) fn retry_without<'a>(
    tx: &mut Transaction<'a>,
    uid: &str,
    event: Object,
    write: impl Fn(&mut Transaction<'a>, Object) -> Result<Written, CommandError>,
) -> Result<Written, CommandError> {
    let stored = || Some(tx.event(uid).ok()?.event.into_object());
    let smaller = attachments::without_new(&event, stored);
    match (write(tx, event), smaller) {
        (Err(CommandError::TooLarge { .. }), Some(smaller)) => {
            let mut written = write(tx, smaller)?;
            written.warnings.push(attachments::WARNING.into());
            Ok(written)
        }
        (result, _) => result,
    }
}
