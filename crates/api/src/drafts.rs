//! Writes a draft of the network's Automerge document to the log, as one ordinary edit for each policy.
//!
//! An app submits its draft's changes with a secret name, and may submit the same draft again, after a timeout or with
//! further changes, at any office.
//!
//! The node keeps nothing about a draft. Instead, it computes a salt for each change and policy, by hashing the secret, the
//! policy ID and the change. A log entry carries the salt of the last change that it includes, so the log shows how much is
//! written. If Denver wrote changes 1 and 2, and Boston then gets changes 1 to 3, Boston finds the salt of 2 and writes only
//! change 3.

mod outcome;
mod writer;

use std::collections::BTreeMap;

use automerge::ChangeHash;
use fasti_base::error::CommandError;
use fasti_base::warning::{Warning, WarningKind};
use fasti_document::draft::{Draft, DraftError, Progress, Secret};
use fasti_model::command::{DraftEntries, FindDraftEntries, Reason};
use fasti_query::Viewer;

use self::outcome::path_in_policy;
pub use self::outcome::{DraftOutcome, DraftOutcomeKind, Submitted};
use self::writer::Writer;
use crate::network_document::{NetworkDocument, NetworkState, Served, Unserved};
use crate::{Client, Handle, document};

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
    ///
    /// Or the draft [needs a confirmation](CommandError::NeedsConfirmation).
    #[error(transparent)]
    Node(#[from] CommandError),
}

/// The arguments of [`submit_draft`].
pub(crate) struct Submission<'a> {
    pub(crate) document: &'a str,
    pub(crate) draft: &'a str,
    pub(crate) changes: &'a [u8],
    /// The heads with which the app has sent the draft to other offices. `None` if it does not say.
    pub(crate) sent_elsewhere: Option<Vec<ChangeHash>>,
}

/// Writes a draft of the network's document as the operator.
///
/// `document` is the `automerge:` URL of the document that it was forked from. `draft` is its secret name, with 128 random bits.
/// `changes` is the result of `save_after` with the heads of that fork. `confirm` accepts the effects that it does not name.
///
/// # Errors
/// If the draft is refused as a whole, or the node cannot write.
pub async fn submit_draft(
    node: &Handle,
    document: &str,
    draft: &str,
    changes: &[u8],
    confirm: bool,
) -> Result<Submitted, SubmitError> {
    let submission = Submission { document, draft, changes, sent_elsewhere: None };
    let client = Client::new(node, Viewer::Office).with_confirmation(confirm);
    submit(&client, &submission, &mut Vec::new()).await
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
    let source = DraftDocument { document: client.network_document()?.clone(), id: id.to_owned() };

    // Unlike the check of the changes, this does not load the document.
    if source.document.id().await? != id {
        return Err(SubmitError::Replaced);
    }
    let mut draft = source.read(move |served| draft.check(served.automerge)).await?;
    if let Some(heads) = &submission.sent_elsewhere {
        draft.set_sent_elsewhere(heads);
    }

    let mut submitted = Submitted::default();
    for key in draft.other_keys() {
        submitted.outcomes.push(DraftOutcome::refused(None, key, OUTSIDE_POLICIES));
    }
    // An app may use messages for its own purposes, so an unusable one does not refuse the draft.
    let reason = Reason::new(draft.message()).unwrap_or_else(|error| {
        submitted.warnings.push(Warning::new(
            WarningKind::ReasonNotRecorded,
            format!("the last change's message was not recorded: {error}"),
        ));
        Reason::default()
    });

    let mut earlier = BTreeMap::new();
    for policy in Vec::from_iter(draft.policies().map(String::from)) {
        let search = writer::search(&draft, &secret, &policy);
        let found = client.ask(FindDraftEntries { policy: policy.clone(), search }).await?;
        earlier.insert(policy, found);
    }
    let mut entries = earlier.values().flat_map(|found| &found.entries);
    let is_retry = entries.any(|(position, _)| position + 1 == draft.change_count());
    let progress: BTreeMap<String, Progress> =
        earlier.iter().map(|(policy, found)| (policy.clone(), progress(found, is_retry))).collect();

    // A draft must not bring erased text back. `earlier` has the number of erasures so far. This read fails if one of
    // those has replaced the document, and the write fails if the number has grown. So none can slip between.
    let reading = source.read(move |served| {
        let edits = draft.edits(served.automerge, &progress);
        Ok((draft, edits))
    });
    let (draft, edits) = reading.await?;

    let writer = Writer { client, draft: &draft, secret: &secret, reason, is_retry };
    writer.require_confirmation(&edits, earlier.values()).await?;
    for (edit, earlier) in edits.iter().zip(earlier.values()) {
        if writer.write(edit, earlier, &mut submitted).await? {
            written.push(edit.policy.clone());
        }
    }

    submitted.heads = source.current_heads().await;
    Ok(submitted)
}

/// How much of a draft counts as written for a policy.
///
/// Rejected values count as unwritten, so that the draft proposes them again. In a retry they do not, because its user may not
/// know of the rejection.
fn progress(found: &DraftEntries, is_retry: bool) -> Progress {
    let withdrawn = if is_retry { &[] } else { &found.withdrawn[..] };
    let exceptions = found.overlooked.iter().chain(withdrawn);
    Progress {
        written: found.entries.iter().map(|(position, _)| *position).collect(),
        exceptions: exceptions.map(|field| (path_in_policy(&field.path), field.position)).collect(),
    }
}

/// The network's document, as long as it has the draft's ID.
struct DraftDocument {
    document: NetworkDocument,
    id: String,
}

impl DraftDocument {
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
