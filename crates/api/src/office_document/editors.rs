//! The task that answers editors' changes, as their users and with a record in the audit log.
//!
//! An *editor* is a user whose Automerge client can edit policies. The task answers an editor's changes by writing them
//! to the log, and putting the outcomes into that user's document. The documents' thread says when each user is *due*.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use fasti_core::{CommandError, Requester};
use fasti_document::Owner;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;

use super::editing::{self, OPERATOR};
use crate::Client;
use crate::guard::{audit, audit_log, auth};
use crate::state::ServerState;

/// Operators filter log lines by this released name.
const LOG_TARGET: &str = "fasti_api::v1::automerge::editors";
/// The pause after a user's changes could not be written.
const RETRY_DELAY: Duration = Duration::from_secs(2);
/// The limit on users whose changes are written at once. Their writes share the syncs of the disk.
const USERS_AT_ONCE: usize = 32;

/// Answers each user when they are due, including those who waited before the node started. Runs until it is dropped.
pub(crate) async fn answer_edits(app: ServerState) {
    let Ok(mut due) = app.node.document().map(|document| document.due.clone()) else { return };
    let mut running = FuturesUnordered::new();
    let mut turns = Turns::default();
    loop {
        let waiting = due.borrow_and_update().clone();
        let next = turns.next(waiting);

        tokio::select! {
            biased;
            Some((result, user)) = running.next() => turns.finish(user, result),
            user = wait_for(next) => {
                let app = app.clone();
                turns.busy.insert(user.clone());
                running.push(async move { (answer(&app, &user).await, user) });
            }
            changed = due.changed() => if changed.is_err() { return },
        }
    }
}

/// Decides whose changes are answered next.
#[derive(Default)]
struct Turns {
    /// The users whose changes are being written.
    busy: BTreeSet<Owner>,
    /// The users whose last attempt failed. Only the first failure in a row is logged.
    failing: BTreeSet<Owner>,
    /// The earliest time for each user's next turn, so that no user comes again before the others who are due.
    not_before: BTreeMap<Owner, Instant>,
}

/// Sorts by time, and then by user.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Turn {
    /// `None` means at once, and sorts first.
    time: Option<Instant>,
    user: Owner,
}

impl Turns {
    /// The earliest turn of a user who is not busy. `waiting` says when each user with unanswered changes is due.
    fn next(&mut self, waiting: BTreeMap<Owner, Option<Instant>>) -> Option<Turn> {
        self.not_before.retain(|user, _| waiting.contains_key(user));
        if self.busy.len() >= USERS_AT_ONCE {
            return None;
        }

        let idle = waiting.into_iter().filter(|(user, _)| !self.busy.contains(user));
        let turns = idle.map(|(user, due)| {
            let not_before = self.not_before.get(&user).copied();
            Turn { time: due.max(not_before), user }
        });
        turns.min()
    }

    fn finish(&mut self, user: Owner, result: Result<(), CommandError>) {
        let pause = match result {
            Ok(()) => {
                self.failing.remove(&user);
                Duration::ZERO
            }
            Err(error) => {
                let is_first_failure = self.failing.insert(user.clone());
                if is_first_failure {
                    tracing::warn!(target: LOG_TARGET, %error, user = user.user, "cannot write an Automerge client's edits; retrying");
                }
                RETRY_DELAY
            }
        };
        self.busy.remove(&user);
        self.not_before.insert(user, Instant::now() + pause);
    }
}

/// Returns a turn's user once it is due. Without a turn, it never completes.
async fn wait_for(turn: Option<Turn>) -> Owner {
    let Some(Turn { time, user }) = turn else { return std::future::pending().await };
    tokio::time::sleep_until(time.unwrap_or_else(Instant::now).into()).await;
    user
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

    // The policies that were written before an error are audited too.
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
