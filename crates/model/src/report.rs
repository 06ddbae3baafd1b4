//! Compliance reports.

use fasti_base::ids::{EntryHash, NetworkId, OfficeId};
use schemars::JsonSchema;
use serde::Serialize;

use crate::evidence::Evidence;
use crate::{AsOf, Compliance, DraftSummary, EvidenceView, PolicyView, SignatureView, WrittenView};

requests! {
    /// Which versions were approved, and who held them.
    Report(ReportQuery) for Anyone, query = true;
    /// The evidence from which a report is built.
    Evidence(EvidenceQuery) for Anyone, query = true;
    /// A short proof that offices received a policy's current version.
    ReceiptProofQuery {
        /// The policy ID, or an event's UID.
        policy: String,
        /// The point in history.
        as_of: AsOf,
    } for Anyone, query = true;
}

/// Requests a compliance report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReportQuery {
    /// A policy ID or an event's UID. `None` for all policies.
    pub policy: Option<String>,
    /// The point in history.
    pub as_of: AsOf,
    /// The cursor of a long report: its heads, and the last policy of the previous page.
    pub after: Option<(Vec<EntryHash>, String)>,
}

/// Requests the evidence for a whole report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EvidenceQuery {
    /// A policy ID or an event's UID. `None` for all policies.
    pub policy: Option<String>,
    /// The point in history.
    pub as_of: AsOf,
}

/// The response to a [`ReportQuery`].
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "boxing a variant would break the public API")]
pub enum Reported {
    /// A page of up to [`POLICIES_AT_ONCE`](crate::POLICIES_AT_ONCE) policies. A shorter page is the last.
    Report(ReportView),
    /// The caller must build the report from this evidence, because entries outside the report may have changed how
    /// this node evaluates those in it.
    Evidence(Box<Evidence>),
}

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
    /// Only in a report about the past: the names of the offices that the node has not heard from since then. Their entries
    /// could still change the report. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unheard: Vec<String>,
    /// The names of the offices whose systems have never confirmed a policy version, such as those without a system. Absent if
    /// there are none, and in JSON for one policy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub never_confirmed: Vec<String>,
    /// Sorted by event UID.
    #[schemars(with = "Vec<ReportedPolicy>")]
    pub policies: Vec<PolicyReport>,
    /// The erasures up to that point.
    pub erased: Vec<ErasedView>,
    /// Only if `limit` cut off further policies: the value of `after` for the next page.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub next: Option<String>,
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
    /// The edits that produced the version that was last adopted, or else the first proposal.
    pub written: Vec<WrittenView>,
    /// The offices in that version's audience, and since when each has held it. For a revoked policy, since when each
    /// has held the revocation. An office that was removed later stays listed.
    pub holders: Vec<HolderView>,
    /// The approved versions, and the published ones before the first approval, oldest first.
    pub versions: Vec<VersionReport>,
    /// The number of older unapproved versions that are not listed. A report about an earlier time has them.
    pub omitted_versions: u64,
}

/// A policy version, and the evidence from each office in its audience.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct VersionReport {
    /// A digest of the content.
    pub version: String,
    /// The version's title.
    pub title: String,
    /// False if it was published without an approval.
    pub approved: bool,
    /// Whether it is the adopted version, and neither canceled nor superseded at every office. `compliance` has the standing.
    pub current: bool,
    /// The approval, or the last edit.
    pub by: SignatureView,
    /// The last day for signing off, which ends in the network's time zone.
    pub implement_by: Option<String>,
    /// The sums over `offices`, without former members.
    pub totals: VersionTotals,
    /// Sorted by name.
    pub offices: Vec<OfficeEvidence>,
}

/// Numbers of offices.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct VersionTotals {
    /// The members in the audience.
    pub offices: u64,
    /// Those that received the version.
    pub received: u64,
    /// Those whose systems confirmed it.
    pub confirmed: u64,
    /// Those that signed it off.
    pub signed_off: u64,
    /// Those whose sign-off is overdue.
    pub overdue: u64,
}

/// One office's evidence for a policy version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct OfficeEvidence {
    /// The office's newest public key.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// Whether it is an auditor, which cannot sign off and is never overdue.
    pub auditor: bool,
    /// Whether it is a former member. Those are listed only if they received the version, or were removed after it.
    pub removed: bool,
    /// When its node had stored the version.
    pub received: Option<EvidenceView>,
    /// When every system that was sent the version had confirmed it. Null for an office without such systems.
    pub confirmed: Option<EvidenceView>,
    /// Its first sign-off of this wording, unless retracted.
    pub signed_off: Option<EvidenceView>,
    /// Whether the version is current, and the office has an overdue sign-off request.
    pub overdue: bool,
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
    /// The office's first descendant entry. Null if the only proof is a signed acknowledgment.
    pub entry: Option<EntryHash>,
}

/// A report with the standing and duties of each policy.
#[derive(Clone, Debug, PartialEq)]
pub struct DatedReport {
    /// The versions and their evidence.
    pub report: ReportView,
    /// One item for each of the report's policies. `None` in a bundle from release 0.1 or 0.2.
    pub compliance: Vec<Option<Compliance>>,
    /// The drafts, which are no part of the report. Only in an editor's overview.
    pub drafts: Vec<DraftSummary>,
}

impl DatedReport {
    /// Removes the policies, for writing the items of [`Self::to_json`] in batches.
    pub fn take_policies(&mut self) -> Vec<impl Serialize + use<>> {
        let pairs = self.report.policies.drain(..).zip(self.compliance.drain(..));
        pairs.map(|(policy, compliance)| ReportedPolicy { policy, compliance }).collect()
    }

    /// The report as JSON, with a `compliance` member in each policy.
    pub fn to_json(&self) -> serde_json::Value {
        let mut json = serde_json::json!(self.report);
        let policies = json["policies"].as_array_mut().into_iter().flatten();
        for (policy, compliance) in policies.zip(&self.compliance) {
            if compliance.is_some() {
                policy["compliance"] = serde_json::json!(compliance);
            }
        }
        json
    }
}

/// A policy as of a report.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "PolicyReport")]
struct ReportedPolicy {
    #[serde(flatten)]
    policy: PolicyReport,
    /// Its standing and each office's duties. Absent in a bundle from release 0.1 or 0.2.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Compliance")]
    compliance: Option<Compliance>,
}
