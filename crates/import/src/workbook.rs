//! Writes the policy workbook, which serves as template, export and import.
//!
//! An xlsx file is a zip archive of XML files (ECMA-376). This one has a visible sheet with a row for the payload of each policy or
//! amendment, and a hidden [`Baseline`]. `policy_rows` must read each cell back to the same value.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::io::{self, Cursor, Write as _};

use fasti_calendar::Object;
use fasti_core::policy::TERMS;
use jiff::civil::{Date, date};
use quick_xml::escape::escape;
use serde_json::Value;
use zip::write::SimpleFileOptions;

use crate::baseline::{BASELINE_SHEET, Baseline, POLICY_SHEET};
use crate::item::FROM;
use crate::mapping::{REPEALED, STATUS};
use crate::policy_rows::{DUE, LAYOUT, OFFICES, OMITTED, REMOVED, SUSPENDED, is_day};
use crate::table::columns::{STATUS_COLUMNS, field_name};
use crate::table::sheet::letters;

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

const SCHEMAS: &str = "http://schemas.openxmlformats.org";
/// Indexes into the `cellXfs` of [`STYLES`]. The text format keeps `007` from becoming 7.
const TEXT: u8 = 1;
const DATE: u8 = 2;
const HEADER: u8 = 3;
const STYLES: &str = r#"<numFmts count="1"><numFmt numFmtId="164" formatCode="yyyy\-mm\-dd"/></numFmts>
<fonts count="2"><font><sz val="11"/><name val="Calibri"/></font><font><b/><sz val="11"/><name val="Calibri"/></font></fonts>
<fills count="2"><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills>
<borders count="1"><border/></borders><cellStyleXfs count="1"><xf/></cellStyleXfs>
<cellXfs count="4"><xf numFmtId="0" xfId="0"/>
<xf numFmtId="49" xfId="0" applyNumberFormat="1" applyAlignment="1"><alignment vertical="top" wrapText="1"/></xf>
<xf numFmtId="164" xfId="0" applyNumberFormat="1" applyAlignment="1"><alignment horizontal="left" vertical="top"/></xf>
<xf numFmtId="49" xfId="0" fontId="1" applyFont="1"/></cellXfs>"#;

