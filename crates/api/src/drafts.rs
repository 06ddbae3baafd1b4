//! Writes a draft of the network's Automerge document to the log, as one ordinary edit for each policy.
//!
//! A *draft* is an app's edited fork of that document. The app submits its changes with a secret name, and may submit the
//! same draft again, after a timeout or with further changes, at any office.
//!
//! The node keeps nothing about a draft. Instead, each change has a *salt* for each policy: a hash of the secret, the policy
//! ID and the change. A log entry carries the salt of the last change that it includes, so the log shows how much is written.
//! If Denver wrote changes 1 and 2, and Boston then gets changes 1 to 3, Boston finds the salt of 2 and writes only 3.

mod outcome;

use std::collections::BTreeMap;

use fasti_core::command::{EditTerms, Outcome, Reason, WithEffects, Written};
use fasti_core::internal::{DraftEdit, DraftEntries, FindDraftEntries};
use fasti_core::policy::documents::Document;
use fasti_core::query::Viewer;
use fasti_core::{CommandError, EntryHash};
use fasti_document::draft::{CheckedDraft, Draft, DraftError, PolicyEdit, Salt, Secret, Status};
use serde_json::Value;

pub use self::outcome::{DraftOutcome, DraftOutcomeKind, Submitted};
use crate::http::problem::Problem;
use crate::network_document::{NetworkDocument, NetworkState, Served, Unserved};
use crate::{Client, Handle, document, named_documents};

const OUTSIDE_POLICIES: &str = "only the members of policies can be edited";

/// Why a draft was not submitted.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SubmitError {
    /// This office's document has another ID than the draft's. The office may only be behind.
    #[error(
        "this office's document has another ID. If it is only behind, retry later. Otherwise show the user the draft's values; \
         submitting them again automatically could bring erased text back"
    )]
    Replaced,
    /// This office lacks the changes that the draft is based on. Retry later.
    #[error("{}", DraftError::UnknownBase)]
    UnknownBase,
    /// This office has yet to settle an erasure. Retry later.
    #[error("{}", Unserved::AwaitsErasureReceipt)]
    AwaitsErasure,
    /// The draft can never be submitted. The text has the remedy.
    #[error("{0}")]
    Invalid(String),
    /// The node cannot serve the document or write now. Some policies may be written, and a retry is safe.
    #[error(transparent)]
    Node(#[from] CommandError),
}

/// The arguments of [`submit_draft`].
pub(crate) struct Submission<'a> {
    pub(crate) document: &'a str,
    pub(crate) draft: &'a str,
    pub(crate) changes: &'a [u8],
}

/// Writes a draft of the network's document as the operator.
///
/// `document` is the `automerge:` URL of the document that it was forked from. `draft` is its secret name, with 128 random bits.
/// `changes` is the result of `save_after` with the heads of that fork.
///
/// # Errors
/// If the draft is refused as a whole, or the node cannot write.
pub async fn submit_draft(
    node: &Handle,
    document: &str,
    draft: &str,
    changes: &[u8],
) -> Result<Submitted, SubmitError> {
    let submission = Submission { document, draft, changes };
    submit(&Client::new(node, Viewer::Office), &submission, &mut Vec::new()).await
}

/// Writes a draft as the client's user. Adds the ID of each policy that it writes to `written`, even if it then fails.
pub(crate) async fn submit(
    client: &Client,
    submission: &Submission<'_>,
    written: &mut Vec<String>,
) -> Result<Submitted, SubmitError> {
    let secret = Secret::new(submission.draft)?;
    let draft = Draft::scan(submission.changes)?;
    let id = submission.document.strip_prefix("automerge:").unwrap_or(submission.document);
    let source = Source { document: client.network_document()?.clone(), id: id.to_owned() };

    // Unlike the check of the changes, this does not load the document.
    if source.document.id().await? != id {
        return Err(SubmitError::Replaced);
    }
    let draft = source.read(move |served| draft.check(served.automerge)).await?;

    let mut submitted = Submitted::default();
    for key in draft.other_keys() {
        submitted.outcomes.push(DraftOutcome::refused(None, key, OUTSIDE_POLICIES));
    }
    // An app may use messages for its own purposes, so an unusable one does not refuse the draft.
    let reason = Reason::new(draft.message()).unwrap_or_else(|error| {
        submitted.warnings.push(format!("the last change's message was not recorded: {error}"));
        Reason::default()
    });

    let writer = Writer { client, secret, reason };
    let (draft, edits) = writer.read_edits(&source, draft).await?;
    for (edit, earlier) in edits {
        let salts = draft.salts(&writer.secret, &edit.policy);
        writer.write(&edit, salts, &earlier, &mut submitted, written).await?;
    }

    submitted.heads = source.current_heads().await;
    Ok(submitted)
}

