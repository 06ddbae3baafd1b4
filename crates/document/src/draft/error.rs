//! The limits on a draft, and the reasons for refusing one.

use std::ops::RangeInclusive;

use crate::error::{ROWS_MAX, Refusal};

/// The shortest has 128 bits in Base64.
pub(super) const SECRET_BYTES: RangeInclusive<usize> = 22..=256;
/// Each policy needs a salt for each change, and a write.
pub(super) const POLICIES_MAX: usize = 128;
/// Each page load that edits adds one.
pub(super) const ACTORS_MAX: usize = 256;
/// Enough to replace the longest text that one change can write.
pub(super) const OPERATIONS_MAX: usize = 2 * ROWS_MAX as usize;

/// Why nothing of a draft is written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DraftError {
    /// Its name is too short to be random, or too long.
    #[error(
        "expected the draft's automerge: URL, or {} to {} other characters with 128 random bits",
        SECRET_BYTES.start(),
        SECRET_BYTES.end()
    )]
    Secret,
    /// It depends on changes that the document lacks.
    #[error(
        "this office lacks changes that the draft is based on; retry later. Send all changes since the draft was cloned. \
         If it is a clone of a synced document that the app has edited, no office ever gets those edits: repeat them in a \
         clone of an unedited copy"
    )]
    UnknownBase,
    /// Automerge has mixed its edits with newer ones.
    #[error(
        "the draft has merged newer changes of the network's document, which can mix two edits of one value; repeat the \
         edits in a new clone, and keep that in a repo without a network"
    )]
    Merged,
    /// No change of it descends from all others.
    #[error(
        "the draft has several heads; check the merged values, add a change such as emptyChange, and submit it again"
    )]
    SeveralHeads,
    /// It touches too many policies.
    #[error("a draft can change at most {POLICIES_MAX} policies; divide it")]
    TooManyPolicies,
    /// Checking or applying it would take too long.
    #[error(
        "the draft has more than {OPERATIONS_MAX} operations or {ACTORS_MAX} actors, or too complex a history; copy its \
         values into a new clone"
    )]
    TooComplex,
    /// One of its changes is invalid.
    #[error(
        "{0}; copy the draft's values as plain text and JSON into a new clone, and send the result of saveSince"
    )]
    Change(#[from] Refusal),
}
