//! Deletes the accounts of removed users who were erased.
//!
//! Removing a user ends their access, but keeps their names and addresses on this node. A request to erase the person, which
//! may come from another office through the log, deletes those too. A background task looks for such requests.
//!
//! The deletion is logged as a revocation. A node that is restored from an earlier backup therefore deletes the account again.

use std::sync::Arc;
use std::time::Duration;

use fasti_base::account::Account;
use fasti_model::command::UnlinkUser;

use super::rights::erasure_id;
use super::{People, PeopleError, User};
use crate::http::problem::Problem;

const CHECK_INTERVAL: Duration = Duration::from_secs(5);

impl People {
    /// Deletes the names and addresses of a removed user, and their link to the private events that remain.
    pub(crate) async fn forget(self: &Arc<Self>, user: User) -> Result<(), Problem> {
        let unlink = UnlinkUser { account: user.account.clone(), erasure: erasure_id(&user) };
        self.handle.ask(unlink).await?;
        self.change(move |people| people.delete_account(&user.account)).await
    }

    fn delete_account(&self, account: &Account) -> Result<(), PeopleError> {
        let office = self.office()?;
        let mut users = self.users();
        let mut changed = users.clone();
        changed.forget(account, &office.name);
        self.store(&mut users, changed)
    }

    /// Deletes the accounts that other offices' erasure requests cover, or that a restore has brought back. Runs until it is dropped.
    pub(crate) async fn follow_erasures(self: Arc<Self>) {
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            let has_removed = !self.users().removed.is_empty();
            if has_removed && let Err(problem) = self.forget_erased().await {
                tracing::warn!(error = problem.detail(), "cannot delete erased accounts; retrying");
            }
        }
    }

    async fn forget_erased(self: &Arc<Self>) -> Result<(), Problem> {
        let erased = self.handle.read(|reader| Ok::<_, Problem>(reader.erased_accounts()?)).await?;
        let mut due = Vec::new();
        for user in &self.users().removed {
            let erased_at = erased.get(&user.account.id().to_string());
            // A user who stayed after the erasure may have new events.
            let is_requested = erased_at.is_some_and(|time| user.removed <= Some(*time));
            if is_requested || user.is_erased {
                due.push(user.clone());
            }
        }
        for user in due {
            self.forget(user).await?;
        }
        Ok(())
    }
}
