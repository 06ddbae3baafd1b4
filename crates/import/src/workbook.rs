//! Writes the policy workbook, which serves as template, export and import.
//!
//! It has a visible sheet with a row for the payload of each policy or amendment, and a hidden [`Baseline`]. `policy_rows` must read
//! each cell back to the same value.

use std::collections::BTreeSet;

use fasti_calendar::Object;
use fasti_policy::TERMS;
use jiff::civil::Date;
use rust_xlsxwriter::{Format, FormatAlign, Workbook, Worksheet, XlsxError};
use serde_json::Value;

use crate::baseline::{BASELINE_SHEET, Baseline, POLICY_SHEET};
use crate::dates::SERIAL_EPOCH;
use crate::item::FROM;
use crate::mapping::{REPEALED, STATUS};
use crate::policy_rows::{DUE, LAYOUT, OFFICES, OMITTED, REMOVED, SUSPENDED, is_day};
use crate::table::columns::{STATUS_COLUMNS, field_name};

/// The fields and headers of the columns that every workbook has.
const COLUMNS: [(&str, &str); 9] = [
    ("policy_id", "Policy ID"),
    (FROM, "Amended from"),
    ("title", "Title"),
    ("start_date", "Start date"),
    ("end_date", "End date"),
    (OFFICES, "Offices"),
    (DUE, "Implement by"),
    (SUSPENDED, "Suspended for"),
    ("description", "Description"),
];
const CUSTOM_COLUMNS_MAX: usize = 246;
/// Excel's limit, in UTF-16 units.
const CELL_UNITS_MAX: usize = 32_767;

/// The number format for text, which keeps a typed `007` from becoming 7.
const AS_TEXT: &str = "@";

/// An xlsx file with one row for each payload, which is an amendment if it has `fasti:from`. Importing it unedited changes nothing.
///
/// # Errors
/// If a sheet cannot hold so many rows.
pub fn policy_workbook(policies: &[Object]) -> Result<Vec<u8>, XlsxError> {
    let mut workbook = Workbook::new();
    write_policies(workbook.add_worksheet().set_name(POLICY_SHEET)?, policies)?;
    write_baseline(workbook.add_worksheet().set_name(BASELINE_SHEET)?.set_hidden(true), policies)?;
    workbook.save_to_buffer()
}

/// The visible sheet: a frozen header, and a row for each policy or amendment.
fn write_policies(sheet: &mut Worksheet, policies: &[Object]) -> Result<(), XlsxError> {
    let top = Format::new().set_align(FormatAlign::Top);
    let text_format = top.clone().set_num_format(AS_TEXT).set_text_wrap();
    let day_format = top.set_num_format(r"yyyy\-mm\-dd").set_align(FormatAlign::Left);
    let header_format = Format::new().set_num_format(AS_TEXT).set_bold();

    let (columns, omitted) = columns(policies);
    let note = (omitted > 0).then(|| format!("Fields not exported for lack of room ({omitted})"));
    let headers = columns.iter().map(|(_, header)| header).chain(&note);
    for (header, column) in headers.zip(0..) {
        sheet.write_string_with_format(0, column, header, &header_format)?;
    }
    sheet.set_freeze_panes(1, 0)?;

    for ((field, _), column) in columns.iter().zip(0..) {
        let width = if ["title", "description"].contains(field) { 50 } else { 18 };
        sheet.set_column_width(column, width)?;
        sheet.set_column_format(column, if is_day(field) { &day_format } else { &text_format })?;

        for (policy, row) in policies.iter().zip(1..) {
            let Some(value) = policy.get(*field) else { continue };
            // Only in an amendment does null mean something: it removes the field.
            if value.is_null() && !policy.contains_key(FROM) {
                continue;
            }
            match serial_day(field, value) {
                Some(day) => sheet.write_number_with_format(row, column, day, &day_format)?,
                None => {
                    sheet.write_string_with_format(row, column, text(field, value), &text_format)?
                }
            };
        }
    }
    Ok(())
}

/// The hidden sheet that lets an import tell which cells were edited. See [`Baseline`].
fn write_baseline(sheet: &mut Worksheet, policies: &[Object]) -> Result<(), XlsxError> {
    // Two exports with equal values are still separate starting points.
    let export_id = jiff::Timestamp::now().to_string();
    let rows = policies.iter().map(|policy| Baseline::cells(&export_id, policy));
    for ([key, digests], row) in rows.filter(|cells| cells.iter().all(|text| fits(text))).zip(0..) {
        sheet.write_string(row, 0, key)?.write_string(row, 1, digests)?;
    }
    Ok(())
}

/// Each column's field and header, and the number of omitted fields.
/// A custom field gets brackets if an import would read its name as another.
fn columns(policies: &[Object]) -> (Vec<(&str, String)>, usize) {
    let mut custom =
        BTreeSet::from_iter(policies.iter().flat_map(Object::keys).map(String::as_str));
    let marks = STATUS_COLUMNS.map(|mark| custom.take(mark).map(|name| (name, name)));
    custom.retain(|name| {
        *name != "description" && TERMS.iter().all(|term| term.name != *name) && fits(name)
    });
    let omitted = custom.len().saturating_sub(CUSTOM_COLUMNS_MAX);

    let custom = custom.into_iter().take(CUSTOM_COLUMNS_MAX).map(|name| {
        let is_plain = name.starts_with(char::is_alphabetic)
            && field_name(name) == name
            && LAYOUT.meaning(name).is_none_or(|meaning| [STATUS, REPEALED].contains(&meaning));
        (name, if is_plain { name.into() } else { format!("payload[{name}]") })
    });
    let columns = COLUMNS
        .into_iter()
        .chain(marks.into_iter().flatten())
        .map(|(field, header)| (field, header.to_owned()))
        .chain(custom);
    (columns.collect(), omitted)
}

/// A day as the number that a spreadsheet stores. Days up to 1905 stay text: programs disagree about those up to 1900, and
/// an import cannot tell a day in 1905 from a year.
fn serial_day(field: &str, value: &Value) -> Option<i32> {
    let day: Date = value.as_str()?.parse().ok()?;
    if !is_day(field) || day.year() <= 1905 {
        return None;
    }
    Some((day - SERIAL_EPOCH).get_days())
}

fn text(field: &str, value: &Value) -> String {
    let text = match value {
        Value::Null if field == OFFICES => "All".into(),
        Value::Null => REMOVED.into(),
        Value::Bool(is_suspended) if field == SUSPENDED => {
            if *is_suspended { "All" } else { "None" }.into()
        }
        Value::String(text) => text.clone(),
        Value::Array(offices) if [OFFICES, SUSPENDED].contains(&field) => {
            let names = Vec::from_iter(
                offices.iter().filter_map(|office| office.get("name").unwrap_or(office).as_str()),
            );
            match names.iter().any(|name| name.contains([',', ';'])) {
                true => Value::from(names).to_string(),
                false => names.join(", "),
            }
        }
        other => other.to_string(),
    };
    if fits(&text) { text.replace("\r\n", "\n").replace('\r', "\n") } else { OMITTED.into() }
}

/// Whether spreadsheet programs keep a text as it is.
fn fits(text: &str) -> bool {
    let is_lost = |c: char| match c {
        '\t'..='\r' => false,
        '\u{fffe}' | '\u{ffff}' => true,
        _ => c.is_control(),
    };

    // No text has more UTF-16 units than bytes.
    let is_short = text.len() <= CELL_UNITS_MAX || text.encode_utf16().count() <= CELL_UNITS_MAX;
    is_short && !text.contains(is_lost)
}
