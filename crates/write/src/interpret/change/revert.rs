//! Restores an earlier version of an event, as a rejection does.

use fasti_base::error::{CommandError, Object};
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::meeting::Meeting;
use fasti_events::participant::Response;
use fasti_events::policy_terms::{Policy, PolicyKind};
use fasti_events::responses::Slot;
use fasti_events::{overrides, responses};
use fasti_policy::amendments;
use fasti_state::State;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::adoption::Scope;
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
    keep_responses(state, uid, content, &mut wanted);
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

/// Gives the `wanted` fields each guest's last response to a time of the restored `content`.
///
/// Bob declines an approved meeting. Ann proposes a move, which resets his response, and that is rejected. He has still declined.
fn keep_responses(state: State<'_>, uid: &str, content: &Object, wanted: &mut Flat) {
    for reply in replies_since_approval(state, uid) {
        let mut written = Flat::new();
        for (path, leaf) in reply {
            match leaf {
                Some(leaf) => written.insert(path, leaf),
                // The occurrence follows the response to its series again.
                None if Slot::parse(&path).is_some_and(|slot| slot.occurrence.is_some()) => {
                    wanted.remove(&path)
                }
                None => None,
            };
        }
        apply_responses(&written, content, wanted);
    }

    // The merge decides between concurrent replies. An unanswered response in it may be a reset.
    let mut merged = state.calendars.local_fields(state.log.graph(), uid);
    merged.retain(|_, leaf| !is_unanswered(leaf));
    apply_responses(&merged, content, wanted);
}

/// The edits that change nothing but responses and that no approval has seen, oldest first.
fn replies_since_approval(state: State<'_>, uid: &str) -> Vec<FieldEdits> {
    let scope = Scope::now(state);
    let graph = state.log.graph();
    let approvals: Vec<_> = scope.statements(uid).approvals().collect();
    let is_term = |path: &str| amendments::is_substantive(path) && !responses::is_response(path);

    let mut replies = Vec::new();
    for at in scope.late_edits(uid, |at| !graph.is_ancestor(at, &approvals)) {
        let Some(edit) = edit_of(graph, at) else { continue };
        if !edit.fields.iter().any(|(path, _)| is_term(path)) {
            replies.push(edit.fields.into_iter().collect());
        }
    }
    replies
}

/// Copies each of the `given` responses that answers a time of the restored `content`.
fn apply_responses(given: &Flat, content: &Object, wanted: &mut Flat) {
    let given_responses = given.iter().filter(|(path, _)| responses::is_response(path));
    let mut combined = wanted.clone();
    combined.extend(given_responses.map(|(path, leaf)| (path.clone(), leaf.clone())));
    // This shows each response to another time as unanswered.
    let settled = responses::settle(combined);

    let meeting = Meeting::of(content);
    for (slot, path, as_given) in responses::stated(given) {
        let Some(response) = settled.get(path) else { continue };
        let is_for_other_time = is_unanswered(response) && !is_unanswered(as_given);
        if is_for_other_time {
            continue;
        }

        let occurrence = slot.occurrence.as_deref();
        let is_invited = meeting.get(occurrence, &slot.participant).is_some();
        if is_invited && occurrence.is_none_or(|id| takes_place(content, id)) {
            wanted.insert(slot.path(wanted), response.clone());
        }
    }
}

fn is_unanswered(response: &Leaf) -> bool {
    response.as_str() == Some(Response::NeedsAction.as_str())
}

/// Whether a series has an occurrence with this recurrence ID.
fn takes_place(series: &Object, id: &str) -> bool {
    match overrides::all(series).find(|(other, _)| *other == id) {
        Some((_, patch)) => !overrides::is_excluded(patch),
        None => overrides::not_in_rules(series, std::iter::once(id)).is_empty(),
    }
}
