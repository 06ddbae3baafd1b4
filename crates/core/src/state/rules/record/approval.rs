//! A policy's approval state: its approved and proposed versions, and the authors of its pending change.
//!
//! A version is identified by the *digest* of its content. Its *substance* is that content without the differences that
//! make no new version, such as a guest's response. Flags in `scope.rules` are off when a report bundle from an older
//! release is verified, because its report must come out as that release computed it.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_policy::{self as policy, selection};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use super::{PolicyRecord, discards, pending};
use crate::model::{ApprovalView, PolicyView, RejectionView, SignatureView};
use crate::state::approvals::{self, What, object, version};
use crate::state::calendars::working_copy::WorkingCopy;
use crate::state::rules::adoption::Scope;
use crate::state::rules::history::{self, signature};
use crate::state::rules::lifecycle::released::{self, LastAct, Succession};
use crate::state::rules::policies::label;
use crate::state::rules::succession;

/// See [`PolicyRecord::view`].
pub(super) fn describe(record: &PolicyRecord<'_>) -> PolicyView {
    let Scope { log, calendars, .. } = record.scope;
    let WorkingCopy { uid, event, etag, .. } = record.working();
    let id = policy::id_in(uid, event.object()).unwrap_or_else(|| label(log, calendars, uid));

    let approved = approved_versions(log, &record.statements);
    let Comparison { content, version, changed } = compare_working_copy(record, &approved);
    let proposed = proposed_versions(log, &record.statements, &open_proposals(record, changed));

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
        state: released::state(&record.lifecycle, succession, last_act),
        changed,
        changed_by: if changed { pending_authors(record) } else { Vec::new() },
        rejected: rejections(log, &record.statements),
        disputed: is_disputed(record, &approved, succession),
        approved,
        proposed,
        superseded_by: successor.map(|found| label(log, calendars, &found.uid).to_owned()),
        may: None,
    }
}

/// The working copy, compared with the adopted version.
struct Comparison {
    /// Canonical JSON.
    content: Vec<u8>,
    version: String,
    /// Whether a change awaits approval.
    changed: bool,
}

fn compare_working_copy(record: &PolicyRecord<'_>, approved: &[ApprovalView]) -> Comparison {
    let rules = record.scope.rules;
    let working = record.working().event.object();
    let content = approvals::content(working);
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
        let content = approvals::content(&same.content);
        let version = version(&content);
        let changed = approved.iter().all(|approval| approval.version != version);
        return Comparison { content, version, changed };
    }

    let changed = match record.protected() {
        _ if !approved.is_empty() => true,
        Some(adopted) if rules.has_timelines => {
            approvals::content(adopted) != content && !is_same(adopted)
        }
        _ => false,
    };
    Comparison { content, version: digest, changed }
}

/// The proposals that have been neither decided, retracted nor discarded.
fn open_proposals(record: &PolicyRecord<'_>, is_changed: bool) -> BTreeSet<Index> {
    let undecided = &record.statements.proposals;
    if !record.scope.rules.has_timelines {
        return undecided.clone();
    }
    let discarded_edits = is_changed.then(|| &record.pending().discarded);
    undecided - &discards::proposals(record, discarded_edits)
}

struct Successor {
    uid: String,
    succession: Succession,
}

/// The policy that was approved in this one's place. `None` if there is none.
fn successor(record: &PolicyRecord<'_>) -> Option<Successor> {
    let statements = &*record.statements;
    let has_approval = statements.approvals().next().is_some();
    let supersessions =
        statements.decisions.iter().filter_map(|at| match &statements.said[at].what {
            What::Superseded(uid) => Some((*at, uid)),
            _ => None,
        });

    // Concurrent successors arrive in any order, so the earliest timestamp wins.
    if let Some((_, uid)) = supersessions.min_by_key(|(at, _)| record.scope.time_order(*at)) {
        let succession = if has_approval { Succession::Contested } else { Succession::Superseded };
        return Some(Successor { uid: uid.clone(), succession });
    }
    if !has_approval {
        return None;
    }

    // An approved correction replaces the successor's decision, but not its effect.
    let uid = succession::successors(record.scope, &record.uid).into_iter().next()?;
    Some(Successor { uid, succession: Succession::Superseded })
}

