//! Stores an event without its new attachments if it is too large with them.
//!
//! The event gets a note in place of each omitted file.

use fasti_base::error::{CommandError, Object, Written};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::attachments;
use fasti_model::ImportEdit;

use crate::transaction::Transaction;

/// Calls `write` again with a smaller event if it refuses the size, which it must do before it writes anything.
pub fn retry_without<'a>(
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
            written
                .warnings
                .push(Warning::new(WarningKind::AttachmentsDropped, attachments::WARNING));
            Ok(written)
        }
        (result, _) => result,
    }
}

/// Like [`retry_without`], for another system's copy. The system keeps its files, and
/// [`attachments::restore_copy`] puts them back into the text that Fasti writes there.
pub(super) fn retry_copy_without<'a, T>(
    tx: &mut Transaction<'a>,
    edit: &ImportEdit,
    import: impl Fn(&mut Transaction<'a>, &ImportEdit) -> Result<T, CommandError>,
) -> Result<T, CommandError> {
    let mut versions = edit.event.iter().chain(edit.before.iter().map(|(before, _)| before));
    if !versions.any(attachments::has_inline) {
        return import(tx, edit);
    }

    // Both versions get the earlier notes, so that removing a file removes its note.
    let mut edit = edit.clone();
    let stored = tx.event(&edit.uid).map(|copy| copy.event.into_object()).unwrap_or_default();
    for copy in edit.event.iter_mut().chain(edit.before.iter_mut().map(|(before, _)| before)) {
        attachments::adopt_notes(copy, &stored);
    }

    let too_large = match import(tx, &edit) {
        Err(error @ CommandError::TooLarge { .. }) => error,
        result => return result,
    };

    let smaller =
        edit.event.as_ref().and_then(|event| attachments::without_new(event, || Some(stored)));
    edit.event = Some(smaller.ok_or(too_large)?);
    let result = import(tx, &edit)?;
    tx.alarm(format!("event {:?}: {}", edit.uid, attachments::WARNING));
    Ok(result)
}
