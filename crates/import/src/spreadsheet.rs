//! Reads the sheets of one file with the user's choices, and records how they were read.
//!
//! [`read`] has the steps: find each sheet's header and columns, which makes it a [`Table`]; settle the order of day and month;
//! and turn the rows into items. The choices are a [`Mapping`], which combines this import's flags with those that the file's
//! *source* remembers from earlier imports. A row's *key* is its UID or policy ID.

use std::collections::BTreeSet;

use fasti_calendar::Object;
use fasti_calendar::reader::{self, Finding};

use crate::baseline::Baseline;
use crate::error::{Error, listed};
use crate::item::{Item, Subject};
use crate::mapping::{AUTO, Mapping, SKIP, TEXT, is_same_name};
use crate::options::Options;
use crate::output::Output;
use crate::policy_rows::is_amendment;
use crate::reading::{SheetReading, typed_name};
use crate::revision::Revision;
use crate::table::columns::{Column, Layout};
use crate::table::sheet::Sheet;
use crate::table::{Row, Table, header};
use crate::{event_rows, policy_rows};

const NEW_SHEET: &str = "it is new, and earlier imports skip sheets; use --skip-sheet, or name all sheets to read with --sheet";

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
    problem: Option<String>,
}

/// Turns the rows of a file's tables into items.
struct RowReader<'a> {
    subject: Subject,
    /// The zone of rows that name none.
    zone: &'a str,
    events: event_rows::Reader<'a>,
    policies: policy_rows::Reader,
    /// The texts of all key cells in the sheets that are read.
    keys: BTreeSet<&'a str>,
    has_prefix: bool,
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
        mapping: choose_sheets(&sheets, options)?,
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
    if let Some(problem) = file.all_skipped().or(file.problem.take()) {
        return Err(Error::Columns { problem, sheets: file.readings });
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

        let skipped = match &table {
            _ if !is_selected => Some("not selected".to_owned()),
            None => Some("hidden".into()),
            Some(_) if is_hidden => Some("hidden".into()),
            Some(_) if revision.withholds(&name) => Some(NEW_SHEET.into()),
            Some(table) => self.check_columns(table, &missing),
        };
        match (&skipped, &mut table) {
            (Some(reason), _) if is_selected => {
                let warning = Finding::warning(1, format!("skipped this sheet: {reason}"));
                output.report(Some(&name), vec![warning]);
            }
            (None, Some(table)) => self.compare_with_last_import(&name, table, revision, output),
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
            columns,
            meanings,
            ..SheetReading::default()
        });
        self.tables.push(if missing.is_empty() { table } else { None });
    }

    /// Returns the reason to skip a table that lacks columns. Records a problem if its columns are ambiguous.
    fn check_columns(&mut self, table: &Table, missing: &[&str]) -> Option<String> {
        if table.columns.conflict.is_some() && table.is_recognized {
            self.problem.clone_from(&table.columns.conflict);
            return None;
        }
        if missing.is_empty() {
            if self.problem.is_none() {
                self.problem = table.split_date(self.layout);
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
            let error = findings.iter().find(|finding| finding.is_error);
            self.problem = error.map(|error| error.message.clone());
        }
        output.report(self.has_several.then_some(name), findings);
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

            reading.date_order = table.order;
            if !self.has_several {
                self.mapping.date_order = table.proven_order(layout).or(self.mapping.date_order);
            }
        }
        Ok(())
    }

    /// Emits the items of the imported sheets, and notes the keys in the skipped ones.
    fn read_rows(&mut self, output: &mut Output<'_>) {
        let subject = self.options.subject;
        let zone = self.mapping.time_zone.as_deref().unwrap_or(&self.options.default_zone);
        let imported =
            self.tables.iter().zip(&self.readings).filter(|(_, reading)| reading.skipped.is_none());
        let rows = imported.flat_map(|(table, _)| table).flat_map(Table::rows);
        let mut reader = RowReader {
            subject,
            zone,
            events: event_rows::Reader::new(zone),
            policies: policy_rows::Reader::new(&self.mapping, self.is_export, rows.clone()),
            keys: rows.filter_map(|row| Some(row.get(key_field(subject))?.text)).collect(),
            has_prefix: self.mapping.id_prefix.is_some(),
        };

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
            let mut findings = table_warnings(table, self.layout, self.is_export);
            reader.read_table(table, reading, source.as_deref(), &mut findings, output);
            output.report(source.as_deref(), reader::limit(findings));
        }
    }
}

