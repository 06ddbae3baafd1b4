//! The `Idempotency-Key` header, which makes it safe to retry a write. The core stores a hash of the key, the path and the
//! body, and does not repeat a request that has succeeded.

use axum::extract::{FromRequest, FromRequestParts, Request};
use axum::http::request::Parts;
use axum::middleware::Next;
use axum::response::Response;
use fasti_base::error::CommandError;
use fasti_model::command::{ClaimKey, IdempotencyKey, ReleaseKey};
use schemars::{JsonSchema, json_schema};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::http::body;
use crate::http::json::JsonObject;
use crate::http::operation::{Input, Operation};
use crate::http::problem::Problem;
use crate::state::AppState;

/// POST routes that return a secret which the node cannot show again: see [`at_most_once`].
pub(crate) const SECRET_ROUTES: [&str; 9] = [
    "/v1/automerge/urls",
    "/v1/invite",
    "/v1/tokens",
    "/v1/users",
    "/v1/users/{name}/password",
    "/v1/feeds",
    "/v1/me/feed",
    "/v1/passwords",
    "/v1/subscriptions/{name}/rotate",
];

const HEADER: &str = "idempotency-key";
const KEY_BYTES_MAX: usize = 255;

/// Extracts the header, for handlers that compute the key from their body.
pub(crate) struct KeyHeader {
    text: Option<String>,
    path: String,
}

impl KeyHeader {
    /// Quotes around the value are optional.
    fn parse(parts: &Parts) -> Result<Self, Problem> {
        let mut values = parts.headers.get_all(HEADER).iter();
        let text = values.next().map(|value| value.to_str().unwrap_or_default().trim_matches('"'));
        if values.next().is_some()
            || text.is_some_and(|text| !(1..=KEY_BYTES_MAX).contains(&text.len()))
        {
            return Err(Problem::malformed(format!(
                "Idempotency-Key must be one value of 1 to {KEY_BYTES_MAX} ASCII characters, such as a UUID"
            )));
        }
        Ok(Self { text: text.map(str::to_owned), path: parts.uri.path().to_owned() })
    }

    /// The key of the request with this body, if it has the header.
    pub(crate) fn key(&self, body: &Value) -> Option<IdempotencyKey> {
        self.text.as_ref().map(|text| IdempotencyKey::new(text, &self.path, body))
    }

    /// Like [`Self::key`], but the stored hash cannot confirm a guess of the body without the header.
    pub(crate) fn salted_key(&self, body: &Value) -> Option<IdempotencyKey> {
        self.key(&json!([self.text, body]))
    }
}

impl<S: Sync> FromRequestParts<S> for KeyHeader {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        Self::parse(parts)
    }
}

impl Input for KeyHeader {
    fn describe(operation: &mut Operation<'_>) {
        operation.header(
            "Idempotency-Key",
            json_schema!({ "type": "string", "minLength": 1, "maxLength": KEY_BYTES_MAX }),
            "A unique ASCII value, such as a UUID. For 7 days, this node does not repeat a request \
             that succeeded with this key. The same key with a different request gets 422.",
        );
        operation.errors.extend([409, 422]);
    }
}

/// A [`JsonObject`] and the request's key.
pub(crate) struct Idempotent<T>(pub(crate) Option<IdempotencyKey>, pub(crate) T);

impl<S: Sync, T: DeserializeOwned> FromRequest<S> for Idempotent<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (parts, body) = request.into_parts();
        let value: Value = body::parsed(&parts.headers, body).await?;
        Ok(Self(KeyHeader::parse(&parts)?.key(&value), body::typed(value)?))
    }
}

impl<T: JsonSchema> Input for Idempotent<T> {
    fn describe(operation: &mut Operation<'_>) {
        KeyHeader::describe(operation);
        JsonObject::<T>::describe(operation);
    }
}

/// Refuses a retry instead of creating a second credential. The key is claimed first, so a crash
/// in between can use up a key but cannot cause a duplicate.
pub(crate) async fn at_most_once(
    app: AppState,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    if !request.headers().contains_key(HEADER) {
        return Ok(next.run(request).await);
    }

    let (parts, body) = request.into_parts();
    let bytes = body::read(body, body::LARGE_EVENT_BYTES_MAX).await?;
    // The handler reports a malformed body.
    let value = body::parse_large(&bytes).unwrap_or_default();
    let key = KeyHeader::parse(&parts)?.key(&value).ok_or_else(Problem::unexpected)?;
    if !app.handle.ask(ClaimKey { key }).await? {
        return Err(CommandError::AlreadyProcessed.into());
    }

    let response = next.run(Request::from_parts(parts, bytes.into())).await;
    if !response.status().is_success() {
        app.handle.ask(ReleaseKey { key }).await?;
    }
    Ok(response)
}
