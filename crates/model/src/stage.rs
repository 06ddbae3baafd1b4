//! A policy's stage: what approvers have decided.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What approvers have decided about a policy. It is the same at every office and on every day, unlike the standing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PolicyStage {
    /// It has not been proposed, or its first proposal was retracted.
    Draft,
    /// Its first proposal awaits a decision.
    Proposed,
    /// An approver rejected its first proposal. Rejecting a change leaves the stage as it was.
    Rejected,
    /// It was adopted without an approval.
    Published,
    /// An approver signed a version.
    Approved,
    /// An approver revoked it.
    Revoked,
}

/// A policy's stage, and the decisions that it still needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StageView {
    /// What approvers have decided.
    pub stage: PolicyStage,
    /// Whether a change to the adopted version, or a new proposal of a revoked policy, awaits approval.
    pub pending: bool,
    /// Whether approvers made conflicting concurrent decisions.
    pub disputed: bool,
}

impl PolicyStage {
    /// The word for it in JSON and in text.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Draft => "draft",
            Self::Proposed => "proposed",
            Self::Rejected => "rejected",
            Self::Published => "published",
            Self::Approved => "approved",
            Self::Revoked => "revoked",
        }
    }

    /// Whether the policy is published or approved.
    pub const fn is_adopted(self) -> bool {
        matches!(self, Self::Published | Self::Approved)
    }
}

impl fmt::Display for PolicyStage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(self.as_str())
    }
}
