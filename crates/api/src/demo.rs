//! The routes of the demo's controls. An ordinary node does not have them, and they are not in the API's description.

use std::sync::Arc;

use axum::routing::{MethodRouter, get};
use axum::{Extension, Json};
use serde_json::Value;

use crate::guard::audit::{self, Did};
use crate::http::json::JsonBody;
use crate::http::problem::Problem;
use crate::services::{Demo, ServiceError};
use crate::state::ServerState;

pub(crate) fn controls(demo: Arc<dyn Demo>) -> MethodRouter<ServerState> {
    get(state).post(act).layer(Extension(demo))
}

async fn state(Extension(demo): Extension<Arc<dyn Demo>>) -> Result<Json<Value>, Problem> {
    run(move || demo.state()).await
}

async fn act(
    Extension(demo): Extension<Arc<dyn Demo>>,
    JsonBody(action): JsonBody<Value>,
) -> Result<(Extension<Did>, Json<Value>), Problem> {
    Ok((audit::did("used the demo's controls"), run(move || demo.act(action)).await?))
}

/// The controls send requests to this node too, so they must not occupy a reader thread.
async fn run(
    work: impl FnOnce() -> Result<Value, ServiceError> + Send + 'static,
) -> Result<Json<Value>, Problem> {
    let result = tokio::task::spawn_blocking(work).await.map_err(|_| Problem::unexpected())?;
    result.map(Json).map_err(|error| Problem::unprocessable(error.to_string()))
}
