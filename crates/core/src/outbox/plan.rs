//! Compares what a system holds with what it should hold. The result does not depend on why the event was marked.

use fasti_base::mutation::{Mutation, is};
use fasti_events::policy_terms::Policy;
use fasti_policy::PolicyKind;
use fasti_replication::log::graph::Index;

use super::desired::{Desired, Presence};
use super::line::Slot;
use super::origin::Origin;
use super::revision;
use super::row::{Row, Standing};
use super::transitions::Transition;
use crate::model::systems::DeliveryState;

const START: &str = PolicyKind::Start.as_str();
const UPDATE: &str = PolicyKind::Update.as_str();
const END: &str = PolicyKind::End.as_str();
const CANCEL: &str = PolicyKind::Cancel.as_str();

/// What the node knows of a system's copy of an event.
pub(super) struct Known<'a> {
    pub(super) row: Row,
    /// The row's cursor, or else the subscription's.
    pub(super) cursor: Index,
    pub(super) queued: Option<&'a Slot>,
    pub(super) origin: Option<Origin>,
    /// Whether the node may have delivered the event after the backup that it was restored from.
    pub(super) is_forgotten: bool,
}

/// The delivery that brings a system up to date.
pub(super) struct Plan {
    /// `None` if the system needs none.
    pub(super) kind: Option<&'static str>,
    /// Whether the system must drop the event, and gets none of its content.
    pub(super) is_recall: bool,
    /// Set if a plain callback gets a start before this end: the cursor from which the end is then still due.
    pub(super) after_start: Option<Index>,
}

pub(super) fn plan(known: &Known<'_>, desired: &Desired<'_>) -> Plan {
    let Known { row, queued, origin, is_forgotten, .. } = known;
    let is_recall = is_recalled(known, desired);
    let may_have_arrived = queued.is_some() || *is_forgotten;
    let kind = match desired.presence {
        _ if is_recall => {
            let kind = if desired.current.is_policy() { CANCEL } else { "event_cancel" };
            row.is_live().unwrap_or(true).then_some(kind)
        }
        Presence::Live => live_kind(known, desired),
        Presence::Withheld => match row.is_live() {
            // A canceled copy can still have text that was erased since.
            Some(is_live) => {
                is_live || desired.sent(&row.sent).erased_before > row.sent.erased_before
            }
            None => may_have_arrived,
        }
        .then_some(desired.kind),
        Presence::Gone { is_announced } => {
            let knows_uid = may_have_arrived || row.confirmed.is_some() || origin.is_some();
            (is_announced || knows_uid).then_some(desired.kind)
        }
        Presence::Ignored => None,
    };
    let after_start = (kind == Some(END) && desired.interest.is_plain).then(|| {
        let starts = open(known, desired).filter(|found| found.kind == PolicyKind::Start);
        let reinstated = || is_reinstated(row, desired).then_some(known.cursor);
        starts.map(|start| start.at + 1).max().or_else(reinstated)
    });
    Plan { kind, is_recall, after_start: after_start.flatten() }
}

/// Whether a delivery of this type would tell the system something new. Replays do not ask.
pub(super) fn is_news(known: &Known<'_>, desired: &Desired<'_>, kind: &str) -> bool {
    let (Known { row, queued, .. }, Desired { current, interest, .. }) = (known, desired);
    let filter = interest.filter;
    if desired.revision().is_none() || desired.presence == Presence::Withheld && queued.is_none() {
        return true;
    }
    if row.sent.revision != desired.revision() {
        return row.sent.revision.is_some()
            || queued.is_some()
            || !predates_subscription(known, desired);
    }
    let holding = match queued {
        Some(slot) => slot.flying.as_ref().and_then(|flight| flight.holding.as_ref()),
        None => row.holding.as_ref(),
    };
    let Some(holding) = holding else { return !interest.is_plain };
    // Systems act on an end even if they knew its date.
    let is_awaited =
        kind == END || PolicyKind::ALL.iter().any(|other| !filter.accepts(other.as_str()));
    if holding.content != revision::content(current, *interest)
        || is_awaited
            && !holding.kinds.contains(kind)
            && (current.is_retyped() || filter.approved && kind == END)
    {
        return true;
    }
    // CloudEvents are sent for each change and when it settles, and one version has only one content.
    let is_change = match filter.approved {
        true => row.sent.decision.is_some_and(|sent| Some(sent) != current.last_decision()),
        false => !current.is_retyped(),
    };
    let settles = holding.is_tentative && current.state_for(*interest) != DeliveryState::Tentative;
    !interest.is_plain && (is_change || settles || queued.is_some())
}

/// Whether the approved version predates the subscription, and nothing was adopted since.
fn predates_subscription(known: &Known<'_>, desired: &Desired<'_>) -> bool {
    let Desired { current, interest, presence, .. } = desired;
    interest.filter.approved
        && *presence == Presence::Live
        && current.has_versions()
        && !(current.is_approved_as_is() && current.is_retyped())
        && current.last_decision() < Some(known.cursor)
        && open(known, desired).next().is_none()
}

