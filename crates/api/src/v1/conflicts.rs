//! Lists and resolves conflicts of all kinds.
//!
//! A conflict, such as two offices' concurrent edits of one field, offers *choices*, and a request selects one by its `keep`
//! value. For a policy, an approver can select a side and approve it in one step.

use axum::extract::{FromRequest, Request};
use axum::{Extension, Json};
use fasti_base::error::Condition;
use fasti_base::warning::{Warning, WarningLists};
use fasti_model::command::{
    ApproveSide, ApprovedSide, CONFLICTS_AT_ONCE, ConflictsQuery, Outcome, ReasonOutcome, Resolve,
    SeenFields, WriteOptions,
};
use fasti_model::lists::{ListConflicts, Page};
use fasti_policy::documents::Document;
use fasti_policy::fields::DOCUMENTS;
use fasti_policy::{Effects, amendments};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::client::named_documents;
use crate::conflict::Conflict;
use crate::guard::audit::Did;
use crate::http::body;
use crate::http::conditions;
use crate::http::extract::{Id, Query};
use crate::http::json::{JsonBody, JsonObject};
use crate::http::operation::{Doc, Input, Operation};
use crate::http::paging::{LIMIT_MAX, Paging};
use crate::http::problem::{Problem, invalid};
use crate::http::response::Rendered;
use crate::state::AppState;
use crate::v1::conflict_details::Details;
use crate::v1::effects::{self, Mode, WriteResult};

/// Decisions that the audit log names.
const DECISIONS: [&str; 7] =
    ["approve", "withdraw", "restore", "cancel", "follow", "both", "remove"];

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ListQuery {
    /// True lists the conflicts that the caller may resolve, and false lists the others.
    to_decide: Option<bool>,
    /// Lists only the conflicts of the event with this UID.
    uid: Option<String>,
    /// The `next` value of the previous page.
    #[serde(default)]
    after: String,
    /// The maximum number of conflicts.
    #[schemars(range(min = 1, max = LIMIT_MAX), extend("default" = CONFLICTS_AT_ONCE))]
    limit: Option<usize>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ConflictPage {
    /// Grouped by kind.
    #[schemars(with = "Vec<Conflict>")]
    conflicts: Vec<Value>,
    /// The `after` value for the next page. Absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    next: Option<String>,
}

pub(crate) const LIST: Doc = Doc::new("listConflicts", "List open conflicts");

pub(crate) async fn list(
    app: AppState,
    Query(ListQuery { to_decide, uid, after, limit }): Query<ListQuery>,
) -> Result<Rendered<Json<ConflictPage>>, Problem> {
    let limit = Paging::new(limit, None).limit(LIMIT_MAX)?.unwrap_or(CONFLICTS_AT_ONCE);
    let query = ConflictsQuery { to_decide, after };
    let Page { items, next } =
        app.handle.page(ListConflicts::new(query, limit).of_event(uid)).await?;
    let details = Details::of(&app.handle, items.iter().collect()).await?;
    let render = move || {
        let conflicts = items.into_iter().map(|view| details.describe(view)).collect();
        Rendered::new(Json(ConflictPage { conflicts, next }))
    };
    Ok(app.handle.aside(render).await?)
}

#[derive(Deserialize, JsonSchema)]
pub(crate) struct ResolveConflictBody {
    /// The `keep` value of one of the conflict's choices. A field conflict accepts any value, and null removes the field.
    keep: Value,
    /// A precondition on the conflict's card: the number of its `choices`, and the `values` of those with this `keep`.
    #[serde(default)]
    seen: SeenFields,
    /// For a policy: the reason, in up to 2,000 bytes. All offices can read it.
    reason: Option<String>,
}

impl<S: Sync> FromRequest<S> for ResolveConflictBody {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (parts, body) = request.into_parts();
        let body: Value = body::parsed(&parts.headers, body).await?;
        if !matches!(body["reason"], Value::Null | Value::String(_)) {
            return Err(invalid("reason", "expected a string"));
        }
        if body.get("seen").is_some_and(|seen| !seen.is_object()) {
            return Err(invalid("seen", "expected an object"));
        }
        body::typed(body).map_err(|_| {
            let detail = "\"keep\" is missing: the value to keep, such as {\"keep\": \"Room 2\"}";
            Problem::unprocessable(detail)
        })
    }
}

impl Input for ResolveConflictBody {
    fn describe(operation: &mut Operation<'_>) {
        JsonObject::<Self>::describe(operation);
    }
}

