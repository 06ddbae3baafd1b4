//! Warnings about dates that are valid, but probably not what their author meant.

use std::ops::RangeInclusive;

use fasti_calendar::reader::Finding;
use jiff::civil::{Date, date};

use super::columns::Layout;
use super::{Cell, Table};
use crate::dates;

/// From this year on, two digits may mean the last century.
const TWO_DIGIT_YEAR_MIN: i16 = 2040;
/// A spreadsheet reads the number 2019 in a date cell as a day in 1905.
const YEARS_AS_DAYS: RangeInclusive<i32> = 1900..=2100;
const LIKELY_YEARS: RangeInclusive<i16> = 1901..=2100;

impl Table {
    /// A warning for each unlikely date. Of the two-digit years, only the first has one.
    pub(crate) fn doubts(&self, layout: &Layout) -> Vec<Finding> {
        let rows = self.rows().filter(|row| !row.is_hidden());
        let cells =
            rows.flat_map(|row| layout.dates.iter().filter_map(move |field| row.get(field)));

        let mut warnings = Vec::new();
        let mut has_century_warning = false;
        for cell in cells {
            let Ok((day, ..)) = cell.date() else { continue };
            let year = day.year();
            let problem = if !has_century_warning && has_unclear_century(cell, year) {
                has_century_warning = true;
                Some(format!("is read as {year}; write years before 1969 with four digits"))
            } else {
                doubt(cell, day)
            };
            if let Some(problem) = problem {
                warnings.push(Finding::warning(cell.row, cell.error(&problem).to_string()));
            }
        }
        warnings
    }
}

/// Whether a late year was written with two digits, as in `6/17/55`.
fn has_unclear_century(cell: Cell<'_>, year: i16) -> bool {
    let text = cell.content.moment();
    // A plain number is a serial day.
    year >= TWO_DIGIT_YEAR_MIN && !text.contains(&year.to_string()) && text.parse::<f64>().is_err()
}

fn doubt(cell: Cell<'_>, day: Date) -> Option<String> {
    let serial = (day - date(1899, 12, 30)).get_days();
    // Years such as 2999 and 9999 stand for no end.
    let is_unlikely = !LIKELY_YEARS.contains(&day.year()) && day.year() % 1000 != 999;
    Some(if YEARS_AS_DAYS.contains(&serial) {
        format!(
            "is read as {day}, but may be the year {serial} in a date cell; enter the whole date"
        )
    } else if is_unlikely {
        format!("is read as {day}; check the year")
    } else if cell.content.details.as_ref().is_some_and(|details| details.hides_day) {
        format!("shows no day, and is read as {day}; enter the whole date")
    } else if dates::weekday(cell.text).is_some_and(|named| named != day.weekday()) {
        format!(
            "is read as {day}, which is a {}; correct the date or the weekday",
            day.strftime("%A")
        )
    } else {
        return None;
    })
}
