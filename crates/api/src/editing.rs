//! Writes the edits that clients have made in the Automerge document, and has the document answer them.

use automerge::ChangeHash;
use axum::body::Bytes;
use fasti_core::CommandError;
use fasti_core::command::{EditTerms, IdempotencyKey, Once, Outcome, WithEffects, Written};
use fasti_core::policy::documents::Document;
use fasti_core::policy::{self, FieldOutcome};
use fasti_core::query::Viewer;
use fasti_document::{
    Answer, Connection, Edit, FieldResult, MESSAGE_BYTES_MAX, OutcomeKind, WriteResult,
};
use serde_json::Value;

use crate::document::content::Content;
use crate::document::{self, Job, unavailable};
use crate::http::problem::Problem;
use crate::v1::documents::published;
use crate::{Client, Handle};

/// The user whose branch has the changes of the node's token and of an embedding program.
pub(crate) const OPERATOR: &str = "";

const NO_ACCESS: &str = "this URL's user no longer has access";

/// The result of [`Handle::apply_automerge`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct AppliedChanges {
    /// The answer to each change, in order. A repeated change has none once it is older than the last 1,000.
    pub answers: Vec<Answer>,
    /// The node's changes that the caller's copy lacks, for `load_incremental`. Then its policies equal the node's.
    pub changes: Bytes,
}

impl Handle {
    /// Writes changes to the document with this `automerge:` URL as the operator. `changes` is the result of `save_after`.
    ///
    /// # Errors
    /// [`CommandError::Invalid`] if the document was replaced, or a change is refused or lacks its dependencies. The
    /// changes before that one are written. [`CommandError::Unavailable`] if the call should be repeated.
    pub async fn apply_automerge(
        &self,
        url: &str,
        changes: &[u8],
    ) -> Result<AppliedChanges, CommandError> {
        let invalid =
            |path: &str, problem: String| CommandError::Invalid { path: path.into(), problem };
        let replaced = || {
            invalid(
                "url",
                "this is not the node's current document; get that, and repeat the edits there"
                    .into(),
            )
        };
        let (document, client) = (self.document()?, Client::new(self, Viewer::Office));
        let id = Some(document.id().await?)
            .filter(|id| document::url(id) == url)
            .ok_or_else(replaced)?;
        if changes.len() > MESSAGE_BYTES_MAX {
            return Err(CommandError::TooLarge { size: changes.len(), max: MESSAGE_BYTES_MAX });
        }
        let mut connection = Connection::new(OPERATOR, "");
        let hashes =
            connection.hold(changes).map_err(|refusal| invalid("changes", refusal.to_string()))?;
        let mut answers: Vec<Answer> = Vec::new();
        loop {
            let admit = move |content: &mut Content| {
                (content.document.admit(&mut connection), content.document.is_full(), connection)
            };
            let (admitted, is_full, rest) =
                document.run_on(&id, admit).await?.ok_or_else(replaced)?;
            connection = rest;
            while answer_next(self, OPERATOR, Some(&client), &mut Vec::new()).await? {}
            let is_new = |hash: &&ChangeHash| {
                answers.binary_search_by_key(&&hash.to_string(), |answer| &answer.change).is_err()
            };
            let unanswered = Vec::from_iter(hashes.iter().filter(is_new).copied());
            let read = move |content: &mut Content| content.document.answers(OPERATOR, &unanswered);
            answers.extend(
                document.run_on(&id, read).await?.ok_or_else(replaced)?.map_err(unavailable)?,
            );
            answers.sort_by(|a, b| a.change.cmp(&b.change));
            match admitted.map_err(|refusal| invalid("changes", refusal.to_string()))? {
                0 => break,
                _ if is_full => {
                    return Err(unavailable("it has too much history, and is being replaced"));
                }
                _ => {}
            }
        }
        if connection.holds_changes() {
            return Err(invalid(
                "changes",
                "they depend on changes that this node lacks; include those".into(),
            ));
        }
        answers.sort_by_key(|answer| answer.number);
        let missing =
            move |content: &mut Content| content.document.changes_after(OPERATOR, &hashes).concat();
        Ok(AppliedChanges {
            answers,
            changes: document.run_on(&id, missing).await?.ok_or_else(replaced)?.into(),
        })
    }
}

/// Writes and answers a user's next changes, and returns whether there were any. Without a `client`, they are refused.
/// Adds the ID of each policy that it tries to write to `attempted`, even if it then fails.
///
/// After an error, the changes stay unanswered. Their idempotency keys make it safe to try again.
pub(crate) async fn answer_next(
    node: &Handle,
    user: &str,
    client: Option<&Client>,
    attempted: &mut Vec<String>,
) -> Result<bool, CommandError> {
    let (document, name) = (node.document()?, user.to_owned());
    // The update replaces a document from before an erasure, whose edits must not be written.
    let read = move |content: &mut Content| {
        (content.checkpoint.id.clone(), content.document.unanswered(&name))
    };
    let (id, batch) = document.run(Job::Current, read).await?;
    let Some(batch) = batch.map_err(unavailable)? else { return Ok(false) };
    let mut results = Vec::new();
    for edit in batch.edits() {
        attempted.push(edit.policy.clone());
        results.push(match client {
            Some(client) => write(client, &id, edit).await?,
            None => WriteResult::Refused(NO_ACCESS.into()),
        });
    }
    let user = user.to_owned();
    let answered =
        document.run_on(&id, move |content| content.answer(&user, batch, results)).await?;
    answered.transpose().map_err(unavailable)?;
    Ok(true)
}

/// Fails only if the node cannot write now.
async fn write(client: &Client, document: &str, edit: &Edit) -> Result<WriteResult, CommandError> {
    let mut request = EditTerms::default();
    (request.policy, request.base, request.terms) =
        (edit.policy.clone(), edit.base.clone(), edit.terms.clone());
    (request.seen, request.timeline) = (edit.seen.clone(), edit.timeline.clone());
    (request.is_new, request.time) = (edit.is_new, edit.time);
    request.day = edit.today.as_ref().and_then(|day| day.parse().ok());
    // The document's ID keeps the key apart from those of HTTP clients, and the user from another user's.
    let key = format!("{document} {} {}", client.viewer.name(), edit.key);
    let key = Some(IdempotencyKey::new(&key, "/automerge", &Value::Null));
    let documents = Document::in_payload(&edit.terms);
    let written = async {
        published::check(client, documents.clone()).await?;
        let outcome = client.ask(WithEffects(Once { key, request })).await?;
        published::finish(client, documents).await;
        Ok::<_, Problem>(outcome)
    };
    match written.await {
        Ok(Outcome { answer: Written { pending, warnings, .. }, outcomes, .. }) => {
            Ok(WriteResult::Written {
                fields: outcomes.into_iter().map(field_result).collect(),
                is_pending: pending,
                warnings,
            })
        }
        Err(problem) if problem.status().is_server_error() => {
            Err(CommandError::Unavailable(problem.detail().into()))
        }
        Err(problem) => Ok(WriteResult::Refused(problem.detail().into())),
    }
}

fn field_result(FieldOutcome { field, outcome, reason, .. }: FieldOutcome) -> FieldResult {
    let outcome = match outcome {
        policy::OutcomeKind::Applied => OutcomeKind::Applied,
        policy::OutcomeKind::Pending => OutcomeKind::Pending,
        policy::OutcomeKind::Conflict => OutcomeKind::Conflict,
        _ => OutcomeKind::NotApplied,
    };
    FieldResult { field, outcome, reason }
}
