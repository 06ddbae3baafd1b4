//! The command that changes or deletes an event as a calendar's user does: from a *chosen* occurrence, and with a scope.
//!
//! The request's patch describes the chosen occurrence. If a user types 11:00 for the meeting of June 7 and chooses "this and
//! following", the patch has the start June 7 at 11:00. This module splits the series there, and moves the new part and all later
//! ones. The core tries such a command on a copy first, so it happens whole or not at all.
//!
//! | Module | Job |
//! |---|---|
//! | `revision` | Turns the patch into a new version of an occurrence or of a part |
//! | `moving` | Moves a part's rules and overrides to another time or day |
//! | `editor` | Reads and writes the events, and remembers how they were |
//! | `rooms` | Exchanges one resource for another |
//! | `policy_meeting` | Turns the request into an edit of a policy's meeting |
//! | `undeleting` | Brings back what a deletion removed |
//! | `undoing` | Takes a request back |

mod editor;
mod moving;
mod policy_meeting;
mod revision;
mod rooms;
mod undeleting;
mod undoing;

use std::collections::BTreeMap;

use fasti_base::error::{CommandError, Condition, Object, invalid};
use fasti_events::overrides::{self, OVERRIDES};
use fasti_events::status::Status;
use fasti_events::time_fields::{EXCLUDED_RULES, RULES};
use fasti_model::command::{EditEvent, EditScope, EditedEvent, SeenPart};
use fasti_policy::parts;
use fasti_state::rules::{meetings, series_parts};
use jiff::civil::DateTime;

use self::editor::{Editor, Part};
use self::revision::{Place, Revision};
use self::rooms::RoomChange;
pub use self::undeleting::undelete;
pub use self::undoing::undo;
use super::meetings::split;
use crate::transaction::Transaction;

/// An occurrence, or a whole event.
struct Chosen {
    uid: String,
    recurrence_id: Option<DateTime>,
}

/// Carries out the request, and keeps what undoes it.
pub fn edit(tx: &mut Transaction<'_>, request: EditEvent) -> Result<EditedEvent, CommandError> {
    meetings::check_visible(tx.state(), tx.actor(), &request.uid)?;
    let seen = Part::load(tx, &request.uid, &request.condition)?;
    if let Some(id) = request.recurrence_id {
        check_occurrence(&seen.event, id)?;
    }
    if parts::is_meeting(&request.uid) {
        return policy_meeting::edit(tx, &seen, request);
    }

    tx.refresh_bookings();
    let rooms = RoomChange::of(tx, &request)?;
    if let Some(parts) = &request.parts
        && request.recurrence_id.is_some()
    {
        check_other_parts(tx, &seen, request.scope, &rooms, parts)?;
    }

    let EditEvent { uid, recurrence_id, scope, patch, new_uid, .. } = request;
    let named = Chosen { uid, recurrence_id };

    let mut editor = Editor::new(tx);
    let mut edit = ScopedEdit { editor: &mut editor, rooms, new_uid };
    let chosen = match (recurrence_id, scope, patch) {
        (None, _, Some(patch)) => edit.change_event(&seen, patch)?,
        (Some(id), EditScope::One, Some(patch)) => edit.change_one(&seen, id, patch)?,
        (Some(id), EditScope::Following, Some(patch)) => edit.change_following(seen, id, patch)?,
        (Some(id), EditScope::All, Some(patch)) => {
            let parts = live_parts(edit.editor.tx, seen)?;
            edit.change_parts(&parts, &named.uid, id, patch)?
        }
        (_, _, None) => {
            edit.delete(seen, recurrence_id, scope)?;
            Chosen { uid: named.uid.clone(), recurrence_id }
        }
    };
    Ok(editor.finish(named, chosen))
}

/// What all scopes share.
struct ScopedEdit<'e, 't, 'a> {
    editor: &'e mut Editor<'t, 'a>,
    rooms: RoomChange,
    new_uid: String,
}