/// The network's document, as long as it has the draft's ID.
struct Source {
    document: NetworkDocument,
    id: String,
}

impl Source {
    /// Runs work on the current document. Fails if that has been replaced.
    async fn read<T: Send + 'static>(
        &self,
        work: impl FnOnce(Served<'_>) -> Result<T, DraftError> + Send + 'static,
    ) -> Result<T, SubmitError> {
        let id = self.id.clone();
        let job = move |served: Served<'_>| {
            if served.id != id {
                return Err(SubmitError::Replaced);
            }
            Ok(work(served)?)
        };
        self.document.current(job).await?
    }

    /// The heads that include every write so far. `None` if the office serves no such heads now.
    async fn current_heads(&self) -> Option<Vec<String>> {
        // Only a read waits for the end of an update. The ID is known earlier.
        self.read(|_| Ok(())).await.ok()?;

        let status = self.document.status();
        let is_same_document = status.document == Some(document::url(&self.id));
        let is_complete = status.state == NetworkState::Current;
        (is_same_document && is_complete).then_some(status.heads)
    }
}

/// Writes the policies of one draft.
struct Writer<'a> {
    client: &'a Client,
    secret: Secret,
    reason: Reason,
}

impl Writer<'_> {
    /// Each policy's unwritten edit, with the entries that have its earlier ones. The draft is returned too, because the
    /// document's thread must own it meanwhile.
    async fn read_edits(
        &self,
        source: &Source,
        draft: CheckedDraft,
    ) -> Result<(CheckedDraft, Vec<(PolicyEdit, DraftEntries)>), SubmitError> {
        let mut earlier = Vec::new();
        // By policy, the indexes of the draft's changes whose salts are in the log.
        let mut written_changes = BTreeMap::new();
        for policy in Vec::from_iter(draft.policies()) {
            let found = self.find_entries(policy, draft.salts(&self.secret, policy)).await?;
            let indexes = found.entries.iter().map(|(index, _)| *index).collect();
            written_changes.insert(policy.to_owned(), indexes);
            earlier.push(found);
        }

        // A draft must not bring erased text back. `earlier` has the number of erasures so far. This read fails if one of
        // those has replaced the document, and the write fails if the number has grown. So none can slip between.
        let reading = source.read(move |served| {
            let edits = draft.edits(served.automerge, &written_changes)?;
            Ok((draft, edits))
        });
        let (draft, edits) = reading.await?;
        Ok((draft, edits.into_iter().zip(earlier).collect()))
    }

    /// The policy's entries that have one of these salts, each with the index of its salt.
    async fn find_entries(
        &self,
        policy: &str,
        salts: Vec<Salt>,
    ) -> Result<DraftEntries, CommandError> {
        self.client.ask(FindDraftEntries { policy: policy.to_owned(), salts }).await
    }

    /// The policy's entry that has this salt, if any.
    async fn entry_with(
        &self,
        policy: &str,
        salt: Option<Salt>,
    ) -> Result<Option<EntryHash>, CommandError> {
        let found = self.find_entries(policy, Vec::from_iter(salt)).await?;
        Ok(found.entries.first().map(|(_, entry)| *entry))
    }

    /// Writes one policy's edit, and adds its outcomes to `submitted`. `salts` has one salt for each change of the draft.
    /// Fails only if the node cannot write now.
    async fn write(
        &self,
        edit: &PolicyEdit,
        mut salts: Vec<Salt>,
        earlier: &DraftEntries,
        submitted: &mut Submitted,
        written: &mut Vec<String>,
    ) -> Result<(), CommandError> {
        let policy = edit.policy.as_str();
        for refused in &edit.refused {
            let outcome = DraftOutcome::refused(Some(policy), &refused.field, refused.reason);
            submitted.outcomes.push(outcome);
        }

        let last_written = earlier.entries.last().copied();
        if edit.is_empty() {
            if let Some((_, entry)) = last_written {
                submitted.outcomes.push(DraftOutcome::repeated(policy, entry));
            }
            return Ok(());
        }

        // The request has the salts of the unwritten changes. Its entry gets the last of them.
        let written_count = last_written.map_or(0, |(index, _)| index + 1);
        salts.drain(..written_count);
        let own_salt = salts.last().copied();
        let result = self.send(request(edit, salts, earlier.erasures)).await;
        // The response to a write that changes nothing names the policy's last entry. So its own is found by the salt.
        let entry = self.entry_with(policy, own_salt).await?;

        match (result, entry) {
            (Ok(Outcome { answer, outcomes, .. }), _) => {
                if entry.is_some() {
                    written.push(policy.to_owned());
                }
                for field in outcomes {
                    submitted.outcomes.push(DraftOutcome::of(policy, field, entry, answer.pending));
                }
                submitted.warnings.extend(answer.warnings);
            }
            // A concurrent retry was faster.
            (Err(_), Some(entry)) => submitted.outcomes.push(DraftOutcome::repeated(policy, entry)),
            (Err(Failure::Refused(reason)), None) => {
                for field in edit.changed_fields() {
                    submitted.outcomes.push(DraftOutcome::refused(Some(policy), &field, &reason));
                }
            }
            (Err(Failure::Temporary(error)), None) => return Err(error),
        }
        Ok(())
    }

    /// Writes an edit, after checking the files that it attaches.
    async fn send(&self, request: EditTerms) -> Result<Outcome<Written>, Failure> {
        let documents = named_files(&request);
        named_documents::check(self.client, documents.clone()).await?;

        let outcome = self.client.ask(WithEffects(self.reason.clone().attach(request))).await?;
        named_documents::finish(self.client, documents).await;
        Ok(outcome)
    }
}

