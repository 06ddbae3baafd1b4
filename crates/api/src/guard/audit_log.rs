//! Writes audit records, each with the caller, their address, the action and its result.
//!
//! It records refusals, requests that need an approver or an operator, and requests whose handlers describe an action,
//! such as logins and exports. It also records named tokens' writes and some tokens' reads. A record is stored before
//! the response is sent, except for a diagnosis while the disk hangs. It has the request's method and path, but not the
//! query, headers or body, which may contain secrets.
//!
//! This middleware is outside authentication and the handlers. They leave their facts in the response's extensions: the
//! [`Caller`], the [`RequiredRole`], the action ([`Did`]), the kind of error ([`Refused`]), and the account that a failed login
//! named ([`Claimed`]).

use std::time::{Duration, Instant};

use axum::extract::{Request, State};
use axum::http::header::AUTHORIZATION;
use axum::http::{HeaderValue, StatusCode, Uri};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use fasti_base::person::{Person, PersonRole};
use jiff::Timestamp;
use tracing::Instrument as _;

use crate::access::attempts::ClientNetwork;
use crate::access::refusals::RefusedCaller;
use crate::guard::audit::{Claimed, Did, RequiredRole};
use crate::guard::auth::{self, Caller};
use crate::guard::private_access;
use crate::http::entry_log;
use crate::http::problem::{Problem, Refused};
use crate::services::Record;
use crate::state::ServerState;

/// Longest method and path that are recorded, in bytes.
const REQUEST_BYTES_MAX: usize = 200;

/// A diagnosis must arrive while the disk hangs. After this time, its record is written in the background.
const DIAGNOSIS_TIMEOUT: Duration = Duration::from_secs(2);

/// The middleware. It runs the request in its own task, so that an action is recorded even if the client disconnects.
pub(crate) async fn write(
    State(app): State<ServerState>,
    request: Request,
    next: Next,
) -> Response {
    let span = entry_log::request_span(&request);
    let answering = tokio::spawn(Box::pin(recorded(app, request, next)).instrument(span));
    answering.await.unwrap_or_else(|_| Problem::unexpected().into_response())
}

/// Records an action that the node took by itself.
pub(crate) async fn write_internal(app: ServerState, did: String) {
    tracing::info!("the node {did}");
    let record = Record {
        time: now(),
        person: None,
        role: None,
        from: "local".into(),
        request: Record::INTERNAL.into(),
        did,
        status: StatusCode::OK.as_u16(),
        refused: None,
        unrecorded: 0,
    };
    append(app, record).await;
}

async fn append(app: ServerState, record: Record) {
    let handle = app.node.clone();
    let written = app.node.aside(move || handle.services().audit.append(&record));
    if let Err(error) = written.await.map_err(std::io::Error::other).flatten() {
        tracing::error!(%error, "cannot write the audit log");
    }
}

fn now() -> String {
    Timestamp::now().strftime("%Y-%m-%dT%H:%M:%S%.3fZ").to_string()
}

/// The facts about a request that are needed after its handler has consumed it.
struct RequestSummary {
    source: ClientNetwork,
    uri: Uri,
    method_and_path: String,
    authorization: Option<HeaderValue>,
    is_write: bool,
}

impl RequestSummary {
    fn of(app: &ServerState, request: &Request) -> Self {
        let mut method_and_path = format!("{} {}", request.method(), request.uri().path());
        method_and_path.truncate(method_and_path.floor_char_boundary(REQUEST_BYTES_MAX));

        Self {
            source: auth::source(app, request),
            uri: request.uri().clone(),
            method_and_path,
            authorization: request
                .headers()
                .get(AUTHORIZATION)
                .filter(|value| !value.is_empty())
                .cloned(),
            is_write: !request.method().is_safe(),
        }
    }

    fn has_credentials(&self) -> bool {
        self.authorization.is_some() || self.method_and_path == "POST /v1/session"
    }
}

