//! Creates, opens and removes the files of the journal.
//!
//! `fasti.journal` has the records, and `fasti.position` the end of the last acknowledged one. While they are in use, the
//! database has a `JournalId` that names the journal.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use redb::StorageBackend;
use redb::backends::FileBackend;

use super::position::Position;

/// Room for 255 small commits. Bounds the memory of journaled rows and the duration of a checkpoint.
pub(super) const FILE_BYTES: usize = 1024 * 1024;

/// A journal's storage and its size.
type Storage = (Arc<dyn StorageBackend>, usize);

pub(crate) enum Location {
    File(PathBuf),
    /// A backend of fixed size, for tests.
    Backend(Arc<dyn StorageBackend>),
    /// Every commit goes to the database.
    None,
}

impl Location {
    pub(crate) fn beside(database: &Path) -> Self {
        Self::File(database.with_extension("journal"))
    }

    pub(super) fn create(&self) -> io::Result<Storage> {
        let Self::File(path) = self else {
            return self.open()?.ok_or_else(|| io::ErrorKind::Unsupported.into());
        };
        self.remove()?;
        let file = options().create_new(true).open(path)?;
        options().create_new(true).open(position_path(path))?;
        sync_directory(path)?;
        Ok((backend(file), FILE_BYTES))
    }

    pub(super) fn open(&self) -> io::Result<Option<Storage>> {
        match self {
            Self::File(path) => match options().open(path) {
                Ok(file) => Ok(Some((backend(file), FILE_BYTES))),
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
                Err(error) => Err(error),
            },
            Self::Backend(backend) => Ok(Some((Arc::clone(backend), backend.len()? as usize))),
            Self::None => Ok(None),
        }
    }

    /// Whether the journal's file is gone.
    pub(crate) fn is_missing(&self) -> bool {
        matches!(self, Self::File(path) if path.try_exists().is_ok_and(|exists| !exists))
    }

    /// The recorded position, unless it is missing or damaged.
    pub(crate) fn position(&self) -> Option<Position> {
        let Self::File(path) = self else { return None };
        let mut bytes = [0; Position::BYTES];
        File::open(position_path(path)).ok()?.read_exact(&mut bytes).ok()?;
        Position::from_bytes(&bytes)
    }

    pub(super) fn open_position(&self) -> Option<Arc<dyn StorageBackend>> {
        let Self::File(path) = self else { return None };
        options().create(true).truncate(false).open(position_path(path)).map(backend).ok()
    }

    /// Call this before the database loses its journal ID, which would otherwise look like a rollback.
    pub(crate) fn remove_position(&self) -> io::Result<()> {
        match self {
            Self::File(path) if position_path(path).try_exists()? => {
                fs::remove_file(position_path(path))?;
                sync_directory(path)
            }
            _ => Ok(()),
        }
    }

    /// Removes a journal that the database no longer names. It may hold erased data.
    pub(crate) fn remove(&self) -> io::Result<()> {
        self.remove_position()?;
        match self {
            Self::File(path) if path.try_exists()? => {
                // A compaction's rename must be durable first, because the old database needs the journal.
                sync_directory(path)?;
                fs::remove_file(path)
            }
            _ => Ok(()),
        }
    }
}

fn position_path(journal: &Path) -> PathBuf {
    journal.with_extension("position")
}

fn options() -> OpenOptions {
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.read(true).write(true);
    options
}

fn backend(file: File) -> Arc<dyn StorageBackend> {
    Arc::new(FileBackend::new(file))
}

/// Windows cannot open directories, and does not need to.
fn sync_directory(file: &Path) -> io::Result<()> {
    let directory = file.parent().filter(|parent| cfg!(unix) && !parent.as_os_str().is_empty());
    directory.map_or(Ok(()), |directory| File::open(directory)?.sync_all())
}
