//! The rows that are in the journal and not yet in their tables.

use std::sync::Arc;

use fasti_core::{Table, Write};

/// The last write of each row, sorted by table and key. Immutable, so that snapshots can share it.
#[derive(Clone, Default)]
pub(crate) struct JournaledRows(Arc<Vec<Arc<Write>>>);

impl JournaledRows {
    pub(crate) fn all(&self) -> &[Arc<Write>] {
        &self.0
    }

    pub(crate) fn get(&self, table: Table, key: &[u8]) -> Option<&Write> {
        self.range(table, key).next().filter(|row| row.key == key)
    }

    /// A table's rows from a key on, including deletions.
    pub(crate) fn range(
        &self,
        table: Table,
        from: &[u8],
    ) -> impl Iterator<Item = &Write> + use<'_> {
        let start = self.0.partition_point(|row| position(row) < (table, from));
        self.0[start..].iter().map(Arc::as_ref).take_while(move |row| row.table == table)
    }

    pub(super) fn with(&self, writes: &[Write]) -> Self {
        let mut rows = Vec::with_capacity(self.0.len() + writes.len());
        rows.extend(self.0.iter().cloned());
        for write in writes {
            let new = Arc::new(write.clone());
            match rows.binary_search_by(|row| position(row).cmp(&position(write))) {
                Ok(at) => rows[at] = new,
                Err(at) => rows.insert(at, new),
            }
        }
        Self(Arc::new(rows))
    }
}

fn position(write: &Write) -> (Table, &[u8]) {
    (write.table, &write.key)
}
