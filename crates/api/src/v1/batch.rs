//! Several things in one request: what can be written is, and the answer has an item for each, at its place.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use fasti_core::CommandError;
use fasti_core::command::{ClaimKey, IdempotencyKey, Once, Request, Written};
use serde_json::Value;

use crate::http::problem::Problem;
use crate::state::AppState;

/// Does what the items ask for, in their order; those that can't be read bring their problem along. `refused` says how an
/// error of the core is told.
pub(crate) async fn write<R: Request<Answer = Written>>(
    app: &AppState,
    key: Option<IdempotencyKey>,
    items: Vec<Result<R, Problem>>,
    refused: fn(CommandError) -> Problem,
) -> Result<Response, Problem> {
    if let Some(key) = key {
        // Refuses a different batch as a whole. A retry goes on, to finish an interrupted batch.
        app.handle.ask(ClaimKey { key }).await?;
    }
    let items = items.into_iter().enumerate().map(|(index, item)| {
        item.map(|request| Once { key: key.map(|key| key.item(index)), request })
    });
    let mut requests = Vec::with_capacity(items.len());
    let unread: Vec<Result<(), Problem>> =
        items.map(|item| item.map(|request| requests.push(request))).collect();
    let mut answers = app.handle.ask_all(requests).await.into_iter();
    let answer = |item: Result<(), Problem>| {
        item.and_then(|()| answers.next().ok_or_else(Problem::unexpected)?.map_err(refused))
    };
    let answers: Vec<Result<Written, Problem>> = unread.into_iter().map(answer).collect();
    let is_written = answers.iter().any(Result::is_ok);
    let failure = answers.iter().filter_map(|it| it.as_ref().err());
    if let Some(failure) = failure.clone().find(|it| !is_written && it.status().is_server_error()) {
        // The node fails, whatever is asked: all of it is to be tried again.
        return Err(failure.clone());
    }
    let status = match failure.count() {
        0 => StatusCode::CREATED,
        _ => StatusCode::MULTI_STATUS,
    };
    let item = |answer: Result<Written, Problem>| match answer {
        Ok(written) => {
            let mut item = serde_json::to_value(&written).unwrap_or_default();
            item["status"] = StatusCode::CREATED.as_u16().into();
            item
        }
        Err(problem) => problem.to_json(),
    };
    Ok((status, Json(answers.into_iter().map(item).collect::<Value>())).into_response())
}
