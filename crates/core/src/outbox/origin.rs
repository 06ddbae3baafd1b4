//! Records whether Fasti created an event's copy in a synced calendar. Expiry deletes only those copies.

use super::keys::key;
use crate::base::disk::{Pages, Table};
use crate::model::systems::{Subscription, SubscriptionId};
use crate::replication::replica::Replica;
use crate::state::CalendarState;
use crate::state::rules::history;

/// Prefix of the rows in [`Table::Meta`]. Backups include them.
const ROWS: &[u8] = b"exported/";

/// Records the direction of an event's first exchange with a system.
pub(super) fn record(pages: &mut Pages, id: SubscriptionId, uid: &str, is_export: bool) {
    if !is_synced(pages, id, uid) && pages.read(Table::Meta, &row(id, uid)).is_none() {
        pages.put_as(Table::Meta, &row(id, uid), &is_export);
    }
}

/// Whether the event has expired, and the system's copy may be the original or is in a guest's mailbox.
pub(super) fn must_keep_copy(
    log: &Replica,
    calendars: &CalendarState,
    pages: &Pages,
    subscription: &Subscription,
    uid: &str,
) -> bool {
    (subscription.target.is_mail() || has_original(pages, subscription.id, uid))
        && history::has_expired(log, calendars, uid)
}

/// Whether the system has a copy that Fasti did not create.
pub(super) fn has_original(pages: &Pages, id: SubscriptionId, uid: &str) -> bool {
    is_synced(pages, id, uid) && !is_exported(pages, id, uid)
}

/// Whether Fasti created the system's copy.
pub(super) fn is_exported(pages: &Pages, id: SubscriptionId, uid: &str) -> bool {
    pages.read_as(Table::Meta, &row(id, uid)) == Some(true)
}

pub(super) fn delete(pages: &mut Pages, id: SubscriptionId) {
    pages.remove_all(Table::Meta, &row(id, ""));
}

pub(super) fn is_synced(pages: &Pages, id: SubscriptionId, uid: &str) -> bool {
    pages.read(Table::Agreed, &key(id, uid)).is_some()
}

fn row(id: SubscriptionId, uid: &str) -> Vec<u8> {
    [ROWS, &key(id, uid)].concat()
}
