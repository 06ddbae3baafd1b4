//! The network's current and former members, this node's status, and invitations.
//!
//! Each member office is identified by its public signing key. An admin office invites another with a ticket. An office rotates its
//! key by naming a successor.

use axum::{Extension, Json};
use fasti_base::error::CommandError;
use fasti_base::ids::{NetworkId, OfficeId};
use fasti_base::person::PersonRole;
use fasti_base::warning::{Warning, WarningLists};
use fasti_model::command::{
    EditMember, FormerMemberView, FormerMembers, MemberView, Members, SeenFields, StatusView,
    StatusWithoutConflicts,
};
use fasti_replication::log::entry::Signature;
use fasti_replication::membership::ticket::Ticket;
use fasti_replication::statement::{Invite, Remove, Role, Succeed};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::documents::status::{self as documents, DocumentStatus};
use super::offices::reused_name_warning;
use super::reach::{self, PolicyReach};
use super::topology::{self, Topology};
use crate::Backups;
use crate::guard::audit::{self, Did};
use crate::http::conditions;
use crate::http::extract::{Id, Query};
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging};
use crate::http::problem::{Problem, invalid};
use crate::http::response::{Created, NoContent};
use crate::network_document::NetworkStatus;
use crate::state::AppState;

/// A ticket's default lifetime. It is only a day, because a ticket is a secret that can get lost.
const TTL_S: u64 = 24 * 60 * 60;

/// A year.
const TTL_S_MAX: u64 = 365 * 24 * 60 * 60;

