//! Requests that publish, approve and read policies, and their responses.

use fasti_base::error::{Condition, Object};
use fasti_policy::PolicyEvent;
use fasti_replication::bodies::approval::FourEyes;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Act, EventText, PolicyState, SignatureView};

requests! {
    /// Publish a policy event.
    Publish(PolicyEvent) for Office;
    /// Request approval of a policy's current version.
    Propose {
        /// The policy ID, or an event's UID.
        policy: String,
        /// The precondition on the policy's event.
        condition: Condition,
    } for Office;
    /// Approve a policy's current version.
    Approve {
        /// The policy ID, or an event's UID.
        policy: String,
        /// The policies that it supersedes.
        supersedes: Vec<String>,
        /// The precondition on the policy's event.
        condition: Condition,
    } for Approver;
    /// Refuse a proposal, or revert a pending change to the approved version.
    Reject {
        /// The policy ID, or an event's UID.
        policy: String,
        /// The explanation for the change's authors.
        reason: String,
        /// The precondition on the working copy.
        condition: Condition,
    } for Approver;
    /// Record that this office has implemented a version of a policy.
    SignOff {
        /// The policy ID, or an event's UID.
        policy: String,
        /// The version's digest. The default is the version in force.
        version: Option<String>,
        /// A note that all offices can read. May be empty.
        note: String,
    } for Office;
    /// Set whether a policy's author or proposer may also approve it.
    FourEyes(FourEyes) for Admin;
    /// A policy and its approval.
    Policy {
        /// The policy ID, or an event's UID.
        policy: String,
    } for Anyone, query = true;
    /// A page of policies, sorted by UID.
    Policies {
        /// The last UID of the previous page. Empty for the first page.
        after: String,
        /// Only policies that await approval.
        proposed: bool,
        /// Only policies with an approved version.
        approved: bool,
    } for Anyone, query = true;
}

/// The maximum number of policies in one response. Each takes the core about 50 µs, during which other requests wait.
pub const POLICIES_AT_ONCE: usize = 100;

/// A policy and its approval.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Policy")]
pub struct PolicyView {
    /// The publisher's policy ID, or the event's UID.
    pub policy: String,
    /// The event's UID.
    pub uid: String,
    /// The current title.
    pub title: String,
    /// The event's current entity tag.
    pub etag: String,
    /// The content that an approval would sign now, without derived properties.
    #[schemars(with = "EventText")]
    pub content: Object,
    /// A digest of `content`.
    pub version: String,
    /// The approval state.
    pub state: PolicyState,
    /// Whether a change to the adopted version awaits approval.
    pub changed: bool,
    /// Whether approvers made conflicting concurrent decisions. Approve or revoke again to settle it.
    pub disputed: bool,
    /// The approved version. There are several only in a dispute.
    pub approved: Vec<ApprovalView>,
    /// The versions that await a decision.
    pub proposed: Vec<ApprovalView>,
    /// The authors of the pending change, each with their last edit, oldest first. Absent if there is none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changed_by: Vec<SignatureView>,
    /// The rejections since the last other decision, oldest first. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rejected: Vec<RejectionView>,
    /// The policy that replaced this one.
    pub superseded_by: Option<String>,
    /// The actions that the caller may take now. Absent if the request has no user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<Act>")]
    pub may: Option<Vec<Act>>,
}

impl PolicyView {
    /// Whether a proposal or a pending change awaits a decision.
    pub fn can_be_rejected(&self) -> bool {
        self.changed || !self.proposed.is_empty()
    }
}

/// A version of a policy, and its signatures.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Approval")]
pub struct ApprovalView {
    /// A digest of `content`.
    pub version: String,
    /// The signed content, without derived properties.
    #[schemars(with = "EventText")]
    pub content: Object,
    /// The signatures, oldest first.
    pub by: Vec<SignatureView>,
}

/// A rejected version of a policy.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Rejection")]
pub struct RejectionView {
    /// A digest of `content`.
    pub version: String,
    /// The rejected content, without derived properties.
    #[schemars(with = "EventText")]
    pub content: Object,
    /// The approver's explanation.
    pub reason: String,
    /// The approver.
    pub by: SignatureView,
}

/// An office's record that it has implemented a policy version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "RecordedSignOff")]
pub struct SignOffView {
    /// The publisher's policy ID, or the event's UID.
    pub policy: String,
    /// The event's UID.
    pub uid: String,
    /// A digest of the version's content.
    pub version: String,
    /// Who signed off, and when.
    pub by: SignatureView,
    /// The note, if there is one.
    pub note: Option<String>,
    /// True if the office had already signed off this version. The response then describes the first sign-off.
    pub repeated: bool,
}
