//! A policy's approval state, as the API and reports show it: [`describe`] builds the [`PolicyView`].
//!
//! - The working copy is *changed* if it differs from the adopted version.
//! - A version is identified by the digest of its content. Its *substance* is that content without the differences that make no new
//!   version, such as a guest's response.
//! - A decision is current until a later one replaces it. Concurrent decisions are all current, and the policy is disputed if they
//!   disagree.
//!
//! `rules.has_timelines` is off only while a report bundle of release 0.2 or earlier is verified. That report must come out as its
//! release computed it.

mod authorship;
mod views;

use std::cell::LazyCell;
use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_model::decisions::{Policy, StatementKind};
use fasti_model::{ApprovalView, PolicyView};
use fasti_policy as policy;
use fasti_replication::bodies::approval::{self, object, version};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

pub use self::authorship::{Refused, adopted_edits, authors, refused, retraction};
use self::views::{approved_versions, proposed_versions, rejections};
use super::{PolicyRecord, discards};
use crate::approvals;
use crate::calendars::working_copy::WorkingCopy;
use crate::rules::adoption::Scope;
use crate::rules::lifecycle::released::{self, LastAct, Succession};
use crate::rules::policies::label;
use crate::rules::succession;

/// The approval state, with the approved and proposed versions and the authors of the pending change.
pub(super) fn describe(record: &PolicyRecord<'_>) -> PolicyView {
    let state = record.scope.state;
    let WorkingCopy { uid, event, etag, .. } = record.working();
    let id = policy::id_in(uid, event.object()).unwrap_or_else(|| label(state, uid));

    let approved = approved_versions(state.log, &record.statements);
    let Comparison { content, version, changed } = compare_working_copy(record, &approved);
    let proposed =
        proposed_versions(state.log, &record.statements, &open_proposals(record, changed));

    let successor = successor(record);
    let succession = successor.as_ref().map_or(Succession::None, |found| found.succession);
    let last_act = if proposed.is_empty() { last_ending(record) } else { LastAct::Proposal };

    PolicyView {
        policy: id.to_owned(),
        uid: uid.to_owned(),
        title: event.title().to_owned(),
        etag: etag.to_owned(),
        content: object(&content),
        version,
        state: released::state(&record.lifecycle, succession, last_act, record.scope.rules),
        changed,
        changed_by: if changed { authorship::pending_authors(record) } else { Vec::new() },
        rejected: rejections(state.log, &record.statements),
        disputed: is_disputed(record, &approved, succession),
        approved,
        proposed,
        superseded_by: successor.map(|found| label(state, &found.uid).to_owned()),
        may: None,
    }
}

/// The proposed changes that were discarded without a decision. Empty while another change is pending.
pub fn discarded(record: &PolicyRecord<'_>) -> Vec<ApprovalView> {
    if record.reviewed().is_none_or(|view| view.changed) {
        return Vec::new();
    }
    proposed_versions(
        record.scope.state.log,
        &record.statements,
        &discards::proposals(record, None),
    )
}

/// The working copy, compared with the adopted version.
struct Comparison {
    /// Canonical JSON: the working copy, or the approved version with the same substance.
    content: Vec<u8>,
    /// The digest of `content`.
    version: String,
    /// Whether a change awaits approval.
    changed: bool,
}

fn compare_working_copy(record: &PolicyRecord<'_>, approved: &[ApprovalView]) -> Comparison {
    let rules = record.scope.rules;
    let working = record.working().event.object();
    let content = approval::content(working);
    let digest = version(&content);
    if approved.iter().any(|approval| approval.version == digest) {
        return Comparison { content, version: digest, changed: false };
    }

    // A guest's response, a default reminder or an unchanged publication makes no new version.
    let substance = LazyCell::new(|| approvals::substance(working, rules.ignoring));
    let is_same = |other: &Object| {
        substance.is_some() && *substance == approvals::substance(other, rules.ignoring)
    };
    if let Some(same) = approved.iter().find(|approval| is_same(&approval.content)) {
        let content = approval::content(&same.content);
        let version = version(&content);
        let changed = approved.iter().all(|approval| approval.version != version);
        return Comparison { content, version, changed };
    }

    let changed = match record.version_to_restore() {
        // The working copy equals none of the approved versions.
        _ if !approved.is_empty() => true,
        // Up to release 0.2, only a policy with a current approval could have a pending change.
        _ if !rules.has_timelines => false,
        // It is published or superseded.
        Some(adopted) => approval::content(adopted) != content && !is_same(adopted),
        // It has no adopted version to differ from, or every edit took effect at once.
        None => false,
    };
    Comparison { content, version: digest, changed }
}

