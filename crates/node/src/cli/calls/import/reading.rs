//! The lines of an import's output that say how the file was read, and what that does to policies.
//!
//! If the file is a later version of an earlier import's list, it continues that source. The lines also give policies' standings
//! today, such as "in force" or "ended".

use std::collections::BTreeMap;

use fasti_import::{Continued, Report, SheetReading, typed_name};
use fasti_policy::{Standing, StandingWords};
use serde_json::json;

use crate::cli::print::{self, clean};

/// The source that the file continues. An iCalendar file under its own name has no choices to continue.
pub(super) fn source(report: &Report) -> String {
    let Some(Continued { source, by_content }) = &report.continues else { return String::new() };
    let name = source
        .as_ref()
        .map_or_else(|| "an earlier source".into(), |name| format!("the source {name:?}"));
    match (by_content, report.sheets.is_empty()) {
        (true, _) => format!(
            "continues {name}, recognized by its content; to find missing rows, name it with --source\n"
        ),
        (false, false) => format!("continues {name}\n"),
        (false, true) => String::new(),
    }
}

/// Such as `effect: 40 in force, 3 ended, 1 goes out of force`. Empty for events.
pub(super) fn effect(report: &Report) -> String {
    if report.standings.is_empty() && report.out_of_force == 0 {
        return String::new();
    }

    // The report has the standings by name. Parsing them sorts them in the order of the enum.
    let standings = report.standings.iter().filter_map(|(name, count)| {
        Some((serde_json::from_value::<Standing>(json!(name)).ok()?, count))
    });
    let mut parts = Vec::new();
    for (standing, count) in BTreeMap::from_iter(standings) {
        parts.push(format!("{count} {}", StandingWords::Plain.of(standing)));
    }

    for (count, one, many) in [
        (report.into_force, "goes into force", "go into force"),
        (report.out_of_force, "goes out of force", "go out of force"),
        (report.pending, "awaits approval", "await approval"),
        (report.kept, "keeps later edits", "keep later edits"),
    ] {
        if count > 0 {
            parts.push(format!("{count} {}", if count == 1 { one } else { many }));
        }
    }
    format!("effect: {}\n", parts.join(", "))
}

/// A sheet's date order and time zone, and the meaning of each column. A dry run also shows the first rows.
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
    if dry_run {
        for row in &sheet.preview {
            let fields = row.iter().map(|(name, value)| format!("{}={value}", typed_name(name)));
            text += &format!("  preview: {}\n", clean(&Vec::from_iter(fields).join(" ")));
        }
    }
    text
}
