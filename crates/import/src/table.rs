//! A sheet whose columns are known, and typed access to its cells.
//!
//! A column's *meaning* is the field that it fills, such as `start_date`, or `SKIP`. A [`Layout`] lists the fields of events
//! or of policies. Below the header, a *record* is a row of data, and a *remark* is a heading or footnote.

pub(crate) mod columns;
pub(crate) mod delimited;
mod doubts;
pub(crate) mod header;
pub(crate) mod sheet;
mod status_columns;
mod unread_dates;
pub(crate) mod xlsx;

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::reader::Finding;
use jiff::ToSpan as _;
use jiff::civil::{Date, Time, date};
use jiff::tz::Offset;

use self::columns::{Column, Columns, Layout};
use self::sheet::{Cells, Content, Markup, Sheet, letters};
use crate::clock::{self, Clock};
use crate::dates::{DateOrder, Day, SERIAL_DAYS, Written};
use crate::error::{Error, listed};
use crate::mapping::SKIP;
use crate::options::Options;

const FORMULA_ERRORS: &str = "#N/A #REF! #VALUE! #DIV/0! #NAME? #NULL! #NUM! #SPILL! #CALC! #DATA! #ERROR! \
                              #NV #BEZUG! #WERT! #VALEUR! #NOM? #N/D #¡REF! #¡VALOR!";

pub(crate) struct Table {
    pub(crate) columns: Columns,
    /// `None` if no date depends on it.
    pub(crate) order: Option<DateOrder>,
    /// Whether the header was identified, and is not merely the widest row.
    pub(crate) is_recognized: bool,
    /// 0 if there is no header.
    pub(crate) header_row: usize,
    /// The records.
    sheet: Sheet,
    remarks: Vec<Cells>,
    /// The numbers of the rows that are struck through.
    struck_rows: BTreeSet<usize>,
    /// Column indexes by meaning.
    fields: BTreeMap<&'static str, usize>,
}

impl Table {
    /// `None` if the sheet is empty. The table may lack required columns.
    pub(crate) fn new(mut sheet: Sheet, layout: &Layout, options: &Options) -> Option<Self> {
        sheet.rows.first()?;
        let (header, is_recognized) = header::take(&mut sheet, layout, options);
        let mut columns = Columns::assign(&header, &sheet, layout, options);
        status_columns::recognize(&mut columns, &sheet);
        let fields: BTreeMap<_, _> =
            columns.list.iter().map(|column| (column.meaning, column.index)).collect();

        // A row counts as deleted if a cell that names it is struck through.
        let names = Vec::from_iter(layout.names.iter().filter_map(|field| fields.get(field)));
        let struck = sheet.markup.iter().filter(|((row, index), markup)| {
            *row > header.number && **markup == Markup::Struck && names.contains(&index)
        });
        let struck_rows = BTreeSet::from_iter(struck.map(|((row, _), _)| *row));
        sheet.rows.retain(|row| !struck_rows.contains(&row.number));

        let start = fields.get("start_date");
        let key = names.first().copied();
        // A list without a start column only updates, and needs no more than the key.
        let is_record = |row: &Cells| match &row.cells[..] {
            [(index, cell)] if Some(index) == start => {
                !layout.keeps_others && columns::has_day(cell.moment())
            }
            [(index, _)] => start.is_none() && Some(index) == key,
            _ => false,
        };
        let remarks =
            sheet.rows.extract_if(.., |row| header::is_remark(row) && !is_record(row)).collect();

        let header_row = header.number;
        let mut table = Self {
            columns,
            order: None,
            is_recognized,
            header_row,
            sheet,
            remarks,
            struck_rows,
            fields,
        };
        table.is_recognized |= table.missing(layout).is_empty();
        Some(table)
    }

