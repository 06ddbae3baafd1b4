//! Failures of the document, and the limits and reasons for refusing a client's change.

/// The limit on the rows in each column of a change.
pub(crate) const ROWS_MAX: u64 = 1 << 17;
/// The limit on a client's sync message, and on a draft's changes.
pub const MESSAGE_BYTES_MAX: usize = 4 << 20;

/// A failure that is not the fault of one change.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// Automerge has failed.
    #[error(transparent)]
    Automerge(#[from] automerge::AutomergeError),
    /// The stored rows are not those of a document.
    #[error("stored changes are missing or damaged")]
    Damaged,
    /// The node cannot read its storage or its log.
    #[error(transparent)]
    Host(Box<dyn std::error::Error + Send + Sync>),
}

/// Why the node refuses a change of a draft.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Refusal {
    /// The bytes are not an uncompressed change.
    #[error("expected an uncompressed Automerge change: {0}")]
    Malformed(&'static str),
    /// The change expands too much.
    #[error("a change has more than {ROWS_MAX} operations, or too many keys or too long ones")]
    TooManyOperations,
    /// The change does not descend from the document.
    #[error("this copy has changes of another document")]
    Foreign,
    /// The change does not continue its actor's history.
    #[error("two copies have used the same actor ID")]
    ForkedActor,
    /// The change does not fit its ancestors.
    #[error("a change is invalid: {0}")]
    Invalid(&'static str),
    /// The change uses a part of Automerge that has no JSON form.
    #[error("{0} are not supported")]
    Unsupported(&'static str),
    /// The draft's changes are too large together.
    #[error("the unsent changes exceed {MESSAGE_BYTES_MAX} bytes")]
    Backlog,
    /// The change passed the checks, and Automerge failed on it.
    #[error("Automerge cannot apply a change")]
    Inapplicable,
}

/// Refuses a change unless a rule holds.
pub(crate) fn require(holds: bool, refusal: Refusal) -> Result<(), Refusal> {
    if holds { Ok(()) } else { Err(refusal) }
}
