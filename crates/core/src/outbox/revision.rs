//! The digests and facts by which a row tells whether a system's copy is current.

use fasti_events::event;
use fasti_events::parsed::Event;
use fasti_policy::{self as policy, PolicyKind};
use fasti_replication::log::graph::Index;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use super::current::Current;
use super::delivery::{room_notes, summary};
use super::interest::Interest;
use super::plan::Digests;
use super::row::{Holding, Ruling, Standing};
use crate::model::PolicyState;
use crate::model::systems::DeliveryState;
use crate::state::approvals;
use crate::state::present::RoomNotes;
use crate::state::rules::history;

/// What a system holds after it accepts this version under a type. `None` for events without versions.
pub(super) fn holding(
    current: &Current<'_>,
    interest: Interest<'_>,
    kind: &str,
) -> Option<Holding> {
    current.has_versions().then(|| Holding {
        content: content(current, interest),
        ruling: ruling(current, interest),
        is_tentative: current.state_for(interest) == DeliveryState::Tentative,
        kinds: [kind.to_owned()].into(),
        entries: match current.calendars.projection().parts_of(&current.uid).is_empty() {
            true => entries(current, interest),
            false => Vec::new(),
        },
    })
}

/// See [`Holding::content`].
pub(super) fn content(current: &Current<'_>, interest: Interest<'_>) -> [u8; 32] {
    let terms = policy::comparable(current.terms_for(interest).object());
    let digest = Sha256::new().chain_update([u8::from(current.is_ended(interest))]);
    digest.chain_update(approvals::content(&terms)).finalize().into()
}

/// The last edits and the approvals whose content a delivery carries.
pub(super) fn entries(current: &Current<'_>, interest: Interest<'_>) -> Vec<Index> {
    let Current { log, calendars, uid, .. } = current;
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
///
/// With `as_format_8`, it is the revision that a release up to that store format recorded.
pub(super) fn digests(current: &Current<'_>, interest: Interest<'_>, as_format_8: bool) -> Digests {
    let content = content(current, interest);
    // Tentative and settled count as one state.
    let state = current.state_for(interest).max(DeliveryState::Settled);
    let has_conflict = !interest.filter.approved && current.has_conflict();
    let revision = if current.has_versions() {
        let sees_pending = interest.gets_working_copy() || !interest.is_plain;
        // Approval alone is an update, which a plain callback may not want.
        let sees_approval =
            !interest.is_plain || interest.filter.accepts(PolicyKind::Update.as_str());
        let approval =
            current.review().filter(|_| sees_approval).and_then(|view| match sees_pending {
                true => Some(summary(view, view.changed && !interest.filter.approved)),
                // A proposal to change a published policy changes nothing yet.
                false => current
                    .record
                    .as_ref()?
                    .lifecycle
                    .was_approved()
                    .then(|| json!([view.state, view.disputed])),
            });
        json!([content, ruling(current, interest), approval, has_conflict, state])
    } else {
        let heads = history::heads(current.log, current.calendars, &current.uid);
        json!([[heads, has_conflict], state, event::etag(current.event_for(interest).object())])
    };
    // The further parts are absent in the usual case, so that stored revisions stay comparable.
    // So is the booked room, which the booking's own change delivers.
    let rooms = RoomNotes { booked: None, ..room_notes(current, interest) };
    let rooms = Some(rooms).filter(|rooms| !rooms.is_empty());
    let span = |event: &Event| json!(["start", "duration"].map(|name| event.object().get(name)));
    let days = (interest.is_plain && interest.shows_effective)
        .then(|| span(current.event_for(interest)))
        .filter(|days| *days != span(current.terms_for(interest)));
    let booking = current.awaits_booking && interest.filter.approved && !interest.is_plain;
    let newer = days.into_iter().chain(booking.then(|| json!("booking"))).filter(|_| !as_format_8);
    let further = rooms.map(|rooms| json!(rooms)).into_iter().chain(newer);
    let revision = further.fold(revision, |revision, part| json!([revision, part]));
    Digests { revision: Sha256::digest(revision.to_string()).into(), content }
}

pub(super) fn ruling(current: &Current<'_>, interest: Interest<'_>) -> Ruling {
    let decision = current.record.as_ref().and_then(|record| match record.reviewed() {
        _ if !interest.gets_working_copy() => Some(current.cutoff(interest)?.to_string()),
        Some(view) if view.state == PolicyState::Superseded => Some("superseded".into()),
        _ if record.lifecycle.is_withdrawn() => Some("revoked".into()),
        view => Some(view?.rejected.last()?.by.time.to_string()),
    });
    let (status, mut decision) = (current.standing(interest), decision.unwrap_or_default());
    let timeline = current.timeline(interest).filter(|_| !status.is_some_and(Standing::is_ended));
    if let Some(day) = timeline.and_then(|timeline| timeline.amended_on(current.calendars.today()))
    {
        decision += &format!(" amended {day}");
    }
    if current.reports_missing_room(interest) {
        decision += " without room";
    }
    Ruling { status, decision }
}
