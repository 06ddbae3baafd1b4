//! Offices across their keys: the list, key replacement, and the preview of a removal.
//!
//! An office is known by its signing key, and gets a new one when it rotates that, or when an admin replaces a lost or stolen one.
//! An [`OfficeView`] joins all keys of one office, so these routes accept any of them.

use axum::{Extension, Json};
use fasti_base::error::CommandError;
use fasti_base::warning::{Warning, WarningKind};
use fasti_model::command::{
    AsOf, Compliance, Members, OfficeView, Offices, PolicyRange, PolicyView, ReadScope, ReplaceKey,
    ReportDetail, Resources, Subscriptions,
};
use fasti_policy::{Standing, lists_office};
use fasti_replication::statement::KeyRequest;
use fasti_reports::planned;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::guard::audit::{self, Did};
use crate::http::extract::Id;
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging};
use crate::http::problem::{Problem, invalid};
use crate::state::AppState;

const PREVIEWED_POLICIES_MAX: usize = 1000;

/// The number of policies that a warning names.
const NAMED_POLICIES_MAX: usize = 10;

const ANY_KEY: &str = "Any current or earlier key of the office, as 64 hex digits.";

#[derive(Serialize, JsonSchema)]
pub(crate) struct OfficeList {
    offices: Vec<OfficeView>,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const LIST: Doc =
    Doc::new("listOffices", "List current and former offices with all their keys");

pub(crate) async fn list(app: AppState, paging: Paging) -> Result<Json<OfficeList>, Problem> {
    let page = app.handle.list(Offices, paging.range()?).await?;
    Ok(Json(OfficeList { offices: page.items, next: Next::after_key(page.next) }))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReplaceKeyBody {
    /// The line that `fasti key replace` printed at the office.
    request: String,
}

pub(crate) const REPLACE_KEY: Doc = Doc::new("replaceKey", "Replace another office's stolen or lost key")
    .details("Requires an admin's node. The office keeps its name, roles, policies, sign-offs and resources. Entries of its old keys remain valid only if this node has received them. A removed office becomes a member again.")
    .path(ANY_KEY).errors(&[404, 409, 422]);

pub(crate) async fn replace_key(
    app: AppState,
    id: Id,
    JsonBody(body): JsonBody<ReplaceKeyBody>,
) -> Result<(Extension<Did>, Json<OfficeView>), Problem> {
    let old = find(&app, id).await?.key;
    let request = KeyRequest::from_text(&body.request).ok_or_else(|| {
        invalid("request", "expected the whole line that `fasti key replace` printed")
    })?;
    let office = app.handle.ask(ReplaceKey { office: old, request }).await?;
    let record =
        audit::did(format!("replaced key {old} of office {:?} with {}", office.name, office.key));
    Ok((record, Json(office)))
}

/// What the removal of an office would affect.
#[derive(Default, Serialize, JsonSchema)]
pub(crate) struct RemovalPreview {
    /// The office's name.
    name: String,
    /// Whether it is reachable. Otherwise it may have entries that the removal would discard.
    connected: bool,
    /// The first 1,000 policies that are upcoming, in force or suspended there.
    policies: Vec<AffectedPolicy>,
    /// The number of further policies.
    more_policies: usize,
    /// The number of its sign-offs. They would not count for a new office with the same name.
    sign_offs: usize,
    /// The names of the resources that it owns.
    resources: Vec<String>,
    /// The names of this node's subscriptions that filter by it.
    subscriptions: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
struct AffectedPolicy {
    /// The policy's ID.
    policy: String,
    /// Its title today.
    title: String,
}

pub(crate) const PREVIEW_REMOVAL: Doc =
    Doc::new("previewRemoval", "List what removing an office would affect")
        .path(ANY_KEY)
        .errors(&[404]);

pub(crate) async fn preview_removal(
    app: AppState,
    id: Id,
) -> Result<Json<RemovalPreview>, Problem> {
    let office = find(&app, id).await?;
    let members = app.handle.ask(Members).await?;
    let mut resources = app.handle.ask(Resources).await?;
    resources.retain(|resource| office.has_key(&resource.owner.office));
    let mut subscriptions = app.handle.ask(Subscriptions).await?;
    subscriptions.retain(|system| system.filter.offices.iter().any(|key| office.has_key(key)));

    let mut preview = RemovalPreview {
        name: office.name.clone(),
        connected: members.iter().any(|member| member.connected && office.has_key(&member.office)),
        resources: resources.into_iter().map(|resource| resource.description.name).collect(),
        subscriptions: subscriptions.into_iter().map(|system| system.name).collect(),
        ..RemovalPreview::default()
    };
    add_policies(&app, &office, &mut preview).await?;
    Ok(Json(preview))
}

/// Counts the office's sign-offs and lists the policies that bind it.
async fn add_policies(
    app: &AppState,
    office: &OfficeView,
    preview: &mut RemovalPreview,
) -> Result<(), CommandError> {
    each_policy(app, |policy, compliance| {
        let Some(row) = compliance.offices.iter().find(|row| office.has_key(&row.office)) else {
            return;
        };
        preview.sign_offs +=
            row.sign_offs.iter().filter(|record| record.retracted.is_none()).count();

        let is_affected =
            matches!(row.standing, Standing::Upcoming | Standing::InForce | Standing::Suspended);
        if !is_affected {
            return;
        }
        if preview.policies.len() < PREVIEWED_POLICIES_MAX {
            preview
                .policies
                .push(AffectedPolicy { policy: policy.policy, title: compliance.title });
        } else {
            preview.more_policies += 1;
        }
    })
    .await
}

/// Warns if policies list a removed office that had this name. They list its key, so they do not mean the name's new holder.
pub(super) async fn reused_name_warning(
    app: &AppState,
    name: &str,
) -> Result<Option<Warning>, CommandError> {
    let mut removed = app.handle.ask(Offices).await?;
    removed.retain(|office| !office.member && office.name.to_lowercase() == name.to_lowercase());
    if removed.is_empty() {
        return Ok(None);
    }

    let mut policies = Vec::new();
    let mut omitted = 0_usize;
    each_policy(app, |policy, compliance| {
        let Ok(today) = compliance.day.parse() else { return };
        let is_over = matches!(compliance.standing, Standing::Cancelled | Standing::Superseded);
        let is_listed = |office: &OfficeView| lists_office(&policy.content, office.id, today);
        if is_over || !removed.iter().any(is_listed) {
            return;
        }
        if policies.len() < NAMED_POLICIES_MAX {
            policies.push(format!("{:?}", policy.policy));
        } else {
            omitted += 1;
        }
    })
    .await?;

    if omitted > 0 {
        policies.push(format!("and {omitted} more"));
    }
    Ok((!policies.is_empty()).then(|| {
        Warning::new(WarningKind::Name, format!(
            "these policies list the removed office {name:?}, which is not this one: {}; add this office to them once it is a member; to bring back the removed office instead, replace its key",
            policies.join(", ")
        ))
    }))
}

/// Visits each policy in the batches of a compliance report.
async fn each_policy(
    app: &AppState,
    mut visit: impl FnMut(PolicyView, Compliance),
) -> Result<(), CommandError> {
    let mut next = Some(String::new());
    // Each batch passes the log's heads to the next, so that all describe the same state.
    let mut heads: Option<Vec<_>> = None;
    while let Some(after) = next {
        let range = PolicyRange { after, limit: usize::MAX, ..PolicyRange::default() };
        let reading = app.handle.read_planned(ReadScope::Range(range), move |plan, disk| {
            planned::dated_report(plan, disk, AsOf::Now, heads.as_deref(), ReportDetail::Overview)
        });
        let batch = reading.await?;

        for (reported, compliance) in batch.report.policies.into_iter().zip(batch.compliance) {
            if let Some(compliance) = compliance {
                visit(reported.policy, compliance);
            }
        }

        next = batch.report.next;
        heads = Some(batch.report.heads);
    }
    Ok(())
}

/// The office that has or had the key in a path.
pub(super) async fn find(app: &AppState, Id(id): Id) -> Result<OfficeView, CommandError> {
    let mut offices = app.handle.ask(Offices).await?.into_iter();
    let found = id.parse().ok().and_then(|key| offices.find(|office| office.has_key(&key)));
    found.ok_or(CommandError::UnknownMember(id))
}
