//! Reads a compliance report: as a stream of JSON, or whole for the other formats.
//!
//! The core reads policies in batches, and writes can run in between. The first batch returns the heads of the log that it
//! covers. Later batches are given those, so that all describe the same state.

use axum::Json;
use fasti_base::error::{CommandError, Object};
use fasti_model::command::{
    AsOf, DatedReport, PolicyRange, PolicyView, ReadScope, ReportDetail, ReportQuery, ReportView,
};
use fasti_reports::planned;
use serde_json::Value;

use super::office_notes::{self, OfficeNotes};
use crate::client::json_page;
use crate::http::problem::Problem;
use crate::http::response::Rendered;
use crate::state::AppState;

/// The maximum number of pairs of a policy or version and an office that are held in memory.
const PAIRS_MAX: usize = 1_000_000;

/// Up to `limit` policies after the UID `after`. With `policy`, there is only one page.
pub(super) async fn streamed(
    app: &AppState,
    policy: Option<String>,
    as_of: AsOf,
    limit: Option<usize>,
    after: Option<String>,
) -> Result<Rendered<Json<ReportView>>, Problem> {
    // Finding the offices without confirmations reads every policy's receipts, which a view of one policy must not wait for.
    let notes = match policy {
        Some(_) => {
            let unheard = office_notes::read_unheard(&app.handle, &as_of, None).await?;
            OfficeNotes { unheard, ..OfficeNotes::default() }
        }
        None => OfficeNotes::read(&app.handle, &as_of, None).await?,
    };

    // Every batch describes the entries that the first one did.
    let mut heads: Option<Vec<_>> = None;
    let scope = scope(policy, limit, after);
    let body = app.handle.stream_policies(&app.node.report_reads, scope, move |plan, disk| {
        let mut part =
            planned::dated_report(plan, disk, as_of.clone(), heads.as_deref(), ReportDetail::Full)?;
        heads.get_or_insert_with(|| part.report.heads.clone());
        notes.name_in(&mut part.report);
        Ok((json_page(&part.take_policies(), part.report.next.take())?, part.report))
    });
    Ok(Rendered::streamed(body.await?))
}

/// Joins all batches into one report. Hold the lock `whole_reports` for as long as the result is in memory.
pub(super) async fn whole(app: &AppState, query: ReportQuery) -> Result<DatedReport, Problem> {
    let read = |after, heads: Option<Vec<_>>| {
        let scope = scope(query.policy.clone(), None, after);
        let as_of = query.as_of.clone();
        app.handle.read_planned_in(&app.node.report_reads, scope, move |plan, disk| {
            planned::dated_report(plan, disk, as_of, heads.as_deref(), ReportDetail::Full)
                .map(without_unprinted_content)
        })
    };

    let mut whole = read(None, None).await?;
    let report = &mut whole.report;
    let mut batch = std::mem::take(&mut report.policies);
    let mut policy_office_pairs = 0;
    let mut version_office_pairs = 0;
    loop {
        for policy in batch {
            policy_office_pairs += policy.holders.len();
            version_office_pairs +=
                policy.versions.iter().map(|version| version.offices.len()).sum::<usize>();
            report.policies.push(policy);
        }
        if policy_office_pairs.max(version_office_pairs) > PAIRS_MAX {
            let problem = format!(
                "the report would have more than {PAIRS_MAX} pairs of a version and an office; ask for JSON, or for one policy at a time"
            );
            return Err(CommandError::Invalid { path: "policy".into(), problem }.into());
        }

        let Some(after) = report.next.take() else { return Ok(whole) };
        let part = read(Some(after), Some(report.heads.clone())).await?;
        batch = part.report.policies;
        report.next = part.report.next;
        whole.compliance.extend(part.compliance);
    }
}

/// Drops the texts, documents and whole versions, which are most of a report's size. Only JSON has them: the other formats
/// take the terms and their changes from a policy's `compliance`.
fn without_unprinted_content(mut part: DatedReport) -> DatedReport {
    for (report, compliance) in part.report.policies.iter_mut().zip(&mut part.compliance) {
        let Some(compliance) = compliance else { continue };
        let PolicyView { content, approved, proposed, rejected, .. } = &mut report.policy;
        let signed = approved.iter_mut().chain(proposed).map(|version| &mut version.content);
        let refused = rejected.iter_mut().map(|version| &mut version.content);
        signed.chain(refused).chain([content]).for_each(|content| *content = Object::new());

        compliance.fields.retain(|field| field.name != "description");
        compliance.content.retain(|name, _| !["description", "links"].contains(&name.as_str()));
        if let Some(Value::Object(terms)) = compliance.content.get_mut("fasti:policy") {
            terms.retain(|name, _| !["payload", "amendments"].contains(&name.as_str()));
        }
    }
    part
}

/// The policies to read: the named one, or else a range of all.
pub(super) fn scope(
    policy: Option<String>,
    limit: Option<usize>,
    after: Option<String>,
) -> ReadScope {
    let after = after.unwrap_or_default();
    let limit = limit.unwrap_or(usize::MAX);
    let range = ReadScope::Range(PolicyRange { after, limit, ..PolicyRange::default() });
    policy.map_or(range, ReadScope::One)
}
