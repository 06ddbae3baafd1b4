//! Prints how a file was read, and its effect.

use std::collections::BTreeMap;

use fasti_core::policy::{Standing, StandingWords};
use fasti_import::{Continued, Report, SheetReading, typed_name};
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
    let standings = report.standings.iter().filter_map(|(name, count)| {
        Some((serde_json::from_value::<Standing>(json!(name)).ok()?, count))
    });
    let standings = BTreeMap::from_iter(standings)
        .into_iter()
        .map(|(standing, count)| format!("{count} {}", StandingWords::Plain.of(standing)));
    let changes = [
        (report.into_force, "goes into force", "go into force"),
        (report.out_of_force, "goes out of force", "go out of force"),
        (report.pending, "awaits approval", "await approval"),
        (report.kept, "keeps later edits", "keep later edits"),
    ];
    let changes = changes.into_iter().filter(|(count, ..)| *count > 0);
    let changes = changes
        .map(|(count, one, many)| format!("{count} {}", if count == 1 { one } else { many }));
    match report.standings.is_empty() && report.out_of_force == 0 {
        true => String::new(),
        false => format!("effect: {}\n", Vec::from_iter(standings.chain(changes)).join(", ")),
    }
}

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
