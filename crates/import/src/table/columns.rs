//! The meaning of each column of a sheet.
//!
//! A meaning is a field, such as `start_date`, or else [`TEXT`] or [`SKIP`]. It comes from the user's choice or from the column's
//! name. If several columns match one field, the best [`ColumnMatch`] wins.
//!
//! Names are compared by their [`key`]. For example, "Start Date" and "Date" both suggest an event's `start_date`, and the first wins
//! because the [`Layout`] lists `startdate` before `date`.

use std::collections::BTreeSet;

use fasti_policy::{CANCELED_MARK, UNADOPTED_MARK};

use super::sheet::{Cells, Sheet, letters};
use crate::clock;
use crate::item::FROM;
use crate::mapping::{AUTO, SKIP, TEXT, is_repeatable, is_same_name};
use crate::options::Options;
use crate::reading::ColumnReading;
use crate::status::Question;

/// The header may follow this many rows of titles and notes.
pub(super) const TITLE_ROWS_MAX: usize = 50;

/// The part of a column's name that each message about its cells repeats.
const LABEL_CHARS_MAX: usize = 80;
/// The rows that decide whether a column holds times of day.
const SAMPLE_ROWS: usize = 200;
/// Fields that apply even if their column is hidden. Ignoring them would disclose or duplicate events, or misdate terms.
pub(crate) const NEVER_HIDDEN: [&str; 4] = ["private", "sensitivity", "uid", FROM];

/// The columns in which an exported workbook marks the policies that are not in force. They never become fields.
pub(crate) const STATUS_COLUMNS: [&str; 2] = [CANCELED_MARK, UNADOPTED_MARK];

/// The columns of one kind of table.
pub(crate) struct Layout {
    /// Each field, with its column names as [`key`] writes them, best first and separated by spaces.
    pub(crate) fields: &'static [(&'static str, &'static str)],
    /// A header has one field from each list.
    pub(crate) required: &'static [&'static [&'static str]],
    /// Meanings that a column has only if the user chooses them.
    pub(crate) on_request: &'static [&'static str],
    /// The fields that name a row. If one is struck through, so is the row.
    pub(crate) names: &'static [&'static str],
    /// The fields that hold days.
    pub(crate) dates: &'static [&'static str],
    /// Pairs of a date field and the field that its column means if it holds only times of day.
    pub(crate) times: &'static [(&'static str, &'static str)],
    /// Whether other columns are imported too.
    pub(crate) keeps_others: bool,
    /// For the header keys of one of Fasti's status exports, the meanings of the first columns. The others are skipped.
    pub(crate) export: fn(&[String]) -> Option<&'static [&'static str]>,
    /// The required columns, for an error message.
    pub(crate) expected: &'static str,
}

/// A column that has a header.
pub(crate) struct Column {
    /// Its place in the sheet, from 0 for column A.
    pub(crate) index: usize,
    pub(crate) name: String,
    pub(crate) meaning: &'static str,
    /// Whether the user chose the meaning.
    pub(crate) is_chosen: bool,
    pub(crate) is_hidden: bool,
    /// The question that Yes or No answers, if the column has a name such as Archived.
    pub(crate) question: Option<Question>,
    /// The field that the column does not fill, but may be meant for, such as `status` or `end_date`. A row in which that
    /// makes a difference is refused.
    pub(crate) may_be: Option<&'static str>,
    /// Whether an empty cell may mean No, as under Active with check marks.
    pub(crate) needs_answer: bool,
    /// Whether one of its dates has a time that is not the beginning or end of a day.
    pub(crate) has_times: bool,
}

/// The named columns of a sheet.
pub(crate) struct Columns {
    pub(crate) list: Vec<Column>,
    /// Whether the header is that of one of Fasti's status exports.
    pub(crate) is_export: bool,
    /// Describes two columns that compete for a field.
    pub(crate) conflict: Option<String>,
}

