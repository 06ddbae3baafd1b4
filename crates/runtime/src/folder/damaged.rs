//! The directories in which `fasti repair` keeps the damaged files and its report.

use std::fs::{self, File};
use std::io::BufReader;
use std::path::Path;

use fasti_api::services::RepairRecord;
use fasti_base::disk::{Disk, Table};
use serde::Deserialize;

/// Followed by the time of the repair.
pub const PREFIX: &str = "damaged-";
pub const REPORT: &str = "report.txt";
/// The last readable version of each affected event, in JSCalendar, one per line.
pub const EVENTS: &str = "events.jsonl";

#[derive(Deserialize)]
struct Event {
    uid: String,
}

/// The repairs whose directories still exist, oldest first.
pub(crate) fn repairs(dir: &Path, disk: &dyn Disk) -> Vec<RepairRecord> {
    let files = fs::read_dir(dir).into_iter().flatten().flatten();
    let names = files.filter_map(|file| file.file_name().into_string().ok());
    let mut names: Vec<String> = names.filter(|name| name.starts_with(PREFIX)).collect();
    names.sort();
    let record = |directory: String| RepairRecord {
        absent_events: count_absent_events(&dir.join(&directory).join(EVENTS), disk),
        directory,
    };
    names.into_iter().map(record).collect()
}

/// The number of a repair's saved events that the database still lacks. Stops at the first unreadable line.
fn count_absent_events(path: &Path, disk: &dyn Disk) -> usize {
    let Ok(file) = File::open(path) else { return 0 };
    let events = serde_json::Deserializer::from_reader(BufReader::new(file)).into_iter::<Event>();
    let uids = events.map_while(Result::ok).map(|event| event.uid);
    uids.filter(|uid| matches!(disk.get(Table::Views, uid.as_bytes()), Ok(None))).count()
}
