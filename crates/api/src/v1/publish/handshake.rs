//! The validation handshake of CloudEvents webhooks ("HTTP 1.1 Web Hooks for Event Delivery", section 4).

use axum::Json;
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use fasti_base::error::Object;
use schemars::json_schema;

use crate::http::operation::{Doc, Header, Input, Operation, Output, Success};
use crate::http::problem::Problem;

const ORIGIN_HEADER: &str = "WebHook-Request-Origin";
const CONSENT_HEADERS: [&str; 2] = ["WebHook-Allowed-Origin", "WebHook-Allowed-Rate"];

pub(crate) const HANDSHAKE: Doc = Doc::new("validatePublisher", "Agree to receive CloudEvents").details(
    "The validation handshake that senders such as Azure Event Grid require. It grants no access: each publication needs \
     credentials.",
);

pub(crate) async fn handshake(_: ValidationRequest) -> Consent {
    Consent
}

/// Tells the handshake from other OPTIONS requests, such as a browser's preflight.
pub(crate) struct ValidationRequest;

impl<S: Sync> FromRequestParts<S> for ValidationRequest {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        if !parts.headers.contains_key(ORIGIN_HEADER) {
            return Err(Problem::malformed(format!(
                "the handshake needs the header {ORIGIN_HEADER}"
            )));
        }
        Ok(Self)
    }
}

impl Input for ValidationRequest {
    fn describe(operation: &mut Operation<'_>) {
        let description = "The sender's DNS name. Without it, the response is 400.";
        operation.header(ORIGIN_HEADER, json_schema!({ "type": "string" }), description);
    }
}

pub(crate) struct Consent;

impl IntoResponse for Consent {
    fn into_response(self) -> Response {
        (CONSENT_HEADERS.map(|name| (name, "*")), [("Allow", "POST, OPTIONS")], Json(Object::new()))
            .into_response()
    }
}

impl Output for Consent {
    fn describe(operation: &mut Operation<'_>) -> Vec<Success> {
        let headers = CONSENT_HEADERS.map(|name| Header { name, description: "Always `*`." });
        let successes = Json::<Object>::describe(operation).into_iter();
        successes.map(|success| Success { headers: headers.into(), ..success }).collect()
    }
}
