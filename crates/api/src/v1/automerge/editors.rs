//! The task that answers editors' changes, as their users and with a record in the audit log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use fasti_core::{CommandError, Requester};

use crate::Client;
use crate::access::attempts::Source;
use crate::editing::{self, OPERATOR};
use crate::guard::{audit, audit_log, auth};
use crate::state::ServerState;

/// The pause after a user's changes could not be written.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// The address from which each user last sent changes, since the node started.
#[derive(Default)]
pub(crate) struct EditorAddresses(Mutex<BTreeMap<String, Source>>);

impl EditorAddresses {
    pub(super) fn set(&self, user: &str, source: Source) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(user.to_owned(), source);
    }

    fn get(&self, user: &str) -> Option<Source> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(user).copied()
    }
}

/// Answers each user when they are due, including those who waited before the node started. Runs until it is dropped.
pub(crate) async fn answer_edits(app: ServerState) {
    let Ok(mut due) = app.node.document().map(|document| document.due.clone()) else { return };
    // No user comes again before the others who are due.
    let (mut next_turns, mut failing) = (BTreeMap::<String, Instant>::new(), BTreeSet::new());
    loop {
        let waiting = due.borrow_and_update().clone();
        next_turns.retain(|user, _| waiting.contains_key(user));
        let turn = |(user, due): (String, Instant)| {
            (next_turns.get(&user).map_or(due, |turn| due.max(*turn)), user)
        };
        let next = waiting.into_iter().map(turn).min();
        let Some((_, user)) = next.clone().filter(|(time, _)| *time <= Instant::now()) else {
            let pause = next
                .map_or(Duration::MAX, |(time, _)| time.saturating_duration_since(Instant::now()));
            match tokio::time::timeout(pause, due.changed()).await {
                Ok(Err(_)) => return,
                _ => continue,
            }
        };
        let result = answer(&app, &user).await;
        next_turns.insert(
            user.clone(),
            Instant::now() + if result.is_ok() { Duration::ZERO } else { RETRY_DELAY },
        );
        match result {
            Ok(()) => _ = failing.remove(&user),
            Err(error) if failing.insert(user.clone()) => {
                tracing::warn!(%error, user, "cannot write an Automerge client's edits; retrying");
            }
            Err(_) => {}
        }
    }
}

/// Writes and answers a user's next changes, with their current role.
pub(crate) async fn answer(app: &ServerState, user: &str) -> Result<(), CommandError> {
    let caller = if user == OPERATOR {
        Some(Requester::clone(&auth::operator()))
    } else {
        app.people.requester(user)
    };
    let client = caller.clone().map(|caller| Client::new(&app.node, caller.into()));
    let mut policies = Vec::new();
    let result = editing::answer_next(&app.node, user, client.as_ref(), &mut policies).await;
    // A failed attempt is repeated, and recorded then.
    if result.is_ok() && !policies.is_empty() {
        let policies = Vec::from_iter(BTreeSet::from_iter(policies));
        let did = format!("sent Automerge edits for the policies {}", audit::uids(&policies));
        let role = caller.map(|caller| caller.role);
        audit_log::write_for_socket(app.clone(), (user, role), app.editor_addresses.get(user), did)
            .await;
    }
    result.map(drop)
}
