//! Publishing policy events: one, or a batch, plainly or as CloudEvents 1.0 (JSON format and HTTP
//! binding, structured, batched and binary mode).

use axum::body::Body;
use axum::extract::{FromRequest, Request, State};
use axum::http::HeaderMap;
use fasti_core::command::{Condition, IdempotencyKey, Once};
use fasti_core::policy::PolicyEvent;
use percent_encoding::percent_decode_str;
use serde_json::{Map, Value};

use crate::http::body;
use crate::http::conditions::Precondition;
use crate::http::json::JSON;
use crate::http::operation::{Doc, Input, Operation};
use crate::http::problem::Problem;
use crate::http::response::{Created, responses};
use crate::state::AppState;
use crate::v1::batch::{self, BatchResponse};
use crate::v1::events::{WriteResult, write_result};
use crate::v1::idempotency::KeyHeader;

const ONE: &str = "application/cloudevents+json";
const BATCH: &str = "application/cloudevents-batch+json";

/// One publication, or an array of them.
pub(crate) struct Publications {
    value: Value,
    allows_batch: bool,
}

impl<S: Sync> FromRequest<S> for Publications {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (parts, body) = request.into_parts();
        let value = read(&parts.headers, body).await?;
        Ok(Self { value, allows_batch: body::media_type(&parts.headers) != ONE })
    }
}

impl Input for Publications {
    fn describe(operation: &mut Operation<'_>) {
        batch::describe_body::<PolicyEvent>(operation, &[ONE, BATCH]);
        operation.errors.insert(422);
    }
}

responses! {
    pub(crate) enum PublishResponse {
        One(Created<WriteResult>),
        Batch(BatchResponse),
    }
}

pub(crate) const PUBLISH: Doc = Doc::new("publish", "Publish policy events")
    .details(
        "Accepts `{\"type\", \"payload\"}` or a CloudEvent 1.0, in structured, batched or binary mode. Publishing a policy \
         again updates it. Items of a batch succeed or fail separately, and the response has their results in order.",
    )
    .outcomes(batch::OUTCOMES).errors(&[404]);

pub(crate) async fn publish(
    State(app): State<AppState>,
    Precondition(condition): Precondition,
    header: KeyHeader,
    Publications { value, allows_batch }: Publications,
) -> Result<PublishResponse, Problem> {
    let key = header.key(&value);
    match value {
        Value::Array(items) if allows_batch => {
            if condition != Condition::Always {
                return Err(Problem::malformed(
                    "If-Match and If-None-Match apply to one policy; send the publication by itself, not in a batch",
                ));
            }
            let items = items.into_iter().map(|item| publication(item, Condition::Always));
            batch::write(&app, key, items.collect(), Problem::from)
                .await
                .map(PublishResponse::Batch)
        }
        value => {
            let request = publication(value, condition)?;
            let written = app.handle.ask(Once { key, request }).await?;
            Ok(PublishResponse::One(Created(write_result(written)?)))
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
        return Err(Problem::malformed("a batch must be a JSON array: [{...}, ...]"));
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
