//! `POST /v1/publish`: publishes policy events, one or a batch, as plain JSON or as CloudEvents.
//!
//! Each publication starts, updates, ends or cancels one policy. The HTTP binding of CloudEvents 1.0 has three modes: *structured* has
//! the whole event in the body, *batched* has an array of those, and *binary* has the attributes in `ce-` headers and only the payload
//! in the body.
//!
//! A publication can have two idempotency keys: the request's `Idempotency-Key` header, and the CloudEvent's own source and ID.

mod cloud_event;
mod handshake;

use axum::Extension;
use axum::body::Body;
use axum::extract::{FromRequest, Request};
use axum::http::HeaderMap;
use fasti_base::error::Condition;
use fasti_model::command::{IdempotencyKey, WriteOptions};
use fasti_policy::PolicyEvent;
use fasti_policy::last_sent::SentBy;
use serde_json::Value;

pub(crate) use self::handshake::{HANDSHAKE, handshake};
use crate::guard::audit::{self, Did};
use crate::http::body::{self, ParseBudget};
use crate::http::conditions::Precondition;
use crate::http::json::JSON;
use crate::http::operation::{Doc, Input, Operation};
use crate::http::problem::Problem;
use crate::http::response::{Created, responses};
use crate::state::AppState;
use crate::v1::batch::{self, Answers, BatchResponse};
use crate::v1::effects::{self, Mode, Write, WriteResult};
use crate::v1::idempotency::KeyHeader;

const ONE: &str = "application/cloudevents+json";
const BATCH: &str = "application/cloudevents-batch+json";

/// One publication, or an array of them.
pub(crate) struct Publications {
    value: Value,
    media_type: String,
    /// The header `ce-time`. SDKs stamp each attempt, so an idempotency key must not cover it.
    time: Option<Value>,
    sent_by: SentBy,
}

impl<S: Sync> FromRequest<S> for Publications {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (parts, body) = request.into_parts();
        let mut value = read(&parts.headers, body).await?;
        let time = match &mut value {
            Value::Object(event) if is_binary_mode(&parts.headers) => event.shift_remove("time"),
            _ => None,
        };
        Ok(Self {
            value,
            time,
            media_type: body::media_type(&parts.headers),
            sent_by: sent_by(&parts.headers),
        })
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
        "Accepts `{\"type\", \"payload\"}` or a CloudEvent 1.0 or 0.3, in structured, batched or binary mode. A CloudEvent \
         may have a reverse-DNS `type`, and its payload may be JSON text in `data` or `data_base64`. Publishing a policy \
         again updates it. Items of a batch succeed or fail separately, and the response has their results in order. \
         A batch of the type `application/cloudevents-batch+json` gets a failed item's error instead of 207.",
    )
    .outcomes(batch::OUTCOMES).errors(&[404]);

pub(crate) async fn publish(
    app: AppState,
    mode: Mode,
    Precondition(condition): Precondition,
    header: KeyHeader,
    Publications { mut value, media_type, time, sent_by }: Publications,
) -> Result<(Option<Extension<Did>>, Result<PublishResponse, Problem>), Problem> {
    let key = header.key(&value);
    if let Some(time) = time {
        value["time"] = time;
    }

    let (uids, response) = match value {
        Value::Array(items) if media_type != ONE => {
            if condition != Condition::Always {
                return Err(Problem::malformed(
                    "If-Match and If-None-Match apply to one policy; send the publication by itself, not in a batch",
                ));
            }
            let (uids, answers) = publish_batch(&app, mode, key, items, sent_by).await?;
            // A queue takes any 2xx status as the delivery of all events (CloudEvents Web Hooks, section 2.2).
            let failure = if media_type == BATCH { batch::failure(&answers) } else { None };
            match failure {
                Some(problem) => (uids, Err(problem)),
                None => (uids, Ok(PublishResponse::Batch(batch::respond(mode, answers)))),
            }
        }
        value => {
            let (uids, response) = publish_one(&app, mode, key, value, condition, sent_by).await?;
            (uids, Ok(response))
        }
    };

    // A failed batch may have written some items, so it is audited too.
    let action =
        app.token_name().map(|_| mode.did(format!("sent publications for {}", audit::uids(&uids))));
    Ok((action, response))
}

