//! Combines the choices of this import's flags with those that the file's source remembers, for the source to keep.
//!
//! In [`Options`], `mapping` has the flags and `remembered` has the earlier choices. A column's meaning is a field, `text` or
//! `skip`. The meaning [`AUTO`] forgets a choice.

use fasti_calendar::reader::{Finding, Remedy};

use crate::error::Error;
use crate::mapping::{AUTO, Mapping, is_repeatable, is_same_name};
use crate::options::Options;
use crate::output::Output;
use crate::reading::{SheetReading, typed_name};
use crate::table::columns::Layout;
use crate::table::sheet::Sheet;

/// The remembered choices, with those of this run except for its columns.
pub(super) fn choose_all_but_columns(
    sheets: &[Sheet],
    options: &Options,
) -> Result<Mapping, Error> {
    let flags = &options.mapping;
    let mut combined = options.remembered.clone();
    if flags.selects_sheets() {
        combined.sheets.clear();
    }
    for (name, is_read) in &flags.sheets {
        let Some(sheet) = sheets.iter().find(|sheet| is_same_name(&sheet.name, name)) else {
            let names =
                sheets.iter().map(|sheet| sheet.name.clone()).filter(|name| !name.is_empty());
            return Err(Error::unknown("sheet", name, names));
        };
        combined.sheets.insert(sheet.name.clone(), *is_read);
    }

    combined.date_order = options.date_order.or(flags.date_order).or(combined.date_order);
    combined.time_zone = options.zone.clone().or(flags.time_zone.clone()).or(combined.time_zone);
    // Only "no header" is remembered. A header is found again by its names.
    combined.header_row = flags.header_row.or(combined.header_row).filter(|row| *row == 0);
    combined.id_prefix =
        flags.id_prefix.clone().or(combined.id_prefix).filter(|text| !text.is_empty());
    combined.statuses.retain(|old, _| !flags.statuses.keys().any(|new| is_same_name(old, new)));
    combined.statuses.extend(flags.statuses.clone());
    Ok(combined)
}

/// Adds this run's columns to the remembered ones, by name if possible, because a later file may move them.
pub(super) fn choose_columns(
    combined: &mut Mapping,
    sheets: &[SheetReading],
    layout: &Layout,
    options: &Options,
    output: &mut Output<'_>,
) -> Result<(), Error> {
    let mut added = Vec::new();
    for (typed, meaning) in &options.mapping.columns {
        let meaning = layout.meaning(meaning).ok_or_else(|| {
            Error::unknown("field", meaning, layout.meanings().map(|name| typed_name(name).into()))
        })?;

        // A column that is no longer in the file can still be reassigned or forgotten.
        let mut names = names_for(sheets, typed);
        let mut last_read =
            options.remembered.last_read.values().flat_map(|columns| columns.keys());
        let forgets_last_read = meaning == AUTO && last_read.any(|name| is_same_name(name, typed));
        if forgets_last_read || options.remembered.column(typed).is_some() {
            names.push(typed.clone());
        }
        if names.is_empty() {
            let all = sheets.iter().flat_map(|sheet| &sheet.columns);
            return Err(Error::unknown("column", typed, all.map(|column| column.name.clone())));
        }

        combined.columns.retain(|name, old_meaning| {
            let is_replaced = old_meaning == meaning && !is_repeatable(meaning);
            !is_replaced && !names.iter().any(|new| is_same_name(new, name))
        });
        if meaning != AUTO {
            added.extend(names.into_iter().map(|name| (name, meaning.to_owned())));
        }
    }
    combined.columns.extend(added);

    let lost = combined.columns.iter().filter(|(name, _)| names_for(sheets, name).is_empty());
    for (name, meaning) in lost {
        let reason = format!(
            "the column {name:?}, which an earlier import set to {meaning}, is not in the file"
        );
        let options = format!("to forget it, add --column \"{name}=auto\"");
        let warning =
            Finding::warning(1, reason).advising(Remedy::ForgetColumn(name.clone()), &options);
        output.report(None, vec![warning]);
    }
    Ok(())
}

/// For each sheet that has the column that the user `typed`, the name under which to remember it. A letter becomes the
/// column's name, unless several columns share that.
fn names_for(sheets: &[SheetReading], typed: &str) -> Vec<String> {
    let mut names = Vec::new();
    for SheetReading { columns, .. } in sheets {
        let count =
            |name: &str| columns.iter().filter(|column| is_same_name(&column.name, name)).count();
        if count(typed) > 0 {
            names.push(typed.to_owned());
        } else if let Some(column) =
            columns.iter().find(|column| is_same_name(&column.letter, typed))
        {
            let name = if count(&column.name) == 1 { &column.name } else { &column.letter };
            names.push(name.clone());
        }
    }
    names
}