/// The last act on a policy that has no open proposal.
fn last_ending(record: &PolicyRecord<'_>) -> LastAct {
    let approvals::Policy { said, decisions, rejections, .. } = &*record.statements;
    let follows_decisions = |rejection: &Index| {
        decisions.iter().all(|decision| record.scope.precedes(*decision, *rejection))
    };
    if rejections.iter().any(follows_decisions) {
        return LastAct::Rejection;
    }

    let is_retracted = decisions.is_empty()
        && said.values().any(|statement| matches!(statement.what, What::TakenBack));
    if is_retracted || has_current_withdrawal(&record.statements) {
        LastAct::Withdrawal
    } else {
        LastAct::None
    }
}

fn has_current_withdrawal(policy: &approvals::Policy) -> bool {
    policy.decisions.iter().any(|at| matches!(policy.said[at].what, What::Withdrawn))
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

    let has_rival_approvals = if record.scope.rules.has_timelines {
        approved.windows(2).any(|pair| {
            policy::comparable(&pair[0].content) != policy::comparable(&pair[1].content)
        })
    } else {
        approved.len() > 1
    };
    has_rival_approvals
        || succession == Succession::Contested
        || has_current_withdrawal(&record.statements)
        || is_approved_and_rejected(record.scope.log, &record.statements)
}

/// The proposed changes that were discarded without a decision. Empty while another change is pending.
pub(crate) fn discarded(record: &PolicyRecord<'_>) -> Vec<ApprovalView> {
    if record.reviewed().is_none_or(|view| view.changed) {
        return Vec::new();
    }
    proposed_versions(record.scope.log, &record.statements, &discards::proposals(record, None))
}

/// The authors of the unreviewed edits.
fn pending_authors(record: &PolicyRecord<'_>) -> Vec<SignatureView> {
    authors(record.scope.log, pending_edits(record).into_iter())
}

/// The edits that an approval adopted, given the records just before it and with it.
pub(crate) fn adopted_edits(before: &PolicyRecord<'_>, after: &PolicyRecord<'_>) -> Vec<Index> {
    let remaining = after.pending();
    let stays_pending = |key: &str| remaining.changes.iter().any(|change| change.key == key);
    // One edit can write two changes, of which the approval selects one.
    let is_adopted_in_part = |edit: &Index| {
        let mut changes = before.pending().changes.iter();
        changes.any(|change| change.edits.contains(edit) && !stays_pending(&change.key))
    };

    let mut edits = pending_edits(before);
    edits.retain(|edit| !remaining.left_over.contains(edit) || is_adopted_in_part(edit));
    edits
}

/// The unreviewed edits.
fn pending_edits(record: &PolicyRecord<'_>) -> Vec<Index> {
    let scope = record.scope;
    let pending = record.pending();
    let decisions = pending.last_decisions(record);

    let mut edits =
        scope.late_edits(&record.uid, |at| !scope.log.graph().is_ancestor(at, &decisions));
    edits.retain(|at| record.lifecycle.needs_approval(*at));
    edits.retain(|at| !scope.has_no_author(&record.uid, *at));
    if scope.rules.has_timelines {
        edits.retain(|at| !pending.discarded.contains(at));
        edits.retain(|at| !history::only_sets_type(scope.log, *at));
    }

    edits.extend(&pending.left_over);
    edits
}

/// The changes that a rejection refused.
#[derive(Default)]
pub(crate) struct Refused {
    /// Their authors and proposers. Empty if it refused the whole policy.
    pub(crate) authors: Vec<SignatureView>,
    /// Whether it left other changes pending.
    pub(crate) is_partial: bool,
}

