//! How subscriptions and deliveries lie on the disk, for the core and for whoever delivers.

use serde::de::DeserializeOwned;

use super::keys::key;
use super::progress::Progress;
use crate::base::codec::exactly;
use crate::base::disk::{Disk, DiskError, Pages, Table, decoded, key_text, read, scan};
use crate::base::ids::LogId;
use crate::model::systems::{
    Agreed, Confirmed, DeliveryState, Owed, Secret, Subscription, SubscriptionId,
};

/// The name in [`Table::Meta`] of the last version that a delivery was given.
const VERSION: &str = "version";

/// Something to be stored.
#[derive(Clone, Debug)]
pub(crate) enum Row {
    /// In place of the one before with its id.
    Subscription(Box<Subscription>),
    /// It is no more, nor what was owed to it, confirmed by it and agreed with it.
    Unsubscribed(SubscriptionId),
    /// Nothing any more (`None`).
    Owed(SubscriptionId, String, Option<Owed>),
    Confirmed(SubscriptionId, String, Confirmed),
    Agreed(SubscriptionId, String, Agreed),
    /// How final an event was told to be; nothing is kept once it is final (`None`).
    Watched(String, Option<DeliveryState>),
    /// How far all offices are known to have held a log once.
    Held(LogId, u64),
    Version(u64),
    /// By its key in [`Table::Meta`].
    RefreshToken(Vec<u8>, Option<Secret>),
}

impl Row {
    pub(crate) fn put(self, pages: &mut Pages) {
        match self {
            Self::Subscription(it) => {
                pages.put_as(Table::Subscriptions, &it.id.0.to_be_bytes(), &*it);
            }
            Self::Unsubscribed(id) => {
                let of_it = id.0.to_be_bytes();
                Progress(id).delete(pages);
                super::origin::delete(pages, id);
                pages.remove(Table::Subscriptions, &of_it);
                for table in [Table::Owed, Table::Confirmed, Table::Agreed] {
                    pages.remove_all(table, &of_it);
                }
            }
            Self::Owed(id, uid, Some(owed)) => pages.put_as(Table::Owed, &key(id, &uid), &owed),
            Self::Owed(id, uid, None) => pages.remove(Table::Owed, &key(id, &uid)),
            Self::Confirmed(id, uid, row) => pages.put_as(Table::Confirmed, &key(id, &uid), &row),
            Self::Agreed(id, uid, row) => pages.put_as(Table::Agreed, &key(id, &uid), &row),
            Self::Watched(uid, Some(state)) => pages.put_as(Table::Watched, uid.as_bytes(), &state),
            Self::Watched(uid, None) => pages.remove(Table::Watched, uid.as_bytes()),
            Self::Held(log, seq) => {
                let log = postcard::to_stdvec(&log).unwrap_or_default();
                pages.put_as(Table::Held, &log, &seq);
            }
            Self::Version(version) => pages.put_as(Table::Meta, VERSION.as_bytes(), &version),
            Self::RefreshToken(key, Some(token)) => pages.put_as(Table::Meta, &key, &token),
            Self::RefreshToken(key, None) => pages.remove(Table::Meta, &key),
        }
    }
}

/// Decodes a whole table.
fn all<T: DeserializeOwned, U>(
    disk: &dyn Disk,
    table: Table,
    item: impl Fn(&[u8], T) -> Option<U>,
) -> Result<Vec<U>, DiskError> {
    let mut items = Vec::new();
    scan(disk, table, &[], &[], |key, row| {
        items.extend(item(key, decoded(table, row)?));
        Ok(true)
    })?;
    Ok(items)
}

/// What a node finds on its disk.
pub(crate) struct Stored {
    pub(crate) subscriptions: Vec<Subscription>,
    pub(crate) owed: Vec<(SubscriptionId, String, Owed)>,
    pub(crate) watched: Vec<(String, DeliveryState)>,
    pub(crate) held: Vec<(LogId, u64)>,
    pub(crate) version: u64,
}

impl Stored {
    pub(crate) fn read(disk: &dyn Disk) -> Result<Self, DiskError> {
        Ok(Self {
            subscriptions: subscriptions(disk)?,
            owed: all(disk, Table::Owed, |key, owed| {
                let (id, uid) = key.split_first_chunk()?;
                Some((SubscriptionId(u64::from_be_bytes(*id)), key_text(uid), owed))
            })?,
            watched: all(disk, Table::Watched, |uid, state| Some((key_text(uid), state)))?,
            held: all(disk, Table::Held, |log, seq| Some((exactly(log).ok()?, seq)))?,
            version: read(disk, Table::Meta, VERSION.as_bytes())?.unwrap_or_default(),
        })
    }
}

/// All subscriptions.
///
/// # Errors
/// [`DiskError`]; likewise for all that follow.
pub fn subscriptions(disk: &dyn Disk) -> Result<Vec<Subscription>, DiskError> {
    all(disk, Table::Subscriptions, |_, subscription| Some(subscription))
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
    read(disk, Table::Confirmed, &key(id, uid))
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
            found.push((key_text(uid), decoded(Table::Confirmed, row)?));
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
