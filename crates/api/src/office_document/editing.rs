//! Writes the edits that clients have made in this office's Automerge documents to the log, and reports the outcomes back.
//!
//! Each user who edits has a document of their own, and is its [`Owner`]. Suppose that Ann's app changes a policy's title:
//!
//! 1. Her document accepts the Automerge change. It is now *unanswered*.
//! 2. [`answer_next`] reads her unanswered changes as a batch of [`Edit`]s, and writes each like any other request.
//! 3. Her document answers the change by recording the outcome, such as "awaits approval", where her app can read it.
//!
//! For a WebSocket's clients, a background task does the last two steps. [`apply_automerge`] does all three for a program
//! that embeds the node.

use std::collections::BTreeSet;

use automerge::ChangeHash;
use axum::body::Bytes;
use fasti_core::CommandError;
use fasti_core::command::{EditTerms, IdempotencyKey, Once, Outcome, Reason, WithEffects, Written};
use fasti_core::policy::documents::Document;
use fasti_core::policy::{self, FieldOutcome};
use fasti_core::query::Viewer;
use fasti_document::{
    Answer, Batch, Connection, Edit, Error, FieldResult, MESSAGE_BYTES_MAX, OutcomeKind, Owner,
    Refusal, Strings, WriteResult,
};
use serde_json::Value;

use crate::document::{self, SavedDocument, unavailable};
use crate::http::problem::Problem;
use crate::named_documents;
use crate::office_jobs::{Context, Job, PolicyDocument};
use crate::{Client, Handle};

/// The user whose documents have the changes of the node's token.
pub(crate) const OPERATOR: &str = "";
/// An embedding program edits that user's document with plain strings, as opposed to collaborative text.
static EMBEDDER: Owner = Owner { user: String::new(), strings: Strings::Scalar };

/// The author of a newer change counts as still typing. This allows for a slow clock.
const TYPING_SECONDS: i64 = 300;

const NO_ACCESS: &str = "this URL's user no longer has access";

/// The result of [`apply_automerge`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct AppliedChanges {
    /// The answer to each change, in order. A repeated change has none once it is older than the last 1,000.
    pub answers: Vec<Answer>,
    /// The node's changes that the caller's copy lacks, for `load_incremental`. After loading them, the copy has the
    /// same policies as the node.
    pub changes: Bytes,
}

/// Serializes the operator's own Automerge document, or the shared one if the operator has none yet. The result can be
/// merged into a copy that [`apply_automerge`] has updated.
///
/// # Errors
/// [`CommandError::Unavailable`] if it cannot be updated, or the node has stopped.
pub async fn save_automerge(node: &Handle) -> Result<SavedDocument, CommandError> {
    let save = |job: &mut Context<'_>| {
        let Some(id) = job.library.id(&EMBEDDER).map(String::from) else {
            return Ok(job.save_shared());
        };
        job.library.with((&EMBEDDER, &id), job.host, |editor, source| {
            Ok(SavedDocument {
                url: document::url(&id),
                bytes: editor.current(source)?.save().into(),
            })
        })
    };
    node.document()?.run(Job::Current, save).await?.map_err(unavailable)
}

/// Writes changes to the document with this `automerge:` URL as the operator. `changes` is the result of `save_after`.
///
/// # Errors
/// [`CommandError::Invalid`] if the document was replaced, or a change is refused or lacks its dependencies. The
/// changes before that one are written. [`CommandError::TooLarge`] if `changes` exceeds the size limit.
/// [`CommandError::Unavailable`] if the call should be repeated.
pub async fn apply_automerge(
    node: &Handle,
    url: &str,
    changes: &[u8],
) -> Result<AppliedChanges, CommandError> {
    let document = node.document()?;
    let client = Client::new(node, Viewer::Office);
    let id = url.strip_prefix("automerge:").unwrap_or_default();
    if changes.len() > MESSAGE_BYTES_MAX {
        return Err(CommandError::TooLarge { size: changes.len(), max: MESSAGE_BYTES_MAX });
    }

    // The connection holds the changes until the document admits them.
    let mut connection = Connection::new("");
    let hashes = connection.hold(changes).map_err(refused_change)?;

    // The document takes a limited number of changes at once, and keeps a limited number of answers.
    // So each round admits some changes, writes them, and collects their answers.
    let mut answers = Vec::new();
    loop {
        let admission = admit(document, id, connection).await?;
        connection = admission.connection;

        // The changes before a refused one are still written, so the refusal is returned afterward.
        while answer_next(node, &EMBEDDER, Some(&client), &mut BTreeSet::new()).await? {}
        collect_answers(document, id, &hashes, &mut answers).await?;

        let waiting = admission.waiting.map_err(refused_change)?;
        if waiting == 0 {
            break;
        }
        if admission.is_closed {
            return Err(unavailable("it has too much history, and is being replaced"));
        }
    }
    if connection.holds_changes() {
        let problem = "they depend on changes that this node lacks; include those";
        return Err(invalid("changes", problem.into()));
    }

    answers.sort_by_key(|answer| answer.number);
    let missing = document.edit(Job::Immediate, (&EMBEDDER, id), move |editor, source| {
        Ok(editor.current(source)?.save_after(&hashes))
    });
    Ok(AppliedChanges { answers, changes: missing.await?.map_err(failed)?.into() })
}

