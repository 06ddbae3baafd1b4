//! Requests that carry out a user's whole act on a policy, and the facts that say which acts that user may take.

use fasti_base::error::{Condition, Object};
use fasti_policy::PolicyKind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

requests! {
    /// Create or edit a policy, and then propose it or send it back. All of that happens, or none of it.
    SavePolicy {
        /// The policy ID, or an event's UID.
        policy: String,
        /// The type with which the terms are published. The default is a start for a new policy, and otherwise an update.
        kind: Option<PolicyKind>,
        /// The fields to publish, as in a payload.
        terms: Option<Object>,
        /// A merge patch for the policy's event, which follows the terms.
        patch: Option<Object>,
        /// What follows the edits.
        next: AfterSave,
        /// The precondition on the policy. `Absent` creates it.
        condition: Condition,
    } for Office;
    /// Return the caller's pending changes to the adopted version.
    DiscardChanges {
        /// The policy ID, or an event's UID.
        policy: String,
        /// Whether other users' changes go too.
        all: bool,
        /// The precondition on the policy.
        condition: Condition,
    } for Office;
}

/// The last step of a [`SavePolicy`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AfterSave {
    /// The edits count like any others.
    Nothing,
    /// The edits await approval, and are proposed.
    Propose,
    /// The edits are an approver's correction of a request, which is rejected with them.
    SendBack {
        /// The explanation for the request's authors.
        reason: String,
    },
}

/// A policy as the author of a request saw it.
#[derive(Clone, Debug)]
pub struct SeenPolicy {
    /// The policy ID, or an event's UID.
    pub policy: String,
    /// The precondition on its ETag or revision.
    pub condition: Condition,
}

/// What the caller may do with a policy, beyond the actions in `may`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PolicyRights")]
pub struct RightsView {
    /// Who lacks the approver role. Absent if the caller is an approver.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "MissingRole")]
    pub missing_role: Option<MissingRole>,
    /// Whether the caller can end an open proposal.
    pub retract: bool,
    /// Whether the policy was adopted, and the caller can revoke it.
    pub revoke: bool,
    /// Whether the caller can begin or end a stay.
    pub suspend: bool,
    /// The names of the `pending_changes` that the four-eyes rule lets the caller approve.
    pub approvable_changes: Vec<String>,
    /// The names of the `pending_changes` that the caller discards as their own.
    pub own_changes: Vec<String>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// Who lacks a role that both a user and their office need.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum MissingRole {
    /// This office.
    Office,
    /// Only the user.
    User,
}
