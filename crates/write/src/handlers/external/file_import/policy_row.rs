//! Imports one row of a list of policies.
//!
//! This node records a [`SourceRow`] with a baseline for each row of a source. A row describes one period of a policy: its original
//! terms, its current ones, or an amendment.
//!
//! 1. Find the row's policy and period, and load its baseline.
//! 2. Turn the cells into a payload. A new policy gets all of them, and an existing one only those that changed ([`update`]).
//! 3. Publish the payload.
//! 4. Cancel or reinstate the policy if the row's status column asks for that ([`status`]).
//! 5. Record the new baseline.

mod ownership;
mod row;
mod status;
mod update;

use fasti_base::error::{CommandError, Object, invalid};
use fasti_model::SourceOutcome;
use fasti_policy::{PolicyEvent, PolicyKind};
use fasti_state::calendars::imports::SourceRow;
use fasti_state::rules::office_names;

use self::row::PolicyRow;
use self::update::Update;
use super::notes::Notes;
use super::source::Source;
use super::store::{self, original_terms};
use super::{period, policy_cells};
use crate::interpret::Change;
use crate::transaction::Transaction;

pub(super) fn import(
    tx: &mut Transaction<'_>,
    source: &Source<'_>,
    cells: Object,
    notes: &mut Notes,
) -> Result<SourceOutcome, CommandError> {
    let Some(mut row) = PolicyRow::load(tx, source, cells, notes)? else {
        return Ok(SourceOutcome::Skipped);
    };
    let uid = row.recorded.uid.clone();
    if let Some(stored) = tx.working_copy(&uid) {
        policy_cells::restore_types(&mut row.cells, row.period, stored.object());
    }
    row.load_baseline(tx);
    let next_baseline = policy_cells::baseline(&row.cells, &row.empty);
    row.keep_required_fields(&next_baseline, &mut notes.warnings);

    // Turn the cells into a payload.
    let (kind, update) = match tx.working_copy(&uid).zip(original_terms(tx, &uid)) {
        Some((stored, original)) => match update::prepare(tx, &mut row, &stored, &original, notes)?
        {
            Some(update) => (PolicyKind::Update, update),
            None => return Ok(SourceOutcome::Skipped),
        },
        None => {
            row.prepare_start()?;
            (PolicyKind::Start, Update::default())
        }
    };
    let id = row.cells.get("policy_id").cloned().unwrap_or_default();
    let publication = PolicyEvent::new(kind, std::mem::take(&mut row.cells))?;
    notes.warnings.extend_from_slice(&publication.warnings);
    notes.warnings.extend(office_names::warnings(tx.log(), &publication.terms));

    // Publish it.
    let change = Change::PolicyRow {
        publication: &publication,
        periods: tx
            .working_copy(&uid)
            .and_then(|stored| row.period.corrected(stored.into_object())),
        cleared: update.cleared,
        has_base: !row.recorded.baseline.is_empty() && !source.context.overwrites,
    };
    let written = store::write(tx, &uid, change, period::labeled, &mut notes.warnings);
    let mut outcome = match written.map_err(without_stored_path)? {
        SourceOutcome::Changed(_) if update.adds_amendment => SourceOutcome::Created,
        other => other,
    };

    status::follow(tx, &mut row, id, &mut outcome, &mut notes.warnings)?;
    if kind == PolicyKind::Update {
        let canceled = status::cancellation_warning(tx, source.context, &uid, &outcome, notes);
        notes.warnings.extend(canceled);
    }

    // Extend the baseline instead of replacing it, so that a column that is hidden for now keeps its entry.
    row.recorded.baseline.extend(next_baseline);
    let recorded = SourceRow { is_canceled: false, is_foreign: false, ..row.recorded };
    source.record(tx, &row.key, recorded);
    Ok(outcome)
}

/// Shortens an error's path to the field's name, because a row does not show where the policy stores it.
fn without_stored_path(error: CommandError) -> CommandError {
    match error {
        CommandError::Invalid { path, problem } => {
            invalid(path.rsplit('/').next().unwrap_or_default(), problem)
        }
        other => other,
    }
}
