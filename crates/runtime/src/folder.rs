//! A node's data directory: its files, their permissions, and the running node's address. Usable while the node is
//! stopped.
//!
//! Internal: only for the commands of `fasti-node`.

pub mod audit;
pub mod backup;
pub mod damaged;
pub mod documents;
pub mod encryption;
mod error;
pub mod host;
pub mod keys;
pub mod local;
mod node_file;
pub(crate) mod pin;
pub mod replacement;
pub mod settings;
pub(crate) mod stamp;
pub mod startup;
pub mod trial;
pub mod unfinished;

use std::fs;
use std::io::{self, Write as _};
use std::path::Path;

pub use error::DirectoryError;
pub use node_file::NodeFile;
use node_file::create_private;

/// The database file, whose presence marks a node.
pub(crate) const STORE: &str = "fasti.redb";
pub const JOURNAL: &str = "fasti.journal";

/// The subdirectory in which `fasti restore` builds the files.
pub const RESTORING: &str = ".restoring";

/// The name in the database of a recovered office, until a start finds the real one.
pub const UNKNOWN_NAME: &str = "Recovered office";

/// The files that only their owner may read: secrets, and the database with its password hashes.
const PRIVATE: [&str; 9] = [
    keys::PREVIOUS,
    keys::OFFICE,
    keys::NEXT,
    keys::SUCCESSOR,
    "http.token",
    "http.key",
    "node.json",
    STORE,
    JOURNAL,
];

/// Whether there is a node in the folder.
pub fn has_node(dir: &Path) -> bool {
    dir.join(STORE).exists()
}

/// The device and inode of the database file, which distinguish it from its copies.
pub(crate) fn store_identity(dir: &Path) -> Option<String> {
    use std::os::unix::fs::MetadataExt as _;
    let file = dir.join(STORE).metadata().ok()?;
    Some(format!("{}:{}", file.dev(), file.ino()))
}

/// Whether a restore into the directory was interrupted.
pub fn is_half_restored(dir: &Path) -> bool {
    dir.join(RESTORING).exists() && !has_node(dir)
}

/// Fails unless the directory holds a node. It needs no logging, so its error can come first.
pub fn require_node(dir: &Path) -> Result<(), DirectoryError> {
    if has_node(dir) {
        return Ok(());
    }
    refuse_if_half_restored(dir)?;
    Err(DirectoryError::NotInitialized(dir.to_owned()))
}

/// Fails if the directory holds a node or an interrupted restore.
pub fn refuse_if_taken(dir: &Path) -> Result<(), DirectoryError> {
    refuse_if_half_restored(dir)?;
    if has_node(dir) {
        return Err(DirectoryError::AlreadyInitialized(dir.to_owned()));
    }
    Ok(())
}

/// An interrupted restore reserves the directory for its node.
fn refuse_if_half_restored(dir: &Path) -> Result<(), DirectoryError> {
    if is_half_restored(dir) {
        return Err(DirectoryError::InterruptedRestore(dir.to_owned()));
    }
    Ok(())
}

/// Creates a directory that is private from the start.
pub fn make(dir: &Path) -> io::Result<()> {
    if let Some(parent) = dir.parent() {
        fs::create_dir_all(parent)?;
    }
    let mut builder = fs::DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    match builder.create(dir) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists && dir.is_dir() => Ok(()),
        made => made,
    }
}

/// Removes other users' access to the directory and its secrets, which a copy may have granted.
pub fn keep_private(dir: &Path) -> Result<(), DirectoryError> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt as _;
        let files = PRIVATE.iter().map(|name| (dir.join(name), 0o600));
        for (path, mode) in std::iter::once((dir.to_owned(), 0o700)).chain(files) {
            let Ok(metadata) = fs::symlink_metadata(&path) else { continue };
            if metadata.is_symlink() || metadata.permissions().mode() & 0o077 == 0 {
                continue;
            }
            let shown = path.display();
            tracing::warn!(
                "{shown} was accessible to other users, and its permissions are now fixed; replace any key that they may have \
                 read"
            );
            fs::set_permissions(&path, fs::Permissions::from_mode(mode))
                .map_err(|source| DirectoryError::Permissions { path, mode, source })?;
        }
    }
    Ok(())
}

/// Atomically writes a file that only its owner can read.
pub(crate) fn write_private(dir: &Path, name: &str, text: &str) -> io::Result<()> {
    write_private_bytes(dir, name, format!("{}\n", text.trim_end()).as_bytes())
}

/// Like [`write_private`], without a final line break.
pub(crate) fn write_private_bytes(dir: &Path, name: &str, bytes: &[u8]) -> io::Result<()> {
    let unfinished = dir.join(format!("{name}.new"));
    // A file left by a crash may have other permissions.
    match fs::remove_file(&unfinished) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut file = create_private(&unfinished)?;
    give_to_node(dir, &file)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(unfinished, dir.join(name))?;
    fs::File::open(dir)?.sync_all()
}

/// Gives a file that root created, as under `sudo`, to the database's owner. Otherwise the node could not read it.
fn give_to_node(dir: &Path, file: &fs::File) -> io::Result<()> {
    use std::os::unix::fs::{MetadataExt as _, fchown};
    match dir.join(STORE).metadata() {
        Ok(node) if node.uid() != 0 && file.metadata()?.uid() == 0 => {
            fchown(file, Some(node.uid()), Some(node.gid()))
        }
        _ => Ok(()),
    }
}
