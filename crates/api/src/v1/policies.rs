//! Lists and reads policies, and handles the decisions about them.
//!
//! | Route | Who | Effect |
//! |---|---|---|
//! | `propose` | Editor | Asks the approvers to decide on the working copy |
//! | `approve`, `reject` | Approver | Decides on a proposal, or on some or all pending changes |
//! | `retract` | Editor | Ends this office's proposal without a decision |
//! | `reinstate` | Editor | Undoes another user's retraction or discard |
//! | `revoke` | Approver | Ends an adopted policy from today on |
//!
//! The core checks each decision. [`Mode`] says whether it is a dry run, and [`Did`] is its record for the audit log. A
//! [`DatedPolicy`] is a policy with the terms that bind an office on one day.

mod in_range;

use axum::http::HeaderMap;
use axum::{Extension, Json};
use fasti_base::error::Condition;
use fasti_base::warning::{Warning, WarningListsIfAny};
use fasti_model::command::{
    Approve, ApproveChanges, DatedPolicy, Outcome, PendingCollisions, PolicyRange, PolicyState,
    PolicyView, Propose, ReadScope, Reason, ReasonOutcome, Reinstate, Reject, RejectChanges,
    Request, RetractProposal, Revoke, SeenPolicy, WriteOptions,
};
use fasti_model::lists::Page;
use fasti_policy::Effects;
use fasti_replication::bodies::approval::FourEyes;
use fasti_reports::cached::{self, ListedPolicy, Rendering};
use fasti_reports::planned;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::client::unwritable;
use crate::guard::audit::{self, Did};
use crate::http::conditions::Precondition;
use crate::http::extract::{Id, Query};
use crate::http::json::{Expected, JsonBody, OptionalBody};
use crate::http::operation::Doc;
use crate::http::paging::{LIMIT_MAX, Next, Paging};
use crate::http::problem::Problem;
use crate::http::response::{NoContent, Rendered};
use crate::http::texts;
use crate::state::AppState;
use crate::text_cache;
use crate::v1::effects::{self, Explained, Mode};

