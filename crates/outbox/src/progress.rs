//! The values that describe a subscription's progress as a whole. Backups omit them.
//!
//! ```text
//! Table::Meta   "progress/" subscription (8) tag (1)  ->  the value
//! ```

use std::marker::PhantomData;

use fasti_base::disk::{Disk, DiskError, Pages, Table, read};
use fasti_model::systems::{PROGRESS_ROWS, SubscriptionId};
use fasti_replication::log::graph::Index;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The first entry whose changes the subscription needs. An event's row can have a cursor of its own.
pub(crate) const START: Progress<Index> = Progress("c", PhantomData);
/// For a subscription that an older release served: the number of entries at the upgrade.
pub(crate) const UPGRADED: Progress<Index> = Progress("o", PhantomData);
/// Set by a requested replay of all mail. A subscription's first backlog, and the first after a restore, are no replays.
pub(crate) const MAIL_REPLAY: Progress<u64> = Progress("p", PhantomData);
/// Set while the backlog is a reconciliation.
pub(crate) const RECONCILING: Progress<Extent> = Progress("n", PhantomData);
/// The time until which the target asked for no attempts, with `Retry-After` (Unix milliseconds).
pub(crate) const RETRY_AFTER: Progress<i64> = Progress("e", PhantomData);
/// The last time at which the target confirmed a delivery while another had failed (Unix milliseconds).
pub(crate) const SINGLED_OUT_AT: Progress<i64> = Progress("g", PhantomData);
/// Set if the backlog is a requested replay since a time.
pub(crate) const REPLAYED: Progress<bool> = Progress("y", PhantomData);
/// The time since which changes have gone through the present filter to the present recipient.
pub(crate) const COVERED_SINCE: Progress<i64> = Progress("s", PhantomData);
/// See [`receipts_since`].
pub(crate) const RECEIPTS_SINCE: Progress<i64> = Progress("t", PhantomData);
/// The range of entries that the node fetched after a restore. The end is [`Index::MAX`] until it has caught up.
pub(crate) const CATCH_UP: Progress<(Index, Index)> = Progress("u", PhantomData);
/// The error of the last test, until the system is shown to work.
pub(crate) const FAILED_TEST: Progress<String> = Progress("f", PhantomData);
/// The UID after which the copies that older releases left outdated have yet to be found, or `None` after all.
pub(crate) const OUTDATED_SEARCH_AFTER: Progress<Option<String>> = Progress("a", PhantomData);
/// See [`sync_token`].
pub(crate) const SYNC_TOKEN: Progress<String> = Progress("k", PhantomData);

/// The unended events that a reconciliation adds. Each extent includes the earlier ones. Stored by position.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Extent {
    /// None: it only corrects the system's copies.
    Corrections,
    /// Policies, with their meetings and deadlines.
    Policies,
    /// All events.
    Events,
    /// Also the policies that a new day has ended. A restored node cannot know whether the system heard of that.
    Restored,
}

/// The last token up to which a synced calendar's changes were imported.
///
/// # Errors
/// [`DiskError`]
pub fn sync_token(disk: &dyn Disk, id: SubscriptionId) -> Result<Option<String>, DiskError> {
    read(disk, Table::Meta, &row(id, SYNC_TOKEN.0))
}

/// The Unix time in milliseconds since which a mail subscription has kept all its receipts. Backups
/// omit receipts, so an older event may have had mail that the node does not know of.
///
/// # Errors
/// [`DiskError`]
pub fn receipts_since(disk: &dyn Disk, id: SubscriptionId) -> Result<Option<i64>, DiskError> {
    read(disk, Table::Meta, &RECEIPTS_SINCE.key(id))
}

/// One kind of value, by its tag.
pub(crate) struct Progress<T>(&'static str, PhantomData<T>);

impl<T: Serialize + DeserializeOwned> Progress<T> {
    pub(crate) fn key(&self, id: SubscriptionId) -> Vec<u8> {
        row(id, self.0)
    }

    pub(crate) fn get(&self, pages: &Pages, id: SubscriptionId) -> Option<T> {
        pages.read_as(Table::Meta, &self.key(id))
    }

    pub(crate) fn set(&self, pages: &mut Pages, id: SubscriptionId, value: &T) {
        pages.put_as(Table::Meta, &self.key(id), value);
    }

    pub(crate) fn remove(&self, pages: &mut Pages, id: SubscriptionId) {
        pages.remove(Table::Meta, &self.key(id));
    }

    /// Sets the value, unless it is set.
    pub(crate) fn begin(&self, pages: &mut Pages, id: SubscriptionId, value: &T) {
        if self.get(pages, id).is_none() {
            self.set(pages, id, value);
        }
    }
}

pub(crate) fn delete(pages: &mut Pages, id: SubscriptionId) {
    pages.remove_all(Table::Meta, &row(id, ""));
}

pub(crate) fn row(id: SubscriptionId, name: &str) -> Vec<u8> {
    [PROGRESS_ROWS, &id.0.to_be_bytes(), name.as_bytes()].concat()
}
