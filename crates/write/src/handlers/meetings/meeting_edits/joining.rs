//! Joins the two halves in which a calendar saves one edit of a policy's meeting.
//!
//! | Edit | One half | The other half | Change to the terms |
//! |---|---|---|---|
//! | This and following | The series ends before a day, its `cut` | A new series continues it | An amendment |
//! | Cut and paste | One meeting is deleted | A copy of it is pasted at another time | A move of that meeting |
//!
//! The halves come in either order. [`remove_meetings`] handles the first kind, and [`absorb`] the second. Each looks for the other
//! half among the actor's recent saves. A [`MeetingEdit`] is the change to the terms, with the reasons why any of the edit could
//! not be applied.

use fasti_base::error::{CommandError, Object};
use fasti_events::participant::PARTICIPANTS;
use fasti_events::personal::use_defaults;
use fasti_events::privacy::Privacy;
use fasti_policy::meeting_edit::{Dropped, MeetingEdit, MeetingSeries};
use fasti_policy::pasted;
use fasti_state::calendars::unpaired_saves::Action;
use fasti_state::rules::staff;
use jiff::civil::Date;

use super::halves::{self, NewEvent, Removal};
use super::{Outcome, PolicyReference, load};
use crate::interpret::meeting::{as_in_calendars, without_additions};
use crate::transaction::Transaction;

/// Handles an edit that shortens a series or deletes some of its meetings. `saved` is the calendar's copy of the series.
pub(super) fn remove_meetings(
    tx: &mut Transaction<'_>,
    series: &MeetingSeries,
    edit: MeetingEdit,
    saved: &Object,
) -> Result<Outcome, CommandError> {
    let uid = series.uid.as_str();

    // The other half may have come first. If not, this one is remembered for it.
    let shown = as_in_calendars(tx.state(), &tx.event(uid)?);
    let created = halves::new_events(tx, uid, &shown, saved);
    let outcome = paste(tx, series, edit, &created)?;
    if let Some(cut) = outcome.edit.cut {
        for following in &created {
            if let Some(outcome) = continue_with(tx, uid, cut, following)? {
                return Ok(outcome);
            }
        }
        halves::remember(tx, uid, Action::Shortened(cut.to_string()));
    }
    for day in &outcome.edit.deleted {
        halves::remember(tx, uid, Action::Cut(day.to_string()));
    }
    Ok(outcome)
}

/// Handles a new event that must not be stored: it replaces meetings that the actor has just removed, or only copies one.
///
/// `None` if it is an ordinary event, which the caller stores.
pub(crate) fn absorb(
    tx: &mut Transaction<'_>,
    uid: &str,
    event: &Object,
) -> Result<Option<Outcome>, CommandError> {
    let removals = halves::removals(tx, event);
    let is_unrelated = removals.is_empty() && pasted::claimed_ids(event).is_empty();
    if is_unrelated || tx.event(uid).is_ok() {
        return Ok(None);
    }

    let event = without_additions(event);
    let claim = PolicyReference::of(tx, uid, &event);
    let mut new = NewEvent { uid: uid.to_owned(), event, is_copy: false, is_stored: false };

    // Try it as the second half of each recent removal: first as a continuation, then as a pasted meeting.
    let mut reason = Dropped::Copy;
    for Removal { series: series_uid, shortened, cuts } in removals {
        new.is_copy = claim.as_ref().is_some_and(|claim| claim.is_about(&series_uid));
        if let Some(cut) = shortened
            && let Some(outcome) = continue_with(tx, &series_uid, cut, &new)?
        {
            return Ok(Some(outcome));
        }

        let Ok(series) = load(tx, &series_uid) else { continue };
        let mut edit = MeetingEdit::dropped(Dropped::Deletion);
        edit.deleted.extend(cuts);
        let outcome = paste(tx, &series, edit, std::slice::from_ref(&new))?;
        if outcome.is_joined {
            return Ok(Some(outcome));
        }

        // If the paste itself was refused, its reason is more useful than "it cannot be copied".
        if outcome.edit.dropped.contains(&Dropped::Standing) {
            reason = Dropped::Standing;
        }
    }

    // It replaces nothing. A plain copy of a meeting is dropped, but remembered as a possible first half.
    let Some(original) = claim.as_ref().and_then(|claim| claim.original(tx, &new.event)) else {
        return Ok(None);
    };
    let outcome = Outcome::new(tx, original, MeetingEdit::dropped(reason));
    // A user who cannot move the meeting has no second half to send.
    if staff::check_target(tx.state(), tx.actor(), original).is_err() {
        return Err(outcome.refusal());
    }
    halves::remember_copy(tx, original, uid, &new.event);
    Ok(Some(outcome))
}

/// Publishes an edit, in which each deleted meeting that has a copy among the new events moves there.
fn paste(
    tx: &mut Transaction<'_>,
    series: &MeetingSeries,
    mut edit: MeetingEdit,
    created: &[NewEvent],
) -> Result<Outcome, CommandError> {
    let shown = as_in_calendars(tx.state(), &tx.event(&series.uid)?);
    let copies = created.iter().filter(|new| pasted::is_plain_copy(&new.event, &shown));
    let mut moved = Vec::new();
    for new in copies {
        if let Some(day) = series.paste(&mut edit, &new.event) {
            moved.push((day, new));
        }
    }

    let mut outcome = Outcome::new(tx, &series.uid, edit);
    outcome.write_terms(tx)?;

    for (day, new) in moved {
        halves::settle(tx, &series.uid, &Action::Cut(day.to_string()), new)?;
        outcome.is_joined = true;
    }
    Ok(outcome)
}

/// Applies a new event as the continuation of a series that was ended before `cut`, if it is one.
fn continue_with(
    tx: &mut Transaction<'_>,
    uid: &str,
    cut: Date,
    new: &NewEvent,
) -> Result<Option<Outcome>, CommandError> {
    let Ok(copy) = tx.event(uid) else { return Ok(None) };
    let Ok(series) = load(tx, uid) else { return Ok(None) };
    let before = as_in_calendars(tx.state(), &copy);
    let mut following = without_additions(&new.event);

    // Apps copy the old series, and only some of them link the two.
    let is_related = new.is_copy
        || following.get("relatedTo").is_some_and(|all| all.get(uid).is_some())
        || following.get("title") == before.get("title");
    // A private series, or one with guests, is a user's own, and deleting it would lose more than a time.
    let is_personal =
        Privacy::of(&following) != Privacy::Public || following.contains_key(PARTICIPANTS);
    if !is_related || is_personal {
        return Ok(None);
    }

    following.retain(|name, _| !name.starts_with("fasti:"));
    use_defaults(&mut following, &before);
    let Some(edit) = series.continuation(cut, &before, &following) else { return Ok(None) };
    let mut outcome = Outcome::new(tx, uid, edit);
    // A user's own event stays if it changes no meeting.
    if new.is_stored && outcome.edit.payload().is_empty() && !outcome.edit.dropped.is_empty() {
        return Ok(None);
    }

    outcome.write_terms(tx)?;
    tx.set_note(uid, None);
    halves::settle(tx, uid, &Action::Shortened(cut.to_string()), new)?;
    Ok(Some(Outcome { is_joined: true, ..outcome }))
}
