//! The directories in which `fasti repair` keeps the damaged files and its report.
//!
//! They may have the only copy of lost data, so an erasure removes only what it covers. The damaged database is an exception,
//! because it cannot be edited. It goes whole, unless a legal hold may cover some of its data.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fasti_api::services::RepairRecord;
use fasti_base::disk::{Disk, Table};
use fasti_core::Core;
use fasti_query::Reader;
use fasti_state::backup;
use fasti_store::Store;
use serde::Deserialize;
use serde_json::json;

use super::{documents, keys, trial};

/// Followed by the time of the repair.
pub const PREFIX: &str = "damaged-";
pub const REPORT: &str = "report.txt";
/// The last readable version of each affected event, in JSCalendar, one per line.
pub const EVENTS: &str = "events.jsonl";
/// The number of log entries after the repair. An erasure among those is older than the saved events.
pub const ENTRIES: &str = "entries";
/// Exists while the directory may have data that the node has destroyed.
const OUTDATED: &str = "outdated";

#[derive(Deserialize)]
struct Event {
    uid: String,
}

/// The repairs whose directories still exist, oldest first.
pub(crate) fn repairs(dir: &Path, disk: &dyn Disk) -> Vec<RepairRecord> {
    let record = |kept: PathBuf| RepairRecord {
        absent_events: count_absent_events(&kept.join(EVENTS), disk),
        directory: kept.file_name().unwrap_or_default().to_string_lossy().into_owned(),
    };
    directories(dir).into_iter().map(record).collect()
}

/// Removes erased data from every repair's directory, after the node has destroyed data.
pub(crate) fn remove_erased(dir: &Path, store: &Store) {
    for kept in directories(dir) {
        if let Err(error) = File::create(kept.join(OUTDATED)) {
            tracing::warn!(%error, "cannot write to a repair's directory");
        }
    }
    retry_removals(dir, store);
}

/// Repeats the removals that have failed, or that a legal hold has prevented.
pub(crate) fn retry_removals(dir: &Path, store: &Store) {
    for kept in directories(dir).iter().filter(|kept| kept.join(OUTDATED).exists()) {
        if let Err(error) = remove_erased_from(dir, kept, store) {
            tracing::warn!(
                error = format!("{error:#}"),
                "erased data stays in a repair's directory"
            );
        }
    }
}

fn remove_erased_from(dir: &Path, kept: &Path, store: &Store) -> anyhow::Result<()> {
    // A node that is catching up may lack a hold.
    let snapshot = store.snapshot()?;
    if backup::is_catching_up(&snapshot)? {
        return Ok(());
    }
    let key = keys::read(dir)?;
    let core = trial::open_core(Arc::new(snapshot), store.meta().network, &key)?;

    let entries = fs::read_to_string(kept.join(ENTRIES)).unwrap_or_default();
    let entries = entries.parse().unwrap_or_default();
    if kept.join(EVENTS).exists() {
        remove_erased_events(kept, &core, entries)?;
    }
    if kept.join(REPORT).exists() {
        remove_erased_names(kept, &core, entries)?;
    }
    if !core.has_holds() {
        let database = Store::FILES.map(|name| kept.join(name));
        database.iter().filter(|path| path.exists()).try_for_each(fs::remove_file)?;
        fs::remove_file(kept.join(OUTDATED))?;
    }
    Ok(File::open(kept)?.sync_all()?)
}

/// Removes the documents that a policy has again, which from then on are kept and erased with that policy.
pub(crate) fn remove_returned_documents(dir: &Path, store: &Store) {
    let remove_if_returned = |path: &Path| -> anyhow::Result<()> {
        let name = path.file_name().unwrap_or_default();
        let references = Reader::office(store).document_references(documents::named_hash(path))?;
        if !references.is_empty() && dir.join(documents::FOLDER).join(name).exists() {
            fs::remove_file(path)?;
        }
        Ok(())
    };
    for kept in directories(dir) {
        let paths = documents::files(&kept).unwrap_or_default();
        if let Err(error) = paths.iter().try_for_each(|path| remove_if_returned(path)) {
            tracing::warn!(%error, "cannot remove a document from a repair's directory");
        }
    }
}

fn directories(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let named = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(PREFIX));
    let mut paths: Vec<PathBuf> = named.map(|entry| entry.path()).collect();
    paths.retain(|path| path.is_dir());
    paths.sort();
    paths
}

/// Rewrites the file of saved events without the erased ones, and removes the rescued documents that only those have.
fn remove_erased_events(kept: &Path, core: &Core, entries: u64) -> anyhow::Result<()> {
    let rescued = documents::files(kept)?;
    let mut of_erased = Vec::new();
    let mut of_remaining = Vec::new();
    let unfinished = kept.join(EVENTS).with_extension("new");
    let mut rest = BufWriter::new(File::create(&unfinished)?);
    for line in BufReader::new(File::open(kept.join(EVENTS))?).lines() {
        let line = line?;
        let attached = rescued.iter().filter(|path| {
            documents::named_hash(path).is_some_and(|hash| line.contains(&hash.to_string()))
        });
        if serde_json::from_str(&line).is_ok_and(|event| core.has_erased(&event, entries)) {
            of_erased.extend(attached);
        } else {
            of_remaining.extend(attached);
            writeln!(rest, "{line}")?;
        }
    }

    // The documents go first, because only the old file tells which ones they are.
    let is_erased = |path: &&PathBuf| of_erased.contains(path) && !of_remaining.contains(path);
    rescued.iter().filter(is_erased).try_for_each(fs::remove_file)?;
    rest.into_inner()?.sync_all()?;
    Ok(fs::rename(unfinished, kept.join(EVENTS))?)
}

/// Rewrites the report without the erased events and their documents. It has one lost item on each indented line.
fn remove_erased_names(kept: &Path, core: &Core, entries: u64) -> anyhow::Result<()> {
    let is_erased = |item: &str| {
        let uid = documents::described_uid(item).unwrap_or_else(|| item.to_owned());
        core.has_erased(&json!({ "uid": uid, "title": item }), entries)
    };

    let unfinished = kept.join(REPORT).with_extension("new");
    let mut rest = BufWriter::new(File::create(&unfinished)?);
    for line in fs::read_to_string(kept.join(REPORT))?.lines() {
        if !line.strip_prefix("  ").is_some_and(is_erased) {
            writeln!(rest, "{line}")?;
        }
    }
    rest.into_inner()?.sync_all()?;
    Ok(fs::rename(unfinished, kept.join(REPORT))?)
}

/// The number of a repair's saved events that the database still lacks. Stops at the first unreadable line.
fn count_absent_events(path: &Path, disk: &dyn Disk) -> usize {
    let Ok(file) = File::open(path) else { return 0 };
    let events = serde_json::Deserializer::from_reader(BufReader::new(file)).into_iter::<Event>();
    let uids = events.map_while(Result::ok).map(|event| event.uid);
    uids.filter(|uid| matches!(disk.get(Table::Views, uid.as_bytes()), Ok(None))).count()
}
