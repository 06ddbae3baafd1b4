//! The digests and facts that tell whether an external system's copy of an event is current. Each is computed for the version
//! that the system gets (its [`Interest`]), and compared with the stored one.
//!
//! - The content digest covers a policy's terms. It decides whether the system has confirmed a version.
//! - The [`Ruling`] has the facts that a system must learn whatever its filter, such as a revocation.
//! - The `revision` digest covers both, and everything else that a delivery shows. It decides whether a change is sent.
//!
//! For example, a published policy is approved as it is. Its content digest stays, so a system that confirmed it still has those
//! terms. Its revision changes for a system that sees approvals, so that system gets a delivery.
//!
//! These values are stored, so any change to their inputs makes systems' copies look outdated.
//!
//! An event *has versions*, such as a working copy and an effective one, if it is a policy or has approvals.
//!
//! [`Current`] is the event as this node has it. Its methods that take an interest answer for that system's version: `event_for` is the
//! event that it gets, `terms_for` is the same without the labels and notes for calendars, and `is_ended` says that it must drop
//! the event.

use fasti_events::event;
use fasti_events::parsed::Event;
use fasti_model::systems::DeliveryState;
use fasti_policy::{self as policy, PolicyKind};
use fasti_replication::bodies::approval;
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::rules::history;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::current::Current;
use crate::delivery::{room_notes, summary};
use crate::interest::Interest;
use crate::plan::Digests;
use crate::row::{Holding, NotBinding, Ruling};

/// What a system holds after it accepts this version under a type. `None` for events without versions.
pub(crate) fn holding(
    current: &Current<'_>,
    interest: Interest<'_>,
    kind: &str,
) -> Option<Holding> {
    if !current.has_versions() {
        return None;
    }

    // A policy's meeting and deadlines may arrive from another version, so this delivery alone confirms no entry.
    let has_parts = !current.state.calendars.projection().parts_of(&current.uid).is_empty();
    Some(Holding {
        content: content(current, interest),
        ruling: ruling(current, interest),
        is_tentative: current.state_for(interest) == DeliveryState::Tentative,
        kinds: [kind.to_owned()].into(),
        entries: if has_parts { Vec::new() } else { entries(current, interest) },
    })
}

/// A digest of the terms without the publication's type, and of whether the system must drop the policy.
pub(crate) fn content(current: &Current<'_>, interest: Interest<'_>) -> [u8; 32] {
    let is_ended = current.is_ended(interest);
    let digest = || {
        let terms = policy::comparable(current.terms_for(interest).object());
        let digest = Sha256::new().chain_update([u8::from(is_ended)]);
        digest.chain_update(approval::content(&terms)).finalize().into()
    };

    // A tombstone or a stand-in is not one of the event's versions.
    if current.is_absent(interest) || current.is_masked(interest) {
        return digest();
    }
    let mut known = current.derived.content_digests.borrow_mut();
    *known.entry((interest.version(), is_ended)).or_insert_with(digest)
}

/// The last edits and the approvals whose content a delivery carries. A system confirms them by accepting it.
///
/// Empty if the delivery has no such content, as when a system wants only approved versions and there is none.
pub(crate) fn entries(current: &Current<'_>, interest: Interest<'_>) -> Vec<Index> {
    let uid = &current.uid;
    let State { log, calendars } = current.state;
    if current.is_absent(interest)
        || current.is_masked(interest)
        || calendars.awaits_merge(log, uid)
    {
        return Vec::new();
    }

    let edits = calendars.documents().latest(log.graph(), uid);
    let lacks_approval = interest.filter.approved && !current.has_approval();
    let Some(record) = &current.record else {
        return if lacks_approval { Vec::new() } else { edits };
    };
    if record.lifecycle.shows_revocation() && current.is_ended(interest) {
        return Vec::new();
    }

    let entries = record.entries();
    if interest.gets_working_copy() || current.is_approved_as_is() {
        [&edits[..], &entries.working].concat()
    } else if lacks_approval {
        Vec::new()
    } else if entries.adopted.is_empty() {
        edits
    } else {
        entries.adopted.clone()
    }
}

