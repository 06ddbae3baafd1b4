//! Compares what an external system holds of an event with what it should hold, and chooses the type of the delivery.
//!
//! The result depends only on an [`Input`], and not on what changed the event. It has the `system`'s settings, what is `known` of
//! its copy, and the `version` that it should hold. [`plan`] chooses a type, and [`is_news`] then rules out a repetition.
//!
//! For example, a policy is started and then updated while two systems are down. A CloudEvents receiver gets one
//! `policy_update` with the whole state. A plain callback gets that state as a `policy_start`, which it would otherwise miss.
//!
//! [`plan`] takes the first of these cases that applies:
//!
//! | Case | Type |
//! |---|---|
//! | The event is recalled | A cancellation, if the system may hold a live copy |
//! | It is withheld or gone | The version's own, if the system may know the event or need to drop it |
//! | The filter selects the newest change, or an undelivered transition | See [`kind_by_filter`] |
//! | It has a new ruling or a discarded change | See [`kind_despite_filter`] |
//!
//! `known.row` is the stored record of the system's copy. Its `sent` is the newest state that was queued, which may have arrived
//! even if the attempt failed. Its `holding` is the policy version that the system confirmed, with the types under which it did.
//! [`Digests`] has two hashes to compare with those: `content` covers the terms, and `revision` all that a delivery shows.
//!
//! - A filter with `approved` asks for approved versions only. Their history consists of decisions: approvals, revocations and
//!   supersessions.
//! - Only a policy or an event with approvals has versions.
//! - A plain callback dispatches on the payload's type. Other systems get CloudEvents.
//! - The transitions are the starts, updates, ends and cancellations in a policy's history. Those before the *cursor* were
//!   delivered.
//! - A *ruling* is the facts that a system with a copy must learn whatever its filter, such as a revocation.
//! - A version is *retyped* if its publication changed only the type, as a `policy_end` that repeats the known last day.
//! - An event is withheld from a system that may not have it, as a draft is. It is gone after an erasure, or whenever else it has
//!   no accepted edit.
//! - Validation can discard a change that it had accepted, as after its author's removal.
//! - A *recall* makes a system drop an event that is outside its filter's calendars, without sending its content.
//! - A filter can leave a change out, but a delivery's type is always true. A canceled event arrives only as a cancellation.

mod input;
#[cfg(test)]
mod tests;

use fasti_base::mutation::{Mutation, is};
use fasti_model::systems::DeliveryState;
use fasti_policy::PolicyKind;
use fasti_replication::log::graph::Index;
use fasti_replication::notice::systems::Filter;

pub(crate) use self::input::{
    Digests, Input, Known, Presence, QueueState, Selection, System, Version,
};
use crate::origin::CopyOrigin;
use crate::row::{ConfirmedCopy, Holding, NotBinding};
use crate::transitions::Transition;

const START: &str = PolicyKind::Start.as_str();
const UPDATE: &str = PolicyKind::Update.as_str();
const END: &str = PolicyKind::End.as_str();
const CANCEL: &str = PolicyKind::Cancel.as_str();

/// The delivery that brings a system up to date.
#[derive(Debug, PartialEq)]
pub(crate) struct DeliveryPlan {
    /// `None` if the system needs none.
    pub(crate) kind: Option<&'static str>,
    /// Whether the system must drop the event, and gets none of its content.
    pub(crate) is_recall: bool,
    /// Set if a plain callback gets a start before this end: the cursor from which the end is then still due.
    pub(crate) after_start: Option<Index>,
}

pub(crate) fn plan(input: &Input<'_>) -> DeliveryPlan {
    let is_recall = is_recalled(input);
    let kind = if is_recall { recall_kind(input) } else { needed_kind(input) };

    let may_lack_start = kind == Some(END) && input.system.is_plain;
    let after_start = if may_lack_start { cursor_after_start(input) } else { None };
    DeliveryPlan { kind, is_recall, after_start }
}

