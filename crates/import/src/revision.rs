//! Compares a file's sheets and columns with those of the source's last import, so that renaming one discloses nothing.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::ical::fingerprint;
use fasti_calendar::reader::Finding;

use crate::mapping::{Mapping, SKIP, TEXT, is_same_name, plain};
use crate::options::Options;
use crate::reading::typed_name;
use crate::table::Table;
use crate::table::columns::{Column, NEVER_HIDDEN};
use crate::table::sheet::{Sheet, letters};

/// The meanings under which a renamed column of notes could be published.
const FREE_TEXT: [&str; 4] = [TEXT, "description", "location", "categories"];
const LABEL_CHARS_MAX: usize = 200;

pub(crate) struct Revision<'a> {
    options: &'a Options,
    /// The keys of the file's sheets.
    sheets: BTreeSet<String>,
    withheld_columns: Vec<String>,
    /// The next [`Mapping::last_read`].
    read: BTreeMap<String, BTreeMap<String, String>>,
}

impl<'a> Revision<'a> {
    pub(crate) fn new(sheets: &[Sheet], options: &'a Options) -> Self {
        let sheets = BTreeSet::from_iter(sheets.iter().map(|sheet| key(&sheet.name)));
        let mut read = options.remembered.last_read.clone();
        read.retain(|sheet, _| sheets.contains(sheet));
        Self { options, sheets, read, withheld_columns: Vec::new() }
    }

    /// Whether a sheet is new to a source that skips sheets, or is new and skipped by another, and so needs the user's choice.
    pub(crate) fn withholds(&self, sheet: &str) -> bool {
        let Options { mapping, remembered, .. } = self.options;
        let is_inherited =
            self.sheets.len() > 1 && remembered.is_skipped_elsewhere("sheets", sheet);
        !(sheet.is_empty()
            || remembered.sheets.is_empty() && !is_inherited
            || remembered.selects_sheets()
            || mapping.selects_sheets()
            || remembered.last_read.contains_key(&key(sheet)))
    }

    /// Skips the new text columns of a source that skips columns, and those that another source skips.
    pub(crate) fn withhold_columns(&mut self, table: &mut Table) -> Vec<Finding> {
        let (remembered, mut findings) = (&self.options.remembered, Vec::new());
        let skips = skips_columns(remembered);
        let cause = if skips {
            "it is new and this source skips columns"
        } else {
            "another source skips it"
        };
        let known = remembered.last_read.values().flat_map(BTreeMap::keys);
        let known = BTreeSet::from_iter(known.map(|label| key(label)));
        for (position, label) in labels(table).iter().enumerate() {
            let column = &table.columns.list[position];
            if FREE_TEXT.contains(&column.meaning)
                && (skips || remembered.is_skipped_elsewhere("columns", &column.name))
                && !known.contains(&key(label))
                && !self.is_chosen(column)
            {
                let reason = format!(
                    "column {} is not imported, because {cause}; set it to {} or skip with --column",
                    column.label(),
                    column.meaning
                );
                findings.push(Finding::warning(1, reason));
                self.withheld_columns.push(column.name.clone());
                table.skip(position);
            }
        }
        findings
    }

    /// Records a sheet's columns, and reports those that it has lost. An error must stop the import.
    pub(crate) fn record(&mut self, sheet: &str, table: &Table) -> Vec<Finding> {
        let columns = Vec::from_iter(labels(table).into_iter().zip(&table.columns.list));
        let (sheet, last) = (key(sheet), &self.options.remembered.last_read);
        // A new sheet may be any of those that are gone.
        let earlier = last.iter().filter(|(name, _)| {
            **name == sheet || !last.contains_key(&sheet) && !self.sheets.contains(*name)
        });
        let mut findings = Vec::new();
        for (label, meaning) in BTreeMap::from_iter(earlier.flat_map(|(_, columns)| columns)) {
            let is_explained = |(name, column): &(String, &Column)| {
                is_same_name(name, label)
                    && (column.meaning == meaning || column.is_hidden || self.is_chosen(column))
            };
            if meaning != TEXT && table.column(meaning).is_some()
                || self.options.mapping.column(label).is_some()
                || columns.iter().any(is_explained)
            {
                continue;
            }
            let lost = format!(
                "the column {label:?}, which the last import read as {}, is gone",
                typed_name(meaning)
            );
            findings.push(match NEVER_HIDDEN.contains(&meaning.as_str()) {
                true => Finding::error(
                    1,
                    format!(
                        "{lost}; assign another, or set {label:?} to auto to import without it"
                    ),
                ),
                false => Finding::warning(1, lost),
            });
        }
        let read = columns.into_iter().filter(|(_, column)| column.meaning != SKIP);
        self.read
            .insert(sheet, read.map(|(label, column)| (label, column.meaning.into())).collect());
        findings
    }

    pub(crate) fn save(self, mapping: &mut Mapping) {
        mapping.last_read = self.read;
        mapping.skipped_elsewhere.clear();
        // Forgetting a skipped column's old name must not release it under its new one.
        if !skips_columns(mapping) {
            mapping
                .columns
                .extend(self.withheld_columns.into_iter().map(|name| (name, SKIP.into())));
        }
    }

    fn is_chosen(&self, column: &Column) -> bool {
        let chosen = &self.options.mapping;
        chosen.column(&column.name).or(chosen.column(&letters(column.index))).is_some()
    }
}

/// Each column's name. Columns that share one are known only while they keep their order and position.
fn labels(table: &Table) -> Vec<String> {
    let mut namesakes: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for column in &table.columns.list {
        namesakes.entry(key(&column.name)).or_default().push(column.index);
    }
    let label = |column: &Column| {
        let name = String::from_iter(column.name.chars().take(LABEL_CHARS_MAX));
        match &namesakes[&key(&column.name)][..] {
            [_] => name,
            all => {
                let number = all.partition_point(|index| *index <= column.index);
                format!("{name} ({}, {number} of {})", letters(column.index), all.len())
            }
        }
    };
    table.columns.list.iter().map(label).collect()
}

fn skips_columns(mapping: &Mapping) -> bool {
    mapping.columns.values().any(|meaning| meaning == SKIP)
}

fn key(name: &str) -> String {
    fingerprint(&[&String::from_iter(plain(name))])
}
