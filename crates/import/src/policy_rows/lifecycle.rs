//! Decides from a policy spreadsheet's *lifecycle* columns, a status and a day of repeal, whether a row's policy is in force.
//!
//! An office's spreadsheet may say "Repealed" under Status, "Yes" under Archived, or a day under Date Repealed. Fasti's own workbook
//! has status columns for the same purpose. If a cell's meaning is unclear, the row's dates decide, and the user gets a warning.

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use serde_json::json;

use super::{NO_END, PolicyRowReader, is_amendment};
use crate::item::Item;
use crate::mapping::{REPEALED, STATUS, is_same_name};
use crate::status::{Question, Status};
use crate::table::columns::{Column, is_status_column};
use crate::table::{Cell, Row, RowError};

impl PolicyRowReader {
    /// The status that a row's lifecycle columns and export marks give it. The error is a cell whose meaning is unknown.
    pub(super) fn status<'a>(&self, row: &Row<'a>) -> Result<Status, Cell<'a>> {
        let Some(chosen) = &self.statuses else { return Ok(Status::Current) };
        if is_earlier_version(row) {
            return Ok(Status::Skip);
        }

        let mut statuses = Vec::new();
        let mut unknown = None;
        for cell in row.cells().chain(row.omitted()) {
            let Some(column) = cell.column() else { continue };
            let has_status = is_lifecycle(column) || is_status_column(&column.name);
            if !has_status || cell.is_placeholder() {
                continue;
            }
            let own = chosen.iter().find(|(value, _)| is_same_name(value, cell.text));
            match own.map(|(_, status)| *status).or_else(|| stated_status(cell, column)) {
                Some(status) => statuses.push(status),
                None => unknown = unknown.or(Some(cell)),
            }
        }

        // If the columns disagree, the first of these wins.
        let decisive = [Status::Skip, Status::Draft, Status::Ended];
        match decisive.into_iter().find(|status| statuses.contains(status)) {
            Some(status) => Ok(status),
            None => unknown.map_or(Ok(Status::Current), Err),
        }
    }

    /// The day on which a row's policy was repealed. It does not count in an amendment or an exported workbook.
    pub(super) fn repeal(&self, row: &Row<'_>) -> Option<Date> {
        if self.statuses.is_none() || is_amendment(row) {
            return None;
        }
        let (day, ..) = row.get(REPEALED)?.date().ok()?;
        Some(day)
    }

    /// Makes the day of a repeal the last day, unless the row has an earlier one.
    pub(super) fn end_with_repeal(
        &self,
        row: &Row<'_>,
        repeal: Option<Date>,
        item: &mut Item,
    ) -> Result<(), RowError> {
        let day = |field: &str| item.content.get(field)?.as_str()?.parse::<Date>().ok();
        let first = day("start_date");
        let last = day("end_date");
        match repeal.filter(|repeal| last.is_none_or(|last| *repeal < last)) {
            Some(repeal) if first.is_some_and(|first| repeal < first) => {
                return Err(row.require(REPEALED)?.error("is before the start"));
            }
            Some(repeal) => {
                item.content.insert("end_date".into(), json!(repeal.to_string()));
                item.empty.retain(|name| name != "end_date");
            }
            // Only a repeal can set the last day in this file, and the row has none. An earlier import may have set one.
            None if self.statuses.is_some()
                && row.table.column(REPEALED).is_some()
                && row.table.column("end_date").is_none() =>
            {
                item.unlinked.push("end_date".into());
            }
            None => {}
        }
        Ok(())
    }
}

pub(super) fn is_lifecycle(column: &Column) -> bool {
    [STATUS, REPEALED].contains(&column.meaning)
}

/// Whether a row of `fasti report` has the title and days of a version that was replaced.
fn is_earlier_version(row: &Row<'_>) -> bool {
    row.table.columns.is_export
        && row
            .omitted()
            .any(|cell| cell.text == "earlier_version" && cell.column_name() == "describes")
}

/// The status that a cell states under its column's name. `None` if that is unclear.
fn stated_status(cell: Cell<'_>, column: &Column) -> Option<Status> {
    let is_repeal = column.meaning == REPEALED;
    let question = if is_repeal || is_status_column(&column.name) {
        Some(Question::HasEnded)
    } else {
        column.question()
    };

    let status = match (question, cell.flag()) {
        (Some(question), Ok(is_yes)) => Some(question.answer(is_yes)),
        (None | Some(Question::IsCurrent | Question::IsAdopted | Question::IsDraft), _) => {
            Status::of(cell.text)
        }
        // From here on, the column is one such as Repealed or Superseded By.
        _ if cell.is_any(NO_END) => Some(Status::Current),
        (Some(Question::EndedBy), _) => Status::of(&format!("replaced by {}", cell.text)),
        _ => match (Status::of(cell.text), cell.text.contains(char::is_numeric)) {
            // A day, a year or the number of the repealing act.
            (None, true) => Status::of(&format!("repealed {}", cell.text)),
            (Some(Status::Current), true) => None,
            (status, _) => status,
        },
    };

    // Only the column of repeals turns a coming day into the last day.
    let today = TimeZone::UTC.to_datetime(Timestamp::now()).date();
    let is_coming = !is_repeal && cell.date().is_ok_and(|(day, ..)| day >= today);
    match status {
        Some(Status::Ended) if is_coming || may_end_later(cell) => None,
        other => other,
    }
}

/// Whether a cell names a coming year without being a date, as "Repealed effective July 2090" does.
fn may_end_later(cell: Cell<'_>) -> bool {
    let now = TimeZone::UTC.to_datetime(Timestamp::now()).year();
    let mut numbers = cell
        .text
        .split(|c: char| !c.is_ascii_digit())
        .filter_map(|digits| digits.parse::<i16>().ok());
    cell.date().is_err() && numbers.any(|year| (now + 1..now + 100).contains(&year))
}
