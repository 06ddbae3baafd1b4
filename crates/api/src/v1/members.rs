//! The network: its members and those who were, how the node stands to them, and invitations.

use std::time::{SystemTime, UNIX_EPOCH};

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use fasti_core::command::{FormerMembers, Members, Reach, Status};
use fasti_core::entry::Signature;
use fasti_core::statement::{Invite, Remove, Role, Succeed};
use fasti_core::ticket::Ticket;
use fasti_core::{CommandError, NetworkId, OfficeId};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::guard::audit;
use crate::http::body;
use crate::http::extract::{Id, query};
use crate::http::problem::Problem;
use crate::state::AppState;

/// A day: a ticket is a key, and keys that lie around get lost.
const TTL_S: u64 = 24 * 60 * 60;

/// A year.
const TTL_S_MAX: u64 = 365 * 24 * 60 * 60;

pub(crate) async fn list(State(app): State<AppState>) -> Result<Json<Value>, Problem> {
    Ok(Json(json!({ "members": app.handle.ask(Members).await? })))
}

pub(crate) async fn former(State(app): State<AppState>) -> Result<Json<Value>, Problem> {
    Ok(Json(json!({ "members": app.handle.ask(FormerMembers).await? })))
}

pub(crate) async fn remove(State(app): State<AppState>, id: Id) -> Result<Response, Problem> {
    let office = id.0.parse().map_err(|_| CommandError::UnknownMember(id.0))?;
    let members = app.handle.ask(Members).await?;
    let name = members.into_iter().find(|it| it.office == office).map(|it| it.name);
    app.handle.ask(Remove { office }).await?;
    let done = audit::did(format!(
        "removed office {:?} ({office:?}) from the network",
        name.unwrap_or_default()
    ));
    Ok((StatusCode::NO_CONTENT, done).into_response())
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Successor {
    office: OfficeId,
    /// 128 hex digits.
    proof: String,
}

/// The new key's secret stays with the caller, who made the proof with it.
pub(crate) async fn succeed(
    State(app): State<AppState>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, Problem> {
    let asked: Successor = body::asked(&headers, body).await?;
    let mut proof = [0; 64];
    hex::decode_to_slice(&asked.proof, &mut proof).map_err(|_| CommandError::Invalid {
        path: "proof".into(),
        problem: "expected 128 hex digits".into(),
    })?;
    let succeed = Succeed { office: asked.office, proof: Signature::from_bytes(&proof) };
    app.handle.ask(succeed).await?;
    let done = audit::did(format!("gave this office a new key, {:?}", asked.office));
    Ok((StatusCode::NO_CONTENT, done).into_response())
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct StatusQuery {
    policy: Option<String>,
}

/// With `policy`, also how far that has come.
pub(crate) async fn status(State(app): State<AppState>, uri: Uri) -> Result<Json<Value>, Problem> {
    let asked: StatusQuery = query(&uri)?;
    let reach = match asked.policy {
        None => None,
        Some(policy) => Some(app.handle.ask(Reach { policy }).await?),
    };
    let mut status = json!(app.handle.ask(Status).await?);
    status["not_admitted"] = json!(app.handle.services().health.not_admitted());
    // Status must keep working when the disk does not.
    status["catching_up"] = json!(super::backup::is_catching_up(&app).await.unwrap_or(false));
    status["backups"] = json!(app.handle.services().backups.schedule());
    if let Some(reach) = reach {
        status["policy"] = json!(reach);
    }
    Ok(Json(status))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Invitation {
    name: String,
    #[serde(default)]
    roles: Vec<Role>,
    #[serde(default = "ttl_s")]
    ttl_s: u64,
}

fn ttl_s() -> u64 {
    TTL_S
}

/// The ticket's secret is drawn here, and stays in the answer: the core and the log only ever see its
/// public half.
pub(crate) async fn invite(
    State(app): State<AppState>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, Problem> {
    let asked: Invitation = body::asked(&headers, body).await?;
    if !(1..=TTL_S_MAX).contains(&asked.ttl_s) {
        let problem = format!("expected 1 to {TTL_S_MAX} seconds (a year)");
        return Err(CommandError::Invalid { path: "ttl_s".into(), problem }.into());
    }
    let mut roles = asked.roles;
    roles.sort();
    roles.dedup();
    if roles.is_empty() {
        roles.push(Role::Office);
    }
    let mut secret = [0; 32];
    getrandom::fill(&mut secret).map_err(|_| Problem::unexpected())?;
    let expires = now_ms() + (asked.ttl_s * 1000) as i64;
    let node = &app.handle.services().network;
    let ticket = |network| {
        Ticket::new(network, secret, asked.name.clone(), expires, node.ticket_addresses())
    };
    // A ticket's id depends on its secret alone, so it is known before the network is.
    let id = ticket(NetworkId([0; 32])).id();
    let invite = Invite { ticket: id, name: asked.name.clone(), roles, expires };
    let network = app.handle.ask(invite).await?;
    let done = audit::did(format!("invited office {:?}", asked.name));
    let ticket = json!({ "ticket": ticket(network).to_text(), "expires": expires });
    Ok((StatusCode::CREATED, done, Json(ticket)).into_response())
}

fn now_ms() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}
