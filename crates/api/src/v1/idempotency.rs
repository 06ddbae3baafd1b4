//! The `Idempotency-Key` header.

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::HeaderMap;
use axum::middleware::Next;
use axum::response::Response;
use fasti_core::CommandError;
use fasti_core::command::{ClaimKey, IdempotencyKey, ReleaseKey};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::http::body;
use crate::http::problem::Problem;
use crate::state::AppState;

/// POST routes that return a secret which the node cannot show again: see [`at_most_once`].
pub(crate) const SECRET_ROUTES: [&str; 5] =
    ["/v1/invite", "/v1/users", "/v1/feeds", "/v1/passwords", "/v1/subscriptions/{name}/rotate"];

const HEADER: &str = "idempotency-key";
const KEY_BYTES_MAX: usize = 255;

/// The key of a request with this path and body, if it has one. Quotes around it are optional.
pub(crate) fn key(
    headers: &HeaderMap,
    path: &str,
    body: &Value,
) -> Result<Option<IdempotencyKey>, Problem> {
    let mut values = headers.get_all(HEADER).iter();
    let Some(value) = values.next() else { return Ok(None) };
    let key = value.to_str().unwrap_or_default().trim_matches('"');
    if values.next().is_some() || !(1..=KEY_BYTES_MAX).contains(&key.len()) {
        return Err(Problem::malformed(format!(
            "Idempotency-Key must be one value of 1 to {KEY_BYTES_MAX} ASCII characters, such as a UUID"
        )));
    }
    Ok(Some(IdempotencyKey::new(key, path, body)))
}

/// Like [`body::parsed`], and also returns the request's key.
pub(crate) async fn parsed<T: DeserializeOwned>(
    headers: &HeaderMap,
    path: &str,
    body: Body,
) -> Result<(Option<IdempotencyKey>, T), Problem> {
    let value: Value = body::parsed(headers, body).await?;
    Ok((key(headers, path, &value)?, body::typed(value)?))
}

/// Refuses a retry instead of creating a second credential. The key is claimed first, so a crash
/// in between can use up a key but cannot cause a duplicate.
pub(crate) async fn at_most_once(
    State(app): State<AppState>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    if !request.headers().contains_key(HEADER) {
        return Ok(next.run(request).await);
    }
    let (parts, body) = request.into_parts();
    let bytes = body::read(body, body::EVENT_BYTES_MAX).await?;
    // The handler reports a malformed body.
    let value = body::parse(&bytes).unwrap_or_default();
    let key = key(&parts.headers, parts.uri.path(), &value)?.ok_or_else(Problem::unexpected)?;
    if !app.handle.ask(ClaimKey { key }).await? {
        return Err(CommandError::AlreadyProcessed.into());
    }
    let response = next.run(Request::from_parts(parts, bytes.into())).await;
    if !response.status().is_success() {
        app.handle.ask(ReleaseKey { key }).await?;
    }
    Ok(response)
}
