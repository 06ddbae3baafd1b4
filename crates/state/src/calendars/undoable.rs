//! Users' latest edits, with the events as they were before and after. They are kept only in memory.
//!
//! The node keeps them, and not the client, because an undo restores other users' responses, which no user may write. The log
//! cannot supply them either, because private events have no history.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use fasti_base::ids::ResourceId;
use fasti_events::event::{self, Flat};
use fasti_events::personal::Personal;

/// How long an edit can be undone, in milliseconds.
const LIFETIME: i64 = 3_600_000;
/// The limit on the edits of all users. The oldest go first.
const EDITS_MAX: usize = 4096;
/// The limit on the size of their fields. The newest edit stays in any case.
const BYTES_MAX: usize = 8 << 20;

/// The edits that can be undone, oldest first.
#[derive(Clone, Default)]
pub struct UndoableEdits {
    edits: VecDeque<Arc<UndoableEdit>>,
    bytes: usize,
}

/// One request, and the events that it wrote.
pub struct UndoableEdit {
    /// Unpredictable.
    pub id: String,
    /// The name of the only user who may undo it.
    pub author: String,
    /// Unix time in milliseconds.
    pub time: i64,
    /// The UID that the request named.
    pub uid: String,
    /// The occurrence that it named.
    pub recurrence_id: Option<String>,
    /// Each event once.
    pub events: Vec<ChangedEvent>,
}

/// One event of an edit.
pub struct ChangedEvent {
    /// Its UID.
    pub uid: String,
    /// It has no fields if the edit created the event.
    pub before: EventSnapshot,
    /// As the edit left it.
    pub after: EventSnapshot,
}

/// All that an edit can change of one event.
pub struct EventSnapshot {
    /// The visible fields.
    pub fields: Flat,
    /// The author's own data, such as reminders.
    pub personal: Personal,
    /// The booked resources that this office can release and book again.
    pub rooms: BTreeSet<ResourceId>,
    /// The number of its erasures. An undo must not bring erased values back.
    pub erasures: usize,
}

impl UndoableEdits {
    /// Adds an edit, and drops those that have expired or exceed the limits.
    pub fn add(&mut self, edit: UndoableEdit) {
        let now = edit.time;
        self.bytes += edit.bytes();
        while let Some(oldest) = self.edits.front() {
            let is_full = self.edits.len() >= EDITS_MAX || self.bytes > BYTES_MAX;
            if !is_full && oldest.is_fresh(now) {
                break;
            }
            self.bytes -= oldest.bytes();
            self.edits.pop_front();
        }
        self.edits.push_back(Arc::new(edit));
    }

    /// One of an author's edits, unless it has expired.
    pub fn get(&self, id: &str, author: &str, now: i64) -> Option<Arc<UndoableEdit>> {
        let edit = self.edits.iter().rfind(|edit| edit.id == id)?;
        let is_own = edit.author == author;
        if !is_own || !edit.is_fresh(now) {
            return None;
        }
        Some(Arc::clone(edit))
    }
}

impl UndoableEdit {
    fn is_fresh(&self, now: i64) -> bool {
        now.saturating_sub(self.time) < LIFETIME
    }

    fn bytes(&self) -> usize {
        let snapshots = self.events.iter().flat_map(|changed| [&changed.before, &changed.after]);
        snapshots.map(|snapshot| event::stored_bytes(&snapshot.fields)).sum()
    }
}
