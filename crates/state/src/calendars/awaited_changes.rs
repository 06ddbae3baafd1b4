//! The changes that await approval after an editor made them in a calendar.
//!
//! The editor is a user or a synced calendar, which a hashed [`Tag`] names. The events that a policy generates share a UID prefix,
//! which is the `family` in the key.
//!
//! ```text
//! Table::Meta   "awaited/" the policy's family, editor (12), UID  ->  the keys of pending changes
//! ```

use std::collections::BTreeSet;

use fasti_base::disk::{Pages, Table};
use fasti_base::person::Tag;
use fasti_policy::parts;

const AWAITED: &[u8] = b"awaited/";

/// The pending changes that an editor's note on an event is about. Empty if an older release wrote the note.
pub fn of_note(pages: &Pages, editor: Tag, uid: &str) -> BTreeSet<String> {
    pages.read_as(Table::Meta, &awaited_key(editor, uid)).unwrap_or_default()
}

/// Replaces the keys of an editor's pending changes to an event. An empty set removes the row.
pub fn set(pages: &mut Pages, editor: Tag, uid: &str, keys: &BTreeSet<String>) {
    match keys.is_empty() {
        true => pages.remove(Table::Meta, &awaited_key(editor, uid)),
        false => pages.put_as(Table::Meta, &awaited_key(editor, uid), keys),
    }
}

/// Removes all editors' rows about the meetings of a policy that is gone for good.
pub(super) fn purge(pages: &mut Pages, uid: &str) {
    if !parts::is_part(uid) {
        pages.remove_all(Table::Meta, &[AWAITED, parts::family(uid).as_bytes()].concat());
    }
}

fn awaited_key(editor: Tag, uid: &str) -> Vec<u8> {
    [AWAITED, parts::family(uid).as_bytes(), &editor.0, uid.as_bytes()].concat()
}
