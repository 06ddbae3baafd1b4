//! Compares a file's sheets and columns with those of the source's last import, so that renaming one discloses nothing.
//!
//! If the source's user skipped the column Notes, and the next file calls it Remarks, that column is withheld until the user
//! decides. A new column whose name calls it private needs a decision in any source.
//!
//! The source remembers each column under a name, its `label`. In [`Options`], `mapping` has the choices of this import's flags, and
//! `remembered` has the source's.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::ical::fingerprint;
use fasti_calendar::reader::{Finding, Remedy};

use crate::error::listed;
use crate::item::Subject;
use crate::mapping::{Mapping, REPEALED, SKIP, STATUS, TEXT, is_same_name, name_key};
use crate::options::Options;
use crate::reading::typed_name;
use crate::table::columns::{Column, NEVER_HIDDEN, field_name};
use crate::table::sheet::{Sheet, letters};
use crate::table::{Cell, Row, Table};

/// The meanings under which a renamed column of notes could be published.
const FREE_TEXT: [&str; 4] = [TEXT, "description", "location", "categories"];
/// The beginnings of the words that call a column private, in English, German, French and Spanish.
const PRIVATE_STEMS: [&str; 7] =
    ["private", "privé", "privad", "internal", "confidenti", "confidenci", "vertraulich"];
/// Such words that also begin others, as in "Internet".
const PRIVATE_WORDS: [&str; 9] = [
    "privat", "intern", "interne", "interner", "internes", "interno", "internos", "interna",
    "internas",
];
const LABEL_CHARS_MAX: usize = 200;

pub(crate) struct Revision<'a> {
    options: &'a Options,
    /// The keys of the file's sheets.
    sheets: BTreeSet<String>,
    /// The names of the columns that this import withholds.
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
        // If the user has named the sheets to read, a new one is skipped anyway.
        let only_skips = !remembered.sheets.is_empty()
            && !remembered.selects_sheets()
            && !mapping.selects_sheets();
        // A CSV file's sheet has no name.
        only_skips && !sheet.is_empty() && !remembered.last_read.contains_key(&key(sheet))
    }

    /// Skips the new text columns of a source that skips columns.
    pub(crate) fn withhold_columns(&mut self, table: &mut Table) -> Vec<Finding> {
        let remembered = &self.options.remembered;
        let skips = skips_columns(remembered);
        let labels = labels(table);
        let present = BTreeSet::from_iter(labels.iter().map(|label| key(label)));
        let known = self.known_columns();

        let mut findings = Vec::new();
        for (position, label) in labels.iter().enumerate() {
            let column = &table.columns.list[position];
            if self.is_chosen(column) {
                continue;
            }

            findings.extend(skipped_by_position(remembered, table, column, label, &present));

            if skips && self.is_published_as_text(column) && !known.contains(&key(label)) {
                let reason = format!(
                    "column {} is not imported, because it is new and this source skips columns",
                    column.label()
                );
                let options = format!("set it to {} or skip with --column", column.meaning);
                findings.push(
                    Finding::warning(table.header_row, reason).advising(Remedy::Column, &options),
                );
                self.withheld_columns.push(column.name.clone());
                table.skip(position);
            }
        }
        findings
    }

    /// The names of the new columns that call something private, and that need the user's choice so as not to disclose it.
    ///
    /// "Notes (internal)" would publish its own text. Yes under "Confidential" would be ignored, and its row published.
    pub(crate) fn undecided_private_columns(&self, table: &Table) -> Vec<String> {
        let known = self.known_columns();
        let mut names = Vec::new();
        for (label, column) in labels(table).iter().zip(&table.columns.list) {
            let is_decided =
                column.is_chosen || self.is_chosen(column) || known.contains(&key(label));
            if is_decided || !suggests_privacy(&column.name) {
                continue;
            }
            if self.is_published_as_text(column) || has_ignored_yes(table, column) {
                names.push(column.name.clone());
            }
        }
        names
    }

    /// Records a sheet's columns, and reports those that it has lost. An error must stop the import.
    pub(crate) fn record(&mut self, sheet: &str, table: &Table) -> Vec<Finding> {
        let columns = Vec::from_iter(labels(table).into_iter().zip(&table.columns.list));
        let sheet = key(sheet);

        let mut findings = Vec::new();
        for (label, meaning) in self.earlier_columns(&sheet) {
            let is_skipped = |(name, column): &(String, &Column)| {
                is_same_name(name, label) && column.meaning == SKIP && !column.is_hidden
            };
            if self.options.subject == Subject::Policies && columns.iter().any(is_skipped) {
                let reason = format!(
                    "the column {label:?} is no longer imported, but its values stay published"
                );
                let options = format!(
                    "to remove them, empty its cells and import once with --column \"{label}={}\"",
                    typed_name(meaning)
                );
                findings.push(
                    Finding::warning(table.header_row, reason).advising(Remedy::Column, &options),
                );
            }

            let is_replaced = meaning != TEXT && table.column(meaning).is_some();
            let is_reassigned = self.options.mapping.column(label).is_some();
            let is_present = columns.iter().any(|(name, column)| {
                is_same_name(name, label) && self.accounts_for(column, meaning)
            });
            if !is_replaced && !is_reassigned && !is_present {
                findings.push(lost_column(table.header_row, label, meaning));
            }
        }

        let read = columns.into_iter().filter(|(_, column)| column.meaning != SKIP);
        self.read
            .insert(sheet, read.map(|(label, column)| (label, column.meaning.into())).collect());
        findings
    }

    /// Stores the file's columns in the choices that its source will remember.
    pub(crate) fn save(self, mapping: &mut Mapping) {
        mapping.last_read = self.read;
        // Forgetting a skipped column's old name must not release it under its new one.
        if !skips_columns(mapping) {
            mapping
                .columns
                .extend(self.withheld_columns.into_iter().map(|name| (name, SKIP.into())));
        }
    }

    /// The [`key`] of each column that the last import read.
    fn known_columns(&self) -> BTreeSet<String> {
        let labels = self.options.remembered.last_read.values().flat_map(BTreeMap::keys);
        labels.map(|label| key(label)).collect()
    }

    fn is_published_as_text(&self, column: &Column) -> bool {
        // A policy also keeps the text of these columns as a custom field.
        let is_payload = self.options.subject == Subject::Policies
            && [STATUS, REPEALED].contains(&column.meaning);
        is_payload || FREE_TEXT.contains(&column.meaning)
    }

    /// The meanings that the last import gave a sheet's columns, by label. `sheet` is its [`key`].
    fn earlier_columns(&self, sheet: &str) -> BTreeMap<&'a String, &'a String> {
        let last = &self.options.remembered.last_read;
        if let Some(columns) = last.get(sheet) {
            return columns.iter().collect();
        }
        // A new sheet may be any of those that are gone.
        let gone = last.iter().filter(|(name, _)| !self.sheets.contains(*name));
        gone.flat_map(|(_, columns)| columns).collect()
    }

    /// Whether a column still has its `earlier` meaning, or has lost it for a reason that needs no message.
    fn accounts_for(&self, column: &Column, earlier: &str) -> bool {
        earlier == TEXT || column.meaning == earlier || column.is_hidden || self.is_chosen(column)
    }

    /// Whether the user has given a column a meaning in this import, by name or by letter.
    fn is_chosen(&self, column: &Column) -> bool {
        let chosen = &self.options.mapping;
        chosen.column(&column.name).or(chosen.column(&letters(column.index))).is_some()
    }
}

