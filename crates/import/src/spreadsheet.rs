//! Reads the sheets of one file with the user's choices, and records how they were read.
//!
//! [`read`] has the steps: find each sheet's header and columns, which makes it a [`Table`]; settle the order of day and month; and
//! turn the rows into items. The choices are a [`Mapping`], which combines this import's flags with those that the file's source
//! remembers from earlier imports.
//!
//! A [`Layout`] lists the columns of events or of policies. A [`Revision`] compares the file's sheets and columns with those of the
//! source's last import, and *withholds* new ones that may be private.

mod choices;
mod rows;

use fasti_calendar::reader::{self, Finding, Remedy};

use self::choices::{choose_all_but_columns, choose_columns};
use self::rows::RowReader;
use crate::baseline::Baseline;
use crate::error::{Error, listed};
use crate::item::Subject;
use crate::mapping::Mapping;
use crate::options::Options;
use crate::output::Output;
use crate::policy_rows::is_amendment;
use crate::reading::SheetReading;
use crate::revision::{Revision, private_columns_error};
use crate::table::columns::{Column, Layout};
use crate::table::sheet::Sheet;
use crate::table::{Table, header};
use crate::{event_rows, policy_rows};

const NEW_SHEET: &str = "it is new, and earlier imports skip sheets";
const CHOOSE_SHEET: &str = "use --skip-sheet, or name all sheets to read with --sheet";

/// A file whose sheets are being prepared for reading.
struct Spreadsheet<'a> {
    options: &'a Options,
    layout: &'static Layout,
    /// Whether messages need to name the sheet.
    has_several: bool,
    /// Whether Fasti exported the workbook.
    is_export: bool,
    mapping: Mapping,
    /// One for each sheet. `None` if it is empty or lacks a required column.
    tables: Vec<Option<Table>>,
    /// In the same order.
    readings: Vec<SheetReading>,
    /// A problem with the columns that stops the import.
    problem: Option<Finding>,
}

pub(crate) fn read(
    mut sheets: Vec<Sheet>,
    options: &Options,
    output: &mut Output<'_>,
) -> Result<(), Error> {
    let layout = match options.subject {
        Subject::Events => &event_rows::LAYOUT,
        Subject::Policies => &policy_rows::LAYOUT,
    };

    // Only a workbook that Fasti exported has a baseline, which is a hidden sheet that lists its rows.
    if options.subject == Subject::Policies {
        output.summary.baseline = Baseline::take(&mut sheets);
    }
    let is_export = !output.summary.baseline.is_empty();
    output.summary.names = sheets.iter().flat_map(header::names).collect();
    output.summary.is_export = is_export;

    let mut file = Spreadsheet {
        options,
        layout,
        has_several: sheets.len() > 1,
        is_export,
        mapping: choose_all_but_columns(&sheets, options)?,
        tables: Vec::new(),
        readings: Vec::new(),
        problem: None,
    };

    sheets.retain(|sheet| sheet.is_hidden || !sheet.rows.is_empty());
    let mut revision = Revision::new(&sheets, options);
    for sheet in sheets {
        file.check_subject(&sheet)?;
        file.add_sheet(sheet, &mut revision, output);
    }
    if file.readings.iter().all(|sheet| sheet.columns.len() < 2) {
        return Err(Error::NoHeader(layout.expected));
    }

    choose_columns(&mut file.mapping, &file.readings, layout, options, output)?;
    revision.save(&mut file.mapping);
    let all_skipped = file.all_skipped().map(|reasons| Finding::error(0, reasons));
    if let Some(problem) = all_skipped.or(file.problem.take()) {
        return Err(Error::Columns { problem: Box::new(problem), sheets: file.readings });
    }

    file.choose_date_orders()?;
    file.read_rows(output);
    output.summary.sheets = file.readings;
    output.summary.mapping = file.mapping;
    Ok(())
}

