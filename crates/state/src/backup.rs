//! Decides which rows a node keeps when it continues from a backup, from a copy of its data directory, or under a new key.
//!
//! It keeps the replicated data, and drops the state that only one node can continue, such as the log that it appends to.

use fasti_base::disk::{Disk, DiskError, Table, Write, scan};
use fasti_base::ids::OfficeId;
use fasti_model::systems::{Backlog, PROGRESS_ROWS, Subscription};
use fasti_replication::log::writer::INCARNATION;
use fasti_replication::replica::EARLIER_KEYS;

use crate::calendars::documents::footprints;
use crate::calendars::rows::NUMBERING;
use crate::calendars::sent;

/// The rows in [`Table::Meta`] that a backup or a copy must not keep: the log that the node writes, and the identity of its
/// change numbers. The original node may have extended that log since, so another entry in it would fork it.
const OF_ONE_NODE: [&str; 2] = [INCARNATION, NUMBERING];

/// In [`Table::Meta`]: present from a restore until the node has caught up.
pub const CATCHING_UP: &[u8] = b"catching-up";

/// The value of [`CATCHING_UP`] on a node that started without any entries.
pub const REBUILDING: [u8; 1] = [2];

/// A row's value in a backup, with which a restored node starts. `None` if the backup omits the row.
///
/// The record of deliveries is omitted, because a restored node cannot know what was delivered since the backup. So external
/// systems get everything again.
///
/// # Errors
/// If the row cannot be decoded.
pub fn row(table: Table, key: &[u8], value: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
    Ok(match table {
        Table::Meta if OF_ONE_NODE.iter().any(|name| name.as_bytes() == key) => None,
        Table::Meta if key == CATCHING_UP => None,
        // A cache, whose rows can exceed the size that a backup allows.
        Table::Meta if key.starts_with(footprints::ROWS) => None,
        Table::Meta if sent::is_values_key(key) => Some(sent::backed_up_values(value)?),
        // The record of deliveries.
        Table::Meta if key.starts_with(PROGRESS_ROWS) => None,
        Table::Owed | Table::Confirmed | Table::Agreed | Table::Watched | Table::Held => None,
        Table::Subscriptions => {
            // A backlog from the first event on makes the subscription deliver everything again.
            let subscription =
                Subscription::decode(value).map_err(|_| DiskError::damaged(table))?;
            let backlog = Some(Backlog { after: String::new(), since: subscription.since });
            Some(Subscription { backlog, ..subscription }.encode())
        }
        _ => Some(value.to_vec()),
    })
}

/// Returns the writes that make a node start a new log with its next entry, and a new numbering of its changes. They are
/// for a copied data directory, and for a new key.
pub fn begin_anew() -> Vec<Write> {
    let forget = |name: &str| Write { table: Table::Meta, key: name.into(), value: None };
    OF_ONE_NODE.into_iter().map(forget).collect()
}

/// The writes that mark senders' last values in a copied data directory as a backup marks them: they may be outdated.
///
/// # Errors
/// [`DiskError`]
pub fn mark_sent_values(disk: &dyn Disk) -> Result<Vec<Write>, DiskError> {
    let mut writes = Vec::new();
    scan(disk, Table::Meta, sent::ROWS, &[], |rest, row| {
        let key = [sent::ROWS, rest].concat();
        if sent::is_values_key(&key) {
            let value = Some(sent::backed_up_values(row)?);
            writes.push(Write { table: Table::Meta, key, value });
        }
        Ok(true)
    })?;
    Ok(writes)
}

/// Records a key that the node stops using. It identifies the office until the log has the new key.
pub fn remember_key(old: OfficeId) -> Write {
    Write { table: Table::Meta, key: [EARLIER_KEYS, &old.0[..]].concat(), value: Some(vec![1]) }
}

/// Whether the node of this disk has a log of its own to continue.
pub fn has_own_log(disk: &dyn Disk) -> Result<bool, DiskError> {
    Ok(disk.get(Table::Meta, INCARNATION.as_bytes())?.is_some())
}

/// Marks a restored disk. Its node suspends deliveries, imports, booking grants and retention
/// until it has caught up with its peers.
pub fn require_catch_up() -> Write {
    Write { table: Table::Meta, key: CATCHING_UP.into(), value: Some(vec![1]) }
}

/// Like [`require_catch_up`], for the empty disk of an office that has only its key. The node also refuses writes
/// until it has caught up.
pub fn require_rebuild() -> Write {
    Write { value: Some(REBUILDING.into()), ..require_catch_up() }
}

/// Whether the node of this disk was recovered from its key alone and is still fetching the log.
///
/// # Errors
/// [`DiskError`]
pub fn is_rebuilding(disk: &dyn Disk) -> Result<bool, DiskError> {
    Ok(disk.get(Table::Meta, CATCHING_UP)?.is_some_and(|value| value == REBUILDING))
}

/// Whether the node of this disk was restored and has not caught up yet.
///
/// # Errors
/// [`DiskError`]
pub fn is_catching_up(disk: &dyn Disk) -> Result<bool, DiskError> {
    Ok(disk.get(Table::Meta, CATCHING_UP)?.is_some())
}
