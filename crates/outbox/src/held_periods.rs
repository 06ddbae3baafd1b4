//! Decides when this office's systems hold today's [period](periods) of a policy, so that the office can sign a receipt for it.
//!
//! They do once one system holds the period, and no system lacks it. A system that a filter has left with outdated terms lacks it.
//! One that has dropped any version holds a cancellation.
//! One that never got the policy and awaits no delivery has no say, and neither has one with a pending change.

use fasti_base::disk::Pages;
use fasti_model::PeriodSubject;
use fasti_policy::parts;
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::rules::periods::{self, PeriodClaim};

use crate::current::Current;
use crate::interest::Interest;
use crate::queue::Queue;
use crate::row::{ConfirmedCopy, NotBinding, Row};
use crate::{Outbox, revision};

/// How one system's copy relates to a period.
#[derive(Clone, Copy, PartialEq)]
enum PeriodRelation {
    Holds,
    Lacks,
    NoSay,
}

/// A claim for each entry of the adopted version. Empty unless the systems hold today's period.
pub(crate) fn claims(outbox: &Outbox, policy: &Current<'_>) -> Vec<PeriodClaim> {
    let uid = &policy.uid;
    let State { log, calendars } = policy.state;
    let Some(record) = policy.own_record() else { return Vec::new() };
    let Some(adopted) = record.adopted() else { return Vec::new() };
    if calendars.awaits_merge(log, uid) {
        return Vec::new();
    }

    let begun = periods::up_to(record.timeline(), &log.origin(), calendars.today());
    let Some(period) = begun.last().filter(|last| last.until.is_none()) else {
        return Vec::new();
    };

    let source = adopted.newest_source();
    let judge = |queue| verdict(&outbox.pages, queue, policy, &source, period.subject);
    let verdicts: Vec<PeriodRelation> = outbox.queues.values().map(judge).collect();
    if verdicts.contains(&PeriodRelation::Lacks) || !verdicts.contains(&PeriodRelation::Holds) {
        return Vec::new();
    }

    let claim =
        |entry: Index| PeriodClaim { entry, digest: period.digest(&log.graph().node(entry).hash) };
    source.into_iter().map(claim).collect()
}

/// `source` has the entries of the adopted version.
fn verdict(
    pages: &Pages,
    queue: &Queue,
    policy: &Current<'_>,
    source: &[Index],
    subject: PeriodSubject,
) -> PeriodRelation {
    if queue.owes_parts(&parts::family(&policy.uid)) {
        return PeriodRelation::Lacks;
    }
    let is_queued = queue.slots.contains_key(&policy.uid);
    let row = Row::load(pages, queue.subscription.id, &policy.uid);
    let Some(holding) = &row.holding else {
        return if is_queued { PeriodRelation::Lacks } else { PeriodRelation::NoSay };
    };

    let interest = queue.subscription.as_ref().into();
    let has_content = holding.content == revision::content(policy, interest);
    if has_content && holding.ruling == revision::ruling(policy, interest) {
        return current_copy_verdict(policy, interest, source, subject);
    }

    // A system that has dropped the policy needs none of its later terms.
    let has_dropped = holding.ruling.status.is_some_and(NotBinding::is_ended)
        || row.confirmed_copy() == ConfirmedCopy::Canceled;
    match subject {
        PeriodSubject::Cancellation if has_dropped => return PeriodRelation::Holds,
        PeriodSubject::Stay | PeriodSubject::Supersession if has_dropped => {
            return PeriodRelation::NoSay;
        }
        _ => {}
    }

    // The connector had nothing to send, as mail has for a policy that is over.
    let revision = revision::digests(policy, interest).revision;
    let was_skipped = !is_queued && row.sent.revision == Some(revision);
    let is_outdated = queue.has_outdated_copy(&policy.uid);
    if was_skipped && !is_outdated { PeriodRelation::NoSay } else { PeriodRelation::Lacks }
}

/// The verdict for a system that has accepted all that its subscription sends.
fn current_copy_verdict(
    policy: &Current<'_>,
    interest: Interest<'_>,
    source: &[Index],
    subject: PeriodSubject,
) -> PeriodRelation {
    let carried = revision::entries(policy, interest);
    let has_version = source.iter().all(|entry| carried.contains(entry));

    let holds = match subject {
        PeriodSubject::Terms => has_version,
        PeriodSubject::Stay | PeriodSubject::Supersession => {
            // The plain working copy has only a `fasti:status` for either, and no cancellation, so that system may still apply it.
            let is_uninformed = interest.is_plain && interest.gets_working_copy();
            if is_uninformed && !policy.is_ended(interest) {
                return PeriodRelation::Lacks;
            }
            has_version || policy.is_ended(interest)
        }
        PeriodSubject::Cancellation => {
            let is_revoked =
                policy.own_record().is_some_and(|record| record.lifecycle.is_withdrawn());
            has_version || is_revoked || policy.is_ended(interest)
        }
    };
    if holds { PeriodRelation::Holds } else { PeriodRelation::NoSay }
}
