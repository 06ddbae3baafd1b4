//! Wrappers that make any write report its effects on policies, or predict them.

use fasti_policy::FieldOutcome;
use fasti_policy::effects::Effects;

use super::ReasonOutcome;

/// A write whose answer also has its effects on policies.
#[derive(Clone, Debug)]
pub struct WithEffects<R>(pub R);

/// The answer to a [`WithEffects`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Outcome<T> {
    /// The request's own answer.
    pub answer: T,
    /// The effects on policies. Empty for the retry of a request with an idempotency key, which changes nothing.
    pub effects: Effects,
    /// The result for each field of a saved event, a write-back, or a publication with a time or an ETag.
    /// A retry has the original ones.
    pub outcomes: Vec<FieldOutcome>,
    /// Warnings about effects that the author may not expect. A [`Written`](super::Written) has them among its own
    /// warnings instead.
    pub warnings: Vec<String>,
    /// Whether the request's reason was stored, if it has one and is not a retry. A [`Written`](super::Written) also
    /// has the warning.
    pub reason: Option<ReasonOutcome>,
}

/// Carries out requests in order on a copy of the node's state, and discards the copy.
///
/// Each request gets the same answer as in a real run, except that a [`Written`](super::Written) has no entry and the
/// current ETag.
#[derive(Clone, Debug)]
pub struct DryRun<R>(pub Vec<R>);
