//! A policy's approval state: its approved and proposed versions, and the authors of its pending change.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_policy::{self as policy, selection};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use super::{PolicyRecord, discards, pending};
use crate::model::{ApprovalView, PolicyState, PolicyView, RejectionView, SignatureView};
use crate::state::approvals::{self, What, content, object, version};
use crate::state::calendars::working_copy::WorkingCopy;
use crate::state::rules::adoption::{Basis, Scope};
use crate::state::rules::history::{self, signature};
use crate::state::rules::policies::label;

pub(super) fn describe(record: &PolicyRecord<'_>) -> PolicyView {
    let (scope, policy, ignoring) =
        (record.scope, &*record.statements, record.scope.rules.ignoring);
    let Scope { log, calendars, .. } = scope;
    let WorkingCopy { uid, event, etag, .. } = record.working();
    let mut approved = by_content(log, policy, &policy.decisions, |what| match what {
        What::Approved(content) => Some(content),
        _ => None,
    });
    approved.sort_by(|a, b| a.version.cmp(&b.version));
    let decisions = || policy.decisions.iter().map(|at| (*at, &policy.said[at].what));
    let successors = decisions().filter_map(|(at, what)| match what {
        What::Superseded(successor) => Some((log.graph().node(at), successor)),
        _ => None,
    });
    // Concurrent successors arrive in any order, so the earliest timestamp wins.
    let superseded_by = successors
        .min_by_key(|(node, _)| (node.time, node.hash))
        .map(|(_, successor)| label(log, calendars, successor).to_owned());
    let is_contested = !approved.is_empty() && superseded_by.is_some();
    // An approved correction replaces the successor's decision, but not its effect.
    let lasting = || Some(label(log, calendars, scope.successors(uid).first()?).to_owned());
    let superseded_by = superseded_by.or_else(|| lasting().filter(|_| !approved.is_empty()));
    let is_withdrawn = decisions().any(|(_, what)| matches!(what, What::Withdrawn));
    let is_taken_back = policy.decisions.is_empty()
        && policy.said.values().any(|statement| matches!(statement.what, What::TakenBack));
    let follows_decisions = |rejection: &Index| {
        policy.decisions.iter().all(|at| log.graph().is_ancestor(*at, &[*rejection]))
    };
    let mut content = content(event.object());
    let mut version = version(&content);
    // A response, a default reminder or an unchanged publication does not make a new version.
    let fields = LazyCell::new(|| approvals::substance(event.object(), ignoring));
    let is_same =
        |other: &Object| fields.is_some() && *fields == approvals::substance(other, ignoring);
    if approved.iter().all(|other| other.version != version)
        && let Some(same) = approved.iter().find(|other| is_same(&other.content))
    {
        content = approvals::content(&same.content);
        version = approvals::version(&content);
    }
    let id = policy::id_in(uid, event.object()).unwrap_or_else(|| label(log, calendars, uid));
    let changed = match &record.adopted {
        _ if !approved.is_empty() => approved.iter().all(|other| other.version != version),
        Some(adopted) if scope.rules.has_timelines && !record.is_revoked => {
            approvals::content(adopted) != content && !is_same(adopted)
        }
        _ => false,
    };
    let none = BTreeSet::new();
    let has_discards = changed && scope.rules.has_timelines;
    let discarded = if has_discards { &record.pending().discarded } else { &none };
    let mut open = policy.proposals.clone();
    if scope.rules.has_timelines {
        open = &open - &discards::proposals(record, changed.then_some(discarded));
    }
    let proposed = proposed_versions(log, policy, &open);
    let state = if !approved.is_empty() && superseded_by.is_none() || is_contested {
        PolicyState::Approved
    } else if superseded_by.is_some() {
        PolicyState::Superseded
    } else if !proposed.is_empty() {
        PolicyState::Proposed
    } else if policy.rejections.iter().any(follows_decisions) {
        PolicyState::Rejected
    } else if is_withdrawn || is_taken_back {
        PolicyState::Withdrawn
    } else {
        PolicyState::Draft
    };
    let changed_by = if changed { pending_authors(record, discarded) } else { Vec::new() };
    let differ = |pair: &[ApprovalView]| {
        !scope.rules.has_timelines
            || policy::comparable(&pair[0].content) != policy::comparable(&pair[1].content)
    };
    PolicyView {
        policy: id.to_owned(),
        uid: uid.to_owned(),
        title: event.title().to_owned(),
        etag: etag.to_owned(),
        content: object(&content),
        state,
        changed,
        changed_by,
        rejected: rejections(log, policy),
        disputed: approved.windows(2).any(differ)
            || is_approved_and_rejected(log, policy)
            || is_contested
            || !approved.is_empty() && is_withdrawn,
        version,
        approved,
        proposed,
        superseded_by,
        may: None,
    }
}

/// The proposed changes that were discarded without a decision. Empty while another change is pending.
pub(crate) fn discarded(record: &PolicyRecord<'_>) -> Vec<ApprovalView> {
    if record.reviewed().is_none_or(|view| view.changed) {
        return Vec::new();
    }
    proposed_versions(record.scope.log, &record.statements, &discards::proposals(record, None))
}

/// The authors of the unreviewed edits.
fn pending_authors(record: &PolicyRecord<'_>, discarded: &BTreeSet<Index>) -> Vec<SignatureView> {
    let (log, pending) = (record.scope.log, record.pending());
    let decisions = pending.last_decisions(record);
    let has_no_author = |at: Index| {
        record.scope.has_no_author(&record.uid, at)
            || record.scope.rules.has_timelines && history::only_sets_type(log, at)
    };
    let is_change = |at: &Index| {
        !log.graph().is_ancestor(*at, &decisions)
            && !discarded.contains(at)
            && (record.basis == Basis::Approved || record.awaiting.contains(at))
            && !has_no_author(*at)
    };
    let edits = record.scope.edits(&record.uid).into_iter().filter(is_change);
    authors(log, edits.chain(pending.left_over.iter().copied()))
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
    let (scope, graph) = (record.scope, record.scope.log.graph());
    let includes = |at| {
        at != rejection && scope.precedes(at, rejection) && !scope.is_written_with(at, rejection)
    };
    let before =
        PolicyRecord::at(Scope { includes: &includes, ..scope }, &record.uid, record.today);
    let (What::Rejected { content, .. }, Some(adopted)) =
        (&record.statements.said[&rejection].what, before.protected())
    else {
        return Refused::default();
    };
    let [old, new] = [adopted, &content.object(graph)].map(|version| {
        approvals::substance(version, record.scope.rules.ignoring).unwrap_or_default()
    });
    let refused = selection::differences(&old, &new);
    let (changes, others): (Vec<_>, Vec<_>) =
        before.pending().changes.iter().partition(|change| refused.contains_key(&change.key));
    let edits = changes.into_iter().flat_map(|change| &change.edits - &change.carried).collect();
    let entries = pending::first_proposals(&before, &edits).into_iter().chain(edits);
    Refused { authors: authors(scope.log, entries), is_partial: !others.is_empty() }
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
