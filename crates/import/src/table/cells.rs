//! Reads the cells of a table's row by their fields, as text, dates, times or flags.
//!
//! A field, such as `start_date`, selects the column with that meaning. Every failure is a [`RowError`] that names the row and the
//! column for the user. It refuses only that row.

use fasti_calendar::Zone;
use fasti_calendar::reader::{Advice, Finding, Remedy};
use jiff::ToSpan as _;
use jiff::civil::{Date, Time};
use jiff::tz::Offset;

use super::Table;
use super::columns::Column;
use super::sheet::{Cells, Content, letters};
use crate::clock::{self, Clock};
use crate::dates::{SERIAL_DAYS, SERIAL_EPOCH};
use crate::mapping::SKIP;
use crate::reading::{Choice, typed_name};

/// The errors that spreadsheets show in place of a formula's value, in English, German, French and Spanish.
const FORMULA_ERRORS: &str = "#N/A #REF! #VALUE! #DIV/0! #NAME? #NULL! #NUM! #SPILL! #CALC! #DATA! #ERROR! \
                              #NV #BEZUG! #WERT! #VALEUR! #NOM? #N/D #¡REF! #¡VALOR!";

/// A problem in one row.
#[derive(Debug, thiserror::Error)]
#[error("row {row}, column {column}: {problem}")]
pub(crate) struct RowError {
    row: usize,
    column: String,
    problem: String,
    /// What the user can choose, so that the row is read.
    pub(crate) choice: Option<Choice>,
    advice: Option<Box<Advice>>,
}

impl RowError {
    /// The same error, which a choice would end.
    pub(crate) fn asking_for(self, choice: Choice) -> Self {
        Self { choice: Some(choice), ..self }
    }

    /// See [`Finding::advising`].
    pub(crate) fn advising(self, remedy: Remedy, options: &str) -> Self {
        let advice = Advice { remedy, cause: self.to_string() };
        let problem = format!("{}; {options}", self.problem);
        Self { problem, advice: Some(Box::new(advice)), ..self }
    }

    pub(crate) fn to_finding(&self) -> Finding {
        Finding { advice: self.advice.clone(), ..Finding::error(self.row, self.to_string()) }
    }
}

/// One row below the header.
#[derive(Clone, Copy)]
pub(crate) struct Row<'a> {
    pub(crate) table: &'a Table,
    pub(super) cells: &'a Cells,
}

impl<'a> Row<'a> {
    pub(crate) fn number(self) -> usize {
        self.cells.number
    }

    pub(crate) fn is_hidden(self) -> bool {
        self.cells.is_hidden
    }

    /// Refuses a row with a broken cell.
    pub(crate) fn check(self) -> Result<(), RowError> {
        self.cells().try_for_each(Cell::check)
    }

    /// A field's cell, unless it is empty.
    pub(crate) fn get(self, field: &str) -> Option<Cell<'a>> {
        let index = *self.table.fields.get(field)?;
        Some(self.cell(index, self.cells.get(index)?))
    }

    /// The cell of a field whose column the layout requires.
    pub(crate) fn require(self, field: &str) -> Result<Cell<'a>, RowError> {
        self.get(field).ok_or_else(|| self.empty_cell(self.table.column(field), "it needs a value"))
    }

    /// The error for an empty cell.
    pub(crate) fn empty_cell(self, column: Option<&Column>, remedy: &str) -> RowError {
        RowError {
            row: self.number(),
            column: column.map(Column::label).unwrap_or_default(),
            problem: format!("the cell is empty; {remedy}"),
            choice: None,
            advice: None,
        }
    }

    /// The cells of all columns with one of these meanings.
    pub(crate) fn with_meanings(
        self,
        meanings: &'static [&'static str],
    ) -> impl Iterator<Item = Cell<'a>> {
        self.all_cells().filter(move |cell| {
            cell.column().is_some_and(|column| meanings.contains(&column.meaning))
        })
    }

    /// The cells that are imported, and the visible ones past the last named column.
    pub(crate) fn cells(self) -> impl Iterator<Item = Cell<'a>> {
        self.all_cells().filter(|cell| cell.is_read())
    }

    /// The cells that [`Self::cells`] leaves out.
    pub(crate) fn omitted(self) -> impl Iterator<Item = Cell<'a>> {
        self.all_cells().filter(|cell| !cell.is_read())
    }

    pub(crate) fn all_cells(self) -> impl Iterator<Item = Cell<'a>> {
        self.cells.cells.iter().map(move |(index, content)| self.cell(*index, content))
    }

    pub(super) fn cell(self, index: usize, content: &'a Content) -> Cell<'a> {
        Cell { table: self.table, row: self.number(), index, content, text: &content.text }
    }
}

/// A cell that is not empty.
#[derive(Clone, Copy)]
pub(crate) struct Cell<'a> {
    pub(super) table: &'a Table,
    pub(super) row: usize,
    pub(super) index: usize,
    pub(super) content: &'a Content,
    pub(crate) text: &'a str,
}

impl<'a> Cell<'a> {
    /// An error that quotes the cell's text, followed by the `problem`.
    pub(crate) fn error(self, problem: &str) -> RowError {
        let value: String = self.text.chars().take(60).collect();
        self.problem(format!("{value:?} {problem}"))
    }

