//! Records when users were last active and what they set up, pauses a departed user's subscriptions, and finds the accounts that
//! have expired.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use fasti_base::account::Account;
use fasti_model::command::{EditSubscription, SubscriptionView, Subscriptions};
use fasti_model::systems::SubscriptionEdit;

use super::{People, Proof, USERS_MAX, User};
use crate::http::problem::Problem;

impl People {
    /// Notes in memory that a user has authenticated.
    pub(crate) fn note_use(&self, author: &str, proof: &Proof) {
        let users = self.users();
        let Some(user) = users.current.get(author) else { return };
        user.last_used.set_to_now();
        if let Proof::Password(hash) = proof
            && let Some(password) = user.passwords.iter().find(|password| password.matches(hash))
        {
            password.last_used.set_to_now();
        }
        self.has_unsaved_uses.store(true, Ordering::Relaxed);
    }

    /// Stores the times of last use, if any has changed.
    pub(crate) async fn save_uses(self: &Arc<Self>) -> Result<(), Problem> {
        if !self.has_unsaved_uses.swap(false, Ordering::Relaxed) {
            return Ok(());
        }
        let saving = self.change(|people| {
            let mut users = people.users();
            let unchanged = users.clone();
            people.store(&mut users, unchanged)
        });
        saving.await
    }

    /// Records that a user set up a subscription or another user, in [`User::set_up`]. The change that this describes is
    /// already made, so a failure is only logged.
    pub(crate) async fn note_set_up(self: &Arc<Self>, author: &str, id: String) {
        let author = author.to_owned();
        let noting = self.change(move |people| {
            let mut users = people.users();
            let user = users.current.get(&author).filter(|user| !user.set_up.contains(&id));
            let Some(mut user) = user.cloned() else { return Ok(()) };
            if user.set_up.len() >= USERS_MAX {
                user.set_up.remove(0);
            }
            user.set_up.push(id);
            people.insert(&mut users, &author, user)
        });
        if let Err(problem) = noting.await {
            tracing::warn!(error = problem.detail(), "cannot record what a user has set up");
        }
    }

    /// The subscriptions that a current or removed user set up.
    pub(crate) async fn subscriptions_of(
        &self,
        account: &Account,
    ) -> Result<Vec<SubscriptionView>, Problem> {
        let user = self.resolve(&account.id().to_string());
        let ids = user.map(|user| user.set_up).unwrap_or_default();
        if ids.is_empty() {
            return Ok(Vec::new());
        }

        let mut subscriptions = self.handle.ask(Subscriptions).await?;
        subscriptions.retain(|view| ids.contains(&view.id.to_string()));
        Ok(subscriptions)
    }

    /// Pauses the subscriptions that a departed user set up, and returns them.
    ///
    /// They then no longer count as that user's. If Dana is disabled, and Olga checks and resumes her webhook, removing Dana
    /// later leaves it running.
    pub(crate) async fn pause_subscriptions_of(
        self: &Arc<Self>,
        account: &Account,
    ) -> Result<Vec<SubscriptionView>, Problem> {
        let subscriptions = self.subscriptions_of(account).await?;
        if subscriptions.is_empty() {
            return Ok(subscriptions);
        }

        let paused: Vec<String> = subscriptions.iter().map(|view| view.id.to_string()).collect();
        for id in &paused {
            let edit = SubscriptionEdit { has_user_left: true, ..SubscriptionEdit::default() };
            self.handle.ask(EditSubscription { system: id.clone(), edit }).await?;
        }

        let account = account.clone();
        let forgetting = self.change(move |people| {
            let mut users = people.users();
            let mut changed = users.clone();
            let all = changed.current.values_mut().chain(&mut changed.removed);
            for user in all.filter(|user| user.account.id() == account.id()) {
                user.set_up.retain(|id| !paused.contains(id));
            }
            people.store(&mut users, changed)
        });
        forgetting.await?;
        Ok(subscriptions)
    }

    /// The users whose accounts have expired, and whose credentials are not yet revoked.
    pub(crate) fn newly_expired(&self) -> Vec<User> {
        let is_due = |user: &&User| user.disabled.is_none() && user.is_disabled();
        self.users().current.values().filter(is_due).cloned().collect()
    }
}
