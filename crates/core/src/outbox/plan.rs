//! Compares what a system holds with what it should hold. The result depends only on an [`Input`], and not on why the
//! event was marked.

mod input;
#[cfg(test)]
mod tests;

use fasti_base::mutation::{Mutation, is};
use fasti_policy::PolicyKind;
use fasti_replication::log::graph::Index;

pub(super) use self::input::{Digests, Input, Known, Presence, Queue, Selection, System, Version};
use super::origin::Origin;
use super::row::Standing;
use super::transitions::Transition;
use crate::model::systems::{DeliveryState, Filter};

const START: &str = PolicyKind::Start.as_str();
const UPDATE: &str = PolicyKind::Update.as_str();
const END: &str = PolicyKind::End.as_str();
const CANCEL: &str = PolicyKind::Cancel.as_str();

/// The delivery that brings a system up to date.
#[derive(Debug, PartialEq)]
pub(super) struct Plan {
    /// `None` if the system needs none.
    pub(super) kind: Option<&'static str>,
    /// Whether the system must drop the event, and gets none of its content.
    pub(super) is_recall: bool,
    /// Set if a plain callback gets a start before this end: the cursor from which the end is then still due.
    pub(super) after_start: Option<Index>,
}

pub(super) fn plan(input: &Input<'_>) -> Plan {
    let Input { system, known, version } = input;
    let is_recall = is_recalled(input);
    let may_have_arrived = known.queue != Queue::Absent || known.is_forgotten;
    let kind = match (version.presence, known.row.is_live()) {
        (_, Some(false)) if is_recall => None,
        _ if is_recall => Some(if version.is_policy { CANCEL } else { "event_cancel" }),
        (Presence::Ignored, _) => None,
        (Presence::Live, _) => live_kind(input),
        (Presence::Withheld, None) => may_have_arrived.then_some(version.kind),
        // A canceled copy can still have text that was erased since.
        (Presence::Withheld, Some(false)) => {
            (version.erased_before > known.row.sent.erased_before).then_some(version.kind)
        }
        (Presence::Gone { is_announced: false }, None) => {
            (may_have_arrived || known.origin.is_some()).then_some(version.kind)
        }
        (Presence::Withheld | Presence::Gone { .. }, _) => Some(version.kind),
    };
    let after_start = (kind == Some(END) && system.is_plain).then(|| {
        let reinstated = || is_reinstated(input).then_some(known.cursor);
        undelivered_starts(input).map(|start| start.at + 1).max().or_else(reinstated)
    });
    Plan { kind, is_recall, after_start: after_start.flatten() }
}

/// Whether a delivery of this type would tell the system something new. Replays do not ask.
///
/// A system without `digests` gets every change, even one that leaves the content as it is.
pub(super) fn is_news(input: &Input<'_>, digests: Option<Digests>, kind: &str) -> bool {
    let Input { system, known: Known { row, queue, .. }, version } = input;
    let Some(digests) = digests else { return true };
    let holding = match (row.sent.revision, *queue) {
        (_, Queue::Absent) if version.presence == Presence::Withheld => return true,
        (None, Queue::Absent) => return !predates_subscription(input),
        (sent, _) if sent != Some(digests.revision) => return true,
        (_, Queue::Absent) => row.holding.as_ref(),
        (_, Queue::Queued(in_flight)) => in_flight,
    };
    let Some(holding) = holding else { return !system.is_plain };
    if holding.content != digests.content
        || !holding.kinds.contains(kind) && awaits_type(input, kind)
    {
        return true;
    }
    // CloudEvents are sent for each change and when it settles, and one version has only one content.
    let is_change = match system.filter.approved {
        true => row.sent.decision.is_some_and(|sent| Some(sent) != version.last_decision),
        false => !version.is_retyped,
    };
    let settles = holding.is_tentative && version.state != DeliveryState::Tentative;
    !system.is_plain && (is_change || settles || *queue != Queue::Absent)
}

/// Whether a system that holds the content under another type needs it again under this one.
fn awaits_type(Input { system, version, .. }: &Input<'_>, kind: &str) -> bool {
    let filters_types = PolicyKind::ALL.iter().any(|other| !system.filter.accepts(other.as_str()));
    match kind {
        // Systems act on an end even if they knew its date.
        END => version.is_retyped || system.filter.approved,
        _ => version.is_retyped && filters_types,
    }
}

