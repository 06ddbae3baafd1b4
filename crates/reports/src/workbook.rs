//! Reads the rows of the *policy workbook*, the spreadsheet in which users export, edit and import policies.
//!
//! Each row is the payload of a policy or an amendment. Rows come from the working copy, which includes the changes that await
//! approval. So two status columns label the rows that are not in force as they stand, such as with "Draft".
//!
//! Most status cells follow from the stored approval status. Only the others need the policy's record, which costs a read of the log.

use std::sync::Arc;

use fasti_base::disk::{Disk, DiskError};
use fasti_base::error::{CommandError, Object};
use fasti_events::status::Status;
use fasti_model::command::OfficeView;
use fasti_model::read_plan::PolicyCalendarPlan;
use fasti_model::{ApprovalStatus, EventView, PolicyStage};
use fasti_policy::fields::{FROM, ID};
use fasti_policy::{self as policy, CANCELED_MARK, Standing, UNADOPTED_MARK};
use fasti_query::reader::Reader;
use fasti_query::views;
use fasti_state::rules::record::PolicyRecord;

use crate::opened::open;

const CANCELED: &str = "Yes";
const PENDING: &str = "Change pending";

/// The cells that all rows of one policy share. `None` is an empty cell.
struct StatusCells {
    /// In the column [`CANCELED_MARK`].
    canceled: Option<&'static str>,
    /// In the column [`UNADOPTED_MARK`].
    unadopted: Option<&'static str>,
}

/// The payloads of a policy and of its amendments. `None` if it needs [`planned_rows`].
///
/// # Errors
/// If the disk cannot be read.
pub fn stored_rows(
    reader: &Reader<'_>,
    id: &str,
    offices: &[OfficeView],
) -> Result<Option<Vec<Object>>, DiskError> {
    let Some(view) = reader.event(&policy::uid(id))? else { return Ok(Some(Vec::new())) };
    let Some(cells) = stored_cells(&view) else { return Ok(None) };
    let event = policy::display::with_office_names(&view.event, |key| {
        offices.iter().find(|office| office.id == *key).map(|office| office.name.clone())
    });
    Ok(Some(rows(&view.uid, &event, cells)))
}

/// Like [`stored_rows`], for each of the requested policies.
///
/// # Errors
/// If the disk cannot be read.
pub fn planned_rows(
    calendar_plan: &PolicyCalendarPlan,
    disk: &Arc<dyn Disk>,
    ids: &[String],
) -> Result<Vec<Vec<Object>>, CommandError> {
    open(&calendar_plan.plan, disk)?.finish(|state| {
        let read = |id: &str| {
            let copy = state.event(&policy::uid(id))?;
            let record = views::policies::visible(state, &calendar_plan.plan.actor, copy)?;
            let event = record.scope.displayed(record.working().event.object());
            let cells = StatusCells {
                canceled: canceled_cell(&record),
                unadopted: unadopted_cell(&record),
            };
            Some(rows(&record.uid, &event, cells))
        };
        Ok(ids.iter().map(|id| read(id).unwrap_or_default()).collect())
    })
}

/// A policy's original terms, and then its amendments.
fn rows(uid: &str, event: &Object, cells: StatusCells) -> Vec<Object> {
    let Some(id) = policy::id_in(uid, event) else { return Vec::new() };
    let Some(original) = policy::published_fields(event) else { return Vec::new() };

    let mut rows = vec![original];
    for (day, fields) in policy::published_amendments(event) {
        let Some(fields) = fields.as_object() else { continue };
        let mut row = fields.clone();
        row.insert(ID.name.into(), id.into());
        row.insert(FROM.name.into(), day.into());
        rows.push(row);
    }

    for row in &mut rows {
        if let Some(cell) = cells.canceled {
            row.insert(CANCELED_MARK.to_owned(), cell.into());
        }
        if let Some(cell) = cells.unadopted {
            row.insert(UNADOPTED_MARK.to_owned(), cell.into());
        }
    }
    rows
}

/// `None` unless the approval status decides both status cells.
fn stored_cells(view: &EventView) -> Option<StatusCells> {
    let is_canceled = Status::has_cancellation(&view.event);
    match view.approval {
        // A new node has no status for an event until it has verified it.
        _ if view.office.is_none() => None,
        // Only the record shows whether the cancellation is part of the pending change.
        Some(ApprovalStatus { changed: true, .. }) if is_canceled => None,
        Some(ApprovalStatus { changed: true, .. }) => {
            Some(StatusCells { canceled: None, unadopted: Some(PENDING) })
        }
        // Published, and never decided on.
        None => Some(StatusCells { canceled: is_canceled.then_some(CANCELED), unadopted: None }),
        // Only the record shows whether an approved policy has a successor that has yet to start.
        Some(_) => None,
    }
}

fn canceled_cell(record: &PolicyRecord<'_>) -> Option<&'static str> {
    if !record.working().event.is_canceled() {
        return None;
    }
    let awaits_approval =
        record.version_to_restore().is_some_and(|adopted| !Status::has_cancellation(adopted));
    Some(if awaits_approval { "Pending" } else { CANCELED })
}

/// If a user deletes the workbook's hidden sheet of exported rows, an import reads these words as statuses.
fn unadopted_cell(record: &PolicyRecord<'_>) -> Option<&'static str> {
    let is_replaced = || {
        let roster = record.scope.state.log.roster();
        let members = Vec::from_iter(roster.members().keys().map(|key| roster.identity(key)));
        record.timeline().standing_among(&members, record.today) >= Standing::Superseded
    };
    Some(match record.stage() {
        PolicyStage::Draft => "Draft",
        PolicyStage::Proposed => "Proposed",
        // A bare "Rejected" or "Revoked" would be imported as terms that once applied.
        PolicyStage::Rejected => "Rejected proposal",
        PolicyStage::Revoked if !record.lifecycle.was_adopted() => "Revoked proposal",
        PolicyStage::Revoked if record.is_edited() => "Revoked with edits",
        PolicyStage::Revoked => "Revoked",
        // The policy is published or approved. Without any statement or held-back edit, it needs no mark.
        _ if record.reviewed()?.changed => PENDING,
        _ if record.view().superseded_by.is_none() => return None,
        _ if is_replaced() => "Superseded",
        _ => "Superseded in part or later",
    })
}
