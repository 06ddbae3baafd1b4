//! `fasti repair`: replaces a stopped node's damaged database with one built from its readable data.
//!
//! All work happens in a subdirectory. One rename then replaces the database, so an interrupted repair can be repeated.

mod rebuild;
mod report;

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use fasti_api::Record;
use fasti_base::person::PersonRole;
use fasti_runtime::folder::audit::AuditLog;
use fasti_runtime::folder::documents::{self, Verified};
use fasti_runtime::folder::{self, damaged, keys, trial};
use fasti_store::{CACHE_BYTES, OpenError, Store};
use jiff::Timestamp;

use self::report::{Loss, Report};
use crate::cli::print;

const WORK: &str = ".repairing";
const DATABASE: &str = Store::FILES[0];
const UNREPAIRABLE: &str = "too little of the database is readable, and nothing was changed; in a new directory, run `fasti \
                            restore` with a backup, or `fasti recover` with a copy of office.key";

pub(crate) fn repair(dir: &Path, dry_run: bool, json: bool) -> anyhow::Result<String> {
    if !folder::has_node(dir) && keys::exists(dir) {
        bail!(
            "{DATABASE} is missing; put it back, or run `fasti restore` with a backup in a new directory, or `fasti recover`"
        );
    }
    folder::require_node(dir)?;
    let report = Store::while_locked(dir, || run(dir, dry_run))??;
    Ok(if json {
        print::pretty(&serde_json::to_value(&report)?)
    } else {
        report.text(report::SHOWN_MAX)
    })
}

/// Checks a copy of the database. If it is damaged, *salvages* the readable rows into a new one. If rows were lost, *rebuilds*
/// the calendar from the salvaged log.
fn run(dir: &Path, dry_run: bool) -> anyhow::Result<Report> {
    let key = keys::read(dir)?;
    folder::keep_private(dir)?;
    if dir.join(WORK).exists() {
        fs::remove_dir_all(dir.join(WORK))?;
    }
    let work = tempfile::Builder::new().prefix(WORK).rand_bytes(0).tempdir_in(dir);
    let work = work.with_context(|| format!("cannot write to {}", dir.display()))?;
    let copy = work.path().join("copy");
    let salvage = work.path().join("salvage");
    let rebuilt = work.path().join("rebuilt");
    // This one outlasts the repair, with the damaged files and the report.
    let kept = work.path().join("kept");
    // The new database would belong to this user, and the node could not open it.
    if work.path().metadata()?.uid() != dir.join(DATABASE).metadata()?.uid() {
        bail!("run this command as the owner of {DATABASE}, as in `sudo -u fasti fasti repair`");
    }

    let documents = Verified::of_directory(dir)?;
    let mut report = Report { dry_run, ..Report::default() };
    report.damaged_documents = documents.damaged.len();
    match find_damage(dir, &copy, &key)? {
        Finding::Damage(what) => report.damage = Some(what),
        Finding::Intact(store) => {
            report.add_all(Loss::Documents, documents.lacking(&*store)?);
            if !dry_run {
                documents.set_aside(dir)?;
            }
            return Ok(report);
        }
    }

    fs::remove_dir_all(&copy)?;
    folder::make(&kept)?;
    let salvaged = Store::salvage(dir, &salvage)?.context(UNREPAIRABLE)?;
    report.corrected_pages = salvaged.corrected_pages;
    let result = if salvaged.is_complete() && opens(&salvaged.store, &key).is_ok() {
        report.entries = fasti_replication::log::count(&salvaged.store)?.into();
        report.add_all(Loss::Documents, documents.lacking(&salvaged.store)?);
        salvage
    } else {
        let can_run = rebuild::rebuild(&salvaged, &documents, &key, &rebuilt, &kept, &mut report)?;
        anyhow::ensure!(can_run, UNREPAIRABLE);
        rebuilt
    };
    drop(salvaged);
    // Closing a store merges its journal into the database, and only the database is installed.
    if result.join(folder::JOURNAL).exists() {
        bail!("could not finish writing the database: free some disk space and try again");
    }

    if !dry_run {
        documents.set_aside(dir)?;
        install(dir, &result, &kept, &mut report)?;
    }
    Ok(report)
}