impl Layout {
    /// The meanings that a user can choose.
    pub(crate) fn meanings(&self) -> impl Iterator<Item = &'static str> {
        let fields =
            self.fields.iter().filter(|(_, names)| !names.is_empty()).map(|(field, _)| *field);
        fields
            .chain(self.on_request.iter().copied())
            .chain(self.keeps_others.then_some(TEXT))
            .chain([SKIP])
    }

    /// Resolves a meaning as the user typed it, such as `start` or `Start date`.
    pub(crate) fn meaning(&self, typed: &str) -> Option<&'static str> {
        let typed = key(typed);
        let exact = self.meanings().chain([AUTO]).find(|meaning| key(meaning) == typed);
        exact.or_else(|| Some(self.field(&typed)?.0))
    }

    /// The position of the first row that names the required columns.
    pub(crate) fn header(&self, sheet: &Sheet, options: &Options) -> Option<usize> {
        let mut widest = 0;
        sheet.rows.iter().take(TITLE_ROWS_MAX).position(|row| {
            // A record below the header can have values such as "ID" and "start".
            let is_record = row.cells.len() <= widest && has_date(row);
            widest = widest.max(row.cells.len());
            let meanings = row.texts().flat_map(|(_, name)| {
                let chosen = options.mapping.column(name).or(options.remembered.column(name));
                [
                    chosen.and_then(|typed| self.meaning(typed)),
                    self.field(&key(name)).map(|(field, _)| field),
                ]
            });
            !is_record && self.missing(&Vec::from_iter(meanings.flatten())).is_empty()
        })
    }

    /// The required fields that are not among these.
    pub(crate) fn missing(&self, found: &[&str]) -> Vec<&'static str> {
        let missing =
            self.required.iter().filter(|any| !any.iter().any(|field| found.contains(field)));
        missing.map(|any| any[0]).collect()
    }

    /// The field that a column's key suggests, and the key's rank among that field's names.
    pub(super) fn field(&self, key: &str) -> Option<(&'static str, usize)> {
        self.fields.iter().find_map(|(field, names)| {
            Some((*field, names.split_whitespace().position(|name| name == key)?))
        })
    }
}

/// Why a column should get a field. The smallest claim wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ColumnMatch {
    /// The user chose it in this import.
    Chosen,
    /// The user chose it in an earlier import.
    Remembered,
    /// The column has this meaning in one of Fasti's exports.
    Export,
    /// The name suggests it. `rank` is the name's position among the field's names, and a hint is a text in parentheses.
    Name { holds_times: bool, rank: usize, has_hint: bool },
}

/// One column's claim to a field. Sorting groups them by field, with the best claim first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Bid {
    field: &'static str,
    claim: ColumnMatch,
    /// The column's position in [`Columns::list`].
    position: usize,
}

impl Columns {
    /// `sheet` has the rows below the header.
    pub(super) fn assign(
        header: &Cells,
        sheet: &Sheet,
        layout: &Layout,
        options: &Options,
    ) -> Self {
        let keys = Vec::from_iter(header.texts().map(|(_, name)| key(name)));
        let export = (layout.export)(&keys);
        // The meaning of the columns that get no field.
        let default =
            if layout.keeps_others && export.is_none() && header.number > 0 { TEXT } else { SKIP };

        let mut list = Vec::new();
        let mut claims = Vec::new();
        for (at, (index, name)) in header.texts().enumerate() {
            let chosen = choice(header, index, name, layout, options);
            let claim = chosen.or_else(|| match export {
                Some(meanings) => Some((*meanings.get(at)?, ColumnMatch::Export)),
                None => claim_by_name(name, &keys[at], index, sheet, layout),
            });
            let is_hidden = sheet.hidden_columns.contains(&index);
            let claim = claim.filter(|(field, _)| !is_hidden || NEVER_HIDDEN.contains(field));
            claims.extend(claim.map(|(field, claim)| Bid { field, claim, position: at }));

            let meaning = if is_hidden { SKIP } else { default };
            list.push(Column {
                index,
                name: name.into(),
                meaning,
                is_chosen: chosen.is_some(),
                is_hidden,
                question: Question::of(&keys[at]),
                may_be: None,
                needs_answer: false,
                has_times: false,
            });
        }

        let mut columns = Self { list, is_export: export.is_some(), conflict: None };
        columns.settle(claims);
        let repeated = columns.repeated_name();
        columns.conflict = columns.conflict.or(repeated);
        columns
    }

    /// Gives each field to the column with the best claim. If two are equally good, neither gets it.
    fn settle(&mut self, mut bids: Vec<Bid>) {
        bids.sort_unstable();
        let are_rivals =
            |one: &Bid, other: &Bid| one.field == other.field && !is_repeatable(one.field);

        for rivals in bids.chunk_by(are_rivals) {
            let Bid { field, claim, position } = rivals[0];
            let equal_rival = rivals.get(1).filter(|next| next.claim == claim);
            match equal_rival {
                None => self.list[position].meaning = field,
                Some(rival) => {
                    let one = self.list[position].label();
                    let other = self.list[rival.position].label();
                    self.conflict =
                        Some(format!("two columns could be {field}: {one} and {other}"));
                }
            }
        }
    }

    /// Describes a text column that would fill the same custom field as an earlier one.
    fn repeated_name(&self) -> Option<String> {
        let mut names = BTreeSet::new();
        let mut texts = self.list.iter().filter(|column| column.meaning == TEXT);
        let column = texts.find(|column| !names.insert(field_name(&column.name)))?;
        Some(format!(
            "there are two columns named {:?}, ignoring case and punctuation; rename or skip {}",
            column.name,
            letters(column.index)
        ))
    }