/// The type of the cancellation that recalls an event. `None` if the system has nothing to drop.
fn recall_kind(Input { known, version, .. }: &Input<'_>) -> Option<&'static str> {
    if !may_hold_live_copy(known) {
        return None;
    }
    Some(if version.is_policy { CANCEL } else { "event_cancel" })
}

/// The type that the system needs, unless the event is recalled.
fn needed_kind(input: &Input<'_>) -> Option<&'static str> {
    let Input { known, version, .. } = input;
    let may_have_arrived = known.queue_state != QueueState::Absent || known.is_forgotten;

    let needs_cancellation = match (version.presence, known.row.confirmed_copy()) {
        (Presence::Ignored, _) => return None,
        (Presence::Live, _) => return live_kind(input),
        (Presence::Withheld, ConfirmedCopy::None) => may_have_arrived,
        // A canceled copy can still have text that was erased since.
        (Presence::Withheld, ConfirmedCopy::Canceled) => {
            version.erased_before > known.row.sent.erased_before
        }
        // The UID of a draft or a secret event goes only to a system that may know it already.
        (Presence::Gone { is_announced: false }, ConfirmedCopy::None) => {
            may_have_arrived || known.origin.is_some()
        }
        (Presence::Withheld | Presence::Gone { .. }, _) => true,
    };
    needs_cancellation.then_some(version.kind)
}

/// If the system must get a start before an end: the cursor after that start.
fn cursor_after_start(input: &Input<'_>) -> Option<Index> {
    match undelivered_starts(input).map(|start| start.at).max() {
        Some(last) => Some(last + 1),
        None => is_reinstated(input).then_some(input.known.cursor),
    }
}

/// Whether a delivery of this type would tell the system something new. Replays do not ask.
///
/// A system without `digests` gets every change, even one that leaves the content as it is.
pub(crate) fn is_news(input: &Input<'_>, digests: Option<Digests>, kind: &str) -> bool {
    let Input { system, known: Known { row, queue_state, .. }, version } = input;
    let Some(digests) = digests else { return true };

    let is_queued = *queue_state != QueueState::Absent;
    if !is_queued && version.presence == Presence::Withheld {
        return true;
    }
    if !is_queued && row.sent.revision.is_none() {
        return !predates_subscription(input);
    }
    if row.sent.revision != Some(digests.revision) {
        return true;
    }

    // This revision was queued before. Compare it with the copy that the system has, or is being sent.
    let holding = match *queue_state {
        QueueState::Absent => row.holding.as_ref(),
        QueueState::Queued(in_flight) => in_flight,
    };
    let Some(holding) = holding else { return !system.is_plain };
    let needs_type = !holding.kinds.contains(kind) && awaits_type(input, kind);
    if holding.content != digests.content || needs_type {
        return true;
    }

    // The system has this content. A plain callback would get the same payload twice.
    if system.is_plain {
        return false;
    }
    // One version number has only one content, so a queued CloudEvent needs a new one.
    is_queued || is_new_cloud_event(input, holding)
}

/// Whether a CloudEvents receiver needs the content that it holds again. It gets each change, and hears when that settles.
fn is_new_cloud_event(Input { system, known, version }: &Input<'_>, holding: &Holding) -> bool {
    let is_change = match system.filter.approved {
        true => known.row.sent.decision.is_some_and(|sent| Some(sent) != version.last_decision),
        false => !version.is_retyped,
    };
    let settles = holding.is_tentative && version.state != DeliveryState::Tentative;
    is_change || settles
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

/// Whether an event is outside a system's calendars, so that it may get at most a cancellation without content.
///
/// Guests and the calendar that the event came from keep their copies.
fn is_recalled(Input { system, known, version }: &Input<'_>) -> bool {
    let keeps_copy = system.keeps_copies || known.origin == Some(CopyOrigin::Original);
    version.selection.is_outside_calendars && !keeps_copy
}

/// Whether a system has confirmed a live copy, or may have one without a confirmation.
fn may_hold_live_copy(known: &Known<'_>) -> bool {
    let is_queued = known.queue_state != QueueState::Absent;
    match known.row.confirmed_copy() {
        ConfirmedCopy::Live => true,
        ConfirmedCopy::Canceled => is_queued,
        ConfirmedCopy::None => is_queued || known.is_forgotten || known.origin.is_some(),
    }
}

/// The type for an event that the system may have. `None` if it needs no delivery.
fn live_kind(input: &Input<'_>) -> Option<&'static str> {
    let Input { system, known, version } = input;
    let newest = version.kind;
    let is_first = known.row.ruling().is_none();

    // For example, an amendment adds Denver to the audience. For Denver's systems, that update starts the policy.
    let is_late_start = is_first && newest == UPDATE && version.arrives_late;
    if is_late_start && version.selection.is_selected_as_start {
        return Some(START);
    }

    let kind = kind_by_filter(input).or_else(|| kind_despite_filter(input))?;
    if !version.is_policy {
        return Some(newest);
    }
    // For example, a filter selects the start of a policy that has been canceled since. That start must not arrive.
    if newest == CANCEL {
        let is_wanted = system.filter.accepts(CANCEL) || may_hold_live_copy(known);
        return is_wanted.then_some(CANCEL);
    }

    // A plain callback keeps its end even if the policy also starts again: `DeliveryPlan::after_start` sends that start first.
    if system.is_plain && kind == END {
        return Some(END);
    }
    if is_reinstated(input) {
        return Some(START);
    }

    // A decision alone must not look like a second start.
    let is_second_start = kind == START
        && !is_first
        && !version.is_retyped
        && undelivered_starts(input).next().is_none();
    if system.is_plain && is_second_start && system.filter.accepts(UPDATE) {
        return Some(UPDATE);
    }
    Some(kind)
}

/// The type that the filter selects, from the newest change or from the undelivered transitions.
fn kind_by_filter(input: &Input<'_>) -> Option<&'static str> {
    let Input { system, version: Version { kind: newest, selection, end, .. }, .. } = input;
    let matched = selection.is_selected.then_some(*newest);
    // A boundary is a start or an end. An update must not replace one that a plain callback has not received.
    let may_hide_boundary = system.is_plain && *newest == UPDATE;
    let newest_suffices = selection.is_selected && !may_hide_boundary;
    if newest_suffices || !selection.tracks_history || is(Mutation::LastTypeOnly) {
        return matched;
    }

    // An end that was moved or removed since must not end the policy at the receiver.
    let is_boundary = |found: &Transition| found.is_boundary(*end);
    // A start or end ranks first, and a cancellation last. Among equals, the latest wins.
    // Its type must still be true: a policy that is back in force gets no cancellation, and one without a last day no end.
    let is_true = |found: &&Transition| match found.kind {
        PolicyKind::Cancel => *newest == CANCEL,
        PolicyKind::End => end.is_some(),
        _ => true,
    };
    let best = undelivered(input)
        .filter(is_true)
        .max_by_key(|found| (is_boundary(found), found.kind != PolicyKind::Cancel, found.at));
    let Some(best) = best else { return matched };

    let hides_boundary = may_hide_boundary && is_boundary(best);
    let takes_newest = system.filter.accepts(newest) && !hides_boundary;
    Some(if takes_newest { newest } else { best.kind.as_str() })
}

/// The type under which a system learns of a ruling or a discarded change, which no filter hides.
fn kind_despite_filter(Input { system, known, version }: &Input<'_>) -> Option<&'static str> {
    let rulings = known.row.ruling().zip(version.ruling.as_ref());
    let has_new_ruling = rulings.is_some_and(|(held, ruling)| held != *ruling);
    let has_discarded_change = known.is_history_changed && version.selection.is_in_scope;
    if !has_new_ruling && !has_discarded_change {
        return None;
    }

    Some(match version.is_policy {
        true => accepted_kind(system.filter, version.kind),
        false => version.kind,
    })
}

/// The type for a policy that is delivered although the filter selects none of its changes.
pub(crate) fn accepted_kind(filter: &Filter, newest: &'static str) -> &'static str {
    if newest == CANCEL {
        return CANCEL;
    }
    [newest, UPDATE, START].into_iter().find(|kind| filter.accepts(kind)).unwrap_or(newest)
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
    known.row.ruling().and_then(|ruling| ruling.status).is_some_and(NotBinding::is_ended)
        && system.filter.accepts(START)
}
