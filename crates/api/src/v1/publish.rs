//! Publishing policy events: one, or a batch, plainly or as CloudEvents 1.0 (JSON format and HTTP
//! binding, structured, batched and binary mode).

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use fasti_core::command::{Condition, IdempotencyKey, Once};
use fasti_core::policy::PolicyEvent;
use percent_encoding::percent_decode_str;
use serde_json::{Map, Value};

use crate::http::problem::Problem;
use crate::http::{body, conditions};
use crate::state::AppState;
use crate::v1::{batch, idempotency};

const ONE: &str = "application/cloudevents+json";
const BATCH: &str = "application/cloudevents-batch+json";
const JSON: &str = "application/json";

pub(crate) async fn publish(
    State(app): State<AppState>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, Problem> {
    let condition = conditions::of_write(&headers)?;
    let value = read(&headers, body).await?;
    let key = idempotency::key(&headers, "/v1/publish", &value)?;
    match value {
        Value::Array(items) if body::media_type(&headers) != ONE => {
            if condition != Condition::Always {
                return Err(Problem::malformed(
                    "If-Match and If-None-Match apply to one policy; send the publication by itself, not in a batch",
                ));
            }
            let items = items.into_iter().map(|item| publication(item, Condition::Always));
            batch::write(&app, key, items.collect(), Problem::from).await
        }
        value => {
            let request = publication(value, condition)?;
            let written = app.handle.ask(Once { key, request }).await?;
            let etag = conditions::etag(&written.etag)?;
            Ok((StatusCode::CREATED, etag, Json(written)).into_response())
        }
    }
}

/// Reads one publication or a batch, in any content mode.
async fn read(headers: &HeaderMap, body: Body) -> Result<Value, Problem> {
    if headers.contains_key("ce-specversion") {
        return from_binary_mode(headers, body::asked(headers, body).await?);
    }
    body::require_media_type(headers, &[JSON, ONE, BATCH])?;
    let media_type = body::media_type(headers);
    if media_type == ONE {
        return body::parse(&body::read(body, body::EVENT_BYTES_MAX).await?);
    }
    let value = body::read_one_or_many(body).await?;
    if media_type == BATCH && !value.is_array() {
        return Err(Problem::malformed("a batch is a JSON array: [{...}, ...]"));
    }
    Ok(value)
}

fn publication(value: Value, condition: Condition) -> Result<Once<PolicyEvent>, Problem> {
    let key = IdempotencyKey::of_cloud_event(&value);
    Ok(Once { key, request: PolicyEvent { condition, ..PolicyEvent::from_json(value)? } })
}

/// The event of a request in binary mode, whose attributes are `ce-` headers and whose body is `data`.
fn from_binary_mode(headers: &HeaderMap, data: Value) -> Result<Value, Problem> {
    let mut event = Map::new();
    for attribute in ["specversion", "id", "source", "type"] {
        if let Some(value) = headers.get(format!("ce-{attribute}")) {
            let text = value.to_str().map_err(|_| {
                Problem::malformed(format!("the header ce-{attribute} is not ASCII text"))
            })?;
            // The HTTP binding percent-encodes header values.
            let text = percent_decode_str(text).decode_utf8().unwrap_or(text.into());
            event.insert(attribute.into(), text.into());
        }
    }
    event.insert("data".into(), data);
    Ok(Value::Object(event))
}
