//! The task that answers editors' changes, as their users and with a record in the audit log.
//!
//! An *editor* is a user whose Automerge client can edit policies. To *answer* their changes is to write them to the log,
//! and to put the outcomes into that user's document. The documents' thread says when each user is *due*.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use fasti_core::{CommandError, Requester};
use fasti_document::Owner;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;

use crate::Client;
use crate::editing::{self, OPERATOR};
use crate::guard::{audit, audit_log, auth};
use crate::state::ServerState;

/// The pause after a user's changes could not be written.
const RETRY_DELAY: Duration = Duration::from_secs(2);
/// The limit on users whose changes are written at once. Their writes share the syncs of the disk.
const USERS_AT_ONCE: usize = 32;

/// Answers each user when they are due, including those who waited before the node started. Runs until it is dropped.
pub(crate) async fn answer_edits(app: ServerState) {
    let Ok(mut due) = app.node.document().map(|document| document.due.clone()) else { return };
    let mut running = FuturesUnordered::new();
    // The users in `running`.
    let mut busy = BTreeSet::new();
    // The users whose last attempt failed. Only the first failure in a row is logged.
    let mut failing = BTreeSet::new();
    // The earliest time for each user's next turn, so that no user comes again before the others who are due.
    let mut next_turns = BTreeMap::<Owner, Instant>::new();
    loop {
        // Select the user who is due first. `None` means at once, and sorts first.
        let mut waiting = due.borrow_and_update().clone();
        next_turns.retain(|user, _| waiting.contains_key(user));
        waiting.retain(|user, _| !busy.contains(user) && busy.len() < USERS_AT_ONCE);
        let turn =
            |(user, due): (Owner, Option<Instant>)| (due.max(next_turns.get(&user).copied()), user);
        let next = waiting.into_iter().map(turn).min();
        let is_due = async {
            let Some((time, user)) = next else { return std::future::pending().await };
            tokio::time::sleep_until(time.unwrap_or_else(Instant::now).into()).await;
            user
        };

        tokio::select! {
            biased;
            Some((result, user)) = running.next() => {
                let (result, user): (Result<(), CommandError>, Owner) = (result, user);
                let pause = if result.is_ok() { Duration::ZERO } else { RETRY_DELAY };
                match result {
                    Ok(()) => _ = failing.remove(&user),
                    Err(error) if failing.insert(user.clone()) => {
                        tracing::warn!(%error, user = user.user, "cannot write an Automerge client's edits; retrying");
                    }
                    Err(_) => {}
                }
                busy.remove(&user);
                next_turns.insert(user, Instant::now() + pause);
            }
            user = is_due => {
                let app = app.clone();
                busy.insert(user.clone());
                running.push(async move { (answer(&app, &user).await, user) });
            }
            changed = due.changed() => if changed.is_err() { return },
        }
    }
}

/// Writes and answers a user's next changes, with their current role.
pub(crate) async fn answer(app: &ServerState, owner: &Owner) -> Result<(), CommandError> {
    let user = owner.user.as_str();
    let caller = if user == OPERATOR {
        Some(Requester::clone(&auth::operator()))
    } else {
        app.people.requester(user)
    };
    let client = caller.clone().map(|caller| Client::new(&app.node, caller.into()));
    let mut written = BTreeSet::new();
    let result = editing::answer_next(&app.node, owner, client.as_ref(), &mut written).await;
    if let Some(caller) = caller
        && !written.is_empty()
    {
        let did = format!(
            "sent Automerge edits for the policies {}",
            audit::uids(&Vec::from_iter(written))
        );
        audit_log::write_for_socket(
            app.clone(),
            caller,
            app.automerge_clients.address_of(user),
            did,
        )
        .await;
    }
    result.map(drop)
}
