//! The statements that offices have made about policies: proposals, approvals, rejections, revocations and retractions.
//!
//! Each is kept in memory as a [`PolicyStatement`].
//!
//! An entry's verdict can change. So a [`Policy`] keeps every statement in `all`, and derives its decisions from the accepted
//! ones, which are in `accepted`.
//!
//! An approval can supersede other policies. If Boston approves HR-2 in place of HR-1, the one entry is stored twice: as
//! `Approved` with HR-2, and as `Superseded` with HR-1.
//!
//! Admins can turn the four-eyes rule off.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use fasti_base::error::Object;
use fasti_base::ids::{OfficeId, OfficeIdentity};
use fasti_events::event::Flat;
use fasti_events::origin::INVITE;
use fasti_events::personal::{self, Aspect};
use fasti_events::{event, responses};
use fasti_model::decisions::{Policy, PolicyStatement, Quoted, StatementKind};
use fasti_model::report_rules::Ignoring;
use fasti_policy::comparable;
use fasti_replication::bodies::approval::{Approval, FourEyes, Reject, UNSIGNED, object};
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::Verdict;

/// Whether two events, each as a statement quotes it, are the same version of a policy.
pub fn is_same_substance(one: &[u8], other: &[u8], ignoring: Ignoring) -> bool {
    if one == other {
        return true;
    }

    let Some(fields) = substance(&object(one), ignoring) else { return false };
    Some(fields) == substance(&object(other), ignoring)
}

/// An event's *substance*: the fields by which versions are compared. `None` if only equal bytes are the same version.
pub fn substance(event: &Object, ignoring: Ignoring) -> Option<Flat> {
    let mut event = match ignoring {
        Ignoring::Nothing => return None,
        Ignoring::Responses => event.clone(),
        Ignoring::ResponsesAndForm => comparable(event),
    };
    event.retain(|name, _| !UNSIGNED.contains(&name.as_str()));

    // Personal settings are no part of a version, and neither is an override that had nothing else.
    let settings = Aspect::COMMON.map(|aspect| aspect.take(&mut event));
    let recurrence_ids = settings.iter().flat_map(personal::occurrences_in).collect();
    personal::remove_empty_overrides(&mut event, &recurrence_ids);

    // Attendees' responses are left out too.
    let mut fields = event::flatten(&event).ok()?;
    fields.retain(|path, _| !responses::is_response(path) && path != INVITE);
    Some(fields)
}

/// The author of a proposal or a decision.
#[derive(Clone, Copy)]
pub(crate) struct Author {
    pub(crate) key: OfficeId,
    /// The office's first key.
    pub(crate) office: OfficeIdentity,
    /// Whether the office had the approver's role as of the entry.
    pub(crate) is_approver: bool,
    /// Whether the entry's feature level lets it retract the proposals of the office's other keys.
    pub(crate) spans_keys: bool,
}

/// A recorded revocation or retraction.
pub(crate) struct Withdrawal {
    pub(crate) at: Index,
    /// Whether it was recorded as an approver's revocation.
    pub(crate) is_revocation: bool,
}

/// The statements about all policies.
#[derive(Clone, Debug, Default)]
pub struct Approvals {
    /// By UID. Readers on other threads share them.
    policies: BTreeMap<String, Arc<Policy>>,
    /// The entries that turn the four-eyes rule on or off, with any verdict.
    four_eyes: BTreeMap<Index, FourEyes>,
    /// By successor, the policies that any of its approvals names.
    predecessors: BTreeMap<String, BTreeSet<String>>,
    /// The size of the quoted content that is in memory.
    cache_bytes: usize,
}

impl Approvals {
    /// Whether there is a statement about this policy, with any verdict.
    pub fn knows(&self, uid: &str) -> bool {
        self.policies.contains_key(uid)
    }

    /// The statements about the event with this UID. `None` if it has none.
    pub fn policy(&self, uid: &str) -> Option<&Policy> {
        self.policies.get(uid).map(Arc::as_ref)
    }

    /// A policy's statements, for [`Self::replace`].
    pub fn share(&self, uid: &str) -> Option<Arc<Policy>> {
        self.policies.get(uid).cloned()
    }

    /// The policies that have statements, in the order of their UIDs.
    pub fn policies(&self) -> impl Iterator<Item = (&String, &Policy)> {
        self.policies.iter().map(|(uid, policy)| (uid, &**policy))
    }

