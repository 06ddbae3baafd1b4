//! The error responses that operations share.

use schemars::Schema;
use serde_json::{Value, json};

/// Status, component name and description.
const ERRORS: [(u16, &str, &str); 15] = [
    (400, "Malformed", "The request cannot be parsed."),
    (401, "Unauthorized", "The credentials are missing or wrong."),
    (403, "NotAllowed", "The user or the office lacks permission."),
    (404, "Unknown", "The request names something that does not exist."),
    (408, "Timeout", "The body did not arrive within a minute."),
    (409, "Conflict", "The request conflicts with the current state, or was already processed."),
    (410, "Gone", "The request is for an Automerge document that this node does not have."),
    (412, "PreconditionFailed", "ETag mismatch: the event has changed."),
    (413, "TooLarge", "The body or the resulting log entry is too large."),
    (415, "MediaType", "The media type is not supported."),
    (422, "Invalid", "The request is well-formed, but a value is invalid."),
    (429, "TooManyAttempts", "Too many failed logins from this address or for this user."),
    (502, "ProviderFailed", "The identity provider failed."),
    (503, "Unavailable", "The node cannot handle the request now. Retry later."),
    (507, "Storage", "A disk operation failed. A write may still have been stored."),
];

/// An operation's response for an error status.
///
/// # Panics
/// If a route declares a status that [`ERRORS`] lacks. Every API test builds the description.
pub(super) fn response(status: u16, is_html: bool) -> Value {
    let (_, name, description) =
        ERRORS.iter().find(|error| error.0 == status).expect("the status is listed in ERRORS");
    match is_html {
        true => {
            json!({ "description": description, "content": { "text/html": { "schema": { "type": "string" } } } })
        }
        false => json!({ "$ref": format!("#/components/responses/{name}") }),
    }
}

pub(super) fn components(problem: &Schema) -> Value {
    let mut responses = json!({});
    for (status, name, description) in ERRORS {
        responses[name] = json!({
            "description": description,
            "content": { "application/problem+json": { "schema": problem } },
        });
        if status == 401 {
            responses[name]["headers"]["WWW-Authenticate"] =
                json!({ "schema": { "type": "string" } });
        } else if matches!(status, 429 | 503) {
            responses[name]["headers"]["Retry-After"] =
                json!({ "description": "Seconds to wait.", "schema": { "type": "integer" } });
        }
    }
    responses
}
