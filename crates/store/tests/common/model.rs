//! What a store should hold: the plainest thing that could be right, to compare with.

use std::collections::BTreeMap;

use fasti_base::disk::{Disk as _, DiskError, Table, Write};
use fasti_store::{CommitError, Store};

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Model {
    pub rows: BTreeMap<(Table, Vec<u8>), Vec<u8>>,
    pub bootstrap: Option<Vec<u8>>,
}

/// One call to a store.
#[derive(Clone, Debug)]
pub enum Act {
    Commit(Vec<Write>),
    Bootstrap(&'static [u8]),
}

impl Act {
    pub fn play_on(&self, store: &Store) -> Result<(), CommitError> {
        match self {
            Self::Commit(writes) => store.commit(writes),
            Self::Bootstrap(bytes) => store.set("bootstrap", bytes),
        }
    }
}

impl Model {
    pub fn play(&mut self, act: &Act) {
        match act {
            Act::Commit(writes) => writes.iter().cloned().for_each(|write| self.write(write)),
            Act::Bootstrap(bytes) => self.bootstrap = Some(bytes.to_vec()),
        }
    }

    fn write(&mut self, Write { table, key, value }: Write) {
        match value {
            Some(value) => self.rows.insert((table, key), value),
            None => self.rows.remove(&(table, key)),
        };
    }

    pub fn count(&self, table: Table) -> usize {
        self.rows.keys().filter(|key| key.0 == table).count()
    }

    /// All that a store holds, read in every way that there is.
    pub fn of(store: &Store) -> Result<Self, DiskError> {
        let snapshot = store.snapshot()?;
        let mut model = Self { bootstrap: store.setting("bootstrap")?, ..Self::default() };
        for table in Table::ALL {
            let mut rows = Vec::new();
            snapshot.range(table, &[], &mut |key, value| {
                rows.push((key.to_vec(), value.to_vec()));
                true
            })?;
            assert!(rows.is_sorted_by(|a, b| a.0 < b.0), "{table:?} is out of order");
            for (key, value) in rows {
                assert_eq!(store.get(table, &key)?.as_ref(), Some(&value), "{table:?}: {key:?}");
                model.rows.insert((table, key), value);
            }
        }
        Ok(model)
    }
}
