//! Restores an earlier version of an event, as a rejection does.

use fasti_base::error::{CommandError, Object};
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::meeting::Meeting;
use fasti_events::participant::Response;
use fasti_events::policy_terms::{Policy, PolicyKind};
use fasti_events::{overrides, responses};
use fasti_state::State;
use fasti_state::rules::record::PolicyRecord;

/// The edits that restore earlier `content`. The preserved iCalendar lines stay as they are, and so do later responses.
pub(super) fn edits(
    state: State<'_>,
    uid: &str,
    fields: &Flat,
    content: &Object,
) -> Result<FieldEdits, CommandError> {
    let mut wanted = event::flatten(content)?;
    let preserved = fields.iter().filter(|(path, _)| event::is_kept(path));
    wanted.extend(preserved.map(|(path, leaf)| (path.clone(), leaf.clone())));
    keep_responses(&state.calendars.local_fields(state.log.graph(), uid), content, &mut wanted);
    let mut edits = event::replace(fields, &wanted);

    // Restoring a published policy is no second start.
    if PolicyRecord::now(state, uid).lifecycle.was_only_published()
        && edits.contains_key(Policy::KIND_PATH)
    {
        let update = Leaf::Text(PolicyKind::Update.as_str().into());
        edits.insert(Policy::KIND_PATH.into(), Some(update));
    }
    Ok(edits)
}

/// Gives the `wanted` fields each `stored` response that answers a time of the restored `content`.
///
/// Bob declines an approved meeting, and a change of its title is then rejected. He has still declined.
fn keep_responses(stored: &Flat, content: &Object, wanted: &mut Flat) {
    let stored_responses = stored.iter().filter(|(path, _)| responses::is_response(path));
    let mut combined = wanted.clone();
    combined.extend(stored_responses.map(|(path, leaf)| (path.clone(), leaf.clone())));
    // This shows each response to another time as unanswered.
    let settled = responses::settle(combined);

    let meeting = Meeting::of(content);
    for (slot, path, _) in responses::stated(stored) {
        let Some(response) = settled.get(path) else { continue };
        let occurrence = slot.occurrence.as_deref();
        let is_answered = response.as_str() != Some(Response::NeedsAction.as_str());
        let is_invited = meeting.get(occurrence, &slot.participant).is_some();
        if is_answered && is_invited && occurrence.is_none_or(|id| takes_place(content, id)) {
            wanted.insert(slot.path(wanted), response.clone());
        }
    }
}

/// Whether a series has an occurrence with this recurrence ID.
fn takes_place(series: &Object, id: &str) -> bool {
    match overrides::all(series).find(|(other, _)| *other == id) {
        Some((_, patch)) => !overrides::is_excluded(patch),
        None => overrides::not_in_rules(series, std::iter::once(id)).is_empty(),
    }
}
