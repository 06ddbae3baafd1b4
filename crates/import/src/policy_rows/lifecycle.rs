//! Decides from a policy spreadsheet's *lifecycle* columns, statuses and days of repeal, whether a row's policy is in force.
//!
//! An office's spreadsheet may say "Repealed" under Status, "Yes" under Archived, or a day under Date Repealed. Fasti's own workbook
//! has status columns for the same purpose. If a cell may decide that and its meaning is unclear, its row is refused.

use fasti_calendar::reader::Remedy;
use jiff::civil::{Date, date};
use serde_json::json;

use super::{NO_END, PolicyRowReader, day, is_amendment};
use crate::dates::{DateOrder, Written};
use crate::item::Item;
use crate::mapping::{REPEALED, STATUS};
use crate::reading::Choice;
use crate::status::{Question, Status, denies_adoption};
use crate::table::columns::{Column, is_status_column};
use crate::table::{Cell, Row, RowError};

/// The words of the longest date, such as "1st of July 2027".
const DATE_WORDS_MAX: usize = 4;

impl PolicyRowReader<'_> {
    /// The status that a row's lifecycle columns and export marks give it.
    pub(super) fn status(&self, row: &Row<'_>) -> Result<Status, RowError> {
        if self.is_export {
            return Ok(Status::Current);
        }
        if is_earlier_version(row) {
            return Ok(Status::Skip);
        }

        let mut statuses = Vec::new();
        let mut unknown = None;
        for (cell, column) in filled_cells(row) {
            if is_lifecycle(column) || is_status_column(&column.name) {
                match self.stated_status(row, cell, column) {
                    Some(status) => statuses.push(status),
                    None => unknown = unknown.or(Some(cell)),
                }
            }
        }

        if !statuses.contains(&Status::Skip) {
            self.check_agreement(row)?;
        }
        // If the columns disagree otherwise, the first of these wins.
        let decisive = [Status::Skip, Status::Draft, Status::Ended];
        if let Some(status) = decisive.into_iter().find(|status| statuses.contains(status)) {
            return Ok(status);
        }
        if let Some(cell) = unknown {
            let options = format!(
                "{}, or ignore the column with --column \"{}=text\"",
                remedy(cell.text),
                cell.column_name()
            );
            let error = cell.error("is not a clear status").advising(Remedy::Status, &options);
            return Err(error.asking_for(Choice::Status(cell.text.into())));
        }
        if row.table.columns.is_export || is_amendment(row) {
            return Ok(Status::Current);
        }

        if !self.is_over(row) {
            self.check_unread_statuses(row)?;
            check_answers(row)?;
        }
        let has_own_status = row.with_meanings(&[STATUS]).any(|cell| !cell.is_placeholder());
        if has_own_status { Ok(Status::Current) } else { self.section_status(row) }
    }

    /// Makes the row's first day of repeal its last day, unless it has an earlier one. Returns whether it has a day of repeal.
    pub(super) fn end_with_repeal(&self, row: &Row<'_>, item: &mut Item) -> Result<bool, RowError> {
        if self.is_export {
            return Ok(false);
        }
        let repeal = self.repeal(row)?;
        let first = day(&item.content, "start_date");
        let last = day(&item.content, "end_date");
        let has_only_repeals =
            row.table.column(REPEALED).is_some() && row.table.column("end_date").is_none();

        match repeal.filter(|(repeal, _)| last.is_none_or(|last| *repeal < last)) {
            Some((repeal, cell)) if first.is_some_and(|first| repeal < first) => {
                return Err(cell.error("is before the start"));
            }
            Some((repeal, _)) => {
                item.content.insert("end_date".into(), json!(repeal.to_string()));
                item.empty.retain(|name| name != "end_date");
            }
            // The row has no last day, but an earlier import may have set one.
            None if has_only_repeals => item.unlinked.push("end_date".into()),
            None => {}
        }
        Ok(repeal.is_some())
    }

    /// Refuses a row if a column that may be its first or last day has another day than its `item`.
    pub(super) fn check_unread_days(&self, row: &Row<'_>, item: &Item) -> Result<(), RowError> {
        for (cell, column) in filled_cells(row) {
            let Some(field @ ("start_date" | "end_date")) = column.may_be else { continue };
            if cell.unread_day(row.get("start_date")).is_none() {
                continue;
            }
            let read = day(&item.content, field);
            if !cell.local_date(&self.zone).is_ok_and(|(unread, _)| Some(unread) == read) {
                return Err(cell.unread(field));
            }
        }
        Ok(())
    }

    /// The earliest day of repeal, and its cell. An amendment has none.
    fn repeal<'r>(&self, row: &Row<'r>) -> Result<Option<(Date, Cell<'r>)>, RowError> {
        if is_amendment(row) {
            return Ok(None);
        }
        let mut repeals = Vec::new();
        for cell in row.with_meanings(&[REPEALED]) {
            match cell.local_date(&self.zone) {
                Ok((day, _)) => repeals.push((day, cell)),
                Err(error) if cell.unread_day(None).is_some() => return Err(error),
                // It is a status, such as "Yes".
                Err(_) => {}
            }
        }
        Ok(repeals.into_iter().min_by_key(|(day, _)| *day))
    }

    /// Whether a row's last day has passed.
    fn is_over(&self, row: &Row<'_>) -> bool {
        let last = row.get("end_date").and_then(|cell| cell.local_date(&self.zone).ok());
        last.is_some_and(|(last, _)| last < self.today)
    }

    /// Refuses a row that is "Enacted" in one status column and "In progress" in another, which may be about something else.
    fn check_agreement(&self, row: &Row<'_>) -> Result<(), RowError> {
        let saying = |status: Status| {
            filled_cells(row).find(|(cell, column)| {
                column.meaning == STATUS
                    && column.question.is_none()
                    && self.stated_status(row, *cell, column) == Some(status)
            })
        };
        let Some((draft, draft_column)) = saying(Status::Draft) else { return Ok(()) };
        let Some((_, current_column)) = saying(Status::Current) else { return Ok(()) };
        let error = draft
            .error(&format!("contradicts column {}", current_column.label()))
            .advising(Remedy::IgnoreStatus, "ignore one of them with --column NAME=text");
        Err(error.asking_for(Choice::Column(draft_column.name.clone())))
    }

    /// Refuses a current row if a column that is not read as a status would keep it out of force.
    fn check_unread_statuses(&self, row: &Row<'_>) -> Result<(), RowError> {
        for (cell, column) in filled_cells(row) {
            if let Some(field @ (STATUS | REPEALED)) = column.may_be
                && self.stated_status(row, cell, column) != Some(Status::Current)
            {
                return Err(cell.unread(field));
            }
            if column.is_unassigned()
                && let Some(Status::Draft | Status::Ended) =
                    column.apparent_status(cell.text, cell.flag().ok())
                && self.mapping.status(cell.text) != Some(Status::Current)
            {
                return Err(cell.unread(STATUS));
            }
        }
        Ok(())
    }

    /// The status of a row without one of its own. "Repealed policies" may be the status of all rows below that heading or in
    /// that sheet, but "Expired permits" may be their topic.
    fn section_status(&self, row: &Row<'_>) -> Result<Status, RowError> {
        for title in row.table.heading_above(row.number()).into_iter().chain([row.table.name()]) {
            match (self.mapping.status(title), Status::of(title)) {
                (Some(chosen), _) => return Ok(chosen),
                (None, Some(Status::Ended)) if self.is_over(row) => {}
                (None, Some(Status::Draft | Status::Ended)) => {
                    let problem = format!("is listed under {title:?}, which may be its status");
                    let cell = row.require("policy_id")?;
                    let error = cell.error(&problem).advising(Remedy::Status, &remedy(title));
                    return Err(error.asking_for(Choice::Status(title.into())));
                }
                (None, _) => {}
            }
        }
        Ok(Status::Current)
    }

    /// The status that a cell states under its column's name, or that the user chose for its text. `None` if it is unclear.
    fn stated_status(&self, row: &Row<'_>, cell: Cell<'_>, column: &Column) -> Option<Status> {
        if let Some(chosen) = self.mapping.status(cell.text) {
            return Some(chosen);
        }
        let is_repeal = column.meaning == REPEALED;
        let question = if is_repeal || is_status_column(&column.name) {
            Some(Question::HasEnded)
        } else {
            column.question
        };

        let status = match (question, cell.flag()) {
            (Some(question), Ok(is_yes)) => question.answer(is_yes),
            (None | Some(Question::IsCurrent | Question::IsAdopted | Question::IsDraft), _) => {
                Status::of(cell.text)?
            }
            // From here on, the column is one such as Repealed or Superseded By.
            _ if cell.is_any(NO_END) => Status::Current,
            (Some(Question::EndedBy), _) => {
                return Status::of(&format!("replaced by {}", cell.text));
            }
            // Only the column of repeals turns a coming day into the last day.
            _ if is_repeal && cell.date().is_ok() => return Some(Status::Ended),
            _ => match (Status::of(cell.text), cell.text.contains(char::is_numeric)) {
                // A day, a year or the number of the repealing act.
                (None, true) => Status::of(&format!("repealed {}", cell.text))?,
                (Some(Status::Current), true) => return None,
                (status, _) => status?,
            },
        };

        if status == Status::Ended && self.is_unclear_end(row, cell) {
            return None;
        }
        Some(status)
    }

    /// Whether a cell that says that its policy has ended could be imported with the wrong days in force.
    fn is_unclear_end(&self, row: &Row<'_>, cell: Cell<'_>) -> bool {
        // "Repealed as of 7/1/27" is still in force in June 2027.
        let may_end_later = latest_day_in(cell, self.today).is_some_and(|day| day >= self.today);
        // "Vetoed" never was in force, but a policy whose last day has passed is imported as having been in force until then.
        let rewrites_history = denies_adoption(cell.text) && self.is_over(row);
        may_end_later || rewrites_history
    }
}

