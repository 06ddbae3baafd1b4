//! Compliance reports.

use schemars::JsonSchema;
use serde::Serialize;

use super::{AsOf, PolicyView, SignatureView, WrittenView};
use crate::ids::{EntryHash, NetworkId, OfficeId};

/// The approved versions of policies, and the offices that held them.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[schemars(rename = "Report")]
pub struct ReportView {
    /// The network's ID.
    pub network: NetworkId,
    /// The office that generated the report.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// The generation time (Unix milliseconds).
    pub made: i64,
    /// The requested point in history.
    pub as_of: AsOf,
    /// The newest entries covered. Pass them as `as_of` to reproduce the report at any node.
    pub heads: Vec<EntryHash>,
    /// Sorted by event UID.
    pub policies: Vec<PolicyReport>,
    /// The erasures up to that point.
    pub erased: Vec<ErasedView>,
}

/// An erasure in a report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "Erased")]
pub struct ErasedView {
    /// Who asked for it.
    #[serde(flatten)]
    pub by: SignatureView,
    /// The number of events.
    pub events: u64,
}

/// A policy as of a report.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct PolicyReport {
    /// Its approval.
    #[serde(flatten)]
    pub policy: PolicyView,
    /// The edits that produced the approved version, or the latest version if none is approved.
    pub written: Vec<WrittenView>,
    /// The member offices, and since when each has held that version.
    pub holders: Vec<HolderView>,
}

/// Evidence that an office held a version of a policy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "Holder")]
pub struct HolderView {
    /// The office's public key.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// The latest time at which it can have received the version, by its own clock (Unix milliseconds). Null without
    /// evidence.
    pub since: Option<i64>,
    /// The office's first descendant entry, which is the proof. Null if the proof is a signed acknowledgment.
    pub entry: Option<EntryHash>,
}
