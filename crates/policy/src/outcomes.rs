//! The result of each change in a save, a write-back, a resend, or a publication with a time or an ETag.

use std::collections::BTreeMap;

use fasti_base::warning::{Warning, WarningKind};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The most fields that one warning names.
const NAMED_MAX: usize = 20;

/// The result of a change to one field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct FieldOutcome {
    /// Its path in the payload or the event, such as `limits/meals`. `fasti:status` stands for a cancellation or reinstatement.
    pub field: String,
    /// What happened to the change.
    pub outcome: OutcomeKind,
    /// Why the result may differ from the sender's intent. It is also a warning.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// What happened to a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum OutcomeKind {
    /// The policy or event has the value.
    Applied,
    /// The value awaits approval.
    Pending,
    /// The value replaced a change that its sender had not seen.
    Conflict,
    /// The value was not written.
    NotApplied,
}

impl OutcomeKind {
    /// This outcome for a field, with an optional reason.
    pub fn of(self, field: &str, reason: Option<&str>) -> FieldOutcome {
        FieldOutcome { field: field.into(), outcome: self, reason: reason.map(Into::into) }
    }
}

/// One warning for each reason.
pub fn warnings(outcomes: &[FieldOutcome]) -> Vec<Warning> {
    let mut by_reason: BTreeMap<&String, (OutcomeKind, Vec<String>)> = BTreeMap::new();
    for FieldOutcome { field, outcome, reason } in outcomes {
        let Some(reason) = reason else { continue };
        let (_, fields) = by_reason.entry(reason).or_insert((*outcome, Vec::new()));
        fields.push(format!("{field:?}"));
    }

    let mut warnings = Vec::new();
    for (reason, (outcome, mut fields)) in by_reason {
        if fields.len() > NAMED_MAX {
            let more = fields.drain(NAMED_MAX..).count();
            fields.push(format!("and {more} more"));
        }
        let kind = match outcome {
            OutcomeKind::Applied | OutcomeKind::Pending => WarningKind::Merged,
            OutcomeKind::Conflict => WarningKind::Conflict,
            OutcomeKind::NotApplied => WarningKind::NotApplied,
        };
        warnings.push(Warning::new(kind, format!("{}: {reason}", fields.join(", "))));
    }
    warnings
}
