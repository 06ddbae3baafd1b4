//! How subscriptions and deliveries lie on the disk, for the core and for whoever delivers.

use std::collections::BTreeMap;

use fasti_base::disk::{Disk, DiskError, Pages, Table, decoded, key_text, read, scan};
use serde::de::DeserializeOwned;

use super::BACKLOG_STEP;
use super::row::{Row, key};
use crate::model::systems::{Agreed, Confirmed, Owed, Subscription, SubscriptionId};

/// Decodes a whole table.
pub(super) fn all<K: Ord, T: DeserializeOwned>(
    disk: &dyn Disk,
    table: Table,
    decode_key: impl Fn(&[u8]) -> Option<K>,
) -> Result<BTreeMap<K, T>, DiskError> {
    let mut items = BTreeMap::new();
    scan(disk, table, &[], &[], |key, row| {
        items.extend(decode_key(key).zip(Some(decoded(table, row)?)));
        Ok(true)
    })?;
    Ok(items)
}

/// The next batch of UIDs among the keys that consist of a prefix and a UID.
pub(super) fn uids_after(pages: &Pages, table: Table, prefix: &[u8], after: &str) -> Vec<String> {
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

/// What is owed to a system of an event.
pub fn owed(disk: &dyn Disk, id: SubscriptionId, uid: &str) -> Result<Option<Owed>, DiskError> {
    read(disk, Table::Owed, &key(id, uid))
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

/// What a system confirmed, by event, after this one; at most so many.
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

/// How a system and this node had an event both, last.
pub fn agreed(disk: &dyn Disk, id: SubscriptionId, uid: &str) -> Result<Option<Agreed>, DiskError> {
    read(disk, Table::Agreed, &key(id, uid))
}

/// The same of all events, one by one.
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
