//! The command that resolves a conflict. A decision is an ordinary entry, and applies at all offices.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Condition, Object, Written, invalid};
use fasti_base::ids::{EntryHash, LogId};
use fasti_events::event::{self, FieldEdits, Leaf};
use fasti_events::overrides;
use fasti_events::status::Status;
use fasti_events::time_fields::{self, EXCLUDED};
use fasti_replication::statement::{REVIEWED_MAX, Remove, Review};
use serde_json::{Value, json};

use super::bookings;
use super::events::write;
use super::policies::approvals;
use super::rooms::claims;
use crate::model::Approve;
use crate::query::views;
use crate::state::rules::adoption::Scope;
use crate::state::rules::conflicts::{
    self, ADD, Conflict, DROP, choosing, guests, outdated, schedules, splits,
};
use crate::state::rules::permissions;
use crate::write::interpret::{Change, Target};
use crate::write::open_conflicts::Resolution;
use crate::write::transaction::Transaction;

const MAKES_AUTHOR: &str = "this resolution counts as writing, so under the four-eyes rule another user must approve the result";

pub(crate) fn resolve(
    tx: &mut Transaction<'_>,
    id: &str,
    choice: &Value,
) -> Result<Written, CommandError> {
    tx.refresh_bookings();
    let (log, calendars) = (tx.log(), tx.calendars());
    let conflict = conflicts::open(log, calendars, tx.time())
        .find(|conflict| views::conflicts::id(log, calendars, conflict) == id)
        .ok_or_else(|| CommandError::UnknownConflict(id.to_owned()))?;
    permissions::check_decision(log, calendars, tx.actor(), &conflict, choice)?;
    let scope = Scope::now(log, calendars);
    let is_choice = choosing::free_values(scope, &conflict).contains(choice);
    let bars_approval =
        !is_choice && choosing::edits_policy(scope, &conflict, choice) && is_under_four_eyes(tx);
    tx.set_resolution(Resolution { conflict: conflict.clone(), is_choice });
    let mut written = apply(tx, &conflict, choice)?;
    if bars_approval && (written.pending || !tx.policy(&written.uid).lifecycle.was_adopted()) {
        written.warnings.push(MAKES_AUTHOR.into());
    }
    Ok(written)
}

/// Whether the actor can approve only other users' changes.
fn is_under_four_eyes(tx: &Transaction<'_>) -> bool {
    !tx.actor().is_node()
        && tx.calendars().approvals().take_four_eyes(tx.log().graph())
        && permissions::check_approver(tx.log(), tx.actor(), "").is_ok()
}

fn apply(
    tx: &mut Transaction<'_>,
    conflict: &Conflict,
    choice: &Value,
) -> Result<Written, CommandError> {
    if let Conflict::Field { uid, path } = conflict
        && let Some(found) = outdated::listed(Scope::now(tx.log(), tx.calendars()), uid, path)
    {
        let value = found.result(check_offered(tx, conflict, choice)?);
        return choose(tx, uid, path, value);
    }
    match (conflict, choice.as_str()) {
        // A field can get any value, and an orphan any occurrence.
        (Conflict::Field { uid, path }, _) => choose(tx, uid, path, choice.clone()),
        (Conflict::Guest { uid, path }, _) => resolve_guest(tx, uid, path, choice),
        (Conflict::Orphan { uid, id }, Some(choice)) => resolve_orphan(tx, uid, id, choice),
        _ => {
            let choice = check_offered(tx, conflict, choice)?;
            resolve_as_offered(tx, conflict, choice)
        }
    }
}

fn check_offered<'a>(
    tx: &Transaction<'_>,
    conflict: &Conflict,
    choice: &'a Value,
) -> Result<&'a str, CommandError> {
    let view = views::conflicts::view(tx.context(), conflict);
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
            let mut times = schedules::choices(tx.log(), tx.calendars(), uid, id).into_iter();
            let edits = times.find(|time| time.name == choice).map(|time| time.edits);
            return write(tx, uid, Change::Fields(edits.unwrap_or_default()), &Condition::Always);
        }
        Conflict::Dropped { uid, id } => return resolve_dropped(tx, uid, id, choice),
        Conflict::Split { uid } => return resolve_split(tx, uid, choice),
        Conflict::Guest { uid, path } => return resolve_guest(tx, uid, path, &json!(choice)),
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

