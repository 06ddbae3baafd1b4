//! Keeps a user from setting other users' responses. Those survive a save, and an attempt to set one is reported.
//!
//! For example, Ann renames a meeting in an app that has not yet synced Bob's acceptance. Her copy lacks it, but Bob's response
//! is kept. A response is for a whole series or for one occurrence, so a `Slot` names it by the participant's ID and the
//! occurrence.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object};
use fasti_base::person::User;
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::event::{self, FieldEdits, Flat};
use fasti_events::meeting::Meeting;
use fasti_events::participant::{Participant, Response};
use fasti_events::responses::{self, Slot};
use fasti_policy::outcomes::{FieldOutcome, OutcomeKind};
use fasti_state::State;
use fasti_state::rules::meetings;

use super::EditImpact;
use super::attendee::occurrences_among;

/// The addresses that a message lists.
const LISTED_MAX: usize = 10;

/// Selects the attendees whose responses a save cannot set, by their address and whether they were invited before.
pub(super) type IsKept<'a> = &'a dyn Fn(&str, bool) -> bool;

/// Removes the responses of the attendees with the selected addresses.
pub(crate) fn remove_responses(
    event: &mut Object,
    is_selected: &dyn Fn(&str) -> bool,
) -> Result<(), CommandError> {
    keep(&Object::new(), event, &|address, _| is_selected(address))
}

/// Gives the attendees that `is_kept` selects their `stored` responses in `copy`, which may lack them. A newly invited one
/// gets no response.
pub(super) fn keep(
    stored: &Object,
    copy: &mut Object,
    is_kept: IsKept<'_>,
) -> Result<(), CommandError> {
    let old = Meeting::of(stored);
    let new = Meeting::of(copy);
    if new.attendees().next().is_none() {
        return Ok(());
    }

    let stored = event::flatten(stored)?;
    let uploaded = event::flatten(copy)?;

    // First remove the copy's responses for those attendees.
    let mut edits = FieldEdits::new();
    for (slot, path, status) in responses::stated(&uploaded) {
        // In the series, an absent response and an unanswered one are the same.
        let is_answer =
            slot.occurrence.is_some() || status.as_str() != Some(Response::NeedsAction.as_str());
        if is_answer && kept_address(&new, &slot, &old, is_kept).is_some() {
            edits.insert(path.clone(), None);
        }
    }

    // Then add the stored ones. An attendee is identified by their address, because a copy can give them another ID.
    let mut kept = Vec::new();
    for (slot, _, status) in responses::stated(&stored) {
        let occurrence = slot.occurrence.as_deref();
        let Some(address) = kept_address(&old, &slot, &old, is_kept) else { continue };
        let Some(participant) = new.find(occurrence, address) else { continue };
        if new.is_attendee(participant) {
            kept.push((Slot::new(occurrence, participant.id()), status));
        }
    }

    // A response must not bring back an occurrence that the copy no longer has.
    let ids = kept.iter().filter_map(|(slot, _)| slot.occurrence.as_ref()).collect();
    let existing = occurrences_among(copy, &ids);
    for (slot, status) in &kept {
        if slot.occurrence.as_ref().is_none_or(|id| existing.contains(id)) {
            edits.insert(slot.path(&uploaded), Some((*status).clone()));
        }
    }

    let edits = event::carried_over(&uploaded, &edits);
    if !edits.is_empty() {
        *copy = event::unflatten(&event::edited(uploaded, &edits));
    }
    Ok(())
}

/// The address of the attendee at `slot` in `meeting`, if `is_kept` selects them. `stored` shows whether they were invited before.
fn kept_address<'a>(
    meeting: &'a Meeting,
    slot: &Slot,
    stored: &Meeting,
    is_kept: IsKept<'_>,
) -> Option<&'a str> {
    let occurrence = slot.occurrence.as_deref();
    let participant = meeting.get(occurrence, &slot.participant)?;
    if !meeting.is_attendee(participant) {
        return None;
    }

    let address = participant.address()?;
    let was_invited = stored.find(occurrence, address).is_some();
    is_kept(address, was_invited).then_some(address)
}

