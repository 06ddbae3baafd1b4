//! The results of writes, and the answers that clients get.
//!
//! The node turns a client's Automerge changes into writes to policies, and its caller reports a [`WriteResult`] for each. The node
//! then puts an [`Answer`] for each change into the user's document, under `edits`.

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

/// The number of answers that `edits` keeps.
pub(crate) const ANSWERS_KEPT: usize = 1000;

/// The answer to one change: the value of `edits[hash]`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Answer {
    /// The change's hash, in hexadecimal.
    #[serde(skip)]
    pub change: String,
    /// The position of the change among its user's, from 1.
    pub number: usize,
    /// One for each value that it changed.
    pub outcomes: Vec<EditOutcome>,
    /// Surprising effects and probable mistakes.
    pub warnings: Vec<String>,
}

/// What became of one value in a change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct EditOutcome {
    /// The policy ID, unless the value is outside the policies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<String>,
    /// The path in the terms, such as `limits/meals`. For any other value, the path in the document.
    pub field: String,
    /// What happened to it.
    pub outcome: OutcomeKind,
    /// The user's value. Null if the change removed it.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    pub value: Option<Value>,
    /// Why the result may differ from the user's intent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The write's `fasti:from`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// Whether the value awaits approval.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub pending: bool,
    /// The hash of a later change of the same field in the same write. Its answer has the values and the reasons.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folded_into: Option<String>,
}

/// What happened to a value, from the most to the least complete success.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum OutcomeKind {
    /// The policy has it.
    Applied,
    /// It awaits approval.
    Pending,
    /// It replaced a change that its author had not seen.
    Conflict,
    /// It was not written.
    NotApplied,
}

/// The result of writing an [`Edit`](crate::Edit).
#[derive(Clone, Debug)]
pub enum WriteResult {
    /// The write succeeded, though perhaps not for every field.
    Written {
        /// The result for each changed field.
        fields: Vec<FieldResult>,
        /// Whether it awaits approval.
        is_pending: bool,
        /// The write's warnings.
        warnings: Vec<String>,
    },
    /// Nothing was written, for this reason.
    Refused(String),
    /// It was refused, and these are the results of its [parts](crate::Edit::parts).
    Parts(Vec<WriteResult>),
}

/// The result for one field of a write.
#[derive(Clone, Debug)]
pub struct FieldResult {
    /// Its path in the terms, with the escapes of a JSON Pointer.
    pub field: String,
    /// What happened to it.
    pub outcome: OutcomeKind,
    /// Why the result may differ from the user's intent.
    pub reason: Option<String>,
}

impl EditOutcome {
    pub(crate) fn new(policy: Option<&str>, field: &str, outcome: OutcomeKind) -> Self {
        Self {
            policy: policy.map(String::from),
            field: field.to_owned(),
            outcome,
            value: None,
            reason: None,
            from: None,
            pending: false,
            folded_into: None,
        }
    }

    pub(crate) fn refused(
        policy: Option<&str>,
        field: &str,
        value: Option<Value>,
        reason: &str,
    ) -> Self {
        Self {
            value,
            reason: Some(reason.to_owned()),
            ..Self::new(policy, field, OutcomeKind::NotApplied)
        }
    }
}

/// Keeps a null apart from an absent member.
fn present<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(from).map(Some)
}
