//! Finds the *open* choices: those that another source has made about a file's columns and sheets, and that this import has not.
//!
//! A source's [`Mapping`] has its user's choices. If `March.xlsx` skipped the column Salary, and `April.xlsx` has that column too,
//! then `--column "Salary=skip"` is open.
//!
//! A column's meaning is a field, custom text, or [`SKIP`]. A column that fills no field is skipped unless the layout keeps it as
//! text. In [`Options`], `mapping` has the choices of this import's flags, and `remembered` has those of the file's own source.

use crate::mapping::{Mapping, SKIP, is_same_name, name_key};
use crate::options::Options;
use crate::reading::typed_name;
use crate::summary::Summary;

/// The meanings of columns that keep data from other offices.
const PRIVACY: [&str; 3] = [SKIP, "private", "sensitivity"];

/// A source's choice that would change how the file is read.
pub(super) struct Choice {
    /// Such as `the column "Salary"`.
    pub(super) subject: String,
    /// The command-line flag that makes it.
    pub(super) flag: String,
    /// Whether it keeps data from other offices.
    pub(super) is_private: bool,
}

/// A source's choices about this file that the import has not made for itself. `shares_rows` says whether the file has any
/// of that source's rows.
pub(super) fn open_choices(
    other: &Mapping,
    shares_rows: bool,
    options: &Options,
    file: &Summary,
) -> Vec<Choice> {
    let Options { mapping: chosen, remembered, .. } = options;
    let mut open = open_columns(other, shares_rows, options, file);
    open.extend(open_sheets(other, options, file));

    let has_zone =
        options.zone.is_some() || chosen.time_zone.is_some() || remembered.time_zone.is_some();
    if let Some(zone) = &other.time_zone
        && !has_zone
        && *zone != options.default_zone
    {
        open.push(Choice {
            subject: "the time zone".into(),
            flag: format!("--time-zone {zone}"),
            is_private: false,
        });
    }

    let has_prefix = chosen.id_prefix.is_some() || remembered.id_prefix.is_some();
    if let Some(text) = &other.id_prefix
        && shares_rows
        && !has_prefix
    {
        open.push(Choice {
            subject: "the prefix of IDs".into(),
            flag: format!("--id-prefix {text:?}"),
            is_private: false,
        });
    }
    open
}

/// The file's columns to which the other source would give another meaning.
fn open_columns(
    other: &Mapping,
    shares_rows: bool,
    options: &Options,
    file: &Summary,
) -> Vec<Choice> {
    let settled = &options.mapping.names() | &options.remembered.names();
    let others_names = other.names();
    // A list that has lost a private column may have it under a new name.
    let lost = if shares_rows { lost_private_meaning(other, file) } else { None };

    let mut open = Vec::new();
    for column in file.sheets.iter().flat_map(|sheet| &sheet.columns) {
        let name = name_key(&column.name);
        let is_new = !others_names.contains(&name);
        // Any new column may be a skipped one under another name. A renamed "Private" column is one whose name is no longer
        // recognized, unlike a new one such as Notes.
        let is_unrecognized = column.meaning == SKIP;
        let renamed = match lost {
            Some(meaning) if meaning == SKIP || is_unrecognized => is_new.then_some(meaning),
            _ => None,
        };
        let Some(meaning) = other.column(&column.name).or(renamed) else { continue };

        let is_made = column.meaning == meaning
            || settled.contains(&name)
            || options.mapping.column(&column.letter).is_some();
        if !is_made {
            let flag = format!("--column \"{}={}\"", column.name, typed_name(meaning));
            let subject = format!("the column {:?}", column.name);
            open.push(Choice { subject, flag, is_private: PRIVACY.contains(&meaning) });
        }
    }
    open
}

/// The meaning of the first of a source's private columns that the file lacks.
fn lost_private_meaning<'a>(other: &'a Mapping, file: &Summary) -> Option<&'a str> {
    let mut columns = other.columns.iter().chain(other.last_read.values().flatten());
    let (_, meaning) = columns.find(|(name, meaning)| {
        PRIVACY.contains(&meaning.as_str()) && !file.names.contains(&name_key(name))
    })?;
    Some(meaning)
}

/// The sheets that this import would read, and the other source would skip.
fn open_sheets(other: &Mapping, options: &Options, file: &Summary) -> Vec<Choice> {
    let shares_sheet = other.sheets.keys().any(|name| file.names.contains(&name_key(name)));
    if !shares_sheet {
        return Vec::new();
    }

    let open = file.sheets.iter().filter(|sheet| {
        let decides = |own: &Mapping| {
            own.selects_sheets() || own.sheets.keys().any(|name| is_same_name(name, &sheet.name))
        };
        let is_decided = decides(&options.mapping) || decides(&options.remembered);
        sheet.skipped.is_none() && !other.reads_sheet(&sheet.name) && !is_decided
    });
    open.map(|sheet| Choice {
        subject: format!("the sheet {:?}", sheet.name),
        flag: format!("--skip-sheet {:?}", sheet.name),
        is_private: true,
    })
    .collect()
}
