//! Unpacks fixtures and copies directories without `tar`, `gzip` or `cp`.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::path::Path;

/// Copies a directory's regular files and subdirectories, with their permissions.
pub(crate) fn copy_dir(from: &Path, to: &Path) {
    fs::create_dir(to).unwrap();
    fs::set_permissions(to, fs::metadata(from).unwrap().permissions()).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let (source, target) = (entry.path(), to.join(entry.file_name()));
        if source.is_dir() {
            copy_dir(&source, &target);
        } else if source.is_file() {
            fs::copy(source, target).unwrap();
        }
    }
}

/// Unpacks a `.tar.gz` fixture, as the current user. Its data directories stand for ones that stayed in place, so they lose the
/// stamp that would reveal them as copies.
pub(crate) fn unpack(archive: &Path, dir: &Path) {
    let tar = flate2::read::GzDecoder::new(fs::File::open(archive).unwrap());
    tar::Archive::new(tar).unpack(dir).unwrap();
    for entry in fs::read_dir(dir).unwrap() {
        let _ = fs::remove_file(entry.unwrap().path().join("fasti.stamp"));
    }
}
