//! What the core knows from memory about a long read, so that another thread can do the reading.
//!
//! Writes wait while the engine works. So it answers a long read only with a read plan, which a reader executes: see
//! `reports::planned`. A plan names log entries, and copies none of their content. Making one reads no rows.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use fasti_base::actor::Actor;
use fasti_base::ids::{NetworkId, OfficeId};
use fasti_replication::log::graph::{Index, RecentHashes};
use fasti_replication::replica::Limits;
use jiff::civil::Date;

use crate::decisions::Policy;
use crate::read_cache::Caches;
use crate::{DutyView, SignatureView};

requests! {
    /// Prepare to read policies, a report or a history from a snapshot.
    PlanRead {
        /// The events to read.
        scope: ReadScope,
    } for Anyone, query = true;
    /// Prepare to read the outlines or the workbook rows of some policies.
    PlanPolicyCalendar {
        /// Policy IDs. Ask for at most [`PLANNED_POLICIES_MAX`] at a time.
        ids: Vec<String>,
    } for Anyone, query = true;
}

/// The maximum number of policies in one plan, which bounds a reader's memory.
pub const PLANNED_POLICIES_MAX: usize = 128;

/// A batch ends with the policy that brings its content to this size.
const PLANNED_BYTES: usize = 1 << 20;

/// The number of items up to the one whose size fills a batch, if one does.
pub fn full_batch(sizes: impl IntoIterator<Item = usize>) -> Option<usize> {
    let mut total = 0;
    for (position, size) in sizes.into_iter().enumerate() {
        total += size;
        if total >= PLANNED_BYTES {
            return Some(position + 1);
        }
    }
    None
}

/// The events that a read is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReadScope {
    /// One event, by policy ID or UID.
    One(String),
    /// Consecutive policies.
    Range(PolicyRange),
}

/// Policies in the order of their UIDs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PolicyRange {
    /// Only UIDs after this one.
    pub after: String,
    /// The maximum number of policies, clamped between 1 and [`PLANNED_POLICIES_MAX`]. Large policies lower it further.
    pub limit: usize,
    /// Only policies that await approval.
    pub proposed: bool,
    /// Only policies with an approved version.
    pub approved: bool,
}

impl PolicyRange {
    /// Whether the range has only policies with a proposal, or with an approval.
    pub fn is_filtered(&self) -> bool {
        self.proposed || self.approved
    }

    /// Whether a policy's statements pass the range's filters.
    pub fn matches(&self, policy: &Policy) -> bool {
        if self.proposed && policy.proposals.is_empty() {
            return false;
        }
        !self.approved || policy.approvals().next().is_some()
    }
}

/// The response to [`PlanRead`]. Execute it on a snapshot that was taken afterward.
#[derive(Clone, Debug)]
pub struct ReadPlan {
    /// The request's, with a range's limit lowered to one batch.
    pub scope: ReadScope,
    /// The user whose role and private events limit the read.
    pub actor: Actor,
    /// With `office` and `limits`, it opens a replica on the snapshot.
    pub network: NetworkId,
    /// This node's admitted key.
    pub office: OfficeId,
    /// Those of the engine's replica.
    pub limits: Limits,
    /// Unix time in milliseconds.
    pub time: i64,
    /// The log's length and its recent entries, when the plan was made.
    pub hashes: RecentHashes,
    /// Membership, settings, and the proposals and decisions about `uids` that `folded` does not replace.
    pub statements: BTreeSet<Index>,
    /// The engine's state of those of `uids` that have statements. Each statement quotes a whole version, which a reader
    /// would otherwise read and hash again.
    pub folded: BTreeMap<String, Arc<Policy>>,
    /// Their entries, which only a report replays.
    pub erasures: Vec<Index>,
    /// The events in scope that have proposals or decisions. For a range, up to one more than its limit.
    pub uids: Vec<String>,
    /// The readers' caches of policies' texts. `None` if the plan must not use them.
    pub caches: Option<Caches>,
    /// A `reports::head_start::HeadStart`, if the engine has decoded a long history that the reader can reuse.
    pub head_start: Option<Opaque>,
}

/// A value whose type belongs to a higher layer.
#[derive(Clone)]
pub struct Opaque(Arc<dyn Any + Send + Sync>);

impl Opaque {
    /// Erases a value's type.
    pub fn new(value: impl Any + Send + Sync) -> Self {
        Self(Arc::new(value))
    }

    /// The value, if it has this type.
    pub fn get<T: Any>(&self) -> Option<&T> {
        let value: &dyn Any = &*self.0;
        value.downcast_ref()
    }
}

impl fmt::Debug for Opaque {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Opaque")
    }
}

/// The response to [`PlanPolicyCalendar`]. Execute it on a snapshot that was taken afterward.
#[derive(Clone, Debug)]
pub struct PolicyCalendarPlan {
    /// Covers the requested policies and their predecessors.
    pub plan: ReadPlan,
}

/// A policy's days and duties at this office, without its content.
#[derive(Clone, Debug)]
pub struct PolicyOutline {
    /// The adopted title today, or a draft's.
    pub title: String,
    /// Whether approvers made conflicting decisions.
    pub disputed: bool,
    /// The first and last day of each run of days on which it is in force.
    pub spans: Vec<(Date, Option<Date>)>,
    /// The state of each sign-off request.
    pub duties: Vec<DutyView>,
    /// The last rejection and its reason, unless it concerns a draft that was submitted again.
    pub rejection: Option<(SignatureView, String)>,
    /// The authors and proposers of the changes that it refused. Empty if it refused the whole policy.
    pub rejected_authors: Vec<SignatureView>,
    /// Whether a change awaits approval.
    pub changed: bool,
    /// Whether an edit reverted a proposed change before any decision.
    pub discarded: bool,
    /// The work that users recently ended without a decision, newest first.
    pub ended: Vec<EndedWork>,
    /// The recent edits that overruled other users' values, newest first.
    pub overruled: Vec<crate::Overruling>,
    /// The earlier rejections that left other changes pending. A decision on those does not concern their authors.
    pub separate_rejections: Vec<SeparateRejection>,
    /// The offices and users whose work may have been rejected, ended or overruled. The lists above name no other authors.
    pub contributors: BTreeSet<(OfficeId, Option<String>)>,
}

/// A draft, a proposal or a pending change that another user retracted or discarded.
#[derive(Clone, Debug)]
pub struct EndedWork {
    /// The user who ended it, and the time.
    pub by: SignatureView,
    /// Whether its content is gone. Otherwise only its proposal has ended.
    pub is_discarded: bool,
    /// Whether the policy has no adopted version.
    pub is_draft: bool,
    /// Its authors and proposers, unless they have worked on the policy since.
    pub authors: Vec<SignatureView>,
}

/// A rejection of only some pending changes.
#[derive(Clone, Debug)]
pub struct SeparateRejection {
    /// The approver, and the time.
    pub by: SignatureView,
    /// The approver's explanation.
    pub reason: String,
    /// The authors and proposers of the changes that it refused.
    pub authors: Vec<SignatureView>,
}
