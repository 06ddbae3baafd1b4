//! The facts about a file as a whole, which are known once it has been read. They show which earlier rows are missing.
//!
//! A *source* is a list that is imported repeatedly under one name. It remembers each row as three texts: the fingerprint
//! of its *key* (its UID or policy ID), its sheet and [list](crate::Item::list), and its [traits](crate::Item::traits).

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

/// The earlier rows that a file's imported sheets lack.
#[derive(Default)]
struct Absent {
    /// The names of the rows that are gone.
    missing: Vec<String>,
    /// The number of rows that may now be in a skipped sheet.
    moved: usize,
    /// The number of rows that the exported workbook never had.
    unlisted: usize,
    /// Whether there are earlier rows, and none belongs to a list that the file continues.
    is_unrelated: bool,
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
        let Absent { missing, moved, unlisted, is_unrelated } = self.absent(rows, report);

        // Refused rows may be the source's own, under other IDs.
        let is_only_refused = report.created == 0 && !report.problems.is_empty();
        if is_unrelated && !is_only_refused {
            self.messages.push(Message::about_file(UNRELATED.into()));
        }
        if unlisted > 0 {
            self.messages.push(Message::about_file(format!("{unlisted} of the rows imported earlier were not in this workbook when it was exported, and do not count as gone")));
        }
        if moved > 0 {
            self.messages.push(Message::about_file(format!("{moved} of the rows imported earlier may now be in a skipped sheet, and do not count as gone")));
        }

        let is_complete = !self.has_unknown_rows && report.found > 0 && report.problems.is_empty();
        if missing.is_empty() || is_complete {
            return missing;
        }
        let reason = format!(
            "{} of the rows imported earlier were not found; none counts as gone while the file is empty or has rows that cannot be read",
            missing.len()
        );
        self.messages.push(Message::about_file(reason));
        Vec::new()
    }

    fn absent(&self, rows: &[[String; 3]], report: &Report) -> Absent {
        // An exported workbook lists its own rows, which the source may not know.
        let known = BTreeSet::from_iter(rows.iter().map(|[key, ..]| key.as_str()));
        let exported = Vec::from_iter(
            self.baseline.rows().filter(|([key, ..], _)| !known.contains(key.as_str())),
        );
        let exported_keys = BTreeSet::from_iter(self.baseline.rows().map(|([key, ..], _)| key));
        let imported = rows.iter().map(|row| (row, &row[0]));
        let earlier = imported.chain(exported.iter().map(|(row, name)| (row, name)));

        let former = BTreeSet::from_iter(&report.former_keys);
        let is_read = |key: &String| self.keys.contains(key) || former.contains(key);
        let is_present = |key: &String| is_read(key) || self.skipped_keys.contains(key);
        let present = rows.iter().filter(|[key, ..]| is_present(key));
        let continued_lists = BTreeSet::from_iter(present.map(|row| sheet_and_list(row).1));
        let continues_export = exported_keys.iter().any(is_present);
        let continues_all = self.is_same_list || report.found == 0;
        let is_skipped = BTreeMap::from_iter(
            self.sheets.iter().map(|sheet| (fingerprint(&[&sheet.name]), sheet.skipped.is_some())),
        );

        let has_earlier = !rows.is_empty() || !exported.is_empty();
        let mut absent = Absent { is_unrelated: has_earlier, ..Absent::default() };
        for (row, name) in earlier {
            let [key, _, traits] = row;
            let (sheet, list) = sheet_and_list(row);
            let is_in_export = continues_export && exported_keys.contains(key);
            let is_related = continues_all || continued_lists.contains(&list) || is_in_export;
            if is_related {
                absent.is_unrelated = false;
            }
            if !is_related || is_read(key) {
                continue;
            }

            // An amendment's traits are its policy's key.
            let is_amendment = !traits.is_empty() && !traits.contains(NO_UID);
            match is_skipped.get(sheet) {
                Some(true) => {}
                // A policy that is missing as a whole keeps its amendments, which are its history.
                _ if is_amendment && !self.keys.contains(traits) => {}
                _ if self.skipped_keys.contains(key) => absent.moved += 1,
                // The row's sheet may have been renamed.
                None if self.has_unknown_skipped_rows => absent.moved += 1,
                // The export may be older than the source's last import.
                _ if !exported_keys.is_empty() && !exported_keys.contains(key) => {
                    absent.unlisted += 1;
                }
                _ => absent.missing.push(name.clone()),
            }
        }
        absent
    }
}

/// The fingerprint of an earlier row's sheet, and the number of its [list](crate::Item::list).
pub(crate) fn sheet_and_list([_, sheet, _]: &[String; 3]) -> (&str, u32) {
    let (sheet, list) = sheet.split_once(' ').unwrap_or((sheet, ""));
    (sheet, list.parse().unwrap_or(0))
}
