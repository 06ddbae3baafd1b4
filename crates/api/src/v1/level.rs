//! Activating a feature level. The current level is part of the status.

use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use fasti_core::command::ActivateLevel;
use fasti_core::level::Level;
use serde::Deserialize;

use crate::guard::audit;
use crate::http::body;
use crate::http::problem::Problem;
use crate::state::AppState;

pub(crate) async fn activate(
    State(app): State<AppState>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, Problem> {
    let Request { level, force } = body::asked(&headers, body).await?;
    app.handle.ask(ActivateLevel { level, force }).await?;
    let forced = if force { " (forced)" } else { "" };
    let record = audit::did(format!("activated feature level {level}{forced}"));
    Ok((StatusCode::NO_CONTENT, record).into_response())
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Request {
    level: Level,
    #[serde(default)]
    force: bool,
}
