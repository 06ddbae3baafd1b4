//! Commands that undo one user's changes within a period, or restore an event's earlier state.
//!
//! The log only grows, so both compute the event without some of its edits, and write the difference as a new edit. An undo keeps
//! later changes by others.
//!
//! This file selects the user's entries at this office, and goes through their events in batches, in the order of the UIDs. The
//! request's `after` is the last UID of the previous batch. `one_event` undoes the edits of each event, and `approvals` the
//! proposals and decisions about it.

mod approvals;
mod one_event;
mod restore;

use std::collections::BTreeSet;

use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_base::person::{Person, PersonRole, Tag, is_author};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::place::is_calendar;
use fasti_model::UndoOutcome;
use fasti_model::command::{OtherEditingOffices, Undo};
use fasti_model::decisions::StatementKind;
use fasti_replication::bodies::approval::Approval;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;
use fasti_state::rules::staff;

use self::one_event::undo_event;
pub use self::restore::restore;
use crate::transaction::Transaction;

/// Events per request. Each batch blocks other requests for some milliseconds.
const BATCH: usize = 100;

/// How far the clock may have been set back, in milliseconds. The search stops this long before the range.
const CLOCK_SLACK: i64 = 3600 * 1000;

/// One of the kinds of changes that cannot be undone.
const PRIVATE: &str = "edits of private events";

/// Undoes one batch of events. Also returns whether there are more.
pub fn undo(
    tx: &mut Transaction<'_>,
    request: &Undo,
) -> Result<(Vec<UndoOutcome>, bool), CommandError> {
    let account = tx.calendars().people().account(&request.person);
    if tx.actor().name().is_some_and(|name| !account.has_author(name)) {
        tx.actor().require(PersonRole::Operator, "undo other users' changes")?;
    }

    let selection = Selection {
        request,
        authors: [account.authors, Person::token_authors(&request.person)].concat(),
        keys: tx.log().roster().keys(&tx.log().origin()),
    };
    let Affected { uids, mut omitted } = selection.affected(tx);

    let is_first_batch = request.after.is_empty();
    if is_first_batch && selection.has_private_edit(tx) {
        omitted.insert(PRIVATE);
    }
    if is_first_batch && !omitted.is_empty() {
        tx.warn(Warning::new(
            WarningKind::Remainder,
            format!("these cannot be undone: {}", Vec::from_iter(omitted).join(", ")),
        ));
    }

    // The caller continues after the last result, so a batch must not end without one.
    let mut uids = uids.into_iter();
    let undone = uids.by_ref().filter_map(|uid| undo_event(tx, uid, &selection)).take(BATCH);
    let undone = Vec::from_iter(undone);
    Ok((undone, uids.len() > 0))
}

/// The names of the other offices that have entries which an undo there would select.
pub fn other_offices(log: &Replica, query: &OtherEditingOffices) -> Vec<String> {
    let OtherEditingOffices { person, since, until } = query;
    let graph = log.graph();
    let own = log.roster().keys(&log.origin());
    let authors = [vec![person.clone()], Person::token_authors(person)].concat();
    let is_own = |at: Index| own.contains(&graph.author(at));
    let is_selected = |at: Index| {
        (*since..=*until).contains(&graph.node(at).time)
            && is_by_any(log, at, &authors)
            && log.is_accepted(at)
            && matches!(log.statement(at), Some(Statement::Edit(_) | Statement::Approval(_)))
    };

    // Entries are indexed in the order of their arrival. One of the period arrived after this office's entries from before the
    // period, so the search ends at the newest of those.
    let earliest = since.saturating_sub(CLOCK_SLACK);
    let recent =
        (0..graph.len()).rev().take_while(|at| !is_own(*at) || graph.node(*at).time >= earliest);
    let mut keys = BTreeSet::new();
    for at in recent.filter(|at| !is_own(*at)) {
        if !keys.contains(&graph.author(at)) && is_selected(at) {
            keys.insert(graph.author(at));
        }
    }

    // An office can have several keys.
    let names = BTreeSet::from_iter(keys.iter().map(|key| log.current_name(key)));
    Vec::from_iter(names)
}

/// The entries to undo.
struct Selection<'a> {
    request: &'a Undo,
    /// The user's current and former author names.
    authors: Vec<String>,
    /// This office's current and former keys.
    keys: BTreeSet<OfficeId>,
}

