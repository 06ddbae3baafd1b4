//! Reads the stored subscriptions and deliveries, for the core and for connectors. A key is a subscription's ID, followed by
//! an event's UID.

use std::collections::BTreeMap;

use fasti_base::disk::{Disk, DiskError, Pages, Table, decoded, key_text, read, scan};
use fasti_model::systems::{Agreed, Confirmed, Owed, Subscription, SubscriptionId};
use serde::de::DeserializeOwned;

use crate::BACKLOG_STEP;
use crate::row::{Row, key, split};

/// Decodes a whole table. Rows whose key cannot be decoded are skipped.
pub(crate) fn all<K: Ord, T: DeserializeOwned>(
    disk: &dyn Disk,
    table: Table,
    decode_key: impl Fn(&[u8]) -> Option<K>,
) -> Result<BTreeMap<K, T>, DiskError> {
    let mut items = BTreeMap::new();
    scan(disk, table, &[], &[], |key, row| {
        let value = decoded(table, row)?;
        if let Some(key) = decode_key(key) {
            items.insert(key, value);
        }
        Ok(true)
    })?;
    Ok(items)
}

/// The next batch of UIDs among the keys that consist of a prefix and a UID.
pub(crate) fn uids_after(pages: &Pages, table: Table, prefix: &[u8], after: &str) -> Vec<String> {
    let mut uids = Vec::new();
    pages.each(table, &[prefix, after.as_bytes()].concat(), |key, _| {
        let Some(uid) = key.strip_prefix(prefix) else { return false };
        if uid != after.as_bytes() {
            uids.push(key_text(uid));
        }
        uids.len() < BACKLOG_STEP
    });
    uids
}

/// All subscriptions.
///
/// # Errors
/// [`DiskError`]; likewise for all that follow.
pub fn subscriptions(disk: &dyn Disk) -> Result<Vec<Subscription>, DiskError> {
    Ok(all(disk, Table::Subscriptions, |key| Some(key.to_vec()))?.into_values().collect())
}

/// The queued delivery of an event to a system.
pub fn owed(disk: &dyn Disk, id: SubscriptionId, uid: &str) -> Result<Option<Owed>, DiskError> {
    disk.get(Table::Owed, &key(id, uid))?.map(|row| decode_owed(&row)).transpose()
}

/// All queued deliveries, by subscription and UID.
pub(crate) fn all_owed(
    disk: &dyn Disk,
) -> Result<BTreeMap<(SubscriptionId, String), Owed>, DiskError> {
    let mut queued = BTreeMap::new();
    scan(disk, Table::Owed, &[], &[], |key, row| {
        let owed = decode_owed(row)?;
        queued.extend(split(key).map(|key| (key, owed)));
        Ok(true)
    })?;
    Ok(queued)
}

/// A row of release 0.8 or earlier ends before [`Owed::behind`], which the next attempt supplies.
fn decode_owed(row: &[u8]) -> Result<Owed, DiskError> {
    match decoded::<(Owed, Option<u64>)>(Table::Owed, row) {
        Ok((owed, behind)) => Ok(Owed { behind, ..owed }),
        Err(_) => decoded(Table::Owed, row),
    }
}

/// The newest state of an event that a system confirmed.
pub fn confirmed(
    disk: &dyn Disk,
    id: SubscriptionId,
    uid: &str,
) -> Result<Option<Confirmed>, DiskError> {
    let row = disk.get(Table::Confirmed, &key(id, uid))?;
    row.map_or(Ok(None), |row| Ok(Row::decode(&row)?.confirmed))
}

/// A system's confirmations of up to `limit` events, in the order of their UIDs after `after`.
pub fn confirmed_after(
    disk: &dyn Disk,
    id: SubscriptionId,
    after: &str,
    limit: usize,
) -> Result<Vec<(String, Confirmed)>, DiskError> {
    let mut found = Vec::new();
    scan(disk, Table::Confirmed, &id.0.to_be_bytes(), after.as_bytes(), |uid, row| {
        if uid > after.as_bytes() {
            found.extend(Row::decode(row)?.confirmed.map(|last| (key_text(uid), last)));
        }
        Ok(found.len() < limit)
    })?;
    Ok(found)
}

/// The last version of an event that this node and a two-way system shared.
pub fn agreed(disk: &dyn Disk, id: SubscriptionId, uid: &str) -> Result<Option<Agreed>, DiskError> {
    read(disk, Table::Agreed, &key(id, uid))
}

/// Calls `take` with the UID and the last shared version of each of a system's events.
pub fn all_agreed(
    disk: &dyn Disk,
    id: SubscriptionId,
    mut take: impl FnMut(&str, Agreed),
) -> Result<(), DiskError> {
    scan(disk, Table::Agreed, &id.0.to_be_bytes(), &[], |uid, row| {
        take(&key_text(uid), decoded(Table::Agreed, row)?);
        Ok(true)
    })
}

/// The next UIDs that have a row for a system.
pub(crate) fn sent_after(pages: &Pages, id: SubscriptionId, after: &str) -> Vec<String> {
    uids_after(pages, Table::Confirmed, &key(id, ""), after)
}