/// The result of offering a connection's changes to a document.
struct Admission {
    /// The number of changes that must wait for a later round, or why one was refused.
    waiting: Result<usize, Refusal>,
    /// Whether the document has so much history that it takes no more changes.
    is_closed: bool,
    /// The connection, with the changes that were not admitted.
    connection: Connection,
}

/// Adds as many of the connection's changes as possible to the embedding program's document.
async fn admit(
    document: &PolicyDocument,
    id: &str,
    mut connection: Connection,
) -> Result<Admission, CommandError> {
    let admitting = document.edit(Job::Current, (&EMBEDDER, id), move |editor, source| {
        let waiting = connection.admit(editor, source)?;
        Ok(Admission { waiting, is_closed: editor.is_closed(), connection })
    });
    admitting.await?.map_err(failed)
}

/// Adds the document's answers to those of these changes that have none in `answers`, which stays sorted by change.
async fn collect_answers(
    document: &PolicyDocument,
    id: &str,
    changes: &[ChangeHash],
    answers: &mut Vec<Answer>,
) -> Result<(), CommandError> {
    let lacks_answer = |hash: &&ChangeHash| {
        answers.binary_search_by_key(&&hash.to_string(), |answer| &answer.change).is_err()
    };
    let wanted = Vec::from_iter(changes.iter().filter(lacks_answer).copied());

    let reading = document
        .edit(Job::Immediate, (&EMBEDDER, id), move |editor, _| Ok(editor.answers(&wanted)));
    answers.extend(reading.await?.map_err(failed)?);
    answers.sort_by(|a, b| a.change.cmp(&b.change));
    Ok(())
}

fn refused_change(refusal: Refusal) -> CommandError {
    invalid("changes", refusal.to_string())
}

fn invalid(path: &str, problem: String) -> CommandError {
    CommandError::Invalid { path: path.into(), problem }
}

/// The error of [`apply_automerge`] for a failure of its document.
fn failed(error: Error) -> CommandError {
    match error {
        Error::Replaced => invalid(
            "url",
            "this is not the node's current document; get that, and repeat the edits that it lacks"
                .into(),
        ),
        error => unavailable(error),
    }
}

/// Writes and answers a user's next changes, and returns whether there were any. Without a `client`, they are refused.
/// Adds the ID of each policy that it writes to `written`, even if it then fails.
///
/// After an error, the changes stay unanswered. Their idempotency keys make it safe to try again.
pub(crate) async fn answer_next(
    node: &Handle,
    owner: &Owner,
    client: Option<&Client>,
    written: &mut BTreeSet<String>,
) -> Result<bool, CommandError> {
    let document = node.document()?;

    // This kind of job updates the documents first. That replaces one from before an erasure, whose edits must not be written.
    let job_owner = owner.clone();
    let reading = document.run(Job::Urgent, move |job| Unanswered::read(job, &job_owner));
    let Some(unanswered) = reading.await?.map_err(unavailable)? else { return Ok(false) };
    let Unanswered { document_id, erasures, mut batch } = unanswered;

    let mut writer = Writer {
        node,
        client,
        // The document's ID keeps the keys apart from those of HTTP clients, and the name from another user's.
        key_prefix: format!("{document_id} {}", owner.user),
        strings: owner.strings,
        erasures,
        written,
    };
    while let Some(edit) = batch.next_edit() {
        batch.record(writer.write_or_divide(&edit).await?);
    }

    let answering = document
        .edit(Job::Current, (owner, &document_id), |editor, source| editor.answer(source, batch));
    match answering.await? {
        // A document that was replaced in the meantime has no changes left to answer.
        Ok(()) | Err(Error::Replaced) => Ok(true),
        Err(error) => Err(unavailable(error)),
    }
}

/// The next changes in one user's document.
struct Unanswered {
    document_id: String,
    /// The number of erasures, including those of people, that the document reflects.
    erasures: u64,
    batch: Batch,
}

impl Unanswered {
    /// `None` if the owner has no document, or all its changes are answered.
    fn read(job: &mut Context<'_>, owner: &Owner) -> Result<Option<Self>, Error> {
        let Some(document_id) = job.library.id(owner).map(String::from) else { return Ok(None) };
        let batch = job
            .library
            .with((owner, &document_id), job.host, |editor, _| Ok(editor.unanswered()))?;
        Ok(batch.map(|batch| Self { document_id, erasures: job.erasures, batch }))
    }
}

/// A write's outcome, or the reason for refusing it.
type Decision = Result<Outcome<Written>, String>;

