//! A worksheet's hidden rows and columns, merged cells, links and unsaved formulas (ECMA-376, part 1, section 18.3).
//!
//! This reads the sheet's XML once more. There, `<c>` is a cell, `<f>` its formula, and `<v>` or `<is>` its saved value. A formula is
//! *unsaved* if the program that wrote the file did not calculate it. The workbook stores its shared strings once, and a
//! *relationship* holds a link's address outside the sheet.
//!
//! Calamine can list merged cells and links, but it reads the sheet again for each list, and copies addresses without a size limit.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::fonts::{FontSpan, FontSpans, Fonts};
use super::xml::{self, Node, Tag};
use crate::archive::Archive;
use crate::error::Error;
use crate::table::sheet::{Budget, COLUMNS_MAX, Cells, Sheet};

/// A row number and a column index.
type Position = (usize, usize);

/// A rectangle of cells, with row numbers and column indexes. All bounds are inclusive.
#[derive(Clone, Copy)]
struct Area {
    top: usize,
    left: usize,
    bottom: usize,
    right: usize,
}

/// A hyperlink. Its address is the target of its relationship, if it has one, followed by the text.
struct Hyperlink {
    area: Area,
    relationship: Option<String>,
    text: String,
}

#[derive(Default)]
pub(super) struct Appearance {
    /// The formulas without a saved value.
    pub(super) unsaved: BTreeSet<Position>,
    /// The cells whose own strings have runs, which are parts with their own fonts.
    inline_runs: BTreeMap<Position, Vec<FontSpan>>,
    /// The cells whose shared strings have runs, with each string's index.
    shared_runs: BTreeMap<Position, usize>,
    hidden_rows: BTreeSet<usize>,
    /// The first and last column number of each range.
    hidden_columns: BTreeSet<(usize, usize)>,
    merged: Vec<Area>,
    links: Vec<Hyperlink>,
    /// The targets of the sheet's relationships, by ID.
    targets: BTreeMap<String, String>,
}

/// The state while a worksheet's XML is read.
struct Parser<'a> {
    found: Appearance,
    fonts: &'a Fonts,
    needs_calculation: bool,
    /// The open cell.
    cell: Position,
    /// Its type: `s` for a shared string, and `str` for a formula's text.
    kind: Option<String>,
    runs: FontSpans,
    /// The position of the next cell, if that does not state one.
    next: Position,
}

impl Appearance {
    /// Scripts that cannot calculate save 0 for each formula, and mark the workbook as `needs_calculation`.
    pub(super) fn read(
        archive: &mut Archive<'_>,
        path: &str,
        needs_calculation: bool,
        fonts: &Fonts,
    ) -> Result<Self, Error> {
        let mut parser = Parser {
            found: Self { targets: xml::relationships(archive, path)?, ..Self::default() },
            fonts,
            needs_calculation,
            cell: (0, 0),
            kind: None,
            runs: FontSpans::default(),
            next: (0, 0),
        };
        let exists = xml::walk(archive, path, |node| parser.visit(node))?;
        if exists { Ok(parser.found) } else { Err(Error::damaged(format!("{path} is missing"))) }
    }

    pub(super) fn runs<'a>(&'a self, cell: Position, fonts: &'a Fonts) -> Option<&'a [FontSpan]> {
        let inline = self.inline_runs.get(&cell).map(Vec::as_slice);
        inline.or_else(|| fonts.shared(*self.shared_runs.get(&cell)?))
    }

    /// Gives each filled cell the address of the link that covers it.
    pub(super) fn add_links(&self, sheet: &mut Sheet, used: &mut Budget) -> Result<(), Error> {
        for Hyperlink { area, relationship, text } in &self.links {
            let target = relationship
                .as_ref()
                .and_then(|id| self.targets.get(id))
                .map_or("", String::as_str);
            for row in area.rows(sheet) {
                // Visiting a row counts toward the limits, which bounds the work for many large areas.
                used.add_cell(0)?;
                let covered = area.cells(row);
                for (_, content) in &mut row.cells[covered] {
                    used.add_cell(target.len() + text.len())?;
                    content.details.get_or_insert_default().link = Some(format!("{target}{text}"));
                }
            }
        }
        Ok(())
    }

    /// A merged cell applies to each of its rows, in its first column. The values that it covers are dropped.
    pub(super) fn merge(&self, sheet: &mut Sheet, used: &mut Budget) -> Result<(), Error> {
        for area in &self.merged {
            let Area { top, left, .. } = *area;
            if let Some(markup) = sheet.markup.get(&(top, left)).copied() {
                let rows =
                    Vec::from_iter(area.rows(sheet).iter().map(|row| ((row.number, left), markup)));
                sheet.markup.extend(rows);
            }

            // The top left cell's content.
            let mut shown = None;
            for row in area.rows(sheet) {
                if row.number == top {
                    shown = row.get(left).cloned();
                } else if let Some(content) = &mut shown {
                    // Release 0.2 read the lower cells as empty.
                    content.details.get_or_insert_default().raw = Some(String::new());
                }
                used.add_cell(shown.as_ref().map_or(0, |content| content.bytes()))?;
                let covered = area.cells(row);
                row.cells.splice(covered, shown.clone().map(|content| (left, content)));
            }
        }
        sheet.rows.retain(|row| !row.cells.is_empty());
        Ok(())
    }

