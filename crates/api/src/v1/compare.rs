//! Compares two versions of a policy, or of two policies.

use axum::Json;
use axum::http::StatusCode;
use fasti_model::command::{ChangeName, InvalidVersionName, ReadScope};
use fasti_policy::Effects;
use fasti_reports::effects::{self, VersionState};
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
    /// Instead of two versions: an entry's hash from the history, for its effects on its day. For editors, a proposal or a
    /// rejection has the effects of the change that it is about.
    entry: Option<String>,
    /// Instead of two versions: the day of an adopted amendment.
    amendment: Option<String>,
    /// Instead of two versions: a JSON array with the exact names of some `pending_changes`.
    only: Option<String>,
    /// Add each effect's whole `values`.
    #[serde(default)]
    values: bool,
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
    Query(query): Query<CompareQuery>,
) -> Result<Json<Effects>, Problem> {
    let mut list = match change_name(&query)? {
        Some(name) => effects_of_change(&app, policy, name).await?,
        None => {
            let other = query.against.unwrap_or_else(|| policy.clone());
            let older = read(&app, other, query.from.as_deref().unwrap_or("adopted")).await?;
            let newer = read(&app, policy, query.to.as_deref().unwrap_or("working")).await?;
            app.handle.aside(move || newer.effects_since(older)).await?
        }
    };

    if !query.values {
        list.effects.iter_mut().for_each(|effect| effect.values = None);
    }
    Ok(Json(list))
}

/// The single change that the query names. `None` if it compares two versions instead.
fn change_name(query: &CompareQuery) -> Result<Option<ChangeName>, Problem> {
    let names_versions = query.from.is_some() || query.to.is_some() || query.against.is_some();
    let name = match (&query.entry, &query.amendment, &query.only) {
        (None, None, None) => return Ok(None),
        _ if names_versions => None,
        (Some(hash), None, None) => hash.parse().ok().map(ChangeName::Entry),
        (None, Some(day), None) => day.parse().ok().map(ChangeName::Amendment),
        (None, None, Some(names)) => serde_json::from_str(names).ok().map(ChangeName::Pending),
        _ => None,
    };

    let expected = "expected either two versions, a hash in entry, a day in amendment, or a JSON array of names in only";
    name.map(Some).ok_or_else(|| Problem::malformed(expected))
}

async fn effects_of_change(
    app: &AppState,
    policy: String,
    name: ChangeName,
) -> Result<Effects, Problem> {
    let detail = format!("policy {policy:?} has no such change");
    let reading = app.handle.read_planned(ReadScope::One(policy), move |plan, disk| {
        effects::change_effects(plan, disk, &name)
    });
    reading.await?.ok_or_else(|| Problem::new(StatusCode::NOT_FOUND, "unknown-policy", detail))
}

async fn read(app: &AppState, policy: String, version: &str) -> Result<VersionState, Problem> {
    let name = version
        .parse()
        .map_err(|error: InvalidVersionName| Problem::malformed(error.to_string()))?;
    let detail = format!("policy {policy:?} has no version {version:?}");
    let reading = app.handle.read_planned(ReadScope::One(policy), move |plan, disk| {
        effects::version_state(plan, disk, name)
    });
    reading.await?.ok_or_else(|| Problem::new(StatusCode::NOT_FOUND, "unknown-policy", detail))
}