    /// The headings and footnotes.
    pub(crate) fn remarks(&self) -> impl Iterator<Item = Row<'_>> {
        self.remarks.iter().map(|cells| Row { table: self, cells })
    }

    /// The rows that have a value outside the hidden and skipped columns.
    pub(crate) fn rows(&self) -> impl Iterator<Item = Row<'_>> + Clone {
        let rows = self.sheet.rows.iter().map(|cells| Row { table: self, cells });
        rows.filter(|row| row.cells().next().is_some())
    }

    /// The sheet's name. Empty for CSV.
    pub(crate) fn name(&self) -> &str {
        &self.sheet.name
    }

    /// Leaves out the column at this position in the list.
    pub(crate) fn skip(&mut self, position: usize) {
        let column = &mut self.columns.list[position];
        self.fields.remove(column.meaning);
        column.meaning = SKIP;
        column.is_chosen = true;
    }

    /// Only a workbook's cells can.
    pub(crate) fn can_have_links(&self) -> bool {
        !self.sheet.name.is_empty()
    }

    /// One warning for each imported column whose amounts lose their currency symbol.
    pub(crate) fn lost_currencies(&self) -> Vec<Finding> {
        let mut seen = BTreeSet::new();
        let cells = self.rows().filter(|row| !row.is_hidden()).flat_map(Row::cells);
        let first = cells.filter(|cell| {
            cell.content.details.as_ref().is_some_and(|details| details.lacks_currency)
                && seen.insert(cell.index)
        });
        let problem = "has no currency symbol, because the workbook does not name one; choose a symbol in this column's number format";
        first.map(|cell| Finding::warning(cell.row, cell.error(problem).to_string())).collect()
    }

    pub(crate) fn column(&self, field: &str) -> Option<&Column> {
        self.columns.at(*self.fields.get(field)?)
    }

    pub(crate) fn missing(&self, layout: &Layout) -> Vec<&'static str> {
        layout.missing(&Vec::from_iter(self.fields.keys().copied()))
    }

    /// Warnings about the data that is left out although the user did not ask for that.
    pub(crate) fn omissions(&self) -> Vec<Finding> {
        let (hidden, unknown) = self.omitted_columns();
        let all = || self.sheet.rows.iter().map(|cells| Row { table: self, cells });
        let number = |row: Row<'_>| row.number().to_string();
        let rows = all().chain(self.remarks()).filter(|row| row.is_hidden()).map(number);
        let unread = all().filter(|row| !row.is_hidden() && row.cells().next().is_none());
        let remarks =
            self.remarks.iter().filter(|row| !row.is_hidden).map(|row| {
                format!("{} ({:.40})", row.number, row.cells[0].1.text.replace('\n', " "))
            });

        // Each list with the text before it, and the remedy after it.
        let lists = [
            ("these columns are not imported", unknown, "; --column NAME=FIELD assigns one"),
            (
                "several columns could have these meanings, so none does",
                self.columns.ties.iter().map(|field| (*field).into()).collect(),
                "; --column NAME=FIELD assigns one",
            ),
            ("hidden columns are not imported", hidden, "; --include-hidden reads them"),
            ("hidden rows are not imported", rows.collect(), "; --include-hidden reads them"),
            ("these rows are headings or notes, and are not imported", remarks.collect(), ""),
            (
                "these rows have values only in columns that are not imported",
                unread.map(number).collect(),
                "",
            ),
            (
                "struck-through rows count as deleted",
                self.struck_rows.iter().map(usize::to_string).collect(),
                "",
            ),
            (
                "struck-through text is left out of these cells",
                self.cells_with(|markup| markup != Markup::Footnote),
                "",
            ),
            (
                "footnote marks are left out of these cells",
                self.cells_with(|markup| markup == Markup::Footnote),
                "",
            ),
        ];

        let lists = lists.into_iter().filter(|(_, names, _)| !names.is_empty());
        let warning = |(text, names, remedy): (&str, Vec<String>, &str)| {
            Finding::warning(self.header_row, format!("{text}: {}{remedy}", listed(&names)))
        };
        lists.map(warning).chain(self.sheet.findings.iter().cloned()).collect()
    }

    /// The names of the filled columns that are left out: the hidden ones, and those without a known meaning.
    fn omitted_columns(&self) -> (Vec<String>, Vec<String>) {
        let filled: BTreeSet<usize> =
            self.sheet.rows.iter().flat_map(Cells::texts).map(|(index, _)| index).collect();
        let mut hidden = Vec::new();
        let mut unknown = Vec::new();
        for index in filled {
            match self.columns.at(index) {
                Some(column) if column.meaning != SKIP => {}
                _ if self.sheet.hidden_columns.contains(&index) => hidden.push(self.label(index)),
                Some(column) if column.is_chosen || self.columns.is_export => {}
                Some(column) => unknown.push(column.name.clone()),
                // Such a cell is an error in its row.
                None if self.is_past_header(index) => {}
                None => unknown.push(format!("{} (no name)", letters(index))),
            }
        }
        (hidden, unknown)
    }

    /// The references, such as `C7`, of the imported cells that lost this kind of text.
    fn cells_with(&self, is_wanted: fn(Markup) -> bool) -> Vec<String> {
        let cells = self.sheet.markup.iter().filter(|((row, index), markup)| {
            let is_read_column =
                self.columns.at(*index).is_some_and(|column| column.meaning != SKIP);
            let is_read_row = *row > self.header_row && !self.struck_rows.contains(row);
            is_wanted(**markup) && is_read_column && is_read_row
        });
        cells.map(|((row, index), _)| format!("{}{row}", letters(*index))).collect()
    }

    /// The table's order, if its dates allow no other.
    pub(crate) fn proven_order(&self, layout: &Layout) -> Option<DateOrder> {
        let order = self.order?;
        let mut others = DateOrder::ALL.into_iter().filter(|other| *other != order);
        others
            .all(|other| self.infer_order(layout, Some(other)) == Ok(Some(order)))
            .then_some(order)
    }

    /// The one order that fits all dates. One date such as 17/6/2027 settles it, and otherwise `fallback` does.
    pub(crate) fn infer_order(
        &self,
        layout: &Layout,
        fallback: Option<DateOrder>,
    ) -> Result<Option<DateOrder>, Error> {
        let visible_days = || self.days(layout.dates, false);
        let error = |cell: Cell<'_>, is_mixed| Error::DateOrder {
            cell: format!("row {}, column {}", cell.row, self.label(cell.index)),
            value: cell.text.to_owned(),
            is_mixed,
        };

        let mut orders = DateOrder::ALL.to_vec();
        for (day, cell) in visible_days() {
            orders.retain(|order| day.resolve(Some(*order)).is_some());
            if orders.is_empty() {
                return Err(error(cell, true));
            }
        }
        if let Some(order) = fallback
            && orders.contains(&order)
        {
            return Ok(Some(order));
        }

        let is_ambiguous = |day: Day| {
            orders.iter().any(|order| day.resolve(Some(*order)) != day.resolve(Some(orders[0])))
        };
        if let Some((_, cell)) = visible_days().find(|(day, _)| is_ambiguous(*day)) {
            return Err(error(cell, false));
        }
        // A hidden row must not be identified by a guess.
        let mut hidden_days = self.days(layout.dates, true);
        if orders == DateOrder::ALL || hidden_days.any(|(day, _)| is_ambiguous(day)) {
            return Ok(None);
        }
        Ok(Some(orders[0]))
    }

    /// Refuses a date that contradicts a remembered order. It may be a typo, or the whole file may have another order.
    pub(crate) fn check_order(&self, layout: &Layout, order: DateOrder) -> Result<(), Error> {
        let misfit =
            self.days(layout.dates, false).find(|(day, _)| day.resolve(Some(order)).is_none());
        let Some((_, cell)) = misfit else { return Ok(()) };
        let name = DateOrder::NAMES[order as usize];
        let problem =
            format!("does not fit the date order of this source's earlier imports, {name}");
        Err(Error::DateOrderChanged(cell.error(&problem).to_string()))
    }

    /// The days in these fields of the hidden rows, or of the visible ones.
    fn days(
        &self,
        fields: &'static [&'static str],
        is_hidden: bool,
    ) -> impl Iterator<Item = (Day, Cell<'_>)> {
        let rows = self.rows().filter(move |row| row.is_hidden() == is_hidden);
        let cells = rows.flat_map(move |row| fields.iter().filter_map(move |field| row.get(field)));
        cells.filter_map(|cell| Some((Written::parse(cell.content.moment())?.day?, cell)))
    }

    fn is_past_header(&self, index: usize) -> bool {
        self.columns.list.last().is_none_or(|last| index > last.index)
    }

    fn label(&self, index: usize) -> String {
        self.columns.at(index).map_or_else(|| letters(index), Column::label)
    }
}

