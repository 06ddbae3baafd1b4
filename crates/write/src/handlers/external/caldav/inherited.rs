//! Stops a user from forging colleagues' responses in a meeting that their app saves as a new event.
//!
//! Apps copy responses when they move, split or duplicate a meeting. A colleague's response counts only if that colleague
//! gave it to the same organizer for the same time. For example, Ana duplicates a meeting that Ben accepted, and moves it to
//! the next day. Ben has not accepted that day, so his response is removed.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object};
use fasti_events::meeting::{Meeting, Responses};
use fasti_events::parsed::Event;
use fasti_events::participant::Response;
use fasti_events::timing;
use fasti_state::calendars::recent::Half;
use fasti_state::rules::meetings;

use crate::interpret::remove_responses;
use crate::transaction::Transaction;

/// How many events are tried as the source of the responses.
const CANDIDATES_MAX: usize = 2_000;

/// Removes all responses of each colleague for whom `event` has a response that no matching meeting confirms.
pub(super) fn remove_forged_responses(
    tx: &Transaction<'_>,
    client_uid: &str,
    event: &mut Object,
) -> Result<(), CommandError> {
    let state = tx.state();
    let meeting = Meeting::of(event);
    let Some(user) = meetings::user(tx.log(), tx.actor()) else { return Ok(()) };

    // Responses are keyed by the occurrence (`None` for the series) and the attendee's address.
    let mut unconfirmed = meeting.responses();
    unconfirmed.retain(|(_, address), response| {
        *response != Response::NeedsAction && meetings::is_colleague(state, &user, address)
    });
    // An outside organizer's system collects the responses to their invitation.
    let is_external = meeting.organizer().is_some_and(|own| !meetings::is_user(state, own));
    if unconfirmed.is_empty() || is_external {
        return Ok(());
    }

    for given in sources(tx, client_uid, event, meeting.organizer()) {
        unconfirmed.retain(|key @ (_, address), response| {
            let for_series = || given.get(&(None, address.clone()));
            given.get(key).or_else(for_series) != Some(response)
        });
    }

    let forged = BTreeSet::from_iter(unconfirmed.into_keys().map(|(_, address)| address));
    remove_responses(event, &|address| forged.contains(address))
}

/// The responses of each meeting that a new event may replace or continue.
fn sources(
    tx: &Transaction<'_>,
    client_uid: &str,
    event: &Object,
    organizer: Option<&str>,
) -> Vec<Responses> {
    let responses_of = |uid: &str| matching_responses(tx, uid, event, organizer);

    // An app that splits a series shortens it first. The responses from before that step still count.
    let shortened = tx.recent_halves(CANDIDATES_MAX).into_iter().filter_map(|half| match half {
        (uid, Half::Answered(before)) if responses_of(&uid).is_some() => Some(before),
        _ => None,
    });

    let near =
        tx.calendars().projection().answered_near(&Event::new(event.clone()), CANDIDATES_MAX);
    let stored = near.iter().map(String::as_str).chain([client_uid]).filter_map(responses_of);
    shortened.chain(stored).collect()
}

/// The responses of the stored meeting with this UID, if the actor may see it, and it has the new `event`'s organizer and time.
fn matching_responses(
    tx: &Transaction<'_>,
    uid: &str,
    event: &Object,
    organizer: Option<&str>,
) -> Option<Responses> {
    meetings::check_visible(tx.state(), tx.actor(), uid).ok()?;
    let old = tx.event(uid).ok()?.event.into_object();
    let meeting = Meeting::of(&old);
    let has_same_time = timing::is_same_time(&old, event, None) || timing::resumes(&old, event);
    (meeting.organizer() == organizer && has_same_time).then(|| meeting.responses())
}
