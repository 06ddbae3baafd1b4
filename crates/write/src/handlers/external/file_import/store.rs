//! Reads and writes the stored event or policy for a file's row, and reports which of its fields changed.
//!
//! Importing the same file twice must not add log entries, so a change without a visible effect is not written.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Condition, Object, invalid};
use fasti_base::warning::{Warning, WarningKind};
use fasti_calendar::ical::KEPT;
use fasti_events::attachments;
use fasti_events::meeting::has_participants;
use fasti_events::origin::INVITE;
use fasti_model::SourceOutcome;
use fasti_policy::fields::AMENDMENTS;
use fasti_policy::{self as policy, PolicyEvent, PolicyKind, outcomes};
use fasti_query::views;
use fasti_state::calendars::imports::SourceRow;
use fasti_state::calendars::working_copy::WorkingCopy;
use serde_json::{Value, json};

use super::source::Source;
use crate::handlers::events;
use crate::interpret::{Change, Interpretation};
use crate::transaction::Transaction;

const NEEDS_OWNER: &str = "a private event needs an owner; add --owner USER, or --whole-office to show it to all of this office's users";

/// The event as the importing user sees it. An earlier import put the file's alarms into their personal data.
pub(super) fn view(tx: &Transaction<'_>, copy: WorkingCopy) -> Option<Object> {
    Some(views::of_working_copy(tx.state(), tx.actor(), copy)?.event)
}

/// A policy's original terms, as in a payload. `None` if there is no such policy.
pub(super) fn original_terms(tx: &Transaction<'_>, uid: &str) -> Option<Object> {
    policy::published(tx.working_copy(uid)?.object())
}

/// Writes an event, without its new attachments if it is too large with them.
pub(super) fn write_event(
    tx: &mut Transaction<'_>,
    source: &Source<'_>,
    uid: &str,
    mut event: Object,
    stored: Option<Object>,
    warnings: &mut Vec<Warning>,
) -> Result<SourceOutcome, CommandError> {
    // A file import sends no invitations.
    if has_participants(&event) {
        event.insert(INVITE.into(), json!(false));
    }

    let smaller = attachments::without_new(&event, || stored);
    let mut attempt = |event, warnings: &mut Vec<Warning>| {
        let change = tx.interpret(uid, Change::ReplaceFromFile(event), &Condition::Always)?;
        check_owner(tx, source, uid, &change)?;
        apply(tx, uid, change, Object::clone, warnings)
    };
    let earlier_warnings = warnings.len();
    match (attempt(event, warnings), smaller) {
        (Err(CommandError::TooLarge { .. }), Some(smaller)) => {
            warnings.truncate(earlier_warnings);
            warnings.push(Warning::new(WarningKind::AttachmentsDropped, attachments::WARNING));
            attempt(smaller, warnings)
        }
        (result, _) => result,
    }
}

/// Refuses to create private details that nobody was chosen to see. An event that has some already keeps its owner.
fn check_owner(
    tx: &Transaction<'_>,
    source: &Source<'_>,
    uid: &str,
    change: &Interpretation,
) -> Result<(), CommandError> {
    let Interpretation::Edit(edit) = change else { return Ok(()) };
    // The result counts, because an event is also private through its calendar or through one occurrence.
    let becomes_private =
        edit.effect().has_private_details && !tx.calendars().private().contains(uid);
    if becomes_private && !source.has_owner_for_private(tx) {
        return Err(invalid("owner", NEEDS_OWNER));
    }
    Ok(())
}

/// Cancels a row's policy or removes its amendment, unless another office or user created the policy. Returns whether it did.
pub(super) fn cancel_policy(
    tx: &mut Transaction<'_>,
    source: &Source<'_>,
    row: &SourceRow,
    id: Value,
    warnings: &mut Vec<Warning>,
) -> Result<bool, CommandError> {
    if let Some(owner) = source.other_owner(tx, &row.uid) {
        warnings.push(Warning::new(
            WarningKind::ValueKept,
            format!("not canceled, because {owner} created it"),
        ));
        return Ok(false);
    }

    let mut payload = Object::from_iter([("policy_id".to_owned(), id)]);
    let kind = match &row.amendment {
        Some(day) => {
            payload.insert(AMENDMENTS.name.to_owned(), json!({ day: null }));
            PolicyKind::Update
        }
        None => PolicyKind::Cancel,
    };
    let publication = PolicyEvent::new(kind, payload)?;
    write(tx, &row.uid, Change::Publish(&publication), Object::clone, warnings)?;
    Ok(true)
}

/// Writes a change if it creates the event or alters one of its fields. `fields_of` returns an event's fields under the names
/// that the report uses.
pub(super) fn write(
    tx: &mut Transaction<'_>,
    uid: &str,
    change: Change<'_>,
    fields_of: fn(&Object) -> Object,
    warnings: &mut Vec<Warning>,
) -> Result<SourceOutcome, CommandError> {
    let change = tx.interpret(uid, change, &Condition::Always)?;
    apply(tx, uid, change, fields_of, warnings)
}

/// Like [`write()`], for a change that is already interpreted.
fn apply(
    tx: &mut Transaction<'_>,
    uid: &str,
    change: Interpretation,
    fields_of: fn(&Object) -> Object,
    warnings: &mut Vec<Warning>,
) -> Result<SourceOutcome, CommandError> {
    let Interpretation::Edit(edit) = change else { return Ok(SourceOutcome::Unchanged) };

    let effect = edit.effect();
    let outcome = match &effect.before {
        None => SourceOutcome::Created,
        Some(before) => {
            let old = fields_of(before.object());
            let new = fields_of(effect.after.object());
            let names = changed_fields(&old, &new);
            if names.is_empty() {
                return Ok(SourceOutcome::Unchanged);
            }
            SourceOutcome::Changed(names)
        }
    };

    // The file's reader has already reported the diagnostics.
    let unreported = effect.warnings.iter().filter(|warning| warning.kind != WarningKind::Schedule);
    warnings.extend(unreported.cloned());
    warnings.extend(outcomes::warnings(&effect.outcomes));

    let earlier_conflicts = tx.ended_conflicts().len();
    let written = events::apply_edit(tx, uid, *edit)?.written;
    if written.pending {
        warnings.push(Warning::new(
            WarningKind::Pending,
            "this change is pending; it takes effect when it is approved",
        ));
    }
    let newly_ended = &tx.ended_conflicts()[earlier_conflicts..];
    warnings.extend(newly_ended.iter().map(|conflict| conflict.warning.clone()));
    Ok(outcome)
}

/// The names of the changed fields, to show to the user. They omit the fields that every import sets.
fn changed_fields(before: &Object, after: &Object) -> Vec<String> {
    let mut names: BTreeSet<&str> = before.keys().chain(after.keys()).map(String::as_str).collect();
    names.remove("updated");
    names.remove(INVITE);
    names.retain(|name| before.get(*name) != after.get(*name));

    // The preserved iCalendar lines repeat other fields, so they are named only if nothing else changed.
    if names.len() > 1 {
        names.remove(KEPT);
    }
    names.into_iter().map(str::to_owned).collect()
}
