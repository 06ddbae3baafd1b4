//! A policy's approval state: its event, with the proposals and decisions about it.

use std::collections::{BTreeMap, BTreeSet};

use super::adoption::{Adoption, Basis, Scope, last_approval};
use super::discards;
use super::history::{self, signature};
use crate::base::error::{CommandError, Object};
use crate::events::event::unflatten;
use crate::events::parsed::Event;
use crate::model::{ApprovalView, PolicyState, PolicyView, RejectionView, SignatureView};
use crate::policy;
use crate::replication::log::graph::Index;
use crate::replication::replica::Replica;
use crate::replication::statement;
use crate::state::CalendarState;
use crate::state::approvals::{self, Ignoring, What, content, is_same_substance, object, version};
use crate::state::calendars::conflicts::Contest;
use crate::state::calendars::working_copy::WorkingCopy;

/// The event of a policy ID. Any other event can be named by its UID, but never shadows a policy.
pub(crate) fn find(
    log: &Replica,
    calendars: &CalendarState,
    id: &str,
) -> Result<WorkingCopy, CommandError> {
    match (calendars.event(log, &policy::uid(id)), calendars.event(log, id)) {
        (Some(policy), Some(_)) if id_of(log, calendars, id).is_some() => {
            Err(CommandError::NotAllowed(format!(
                "{id:?} is the ID of one policy and the UID of another; use {:?} for the first",
                policy.uid
            )))
        }
        (policy, event) => {
            policy.or(event).ok_or_else(|| CommandError::UnknownPolicy(id.to_owned()))
        }
    }
}

/// The policy ID of an event, or `None` for an ordinary event. Approved content counts too,
/// because a report bundle contains a successor's approval but not its edits.
pub(crate) fn id_of<'a>(log: &Replica, calendars: &CalendarState, uid: &'a str) -> Option<&'a str> {
    policy::candidate_id(uid)?;
    let approved = || {
        calendars.approvals().policy(uid)?.said.values().find_map(|said| match &said.what {
            What::Approved(content) => policy::id_in(uid, &content.object(log.graph())),
            _ => None,
        })
    };
    let declared = || policy::id_in(uid, calendars.event(log, uid)?.event.object());
    policy::id_of(uid).or_else(approved).or_else(declared)
}

/// The policy ID, or else the UID.
pub(crate) fn label<'a>(log: &Replica, calendars: &CalendarState, uid: &'a str) -> &'a str {
    id_of(log, calendars, uid).unwrap_or(uid)
}

/// The UIDs of all published policies, and of the events that the included entries decide on.
pub(crate) fn uids(
    log: &Replica,
    calendars: &CalendarState,
    includes: &dyn Fn(Index) -> bool,
) -> BTreeSet<String> {
    let mut published = calendars.projection().policy_uids();
    published.retain(|uid| id_of(log, calendars, uid).is_some());
    let decided = calendars.approvals().policies();
    let decided = decided.filter(|(_, policy)| policy.said.keys().any(|at| includes(*at)));
    published.into_iter().chain(decided.map(|(uid, _)| uid.clone())).collect()
}

/// The first `limit` of [`uids`] after a UID.
pub(crate) fn uids_after(
    log: &Replica,
    calendars: &CalendarState,
    after: &str,
    limit: usize,
) -> BTreeSet<String> {
    let decided = calendars.approvals().policies_after(after);
    let decided = decided.filter(|(_, policy)| !policy.said.is_empty());
    let mut found: BTreeSet<String> = decided.map(|(uid, _)| uid.clone()).take(limit).collect();
    let (prefix, mut published) = (policy::uid(""), Vec::new());
    let mut from = after.max(&prefix).to_owned();
    while published.len() < limit {
        // A disk cannot be read again from inside a range.
        let mut candidates = Vec::new();
        calendars.projection().each_uid(&from, |uid| {
            let is_candidate = uid.starts_with(&prefix);
            candidates.extend((is_candidate && uid != from).then_some(uid));
            is_candidate && candidates.len() < limit
        });
        let Some(last) = candidates.last() else { break };
        from.clone_from(last);
        published.extend(candidates.into_iter().filter(|uid| id_of(log, calendars, uid).is_some()));
    }
    found.extend(published);
    found.into_iter().take(limit).collect()
}