impl<'a> RowReader<'a> {
    /// Notes the keys of a skipped sheet. Its events get a reader of their own, so that they change no imported row's UID.
    fn note_skipped(&mut self, table: &Table, output: &mut Output<'_>) {
        let imported = std::mem::replace(&mut self.events, event_rows::Reader::new(self.zone));
        for row in table.rows() {
            output.note_skipped(self.identify(row));
        }
        self.events = imported;
    }

    /// Emits a table's items, with its amendments last. `source` names the sheet in messages.
    fn read_table(
        &mut self,
        table: &'a Table,
        reading: &mut SheetReading,
        source: Option<&str>,
        findings: &mut Vec<Finding>,
        output: &mut Output<'_>,
    ) {
        if self.subject == Subject::Events {
            reading.time_zone = Some(self.events.zone_of(table).name().to_owned());
        }
        // A record that has lost all cells but its key is not missing.
        for item in table.remarks().filter_map(|row| self.identify(row)) {
            output.note_hidden(Some(item));
        }

        let (amendments, others): (Vec<_>, Vec<_>) = table.rows().partition(is_amendment);
        for row in others.into_iter().chain(amendments) {
            if row.is_hidden() {
                output.note_hidden(self.identify(row));
                continue;
            }
            let item = row.check().and_then(|()| match self.subject {
                Subject::Events => self.events.read(&row, findings),
                Subject::Policies => self.policies.read(&row, findings),
            });
            match item {
                Ok(Some(item)) => {
                    reading.add_preview(&item.content);
                    let former_id = self.former_id(row);
                    let exported = output.summary.baseline.of(&item.content);
                    output.emit(source, Item { line: row.number(), former_id, exported, ..item });
                }
                // The row is left out on purpose, and is not missing.
                Ok(None) => {
                    output.summary.skipped += 1;
                    if let Some(item) = self.identify(row) {
                        output.note_hidden(Some(item));
                    }
                }
                Err(error) => {
                    output.summary.note_row(None);
                    findings.push(Finding::error(row.number(), error.to_string()));
                }
            }
        }
    }

    /// Enough of a row that is not imported to give its key. `None` if the row is invalid.
    fn identify(&mut self, row: Row<'_>) -> Option<Item> {
        row.check().ok()?;
        let key = key_field(self.subject);
        let content = match (self.subject, row.get(key)) {
            (Subject::Events, None) => return self.events.read_silently(&row).ok(),
            (Subject::Events, Some(cell)) => {
                Object::from_iter([(key.to_owned(), cell.text.into())])
            }
            (Subject::Policies, _) => self.policies.identity(&row).ok()?,
        };
        Some(Item { content, ..Item::default() })
    }

    /// The row's key without its cell's number format, such as `7` for `007`, unless another row has that key.
    fn former_id(&self, row: Row<'_>) -> Option<String> {
        let id = row.get(key_field(self.subject))?.raw()?;
        let is_usable = !self.has_prefix && !id.is_empty() && !self.keys.contains(id);
        is_usable.then(|| id.to_owned())
    }
}

