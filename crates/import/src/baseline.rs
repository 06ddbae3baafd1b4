//! The hidden sheet in which an exported workbook lists its rows, so that its first import can tell what was edited.
//!
//! Each row has two cells: the JSON of a [`Key`], and the export's ID followed by hashes of the values.
//!
//! Without it, importing Monday's export on Friday would undo the changes that others made in between. With it, the node applies
//! only the cells whose values no longer have their hashes.

use std::collections::BTreeMap;

use fasti_calendar::Object;
use fasti_calendar::ical::fingerprint;
use fasti_policy::cell_digests;
use serde_json::{Value, json};

use crate::item::FROM;
use crate::table::sheet::Sheet;

pub(crate) const BASELINE_SHEET: &str = "Fasti baseline";
pub(crate) const POLICY_SHEET: &str = "Policies";

/// A policy's ID, and the day if the row is an amendment.
type Key = (String, Option<String>);

/// The second cell of each row, by its key.
#[derive(Clone, Debug, Default)]
pub(crate) struct Baseline(BTreeMap<Key, String>);

impl Baseline {
    /// The two cells that describe an exported row.
    pub(crate) fn cells(export_id: &str, row: &Object) -> [String; 2] {
        [json!(key(row)).to_string(), format!("{export_id} {}", cell_digests(row))]
    }

    /// Removes the sheet from a workbook's list. Without one, the result is empty.
    pub(crate) fn take(sheets: &mut Vec<Sheet>) -> Self {
        let found =
            sheets.iter().position(|sheet| sheet.name == BASELINE_SHEET && !sheet.is_unreadable);
        let Some(position) = found else { return Self::default() };
        let rows = sheets.remove(position).rows.into_iter().filter_map(|row| {
            let mut texts = row.texts().map(|(_, text)| text);
            let key: Key = serde_json::from_str(texts.next()?).ok()?;
            Some((key, texts.next()?.to_owned()))
        });
        Self(rows.collect())
    }

    /// The export's ID and the row's hashes. A new amendment of an exported policy has only the ID.
    pub(crate) fn of(&self, row: &Object) -> Option<String> {
        let key = key(row)?;
        if let Some(digests) = self.0.get(&key) {
            return Some(digests.clone());
        }

        let (policy_id, _) = key;
        let export_id = self.0.get(&(policy_id, None))?.split(' ').next()?;
        Some(export_id.to_owned())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Each row in the form of [`Options::earlier_rows`](crate::Options::earlier_rows), and the name by which the node finds it.
    pub(crate) fn rows(&self) -> impl Iterator<Item = ([String; 3], String)> {
        self.0.keys().map(|(id, day)| {
            let policy = fingerprint(&[id.as_str()]);
            let sheet = fingerprint(&[POLICY_SHEET]);
            let row = match day {
                // An amendment's traits are its policy's key.
                Some(day) => [fingerprint(&[&format!("{id}\n{day}")]), sheet, policy],
                None => [policy, sheet, String::new()],
            };
            (row, json!([id, day]).to_string())
        })
    }
}

fn key(row: &Object) -> Option<Key> {
    let text = |name: &str| row.get(name).and_then(Value::as_str).map(str::to_owned);
    Some((text("policy_id")?, text(FROM)))
}
