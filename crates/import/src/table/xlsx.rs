//! Excel workbooks as they are displayed, read cell by cell so that a distant cell costs no more than a near one.
//!
//! Calamine supplies the values. Hidden rows, format codes and the other facts come from the workbook's XML.

mod appearance;
mod fonts;
mod formats;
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

/// The worksheets. The caller has checked the workbook's unpacked size.
pub(crate) fn sheets(
    bytes: &[u8],
    archive: &mut Archive<'_>,
    include_hidden: bool,
) -> Result<Vec<Sheet>, Error> {
    let mut workbook = Xlsx::new(Cursor::new(bytes)).map_err(Error::damaged)?;
    let formats = Formats::read(archive, workbook.has_1904_epoch())?;
    let fonts = Fonts::read(archive)?;
    let mut targets = xml::relationships(archive, WORKBOOK)?;
    let (mut paths, mut needs_calculation) = (BTreeMap::new(), false);
    xml::walk(archive, WORKBOOK, |node| match node {
        Node::Open("sheet", tag) => {
            paths.extend(tag.get("name").zip(tag.get("id").and_then(|id| targets.remove(&id))));
        }
        Node::Open("calcPr", tag) => needs_calculation = tag.flag("fullCalcOnLoad"),
        _ => {}
    })?;
    let listed =
        workbook.sheets_metadata().iter().filter(|sheet| sheet.typ == SheetType::WorkSheet);
    let mut sheets = Vec::from_iter(listed.map(|sheet| Sheet {
        name: sheet.name.clone(),
        is_hidden: sheet.visible != SheetVisible::Visible && !include_hidden,
        ..Sheet::default()
    }));
    let mut load = |sheet: &mut Sheet, used: &mut Budget| {
        let target = paths.remove(&sheet.name).unwrap_or_default();
        let path = format!("xl/{}", target.trim_start_matches('/').trim_start_matches("xl/"));
        let appearance = Appearance::read(archive, &path, needs_calculation, &fonts)?;
        let mut cells = workbook.worksheet_cells_reader(&sheet.name).map_err(Error::damaged)?;
        while let Some((cell, style)) = cells.next_cell_with_style_id().map_err(Error::damaged)? {
            let (row, column) = cell.get_position();
            let (row, column) = (row as usize + 1, column as usize);
            let mut content = match appearance.unsaved.contains(&(row, column)) {
                true => Content::new("=", Details { is_unsaved: true, ..Details::default() }),
                false => formats.display(cell.get_value(), style),
            };
            if !content.text.is_empty()
                && let Some((text, markup)) =
                    fonts.apply(appearance.runs((row, column), &fonts), style)
            {
                used.add_cell(content.text.len() - text.len().min(content.text.len()))?;
                content =
                    Content::new(&text, Details { raw: Some(content.text), ..Details::default() });
                sheet.markup.extend(markup.map(|markup| ((row, column), markup)));
            }
            sheet.push(row, column, content, used)?;
        }
        sheet.rows.sort_by_key(|row| row.number);
        appearance.link_and_merge(sheet, used)?;
        if !include_hidden {
            appearance.hide(sheet);
        }
        Ok::<_, Error>(())
    };
    let mut used = Budget::default();
    for sheet in sheets.iter_mut().filter(|sheet| !sheet.is_hidden) {
        load(sheet, &mut used)?;
    }
    for sheet in sheets.iter_mut().filter(|sheet| sheet.is_hidden) {
        if load(sheet, &mut used).is_err() {
            (sheet.rows, sheet.is_unreadable) = (Vec::new(), true);
        }
    }
    Ok(sheets)
}
