//! Turns a row's cells into the payload that updates an existing policy.
//!
//! The payload has only the cells that the file's author changed, so that it does not undo edits that users made in Fasti. The row is
//! skipped if it seems to be another policy with the same ID, or if its new first day would take the policy out of force.
//!
//! A row describes one period: the original terms, those on a given day, or an amendment.

use fasti_base::error::{CommandError, Object};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::parsed::Event;
use fasti_policy::fields::FROM;
use fasti_policy::timeline::Timeline;
use fasti_state::rules::adoption::Scope;
use jiff::civil::Date;
use serde_json::json;

use super::ownership::{self, Clues};
use super::row::PolicyRow;
use crate::handlers::external::file_import::lifecycle::{self, Offer};
use crate::handlers::external::file_import::notes::Notes;
use crate::handlers::external::file_import::period::Period;
use crate::handlers::external::file_import::policy_cells::{self, Selection};
use crate::handlers::stored::former_fields;
use crate::transaction::Transaction;

/// The facts about an update that its payload does not show.
#[derive(Default)]
pub(super) struct Update {
    /// The paths of the fields that an amendment loses.
    pub(super) cleared: Vec<String>,
    pub(super) adds_amendment: bool,
}

/// Makes `row.cells` the payload for the `stored` policy, which has these `original` terms. `None` if the row is skipped.
pub(super) fn prepare(
    tx: &mut Transaction<'_>,
    row: &mut PolicyRow<'_>,
    stored: &Event,
    original: &Object,
    notes: &mut Notes,
) -> Result<Option<Update>, CommandError> {
    let context = row.source.context;
    // Cells name offices by their current names, so compare them with the policy as it is displayed.
    let event = &*Scope::now(tx.state()).displayed(stored.object());
    let mut clues = Clues::of(tx, row, event, stored.title(), original);

    // A later first day can mean a new version of the terms. For example, P-3 has applied since January 1, and its row now starts
    // on June 1 with a higher limit. With `--amend`, the policy keeps its first day, and the limit is an amendment from June 1.
    let later_start = lifecycle::later_start(&row.cells, event, row.period, row.standing_before);
    let version_start =
        later_start.filter(|start| lifecycle::is_version(context, event, &row.recorded, *start));
    if let Some(start) = version_start {
        row.period = Period::Current(start);
        row.cells.shift_remove("start_date");
        clues.is_new_version = true;
    }

    // Load the values that the row is compared with. A new amendment has none.
    let current = row.period.fields(event);
    let adds_amendment = current.is_none();
    let current = current.unwrap_or_default();
    row.cells.shift_remove("policy_id");
    if adds_amendment {
        notes.warnings.extend(policy_cells::check_new_amendment(&row.cells, event));
    }

    // Keep only the cells that the file's author changed. An amendment's row that returns to the file undoes its removal.
    if context.update_only {
        policy_cells::drop_known(&mut row.cells, event);
    }
    let has_returned = adds_amendment && row.recorded.is_canceled;
    let overwrites = context.overwrites || has_returned;
    let selection = select_changes(tx, row, &current, original, overwrites);

    // Skip a row that would probably do damage.
    if !overwrites
        && !row.means_stored_policy
        && let Some(owner) = ownership::other_owner(tx, row, &clues, &current)
    {
        ownership::skip_as_foreign(tx, row, stored.title(), &owner, notes);
        return Ok(None);
    }
    if !overwrites && let Some(start) = later_start {
        match lifecycle::offer(start, &row.cells, event, tx.calendars().today(), notes) {
            Some(Offer::Skip(reason)) => {
                notes.skip(reason);
                return Ok(None);
            }
            Some(Offer::Confirm(text)) => {
                tx.require_confirmation(vec![Warning::new(WarningKind::PastChanged, text)])?;
            }
            None => {}
        }
    }

    notes.kept_edits = selection.keeps_edits();
    notes.warnings.extend(selection.warnings());
    notes.warnings.extend(former_fields::warnings(context, &row.cells, original));

    // Complete the payload.
    let cleared = row.period.make_payload(&mut row.cells, original)?;
    if let Some(start) = version_start {
        apply_from(start, &mut row.cells, event, &mut notes.warnings);
    }
    if let Some(id) = original.get("policy_id") {
        row.cells.insert("policy_id".to_owned(), id.clone());
    }
    Ok(Some(Update { cleared, adds_amendment }))
}

/// Reduces `row.cells` to the changes that apply to the `current` fields of its period.
fn select_changes(
    tx: &Transaction<'_>,
    row: &mut PolicyRow<'_>,
    current: &Object,
    original: &Object,
    overwrites: bool,
) -> Selection {
    let PolicyRow { recorded, cells, empty, period, .. } = row;
    let earlier_versions = || {
        let mut versions = policy_cells::versions(tx, &recorded.uid, *period);
        // A row that predates an amendment still has the original terms.
        if matches!(period, Period::Current(_)) {
            versions.push(original.clone());
        }
        versions
    };
    Selection::apply(earlier_versions, cells, current, &recorded.baseline, empty, overwrites)
}

/// Makes the payload's changes an amendment from `start`.
fn apply_from(start: Date, payload: &mut Object, event: &Object, warnings: &mut Vec<Warning>) {
    if payload.is_empty() && !Timeline::of(event).amendments.contains(&start) {
        warnings.push(Warning::new(
            WarningKind::NoEffect,
            format!("no term changes on {start}, so no amendment is added"),
        ));
    }
    payload.insert(FROM.name.to_owned(), json!(start.to_string()));
}
