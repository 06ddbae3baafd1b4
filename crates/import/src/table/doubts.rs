//! Dates that are valid, but probably not what their author meant. One that has a second reading is refused, and one that is
//! only unlikely gets a warning.

use std::ops::RangeInclusive;

use fasti_calendar::reader::Finding;
use jiff::civil::Date;

use super::columns::Layout;
use super::{Cell, Table};
use crate::dates;

/// From this year on, two digits may mean the last century.
const TWO_DIGIT_YEAR_MIN: i16 = 2040;
/// A spreadsheet shows the number 2019 in a date cell as a day in 1905.
const LIKELY_YEARS: RangeInclusive<i16> = 1906..=2100;

impl Table {
    /// A warning for each date in an unlikely year.
    pub(crate) fn unlikely_dates(&self, layout: &Layout) -> Vec<Finding> {
        let rows = self.rows().filter(|row| !row.is_hidden());
        let mut warnings = Vec::new();
        for cell in rows.flat_map(|row| row.with_meanings(layout.dates)) {
            let Ok((day, ..)) = cell.date() else { continue };
            // Years such as 2999 and 9999 stand for no end.
            if !LIKELY_YEARS.contains(&day.year()) && day.year() % 1000 != 999 {
                let problem = cell.error(&format!("is read as {day}; check the year"));
                warnings.push(Finding::warning(cell.row, problem.to_string()));
            }
        }
        warnings
    }
}

impl Cell<'_> {
    /// The reason that the cell may mean something other than this `day`, and the remedy.
    pub(super) fn second_reading(self, day: Date) -> Option<String> {
        let details = self.content.details.as_deref();
        if details.is_some_and(|details| details.may_be_year) {
            return Some(
                "may be only a year in a date cell; enter the whole date, as text if it is in 1905"
                    .into(),
            );
        }
        // A spreadsheet completes "June 2027" with the first of the month.
        if details.is_some_and(|details| details.hides_day) && day.day() == 1 {
            return Some("shows no day; enter the whole date, in a format that shows it".into());
        }
        if dates::weekday(self.text).is_some_and(|named| named != day.weekday()) {
            return Some(format!("is a {}; correct the date or the weekday", day.strftime("%A")));
        }

        // An end follows its start, which settles its century.
        let is_start = self.column().is_some_and(|column| column.meaning == "start_date");
        let year = day.year();
        if is_start
            && year >= TWO_DIGIT_YEAR_MIN
            && !self.content.moment().contains(&year.to_string())
        {
            return Some(format!(
                "may be in {} or {year}; write the year with four digits",
                year - 100
            ));
        }
        None
    }
}