/// Runs a request, and stores its record if it needs one.
async fn recorded(app: ServerState, request: Request, next: Next) -> Response {
    let summary = RequestSummary::of(&app, &request);
    let mut response = next.run(request).await;
    let source = summary.source;
    let Some(record) = record_for(&app, summary, &mut response) else { return response };

    if !record.did.is_empty() {
        let by = match (&record.person, record.role) {
            (Some(name), _) => format!("{name:?}"),
            // Only the node's token has a role without a name.
            (None, Some(_)) => "the operator".into(),
            (None, None) => "somebody".into(),
        };
        tracing::info!(from = %source, "{by} {}", record.did);
    }

    let is_diagnosis = record.request == "GET /v1/doctor" && response.status().is_success();
    let written = append(app, record);
    if is_diagnosis {
        let _ = tokio::time::timeout(DIAGNOSIS_TIMEOUT, tokio::spawn(written)).await;
    } else {
        written.await;
    }
    response
}

/// Builds a record from the extensions that the guards and the handler put in the response. `None` if there is none to store.
fn record_for(
    app: &ServerState,
    request: RequestSummary,
    response: &mut Response,
) -> Option<Record> {
    let status = response.status();
    let extensions = response.extensions_mut();
    let mut action: Option<Did> = extensions.remove();
    let required_role: Option<RequiredRole> = extensions.remove();
    let caller: Option<Caller> = extensions.remove();
    let refused: Option<Refused> = extensions.remove();
    let claimed: Option<Claimed> = extensions.remove();

    // Apps first ask without a password, to learn that they need one. That is not a refusal.
    let is_challenge = status == StatusCode::UNAUTHORIZED && !request.has_credentials();
    let refused = if is_challenge { None } else { refused };

    let is_failed_login = refused.is_some() && caller.is_none();
    let claimed = if is_failed_login {
        claimed.or_else(|| auth::claimed_account(app, request.authorization.as_ref()?))
    } else {
        None
    };
    if action.is_none() && claimed.is_some() {
        action = Some(Did("failed to authenticate".into()));
    }

    let is_notable_token =
        caller.as_ref().is_some_and(|caller| is_notable_token_use(app, caller, &request, status));
    let is_privileged =
        required_role.is_some_and(|RequiredRole(role)| role >= PersonRole::Approver);

    // Refusals are rate-limited, so one may get no record. A record counts those that were skipped before it.
    let unrecorded = if refused.is_some() {
        let refused_caller = match &caller {
            Some(caller) => RefusedCaller::User(caller.name.clone()),
            None => RefusedCaller::Anonymous(request.source),
        };
        app.refusals.count(refused_caller, Instant::now())?
    } else if action.is_some() || is_notable_token || is_privileged {
        0
    } else {
        return None;
    };

    let caller_name =
        caller.as_ref().map(|caller| caller.name.clone()).filter(|name| !name.is_empty());
    Some(Record {
        time: now(),
        person: caller_name.or(claimed.map(|Claimed(account)| account)),
        role: caller.as_ref().map(|caller| caller.role),
        from: request.source.to_string(),
        request: request.method_and_path,
        did: action.map(|Did(text)| text).unwrap_or_default(),
        status: status.as_u16(),
        refused: refused.map(|Refused(code)| code.to_owned()),
        unrecorded,
    })
}

/// Whether a request is recorded because a token made it: a named token's write, its first recent read of a kind, or a
/// request of the node's own token that can reach private events.
fn is_notable_token_use(
    app: &ServerState,
    caller: &Caller,
    request: &RequestSummary,
    status: StatusCode,
) -> bool {
    let path = request.uri.path();
    if Person::token_name(&caller.name).is_none() {
        let is_node_token = caller.name.is_empty();
        return is_node_token && private_access::is_bulk(path);
    }

    if request.is_write {
        return true;
    }
    status.is_success()
        && app.token_reads.is_first(&caller.name, request.source, path, Instant::now())
}
