//! The changes that a transaction makes.

use fasti_base::disk::{Table, Write};
use redb::WriteTransaction;

use crate::checksum::add_checksum;
use crate::error::CommitError;
use crate::tables::{SETTINGS, rows_of};
use crate::{packed, young};

/// A recorded commit, which a renewal replays into its new file.
#[derive(Clone, Debug)]
pub(crate) enum Change {
    Rows(Vec<Write>),
    Setting(String, Vec<u8>),
}

impl Change {
    pub(crate) fn apply(&self, txn: &WriteTransaction) -> Result<(), CommitError> {
        match self {
            Self::Rows(rows) => apply(txn, rows),
            Self::Setting(name, value) => put_settings(txn, &[(name, value)]),
        }
    }
}

pub(crate) fn put_settings(
    txn: &WriteTransaction,
    settings: &[(&str, &[u8])],
) -> Result<(), CommitError> {
    let mut table = txn.open_table(SETTINGS).map_err(CommitError::storage)?;
    for (name, value) in settings {
        table
            .insert(name, &add_checksum(name.as_bytes(), value)[..])
            .map_err(CommitError::storage)?;
    }
    Ok(())
}

/// Writes rows. The core groups its writes by table, so each changed table is opened once. Others are not opened,
/// because each costs a page or two.
pub(crate) fn apply(txn: &WriteTransaction, writes: &[Write]) -> Result<(), CommitError> {
    for of_table in writes.chunk_by(|a, b| a.table == b.table) {
        let table = of_table[0].table;
        let mut rows = txn.open_table(rows_of(table)).map_err(CommitError::storage)?;
        for Write { key, value, .. } in of_table {
            match value {
                _ if table.is_compressed() => packed::put(&mut rows, key, value.as_deref()),
                _ if table == Table::Young => young::put(&mut rows, key, value.as_deref()),
                Some(value) => rows.insert(&key[..], &add_checksum(key, value)[..]).map(drop),
                None => rows.remove(&key[..]).map(drop),
            }
            .map_err(CommitError::storage)?;
        }
    }
    Ok(())
}
