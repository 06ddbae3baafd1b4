//! The names, types and keys of the tables. The crate page shows their layout.
//!
//! `meta` has the store's format, its identity and the [`JournalId`] of its journal. `settings` has the node's named
//! settings, and the other tables belong to the core. Each value ends in a checksum.

use std::collections::BTreeMap;

use fasti_base::disk::Table;
use fasti_base::ids::{NetworkId, OfficeId};
use redb::{ReadTransaction, ReadableTable as _, TableDefinition, TableError, WriteTransaction};

use crate::checksum::{add_checksum, strip_checksum};
use crate::error::{CommitError, ReadError};
use crate::pages::{META_FORMAT, PageFile, Tables};

/// The version of the store format that this release writes. It increases whenever an older release would misread the
/// rows or leave them inconsistent.
pub const FORMAT: u32 = 12;

/// The format of Fasti 0.1 and 0.2. All formats since have the same tables, and the first write raises them to [`FORMAT`].
pub(crate) const OLDEST_FORMAT: u32 = 7;

/// Set in the stored format while the file has a [`JournalId`].
const WITH_JOURNAL: u32 = 1 << 16;

/// Its name and types never change, so that any release can read any file's format.
const META: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("meta");
pub(crate) const SETTINGS: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("settings");

const META_JOURNAL: &str = "journal";
/// The position in the journal up to which a flush has copied rows. The next checkpoint removes it.
const META_FLUSHED: &str = "flushed";
const META_NETWORK: &str = "network";
const META_OFFICE: &str = "office";
const META_NAME: &str = "name";

/// A table of the core's.
pub(crate) fn rows_of(table: Table) -> TableDefinition<'static, &'static [u8], &'static [u8]> {
    TableDefinition::new(table.name())
}

/// The network and office that a store belongs to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Meta {
    /// The network that the office belongs to.
    pub network: NetworkId,
    /// The office that owns the store.
    pub office: OfficeId,
    /// The office's display name.
    pub name: String,
}

/// Names the journal records that continue a database.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct JournalId {
    pub(crate) salt: [u8; 16],
    pub(crate) generation: u64,
}

impl JournalId {
    pub(crate) fn to_bytes(self) -> Vec<u8> {
        [&self.salt[..], &self.generation.to_be_bytes()].concat()
    }

    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (salt, generation) = bytes.split_first_chunk()?;
        Some(Self { salt: *salt, generation: u64::from_be_bytes(generation.try_into().ok()?) })
    }
}

/// The readable rows of `meta` in a file that redb has not opened.
pub(crate) struct MetaRows(BTreeMap<Vec<u8>, Vec<u8>>);

impl MetaRows {
    pub(crate) fn read(file: &mut PageFile, tables: &Tables) -> Self {
        let mut rows = BTreeMap::new();
        let mut insert = |key: &[u8], value: &[u8]| {
            rows.insert(key.to_vec(), value.to_vec());
            true
        };
        if let Some(root) = tables.get("meta") {
            file.walk(*root, &mut insert);
        }
        Self(rows)
    }

    pub(crate) fn format(&self) -> Option<u32> {
        let bytes = self.0.get(META_FORMAT.as_bytes())?.first_chunk()?;
        Some(u32::from_be_bytes(*bytes) & !WITH_JOURNAL)
    }

    pub(crate) fn journal_id(&self) -> Option<JournalId> {
        JournalId::from_bytes(self.field(META_JOURNAL)?)
    }

    pub(crate) fn flushed(&self) -> Option<&[u8]> {
        self.0.get(META_FLUSHED.as_bytes()).map(Vec::as_slice)
    }

    pub(crate) fn meta(&self) -> Option<Meta> {
        Some(Meta {
            network: NetworkId(self.field(META_NETWORK)?.try_into().ok()?),
            office: OfficeId(self.field(META_OFFICE)?.try_into().ok()?),
            name: str::from_utf8(self.field(META_NAME)?).ok()?.to_owned(),
        })
    }

    fn field(&self, key: &str) -> Option<&[u8]> {
        strip_checksum(key.as_bytes(), self.0.get(key.as_bytes())?).ok()
    }
}

pub(crate) fn put_journal_id(
    txn: &WriteTransaction,
    journal_id: Option<JournalId>,
) -> Result<(), CommitError> {
    let mut table = txn.open_table(META).map_err(CommitError::storage)?;
    let format = if journal_id.is_some() { FORMAT | WITH_JOURNAL } else { FORMAT };
    table.insert(META_FORMAT, &format.to_be_bytes()[..]).map_err(CommitError::storage)?;
    table.remove(META_FLUSHED).map_err(CommitError::storage)?;
    let checksummed =
        journal_id.map(|journal_id| add_checksum(META_JOURNAL.as_bytes(), &journal_id.to_bytes()));
    let written = match checksummed {
        Some(checksummed) => table.insert(META_JOURNAL, &checksummed[..]),
        None => table.remove(META_JOURNAL),
    };
    written.map(drop).map_err(CommitError::storage)
}

