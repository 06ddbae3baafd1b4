//! Streams a backup, in the format of `fasti-store`, and ends a restored node's wait for its peers.
//!
//! While a restored node is catching up, it answers only its own token, delivers nothing and grants no bookings, because
//! its data may be outdated.

use std::io;

use axum::body::Body;
use axum::http::StatusCode;
use axum::{Extension, Json};
use fasti_model::command::{Members, SkipCatchUp};
use fasti_state::backup;
use futures::stream::{self, StreamExt as _};
use schemars::JsonSchema;
use serde::Serialize;

use crate::guard::audit::{self, Did};
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::http::response::Binary;
use crate::services::{ByteStream, ServiceError};
use crate::state::AppState;

pub(crate) const STREAM: Doc = Doc::new("backUp", "Download a backup").details(
    "The data that `fasti backup` saves, without the office's secret key. Only one backup runs at a time. A failure truncates \
     the response, which `fasti restore --check` detects.",
);

pub(crate) async fn stream(app: AppState) -> Result<(Extension<Did>, Binary), Problem> {
    let pieces = pieces(app.handle.services().backups.stream()).await?;
    Ok((audit::did("took a backup"), pieces))
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct CatchUpSkipped {
    /// False if the node was not waiting.
    skipped: bool,
}

pub(crate) const SKIP_CATCH_UP: Doc = Doc::new("skipCatchUp", "Let a restored node resume without catching up")
    .details("Use this when no other office is reachable. The node may admit revoked credentials, resend erased text or double-book a resource. Fails while the log lacks this office's admission.");

pub(crate) async fn skip_catch_up(
    app: AppState,
) -> Result<(Option<Extension<Did>>, Json<CatchUpSkipped>), Problem> {
    let skipped = is_catching_up(&app).await?;
    if skipped && !app.handle.ask(Members).await?.iter().any(|member| member.this) {
        return Err(Problem::unavailable(
            "this node's log does not have its office yet, so nothing can resume; let it sync with another office, or restore a backup",
        ));
    }
    app.handle.ask(SkipCatchUp).await?;
    let done = skipped.then(|| audit::did("skipped catching up after a restore"));
    Ok((done, Json(CatchUpSkipped { skipped })))
}

pub(crate) async fn is_catching_up(app: &AppState) -> Result<bool, Problem> {
    app.handle.read(|reader| Ok(backup::is_catching_up(reader.disk())?)).await
}

/// Turns a stream into a response. It waits for the first piece, so that an early failure still gets an error status.
pub(crate) async fn pieces(begun: Result<ByteStream, ServiceError>) -> Result<Binary, Problem> {
    let mut pieces = begun.map_err(Problem::unavailable)?;
    let first = match pieces.recv().await {
        Some(Ok(first)) => first,
        Some(Err(error)) => {
            let detail = format!("the backup failed: {error}");
            return Err(Problem::new(StatusCode::INSUFFICIENT_STORAGE, "storage", detail));
        }
        None => return Err(Problem::unavailable("the node is stopping")),
    };
    let rest = stream::poll_fn(move |context| pieces.poll_recv(context));
    let body = Body::from_stream(stream::iter([Ok::<_, io::Error>(first)]).chain(rest));
    Ok(Binary(body))
}
