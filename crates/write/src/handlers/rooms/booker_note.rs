//! Warns a user who books a room from a calendar that another event has that room as its location.
//!
//! A calendar shows no response that could carry the warning, so its copy of the event gets a note.
//!
//! For example, Ana has typed "Board Room" as her meeting's location without booking it, and Bo then books the room for that hour
//! in his calendar. Bo's copy of his event says so. A caller prepares a [`BookerNote`] before the edit, and leaves it afterward.

use fasti_base::person::Tag;
use fasti_events::edit_note::EditNote;
use fasti_model::{CopyOwner, ImportEdit, Observation, Provenance};
use fasti_state::calendars::copies;
use fasti_state::rules::collisions::warnings::{self, TypedRooms};
use fasti_state::rules::effective;

use crate::transaction::Transaction;

/// What a calendar knew about an event before an edit. Only a collision that the edit adds gets a note.
pub struct BookerNote<'a> {
    uid: &'a str,
    /// Identifies the booker's calendar.
    editor: Tag,
    /// The collisions before the edit.
    known: TypedRooms,
    /// The note on that calendar's copy before the edit.
    earlier: Option<EditNote>,
}

impl<'a> BookerNote<'a> {
    /// Call before the edit.
    pub(crate) fn prepare(tx: &mut Transaction<'_>, uid: &'a str, editor: Tag) -> Self {
        let earlier = copies::note(tx.calendars().people().pages(), editor, uid);
        Self { uid, editor, known: collisions(tx, uid), earlier }
    }

    /// Like [`Self::prepare`], for a synced calendar. The items of a first sync are no new bookings.
    pub fn prepare_import(
        tx: &mut Transaction<'_>,
        (uid, editor): (&'a str, Tag),
        edit: &ImportEdit,
        observed: &Observation,
    ) -> Option<Self> {
        if edit.before.is_some() {
            return Some(Self::prepare(tx, uid, editor));
        }
        if observed.is_first_sync {
            return None;
        }

        let mut note = Self::prepare(tx, uid, editor);
        // The room's invitation can arrive before the organizer's item. The collisions then exist already, but are new to the
        // organizer.
        if edit.owner == CopyOwner::Organizer && observed.provenance != Some(Provenance::Copy) {
            note.known = TypedRooms::default();
        }
        Some(note)
    }

    /// Call after the edit and its other notes. Returns whether the calendar needs the event again.
    pub fn leave(self, tx: &mut Transaction<'_>) -> bool {
        let Self { uid, editor, known, earlier } = self;
        let found = collisions(tx, uid);
        let is_new = !found.starts.is_subset(&known.starts);
        // Only this warning lasts until the event is moved.
        let was_warned = earlier.as_ref().is_some_and(EditNote::lasts_until_moved);
        if !is_new && !was_warned {
            return false;
        }

        // The same edit may have left a note about something else.
        let stored = copies::note(tx.calendars().people().pages(), editor, uid);
        let other_note = stored.filter(|stored| Some(stored) != earlier.as_ref());
        let note = match other_note {
            Some(mut other) if is_new => {
                other.text = format!("{}. Also, {}", other.text, found.warning);
                Some(other)
            }
            Some(_) => return false,
            // The collisions have ended, and so does the warning.
            None if found.starts.is_empty() => None,
            // A guest's response changes the item, perhaps before the booker has read the note.
            None if found.starts == known.starts => earlier.clone(),
            None => effective::scheduled(tx.state(), uid).map(|event| {
                let text = format!("was saved with a warning: {}", found.warning);
                EditNote::until_moved(uid, event.object(), text, tx.time())
            }),
        };
        tx.set_note_for(editor, uid, note.as_ref());
        note != earlier
    }
}

fn collisions(tx: &mut Transaction<'_>, uid: &str) -> TypedRooms {
    tx.refresh_bookings();
    warnings::of_typed_rooms(tx.state(), uid, tx.time()).unwrap_or_default()
}
