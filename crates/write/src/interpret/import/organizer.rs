//! Reads the *organizer's copy* of a meeting: the one in its organizer's synced calendar, which decides all shared fields.
//!
//! Other calendars may have imported the meeting first. Those imports leave these fields, which the organizer's copy removes:
//!
//! | Field | Meaning |
//! |---|---|
//! | `EXTERNAL` | The shared fields come from invitees' copies |
//! | `COPIES` | The invitees whose copies are synced with Fasti |
//! | `UNVERIFIED` | The calendars that wrote shared fields and are not known to be the organizer's |
//!
//! `INVITE` is set to false on a meeting whose own calendar sends the invitations, so that Fasti mails none.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object};
use fasti_base::person::SYSTEM_PREFIX;
use fasti_calendar::ical;
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::origin::{
    COPIES, EXTERNAL, INVITE, ORGANIZER_CONNECTED, UNVERIFIED, is_external_meeting,
};
use fasti_events::privacy::Privacy;
use fasti_events::responses::is_response;
use fasti_events::status::Status;
use fasti_model::{CopyOwner, ImportEdit, Observation};
use fasti_state::State;
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::rules::history;

use super::responses::participant_of;
use crate::interpret::target::EditTarget;

/// Whether this is the organizer's copy of a meeting that Fasti has so far imported from other calendars. It then
/// replaces their fields instead of being merged with them.
pub(super) fn replaces_other_copies(
    current: &WorkingCopy,
    import: &ImportEdit,
    observed: &Observation,
) -> bool {
    let is_organizer = import.owner == CopyOwner::Organizer;
    // A guest who becomes the owner may be the only participant left.
    if !is_organizer && !lost_all_participants(import) {
        return false;
    }

    let has_returned = observed.became_organizer && current.event.policy().is_none();
    let overrules = is_organizer && observed.outranks(&import.owner, current.event.object());
    has_returned || overrules || is_external_meeting(current.event.object())
}

/// Whether the copy ends the meeting's conflicts, because all their sides came from the calendars that it overrules.
///
/// For example, a guest renames an invitation that Boston imports, while Denver imports the organizer's copy. The guest's title is
/// no choice for anyone to make. But once a user has edited the meeting in Fasti, its conflicts stay open, as after any other copy.
pub(in crate::interpret) fn settles_conflicts(
    state: State<'_>,
    target: &EditTarget<'_>,
    import: &ImportEdit,
    observed: &Observation,
) -> bool {
    let Some(current) = target.current() else { return false };
    if import.owner.invitee().is_some() || !replaces_other_copies(current, import, observed) {
        return false;
    }

    let is_import =
        |at| state.log.person_of(at).is_some_and(|name| name.starts_with(SYSTEM_PREFIX));
    history::edits(state, target.uid()).into_iter().all(is_import)
}

/// Returns the edits that replace everything that other calendars wrote, except invitees' responses. `copy` is `None` if
/// the organizer deleted it, which cancels the meeting.
pub(super) fn replace_external(
    state: State<'_>,
    target: &EditTarget<'_>,
    current: &Object,
    copy: Option<&Object>,
) -> Result<FieldEdits, CommandError> {
    let fields = target.fields();
    let mut edits = match copy {
        Some(copy) => edits_to_match(state, target, current, copy)?,
        None => FieldEdits::from([("status".into(), Some(Leaf::Text(Status::CANCELED.into())))]),
    };

    // A connected copy's response is newer than the organizer's record of it.
    // Writing an unchanged response again could replace a concurrent one.
    for (path, leaf) in fields.iter().filter(|(path, _)| is_response(path)) {
        let is_connected =
            participant_of(path).is_some_and(|id| fields.contains_key(&format!("{COPIES}/{id}")));
        let written = edits.get(path).and_then(Option::as_ref);
        if written.is_some_and(|written| is_connected || written == leaf) {
            edits.remove(path);
        }
    }

    if current.contains_key(UNVERIFIED) {
        edits.insert(ORGANIZER_CONNECTED.into(), Some(Leaf::Bool(true)));
    }
    let markers = fields.keys().filter(|path| {
        *path == EXTERNAL || path.starts_with(COPIES) || path.starts_with(UNVERIFIED)
    });
    edits.extend(markers.map(|path| (path.clone(), None)));
    Ok(edits)
}

