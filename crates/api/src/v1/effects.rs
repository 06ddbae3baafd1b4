//! Sends the writes that can change a policy, for real or as a dry run, and returns their policy effects.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::{Extension, Json};
use fasti_base::error::{CommandError, Written};
use fasti_model::command::{Answer, Call, Outcome, Reason, Reply, Request, Task, WriteOptions};
use fasti_policy::{Effects, FieldOutcome};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::named_documents;
use crate::guard::audit::{self, Did};
use crate::http::conditions::typed_etag;
use crate::http::extract::Query;
use crate::http::operation::{Input, Operation};
use crate::http::problem::Problem;
use crate::http::response::ETag;
use crate::http::{dry_run, entry_log};
use crate::state::AppState;

/// The most requests that see each other's results in a dry run. Other requests wait for all of them.
pub(crate) const DRY_RUN_MAX: usize = 1000;

/// Whether a write is carried out. As an extractor, it reads the query.
#[derive(Clone, Copy, JsonSchema)]
pub(crate) struct Mode {
    /// Return the effects and warnings that the request would have, and change nothing.
    #[serde(default)]
    pub(crate) dry_run: bool,
}

/// One write of a batch.
pub(crate) struct Write<R> {
    pub(crate) request: R,
    pub(crate) options: WriteOptions,
}

/// The query of a write whose body is an event or is absent, and so has no member for a reason.
pub(crate) struct Explained(pub(crate) Mode, pub(crate) Reason);

#[derive(Deserialize, JsonSchema)]
struct ReasonQuery {
    /// For a policy: the reason, in up to 2,000 bytes. All offices can read it.
    reason: Option<String>,
}

/// The result of a write.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Written")]
pub(crate) struct WriteOutcome {
    #[serde(flatten)]
    written: Written,
    #[serde(flatten)]
    effects: Effects,
    /// The result for each field of a saved event, a write-back, an outdated resend, or a publication with a time or an ETag. Absent for other writes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    outcomes: Vec<FieldOutcome>,
    /// Whether nothing was changed. Then `entry` is all zeros, and `etag` is the current one or empty.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    dry_run: bool,
}

pub(crate) type WriteResult = (ETag, Json<WriteOutcome>);

impl Mode {
    /// Sends one write to the core.
    pub(crate) async fn write<R: Request>(
        self,
        app: &AppState,
        request: R,
        options: WriteOptions,
    ) -> Result<Outcome<R::Answer>, CommandError> {
        if !self.dry_run {
            return app.handle.write(request, options).await;
        }
        let answer = self.write_all(app, vec![Write { request, options }]).await.pop();
        answer.unwrap_or_else(|| Err(CommandError::Unavailable("the dry run had no result".into())))
    }

    /// Sends writes to the core, and returns an answer for each, in order.
    pub(crate) async fn write_all<R: Request>(
        self,
        app: &AppState,
        writes: Vec<Write<R>>,
    ) -> Vec<Result<Outcome<R::Answer>, CommandError>> {
        let writes = writes.into_iter();
        let replies = if self.dry_run {
            let tasks = writes.map(|write| Task::new(write.request, write.options)).collect();
            predict(app, tasks).await
        } else {
            let calls = writes.map(|write| Call::write(write.request, write.options)).collect();
            app.handle.call_all(calls).await
        };
        replies.into_iter().map(Outcome::from_reply::<R>).collect()
    }

    /// The response's body for a write.
    pub(crate) fn outcome(self, outcome: Outcome<Written>) -> WriteOutcome {
        let Outcome { answer: written, effects, outcomes, .. } = outcome;
        entry_log::answered(&written);
        WriteOutcome { written, effects, outcomes, dry_run: self.dry_run }
    }

    /// The same, with the event's ETag as a header.
    pub(crate) fn result(self, outcome: Outcome<Written>) -> Result<WriteResult, Problem> {
        Ok((typed_etag(&outcome.answer.etag)?, Json(self.outcome(outcome))))
    }

    /// The audit log's record of an action.
    pub(crate) fn did(self, action: String) -> Extension<Did> {
        audit::did(if self.dry_run {
            format!("made a dry run, as if it had {action}")
        } else {
            action
        })
    }
}

impl<S: Sync> FromRequestParts<S> for Mode {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        Ok(Self { dry_run: dry_run::is_in_query(&parts.uri) })
    }
}

impl Input for Mode {
    fn describe(operation: &mut Operation<'_>) {
        Query::<Self>::describe(operation);
    }
}

impl<S: Sync> FromRequestParts<S> for Explained {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let Query(query) = Query::<ReasonQuery>::from_request_parts(parts, state).await?;
        Ok(Self(Mode::from_request_parts(parts, state).await?, reason(query.reason.as_deref())?))
    }
}

impl Input for Explained {
    fn describe(operation: &mut Operation<'_>) {
        Mode::describe(operation);
        let own = ReasonQuery::json_schema(&mut operation.schemas.requests);
        if let Some(query) = &mut operation.query {
            query.ensure_object()["properties"]["reason"] =
                own.as_value()["properties"]["reason"].clone();
        }
        operation.errors.insert(422);
    }
}

/// Validates a request's optional reason.
pub(crate) fn reason(text: Option<&str>) -> Result<Reason, Problem> {
    Ok(Reason::new(text.unwrap_or_default())?)
}

/// Returns the reply that each write would get.
async fn predict(app: &AppState, tasks: Vec<Task>) -> Vec<Reply> {
    let mut valid = Vec::new();
    let mut refusals = Vec::new();
    for task in tasks {
        let refusal =
            named_documents::check(&app.handle, named_documents::of(&task.command)).await.err();
        if refusal.is_none() {
            valid.push(task);
        }
        refusals.push(refusal);
    }

    let mut replies = run_dry(app, valid).await.into_iter();
    refusals.into_iter().filter_map(|refusal| refusal.map(Err).or_else(|| replies.next())).collect()
}

/// Makes dry runs of at most [`DRY_RUN_MAX`] writes each, and returns a reply for every write.
async fn run_dry(app: &AppState, mut tasks: Vec<Task>) -> Vec<Reply> {
    let mut replies = Vec::new();
    while !tasks.is_empty() {
        let count = tasks.len().min(DRY_RUN_MAX);
        let call = Call { reports_effects: true, ..Call::dry_run(tasks.drain(..count).collect()) };
        match app.handle.call(call).await.and_then(Answer::into_predictions) {
            Ok(more) => replies.extend(more),
            Err(error) => replies.extend((0..count).map(|_| Err(error.clone()))),
        }
    }
    replies
}
