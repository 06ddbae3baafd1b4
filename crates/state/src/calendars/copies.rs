//! What this node remembers of edits in calendars: the synced calendar in which each imported event was created, and the edit
//! notes.
//!
//! An edit note, such as that an edit awaits approval, is stored for the user or synced calendar that edited. Each `tag` below is
//! a hash.
//!
//! ```text
//! Table::Meta   "home/" tag of the UID (12)       ->  RecordedHome
//!               "note/" tag of the editor (12) UID  ->  EditNote
//! ```

use fasti_base::actor::Actor;
use fasti_base::disk::{Disk, DiskError, Pages, Table, decoded, read, scan};
use fasti_base::person::Tag;
use fasti_events::edit_note::EditNote;
use fasti_model::systems::SubscriptionId;
use fasti_policy::parts;
use serde::{Deserialize, Serialize};

const NOTES: &[u8] = b"note/";
/// Beyond this, an editor's oldest note is dropped.
const NOTES_MAX: usize = 1000;

/// Where an item's first import put its event.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum RecordedHome {
    /// This calendar's item created it.
    Calendar(SubscriptionId),
    /// The item became part of a policy's meeting, and has no event.
    Meeting,
}

/// The notes on a synced calendar's edits.
///
/// # Errors
/// [`DiskError`]
pub fn edit_notes(disk: &dyn Disk, subscription: &str) -> Result<Vec<EditNote>, DiskError> {
    let mut notes = Vec::new();
    scan(disk, Table::Meta, &note_key(editor_of(subscription), ""), &[], |_, row| {
        notes.push(decoded(Table::Meta, row)?);
        Ok(true)
    })?;
    Ok(notes)
}

/// The editor of a synced calendar's notes.
pub fn editor_of(subscription: &str) -> Tag {
    Tag::of(Actor::system(subscription).name().unwrap_or_default())
}

/// The event's home calendar, if an import has recorded one.
pub fn home(pages: &Pages, uid: &str) -> Option<RecordedHome> {
    pages.read_as(Table::Meta, &home_key(uid))
}

/// Records an event's home calendar.
pub fn set_home(pages: &mut Pages, uid: &str, home: RecordedHome) {
    pages.put_as(Table::Meta, &home_key(uid), &home);
}

/// The edit note in one editor's copy of an event.
pub fn note(pages: &Pages, editor: Tag, uid: &str) -> Option<EditNote> {
    pages.read_as(Table::Meta, &note_key(editor, uid))
}

pub(super) fn read_note(
    disk: &dyn Disk,
    editor: Tag,
    uid: &str,
) -> Result<Option<EditNote>, DiskError> {
    read(disk, Table::Meta, &note_key(editor, uid))
}

/// An editor's notes on the events whose UIDs have a prefix.
pub(crate) fn notes(pages: &Pages, editor: Tag, prefix: &str) -> Vec<EditNote> {
    pages.collect(Table::Meta, &note_key(editor, prefix), |_, row| postcard::from_bytes(row).ok())
}

/// Replaces or removes an edit note. An editor with too many loses the oldest.
pub fn set_note(pages: &mut Pages, editor: Tag, uid: &str, new: Option<&EditNote>) {
    if note(pages, editor, uid).is_some() {
        pages.remove(Table::Meta, &note_key(editor, uid));
    }
    let Some(new) = new else { return };

    let all = notes(pages, editor, "");
    if all.len() >= NOTES_MAX
        && let Some(oldest) = all.iter().min_by_key(|old| old.time)
    {
        pages.remove(Table::Meta, &note_key(editor, &oldest.uid));
    }
    pages.put_as(Table::Meta, &note_key(editor, uid), new);
}

/// Removes all editors' notes on an event, and on a policy's meetings and markers.
pub(super) fn purge_notes(pages: &mut Pages, uid: &str) {
    let family = parts::family(uid);
    let keys = pages.collect(Table::Meta, NOTES, |key, _| {
        let (_, noted) = key.split_at_checked(size_of::<Tag>())?;
        let is_part = !parts::is_part(uid) && noted.starts_with(family.as_bytes());
        (is_part || noted == uid.as_bytes()).then(|| [NOTES, key].concat())
    });
    for key in keys {
        pages.remove(Table::Meta, &key);
    }
}

/// All editors' notes on edits that await approval.
pub(crate) fn pending_notes(pages: &Pages) -> Vec<(Tag, EditNote)> {
    pages.collect(Table::Meta, NOTES, |key, row| {
        let note = postcard::from_bytes(row).ok().filter(|note: &EditNote| note.is_pending)?;
        Some((Tag(*key.first_chunk()?), note))
    })
}

fn home_key(uid: &str) -> Vec<u8> {
    [b"home/", &Tag::of(uid).0[..]].concat()
}

fn note_key(editor: Tag, uid: &str) -> Vec<u8> {
    [NOTES, &editor.0, uid.as_bytes()].concat()
}