pub(crate) fn read_journal_id(txn: &ReadTransaction) -> Result<Option<JournalId>, ReadError> {
    if stored_format(txn)?.is_none_or(|format| format & WITH_JOURNAL == 0) {
        return Ok(None);
    }
    let table = txn.open_table(META).map_err(ReadError::storage)?;
    let row = table.get(META_JOURNAL).map_err(ReadError::storage)?;
    let row = row.ok_or_else(|| damaged(META_JOURNAL))?;
    let journal_id = JournalId::from_bytes(strip_checksum(META_JOURNAL.as_bytes(), row.value())?);
    journal_id.map(Some).ok_or_else(|| damaged(META_JOURNAL))
}

pub(crate) fn put_flushed(txn: &WriteTransaction, position: &[u8]) -> Result<(), CommitError> {
    let mut table = txn.open_table(META).map_err(CommitError::storage)?;
    table.insert(META_FLUSHED, position).map(drop).map_err(CommitError::storage)
}

pub(crate) fn read_flushed(txn: &ReadTransaction) -> Result<Option<Vec<u8>>, ReadError> {
    let table = txn.open_table(META).map_err(ReadError::storage)?;
    Ok(table.get(META_FLUSHED).map_err(ReadError::storage)?.map(|row| row.value().to_vec()))
}

/// Stores the store's identity, and creates all tables so that readers always find them.
pub(crate) fn create_tables(txn: &WriteTransaction, meta: &Meta) -> Result<(), CommitError> {
    put_meta(txn, meta)?;
    txn.open_table(SETTINGS).map_err(CommitError::storage)?;
    for table in Table::ALL {
        txn.open_table(rows_of(table)).map_err(CommitError::storage)?;
    }
    Ok(())
}

/// Stores the current format and the store's identity.
pub(crate) fn put_meta(txn: &WriteTransaction, meta: &Meta) -> Result<(), CommitError> {
    let mut table = txn.open_table(META).map_err(CommitError::storage)?;
    table.insert(META_FORMAT, &FORMAT.to_be_bytes()[..]).map_err(CommitError::storage)?;
    for (key, value) in [
        (META_NETWORK, &meta.network.0[..]),
        (META_OFFICE, &meta.office.0),
        (META_NAME, meta.name.as_bytes()),
    ] {
        table
            .insert(key, &add_checksum(key.as_bytes(), value)[..])
            .map_err(CommitError::storage)?;
    }
    Ok(())
}

/// The format of a file; `None` if it is not a store of Fasti.
pub(crate) fn read_format(txn: &ReadTransaction) -> Result<Option<u32>, ReadError> {
    Ok(stored_format(txn)?.map(|format| format & !WITH_JOURNAL))
}

fn stored_format(txn: &ReadTransaction) -> Result<Option<u32>, ReadError> {
    let table = match txn.open_table(META) {
        Ok(table) => table,
        Err(TableError::Storage(error)) => return Err(ReadError::storage(error)),
        Err(_) => return Ok(None),
    };
    let format = table.get(META_FORMAT).map_err(ReadError::storage)?;
    Ok(format.and_then(|value| Some(u32::from_be_bytes(value.value().try_into().ok()?))))
}

pub(crate) fn read_meta(txn: &ReadTransaction) -> Result<Meta, ReadError> {
    let table = txn.open_table(META).map_err(ReadError::storage)?;
    let field = |key: &str| {
        let value = table.get(key).map_err(ReadError::storage)?;
        let value = value.ok_or_else(|| damaged(key))?;
        Ok(strip_checksum(key.as_bytes(), value.value())?.to_vec())
    };
    let id = |key| field(key)?.try_into().map_err(|_| damaged(key));
    let name = String::from_utf8(field(META_NAME)?).map_err(|_| damaged(META_NAME))?;
    Ok(Meta { network: NetworkId(id(META_NETWORK)?), office: OfficeId(id(META_OFFICE)?), name })
}

/// All settings of a node.
pub(crate) fn read_settings(txn: &ReadTransaction) -> Result<Vec<(String, Vec<u8>)>, ReadError> {
    let table = txn.open_table(SETTINGS).map_err(ReadError::storage)?;
    let all = table.iter().map_err(ReadError::storage)?.map(|item| {
        let (name, value) = item.map_err(ReadError::storage)?;
        let name = name.value();
        Ok((name.to_owned(), strip_checksum(name.as_bytes(), value.value())?.to_vec()))
    });
    all.collect()
}

fn damaged(key: &str) -> ReadError {
    ReadError::Damaged { what: format!("meta: {key} is missing or has the wrong length") }
}
