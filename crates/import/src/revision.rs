//! Compares a file's sheets and columns with those of the source's last import, so that renaming one discloses nothing.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::ical::fingerprint;
use fasti_calendar::reader::Finding;

use crate::item::Subject;
use crate::mapping::{Mapping, REPEALED, SKIP, STATUS, TEXT, is_same_name, name_key};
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

    /// Whether a sheet is new to a source that skips sheets, and so needs the user's choice.
    pub(crate) fn withholds(&self, sheet: &str) -> bool {
        let Options { mapping, remembered, .. } = self.options;
        !(sheet.is_empty()
            || remembered.sheets.is_empty()
            || remembered.selects_sheets()
            || mapping.selects_sheets()
            || remembered.last_read.contains_key(&key(sheet)))
    }

    /// Skips the new text columns of a source that skips columns.
    pub(crate) fn withhold_columns(&mut self, table: &mut Table) -> Vec<Finding> {
        let (remembered, mut findings) = (&self.options.remembered, Vec::new());
        let skips = skips_columns(remembered);
        let labels = labels(table);
        let present = BTreeSet::from_iter(labels.iter().map(|label| key(label)));
        let known = remembered.last_read.values().flat_map(BTreeMap::keys);
        let known = BTreeSet::from_iter(known.map(|label| key(label)));
        for (position, label) in labels.iter().enumerate() {
            let column = &table.columns.list[position];
            // A source remembers a letter only for columns that share a name.
            let letter = letters(column.index);
            if remembered.column(&letter) == Some(SKIP)
                && *label == column.name
                && !present.contains(&key(&letter))
                && remembered.column(label).is_none()
                && !self.is_chosen(column)
            {
                let reason = format!(
                    "column {} is not imported, because an earlier import skipped the column at this position; set {letter} to a field or skip with --column",
                    column.label()
                );
                findings.push(Finding::warning(table.header_row, reason));
            }
            let is_payload = self.options.subject == Subject::Policies
                && [STATUS, REPEALED].contains(&column.meaning);
            if skips
                && (is_payload || FREE_TEXT.contains(&column.meaning))
                && !known.contains(&key(label))
                && !self.is_chosen(column)
            {
                let reason = format!(
                    "column {} is not imported, because it is new and this source skips columns; set it to {} or skip with --column",
                    column.label(),
                    column.meaning
                );
                findings.push(Finding::warning(table.header_row, reason));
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
                    && (meaning == TEXT
                        || column.meaning == meaning
                        || column.is_hidden
                        || self.is_chosen(column))
            };
            let is_skipped = |(name, column): &(String, &Column)| {
                is_same_name(name, label) && column.meaning == SKIP && !column.is_hidden
            };
            if self.options.subject == Subject::Policies && columns.iter().any(is_skipped) {
                let reason = format!(
                    "the column {label:?} is no longer imported, but its values stay published; to remove them, empty its cells and import once with --column \"{label}={}\"",
                    typed_name(meaning)
                );
                findings.push(Finding::warning(table.header_row, reason));
            }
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
                    table.header_row,
                    format!(
                        "{lost}; assign another, or import without it by adding --column \"{label}=auto\""
                    ),
                ),
                false => Finding::warning(table.header_row, format!("{lost}; if it was renamed, add --column NAME={}", typed_name(meaning))),
            });
        }
        let read = columns.into_iter().filter(|(_, column)| column.meaning != SKIP);
        self.read
            .insert(sheet, read.map(|(label, column)| (label, column.meaning.into())).collect());
        findings
    }

    pub(crate) fn save(self, mapping: &mut Mapping) {
        mapping.last_read = self.read;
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
    fingerprint(&[&name_key(name)])
}
