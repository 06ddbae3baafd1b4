//! The backup: what the node has stored, as it streams it. The format is the store's.

use std::io;

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use fasti_core::command::SkipCatchUp;
use fasti_core::{Reader, backup};
use futures::stream::{self, StreamExt as _};
use serde_json::json;

use crate::guard::audit;
use crate::http::problem::Problem;
use crate::services::{ByteStream, ServiceError};
use crate::state::AppState;

/// An answer that breaks off is no backup: its last piece says that it is whole.
pub(crate) async fn stream(State(app): State<AppState>) -> Result<Response, Problem> {
    let pieces = pieces(app.handle.services().backups.stream()).await?;
    Ok((audit::did("took a backup"), pieces).into_response())
}

/// Lets a restored node act on the data that it has.
pub(crate) async fn skip_catch_up(State(app): State<AppState>) -> Result<Response, Problem> {
    let skipped = is_catching_up(&app).await?;
    app.handle.ask(SkipCatchUp).await?;
    let done = skipped.then(|| audit::did("skipped catching up after a restore"));
    Ok((done, Json(json!({ "skipped": skipped }))).into_response())
}

pub(crate) async fn is_catching_up(app: &AppState) -> Result<bool, Problem> {
    app.handle.read(|Reader(disk): Reader<'_>| Ok(backup::is_catching_up(disk)?)).await
}

/// Streams what a node writes, once its first piece has come.
pub(crate) async fn pieces(begun: Result<ByteStream, ServiceError>) -> Result<Response, Problem> {
    let unavailable =
        |why: String| Problem::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", why);
    let mut pieces = begun.map_err(|error| unavailable(error.to_string()))?;
    let first = match pieces.recv().await {
        Some(Ok(first)) => first,
        Some(Err(error)) => {
            let detail = format!("it could not be made: {error}");
            return Err(Problem::new(StatusCode::INSUFFICIENT_STORAGE, "storage", detail));
        }
        None => return Err(unavailable("the node is stopping".into())),
    };
    let rest = stream::poll_fn(move |context| pieces.poll_recv(context));
    let body = Body::from_stream(stream::iter([Ok::<_, io::Error>(first)]).chain(rest));
    Ok(([(header::CONTENT_TYPE, "application/octet-stream")], body).into_response())
}
