//! Keeps the Automerge edits that an earlier release acknowledged but never wrote, until an operator has dealt with them.
//!
//! The node saves each such document as a file in the directory `unwritten-edits`, and only then deletes `automerge.redb`. A file's
//! name follows from its content, so a start after a crash repeats the work without harm.
//!
//! A document has every policy with its history, and whatever its user typed. So the erasure of any policy or person deletes the
//! whole directory.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use fasti_api::Handle;
use fasti_api::services::Storage;
use fasti_base::ids::NetworkId;
use fasti_query::Reader;
use sha2::{Digest as _, Sha256};
use tracing::Span;

use super::office_document::{self, ReadError, Unwritten, UserDocument};
use crate::folder;

const FOLDER: &str = "unwritten-edits";
const EXTENSION: &str = "automerge";
/// The file with a change number up to which no erasure concerns the documents.
const POSITION: &str = "position";
/// The limit on the user's part of a file's name, in characters.
const USER_CHARS_MAX: usize = 40;

const CHECK_INTERVAL: Duration = Duration::from_secs(2);
const RETRY_DELAY: Duration = Duration::from_secs(60);

/// Migrates the directory, and starts a task that follows erasures for as long as any file remains. A failure does not stop the
/// node, and is retried.
pub(crate) async fn start(dir: &Path, network: NetworkId, node: &Handle) {
    let storage = Arc::clone(&node.services().storage);
    let migration = Arc::new(Migration { dir: dir.into(), network, storage });

    let mut next_run = run(&migration).await;
    tokio::spawn(async move {
        while let Some(delay) = next_run {
            tokio::time::sleep(delay).await;
            next_run = run(&migration).await;
        }
    });
}

/// The paths of the saved documents, and that of the old database while it cannot be migrated.
pub(crate) fn files(dir: &Path) -> Vec<String> {
    let mut paths = saved_documents(&dir.join(FOLDER)).unwrap_or_default();
    paths.sort();
    paths.extend(Some(dir.join(office_document::FILE_NAME)).filter(|path| path.exists()));
    paths.iter().map(|path| path.display().to_string()).collect()
}

/// Returns the time until the next run. `None` if no file remains.
async fn run(migration: &Arc<Migration>) -> Option<Duration> {
    let migration = Arc::clone(migration);
    let span = Span::current();
    let running = tokio::task::spawn_blocking(move || span.in_scope(|| migration.run()));
    match running.await.map_err(anyhow::Error::from).flatten() {
        Ok(has_files) => has_files.then_some(CHECK_INTERVAL),
        Err(error) => {
            tracing::warn!(%error, "cannot migrate automerge.redb or check its saved edits; retrying");
            Some(RETRY_DELAY)
        }
    }
}

struct Migration {
    /// The data directory.
    dir: PathBuf,
    network: NetworkId,
    storage: Arc<dyn Storage>,
}

impl Migration {
    /// Returns whether any file remains.
    fn run(&self) -> anyhow::Result<bool> {
        let saved = self.dir.join(FOLDER);
        if saved.exists() {
            self.delete_if_obsolete(&saved)?;
        }

        let database = self.dir.join(office_document::FILE_NAME);
        if database.exists() {
            match office_document::read(&database) {
                Ok(unwritten) => self.save(&saved, &unwritten)?,
                Err(ReadError::Unavailable(error)) => return Err(error.into()),
                Err(error) => tracing::warn!(%error, "deleting automerge.redb, which is damaged"),
            }
            fs::remove_file(database)?;
            sync(&self.dir)?;
        }
        Ok(saved.exists())
    }

    /// Writes the documents durably, unless they have erased text.
    fn save(&self, saved: &Path, unwritten: &Unwritten) -> anyhow::Result<()> {
        if unwritten.documents.is_empty() {
            return Ok(());
        }
        let Some(position) = self.position_unless_erased(unwritten.position)? else {
            return Ok(());
        };

        folder::make(saved)?;
        sync(&self.dir)?;
        // Files from an earlier run were checked a moment ago, and their position also holds for the new ones.
        if !saved.join(POSITION).exists() {
            folder::write_private(saved, POSITION, &position.to_string())?;
        }
        for document in &unwritten.documents {
            folder::write_private_bytes(saved, &file_name(document), &document.bytes)?;
        }
        tracing::warn!("saved Automerge edits that may not have been written; run `fasti doctor`");
        Ok(())
    }

    /// Deletes the directory after an erasure, or once the operator has deleted its documents.
    fn delete_if_obsolete(&self, saved: &Path) -> anyhow::Result<()> {
        // Without a position, any erasure may concern the documents.
        let text = fs::read_to_string(saved.join(POSITION)).unwrap_or_default();
        let checked = text.trim().parse().unwrap_or(0);

        let has_documents = !saved_documents(saved)?.is_empty();
        let position = if has_documents { self.position_unless_erased(checked)? } else { None };
        match position {
            None => {
                fs::remove_dir_all(saved)?;
                sync(&self.dir)?;
            }
            Some(position) if position == checked => {}
            Some(position) => folder::write_private(saved, POSITION, &position.to_string())?,
        }
        Ok(())
    }

    /// The number of the last change. `None` if an erasure after the change `checked` concerns the documents.
    fn position_unless_erased(&self, checked: u64) -> anyhow::Result<Option<u64>> {
        let snapshot = self.storage.snapshot()?;
        let reader = Reader::office(&*snapshot);
        if reader.has_erased_policy_or_person(&self.network, checked)? {
            tracing::warn!("deleting the unwritten Automerge edits, which may have erased text");
            return Ok(None);
        }
        Ok(Some(reader.last_number()?))
    }
}

/// For example, `ann-3f09c1d27b6e4a58.automerge`.
fn file_name(UserDocument { user, bytes }: &UserDocument) -> String {
    let user = if user.is_empty() { "operator" } else { user };
    let safe = |c: char| if c.is_alphanumeric() { c } else { '_' };
    let user: String = user.chars().take(USER_CHARS_MAX).map(safe).collect();
    let digest = hex::encode(&Sha256::digest(bytes)[..8]);
    format!("{user}-{digest}.{EXTENSION}")
}

fn saved_documents(saved: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(saved)? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == EXTENSION) {
            paths.push(path);
        }
    }
    Ok(paths)
}

fn sync(dir: &Path) -> io::Result<()> {
    fs::File::open(dir)?.sync_all()
}
