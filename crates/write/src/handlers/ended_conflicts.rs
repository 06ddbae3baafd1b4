//! Reports that an edit in a calendar has ended a conflict. Its user sees no response that could carry the warning.
//!
//! The transaction collects such conflicts. The user learns of them from an edit note in their copy of the event.

use std::collections::BTreeSet;

use fasti_events::edit_note::EditNote;
use fasti_state::calendars::copies;
use fasti_state::rules::effective;

use crate::transaction::Transaction;

const ENDED: &str = "ended a conflict with another office's edit, which is no longer offered";

/// Tells operators, because a note reaches no copy that is deleted or that Fasti cannot write.
pub fn log(tx: &mut Transaction<'_>) {
    for uid in BTreeSet::from_iter(tx.ended_conflicts().iter().map(|ended| ended.uid.clone())) {
        tx.alarm(format!("event {uid:?}: an edit in a calendar {ENDED}"));
    }
}

/// Leaves a note on a synced calendar's copy, or extends the one that this import has left.
pub fn leave_note(tx: &mut Transaction<'_>, uid: &str) {
    if !has_any(tx, uid) {
        return;
    }
    let Some(event) = effective::scheduled(tx.state(), uid) else { return };

    let mut note = EditNote::new(uid, event.object(), ENDED.into(), tx.time());
    note.is_undone = false;

    // A note with this transaction's time is from the same import.
    let stored = copies::note(tx.calendars().people().pages(), tx.editor(), uid);
    if let Some(first) = stored.filter(|first| first.time == tx.time()) {
        note = first;
        note.text = extended(&note.text);
    }

    tx.set_note(uid, Some(&note));
    tx.resend(uid);
}

/// The text of a note, which also says whether a conflict within this event has ended.
pub(super) fn added_to(tx: &Transaction<'_>, uid: &str, text: Option<String>) -> Option<String> {
    if has_any(tx, uid) {
        Some(text.as_deref().map_or_else(|| ENDED.into(), extended))
    } else {
        text
    }
}

fn has_any(tx: &Transaction<'_>, uid: &str) -> bool {
    tx.ended_conflicts().iter().any(|ended| ended.uid == uid)
}

fn extended(text: &str) -> String {
    format!("{text}. It also {ENDED}")
}
