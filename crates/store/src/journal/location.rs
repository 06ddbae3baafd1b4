//! Creates, opens and removes the journal's file.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use redb::StorageBackend;
use redb::backends::FileBackend;

/// Room for 255 small commits. Bounds the memory of journaled rows and the duration of a checkpoint.
const FILE_BYTES: usize = 1024 * 1024;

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
        sync_directory(path)?;
        Ok((backend(file)?, FILE_BYTES))
    }

    pub(super) fn open(&self) -> io::Result<Option<Storage>> {
        match self {
            Self::File(path) => match options().open(path) {
                Ok(file) => Ok(Some((backend(file)?, FILE_BYTES))),
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
                Err(error) => Err(error),
            },
            Self::Backend(backend) => Ok(Some((Arc::clone(backend), backend.len()? as usize))),
            Self::None => Ok(None),
        }
    }

    /// Removes a journal that the database no longer names. It may hold erased data.
    pub(crate) fn remove(&self) -> io::Result<()> {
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

fn options() -> OpenOptions {
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.read(true).write(true);
    options
}

fn backend(file: File) -> io::Result<Arc<dyn StorageBackend>> {
    Ok(Arc::new(FileBackend::new(file).map_err(io::Error::other)?))
}

/// Windows cannot open directories, and does not need to.
fn sync_directory(file: &Path) -> io::Result<()> {
    let directory = file.parent().filter(|parent| cfg!(unix) && !parent.as_os_str().is_empty());
    directory.map_or(Ok(()), |directory| File::open(directory)?.sync_all())
}
