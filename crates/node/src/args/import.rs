//! The options for importing spreadsheets and for checking imported events.

use std::path::PathBuf;

use clap::Args;
use fasti_dates::DateOrder;
#[cfg(feature = "add-ons")]
use fasti_import::Status;

use super::times::Zone;

/// The facts that a file may not reveal about itself.
#[derive(Debug, Default, Args)]
pub struct FileFormatArgs {
    /// The order of ambiguous dates such as 1/2/2027: dmy, mdy or ymd [default: as in the last import, or as the file's other dates show]
    #[arg(long, value_name = "ORDER")]
    pub date_order: Option<DateOrder>,
    /// The text's encoding, such as windows-1250 or gbk [default: Unicode, or else a guess, with a warning]
    #[arg(long, value_name = "NAME")]
    pub encoding: Option<String>,
    /// Give a column, by name or letter, a meaning: a field, text, skip or auto (repeatable)
    #[arg(long, value_name = "NAME=FIELD", value_parser = column)]
    pub column: Vec<(String, String)>,
    /// Give a value in the status column a meaning: current, draft, ended or skip; for events, confirmed, tentative, canceled or skip (repeatable)
    #[cfg(feature = "add-ons")]
    #[arg(long, value_name = "VALUE=MEANING", value_parser = status)]
    pub status: Vec<(String, Status)>,
    /// Accepted so that the command can say what this build lacks
    #[cfg(not(feature = "add-ons"))]
    #[arg(long, hide = true)]
    status: Vec<String>,
    /// The number of the row with the column names, or none [default: the first row that has them]
    #[arg(long, value_name = "ROW", value_parser = header_row)]
    pub header_row: Option<usize>,
    /// Read only this sheet (repeatable)
    #[arg(long, value_name = "NAME")]
    pub sheet: Vec<String>,
    /// Leave out this sheet (repeatable)
    #[arg(long, value_name = "NAME")]
    pub skip_sheet: Vec<String>,
    /// Read hidden sheets, rows and columns
    #[arg(long)]
    pub include_hidden: bool,
}

/// The options for importing a list again.
#[derive(Debug, Default, Args)]
pub struct SourceArgs {
    /// The name under which the node remembers this list's rows, columns and sheets [default: the file's name]
    #[arg(long, value_name = "NAME", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub source: Option<String>,
    /// Cancel the items from this source that the file no longer has
    #[arg(long)]
    pub cancel_missing: bool,
    /// Continue the source even if the file shares no row with it
    #[arg(long)]
    pub same_list: bool,
    /// For rows that an earlier import stored under another UID or ID: update those, or add new ones
    #[arg(long, value_name = "CHOICE", value_parser = ["keep", "new"])]
    pub changed_ids: Option<String>,
}

/// `fasti policy export`
#[derive(Debug, Args)]
pub struct PolicyExportArgs {
    /// The xlsx file to write, or - for standard output
    #[arg(long, short, value_name = "FILE")]
    pub output: PathBuf,
}

/// `fasti policy import`
#[derive(Debug, Args)]
pub struct PolicyImportArgs {
    /// The CSV or xlsx file, or - for standard input
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Show the result, and change nothing
    #[arg(long)]
    pub dry_run: bool,
    /// The date order and encoding.
    #[command(flatten)]
    pub format: FileFormatArgs,
    /// Replace later edits and other lists' policies, and clear the fields whose cells are empty
    #[arg(long)]
    pub overwrite: bool,
    /// Read a later first day of a running policy as an amendment from that day
    #[arg(long)]
    pub amend: bool,
    /// Put this text before each ID, to keep apart lists that use the same numbers
    #[arg(long, value_name = "TEXT")]
    pub id_prefix: Option<String>,
    /// The source.
    #[command(flatten)]
    pub source: SourceArgs,
    /// The reason.
    #[command(flatten)]
    pub reason: super::ReasonArgs,
}

/// `fasti event check`
#[derive(Debug, Args)]
pub struct CheckArgs {
    /// The events to check [default: all]
    #[arg(value_name = "UID")]
    pub uids: Vec<String>,
    /// Apply the zones and rules that are understood now
    #[arg(long)]
    pub repair: bool,
    /// The time zone for events whose zone is still unknown
    #[arg(long, value_name = "ZONE")]
    pub time_zone: Option<Zone>,
}

fn column(text: &str) -> Result<(String, String), &'static str> {
    let (name, field) = text
        .rsplit_once('=')
        .ok_or("expected NAME=FIELD, such as \"Short name=title\" or D=skip")?;
    Ok((name.into(), field.into()))
}

fn header_row(text: &str) -> Result<usize, &'static str> {
    let number = if text.eq_ignore_ascii_case("none") { "0" } else { text };
    number.parse().map_err(|_| "expected the number of a row, or none")
}

#[cfg(feature = "add-ons")]
fn status(text: &str) -> Result<(String, Status), &'static str> {
    let pair = text
        .rsplit_once('=')
        .and_then(|(value, meaning)| Some((value.into(), meaning.parse().ok()?)));
    pair.ok_or("expected VALUE=MEANING, where MEANING is current, draft, ended, confirmed, tentative, canceled or skip")
}
