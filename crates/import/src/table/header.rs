//! Tells a sheet's header, headings and footnotes from its rows of data.
//!
//! People put titles and notes above a table, so the header need not be the first row. It is the row that the user names, or else
//! the one with known column names, or else a guess from the rows' widths.
//!
//! A row's `number` is the one that a spreadsheet shows, and its `position` counts only the rows that are not empty. `remembered`
//! has the source's earlier choices.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use fasti_calendar::reader::Finding;

use super::columns::{Layout, TITLE_ROWS_MAX, has_date, has_day};
use super::sheet::{Cells, Content, Details, Sheet, letters};
use crate::dates::SERIAL_DAYS;
use crate::error::listed;
use crate::mapping::{is_same_name, name_key};
use crate::options::Options;

/// The rows among which a header with known names is looked for.
const SEARCHED_ROWS: usize = 1000;
/// A longer column name is cut, because each row's item repeats it.
const NAME_BYTES_MAX: usize = 512;

/// The result of the search for a header.
struct Location {
    /// `None` if the sheet has no header.
    position: Option<usize>,
    /// False for a guess from the rows' widths.
    is_identified: bool,
}

/// Removes the header and the rows above it. Returns the header, whose number is 0 if the sheet has none, and whether it
/// was identified.
pub(super) fn take(sheet: &mut Sheet, layout: &Layout, options: &Options) -> (Cells, bool) {
    let Location { position, is_identified } = find(sheet, layout, options);

    let above = sheet.rows.iter().take(position.unwrap_or(0));
    let records = above.filter(|row| has_date(row) && !is_remark(row));
    let records = Vec::from_iter(records.map(|row| row.number.to_string()));
    if !records.is_empty() && options.mapping.header_row.is_none() {
        let reason = format!("rows above the header are not imported: {}", listed(&records));
        sheet.findings.push(Finding::warning(1, reason));
    }

    let found = position.and_then(|position| sheet.rows.drain(..=position).next_back());
    let mut header = found.unwrap_or(Cells { number: 0, is_hidden: false, cells: Vec::new() });
    // Printed reports repeat the header on each page.
    sheet.rows.retain(|row| !row.texts().eq(header.texts()));
    for (_, name) in &mut header.cells {
        name.text.truncate(name.text.floor_char_boundary(NAME_BYTES_MAX));
    }
    name_unnamed(&mut header, sheet, options);
    (header, is_identified)
}

/// Everything by which a mapping could name the sheet or one of its columns, in the form of [`name_key`].
pub(crate) fn names(sheet: &Sheet) -> BTreeSet<String> {
    let cells = sheet.rows.iter().take(TITLE_ROWS_MAX).flat_map(Cells::texts);
    let mut names = BTreeSet::from([name_key(&sheet.name)]);
    for (index, text) in cells {
        names.extend(key_as_name(text));
        names.extend([letters(index), unnamed(index)].map(|name| name_key(&name)));
    }
    names
}

/// The [`name_key`] of a cell's text. `None` if it is too long for a column's name.
fn key_as_name(text: &str) -> Option<String> {
    (text.len() <= NAME_BYTES_MAX).then(|| name_key(text))
}

/// Whether a row is a heading or a footnote: one cell, or a label such as `*`, `Note:` or `Total` and one more.
pub(super) fn is_remark(row: &Cells) -> bool {
    let is_label = |text: &str| {
        text.ends_with(':')
            || text.eq_ignore_ascii_case("total")
            || text.chars().all(|c| "*†‡".contains(c))
    };
    match &row.cells[..] {
        [_] => true,
        [(_, label), _] => is_label(&label.text),
        _ => false,
    }
}