/// Whether the approved version predates the subscription, and nothing was adopted since.
fn predates_subscription(input: &Input<'_>) -> bool {
    let Input { system, known, version } = input;
    let is_republished = version.is_approved_as_is && version.is_retyped;
    system.filter.approved
        && version.presence == Presence::Live
        && version.has_versions()
        && !is_republished
        && version.last_decision < Some(known.cursor)
        && undelivered(input).next().is_none()
}

/// Outside the filter's calendars, a copy is canceled if its delivery rested on a discarded change, or if Fasti made it
/// and the event is canceled. Guests and the calendar that the event came from get its current state instead.
fn is_recalled(Input { system, known, version }: &Input<'_>) -> bool {
    let is_void = known.is_void && !system.keeps_copies;
    match known.origin {
        _ if !version.selection.is_elsewhere => false,
        Some(Origin::Original) => false,
        Some(Origin::Copy) if !system.is_mail && !version.has_versions() => {
            is_void || version.state == DeliveryState::Cancelled
        }
        _ => is_void,
    }
}

fn live_kind(input: &Input<'_>) -> Option<&'static str> {
    let Input { system, known, version } = input;
    let (newest, is_first) = (version.kind, known.row.ruling().is_none());
    if is_first
        && newest == UPDATE
        && version.arrives_late
        && version.selection.is_selected_as_start
    {
        return Some(START);
    }
    let kind = filtered(input).or_else(|| unfiltered(input))?;
    let is_live_policy = version.is_policy && newest != CANCEL;
    // A decision alone must not look like a second start.
    let is_repeat = || !is_first && !version.is_retyped && undelivered_starts(input).count() == 0;
    Some(match (system.is_plain, kind) {
        (true, _) if !is_live_policy && version.is_ended => newest,
        _ if !is_live_policy => kind,
        (true, END) => END,
        _ if is_reinstated(input) => START,
        (true, START) if system.filter.accepts(UPDATE) && is_repeat() => UPDATE,
        _ => kind,
    })
}

/// The type that the filter selects, from the newest change or from the undelivered transitions.
fn filtered(input: &Input<'_>) -> Option<&'static str> {
    let Input { system, version: Version { kind: newest, selection, end, .. }, .. } = input;
    let matched = selection.is_selected.then_some(*newest);
    // An update must not replace a start that a plain callback has not received.
    let may_hide = system.is_plain && *newest == UPDATE;
    if matched.is_some() && !may_hide || !selection.tracks_history || is(Mutation::LastTypeOnly) {
        return matched;
    }
    // An end that was moved or removed since must not end the policy at the receiver.
    let is_boundary = |found: &Transition| match found.kind {
        PolicyKind::End => found.end == *end,
        kind => kind == PolicyKind::Start,
    };
    let best = undelivered(input)
        .max_by_key(|found| (is_boundary(found), found.kind != PolicyKind::Cancel, found.at));
    let Some(best) = best else { return matched };
    let is_named = !system.filter.accepts(newest) || may_hide && is_boundary(best);
    Some(if is_named { best.kind.as_str() } else { newest })
}

/// The type under which a system learns of a ruling or a discarded change, which no filter hides.
fn unfiltered(Input { system, known, version }: &Input<'_>) -> Option<&'static str> {
    let rulings = known.row.ruling().zip(version.ruling.as_ref());
    let is_outdated = rulings.is_some_and(|(held, ruling)| held != *ruling)
        || known.is_void && version.selection.is_in_scope;
    is_outdated.then(|| match version.is_policy {
        true => accepted_kind(system.filter, system.is_plain, version.kind),
        false => version.kind,
    })
}

/// The type for a policy that is delivered although the filter selects none of its changes.
pub(super) fn accepted_kind(filter: &Filter, is_plain: bool, newest: &'static str) -> &'static str {
    let accepted = [newest, UPDATE, START].into_iter().find(|kind| filter.accepts(kind));
    accepted.filter(|_| !is_plain || newest != CANCEL).unwrap_or(newest)
}

/// The transitions that match the filter and were not delivered.
fn undelivered<'a>(input: &'a Input<'_>) -> impl Iterator<Item = &'a Transition> {
    input.version.transitions.iter().filter(|found| found.at >= input.known.cursor)
}

fn undelivered_starts<'a>(input: &'a Input<'_>) -> impl Iterator<Item = &'a Transition> {
    undelivered(input).filter(|found| found.kind == PolicyKind::Start)
}

/// Whether the system takes starts, and was last told to drop the policy.
fn is_reinstated(Input { system, known, .. }: &Input<'_>) -> bool {
    known.row.ruling().and_then(|ruling| ruling.status).is_some_and(Standing::is_ended)
        && system.filter.accepts(START)
}
