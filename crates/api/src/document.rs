//! The Automerge document's ID, URL, saved form and errors.

use axum::body::Bytes;
use fasti_base::error::CommandError;
use sha2::{Digest as _, Sha256};

/// The policy calendar at one moment.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SavedDocument {
    /// The document's `automerge:` URL. Do not merge copies with different URLs.
    pub url: String,
    /// The document in Automerge's binary format.
    pub bytes: Bytes,
}

/// Why a sync cannot start or continue.
#[derive(Debug)]
pub(crate) enum SyncError {
    /// The document has another ID than when the client joined.
    Replaced,
    /// The document is unavailable.
    Unserved,
    /// The node lacks the memory to send the document.
    OutOfMemory,
    /// The client's sync message is invalid.
    Malformed,
}

/// A document ID as automerge-repo expects it: a version 4 UUID in Base58Check.
pub(crate) fn id_from_digest(digest: &[u8; 32]) -> String {
    let mut uuid = digest[..16].to_vec();
    // Set the version and the variant (RFC 9562, section 5.4).
    uuid[6] = (uuid[6] & 0x0f) | 0x40;
    uuid[8] = (uuid[8] & 0x3f) | 0x80;

    let checksum = Sha256::digest(Sha256::digest(&uuid));
    bs58::encode([&uuid[..], &checksum[..4]].concat()).into_string()
}

pub(crate) fn url(id: &str) -> String {
    format!("automerge:{id}")
}

pub(crate) fn unavailable(reason: impl std::fmt::Display) -> CommandError {
    CommandError::Unavailable(format!("cannot provide the Automerge document: {reason}"))
}