/// Writes the edits of one batch.
struct Writer<'a> {
    node: &'a Handle,
    /// Acts as the document's user. `None` if they no longer have access.
    client: Option<&'a Client>,
    /// The start of its idempotency keys.
    key_prefix: String,
    /// Whether the document has plain strings, or collaborative text that apps save with each keystroke.
    strings: Strings,
    /// The number of erasures that the document reflects. After another one, the core refuses the write, because it could
    /// bring erased text back.
    erasures: u64,
    /// The IDs of the policies that it has written.
    written: &'a mut BTreeSet<String>,
}

impl Writer<'_> {
    /// Writes an edit. If it is refused and consists of independent parts, tries each part on its own.
    async fn write_or_divide(&mut self, edit: &Edit) -> Result<WriteResult, CommandError> {
        let result = self.write(edit).await?;
        if !matches!(result, WriteResult::Refused(_)) {
            return Ok(result);
        }
        let parts = edit.parts();
        if parts.is_empty() {
            return Ok(result);
        }

        let mut results = Vec::new();
        for part in &parts {
            results.push(self.write(part).await?);
        }
        Ok(WriteResult::Parts(results))
    }

    async fn write(&mut self, edit: &Edit) -> Result<WriteResult, CommandError> {
        let key_text = format!("{} {}", self.key_prefix, edit.key);
        let key = Some(IdempotencyKey::new(&key_text, "/automerge", &Value::Null));

        // An app may use messages for its own purposes, so an unusable one does not refuse the edit.
        let (reason, warning) = match Reason::new(&edit.message) {
            Ok(reason) => (reason, None),
            Err(error) => {
                (Reason::default(), Some(format!("the change's message was not recorded: {error}")))
            }
        };

        let mut decision = match (self.client, edit.problem()) {
            (None, _) => Err(NO_ACCESS.into()),
            (_, Some(problem)) => Err(problem),
            (Some(client), None) => send(client, key, reason, self.request(edit)).await?,
        };
        if decision.is_err()
            && let Ok(outcome) = self.replay(key).await?
        {
            decision = Ok(outcome);
        }

        let Outcome { answer, outcomes, .. } = match decision {
            Ok(outcome) => outcome,
            Err(reason) => return Ok(WriteResult::Refused(reason)),
        };
        if !answer.replayed {
            self.written.insert(edit.policy.clone());
        }
        let fields = outcomes.into_iter().map(field_result).collect();
        let warnings = answer.warnings.into_iter().chain(warning).collect();
        Ok(WriteResult::Written { fields, is_pending: answer.pending, warnings })
    }

    /// The outcome of an earlier attempt with this key, which may have succeeded before the user lost their role.
    ///
    /// It sends an empty edit as the office. The core repeats the outcome for a key that it knows, and otherwise refuses it.
    async fn replay(&self, key: Option<IdempotencyKey>) -> Result<Decision, CommandError> {
        let office = Client::new(self.node, Viewer::Office);
        send(&office, key, Reason::default(), EditTerms::default()).await
    }

    fn request(&self, edit: &Edit) -> EditTerms {
        let Edit { policy, base, terms, seen, timeline, today, is_new, time, .. } = edit.clone();
        let mut request = EditTerms::default();
        request.policy = policy;
        request.base = base;
        request.terms = terms;
        request.seen = seen;
        request.timeline = timeline;
        request.is_new = is_new;
        request.day = today.and_then(|day| day.parse().ok());
        request.time = time;
        request.erasures = Some(self.erasures);

        if self.strings == Strings::Text {
            adapt_to_keystrokes(&mut request);
        }
        request
    }
}

/// Adapts an edit of collaborative text, which its app saves while the user is still typing.
fn adapt_to_keystrokes(request: &mut EditTerms) {
    // Without a time, an edit is never dropped as older. It wins a clash, and lists the conflict.
    let authors_time = request.time.take();
    let age = authors_time.map(|time| jiff::Timestamp::now().as_second() - time);
    request.is_typed = age.is_some_and(|age| age < TYPING_SECONDS);
    request.is_incremental = true;

    // An emptied input clears the title, which is refused.
    let is_blank = |value: &Value| value.as_str().is_some_and(|text| text.trim().is_empty());
    request.terms.retain(|name, value| name != "title" || !is_blank(value));
}

/// Writes an edit, after checking the files that it attaches. Fails only if the node cannot write now.
async fn send(
    client: &Client,
    key: Option<IdempotencyKey>,
    reason: Reason,
    edit: EditTerms,
) -> Result<Decision, CommandError> {
    let documents = Document::in_payload(&edit.terms);
    let request = Once { key, request: reason.attach(edit) };

    let written = async {
        named_documents::check(client, documents.clone()).await?;
        let outcome = client.ask(WithEffects(request)).await?;
        named_documents::finish(client, documents).await;
        Ok::<_, Problem>(outcome)
    };

    match written.await {
        Ok(outcome) => Ok(Ok(outcome)),
        Err(problem) if problem.status().is_server_error() => {
            Err(CommandError::Unavailable(problem.detail().into()))
        }
        Err(refusal) => Ok(Err(refusal.detail().into())),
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
