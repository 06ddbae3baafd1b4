//! Remembers what became of recent edits in the calendar, for the restored copies and the subscription's warning.

use std::collections::BTreeMap;
use std::time::Duration;

use fasti_core::scheduling::EditNote;
use tokio::time::Instant;

const LISTED_FOR: Duration = Duration::from_secs(24 * 3600);
/// Beyond this, the oldest note is forgotten.
const NOTES_MAX: usize = 10_000;
const LISTED_MAX: usize = 5;

/// By UID, each with its time.
#[derive(Default)]
pub(super) struct Notes(BTreeMap<String, (Instant, EditNote)>);

impl Notes {
    pub(super) fn add(&mut self, note: EditNote) {
        if self.0.len() >= NOTES_MAX
            && let Some((oldest, _)) = self.0.iter().min_by_key(|(_, (at, _))| *at)
        {
            self.0.remove(&oldest.clone());
        }
        self.0.insert(note.uid.clone(), (Instant::now(), note));
    }

    pub(super) fn remove(&mut self, uid: &str) {
        self.0.remove(uid);
    }

    pub(super) fn get(&self, uid: &str) -> Option<EditNote> {
        self.0.get(uid).map(|(_, note)| note.clone())
    }

    /// Lists the edits that were undone in the last day.
    pub(super) fn warning(&self) -> Option<String> {
        let recent =
            self.0.values().filter(|(at, note)| note.is_undone && at.elapsed() < LISTED_FOR);
        let mut lines = recent.map(|(_, note)| format!("an edit of {} {}", note.uid, note.text));
        let mut listed = Vec::from_iter(lines.by_ref().take(LISTED_MAX));
        listed.extend(
            Some(lines.count()).filter(|more| *more > 0).map(|more| format!("And {more} more")),
        );
        (!listed.is_empty()).then(|| listed.join(". "))
    }
}