/// Removes the changes to other users' responses from a user's edits. Returns the event as it was requested, or `None` if
/// the edits had no such change.
pub(super) fn keep_in_edits(
    state: State<'_>,
    user: &User,
    fields: &Flat,
    edits: &mut FieldEdits,
) -> Result<Option<Object>, CommandError> {
    let requested = event::unflatten(&event::edited(fields.clone(), edits));
    let mut kept = requested.clone();
    keep(&event::unflatten(fields), &mut kept, &|address, _| {
        meetings::is_colleague(state, user, address)
    })?;
    if kept == requested {
        return Ok(None);
    }
    *edits = event::replace(fields, &event::flatten(&kept)?);
    Ok(Some(requested))
}

/// Reports the requested responses that an edit did not set.
pub(super) fn report(requested: &Object, effect: &mut EditImpact) -> Result<(), CommandError> {
    let wanted = event::flatten(requested)?;
    let stored = event::flatten(effect.after.object())?;
    for FieldOutcome { field, outcome, .. } in &mut effect.outcomes {
        if responses::is_response(field) && wanted.get(field) != stored.get(field) {
            *outcome = OutcomeKind::NotApplied;
        }
    }
    let problem = warning(requested, effect.after.object());
    effect.warnings.extend(problem.map(|text| Warning::new(WarningKind::NotApplied, text)));
    Ok(())
}

/// Returns a warning that names the attendees who do not have the requested response. `None` if all have it.
pub(super) fn warning(requested: &Object, result: &Object) -> Option<String> {
    let result = Meeting::of(result);
    let requested = Meeting::of(requested);
    let unset = differences(&result, &requested);
    let addresses = listed(unset.filter_map(|(_, participant)| participant.address()))?;
    Some(format!("you can respond only for yourself, so the response of {addresses} was not set"))
}

/// Refuses an app's copy that answers for one of the attendees that `is_kept` selects. An app cannot show a warning.
///
/// Outdated responses are normal, and are ignored (RFC 6638, section 3.2.10.1). So a response counts as an answer only
/// if it has a new `SENT-BY`, or if an ETag proves that the copy `is_current`.
pub(super) fn check_upload(
    shown: &Object,
    copy: &Object,
    is_current: bool,
    is_kept: IsKept<'_>,
) -> Result<(), CommandError> {
    let old = Meeting::of(shown);
    let new = Meeting::of(copy);

    let mut answered = Vec::new();
    for (occurrence, participant) in differences(&old, &new) {
        let Some(address) = participant.address() else { continue };
        let old_sender = old.find(occurrence, address).and_then(Participant::sent_by);
        let has_new_sender = participant.sent_by().is_some_and(|sender| Some(sender) != old_sender);

        let is_deliberate = is_current || has_new_sender;
        let is_answer = is_deliberate && participant.response() != Response::NeedsAction;
        if is_answer && is_kept(address, true) {
            answered.push(address);
        }
    }

    match listed(answered.into_iter()) {
        Some(addresses) => Err(CommandError::NotAllowed(format!(
            "you can respond only for yourself, not for {addresses}"
        ))),
        None => Ok(()),
    }
}

/// Returns the attendees whose response differs between `old` and `new`. Each comes with its occurrence's recurrence ID, or
/// `None` for the series.
fn differences<'a>(
    old: &'a Meeting,
    new: &'a Meeting,
) -> impl Iterator<Item = (Option<&'a str>, &'a Participant)> {
    let occurrences = std::iter::once(None).chain(new.occurrences().map(Some));
    let all =
        occurrences.flat_map(|id| new.at(id).iter().map(move |participant| (id, participant)));
    all.filter(|(id, participant)| {
        let before = participant.address().and_then(|address| old.find(*id, address));
        new.is_attendee(participant)
            && before.is_some_and(|before| before.response() != participant.response())
    })
}

/// Joins the first addresses in alphabetical order. `None` if there are none.
fn listed<'a>(addresses: impl Iterator<Item = &'a str>) -> Option<String> {
    let first = Vec::from_iter(BTreeSet::from_iter(addresses).into_iter().take(LISTED_MAX));
    (!first.is_empty()).then(|| first.join(", "))
}
