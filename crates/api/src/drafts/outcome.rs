//! The response to a submitted draft of the network's Automerge document: what became of each changed value.

use fasti_base::ids::EntryHash;
use fasti_base::warning::{Warning, WarningLists};
use fasti_policy::{FieldOutcome, OutcomeKind};
use schemars::JsonSchema;
use serde::Serialize;

/// The result of submitting a draft.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Submitted {
    /// One for each changed value, one for a policy whose changes were already written, and one for each earlier change that
    /// the policy lacks.
    pub outcomes: Vec<DraftOutcome>,
    /// Remarks about the writes.
    #[serde(flatten, with = "WarningLists")]
    pub warnings: Vec<Warning>,
    /// The heads that this office serves after the write, in hex. A copy that contains them shows the result. Absent while
    /// changes are held back, or if the office cannot serve the document.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heads: Option<Vec<String>>,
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
    /// It clashes with a change that its author had not seen. The newer of the two shows, and the other is on offer.
    Conflict,
    /// It was not written.
    NotApplied,
    /// An earlier submit wrote the draft's changes to this policy.
    AlreadyWritten,
}

impl DraftOutcome {
    /// Converts the core's outcome for one field. `is_pending` says whether the write as a whole awaits approval.
    pub(super) fn of(
        policy: &str,
        stated: FieldOutcome,
        entry: Option<EntryHash>,
        is_pending: bool,
    ) -> Self {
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

    pub(super) fn refused(policy: Option<&str>, field: &str, reason: &str) -> Self {
        Self {
            policy: policy.map(String::from),
            field: Some(field.to_owned()),
            outcome: DraftOutcomeKind::NotApplied,
            reason: Some(reason.to_owned()),
            entry: None,
            pending: false,
        }
    }

    /// For a policy whose changes `entry` already has.
    pub(super) fn repeated(policy: &str, entry: EntryHash) -> Self {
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

/// The path in the document's policy for a path in a publication, such as `terms/title` for `title`.
pub(super) fn path_in_policy(path: &str) -> String {
    match path.split_at(path.find('/').unwrap_or(path.len())) {
        ("fasti:status", "") => "status".into(),
        ("fasti:amendments", rest) => format!("amendments{rest}"),
        _ => format!("terms/{path}"),
    }
}

/// Reverses [`path_in_policy`], for a term, the status or a part of the amendments.
pub(super) fn path_in_payload(field: &str) -> String {
    match field.strip_prefix("terms/") {
        Some(path) => path.to_owned(),
        None => format!("fasti:{field}"),
    }
}
