//! The routes by which a user or an office's system records that a policy version is implemented, or retracts that.

use axum::extract::{FromRequest, Request};
use axum::http::StatusCode;
use axum::{Extension, Json};
use fasti_core::command::{AnswerRequests, AnsweredRequests, RetractSignOff, SignOff, SignOffView};
use schemars::JsonSchema;
use serde::Deserialize;

use super::policies::POLICY;
use crate::guard::audit::{self, Did};
use crate::http::body;
use crate::http::extract::Id;
use crate::http::json::JSON;
use crate::http::operation::{Doc, Input, Operation};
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

impl<S: Sync> FromRequest<S> for SignOffPolicyBody {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (parts, body) = request.into_parts();
        let object = body::read_optional_object(&parts.headers, body).await?.unwrap_or_default();
        body::typed(object.into()).map_err(|_| {
            let detail =
                "expected an object with only the optional strings \"version\" and \"note\", and the list of strings \"requests\"";
            Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid", detail)
        })
    }
}

impl Input for SignOffPolicyBody {
    fn describe(operation: &mut Operation<'_>) {
        operation.body::<Self>(&[JSON]).is_required = false;
        operation.errors.insert(422);
    }
}

pub(crate) const SIGN_OFF: Doc =
    Doc::new("signOffPolicy", "Record that this office has implemented a policy version")
        .details("The office must be in the version's audience. A sign-off that adds nothing returns the earlier one, so a retry is safe.")
        .path(POLICY)
        .errors(&[404, 409]);

pub(crate) async fn sign_off(
    app: AppState,
    Id(policy): Id,
    SignOffPolicyBody { version, note, requests }: SignOffPolicyBody,
) -> Result<(Extension<Did>, Json<AnsweredRequests>), Problem> {
    let sign_off = SignOff { policy, version, note: note.unwrap_or_default() };
    let answered =
        app.handle.ask(AnswerRequests { sign_off, requests: requests.unwrap_or_default() }).await?;
    let SignOffView { version, policy, .. } = &answered.sign_off;
    Ok((audit::did(format!("signed off version {version} of policy {policy:?}")), Json(answered)))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RetractSignOffBody {
    /// The reason, up to 2,000 bytes. All offices can read it.
    note: Option<String>,
}

impl<S: Sync> FromRequest<S> for RetractSignOffBody {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (parts, body) = request.into_parts();
        let object = body::read_optional_object(&parts.headers, body).await?.unwrap_or_default();
        body::typed(object.into()).map_err(|_| {
            let detail = "expected an object with only the optional string \"note\"";
            Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid", detail)
        })
    }
}

impl Input for RetractSignOffBody {
    fn describe(operation: &mut Operation<'_>) {
        operation.body::<Self>(&[JSON]).is_required = false;
        operation.errors.insert(422);
    }
}

pub(crate) const RETRACT: Doc = Doc::new("retractSignOff", "Retract this office's latest sign-off")
    .details("Returns that sign-off. Reports keep both acts. Repeating the request retracts the sign-off before it.")
    .path(POLICY)
    .errors(&[404, 409]);

pub(crate) async fn retract(
    app: AppState,
    Id(policy): Id,
    RetractSignOffBody { note }: RetractSignOffBody,
) -> Result<(Extension<Did>, Json<SignOffView>), Problem> {
    let done = audit::did(format!("retracted a sign-off of policy {policy:?}"));
    Ok((
        done,
        Json(app.handle.ask(RetractSignOff { policy, note: note.unwrap_or_default() }).await?),
    ))
}