/// An xlsx file with one row for each payload, which is an amendment if it has `fasti:from`. Importing it unedited changes nothing.
///
/// # Errors
/// If the archive cannot be written.
pub fn policy_workbook(policies: &[Object]) -> io::Result<Vec<u8>> {
    let main = |name, content: &str| document(name, "spreadsheetml/2006/main", content);
    let related = format!("{SCHEMAS}/officeDocument/2006/relationships");
    let relation = |id: &str, kind: &str, target: &str| {
        format!(r#"<Relationship Id="{id}" Type="{related}/{kind}" Target="{target}"/>"#)
    };
    let relations =
        |list: &[String]| document("Relationships", "package/2006/relationships", &list.concat());
    let sheets = format!(
        r#"<sheets xmlns:r="{related}"><sheet name="{POLICY_SHEET}" sheetId="1" r:id="rId1"/><sheet name="{BASELINE_SHEET}" sheetId="2" state="hidden" r:id="rId2"/></sheets>"#
    );

    let parts = [
        ("[Content_Types].xml", content_types()),
        ("_rels/.rels", relations(&[relation("rId1", "officeDocument", "xl/workbook.xml")])),
        ("xl/workbook.xml", main("workbook", &sheets)),
        (
            "xl/_rels/workbook.xml.rels",
            relations(&[
                relation("rId1", "worksheet", "worksheets/sheet1.xml"),
                relation("rId2", "worksheet", "worksheets/sheet2.xml"),
                relation("rId3", "styles", "styles.xml"),
            ]),
        ),
        ("xl/styles.xml", main("styleSheet", STYLES)),
        ("xl/worksheets/sheet1.xml", main("worksheet", &sheet(policies))),
        ("xl/worksheets/sheet2.xml", main("worksheet", &baseline_sheet(policies))),
    ];

    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in parts {
        archive.start_file(name, SimpleFileOptions::default())?;
        archive.write_all(content.as_bytes())?;
    }
    Ok(archive.finish()?.into_inner())
}

/// An XML document whose root has this name and a namespace below [`SCHEMAS`].
fn document(name: &str, space: &str, content: &str) -> String {
    format!(
        r#"<?xml version="1.0" encoding="UTF-8"?><{name} xmlns="{SCHEMAS}/{space}">{content}</{name}>"#
    )
}

/// The document that lists the media type of each part.
fn content_types() -> String {
    let media = "application/vnd.openxmlformats";
    let parts = [
        ("workbook", "sheet.main"),
        ("styles", "styles"),
        ("worksheets/sheet1", "worksheet"),
        ("worksheets/sheet2", "worksheet"),
    ];

    let mut types =
        format!(r#"<Default Extension="rels" ContentType="{media}-package.relationships+xml"/>"#);
    for (part, kind) in parts {
        let _ = write!(
            types,
            r#"<Override PartName="/xl/{part}.xml" ContentType="{media}-officedocument.spreadsheetml.{kind}+xml"/>"#
        );
    }
    document("Types", "package/2006/content-types", &types)
}

/// The visible sheet: a frozen header, and a row for each policy or amendment.
fn sheet(policies: &[Object]) -> String {
    let (columns, omitted) = columns(policies);
    let mut xml = String::from(
        r#"<sheetViews><sheetView workbookViewId="0"><pane ySplit="1" topLeftCell="A2" activePane="bottomLeft" state="frozen"/></sheetView></sheetViews><cols>"#,
    );
    for ((field, _), number) in columns.iter().zip(1..) {
        let width = if ["title", "description"].contains(field) { 50 } else { 18 };
        let style = if is_day(field) { DATE } else { TEXT };
        let _ = write!(
            xml,
            r#"<col min="{number}" max="{number}" width="{width}" style="{style}" customWidth="1"/>"#
        );
    }

    xml += r#"</cols><sheetData><row r="1">"#;
    for (index, (_, header)) in columns.iter().enumerate() {
        xml += &text_cell(&format!("{}1", letters(index)), HEADER, header);
    }
    if omitted > 0 {
        let note = format!("Fields not exported for lack of room ({omitted})");
        xml += &text_cell(&format!("{}1", letters(columns.len())), HEADER, &note);
    }

    for (policy, row) in policies.iter().zip(2..) {
        let _ = write!(xml, r#"</row><row r="{row}">"#);
        for (index, (field, _)) in columns.iter().enumerate() {
            let Some(value) = policy.get(*field) else { continue };
            // Only in an amendment does null mean something: it removes the field.
            if !value.is_null() || policy.contains_key(FROM) {
                xml += &cell(&format!("{}{row}", letters(index)), field, value);
            }
        }
    }
    xml + "</row></sheetData>"
}

/// The hidden sheet that lets an import tell which cells were edited. See [`Baseline`].
fn baseline_sheet(policies: &[Object]) -> String {
    // Two exports with equal values are still separate starting points.
    let export_id = jiff::Timestamp::now().to_string();
    let rows = policies.iter().map(|policy| Baseline::cells(&export_id, policy));
    let mut xml = String::from("<sheetData>");
    for ([key, digests], row) in rows.filter(|cells| cells.iter().all(|text| fits(text))).zip(1..) {
        let key = text_cell(&format!("A{row}"), TEXT, &key);
        let digests = text_cell(&format!("B{row}"), TEXT, &digests);
        let _ = write!(xml, r#"<row r="{row}">{key}{digests}</row>"#);
    }
    xml + "</sheetData>"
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

/// A field's value in the cell with the reference `at`, such as `C7`.
fn cell(at: &str, field: &str, value: &Value) -> String {
    let day = value.as_str().and_then(|text| text.parse::<Date>().ok());
    if let Some(day) = day.filter(|day| is_day(field) && day.year() > 1900) {
        return format!(
            r#"<c r="{at}" s="{DATE}"><v>{}</v></c>"#,
            (day - date(1899, 12, 30)).get_days()
        );
    }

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
    text_cell(at, TEXT, if fits(&text) { &text } else { OMITTED })
}

/// Whether spreadsheet programs keep a text as it is.
fn fits(text: &str) -> bool {
    let is_lost = |c: char| match c {
        '\t'..='\r' => false,
        '\u{fffe}' | '\u{ffff}' => true,
        _ => c.is_control(),
    };

    // A spreadsheet would decode a text such as `_x000D_`.
    let has_escape = text
        .split("_x")
        .skip(1)
        .any(|rest| rest.get(4..5) == Some("_") && u16::from_str_radix(&rest[..4], 16).is_ok());
    // No text has more UTF-16 units than bytes.
    let is_short = text.len() <= CELL_UNITS_MAX || text.encode_utf16().count() <= CELL_UNITS_MAX;
    is_short && !text.contains(is_lost) && !has_escape
}

fn text_cell(at: &str, style: u8, text: &str) -> String {
    let text = escape(text.replace("\r\n", "\n").replace('\r', "\n"));
    // XML cannot hold Word's line and page breaks.
    let text = text.replace('\u{b}', "_x000B_").replace('\u{c}', "_x000C_");
    format!(
        r#"<c r="{at}" s="{style}" t="inlineStr"><is><t xml:space="preserve">{text}</t></is></c>"#
    )
}
