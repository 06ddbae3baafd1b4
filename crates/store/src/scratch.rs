//! Temporary rows for verifying a bundle: in memory at first, then in a file that has no name and vanishes with the process.

use std::io;
use std::sync::{Arc, PoisonError, RwLock};

use fasti_base::disk::{Disk, DiskError, Each, Memory, Scratch, Table, Write};
use fasti_base::ids::{NetworkId, OfficeId};
use redb::backends::FileBackend;

use crate::store::Store;
use crate::tables::Meta;

/// The bytes that may be written before the rows move to a file. A few thousand policies fit, and their report takes more memory
/// than their rows.
const MEMORY_BYTES_MAX: usize = 128 * 1024 * 1024;

/// An estimate of the memory that a row takes besides its key and value.
const ROW_BYTES: usize = 96;

pub(crate) struct Spill(RwLock<Rows>);

enum Rows {
    Memory { rows: Memory, bytes_left: usize },
    File(Box<Store>),
}

impl Default for Spill {
    fn default() -> Self {
        Self::after(MEMORY_BYTES_MAX)
    }
}

impl Spill {
    fn after(bytes: usize) -> Self {
        Self(RwLock::new(Rows::Memory { rows: Memory::default(), bytes_left: bytes }))
    }

    fn read<T>(&self, read: impl FnOnce(&dyn Disk) -> T) -> T {
        match &*self.0.read().unwrap_or_else(PoisonError::into_inner) {
            Rows::Memory { rows, .. } => read(rows),
            Rows::File(store) => read(&**store),
        }
    }
}

impl Disk for Spill {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
        self.read(|disk| disk.get(table, key))
    }

    fn range(&self, table: Table, from: &[u8], each: &mut Each<'_>) -> Result<(), DiskError> {
        self.read(|disk| disk.range(table, from, each))
    }
}

impl Scratch for Spill {
    fn store(&self, writes: &[Write]) -> Result<(), DiskError> {
        let mut state = self.0.write().unwrap_or_else(PoisonError::into_inner);
        match &mut *state {
            Rows::File(store) => store.commit(writes).map_err(failed),
            Rows::Memory { rows, bytes_left } => {
                rows.commit(writes);
                let size =
                    |write: &Write| write.key.len() + write.value.as_ref().map_or(0, Vec::len);
                *bytes_left = bytes_left
                    .saturating_sub(writes.iter().map(|write| size(write) + ROW_BYTES).sum());
                if *bytes_left == 0 {
                    *state = Rows::File(Box::new(copy_to_file(rows)?));
                }
                Ok(())
            }
        }
    }
}

fn copy_to_file(rows: &Memory) -> Result<Store, DiskError> {
    let mut writes = Vec::new();
    for table in Table::ALL {
        rows.range(table, &[], &mut |key, value| {
            writes.push(Write { table, key: key.to_vec(), value: Some(value.to_vec()) });
            true
        })?;
    }
    let file = tempfile::tempfile().map_err(failed)?;
    let backend = move || file.try_clone().map(FileBackend::new);
    let meta = Meta { network: NetworkId([0; 32]), office: OfficeId([0; 32]), name: String::new() };
    Store::create_on(backend, &meta, &[], &writes).map_err(failed)
}

fn failed(error: impl std::fmt::Display) -> DiskError {
    let directory = std::env::temp_dir();
    let message = format!(
        "cannot write a temporary file in {}; set TMPDIR to a directory with more space: {error}",
        directory.display()
    );
    DiskError(Arc::new(io::Error::other(message)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_survive_the_move_to_a_file() {
        let spill = Spill::after(250);
        let write = |key: u8, value| Write { table: Table::Views, key: vec![key], value };
        for key in 0..5 {
            spill.store(&[write(key, Some(vec![key * 2]))]).unwrap();
        }
        spill.store(&[write(1, None)]).unwrap();
        assert!(matches!(*spill.0.read().unwrap(), Rows::File(_)));
        let mut rows = Vec::new();
        let mut each = |key: &[u8], value: &[u8]| {
            rows.push((key[0], value[0]));
            true
        };
        spill.range(Table::Views, &[], &mut each).unwrap();
        assert_eq!(rows, [(0, 0), (2, 4), (3, 6), (4, 8)]);
    }
}
