//! The policy workbook.

use axum::Extension;
use axum::http::StatusCode;
use fasti_core::command::{EventView, EventsQuery, Object, OfficeView, Offices, Version};
use fasti_core::names::with_office_names;
use fasti_core::query::Reader;
use fasti_core::{CommandError, policy};

use crate::guard::audit::{self, Did};
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::http::response::Binary;
use crate::state::AppState;

const POLICY_UIDS: &str = "policy-";
const PAGE: usize = 200;
/// The most payload in one workbook, which is built in memory.
const BYTES_MAX: usize = 24 << 20;

pub(crate) const POLICIES: Doc = Doc::new("exportPolicies", "Export policies as a workbook")
    .details("Returns an xlsx file with each policy's working copy, to edit and import again. Without policies it is a template.")
    .errors(&[413]);

pub(crate) async fn policies(app: AppState) -> Result<(Extension<Did>, Binary), Problem> {
    let _turn = app.whole_reports.lock().await;
    let offices = app.handle.ask(Offices).await?;
    let read = move |reader: Reader<'_>| payloads(reader, &offices);
    let payloads = app.handle.read_in(&app.node.long_reads, read).await?.ok_or_else(|| {
        let detail = format!(
            "the policies have more than {BYTES_MAX} bytes, which is too much for one workbook"
        );
        Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too-large", detail)
    })?;
    let workbook = app.handle.aside(move || fasti_import::policy_workbook(&payloads)).await?;
    workbook
        .map(|bytes| (audit::did("exported the policies"), Binary(bytes.into())))
        .map_err(|_| Problem::unexpected())
}

/// `None` if they exceed [`BYTES_MAX`].
fn payloads(
    reader: Reader<'_>,
    offices: &[OfficeView],
) -> Result<Option<Vec<Object>>, CommandError> {
    let (mut payloads, mut bytes) = (Vec::new(), 0);
    let mut query =
        EventsQuery { after: Some(POLICY_UIDS.into()), from: None, to: None, limit: PAGE };
    while query.after.as_ref().is_some_and(|uid| uid.starts_with(POLICY_UIDS)) {
        let page = reader.events(&query, Version::Working)?;
        query.after = page.next;
        for view in page.items {
            let view = view.read();
            let event = with_office_names(&view.event, |key| {
                offices.iter().find(|office| office.id == *key).map(|office| office.name.clone())
            });
            for payload in rows(&event, canceled_mark(&reader, &view)?) {
                bytes += serde_json::to_vec(&payload).map_or(0, |json| json.len());
                if bytes > BYTES_MAX {
                    return Ok(None);
                }
                payloads.push(payload);
            }
        }
    }
    Ok(Some(payloads))
}

/// The cell in the column [`policy::CANCELED_MARK`].
fn canceled_mark(
    reader: &Reader<'_>,
    view: &EventView,
) -> Result<Option<&'static str>, CommandError> {
    if view.event.get("status").is_none_or(|status| status != "cancelled") {
        return Ok(None);
    }
    let is_pending = view.approval.is_some_and(|approval| approval.changed)
        && !reader.is_canceled_in_effect(&view.uid)?;
    Ok(Some(if is_pending { "Pending" } else { "Yes" }))
}

/// A policy's original terms, and then its amendments.
fn rows(event: &Object, canceled: Option<&str>) -> Vec<Object> {
    let Some(original) = policy::published_fields(event) else { return Vec::new() };
    let id = original.get("policy_id").cloned().unwrap_or_default();
    let amendments = policy::published_amendments(event).into_iter().filter_map(|(day, fields)| {
        let mut row = fields.as_object()?.clone();
        row.extend([("policy_id".into(), id.clone()), ("fasti:from".into(), day.into())]);
        Some(row)
    });
    let mut rows = Vec::from_iter([original].into_iter().chain(amendments));
    if let Some(mark) = canceled {
        for row in &mut rows {
            row.insert(policy::CANCELED_MARK.into(), mark.into());
        }
    }
    rows
}
