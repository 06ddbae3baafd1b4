//! The rows that are in the journal and not yet in their tables.

use std::sync::Arc;

use fasti_core::{Table, Write};

/// A commit copies only the chunks that it changes.
const CHUNK_ROWS_MAX: usize = 32;

/// Never empty.
type Chunk = Arc<Vec<Arc<Write>>>;

/// The last write of each row, sorted by table and key. Immutable, so that snapshots can share it.
#[derive(Clone, Default)]
pub(crate) struct JournaledRows(Arc<Vec<Chunk>>);

impl JournaledRows {
    pub(crate) fn all(&self) -> Vec<&Write> {
        self.0.iter().flat_map(|chunk| chunk.iter().map(Arc::as_ref)).collect()
    }

    pub(crate) fn get(&self, table: Table, key: &[u8]) -> Option<&Write> {
        let chunk = self.0.get(chunk_of(&self.0, (table, key)))?;
        let at = chunk.binary_search_by(|row| position(row).cmp(&(table, key))).ok()?;
        Some(&chunk[at])
    }

    /// A table's rows from a key on, including deletions.
    pub(crate) fn range(
        &self,
        table: Table,
        from: &[u8],
    ) -> impl Iterator<Item = &Write> + use<'_> {
        let chunks = &self.0[chunk_of(&self.0, (table, from))..];
        let is_before = |row: &Arc<Write>| position(row) < (table, from);
        let start = chunks.first().map_or(0, |chunk| chunk.partition_point(is_before));
        let rows = chunks.iter().flat_map(|chunk| chunk.iter()).skip(start);
        rows.map(Arc::as_ref).take_while(move |row| row.table == table)
    }

    pub(super) fn with(&self, writes: &[Write]) -> Self {
        let mut chunks = Vec::clone(&self.0);
        for write in writes {
            let (new, index) = (Arc::new(write.clone()), chunk_of(&chunks, position(write)));
            let Some(rows) = chunks.get_mut(index).map(Arc::make_mut) else {
                chunks.push(Arc::new(vec![new]));
                continue;
            };
            match rows.binary_search_by(|row| position(row).cmp(&position(write))) {
                Ok(at) => rows[at] = new,
                Err(at) => rows.insert(at, new),
            }
            if rows.len() > CHUNK_ROWS_MAX {
                let upper = rows.split_off(CHUNK_ROWS_MAX / 2);
                chunks.insert(index + 1, Arc::new(upper));
            }
        }
        Self(Arc::new(chunks))
    }
}

/// The index of the chunk in which a row belongs. Zero if there are none.
fn chunk_of(chunks: &[Chunk], wanted: (Table, &[u8])) -> usize {
    chunks.partition_point(|chunk| position(&chunk[0]) <= wanted).saturating_sub(1)
}

fn position(write: &Write) -> (Table, &[u8]) {
    (write.table, &write.key)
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
                value: (number != 3).then(|| vec![commit]),
            };
            let writes: Vec<Write> = (0..7).map(write).collect();
            let (rows, mut map) = versions[usize::from(commit)].clone();
            map.extend(writes.iter().map(|row| ((row.table, row.key.clone()), row.clone())));
            versions.push((rows.with(&writes), map));
        }
        for (rows, map) in versions.iter().step_by(10) {
            assert_eq!(rows.all(), Vec::from_iter(map.values()));
            for (table, key) in (0..=255).flat_map(|key| tables.map(|table| (table, vec![key]))) {
                assert_eq!(rows.get(table, &key), map.get(&(table, key.clone())));
                let expected = map.values().filter(|row| row.table == table && row.key >= key);
                assert!(rows.range(table, &key).eq(expected));
            }
        }
    }
}