/// The revision changes with the content, the approval and the conflict that a system sees. It stays the same when the
/// event settles, and when a publication changes no field.
pub(crate) fn digests(current: &Current<'_>, interest: Interest<'_>) -> Digests {
    let content = content(current, interest);
    let mut facts = basic_facts(current, interest, content);

    // Further facts are added only where they apply, so that stored revisions stay comparable in the usual case.
    if let Some(span) = span_unlike_terms(current, interest) {
        facts = json!([facts, span]);
    }
    if current.awaits_booking && interest.filter.approved && !interest.is_plain {
        facts = json!([facts, "booking"]);
    }
    // Release 0.8 delivered this last day as an empty string, so such a copy needs a correction.
    if !interest.is_calendar && policy::has_blank_end(current.terms_for(interest).object()) {
        facts = json!([facts, "null end"]);
    }
    Digests { revision: Sha256::digest(facts.to_string()).into(), content }
}

/// The revision that a release up to store format 8 recorded. The upgrade recognizes it, and so sends nothing again.
pub(crate) fn in_format_8(current: &Current<'_>, interest: Interest<'_>) -> [u8; 32] {
    let facts = basic_facts(current, interest, content(current, interest));
    Sha256::digest(facts.to_string()).into()
}

/// The facts that a revision covers in every store format.
fn basic_facts(current: &Current<'_>, interest: Interest<'_>, content: [u8; 32]) -> Value {
    // Tentative and settled count as one state.
    let state = current.state_for(interest).max(DeliveryState::Settled);
    let has_conflict = !interest.filter.approved && current.has_conflict();
    let facts = if current.has_versions() {
        let approval = visible_approval(current, interest);
        json!([content, ruling(current, interest), approval, has_conflict, state])
    } else {
        let heads = history::heads(current.state, &current.uid);
        json!([[heads, has_conflict], state, event::etag(current.event_for(interest).object())])
    };

    // The booked room is left out, because the booking's own change delivers it.
    let rooms = room_notes(current, interest).without_booked();
    if rooms.is_empty() { facts } else { json!([facts, rooms]) }
}

/// The part of a policy's approval status whose changes a system is sent.
fn visible_approval(current: &Current<'_>, interest: Interest<'_>) -> Option<Value> {
    let view = current.review()?;
    // Approval alone is an update, which a plain callback may not want.
    if interest.is_plain && !interest.filter.accepts(PolicyKind::Update.as_str()) {
        return None;
    }

    let sees_pending = interest.gets_working_copy() || !interest.is_plain;
    if sees_pending {
        return Some(summary(view, view.changed && !interest.filter.approved));
    }
    // A proposal to change a published policy changes nothing yet.
    let was_approved = current.record.as_ref()?.lifecycle.was_approved();
    was_approved.then(|| json!([view.state, view.disputed]))
}

/// For a plain subscription to the effective version: the event's start and duration, if they differ from the terms'.
fn span_unlike_terms(current: &Current<'_>, interest: Interest<'_>) -> Option<Value> {
    if !interest.is_plain || !interest.shows_effective {
        return None;
    }
    let span = |event: &Event| json!([event.object().get("start"), event.object().get("duration")]);
    let shown = span(current.event_for(interest));
    (shown != span(current.terms_for(interest))).then_some(shown)
}

/// The facts that a system with a copy must learn. Their text is only compared, and never shown.
pub(crate) fn ruling(current: &Current<'_>, interest: Interest<'_>) -> Ruling {
    let mut decision = describe_decision(current, interest).unwrap_or_default();
    let status = current.standing(interest);

    if let Some(timeline) = current.timeline(interest)
        && !status.is_some_and(NotBinding::is_ended)
        && let Some(day) = timeline.amended_on(current.state.calendars.today())
    {
        decision += &format!(" amended {day}");
    }
    if let Some(overruling) = current.overruling(interest) {
        decision += &format!(" {}", json!(overruling));
    }
    if current.reports_missing_room(interest) {
        decision += " without room";
    }
    Ruling { status, decision }
}

/// For the working copy: a supersession, a revocation or the time of the last rejection. For other versions: the last day
/// before a successor starts.
fn describe_decision(current: &Current<'_>, interest: Interest<'_>) -> Option<String> {
    let record = current.record.as_ref()?;
    let view = record.reviewed();
    if !interest.gets_working_copy() {
        return Some(current.cutoff(interest)?.to_string());
    }

    if record.has_successor() {
        return Some("superseded".into());
    }
    if record.lifecycle.is_withdrawn() {
        return Some("revoked".into());
    }
    let last_rejection = view?.rejected.last()?;
    Some(last_rejection.by.time.to_string())
}
