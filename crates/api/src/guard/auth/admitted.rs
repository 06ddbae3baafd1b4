//! Limits and rechecks an authenticated request while its body arrives.
//!
//! Authentication ends before the body is read, and the client decides how long the body takes. So the middleware leaves an
//! [`Admitted`] in a task-local variable. `http::body` calls it, as a [`Doorkeeper`], to reserve capacity and to check that the
//! credentials were not revoked in the meantime.

use std::sync::{Arc, OnceLock};

use fasti_base::person::PersonRole;
use futures::future::BoxFuture;
use tokio::sync::OwnedSemaphorePermit;

use super::{Caller, Known, refused};
use crate::access::large::LargePermit;
use crate::access::people::Proof;
use crate::access::tokens::Token;
use crate::http::body::Doorkeeper;
use crate::http::problem::Problem;
use crate::state::ServerState;

/// A request that has passed authentication, and whose body may still be arriving.
pub(super) struct Admitted {
    app: ServerState,
    caller: Caller,
    /// Present for a named token.
    token: Option<Token>,
    /// Present for a user's password or sign-on.
    proof: Option<Proof>,
    /// The role that the route requires.
    role: PersonRole,
    /// A large request's slot, which it holds until its handler returns.
    slot: OnceLock<LargePermit>,
    /// Its share of the memory for processing bodies.
    memory: OnceLock<OwnedSemaphorePermit>,
}

impl Admitted {
    /// For a route that requires `role`.
    pub(super) fn new(app: &ServerState, known: &Known, role: PersonRole) -> Self {
        let token = known.token.clone();
        let proof = known.proof.clone();
        Self { token, proof, role, ..Self::without_credentials(app, &known.caller) }
    }

    /// For a caller who has no credentials to check again, such as the user of a secret URL.
    pub(super) fn without_credentials(app: &ServerState, caller: &Caller) -> Self {
        Self {
            app: app.clone(),
            caller: Arc::clone(caller),
            token: None,
            proof: None,
            role: caller.role,
            slot: OnceLock::new(),
            memory: OnceLock::new(),
        }
    }
}

impl Doorkeeper for Admitted {
    fn wait_for_slot(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            if self.slot.get().is_none()
                && let Some(slot) = self.app.large.wait_for_slot(&self.caller.name).await
            {
                let _ = self.slot.set(slot);
            }
        })
    }

    fn reserve(&self, bytes: usize) -> BoxFuture<'_, Result<(), Problem>> {
        Box::pin(async move {
            // A middleware may have read the body already.
            if self.memory.get().is_none()
                && let Some(share) = self.app.memory.reserve(bytes).await?
            {
                let _ = self.memory.set(share);
            }
            Ok(())
        })
    }

    fn recheck_credentials(&self) -> Result<(), Problem> {
        let has_role = |proof: &Proof| {
            self.app.people.find(&self.caller.name, proof).is_ok_and(|user| user.role >= self.role)
        };
        let is_token_valid =
            self.token.as_ref().is_none_or(|token| self.app.tokens.is_valid(token));

        if is_token_valid && self.proof.as_ref().is_none_or(has_role) {
            Ok(())
        } else {
            Err(refused("the credentials were revoked during this request"))
        }
    }
}
