//! Audits the use of the node's token on users' private events, all of which it can read and change.
//!
//! That token is in the data directory, for the operator. These functions only word the action, such as
//! `read private events ["a1"]`. The `audit_log` middleware writes the record.

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use fasti_base::error::CommandError;
use fasti_model::command::ErasurePlan;
use fasti_query::Reader;

use crate::guard::audit;
use crate::http::dry_run;
use crate::http::extract::Id;
use crate::state::AppState;

/// Whether a request can reach private events without naming their UIDs, so that the request itself is recorded.
pub(super) fn is_bulk(path: &str) -> bool {
    ["/dav", "/v1/stream", "/v1/import/"].iter().any(|prefix| path.starts_with(prefix))
}

/// Middleware for the routes of one event. It looks first, because the request may destroy the event.
pub(crate) async fn of_event(app: AppState, Id(uid): Id, request: Request, next: Next) -> Response {
    let verb = match request.method().as_str() {
        "GET" | "HEAD" => "read",
        _ if dry_run::is_in_query(request.uri()) => "made a dry run on",
        "DELETE" => "deleted",
        _ => "changed",
    };
    let describe = move |reader: Reader<'_>| describe(&reader, verb, [&uid]);
    // The handler reports an unreadable database.
    let action =
        if app.has_node_token() { app.handle.read(describe).await.ok().flatten() } else { None };

    let mut response = next.run(request).await;
    if let Some(action) = action {
        response.extensions_mut().insert(audit::did(action).0);
    }
    response
}

/// The preview of an erasure lists some events. Appends the private ones to the action to record.
pub(crate) async fn with_plan(
    app: &AppState,
    action: &str,
    plan: &ErasurePlan,
) -> Result<String, CommandError> {
    let mut uids: Vec<String> = plan.erased.examples.keys().cloned().collect();
    for sample in plan.kept.values() {
        uids.extend(sample.examples.keys().cloned());
    }
    let listed = app.handle.read(move |reader| describe(&reader, "; listed", &uids)).await?;
    Ok(format!("{action}{}", listed.unwrap_or_default()))
}

/// The action to record, if any of these events is private.
pub(crate) fn describe<'a>(
    reader: &Reader<'_>,
    verb: &str,
    uids: impl IntoIterator<Item = &'a String>,
) -> Result<Option<String>, CommandError> {
    let mut private = Vec::new();
    for uid in uids {
        if reader.is_restricted(uid)? {
            private.push(uid.clone());
        }
    }
    Ok((!private.is_empty()).then(|| format!("{verb} private events {}", audit::uids(&private))))
}
