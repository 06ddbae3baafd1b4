//! Builds a conflict's card, on which a user compares its choices, each with its author and its result.
//!
//! A card extends the [`ConflictView`] that lists return. It starts with that view's sentences, and a module for the conflict's
//! kind then completes each choice. A choice's `keep` is the value that a client sends to make it. A choice is `shown` if calendars
//! have its result until the conflict is resolved.

mod of_approvals;
mod of_fields;
mod of_times;
mod of_versions;
pub mod omitted;
pub mod shown;

use fasti_events::overrides;
use fasti_model::{
    CardChoice, ChoiceView, Conflict, ConflictCard, ConflictKind, ConflictValue, ConflictView,
    SignatureView,
};
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::{self, labels, nested, outdated};

pub(super) use self::of_fields::describe as describe_value;
use super::bookings::displaced_occurrence;
use super::conflicts::{id, is_visible};
use crate::viewer::Context;

/// `None` if the conflict was resolved or hidden since it was listed.
pub fn describe(cx: Context<'_>, view: &ConflictView) -> Option<ConflictCard> {
    let scope = Scope::now(cx.state);
    let plain = |ChoiceView { keep, does, may }| CardChoice {
        keep,
        may,
        text: does,
        ..CardChoice::default()
    };
    let mut card = ConflictCard {
        label: view.resource.clone(),
        problem: view.problem.clone(),
        choices: view.choices.iter().cloned().map(plain).collect(),
        ..ConflictCard::default()
    };

    match view.kind {
        ConflictKind::Booking => {
            card.recurrence_id = displaced_occurrence(cx, view);
            of_times::free_times(view, &mut card.choices);
        }
        ConflictKind::Fork => card.label = "History".into(),
        ConflictKind::Dispute => of_versions::describe(scope, view, &mut card),
        ConflictKind::Approval => {
            of_versions::describe(scope, view, &mut card);
            of_approvals::pending_change(cx, &view.uid, &mut card);
        }
        _ => {
            let mut open = conflicts::of_event(cx.state, &view.uid);
            let conflict = open.find(|conflict| id(cx.state, conflict) == view.id)?;
            if !is_visible(cx, &conflict) {
                return None;
            }
            within_event(scope, &conflict, view, &mut card);
            of_approvals::conflict(cx, &conflict, &mut card);
        }
    }

    // Several choices can have the shown result. Only the first is marked.
    for repeated in card.choices.iter_mut().filter(|choice| choice.shown).skip(1) {
        repeated.shown = false;
    }
    Some(card)
}

/// Completes the card of a conflict between edits of one event.
fn within_event(
    scope: Scope<'_>,
    conflict: &Conflict,
    view: &ConflictView,
    card: &mut ConflictCard,
) {
    if card.label.is_empty() {
        card.label = labels::of(conflict);
        card.subject = labels::code(conflict).map(str::to_owned);
    }
    card.recurrence_id = recurrence_id(conflict).map(str::to_owned);
    // A recurrence ID is a time in the event's zone, which need not be the reader's. So the card names only the day.
    if let Conflict::Time { id, .. } | Conflict::Dropped { id, .. } | Conflict::Orphan { id, .. } =
        conflict
        && let Some((day, _)) = id.split_once('T')
    {
        card.problem = view.problem.replace(&format!("at {id}"), &format!("on {day}"));
    }

    let choices = &mut card.choices;
    match conflict {
        Conflict::Field { uid, path } => {
            name_field(scope, uid, path, card);
            // The view's sentence has the stored path, which means nothing to a user.
            card.problem = view.problem.replacen(path, &card.label, 1);
            of_fields::field(scope, view, card);
        }
        Conflict::Guest { .. } | Conflict::Canceled { .. } | Conflict::Dropped { .. } => {
            of_fields::removed_or_edited(scope, view, choices);
        }
        Conflict::Time { uid, id } => of_times::schedules(scope, uid, id, choices),
        Conflict::Split { uid } => of_times::splits(scope, uid, choices),
        Conflict::Orphan { id, .. } => of_times::orphan(scope, view, id, choices),
        Conflict::Moved { .. } => of_times::moved(scope, view, choices),
        Conflict::Policy { .. } | Conflict::Booking { .. } | Conflict::Fork { .. } => {}
    }
}

/// The occurrence that a conflict between edits is about. `None` for the whole event.
fn recurrence_id(conflict: &Conflict) -> Option<&str> {
    match conflict {
        Conflict::Field { path, .. } | Conflict::Guest { path, .. } => {
            overrides::recurrence_id(path)
        }
        Conflict::Time { id, .. } | Conflict::Dropped { id, .. } | Conflict::Orphan { id, .. } => {
            (!id.is_empty()).then_some(id.as_str())
        }
        _ => None,
    }
}

/// Says on the card which field is in conflict, and in which amendment.
fn name_field(scope: Scope<'_>, uid: &str, path: &str, card: &mut ConflictCard) {
    card.field = labels::payload_field(uid, path);
    card.amendment = labels::amendment(path);

    let reason = nested::listed(scope, uid, path).map(|found| found.reason());
    card.value_and_object = reason == Some(nested::Reason::ValueAndObject);
    let cause = outdated::listed(scope, uid, path).map(|found| found.kind());
    card.outlasted_erasure = cause == Some(outdated::Kind::Erased);
}

/// The author of one of a conflict's values.
fn author(side: Option<&ConflictValue>) -> Option<SignatureView> {
    side.map(|side| SignatureView {
        office: side.office,
        name: side.name.clone(),
        person: side.person.clone(),
        time: side.time,
        entry: side.entry,
        not_before: None,
        impossible: false,
    })
}
