//! Stores what a mail delivery needs until it completes: who may have its messages, and whether it is a replay.

use super::progress::Progress;
use super::{Outbox, SubscriptionId};
use crate::base::disk::{Disk, DiskError, Pages, Table, read};

const RECEIPT: &str = "m";
const REPLAY: &str = "p";

/// The state of an incomplete mail delivery.
#[derive(Debug)]
#[non_exhaustive]
pub struct Mailing {
    /// The receipt of the attempts so far.
    pub receipt: Option<Vec<u8>>,
    /// The version that a replay queued. It is sent even to guests who are up to date.
    pub replay: Option<u64>,
}

impl Mailing {
    /// Reads the state for one event.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn read(disk: &dyn Disk, id: SubscriptionId, uid: &str) -> Result<Self, DiskError> {
        Ok(Self {
            receipt: read(disk, Table::Meta, &Progress(id).key(RECEIPT, uid))?,
            replay: read(disk, Table::Meta, &Progress(id).key(REPLAY, uid))?,
        })
    }
}

impl Outbox {
    pub(crate) fn save_mail_receipt(&mut self, id: SubscriptionId, uid: &str, receipt: &[u8]) {
        if self.lines.get(&id).is_some_and(|line| line.slots.contains_key(uid)) {
            self.pages.put_as(Table::Meta, &Progress(id).key(RECEIPT, uid), &receipt);
        }
    }

    /// Marks the version that was just queued as a replay. The empty UID marks the backlog.
    pub(super) fn mark_mail_replay(&mut self, id: SubscriptionId, uid: &str) {
        self.pages.put_as(Table::Meta, &Progress(id).key(REPLAY, uid), &self.version);
    }

    /// Only a subscription's first backlog, or the first after a restore, is not a replay.
    pub(super) fn backlog_replays_mail(&self, id: SubscriptionId) -> bool {
        self.pages.read(Table::Meta, &Progress(id).key(REPLAY, "")).is_some()
    }
}

/// Deletes the state that a completed version supersedes.
pub(super) fn complete(pages: &mut Pages, id: SubscriptionId, uid: &str, version: u64) {
    pages.remove(Table::Meta, &Progress(id).key(RECEIPT, uid));
    let key = Progress(id).key(REPLAY, uid);
    if pages.read_as::<u64>(Table::Meta, &key).is_some_and(|replay| replay <= version) {
        pages.remove(Table::Meta, &key);
    }
}
