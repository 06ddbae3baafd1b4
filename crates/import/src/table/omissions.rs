//! Warns about the data in a table that an import leaves out, so that nothing is lost silently.
//!
//! A column is left out if it is hidden, or if its meaning is [`SKIP`] instead of a field. A row is left out if it is hidden,
//! struck through, or a remark, such as a heading or footnote. A cell loses its [`Markup`].

use std::collections::BTreeSet;

use fasti_calendar::reader::{Finding, Remedy};

use super::sheet::{Cells, Markup, letters};
use super::{Row, Table};
use crate::error::listed;
use crate::mapping::SKIP;

/// The remedies that end a warning, each with its words for the command line.
const ASSIGN: Option<(Remedy, &str)> = Some((Remedy::Column, "--column NAME=FIELD assigns one"));
const INCLUDE_HIDDEN: Option<(Remedy, &str)> =
    Some((Remedy::Hidden, "--include-hidden reads them"));

/// The names of the filled columns that are left out.
struct OmittedColumns {
    hidden: Vec<String>,
    /// Those without a known meaning.
    unknown: Vec<String>,
}

impl Table {
    /// Warnings about the data that is left out although the user did not ask for that.
    pub(crate) fn omissions(&self) -> Vec<Finding> {
        let mut warnings = Vec::new();
        let mut warn = |text: &str, names: Vec<String>, remedy: Option<(Remedy, &str)>| {
            if !names.is_empty() {
                let warning =
                    Finding::warning(self.header_row, format!("{text}: {}", listed(&names)));
                warnings.push(match remedy {
                    Some((remedy, options)) => warning.advising(remedy, options),
                    None => warning,
                });
            }
        };

        // Columns.
        let OmittedColumns { hidden, unknown } = self.omitted_columns();
        warn("these columns are not imported", unknown, ASSIGN);
        warn("hidden columns are not imported", hidden, INCLUDE_HIDDEN);

        // Rows.
        let records = || self.sheet.rows.iter().map(|cells| Row { table: self, cells });
        let number = |row: Row<'_>| row.number().to_string();
        let hidden = records().chain(self.remarks()).filter(|row| row.is_hidden());
        let remarks = self.remarks.iter().filter(|row| !row.is_hidden).map(number_and_text);
        let unread = records().filter(|row| !row.is_hidden() && row.cells().next().is_none());
        let unread = unread.map(number).collect();
        let struck = self.struck_rows.iter().map(usize::to_string).collect();
        warn("hidden rows are not imported", hidden.map(number).collect(), INCLUDE_HIDDEN);
        warn("these rows are headings or notes, and are not imported", remarks.collect(), None);
        warn("these rows have values only in columns that are not imported", unread, None);
        warn("struck-through rows count as deleted", struck, None);

        // Parts of cells.
        let struck = self.cells_with(|markup| markup != Markup::Footnote);
        let footnotes = self.cells_with(|markup| markup == Markup::Footnote);
        warn("struck-through text is left out of these cells", struck, None);
        warn("footnote marks are left out of these cells", footnotes, None);

        warnings.extend(self.sheet.findings.iter().cloned());
        warnings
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

    fn omitted_columns(&self) -> OmittedColumns {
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
        OmittedColumns { hidden, unknown }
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
}

/// A row's number, and the beginning of its first cell.
fn number_and_text(row: &Cells) -> String {
    let (_, first) = &row.cells[0];
    format!("{} ({:.40})", row.number, first.text.replace('\n', " "))
}
