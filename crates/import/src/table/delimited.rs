//! Reads CSV with any common separator into a [`Sheet`].
//!
//! The parser accepts any quotation marks. But one stray mark, as in `"Big event`, can join many lines into one cell, so that their
//! rows would be lost silently. So this also checks the text of each row as the parser sees it.

use fasti_calendar::reader::{FINDINGS_MAX, Finding};

use super::columns::{Layout, TITLE_ROWS_MAX, has_day};
use super::sheet::{Budget, Content, Details, Sheet};
use crate::error::Error;
use crate::options::Options;

const SEPARATORS: [u8; 4] = *b",;\t|";
/// A last line that is missing from the records if a quoted cell swallows it.
const END_MARK: &str = "\u{4}";

/// Reads the text with the separator under which it has the header of one of the layouts, or else the one that splits the most rows.
pub(crate) fn sheet(text: &str, layouts: &[&Layout], options: &Options) -> Result<Sheet, Error> {
    let text =
        text.replace("\r\r\n", "\n").replace("\r\n", "\n").replace('\r', "\n") + "\n" + END_MARK;

    let mut sheet = Sheet::default();
    parse(&text, choose_separator(&text, layouts, options), usize::MAX, &mut sheet)?;
    Ok(sheet)
}

fn choose_separator(text: &str, layouts: &[&Layout], options: &Options) -> u8 {
    let mut fits = Vec::new();
    for separator in SEPARATORS {
        let mut start = Sheet::default();
        // An error further down must not hide the header.
        let _ = parse(text, separator, TITLE_ROWS_MAX, &mut start);
        if layouts.iter().any(|layout| layout.header(&start, options).is_some()) {
            return separator;
        }
        fits.push((separator, fit(&start)));
    }

    // Reversed, so that the first of equally good separators wins.
    let best = fits.into_iter().rev().max_by_key(|(_, fit)| *fit);
    best.map_or(b',', |(separator, _)| separator)
}

/// Ranks a separator by the number of rows that it has split, and then by their cells.
fn fit(start: &Sheet) -> (usize, usize) {
    let widths = start.rows.iter().map(|row| row.cells.len()).filter(|width| *width > 1);
    (widths.clone().count(), widths.sum())
}

/// Adds up to `rows_max` rows to the sheet. The text must end with [`END_MARK`].
fn parse(text: &str, separator: u8, rows_max: usize, sheet: &mut Sheet) -> Result<(), Error> {
    let mut reader = csv::ReaderBuilder::new()
        .delimiter(separator)
        .has_headers(false)
        .flexible(true)
        .from_reader(text.as_bytes());
    let mut record = csv::StringRecord::new();
    let mut used = Budget::default();
    let mut row = 0;
    while sheet.rows.len() < rows_max {
        // The parser skips empty lines, but a spreadsheet numbers them.
        let start = reader.position().byte() as usize;
        let rest = text.as_bytes().get(start..).unwrap_or_default();
        row += 1 + rest.iter().take_while(|byte| **byte == b'\n').count();
        if !reader.read_record(&mut record).map_err(Error::damaged)?
            || record.as_slice() == END_MARK
        {
            break;
        }
        if record.as_slice().ends_with(END_MARK) {
            return Err(Error::OpenQuote(row));
        }

        let written = text.get(start..reader.position().byte() as usize).unwrap_or_default();
        let warning =
            check_quotes(written.trim_matches('\n'), separator.into(), row, record.len())?;
        if sheet.findings.len() <= FINDINGS_MAX {
            sheet.findings.extend(warning);
        }
        for (column, cell) in record.iter().enumerate() {
            sheet.push(row, column, Content::new(unquoted(cell), Details::default()), &mut used)?;
        }
    }
    Ok(())
}

/// Finds the quotation marks in a record's text that its author may not have meant as quoting. The parser accepts them all.
fn check_quotes(
    text: &str,
    separator: char,
    row: usize,
    width: usize,
) -> Result<Option<Finding>, Error> {
    let stray = stray_quoted_text(text, separator, row)?;
    let lines = text.lines().filter(|line| !line.is_empty());
    let count = lines.clone().count();

    let reason = match stray {
        Some(inner) => format!(
            "the quotation marks around \"{inner:.40}\" are removed, because a cell starts with them; to keep them, double them and quote the whole cell"
        ),
        // A cell that ends with a quotation mark, such as 12", closes an open one validly.
        None if count > 1 && width > 1 && look_like_rows(lines, separator, width) => format!(
            "{count} lines that look like rows are read as this one row; if they are rows, remove the quotation mark that opens a cell here"
        ),
        None => return Ok(None),
    };
    Ok(Some(Finding::warning(row, reason)))
}

/// The first quoted text that has more text after it in its cell, as in `"Big" event`. Fails if such a text spans lines.
fn stray_quoted_text(record: &str, separator: char, row: usize) -> Result<Option<&str>, Error> {
    let mut stray = None;
    let mut rest = Some(record);
    while let Some(cell) = rest {
        let quoted = cell.strip_prefix('"').and_then(split_at_closing_quote);
        let tail = quoted.map_or(cell, |(_, tail)| tail);
        let (after, next) = match tail.split_once(separator) {
            Some((after, next)) => (after, Some(next)),
            None => (tail, None),
        };

        let has_text = after.contains(|c: char| !c.is_whitespace() && !c.is_control());
        if has_text && let Some((inner, _)) = quoted {
            if inner.contains('\n') {
                return Err(Error::StrayQuote(row));
            }
            stray = stray.or(Some(inner));
        }
        rest = next;
    }
    Ok(stray)
}

/// Whether the lines of one record look like rows: another has a date in the same column as the first, or each has the
/// record's `width`.
fn look_like_rows<'a>(
    mut lines: impl Iterator<Item = &'a str> + Clone,
    separator: char,
    width: usize,
) -> bool {
    let day_column = |line: &str| line.split(separator).position(|cell| has_day(cell.trim()));
    let repeats_date = lines.clone().next().and_then(day_column).is_some_and(|column| {
        // Most lines of prose have no such column.
        let mut wide = lines.clone().skip(1).filter(|line| line.split(separator).count() > column);
        wide.any(|line| day_column(line) == Some(column))
    });
    repeats_date || lines.all(|line| line.split(separator).count() == width)
}

/// The text before and after the first quotation mark that is not doubled.
fn split_at_closing_quote(text: &str) -> Option<(&str, &str)> {
    let mut end = text.find('"')?;
    while text[end + 1..].starts_with('"') {
        end += 2 + text[end + 2..].find('"')?;
    }
    Some((&text[..end], &text[end + 1..]))
}

/// Removes the quotes that the parser leaves after a space, and those of Excel's `="007"`.
fn unquoted(cell: &str) -> &str {
    let inner = cell
        .strip_prefix([' ', '='])
        .and_then(|rest| rest.trim().strip_prefix('"')?.strip_suffix('"'));
    // Exports put an apostrophe before text that a spreadsheet would run as a formula.
    let guarded =
        cell.strip_prefix('\'').filter(|rest| rest.trim_start().starts_with(['=', '+', '-', '@']));
    inner.or(guarded).unwrap_or(cell)
}
