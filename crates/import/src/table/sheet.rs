//! The cells of a sheet as they are displayed, within size limits.
//!
//! The readers for CSV and xlsx both produce a [`Sheet`], which has no header or column meanings yet. It is sparse: it stores only the
//! cells that have text, each with its row's number (from 1) and its column's index (from 0).

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::reader::Finding;

use crate::error::Error;

const ROWS_MAX: usize = 200_000;
const CELLS_MAX: usize = 4_000_000;
const TEXT_BYTES_MAX: usize = 64 << 20;
/// Excel's limit.
pub(super) const COLUMNS_MAX: usize = 16_384;

/// The rows of a sheet that are not empty.
#[derive(Default)]
pub(crate) struct Sheet {
    /// Empty for CSV.
    pub(crate) name: String,
    /// The rows of a hidden sheet only show which items are not missing.
    pub(crate) is_hidden: bool,
    /// Whether it is hidden, and too large or damaged to load.
    pub(crate) is_unreadable: bool,
    pub(crate) rows: Vec<Cells>,
    pub(super) hidden_columns: BTreeSet<usize>,
    /// The cells that lost text because of its font, by row number and column index.
    pub(super) markup: BTreeMap<(usize, usize), Markup>,
    /// Warnings about text that may not have become the rows and cells that its author meant.
    pub(super) findings: Vec<Finding>,
}

/// The text that a cell shows, but that is not part of its value.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Markup {
    /// All of the cell is struck through.
    Struck,
    PartlyStruck,
    Footnote,
}

/// The cells of a row that are not empty, in the order of their column indexes.
pub(crate) struct Cells {
    pub(super) number: usize,
    pub(super) is_hidden: bool,
    pub(super) cells: Vec<(usize, Content)>,
}

/// The displayed text of a cell.
#[derive(Clone)]
pub(super) struct Content {
    pub(super) text: String,
    pub(super) details: Option<Box<Details>>,
}

/// The facts about a workbook's cell that its text does not show.
#[derive(Clone, Default, PartialEq)]
pub(super) struct Details {
    /// The date or time that the cell's number stands for, in ISO 8601.
    pub(super) moment: Option<String>,
    /// The text as release 0.2 read it, without formats and merged cells.
    pub(super) raw: Option<String>,
    pub(super) link: Option<String>,
    /// Whether it is a formula without a saved value.
    pub(super) is_unsaved: bool,
    /// Whether Excel shows a currency symbol that the file does not name.
    pub(super) lacks_currency: bool,
    /// Whether it is a date whose format shows the month, but not the day.
    pub(super) hides_day: bool,
    /// Whether it is a date whose number could be a year: 2019 is a day in 1905.
    pub(super) may_be_year: bool,
}

/// The size of a file's sheets so far.
#[derive(Default)]
pub(super) struct Budget {
    rows: usize,
    cells: usize,
    bytes: usize,
}

impl Sheet {
    /// Adds a cell. Rows must come in order.
    pub(super) fn push(
        &mut self,
        row: usize,
        column: usize,
        content: Content,
        used: &mut Budget,
    ) -> Result<(), Error> {
        if content.text.is_empty() {
            return Ok(());
        }
        if column >= COLUMNS_MAX {
            return Err(Error::TooLarge { max: COLUMNS_MAX as u64, unit: "columns" });
        }
        let bytes = content.bytes();
        match self.rows.last_mut().filter(|last| last.number == row) {
            Some(last) => last.set(column, content),
            None => {
                self.rows.push(Cells {
                    number: row,
                    is_hidden: false,
                    cells: vec![(column, content)],
                });
                used.rows += 1;
            }
        }
        used.add_cell(bytes)
    }
}

impl Cells {
    pub(super) fn get(&self, column: usize) -> Option<&Content> {
        Some(&self.cells[self.position(column).ok()?].1)
    }

    pub(super) fn set(&mut self, column: usize, content: Content) {
        match self.position(column) {
            Ok(at) => self.cells[at].1 = content,
            Err(at) => self.cells.insert(at, (column, content)),
        }
    }

    pub(crate) fn texts(&self) -> impl Iterator<Item = (usize, &str)> {
        self.cells.iter().map(|(index, content)| (*index, content.text.as_str()))
    }

    fn position(&self, column: usize) -> Result<usize, usize> {
        self.cells.binary_search_by_key(&column, |(index, _)| *index)
    }
}

impl Content {
    pub(super) fn new(text: &str, mut details: Details) -> Self {
        let text = trimmed(text);
        details.raw.take_if(|raw| trimmed(raw) == text);
        details.moment.take_if(|moment| moment == text);
        Self { text: text.into(), details: (details != Details::default()).then(|| details.into()) }
    }

    /// The text from which to read a date or time.
    pub(super) fn moment(&self) -> &str {
        self.details.as_ref().and_then(|details| details.moment.as_ref()).unwrap_or(&self.text)
    }

    /// Whether the text is one of these lowercase phrases, which are separated by `|`.
    pub(super) fn is_any(&self, phrases: &str) -> bool {
        // A cell can hold pages of text, of which only the first letters are converted.
        let lowercase = self.text.chars().flat_map(char::to_lowercase);
        let plain = lowercase.map(|c| if c.is_whitespace() { ' ' } else { c });
        phrases.split('|').any(|phrase| phrase.chars().eq(plain.clone()))
    }

    /// The value of a word such as Yes or No.
    pub(super) fn flag(&self) -> Option<bool> {
        if self.is_any("true|yes|y|x|✓|✔|1|on|ein|wahr|ja|vrai|oui|verdadero|sí|si") {
            Some(true)
        } else if self.is_any("false|no|n|0|off|aus|falsch|nein|faux|non|falso") {
            Some(false)
        } else {
            None
        }
    }

    pub(super) fn bytes(&self) -> usize {
        let more = self.details.iter().flat_map(|more| [&more.moment, &more.raw, &more.link]);
        self.text.len() + more.flatten().map(String::len).sum::<usize>()
    }
}

impl Budget {
    pub(super) fn add_cell(&mut self, bytes: usize) -> Result<(), Error> {
        self.cells += 1;
        self.bytes += bytes;
        let limits = [
            (self.rows, ROWS_MAX, "rows"),
            (self.cells, CELLS_MAX, "cells"),
            (self.bytes, TEXT_BYTES_MAX, "bytes of text"),
        ];
        match limits.into_iter().find(|(used, max, _)| used > max) {
            Some((_, max, unit)) => Err(Error::TooLarge { max: max as u64, unit }),
            None => Ok(()),
        }
    }
}

/// The letters of a column, such as `AA` for index 26.
pub(crate) fn letters(index: usize) -> String {
    let mut letters = String::new();
    let mut rest = index + 1;
    while rest > 0 {
        letters.insert(0, char::from(b'A' + ((rest - 1) % 26) as u8));
        rest = (rest - 1) / 26;
    }
    letters
}

fn trimmed(text: &str) -> &str {
    text.trim_matches(|c: char| {
        c.is_whitespace() || matches!(c, '\u{feff}' | '\u{200b}' | '\u{1a}')
    })
}
