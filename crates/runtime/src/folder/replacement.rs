//! The files of a key replacement that awaits an admin. The old key stays until then, so that the request can be canceled.
//!
//! An office whose key is lost or stolen creates a new one, and asks an admin to accept it. `office.key.successor` is the
//! key for the next start, and `office.key.previous` is the old one. `office.key.next` belongs to an unfinished rotation.

use std::path::Path;
use std::{fs, io};

use fasti_base::ids::OfficeId;
use fasti_replication::log::entry::Signer;
use fasti_replication::statement::KeyRequest;

use super::keys::{self, NEXT, OFFICE, PREVIOUS, SUCCESSOR};
use super::{DirectoryError, has_node, make, write_private};

const REQUEST: &str = "office.key.request";
/// The key of a canceled request. The node cannot always know whether an admin has accepted it.
const CANCELED: &str = "office.key.canceled";

/// The request that awaits an admin, if any.
pub fn pending(dir: &Path) -> Option<KeyRequest> {
    KeyRequest::from_text(&fs::read_to_string(dir.join(REQUEST)).ok()?)
}

pub fn is_canceled(dir: &Path) -> bool {
    dir.join(CANCELED).exists()
}

/// Creates the key that the node uses from its next start. `office` is one of the office's earlier keys. With `resumes`, it is the
/// key of the canceled request.
pub fn prepare(dir: &Path, office: OfficeId, resumes: bool) -> Result<KeyRequest, DirectoryError> {
    let canceled = resumes.then(|| keys::read_as(dir, CANCELED)).transpose()?;
    make(dir).map_err(|error| DirectoryError::Create(dir.to_owned(), error))?;

    // Save the old key for a cancellation. A repeated request must not overwrite it with an unaccepted one.
    if !dir.join(PREVIOUS).exists()
        && let Ok(old) = keys::read(dir)
    {
        keys::keep_as(dir, PREVIOUS, &old)?;
    }

    // The keys of an unfinished rotation may have been stolen too.
    remove(dir, &[REQUEST, NEXT, next_start_file(dir)])?;
    if let Some(seed) = &canceled {
        keys::keep_as(dir, next_start_file(dir), seed)?;
    }
    let seed = keys::find_or_draw_as(dir, next_start_file(dir))?;

    let request = KeyRequest::new(office, &Signer::from_seed(&seed));
    write_private(dir, REQUEST, &request.to_text())
        .map_err(|error| DirectoryError::WriteKey(dir.to_owned(), error))?;
    remove(dir, &[CANCELED])?;
    Ok(request)
}

/// Returns to the old key from the next start, unless it is lost. Returns whether it did.
pub fn cancel(dir: &Path, request: &KeyRequest) -> Result<bool, DirectoryError> {
    // Save the new key, in case the request is resumed. If the node has restarted since, it is the office's key already.
    let mut seeds =
        [SUCCESSOR, OFFICE].into_iter().filter_map(|name| keys::read_as(dir, name).ok());
    if let Some(seed) = seeds.find(|seed| Signer::from_seed(seed).office() == request.key) {
        keys::keep_as(dir, CANCELED, &seed)?;
    }
    remove(dir, &[SUCCESSOR])?;

    // Bring back the old key, unless the node never stopped using it.
    let old = dir.join(PREVIOUS).exists().then(|| keys::read_as(dir, PREVIOUS)).transpose()?;
    if let Some(old) = &old
        && keys::read(dir).ok().as_ref() != Some(old)
    {
        keys::keep_as(dir, next_start_file(dir), old)?;
    }
    finish(dir)?;
    Ok(old.is_some())
}

/// Deletes the old key and the request.
pub fn finish(dir: &Path) -> Result<(), DirectoryError> {
    remove(dir, &[PREVIOUS, REQUEST])
}

/// The file from which the next start takes its key. A database records its key, so a node changes keys only when it starts.
fn next_start_file(dir: &Path) -> &'static str {
    if has_node(dir) { SUCCESSOR } else { OFFICE }
}

fn remove(dir: &Path, names: &[&str]) -> Result<(), DirectoryError> {
    names.iter().try_for_each(|name| match fs::remove_file(dir.join(name)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(DirectoryError::WriteKey(dir.to_owned(), error))
        }
        _ => Ok(()),
    })
}