    /// The error for a cell that may be meant for a `field`, although its column does not fill that.
    pub(crate) fn unread(self, field: &str) -> RowError {
        let field = typed_name(field);
        let name = self.column_name();
        let options = match self.column() {
            Some(column) if column.is_hidden => {
                format!("add --include-hidden, or --column \"{name}=skip\"")
            }
            Some(column) if column.meaning == SKIP => {
                format!("choose with --column \"{name}={field}\" or skip")
            }
            _ if field == "end_date" => {
                format!("choose with --column \"{name}=end_date\", repealed or text")
            }
            _ => format!("choose with --column \"{name}={field}\" or text"),
        };
        let is_hidden = self.column().is_some_and(|column| column.is_hidden);
        let remedy = if is_hidden { Remedy::Hidden } else { Remedy::Column };
        let error = self.error(&format!("may be the row's {field}"));
        error.advising(remedy, &options).asking_for(Choice::Column(name))
    }

    pub(crate) fn column(self) -> Option<&'a Column> {
        self.table.columns.at(self.index)
    }

    /// The column's header, or else its letters.
    pub(crate) fn column_name(self) -> String {
        self.column().map_or_else(|| letters(self.index), |column| column.name.clone())
    }

    /// The text as release 0.2 read it, if that differs.
    pub(crate) fn raw(self) -> Option<&'a str> {
        self.content.details.as_ref()?.raw.as_deref()
    }

    /// The address that the cell links to, unless the text shows it.
    pub(crate) fn link(self) -> Option<&'a str> {
        let link = self.content.details.as_ref()?.link.as_deref()?;
        let address = link.trim_start_matches("mailto:").trim_end_matches('/');
        let is_shown = address == self.text.trim_end_matches('/');
        if is_shown { None } else { Some(link) }
    }

    /// Whether the text is one of these lowercase phrases, which are separated by `|`.
    pub(crate) fn is_any(self, phrases: &str) -> bool {
        self.content.is_any(phrases)
    }

    /// Whether the text stands for an empty cell.
    pub(crate) fn is_placeholder(self) -> bool {
        self.is_any("n/a|na|n.a.|none|null|-|--|–|—|keine|aucune|ninguna")
    }

    /// The date, with its time and offset if it has them.
    pub(crate) fn date(self) -> Result<(Date, Option<Time>, Option<Offset>), RowError> {
        let text = self.content.moment();
        // A date cell without a date format shows its serial number.
        let serial = text.trim_end_matches(".0").parse::<i32>().ok();
        if let Some(days) = serial.filter(|days| SERIAL_DAYS.contains(days)) {
            return Ok((SERIAL_EPOCH.saturating_add(days.days()), None, None));
        }
        let found = clock::written(text).and_then(|written| {
            Some((written.day?.resolve(self.table.order)?, written.time, written.offset))
        });
        let (day, time, offset) = found
            .ok_or_else(|| self.error("is not a valid date; expected one such as 2027-06-17"))?;
        match self.second_reading(day) {
            Some(problem) => Err(self.error(&problem)),
            None => Ok((day, time, offset)),
        }
    }

    /// The date and time in a `zone`. For example, `2027-06-30T22:00Z` is July 1 in Berlin.
    ///
    /// Programs also write a plain date as `2027-07-01T00:00Z`, which is July 1 everywhere. So a column in which all times begin
    /// or end a day has plain dates.
    pub(crate) fn local_date(self, zone: &Zone) -> Result<(Date, Option<Time>), RowError> {
        let (day, time, offset) = self.date()?;
        let Some(time) = time else { return Ok((day, None)) };
        let instant = match offset {
            Some(offset) => offset.to_timestamp(day.to_datetime(time)).ok(),
            None => {
                let header_zone = self.column().and_then(Column::hint).and_then(clock::zone);
                header_zone.and_then(|zone| zone.to_timestamp(day.to_datetime(time)))
            }
        };
        let Some(local) = instant.map(|instant| zone.to_local(instant)) else {
            return Ok((day, Some(time)));
        };

        if !clock::bounds_day(time) {
            return Ok((local.date(), Some(local.time())));
        }
        if local.date() != day && self.column().is_some_and(|column| column.has_times) {
            return Err(self.error(&format!(
                "may be {day}, or a time on {} in {}; write only the date",
                local.date(),
                zone.name()
            )));
        }
        Ok((day, Some(time)))
    }

    pub(crate) fn time(self) -> Result<Clock, RowError> {
        clock::time(self.content.moment())
            .ok_or_else(|| self.error("is not a valid time; expected one such as 14:30 or 2:30 PM"))
    }

    /// The value of a word such as Yes or No. A placeholder is false.
    pub(crate) fn flag(self) -> Result<bool, RowError> {
        let flag = self.content.flag().or(self.is_placeholder().then_some(false));
        flag.ok_or_else(|| self.error("is neither true nor false"))
    }

    fn is_read(self) -> bool {
        match self.column() {
            Some(column) => column.meaning != SKIP,
            None => {
                self.table.is_past_header(self.index)
                    && !self.table.sheet.hidden_columns.contains(&self.index)
            }
        }
    }

    fn check(self) -> Result<(), RowError> {
        // A separator in a cell has probably shifted the others.
        if self.column().is_none() {
            let problem = "is past the last named column; name the column, or quote cells that contain the separator";
            return Err(self.error(problem));
        }

        let reference = || format!("{}{}", letters(self.index), self.row);
        if self.content.details.as_ref().is_some_and(|details| details.is_unsaved) {
            return Err(self.problem(format!(
                "{} has a formula without a saved value; recalculate and save the workbook in a spreadsheet program",
                reference()
            )));
        }
        if self.text.starts_with('#') && FORMULA_ERRORS.split(' ').any(|error| error == self.text) {
            return Err(self.error(&format!("in {} is a formula error", reference())));
        }
        Ok(())
    }

    fn problem(self, problem: String) -> RowError {
        RowError {
            row: self.row,
            column: self.table.label(self.index),
            problem,
            choice: None,
            advice: None,
        }
    }
}