pub(super) fn is_lifecycle(column: &Column) -> bool {
    [STATUS, REPEALED].contains(&column.meaning)
}

/// The cells with a value, including those that are not imported.
fn filled_cells<'a>(row: &Row<'a>) -> impl Iterator<Item = (Cell<'a>, &'a Column)> {
    let cells = row.all_cells().filter_map(|cell| Some((cell, cell.column()?)));
    cells.filter(|(cell, _)| !cell.is_placeholder())
}

fn remedy(status: &str) -> String {
    format!("choose with --status \"{status}=current\", draft, ended or skip")
}

/// Refuses a row whose empty cell may mean No.
fn check_answers(row: &Row<'_>) -> Result<(), RowError> {
    for column in row.table.columns.list.iter().filter(|column| column.needs_answer) {
        if !filled_cells(row).any(|(_, filled)| filled.index == column.index) {
            let options = format!("or ignore the column with --column \"{}=text\"", column.name);
            let error = row
                .empty_cell(Some(column), "enter Yes or No")
                .advising(Remedy::IgnoreStatus, &options);
            return Err(error.asking_for(Choice::Column(column.name.clone())));
        }
    }
    Ok(())
}

/// Whether a row of `fasti report` has the title and days of a version that was replaced.
fn is_earlier_version(row: &Row<'_>) -> bool {
    row.table.columns.is_export
        && row
            .omitted()
            .any(|cell| cell.text == "earlier_version" && cell.column_name() == "describes")
}

/// The latest day that a cell may name: its date, the date at its end as in "Repealed as of 7/1/27", or the end of a year in it.
fn latest_day_in(cell: Cell<'_>, today: Date) -> Option<Date> {
    if let Ok((day, ..)) = cell.date() {
        return Some(day);
    }

    let words: Vec<_> = cell.text.split([' ', '(', ')']).filter(|word| !word.is_empty()).collect();
    let mut endings = (words.len().saturating_sub(DATE_WORDS_MAX)..words.len())
        .map(|first| words[first..].join(" "));
    if let Some(day) = endings.find_map(|ending| Written::parse(&ending)?.day) {
        return DateOrder::ALL.into_iter().filter_map(|order| day.resolve(Some(order))).max();
    }

    // A larger number is not a year.
    let numbers = cell
        .text
        .split(|c: char| !c.is_ascii_digit())
        .filter_map(|digits| digits.parse::<i16>().ok());
    numbers.filter(|year| *year < today.year() + 100).max().map(|year| date(year, 12, 31))
}
