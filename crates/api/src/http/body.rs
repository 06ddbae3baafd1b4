//! Reads request bodies, with limits on their media type, size and duration.
//!
//! Nearly every body passes through [`read`], which calls two hooks that middleware has left in task-local variables. The
//! [`Doorkeeper`] comes from authentication, and limits the memory of concurrent requests. The [`Check`] comes from `dry_run`,
//! and refuses a misplaced flag. Only the handler knows a body's size limit, so the middleware cannot read the body itself.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, BodyDataStream, Bytes, HttpBody};
use axum::http::{HeaderMap, StatusCode, header};
use fasti_base::error::Object;
use fasti_base::json::parsed_size;
use futures::StreamExt as _;
use futures::future::BoxFuture;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::http::problem::Problem;

/// The limit on ordinary request bodies, in bytes. Where a route allows more, a longer body waits for a slot.
pub(crate) const EVENT_BYTES_MAX: usize = 256 * 1024;

/// The limit on one event in JSON, in bytes. The core enforces the lower limit on its stored size.
pub(crate) const LARGE_EVENT_BYTES_MAX: usize = 4 * 1024 * 1024;

/// The limit on a batch of events, in bytes.
pub(crate) const BATCH_BYTES_MAX: usize = 8 * 1024 * 1024;

/// The most items in a batch. Each gets a result, which may be longer than the item.
const BATCH_ITEMS_MAX: usize = 10_000;

/// The most memory that a parsed batch may take. A full batch of ordinary events needs less.
const PARSED_BYTES_MAX: usize = 128 << 20;

/// The memory that processing a body can take, as a multiple of its size.
const EXPANSION: usize = 64;

/// The most bytes that are read and discarded from an oversized body.
const THROWN_AWAY_MAX: usize = 8 * BATCH_BYTES_MAX;

/// How long a client may take to send a body: [`BATCH_BYTES_MAX`] over a slow line. A client that
/// sends byte by byte must not hold a connection forever.
const BODY_TIMEOUT: Duration = Duration::from_secs(60);

/// The hooks through which the authentication middleware limits and rechecks a request while its body arrives.
pub(crate) trait Doorkeeper: Send + Sync {
    /// Waits for one of the slots for bodies of more than [`EVENT_BYTES_MAX`].
    fn wait_for_slot(&self) -> BoxFuture<'_, ()>;

    /// Reserves memory for processing the body, for as long as this value lives.
    fn reserve(&self, bytes: usize) -> BoxFuture<'_, Result<(), Problem>>;

    /// Checks that the caller's credentials are still valid, once the body has arrived.
    fn recheck_credentials(&self) -> Result<(), Problem>;
}

/// A condition that a route puts on every body that [`read`] returns.
pub(super) type Check = Box<dyn Fn(&[u8]) -> Result<(), Problem> + Send + Sync>;

// Middleware sets these for the duration of a handler.
tokio::task_local! {
    pub(super) static CHECK: Check;
    pub(crate) static DOORKEEPER: Arc<dyn Doorkeeper>;
}

/// The media type in lowercase, without its parameters. Empty if there is none. A missing type is never treated as JSON,
/// because another origin's page can send such a body without a CORS preflight.
pub(crate) fn media_type(headers: &HeaderMap) -> String {
    headers
        .get(header::CONTENT_TYPE)
        .and_then(|value| value.to_str().ok())
        .and_then(|value| value.split(';').next())
        .map_or_else(String::new, |value| value.trim().to_ascii_lowercase())
}

/// Fails unless the body has one of these media types.
pub(crate) fn require_media_type(headers: &HeaderMap, accepted: &[&str]) -> Result<(), Problem> {
    let found = media_type(headers);
    if accepted.contains(&found.as_str()) {
        return Ok(());
    }
    let found = if found.is_empty() { "of no type".into() } else { format!("{found:?}") };
    let detail = format!("the body is {found}; send \"Content-Type: {}\"", accepted.join(" or "));
    Err(Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "media-type", detail))
}

