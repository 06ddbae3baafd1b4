//! The rows that are in the journal and not yet in their tables.

use std::sync::Arc;

use fasti_base::disk::{Table, Write};

/// While a reader holds a snapshot, a commit copies only the chunks that it changes.
const CHUNK_ROWS_MAX: usize = 32;

/// The last write of each row, sorted by table and key. Clones share their memory until one of them changes.
#[derive(Clone, Default)]
pub(crate) struct JournaledRows(Arc<Vec<RowGroup>>);

#[derive(Clone)]
struct RowGroup {
    /// A row at the chunk's lowest position, kept here to save cache misses. Ignored in the first chunk.
    start: Row,
    rows: Arc<Vec<Row>>,
}

#[derive(Clone)]
pub(crate) struct Row {
    table: Table,
    is_deletion: bool,
    key_length: usize,
    /// The key, then the value.
    bytes: Arc<[u8]>,
}

impl Row {
    fn new(Write { table, key, value }: &Write) -> Self {
        let bytes = [key, value.as_deref().unwrap_or_default()].concat().into();
        Self { table: *table, is_deletion: value.is_none(), key_length: key.len(), bytes }
    }

    pub(crate) fn key(&self) -> &[u8] {
        &self.bytes[..self.key_length]
    }

    /// `None` if the row is deleted.
    pub(crate) fn value(&self) -> Option<&[u8]> {
        (!self.is_deletion).then(|| &self.bytes[self.key_length..])
    }

    fn position(&self) -> (Table, &[u8]) {
        (self.table, self.key())
    }

    fn to_write(&self) -> Write {
        let value = self.value().map(<[u8]>::to_vec);
        Write { table: self.table, key: self.key().to_vec(), value }
    }
}

impl JournaledRows {
    pub(crate) fn to_writes(&self) -> Vec<Write> {
        self.0.iter().flat_map(|chunk| chunk.rows.iter().map(Row::to_write)).collect()
    }

    pub(crate) fn get(&self, table: Table, key: &[u8]) -> Option<&Row> {
        let rows = &self.0.get(chunk_of(&self.0, (table, key)))?.rows;
        let at = rows.binary_search_by(|row| row.position().cmp(&(table, key))).ok()?;
        Some(&rows[at])
    }

    /// A table's rows from a key on, including deletions.
    pub(crate) fn range(&self, table: Table, from: &[u8]) -> impl Iterator<Item = &Row> + use<'_> {
        let chunks = &self.0[chunk_of(&self.0, (table, from))..];
        let is_before = |row: &Row| row.position() < (table, from);
        let start = chunks.first().map_or(0, |chunk| chunk.rows.partition_point(is_before));
        let rows = chunks.iter().flat_map(|chunk| chunk.rows.iter()).skip(start);
        rows.take_while(move |row| row.table == table)
    }

    pub(super) fn insert(&mut self, writes: &[Write]) {
        let chunks = Arc::make_mut(&mut self.0);
        for new in writes.iter().map(Row::new) {
            let index = chunk_of(chunks, new.position());
            let Some(chunk) = chunks.get_mut(index) else {
                chunks.push(RowGroup { start: new.clone(), rows: Arc::new(vec![new]) });
                continue;
            };
            let rows = Arc::make_mut(&mut chunk.rows);
            match rows.binary_search_by(|row| row.position().cmp(&new.position())) {
                Ok(at) => rows[at] = new,
                Err(at) => rows.insert(at, new),
            }
            if rows.len() > CHUNK_ROWS_MAX {
                let upper = rows.split_off(CHUNK_ROWS_MAX / 2);
                chunks
                    .insert(index + 1, RowGroup { start: upper[0].clone(), rows: Arc::new(upper) });
            }
        }
    }
}

/// The index of the chunk in which a row belongs. Zero if there are none.
fn chunk_of(chunks: &[RowGroup], wanted: (Table, &[u8])) -> usize {
    chunks.get(1..).unwrap_or_default().partition_point(|chunk| chunk.start.position() <= wanted)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn every_version_reads_like_a_sorted_map() {
        let tables = [Table::Views, Table::Meta];
        let mut versions = vec![(JournaledRows::default(), BTreeMap::new())];
        for commit in 0..60_u8 {
            let write = |number: u8| Write {
                table: tables[usize::from(number % 2)],
                key: vec![commit.wrapping_mul(37).wrapping_add(number * 29)],
                value: (number != 3).then(|| vec![commit; usize::from(number % 4)]),
            };
            let writes: Vec<Write> = (0..7).map(write).collect();
            let (mut rows, mut map) = versions[usize::from(commit)].clone();
            map.extend(writes.iter().map(|row| ((row.table, row.key.clone()), row.clone())));
            rows.insert(&writes);
            versions.push((rows, map));
        }
        for (rows, map) in versions.iter().step_by(10) {
            assert_eq!(rows.to_writes(), Vec::from_iter(map.values().cloned()));
            for (table, key) in (0..=255).flat_map(|key| tables.map(|table| (table, vec![key]))) {
                let found = rows.get(table, &key).map(Row::to_write);
                assert_eq!(found.as_ref(), map.get(&(table, key.clone())));
                let expected = map.values().filter(|row| row.table == table && row.key >= key);
                assert!(rows.range(table, &key).map(Row::to_write).eq(expected.cloned()));
            }
        }
    }
}