fn find(sheet: &Sheet, layout: &Layout, options: &Options) -> Location {
    let identified = |position| Location { position, is_identified: true };

    // The row number 0 means that there is no header.
    if let Some(number) = options.mapping.header_row {
        if number == 0 {
            return identified(None);
        }
        if let Some(position) = sheet.rows.iter().position(|row| row.number >= number) {
            return identified(Some(position));
        }
    }
    // A source that had no header may have gained one.
    if options.remembered.header_row == Some(0) && layout.header(sheet, options).is_none() {
        return identified(None);
    }

    match by_names(sheet, layout, options) {
        Some(position) => identified(Some(position)),
        None => Location { position: by_width(sheet), is_identified: false },
    }
}

/// The first row with the most column names that the user or the source knows, unless one with the required columns has as many.
fn by_names(sheet: &Sheet, layout: &Layout, options: &Options) -> Option<usize> {
    let mut known = &options.mapping.names() | &options.remembered.names();
    // These may be the letters of columns.
    known.retain(|name| name.len() > 2);
    let count = |at: &usize| {
        let keys = sheet.rows[*at].texts().filter_map(|(_, text)| key_as_name(text));
        keys.filter(|key| known.contains(key)).count()
    };

    let searched = if known.is_empty() { 0 } else { sheet.rows.len().min(SEARCHED_ROWS) };
    let others = (0..searched).filter(|at| sheet.rows[*at].cells.len() > 1 && count(at) > 0);
    let with_required_columns = layout.header(sheet, options);
    // Unlike `max_by_key`, this takes the first of equal rows.
    with_required_columns.into_iter().chain(others).min_by_key(|at| Reverse(count(at)))
}

/// The first row with at least three quarters of the widest one's cells, or a row with blank names above it. `None` if that is a record.
fn by_width(sheet: &Sheet) -> Option<usize> {
    let mut widths = sheet.rows.iter().take(TITLE_ROWS_MAX).map(|row| row.cells.len());
    let max = widths.clone().max().unwrap_or(0);
    let widest = widths.position(|width| width * 4 >= max * 3).unwrap_or(0);
    let row = sheet.rows.get(widest)?;

    // A header with blank names is narrower than its records, so the wide row may already be a record.
    let is_header = |above: &Cells| {
        let reaches_last_column = above.cells.last().is_some_and(|(index, _)| index + 1 >= max);
        let spans_table = above.cells.len() * 2 > max && reaches_last_column;
        let heads_records = has_date(row) || spans_table;
        above.cells.len() > 1 && !has_date(above) && heads_records
    };
    if let Some(position) = sheet.rows[..widest].iter().rposition(is_header) {
        return Some(position);
    }

    // A column can be named after a day, but then it does not hold days.
    let next = sheet.rows[widest + 1..].iter().find(|next| !is_remark(next));
    let is_record = row.cells.iter().any(|(index, cell)| {
        is_day(cell) && next.is_none_or(|next| next.get(*index).is_some_and(is_day))
    });
    if is_record { None } else { Some(widest) }
}

fn is_day(cell: &Content) -> bool {
    has_day(cell.moment()) || cell.text.parse::<i32>().is_ok_and(|days| SERIAL_DAYS.contains(&days))
}

/// Names the columns that have no header, if the user chose them or the sheet has no header at all.
fn name_unnamed(header: &mut Cells, sheet: &Sheet, options: &Options) {
    let filled = sheet.rows.iter().flat_map(Cells::texts).map(|(index, _)| index);
    for index in BTreeSet::from_iter(filled.filter(|index| header.get(*index).is_none())) {
        let letters = letters(index);
        let name = unnamed(index);
        let is_chosen_by_name =
            options.mapping.column(&name).or(options.remembered.column(&name)).is_some();
        // A text such as `ID` is a column's letters only if no column has that name.
        let is_chosen_by_letter = options.mapping.column(&letters).is_some()
            && !header.texts().any(|(_, other)| is_same_name(other, &letters));
        if is_chosen_by_name || is_chosen_by_letter || header.number == 0 {
            header.set(index, Content::new(&name, Details::default()));
        }
    }
}

fn unnamed(index: usize) -> String {
    format!("Column {}", letters(index))
}