    /// Like [`Self::policies`], for the UIDs after this one.
    pub fn policies_after(&self, uid: &str) -> impl Iterator<Item = (&String, &Policy)> {
        let later = self.policies.range::<str, _>((Bound::Excluded(uid), Bound::Unbounded));
        later.map(|(uid, policy)| (uid, &**policy))
    }

    /// The policies whose end may depend on this one's start.
    pub fn predecessors(&self, uid: &str) -> impl Iterator<Item = &String> {
        self.predecessors.get(uid).into_iter().flatten()
    }

    /// The predecessors of these policies, their predecessors, and so on.
    pub fn all_predecessors(&self, uids: &BTreeSet<String>) -> BTreeSet<String> {
        let mut found = BTreeSet::new();
        let mut unvisited = Vec::from_iter(uids);
        while let Some(uid) = unvisited.pop() {
            for predecessor in self.predecessors(uid) {
                if found.insert(predecessor.clone()) {
                    unvisited.push(predecessor);
                }
            }
        }
        found
    }

    /// The policies that any approval names as this one's successors, their successors, and so on.
    pub fn all_successors<'a>(&'a self, uid: &'a str) -> BTreeSet<&'a str> {
        let mut found = BTreeSet::new();
        let mut unvisited = vec![uid];
        while let Some(next) = unvisited.pop() {
            for (_, statement) in self.statements(next) {
                if let StatementKind::Superseded(successor) = &statement.kind
                    && found.insert(successor.as_str())
                {
                    unvisited.push(successor);
                }
            }
        }
        found
    }

    /// Whether any approval, with any verdict, names the policy's successor or predecessor.
    pub fn is_in_succession(&self, uid: &str) -> bool {
        self.predecessors.contains_key(uid) || self.is_ever_superseded(uid)
    }

    /// Whether any approval, with any verdict, supersedes the policy.
    pub(crate) fn is_ever_superseded(&self, uid: &str) -> bool {
        self.statements(uid)
            .any(|(_, statement)| matches!(statement.kind, StatementKind::Superseded(_)))
    }