impl ScopedEdit<'_, '_, '_> {
    fn change_event(&mut self, part: &Part, patch: Object) -> Result<Chosen, CommandError> {
        self.editor.remember(&part.uid);
        self.rooms.release(self.editor.tx, &part.uid)?;
        self.editor.patch(part, patch)?;
        self.rooms.book(self.editor.tx, &part.uid)?;

        let event = self.editor.tx.event(&part.uid)?.event;
        let has_rules = event.schedule().has_rules();
        let recurrence_id = if has_rules { moving::start_of(event.object()).ok() } else { None };
        Ok(Chosen { uid: part.uid.clone(), recurrence_id })
    }

    fn change_one(
        &mut self,
        part: &Part,
        id: DateTime,
        patch: Object,
    ) -> Result<Chosen, CommandError> {
        if self.rooms.is_empty() {
            self.editor.write(part, revision::of_occurrence(&part.event, id, &patch)?)?;
            return Ok(Chosen { uid: part.uid.clone(), recurrence_id: Some(id) });
        }

        // A series has the same rooms on all its dates, so the occurrence becomes an event of its own.
        let booked = rooms::booked(self.editor.tx, &part.uid);
        let single = self.editor.detach(part, id, &self.new_uid)?;
        self.editor.patch(&single, patch)?;
        self.rooms.book_with_rest(self.editor.tx, &single.uid, booked)?;
        Ok(Chosen { uid: single.uid, recurrence_id: None })
    }

    fn change_following(
        &mut self,
        mut part: Part,
        id: DateTime,
        patch: Object,
    ) -> Result<Chosen, CommandError> {
        if id > moving::start_of(&part.event)? {
            part = self.editor.split(&part.uid, id, &self.new_uid)?;
        }
        let uid = part.uid.clone();
        let parts = parts_from(self.editor.tx, part)?;
        self.change_parts(&parts, &uid, id, patch)
    }

    /// Changes consecutive parts. The one with this UID has the chosen occurrence.
    fn change_parts(
        &mut self,
        parts: &[Part],
        uid: &str,
        id: DateTime,
        patch: Object,
    ) -> Result<Chosen, CommandError> {
        let own = parts.iter().find(|part| part.uid == uid);
        let own = own.ok_or_else(|| CommandError::UnknownEvent(uid.to_owned()))?;
        let revision = Revision::new(&own.event, id, patch)?;

        let mut chosen = Chosen { uid: uid.to_owned(), recurrence_id: Some(id) };
        for (index, part) in parts.iter().enumerate() {
            let place = Place { has_chosen: part.uid == uid, is_last: index + 1 == parts.len() };
            let Some(revised) = revision.of_part(&part.event, place)? else {
                self.editor.cancel(part)?;
                continue;
            };

            self.editor.remember(&part.uid);
            if place.has_chosen {
                chosen.recurrence_id = revised.chosen_id;
                self.rooms.release(self.editor.tx, &part.uid)?;
                self.editor.write(part, revised.event)?;
                self.rooms.book(self.editor.tx, &part.uid)?;
            } else {
                self.editor.write(part, revised.event)?;
                self.rooms.follow_in(self.editor.tx, &part.uid)?;
            }
        }
        Ok(chosen)
    }

    fn delete(
        &mut self,
        part: Part,
        id: Option<DateTime>,
        scope: EditScope,
    ) -> Result<(), CommandError> {
        let Some(id) = id else { return self.editor.cancel(&part) };
        let mut parts = match scope {
            EditScope::One => return self.editor.write(&part, revision::without(&part.event, id)),
            EditScope::Following => parts_from(self.editor.tx, part)?,
            EditScope::All => live_parts(self.editor.tx, part)?,
        };

        if scope == EditScope::Following && id > moving::start_of(&parts[0].event)? {
            if let [only] = &parts[..] {
                return self.editor.write(only, ended_before(&only.event, id)?);
            }
            // A user can restore the later parts. These dates must return with them, so they become a part too.
            let rest = self.editor.split(&parts[0].uid, id, &self.new_uid)?;
            parts = parts_from(self.editor.tx, rest)?;
        }
        parts.iter().try_for_each(|part| self.editor.cancel(part))
    }
}

/// Fails unless the request's author has seen the current version of each other part in its scope, and the rooms that it loses.
fn check_other_parts(
    tx: &Transaction<'_>,
    own: &Part,
    scope: EditScope,
    rooms: &RoomChange,
    seen_parts: &BTreeMap<String, SeenPart>,
) -> Result<(), CommandError> {
    let parts = match scope {
        EditScope::One => return Ok(()),
        EditScope::Following => parts_from(tx, own.clone())?,
        EditScope::All => live_parts(tx, own.clone())?,
    };
    for part in parts.iter().filter(|part| part.uid != own.uid) {
        let is_as_seen = |seen: &SeenPart| {
            let condition = Condition::Matches(vec![seen.etag.clone()]);
            let lost_rooms = rooms.replaced(tx, &part.uid);
            Part::load(tx, &part.uid, &condition).is_ok()
                && lost_rooms.iter().all(|room| seen.resources.contains(room))
        };
        if !seen_parts.get(&part.uid).is_some_and(is_as_seen) {
            return Err(CommandError::Precondition { now: Some(tx.event(&own.uid)?.etag) });
        }
    }
    Ok(())
}

/// The parts of a series that are not canceled, in order. A canceled part stands alone.
fn live_parts(tx: &Transaction<'_>, own: Part) -> Result<Vec<Part>, CommandError> {
    if Status::has_cancellation(&own.event) {
        return Ok(vec![own]);
    }
    let uids = series_parts::of(tx.state(), &own.uid);
    if uids.len() >= series_parts::PARTS_MAX {
        return Err(invalid("scope", "this series has too many parts to change them together"));
    }

    let mut parts = Vec::new();
    for uid in uids {
        let part = if uid == own.uid { own.clone() } else { Part::current(tx, &uid)? };
        if !Status::has_cancellation(&part.event) {
            parts.push(part);
        }
    }
    Ok(parts)
}

/// A part, and the later ones.
fn parts_from(tx: &Transaction<'_>, first: Part) -> Result<Vec<Part>, CommandError> {
    let uid = first.uid.clone();
    Ok(live_parts(tx, first)?.into_iter().skip_while(|part| part.uid != uid).collect())
}

/// A series without the occurrences from one on.
fn ended_before(series: &Object, id: DateTime) -> Result<Object, CommandError> {
    let (preceding, _) = fasti_calendar::split(series, id, "").map_err(split::refusal)?;
    let mut ended = series.clone();
    for name in [RULES, EXCLUDED_RULES, OVERRIDES] {
        match preceding.get(name) {
            Some(value) => ended.insert(name.into(), value.clone()),
            None => ended.shift_remove(name),
        };
    }
    Ok(ended)
}

fn check_occurrence(series: &Object, id: DateTime) -> Result<(), CommandError> {
    let id = id.to_string();
    let takes_place = match series.get(OVERRIDES).and_then(|all| all.get(&id)) {
        Some(patch) => !overrides::is_excluded(patch),
        None => overrides::not_in_rules(series, std::iter::once(id.as_str())).is_empty(),
    };
    if takes_place {
        return Ok(());
    }
    Err(invalid("recurrence_id", format!("the event has no occurrence at {id}")))
}