/// The reach of a selection.
struct Affected {
    /// The events that its entries are about, after the request's cursor.
    uids: BTreeSet<String>,
    /// The kinds of its entries that cannot be undone, in words.
    omitted: BTreeSet<&'static str>,
}

impl Selection<'_> {
    fn contains(&self, log: &Replica, at: Index) -> bool {
        self.keys.contains(&log.graph().author(at))
            && (self.request.since..=self.request.until).contains(&log.graph().node(at).time)
            && is_by_any(log, at, &self.authors)
    }

    /// Whether the user may have edited a private event in the period. Such edits have no entries, so this goes by the event's
    /// owner, and by the times of its creation and its last update.
    fn has_private_edit(&self, tx: &Transaction<'_>) -> bool {
        let Undo { since, until, person, .. } = self.request;
        let calendars = tx.calendars();
        calendars.private().uids_after("", usize::MAX).iter().any(|uid| {
            let people = calendars.people().of(uid);
            let is_own = |name: &String| people.owner == Some(Tag::of(name));
            // An empty name selects the node's token, whose events have no author.
            let is_by_token = person.is_empty() && people.author.is_none();
            if !is_by_token && !self.authors.iter().any(is_own) {
                return false;
            }

            let Some(details) = calendars.private().get(uid) else { return false };
            details.created() <= *until && details.updated() >= *since
        })
    }

    /// Reads this office's entries, from the newest back to the start of the period.
    fn affected(&self, tx: &Transaction<'_>) -> Affected {
        let log = tx.log();
        let graph = log.graph();
        let earliest = self.request.since.saturating_sub(CLOCK_SLACK);
        let local = (0..graph.len()).rev().filter(|at| self.keys.contains(&graph.author(*at)));
        let selected = local
            .take_while(|at| graph.node(*at).time >= earliest)
            .filter(|at| self.contains(log, *at) && log.is_accepted(*at));

        let mut uids = BTreeSet::new();
        let mut omitted = BTreeSet::new();
        for at in selected {
            let Some(statement) = log.statement(at) else { continue };
            omitted.extend(omitted_kind(tx, at, &statement));
            match statement {
                Statement::Edit(edit) if !is_calendar(&edit.uid) => {
                    uids.insert(edit.uid);
                }
                Statement::Approval(approval) => uids.extend(approval.uids().cloned()),
                _ => {}
            }
        }

        // A former editor must neither end a proposal nor read a draft's title in the response.
        let is_refused = |uid: &String| {
            !tx.actor().has_role(PersonRole::Editor) && staff::is_policy_uid(tx.state(), uid)
        };
        if uids.iter().any(is_refused) {
            omitted.insert("changes to policies");
        }
        uids.retain(|uid| *uid > self.request.after && !is_refused(uid));
        Affected { uids, omitted }
    }
}

/// Whether an entry was written under one of these author names.
fn is_by_any(log: &Replica, at: Index, authors: &[String]) -> bool {
    let author = log.person_of(at).unwrap_or_default();
    authors.iter().any(|name| is_author(&author, name))
}

/// The name of an entry's kind, if an undo cannot reverse it.
fn omitted_kind(tx: &Transaction<'_>, at: Index, statement: &Statement) -> Option<&'static str> {
    // A withdrawal by an office that does not approve is a retraction.
    let is_revocation = |uid: &str| {
        let counted = tx.calendars().approvals().policy(uid).and_then(|all| all.accepted.get(&at));
        counted.is_some_and(|counted| matches!(counted.kind, StatementKind::Revoked))
    };
    match statement {
        Statement::Edit(edit) if is_calendar(&edit.uid) => Some("changes to calendars"),
        Statement::Edit(edit) if tx.calendars().private().contains(&edit.uid) => Some(PRIVATE),
        Statement::Approval(Approval::Reject(_)) => Some("rejections"),
        Statement::Approval(Approval::Withdraw(ended)) if is_revocation(&ended.uid) => {
            Some("revocations")
        }
        Statement::SignOff(_) | Statement::SignOffRequests(..) => Some("sign-offs"),
        Statement::Erase(_) => Some("erasures"),
        _ => None,
    }
}
