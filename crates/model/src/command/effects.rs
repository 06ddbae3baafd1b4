//! The response to a write that reports its effects on policies.

use fasti_base::error::CommandError;
use fasti_base::warning::Warning;
use fasti_policy::FieldOutcome;
use fasti_policy::effects::Effects;

use super::{Answer, ReasonOutcome, Reply, Request, unexpected_response};

/// The response to a [`Call`](super::Call) that reports its effects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome<T> {
    /// The request's own answer.
    pub answer: T,
    /// The effects on policies. Empty for the retry of a request with an idempotency key, which changes nothing.
    pub effects: Effects,
    /// The result for each field of a saved event, a write-back, or a publication with a time or an ETag.
    /// A retry has the original ones.
    pub outcomes: Vec<FieldOutcome>,
    /// Warnings about effects that the author may not expect. A [`Written`](fasti_base::error::Written) has them among its own
    /// warnings instead.
    pub warnings: Vec<Warning>,
    /// Whether the request's reason was stored, if it has one and is not a retry. A [`Written`](fasti_base::error::Written) also
    /// has the warning.
    pub reason: Option<ReasonOutcome>,
    #[doc(hidden)]
    pub _non_exhaustive: (),
}

impl<T> Outcome<T> {
    /// Extracts the outcome of a request of type `R` from the core's reply.
    ///
    /// # Errors
    /// If the reply is an error, or a response of another type.
    pub fn from_reply<R: Request<Answer = T>>(reply: Reply) -> Result<Self, CommandError> {
        let Answer::Outcome(outcome) = reply? else { return Err(unexpected_response()) };
        let Outcome { answer, effects, outcomes, warnings, reason, .. } = *outcome;
        let answer = R::from_reply(Ok(answer))?;
        Ok(Self { answer, effects, outcomes, warnings, reason, _non_exhaustive: () })
    }
}
