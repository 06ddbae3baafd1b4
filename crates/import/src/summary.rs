//! The facts about a file as a whole, which are known once it has been read.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::ical::{NO_UID, fingerprint};

use crate::baseline::Baseline;
use crate::mapping::Mapping;
use crate::reading::SheetReading;
use crate::report::{Continued, Message, Report};

const UNRELATED: &str = "the file shares no row with its source, so nothing counts as missing or is canceled; \
                         if it replaces that list, add --same-list; if it is another list, give it its own --source NAME";

/// The result of [`read_file`](crate::read_file).
#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// The problems and warnings.
    pub messages: Vec<Message>,
    /// How each sheet was read. Empty for iCalendar.
    pub sheets: Vec<SheetReading>,
    /// The choices for the source to remember.
    pub mapping: Mapping,
    /// The source that the file continues.
    pub continues: Option<Continued>,
    /// The number of rows that repeat another, or that their status leaves out.
    pub skipped: usize,
    /// See [`Options::is_same_list`](crate::Options::is_same_list).
    pub(crate) is_same_list: bool,
    /// The names of the sheets, and the texts that could be column names, in the form of `name_key`.
    pub(crate) names: BTreeSet<String>,
    /// Whether Fasti exported the file.
    pub(crate) is_export: bool,
    pub(crate) baseline: Baseline,
    /// The fingerprints of the keys in the sheets that are read, including those of hidden rows.
    keys: BTreeSet<String>,
    /// Whether the file has a row whose key is unknown.
    has_unknown_rows: bool,
    /// The fingerprints of the keys in skipped sheets.
    skipped_keys: BTreeSet<String>,
    /// Whether a skipped sheet has a row whose key is unknown.
    has_unknown_skipped_rows: bool,
}

impl Summary {
    pub(crate) fn note_row(&mut self, key: Option<&str>) {
        self.has_unknown_rows |= key.is_none();
        self.keys.extend(key.map(|key| fingerprint(&[key])));
    }

    pub(crate) fn note_skipped(&mut self, key: Option<&str>) {
        self.has_unknown_skipped_rows |= key.is_none();
        self.skipped_keys.extend(key.map(|key| fingerprint(&[key])));
    }

    /// The keys of the [earlier rows](crate::Options::earlier_rows) and exported rows that the file no longer has.
    ///
    /// Adds a warning instead if the file is empty or has errors, because a refused row may be a missing one with a new key.
    /// Of the lists that share the source's name, only those count that have a row in the file.
    pub fn missing(&mut self, rows: &[[String; 3]], report: &Report) -> Vec<String> {
        let is_skipped = BTreeMap::from_iter(
            self.sheets.iter().map(|sheet| (fingerprint(&[&sheet.name]), sheet.skipped.is_some())),
        );
        let (mut missing, mut moved) = (Vec::new(), 0);
        let known = BTreeSet::from_iter(rows.iter().map(|[key, ..]| key.as_str()));
        let exported = Vec::from_iter(
            self.baseline.rows().filter(|([key, ..], _)| !known.contains(key.as_str())),
        );
        let listed = BTreeSet::from_iter(self.baseline.rows().map(|([key, ..], _)| key));
        let mut unlisted = 0;
        let former = BTreeSet::from_iter(&report.former_keys);
        let is_read = |key: &String| self.keys.contains(key) || former.contains(key);
        let is_present = |key: &String| is_read(key) || self.skipped_keys.contains(key);
        let lists =
            rows.iter().filter(|[key, ..]| is_present(key)).map(|row| sheet_and_list(row).1);
        let (lists, has_exported) = (BTreeSet::from_iter(lists), listed.iter().any(is_present));
        let is_related = |row: &[String; 3]| {
            self.is_same_list
                || report.found == 0
                || lists.contains(&sheet_and_list(row).1)
                || has_exported && listed.contains(&row[0])
        };
        let is_unrelated = !(rows.is_empty() && exported.is_empty()
            || rows.iter().chain(exported.iter().map(|entry| &entry.0)).any(is_related));
        let all = rows
            .iter()
            .map(|row| (row, &row[0]))
            .chain(exported.iter().map(|entry| (&entry.0, &entry.1)));
        for (row, name) in all.filter(|(row, _)| !is_read(&row[0]) && is_related(row)) {
            let ([key, _, traits], (sheet, _)) = (row, sheet_and_list(row));
            // A policy that is missing as a whole keeps its amendments, which are its history.
            let is_amendment = !traits.is_empty() && !traits.contains(NO_UID);
            match is_skipped.get(sheet) {
                Some(true) => {}
                _ if is_amendment && !self.keys.contains(traits) => {}
                _ if self.skipped_keys.contains(key) => moved += 1,
                // The row's sheet may have been renamed.
                None if self.has_unknown_skipped_rows => moved += 1,
                // The export may be older than the source's last import.
                _ if !listed.is_empty() && !listed.contains(key) => unlisted += 1,
                _ => missing.push(name.clone()),
            }
        }
        // Refused rows may be the source's own, under other IDs.
        if is_unrelated && (report.created > 0 || report.problems.is_empty()) {
            self.messages.push(Message::about_file(UNRELATED.into()));
        }
        if unlisted > 0 {
            self.messages.push(Message::about_file(format!("{unlisted} of the rows imported earlier were not in this workbook when it was exported, and do not count as gone")));
        }
        if moved > 0 {
            self.messages.push(Message::about_file(format!("{moved} of the rows imported earlier may now be in a skipped sheet, and do not count as gone")));
        }
        if missing.is_empty()
            || !self.has_unknown_rows && report.found > 0 && report.problems.is_empty()
        {
            return missing;
        }
        let reason = format!(
            "{} of the rows imported earlier were not found; none counts as gone while the file is empty or has rows that cannot be read",
            missing.len()
        );
        self.messages.push(Message::about_file(reason));
        Vec::new()
    }
}

/// The fingerprint of an earlier row's sheet, and the number of its [list](crate::Item::list).
pub(crate) fn sheet_and_list([_, sheet, _]: &[String; 3]) -> (&str, u32) {
    let (sheet, list) = sheet.split_once(' ').unwrap_or((sheet, ""));
    (sheet, list.parse().unwrap_or(0))
}
