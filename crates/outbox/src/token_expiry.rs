//! Pauses the subscriptions of an API token while it is expired.
//!
//! A subscription names its token in the option `token`. The API server owns the tokens, and states when each expires. The core
//! also gets those times when it opens, so a node that was down at the expiry sends nothing before its server has started.

use std::collections::BTreeMap;

use fasti_base::time::Now;
use fasti_model::systems::subscription::{Pause, Target};

use crate::Outbox;

/// The expiration time of each token, by its name.
#[derive(Clone, Default)]
pub(crate) struct TokenExpiries(BTreeMap<String, i64>);

/// The state of the token that a subscription names.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum TokenState {
    /// The token works, or the subscription names none.
    Valid,
    Expired,
    /// No token has that name, as between a removal and its replacement.
    Unknown,
}

impl TokenExpiries {
    pub(crate) fn state(&self, target: &Target, now: Now) -> TokenState {
        let Some(name) = target.options.token() else { return TokenState::Valid };
        match self.0.get(name) {
            Some(expires) if *expires <= now.wall => TokenState::Expired,
            Some(_) => TokenState::Valid,
            None => TokenState::Unknown,
        }
    }
}

impl Outbox {
    /// Sets the expiration times of all tokens, in Unix milliseconds by name.
    pub fn set_token_expiries(&mut self, expiries: BTreeMap<String, i64>) {
        self.token_expiries = TokenExpiries(expiries);
    }

    /// Pauses the subscriptions whose token has expired, and resumes those that have a valid one again.
    pub(crate) fn follow_tokens(&mut self, now: Now) {
        for id in self.ids(|_| true) {
            let subscription = &self.queues[&id].subscription;
            let token = self.token_expiries.state(&subscription.target, now);

            match (&subscription.pause, token) {
                (None, TokenState::Expired) => {
                    self.change(id, |subscription| subscription.pause = Some(Pause::TokenExpired));
                }
                (Some(Pause::TokenExpired), TokenState::Valid) => {
                    self.change(id, |subscription| subscription.pause = None);
                    self.retry_at_once(id, now);
                }
                // A pause with another cause outlasts a new token.
                _ => {}
            }
        }
    }
}
