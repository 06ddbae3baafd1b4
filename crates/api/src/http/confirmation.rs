//! The parameter `confirm=true`, which every write takes.
//!
//! Routes know nothing of it. This middleware takes it out of the query, and the request's client then confirms each of its calls.

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use schemars::json_schema;
use serde_json::json;

use crate::http::operation::Operation;
use crate::http::problem::Problem;

const PARAMETER: &str = "confirm";

/// A request extension that marks a confirmed write.
#[derive(Clone, Copy)]
pub(crate) struct Confirmed;

/// Adds the parameter, and the refusal that asks for it.
pub(crate) fn describe(operation: &mut Operation<'_>) {
    let query = operation.query.get_or_insert_with(|| json_schema!({ "type": "object" }));
    let properties = query.ensure_object().entry("properties").or_insert(json!({}));
    properties[PARAMETER] = json!({
        "type": "boolean",
        "default": false,
        "description": "Accept the effects that a `needs-confirmation` error lists.",
    });
    operation.errors.extend([400, 409]);
}

/// The middleware for writes.
pub(crate) async fn read(mut request: Request, next: Next) -> Result<Response, Problem> {
    let pairs = request.uri().query().unwrap_or_default().split('&');
    let (own, others): (Vec<&str>, Vec<&str>) =
        pairs.partition(|pair| pair.split('=').next() == Some(PARAMETER));
    let is_confirmed = match own[..] {
        [] => return Ok(next.run(request).await),
        [pair] if pair.eq_ignore_ascii_case("confirm=true") => true,
        [pair] if pair.eq_ignore_ascii_case("confirm=false") => false,
        _ => return Err(Problem::malformed("confirm: expected one value, true or false")),
    };

    let path = request.uri().path();
    let rest = if others.is_empty() { path.into() } else { format!("{path}?{}", others.join("&")) };
    *request.uri_mut() = rest.parse().map_err(|_| Problem::unexpected())?;
    if is_confirmed {
        request.extensions_mut().insert(Confirmed);
    }
    Ok(next.run(request).await)
}