/// Excludes an occurrence and discards its changes, or restores it with them.
fn resolve_dropped(
    tx: &mut Transaction<'_>,
    uid: &str,
    id: &str,
    choice: &str,
) -> Result<Written, CommandError> {
    let excluded = time_fields::path(id, EXCLUDED);
    let current = conflicts::orphan_fields(tx.log(), tx.calendars(), uid, id);
    let mut edits = FieldEdits::new();
    if choice == Status::CANCELED {
        edits.extend(current.into_keys().map(|path| (path, None)));
        edits.insert(excluded, Some(Leaf::Bool(true)));
    } else {
        // The exclusion may have removed earlier changes to the occurrence.
        let edited = schedules::dropped(tx.log(), tx.calendars(), uid, id);
        let edited = edited.into_iter().flat_map(|(_, fields)| fields);
        let removed = edited.filter(|(path, _)| !current.contains_key(path));
        edits.extend(removed.map(|(path, leaf)| (path, Some(leaf))));
        edits.insert(excluded, None);
    }
    write(tx, uid, Change::Fields(edits), &Condition::Always)
}

/// Changes the continuations first, so that the conflict stays open if one of them is refused.
fn resolve_split(
    tx: &mut Transaction<'_>,
    uid: &str,
    choice: &str,
) -> Result<Written, CommandError> {
    let mut outcomes = splits::choices(tx.log(), tx.calendars(), uid).into_iter();
    let outcome = outcomes.find(|outcome| outcome.time.name == choice);
    let outcome = outcome.ok_or_else(|| invalid("keep", "expected one of the listed choices"))?;
    Target::load(tx.log(), tx.calendars(), uid).after(&outcome.time.edits)?;
    for (part, mut edits) in outcome.kept {
        // Any edit makes an opposite decision at another office a conflict, not a silent deletion.
        if let Some(kind) = tx.calendars().visible_fields(tx.log().graph(), &part).remove("@type") {
            edits.insert("@type".into(), Some(kind));
            write(tx, &part, Change::Fields(edits), &Condition::Always)?;
        }
    }
    for part in outcome.removed {
        match write(tx, &part, Change::Remove, &Condition::Always) {
            Ok(_) | Err(CommandError::UnknownEvent(_)) => {}
            Err(error) => return Err(error),
        }
    }
    write(tx, uid, Change::Fields(outcome.time.edits), &Condition::Always)
}

/// Removes a participant for good, or writes it again.
fn resolve_guest(
    tx: &mut Transaction<'_>,
    uid: &str,
    path: &str,
    choice: &Value,
) -> Result<Written, CommandError> {
    if !choice.is_null() && !choice.is_object() {
        return Err(invalid("keep", "expected null or a Participant object"));
    }
    let id = event::keys(path).next_back().unwrap_or_default();
    let wanted = Object::from_iter([("participants".to_owned(), json!({ id: choice }))]);
    let guest = guests::find(tx.log(), tx.calendars(), uid, path);
    let mut edits: FieldEdits =
        guest.into_iter().flat_map(|guest| guest.hidden).map(|path| (path, None)).collect();
    edits.extend(event::flatten(&wanted)?.into_iter().map(|(path, leaf)| (path, Some(leaf))));
    write(tx, uid, Change::Fields(edits), &Condition::Always)
}

fn resolve_policy(tx: &mut Transaction<'_>, uid: &str, choice: &str) -> Result<(), CommandError> {
    let record =
        tx.policy(uid).existing().ok_or_else(|| CommandError::UnknownPolicy(uid.to_owned()))?;
    match choice {
        "withdraw" => approvals::withdraw(tx, uid),
        "approve" => {
            let (policy, condition) = (uid.to_owned(), Condition::Always);
            approvals::approve(tx, &Approve { policy, supersedes: Vec::new(), condition }, None)
        }
        "restore" => {
            let content = record.protected().cloned().unwrap_or_default();
            write(tx, uid, Change::Revert(content), &Condition::Always).map(drop)
        }
        _ => {
            let chosen =
                record.into_view().approved.into_iter().find(|version| version.version == choice);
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
            let problem = "an admin cannot remove its own office; ask another admin";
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
