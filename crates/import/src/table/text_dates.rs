//! Reads the dates in a policy's text columns, such as Review Date.
//!
//! They become ISO 8601, as a workbook's date cells do, because another office reads `3/4/2027` as another day. They decide
//! nothing, so a date that cannot be read without a guess stays as it is written.

use std::collections::BTreeSet;

use jiff::civil::Date;

use super::columns::{Column, key};
use super::unread_dates::UPKEEP;
use super::{Cell, Table};
use crate::dates::{DateOrder, Day, Written};
use crate::mapping::REPEALED;

/// Besides [`UPKEEP`], the words that make a column's name suggest dates.
const DATE_WORDS: [&str; 4] = ["date", "datum", "fecha", "deadline"];

/// The text columns whose dates are read.
#[derive(Default)]
pub(super) struct TextDates {
    /// Their indexes.
    columns: BTreeSet<usize>,
    order: Option<DateOrder>,
}

impl Table {
    /// Finds the text columns that hold dates. `order` is the table's, if the user has chosen it or its dates allow no other.
    pub(crate) fn note_text_dates(&mut self, order: Option<DateOrder>) {
        let mut columns = BTreeSet::new();
        for column in self.columns.list.iter().filter(|column| suggests_dates(column)) {
            if self.fits_order(column, order) {
                columns.insert(column.index);
            }
        }
        self.text_dates = TextDates { columns, order };
    }

    /// A column with `6/17/2027` has a convention of its own if the table's days come first.
    fn fits_order(&self, column: &Column, order: Option<DateOrder>) -> bool {
        let Some(order) = order else { return true };
        let cells = self.rows().filter_map(|row| row.cells.get(column.index));
        let mut days = cells.filter_map(|cell| plain_day(&cell.text));
        days.all(|day| day.resolve(Some(order)).is_some())
    }
}

impl Cell<'_> {
    /// The date in a text column, if it is certain.
    pub(crate) fn text_date(self) -> Option<Date> {
        let dates = &self.table.text_dates;
        if !dates.columns.contains(&self.index) {
            return None;
        }
        let day = plain_day(self.text)?.resolve(dates.order)?;

        // `1.2.27` may be a version, and its century is a guess.
        let has_whole_year = self.text.contains(&day.year().to_string());
        let is_certain = has_whole_year && self.second_reading(day).is_none();
        is_certain.then_some(day)
    }
}

fn suggests_dates(column: &Column) -> bool {
    if column.meaning == REPEALED {
        return true;
    }
    let name = key(&column.name);
    column.is_unassigned() && DATE_WORDS.iter().chain(&UPKEEP).any(|word| name.contains(word))
}

/// The day of a text that has no time.
fn plain_day(text: &str) -> Option<Day> {
    let written = Written::parse(text)?;
    if written.time.is_some() { None } else { written.day }
}
