//! Exports all policies as an xlsx workbook, which can be edited and imported again.

use std::collections::BTreeMap;

use axum::Extension;
use axum::http::StatusCode;
use fasti_base::error::{CommandError, Object};
use fasti_model::command::{Offices, PLANNED_POLICIES_MAX};
use fasti_query::Reader;
use fasti_reports::workbook;

use crate::guard::audit::{self, Did};
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::http::response::Binary;
use crate::state::AppState;

/// The most payload in one workbook, which is built in memory.
const BYTES_MAX: usize = 24 << 20;

pub(crate) const POLICIES: Doc = Doc::new("exportPolicies", "Export policies as a workbook")
    .details("Returns an xlsx file with each policy's working copy, to edit and import again. A column marks the rows that are not adopted. Without policies it is a template.")
    .errors(&[413]);

pub(crate) async fn policies(app: AppState) -> Result<(Extension<Did>, Binary), Problem> {
    let _turn = app.whole_reports.lock().await;
    let payloads = payloads(&app).await?;
    let workbook = app.handle.aside(move || fasti_import::policy_workbook(&payloads)).await?;
    let bytes = workbook.map_err(|_| Problem::unexpected())?;
    Ok((audit::did("exported the policies"), Binary(bytes.into())))
}

/// The rows of all policies, sorted by policy ID. A snapshot suffices for some policies, and the core provides the remaining
/// ones in batches.
async fn payloads(app: &AppState) -> Result<Vec<Object>, Problem> {
    let offices = app.handle.ask(Offices).await?;
    let read = move |reader: Reader<'_>| -> Result<_, Problem> {
        let mut sheet = Sheet::default();
        let mut remaining = Vec::new();
        for id in reader.policy_ids().map_err(CommandError::from)? {
            match workbook::stored_rows(&reader, &id, &offices).map_err(CommandError::from)? {
                Some(rows) => sheet.add(id, rows)?,
                None => remaining.push(id),
            }
        }
        Ok((sheet, remaining))
    };
    let (mut sheet, remaining) = app.handle.read_in(&app.node.long_reads, read).await?;

    for ids in remaining.chunks(PLANNED_POLICIES_MAX) {
        let all = app.handle.workbook_rows(ids.to_vec()).await?;
        for (id, rows) in ids.iter().zip(all) {
            sheet.add(id.clone(), rows)?;
        }
    }

    let mut policies: Vec<_> = sheet.rows.into_iter().collect();
    policies.sort_by_cached_key(|(id, _)| fasti_policy::sort_key(id));
    Ok(policies.into_iter().flat_map(|(_, rows)| rows).collect())
}

#[derive(Default)]
struct Sheet {
    /// By policy ID.
    rows: BTreeMap<String, Vec<Object>>,
    bytes: usize,
}

impl Sheet {
    fn add(&mut self, id: String, rows: Vec<Object>) -> Result<(), Problem> {
        self.bytes += serde_json::to_vec(&rows).map_or(0, |json| json.len());
        if self.bytes > BYTES_MAX {
            let detail = format!(
                "the policies have more than {BYTES_MAX} bytes, which is too much for one workbook"
            );
            return Err(Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too-large", detail));
        }
        self.rows.insert(id, rows);
        Ok(())
    }
}
