//! Imports one event or policy from a file.
//!
//! This node records each row of a source, such as a spreadsheet, so that the next import finds the same event or policy, applies
//! only the cells that changed, and notices the rows that are gone.
//!
//! | Item | Module |
//! |---|---|
//! | An event, or a scheduling message about one | [`event_row`] |
//! | A policy, or one of its amendments | [`policy_row`] |
//! | A recorded row that the file no longer has | [`missing_row`] |

mod changed_ids;
mod destroyed;
mod event_row;
mod generated_ids;
mod lifecycle;
mod missing_row;
mod notes;
mod period;
mod placement;
mod policy_cells;
mod policy_row;
mod source;
mod store;

use fasti_base::error::CommandError;
use fasti_base::warning::{WarningKind, WarningList as _};
use fasti_model::{
    ItemContext, ItemImport, ItemImported, Predictions, RowStatus, SourceItem, SourceOutcome,
};
use fasti_policy::timeline::Standing;
use serde_json::Value;

use self::notes::{AffectedPolicy, Notes};
use self::placement::Placement;
use self::source::Source;
use crate::transaction::Transaction;

const INDEXING: &str = "it is still indexing earlier imports; try again in a minute";

/// Imports one item. `request.dry_run` is ignored here: for a dry run, the dispatcher calls this on a copy of the state.
pub fn import(tx: &mut Transaction<'_>, request: ItemImport) -> Result<ItemImported, CommandError> {
    if tx.calendars().imports().is_indexing() {
        return Err(CommandError::Unavailable(INDEXING.into()));
    }

    let source = Source::new(tx, &request.context)?;
    let mut notes = Notes { wants_base: request.context.wants_base, ..Notes::default() };
    let outcome = match &*request.item {
        SourceItem::Policy(cells) => policy_row::import(tx, &source, cells.clone(), &mut notes)?,
        SourceItem::Event { incoming, former_uid, calendar, overwrite } => {
            let key = incoming.event.get("uid").and_then(Value::as_str).unwrap_or_default();
            let placement = Placement {
                source: &source,
                incoming,
                key,
                recorded: source.row(tx, key),
                former_uid: former_uid.clone(),
                calendar: calendar.as_deref(),
                overwrite: *overwrite,
            };
            event_row::import(tx, placement, &mut notes)?
        }
        SourceItem::Missing { key, cancel } => {
            missing_row::import(tx, &source, key, *cancel, &mut notes)?
        }
        SourceItem::Mapping(json) => {
            let group = request.context.source.group(&source.user_name);
            tx.imports_mut().set_mapping(source.tag, group, json);
            SourceOutcome::Unchanged
        }
    };
    Ok(response(tx, &request.context, outcome, notes))
}

fn response(
    tx: &Transaction<'_>,
    context: &ItemContext,
    outcome: SourceOutcome,
    notes: Notes,
) -> ItemImported {
    let Notes { mut warnings, advice, kept_edits, policy, former_key, base, .. } = notes;
    let standings @ [_, standing_after] = match policy {
        Some(AffectedPolicy { uid, standing_before }) => {
            [standing_before, lifecycle::standing(tx, &uid)]
        }
        None => [None; 2],
    };

    // A row that is marked as a draft is not meant to take effect, so it is not reported as pending.
    let is_draft_row = context.status == Some(RowStatus::Draft);
    if is_draft_row && standing_after == Some(Standing::Draft) {
        warnings.retain(|warning| warning.kind != WarningKind::Pending);
    }
    let is_pending = warnings.has_kind(WarningKind::Pending);

    ItemImported {
        outcome,
        warnings,
        advice,
        kept_edits,
        predictions: Predictions::default(),
        standings,
        is_pending,
        former_key,
        base,
    }
}
