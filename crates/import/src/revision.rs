//! Compares a file's sheets and columns with those of the source's last import, so that renaming one discloses nothing.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::ical::fingerprint;
use fasti_calendar::reader::Finding;

use crate::baseline::Baseline;
use crate::mapping::{Mapping, OtherSource, SKIP, TEXT, is_same_name, plain};
use crate::options::Options;
use crate::reading::typed_name;
use crate::table::Table;
use crate::table::columns::{Column, NEVER_HIDDEN, field_name};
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
        let is_inherited = self.sheets.len() > 1
            && remembered.other_sources.iter().any(|other| self.may_skip(other, sheet));
        !(sheet.is_empty()
            || remembered.sheets.is_empty() && !is_inherited
            || remembered.selects_sheets()
            || mapping.selects_sheets()
            || remembered.last_read.contains_key(&key(sheet)))
    }

    /// Skips the new text columns of a source that skips columns, and those that another source skips or may have skipped
    /// under another name.
    pub(crate) fn withhold_columns(
        &mut self,
        table: &mut Table,
        baseline: &Baseline,
    ) -> Vec<Finding> {
        let (remembered, mut findings) = (&self.options.remembered, Vec::new());
        let skips = skips_columns(remembered);
        let labels = labels(table);
        let present = BTreeSet::from_iter(labels.iter().map(|label| key(label)));
        let others = &remembered.other_sources;
        let skipped = others.iter().flat_map(|other| other.columns.keys());
        let skipped = BTreeSet::from_iter(skipped.map(|name| key(name)));
        let similar =
            Vec::from_iter(others.iter().filter_map(|other| safe_columns(other, &present)));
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
            let cause = if skips {
                "it is new and this source skips columns"
            } else if skipped.contains(&key(&column.name)) {
                "another source skips it"
            } else if similar.iter().any(|safe| !safe.contains(&key(label)))
                && !baseline.has_field(&field_name(&column.name))
            {
                "a similar source skips a column that may have been renamed to it"
            } else {
                continue;
            };
            if FREE_TEXT.contains(&column.meaning)
                && !known.contains(&key(label))
                && !self.is_chosen(column)
            {
                let reason = format!(
                    "column {} is not imported, because {cause}; set it to {} or skip with --column",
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
                    table.header_row,
                    format!(
                        "{lost}; assign another, or set {label:?} to auto to import without it"
                    ),
                ),
                false => Finding::warning(table.header_row, lost),
            });
        }
        let read = columns.into_iter().filter(|(_, column)| column.meaning != SKIP);
        self.read
            .insert(sheet, read.map(|(label, column)| (label, column.meaning.into())).collect());
        findings
    }

    pub(crate) fn save(self, mapping: &mut Mapping) {
        mapping.last_read = self.read;
        mapping.other_sources.clear();
        // Forgetting a skipped column's old name must not release it under its new one.
        if !skips_columns(mapping) {
            mapping
                .columns
                .extend(self.withheld_columns.into_iter().map(|name| (name, SKIP.into())));
        }
    }

    /// Whether a source skips this sheet, or reads another sheet of this file and never chose this one.
    fn may_skip(&self, other: &OtherSource, sheet: &str) -> bool {
        other.sheets.iter().any(|(name, is_read)| !is_read && is_same_name(name, sheet))
            || !other.sheets.is_empty()
                && !other.last_read.contains_key(&key(sheet))
                && other.last_read.keys().any(|read| self.sheets.contains(read))
    }

    fn is_chosen(&self, column: &Column) -> bool {
        let chosen = &self.options.mapping;
        chosen.column(&column.name).or(chosen.column(&letters(column.index))).is_some()
    }
}

/// The columns that a source reads, if a table has at least half of those of one sheet, and lacks a skipped one.
fn safe_columns(other: &OtherSource, present: &BTreeSet<String>) -> Option<BTreeSet<String>> {
    let is_present = |name: &String| present.contains(&key(name));
    let is_similar = other
        .last_read
        .values()
        .any(|columns| columns.keys().filter(|name| is_present(name)).count() * 2 >= columns.len());
    let read = other.last_read.values().flat_map(BTreeMap::keys);
    (is_similar && !other.columns.keys().all(is_present))
        .then(|| read.map(|name| key(name)).collect())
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
