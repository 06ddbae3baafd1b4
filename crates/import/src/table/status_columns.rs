//! Finds the columns that say whether a row's policy is in force, although they are not named Status.
//!
//! An unrecognized column has the meaning `text`, and has no effect. It gets [`STATUS`] instead if its name asks a
//! [`Question`], as Archived does, or if its values are words such as "Repealed".

use super::columns::{Column, Columns, Layout, field_name, has_day, key};
use super::sheet::{Content, Sheet};
use crate::mapping::{REPEALED, STATUS};
use crate::status::{Question, Status};

/// The words that make a column's name suggest statuses, as in "Present status of rule".
const STATUS_NOUNS: [&str; 5] = ["status", "statut", "estado", "état", "lifecycle"];
/// The words that make a column's statuses those of something else, as in "Implementation status".
const OTHER_SUBJECTS: [&str; 6] =
    ["implementation", "compliance", "training", "translation", "previous", "prior"];
/// Beside a planned end such as Expiration Date, these columns have the day on which a policy ended early.
const EARLY_ENDS: [&str; 5] =
    ["terminationdate", "dateoftermination", "dateterminated", "dateended", "endedon"];

/// Gives the meaning [`STATUS`] or [`REPEALED`] to such columns. A register can have several, such as Approval Status and Archived.
pub(super) fn recognize(columns: &mut Columns, sheet: &Sheet, layout: &Layout) {
    let has_named_status = columns.list.iter().any(|column| column.meaning == STATUS);
    for column in &mut columns.list {
        if column.is_hidden && !column.is_chosen {
            let field = layout.field(&key(&column.name));
            let is_named = field.is_some_and(|(field, _)| [STATUS, REPEALED].contains(&field));
            let is_inferred = layout.keeps_others && is_status(column, sheet, has_named_status);
            column.may_be = (is_named || is_inferred).then_some(STATUS);
        } else if column.is_unassigned() && EARLY_ENDS.contains(&key(&column.name).as_str()) {
            column.meaning = REPEALED;
        } else if column.is_unassigned() && is_status(column, sheet, has_named_status) {
            column.meaning = STATUS;
        }

        let asks_if_binding =
            matches!(column.question, Some(Question::IsCurrent | Question::IsAdopted));
        column.needs_answer = column.meaning == STATUS
            && asks_if_binding
            && cells(sheet, column).any(|cell| cell.flag() == Some(true));
    }
}

impl Column {
    /// The status that a text states in a column that is not known to have statuses. Under Notes, "Draft" states one, but
    /// "Expired permits are void" does not.
    pub(crate) fn apparent_status(&self, text: &str, flag: Option<bool>) -> Option<Status> {
        match self.question.zip(flag) {
            Some((question, is_yes)) => Some(question.answer(is_yes)),
            None if self.has_other_subject() => None,
            None if self.suggests_statuses() => Status::of(text),
            None => Status::of_whole(text),
        }
    }

    fn has_other_subject(&self) -> bool {
        field_name(&self.name).split('_').any(|word| OTHER_SUBJECTS.contains(&word))
    }

    fn suggests_statuses(&self) -> bool {
        // The end of a word also matches ApprovalStatus and Dokumentstatus.
        let is_noun = |word: &str| STATUS_NOUNS.iter().any(|noun| word.ends_with(noun));
        field_name(&self.name).split('_').any(is_noun)
    }
}

fn is_status(column: &Column, sheet: &Sheet, has_named_status: bool) -> bool {
    let mostly_has = |is_wanted: fn(&Content) -> bool| {
        cells(sheet, column).filter(|cell| is_wanted(cell)).count() * 2
            > cells(sheet, column).count()
    };
    let is_answer = |cell: &Content| cell.flag().is_some() || Status::of(&cell.text).is_some();

    match column.question {
        Some(Question::HasEnded | Question::EndedBy) => true,
        // A column named Current may hold amounts instead.
        Some(Question::IsCurrent) => mostly_has(is_answer),
        // Beside Status, a column such as Stage is probably about something else.
        _ if has_named_status || column.has_other_subject() => false,
        Some(Question::IsAdopted | Question::IsDraft) => mostly_has(is_answer),
        // Status Date has no statuses.
        None if column.suggests_statuses() => !mostly_has(|cell| has_day(cell.moment())),
        None => mostly_has(|cell| Status::of_whole(&cell.text).is_some()),
    }
}

fn cells<'a>(sheet: &'a Sheet, column: &'a Column) -> impl Iterator<Item = &'a Content> {
    sheet.rows.iter().filter_map(|row| row.get(column.index))
}
