//! Consistent reads, from a redb read transaction and the journal's rows. Each table is opened once, on first use, so a
//! read costs little more than a B-tree lookup.
//!
//! The journal's rows are in memory until they reach their tables. A stored row ends in a checksum. `packed` and `young` read
//! the tables whose rows are compressed.

use std::sync::{Arc, OnceLock};

use fasti_base::disk::{Disk, DiskError, Each, Table};
use redb::{
    Database, ReadOnlyTable, ReadTransaction, ReadableDatabase as _, ReadableTable as _,
    ReadableTableMetadata as _,
};

use crate::checksum::strip_checksum;
use crate::condition::Condition;
use crate::error::ReadError;
use crate::journal::JournaledRows;
use crate::tables::rows_of;
use crate::{packed, young};

type Rows = ReadOnlyTable<&'static [u8], &'static [u8]>;

/// A consistent view of the store, which later commits do not change. Any thread can read it, and clones are cheap and
/// share the view.
///
/// While a snapshot exists, the pages that commits free cannot be reused, so the file grows. A reader that may stall
/// between reads should use the [`Store`](crate::Store) directly.
#[derive(Clone)]
pub struct Snapshot {
    view: Arc<View>,
    /// Take precedence over the tables.
    journaled: JournaledRows,
}

struct View {
    txn: ReadTransaction,
    tables: [OnceLock<Rows>; Table::ALL.len()],
    readers: Arc<()>,
    condition: Arc<Condition>,
}

impl Snapshot {
    /// The snapshot holds `readers`, whose reference count shows whether the database is still read.
    pub(crate) fn take(
        database: &Database,
        readers: Arc<()>,
        condition: Arc<Condition>,
    ) -> Result<Self, ReadError> {
        let txn = database.begin_read().map_err(ReadError::storage)?;
        let view = Arc::new(View { txn, tables: Default::default(), readers, condition });
        Ok(Self { view, journaled: JournaledRows::default() })
    }

    /// The same tables under other journaled rows.
    pub(crate) fn with_journaled(&self, rows: &JournaledRows) -> Self {
        Self { view: Arc::clone(&self.view), journaled: rows.clone() }
    }

    /// Whether the database was neither reopened nor replaced between the two snapshots.
    pub(crate) fn has_database_of(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.view.readers, &other.view.readers)
    }

    /// The transaction, for settings and metadata. It does not include the journal's rows.
    pub(crate) fn txn(&self) -> &ReadTransaction {
        &self.view.txn
    }

    fn rows(&self, table: Table) -> Result<&Rows, ReadError> {
        let slot = &self.view.tables[table as usize];
        if let Some(rows) = slot.get() {
            return Ok(rows);
        }
        let rows = self.view.txn.open_table(rows_of(table)).map_err(ReadError::storage)?;
        Ok(slot.get_or_init(|| rows))
    }

    /// Verifies each row's checksum, and each table's row count.
    pub(crate) fn check(&self) -> Result<(), ReadError> {
        for table in Table::ALL {
            let rows = self.rows(table)?;
            let mut count = 0;
            for item in rows.iter().map_err(ReadError::storage)? {
                let (key, row) = item.map_err(ReadError::storage)?;
                strip_checksum(key.value(), row.value())?;
                count += 1;
            }
            if count != rows.len().map_err(ReadError::storage)? {
                return Err(ReadError::Damaged { what: format!("{} lacks rows", table.name()) });
            }
        }
        Ok(())
    }

    fn try_get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, ReadError> {
        if let Some(row) = self.journaled.get(table, key) {
            return Ok(row.value().map(<[u8]>::to_vec));
        }
        let rows = self.rows(table)?;
        if table.is_compressed() {
            return packed::get(rows, key);
        }
        if table == Table::Young {
            return young::get(rows, key);
        }
        let row = rows.get(key).map_err(ReadError::storage)?;
        row.map(|row| Ok(strip_checksum(key, row.value())?.to_vec())).transpose()
    }

    /// Merges the journal's rows with the table's. A journaled row replaces a stored one, or deletes it if it has no value.
    fn try_range(&self, table: Table, from: &[u8], each: &mut Each<'_>) -> Result<(), ReadError> {
        let mut journaled = self.journaled.range(table, from).peekable();
        let mut wants_more = true;
        self.stored_range(table, from, &mut |key, value| {
            while wants_more && let Some(row) = journaled.next_if(|row| row.key() < key) {
                wants_more = row.value().is_none_or(|value| each(row.key(), value));
            }
            if wants_more && journaled.peek().is_none_or(|row| row.key() != key) {
                wants_more = each(key, value);
            }
            wants_more
        })?;
        while wants_more && let Some(row) = journaled.next() {
            wants_more = row.value().is_none_or(|value| each(row.key(), value));
        }
        Ok(())
    }

    fn stored_range(
        &self,
        table: Table,
        from: &[u8],
        each: &mut Each<'_>,
    ) -> Result<(), ReadError> {
        if table.is_compressed() {
            return packed::range(self.rows(table)?, from, each);
        }
        if table == Table::Young {
            return young::range(self.rows(table)?, from, each);
        }
        for row in self.rows(table)?.range(from..).map_err(ReadError::storage)? {
            let (key, value) = row.map_err(ReadError::storage)?;
            if !each(key.value(), strip_checksum(key.value(), value.value())?) {
                break;
            }
        }
        Ok(())
    }
}

impl Disk for Snapshot {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
        Ok(self.try_get(table, key).inspect_err(|error| self.view.condition.note(error))?)
    }

    fn range(&self, table: Table, from: &[u8], each: &mut Each<'_>) -> Result<(), DiskError> {
        Ok(self
            .try_range(table, from, each)
            .inspect_err(|error| self.view.condition.note(error))?)
    }
}

impl std::fmt::Debug for Snapshot {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Snapshot")
    }
}
