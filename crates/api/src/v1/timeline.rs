//! A policy's terms on a day, and the network's settings for policies.

use axum::http::StatusCode;
use axum::{Extension, Json};
use fasti_model::command::{
    EditPolicySettings, NumberedVersion, PendingCollisions, PolicyReview, PolicySettings,
    PolicySettingsView, ReadScope, TermsView, Viewpoint,
};
use fasti_reports::planned;
use schemars::JsonSchema;
use serde::Deserialize;

use super::policies::POLICY;
use super::report::{self, viewpoint};
use crate::guard::audit::{self, Did};
use crate::http::conditions::{self, Precondition};
use crate::http::extract::{Id, Query};
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::state::AppState;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct TermsQuery {
    /// The day. The default is today in the network's time zone, or the day of `as_of`.
    #[schemars(example = &"2024-07-01")]
    on: Option<String>,
    /// An office's name or key. The default is this office.
    office: Option<String>,
    /// Answer as known then: the end of a day in the network's time zone, an RFC 3339 time, or comma-separated entry hashes.
    as_of: Option<String>,
}

pub(crate) const TERMS: Doc =
    Doc::new("readPolicyTerms", "Get the terms that bind an office on a day")
        .details("Uses the adopted version, without changes that await approval.")
        .path(POLICY)
        .errors(&[404, 422]);

pub(crate) async fn terms(
    app: AppState,
    Id(policy): Id,
    Query(TermsQuery { on, office, as_of }): Query<TermsQuery>,
) -> Result<Json<TermsView>, Problem> {
    let Viewpoint { on, office } = viewpoint(on, office)?;
    let as_of = report::policies_as_of(&app, as_of.as_deref()).await?;
    let reading = app.handle.read_planned(ReadScope::One(policy), move |plan, disk| {
        planned::terms(plan, disk, on, office.as_deref(), as_of)
    });
    Ok(Json(reading.await?))
}

pub(crate) const VERSION: Doc = Doc::new("readPolicyVersion", "Get a numbered version of a policy")
    .details("The policy's report lists the numbers, as `compliance.version_numbers`.")
    .path("The policy ID, and the version's number.")
    .errors(&[404, 422]);

pub(crate) async fn version(
    app: AppState,
    Id((policy, number)): Id<(String, String)>,
) -> Result<Json<NumberedVersion>, Problem> {
    let detail = format!("policy {policy:?} lists no version {number:?}");
    let unknown = || Problem::new(StatusCode::NOT_FOUND, "unknown-policy", detail.clone());
    let number: u64 = number.parse().map_err(|_| unknown())?;
    let reading = app.handle.read_planned(ReadScope::One(policy), move |plan, disk| {
        fasti_reports::review::version(plan, disk, number)
    });
    reading.await?.map(Json).ok_or_else(unknown)
}

pub(crate) const REVIEW: Doc =
    Doc::new("reviewPolicy", "Preview the sign-offs that offices would owe after an approval")
        .path(POLICY)
        .errors(&[404, 422]);

pub(crate) async fn review(app: AppState, Id(policy): Id) -> Result<Json<PolicyReview>, Problem> {
    let scope = ReadScope::One(policy.clone());
    let mut review = app.handle.read_planned(scope, fasti_reports::review::review).await?;
    review.collisions = app.handle.ask(PendingCollisions { policy }).await?;
    Ok(Json(review))
}

pub(crate) const SETTINGS: Doc =
    Doc::new("readPolicySettings", "Get the network's time zone and its rules for approval");

pub(crate) async fn settings(app: AppState) -> Result<Json<PolicySettingsView>, Problem> {
    Ok(Json(app.handle.ask(PolicySettings {}).await?))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct EditPolicySettingsBody {
    /// The IANA time zone in which policies' days begin.
    time_zone: Option<String>,
    /// Whether every later policy edit awaits approval.
    require_approval: Option<bool>,
    /// Whether users are barred from approving policies that they wrote or proposed.
    four_eyes: Option<bool>,
}

pub(crate) const EDIT_SETTINGS: Doc =
    Doc::new("editPolicySettings", "Set the network's time zone or its rules for approval")
        .details(
            "Requires an admin's node. An omitted setting keeps its value. `If-Match` takes the settings' `etag`.",
        )
        .errors(&[409, 422]);

pub(crate) async fn edit_settings(
    app: AppState,
    Precondition(condition): Precondition,
    JsonBody(body): JsonBody<EditPolicySettingsBody>,
) -> Result<(Extension<Did>, Json<PolicySettingsView>), Problem> {
    let EditPolicySettingsBody { time_zone, require_approval, four_eyes } = body;
    let edit = EditPolicySettings { time_zone, require_approval, four_eyes, condition };
    let settings =
        app.handle.ask(edit).await.map_err(|error| conditions::problem("the settings", error))?;

    let second = if settings.four_eyes { "on" } else { "off" };
    let approval = if settings.require_approval { "required" } else { "optional" };
    let done = format!(
        "set the policy settings: time zone {}, approval {approval}, four-eyes rule {second}",
        settings.time_zone
    );
    Ok((audit::did(done), Json(settings)))
}
