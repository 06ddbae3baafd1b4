//! Finds columns that are not read as dates, although they may hold a first or last day.
//!
//! Without a refusal, a policy whose end is under an unknown header would stay in force forever. A column is *unread* if its name
//! suggested no field, so that its meaning is [`TEXT`] or [`SKIP`].

use std::collections::BTreeMap;

use super::columns::{Column, Layout, field_name, key};
use super::{Cell, Table};
use crate::dates::{DateOrder, Day, Written};
use crate::mapping::{SKIP, TEXT};

/// The names of a date's year, month and day in each language.
const PARTS: [[&str; 3]; 5] = [
    ["year", "month", "day"],
    ["yyyy", "mm", "dd"],
    ["jahr", "monat", "tag"],
    ["année", "mois", "jour"],
    ["año", "mes", "día"],
];
/// A column whose name has one of these records a policy's adoption or upkeep, and not its end.
pub(super) const UPKEEP: [&str; 15] = [
    "review", "revis", "updat", "modif", "amend", "creat", "sign", "publi", "approv", "adopt",
    "issu", "audit", "check", "verif", "due",
];
/// The beginnings of the words that make a column's name suggest an end, as in "Actual end" and "Extended to".
const END_STEMS: [&str; 12] = [
    "end",
    "expir",
    "termina",
    "repeal",
    "rescind",
    "resciss",
    "revo",
    "cancel",
    "sunset",
    "extend",
    "extension",
    "withdraw",
];
/// The filled cells that decide whether a column holds later dates.
const SAMPLE_CELLS: usize = 200;

impl Table {
    /// Describes three columns that may hold the year, month and day of a date that the table lacks.
    pub(crate) fn split_date(&self, layout: &Layout) -> Option<String> {
        // A name in parentheses counts here, as in "Start (year)".
        let unread = BTreeMap::from_iter(
            self.unread().map(|column| (key(&column.name.replace('(', " ")), column)),
        );
        let [year, month, day] = PARTS.iter().find_map(|[year, month, day]| {
            // "Start year" needs "Start month" and "Start day" beside it.
            unread.keys().find_map(|name| {
                let (before, after) = name.split_once(year)?;
                let label =
                    |part: &str| Some(unread.get(&format!("{before}{part}{after}"))?.label());
                let labels = [label(year)?, label(month)?, label(day)?];
                self.lacks_date(&[before, after].concat(), layout).then_some(labels)
            })
        })?;
        Some(format!(
            "a date is split over the columns {year}, {month} and {day}; join them in one column, as in 2027-06-17, or skip them"
        ))
    }

    /// In a list of policies, notes the columns that [may be](Column::may_be) the first or last day. It needs the date order.
    pub(crate) fn note_unread_days(&mut self, layout: &Layout) {
        for position in 0..self.columns.list.len() {
            let column = &self.columns.list[position];
            let is_skipped_as_hidden = column.is_hidden && !column.is_chosen;
            let is_unread = column.is_unassigned() || is_skipped_as_hidden;
            if is_unread && column.may_be.is_none() {
                self.columns.list[position].may_be = self.possible_day(column, layout);
            }
        }
    }

    fn possible_day(&self, column: &Column, layout: &Layout) -> Option<&'static str> {
        let key = key(&column.name);
        // For example, Effective Date beside Start Date. The user's choice of one settles that.
        if let Some((field @ ("start_date" | "end_date"), _)) = layout.field(&key) {
            let is_settled = self.column(field).is_some_and(|other| other.is_chosen);
            return (!is_settled).then_some(field);
        }

        let is_end_word = |word: &str| {
            END_STEMS.iter().any(|stem| word.starts_with(stem)) && !word.starts_with("endors")
        };
        let suggests_end = field_name(&column.name).split('_').any(is_end_word);
        let may_be_only_end = self.column("end_date").is_none()
            && !column.is_hidden
            && !UPKEEP.iter().any(|word| key.contains(word));
        let is_candidate = suggests_end || may_be_only_end;
        (is_candidate && self.has_later_dates(column)).then_some("end_date")
    }

    /// Whether the table lacks the date that split columns may hold. `stem` is the rest of their names, such as `start`.
    fn lacks_date(&self, stem: &str, layout: &Layout) -> bool {
        let lacks = |field: &str| self.column(field).is_none();
        let field = layout.meaning(stem).or_else(|| layout.meaning(&format!("{stem}date")));
        if let Some(field) = field
            && layout.dates.contains(&field)
        {
            return lacks(field);
        }

        // In a list of policies, plain Year, Month and Day may also be the end.
        let may_be_end = stem.is_empty() && layout.keeps_others && lacks("end_date");
        lacks("start_date") || may_be_end
    }

    /// The visible columns that have no field, although the user did not ask for that.
    fn unread(&self) -> impl Iterator<Item = &Column> {
        let all = self.columns.list.iter();
        all.filter(|column| {
            [TEXT, SKIP].contains(&column.meaning) && !column.is_chosen && !column.is_hidden
        })
    }

    fn has_later_dates(&self, column: &Column) -> bool {
        let pairs = self.rows().filter_map(|row| {
            let cell = row.cell(column.index, row.cells.get(column.index)?);
            Some((cell, row.get("start_date")?))
        });
        // Words such as "Ongoing" count for neither side.
        let numeric = pairs.filter(|(cell, _)| cell.text.contains(char::is_numeric));
        let dates = Vec::from_iter(
            numeric.take(SAMPLE_CELLS).filter_map(|(cell, start)| self.is_later(cell, start)),
        );
        dates.iter().filter(|is_later| **is_later).count() * 2 > dates.len()
    }

    /// Whether a cell's day can follow the `start`, in any possible order. `None` unless both are dates.
    fn is_later(&self, cell: Cell<'_>, start: Cell<'_>) -> Option<bool> {
        let (first, ..) = start.date().ok()?;
        let day = cell.unread_day(Some(start))?;
        let mut readings =
            DateOrder::ALL.iter().map(|order| day.resolve(self.order.or(Some(*order))));
        Some(readings.any(|date| date > Some(first)))
    }
}

impl Cell<'_> {
    /// The day in a cell of an unread column. A number is a day only if the row's `start` is a number too.
    pub(crate) fn unread_day(self, start: Option<Cell<'_>>) -> Option<Day> {
        match Written::parse(self.content.moment()) {
            Some(written) => written.day,
            None if Written::parse(start?.content.moment()).is_none() => {
                Some(self.date().ok()?.0.into())
            }
            None => None,
        }
    }
}
