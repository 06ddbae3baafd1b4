//! The mark that records that an edit overwrites a value that its author had not seen.
//!
//! An edit is a list of field paths to set or remove. The mark is the removal of a path that never exists, such as
//! `fasti:overwrote/HASH`. It is therefore no part of any content.

use sha2::{Digest as _, Sha256};

const PREFIX: &str = "fasti:overwrote/";

/// The path that an edit removes to mark its write of a field.
pub fn mark(path: &str) -> String {
    format!("{PREFIX}{}", hex::encode(&Sha256::digest(path)[..8]))
}

/// Whether a path is a result of [`mark`].
pub fn is_mark(path: &str) -> bool {
    path.starts_with(PREFIX)
}