#[derive(Serialize, JsonSchema)]
pub(crate) struct MemberList {
    members: Vec<MemberView>,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const LIST: Doc = Doc::new("listMembers", "List member offices");

pub(crate) async fn list(app: AppState, paging: Paging) -> Result<Json<MemberList>, Problem> {
    let page = app.handle.list(Members, paging.range()?).await?;
    Ok(Json(MemberList { members: page.items, next: Next::after_key(page.next) }))
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct FormerMemberList {
    members: Vec<FormerMemberView>,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const FORMER: Doc =
    Doc::new("listFormerMembers", "List offices that left or were removed");

pub(crate) async fn former(
    app: AppState,
    paging: Paging,
) -> Result<Json<FormerMemberList>, Problem> {
    let page = app.handle.list(FormerMembers, paging.range()?).await?;
    Ok(Json(FormerMemberList { members: page.items, next: Next::after_key(page.next) }))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct MemberChange {
    /// The new name: 1 to 200 bytes without control characters.
    #[schemars(length(min = 1, max = 200))]
    name: Option<String>,
    /// `admin` and `office` leave the approver role as it is, and `auditor` removes it. `approver` is short for `office`
    /// with `approver` set.
    role: Option<Role>,
    /// Whether the office approves policies.
    approver: Option<bool>,
    /// A precondition on these fields. The current `role` is `admin`, `office` or `auditor`.
    #[serde(default)]
    seen: SeenFields,
}

/// An office after an edit.
#[derive(Serialize, JsonSchema)]
pub(crate) struct EditedMember {
    #[serde(flatten)]
    member: MemberView,
    #[serde(flatten, with = "WarningLists")]
    warnings: Vec<Warning>,
}

pub(crate) const EDIT: Doc = Doc::new("editMember", "Change an office's name or roles")
    .details("Requires an admin's node. An admin cannot give up its own admin role. Entries that need a revoked role remain valid only if this node has received them.")
    .path("The office's public key, as 64 hex digits.").errors(&[404, 409, 412, 422]);

pub(crate) async fn edit(
    app: AppState,
    id: Id,
    JsonBody(MemberChange { name, role, approver, seen }): JsonBody<MemberChange>,
) -> Result<(Extension<Did>, Json<EditedMember>), Problem> {
    let unknown = || CommandError::UnknownMember(id.0.clone());
    let office = id.0.parse().map_err(|_| unknown())?;
    let is_renamed = name.is_some();
    let edit = EditMember { office, name, role, approver };
    app.handle.write(edit, seen.into()).await.map_err(conditions::of_seen)?;

    let members = app.handle.ask(Members).await?;
    let member = members.into_iter().find(|member| member.office == office).ok_or_else(unknown)?;
    let mut warnings = Vec::new();
    if is_renamed {
        warnings.extend(reused_name_warning(&app, &member.name).await?);
    }

    let roles: Vec<String> = member.roles.iter().map(ToString::to_string).collect();
    let done = audit::did(format!(
        "set office {office:?} to name {:?} and roles {}",
        member.name,
        roles.join(",")
    ));
    Ok((done, Json(EditedMember { member, warnings })))
}

pub(crate) const REMOVE: Doc = Doc::new("removeMember", "Permanently remove an office from the network")
    .details("Requires an admin's node, unless an office removes itself. The entries that this node has received from the office remain valid. Its key is revoked.")
    .path("The office's public key, as 64 hex digits.").errors(&[404]);

pub(crate) async fn remove(app: AppState, id: Id) -> Result<(Extension<Did>, NoContent), Problem> {
    let office = id.0.parse().map_err(|_| CommandError::UnknownMember(id.0))?;
    let members = app.handle.ask(Members).await?;
    let name = members.into_iter().find(|member| member.office == office).map(|member| member.name);

    app.handle.ask(Remove { office }).await?;
    let done = audit::did(format!(
        "removed office {:?} ({office:?}) from the network",
        name.unwrap_or_default()
    ));
    Ok((done, NoContent))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SucceedBody {
    /// The new public key.
    office: OfficeId,
    /// The new key's signature over the network ID and the old key, as specified in docs/protocol.md.
    #[schemars(pattern("^[0-9a-f]{128}$"))]
    proof: String,
}

pub(crate) const SUCCEED: Doc = Doc::new("succeed", "Rotate this office's key")
    .details("Used by `fasti key rotate`. The new key inherits the office's name and roles, and revokes the old key on first use.").errors(&[422]);

/// The new key's secret stays with the caller, who made the proof with it.
pub(crate) async fn succeed(
    app: AppState,
    JsonBody(body): JsonBody<SucceedBody>,
) -> Result<(Extension<Did>, NoContent), Problem> {
    let mut proof = [0; 64];
    hex::decode_to_slice(&body.proof, &mut proof)
        .map_err(|_| invalid("proof", "expected 128 hex digits"))?;

    let succeed = Succeed { office: body.office, proof: Signature::from_bytes(&proof) };
    app.handle.ask(succeed).await?;
    let done = audit::did(format!("rotated this office's key to {:?}", body.office));
    Ok((done, NoContent))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct StatusQuery {
    /// A policy ID or an event UID. The response's `policy` then lists the offices and external systems that have it, and
    /// `conflicts` and `to_decide` count only its own.
    policy: Option<String>,
    /// Whether to include `topology` in the response.
    #[serde(default)]
    topology: bool,
}

/// A summary of a node's state.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Status")]
pub(crate) struct NodeStatus {
    #[serde(flatten)]
    core: StatusView,
    /// Why the members no longer admit this office, in which case writes are refused. Null while it is a member.
    not_admitted: Option<String>,
    /// Why `/readyz` fails. Null if the node is ready.
    not_ready: Option<String>,
    /// The node was restored, and suspends deliveries, imports, booking grants and retention until it has synced with a peer.
    catching_up: bool,
    /// Null if no backups are scheduled.
    backups: Option<BackupStatus>,
    /// Absent if the disk cannot be read.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DocumentStatus")]
    documents: Option<DocumentStatus>,
    /// The network's Automerge document. Absent if it is disabled.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "NetworkStatus")]
    automerge: Option<NetworkStatus>,
    /// Present if the request names a policy.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "PolicyReach")]
    policy: Option<PolicyReach>,
    /// Present if the request asks for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Topology")]
    topology: Option<Topology>,
    /// Present, and true, only on a node that `fasti demo` started.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    demo: bool,
}

/// The status of scheduled backups.
#[derive(Serialize, JsonSchema)]
struct BackupStatus {
    /// The time of the last successful backup (Unix milliseconds).
    last: Option<i64>,
    /// The interval in seconds.
    every_s: u64,
    /// The number of failed attempts since startup.
    failures: u64,
    /// The error, if the last attempt failed.
    problem: Option<String>,
}

impl From<Backups> for BackupStatus {
    fn from(Backups { last, every_s, failures, problem }: Backups) -> Self {
        Self { last, every_s, failures, problem }
    }
}

pub(crate) const STATUS: Doc =
    Doc::new("readStatus", "Get the node's status, and optionally a policy's reach").errors(&[404]);

pub(crate) async fn status(
    app: AppState,
    Query(query): Query<StatusQuery>,
) -> Result<Json<NodeStatus>, Problem> {
    let core = app.handle.ask(StatusWithoutConflicts).await?;
    let policy = match query.policy {
        None => None,
        Some(policy) => Some(reach::read(&app, policy, &core).await?),
    };
    let uid = policy.as_ref().map(|reach| reach.view.uid.clone());
    let mut core = app.handle.with_conflicts(core, uid).await?;
    if app.handle.viewer.role() < PersonRole::Operator {
        // The reason of a legal hold can name the subject of an investigation.
        for rule in &mut core.kept {
            rule.holds.fill("(operators can see the reason)".into());
        }
    }

    Ok(Json(NodeStatus {
        documents: documents::read(&app, &core.members).await.ok(),
        automerge: app
            .node
            .network_document()
            .ok()
            .map(|document| document.status_at(core.entries)),
        core,
        not_admitted: app.handle.services().health.not_admitted(),
        not_ready: app.handle.services().health.unready(),
        // Status must keep working when the disk does not.
        catching_up: super::backup::is_catching_up(&app).await.unwrap_or(false),
        backups: app.handle.services().backups.schedule().map(BackupStatus::from),
        policy,
        topology: if query.topology { Some(topology::read(&app).await?) } else { None },
        demo: app.handle.services().demo.is_some(),
    }))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct InviteBody {
    /// The new office's name: 1 to 200 bytes without control characters.
    #[schemars(length(min = 1, max = 200))]
    name: String,
    /// The default is `office`.
    #[serde(default)]
    roles: Vec<Role>,
    /// The number of seconds until the ticket expires.
    #[serde(default = "ttl_s")]
    #[schemars(range(min = 1, max = TTL_S_MAX))]
    ttl_s: u64,
}

/// A ticket with which an office can join.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Invitation {
    /// The argument for `fasti join`.
    ticket: String,
    /// The expiration time (Unix milliseconds).
    expires: i64,
    #[serde(flatten, with = "WarningLists")]
    warnings: Vec<Warning>,
}

fn ttl_s() -> u64 {
    TTL_S
}

pub(crate) const INVITE: Doc = Doc::new("invite", "Invite an office")
    .details("Requires an admin's node. The ticket is a single-use secret.");

/// The ticket's secret is generated here, and appears only in the response. The core and the log see only its public half.
pub(crate) async fn invite(
    app: AppState,
    JsonBody(InviteBody { name, mut roles, ttl_s }): JsonBody<InviteBody>,
) -> Result<(Extension<Did>, Created<Json<Invitation>>), Problem> {
    if !(1..=TTL_S_MAX).contains(&ttl_s) {
        let problem = format!("expected 1 to {TTL_S_MAX} seconds (a year)");
        return Err(invalid("ttl_s", problem));
    }
    roles.sort();
    roles.dedup();
    if roles.is_empty() {
        roles.push(Role::Office);
    }

    let mut secret = [0; 32];
    getrandom::fill(&mut secret).map_err(|_| Problem::unexpected())?;
    let expires = jiff::Timestamp::now().as_millisecond() + (ttl_s * 1000) as i64;
    let node = &app.handle.services().network;
    let ticket =
        |network| Ticket::new(network, secret, name.clone(), expires, node.ticket_addresses());
    // A ticket's ID depends only on its secret, so it is known before the core returns the network's ID.
    let id = ticket(NetworkId([0; 32])).id();

    let done =
        audit::did(format!("invited office {name:?} with the roles {}", serde_json::json!(roles)));
    let warnings = reused_name_warning(&app, &name).await?.into_iter().collect();
    let network = app.handle.ask(Invite { ticket: id, name: name.clone(), roles, expires }).await?;

    let invitation = Invitation { ticket: ticket(network).to_text(), expires, warnings };
    Ok((done, Created(Json(invitation))))
}