/// Returns the policy's UID for the audit log, and the response.
async fn publish_one(
    app: &AppState,
    mode: Mode,
    key: Option<IdempotencyKey>,
    value: Value,
    condition: Condition,
    sent_by: SentBy,
) -> Result<(Vec<String>, PublishResponse), Problem> {
    let Write { request, options } =
        publication(value, condition, sent_by, &mut ParseBudget::new())?;
    let outcome = mode.write(app, request, WriteOptions { key, ..options }).await?;

    let uids = vec![outcome.answer.uid.clone()];
    Ok((uids, PublishResponse::One(Created(mode.result(outcome)?))))
}

/// Returns the UIDs of the valid items for the audit log, and each item's result.
async fn publish_batch(
    app: &AppState,
    mode: Mode,
    key: Option<IdempotencyKey>,
    values: Vec<Value>,
    sent_by: SentBy,
) -> Result<(Vec<String>, Answers), Problem> {
    let mut budget = ParseBudget::new();
    let items: Vec<_> = values
        .into_iter()
        .map(|value| publication(value, Condition::Always, sent_by, &mut budget))
        .collect();

    let uids = items.iter().flatten().map(|item| item.request.uid()).collect();
    let answers = batch::write(app, mode, key, items, Problem::from).await?;
    Ok((uids, answers))
}

fn sent_by(headers: &HeaderMap) -> SentBy {
    // The command line and the web UI send this header.
    if headers.get("x-requested-with").is_some_and(|client| client == "fasti") {
        SentBy::User
    } else if body::media_type(headers) == BATCH {
        SentBy::Queue
    } else {
        SentBy::Program
    }
}

fn is_binary_mode(headers: &HeaderMap) -> bool {
    headers.contains_key("ce-specversion")
        && !body::media_type(headers).starts_with("application/cloudevents")
}

/// Reads one publication or a batch, in any content mode.
async fn read(headers: &HeaderMap, body: Body) -> Result<Value, Problem> {
    let media_type = body::media_type(headers);
    if is_binary_mode(headers) {
        // SDKs send any media type, or none. That is safe here, because a foreign page cannot set this header.
        let data = body::parse(&body::read(body, body::EVENT_BYTES_MAX).await?)?;
        return cloud_event::from_binary_mode(headers, data);
    }

    body::require_media_type(headers, &[JSON, ONE, BATCH])?;
    if media_type == ONE {
        return body::parse(&body::read(body, body::EVENT_BYTES_MAX).await?);
    }

    let value = body::read_one_or_many(body).await?;
    if media_type == BATCH && !value.is_array() {
        return Err(Problem::malformed("a batch must be a JSON array: [{...}, ...]"));
    }
    Ok(value)
}

/// Parses one publication, with its reason. A CloudEvent's source and ID become its idempotency key.
fn publication(
    mut value: Value,
    condition: Condition,
    sent_by: SentBy,
    budget: &mut ParseBudget,
) -> Result<Write<PolicyEvent>, Problem> {
    cloud_event::normalize(&mut value, budget)?;

    // A delivery that is posted back keeps its ID through any number of edits. Its base makes retries harmless.
    let is_delivery = value["base"].is_string()
        && value["source"].as_str().is_some_and(|source| source.starts_with("/fasti/"));
    let event_key = if is_delivery { None } else { IdempotencyKey::of_cloud_event(&value) };

    // A `reason` that is not a string stays an ignored member, as in earlier releases.
    let text = value.get_mut("reason").filter(|text| text.is_string()).map(Value::take);
    let reason = effects::reason(text.as_ref().and_then(Value::as_str))?;

    let request = PolicyEvent { condition, sent_by, ..PolicyEvent::from_json(value)? };
    Ok(Write { request, options: WriteOptions { event_key, reason, ..WriteOptions::default() } })
}
