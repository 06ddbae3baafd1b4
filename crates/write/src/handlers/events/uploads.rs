//! Writes an *upload*: the whole copy of an event that a calendar app saves.
//!
//! An app differs from other inputs in two ways. It books rooms by inviting them, and it shows no warnings. So an invitation that
//! cannot be carried out refuses the upload, and other news goes into an edit note in the user's copy of the event.
//!
//! A policy whose edits need an approval keeps showing its adopted version, and an edit of it is held back until it is
//! approved.

use fasti_base::error::{CommandError, Written};
use fasti_events::edit_note::{EditNote, SUBMITTED_IN_PLACE};
use fasti_events::place::Place;
use fasti_model::command::Save;
use fasti_policy::OutcomeKind;
use fasti_state::calendars::copies;
use fasti_state::rules::{effective, meetings};

use super::apply;
use crate::handlers::ended_conflicts;
use crate::handlers::rooms::claims;
use crate::interpret::{Change, Interpretation};
use crate::transaction::Transaction;

const REPLACED_PENDING: &str = "took effect in place of a change that awaited approval";

/// Writes a calendar app's copy, and books the resources that it invites.
pub(crate) fn save(tx: &mut Transaction<'_>, request: Save) -> Result<Written, CommandError> {
    upload(tx, request, false)
}

/// Like [`save`]. With `merges_responses`, the copy does not overwrite other attendees' responses.
pub(in crate::handlers) fn upload(
    tx: &mut Transaction<'_>,
    request: Save,
    merges_responses: bool,
) -> Result<Written, CommandError> {
    let Save { uid, event, place, condition } = request;
    let change = Change::Upload { event, place, merges_responses };
    let interpretation = tx.interpret(&uid, change, &condition)?;

    let (before, after) = match &interpretation {
        // A change to the user's own response or reminders affects no booking.
        Interpretation::Edit(edit) if edit.effect().is_own_part => {
            return apply(tx, &uid, interpretation);
        }
        Interpretation::Edit(edit) => (edit.effect().before.as_ref(), &edit.effect().after),
        Interpretation::Unchanged(Some(copy)) => (Some(&copy.event), &copy.event),
        Interpretation::Unchanged(None) | Interpretation::Outdated(_) => {
            return apply(tx, &uid, interpretation);
        }
    };

    let is_approved = tx.policy(&uid).version_to_restore().is_some();
    let is_unchanged = matches!(interpretation, Interpretation::Unchanged(_));
    if is_approved && is_unchanged {
        // The app may have repeated a pending change, and now shows it.
        tx.resend(&uid);
    }

    // To an app, an event that was in no calendar is new.
    let before = before.filter(|event| is_approved || Place::of(&uid, event.object()).is_some());
    let created = before.is_none();

    claims::check_invitations(tx, &uid, before, after)?;
    if is_unchanged {
        // An invited resource may have been added since the last save.
        claims::follow_edit(tx, &uid, before, after)?;
    }

    let written = apply_with_note(tx, &uid, interpretation, is_approved)?;
    Ok(Written { created, ..written })
}

/// Like [`apply`], and updates the note in the user's copy. Any edit of an approved policy removes an earlier note.
fn apply_with_note(
    tx: &mut Transaction<'_>,
    uid: &str,
    interpretation: Interpretation,
    is_approved: bool,
) -> Result<Written, CommandError> {
    let edits_approved = is_approved && matches!(interpretation, Interpretation::Edit(_));
    let replaces_pending = match &interpretation {
        Interpretation::Edit(edit) if is_approved => {
            edit.effect().outcomes.iter().any(|field| field.outcome == OutcomeKind::Conflict)
        }
        _ => false,
    };

    let written = apply(tx, uid, interpretation)?;

    let replacement = if written.pending { SUBMITTED_IN_PLACE } else { REPLACED_PENDING };
    let note = replaces_pending.then(|| replacement.to_owned());
    let note = ended_conflicts::added_to(tx, uid, note);
    if edits_approved || note.is_some() {
        note_replacement(tx, &written, note.as_deref());
    }
    Ok(written)
}

/// An app shows no outcomes, so its copy gets a note if the user's last edit replaced a pending change or ended a conflict.
fn note_replacement(tx: &mut Transaction<'_>, written: &Written, text: Option<&str>) {
    let uid = &written.uid;
    let Some(text) = text else { return tx.set_note(uid, None) };
    let Some(event) = effective::scheduled(tx.state(), uid) else {
        return tx.set_note(uid, None);
    };

    let mut note = EditNote::new(uid, event.object(), text.into(), tx.time());
    note.is_undone = false;
    note.is_pending = written.pending;
    tx.set_note(uid, Some(&note));

    // Tie the note to the pending changes that this edit is part of.
    let record = tx.policy(uid);
    let edit = tx.log().graph().index(&written.entry);
    let changes = record.pending().changes.iter();
    let own = changes.filter(|change| edit.is_some_and(|at| change.edits.contains(&at)));
    let keys = Vec::from_iter(own.map(|change| change.key.clone()));
    tx.await_changes(uid, keys.into_iter());
    show_note(tx, uid);
}

/// Puts a warning about the user's save into their copy, after any note that the same save has left.
pub fn warn_app(tx: &mut Transaction<'_>, uid: &str, warning: &str) {
    let Some(event) = effective::scheduled(tx.state(), uid) else { return };
    let stored = copies::note(tx.calendars().people().pages(), tx.editor(), uid);

    let note = if let Some(mut first) = stored.filter(|first| first.time == tx.time()) {
        first.text = format!("{}. Also, {warning}", first.text);
        first
    } else {
        let text = format!("was saved with a warning: {warning}");
        let mut note = EditNote::new(uid, event.object(), text, tx.time());
        note.is_undone = false;
        note
    };
    tx.set_note(uid, Some(&note));
    show_note(tx, uid);
}

/// Has the user's apps fetch their note. It is read with the user's personal data, which may have no row yet.
pub(in crate::handlers) fn show_note(tx: &mut Transaction<'_>, uid: &str) {
    if let Some(user) = meetings::user(tx.log(), tx.actor()) {
        tx.set_personal(uid, &tx.calendars().people().personal(uid, &user));
    }
}
