//! The command that resolves a conflict. A decision is an ordinary entry, and applies at all offices.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::events::write;
use super::{approvals, bookings, claims};
use crate::error::{CommandError, Condition, Written, invalid};
use crate::events::event::{self, FieldEdits};
use crate::events::overrides;
use crate::events::status::Status;
use crate::ids::{EntryHash, LogId};
use crate::interpret::{Change, Target};
use crate::rules::conflicts::{self, ADD, Conflict, DROP, times};
use crate::rules::{permissions, policies};
use crate::statement::{REVIEWED_MAX, Remove, Review};
use crate::transaction::Transaction;
use crate::views;

pub(crate) fn resolve(
    tx: &mut Transaction<'_>,
    id: &str,
    choice: &Value,
) -> Result<Written, CommandError> {
    tx.refresh_bookings();
    let (log, calendars) = (tx.log(), tx.calendars());
    let conflict = conflicts::open(log, calendars)
        .find(|conflict| views::conflicts::id(log, calendars, conflict) == id)
        .ok_or_else(|| CommandError::UnknownConflict(id.to_owned()))?;
    permissions::check_decision(log, calendars, tx.actor(), &conflict, choice)?;
    match (&conflict, choice.as_str()) {
        // A field can get any value, and an orphan any occurrence.
        (Conflict::Field { uid, path }, _) => choose(tx, uid, path, choice.clone()),
        (Conflict::Orphan { uid, id }, Some(choice)) => resolve_orphan(tx, uid, id, choice),
        _ => {
            let choice = check_offered(tx, &conflict, choice)?;
            resolve_as_offered(tx, &conflict, choice)
        }
    }
}

fn check_offered<'a>(
    tx: &Transaction<'_>,
    conflict: &Conflict,
    choice: &'a Value,
) -> Result<&'a str, CommandError> {
    let view = views::conflicts::view(tx.log(), tx.calendars(), tx.actor(), conflict);
    let offered: Vec<Value> =
        view.into_iter().flat_map(|view| view.choices).map(|choice| choice.keep).collect();
    choice.as_str().filter(|_| offered.contains(choice)).ok_or_else(|| {
        let names: Vec<String> = offered.iter().map(Value::to_string).collect();
        invalid("keep", format!("expected one of {}", names.join(", ")))
    })
}

fn resolve_as_offered(
    tx: &mut Transaction<'_>,
    conflict: &Conflict,
    choice: &str,
) -> Result<Written, CommandError> {
    let uid = match conflict {
        Conflict::Field { uid, path } => return choose(tx, uid, path, json!(choice)),
        Conflict::Orphan { uid, id } => return resolve_orphan(tx, uid, id, choice),
        Conflict::Time { uid, id } => {
            let mut times = times::choices(tx.log(), tx.calendars(), uid, id).into_iter();
            let chosen = times.find(|(_, time)| time.name() == choice);
            let mut edits = chosen.map(|(_, time)| time.edits).unwrap_or_default();
            let fields = tx.calendars().visible_fields(tx.log().graph(), uid);
            edits.retain(|path, leaf| leaf.is_some() || fields.contains_key(path));
            return write(tx, uid, Change::Fields(edits), &Condition::Always);
        }
        Conflict::Canceled { uid } => {
            let path = Status::field(tx.event(uid)?.event.kind());
            return choose(tx, uid, path, json!(choice));
        }
        Conflict::Moved { uid, resource, .. } if choice == "cancel" => {
            claims::release(tx, uid, &[*resource])?;
            uid.clone()
        }
        // The booking follows once an office that may move it repeats the move.
        Conflict::Moved { uid, .. } => {
            let (path, value) = conflicts::moved::moved_field(tx.log(), tx.calendars(), uid);
            return choose(tx, uid, path, value);
        }
        Conflict::Policy { uid } => {
            resolve_policy(tx, uid, choice)?;
            uid.clone()
        }
        Conflict::Booking { resource, key } => {
            bookings::resolve_displaced(tx, *resource, *key, choice)?
        }
        Conflict::Fork { log, seq } => {
            resolve_fork(tx, log, *seq, choice)?;
            String::new()
        }
    };
    let entry = tx.log().last_local().unwrap_or(EntryHash([0; 32]));
    let etag = tx.event(&uid).map(|copy| copy.etag).unwrap_or_default();
    Ok(Written::new(&uid, entry, etag, false))
}

fn choose(
    tx: &mut Transaction<'_>,
    uid: &str,
    path: &str,
    value: Value,
) -> Result<Written, CommandError> {
    write(tx, uid, Change::Choose { path, value }, &Condition::Always)
}

/// Drops an orphaned override, adds it as an occurrence, or moves it to the chosen occurrence.
fn resolve_orphan(
    tx: &mut Transaction<'_>,
    uid: &str,
    id: &str,
    choice: &str,
) -> Result<Written, CommandError> {
    let target = Target::load(tx.log(), tx.calendars(), uid);
    let nearest = || fasti_calendar::nearest(target.current()?.event.object(), choice);
    // The series may have moved again since the choices were listed.
    if ![DROP, ADD].contains(&choice) && nearest().is_none_or(|start| start.to_string() != choice) {
        return Err(CommandError::Precondition {
            now: target.current().map(|copy| copy.etag.clone()),
        });
    }
    let fields = conflicts::orphan_fields(tx.log(), tx.calendars(), uid, id);
    let mut edits: FieldEdits = fields.keys().map(|path| (path.clone(), None)).collect();
    if choice != DROP {
        let (from, to) =
            (overrides::prefix(id), overrides::prefix(if choice == ADD { id } else { choice }));
        edits.extend(
            fields.into_iter().map(|(path, leaf)| (path.replacen(&from, &to, 1), Some(leaf))),
        );
    }
    let additions = event::carried_over(target.fields(), &edits);
    edits.retain(|_, leaf| leaf.is_none());
    edits.extend(additions);
    write(tx, uid, Change::Fields(edits), &Condition::Always)
}

fn resolve_policy(tx: &mut Transaction<'_>, uid: &str, choice: &str) -> Result<(), CommandError> {
    let policy = policies::current(tx.log(), tx.calendars(), uid);
    let mut approved =
        policy.ok_or_else(|| CommandError::UnknownPolicy(uid.to_owned()))?.approved.into_iter();
    match choice {
        "withdraw" => approvals::withdraw(tx, uid),
        "approve" => approvals::approve(tx, uid, &[], &Condition::Always),
        "restore" => {
            let content = approved.next().map(|version| version.content).unwrap_or_default();
            write(tx, uid, Change::Revert(content), &Condition::Always).map(drop)
        }
        _ => {
            let chosen = approved.find(|version| version.version == choice);
            approvals::approve_again(
                tx,
                uid,
                chosen.map(|version| version.content).unwrap_or_default(),
            )
        }
    }
}

fn resolve_fork(
    tx: &mut Transaction<'_>,
    forked: &LogId,
    seq: u64,
    choice: &str,
) -> Result<(), CommandError> {
    if choice == "remove" {
        if forked.author == tx.log().office() {
            let problem = "an admin can't remove itself: ask another one";
            return Err(CommandError::NotAllowed(problem.into()));
        }
        return tx.append(Remove { office: forked.author }).map(drop);
    }
    let graph = tx.log().graph();
    let histories = graph.histories_at(forked, seq).into_iter().map(|at| graph.node(at).hash);
    let unreviewed: BTreeSet<EntryHash> =
        histories.filter(|history| !tx.calendars().conflicts().is_reviewed(history)).collect();
    tx.append(Review { histories: unreviewed.into_iter().take(REVIEWED_MAX).collect() }).map(drop)
}
