//! Records whether Fasti created an event's copy in a synced calendar. Expiry deletes only those copies.

use fasti_base::disk::{Pages, Table};
use fasti_model::systems::SubscriptionId;

use crate::row::key;

/// Prefix of the rows in [`Table::Meta`]. Unlike the other delivery state, they are in backups.
const ROWS: &[u8] = b"exported/";

/// How an event came into a system whose connector keeps a record of each copy.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum CopyOrigin {
    /// Fasti created it.
    Copy,
    /// It was there before, as far as the node knows.
    Original,
}

/// Records the direction of an event's first exchange with a system.
pub(crate) fn record(pages: &mut Pages, id: SubscriptionId, uid: &str, origin: CopyOrigin) {
    if !is_synced(pages, id, uid) && pages.read(Table::Meta, &row(id, uid)).is_none() {
        pages.put_as(Table::Meta, &row(id, uid), &(origin == CopyOrigin::Copy));
    }
}

/// `None` if the system is not known to have the event.
pub(crate) fn of(pages: &Pages, id: SubscriptionId, uid: &str) -> Option<CopyOrigin> {
    match pages.read_as(Table::Meta, &row(id, uid)) {
        Some(true) => Some(CopyOrigin::Copy),
        _ => is_synced(pages, id, uid).then_some(CopyOrigin::Original),
    }
}

pub(crate) fn delete(pages: &mut Pages, id: SubscriptionId) {
    pages.remove_all(Table::Meta, &row(id, ""));
}

/// Whether the connector has a record of the system's copy.
pub(crate) fn is_synced(pages: &Pages, id: SubscriptionId, uid: &str) -> bool {
    pages.read(Table::Agreed, &key(id, uid)).is_some()
}

fn row(id: SubscriptionId, uid: &str) -> Vec<u8> {
    [ROWS, &key(id, uid)].concat()
}
