//! Batch writes. Each item succeeds or fails independently, and the response has the results in the same order.

use axum::Json;
use axum::http::StatusCode;
use fasti_base::error::{CommandError, Written};
use fasti_model::command::{ClaimKey, IdempotencyKey, Outcome, Request};
use schemars::JsonSchema;
use serde::Serialize;

use crate::http::json::JSON;
use crate::http::operation::Operation;
use crate::http::problem::{Problem, ProblemDocument};
use crate::http::response::{Created, MultiStatus, responses};
use crate::state::AppState;
use crate::v1::effects::{DRY_RUN_MAX, Mode, Write, WriteOutcome};

/// The result that the item would have had in a request of its own.
#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
pub(crate) enum BatchItem {
    Written(BatchWritten),
    Failed(ProblemDocument),
}

/// The result of a successful batch item.
#[derive(Serialize, JsonSchema)]
pub(crate) struct BatchWritten {
    #[serde(flatten)]
    written: WriteOutcome,
    /// Always 201.
    status: u16,
}

responses! {
    pub(crate) enum BatchResponse {
        Complete(Created<Json<Vec<BatchItem>>>),
        Partial(MultiStatus<Json<Vec<BatchItem>>>),
    }
}

pub(crate) const OUTCOMES: &[(u16, &str)] = &[
    (201, "Everything was written. The response to a batch has no `ETag` or `Location`."),
    (207, "Some or all items of a JSON array failed."),
];

/// Describes a body that is one `T` or an array of them.
///
/// The alternative media types get no schema: with several schemas, openapi-python-client emits an `isinstance` check against
/// `list[...]`, which raises `TypeError`.
pub(crate) fn describe_body<T: JsonSchema>(
    operation: &mut Operation<'_>,
    alternatives: &[&'static str],
) {
    let generator = &mut operation.schemas.requests;
    let schema = schemars::json_schema!({
        "anyOf": [generator.subschema_for::<T>(), generator.subschema_for::<Vec<T>>()],
    });
    let body = operation.body::<T>(&[]);
    body.content.push((JSON, Some(schema)));
    body.content.extend(alternatives.iter().map(|name| (*name, None)));
    body.description = "One item of at most 4 MiB (256 KiB as a single CloudEvent), or an array of at most 8 MiB and 10,000 items. \
        The items have the same schema in every media type.";
}

/// The result of each item, in order.
pub(crate) type Answers = Vec<Result<Outcome<Written>, Problem>>;

/// Writes the items in order. An item that could not be parsed is already an error, and stays one. `refused` converts the
/// core's errors.
pub(crate) async fn write<R: Request<Answer = Written>>(
    app: &AppState,
    mode: Mode,
    key: Option<IdempotencyKey>,
    items: Vec<Result<Write<R>, Problem>>,
    refused: fn(CommandError) -> Problem,
) -> Result<Answers, Problem> {
    if mode.dry_run && items.len() > DRY_RUN_MAX {
        return Err(Problem::malformed(format!("a dry run takes at most {DRY_RUN_MAX} items")));
    }
    if let Some(key) = key
        && !mode.dry_run
    {
        // Refuses a different batch as a whole. A retry goes on, to finish an interrupted batch.
        app.handle.ask(ClaimKey { key }).await?;
    }

    let answers = write_items(app, mode, key, items, refused).await;

    // If the node itself is failing and nothing was written, the client should retry the whole batch.
    if answers.iter().all(Result::is_err) {
        let mut failures = answers.iter().filter_map(|answer| answer.as_ref().err());
        if let Some(failure) = failures.find(|problem| problem.is_temporary()) {
            return Err(failure.clone());
        }
    }
    Ok(answers)
}

/// The response with each item's result.
pub(crate) fn respond(mode: Mode, answers: Answers) -> BatchResponse {
    let is_complete = answers.iter().all(Result::is_ok);
    let item = |answer: Result<Outcome<Written>, Problem>| match answer {
        Ok(outcome) => {
            let written = mode.outcome(outcome);
            BatchItem::Written(BatchWritten { written, status: StatusCode::CREATED.as_u16() })
        }
        Err(problem) => BatchItem::Failed(problem.into_document()),
    };
    let items = Json(answers.into_iter().map(item).collect());
    match is_complete {
        true => BatchResponse::Complete(Created(items)),
        false => BatchResponse::Partial(MultiStatus(items)),
    }
}

/// One error for the whole batch, for a sender that reads only the status. `None` if every item succeeded.
///
/// A failure that a retry can cure comes first. With an invalid event and an update that arrived before its policy, the batch gets
/// the update's 404, so that a queue sends it again.
pub(crate) fn failure(answers: &Answers) -> Option<Problem> {
    let failures = || {
        let numbered = (1_usize..).zip(answers);
        numbered.filter_map(|(number, answer)| Some((number, answer.as_ref().err()?)))
    };
    let (number, problem) = failures()
        .find(|(_, problem)| problem.is_temporary())
        .or_else(|| failures().find(|(_, problem)| problem.status() == StatusCode::NOT_FOUND))
        .or_else(|| failures().next())?;

    let total = answers.len();
    let accepted = total - failures().count();
    let detail = format!("item {number}: {} ({accepted} of {total} accepted)", problem.detail());
    Some(problem.clone().with_detail(detail))
}

/// Sends the parsed items to the core, and returns a result for every item, in the original order.
async fn write_items<R: Request<Answer = Written>>(
    app: &AppState,
    mode: Mode,
    key: Option<IdempotencyKey>,
    items: Vec<Result<Write<R>, Problem>>,
    refused: fn(CommandError) -> Problem,
) -> Answers {
    let mut writes = Vec::with_capacity(items.len());
    let mut parse_errors = Vec::with_capacity(items.len());
    for (index, item) in items.into_iter().enumerate() {
        match item {
            Ok(mut write) => {
                write.options.key = key.map(|key| key.item(index));
                writes.push(write);
                parse_errors.push(None);
            }
            Err(problem) => parse_errors.push(Some(problem)),
        }
    }

    let mut answers = mode.write_all(app, writes).await.into_iter();
    let result = |parse_error: Option<Problem>| match parse_error {
        Some(problem) => Err(problem),
        None => answers.next().ok_or_else(Problem::unexpected)?.map_err(refused),
    };
    parse_errors.into_iter().map(result).collect()
}