/// Reads a JSON object, and converts it to `T`. A mismatch gets 422.
pub(crate) async fn parsed<T: DeserializeOwned>(
    headers: &HeaderMap,
    body: Body,
) -> Result<T, Problem> {
    typed(Value::Object(object(asked(headers, body).await?)?))
}

/// Converts a parsed body to the handler's type.
pub(crate) fn typed<T: DeserializeOwned>(value: Value) -> Result<T, Problem> {
    serde_json::from_value(value).map_err(|error| Problem::unprocessable(error.to_string()))
}

/// Reads JSON of at most [`EVENT_BYTES_MAX`] as a `T`. A mismatch gets 400.
pub(crate) async fn asked<T: DeserializeOwned>(
    headers: &HeaderMap,
    body: Body,
) -> Result<T, Problem> {
    require_media_type(headers, &["application/json"])?;
    parse(&read(body, EVENT_BYTES_MAX).await?)
}

/// Reads a body of at most `max` bytes, and reserves the memory to process it.
pub(crate) async fn read(body: Body, max: usize) -> Result<Bytes, Problem> {
    let doorkeeper = DOORKEEPER.try_with(Arc::clone).ok();
    let mut parts = body.into_data_stream();
    if declared_length(&parts) > max as u64 {
        discard_rest(parts);
        return Err(too_large(max));
    }
    let mut bytes = Vec::new();

    // Only a body that turns out to be large needs a slot.
    let small = EVENT_BYTES_MAX.min(max);
    let mut is_whole = in_time(collect(&mut parts, &mut bytes, small)).await?;
    if !is_whole && small < max {
        if let Some(doorkeeper) = &doorkeeper {
            doorkeeper.wait_for_slot().await;
        }
        is_whole = in_time(collect(&mut parts, &mut bytes, max)).await?;
    }
    if !is_whole {
        discard_rest(parts);
        return Err(too_large(max));
    }

    if let Some(doorkeeper) = &doorkeeper {
        // The size of a zip archive says nothing about its content.
        let is_archive = bytes.starts_with(b"PK");
        doorkeeper.reserve(if is_archive { usize::MAX } else { bytes.len() * EXPANSION }).await?;
    }

    CHECK.try_with(|check| check(&bytes)).unwrap_or(Ok(()))?;
    // The client decides how long its body takes, so its credentials may have been revoked in the meantime.
    if let Some(doorkeeper) = doorkeeper {
        doorkeeper.recheck_credentials()?;
    }
    Ok(bytes.into())
}

/// Reads about `size` bytes of a body that is processed as it arrives. Returns whether it has ended.
pub(crate) async fn read_piece(
    parts: &mut BodyDataStream,
    size: usize,
) -> Result<(Vec<u8>, bool), Problem> {
    let mut piece = Vec::new();
    let is_last = in_time(collect(parts, &mut piece, size)).await?;
    DOORKEEPER.try_with(|doorkeeper| doorkeeper.recheck_credentials()).unwrap_or(Ok(()))?;
    Ok((piece, is_last))
}

/// The `Content-Length` of an unread body, or 0 if it has none.
pub(crate) fn declared_length(parts: &BodyDataStream) -> u64 {
    HttpBody::size_hint(parts).lower()
}

/// Lets a client that is still sending receive an error: see [`throw_away`]. The error does not wait for the rest.
pub(crate) fn discard_rest(mut parts: BodyDataStream) {
    if declared_length(&parts) <= THROWN_AWAY_MAX as u64 {
        tokio::spawn(async move { in_time(throw_away(&mut parts, THROWN_AWAY_MAX)).await });
    }
}

async fn in_time<T>(arriving: impl Future<Output = Result<T, axum::Error>>) -> Result<T, Problem> {
    match tokio::time::timeout(BODY_TIMEOUT, arriving).await {
        Ok(Ok(arrived)) => Ok(arrived),
        Ok(Err(error)) => Err(Problem::malformed(format!("the body could not be read: {error}"))),
        Err(_) => {
            let detail = format!("the body did not arrive within {} s", BODY_TIMEOUT.as_secs());
            Err(Problem::new(StatusCode::REQUEST_TIMEOUT, "timeout", detail))
        }
    }
}