/// The current approval state, if the event exists.
pub(crate) fn current(log: &Replica, calendars: &CalendarState, uid: &str) -> Option<PolicyView> {
    let WorkingCopy { etag, event, .. } = calendars.event(log, uid)?;
    Some(state(log, calendars, uid, &event, &etag))
}

/// The adopted content, if only an approval can replace it with the working copy.
pub(crate) fn approved(log: &Replica, calendars: &CalendarState, uid: &str) -> Option<Object> {
    let Adoption { content, is_revoked, .. } = Scope::now(log, calendars).adoption(uid);
    content.filter(|_| !is_revoked)
}

/// `None` unless approvers disagree, or the event was edited after its approval.
pub(crate) fn contest(log: &Replica, calendars: &CalendarState, uid: &str) -> Option<Contest> {
    let policy = current(log, calendars, uid).filter(|policy| policy.changed || policy.disputed)?;
    Some(Contest { version: policy.version, is_disputed: policy.disputed })
}

/// Whether any accepted proposal or decision is about the event.
pub(crate) fn has_approvals(calendars: &CalendarState, uid: &str) -> bool {
    calendars.approvals().policy(uid).is_some_and(|policy| !policy.said.is_empty())
}

/// Whether erasing the event's history would void a proposal, a decision or a sign-off.
pub(crate) fn has_signatures(log: &Replica, calendars: &CalendarState, uid: &str) -> bool {
    let is_sign_off = |at| statement::is_sign_off(log.graph().node(at).kind) && log.is_accepted(at);
    has_approvals(calendars, uid) || history::entries(calendars, uid).into_iter().any(is_sign_off)
}

/// A policy that this one supersedes, and that erasing this one would bring back into effect.
pub(crate) fn superseded_by<'a>(
    log: &Replica,
    calendars: &'a CalendarState,
    uid: &str,
) -> Option<&'a str> {
    let scope = Scope::now(log, calendars);
    let would_return = |old: &&String| {
        scope.successors(old).iter().any(|new| new == uid) && !scope.adoption(old).is_revoked
    };
    calendars.approvals().predecessors(uid).find(would_return).map(String::as_str)
}

/// The approval state of one version of an event.
pub(crate) fn state(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    event: &Event,
    etag: &str,
) -> PolicyView {
    let subject = Subject { uid, event, etag, ignoring: Ignoring::ResponsesAndForm };
    let scope = Scope::now(log, calendars);
    describe(scope, subject, &scope.adoption(uid))
}

/// A version of an event, whose approval state is wanted.
#[derive(Clone, Copy)]
pub(crate) struct Subject<'a> {
    pub(crate) uid: &'a str,
    pub(crate) event: &'a Event,
    pub(crate) etag: &'a str,
    pub(crate) ignoring: Ignoring,
}