fn key_field(subject: Subject) -> &'static str {
    match subject {
        Subject::Events => "uid",
        Subject::Policies => "policy_id",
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

/// The warnings about data that a table leaves out, or may have misread.
fn table_warnings(table: &Table, layout: &Layout, is_export: bool) -> Vec<Finding> {
    let mut findings = table.omissions();
    findings.extend(table.doubts(layout));
    findings.extend(table.unread_ends());
    if !is_export {
        findings.extend(table.doubtful_statuses());
    }
    findings.extend(table.lost_currencies());
    findings
}

/// The remembered choices, with those of this run except for its columns.
fn choose_sheets(sheets: &[Sheet], options: &Options) -> Result<Mapping, Error> {
    let chosen = &options.mapping;
    let mut mapping = options.remembered.clone();
    if chosen.selects_sheets() {
        mapping.sheets.clear();
    }
    for (name, is_read) in &chosen.sheets {
        let Some(sheet) = sheets.iter().find(|sheet| is_same_name(&sheet.name, name)) else {
            let names =
                sheets.iter().map(|sheet| sheet.name.clone()).filter(|name| !name.is_empty());
            return Err(Error::unknown("sheet", name, names));
        };
        mapping.sheets.insert(sheet.name.clone(), *is_read);
    }

    mapping.date_order = options.date_order.or(chosen.date_order).or(mapping.date_order);
    mapping.time_zone = options.zone.clone().or(chosen.time_zone.clone()).or(mapping.time_zone);
    // Only "no header" is remembered. A header is found again by its names.
    mapping.header_row = chosen.header_row.or(mapping.header_row).filter(|row| *row == 0);
    mapping.id_prefix =
        chosen.id_prefix.clone().or(mapping.id_prefix).filter(|text| !text.is_empty());
    mapping.statuses.retain(|old, _| !chosen.statuses.keys().any(|new| is_same_name(old, new)));
    mapping.statuses.extend(chosen.statuses.clone());
    Ok(mapping)
}

/// Adds this run's columns to the remembered ones, by name if possible, because a later file may move them.
fn choose_columns(
    mapping: &mut Mapping,
    sheets: &[SheetReading],
    layout: &Layout,
    options: &Options,
    output: &mut Output<'_>,
) -> Result<(), Error> {
    let mut chosen = Vec::new();
    for (typed, meaning) in &options.mapping.columns {
        let meaning = layout.meaning(meaning).ok_or_else(|| {
            Error::unknown("field", meaning, layout.meanings().map(|name| typed_name(name).into()))
        })?;

        // A column that is no longer in the file can still be reassigned or forgotten.
        let mut names = names_for(sheets, typed);
        let mut earlier = options.remembered.last_read.values().flat_map(|columns| columns.keys());
        let forgets_earlier = meaning == AUTO && earlier.any(|name| is_same_name(name, typed));
        if forgets_earlier || options.remembered.column(typed).is_some() {
            names.push(typed.clone());
        }
        if names.is_empty() {
            let all = sheets.iter().flat_map(|sheet| &sheet.columns);
            return Err(Error::unknown("column", typed, all.map(|column| column.name.clone())));
        }

        // A field has only one column, but many can be text or skipped.
        mapping.columns.retain(|name, earlier| {
            let is_replaced = earlier == meaning && ![SKIP, TEXT].contains(&meaning);
            !is_replaced && !names.iter().any(|new| is_same_name(new, name))
        });
        if meaning != AUTO {
            chosen.extend(names.into_iter().map(|name| (name, meaning.to_owned())));
        }
    }
    mapping.columns.extend(chosen);

    for (name, meaning) in
        mapping.columns.iter().filter(|(name, _)| names_for(sheets, name).is_empty())
    {
        let reason = format!(
            "the column {name:?}, which an earlier import set to {meaning}, is not in the file; to forget it, add --column \"{name}=auto\""
        );
        output.report(None, vec![Finding::warning(1, reason)]);
    }
    Ok(())
}

/// For each sheet that has the column that the user `typed`, the name under which to remember it. A letter becomes the
/// column's name, unless several columns share that.
fn names_for(sheets: &[SheetReading], typed: &str) -> Vec<String> {
    let mut names = Vec::new();
    for SheetReading { columns, .. } in sheets {
        let count =
            |name: &str| columns.iter().filter(|column| is_same_name(&column.name, name)).count();
        if count(typed) > 0 {
            names.push(typed.to_owned());
        } else if let Some(column) =
            columns.iter().find(|column| is_same_name(&column.letter, typed))
        {
            let name = if count(&column.name) == 1 { &column.name } else { &column.letter };
            names.push(name.clone());
        }
    }
    names
}
