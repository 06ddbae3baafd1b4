//! A sheet whose header and columns are known. Its [`Row`]s give typed access to their cells.
//!
//! A column's meaning is a field, such as `start_date`, or `SKIP`. A [`Layout`] lists the fields of events or of policies.
//! Below the header, each row is either a record of data or a *remark*, such as a heading or footnote.
//!
//! Rows and columns keep the positions that the user sees: rows are numbered from 1, and columns are indexed from 0.

mod cells;
pub(crate) mod columns;
mod date_order;
pub(crate) mod delimited;
mod doubts;
pub(crate) mod header;
mod omissions;
pub(crate) mod sheet;
mod status_columns;
mod text_dates;
mod unread_dates;
pub(crate) mod xlsx;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use self::cells::{Cell, Row, RowError};
use self::columns::{Column, Columns, Layout};
use self::sheet::{Cells, Markup, Sheet, letters};
use self::text_dates::TextDates;
use crate::clock;
use crate::dates::DateOrder;
use crate::mapping::{REPEALED, SKIP, STATUS};
use crate::options::Options;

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
    text_dates: TextDates,
}

impl Table {
    /// `None` if the sheet is empty. The table may lack required columns.
    pub(crate) fn new(mut sheet: Sheet, layout: &Layout, options: &Options) -> Option<Self> {
        sheet.rows.first()?;
        let (header, is_recognized) = header::take(&mut sheet, layout, options);
        let mut columns = Columns::assign(&header, &sheet, layout, options);
        status_columns::recognize(&mut columns, &sheet, layout);
        for column in
            columns.list.iter_mut().filter(|column| layout.dates.contains(&column.meaning))
        {
            column.has_times = has_times(&sheet, column.index);
        }
        let fields: BTreeMap<_, _> =
            columns.list.iter().map(|column| (column.meaning, column.index)).collect();

        // A row counts as deleted if a cell that names it is struck through.
        let names = Vec::from_iter(layout.names.iter().filter_map(|field| fields.get(field)));
        let struck_rows = struck_rows(&sheet, header.number, &names);
        sheet.rows.retain(|row| !struck_rows.contains(&row.number));

        let start = fields.get("start_date");
        let key = names.first().copied();
        // A row with one cell is usually a heading, with two exceptions.
        let is_record = |row: &Cells| match &row.cells[..] {
            // In a list of events, a date alone is an event without a title.
            [(index, cell)] if Some(index) == start => {
                !layout.keeps_others && columns::has_day(cell.moment())
            }
            // A list without a start column only updates, and needs no more than the key.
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
            text_dates: TextDates::default(),
        };
        table.is_recognized |= table.missing(layout).is_empty();
        Some(table)
    }

    /// The headings and footnotes.
    pub(crate) fn remarks(&self) -> impl Iterator<Item = Row<'_>> {
        self.remarks.iter().map(|cells| Row { table: self, cells })
    }

    /// The text of the last heading above a row.
    pub(crate) fn heading_above(&self, row: usize) -> Option<&str> {
        let above = self.remarks.partition_point(|remark| remark.number < row);
        let (_, text) = self.remarks[..above].last()?.texts().next()?;
        Some(text)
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

    /// Leaves out the column at this position in the list, until the user chooses its meaning.
    pub(crate) fn skip(&mut self, position: usize) {
        let column = &mut self.columns.list[position];
        self.fields.remove(column.meaning);
        if [STATUS, REPEALED].contains(&column.meaning) {
            column.may_be = Some(column.meaning);
        }
        column.meaning = SKIP;
        column.is_chosen = true;
    }

    /// Only a workbook's cells can, and a CSV file's sheet has no name.
    pub(crate) fn can_have_links(&self) -> bool {
        !self.sheet.name.is_empty()
    }

    /// The column that fills a field.
    pub(crate) fn column(&self, field: &str) -> Option<&Column> {
        self.columns.at(*self.fields.get(field)?)
    }

    /// The required fields that have no column.
    pub(crate) fn missing(&self, layout: &Layout) -> Vec<&'static str> {
        layout.missing(&Vec::from_iter(self.fields.keys().copied()))
    }

    fn is_past_header(&self, index: usize) -> bool {
        self.columns.list.last().is_none_or(|last| index > last.index)
    }

    fn label(&self, index: usize) -> String {
        self.columns.at(index).map_or_else(|| letters(index), Column::label)
    }
}

/// The numbers of the rows below the header in which a cell in one of these columns is struck through.
fn struck_rows(sheet: &Sheet, header_row: usize, columns: &[&usize]) -> BTreeSet<usize> {
    let mut rows = BTreeSet::new();
    for ((row, index), markup) in &sheet.markup {
        if *row > header_row && *markup == Markup::Struck && columns.contains(&index) {
            rows.insert(*row);
        }
    }
    rows
}

fn has_times(sheet: &Sheet, column: usize) -> bool {
    let texts = sheet.rows.iter().filter_map(|row| Some(row.get(column)?.moment()));
    let mut times =
        texts.filter(|text| text.contains(':')).filter_map(|text| clock::written(text)?.time);
    times.any(|time| !clock::bounds_day(time))
}
