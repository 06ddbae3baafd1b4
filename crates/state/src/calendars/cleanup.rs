//! This node's progress in destroying erased and expired data.
//!
//! An erasure is *blocked* while a legal hold covers one of its events. If an office erased an event without knowing of its hold,
//! the event is *reinstated*: written to the log again.
//!
//! Deleted rows leave their bytes in the database file. The `destroyed` counter tells the node when to rewrite that file.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::account::UserId;
use fasti_base::disk::{Disk, DiskError, Pages, Table, decoded, key_text, read};
use fasti_base::ids::EntryHash;
use fasti_replication::log::entry::About;
use fasti_replication::log::graph::Index;

/// The key of the counter behind [`destroyed`] in [`Table::Meta`].
const DESTROYED: &[u8] = b"destroyed";

/// Prefix of the [`Table::Meta`] rows that mark expired confidential events, which have no erasure entry.
const EXPIRED_ROWS: &[u8] = b"expired/";

/// Prefix of the [`Table::Meta`] rows that mark person erasures as done. The log cannot serve for this: a restored
/// backup brings the person back, and the request must then run again.
const PERSON_ROWS: &[u8] = b"person-erased/";

/// Prefix of the [`Table::Meta`] rows with the time at which another office's request erased a user, by user ID.
const ACCOUNT_ROWS: &[u8] = b"person-erased/account/";

/// Prefix of the [`Table::Meta`] rows with the value of [`destroyed`] when an erasure finished, by entry.
const FINISHED_ROWS: &[u8] = b"destroyed/";

/// How many times data was destroyed on a disk. After an increase, the database file still has the deleted bytes.
///
/// # Errors
/// [`DiskError`]
pub fn destroyed(disk: &dyn Disk) -> Result<u64, DiskError> {
    Ok(read(disk, Table::Meta, DESTROYED)?.unwrap_or_default())
}

/// When another office's request erased each of this office's users, by user ID, in Unix milliseconds.
pub fn erased_accounts(disk: &dyn Disk) -> Result<BTreeMap<String, i64>, DiskError> {
    let mut rows = Vec::new();
    disk.range(Table::Meta, ACCOUNT_ROWS, &mut |key, row| {
        let Some(id) = key.strip_prefix(ACCOUNT_ROWS) else { return false };
        rows.push(decoded::<i64>(Table::Meta, row).map(|time| (key_text(id), time)));
        true
    })?;
    rows.into_iter().collect()
}

/// This node's progress with erasures and expiry.
#[derive(Clone)]
pub struct Cleanup {
    pages: Pages,
    /// The number of held events for each blocked erasure, by the erasure's entry.
    blocked: BTreeMap<Index, u64>,
    /// The UIDs of the held events that those erasures hide.
    to_reinstate: BTreeSet<String>,
}

impl Cleanup {
    pub(super) fn new(pages: Pages) -> Self {
        Self { pages, blocked: BTreeMap::new(), to_reinstate: BTreeSet::new() }
    }

    pub(super) fn pages(&self) -> &Pages {
        &self.pages
    }

    pub(super) fn pages_mut(&mut self) -> &mut Pages {
        &mut self.pages
    }

    /// The number of held events that keep an erasure from finishing.
    pub fn held_events(&self, erasure: Index) -> u64 {
        self.blocked.get(&erasure).copied().unwrap_or_default()
    }

    pub(crate) fn block(&mut self, erasure: Index, held_event: String) {
        *self.blocked.entry(erasure).or_default() += 1;
        self.to_reinstate.insert(held_event);
    }

    /// Lets blocked erasures try again, because a hold may have ended.
    pub(super) fn retry_blocked(&mut self) {
        self.blocked.clear();
    }

    /// Whether an erasure still hides an event that is under a legal hold.
    pub fn has_events_to_reinstate(&self) -> bool {
        !self.to_reinstate.is_empty()
    }

    /// Takes the UID of one such event.
    pub fn next_to_reinstate(&mut self) -> Option<String> {
        self.to_reinstate.pop_first()
    }

    /// Makes the node rewrite its database file without the deleted bytes.
    pub fn note_destroyed(&mut self) {
        let before: u64 = self.pages.read_as(Table::Meta, DESTROYED).unwrap_or_default();
        self.pages.put_as(Table::Meta, DESTROYED, &(before + 1));
    }

    /// Records the current value of `destroyed` for an erasure that has just finished.
    pub(crate) fn note_finished(&mut self, erasure: &EntryHash) {
        let count: u64 = self.pages.read_as(Table::Meta, DESTROYED).unwrap_or_default();
        self.pages.put_as(Table::Meta, &[FINISHED_ROWS, &erasure.0].concat(), &count);
    }

    /// The value of [`destroyed`] when an erasure finished, which is a count and not a time. Zero if none was recorded.
    pub fn finished_at(&self, erasure: &EntryHash) -> u64 {
        self.pages.read_as(Table::Meta, &[FINISHED_ROWS, &erasure.0].concat()).unwrap_or_default()
    }

    pub(crate) fn is_expired(&self, event: &About) -> bool {
        self.pages.read(Table::Meta, &expired_key(event)).is_some()
    }

    /// Records whether an event has expired.
    pub fn set_expired(&mut self, event: &About, is_expired: bool) {
        if is_expired {
            self.pages.put_as(Table::Meta, &expired_key(event), &true);
        } else if self.is_expired(event) {
            self.pages.remove(Table::Meta, &expired_key(event));
        }
    }

    /// Whether this node has carried out a request to erase a person.
    pub fn is_person_erased(&self, request: &EntryHash) -> bool {
        self.pages.read(Table::Meta, &person_key(request)).is_some()
    }

    /// Records that this node has carried out a request to erase a person.
    pub fn mark_person_erased(&mut self, request: &EntryHash) {
        self.pages.put_as(Table::Meta, &person_key(request), &true);
        // The files of a repair can name the person even if no event did.
        self.note_destroyed();
        self.note_finished(request);
    }

    /// Records the time at which a user's account was erased.
    pub fn mark_account_erased(&mut self, id: UserId, time: i64) {
        self.pages.put_as(Table::Meta, &[ACCOUNT_ROWS, id.to_string().as_bytes()].concat(), &time);
    }
}

fn expired_key(event: &About) -> Vec<u8> {
    [EXPIRED_ROWS, &event.0].concat()
}

fn person_key(request: &EntryHash) -> Vec<u8> {
    [PERSON_ROWS, &request.0].concat()
}