    /// The column with this index in the sheet.
    pub(crate) fn at(&self, index: usize) -> Option<&Column> {
        let position = self.list.binary_search_by_key(&index, |column| column.index).ok()?;
        Some(&self.list[position])
    }
}

impl Column {
    /// Such as `C (Start Date)`.
    pub(crate) fn label(&self) -> String {
        format!("{} ({:.LABEL_CHARS_MAX$})", letters(self.index), self.name)
    }

    /// Whether it is text only because nothing gave it another meaning.
    pub(crate) fn is_unassigned(&self) -> bool {
        self.meaning == TEXT && !self.is_chosen
    }

    /// The text in parentheses, as in `Start Time (UTC)`.
    pub(crate) fn hint(&self) -> Option<&str> {
        Some(self.name.split_once('(')?.1.split(')').next()?.trim())
    }

    pub(crate) fn reading(&self) -> ColumnReading {
        let name = self.name.clone();
        let meaning = self.meaning.into();
        ColumnReading { letter: letters(self.index), name, meaning, hidden: self.is_hidden }
    }
}

/// Whether a column is one of [`STATUS_COLUMNS`], in any letter case and punctuation.
pub(crate) fn is_status_column(name: &str) -> bool {
    fn plain(name: &str) -> impl Iterator<Item = char> {
        name.chars().filter(|c| c.is_alphanumeric()).map(|c| c.to_ascii_lowercase())
    }
    STATUS_COLUMNS.iter().any(|mark| plain(mark).eq(plain(name)))
}

pub(super) fn has_date(row: &Cells) -> bool {
    row.cells.iter().any(|(_, content)| has_day(content.moment()))
}

pub(super) fn has_day(text: &str) -> bool {
    crate::dates::Written::parse(text).is_some_and(|written| written.day.is_some())
}

/// A column name in snake case, such as `annual_budget` for "Annual Budget". A name in brackets is taken literally.
pub(crate) fn field_name(name: &str) -> String {
    if let Some(exact) = name.strip_prefix("payload[").and_then(|rest| rest.strip_suffix(']')) {
        return exact.into();
    }
    let lowercase = name.to_lowercase();
    let words: Vec<&str> = lowercase
        .split(|c: char| !c.is_alphanumeric() && c != ':')
        .filter(|word| !word.is_empty())
        .collect();
    if words.is_empty() { lowercase } else { words.join("_") }
}

/// A column name without case, punctuation or a hint in parentheses.
pub(crate) fn key(name: &str) -> String {
    let name = name.split('(').next().unwrap_or_default();
    let key = name.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "");
    // "Ordinance #" is a number, but "#" alone usually counts rows.
    let is_number = name.trim_end().ends_with('#') && !["", "id"].contains(&key.as_str());
    if is_number { key + "number" } else { key }
}

/// The user's meaning for a column. A text such as `ID` is a column's letters only if no column has that name.
fn choice(
    header: &Cells,
    index: usize,
    name: &str,
    layout: &Layout,
    options: &Options,
) -> Option<(&'static str, ColumnMatch)> {
    if is_status_column(name) {
        return Some((SKIP, ColumnMatch::Export));
    }

    let letters = letters(index);
    let is_name = || header.texts().any(|(_, name)| is_same_name(name, &letters));
    let mappings =
        [(&options.mapping, ColumnMatch::Chosen), (&options.remembered, ColumnMatch::Remembered)];
    let found = mappings.into_iter().find_map(|(mapping, claim)| {
        let typed = match mapping.column(&letters) {
            Some(typed) if !is_name() => typed,
            _ => mapping.column(name)?,
        };
        Some((layout.meaning(typed)?, claim))
    });
    found.filter(|(meaning, _)| *meaning != AUTO)
}

/// The field that a column's name, with its `key`, suggests. A column named Start that holds only times is `start_time`.
fn claim_by_name(
    name: &str,
    key: &str,
    index: usize,
    sheet: &Sheet,
    layout: &Layout,
) -> Option<(&'static str, ColumnMatch)> {
    let (field, rank) = layout.field(key)?;
    let time = layout.times.iter().find(|(date, _)| *date == field && holds_times(sheet, index));
    let claim =
        ColumnMatch::Name { holds_times: time.is_some(), rank, has_hint: name.contains('(') };
    Some((time.map_or(field, |(_, time)| *time), claim))
}

fn holds_times(sheet: &Sheet, column: usize) -> bool {
    let cells = || sheet.rows.iter().take(SAMPLE_ROWS).filter_map(|row| row.get(column));
    let is_time = |text: &str| clock::time(text).is_some() || clock::range(text).is_some();
    cells().any(|cell| is_time(cell.moment())) && !cells().any(|cell| has_day(cell.moment()))
}
