//! Finds the columns that say whether a row's policy is in force, although they are not named Status.
//!
//! An unrecognized column has the meaning [`TEXT`], and has no effect. It gets [`STATUS`] instead if its name asks a
//! [`Question`], as Archived does, or if its values are words such as "Repealed".

use fasti_calendar::reader::Finding;

use super::Table;
use super::columns::{Column, Columns, field_name};
use super::sheet::{Content, Sheet};
use crate::mapping::{STATUS, TEXT};
use crate::status::{Question, Status};

/// The words that make a column's name suggest statuses, as in "Present status of rule".
const STATUS_NOUNS: [&str; 5] = ["status", "statut", "estado", "état", "lifecycle"];

/// Gives the meaning [`STATUS`] to such columns. A register can have several, such as Approval Status and Archived.
pub(super) fn recognize(columns: &mut Columns, sheet: &Sheet) {
    if !columns.ties.is_empty() {
        return;
    }

    // Beside Status, a column such as Previous Status or Training is probably about something else.
    let has_named_status = columns.list.iter().any(|column| column.meaning == STATUS);
    for column in columns.list.iter_mut().filter(|column| is_unassigned(column)) {
        let is_status = match column.question() {
            Some(Question::HasEnded | Question::EndedBy) => true,
            Some(Question::IsCurrent) => holds_answers(sheet, column),
            Some(Question::IsAdopted | Question::IsDraft) | None if has_named_status => false,
            Some(Question::IsAdopted | Question::IsDraft) => holds_answers(sheet, column),
            None => {
                column.is_inferred = holds_statuses(sheet, column);
                column.is_inferred
            }
        };
        if is_status {
            column.meaning = STATUS;
        }
    }
}

impl Table {
    /// Warns of each guess that decides whether a row is in force, whichever way it went.
    pub(crate) fn doubtful_statuses(&self) -> Vec<Finding> {
        let mut warnings = Vec::new();
        for column in &self.columns.list {
            let consequence = if column.is_inferred && column.meaning == STATUS {
                "so it is read as the policies' status"
            } else if is_unassigned(column) {
                "but is only text, so it keeps no policy out of force"
            } else {
                continue;
            };
            let Some(example) = value_out_of_force(&self.sheet, column) else { continue };

            let reason = format!(
                "column {} has values such as {example:?}, {consequence}; choose with --column \"{}=status\" or text",
                column.label(),
                column.name
            );
            warnings.push(Finding::warning(self.header_row, reason));
        }
        warnings
    }
}

/// Whether a column is text only because nothing gave it another meaning.
fn is_unassigned(column: &Column) -> bool {
    column.meaning == TEXT && !column.is_chosen
}

/// Whether most of a column's values are statuses or words such as Yes. A column named Current may hold amounts instead.
fn holds_answers(sheet: &Sheet, column: &Column) -> bool {
    let is_answer = |cell: &&Content| cell.flag().is_some() || Status::of(&cell.text).is_some();
    let answers = cells(sheet, column).filter(is_answer).count();
    answers * 2 > cells(sheet, column).count()
}

/// Under a name that suggests statuses, one known value is enough. Under any other, most values must be statuses.
fn holds_statuses(sheet: &Sheet, column: &Column) -> bool {
    let known = statuses(sheet, column).count();
    if suggests_statuses(column) { known > 0 } else { known * 2 > cells(sheet, column).count() }
}

/// The first value that would keep its row out of force.
fn value_out_of_force<'a>(sheet: &'a Sheet, column: &'a Column) -> Option<&'a str> {
    let (value, _) = statuses(sheet, column).find(|(_, status)| *status != Status::Current)?;
    Some(value)
}

/// The values that state a status. Under Notes, "Draft" does, but "Draft beer is taxed" does not.
fn statuses<'a>(sheet: &'a Sheet, column: &'a Column) -> impl Iterator<Item = (&'a str, Status)> {
    let parse = if suggests_statuses(column) { Status::of } else { Status::of_whole };
    let question = column.question();
    cells(sheet, column).filter_map(move |cell| {
        let status = match (question, cell.flag()) {
            (Some(question), Some(is_yes)) => question.answer(is_yes),
            _ => parse(&cell.text)?,
        };
        Some((&*cell.text, status))
    })
}

fn suggests_statuses(column: &Column) -> bool {
    // The end of a word also matches ApprovalStatus and Dokumentstatus.
    let is_noun = |word: &str| STATUS_NOUNS.iter().any(|noun| word.ends_with(noun));
    field_name(&column.name).split('_').any(is_noun)
}

fn cells<'a>(sheet: &'a Sheet, column: &'a Column) -> impl Iterator<Item = &'a Content> {
    sheet.rows.iter().filter_map(|row| row.get(column.index))
}
