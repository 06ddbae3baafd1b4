//! Policies' documents in backups and repairs. In a backup, each is an attachment that is named by its hash.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, OpenOptions};
use std::io::{self, BufReader, Seek as _, Write as _};
use std::path::{Path, PathBuf};

use fasti_core::Disk;
use fasti_core::policy::documents::DocumentHash;
use fasti_core::query::Reader;
use sha2::{Digest as _, Sha256};

/// Their directory inside the data directory.
pub(crate) const FOLDER: &str = "documents";

pub(crate) fn is_document(name: &str) -> bool {
    name.parse::<DocumentHash>().is_ok()
}

/// The documents in a data directory.
pub(crate) fn files(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(dir.join(FOLDER)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?.collect::<io::Result<Vec<_>>>()?,
    };
    let documents =
        entries.iter().filter(|entry| entry.file_name().to_str().is_some_and(is_document));
    Ok(documents.map(fs::DirEntry::path).collect())
}

/// The documents that the policies in a backup name, and that it lacks or has with other content. `disk` is its restored store.
pub(crate) fn lacking(mut backup: &File, disk: &dyn Disk) -> anyhow::Result<Vec<String>> {
    let references = Reader::office(disk).document_references(None)?;
    if references.is_empty() {
        return Ok(Vec::new());
    }
    let mut hashers: BTreeMap<DocumentHash, Sha256> = BTreeMap::new();
    backup.rewind()?;
    fasti_store::read_attachments(BufReader::new(backup), |name, chunk| {
        if let Ok(hash) = name.parse() {
            hashers.entry(hash).or_default().update(chunk);
        }
        Ok(())
    })?;
    hashers.retain(|hash, hasher| DocumentHash(hasher.clone().finalize().into()) == *hash);
    let names: BTreeSet<String> = references
        .iter()
        .filter(|found| found.is_valid && !hashers.contains_key(&found.document.sha256))
        .map(|found| format!("{:?} of {:?}", found.document.name, found.uid))
        .collect();
    Ok(names.into_iter().collect())
}

/// Appends a chunk from a backup to a document in an unfinished data directory.
pub(crate) fn restore(unfinished: &Path, name: &str, chunk: &[u8]) -> io::Result<()> {
    super::make(&unfinished.join(FOLDER))?;
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.append(true).create(true).open(unfinished.join(FOLDER).join(name))?.write_all(chunk)
}

/// Moves the restored documents into the data directory, durably.
pub(crate) fn finish_restore(unfinished: &Path, dir: &Path) -> io::Result<()> {
    let (restored, folder) = (files(unfinished)?, dir.join(FOLDER));
    if restored.is_empty() {
        return Ok(());
    }
    super::make(&folder)?;
    for path in restored {
        File::open(&path)?.sync_all()?;
        fs::rename(&path, folder.join(path.file_name().unwrap_or_default()))?;
    }
    File::open(folder)?.sync_all()
}

/// Links the documents into a repair's directory, because the node deletes those whose entries were lost.
pub(crate) fn keep(dir: &Path, kept: &Path) -> io::Result<()> {
    let (stored, folder) = (files(dir)?, kept.join(FOLDER));
    if stored.is_empty() {
        return Ok(());
    }
    super::make(&folder)?;
    for from in stored {
        let to = folder.join(from.file_name().unwrap_or_default());
        fs::hard_link(&from, &to)
            .or_else(|_| fs::copy(&from, &to).and_then(|_| File::open(&to)?.sync_all()))?;
    }
    File::open(folder)?.sync_all()
}