/// The proposals that have been neither decided, retracted nor discarded.
fn open_proposals(record: &PolicyRecord<'_>, is_changed: bool) -> BTreeSet<Index> {
    let undecided = &record.statements.proposals;

    // Up to release 0.2, discarding a change left its proposal open.
    if !record.scope.rules.has_timelines {
        return undecided.clone();
    }

    let discarded_edits = is_changed.then(|| &record.pending().discarded);
    undecided - &discards::proposals(record, discarded_edits)
}

/// A policy that was approved in this one's place.
struct Successor {
    uid: String,
    succession: Succession,
}

/// `None` unless a successor was approved.
fn successor(record: &PolicyRecord<'_>) -> Option<Successor> {
    let statements = &*record.statements;
    let has_approval = statements.approvals().next().is_some();
    let supersessions =
        statements.decisions.iter().filter_map(|at| match &statements.accepted[at].kind {
            StatementKind::Superseded(uid) => Some((*at, uid)),
            _ => None,
        });

    // Concurrent successors arrive in any order, so the earliest timestamp wins.
    if let Some((_, uid)) = supersessions.min_by_key(|(at, _)| record.scope.time_order(*at)) {
        let succession = if has_approval { Succession::Contested } else { progress(record) };
        return Some(Successor { uid: uid.clone(), succession });
    }
    if !has_approval {
        return None;
    }

    // The 2024 policy is superseded, and a correction to it is approved later. That approval is now the only current decision,
    // but the successor still applies.
    let uid = succession::successors(record.scope, &record.uid).into_iter().next()?;
    Some(Successor { uid, succession: progress(record) })
}

/// See [`PolicyRecord::has_successor`].
pub(super) fn has_successor(record: &PolicyRecord<'_>) -> bool {
    successor(record).is_some_and(|found| found.succession != Succession::Contested)
}

/// How far an uncontested succession has come.
fn progress(record: &PolicyRecord<'_>) -> Succession {
    let successors = &record.timeline().successors;
    let has_started = successors.iter().any(|later| later.timeline.has_started(record.today));
    if has_started { Succession::Superseded } else { Succession::Scheduled }
}

/// The last act on a policy that has no open proposal.
fn last_ending(record: &PolicyRecord<'_>) -> LastAct {
    let Policy { accepted: statements, decisions, rejections, .. } = &*record.statements;
    let follows_decisions = |rejection: &Index| {
        decisions.iter().all(|decision| record.scope.precedes(*decision, *rejection))
    };
    if rejections.iter().any(follows_decisions) {
        return LastAct::Rejection;
    }

    let is_retracted = decisions.is_empty()
        && statements.values().any(|statement| matches!(statement.kind, StatementKind::Retracted));
    if is_retracted || has_current_revocation(&record.statements) {
        LastAct::Withdrawal
    } else {
        LastAct::None
    }
}

fn has_current_revocation(policy: &Policy) -> bool {
    policy.decisions.iter().any(|at| matches!(policy.accepted[at].kind, StatementKind::Revoked))
}

/// Whether a current approval is concurrent with a decision that contradicts it.
fn is_disputed(
    record: &PolicyRecord<'_>,
    approved: &[ApprovalView],
    succession: Succession,
) -> bool {
    if approved.is_empty() {
        return false;
    }

    has_rival_approvals(record.scope, approved)
        || succession == Succession::Contested
        || has_current_revocation(&record.statements)
        || is_approved_and_rejected(record.scope.state.log, &record.statements)
}

/// Whether approvers concurrently signed versions that differ in more than form.
fn has_rival_approvals(scope: Scope<'_>, approved: &[ApprovalView]) -> bool {
    // Up to release 0.2, any two digests were a dispute.
    if !scope.rules.has_timelines {
        return approved.len() > 1;
    }

    let mut neighbors = approved.windows(2);
    neighbors
        .any(|pair| policy::comparable(&pair[0].content) != policy::comparable(&pair[1].content))
}

/// Whether one approver rejected the version that another approved concurrently.
fn is_approved_and_rejected(log: &Replica, policy: &Policy) -> bool {
    for &rejection in &policy.rejections {
        let StatementKind::Rejected { content: rejected, .. } = &policy.accepted[&rejection].kind
        else {
            continue;
        };

        for approval in policy.approvals() {
            let StatementKind::Approved(approved) = &policy.accepted[&approval].kind else {
                continue;
            };
            if approved == rejected && !log.graph().is_ancestor(approval, &[rejection]) {
                return true;
            }
        }
    }
    false
}
