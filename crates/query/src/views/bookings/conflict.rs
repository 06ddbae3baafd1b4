//! Describes a displaced booking as a conflict, which a user resolves by moving the event or canceling the booking.
//!
//! A booking makes one claim for each occurrence, and a [`Key`] names a claim in its resource's register. If Denver and Boston
//! book one room for 10:00 during a partition, only one claim can hold that time. The other is displaced.

use fasti_base::person::PUBLIC;
use fasti_booking::{Key, ResourceBookings};
use fasti_model::{ConflictKind, ConflictValue, ConflictView};
use fasti_policy::parts;
use fasti_state::rules::{conflicts, meetings};
use serde_json::json;

use super::{displacement_reason, free_times, holders, id, utc};
use crate::viewer::Context;
use crate::views::choices::{choice, conflict_value};
use crate::views::title;

/// A displaced claim as a conflict. Its values are the claims that hold the time, and then the displaced one.
pub(crate) fn displaced(cx: Context<'_>, register: ResourceBookings<'_>, key: Key) -> ConflictView {
    let Context { state, actor, .. } = cx;
    let resource = &register.description().name;
    let holders = holders(register, key).into_iter();
    let mut values = Vec::from_iter(holders.map(|(holder, _)| side(cx, register, holder, key)));
    values.push(side(cx, register, key, key));

    let booked = register.book(key.book);
    let name = state.log.current_name(&booked.author);
    let mut choices = Vec::new();
    if can_move(cx, &booked.uid) {
        for free in free_times(state, register, key) {
            let effect = format!("move the event to this time and book {resource} ({name} only)");
            choices.push(choice(free.start, effect));
        }
    }
    let subject = match conflicts::displaced_claims(register, key, cx.now).len() {
        0 | 1 => "this booking".to_owned(),
        count => format!("these {count} bookings"),
    };
    let effect = format!(
        "cancel {subject} of {resource} and keep the event ({name} or the owner of {resource})"
    );
    choices.push(choice("cancel", effect));

    ConflictView {
        id: id(register, key),
        kind: ConflictKind::Booking,
        problem: format!("{resource}: {}", displacement_reason(state.log, register, key)),
        title: title(state, actor, &booked.uid),
        uid: booked.uid.clone(),
        path: String::new(),
        resource: resource.clone(),
        values,
        choices,
    }
}

/// The recurrence ID of the claim that a conflict from [`displaced`] is about. `None` for a single event.
pub(crate) fn displaced_occurrence(cx: Context<'_>, view: &ConflictView) -> Option<String> {
    let occurrence = cx.state.calendars.bookings().registers().find_map(|register| {
        let mut claims = register.live(&view.uid, |_| true);
        let key = claims.find(|key| id(register, *key) == view.id)?;
        Some(register.slot(key).occurrence)
    })?;
    (!occurrence.is_empty()).then_some(occurrence)
}

/// One of the claims in the conflict about the `displaced` claim, with its event and its author.
fn side(
    cx: Context<'_>,
    register: ResourceBookings<'_>,
    claim: Key,
    displaced: Key,
) -> ConflictValue {
    let Context { state, actor, .. } = cx;
    let booked = register.book(claim.book);
    let span = register.span(claim);
    let value = json!({
        "title": title(state, actor, &booked.uid), "uid": booked.uid,
        "start": utc(span.start), "end": utc(span.end),
    });
    let label = if claim == displaced { "displaced" } else { "has the booking" };
    let mut side = conflict_value(state.log, booked.at, value, label);

    // Colleagues may know whose private event it is, but an unidentified viewer may not.
    if actor.name() == Some(PUBLIC) && meetings::people_if_restricted(state, &booked.uid).is_some()
    {
        side.person = None;
    }
    side
}

/// Whether a displaced claim can be moved by moving its event.
fn can_move(cx: Context<'_>, uid: &str) -> bool {
    // A policy's meeting moves for all offices, and only with the policy.
    !parts::is_part(uid)
        && cx.state.event(uid).is_some_and(|copy| {
            let schedule = copy.event.schedule();
            !schedule.is_all_day() && schedule.zone().is_some()
        })
}
