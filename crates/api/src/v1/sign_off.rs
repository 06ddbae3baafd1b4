//! The routes by which a user or an office's system records that a policy version is implemented, or retracts that.
//!
//! Such a sign-off answers one or more requests: the policy's `original` one, or that of an amendment, which is named by its day.

use axum::{Extension, Json};
use fasti_base::ids::EntryHash;
use fasti_base::warning::{Warning, WarningListsIfAny};
use fasti_model::command::{
    AnswerRequests, AnsweredRequests, Outcome, RetractSignOff, SignOff, SignOffView, WriteOptions,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::documents::status::sign_off_warnings;
use super::effects::Mode;
use super::policies::POLICY;
use crate::guard::audit::{self, Did};
use crate::http::conditions::Precondition;
use crate::http::extract::Id;
use crate::http::json::{Expected, OptionalBody};
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::state::AppState;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SignOffPolicyBody {
    /// The digest of the version that was implemented. The default is the version in force.
    version: Option<String>,
    /// Up to 2,000 bytes. All offices can read it.
    note: Option<String>,
    /// The requests to answer: `original`, or the day of an amendment. The default is those whose period has begun or that
    /// are due within 30 days.
    requests: Option<Vec<String>>,
}

impl Expected for SignOffPolicyBody {
    const DETAIL: &'static str = "expected an object with only the optional strings \"version\" and \"note\", and the list of strings \"requests\"";
}

/// A sign-off, and the requests that remain.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "SignOff")]
pub(crate) struct SignOffResult {
    #[serde(flatten)]
    answered: AnsweredRequests,
    #[serde(flatten, with = "WarningListsIfAny")]
    warnings: Vec<Warning>,
    /// Whether nothing was changed. Then a new sign-off's `entry` is all zeros.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    dry_run: bool,
}

pub(crate) const SIGN_OFF: Doc =
    Doc::new("signOffPolicy", "Record that this office has implemented a policy version")
        .details("The office must be in the version's audience. A sign-off that adds nothing returns the earlier one, so a retry is safe.")
        .path(POLICY)
        .errors(&[404, 409]);

pub(crate) async fn sign_off(
    app: AppState,
    Id(policy): Id,
    mode: Mode,
    OptionalBody(SignOffPolicyBody { version, note, requests }): OptionalBody<SignOffPolicyBody>,
) -> Result<(Extension<Did>, Json<SignOffResult>), Problem> {
    let sign_off = SignOff { policy, version, note: note.unwrap_or_default() };
    let request = AnswerRequests { sign_off, requests: requests.unwrap_or_default() };
    let Outcome { answer: mut answered, mut warnings, .. } =
        mode.write(&app, request, WriteOptions::default()).await?;
    if mode.dry_run && !answered.sign_off.repeated {
        answered.sign_off.by.entry = EntryHash([0; 32]);
    }

    let SignOffView { version, policy, .. } = &answered.sign_off;
    let done = mode.did(format!("signed off version {version} of policy {policy:?}"));
    warnings.extend(sign_off_warnings(&app, answered.documents.clone()).await);
    Ok((done, Json(SignOffResult { answered, warnings, dry_run: mode.dry_run })))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RetractSignOffBody {
    /// The reason, up to 2,000 bytes. All offices can read it.
    note: Option<String>,
}

impl Expected for RetractSignOffBody {
    const DETAIL: &'static str = "expected an object with only the optional string \"note\"";
}

pub(crate) const RETRACT: Doc = Doc::new("retractSignOff", "Retract this office's latest sign-off")
    .details("Returns that sign-off. Reports keep both acts. Repeating the request retracts the sign-off before it, unless `If-Match` has the `entry` of the one that is meant.")
    .path(POLICY)
    .errors(&[404, 409]);

pub(crate) async fn retract(
    app: AppState,
    Id(policy): Id,
    Precondition(condition): Precondition,
    OptionalBody(RetractSignOffBody { note }): OptionalBody<RetractSignOffBody>,
) -> Result<(Extension<Did>, Json<SignOffView>), Problem> {
    let done = audit::did(format!("retracted a sign-off of policy {policy:?}"));
    let request = RetractSignOff { policy, note: note.unwrap_or_default(), condition };
    Ok((done, Json(app.handle.ask(request).await?)))
}
