//! Scheduled backups: takes each one, verifies it with a test restore, and deletes it after its retention period.
//!
//! The work runs on a low-priority thread, outside the engine. A backup gets its file name only after verification, so
//! every named backup is valid, and the schedule resumes from the directory listing after a restart.

mod schedule;

use std::fs;
use std::io::{self, BufWriter, Seek as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use fasti_store::{Meta, ReadError, Snapshot, Store};
use jiff::Timestamp;
use tokio::sync::OwnedMutexGuard;
use tokio::task::spawn_blocking;

use super::config::BackupConfig;
use super::services::BackupService;
use crate::folder::audit::AuditLog;
use crate::folder::unfinished::Unfinished;
use crate::folder::{backup, encryption, host, keys, trial};
use schedule::Schedule;

/// How often a due backup checks whether a node that was recovered from its key has fetched the whole log.
const REBUILD_POLL: Duration = Duration::from_secs(1);

/// The directory of an office's scheduled backups, with the settings for taking them.
struct BackupFolder {
    folder: PathBuf,
    schedule: Schedule,
    data_dir: PathBuf,
    /// The age public keys to which backups are encrypted. Empty for unencrypted backups.
    recipients: Vec<String>,
    /// The IDs of the network and the office, and the office's name.
    meta: Meta,
    audit: AuditLog,
}

/// The state of the backups' directory.
struct Survey {
    /// The time of the newest backup there, in Unix seconds.
    last: Option<i64>,
    /// Whether one disk failure would destroy both the data and its backups.
    is_on_data_disk: bool,
}

/// Takes backups as long as the node runs.
pub(crate) fn start(
    config: BackupConfig,
    recipients: Vec<String>,
    dir: &Path,
    store: &Arc<Store>,
    service: &Arc<BackupService>,
) {
    let schedule = Schedule { every: config.interval.as_secs(), keep: config.retention.as_secs() };
    let backups = Arc::new(BackupFolder {
        folder: config.dir,
        data_dir: dir.to_owned(),
        recipients,
        schedule,
        meta: store.meta().clone(),
        audit: AuditLog::new(dir, None),
    });
    service.update_schedule(|status| status.every_s = schedule.every);
    tokio::spawn(run(backups, dir.to_owned(), Arc::clone(store), Arc::clone(service)));
}

async fn run(
    backups: Arc<BackupFolder>,
    dir: PathBuf,
    store: Arc<Store>,
    service: Arc<BackupService>,
) {
    let mut failures = 0;
    let mut last_taken = None;
    loop {
        let pause = match backups.back_up_if_due(&dir, &store, &service, &mut last_taken).await {
            Ok(pause) => {
                failures = 0;
                pause
            }
            Err(error) => {
                failures += 1;
                let pause = backups.schedule.pause_after(failures);
                let seconds = pause.as_secs();
                tracing::error!("the backup failed: {error:#}; retrying in {seconds} s");
                service.update_schedule(|status| {
                    status.failures += 1;
                    status.problem = Some(format!("{error:#}"));
                });
                pause
            }
        };
        tokio::time::sleep(pause).await;
    }
}

impl BackupFolder {
    /// Deletes expired backups, and takes one if it is due. Returns how long to wait before the next call.
    ///
    /// `last_taken` is the time of this run's last backup, because an operator may move the files away as soon as they appear.
    async fn back_up_if_due(
        self: &Arc<Self>,
        dir: &Path,
        store: &Store,
        service: &BackupService,
        last_taken: &mut Option<i64>,
    ) -> anyhow::Result<Duration> {
        let backups = Arc::clone(self);
        let survey = spawn_blocking(move || backups.clean_up()).await?;
        let Survey { last, is_on_data_disk } = survey.map_err(|error| self.unusable(error))?;
        service.is_on_data_disk.store(is_on_data_disk, Relaxed);

        let known: Vec<i64> = last.into_iter().chain(*last_taken).collect();
        let last = self.schedule.last(&known, now());
        service.update_schedule(|status| status.last = last.map(|last| last * 1000));
        if let Some(pause) = self.schedule.pause(last, now()) {
            service.update_schedule(|status| status.problem = None);
            return Ok(pause);
        }
        // A backup of part of the log would pass its check, and let complete older ones expire.
        if fasti_state::backup::is_rebuilding(store)? {
            return Ok(REBUILD_POLL);
        }
        if let Some(what) = store.condition().damage() {
            bail!(ReadError::Damaged { what: what.into() });
        }

        let guard = service.lock().await;
        let backups = Arc::clone(self);
        let snapshot = store.snapshot()?;
        let key = keys::read(dir)?;
        let dir = dir.to_owned();
        let take = move || {
            let time = backups.take(snapshot, &key, guard)?;
            // `fasti doctor` reads this while the node is stopped. The backup is good even if it fails.
            let _ = fs::metadata(&backups.folder).and_then(|folder| {
                host::note_backup(&dir, backups.meta.office, time * 1000, &folder)
            });
            anyhow::Ok(time)
        };
        let result = spawn_blocking(take).await?;
        *last_taken = Some(result?);
        // The new backup may let an old one expire.
        Ok(Duration::ZERO)
    }

    /// Deletes the expired backups, and describes the directory. Blocks.
    fn clean_up(&self) -> io::Result<Survey> {
        let last = self.remove_expired()?;
        let is_on_data_disk = host::is_on_data_disk(&self.data_dir, &self.folder.metadata()?);
        Ok(Survey { last, is_on_data_disk })
    }

    /// Deletes expired and unfinished backups. Returns the time of the last valid one.
    fn remove_expired(&self) -> io::Result<Option<i64>> {
        let office = &self.meta.office;
        let mut backups = Vec::new();
        for file in fs::read_dir(&self.folder)? {
            let file = file?;
            let Ok(name) = file.file_name().into_string() else { continue };
            if schedule::is_left_over(&name, office) {
                fs::remove_file(file.path())?;
            }
            backups.extend(schedule::time_of(&name, office).map(|time| (time, file.path())));
        }

        let times: Vec<i64> = backups.iter().map(|(time, _)| *time).collect();
        let now = now();
        let last = self.schedule.last(&times, now);
        for (time, file) in backups {
            if self.schedule.is_expired(time, last, now)
                && self.schedule.is_replaced(time, &times, last)
            {
                fs::remove_file(&file)?;
                tracing::info!(file = %file.display(), "removed an expired backup");
            }
        }
        Ok(last)
    }

    /// Writes a backup, verifies it with a test restore, and only then names it. Returns its time.
    /// `guard` is the lock that allows one backup at a time.
    fn take(
        &self,
        snapshot: Snapshot,
        key: &[u8; 32],
        guard: OwnedMutexGuard<()>,
    ) -> anyhow::Result<i64> {
        let started = Instant::now();
        let time = now();
        let Meta { network, office, name } = &self.meta;
        let is_encrypted = !self.recipients.is_empty();
        let suffix = if is_encrypted { encryption::SUFFIX } else { "" };
        let file = self.folder.join(schedule::name(office, name, time) + suffix);
        let unfinished = Unfinished::begin(&file).map_err(|error| self.unusable(error))?;
        // The frontier identifies a set of log entries, so the restored copy must have the same one.
        let expected = trial::frontier(Arc::new(snapshot.clone()), *network, key)?;

        // The node cannot decrypt, so it verifies first. Unencrypted data must stay on the data's disk.
        let (mut plain, trial_dir) = if is_encrypted {
            (tempfile::tempfile_in(&self.data_dir)?, &self.data_dir)
        } else {
            (unfinished.as_file().try_clone()?, &self.folder)
        };
        let sink = BufWriter::new(&plain);
        let contents =
            backup::take_with_key(&snapshot, &backup::attachments(&self.audit)?, *key, sink)
                .with_context(|| format!("cannot write {}", file.display()))?;
        // Let other backups start, and the store reuse its freed pages.
        drop((snapshot, guard));

        let (store, restored) = trial::open(&plain, &contents, trial_dir)?;
        let documents = crate::folder::documents::Verified::of_backup(&contents);
        let lacking = documents.lacking(&*store)?.len();
        drop(store);
        if restored != expected {
            bail!("its entries differ from the node's; please report this");
        }

        if is_encrypted {
            plain.rewind()?;
            encryption::encrypt(&self.recipients, unfinished.as_file(), |sink| {
                Ok(io::copy(&mut plain, sink)?)
            })
            .with_context(|| format!("cannot write {}", file.display()))?;
        }
        unfinished.finish(&file, false).map_err(|error| self.unusable(error))?;

        if lacking > 0 {
            let file = file.display();
            tracing::warn!(%file, lacking, "created a backup with missing or damaged documents; `fasti restore --check` names them");
            return Ok(time);
        }
        tracing::info!(
            file = %file.display(),
            entries = contents.head.entries,
            documents = documents.intact.len(),
            bytes = contents.bytes,
            millis = started.elapsed().as_millis() as u64,
            "created and verified a backup"
        );
        Ok(time)
    }

    /// Adds the remedy to an error about the directory.
    fn unusable(&self, error: io::Error) -> anyhow::Error {
        let folder = self.folder.display();
        let advice = match error.kind() {
            io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => {
                format!("directory {folder} not found; create it, or mount its disk")
            }
            io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => {
                format!("no permission to write to {folder}; make the node's user its owner")
            }
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                format!("no space left in {folder}; free some, or keep backups for less time")
            }
            _ => format!("cannot use {folder} for backups; check its disk"),
        };
        anyhow::Error::new(error).context(advice)
    }
}

fn now() -> i64 {
    Timestamp::now().as_second()
}