    /// Marks the hidden rows, and the hidden columns that have values.
    pub(super) fn hide(&self, sheet: &mut Sheet) {
        let mut filled_columns = BTreeSet::new();
        for row in &mut sheet.rows {
            row.is_hidden = self.hidden_rows.contains(&row.number);
            filled_columns.extend(row.texts().map(|(index, _)| index));
        }

        for (first, last) in self.hidden_columns.iter().filter(|(first, last)| first <= last) {
            // Column numbers count from 1, and indexes from 0.
            let indexes = first.saturating_sub(1)..*last;
            sheet.hidden_columns.extend(filled_columns.extract_if(indexes, |_| true));
        }
    }
}

impl Parser<'_> {
    fn visit(&mut self, node: Node<'_>) {
        // A width or height of zero hides too.
        let is_hidden = |tag: &Tag<'_>, size| tag.flag("hidden") || tag.number(size) == Some(0.0);
        match node {
            Node::Open("col", tag) if is_hidden(&tag, "width") => {
                self.found.hidden_columns.extend(tag.number("min").zip(tag.number("max")));
            }
            Node::Open("row", tag) => {
                let (previous, _) = self.next;
                let row = tag.number("r").unwrap_or(previous.saturating_add(1));
                self.next = (row, 0);
                if is_hidden(&tag, "ht") {
                    self.found.hidden_rows.insert(row);
                }
            }
            Node::Open("c", tag) => {
                self.cell = tag.get("r").and_then(|name| position(&name)).unwrap_or(self.next);
                self.next.1 = self.cell.1 + 1;
                self.kind = tag.get("t");
            }
            Node::Close("c", _) => {
                if let Some(runs) = self.runs.take() {
                    self.found.inline_runs.insert(self.cell, runs);
                }
                // Extensions below the cells have formulas too. No cell is in row 0.
                self.cell = (0, 0);
            }
            Node::Close("f", formula) => self.note_formula(formula),
            Node::Close("v" | "is", value) if self.is_saved(value) => self.note_value(value),
            Node::Open("mergeCell", tag) => self.found.merged.extend(Area::of(&tag)),
            Node::Open("hyperlink", tag) => {
                if let Some((area, id)) = Area::of(&tag).zip(tag.get("id")) {
                    let text =
                        tag.get("location").map(|name| format!("#{name}")).unwrap_or_default();
                    self.found.links.push(Hyperlink { area, relationship: Some(id), text });
                }
            }
            other => self.runs.visit(&other),
        }
    }

    /// A formula counts as unsaved until its value follows.
    fn note_formula(&mut self, formula: &str) {
        self.found.unsaved.insert(self.cell);
        if let Some(address) = link_in(formula) {
            let area = Area::between(self.cell, self.cell);
            self.found.links.push(Hyperlink { area, relationship: None, text: address.into() });
        }
    }

    /// Whether the open cell's value is a real one. A formula's text can be empty.
    fn is_saved(&self, value: &str) -> bool {
        match value {
            _ if self.kind.as_deref() == Some("str") => true,
            "" => false,
            "0" => !self.needs_calculation,
            _ => true,
        }
    }

    fn note_value(&mut self, value: &str) {
        self.found.unsaved.remove(&self.cell);
        if self.kind.as_deref() == Some("s")
            && let Ok(index) = value.parse()
            && self.fonts.shared(index).is_some()
        {
            self.found.shared_runs.insert(self.cell, index);
        }
    }
}

impl Area {
    fn between((top, left): Position, (bottom, right): Position) -> Self {
        Self { top, left, bottom, right }
    }

    /// Reads a `ref` such as `A1:C7` or `B2`.
    fn of(tag: &Tag<'_>) -> Option<Self> {
        let name = tag.get("ref")?;
        let (first, last) = name.split_once(':').unwrap_or((&name, &name));
        let area = Self::between(position(first)?, position(last)?);
        (area.top <= area.bottom && area.left <= area.right).then_some(area)
    }

    fn rows(self, sheet: &mut Sheet) -> &mut [Cells] {
        let start = sheet.rows.partition_point(|row| row.number < self.top);
        let end = sheet.rows.partition_point(|row| row.number <= self.bottom);
        &mut sheet.rows[start..end]
    }

    /// The positions in a row's list of the cells that it covers.
    fn cells(self, row: &Cells) -> Range<usize> {
        let before = |column| row.cells.partition_point(|(index, _)| *index < column);
        before(self.left)..before(self.right + 1)
    }
}

/// Reads a reference such as `C7`.
fn position(name: &str) -> Option<Position> {
    let (letters, row) = name.split_at(name.find(|c: char| !c.is_ascii_alphabetic())?);

    // The letters are a number in base 26, with A as 1.
    let mut number = 0;
    for letter in letters.bytes() {
        number = number * 26 + usize::from(letter.to_ascii_uppercase() - b'A') + 1;
        if number > COLUMNS_MAX {
            return None;
        }
    }
    Some((row.parse().ok()?, number.checked_sub(1)?))
}

/// The address in `HYPERLINK("address", ...)`, unless it is computed or inside the workbook.
fn link_in(formula: &str) -> Option<&str> {
    let (address, rest) = formula.strip_prefix("HYPERLINK(\"")?.split_once('"')?;
    (rest.trim_start().starts_with([',', ')']) && !address.starts_with('#')).then_some(address)
}
