//! Erasing events at all offices, and how far that is.

use std::collections::BTreeSet;

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use fasti_core::command::{Erase, Erasures, Once, PersonErasures, PlanErasure};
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
    #[serde(default)]
    dry_run: bool,
}

pub(crate) async fn list(State(app): State<AppState>) -> Result<Json<Value>, Problem> {
    let (erasures, people) =
        (app.handle.ask(Erasures).await?, app.handle.ask(PersonErasures).await?);
    Ok(Json(json!({ "erasures": erasures, "people": people })))
}

pub(crate) async fn add(
    State(app): State<AppState>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, Problem> {
    let asked: Asked = body::asked(&headers, body).await?;
    let (uids, keep) = (asked.events, asked.keep_present);
    if asked.dry_run {
        let plan = app.handle.ask(PlanErasure { uids }).await?;
        return Ok((audit::did("previewed an erasure"), Json(plan)).into_response());
    }
    let scope = if keep { "the history of events" } else { "events" };
    let done = audit::did(format!("erased {scope}: {}", json!(uids)));
    let key = idempotency::key(&headers, "/v1/erasures", &json!([uids, keep]))?;
    let erasure = app.handle.ask(Once { key, request: Erase { uids, keep } }).await?;
    Ok((StatusCode::ACCEPTED, done, Json(erasure)).into_response())
}
