//! Policies' documents in backups and repairs. In a backup, each is an attachment that is named by its hash.
//!
//! A policy refers to an attached document by its SHA-256. The file is *damaged* if its content no longer has that hash. Such a file
//! is *set aside*: renamed to `HASH.damaged`, so that the node fetches the document from a peer again.

use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use fasti_base::disk::Disk;
use fasti_policy::documents::DocumentHash;
use fasti_query::{DocumentReference, Reader};
use fasti_store::Contents;
use sha2::{Digest as _, Sha256};

/// Their directory inside the data directory.
pub const FOLDER: &str = "documents";
/// The extension of a file that no longer has its hash.
const DAMAGED: &str = "damaged";

/// The documents in a backup or a data directory, by whether their content has their hash.
#[derive(Default)]
pub struct Verified {
    pub intact: BTreeSet<DocumentHash>,
    pub damaged: BTreeSet<DocumentHash>,
}

impl Verified {
    pub fn of_backup(contents: &Contents) -> Self {
        let mut found = Self::default();
        contents.attachments.iter().for_each(|(name, actual)| found.add(name, Some(*actual)));
        found
    }

    /// Reads every document, and changes nothing. One that the disk cannot read is damaged.
    pub fn of_directory(dir: &Path) -> anyhow::Result<Self> {
        let mut found = Self::default();
        for path in files(dir).context("cannot list the documents")? {
            let file =
                File::open(&path).with_context(|| format!("cannot open {}", path.display()))?;
            found.add(&path.file_name().unwrap_or_default().to_string_lossy(), sha256(file).ok());
        }
        Ok(found)
    }

    /// Names the documents that the policies on a disk have, and that are missing or damaged here.
    pub fn lacking(&self, disk: &dyn Disk) -> anyhow::Result<Vec<String>> {
        let references = Reader::office(disk).document_references(None)?;
        let lacking = references
            .iter()
            .filter(|found| found.is_valid && !self.intact.contains(&found.document.sha256));
        // Two versions can have one name.
        let names: BTreeSet<_> =
            lacking.map(|found| (describe(found), found.document.sha256)).collect();
        Ok(names.into_iter().map(|(name, _)| name).collect())
    }

    /// The intact documents that no policy on the disk `new` has: each one's hash, and its name if `old` still tells it.
    pub fn orphans(&self, old: &dyn Disk, new: &dyn Disk) -> anyhow::Result<Vec<String>> {
        let mut orphans = Vec::new();
        for &hash in &self.intact {
            if Reader::office(new).document_references(Some(hash))?.is_empty() {
                let earlier =
                    Reader::office(old).document_references(Some(hash)).unwrap_or_default();
                orphans.push(match earlier.last() {
                    Some(reference) => format!("{hash} ({})", describe(reference)),
                    None => hash.to_string(),
                });
            }
        }
        Ok(orphans)
    }

    /// Renames the damaged files in a data directory, so that the node fetches them again.
    pub fn set_aside(&self, dir: &Path) -> io::Result<()> {
        self.set_aside_among(&files(dir)?)
    }

    pub(crate) fn set_aside_among(&self, paths: &[PathBuf]) -> io::Result<()> {
        for path in paths {
            // A running node may have replaced the file meanwhile.
            if let Some(hash) = named_hash(path).filter(|hash| self.damaged.contains(hash))
                && sha256(File::open(path)?).ok() != Some(hash.0)
            {
                tracing::error!(%hash, "set aside a damaged document");
                fs::rename(path, path.with_extension(DAMAGED))?;
            }
        }
        Ok(())
    }

    /// Also counts the documents that are absent because they were set aside in this data directory.
    pub fn count_damaged(mut self, dir: &Path) -> usize {
        let entries = fs::read_dir(dir.join(FOLDER)).into_iter().flatten().flatten();
        let paths = entries.map(|entry| entry.path());
        let set_aside = paths.filter(|path| path.extension().is_some_and(|end| end == DAMAGED));
        self.damaged.extend(set_aside.filter_map(|path| named_hash(&path)));
        self.damaged.difference(&self.intact).count()
    }

    /// Records a file by its name and its actual hash, which is `None` if it is unreadable. Ignores files that are no documents.
    fn add(&mut self, name: &str, actual: Option<[u8; 32]>) {
        let Ok(hash) = name.parse::<DocumentHash>() else { return };
        let set = if actual == Some(hash.0) { &mut self.intact } else { &mut self.damaged };
        set.insert(hash);
    }
}

pub fn is_document(name: &str) -> bool {
    name.parse::<DocumentHash>().is_ok()
}

/// The documents in a data directory.
pub fn files(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(dir.join(FOLDER)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?.collect::<io::Result<Vec<_>>>()?,
    };
    let documents =
        entries.iter().filter(|entry| entry.file_name().to_str().is_some_and(is_document));
    Ok(documents.map(fs::DirEntry::path).collect())
}

/// Joins the first names of [`Verified::lacking`] for a message.
pub fn list(mut names: Vec<String>) -> String {
    const NAMED_MAX: usize = 20;
    if names.len() > NAMED_MAX {
        let more = names.split_off(NAMED_MAX).len();
        names.push(format!("and {more} more"));
    }
    names.join(", ")
}

/// Appends a chunk from a backup to a document in an unfinished data directory.
pub fn restore(unfinished: &Path, name: &str, chunk: &[u8]) -> io::Result<()> {
    super::make(&unfinished.join(FOLDER))?;
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.append(true).create(true).open(unfinished.join(FOLDER).join(name))?.write_all(chunk)
}

/// Moves the restored documents into the data directory, durably.
pub fn finish_restore(unfinished: &Path, dir: &Path) -> io::Result<()> {
    let restored = files(unfinished)?;
    let folder = dir.join(FOLDER);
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
pub fn keep(dir: &Path, kept: &Path) -> io::Result<()> {
    let stored = files(dir)?;
    let folder = kept.join(FOLDER);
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

pub(super) fn named_hash(path: &Path) -> Option<DocumentHash> {
    path.file_stem()?.to_str()?.parse().ok()
}

fn describe(reference: &DocumentReference) -> String {
    format!("{:?} of {:?}", reference.document.name, reference.uid)
}

/// The UID in a text that ends with the result of [`describe`], which may be in parentheses.
pub(super) fn described_uid(text: &str) -> Option<String> {
    let (_name, quoted_uid) = text.trim_end_matches(')').rsplit_once("\" of ")?;
    serde_json::from_str(quoted_uid).ok()
}

fn sha256(mut file: File) -> io::Result<[u8; 32]> {
    let mut hasher = Sha256::new();
    let mut buffer = vec![0; 64 << 10];
    while let count @ 1.. = file.read(&mut buffer)? {
        hasher.update(&buffer[..count]);
    }
    Ok(hasher.finalize().into())
}
