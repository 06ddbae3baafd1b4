//! CSV with any common separator.

use fasti_calendar::encoding;
use fasti_calendar::reader::{FINDINGS_MAX, Finding};

use super::columns::{Layout, TITLE_ROWS_MAX, has_day};
use super::sheet::{Budget, Content, Details, Sheet};
use crate::error::Error;
use crate::options::Options;

const SEPARATORS: [u8; 4] = *b",;\t|";
/// A last line that is missing from the records if a quoted cell swallows it.
const END_MARK: &str = "\u{4}";

/// Reads the text with the separator under which it has the header of one of the layouts, or else the one that splits the most rows.
pub(crate) fn sheet(bytes: &[u8], layouts: &[&Layout], options: &Options) -> Result<Sheet, Error> {
    let lines = bytes.split_inclusive(|byte| *byte == b'\n').map(encoding::line);
    let text =
        lines.collect::<String>().replace("\r\r\n", "\n").replace("\r\n", "\n").replace('\r', "\n")
            + "\n"
            + END_MARK;
    let fit = |separator: &u8| {
        let mut start = Sheet::default();
        // An error further down must not hide the header.
        let _ = parse(&text, *separator, TITLE_ROWS_MAX, &mut start);
        match layouts.iter().any(|layout| layout.header(&start, options).is_some()) {
            true => (usize::MAX, 0),
            false => {
                let widths =
                    start.rows.iter().map(|row| row.cells.len()).filter(|width| *width > 1);
                (widths.clone().count(), widths.sum::<usize>())
            }
        }
    };
    let separator = SEPARATORS.into_iter().rev().max_by_key(fit).unwrap_or(b',');
    let mut sheet = Sheet::default();
    parse(&text, separator, usize::MAX, &mut sheet)?;
    Ok(sheet)
}

fn parse(text: &str, separator: u8, rows_max: usize, sheet: &mut Sheet) -> Result<(), Error> {
    let mut reader = csv::ReaderBuilder::new()
        .delimiter(separator)
        .has_headers(false)
        .flexible(true)
        .from_reader(text.as_bytes());
    let (mut record, mut used, mut row) = (csv::StringRecord::new(), Budget::default(), 0);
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
        sheet.findings.extend(warning.filter(|_| sheet.findings.len() <= FINDINGS_MAX));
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
    let (mut rest, mut stray) = (Some(text), None);
    while let Some(cell) = rest {
        let quoted = cell.strip_prefix('"').and_then(split_at_closing_quote);
        let tail = quoted.map_or(cell, |(_, tail)| tail);
        let (after, next) = tail.split_once(separator).map_or((tail, None), |(a, b)| (a, Some(b)));
        let has_text = after.contains(|c: char| !c.is_whitespace() && !c.is_control());
        match quoted.filter(|_| has_text) {
            Some((inner, _)) if inner.contains('\n') => return Err(Error::StrayQuote(row)),
            Some((inner, _)) => stray = stray.or(Some(inner)),
            None => {}
        }
        rest = next;
    }
    // A cell that ends with a quotation mark, such as 12", closes an open one validly.
    let lines = text.lines().filter(|line| !line.is_empty());
    let count = lines.clone().count();
    let day_column = |line: &str| line.split(separator).position(|cell| has_day(cell.trim()));
    let has_rows = || {
        let mut columns = lines.clone().map(day_column);
        let first = columns.next().flatten();
        first.is_some() && columns.any(|column| column == first)
            || lines.clone().all(|line| line.split(separator).count() == width)
    };
    let reason = match stray {
        Some(inner) => format!(
            "the quotation marks around \"{inner:.40}\" are removed, because a cell starts with them; to keep them, double them and quote the whole cell"
        ),
        None if count > 1 && width > 1 && has_rows() => format!(
            "{count} lines that look like rows are read as this one row; if they are rows, remove the quotation mark that opens a cell here"
        ),
        None => return Ok(None),
    };
    Ok(Some(Finding::warning(row, reason)))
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