pub(super) const POLICY: &str = "The publisher's policy ID, or the event's UID.";

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ListQuery {
    /// The past or future day of each policy's `terms`. The default is today in the network's time zone.
    #[schemars(example = &"2024-07-01")]
    on: Option<String>,
    /// The name or key of the office whose `terms` to list. The default is this office.
    office: Option<String>,
    /// With `to`: only policies that are in force at the office, or scheduled, from this day or local date-time on.
    from: Option<String>,
    /// With `from`: the range's last day, or the local date-time before which it ends.
    to: Option<String>,
    /// Only with a range: its time zone. The default is the office's.
    zone: Option<String>,
    /// Only policies that await approval. Ignored with a range.
    #[serde(default)]
    proposed: bool,
    /// Only policies with an approved version. Ignored with a range.
    #[serde(default)]
    approved: bool,
    /// The maximum number of policies. The default is all of them.
    #[schemars(range(min = 1, max = LIMIT_MAX))]
    limit: Option<usize>,
    /// The value of `next` from the previous page.
    after: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct PolicyList {
    /// Sorted by event UID.
    policies: Vec<DatedPolicy>,
    /// Only with a range: whether policies may have been omitted because the range has too many occurrences.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool")]
    more: Option<bool>,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const LIST: Doc = Doc::new("listPolicies", "List policies and their approvals")
    .details("The header `Prefer: omit-attachments` leaves out the content of documents. Without a range, `Prefer: omit-texts` leaves out each version's text, links and `fasti:policy`, and the terms that are worded for display.")
    .errors(&[422]);

pub(crate) async fn list(
    app: AppState,
    headers: HeaderMap,
    Query(query): Query<ListQuery>,
) -> Result<Rendered<Json<PolicyList>>, Problem> {
    let ListQuery { on, office, from, to, zone, proposed, approved, limit, after } = query;
    let viewpoint = super::report::viewpoint(on, office)?;
    let limit = Paging::new(limit, None).limit(LIMIT_MAX)?;
    let after = after.unwrap_or_default();

    match (from, to) {
        (None, None) if zone.is_none() => {}
        (Some(from), Some(to)) => {
            let range = super::events::range(&app, &from, &to, zone)?;
            return in_range::list(&app, range, viewpoint, after, limit).await;
        }
        _ => {
            return Err(Problem::malformed(
                "from and to must be used together, and zone requires both",
            ));
        }
    }

    // The list is streamed in batches. Each policy's JSON is cached as text, which all users share.
    let range = PolicyRange { after, limit: limit.unwrap_or(usize::MAX), proposed, approved };
    let scope = ReadScope::Range(range);
    let omits_texts = texts::is_omission_requested(&headers);
    let body = app.handle.stream_policies(&app.node.long_reads, scope, move |plan, disk| {
        let render = |policy: &DatedPolicy| serde_json::to_string(policy).unwrap_or_default();
        let rendering = Rendering { render, new_cache: text_cache::for_list };
        let Page { mut items, next } = cached::listed_policies(plan, disk, &viewpoint, rendering)?;
        if omits_texts {
            for item in &mut items {
                item.text = texts::omit_from_policy(&item.text).map_err(unwritable)?;
            }
        }
        let items = items.into_iter().map(with_actions).collect();
        Ok((Page { items, next }, json!({ "policies": [] })))
    });
    Ok(Rendered::streamed(body.await?))
}

/// Adds `may`, the user's permitted actions, before the closing brace. It is the only member of a policy's JSON object that
/// depends on the user.
fn with_actions(ListedPolicy { mut text, may }: ListedPolicy) -> String {
    if let Some(may) = may {
        text.pop();
        text.extend([r#","may":"#, &serde_json::to_string(&may).unwrap_or_default(), "}"]);
    }
    text
}

/// A policy with its terms today.
async fn dated(app: &AppState, id: String) -> Result<DatedPolicy, Problem> {
    let (mut found, _) =
        app.handle.read_planned(ReadScope::One(id), planned::dated_policies).await?;
    found.pop().ok_or_else(Problem::unexpected)
}

/// A policy after a decision, or before it in a dry run.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ApprovedPolicy")]
pub(crate) struct DecidedPolicy {
    #[serde(flatten)]
    policy: DatedPolicy,
    #[serde(flatten)]
    effects: Effects,
    #[serde(flatten, with = "WarningListsIfAny")]
    warnings: Vec<Warning>,
    /// Whether nothing was changed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    dry_run: bool,
}

/// Sends a decision to the core, and returns the policy with the decision's effects. The result's ETag stays that of the
/// decided version, even if an edit has followed.
pub(super) async fn decide(
    app: &AppState,
    mode: Mode,
    request: impl Request<Answer = PolicyView>,
    options: impl Into<WriteOptions>,
) -> Result<Json<DecidedPolicy>, Problem> {
    let Outcome { answer: view, effects, mut warnings, reason, .. } =
        mode.write(app, request, options.into()).await?;
    warnings.extend(reason.and_then(ReasonOutcome::warning));

    let mut policy = dated(app, view.policy.clone()).await?;
    if !mode.dry_run {
        policy.policy = view;
    }
    Ok(Json(DecidedPolicy { policy, effects, warnings, dry_run: mode.dry_run }))
}

/// The options of a request that has no precondition of its own.
fn conditional(policy: &str, condition: Condition, reason: Reason) -> WriteOptions {
    let seen = Some(SeenPolicy { policy: policy.to_owned(), condition });
    WriteOptions { reason, seen, ..WriteOptions::default() }
}

pub(crate) const READ: Doc =
    Doc::new("readPolicy", "Get a policy, its approval and its terms today")
        .path(POLICY)
        .errors(&[404]);

pub(crate) async fn read(app: AppState, Id(policy): Id) -> Result<Json<DatedPolicy>, Problem> {
    let mut found = dated(&app, policy.clone()).await?;
    let has_unapproved_terms = found.policy.changed || found.policy.state != PolicyState::Approved;
    if has_unapproved_terms {
        found.collisions = app.handle.ask(PendingCollisions { policy }).await?;
    }
    Ok(Json(found))
}

pub(crate) const PROPOSE: Doc =
    Doc::new("proposePolicy", "Request approval of a policy's current version")
        .details("With `If-Match`, a user also takes over the rejected edits that the policy lists in `take_over`. Their authors can then approve it.")
        .path(POLICY)
        .errors(&[404, 413]);

pub(crate) async fn propose(
    app: AppState,
    Explained(mode, reason): Explained,
    Id(policy): Id,
    Precondition(condition): Precondition,
) -> Result<Json<DecidedPolicy>, Problem> {
    decide(&app, mode, Propose { policy, condition }, reason).await
}

#[derive(Deserialize, JsonSchema)]
pub(crate) struct ApprovePolicyBody {
    /// The policies that this one replaces.
    supersedes: Option<Vec<String>>,
    /// Approve only these of the `pending_changes`, by name or by an amendment's day. The default is the whole working copy.
    only: Option<Vec<String>>,
    /// The reason, in up to 2,000 bytes. All offices can read it.
    reason: Option<String>,
}

impl Expected for ApprovePolicyBody {
    const DETAIL: &'static str = "\"supersedes\" must be a list of policies, such as [\"YSP-2023\"], \"only\" a list of pending changes, and \"reason\" a string";
}

pub(crate) const APPROVE: Doc = Doc::new("approvePolicy", "Approve a policy's current version")
    .details("Both the office and the user need the approver role. The entry signs the content for the office and names the user. Without `If-Match`, it signs one request: a proposal with no later edit, or a single write. Anything more needs a confirmation.")
    .path(POLICY).errors(&[404, 409]);

pub(crate) async fn approve(
    app: AppState,
    mode: Mode,
    Id(policy): Id,
    Precondition(condition): Precondition,
    OptionalBody(request): OptionalBody<ApprovePolicyBody>,
) -> Result<(Extension<Did>, Json<DecidedPolicy>), Problem> {
    let reason = effects::reason(request.reason.as_deref())?;
    let supersedes = request.supersedes.unwrap_or_default();
    let done = mode.did(format!("approved policy {policy:?}"));
    let approve = Approve { policy, supersedes, condition };
    let decided = match request.only {
        Some(only) => decide(&app, mode, ApproveChanges { approve, only }, reason).await?,
        None => decide(&app, mode, approve, reason).await?,
    };
    Ok((done, decided))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RejectPolicyBody {
    /// The explanation for the change's authors. All offices can read it.
    reason: String,
    /// Reject only these of the `pending_changes`, by name or by an amendment's day. The default is all of them.
    only: Option<Vec<String>>,
}

pub(crate) const REJECT: Doc = Doc::new("rejectPolicy", "Reject a proposal or a pending change")
    .details("The working copy returns to the adopted version. Calendars show a rejected first proposal as canceled.")
    .path(POLICY)
    .errors(&[404, 409, 422]);

pub(crate) async fn reject(
    app: AppState,
    mode: Mode,
    Id(policy): Id,
    Precondition(condition): Precondition,
    JsonBody(RejectPolicyBody { reason, only }): JsonBody<RejectPolicyBody>,
) -> Result<(Extension<Did>, Json<DecidedPolicy>), Problem> {
    let done = mode.did(format!("rejected policy {policy:?}"));
    let reject = Reject { policy, reason, condition };
    let policy = match only {
        Some(only) => decide(&app, mode, RejectChanges { reject, only }, Reason::default()).await?,
        None => decide(&app, mode, reject, Reason::default()).await?,
    };
    Ok((done, policy))
}

pub(crate) const FOUR_EYES: Doc = Doc::new("setFourEyes", "Turn the four-eyes rule on or off")
    .details("Requires an admin's node. The rule is on by default, and the status shows the current setting.");

pub(crate) async fn four_eyes(
    app: AppState,
    JsonBody(setting): JsonBody<FourEyes>,
) -> Result<(Extension<Did>, NoContent), Problem> {
    app.handle.ask(setting).await?;
    let what = if setting.on { "every policy requires" } else { "no policy requires" };
    let done = audit::did(format!("changed the four-eyes rule: {what} a second approver"));
    Ok((done, NoContent))
}

pub(crate) const RETRACT: Doc = Doc::new("retractProposal", "End this office's proposal")
    .details("It never ends a policy that is in force, and a change to one stays pending. If another user made the proposal, they get a duty.")
    .path(POLICY)
    .errors(&[404, 409, 412, 422]);

pub(crate) async fn retract(
    app: AppState,
    Explained(mode, reason): Explained,
    Id(policy): Id,
    Precondition(condition): Precondition,
) -> Result<(Extension<Did>, Json<DecidedPolicy>), Problem> {
    let done = mode.did(format!("retracted the proposal of policy {policy:?}"));
    let options = conditional(&policy, condition, reason);
    Ok((done, decide(&app, mode, RetractProposal { policy }, options).await?))
}

pub(crate) const REINSTATE: Doc =
    Doc::new("reinstateWork", "Undo another user's retraction or discard")
        .details("Brings back your draft, proposal or pending change that another user ended in the last 30 days. If you have none, it brings back the one that ended last. It puts no terms in force.")
        .path(POLICY)
        .errors(&[404, 409, 412, 413, 422]);

pub(crate) async fn reinstate(
    app: AppState,
    Explained(mode, reason): Explained,
    Id(policy): Id,
    Precondition(condition): Precondition,
) -> Result<(Extension<Did>, Json<DecidedPolicy>), Problem> {
    let done = mode.did(format!("reinstated the ended work on policy {policy:?}"));
    let options = conditional(&policy, condition, reason);
    Ok((done, decide(&app, mode, Reinstate { policy }, options).await?))
}

pub(crate) const REVOKE: Doc = Doc::new("revokePolicy", "Revoke a policy from today on")
    .details("Both the office and the user need the approver role. Earlier days keep their terms.")
    .path(POLICY)
    .errors(&[404, 409, 412, 422]);

pub(crate) async fn revoke(
    app: AppState,
    Explained(mode, reason): Explained,
    Id(policy): Id,
    Precondition(condition): Precondition,
) -> Result<(Extension<Did>, Json<DecidedPolicy>), Problem> {
    let done = mode.did(format!("revoked policy {policy:?}"));
    let options = conditional(&policy, condition, reason);
    Ok((done, decide(&app, mode, Revoke { policy }, options).await?))
}