/// Reads until `bytes` has more than `max`. Returns whether the body ended first.
async fn collect(
    parts: &mut BodyDataStream,
    bytes: &mut Vec<u8>,
    max: usize,
) -> Result<bool, axum::Error> {
    while bytes.len() <= max {
        match parts.next().await.transpose()? {
            Some(part) => bytes.extend_from_slice(&part),
            None => return Ok(true),
        }
    }
    Ok(false)
}

/// Reads and discards about `max` bytes. Most clients read the response only after sending their whole body, and would
/// otherwise find a closed connection instead of the error.
pub(super) async fn throw_away(parts: &mut BodyDataStream, max: usize) -> Result<(), axum::Error> {
    let mut length = 0;
    while length <= max
        && let Some(part) = parts.next().await.transpose()?
    {
        length += part.len();
    }
    Ok(())
}

pub(crate) fn parse<T: DeserializeOwned>(json: &[u8]) -> Result<T, Problem> {
    serde_json::from_slice(json)
        .map_err(|error| Problem::malformed(format!("invalid JSON body: {error}")))
}

/// Reads one JSON item, or a batch of them in an array.
pub(crate) async fn read_one_or_many(body: Body) -> Result<Value, Problem> {
    let bytes = read(body, BATCH_BYTES_MAX).await?;
    match parse_large(&bytes)? {
        Value::Array(items) if items.len() > BATCH_ITEMS_MAX => {
            let detail =
                format!("a batch can have at most {BATCH_ITEMS_MAX} items; send smaller batches");
            Err(Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too-large", detail))
        }
        Value::Array(items) => Ok(Value::Array(items)),
        _ if bytes.len() > LARGE_EVENT_BYTES_MAX => Err(too_large(LARGE_EVENT_BYTES_MAX)),
        one => Ok(one),
    }
}

/// Parses a body of more than [`EVENT_BYTES_MAX`] within bounded memory.
pub(crate) fn parse_large(json: &[u8]) -> Result<Value, Problem> {
    ParseBudget::new().reserve(json)?;
    parse(json)
}

/// The memory that remains for parsing several JSON texts of one request.
pub(crate) struct ParseBudget(usize);

impl ParseBudget {
    pub(crate) fn new() -> Self {
        Self(PARSED_BYTES_MAX)
    }

    pub(crate) fn reserve(&mut self, json: &[u8]) -> Result<(), Problem> {
        self.0 = self.0.checked_sub(parsed_size(json)).ok_or_else(|| {
            let detail = "the body has too many JSON values; split it into smaller batches";
            Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too-large", detail)
        })?;
        Ok(())
    }
}

/// Reads a JSON object, or no body at all.
pub(crate) async fn read_optional_object(
    headers: &HeaderMap,
    body: Body,
) -> Result<Option<Object>, Problem> {
    let bytes = read(body, EVENT_BYTES_MAX).await?;
    if bytes.is_empty() {
        return Ok(None);
    }
    require_media_type(headers, &["application/json"])?;
    match parse(&bytes)? {
        Value::Object(object) => Ok(Some(object)),
        _ => Err(Problem::malformed("the body must be a JSON object".to_owned())),
    }
}

/// Reads a JSON object that is an event or part of one.
pub(crate) async fn read_object(
    headers: &HeaderMap,
    body: Body,
    accepted: &[&str],
) -> Result<Object, Problem> {
    require_media_type(headers, accepted)?;
    object(parse_large(&read(body, LARGE_EVENT_BYTES_MAX).await?)?)
}

pub(crate) fn object(value: Value) -> Result<Object, Problem> {
    match value {
        Value::Object(object) => Ok(object),
        _ => Err(Problem::malformed("the body must be a JSON object: {...}")),
    }
}

pub(crate) fn too_large(max: usize) -> Problem {
    let detail = format!("the body is larger than {max} bytes; send smaller requests");
    Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too-large", detail)
}
