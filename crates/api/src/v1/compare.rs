//! Compares two versions of a policy, or of two policies.

use axum::Json;
use axum::http::StatusCode;
use fasti_core::command::{InvalidVersionName, ReadScope, VersionState};
use fasti_core::policy::Effects;
use schemars::JsonSchema;
use serde::Deserialize;

use super::policies::POLICY;
use crate::http::extract::{Id, Query};
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::state::AppState;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct CompareQuery {
    /// The older version: `adopted`, `working`, a number from the report, or an entry hash from the history. The default
    /// is `adopted`.
    from: Option<String>,
    /// The newer version, in the same form. The default is `working`.
    to: Option<String>,
    /// The ID of the policy that has the older version, such as a predecessor. The default is the same policy.
    against: Option<String>,
}

pub(crate) const COMPARE: Doc = Doc::new(
    "comparePolicyVersions",
    "Compare two versions of a policy",
)
.details(
    "Returns the effects that replacing the older version with the newer one would have today.",
)
.path(POLICY)
.errors(&[404, 422]);

pub(crate) async fn compare(
    app: AppState,
    Id(policy): Id,
    Query(CompareQuery { from, to, against }): Query<CompareQuery>,
) -> Result<Json<Effects>, Problem> {
    let other = against.unwrap_or_else(|| policy.clone());
    let older = read(&app, other, from.as_deref().unwrap_or("adopted")).await?;
    let newer = read(&app, policy, to.as_deref().unwrap_or("working")).await?;
    Ok(Json(app.handle.aside(move || newer.effects_since(older)).await?))
}

async fn read(app: &AppState, policy: String, version: &str) -> Result<VersionState, Problem> {
    let name = version
        .parse()
        .map_err(|error: InvalidVersionName| Problem::malformed(error.to_string()))?;
    let detail = format!("policy {policy:?} has no version {version:?}");
    let reading = app
        .handle
        .read_planned(ReadScope::One(policy), move |plan, disk| plan.version_state(disk, name));
    reading.await?.ok_or_else(|| Problem::new(StatusCode::NOT_FOUND, "unknown-policy", detail))
}