pub(crate) fn refused(record: &PolicyRecord<'_>, rejection: Index) -> Refused {
    let scope = record.scope;
    let What::Rejected { content, .. } = &record.statements.said[&rejection].what else {
        return Refused::default();
    };

    // The policy as the approver saw it, without the edit that reverted the rejected changes.
    let includes = |at| {
        at != rejection && scope.precedes(at, rejection) && !scope.is_written_with(at, rejection)
    };
    let before =
        PolicyRecord::at(Scope { includes: &includes, ..scope }, &record.uid, record.today);
    let Some(adopted) = before.protected() else { return Refused::default() };

    let substance =
        |version: &Object| approvals::substance(version, scope.rules.ignoring).unwrap_or_default();
    let rejected = content.object(scope.log.graph());
    let rejected_parts = selection::differences(&substance(adopted), &substance(&rejected));

    let mut edits = BTreeSet::new();
    let mut is_partial = false;
    for change in &before.pending().changes {
        if rejected_parts.contains_key(&change.key) {
            edits.extend(&change.edits - &change.carried);
        } else {
            is_partial = true;
        }
    }

    let entries = pending::first_proposals(&before, &edits).into_iter().chain(edits);
    Refused { authors: authors(scope.log, entries), is_partial }
}

/// The last of these entries by each user, oldest first.
pub(crate) fn authors(log: &Replica, entries: impl Iterator<Item = Index>) -> Vec<SignatureView> {
    let mut authors: Vec<SignatureView> = entries.map(|at| signature(log, at)).collect();
    authors.sort_by_key(|author| std::cmp::Reverse((author.time, author.entry)));
    let mut seen = BTreeSet::new();
    authors.retain(|author| seen.insert((author.office, author.person.clone())));
    authors.reverse();
    authors
}

fn rejections(log: &Replica, policy: &approvals::Policy) -> Vec<RejectionView> {
    let view = |at: &Index| match &policy.said[at].what {
        What::Rejected { content, reason } => Some(RejectionView {
            version: content.version(),
            content: content.object(log.graph()),
            reason: reason.clone(),
            by: signature(log, *at),
        }),
        _ => None,
    };
    let mut rejections: Vec<RejectionView> = policy.rejections.iter().filter_map(view).collect();
    rejections.sort_by_key(|rejection| (rejection.by.time, rejection.by.entry));
    rejections
}

/// Whether one approver rejected the version that another approved concurrently.
fn is_approved_and_rejected(log: &Replica, policy: &approvals::Policy) -> bool {
    let conflicts = |approval: Index, rejection: Index| {
        matches!(
            (&policy.said[&approval].what, &policy.said[&rejection].what),
            (What::Approved(approved), What::Rejected { content, .. }) if approved == content
        ) && !log.graph().is_ancestor(approval, &[rejection])
    };
    policy.rejections.iter().any(|at| policy.approvals().any(|approval| conflicts(approval, *at)))
}

/// The versions with a current approval, by digest.
fn approved_versions(log: &Replica, policy: &approvals::Policy) -> Vec<ApprovalView> {
    let mut versions = by_content(log, policy, &policy.decisions, |what| match what {
        What::Approved(content) => Some(content),
        _ => None,
    });
    versions.sort_by(|a, b| a.version.cmp(&b.version));
    versions
}

fn proposed_versions(
    log: &Replica,
    policy: &approvals::Policy,
    proposals: &BTreeSet<Index>,
) -> Vec<ApprovalView> {
    by_content(log, policy, proposals, |what| match what {
        What::Proposed(content) => Some(content),
        _ => None,
    })
}

/// Groups the live proposals or approvals by their content.
fn by_content<'a>(
    log: &Replica,
    policy: &'a approvals::Policy,
    live: &BTreeSet<Index>,
    content_of: impl Fn(&'a What) -> Option<&'a approvals::Quoted>,
) -> Vec<ApprovalView> {
    let mut groups: BTreeMap<Vec<u8>, Vec<Index>> = BTreeMap::new();
    for at in live {
        if let Some(content) = policy.said.get(at).and_then(|said| content_of(&said.what)) {
            groups.entry(content.bytes(log.graph()).into_owned()).or_default().push(*at);
        }
    }

    let view = |(content, entries): (Vec<u8>, Vec<Index>)| {
        let mut by: Vec<_> = entries.into_iter().map(|at| signature(log, at)).collect();
        by.sort_by_key(|signer| (signer.time, signer.entry));
        ApprovalView { version: version(&content), content: object(&content), by }
    };
    groups.into_iter().map(view).collect()
}
