//! The node's answers to clients' changes, under `edits` in their user's branch.

use automerge::transaction::Transaction;
use automerge::{Automerge, AutomergeError, ChangeHash};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::branch::Branch;
use crate::edits::{BATCH_CHANGES_MAX, Batch, FROM, refusal};
use crate::json::{self, Size};
use crate::operations::EDITS;
use crate::shared::root_map;

/// The number of answers that `edits` keeps.
const ANSWERS_KEPT: usize = BATCH_CHANGES_MAX;
/// Each change of a run repeats the reason, which can quote a value.
const REASON_BYTES_MAX: usize = 1000;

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
    #[serde(default, skip_serializing_if = "Option::is_none")]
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
    /// The hash of a later change that replaced the value within the same write. This outcome repeats that change's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folded_into: Option<String>,
}

/// What happened to a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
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

impl Batch {
    /// Adds the results of the writes to the answers.
    pub(crate) fn record(&mut self, results: Vec<WriteResult>) {
        let writes =
            std::mem::take(&mut self.edits).into_iter().zip(std::mem::take(&mut self.authors));
        for ((edit, authors), result) in writes.zip(results) {
            let (fields, is_pending) = match result {
                WriteResult::Written { fields, is_pending, warnings } => {
                    self.answers[authors.last].warnings.extend(warnings);
                    (fields, is_pending)
                }
                WriteResult::Refused(mut reason) => {
                    reason.truncate(reason.floor_char_boundary(REASON_BYTES_MAX));
                    let refused = |name| FieldResult {
                        field: json::escape(name),
                        outcome: OutcomeKind::NotApplied,
                        reason: Some(reason.clone()),
                    };
                    (edit.changed_fields().map(refused).collect(), false)
                }
            };
            let from = edit
                .terms
                .get(FROM)
                .and_then(Value::as_str)
                .filter(|day| day.len() <= "YYYY-MM-DD".len())
                .map(String::from);
            let terms = Value::Object(edit.terms);
            for FieldResult { field, outcome, reason } in fields {
                let value = Some(terms.pointer(&format!("/{field}")).cloned().unwrap_or_default());
                let pending =
                    is_pending && matches!(outcome, OutcomeKind::Pending | OutcomeKind::Conflict);
                let stated = EditOutcome {
                    outcome,
                    reason,
                    from: from.clone(),
                    pending,
                    ..refusal(Some(&edit.policy), &field, value, "")
                };
                self.report(&authors.of(&json::first_key(&field)), stated);
            }
        }
    }

    /// Removes every value that the changes touched, and adds their answers.
    pub(crate) fn write(
        &self,
        tx: &mut Transaction<'_>,
        branch: &Branch,
    ) -> Result<(), AutomergeError> {
        let size = &mut Size::default();
        for path in &self.touched {
            json::remove(tx, size, path)?;
        }
        let edits = root_map(tx, EDITS)?;
        for answer in &self.answers {
            json::set(tx, size, &edits, &answer.change, Some(&json!(answer)))?;
            if let Some(expired) = answer.number.checked_sub(ANSWERS_KEPT + 1) {
                let hash = branch.changes[branch.edits[expired]].change.hash();
                json::set(tx, size, &edits, &hash.to_string(), None)?;
            }
        }
        Ok(())
    }
}

/// Sets or removes `edits.stopped`.
pub(crate) fn set_stopped(
    tx: &mut Transaction<'_>,
    value: Option<&Value>,
) -> Result<(), AutomergeError> {
    let edits = root_map(tx, EDITS)?;
    json::set(tx, &mut Size::default(), &edits, "stopped", value)
}

/// The answer to a change, if the view still has it.
pub(crate) fn find(view: &Automerge, hash: &ChangeHash) -> Option<Answer> {
    let change = hash.to_string();
    let entry = json::read(view, &[EDITS, &change], &view.get_heads())?.ok()?;
    Some(Answer { change, ..serde_json::from_value(entry).ok()? })
}
