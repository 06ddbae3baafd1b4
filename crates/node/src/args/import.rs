//! The options for importing spreadsheets and for checking imported events.

use std::path::PathBuf;

use clap::Args;
use fasti_import::dates::DateOrder;

use super::times::Zone;

/// The facts that a file may not reveal about itself.
#[derive(Debug, Default, Args)]
pub struct FileFormatArgs {
    /// The order of ambiguous dates such as 1/2/2027: dmy, mdy or ymd [default: as the file's other dates show]
    #[arg(long, value_name = "ORDER")]
    pub date_order: Option<DateOrder>,
    /// The text's encoding, such as windows-1250 or gbk [default: Unicode, or else windows-1252]
    #[arg(long, value_name = "NAME")]
    pub encoding: Option<String>,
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
