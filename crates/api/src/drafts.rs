//! Writes a draft of the network's Automerge document, as one ordinary edit for each policy.
//!
//! The node keeps nothing about a draft. The salts of its entries show, at any office, how much of it is written.

use std::collections::BTreeMap;

use fasti_core::command::{EditTerms, Outcome, Reason, WithEffects, Written};
use fasti_core::internal::{DraftEdit, DraftEntries, FindDraftEntries};
use fasti_core::policy::documents::Document;
use fasti_core::policy::{FieldOutcome, OutcomeKind};
use fasti_core::query::Viewer;
use fasti_core::{CommandError, EntryHash};
use fasti_document::draft::{CheckedDraft, Draft, DraftError, PolicyEdit, Salt, Secret, Status};
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;

use crate::http::problem::Problem;
use crate::network_document::{NetworkDocument, Served, Unserved};
use crate::{Client, Handle, named_documents};

const OUTSIDE_POLICIES: &str = "only the members of policies can be edited";

/// The result of submitting a draft.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Submitted {
    /// One for each changed value, or one for a policy whose changes were already written.
    pub outcomes: Vec<DraftOutcome>,
    /// Surprising effects and probable mistakes.
    pub warnings: Vec<String>,
}

/// What became of one value in a draft.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct DraftOutcome {
    /// The policy ID, unless the value is outside the policies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy: Option<String>,
    /// The path in the policy, such as `terms/limits/meals`, `amendments/2027-01-01/title` or `status`. Absent with
    /// `already_written`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub field: Option<String>,
    /// What happened to it.
    pub outcome: DraftOutcomeKind,
    /// Why the result may differ from the user's intent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The entry that has the value. Absent if it was not applied, or the policy had it already.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entry: Option<EntryHash>,
    /// Whether the value awaits approval, also in a conflict.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub pending: bool,
}

/// What happened to a value in a draft.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum DraftOutcomeKind {
    /// The policy has it.
    Applied,
    /// It awaits approval.
    Pending,
    /// It replaced a change that its author had not seen.
    Conflict,
    /// It was not written.
    NotApplied,
    /// An earlier submit wrote the draft's changes to this policy.
    AlreadyWritten,
}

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
    // Unlike the next step, this does not load the document.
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
    Ok(submitted)
}

/// The network's document, as long as it has the draft's ID.
struct Source {
    document: NetworkDocument,
    id: String,
}

impl Source {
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
}

/// Writes the policies of one draft.
struct Writer<'a> {
    client: &'a Client,
    secret: Secret,
    reason: Reason,
}

impl Writer<'_> {
    /// Each policy's unwritten edit, with the entries that have its earlier ones.
    async fn read_edits(
        &self,
        source: &Source,
        draft: CheckedDraft,
    ) -> Result<(CheckedDraft, Vec<(PolicyEdit, DraftEntries)>), SubmitError> {
        let mut earlier = Vec::new();
        let mut positions = BTreeMap::new();
        for policy in Vec::from_iter(draft.policies()) {
            let found = self.find(policy, draft.salts(&self.secret, policy)).await?;
            positions.insert(policy.to_owned(), found.entries.iter().map(|(at, _)| *at).collect());
            earlier.push(found);
        }

        // This checks the ID after the erasures were counted, and the write checks that count. So none can slip between.
        let read =
            source.read(move |served| Ok((draft.edits(served.automerge, &positions)?, draft)));
        let (edits, draft) = read.await?;
        Ok((draft, edits.into_iter().zip(earlier).collect()))
    }

    async fn find(&self, policy: &str, salts: Vec<Salt>) -> Result<DraftEntries, CommandError> {
        self.client.ask(FindDraftEntries { policy: policy.to_owned(), salts }).await
    }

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
            submitted.outcomes.push(DraftOutcome::refused(
                Some(policy),
                &refused.field,
                refused.reason,
            ));
        }
        let last_written = earlier.entries.last().copied();
        if edit.is_empty() {
            submitted
                .outcomes
                .extend(last_written.map(|(_, entry)| DraftOutcome::repeated(policy, entry)));
            return Ok(());
        }

        salts.drain(..last_written.map_or(0, |(at, _)| at + 1));
        let head = Vec::from_iter(salts.last().copied());
        let result = self.send(request(edit, salts, earlier.erasures)).await;
        // A write that changes nothing names the policy's last entry, so its own is found by the salt.
        let entry = self.find(policy, head).await?.entries.first().map(|(_, entry)| *entry);

        match (result, entry) {
            (Ok(Outcome { answer, outcomes, .. }), _) => {
                written.extend(entry.map(|_| policy.to_owned()));
                let outcome_of = |field| DraftOutcome::of(policy, field, entry, answer.pending);
                submitted.outcomes.extend(outcomes.into_iter().map(outcome_of));
                submitted.warnings.extend(answer.warnings);
            }
            // A concurrent retry was faster.
            (Err(_), Some(entry)) => submitted.outcomes.push(DraftOutcome::repeated(policy, entry)),
            (Err(Failure::Refused(reason)), None) => {
                let outcome_of =
                    |field: String| DraftOutcome::refused(Some(policy), &field, &reason);
                submitted.outcomes.extend(edit.changed_fields().into_iter().map(outcome_of));
            }
            (Err(Failure::Temporary(error)), None) => return Err(error),
        }
        Ok(())
    }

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

impl DraftOutcome {
    fn of(policy: &str, stated: FieldOutcome, entry: Option<EntryHash>, is_pending: bool) -> Self {
        let outcome = match stated.outcome {
            OutcomeKind::Applied => DraftOutcomeKind::Applied,
            OutcomeKind::Pending => DraftOutcomeKind::Pending,
            OutcomeKind::Conflict => DraftOutcomeKind::Conflict,
            _ => DraftOutcomeKind::NotApplied,
        };
        let is_written = outcome != DraftOutcomeKind::NotApplied;
        let awaits_approval = is_pending || outcome == DraftOutcomeKind::Pending;
        Self {
            policy: Some(policy.to_owned()),
            field: Some(path_in_policy(&stated.field)),
            outcome,
            reason: stated.reason,
            entry: if is_written { entry } else { None },
            pending: is_written && awaits_approval,
        }
    }

    fn refused(policy: Option<&str>, field: &str, reason: &str) -> Self {
        Self {
            policy: policy.map(String::from),
            field: Some(field.to_owned()),
            outcome: DraftOutcomeKind::NotApplied,
            reason: Some(reason.to_owned()),
            entry: None,
            pending: false,
        }
    }

    fn repeated(policy: &str, entry: EntryHash) -> Self {
        Self {
            policy: Some(policy.to_owned()),
            field: None,
            outcome: DraftOutcomeKind::AlreadyWritten,
            reason: None,
            entry: Some(entry),
            pending: false,
        }
    }
}

/// The path in the document's policy for a path in a publication.
fn path_in_policy(path: &str) -> String {
    match path.split_at(path.find('/').unwrap_or(path.len())) {
        ("fasti:status", "") => "status".into(),
        ("fasti:amendments", rest) => format!("amendments{rest}"),
        _ => format!("terms/{path}"),
    }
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
