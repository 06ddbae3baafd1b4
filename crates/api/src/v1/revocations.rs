//! Tells the core which access this server grants, and suspends the access that a restore has revived.
//!
//! Users, tokens and feeds are stored only on this node, so restoring a backup would bring back those that were revoked after
//! it. The core therefore gets an opaque [`AccessId`] for each, and logs the IDs that are revoked. A restored node gets that
//! log back from its peers, and *suspends* the access again.
//!
//! The reconciler compares whole states, so no route has to report a revocation, and a crash loses none.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use fasti_model::Appended;
use fasti_model::command::{CheckAccess, SetAccess, Suspension};
use fasti_replication::bodies::revocations::AccessId;
use tokio::sync::broadcast::{Receiver, error::RecvError};

use super::credentials;
use crate::access::feeds::Feed;
use crate::access::tokens::{Token, expiries};
use crate::doctor::{Check, list};
use crate::guard::audit_log;
use crate::http::problem::Problem;
use crate::state::{AppState, ServerState};

/// The time between checks while the node catches up, and after an error.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// New entries within this time share a check.
const ENTRY_DELAY: Duration = Duration::from_millis(200);

pub(crate) struct Reconciler {
    app: AppState,
    /// The access that the core has recorded. `None` while it catches up, or after an error.
    recorded: Option<BTreeMap<AccessId, i64>>,
}

impl Reconciler {
    /// Reconciles once, so that no request finds access that is known to be revoked.
    pub(crate) async fn start(server: ServerState) -> Self {
        let mut reconciler = Self { app: AppState::of_node(server), recorded: None };
        reconciler.reconcile(true).await;
        reconciler
    }

    /// Runs until it is dropped.
    pub(crate) async fn run(mut self) {
        let app = self.app.clone();
        let Ok(mut entries) = app.node.follow() else { return };
        let mut users = app.people.changes();
        let mut tokens = app.tokens.changes();
        let mut feeds = app.feeds.changes();

        let mut has_changed = true;
        loop {
            self.reconcile(has_changed).await;
            has_changed = tokio::select! {
                _ = users.changed() => true,
                _ = tokens.changed() => true,
                _ = feeds.changed() => true,
                () = possible_revocation(&mut entries) => false,
                () = tokio::time::sleep(RETRY_INTERVAL), if self.recorded.is_none() => false,
            };
        }
    }

    /// `has_changed` says whether users, tokens or feeds have changed. Only an error that follows a success is logged.
    async fn reconcile(&mut self, has_changed: bool) {
        let Err(problem) = self.try_reconcile(has_changed).await else { return };
        let was_recorded = self.recorded.take().is_some();
        if was_recorded {
            tracing::warn!(
                error = problem.detail(),
                "cannot record or repeat revocations; retrying"
            );
        }
    }

    async fn try_reconcile(&mut self, has_changed: bool) -> Result<(), Problem> {
        let status = self.app.handle.ask(CheckAccess).await?;
        if status.is_catching_up {
            self.app.may_be_catching_up.store(true, Ordering::Release);
        }

        // The core has this server's access on record, and knows of no revocation that has yet to be repeated.
        let is_settled = self.recorded.is_some() && status.is_set && status.revoked.is_empty();
        if is_settled && !has_changed {
            return Ok(());
        }

        let suspensions = suspend(&self.app, &status.revoked, &status.salt).await?;

        // Record the access that remains. The core logs whatever has disappeared from it.
        let app = self.app.clone();
        let salt = status.salt;
        let granted = self.app.node.aside(move || granted(&app, &salt)).await?;
        if !is_settled || self.recorded.as_ref() != Some(&granted) {
            let request = SetAccess {
                granted: granted.clone(),
                handled: status.revoked,
                suspensions,
                token_expiries: expiries(self.app.tokens.list()),
            };
            self.app.handle.ask(request).await?;
        }

        self.recorded = (!status.is_catching_up).then_some(granted);
        Ok(())
    }
}

/// The check of `fasti doctor`.
pub(super) async fn check(app: &AppState) -> Option<Check> {
    const ID: &str = "restored_access";
    const REMEDY: &str = "Remove these users and subscriptions again, or set their roles, URLs and filters and enable them. \
                          `fasti audit` lists the users and credentials. This warning ends after a week.";
    let suspensions = app.handle.ask(CheckAccess).await.ok()?.suspensions;
    let actions = list(suspensions.iter().map(|suspension| describe(app, suspension)));
    let summary = format!("Access was revoked after the restored backup, so the node {actions}.");
    Some(match suspensions.is_empty() {
        true => Check::ok(ID, "No access was suspended after a restore."),
        false => Check::warning(ID, summary, REMEDY),
    })
}

/// Waits for a log entry that concerns no event, and so may be a revocation.
async fn possible_revocation(entries: &mut Receiver<Arc<[Appended]>>) {
    loop {
        match entries.recv().await {
            Ok(batch) if batch.iter().all(|change| !change.uids.is_empty()) => {}
            Ok(_) | Err(RecvError::Lagged(_)) => break,
            Err(RecvError::Closed) => std::future::pending().await,
        }
    }
    tokio::time::sleep(ENTRY_DELAY).await;
    *entries = entries.resubscribe();
}

/// All current access, each with its extent, such as a token's expiry time.
fn granted(app: &AppState, salt: &str) -> BTreeMap<AccessId, i64> {
    let mut granted = app.people.granted(salt);
    let tokens = app.tokens.list().into_values().filter(|token| !token.is_being_removed());
    granted.extend(tokens.map(|token| (token_id(&token), token.expires.unwrap_or(i64::MAX))));
    granted.extend(app.feeds.list().values().map(|feed| (feed_id(feed), 0)));
    granted
}

/// Takes the revoked access from users, removes the revoked tokens and feeds, and audits each action.
async fn suspend(
    app: &AppState,
    revoked: &BTreeSet<AccessId>,
    salt: &str,
) -> Result<Vec<Suspension>, Problem> {
    if revoked.is_empty() {
        return Ok(Vec::new());
    }

    let ids = revoked.clone();
    let salt = salt.to_owned();
    let mut suspensions = app.people.change(move |people| people.suspend(&ids, &salt)).await?;

    let mut tokens = app.tokens.list();
    tokens.retain(|_, token| revoked.contains(&token_id(token)));
    for name in tokens.keys() {
        suspensions.push(Suspension { action: format!("removed token {name:?}"), user: None });
    }
    let mut feeds = app.feeds.list();
    feeds.retain(|_, feed| revoked.contains(&feed_id(feed)));
    for id in feeds.keys() {
        suspensions.push(Suspension { action: format!("removed feed {id}"), user: None });
    }

    let removal = app.tokens.change(&app.node, move |all| {
        all.retain(|name, _| !tokens.contains_key(name));
        Ok(())
    });
    removal.await?;
    credentials::remove_feeds(app, move |id, _| feeds.contains_key(id)).await?;

    for suspension in &suspensions {
        let did = describe(app, suspension) + ", because of a revocation after the restored backup";
        audit_log::write_internal(ServerState::clone(app), did).await;
    }
    Ok(suspensions)
}

fn describe(app: &AppState, Suspension { action, user }: &Suspension) -> String {
    match user.as_ref().map(|id| app.people.resolve(id)) {
        Some(Some(user)) => format!("{action} user {:?}", user.name),
        Some(None) => format!("{action} an erased user"),
        None => action.clone(),
    }
}

fn token_id(token: &Token) -> AccessId {
    AccessId::new("token", &token.hash)
}

fn feed_id(feed: &Feed) -> AccessId {
    AccessId::new("feed", &feed.hash)
}