/// Like [`state`], with only the entries in a scope.
pub(crate) fn describe(scope: Scope<'_>, subject: Subject<'_>, adoption: &Adoption) -> PolicyView {
    let (Scope { log, calendars, includes }, policy) = (scope, &*scope.statements(subject.uid));
    let Subject { uid, event, etag, ignoring } = subject;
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
    if approved.iter().all(|other| other.version != version) {
        // A response, a default reminder or an unchanged publication does not make a new version.
        let mut candidates = approved.iter().map(|other| approvals::content(&other.content));
        if let Some(same) = candidates.find(|other| is_same_substance(other, &content, ignoring)) {
            (version, content) = (approvals::version(&same), same);
        }
    }
    let id = policy::id_in(uid, event.object()).unwrap_or_else(|| label(log, calendars, uid));
    let changed = match &adoption.content {
        _ if !approved.is_empty() => approved.iter().all(|other| other.version != version),
        Some(adopted) if ignoring == Ignoring::ResponsesAndForm && !adoption.is_revoked => {
            !is_same_substance(&approvals::content(adopted), &content, ignoring)
        }
        _ => false,
    };
    let discarded = if changed && ignoring == Ignoring::ResponsesAndForm {
        discards::edits(scope, uid, adoption, &reviews(log, policy))
    } else {
        BTreeSet::new()
    };
    let mut open = policy.proposals.clone();
    if ignoring == Ignoring::ResponsesAndForm {
        let edits = changed.then_some(&discarded);
        open = &open - &discards::proposals(scope, uid, adoption, policy, event.object(), edits);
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
    let is_change = |at: Index| {
        includes(at)
            && !discarded.contains(&at)
            && (adoption.basis == Basis::Approved || adoption.awaiting.contains(&at))
            && !(ignoring == Ignoring::ResponsesAndForm && history::only_sets_type(log, at))
    };
    let changed_by =
        if changed { pending_authors(log, calendars, policy, uid, &is_change) } else { Vec::new() };
    let differ = |pair: &[ApprovalView]| {
        ignoring != Ignoring::ResponsesAndForm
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
pub(crate) fn discarded(
    scope: Scope<'_>,
    view: &PolicyView,
    adoption: &Adoption,
) -> Vec<ApprovalView> {
    if view.changed {
        return Vec::new();
    }
    let policy = &*scope.statements(&view.uid);
    let found = discards::proposals(scope, &view.uid, adoption, policy, &view.content, None);
    proposed_versions(scope.log, policy, &found)
}

/// The decisions whose ancestors are no longer pending: approvals, and rejections that restored one.
pub(crate) fn reviews(log: &Replica, policy: &approvals::Policy) -> Vec<Index> {
    let mut approvals = Vec::from_iter(policy.approvals());
    if policy.decisions.iter().all(|at| matches!(policy.said[at].what, What::Superseded(_))) {
        approvals.extend(last_approval(log, policy).map(|(at, _)| at));
    }
    let restores = |at: &Index| {
        matches!(policy.said[at].what, What::Rejected { .. })
            && approvals.iter().any(|approval| log.graph().is_ancestor(*approval, &[*at]))
    };
    approvals.iter().copied().chain(policy.said.keys().copied().filter(restores)).collect()
}

/// The approval that an undo repeated in this entry, or else the entry itself. A repetition that
/// differs from the working copy has not reviewed the edits in between.
pub(crate) fn original_approval(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    policy: &approvals::Policy,
    entry: Index,
) -> Index {
    let What::Approved(approved) = &policy.said[&entry].what else { return entry };
    let mut earlier =
        policy.said.range(..entry).filter(|(at, _)| log.graph().is_ancestor(**at, &[entry]));
    let original =
        earlier.find(|(_, said)| matches!(&said.what, What::Approved(other) if other == approved));
    let approves_working_copy = || {
        history::fields_at(log, calendars, uid, |at| log.graph().is_ancestor(at, &[entry]))
            .is_some_and(|fields| {
                is_same_substance(
                    &approved.bytes(log.graph()),
                    &content(&unflatten(&fields)),
                    Ignoring::ResponsesAndForm,
                )
            })
    };
    original.filter(|_| !approves_working_copy()).map_or(entry, |(at, _)| *at)
}

/// The last unreviewed edit of each user.
fn pending_authors(
    log: &Replica,
    calendars: &CalendarState,
    policy: &approvals::Policy,
    uid: &str,
    includes: &dyn Fn(Index) -> bool,
) -> Vec<SignatureView> {
    let mut reviews = reviews(log, policy);
    if reviews.is_empty() {
        reviews.extend(&policy.rejections);
    }
    let is_pending = |at: &Index| includes(*at) && !log.graph().is_ancestor(*at, &reviews);
    let edits = history::edits(log, calendars, uid).into_iter().filter(is_pending);
    let mut authors: Vec<SignatureView> = edits.map(|at| signature(log, at)).collect();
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
