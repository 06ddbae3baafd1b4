//! The parts of a card that relate a policy's conflicts to its approval.
//!
//! A conflict's [`ConflictTopic`] is the part of the policy that it is about. The conflict's first side is shown until it is
//! resolved.
//!
//! Because of the four-eyes rule, a card says whether a choice would make the user an author. It also says whether the choice's
//! result is already adopted.

use fasti_base::error::Object;
use fasti_events::event;
use fasti_events::status::Status;
use fasti_model::{CardChoice, CardConflict, Conflict, ConflictCard};
use fasti_policy::amendments::path_in;
use fasti_policy::{carry, marks};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::overruled::continued;
use fasti_state::rules::conflicts::subject::ConflictTopic;
use fasti_state::rules::conflicts::{self, choosing, labels, nested};
use fasti_state::rules::permissions::is_approving_user;
use fasti_state::rules::record::{PolicyRecord, approval};
use fasti_state::rules::{four_eyes, side_approval};

use super::of_times;
use crate::viewer::Context;
use crate::views::conflicts::id;
use crate::views::terms;

/// The limit on the conflicts that a pending change names.
const CONFLICTS_MAX: usize = 20;

/// Adds what each choice means for the approval, and who can approve one.
pub(super) fn conflict(cx: Context<'_>, conflict: &Conflict, card: &mut ConflictCard) {
    let scope = Scope::now(cx.state);
    let Some(uid) = conflict.event().filter(|uid| choosing::can_need_approval(scope, uid)) else {
        return;
    };
    let record = PolicyRecord::now(cx.state, uid);
    let subject = ConflictTopic::of(scope, conflict);

    // Choosing a side is normally an edit, and so makes an author. See `choosing::is_free` for the exception.
    let is_free =
        subject.as_ref().is_some_and(|subject| choosing::is_free(scope, conflict, subject));
    for choice in &mut card.choices {
        choice.makes_author = !is_free && choosing::edits_policy(scope, conflict, &choice.keep);
        choice.adopted = match record.version_to_restore() {
            Some(adopted) => has_result(adopted, conflict, choice),
            // Every edit took effect at once, or nothing is adopted.
            None => record.stage().is_adopted() && choice.shown,
        };
    }

    if let Conflict::Field { path, .. } = conflict {
        credit_additions(&record, path, &mut card.choices);
    }

    if let Some(subject) = subject.filter(|subject| side_approval::is_awaited(&record, subject)) {
        card.awaits_approval = true;
        // As with `may`, a request without a user gets the same card at every office.
        card.may_approve =
            cx.actor.is_node() || side_approval::check(&record, cx.actor, &subject).is_ok();
        card.etag = Some(record.working().etag.clone());
    }
}

/// Names the users who added to a side after its author.
fn credit_additions(record: &PolicyRecord<'_>, path: &str, choices: &mut [CardChoice]) {
    let values: Option<Vec<_>> = choices.iter().map(|choice| choice.value.as_ref()).collect();
    let Some(values) = values else { return };
    let additions = continued::additions(record, path, &values);

    for (choice, edits) in choices.iter_mut().zip(additions) {
        let mut users = approval::authors(record.scope.state.log, edits.into_iter());
        if let Some(author) = &choice.by {
            users.retain(|user| user.office != author.office || user.person != author.person);
        }
        choice.continued_by = users;
    }
}

/// Adds the conflicts that a pending change hides, and credits its values only to their own authors.
pub(super) fn pending_change(cx: Context<'_>, uid: &str, card: &mut ConflictCard) {
    let Context { state, actor, .. } = cx;
    let scope = Scope::now(state);
    let record = PolicyRecord::now(state, uid);

    if is_approving_user(state.log, actor) {
        let part = four_eyes::approvable_part(&record, actor);
        card.approvable_part = part.map(|change| terms::pending_change(&record, change));
    }

    let mut subjects = Vec::new();
    for conflict in conflicts::of_event(state, uid).take(CONFLICTS_MAX) {
        let Some(subject) = ConflictTopic::of(scope, &conflict) else { continue };
        card.conflicts.push(CardConflict {
            id: id(state, &conflict),
            label: labels::of(&conflict),
            _non_exhaustive: (),
        });
        subjects.push(subject);
    }
    if subjects.is_empty() {
        card.authors.clone_from(&record.view().changed_by);
        return;
    }

    let mut shown_edits = Vec::new();
    card.only_conflicts = true;
    for change in &record.pending().changes {
        let subject = subjects.iter().find(|subject| subject.has_change(change));
        card.only_conflicts &=
            subject.is_some_and(|subject| side_approval::is_awaited(&record, subject));

        let is_hidden =
            |at: Index| subject.is_some_and(|subject| is_hidden(state.log, subject, at));
        shown_edits.extend(change.edits.iter().copied().filter(|at| !is_hidden(*at)));
    }
    card.authors = approval::authors(state.log, shown_edits.into_iter());
}

/// Whether the working copy hides an edit's value, because the edit is a losing side or is concurrent with the shown one.
fn is_hidden(log: &Replica, subject: &ConflictTopic, edit: Index) -> bool {
    let Some(&shown) = subject.sides.first() else { return false };
    let is_other_side = edit != shown && subject.sides.contains(&edit);
    is_other_side || log.is_concurrent(edit, &[shown])
}

/// Whether a version already is as a choice would make it.
fn has_result(version: &Object, conflict: &Conflict, choice: &CardChoice) -> bool {
    let path = match conflict {
        Conflict::Field { path, .. } => path,
        Conflict::Time { .. } => {
            return choice.days.is_some() && choice.days == of_times::days(version);
        }
        Conflict::Canceled { .. } => {
            return choice.keep == Status::CANCELED && Status::has_cancellation(version);
        }
        _ => return false,
    };

    let fields = event::flatten(version).unwrap_or_default();
    if let Some(day) = marks::removal(path) {
        return choice.keep == "remove"
            && marks::under(&fields, &path_in(day, "")).next().is_none();
    }

    // An amendment without the field continues the preceding period's value.
    let own = nested::whole_value(&fields, path);
    let value = if own.is_null() { carry::value_at(&fields, path) } else { own };
    choice.value.as_ref() == Some(&value)
}