/// Outside the filter's calendars, a copy is canceled if its delivery rested on a discarded change, or if Fasti made it
/// and the event is canceled. Guests and the calendar that the event came from get its current state instead.
fn is_recalled(known: &Known<'_>, desired: &Desired<'_>) -> bool {
    let (current, target) = (desired.current, &desired.subscription.target);
    if !desired.is_elsewhere() || known.origin == Some(Origin::Original) {
        return false;
    }
    let is_stray = known.origin == Some(Origin::Copy)
        && !(target.is_mail() || current.has_versions())
        && current.state_for(desired.interest) == DeliveryState::Cancelled;
    is_stray
        || desired.voids(&known.row.sent) && !(target.mails_attendees() || target.is_import_only())
}

fn live_kind(known: &Known<'_>, desired: &Desired<'_>) -> Option<&'static str> {
    let (row, Desired { current, interest, kind: newest, .. }) = (&known.row, desired);
    let (ruling, is_plain) = (row.ruling(), interest.is_plain);
    let is_first = ruling.is_none() && *newest == UPDATE && desired.matches(START);
    if is_first && current.arrives_late(*interest) {
        return Some(START);
    }
    let is_live_policy = current.is_policy() && *newest != CANCEL;
    let kind = filtered(known, desired).or_else(|| {
        // Whatever its filter, a system learns of rulings and of discarded changes.
        let is_outdated = current.has_versions()
            && ruling
                .as_ref()
                .is_some_and(|ruling| *ruling != revision::ruling(current, *interest))
            || desired.voids(&row.sent) && desired.is_in_scope();
        let wanted = [newest, UPDATE, START].into_iter().find(|kind| interest.filter.accepts(kind));
        let wanted = wanted.filter(|_| is_live_policy || current.is_policy() && !is_plain);
        is_outdated.then_some(wanted.unwrap_or(newest))
    })?;
    if !is_live_policy {
        // Plain callbacks dispatch on the type, and ignore the state.
        return Some(if is_plain && current.is_ended(*interest) { newest } else { kind });
    }
    if is_reinstated(row, desired) {
        return Some(if is_plain && kind == END { END } else { START });
    }
    // A decision alone must not look like a second start.
    let is_repeat = is_plain
        && kind == START
        && ruling.is_some()
        && !current.is_retyped()
        && !open(known, desired).any(|found| found.kind == PolicyKind::Start);
    Some(if is_repeat && interest.filter.accepts(UPDATE) { UPDATE } else { kind })
}

/// The type that the filter selects, from the newest change or from the undelivered transitions.
fn filtered(known: &Known<'_>, desired: &Desired<'_>) -> Option<&'static str> {
    let Desired { current, interest, kind: newest, .. } = *desired;
    let matched = desired.matches(newest).then_some(newest);
    // Plain callbacks dispatch on the type, so an update must not replace an undelivered start.
    let may_hide = interest.is_plain && newest == UPDATE;
    if matched.is_some() && !may_hide
        || !current.tracks_history(interest.filter)
        || is(Mutation::LastTypeOnly)
    {
        return matched;
    }
    // An end that was moved or removed since must not end the policy at the receiver.
    let end = current.event_for(interest).policy().and_then(Policy::end);
    let is_boundary = |found: &Transition| {
        found.kind == PolicyKind::Start || found.kind == PolicyKind::End && found.end == end
    };
    let best = open(known, desired)
        .max_by_key(|found| (is_boundary(found), found.kind != PolicyKind::Cancel, found.at));
    let Some(best) = best else { return matched };
    let is_named = !interest.filter.accepts(newest) || may_hide && is_boundary(best);
    Some(if is_named { best.kind.as_str() } else { newest })
}

/// The transitions that match the filter and were not delivered.
fn open<'a>(known: &Known<'_>, desired: &Desired<'a>) -> impl Iterator<Item = &'a Transition> {
    let cursor = known.cursor;
    desired.current.transitions(desired.interest).filter(move |found| found.at >= cursor)
}

/// Whether the system takes starts, and was last told to drop the policy.
fn is_reinstated(row: &Row, desired: &Desired<'_>) -> bool {
    row.ruling().and_then(|ruling| ruling.status).is_some_and(Standing::is_ended)
        && desired.interest.filter.accepts(START)
}

impl Known<'_> {
    /// Records in the row that the desired state may arrive. Returns whether that changed it.
    pub(super) fn note_sent(&mut self, desired: &Desired<'_>, plan: &Plan) -> bool {
        let mut sent = desired.sent(&self.row.sent);
        // A recall stays in effect, also for retries, until the event enters the filter's calendars.
        if plan.is_recall {
            sent.history = self.row.sent.history;
        }
        std::mem::replace(&mut self.row.sent, sent) != self.row.sent
    }
}
