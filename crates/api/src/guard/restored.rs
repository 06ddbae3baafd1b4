//! Closes a restored node to all but its own token, until it knows which access was revoked after its backup.
//!
//! For example, Monday's backup still has a token that was revoked on Tuesday, and lacks one that was added then. The node learns
//! of the revocation from its peers' logs, and a background task then removes the token. Until then, both get 503. A 401 would
//! make a program drop its request, or a calendar app ask for another password.

use std::sync::atomic::Ordering;

use axum::extract::{Request, State};
use axum::http::{Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use fasti_base::error::CommandError;
use fasti_model::command::CheckAccess;

use crate::guard::auth;
use crate::guard::browser::SUBMIT_PATH;
use crate::http::problem::Problem;
use crate::state::{AppState, ServerState};

/// The middleware. It surrounds all routes, so a new one is closed by default.
pub(crate) async fn guard(
    State(server): State<ServerState>,
    request: Request,
    next: Next,
) -> Response {
    let is_exempt = !server.may_be_catching_up.load(Ordering::Acquire)
        || auth::has_node_token(&server, request.headers());
    if is_exempt {
        return next.run(request).await;
    }

    if !stays_open(request.method(), request.uri().path()) {
        return match check(&server).await {
            Ok(()) => next.run(request).await,
            Err(error) => Problem::from(error).into_response(),
        };
    }

    let response = next.run(request).await;
    let has_failed_authentication =
        matches!(response.status(), StatusCode::UNAUTHORIZED | StatusCode::TOO_MANY_REQUESTS);
    if has_failed_authentication && let Err(error) = check(&server).await {
        return Problem::from(error).into_response();
    }
    response
}

/// Fails until the node has caught up, and has suspended all revoked access. Check a credential only after this.
pub(crate) async fn check(server: &ServerState) -> Result<(), CommandError> {
    if !server.may_be_catching_up.load(Ordering::Acquire) {
        return Ok(());
    }

    let status = AppState::of_node(server.clone()).handle.ask(CheckAccess).await?;
    // `revoked` lists the revoked credentials that the background task has yet to remove.
    if status.is_catching_up || !status.revoked.is_empty() {
        return Err(CommandError::CatchingUp);
    }
    server.may_be_catching_up.store(false, Ordering::Release);
    Ok(())
}

/// Whether a request is served while the node catches up.
fn stays_open(method: &Method, path: &str) -> bool {
    match *method {
        // Monitoring, and the web UI's files, which have no calendar data.
        Method::GET | Method::HEAD => {
            ["/healthz", "/readyz", "/metrics", "/"].contains(&path) || path.starts_with("/assets/")
        }
        // A login has the node's token in its body. Its handler refuses users.
        Method::POST => path == "/v1/session",
        // After a failed preflight, a browser would hide the 503 from its app.
        Method::OPTIONS => path == SUBMIT_PATH,
        _ => false,
    }
}
