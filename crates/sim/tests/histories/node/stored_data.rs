//! An office's log and its report bundles as plain data, and the ways back from it.

use std::sync::Arc;

use fasti_base::disk::{DiskError, Memory, Table, Write};
use fasti_base::ids::NetworkId;
use fasti_base::time::{Instant, Now};
use fasti_core::repair::Repair;
use fasti_model::evidence::Evidence;
use fasti_reports::proof::{self, Check, ProofError, Record};
use fasti_state::backup;
use serde::{Deserialize, Serialize};

use super::{Storage, config};
use crate::histories::step::Office;

/// The tables with the signed entries. [`Log`] refers to them by position.
const LOG_TABLES: [Table; 4] = [Table::Entries, Table::Bodies, Table::Young, Table::Branches];

/// An office's signed entries, without anything that was derived from them.
#[derive(Serialize, Deserialize)]
pub(crate) struct Log {
    pub(crate) network: NetworkId,
    /// The time of the copy, in Unix milliseconds.
    pub(crate) wall: i64,
    rows: Vec<Row>,
}

#[derive(Serialize, Deserialize)]
struct Row {
    table: usize,
    key: Vec<u8>,
    value: Vec<u8>,
}

/// A bundle's records, which end with the report that its exporter computed.
#[derive(Serialize, Deserialize)]
pub(crate) struct Bundle(Vec<Vec<u8>>);

impl Log {
    pub(crate) fn copy(storage: &Storage, network: NetworkId, wall: i64) -> Self {
        let mut rows = Vec::new();
        storage.each_row(|table, key, value| {
            if let Some(table) = LOG_TABLES.iter().position(|listed| *listed == table) {
                rows.push(Row { table, key: key.to_vec(), value: value.to_vec() });
            }
        });
        Self { network, wall, rows }
    }

    /// Validates and merges the entries again, as `fasti repair` does.
    pub(crate) fn replay(&self, office: Office) -> Storage {
        let salvaged = Memory::default();
        for Row { table, key, value } in &self.rows {
            let table = LOG_TABLES[*table];
            salvaged.commit(&[Write { table, key: key.clone(), value: Some(value.clone()) }]);
        }

        let storage = Storage::new(office);
        let commit = |writes: &[Write]| -> Result<(), DiskError> {
            storage.rows.commit(writes);
            Ok(())
        };
        let target = storage.rows.clone();
        let repair = Repair { salvaged: &salvaged, lacks_values: true, target, commit: &commit };
        let now = Now { monotonic: Instant(0), wall: self.wall };
        let rebuilt = repair.rebuild(|| config(self.network, office, 0), now).unwrap();
        assert_eq!(rebuilt.missing_entries, 0);

        // The node has no peer to catch up with.
        storage.rows.commit(&[Write { value: None, ..backup::require_catch_up() }]);
        storage
    }
}

impl Bundle {
    pub(crate) fn export(evidence: &Evidence, rows: &Arc<Memory>) -> Self {
        let mut records = vec![Record::Question(evidence.question.clone(), evidence.signature)];
        let add = |record| -> Result<(), DiskError> {
            records.push(record);
            Ok(())
        };
        proof::entries(evidence, &**rows, add).unwrap();
        records.extend(evidence.notices.iter().cloned().map(Record::Notice));

        let mut check = Check::default();
        for record in &records {
            check.take(record.clone()).unwrap();
        }
        records.extend(check.judge().unwrap().pieces());
        Self(records.iter().map(Record::encode).collect())
    }

    /// Fails unless the entries yield the bundle's report, byte for byte.
    pub(crate) fn verify(&self) -> Result<(), ProofError> {
        let mut check = Check::default();
        for bytes in &self.0 {
            check.take(Record::decode(bytes).unwrap())?;
        }
        check.finish().map(drop)
    }
}