/// The edits that give the meeting the content of the organizer's copy. They remove no remaining invitee's response.
fn edits_to_match(
    state: State<'_>,
    target: &EditTarget<'_>,
    current: &Object,
    copy: &Object,
) -> Result<FieldEdits, CommandError> {
    let fields = target.fields();
    let before = ical::as_read(current);
    let mut changed = ical::changed(&before, copy);
    changed.retain(|name| !name.starts_with("fasti:") || *name == ical::KEPT);
    let mut wanted = event::replace_members(&changed, &before, copy)?;
    wanted.retain(|path, leaf| leaf.is_some() || !is_response(path));

    if !copy.contains_key("participants") {
        wanted.insert(INVITE.into(), None);
    } else if !current.contains_key("participants") {
        wanted.insert(INVITE.into(), Some(Leaf::Bool(false)));
    }
    remove_participants(fields, &mut wanted);
    keep_booked(state, target.uid(), &mut wanted);
    let mut edits = event::carried_over(fields, &wanted);

    // Unchanged values are written too.
    // Below level 5, writing a value again settles its conflict with a concurrent import of another copy.
    // Writing the privacy makes this office keep all private details, even those that are shared now.
    for (path, leaf) in event::flatten(copy)? {
        if fields.get(&path) == Some(&leaf) && !event::is_kept(&path) {
            edits.entry(path).or_insert(Some(leaf));
        }
    }
    Ok(edits)
}

/// Completes the edits of a copy that gained its first attendees or lost some.
pub(super) fn complete(
    state: State<'_>,
    fields: &Flat,
    import: &ImportEdit,
    edits: &mut FieldEdits,
) {
    let is_organizers_copy = import.owner == CopyOwner::Organizer;
    if is_organizers_copy {
        keep_booked(state, &import.uid, edits);
    }

    // Without attendees it is an ordinary event again, which no longer has an organizer's copy.
    let is_ordinary = lost_all_participants(import);
    if is_ordinary {
        edits.insert(INVITE.into(), None);
    }
    if is_ordinary || is_organizers_copy {
        remove_participants(fields, edits);
    }

    // The calendar that adds the first attendees also invites them.
    let is_participant = |path: &String| path.starts_with("participants/");
    if is_organizers_copy && edits.keys().any(is_participant) && !fields.keys().any(is_participant)
    {
        edits.insert(INVITE.into(), Some(Leaf::Bool(false)));
    }
}

fn lost_all_participants(import: &ImportEdit) -> bool {
    let has_people = |copy: &Object| copy.contains_key("participants");
    import.before.as_ref().is_some_and(|(before, _)| has_people(before))
        && import.event.as_ref().is_some_and(|copy| !has_people(copy))
}

/// All offices see a booking, so a meeting with one can be private but not secret.
fn keep_booked(state: State<'_>, uid: &str, edits: &mut FieldEdits) {
    if edits.get(Privacy::FIELD) == Some(&Some(Privacy::Secret.leaf()))
        && state.calendars.bookings().of_event(uid).next().is_some()
    {
        edits.insert(Privacy::FIELD.into(), Some(Privacy::Private.leaf()));
    }
}

/// Removes all fields of each participant whose address the edits remove, including the responses that the organizer's copy
/// never had.
fn remove_participants(fields: &Flat, edits: &mut FieldEdits) {
    let removed: BTreeSet<String> = edits
        .iter()
        .filter(|(path, leaf)| {
            leaf.is_none() && path.starts_with("participants/") && path.ends_with("/sendTo/imip")
        })
        .filter_map(|(path, _)| participant_of(path))
        .collect();
    for path in fields.keys() {
        if !removed.is_empty() && participant_of(path).is_some_and(|id| removed.contains(&id)) {
            edits.entry(path.clone()).or_insert(None);
        }
    }
}
