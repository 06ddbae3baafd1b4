//! Remembers writes that failed but may still take effect, so that their result is not imported as a user's edit.
//!
//! For example, a request times out, and the server applies it a minute later.
//!
//! [`Unwritten`] covers the same risk for another office's late write. Both are kept only in memory.

use std::collections::BTreeMap;
use std::time::Duration;

use fasti_base::ids::EntryHash;
use fasti_outbound::error::{CalendarError, DeliveryError};
use tokio::time::Instant;

/// How long a service is expected to take, at most, to apply a failed write.
const COMMIT_DELAY_MAX: Duration = Duration::from_secs(120);
const PER_EVENT_MAX: usize = 8;
const UNWRITTEN_MAX: usize = 1000;
/// Beyond this, further writes are not remembered.
const BYTES_MAX: usize = 16 * 1024 * 1024;

/// By UID, oldest first.
#[derive(Default)]
pub(super) struct Unconfirmed(BTreeMap<String, Vec<FailedWrite>>);

pub(super) struct FailedWrite {
    pub(super) text: String,
    /// The edits that the text includes.
    pub(super) heads: Vec<EntryHash>,
    pub(super) is_deletion: bool,
    /// When it failed. `None` once a result was seen.
    pub(super) at: Option<Instant>,
    /// Whether the item has changed since, so that the write's precondition fails.
    pub(super) is_outdated: bool,
}

impl FailedWrite {
    fn is_recent(&self) -> bool {
        self.at.is_some_and(|at| at.elapsed() < COMMIT_DELAY_MAX)
    }

    /// Whether the write can still explain a change of the item.
    fn is_possible(&self) -> bool {
        if !self.is_outdated {
            return true;
        }
        // Outlook ignores the precondition of a deletion.
        self.is_deletion && self.is_recent()
    }
}

impl Unconfirmed {
    pub(super) fn note(&mut self, uid: &str, write: FailedWrite) {
        let bytes: usize = self.0.values().flatten().map(|write| write.text.len()).sum();
        if bytes + write.text.len() <= BYTES_MAX {
            let writes = self.0.entry(uid.to_owned()).or_default();
            writes.retain(|earlier| earlier.text != write.text);
            writes.push(write);
            writes.drain(..writes.len().saturating_sub(PER_EVENT_MAX));
        }
    }

    /// The writes that may explain a change of the item, newest first.
    pub(super) fn of(&self, uid: &str) -> impl Iterator<Item = &FailedWrite> {
        self.0.get(uid).into_iter().flatten().rev().filter(|write| write.is_possible())
    }

    /// Whether a write may still be on its way.
    pub(super) fn is_pending(&self, uid: &str) -> bool {
        self.of(uid).any(|write| !write.is_outdated && write.is_recent())
    }

    /// Ends the wait. The writes stay known until their result is replaced.
    pub(super) fn note_applied(&mut self, uid: &str) {
        self.0.get_mut(uid).into_iter().flatten().for_each(|write| write.at = None);
    }

    /// Call when the item has changed, or is gone.
    pub(super) fn outdate(&mut self, uid: &str, exists: bool) {
        let Some(writes) = self.0.get_mut(uid) else { return };
        writes.retain_mut(|write| {
            write.is_outdated = true;
            exists && write.is_possible()
        });
        if writes.is_empty() {
            self.0.remove(uid);
        }
    }
}

/// The events whose recent edits needed no write, by UID.
///
/// A meeting moves from 9:00 to 10:00 and back, so Denver writes nothing. Boston shares the calendar, and its write of 10:00
/// may still arrive. An import therefore tells the core which heads the item had before those edits.
#[derive(Default)]
pub(super) struct Unwritten(BTreeMap<String, EarlierHeads>);

struct EarlierHeads {
    heads: Vec<EntryHash>,
    expires: Instant,
}

impl Unwritten {
    pub(super) fn note(&mut self, uid: &str, heads: Vec<EntryHash>) {
        let now = Instant::now();
        self.0.retain(|_, earlier| earlier.expires > now);
        if self.0.len() < UNWRITTEN_MAX {
            self.0
                .entry(uid.to_owned())
                .or_insert(EarlierHeads { heads, expires: now + COMMIT_DELAY_MAX });
        }
    }

    pub(super) fn since(&self, uid: &str) -> Option<Vec<EntryHash>> {
        let earlier = self.0.get(uid)?;
        (earlier.expires > Instant::now()).then(|| earlier.heads.clone())
    }

    /// Call when the item has changed.
    pub(super) fn forget(&mut self, uid: &str) {
        self.0.remove(uid);
    }
}

/// Whether a write may take effect despite this error.
pub(super) fn is_ambiguous(error: &DeliveryError) -> bool {
    match error {
        DeliveryError::Status { response, .. } => response.status.is_server_error(),
        DeliveryError::Timeout(_)
        | DeliveryError::Transport(_)
        | DeliveryError::Interrupted(_)
        | DeliveryError::Response(_)
        | DeliveryError::Calendar(
            CalendarError::NotStored
            | CalendarError::MissingAfterWrite
            | CalendarError::IncompleteJson,
        )
        | DeliveryError::Unreachable { .. } => true,
        _ => false,
    }
}
