//! Excel workbooks, read cell by cell so that a distant cell costs no more than a near one.

use std::io::Cursor;

use calamine::{DataRef, ExcelDateTime, Reader as _, SheetType, SheetVisible, Xlsx};
use jiff::civil::{DateTime, Time};
use jiff::{ToSpan as _, Unit};

use super::{Budget, Sheet};
use crate::error::Error;

/// The visible worksheets. The caller has checked the workbook's unpacked size.
pub(crate) fn sheets(bytes: &[u8]) -> Result<Vec<Sheet>, Error> {
    let mut workbook = Xlsx::new(Cursor::new(bytes)).map_err(Error::damaged)?;
    let visible = workbook.sheets_metadata().iter().filter(|sheet| {
        sheet.visible == SheetVisible::Visible && sheet.typ == SheetType::WorkSheet
    });
    let names: Vec<String> = visible.map(|sheet| sheet.name.clone()).collect();
    let (mut sheets, mut used) = (Vec::new(), Budget::default());
    for name in &names {
        let mut sheet = Sheet { name: (names.len() > 1).then(|| name.clone()), rows: Vec::new() };
        let mut cells = workbook.worksheet_cells_reader(name).map_err(Error::damaged)?;
        while let Some(cell) = cells.next_cell().map_err(Error::damaged)? {
            let (row, column) = cell.get_position();
            sheet.push(row as usize + 1, column as usize, &text(cell.get_value()), &mut used)?;
        }
        sheets.push(sheet);
    }
    Ok(sheets)
}

/// Dates become ISO 8601, so that they need no date order.
fn text(value: &DataRef<'_>) -> String {
    match value {
        DataRef::Empty => String::new(),
        DataRef::String(text) | DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => {
            text.clone()
        }
        DataRef::SharedString(text) => (*text).to_owned(),
        DataRef::Int(number) => number.to_string(),
        // Excel shows 15 digits, which hides binary rounding errors.
        DataRef::Float(number) => format!("{number:.14e}").parse().unwrap_or(*number).to_string(),
        DataRef::Bool(flag) => flag.to_string(),
        DataRef::Error(error) => error.to_string(),
        DataRef::DateTime(value) => date_time(value).unwrap_or_else(|| value.as_f64().to_string()),
    }
}

fn date_time(value: &ExcelDateTime) -> Option<String> {
    /// The serial number of the day after 9999-12-31.
    const END: f64 = 2_958_466.0;
    let serial = Some(value.as_f64()).filter(|serial| (0.0..END).contains(serial))?;
    let seconds = (serial.fract() * 86_400.0).round() as i64;
    if serial < 1.0 {
        return Some(Time::midnight().wrapping_add(seconds.seconds()).to_string());
    }
    let (year, month, day, hour, minute, second, millis) = value.to_ymd_hms_milli();
    let [month, day, hour, minute, second] =
        [month, day, hour, minute, second].map(u8::cast_signed);
    let local = DateTime::new(year.cast_signed(), month, day, hour, minute, second, 0).ok()?;
    let local =
        local.checked_add(i64::from(millis).milliseconds()).ok()?.round(Unit::Second).ok()?;
    Some(if local.time() == Time::midnight() {
        local.date().to_string()
    } else {
        local.to_string()
    })
}