    /// The statements about these policies, and the decisions about all their successors, with any verdict.
    pub fn entries_for<'a>(&'a self, uids: impl Iterator<Item = &'a String>) -> BTreeSet<Index> {
        let wanted = BTreeSet::from_iter(uids);
        let mut entries = BTreeSet::new();
        let mut seen = wanted.clone();
        let mut unvisited = Vec::from_iter(wanted.clone());
        while let Some(uid) = unvisited.pop() {
            for (at, statement) in self.statements(uid) {
                if let StatementKind::Superseded(successor) = &statement.kind
                    && seen.insert(successor)
                {
                    unvisited.push(successor);
                }

                let is_decision = matches!(
                    statement.kind,
                    StatementKind::Superseded(_)
                        | StatementKind::Approved(_)
                        | StatementKind::Revoked
                );
                if is_decision || wanted.contains(uid) {
                    entries.insert(*at);
                }
            }
        }
        entries
    }

    /// A policy's statements that concern no other policy: all except the approvals that supersede it or a predecessor.
    pub fn entries_only_for(&self, uid: &str) -> impl Iterator<Item = Index> {
        let supersedes = move |at: &Index| {
            self.predecessors(uid)
                .filter_map(|old| self.policy(old))
                .any(|old| old.all.contains_key(at))
        };
        let own = self
            .statements(uid)
            .filter(|(_, statement)| !matches!(statement.kind, StatementKind::Superseded(_)));
        own.map(|(at, _)| *at).filter(move |at| !supersedes(at))
    }

    /// A policy's statements with any verdict, in order of arrival.
    fn statements<'a>(
        &'a self,
        uid: &str,
    ) -> impl Iterator<Item = (&'a Index, &'a PolicyStatement)> + use<'a> {
        self.policy(uid).into_iter().flat_map(|policy| &policy.all)
    }

    /// Takes a policy's statements from another state with the same entries.
    pub fn replace(&mut self, uid: &str, policy: &Arc<Policy>) {
        self.policies.insert(uid.to_owned(), Arc::clone(policy));
    }

    pub(crate) fn set_four_eyes(&mut self, at: Index, setting: FourEyes) {
        self.four_eyes.insert(at, setting);
    }

    /// The entries that turn the four-eyes rule on or off.
    pub fn four_eyes_settings(&self) -> impl Iterator<Item = Index> {
        self.four_eyes.keys().copied()
    }

    /// Whether the four-eyes rule is on. It is unless all the latest accepted settings turn it off.
    pub fn is_four_eyes_on(&self, graph: &Graph) -> bool {
        self.four_eyes_disabled_by(graph, |at| graph.node(at).verdict == Verdict::Accepted)
            .is_none()
    }

    /// The setting that turned the four-eyes rule off, if the included settings leave it off.
    pub fn four_eyes_disabled_by(
        &self,
        graph: &Graph,
        includes: impl Fn(Index) -> bool,
    ) -> Option<Index> {
        // The latest settings are those that no other one descends from. If they disagree, the rule stays on.
        let mut latest = Vec::new();
        for (&at, setting) in self.four_eyes.iter().rev() {
            if includes(at) && !graph.is_ancestor(at, &latest) {
                if setting.on {
                    return None;
                }
                latest.push(at);
            }
        }
        latest.into_iter().min_by_key(|at| (graph.node(*at).time, graph.node(*at).hash))
    }

    /// The policy's last accepted statement.
    pub fn last(&self, uid: &str) -> Option<Index> {
        self.policies.get(uid)?.accepted.last_key_value().map(|(at, _)| *at)
    }

    /// Whether an office has an accepted proposal among `parents` and their ancestors.
    pub(crate) fn has_proposed(
        &self,
        graph: &Graph,
        office: &OfficeId,
        uid: &str,
        parents: &[Index],
    ) -> bool {
        let Some(policy) = self.policies.get(uid) else { return false };
        policy.accepted.iter().any(|(at, statement)| {
            statement.by == *office
                && matches!(statement.kind, StatementKind::Proposed(_))
                && graph.is_ancestor(*at, parents)
        })
    }

    /// These offices' revocations and retractions, with any verdict.
    pub(crate) fn withdrawals_by(&self, offices: &BTreeSet<OfficeId>) -> Vec<Withdrawal> {
        let all = self.policies.values().flat_map(|policy| &policy.all);
        all.filter(|(_, statement)| offices.contains(&statement.by))
            .filter_map(|(&at, statement)| match statement.kind {
                StatementKind::Revoked => Some(Withdrawal { at, is_revocation: true }),
                StatementKind::Retracted => Some(Withdrawal { at, is_revocation: false }),
                _ => None,
            })
            .collect()
    }

    /// Records an entry's statement. Call [`Self::rebuild`] afterward if the entry or its descendants were recorded before.
    pub(crate) fn record(&mut self, graph: &Graph, author: Author, body: &Approval, at: Index) {
        let Author { key, office, is_approver, spans_keys } = author;
        let uid = body.uid();
        let statement = |kind| PolicyStatement { by: key, kind, office, spans_keys };
        let content = Quoted::new(at, body.quoted(), &mut self.cache_bytes);

        match body {
            Approval::Propose(_) => {
                self.add(graph, uid, statement(StatementKind::Proposed(content)), at);
            }
            Approval::Approve(approval) => {
                self.add(graph, uid, statement(StatementKind::Approved(content)), at);
                for old in &approval.supersedes {
                    self.predecessors.entry(uid.to_owned()).or_default().insert(old.clone());
                    self.add(graph, old, statement(StatementKind::Superseded(uid.to_owned())), at);
                }
            }
            Approval::Withdraw(_) => {
                // An approver's withdrawal is a revocation. Any other is a retraction.
                let kind =
                    if is_approver { StatementKind::Revoked } else { StatementKind::Retracted };
                self.add(graph, uid, statement(kind), at);
            }
            Approval::Retract(_) => self.add(graph, uid, statement(StatementKind::Retracted), at),
            Approval::Reject(Reject { reason, .. }) => {
                let kind = StatementKind::Rejected { content, reason: reason.clone() };
                self.add(graph, uid, statement(kind), at);
            }
        }
    }

    /// Stores a statement with one policy. Only an accepted one affects its decisions.
    pub(crate) fn add(&mut self, graph: &Graph, uid: &str, statement: PolicyStatement, at: Index) {
        let policy = Arc::make_mut(self.policies.entry(uid.to_owned()).or_default());
        policy.all.insert(at, statement.clone());
        if graph.node(at).verdict == Verdict::Accepted {
            policy.add(graph, statement, at);
        }
    }

    /// Derives a policy's decisions again, after the verdict of one of its statements has changed.
    pub(crate) fn rebuild(&mut self, graph: &Graph, uid: &str) {
        let Some(policy) = self.policies.get_mut(uid) else { return };
        let all = Arc::unwrap_or_clone(std::mem::take(policy)).all;
        for (at, statement) in all {
            self.add(graph, uid, statement, at);
        }
    }
}
