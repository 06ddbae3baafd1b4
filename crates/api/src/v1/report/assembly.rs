//! Reads a report from snapshots: as a stream of JSON, or whole for the other formats.

use axum::Json;
use fasti_core::CommandError;
use fasti_core::command::{AsOf, PolicyRange, ReadScope, ReportQuery, ReportView};

use crate::batches::{Cursor, Report};
use crate::http::problem::Problem;
use crate::http::response::Rendered;
use crate::state::AppState;

/// The maximum number of pairs of a policy or version and an office that are held in memory.
const PAIRS_MAX: usize = 1_000_000;

/// With `policy`, there is only one page.
pub(super) async fn streamed(
    app: &AppState,
    policy: Option<String>,
    as_of: AsOf,
    limit: Option<usize>,
    after: Option<String>,
) -> Result<Rendered<Json<ReportView>>, Problem> {
    let cursor = Cursor::new(Report::new(as_of), scope(policy, limit, after));
    Ok(Rendered::streamed(cursor.into_json(&app.handle).await?))
}

/// Hold [`AppState::whole_reports`] for as long as the result is in memory.
pub(super) async fn whole(app: &AppState, query: ReportQuery) -> Result<ReportView, Problem> {
    let mut cursor = Cursor::new(Report::new(query.as_of), scope(query.policy, None, None));
    let (mut policies, mut holders, mut rows) = (Vec::new(), 0, 0);
    while !cursor.is_done() {
        let batch;
        (batch, cursor) = cursor.advance(&app.handle, |batch| batch).await?;
        for policy in batch {
            holders += policy.holders.len();
            rows += policy.versions.iter().map(|version| version.offices.len()).sum::<usize>();
            policies.push(policy);
        }
        if holders.max(rows) > PAIRS_MAX {
            let problem = format!(
                "the report would have more than {PAIRS_MAX} pairs of a version and an office; ask for JSON, or for one policy at a time"
            );
            return Err(CommandError::Invalid { path: "policy".into(), problem }.into());
        }
    }
    cursor.source.with_policies(policies).ok_or_else(Problem::unexpected)
}

fn scope(policy: Option<String>, limit: Option<usize>, after: Option<String>) -> ReadScope {
    let (after, limit) = (after.unwrap_or_default(), limit.unwrap_or(usize::MAX));
    let range = ReadScope::Range(PolicyRange { after, limit, ..PolicyRange::default() });
    policy.map_or(range, ReadScope::One)
}
