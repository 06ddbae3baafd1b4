//! Decides which time of a meeting the response in a synced copy is for.
//!
//! The copy is in the calendar of an *invitee*: an attendee or a room. For example, Ann accepts a meeting at 10:00 in her
//! calendar, after its organizer has moved it to 11:00 here. Her response must not count for 11:00.
//!
//! The copy can be behind this office, or ahead of it: the organizer's server may move it before the organizer's
//! office has reported the move.
//!
//! A response is stamped with the time that it was given for. If the meeting has another time, the response counts as unanswered.

use fasti_base::error::Object;
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::origin::{is_external_meeting, is_invited_elsewhere};
use fasti_events::overrides;
use fasti_events::participant::{Participant, Response};
use fasti_events::responses::{self, Slot};
use fasti_events::status::Status;
use fasti_events::timing::is_same_time;
use fasti_model::{CopyOwner, ImportEdit};
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::rules::history;

use super::responses::{Responses, find};

/// Returns the edits of stamps that go with an import. A stamp states only what the copy shows, because it also overrides a
/// concurrent response.
///
/// `stored` is the event before the import, with its stamps. `after` is the result of the import, without stamps.
pub(crate) fn stamps(
    import: &ImportEdit,
    stored: &Flat,
    mut after: Flat,
    edits: &FieldEdits,
) -> FieldEdits {
    // A response survives the organizer's move only if the organizer's copy still has it.
    if import.owner == CopyOwner::Organizer
        && let Some(Ok(copy)) = moved_copy(import).map(event::flatten)
    {
        after.retain(|path, leaf| {
            !responses::is_response(path)
                || edits.contains_key(path)
                || copy.get(path) == Some(&*leaf)
        });
    }

    let stamps = responses::stamps(stored, &after, edits);
    if !answers_uncertain_time(&after, import) {
        return stamps;
    }
    // Remove the stored stamps, and write no new ones. Without a stamp, a response lasts until an edit resets it.
    stamps.into_keys().filter(|path| stored.contains_key(path)).map(|path| (path, None)).collect()
}

/// The edit that writes the response of an invitee's moved copy again, if it would otherwise count only for the old time.
pub(super) fn repeated_response(
    meeting: &Flat,
    import: &ImportEdit,
) -> Option<(String, Option<Leaf>)> {
    let copy = moved_copy(import).filter(|copy| !Status::has_cancellation(copy))?;
    let address = import.owner.invitee()?;
    let participants = Participant::all(&event::unflatten(meeting));
    let own = find(&participants, address)?;
    let response = Responses::of(Some(copy), address).series;

    let is_needed = match own.response() {
        Response::NeedsAction => response != Response::NeedsAction,
        shown => shown == response && answers_uncertain_time(meeting, import),
    };
    let status = Some(Leaf::Text(response.as_str().into()));
    is_needed.then(|| (Slot::new(None, own.id()).path(meeting), status))
}

/// Whether the meeting has moved since a copy was last synced, and the copy is from before that move.
pub(super) fn answers_earlier_time(
    state: State<'_>,
    current: &Object,
    import: &ImportEdit,
) -> bool {
    let Some((before, heads)) = &import.before else { return false };
    let Some(copy) = answered_version(current, import) else { return false };
    if is_external_meeting(current) || is_same_time(current, copy, None) {
        return false;
    }

    let graph = state.log.graph();
    let uid = &import.uid;
    let version_at = |heads: &[Index]| {
        history::fields_at(state, uid, |at| graph.is_ancestor(at, heads))
            .map(|fields| event::unflatten(&fields))
    };
    let seen: Vec<Index> = heads.iter().filter_map(|hash| graph.index(hash)).collect();
    if version_at(&seen).is_none_or(|synced| is_same_time(current, &synced, None)) {
        return false;
    }

    // Only another system can give the copy a newer time than this office knows.
    if !is_invited_elsewhere(current) || is_same_time(before, copy, None) {
        return true;
    }

    // That system has moved the copy. The copy is still behind if the meeting has already had that time here.
    let edits = history::edits(state, uid).into_iter();
    let mut later_versions =
        edits.filter(|at| !graph.is_ancestor(*at, &seen)).filter_map(|at| version_at(&[at]));
    later_versions.any(|version| is_same_time(&version, copy, None))
}

/// Whether an invitee's copy leaves it unclear which time its owner answered, as when it has another time than the meeting.
/// That time is either the owner's private edit or a move that has not reached this office, and the response must count in
/// both cases.
fn answers_uncertain_time(meeting: &Flat, import: &ImportEdit) -> bool {
    if import.owner.invitee().is_none() {
        return false;
    }
    let meeting = event::unflatten(meeting);
    answered_version(&meeting, import).is_none_or(|copy| {
        let live = overrides::all(copy).filter(|(_, patch)| !overrides::is_excluded(patch));
        let mut parts = live.map(|(id, _)| Some(id.as_str())).chain([None]);
        parts.any(|occurrence| !is_same_time(&meeting, copy, occurrence))
    })
}

/// Returns the version that the copy's owner responded to: the copy, or its last synced version if they deleted it.
///
/// `None` if that is unknown. If another system sends the invitations, it may have updated the copy before the deletion.
fn answered_version<'a>(meeting: &Object, import: &'a ImportEdit) -> Option<&'a Object> {
    match &import.event {
        Some(copy) => Some(copy),
        None if is_invited_elsewhere(meeting) => None,
        None => import.before.as_ref().map(|(last_synced, _)| last_synced),
    }
}

/// The copy, if the time of the whole meeting has changed in it.
fn moved_copy(import: &ImportEdit) -> Option<&Object> {
    let (before, _) = import.before.as_ref()?;
    let copy = import.event.as_ref()?;
    (!is_same_time(before, copy, None)).then_some(copy)
}
