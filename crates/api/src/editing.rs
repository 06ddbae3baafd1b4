//! Writes the edits that clients have made in the Automerge document, and has the document answer them.

use std::collections::BTreeSet;

use automerge::ChangeHash;
use axum::body::Bytes;
use fasti_core::CommandError;
use fasti_core::command::{
    EditTerms, IdempotencyKey, Once, Outcome, Reason, WithEffects, WithReason, Written,
};
use fasti_core::policy::documents::Document;
use fasti_core::policy::{self, FieldOutcome};
use fasti_core::query::Viewer;
use fasti_document::{
    Answer, Connection, Edit, FieldResult, MESSAGE_BYTES_MAX, OutcomeKind, WriteResult,
};
use serde_json::Value;

use crate::document::content::Content;
use crate::document::{self, Job, SavedDocument, unavailable};
use crate::http::problem::Problem;
use crate::named_documents;
use crate::{Client, Handle};

/// The user whose branch has the changes of the node's token and of an embedding program.
pub(crate) const OPERATOR: &str = "";

const NO_ACCESS: &str = "this URL's user no longer has access";

/// The result of [`apply_automerge`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct AppliedChanges {
    /// The answer to each change, in order. A repeated change has none once it is older than the last 1,000.
    pub answers: Vec<Answer>,
    /// The node's changes that the caller's copy lacks, for `load_incremental`. Then its policies equal the node's.
    pub changes: Bytes,
}

/// The document with the operator's answered changes. It can be merged into a copy that [`apply_automerge`] has updated.
///
/// # Errors
/// [`CommandError::Unavailable`] if it cannot be updated, or the node has stopped.
pub async fn save_automerge(node: &Handle) -> Result<SavedDocument, CommandError> {
    let save = |content: &mut Content| {
        let bytes = Bytes::from_owner(content.document.save_for(OPERATOR).map_err(unavailable)?);
        Ok(SavedDocument { url: document::url(&content.checkpoint.id), bytes })
    };
    node.document()?.run(Job::Current, save).await?
}