/// The error that stops an import for its [undecided private columns](Revision::undecided_private_columns).
pub(crate) fn private_columns_error(row: usize, names: &[String], subject: Subject) -> Finding {
    let cause = format!(
        "these columns may mark or hold private data, which all offices would see: {}",
        listed(names)
    );
    let options = match subject {
        Subject::Policies => "for each, add --column NAME=skip, or NAME=text to publish it",
        Subject::Events => {
            "for each, add --column NAME=skip, NAME=private if Yes marks a private event, or a field to publish it"
        }
    };
    Finding::error(row, cause).advising(Remedy::Column, options)
}

fn suggests_privacy(name: &str) -> bool {
    let is_private = |word: &str| {
        PRIVATE_WORDS.contains(&word) || PRIVATE_STEMS.iter().any(|stem| word.starts_with(stem))
    };
    field_name(name).split('_').any(is_private)
}

fn has_ignored_yes(table: &Table, column: &Column) -> bool {
    let is_in_column = |cell: &Cell<'_>| cell.column().is_some_and(|own| own.index == column.index);
    let mut cells = table.rows().flat_map(Row::omitted).filter(is_in_column);
    cells.any(|cell| matches!(cell.flag(), Ok(true)))
}

/// Warns if a column is skipped only because an earlier import skipped its letter. `present` has the [`key`] of each label.
///
/// A source remembers a letter only for columns that share a name. If the column at that letter has a unique name, it may be
/// another one.
fn skipped_by_position(
    remembered: &Mapping,
    table: &Table,
    column: &Column,
    label: &str,
    present: &BTreeSet<String>,
) -> Option<Finding> {
    let letter = letters(column.index);
    // A text such as `ID` is a column's letters only if no column has that name.
    let is_skipped = remembered.column(&letter) == Some(SKIP) && !present.contains(&key(&letter));
    let has_unique_name = label == column.name;
    if !is_skipped || !has_unique_name || remembered.column(label).is_some() {
        return None;
    }

    let reason = format!(
        "column {} is not imported, because an earlier import skipped the column at this position",
        column.label()
    );
    let options = format!("set {letter} to a field or skip with --column");
    Some(Finding::warning(table.header_row, reason).advising(Remedy::Column, &options))
}

/// Reports a column that is gone. It is an error if importing without it could disclose, duplicate or misdate items.
fn lost_column(row: usize, label: &str, meaning: &str) -> Finding {
    let field = typed_name(meaning);
    let lost = format!("the column {label:?}, which the last import read as {field}, is gone");
    if NEVER_HIDDEN.contains(&meaning) {
        let options =
            format!("assign another, or import without it by adding --column \"{label}=auto\"");
        Finding::error(row, lost).advising(Remedy::ForgetColumn(label.to_owned()), &options)
    } else {
        let options = format!("if it was renamed, add --column NAME={field}");
        Finding::warning(row, lost).advising(Remedy::Column, &options)
    }
}

/// Each column's name. Columns that share one are known only while they keep their order and position, so they get a label
/// such as `Notes (D, 2 of 2)`.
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

/// Identifies a sheet or column, whatever its letter case and spacing.
fn key(name: &str) -> String {
    fingerprint(&[&name_key(name)])
}
