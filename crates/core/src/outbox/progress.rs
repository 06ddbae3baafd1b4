//! How far a subscription has followed each event.
//!
//! ```text
//! Table::Meta   "progress/" subscription (8) "c"      -> the cursor of events without their own
//!               "progress/" subscription (8) "c" uid  -> the event's cursor
//!               "progress/" subscription (8) "d" uid  -> the event's last entry and number of discarded entries, when last sent
//!               "progress/" subscription (8) "h" hash -> the version of a policy that the system accepted last
//!               "progress/" subscription (8) "m" uid  -> the receipt of an incomplete delivery (mail)
//!               "progress/" subscription (8) "p" uid  -> the version that a replay queued (mail)
//!               "progress/" subscription (8) "r" uid  -> the last revision queued (policies, and the plain format)
//!               "progress/" subscription (8) "s"      -> the time since which its present filter has applied
//!               "progress/" subscription (8) "t"      -> the time since which its receipts are complete (mail)
//!               "progress/" subscription (8) "u"      -> the range of entries that the node fetched after a restore
//! ```
//!
//! A cursor is a local entry index: transitions before it need no delivery.

use super::holding::Holding;
use crate::base::disk::{Disk, DiskError, Pages, Table, read};
use crate::model::systems::{PROGRESS_ROWS, SubscriptionId};
use crate::replication::log::graph::Index;

/// Identifies the content of a delivery, apart from whether it is settled.
pub(super) type Revision = [u8; 32];

/// The Unix time in milliseconds since which a mail subscription has kept all its receipts. Backups
/// omit receipts, so an older event may have had mail that the node does not know of.
///
/// # Errors
/// [`DiskError`]
pub fn receipts_since(disk: &dyn Disk, id: SubscriptionId) -> Result<Option<i64>, DiskError> {
    read(disk, Table::Meta, &Progress(id).key("t", ""))
}

/// The progress rows of one subscription.
#[derive(Clone, Copy)]
pub(super) struct Progress(pub(super) SubscriptionId);

impl Progress {
    /// Sets the cursor at which the subscription begins, unless it has one.
    pub(super) fn begin(self, pages: &mut Pages, cursor: Index) {
        if pages.read(Table::Meta, &self.key("c", "")).is_none() {
            self.set_cursor(pages, "", cursor);
        }
    }

    /// Sets the result of [`receipts_since`], unless it is set.
    pub(super) fn begin_receipts(self, pages: &mut Pages, wall: i64) {
        if pages.read(Table::Meta, &self.key("t", "")).is_none() {
            pages.put_as(Table::Meta, &self.key("t", ""), &wall);
        }
    }

    pub(super) fn cursor(self, pages: &Pages, uid: &str) -> Index {
        let read = |uid| pages.read_as(Table::Meta, &self.key("c", uid));
        read(uid).or_else(|| read("")).unwrap_or(Index::MAX)
    }

    pub(super) fn set_cursor(self, pages: &mut Pages, uid: &str, cursor: Index) {
        pages.put_as(Table::Meta, &self.key("c", uid), &cursor);
    }

    pub(super) fn sent(self, pages: &Pages, uid: &str) -> Option<(Index, usize)> {
        pages.read_as(Table::Meta, &self.key("d", uid))
    }

    pub(super) fn set_sent(self, pages: &mut Pages, uid: &str, history: (Index, usize)) {
        pages.put_as(Table::Meta, &self.key("d", uid), &history);
    }

    pub(super) fn revision(self, pages: &Pages, uid: &str) -> Option<Revision> {
        pages.read_as(Table::Meta, &self.key("r", uid))
    }

    pub(super) fn set_revision(self, pages: &mut Pages, uid: &str, revision: Revision) {
        pages.put_as(Table::Meta, &self.key("r", uid), &revision);
    }

    /// `family` is the policy's [`crate::policy::parts::family`].
    pub(super) fn holding(self, pages: &Pages, family: &str) -> Option<Holding> {
        pages.read_as(Table::Meta, &self.key("h", family))
    }

    pub(super) fn set_holding(self, pages: &mut Pages, family: &str, holding: &Holding) {
        pages.put_as(Table::Meta, &self.key("h", family), holding);
    }

    pub(super) fn filtered_since(self, pages: &Pages) -> i64 {
        pages.read_as(Table::Meta, &self.key("s", "")).unwrap_or(i64::MIN)
    }

    pub(super) fn set_filtered_since(self, pages: &mut Pages, wall: i64) {
        pages.put_as(Table::Meta, &self.key("s", ""), &wall);
    }

    /// The end is [`Index::MAX`] until the node has caught up.
    pub(super) fn catch_up(self, pages: &Pages) -> Option<(Index, Index)> {
        pages.read_as(Table::Meta, &self.key("u", ""))
    }

    pub(super) fn set_catch_up(self, pages: &mut Pages, range: (Index, Index)) {
        pages.put_as(Table::Meta, &self.key("u", ""), &range);
    }

    pub(super) fn delete(self, pages: &mut Pages) {
        pages.remove_all(Table::Meta, &self.key("", ""));
    }

    pub(super) fn key(self, tag: &str, uid: &str) -> Vec<u8> {
        [PROGRESS_ROWS, &self.0.0.to_be_bytes(), tag.as_bytes(), uid.as_bytes()].concat()
    }
}
