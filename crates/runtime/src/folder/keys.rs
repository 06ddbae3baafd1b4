//! The files with the office's secret key and the API token. Only their owner can read them.
//!
//! A key file holds a 32-byte seed in hex. Functions that end in `_as` take the file's name, and the others use `office.key`. To
//! *draw* a key is to generate a random one. The functions that keep a key write it durably.

use std::fs;
use std::io;
use std::path::Path;

use zeroize::Zeroizing;

use super::{DirectoryError, keep_private, make, write_private};

/// The office's key.
pub(super) const OFFICE: &str = "office.key";

/// A rotation's new key, until another member has its entry.
pub const NEXT: &str = "office.key.next";

/// The key that replaces the office's at the next start.
pub const SUCCESSOR: &str = "office.key.successor";

/// The old key, until an admin has replaced it.
pub(super) const PREVIOUS: &str = "office.key.previous";

/// Reads the office's key, or creates it. An interrupted `init` or `join` leaves a key without a database, which the next
/// attempt reuses.
pub(crate) fn find_or_draw(dir: &Path) -> Result<Zeroizing<[u8; 32]>, DirectoryError> {
    make(dir).map_err(|error| DirectoryError::Create(dir.to_owned(), error))?;
    keep_private(dir)?;
    find_or_draw_as(dir, OFFICE)
}

/// Reads the key in this file, or creates it.
pub fn find_or_draw_as(dir: &Path, name: &str) -> Result<Zeroizing<[u8; 32]>, DirectoryError> {
    if dir.join(name).exists() {
        return read_as(dir, name);
    }
    let mut seed = Zeroizing::new([0; 32]);
    getrandom::fill(&mut *seed)
        .map_err(|error| DirectoryError::WriteKey(dir.to_owned(), error.into()))?;
    keep_as(dir, name, &seed)?;
    Ok(seed)
}

/// Writes the office's key.
pub fn keep(dir: &Path, seed: &[u8; 32]) -> Result<(), DirectoryError> {
    keep_as(dir, OFFICE, seed)
}

pub(super) fn keep_as(dir: &Path, name: &str, seed: &[u8; 32]) -> Result<(), DirectoryError> {
    write_private(dir, name, &Zeroizing::new(hex::encode(seed)))
        .map_err(|error| DirectoryError::WriteKey(dir.to_owned(), error))
}

/// Puts another key in the place of the office's.
pub fn replace(dir: &Path, by: &str) -> Result<(), DirectoryError> {
    fs::rename(dir.join(by), dir.join(OFFICE))
        .and_then(|()| fs::File::open(dir)?.sync_all())
        .map_err(|error| DirectoryError::WriteKey(dir.to_owned(), error))
}

/// Reads the API token, or creates it. It is stored, so that local programs keep working after a restart.
pub(crate) fn find_or_draw_token(dir: &Path) -> Result<Zeroizing<String>, DirectoryError> {
    if let Some(token) = find_token(dir)? {
        return Ok(token);
    }
    let mut bytes = Zeroizing::new([0; 32]);
    getrandom::fill(&mut *bytes)
        .map_err(|error| DirectoryError::WriteToken(dir.to_owned(), error.into()))?;
    let token = Zeroizing::new(hex::encode(*bytes));
    write_private(dir, "http.token", &token)
        .map_err(|error| DirectoryError::WriteToken(dir.to_owned(), error))?;
    Ok(token)
}

/// `None` before the node's first start.
pub fn find_token(dir: &Path) -> Result<Option<Zeroizing<String>>, DirectoryError> {
    match fs::read_to_string(dir.join("http.token")).map(Zeroizing::new) {
        Ok(text) if text.trim().len() >= 32 => Ok(Some(Zeroizing::new(text.trim().to_owned()))),
        Ok(_) => Err(DirectoryError::WeakToken(dir.to_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(DirectoryError::ReadToken(dir.to_owned(), error)),
    }
}

pub fn exists(dir: &Path) -> bool {
    dir.join(OFFICE).exists()
}

/// The key in the folder.
pub fn read(dir: &Path) -> Result<Zeroizing<[u8; 32]>, DirectoryError> {
    read_as(dir, OFFICE)
}

/// A key under this name.
pub(crate) fn read_as(dir: &Path, name: &str) -> Result<Zeroizing<[u8; 32]>, DirectoryError> {
    let path = dir.join(name);
    let text = fs::read_to_string(&path)
        .map(Zeroizing::new)
        .map_err(|error| DirectoryError::ReadKey(path.clone(), error))?;
    let mut seed = Zeroizing::new([0; 32]);
    if hex::decode_to_slice(text.trim(), &mut *seed).is_err() {
        return Err(DirectoryError::InvalidKey(path));
    }
    Ok(seed)
}
