//! Erasing events at all offices, and how far that is.

use std::collections::BTreeSet;

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use fasti_core::command::{Erase, Erasures, Once};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::guard::audit;
use crate::http::body;
use crate::http::problem::Problem;
use crate::state::AppState;
use crate::v1::idempotency;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Asked {
    events: BTreeSet<String>,
    #[serde(default)]
    keep_present: bool,
}

pub(crate) async fn list(State(app): State<AppState>) -> Result<Json<Value>, Problem> {
    Ok(Json(json!({ "erasures": app.handle.ask(Erasures).await? })))
}

pub(crate) async fn add(
    State(app): State<AppState>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, Problem> {
    let asked: Asked = body::asked(&headers, body).await?;
    let (uids, keep) = (asked.events, asked.keep_present);
    // Not which: that would outlive them.
    let done = audit::did(format!("erased {} events", uids.len()));
    let key = idempotency::key(&headers, "/v1/erasures", &json!([uids, keep]))?;
    let erasure = app.handle.ask(Once { key, request: Erase { uids, keep } }).await?;
    Ok((StatusCode::ACCEPTED, done, Json(erasure)).into_response())
}