/// Why one policy was not written.
enum Failure {
    /// The edit is unacceptable, for this reason.
    Refused(String),
    Temporary(CommandError),
}

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Self {
        let detail = problem.detail().to_owned();
        if problem.status().is_server_error() {
            return Self::Temporary(CommandError::Unavailable(detail));
        }
        Self::Refused(detail)
    }
}

impl From<CommandError> for Failure {
    fn from(error: CommandError) -> Self {
        if matches!(error, CommandError::AlreadyProcessed) {
            let detail = "another version of this draft was submitted at the same time; retry";
            return Self::Temporary(CommandError::Unavailable(detail.into()));
        }

        // The HTTP status tells the two kinds apart. A temporary failure keeps its original error.
        match Self::from(Problem::from(error.clone())) {
            Self::Temporary(_) => Self::Temporary(error),
            refused => refused,
        }
    }
}

fn request(edit: &PolicyEdit, salts: Vec<Salt>, erasures: u64) -> EditTerms {
    let mut request = EditTerms::default();
    request.policy.clone_from(&edit.policy);
    request.base.clone_from(&edit.base_terms);
    request.terms.clone_from(&edit.terms);
    request.is_new = edit.is_new;
    request.erasures = Some(erasures);
    request.draft = Some(Box::new(DraftEdit {
        base_amendments: edit.base_amendments.clone(),
        amendments: edit.amendments.clone(),
        cancels: edit.status.map(|status| status == Status::Cancelled),
        salts,
    }));
    request
}

/// The files that the terms and amendments of a request name.
fn named_files(request: &EditTerms) -> Vec<Document> {
    let amendments = request.draft.iter().flat_map(|draft| draft.amendments.values());
    let periods = amendments.filter_map(Value::as_object).chain([&request.terms]);
    periods.flat_map(Document::in_payload).collect()
}

impl From<DraftError> for SubmitError {
    fn from(error: DraftError) -> Self {
        match error {
            DraftError::UnknownBase => Self::UnknownBase,
            DraftError::Secret => Self::Invalid(format!("draft: {error}")),
            error => Self::Invalid(error.to_string()),
        }
    }
}

impl From<Unserved> for SubmitError {
    fn from(unserved: Unserved) -> Self {
        match unserved {
            Unserved::AwaitsErasureReceipt => Self::AwaitsErasure,
            other => Self::Node(other.into()),
        }
    }
}
