//! Saves by calendar apps that are one half of a change to a policy's meeting, and lack the other half.
//!
//! A calendar app makes some changes in two saves, such as ending a series and creating its continuation. Each is one half, and is
//! stored as an [`UnpairedSave`] until the other arrives. It belongs to the user or synced calendar that edited, which a hashed
//! [`Tag`] names.
//!
//! ```text
//! Table::Meta   "halves/" tag of the editor (12)  ->  [UnpairedSave]
//! ```

use fasti_base::disk::{Pages, Table};
use fasti_base::person::Tag;
use fasti_policy::parts;
use serde::{Deserialize, Serialize};

const HALVES: &[u8] = b"halves/";
/// Beyond this, an editor's oldest half is dropped.
const HALVES_MAX: usize = 100;

/// A save that is undone by itself, but changes a policy's meeting together with another.
#[derive(Clone, Serialize, Deserialize)]
pub struct UnpairedSave {
    /// The UID of the series that was edited or copied.
    pub series: String,
    /// What it did to the meeting.
    pub action: Action,
    /// Unix time in milliseconds.
    pub time: i64,
}

/// The change that an unpaired save made to a series.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub enum Action {
    /// The series lost this day and all later ones.
    Shortened(String),
    /// The meeting of this regular day was deleted.
    Cut(String),
    /// A copy was created. `schedule` is JSON, and has no text.
    Pasted {
        /// The copy's UID.
        uid: String,
        /// The copy's times and recurrence.
        schedule: String,
    },
}

/// An editor's halves, oldest first.
pub fn of_editor(pages: &Pages, editor: Tag) -> Vec<UnpairedSave> {
    pages.read_as(Table::Meta, &[HALVES, &editor.0].concat()).unwrap_or_default()
}

/// Replaces an editor's unpaired saves, and keeps only the newest if there are too many.
pub fn set(pages: &mut Pages, editor: Tag, all: &[UnpairedSave]) {
    let key = [HALVES, &editor.0].concat();
    match &all[all.len().saturating_sub(HALVES_MAX)..] {
        [] => pages.remove(Table::Meta, &key),
        newest => pages.put_as(Table::Meta, &key, &newest),
    }
}

/// Removes all editors' rows about an event that is gone for good, and about a policy's meetings.
pub(super) fn purge(pages: &mut Pages, uid: &str) {
    if parts::is_part(uid) {
        return;
    }
    let family = parts::family(uid);
    let is_about = |half: &UnpairedSave| {
        half.series.starts_with(&family)
            || matches!(&half.action, Action::Pasted { uid: copy, .. } if copy == uid)
    };
    for editor in pages.collect(Table::Meta, HALVES, |key, _| Some(Tag(*key.first_chunk()?))) {
        let mut all = of_editor(pages, editor);
        if all.iter().any(is_about) {
            all.retain(|half| !is_about(half));
            set(pages, editor, &all);
        }
    }
}
