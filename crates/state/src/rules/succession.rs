//! The policies that supersede a policy, and the approvals that end a supersession.
//!
//! The approval of a successor names the predecessors that it replaces. That approval is then also stored among each
//! predecessor's statements (its proposals and decisions), as a *supersession*. A later approval of the predecessor can bring it
//! back.

use std::collections::BTreeSet;

use fasti_model::decisions::{Policy, StatementKind};
use fasti_model::report_rules::Ignoring;
use fasti_replication::log::graph::Index;

use super::adoption::{Scope, approvals_in, withdrawals_in};
use crate::approvals::is_same_substance;

/// The UIDs of the policies that were approved to supersede this one, oldest first.
pub(crate) fn successors(scope: Scope<'_>, uid: &str) -> Vec<String> {
    if !scope.state.calendars.approvals().is_ever_superseded(uid) {
        return Vec::new();
    }
    let predecessor = &*scope.statements(uid);

    let mut lasting = Vec::new();
    for (&entry, statement) in &predecessor.accepted {
        let StatementKind::Superseded(successor) = &statement.kind else { continue };
        let supersession = Supersession { scope, predecessor, successor, entry };
        if !approvals_in(predecessor).any(|approval| supersession.is_ended_by(approval)) {
            lasting.push(supersession);
        }
    }

    lasting.sort_by_key(|supersession| scope.time_order(supersession.entry));
    lasting.iter().map(|supersession| supersession.successor.to_owned()).collect()
}

/// The successors, their successors, and so on.
pub fn all_successors(scope: Scope<'_>, uid: &str) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let mut unvisited = successors(scope, uid);
    while let Some(next) = unvisited.pop() {
        if next != uid && !found.contains(&next) {
            unvisited.extend(successors(scope, &next));
            found.insert(next);
        }
    }
    found
}

/// One successor's replacement of one predecessor.
struct Supersession<'a> {
    scope: Scope<'a>,
    /// The predecessor's statements.
    predecessor: &'a Policy,
    successor: &'a str,
    /// The successor's approval.
    entry: Index,
}

impl Supersession<'_> {
    /// Whether an approval of the predecessor brings it back.
    ///
    /// The 2025 travel policy supersedes that of 2024. Approving a corrected rate for 2024 only fixes the past, so the
    /// successor stays. Approving the 2024 policy unchanged can have no purpose but to bring it back.
    fn is_ended_by(&self, approval: Index) -> bool {
        let scope = self.scope;
        if !scope.precedes(self.entry, approval) {
            return false;
        }

        // It does if it supersedes the successor in turn. Below feature level 3, every approval does.
        let successor = scope.statements(self.successor);
        let supersedes_successor = successor.accepted.contains_key(&approval);
        if supersedes_successor || !scope.has_timelines(approval) {
            return true;
        }

        let Some(previous) = self.approval_before(approval) else { return false };
        if !self.have_same_content(previous, approval) {
            return false;
        }

        // A second approver's signature on a correction also repeats the content, but is not meant to end a valid successor.
        let repeats_correction = scope.precedes(self.entry, previous);
        let is_successor_revoked =
            withdrawals_in(&successor).any(|withdrawal| scope.precedes(withdrawal, approval));
        !repeats_correction || is_successor_revoked
    }

    fn approval_before(&self, approval: Index) -> Option<Index> {
        approvals_in(self.predecessor)
            .filter(|other| *other != approval && self.scope.precedes(*other, approval))
            .max_by_key(|other| self.scope.rank(*other))
    }

    fn have_same_content(&self, one: Index, other: Index) -> bool {
        let graph = self.scope.state.log.graph();
        let StatementKind::Approved(one) = &self.predecessor.accepted[&one].kind else {
            return false;
        };
        let StatementKind::Approved(other) = &self.predecessor.accepted[&other].kind else {
            return false;
        };
        is_same_substance(&one.bytes(graph), &other.bytes(graph), Ignoring::ResponsesAndForm)
    }
}
