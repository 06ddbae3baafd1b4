//! Tells whether a data directory is the one in which its node last started.
//!
//! Each start writes a new file, the *stamp*, that has its own inode number and creation time. Both survive a reboot and a rename,
//! but a copy of the file has others. Only a snapshot of a whole file system keeps them.

use std::fs::{self, Metadata};
use std::io::{self, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::UNIX_EPOCH;

use super::node_file::create_private;

const FILE: &str = "fasti.stamp";
const UNFINISHED: &str = "fasti.stamp.new";

/// Whether the directory was copied since its node last started. False if it has no stamp.
pub(crate) fn is_copy(dir: &Path) -> bool {
    let path = dir.join(FILE);
    let Ok(stamp) = fs::read_to_string(&path) else { return false };
    fs::metadata(&path).is_ok_and(|file| identity(&file) != stamp)
}

/// Atomically replaces the stamp. The old one then no longer fits, even if a copy of it is written over the new file.
pub(crate) fn renew(dir: &Path) -> io::Result<()> {
    let unfinished = dir.join(UNFINISHED);
    // A crash may have left it. If it cannot be removed, creating it fails.
    let _ = fs::remove_file(&unfinished);

    let mut file = create_private(&unfinished)?;
    let stamp = identity(&file.metadata()?);
    file.write_all(stamp.as_bytes())?;
    file.sync_all()?;
    fs::rename(unfinished, dir.join(FILE))
}

/// File systems reuse inode numbers, and not all of them have creation times.
fn identity(file: &Metadata) -> String {
    let created = file.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    format!("{} {}\n", file.ino(), created.unwrap_or_default().as_nanos())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renamed_directory_is_no_copy() {
        let home = tempfile::tempdir().unwrap();
        let [old, new] = ["old", "new"].map(|name| home.path().join(name));
        fs::create_dir(&old).unwrap();
        assert!(!is_copy(&old));

        renew(&old).unwrap();
        fs::rename(&old, &new).unwrap();
        assert!(!is_copy(&new));
    }

    #[test]
    fn a_copy_is_detected_elsewhere_and_over_the_original() {
        let [original, copy] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let [original, copy] = [original.path(), copy.path()];
        renew(original).unwrap();
        fs::copy(original.join(FILE), copy.join(FILE)).unwrap();
        assert!(is_copy(copy));

        renew(original).unwrap();
        fs::copy(copy.join(FILE), original.join(FILE)).unwrap();
        assert!(is_copy(original));
    }
}