/// A problem in one row.
#[derive(Debug, thiserror::Error)]
#[error("row {row}, column {column}: {problem}")]
pub(crate) struct RowError {
    row: usize,
    column: String,
    problem: String,
}

/// One row below the header.
#[derive(Clone, Copy)]
pub(crate) struct Row<'a> {
    pub(crate) table: &'a Table,
    cells: &'a Cells,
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
        self.get(field).ok_or_else(|| RowError {
            row: self.number(),
            column: self.table.column(field).map(Column::label).unwrap_or_default(),
            problem: "the cell is empty; it needs a value".into(),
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

    fn all_cells(self) -> impl Iterator<Item = Cell<'a>> {
        self.cells.cells.iter().map(move |(index, content)| self.cell(*index, content))
    }

    fn cell(self, index: usize, content: &'a Content) -> Cell<'a> {
        Cell { table: self.table, row: self.number(), index, content, text: &content.text }
    }
}

/// A cell that is not empty.
#[derive(Clone, Copy)]
pub(crate) struct Cell<'a> {
    table: &'a Table,
    row: usize,
    index: usize,
    content: &'a Content,
    pub(crate) text: &'a str,
}

impl<'a> Cell<'a> {
    pub(crate) fn error(self, problem: &str) -> RowError {
        let value: String = self.text.chars().take(60).collect();
        self.problem(format!("{value:?} {problem}"))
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
        let text = self.text.to_lowercase().replace(char::is_whitespace, " ");
        phrases.split('|').any(|phrase| phrase == text)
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
            return Ok((date(1899, 12, 30).saturating_add(days.days()), None, None));
        }
        let found = clock::written(text).and_then(|written| {
            Some((written.day?.resolve(self.table.order)?, written.time, written.offset))
        });
        found.ok_or_else(|| self.error("is not a valid date; expected one such as 2027-06-17"))
    }

    pub(crate) fn time(self) -> Result<Clock, RowError> {
        clock::time(self.content.moment())
            .ok_or_else(|| self.error("is not a valid time; expected one such as 14:30 or 2:30 PM"))
    }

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
        let name = || format!("{}{}", letters(self.index), self.row);
        if self.column().is_none() {
            // A separator in a cell has probably shifted the others.
            Err(self.error("is past the last named column; name the column, or quote cells that contain the separator"))
        } else if self.content.details.as_ref().is_some_and(|details| details.is_unsaved) {
            Err(self.problem(format!("{} has a formula without a saved value; recalculate and save the workbook in a spreadsheet program", name())))
        } else if self.text.starts_with('#')
            && FORMULA_ERRORS.split(' ').any(|error| error == self.text)
        {
            Err(self.error(&format!("in {} is a formula error", name())))
        } else {
            Ok(())
        }
    }

    fn problem(self, problem: String) -> RowError {
        RowError { row: self.row, column: self.table.label(self.index), problem }
    }
}
