//! Writes the edits that clients have made in the Automerge document, and has the document answer them.
//!
//! Each editing user has a document of their own, which belongs to an [`Owner`]. Its unanswered changes are read as a
//! batch of [`Edit`]s. Each edit is written to the log like any other request, and the document then *answers* the
//! changes with the outcomes. The WebSocket's clients and [`apply_automerge`] both go through [`answer_next`].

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
    Answer, Connection, Edit, Error, FieldResult, MESSAGE_BYTES_MAX, OutcomeKind, Owner, Strings,
    WriteResult,
};
use serde_json::Value;

use crate::document::content::Content;
use crate::document::{self, Context, Job, SavedDocument, unavailable};
use crate::http::problem::Problem;
use crate::named_documents;
use crate::{Client, Handle};

/// The user whose documents have the changes of the node's token.
pub(crate) const OPERATOR: &str = "";
/// An embedding program shares that user's scalar document.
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
        let Some(id) = job.content.library.id(&EMBEDDER).map(String::from) else {
            return Ok(job.save_shared());
        };
        job.content.library.with((&EMBEDDER, &id), job.host, |editor, source| {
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
    let own = (&EMBEDDER, url.strip_prefix("automerge:").unwrap_or_default());
    if changes.len() > MESSAGE_BYTES_MAX {
        return Err(CommandError::TooLarge { size: changes.len(), max: MESSAGE_BYTES_MAX });
    }
    let mut connection = Connection::new("");
    let hashes =
        connection.hold(changes).map_err(|refusal| invalid("changes", refusal.to_string()))?;

    // The document takes a limited number of changes at once, and keeps a limited number of answers.
    // So each round admits some changes, writes them, and collects their answers.
    let mut answers: Vec<Answer> = Vec::new();
    loop {
        let admit = document.edit(Job::Current, own, move |editor, source| {
            Ok((connection.admit(editor, source)?, editor.is_closed(), connection))
        });
        let (admitted, is_closed, rest) = admit.await?.map_err(failed)?;
        connection = rest;

        while answer_next(node, &EMBEDDER, Some(&client), &mut BTreeSet::new()).await? {}

        let is_new = |hash: &&ChangeHash| {
            answers.binary_search_by_key(&&hash.to_string(), |answer| &answer.change).is_err()
        };
        let unanswered = Vec::from_iter(hashes.iter().filter(is_new).copied());
        let read =
            document.edit(Job::Immediate, own, move |editor, _| Ok(editor.answers(&unanswered)));
        answers.extend(read.await?.map_err(failed)?);
        answers.sort_by(|a, b| a.change.cmp(&b.change));

        let waiting = admitted.map_err(|refusal| invalid("changes", refusal.to_string()))?;
        if waiting == 0 {
            break;
        }
        if is_closed {
            return Err(unavailable("it has too much history, and is being replaced"));
        }
    }
    if connection.holds_changes() {
        return Err(invalid(
            "changes",
            "they depend on changes that this node lacks; include those".into(),
        ));
    }

    answers.sort_by_key(|answer| answer.number);
    let missing = document.edit(Job::Immediate, own, move |editor, source| {
        Ok(editor.current(source)?.save_after(&hashes))
    });
    Ok(AppliedChanges { answers, changes: missing.await?.map_err(failed)?.into() })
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
    let key = owner.clone();
    // The update replaces a document from before an erasure, whose edits must not be written.
    let read = move |job: &mut Context<'_>| {
        let Content { checkpoint, library, .. } = job.content;
        let Some(id) = library.id(&key).map(String::from) else { return Ok(None) };
        let batch = library.with((&key, &id), job.host, |editor, _| Ok(editor.unanswered()))?;
        let erasures = checkpoint.erasures + checkpoint.person_erasures;
        Ok::<_, Error>(batch.map(|batch| (id, erasures, batch)))
    };
    let Some((id, erasures, mut batch)) =
        document.run(Job::Urgent, read).await?.map_err(unavailable)?
    else {
        return Ok(false);
    };

    // The document's ID keeps the keys apart from those of HTTP clients, and the name from another user's.
    let mut writer = Writer {
        node,
        client,
        prefix: format!("{id} {}", owner.user),
        strings: owner.strings,
        erasures,
        written,
    };
    while let Some(edit) = batch.next_edit() {
        batch.record(writer.write_or_divide(&edit).await?);
    }

    let answer =
        document.edit(Job::Current, (owner, &id), |editor, source| editor.answer(source, batch));
    match answer.await? {
        Ok(()) | Err(Error::Replaced) => Ok(true),
        Err(error) => Err(unavailable(error)),
    }
}

/// Writes the edits of one batch.
struct Writer<'a> {
    node: &'a Handle,
    client: Option<&'a Client>,
    /// The start of its idempotency keys.
    prefix: String,
    strings: Strings,
    /// The number of erasures that the document reflects.
    erasures: u64,
    /// The IDs of the policies that it has written.
    written: &'a mut BTreeSet<String>,
}

impl Writer<'_> {
    /// Writes an edit. If it is refused and consists of independent parts, tries each part on its own.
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

        let Outcome { answer, outcomes, .. } = match result {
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

        if self.strings == Strings::Text {
            // Without a time, an edit is never dropped as older. It wins a clash, and lists the conflict.
            let age = request.time.take().map(|time| jiff::Timestamp::now().as_second() - time);
            request.is_typed = age.is_some_and(|age| age < TYPING_SECONDS);
            request.is_incremental = true;
            // An emptied input clears the title, which is refused.
            request.terms.retain(|name, value| {
                name != "title" || value.as_str().is_none_or(|text| !text.trim().is_empty())
            });
        }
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
