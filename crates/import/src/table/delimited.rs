//! CSV with any common separator.

use fasti_calendar::encoding;

use super::{Budget, Layout, Sheet, TITLE_ROWS_MAX};
use crate::error::Error;

const SEPARATORS: [u8; 4] = *b",;\t|";
/// A last line that is missing from the records if a quoted cell swallows it.
const END_MARK: &str = "\u{4}";

/// Reads the text with the separator under which it has the header of one of the layouts.
pub(crate) fn sheet(bytes: &[u8], layouts: &[&Layout]) -> Result<Sheet, Error> {
    let lines = bytes.split_inclusive(|byte| *byte == b'\n').map(encoding::line);
    let text =
        lines.collect::<String>().replace("\r\r\n", "\n").replace("\r\n", "\n").replace('\r', "\n")
            + "\n"
            + END_MARK;
    let has_header = |separator: &u8| {
        let mut start = Sheet::default();
        // An error further down must not hide the header.
        let _ = parse(&text, *separator, TITLE_ROWS_MAX, &mut start);
        layouts.iter().any(|layout| start.header(layout).is_some())
    };
    let mut sheet = Sheet::default();
    if let Some(separator) = SEPARATORS.into_iter().find(has_header) {
        parse(&text, separator, usize::MAX, &mut sheet)?;
    }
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
        let rest = text.as_bytes().get(reader.position().byte() as usize..).unwrap_or_default();
        row += 1 + rest.iter().take_while(|byte| **byte == b'\n').count();
        if !reader.read_record(&mut record).map_err(Error::damaged)?
            || record.as_slice() == END_MARK
        {
            break;
        }
        if record.as_slice().ends_with(END_MARK) {
            return Err(Error::OpenQuote(row));
        }
        for (column, cell) in record.iter().enumerate() {
            sheet.push(row, column, unquoted(cell), &mut used)?;
        }
    }
    Ok(())
}

/// Removes the quotes that the parser leaves after a space, and those of Excel's `="007"`.
fn unquoted(cell: &str) -> &str {
    let inner = cell
        .strip_prefix([' ', '='])
        .and_then(|rest| rest.trim().strip_prefix('"')?.strip_suffix('"'));
    inner.unwrap_or(cell)
}
