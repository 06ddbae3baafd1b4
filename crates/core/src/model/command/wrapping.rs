//! Makes each wrapper around a request a [`Request`] itself, so that wrappers can be nested.
//!
//! `From` puts the inner request's command into the wrapper's variant of [`Command`], and `from_reply` lets the inner request
//! extract its own response.

use fasti_base::error::CommandError;

use super::{
    Answer, Command, DryRun, Handled, Once, Outcome, Reply, Request, WithEffects, WithReason,
    unexpected_response,
};

impl<R: Request> From<Once<R>> for Command {
    fn from(Once { key, request }: Once<R>) -> Self {
        let command = request.into();
        match key {
            Some(key) => Self::Once { key, command: Box::new(command) },
            None => command,
        }
    }
}

impl<R: Request> Request for Once<R> {
    type Answer = R::Answer;

    fn from_reply(reply: Reply) -> Handled<Self> {
        R::from_reply(reply)
    }
}

impl<R: Request> From<WithReason<R>> for Command {
    fn from(WithReason { reason, request }: WithReason<R>) -> Self {
        let command = request.into();
        if reason.0.is_empty() { command } else { Self::WithReason(reason, Box::new(command)) }
    }
}

impl<R: Request> Request for WithReason<R> {
    type Answer = R::Answer;

    fn from_reply(reply: Reply) -> Handled<Self> {
        R::from_reply(reply)
    }
}

impl<R: Request> From<WithEffects<R>> for Command {
    fn from(WithEffects(request): WithEffects<R>) -> Self {
        Self::WithEffects(Box::new(request.into()))
    }
}

impl<R: Request> Request for WithEffects<R> {
    type Answer = Outcome<R::Answer>;

    fn from_reply(reply: Reply) -> Handled<Self> {
        let Answer::WithEffects(outcome) = reply? else { return Err(unexpected_response()) };
        let Outcome { answer, effects, outcomes, warnings, reason } = *outcome;
        let answer = R::from_reply(Ok(answer))?;
        Ok(Outcome { answer, effects, outcomes, warnings, reason })
    }
}

impl<R: Request> From<DryRun<R>> for Command {
    fn from(DryRun(requests): DryRun<R>) -> Self {
        Self::DryRun(requests.into_iter().map(Into::into).collect())
    }
}

impl<R: Request> Request for DryRun<R> {
    type Answer = Vec<Result<R::Answer, CommandError>>;

    fn from_reply(reply: Reply) -> Handled<Self> {
        let Answer::DryRun(replies) = reply? else { return Err(unexpected_response()) };
        Ok(replies.into_iter().map(R::from_reply).collect())
    }
}
