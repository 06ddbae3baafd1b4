//! Remembers an actor's unfinished edits between requests. All of it stays on this node.
//!
//! A calendar app needs two requests for some actions, such as moving an event or splitting a series, and an edit of a policy may
//! await approval. The editor is the user or synced calendar that edited.
//!
//! | Record | Meaning | Kept | Key |
//! |---|---|---|---|
//! | [`Half`] | An upload that may be the first of two requests | In memory, for minutes | The actor's name |
//! | [`UndoableEdit`] | An edit that its author may take back | In memory, for an hour | A random ID |
//! | [`UnpairedSave`] | One of the two saves that change a policy's meeting | On disk | The editor |
//! | [`EditNote`] | Tells an editor, in their own calendar, what became of their edit | On disk | The editor and the UID |

use fasti_base::person::Tag;
use fasti_events::edit_note::EditNote;
use fasti_state::calendars::recent::Half;
use fasti_state::calendars::undoable::UndoableEdit;
use fasti_state::calendars::unpaired_saves::{self, UnpairedSave};
use fasti_state::calendars::{awaited_changes, copies};
use fasti_state::rules::{effective, meetings};

use super::Transaction;

impl Transaction<'_> {
    /// Records an upload that the actor's next request may complete.
    pub(crate) fn note_upload(&mut self, uid: &str, half: Half) {
        let user = self.actor.name().unwrap_or_default();
        self.calendars.recent_mut().add(uid, half, user, self.time);
    }

    /// The UID of the actor's latest upload of this kind, if it was recent.
    pub(crate) fn recent_upload(&self, half: &Half) -> Option<String> {
        self.recent_uploads(half, 1).pop()
    }

    /// The UIDs of the actor's recent uploads of this kind, newest first.
    pub(crate) fn recent_uploads(&self, half: &Half, limit: usize) -> Vec<String> {
        let recent = self.calendars.recent().by(self.actor.name().unwrap_or_default(), self.time);
        recent.filter(|(_, other)| *other == half).take(limit).map(|(uid, _)| uid.clone()).collect()
    }

    /// The actor's recent uploads of any kind with their UIDs, newest first.
    pub(crate) fn recent_halves(&self, limit: usize) -> Vec<(String, Half)> {
        let recent = self.calendars.recent().by(self.actor.name().unwrap_or_default(), self.time);
        recent.take(limit).map(|(uid, half)| (uid.clone(), half.clone())).collect()
    }

    /// Keeps an edit for its undo.
    pub(crate) fn note_undoable(&mut self, edit: UndoableEdit) {
        self.calendars.undoable_mut().add(edit);
    }

    /// The actor as an editor: the key under which their notes and unpaired saves are stored.
    pub(crate) fn editor(&self) -> Tag {
        let user = meetings::user(self.log, &self.actor);
        user.map_or_else(|| Tag::of(self.actor.name().unwrap_or_default()), |user| user.key())
    }

    /// Replaces the actor's saves that wait for their other half.
    pub(crate) fn set_unpaired_saves(&mut self, all: &[UnpairedSave]) {
        let editor = self.editor();
        unpaired_saves::set(self.calendars.people_mut().pages_mut(), editor, all);
    }

    /// Sets or removes the note that the actor's calendar shows on an event.
    pub(crate) fn set_note(&mut self, uid: &str, note: Option<&EditNote>) {
        self.set_note_for(self.editor(), uid, note);
    }

    /// Like [`Self::set_note`], for any editor's calendar.
    pub(crate) fn set_note_for(&mut self, editor: Tag, uid: &str, note: Option<&EditNote>) {
        copies::set_note(self.calendars.people_mut().pages_mut(), editor, uid, note);
    }

    /// Adds to the changes that the actor's note on an event is about. Returns whether any of them awaits approval.
    pub(crate) fn await_changes(&mut self, uid: &str, keys: impl Iterator<Item = String>) -> bool {
        let editor = self.editor();
        let mut all = awaited_changes::of_note(self.calendars.people().pages(), editor, uid);
        all.extend(keys);
        if all.is_empty() {
            return false;
        }

        let record = self.policy(&effective::source(self.calendars, uid));
        all.retain(|key| record.pending().changes.iter().any(|change| change.key == *key));
        awaited_changes::set(self.calendars.people_mut().pages_mut(), editor, uid, &all);
        !all.is_empty()
    }
}
