//! Offices' signed statements in a report, and the confirmations of a policy's periods that follow from them.

use fasti_base::ids::{EntryHash, OfficeId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A signed statement in a report.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "Evidence")]
pub struct EvidenceView {
    /// The time by the office's clock (Unix milliseconds).
    pub time: i64,
    /// The entry's hash. Null for an acknowledgment from an office that could not write receipts.
    pub entry: Option<EntryHash>,
    /// Whether the office's removal voided the entry.
    pub cut_off: bool,
    /// Sign-offs only: the user, if the office recorded one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub person: Option<String>,
    /// Sign-offs only: the note, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub note: Option<String>,
}

/// Whether one office's systems took what applied there on some consecutive days.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct PeriodConfirmation {
    /// The office's newest public key.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// What the systems had to take.
    pub subject: PeriodSubject,
    /// The first day. Null if the period begins with the policy.
    pub from: Option<String>,
    /// The last day. Null if the period has not ended.
    pub until: Option<String>,
    /// What the log shows.
    pub state: ConfirmationState,
    /// The office's first receipt for the period's terms, even under an earlier version. Null without one.
    pub evidence: Option<EvidenceView>,
    /// Whether that receipt is from a later day than the period's first, the adoption of its terms and the office's admission.
    pub late: bool,
}

/// What a policy's period means for an office's systems.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PeriodSubject {
    /// The original terms, or those of an amendment.
    Terms,
    /// The policy is suspended.
    Stay,
    /// A successor applies instead.
    Supersession,
    /// The policy is canceled or revoked.
    Cancellation,
}

/// What the log shows about an office's systems in one period. The best state sorts first.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ConfirmationState {
    /// The office signed that its systems took it.
    Confirmed,
    /// The office may have run release 0.7 or earlier, which signs only for whole versions.
    NotRecorded,
    /// The office signed no receipt for it in time, or has no system.
    Unconfirmed,
}
