//! Prints how a spreadsheet was read.

use fasti_import::{SheetReading, typed_name};

use crate::cli::print::{self, clean};

/// A dry run also shows the first rows.
pub(super) fn describe(sheet: &SheetReading, dry_run: bool) -> String {
    let name = if sheet.name.is_empty() { "CSV".into() } else { format!("sheet {:?}", sheet.name) };
    if let Some(reason) = &sheet.skipped {
        return format!("{name}: skipped ({reason})\n");
    }
    let order = sheet.date_order.map_or_else(
        || "dates are unambiguous".into(),
        |order| format!("date order {}", print::word(order)),
    );
    let zone =
        sheet.time_zone.as_ref().map(|zone| format!(", time zone {zone}")).unwrap_or_default();
    let mut text = format!("{name}: {order}{zone}\n");
    for column in &sheet.columns {
        let meaning = match column.meaning.as_str() {
            "skip" => "not imported",
            "text" => "text only",
            field => typed_name(field),
        };
        let hidden = if column.hidden { " (hidden)" } else { "" };
        text += &format!("  {} {:?}{hidden}: {meaning}\n", column.letter, column.name);
    }
    for row in sheet.preview.iter().filter(|_| dry_run) {
        let fields =
            Vec::from_iter(row.iter().map(|(name, value)| format!("{}={value}", typed_name(name))));
        text += &format!("  preview: {}\n", clean(&fields.join(" ")));
    }
    text
}
