//! JSCalendar in request and response bodies. The core validates the content.

use axum::Json;
use axum::extract::{FromRequest, Request};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use fasti_base::error::Object;
use fasti_model::command::EventText;
use schemars::JsonSchema;
use serde_json::Value;

use crate::http::body;
use crate::http::json::{JSON, MERGE_PATCH};
use crate::http::operation::{Input, Operation, Output, Success};
use crate::http::problem::Problem;
use crate::v1::batch;

const JSCALENDAR: &str = "application/jscalendar+json";

/// The media types of responses (RFC 8984, section 6).
const EVENT: &str = "application/jscalendar+json;type=event";
const TASK: &str = "application/jscalendar+json;type=task";
/// The media types that a request with a whole event may have.
const WHOLE: &[&str] = &[JSON, JSCALENDAR];

/// A whole event.
pub(crate) struct Event(pub(super) Object);

impl<S: Sync> FromRequest<S> for Event {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (parts, body) = request.into_parts();
        body::read_object(&parts.headers, body, WHOLE).await.map(Self)
    }
}

impl Input for Event {
    fn describe(operation: &mut Operation<'_>) {
        operation.large_body::<EventText>(WHOLE);
        operation.errors.insert(422);
    }
}

impl IntoResponse for Event {
    fn into_response(self) -> Response {
        let is_task = self.0.get("@type").is_some_and(|kind| kind == "Task");
        ([(header::CONTENT_TYPE, if is_task { TASK } else { EVENT })], Json(self.0)).into_response()
    }
}

impl Output for Event {
    fn describe(operation: &mut Operation<'_>) -> Vec<Success> {
        vec![Success::ok(JSCALENDAR, operation.schemas.responses.subschema_for::<EventText>())]
    }
}

/// One event, or an array of them.
pub(crate) struct Events(pub(super) Value);

impl<S: Sync> FromRequest<S> for Events {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        body::require_media_type(request.headers(), WHOLE)?;
        body::read_one_or_many(request.into_body()).await.map(Self)
    }
}

impl Input for Events {
    fn describe(operation: &mut Operation<'_>) {
        batch::describe_body::<EventText>(operation, &[JSCALENDAR]);
        operation.errors.insert(422);
    }
}

/// A JSON Merge Patch (RFC 7396) for an event. Null removes a property.
#[derive(JsonSchema)]
pub(crate) struct EventPatch(pub(super) Object);

impl<S: Sync> FromRequest<S> for EventPatch {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (parts, body) = request.into_parts();
        body::read_object(&parts.headers, body, MERGE_PATCH).await.map(Self)
    }
}

impl Input for EventPatch {
    fn describe(operation: &mut Operation<'_>) {
        operation.large_body::<Self>(MERGE_PATCH);
        operation.errors.insert(422);
    }
}