impl Spreadsheet<'_> {
    /// A CSV file's only sheet has no name, and is always selected.
    fn is_selected(&self, name: &str) -> bool {
        name.is_empty() || self.mapping.reads_sheet(name)
    }

    /// Refuses to import a list of policies as events, unless the user has assigned columns.
    fn check_subject(&self, sheet: &Sheet) -> Result<(), Error> {
        let is_read = self.is_selected(&sheet.name) && !sheet.is_hidden;
        let is_assigned =
            !self.options.mapping.columns.is_empty() || !self.mapping.columns.is_empty();
        if is_read
            && !is_assigned
            && self.options.subject == Subject::Events
            && policy_rows::is_policy_list(sheet, self.options)
        {
            return Err(Error::Unsupported {
                found: "a list of policies",
                remedy: "use the policy import",
            });
        }
        Ok(())
    }

    /// Finds a sheet's columns, and decides whether its rows are imported.
    fn add_sheet(&mut self, sheet: Sheet, revision: &mut Revision<'_>, output: &mut Output<'_>) {
        let name = sheet.name.clone();
        let Sheet { is_hidden, is_unreadable, .. } = sheet;
        let is_selected = self.is_selected(&name);
        let mut table = Table::new(sheet, self.layout, self.options);
        let missing =
            table.as_ref().map(|table| missing_columns(table, self.layout)).unwrap_or_default();
        let is_withheld = table.is_some() && !is_hidden && revision.withholds(&name);

        // The reason to skip the sheet. Only a hidden sheet can be empty here, and so have no table.
        let skipped = match &table {
            _ if !is_selected => Some("not selected".to_owned()),
            None => Some("hidden".into()),
            Some(_) if is_hidden => Some("hidden".into()),
            Some(_) if is_withheld => Some(format!("{NEW_SHEET}; {CHOOSE_SHEET}")),
            Some(table) => self.check_columns(table, &missing),
        };
        let mut undecided_columns = Vec::new();
        match (&skipped, &mut table) {
            (Some(_), _) if is_selected && is_withheld => {
                let warning = Finding::warning(1, format!("skipped this sheet: {NEW_SHEET}"));
                output.report(Some(&name), vec![warning.advising(Remedy::Sheet, CHOOSE_SHEET)]);
            }
            (Some(reason), _) if is_selected => {
                let warning = Finding::warning(1, format!("skipped this sheet: {reason}"));
                output.report(Some(&name), vec![warning]);
            }
            (None, Some(table)) => {
                self.compare_with_last_import(&name, table, revision, output);
                undecided_columns = self.check_private_columns(table, revision);
            }
            _ => {}
        }

        // Such a sheet may have rows of an earlier import that cannot be identified.
        let is_list = table.as_ref().is_some_and(|table| table.columns.list.len() > 1);
        let is_unknown_list = is_list && !missing.is_empty();
        if is_unreadable || is_unknown_list {
            output.note_skipped(None);
        }

        let columns = match &table {
            Some(table) if !is_hidden => table.columns.list.iter().map(Column::reading).collect(),
            _ => Vec::new(),
        };
        let meanings = self.layout.meanings().map(str::to_owned).collect();
        self.readings.push(SheetReading {
            name,
            skipped,
            deselected: !is_selected || is_withheld,
            columns,
            meanings,
            undecided_columns,
            ..SheetReading::default()
        });
        self.tables.push(if missing.is_empty() { table } else { None });
    }

    /// Returns the reason to skip a table that lacks columns. Records a problem if its columns are ambiguous.
    fn check_columns(&mut self, table: &Table, missing: &[&str]) -> Option<String> {
        if table.columns.conflict.is_some() && table.is_recognized {
            self.problem =
                table.columns.conflict.as_ref().map(|conflict| Finding::error(0, conflict));
            return None;
        }
        if missing.is_empty() {
            if self.problem.is_none() {
                self.problem = table.split_date(self.layout).map(|cause| Finding::error(0, cause));
            }
            return None;
        }

        let cause = table.split_date(self.layout).map(|cause| format!(": {cause}"));
        Some(format!(
            "no column was recognized as {}{}",
            missing.join(" or "),
            cause.unwrap_or_default()
        ))
    }

    /// Withholds a table's new columns, and reports those that it has lost.
    fn compare_with_last_import(
        &mut self,
        name: &str,
        table: &mut Table,
        revision: &mut Revision<'_>,
        output: &mut Output<'_>,
    ) {
        let mut findings = revision.withhold_columns(table);
        output.summary.is_export |= table.columns.is_export;
        findings.extend(revision.record(name, table));

        if self.problem.is_none() {
            self.problem = findings.iter().find(|finding| finding.is_error).cloned();
        }
        output.report(self.has_several.then_some(name), findings);
    }

    /// Records a problem if columns with private names need the user's choice. Returns their names.
    fn check_private_columns(&mut self, table: &Table, revision: &Revision<'_>) -> Vec<String> {
        // All offices already have the fields of an export.
        if self.is_export || table.columns.is_export {
            return Vec::new();
        }

        let names = revision.undecided_private_columns(table);
        if !names.is_empty() && self.problem.is_none() {
            let error = private_columns_error(table.header_row, &names, self.options.subject);
            self.problem = Some(error);
        }
        names
    }

    /// The reasons, if every sheet is skipped.
    fn all_skipped(&self) -> Option<String> {
        let mut reasons = Vec::new();
        for sheet in &self.readings {
            let reason = sheet.skipped.as_deref()?;
            let place =
                if self.has_several { format!("sheet {:?}: ", sheet.name) } else { String::new() };
            reasons.push(place + reason);
        }
        Some(listed(&reasons))
    }

    /// Gives each table its order of day and month: the user's, or else the remembered one, or else the one that fits.
    fn choose_date_orders(&mut self) -> Result<(), Error> {
        let layout = self.layout;
        let chosen = self.options.date_order.or(self.options.mapping.date_order);
        for (table, reading) in self.tables.iter_mut().zip(&mut self.readings) {
            let Some(table) = table else { continue };
            table.order = match (chosen, self.mapping.date_order) {
                (Some(order), _) => Some(order),
                // A skipped sheet's dates never stop the import.
                (None, remembered) if reading.skipped.is_some() => {
                    table.infer_order(layout, remembered).unwrap_or(None)
                }
                (None, Some(order)) => {
                    table.check_order(layout, order)?;
                    Some(order)
                }
                (None, None) => table.infer_order(layout, None)?,
            };

            let proven = table.proven_order(layout);
            if layout.keeps_others && !self.is_export && !table.columns.is_export {
                table.note_unread_days(layout);
                table.note_text_dates(chosen.or(proven).or(self.mapping.date_order));
            }

            reading.date_order = table.order;
            if !self.has_several {
                self.mapping.date_order = proven.or(self.mapping.date_order);
            }
        }
        Ok(())
    }

    /// Emits the items of the imported sheets, and notes the keys in the skipped ones.
    fn read_rows(&mut self, output: &mut Output<'_>) {
        let subject = self.options.subject;
        let zone = match subject {
            Subject::Events => {
                self.mapping.time_zone.as_ref().unwrap_or(&self.options.default_zone)
            }
            Subject::Policies => &self.options.network_zone,
        };
        let imported =
            self.tables.iter().zip(&self.readings).filter(|(_, reading)| reading.skipped.is_none());
        let rows = imported.flat_map(|(table, _)| table).flat_map(Table::rows);
        let mut reader = RowReader::new(subject, zone, &self.mapping, self.is_export, rows);

        // Amendments follow their policies, however the sheets and rows are sorted.
        let mut sorted = Vec::from_iter(self.tables.iter().zip(&mut self.readings));
        sorted.sort_by_cached_key(|(table, _)| {
            table.iter().flat_map(Table::rows).all(|row| is_amendment(&row))
        });
        for (table, reading) in sorted {
            let Some(table) = table else { continue };
            if reading.skipped.is_some() {
                reader.note_skipped(table, output);
                continue;
            }

            let source = self.has_several.then(|| reading.name.clone());
            let mut findings = table_warnings(table, self.layout);
            reader.read_table(table, reading, source.as_deref(), &mut findings, output);
            output.report(source.as_deref(), reader::limit(findings));
        }
    }
}

/// The required fields that have no column.
fn missing_columns(table: &Table, layout: &Layout) -> Vec<&'static str> {
    let mut missing = table.missing(layout);
    // Only updates can do without a start, so one error names both columns.
    if missing == ["policy_id"] && table.column("start_date").is_none() {
        missing.push("start_date");
    }
    missing
}

/// The warnings about data that a table leaves out, or that is unlikely.
fn table_warnings(table: &Table, layout: &Layout) -> Vec<Finding> {
    let mut findings = table.omissions();
    findings.extend(table.unlikely_dates(layout));
    findings.extend(table.lost_currencies());
    findings
}
