//! A worksheet's hidden rows and columns, merged cells, links and unsaved formulas (ECMA-376, part 1, section 18.3).

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::fonts::{Fonts, Run, Runs};
use super::xml::{self, Node, Tag};
use crate::archive::Archive;
use crate::error::Error;
use crate::table::sheet::{Budget, COLUMNS_MAX, Cells, Sheet};

/// A row number and a column index.
type Position = (usize, usize);

/// The first and last cell of a rectangle.
#[derive(Clone, Copy)]
struct Area(Position, Position);

#[derive(Default)]
pub(super) struct Appearance {
    /// The formulas without a saved value.
    pub(super) unsaved: BTreeSet<Position>,
    /// The cells whose own strings have runs.
    inline_runs: BTreeMap<Position, Vec<Run>>,
    /// The cells whose shared strings have runs, with each string's index.
    shared_runs: BTreeMap<Position, usize>,
    hidden_rows: BTreeSet<usize>,
    /// The first and last column number of each range.
    hidden_columns: BTreeSet<(usize, usize)>,
    merged: Vec<Area>,
    /// An address is the target of a relationship, if any, followed by the text.
    links: Vec<(Area, Option<String>, String)>,
    targets: BTreeMap<String, String>,
}

impl Appearance {
    /// Scripts that cannot calculate save 0 for each formula, and mark the workbook as `needs_calculation`.
    pub(super) fn read(
        archive: &mut Archive<'_>,
        path: &str,
        needs_calculation: bool,
        fonts: &Fonts,
    ) -> Result<Self, Error> {
        let mut found = Self { targets: xml::relationships(archive, path)?, ..Self::default() };
        let is_hidden = |tag: &Tag<'_>, size| tag.flag("hidden") || tag.number(size) == Some(0.0);
        let (mut cell, mut next): (Position, Position) = Default::default();
        let (mut kind, mut runs) = (None, Runs::default());
        let exists = xml::walk(archive, path, |node| match node {
            Node::Open("col", tag) if is_hidden(&tag, "width") => {
                found.hidden_columns.extend(tag.number("min").zip(tag.number("max")));
            }
            Node::Open("row", tag) => {
                next = (tag.number("r").unwrap_or(next.0.saturating_add(1)), 0);
                found.hidden_rows.extend(is_hidden(&tag, "ht").then_some(next.0));
            }
            Node::Open("c", tag) => {
                cell = tag.get("r").and_then(|name| position(&name)).unwrap_or(next);
                next.1 = cell.1 + 1;
                kind = tag.get("t");
            }
            // Extensions below the cells have formulas too. No cell is in row 0.
            Node::Close("c", _) => {
                found.inline_runs.extend(runs.take().map(|runs| (cell, runs)));
                cell = (0, 0);
            }
            Node::Close("f", formula) => {
                found.unsaved.insert(cell);
                found
                    .links
                    .extend(link_in(formula).map(|link| (Area(cell, cell), None, link.into())));
            }
            Node::Close("v" | "is", value)
                if kind.as_deref() == Some("str")
                    || !(value.is_empty() || needs_calculation && value == "0") =>
            {
                found.unsaved.remove(&cell);
                let index = value.parse().ok().filter(|_| kind.as_deref() == Some("s"));
                let index = index.filter(|index| fonts.shared(*index).is_some());
                found.shared_runs.extend(index.map(|index| (cell, index)));
            }
            Node::Open("mergeCell", tag) => found.merged.extend(Area::of(&tag)),
            Node::Open("hyperlink", tag) => {
                let fragment =
                    tag.get("location").map(|name| format!("#{name}")).unwrap_or_default();
                let link = Area::of(&tag).zip(tag.get("id"));
                found.links.extend(link.map(|(area, id)| (area, Some(id), fragment)));
            }
            other => runs.visit(&other),
        })?;
        if exists { Ok(found) } else { Err(Error::damaged(format!("{path} is missing"))) }
    }

    pub(super) fn runs<'a>(&'a self, cell: Position, fonts: &'a Fonts) -> Option<&'a [Run]> {
        let inline = self.inline_runs.get(&cell).map(Vec::as_slice);
        inline.or_else(|| fonts.shared(*self.shared_runs.get(&cell)?))
    }

    /// A merged cell applies to each of its rows, in its first column. The values that it covers are dropped.
    pub(super) fn link_and_merge(&self, sheet: &mut Sheet, used: &mut Budget) -> Result<(), Error> {
        for (area, id, text) in &self.links {
            let target = id.as_ref().and_then(|id| self.targets.get(id)).map_or("", String::as_str);
            for row in area.rows(sheet) {
                used.add_cell(0)?;
                let covered = area.cells(row);
                for (_, content) in &mut row.cells[covered] {
                    used.add_cell(target.len() + text.len())?;
                    content.details.get_or_insert_default().link = Some(format!("{target}{text}"));
                }
            }
        }
        for area in &self.merged {
            let ((top, left), mut shown) = (area.0, None);
            if let Some(markup) = sheet.markup.get(&area.0).copied() {
                let rows =
                    Vec::from_iter(area.rows(sheet).iter().map(|row| ((row.number, left), markup)));
                sheet.markup.extend(rows);
            }
            for row in area.rows(sheet) {
                if row.number == top {
                    shown = row.get(left).cloned();
                } else if let Some(content) = &mut shown {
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

    pub(super) fn hide(&self, sheet: &mut Sheet) {
        let mut used = BTreeSet::new();
        for row in &mut sheet.rows {
            row.is_hidden = self.hidden_rows.contains(&row.number);
            used.extend(row.texts().map(|(index, _)| index));
        }
        for (first, last) in self.hidden_columns.iter().filter(|(first, last)| first <= last) {
            sheet.hidden_columns.extend(used.extract_if(first.saturating_sub(1)..*last, |_| true));
        }
    }
}

impl Area {
    fn of(tag: &Tag<'_>) -> Option<Self> {
        let name = tag.get("ref")?;
        let (first, last) = name.split_once(':').unwrap_or((&name, &name));
        let (first, last) = (position(first)?, position(last)?);
        (first.0 <= last.0 && first.1 <= last.1).then_some(Self(first, last))
    }

    fn rows(self, sheet: &mut Sheet) -> &mut [Cells] {
        let start = sheet.rows.partition_point(|row| row.number < self.0.0);
        let end = sheet.rows.partition_point(|row| row.number <= self.1.0);
        &mut sheet.rows[start..end]
    }

    fn cells(self, row: &Cells) -> Range<usize> {
        let before = |column| row.cells.partition_point(|(index, _)| *index < column);
        before(self.0.1)..before(self.1.1 + 1)
    }
}

/// Reads a reference such as `C7`.
fn position(name: &str) -> Option<Position> {
    let (letters, row) = name.split_at(name.find(|c: char| !c.is_ascii_alphabetic())?);
    let column = letters.bytes().try_fold(0, |number, letter| {
        Some(number * 26 + usize::from(letter.to_ascii_uppercase() - b'A') + 1)
            .filter(|number| *number <= COLUMNS_MAX)
    })?;
    Some((row.parse().ok()?, column.checked_sub(1)?))
}

/// The address in `HYPERLINK("address", ...)`, unless it is computed or inside the workbook.
fn link_in(formula: &str) -> Option<&str> {
    let (address, rest) = formula.strip_prefix("HYPERLINK(\"")?.split_once('"')?;
    (rest.trim_start().starts_with([',', ')']) && !address.starts_with('#')).then_some(address)
}