/// Writes changes to the document with this `automerge:` URL as the operator. `changes` is the result of `save_after`.
///
/// # Errors
/// [`CommandError::Invalid`] if the document was replaced, or a change is refused or lacks its dependencies. The
/// changes before that one are written. [`CommandError::Unavailable`] if the call should be repeated.
pub async fn apply_automerge(
    node: &Handle,
    url: &str,
    changes: &[u8],
) -> Result<AppliedChanges, CommandError> {
    let invalid =
        |path: &str, problem: String| CommandError::Invalid { path: path.into(), problem };
    let replaced = || {
        invalid(
            "url",
            "this is not the node's current document; get that, and repeat the edits that it lacks"
                .into(),
        )
    };
    let (document, client) = (node.document()?, Client::new(node, Viewer::Office));
    let id =
        Some(document.id().await?).filter(|id| document::url(id) == url).ok_or_else(replaced)?;
    if changes.len() > MESSAGE_BYTES_MAX {
        return Err(CommandError::TooLarge { size: changes.len(), max: MESSAGE_BYTES_MAX });
    }
    let mut connection = Connection::new(OPERATOR, "");
    let hashes =
        connection.hold(changes).map_err(|refusal| invalid("changes", refusal.to_string()))?;
    let mut answers: Vec<Answer> = Vec::new();
    loop {
        let admit = move |content: &mut Content| {
            (connection.admit(&mut content.document), content.document.is_closed(), connection)
        };
        let (admitted, is_closed, rest) =
            document.run_on(&id, admit).await?.ok_or_else(replaced)?;
        connection = rest;
        while answer_next(node, OPERATOR, Some(&client), &mut BTreeSet::new()).await? {}
        let is_new = |hash: &&ChangeHash| {
            answers.binary_search_by_key(&&hash.to_string(), |answer| &answer.change).is_err()
        };
        let unanswered = Vec::from_iter(hashes.iter().filter(is_new).copied());
        let read = move |content: &mut Content| content.document.answers(OPERATOR, &unanswered);
        answers
            .extend(document.run_on(&id, read).await?.ok_or_else(replaced)?.map_err(unavailable)?);
        answers.sort_by(|a, b| a.change.cmp(&b.change));
        match admitted.map_err(|refusal| invalid("changes", refusal.to_string()))? {
            0 => break,
            _ if is_closed => {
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
    let missing = move |content: &mut Content| content.document.changes_after(OPERATOR, &hashes);
    let missing =
        document.run_on(&id, missing).await?.ok_or_else(replaced)?.map_err(unavailable)?;
    Ok(AppliedChanges { answers, changes: missing.concat().into() })
}

/// Writes and answers a user's next changes, and returns whether there were any. Without a `client`, they are refused.
/// Adds the ID of each policy that it writes to `written`, even if it then fails.
///
/// After an error, the changes stay unanswered. Their idempotency keys make it safe to try again.
pub(crate) async fn answer_next(
    node: &Handle,
    user: &str,
    client: Option<&Client>,
    written: &mut BTreeSet<String>,
) -> Result<bool, CommandError> {
    let (document, name) = (node.document()?, user.to_owned());
    // The update replaces a document from before an erasure, whose edits must not be written.
    let read = move |content: &mut Content| {
        let erasures = content.checkpoint.erasures + content.checkpoint.person_erasures;
        (content.checkpoint.id.clone(), erasures, content.document.unanswered(&name))
    };
    let (id, erasures, batch) = document.run(Job::Current, read).await?;
    let Some(batch) = batch.map_err(unavailable)? else { return Ok(false) };
    // The document's ID keeps the keys apart from those of HTTP clients, and the name from another user's.
    let (prefix, mut results) = (format!("{id} {user}"), Vec::new());
    let mut writer = Writer { node, client, prefix, erasures, written };
    for edit in batch.edits() {
        results.push(writer.write_or_divide(edit).await?);
    }
    let user = user.to_owned();
    let answer = move |content: &mut Content| {
        (content.checkpoint.id == id).then(|| content.answer(&user, batch, results))
    };
    document.run(Job::Current, answer).await?.transpose().map_err(unavailable)?;
    Ok(true)
}

/// Writes the edits of one batch.
struct Writer<'a> {
    node: &'a Handle,
    client: Option<&'a Client>,
    /// The start of its idempotency keys.
    prefix: String,
    erasures: u64,
    written: &'a mut BTreeSet<String>,
}

impl Writer<'_> {
    async fn write_or_divide(&mut self, edit: &Edit) -> Result<WriteResult, CommandError> {
        let result = self.write(edit).await?;
        let parts =
            if matches!(result, WriteResult::Refused(_)) { edit.parts() } else { Vec::new() };
        let mut results = Vec::new();
        for part in &parts {
            results.push(self.write(part).await?);
        }
        Ok(if parts.is_empty() { result } else { WriteResult::Parts(results) })
    }

    async fn write(&mut self, edit: &Edit) -> Result<WriteResult, CommandError> {
        let key = Some(IdempotencyKey::new(
            &format!("{} {}", self.prefix, edit.key),
            "/automerge",
            &Value::Null,
        ));
        // An app may use messages for its own purposes, so an unusable one does not refuse the edit.
        let (reason, warning) = match Reason::new(&edit.message) {
            Ok(reason) => (reason, None),
            Err(error) => {
                (Reason::default(), Some(format!("the change's message was not recorded: {error}")))
            }
        };
        let mut result = match (self.client, edit.problem()) {
            (None, _) => Err(NO_ACCESS.into()),
            (_, Some(problem)) => Err(problem),
            (Some(client), None) => {
                send(client, Once { key, request: reason.attach(self.request(edit)) }).await?
            }
        };
        if result.is_err() {
            // An earlier attempt may have succeeded before the user lost their role. Without one, this request is refused.
            let replay = Once { key, request: Reason::default().attach(EditTerms::default()) };
            result = send(&Client::new(self.node, Viewer::Office), replay).await?.or(result);
        }
        Ok(result.map_or_else(WriteResult::Refused, |Outcome { answer, outcomes, .. }| {
            self.written.extend((!answer.replayed).then(|| edit.policy.clone()));
            let fields = outcomes.into_iter().map(field_result).collect();
            let warnings = answer.warnings.into_iter().chain(warning).collect();
            WriteResult::Written { fields, is_pending: answer.pending, warnings }
        }))
    }

    fn request(&self, edit: &Edit) -> EditTerms {
        let Edit { policy, base, terms, seen, timeline, today, is_new, time, .. } = edit.clone();
        let mut request = EditTerms::default();
        (request.policy, request.base, request.terms) = (policy, base, terms);
        (request.seen, request.timeline, request.is_new) = (seen, timeline, is_new);
        (request.day, request.time) = (today.and_then(|day| day.parse().ok()), time);
        request.erasures = Some(self.erasures);
        request
    }
}

/// Returns the write's result or the reason for refusing it. Fails only if the node cannot write now.
async fn send(
    client: &Client,
    request: Once<WithReason<EditTerms>>,
) -> Result<Result<Outcome<Written>, String>, CommandError> {
    let documents = Document::in_payload(&request.request.request.terms);
    let written = async {
        named_documents::check(client, documents.clone()).await?;
        let outcome = client.ask(WithEffects(request)).await?;
        named_documents::finish(client, documents).await;
        Ok::<_, Problem>(outcome)
    };
    match written.await {
        Err(problem) if problem.status().is_server_error() => {
            Err(CommandError::Unavailable(problem.detail().into()))
        }
        result => Ok(result.map_err(|problem| problem.detail().into())),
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
