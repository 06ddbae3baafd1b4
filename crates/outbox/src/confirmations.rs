//! Decides when this office's external systems have confirmed a policy version, so that the office can sign a receipt for it.
//!
//! A version is named by its entries: edits and approvals. A system has a version once it has accepted that content, and none of
//! the policy's generated events (its meeting and deadlines) is outstanding. A version is confirmed once one system has it, and
//! no system without it has a delivery of that policy outstanding. An office that lacks the time zone of a policy's meeting cannot
//! deliver that meeting, so it confirms nothing of the policy.

use std::collections::BTreeSet;

use fasti_base::ids::EntryHash;
use fasti_base::mutation::{Mutation, is};
use fasti_model::systems::{Attempt, DeliveryState};
use fasti_policy::parts;
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::rules::periods::PeriodClaim;
use fasti_state::rules::{effective, history, policies};

use crate::current::Current;
use crate::recent::RecentPolicies;
use crate::row::{Holding, Row};
use crate::{Outbox, held_periods, revision};

/// The edits and approvals whose content a new attempt carries. A meeting or a deadline carries its policy's.
pub fn carried_entries(state: State<'_>, attempt: &Attempt) -> Vec<EntryHash> {
    let uid = effective::source(state.calendars, &attempt.delivery.uid);
    let current = Current::of(state, &uid, attempt.delivery.state);
    let entries = revision::entries(&current, attempt.subscription.as_ref().into());
    let entries =
        BTreeSet::from_iter(entries.into_iter().map(|at| state.log.graph().node(at).hash));
    // A withdrawal has no content.
    if entries.is_empty() { history::heads(state, &uid) } else { Vec::from_iter(entries) }
}

/// What this office's systems hold of the policies that a step affected.
#[derive(Default)]
pub struct Confirmations {
    /// The entries of versions, with their policies' UIDs.
    pub entries: Vec<(Index, String)>,
    /// The periods of those policies that the systems hold.
    pub periods: Vec<PeriodClaim>,
}

/// One system's state of a policy.
struct SystemCopy {
    /// Whether a delivery of the policy or of a part is queued.
    is_outstanding: bool,
    /// The entries whose content it has.
    entries: Vec<Index>,
}

/// Notes the policies whose meetings this office cannot show, for its confirmations and its status.
pub(crate) fn follow_unknown_zones(outbox: &mut Outbox, state: State<'_>) {
    let uids = || state.calendars.dated().unknown_zones().keys();
    if !uids().eq(&outbox.without_meeting) {
        outbox.without_meeting = uids().cloned().collect();
        outbox.status_changed = true;
    }
}

/// Checks the policies that this step affected. Its changes must be queued.
pub fn take(outbox: &mut Outbox, state: State<'_>, recent: &mut RecentPolicies) -> Confirmations {
    let affected = std::mem::take(&mut outbox.confirmations_to_check);
    let mut policies: BTreeSet<String> =
        affected.iter().filter_map(|uid| policy_of(outbox, state, uid)).collect();
    policies.retain(|uid| !outbox.without_meeting.contains(uid));

    let mut confirmed = Confirmations::default();
    for uid in &policies {
        let copies = system_copies(outbox, state, recent, uid);
        let accepted: BTreeSet<Index> =
            copies.iter().flat_map(|copy| &copy.entries).copied().collect();
        for at in accepted {
            let is_awaited =
                copies.iter().any(|copy| copy.is_outstanding && !copy.entries.contains(&at));
            if !is_awaited {
                confirmed.entries.push((at, uid.clone()));
            }
        }

        if !copies.is_empty() {
            let policy = recent.read(state, uid, DeliveryState::Settled);
            confirmed.periods.extend(held_periods::claims(outbox, &policy));
            recent.keep(policy);

            // In a backlog, the delivered policies would otherwise evict those in flight, whose confirmations come next.
            let is_delivered = copies.iter().all(|copy| !copy.is_outstanding);
            if is_delivered && !outbox.watch.contains(uid) {
                recent.demote(uid);
            }
        }
    }
    confirmed
}

/// The UID of a part's policy. Any other UID is returned as it is.
fn policy_of(outbox: &Outbox, state: State<'_>, uid: &str) -> Option<String> {
    let source = effective::source(state.calendars, uid);
    if !parts::is_part(&source) {
        return Some(source);
    }
    // The part was removed, so only the record of its deliveries still names its policy.
    outbox.queues.keys().find_map(|id| Row::load(&outbox.pages, *id, &source).sent.policy)
}

/// Each system's state of a policy. Empty if none has accepted any version.
fn system_copies(
    outbox: &Outbox,
    state: State<'_>,
    recent: &mut RecentPolicies,
    uid: &str,
) -> Vec<SystemCopy> {
    let holdings: Vec<Option<Holding>> =
        outbox.queues.keys().map(|id| Row::load(&outbox.pages, *id, uid).holding).collect();
    if holdings.iter().all(Option::is_none) {
        return Vec::new();
    }

    let family = parts::family(uid);
    let mut loaded = None;
    // Without approvals, a delivery of the last edits leaves no other entry to confirm.
    let all_entries = (!policies::has_approvals(state.calendars, uid))
        .then(|| state.calendars.documents().latest(state.log.graph(), uid));

    let mut copies = Vec::new();
    for (queue, holding) in outbox.queues.values().zip(holdings) {
        let interest = queue.subscription.as_ref().into();
        let is_outstanding = queue.slots.contains_key(uid) || queue.owes_parts(&family);
        let Some(Holding { content, mut entries, .. }) = holding else {
            copies.push(SystemCopy { is_outstanding, entries: Vec::new() });
            continue;
        };

        // A new entry needs no delivery if the system already has its content.
        let has_all = all_entries.as_ref() == Some(&entries);
        let may_have_newer_entries = !is_outstanding && !has_all;
        if may_have_newer_entries || is(Mutation::ConfirmUnsent) {
            let current =
                loaded.get_or_insert_with(|| recent.read(state, uid, DeliveryState::Settled));
            if content == revision::content(current, interest) || is(Mutation::ConfirmUnsent) {
                entries.extend(revision::entries(current, interest));
            }
        }
        copies.push(SystemCopy { is_outstanding, entries });
    }

    if let Some(current) = loaded {
        recent.keep(current);
    }
    copies
}
