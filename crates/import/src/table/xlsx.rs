//! Excel workbooks as they are displayed, read cell by cell so that a distant cell costs no more than a near one.
//!
//! The library Calamine supplies the values. Hidden rows, format codes and the other facts come from the workbook's XML. An import
//! must not publish what the user cannot see, and must read `007` where the number 7 is displayed so.

mod appearance;
mod fonts;
mod formats;
mod limits;
mod xml;

use std::collections::BTreeMap;
use std::io::Cursor;

use calamine::{Reader as _, SheetType, SheetVisible, Xlsx};

use self::appearance::Appearance;
use self::fonts::Fonts;
use self::formats::Formats;
use self::xml::Node;
use super::sheet::{Budget, Content, Details, Sheet};
use crate::archive::Archive;
use crate::error::Error;

const WORKBOOK: &str = "xl/workbook.xml";

/// An open workbook, with the facts that all its sheets share.
struct Workbook<'a> {
    values: Xlsx<Cursor<&'a [u8]>>,
    formats: Formats,
    fonts: Fonts,
    /// The target of each sheet's relationship, by the sheet's name.
    targets: BTreeMap<String, String>,
    /// Whether the saved values of formulas may be placeholders.
    needs_calculation: bool,
    include_hidden: bool,
    /// The size of the sheets that were loaded so far.
    used: Budget,
}

/// The worksheets. The caller has checked the workbook's unpacked size.
pub(crate) fn sheets(
    bytes: &[u8],
    archive: &mut Archive<'_>,
    include_hidden: bool,
) -> Result<Vec<Sheet>, Error> {
    let mut workbook = Workbook::open(bytes, archive, include_hidden)?;
    let listed =
        workbook.values.sheets_metadata().iter().filter(|sheet| sheet.typ == SheetType::WorkSheet);
    let mut sheets = Vec::from_iter(listed.map(|sheet| Sheet {
        name: sheet.name.clone(),
        is_hidden: sheet.visible != SheetVisible::Visible && !include_hidden,
        ..Sheet::default()
    }));

    // Hidden sheets come last, so that they cannot use up the size limits or make the import fail.
    for sheet in sheets.iter_mut().filter(|sheet| !sheet.is_hidden) {
        workbook.load(archive, sheet)?;
    }
    for sheet in sheets.iter_mut().filter(|sheet| sheet.is_hidden) {
        if workbook.load(archive, sheet).is_err() {
            sheet.rows = Vec::new();
            sheet.is_unreadable = true;
        }
    }
    Ok(sheets)
}

impl<'a> Workbook<'a> {
    fn open(
        bytes: &'a [u8],
        archive: &mut Archive<'_>,
        include_hidden: bool,
    ) -> Result<Self, Error> {
        limits::check(archive)?;
        let values = Xlsx::new(Cursor::new(bytes)).map_err(Error::damaged)?;
        let formats = Formats::read(archive, values.has_1904_epoch())?;
        let fonts = Fonts::read(archive)?;

        let mut relationships = xml::relationships(archive, WORKBOOK)?;
        let mut targets = BTreeMap::new();
        let mut needs_calculation = false;
        xml::walk(archive, WORKBOOK, |node| match node {
            Node::Open("sheet", tag) => {
                let target = tag.get("id").and_then(|id| relationships.remove(&id));
                targets.extend(tag.get("name").zip(target));
            }
            Node::Open("calcPr", tag) => needs_calculation = tag.flag("fullCalcOnLoad"),
            _ => {}
        })?;
        Ok(Self {
            values,
            formats,
            fonts,
            targets,
            needs_calculation,
            include_hidden,
            used: Budget::default(),
        })
    }

    /// Fills in a sheet's rows.
    fn load(&mut self, archive: &mut Archive<'_>, sheet: &mut Sheet) -> Result<(), Error> {
        let Self { values, formats, fonts, used, .. } = self;
        let target = self.targets.remove(&sheet.name).unwrap_or_default();
        let path = format!("xl/{}", target.trim_start_matches('/').trim_start_matches("xl/"));
        let appearance = Appearance::read(archive, &path, self.needs_calculation, fonts)?;

        let mut cells = values.worksheet_cells_reader(&sheet.name).map_err(Error::damaged)?;
        while let Some((cell, style)) = cells.next_cell_with_style_id().map_err(Error::damaged)? {
            let (row_index, column_index) = cell.get_position();
            let row = row_index as usize + 1;
            let column = column_index as usize;
            let mut content = if appearance.unsaved.contains(&(row, column)) {
                Content::new("=", Details { is_unsaved: true, ..Details::default() })
            } else {
                formats.display(cell.get_value(), style)
            };

            // Struck-through text and footnote marks leave the value, but still count toward the limits.
            if !content.text.is_empty()
                && let Some((text, markup)) =
                    Fonts::apply(appearance.runs((row, column), fonts), cells.styles().get(style))
            {
                used.add_cell(content.text.len().saturating_sub(text.len()))?;
                content =
                    Content::new(&text, Details { raw: Some(content.text), ..Details::default() });
                sheet.markup.extend(markup.map(|markup| ((row, column), markup)));
            }
            sheet.push(row, column, content, used)?;
        }

        sheet.rows.sort_by_key(|row| row.number);
        appearance.add_links(sheet, used)?;
        appearance.merge(sheet, used)?;
        if !self.include_hidden {
            appearance.hide(sheet);
        }
        Ok(())
    }
}
