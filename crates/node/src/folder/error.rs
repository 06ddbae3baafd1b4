//! Errors of the data directory and its key files.

use std::io;
use std::path::PathBuf;

/// The data directory, or a key file in it, cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DirectoryError {
    /// The directory holds no node.
    #[error(
        "{} holds no node yet: begin with `fasti init --office NAME` or `fasti join TICKET`, or say where it is with --dir; with a saved office.key, use `fasti recover ADDRESS`",
        .0.display()
    )]
    NotInitialized(PathBuf),
    /// The directory already holds a node.
    #[error(
        "{} already belongs to an office: `fasti run` starts its node; for another office choose another folder with --dir",
        .0.display()
    )]
    AlreadyInitialized(PathBuf),
    /// A restore into the directory was interrupted.
    #[error(
        "a restore into {dir} broke off: repeat it (fasti restore FILE --dir {dir}), or remove the folder",
        dir = .0.display()
    )]
    InterruptedRestore(PathBuf),
    /// The directory cannot be created.
    #[error("the folder {} can't be made", .0.display())]
    Create(PathBuf, #[source] io::Error),
    /// Other users have access to a file, and its permissions cannot be changed.
    #[error("others may use {path}, and that can't be changed: chmod {mode:o} {path}", path = path.display())]
    Permissions {
        /// The file or directory.
        path: PathBuf,
        /// The mode that it should have.
        mode: u32,
        /// The operating system's error.
        source: io::Error,
    },
    /// The office key at this path cannot be read.
    #[error(
        "the office's key {} can't be read: restore it from a backup; without it this folder can't be used, and the office must join again from a new one",
        .0.display()
    )]
    ReadKey(PathBuf, #[source] io::Error),
    /// The file at this path is not a key.
    #[error("{} is not an office's key (64 hex digits): restore it from a backup", .0.display())]
    InvalidKey(PathBuf),
    /// The office key cannot be created in this directory.
    #[error("the office's key can't be written to {}", .0.display())]
    WriteKey(PathBuf, #[source] io::Error),
    /// The HTTP token in this directory cannot be read.
    #[error("http.token in {} can't be read", .0.display())]
    ReadToken(PathBuf, #[source] io::Error),
    /// The HTTP token in this directory has fewer than 32 characters.
    #[error("http.token in {} is too short to be safe: remove it for a new one", .0.display())]
    WeakToken(PathBuf),
    /// The HTTP token cannot be created in this directory.
    #[error("http.token can't be written to {}", .0.display())]
    WriteToken(PathBuf, #[source] io::Error),
}
