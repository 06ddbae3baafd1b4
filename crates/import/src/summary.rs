//! The facts about a file as a whole, which are known once it has been read. They show which earlier rows are missing.
//!
//! A source remembers each row by a hash of its row key, its fingerprint. A workbook that Fasti exported also lists its own rows,
//! in its baseline.
//!
//! A user can have the missing rows canceled. So a row counts as missing only if nothing else explains its absence, such as a
//! skipped sheet, an unreadable row, or an unrelated file that was imported under the same name.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::ical::fingerprint;
use fasti_calendar::reader::{Finding, Remedy};

use crate::baseline::Baseline;
use crate::earlier_row::EarlierRow;
use crate::mapping::Mapping;
use crate::reading::SheetReading;
use crate::report::{Continued, Message, Report};

const UNRELATED: &str =
    "the file shares no row with its source, so nothing counts as missing or is canceled";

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

/// Why the imported sheets lack an earlier row.
enum Absence {
    /// Its sheet is skipped, or it is an amendment of a policy that the file lacks too.
    Expected,
    /// It may now be in a skipped sheet.
    Moved,
    /// The exported workbook never had it.
    Unlisted,
    Missing,
}

impl Summary {
    /// Notes a row of a sheet that is read. `None` if its key is unknown.
    pub(crate) fn note_row(&mut self, key: Option<&str>) {
        self.has_unknown_rows |= key.is_none();
        self.keys.extend(key.map(|key| fingerprint(&[key])));
    }

    /// Notes a row of a skipped sheet. `None` if its key is unknown.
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
            let options = "if it replaces that list, add --same-list; if it is another list, give it its own --source NAME";
            let warning = Finding::warning(0, UNRELATED).advising(Remedy::SameList, options);
            self.messages.push(Message::new(None, warning));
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
        let imported = || rows.iter().map(EarlierRow::new);

        // An exported workbook lists its own rows, which the source may not know.
        let known = BTreeSet::from_iter(imported().map(|row| row.key));
        let only_exported =
            Vec::from_iter(self.baseline.rows().filter(|([key, ..], _)| !known.contains(key)));
        let exported_keys = BTreeSet::from_iter(self.baseline.rows().map(|([key, ..], _)| key));

        // The file continues each list of which it has a row. The node may have found that row under another ID.
        let former = BTreeSet::from_iter(&report.former_keys);
        let is_read = |key: &String| self.keys.contains(key) || former.contains(key);
        let is_present = |key: &String| is_read(key) || self.skipped_keys.contains(key);
        let present = imported().filter(|row| is_present(row.key));
        let continued_lists = BTreeSet::from_iter(present.map(|row| row.list));
        let continues_export = exported_keys.iter().any(is_present);
        let continues_all = self.is_same_list || report.found == 0;

        let is_skipped_by_sheet = BTreeMap::from_iter(
            self.sheets.iter().map(|sheet| (fingerprint(&[&sheet.name]), sheet.skipped.is_some())),
        );

        // Each row comes with the name by which the node finds it.
        let earlier = imported()
            .map(|row| (row, row.key))
            .chain(only_exported.iter().map(|(row, name)| (EarlierRow::new(row), name)));
        let has_earlier = !rows.is_empty() || !only_exported.is_empty();
        let mut absent = Absent { is_unrelated: has_earlier, ..Absent::default() };
        for (row, name) in earlier {
            let is_in_export = continues_export && exported_keys.contains(row.key);
            let is_related = continues_all || continued_lists.contains(&row.list) || is_in_export;
            if !is_related {
                continue;
            }
            absent.is_unrelated = false;
            if is_read(row.key) {
                continue;
            }

            match self.absence(row, &is_skipped_by_sheet, &exported_keys) {
                Absence::Expected => {}
                Absence::Moved => absent.moved += 1,
                Absence::Unlisted => absent.unlisted += 1,
                Absence::Missing => absent.missing.push(name.clone()),
            }
        }
        absent
    }

    /// `is_skipped_by_sheet` has the file's sheets, by their fingerprints.
    fn absence(
        &self,
        row: EarlierRow<'_>,
        is_skipped_by_sheet: &BTreeMap<String, bool>,
        exported_keys: &BTreeSet<String>,
    ) -> Absence {
        if is_skipped_by_sheet.get(row.sheet) == Some(&true) {
            return Absence::Expected;
        }
        // A policy that is missing as a whole keeps its amendments, which are its history.
        if row.amended_policy().is_some_and(|policy| !self.keys.contains(policy)) {
            return Absence::Expected;
        }

        if self.skipped_keys.contains(row.key) {
            return Absence::Moved;
        }
        // The row's sheet may have been renamed, and be one of the skipped ones.
        if !is_skipped_by_sheet.contains_key(row.sheet) && self.has_unknown_skipped_rows {
            return Absence::Moved;
        }

        // The export may be older than the source's last import.
        if !exported_keys.is_empty() && !exported_keys.contains(row.key) {
            return Absence::Unlisted;
        }
        Absence::Missing
    }
}
