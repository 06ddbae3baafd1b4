//! Warns of the query parameters and body members that a write's route does not read.

use std::collections::BTreeMap;

use axum::body::to_bytes;
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use fasti_base::warning::{Warning, WarningKind};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::http::response::WarningHeader;

/// The most names in one warning.
const NAMED_MAX: usize = 20;

/// Whether a route ignores the members that the schema of its query or body lacks. Null means that it reads none.
///
/// A schema that says anything about other members either refuses or stores them.
pub(super) fn is_lenient(schema: &Value) -> bool {
    if schema.is_null() {
        return true;
    }
    let says_nothing_of_others =
        schema["additionalProperties"].is_null() && schema["unevaluatedProperties"].is_null();
    schema["properties"].is_object() && says_nothing_of_others
}

/// The names of a body's members that are not null. Any other content counts as one member.
pub(super) fn members(body: &[u8]) -> Vec<String> {
    match serde_json::from_slice::<Option<BTreeMap<String, &RawValue>>>(body) {
        Ok(members) => {
            let given = members.into_iter().flatten().filter(|(_, value)| value.get() != "null");
            given.map(|(name, _)| name).collect()
        }
        Err(_) if body.trim_ascii().is_empty() => Vec::new(),
        Err(_) => vec!["body".into()],
    }
}

/// The paths of `created` and `updated`, if the event or patch in a body's `member` sets them. Fasti derives these times.
pub(super) fn derived_times(body: &[u8], member: &str) -> Vec<String> {
    let body: Value = serde_json::from_slice(body).unwrap_or_default();
    let given = ["created", "updated"].into_iter().filter(|name| !body[member][name].is_null());
    given.map(|name| format!("{member}/{name}")).collect()
}

/// Adds the warning to a successful response: to its member `warnings` if it `has_member`, and otherwise as a header.
pub(super) async fn warn(response: Response, names: &[String], has_member: bool) -> Response {
    if names.is_empty() || !response.status().is_success() {
        return response;
    }
    let names = Vec::from_iter(names.iter().take(NAMED_MAX).map(|name| format!("{name:?}")));
    let warning = Warning::new(
        WarningKind::Ignored,
        format!("{}: ignored, because this route does not read it", names.join(", ")),
    );

    let (mut parts, mut body) = response.into_parts();
    if has_member {
        let bytes = to_bytes(body, usize::MAX).await.unwrap_or_default();
        if let Ok(Value::Object(mut object)) = serde_json::from_slice(&bytes)
            && let Value::Array(warnings) = object.entry("warnings").or_insert(json!([]))
        {
            warnings.push(warning.text.into());
            if let Value::Array(codes) = object.entry("warning_codes").or_insert(json!([])) {
                codes.push(warning.kind.code().into());
            }
            parts.headers.remove(header::CONTENT_LENGTH);
            return Response::from_parts(parts, json!(object).to_string().into());
        }
        body = bytes.into();
    }
    (WarningHeader::of(&[warning]), Response::from_parts(parts, body)).into_response()
}
