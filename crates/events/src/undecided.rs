//! The mark by which an edit of a text leaves that text's conflict open, from feature level 5 on.
//!
//! An ordinary edit of a field settles its conflict, but an edit with this mark does not.
//!
//! The mark names the conflict's *origins*: the two edits whose values clash, or the one edit of an amendment that conflicts
//! with an earlier period. Like an [overwrite mark](crate::overwrite), it is the removal of a field that never exists:
//! `fasti:undecided/HASH-ORIGIN-ORIGIN`, where the hash is that of the text's path.

use fasti_base::level::Level;
use hex::FromHex as _;
use sha2::{Digest as _, Sha256};

use super::document::Author;

/// The level from which marks count.
pub const LEVEL: Level = Level(5);

const PREFIX: &str = "fasti:undecided/";

/// The path that an edit removes to leave a field's conflict open.
pub fn mark(path: &str, origins: &[Author]) -> String {
    prefix(path) + &Vec::from_iter(origins.iter().map(hex::encode)).join("-")
}

/// Whether a path is a result of [`mark`].
pub fn is_mark(path: &str) -> bool {
    path.starts_with(PREFIX)
}

/// The origins in a field's first mark that has `N` of them. `edited` has an edit's paths.
pub fn origins<'a, const N: usize>(
    path: &str,
    edited: impl IntoIterator<Item = &'a String>,
) -> Option<[Author; N]> {
    let prefix = prefix(path);
    edited.into_iter().find_map(|mark| {
        let origins = mark.strip_prefix(&prefix)?.split('-').map(Author::from_hex);
        origins.collect::<Result<Vec<_>, _>>().ok()?.try_into().ok()
    })
}

fn prefix(path: &str) -> String {
    format!("{PREFIX}{}-", hex::encode(&Sha256::digest(path)[..8]))
}