pub(crate) const RESOLVE: Doc = Doc::new("resolveConflict", "Resolve a conflict")
    .details("Each of the conflict's choices states whether the caller may select it.")
    .errors(&[404, 412]);

pub(crate) async fn resolve(
    app: AppState,
    mode: Mode,
    Id(conflict): Id,
    ResolveConflictBody { keep, seen, reason }: ResolveConflictBody,
) -> Result<(Extension<Did>, WriteResult), Problem> {
    check_documents(&app, &conflict, &keep).await?;
    let choice = for_audit(&keep).to_owned();
    let resolve = Resolve { conflict: conflict.clone(), keep };
    let reason = effects::reason(reason.as_deref())?;
    let options = WriteOptions { reason, ..WriteOptions::from(seen) };
    let outcome = mode.write(&app, resolve, options).await.map_err(conditions::of_seen)?;

    let about = match &*outcome.answer.uid {
        "" => String::new(),
        uid => format!(" about event {uid:?}"),
    };
    let done = mode.did(format!("resolved conflict {conflict:?}{about}: {choice}"));
    Ok((done, mode.result(outcome)?))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ApproveSideBody {
    /// The `keep` value or the `name` of one of the conflict's choices.
    keep: Value,
    /// The `etag` of the conflict's card. The request fails if the policy has changed since.
    etag: Option<String>,
    /// Also approve the terms without which the side cannot be approved. Requires `etag`, except in a dry run.
    #[serde(default)]
    with_others: bool,
    /// The reason, in up to 2,000 bytes. All offices can read it, and the other side's author gets it.
    reason: Option<String>,
}

/// The result of approving a conflict's side.
#[derive(Serialize, JsonSchema)]
pub(crate) struct SideApproval {
    #[serde(flatten)]
    side: ApprovedSide,
    #[serde(flatten)]
    effects: Effects,
    #[serde(flatten, with = "WarningLists")]
    warnings: Vec<Warning>,
    /// Whether nothing was changed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    dry_run: bool,
}

pub(crate) const APPROVE: Doc = Doc::new("approveSide", "Settle a policy's conflict by approving one side")
    .details("It writes the choice and approves only that change, or writes nothing. If the side cannot be approved without other terms, the request is refused. A dry run with `with_others` lists those terms.")
    .errors(&[403, 404, 412]);

pub(crate) async fn approve(
    app: AppState,
    mode: Mode,
    Id(conflict): Id,
    JsonBody(ApproveSideBody { keep, etag, with_others, reason }): JsonBody<ApproveSideBody>,
) -> Result<(Extension<Did>, Json<SideApproval>), Problem> {
    let condition = match etag {
        Some(etag) => Condition::Matches(vec![etag.trim_matches('"').to_owned()]),
        None if with_others && !mode.dry_run => {
            let problem =
                "expected the card's ETag, so that you approve only terms that you have seen";
            return Err(invalid("etag", problem));
        }
        None => Condition::Always,
    };

    let request = ApproveSide { conflict: conflict.clone(), keep, condition, with_others };
    let reason = effects::reason(reason.as_deref())?;
    let Outcome { answer: side, effects, mut warnings, reason, .. } =
        mode.write(&app, request, reason.into()).await?;
    warnings.extend(reason.and_then(ReasonOutcome::warning));

    let done =
        mode.did(format!("approved one side of conflict {conflict:?} about event {:?}", side.uid));
    Ok((done, Json(SideApproval { side, effects, warnings, dry_run: mode.dry_run })))
}

/// A choice as the audit log names it: a decision or a version's digest, but never a user's text.
fn for_audit(keep: &Value) -> &str {
    let text = keep.as_str().unwrap_or_default();
    let is_version = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_version || DECISIONS.contains(&text) { text } else { "a value" }
}

/// Refuses a list with a document that was never uploaded, if the conflict is about a policy's documents.
async fn check_documents(app: &AppState, conflict: &str, keep: &Value) -> Result<(), Problem> {
    let Ok(documents) = Vec::<Document>::deserialize(keep) else { return Ok(()) };
    let Err(refusal) = named_documents::check(&app.handle, documents).await else { return Ok(()) };

    // A custom field can have a list of the same form.
    let all = ListConflicts::new(ConflictsQuery::default(), LIMIT_MAX);
    let conflicts = app.handle.page(all).await?.items;
    let path = conflicts.iter().find(|view| view.id == conflict).map(|view| view.path.as_str());
    match path.and_then(amendments::locate) {
        Some((_, name)) if name == DOCUMENTS.name => Err(refusal.into()),
        _ => Ok(()),
    }
}
