//! Saves a policy's form, and discards pending changes. Each is one request to the core, which happens whole or not at all.

use axum::extract::{FromRequest, Request};
use axum::{Extension, Json};
use fasti_base::error::Object;
use fasti_model::command::{AfterSave, DiscardChanges, Reason, SavePolicy};
use fasti_policy::PolicyKind;
use schemars::JsonSchema;
use serde::Deserialize;

use super::policies::{DecidedPolicy, POLICY, decide};
use crate::guard::audit::Did;
use crate::http::body;
use crate::http::conditions::Precondition;
use crate::http::extract::Id;
use crate::http::json::{Expected, JSON, OptionalBody};
use crate::http::operation::{Doc, Input, Operation};
use crate::http::problem::Problem;
use crate::state::AppState;
use crate::v1::effects::{self, Mode, WriteResult};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SavePolicyBody {
    /// The type with which the terms are published. The default is `policy_start` for a new policy, and otherwise `policy_update`.
    #[serde(rename = "type")]
    kind: Option<String>,
    /// The fields to publish, as in a payload. A new policy needs them.
    terms: Option<Object>,
    /// A JSON Merge Patch for the policy's event, which follows the terms.
    patch: Option<Object>,
    /// The step after the edits. By default, there is none.
    then: Option<SaveStep>,
    /// The reason, in up to 2,000 bytes. All offices can read it. `send_back` requires one.
    reason: Option<String>,
}

/// What follows the edits of a save.
#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum SaveStep {
    /// Request approval. The edits do not take effect before it.
    Propose,
    /// Reject the open request, with the edits as an approver's correction.
    SendBack,
}

/// A patch can have inline documents, so the body may be as large as an event.
impl<S: Sync> FromRequest<S> for SavePolicyBody {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (parts, content) = request.into_parts();
        let object = body::read_object(&parts.headers, content, &[JSON]).await?;
        body::typed(object.into())
    }
}

impl Input for SavePolicyBody {
    fn describe(operation: &mut Operation<'_>) {
        operation.large_body::<Self>(&[JSON]);
        operation.errors.insert(422);
    }
}

pub(crate) const SAVE: Doc = Doc::new("savePolicy", "Edit a policy, and propose it or send it back")
    .details("All steps happen, or none. `If-None-Match: *` creates the policy. With the policy's `revision` in `If-Match`, the request also fails after another user's proposal or decision.")
    .path(POLICY)
    .errors(&[404, 409]);

pub(crate) async fn save(
    app: AppState,
    mode: Mode,
    Id(policy): Id,
    Precondition(condition): Precondition,
    SavePolicyBody { kind, terms, patch, then, reason }: SavePolicyBody,
) -> Result<(Extension<Did>, WriteResult), Problem> {
    let done = match then {
        Some(SaveStep::SendBack) => mode.did(format!("rejected policy {policy:?}")),
        _ => mode.did(format!("saved policy {policy:?}")),
    };
    let (next, reason) = match then {
        None => (AfterSave::Nothing, effects::reason(reason.as_deref())?),
        Some(SaveStep::Propose) => (AfterSave::Propose, effects::reason(reason.as_deref())?),
        // The rejection stores the reason, so the correction gets none.
        Some(SaveStep::SendBack) => {
            (AfterSave::SendBack { reason: reason.unwrap_or_default() }, Reason::default())
        }
    };
    let kind = kind.as_deref().map(str::parse::<PolicyKind>).transpose()?;
    let request = SavePolicy { policy, kind, terms, patch, next, condition };

    let outcome = mode.write(&app, request, reason.into()).await?;
    Ok((done, mode.result(outcome)?))
}

#[derive(Deserialize, JsonSchema)]
pub(crate) struct DiscardChangesBody {
    /// Discard other users' changes too.
    #[serde(default)]
    all: bool,
    /// The reason, in up to 2,000 bytes. All offices can read it.
    reason: Option<String>,
}

impl Expected for DiscardChangesBody {
    const DETAIL: &'static str = "\"all\" must be true or false, and \"reason\" a string";
}

pub(crate) const DISCARD: Doc = Doc::new("discardChanges", "Discard your pending changes to a policy")
    .details("Other users' changes stay pending. A field that another user changed before you gets their value again.")
    .path(POLICY)
    .errors(&[404, 409]);

pub(crate) async fn discard(
    app: AppState,
    mode: Mode,
    Id(policy): Id,
    Precondition(condition): Precondition,
    OptionalBody(request): OptionalBody<DiscardChangesBody>,
) -> Result<(Extension<Did>, Json<DecidedPolicy>), Problem> {
    let reason = effects::reason(request.reason.as_deref())?;
    let done = mode.did(format!("discarded changes to policy {policy:?}"));
    let discard = DiscardChanges { policy, all: request.all, condition };
    Ok((done, decide(&app, mode, discard, reason).await?))
}