enum Finding {
    Intact(Box<Store>),
    Damage(String),
}

/// Checks a copy, because opening a database writes to it.
fn find_damage(dir: &Path, copy: &Path, key: &[u8; 32]) -> anyhow::Result<Finding> {
    use io::ErrorKind::{NotFound, PermissionDenied, QuotaExceeded, StorageFull};
    folder::make(copy)?;
    for name in Store::FILES {
        let Err(error) = fs::copy(dir.join(name), copy.join(name)) else { continue };
        match error.kind() {
            NotFound => {}
            StorageFull | QuotaExceeded => {
                bail!("a repair needs free space of three times the size of {DATABASE}")
            }
            PermissionDenied => bail!("no permission to read {name}; check its owner"),
            _ => return Ok(Finding::Damage(format!("cannot read {name}: {error}"))),
        }
    }
    let store = match Store::open_verified(copy, CACHE_BYTES) {
        Ok(store) => store,
        Err(OpenError::Damaged { what, .. }) => return Ok(Finding::Damage(what)),
        // The salvage tells a damaged format number from an unsupported one.
        Err(OpenError::Foreign { .. } | OpenError::Older { .. } | OpenError::Newer { .. }) => {
            return Ok(Finding::Damage("its header is unreadable".into()));
        }
        Err(error) => return Err(error.into()),
    };
    Ok(match store.check().map_err(anyhow::Error::from).and_then(|()| opens(&store, key)) {
        Ok(()) => Finding::Intact(Box::new(store)),
        Err(error) => Finding::Damage(
            store.condition().damage().map_or_else(|| format!("{error:#}"), str::to_owned),
        ),
    })
}

/// Fails unless a node could start on this store.
fn opens(store: &Store, key: &[u8; 32]) -> anyhow::Result<()> {
    trial::frontier(Arc::new(store.snapshot()?), store.meta().network, key).map(drop)
}

/// Keeps the damaged files with the report, and then replaces them.
fn install(dir: &Path, result: &Path, kept: &Path, report: &mut Report) -> anyhow::Result<()> {
    let now = Timestamp::now();
    let destination =
        dir.join(format!("{}{}", damaged::PREFIX, now.strftime("%Y-%m-%dT%H%M%S%.3fZ")));
    report.kept = Some(destination.display().to_string());
    let files: Vec<_> = Store::FILES.into_iter().filter(|name| dir.join(name).exists()).collect();
    for name in &files {
        let from = dir.join(name);
        let to = kept.join(name);
        fs::hard_link(&from, &to)
            .or_else(|_| fs::copy(&from, &to).and_then(|_| File::open(&to)?.sync_all()))
            .with_context(|| format!("cannot keep {name}"))?;
    }
    documents::keep(dir, kept).context("cannot keep the documents")?;
    for (name, text) in
        [(damaged::REPORT, report.text(usize::MAX)), (damaged::ENTRIES, report.entries.to_string())]
    {
        let mut file = File::create(kept.join(name))?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
    }
    File::open(kept)?.sync_all()?;
    fs::rename(kept, &destination)?;
    File::open(dir)?.sync_all()?;

    // The damaged files are safe now, so the new database can take their place.
    fs::rename(result.join(DATABASE), dir.join(DATABASE))?;
    File::open(dir)?.sync_all()?;
    for name in files.into_iter().rev().filter(|name| *name != DATABASE) {
        fs::remove_file(dir.join(name))?;
    }
    File::open(dir)?.sync_all()?;

    record_in_audit_log(dir, now, &destination);
    Ok(())
}

/// The repair is complete by now, so a failure is only a warning.
fn record_in_audit_log(dir: &Path, now: Timestamp, destination: &Path) {
    let record = Record {
        time: now.strftime("%Y-%m-%dT%H:%M:%S%.3fZ").to_string(),
        person: None,
        role: Some(PersonRole::Operator),
        from: "local".into(),
        request: "fasti repair".into(),
        did: format!("repaired the database; the report is in {}", destination.display()),
        status: 200,
        refused: None,
        unrecorded: 0,
    };
    if let Err(error) = AuditLog::new(dir, None).write(&record) {
        anstream::eprintln!("warning: cannot write the audit log: {error}");
    }
}
