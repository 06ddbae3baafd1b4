//! Tracks whether a meeting's organizer or its invitees decide its details.
//!
//! One meeting can have several items in synced calendars: the organizer's, and one for each attendee or room. An [`ImportEdit`]
//! has one item's change, and its `owner` says whose item that is. A meeting is *external* while Fasti knows it only from invitees'
//! items. It then follows those, until the organizer's item is imported.

use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::ids::EntryHash;
use fasti_events::origin::{EXTERNAL, INVITE, is_external_meeting, is_invited_elsewhere};
use fasti_events::timing;
use fasti_model::{CopyOwner, ImportEdit, Observation};
use fasti_state::rules::history;
use serde_json::json;

use super::home::{self, ORGANIZER_ADDRESS, writes_field};
use crate::handlers::events;
use crate::interpret::Change;
use crate::transaction::Transaction;

/// Whether an invitee changed what only the organizer may. A delivery then restores the item, or warns if it cannot.
pub fn is_edited_invitation(
    tx: &Transaction<'_>,
    edit: &ImportEdit,
    observed: &Observation,
) -> bool {
    if edit.owner.invitee().is_none() {
        return false;
    }
    let Some((before, _)) = &edit.before else { return false };
    let Some(after) = &edit.event else { return false };
    let Ok(stored) = tx.event(&edit.uid) else { return false };
    let event = stored.event.object();

    if observed.may_write(&edit.owner, event) {
        let is_reworded =
            ["title", "description"].iter().any(|name| before.get(*name) != after.get(*name));
        is_reworded || timing::is_moved(before, after)
    } else {
        is_external_meeting(event) && timing::is_moved(before, after)
    }
}

/// Whether the organizer's item is about to replace a version that came from invitees' items.
pub fn overrules_invitees(tx: &Transaction<'_>, edit: &ImportEdit, observed: &Observation) -> bool {
    if edit.owner != CopyOwner::Organizer {
        return false;
    }
    let Ok(stored) = tx.event(&edit.uid) else { return false };
    !observed.may_write(&edit.owner, stored.event.object())
}

/// Handles an item whose event continues in another calendar. Returns the latest edits that the system already knew.
///
/// If the item was the organizer's, the meeting becomes external until the new organizer's item is imported. If that import has
/// already happened, the event names another organizer (`replyTo`), and nothing changes.
pub(super) fn moved_away(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
) -> Result<Vec<EntryHash>, CommandError> {
    let Some((before, heads)) = &edit.before else { return Ok(Vec::new()) };
    let Ok(stored) = tx.event(&edit.uid) else { return Ok(heads.clone()) };
    let event = stored.event.object();

    let has_same_organizer =
        before.get("replyTo").is_some_and(|organizer| event.get("replyTo") == Some(organizer));
    if stored.event.policy().is_none() && is_invited_elsewhere(event) && has_same_organizer {
        let patch = Object::from_iter([(EXTERNAL.into(), json!(true))]);
        events::write(tx, &edit.uid, Change::Patch(patch), &Condition::Always)?;
    }
    Ok(heads.clone())
}

/// Marks a meeting as external if this system created it before its item was known to be an invitee's.
pub(super) fn mark_earlier_import(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
) -> Result<(), CommandError> {
    let uid = &edit.uid;
    if edit.owner.invitee().is_none() || !home::began_here(tx, uid) {
        return Ok(());
    }
    let edits = history::edits(tx.state(), uid);
    let Ok(stored) = tx.event(uid) else { return Ok(()) };
    let event = stored.event.object();

    // An organizer that was added later is a user of Fasti, or has a connected item.
    let gained_organizer = event.contains_key("replyTo")
        && !edits.first().is_some_and(|first| writes_field(tx, *first, ORGANIZER_ADDRESS));
    if gained_organizer {
        return Ok(());
    }
    let was_ever_external =
        is_external_meeting(event) || edits.iter().any(|at| writes_field(tx, *at, EXTERNAL));
    if was_ever_external {
        return Ok(());
    }

    let patch = Object::from_iter([(EXTERNAL.into(), json!(true)), (INVITE.into(), json!(false))]);
    events::write(tx, uid, Change::Patch(patch), &Condition::Always)?;
    Ok(())
}
