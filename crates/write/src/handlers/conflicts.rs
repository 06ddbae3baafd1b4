//! The command that resolves a conflict. A decision is an ordinary entry, and applies at all offices.
//!
//! Each [`Conflict`] offers choices, and the request names one by its `keep` value. Under the four-eyes rule, users cannot approve
//! what they wrote, so it matters whether a decision only *chooses* an offered value or counts as writing one.
//!
//! [`resolve`] checks the request, and [`apply`] writes the decision, with a function for each kind of conflict that needs one. An
//! `id` within a conflict is the recurrence ID of an occurrence. The choices for an outdated amendment are names of merges, not
//! values.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Condition, Object, Written, invalid};
use fasti_base::ids::{EntryHash, LogId};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::event::{self, FieldEdits, Leaf};
use fasti_events::overrides;
use fasti_events::status::Status;
use fasti_events::time_fields::{self, EXCLUDED};
use fasti_model::{Approve, Conflict};
use fasti_query::views;
use fasti_replication::statement::{REVIEWED_MAX, Remove, Review};
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::subject::ConflictTopic;
use fasti_state::rules::conflicts::{
    self, ADD, DROP, choosing, guests, outdated, schedules, splits,
};
use fasti_state::rules::{four_eyes, permissions};
use serde_json::{Value, json};

use super::bookings;
use super::events::write;
use super::policies::approvals;
use super::rooms::claims;
use crate::interpret::{Change, EditTarget};
use crate::open_conflicts::Resolution;
use crate::transaction::Transaction;

/// The length at which an error message cuts off an offered value.
const NAME_CHARS_MAX: usize = 100;

const MAKES_AUTHOR: &str = "this resolution counts as writing, so under the four-eyes rule another user must approve the result";

/// Settles the open conflict with this ID by a user's choice.
pub fn resolve(
    tx: &mut Transaction<'_>,
    id: &str,
    choice: &Value,
) -> Result<Written, CommandError> {
    let conflict = find(tx, id)?;
    decide(tx, &conflict, choice)
}

/// Checks a choice for an open conflict, and writes it.
pub(super) fn decide(
    tx: &mut Transaction<'_>,
    conflict: &Conflict,
    choice: &Value,
) -> Result<Written, CommandError> {
    let scope = Scope::now(tx.state());
    permissions::check_decision(scope.state, tx.actor(), conflict, choice)?;

    // Only an offered choice has a subject: the fields and edits that the conflict is about.
    let (keep, subject) = match offered(tx, conflict, choice) {
        Ok(keep) => (keep, ConflictTopic::of(scope, conflict)),
        Err(_) if accepts_other_value(scope, conflict, choice) => (choice.clone(), None),
        Err(error) => return Err(error),
    };
    let is_choice =
        subject.as_ref().is_some_and(|subject| choosing::is_free(scope, conflict, subject));
    let bars_approval =
        !is_choice && choosing::edits_policy(scope, conflict, &keep) && is_under_four_eyes(tx);

    tx.set_resolution(Resolution { conflict: conflict.clone(), is_choice, offered: subject });
    let mut written = apply(tx, conflict, &keep)?;

    if bars_approval {
        let needs_approval = written.pending || !tx.policy(&written.uid).lifecycle.was_adopted();
        if needs_approval {
            written.warnings.push(Warning::new(WarningKind::FourEyes, MAKES_AUTHOR));
        }
    }
    Ok(written)
}

/// The open conflict with an ID.
pub(super) fn find(tx: &mut Transaction<'_>, id: &str) -> Result<Conflict, CommandError> {
    tx.refresh_bookings();
    conflicts::open(tx.state(), tx.time())
        .find(|conflict| views::conflicts::id(tx.state(), conflict) == id)
        .ok_or_else(|| CommandError::UnknownConflict(id.to_owned()))
}

/// The `keep` value of the offered choice that a user named.
pub(super) fn offered(
    tx: &Transaction<'_>,
    conflict: &Conflict,
    choice: &Value,
) -> Result<Value, CommandError> {
    let mut names = Vec::new();
    if let Conflict::Time { uid, id } = conflict {
        // A time of whole days also has a short name, such as `2027-10-01`.
        let all = schedules::choices(tx.state(), uid, id);
        for time in &all {
            let name = schedules::day_name(time, &all).unwrap_or_else(|| time.name.clone());
            if *choice == name || *choice == time.name {
                return Ok(json!(time.name));
            }
            names.push(json!(name));
        }
    } else if let Some(view) = views::conflicts::view(tx.context(), conflict) {
        names.extend(view.choices.into_iter().map(|offer| offer.keep));
        if names.contains(choice) {
            return Ok(choice.clone());
        }
    }

    let names =
        Vec::from_iter(names.iter().map(|name| format!("{:.NAME_CHARS_MAX$}", name.to_string())));
    Err(invalid("keep", format!("expected one of {}", names.join(", "))))
}

/// A field or a guest can get any value, and an orphan any occurrence.
fn accepts_other_value(scope: Scope<'_>, conflict: &Conflict, choice: &Value) -> bool {
    match conflict {
        Conflict::Field { uid, path } => !outdated::is_listed(scope.state.calendars, uid, path),
        Conflict::Guest { .. } => true,
        Conflict::Orphan { .. } => choice.is_string(),
        _ => false,
    }
}

/// Whether the actor can approve only other users' changes.
fn is_under_four_eyes(tx: &Transaction<'_>) -> bool {
    four_eyes::applies(Scope::now(tx.state()), tx.actor())
        && permissions::may_approve(tx.log(), tx.actor())
}

/// Writes a value that the conflict accepts.
pub(super) fn apply(
    tx: &mut Transaction<'_>,
    conflict: &Conflict,
    keep: &Value,
) -> Result<Written, CommandError> {
    let choice = keep.as_str().unwrap_or_default();
    let uid = match conflict {
        Conflict::Field { uid, path } => {
            let value = match outdated::listed(Scope::now(tx.state()), uid, path) {
                Some(found) => found.result(choice),
                None => keep.clone(),
            };
            return choose(tx, uid, path, value);
        }
        Conflict::Orphan { uid, id } => return resolve_orphan(tx, uid, id, choice),
        Conflict::Time { uid, id } => {
            let mut times = schedules::choices(tx.state(), uid, id).into_iter();
            let edits = times.find(|time| time.name == choice).map(|time| time.edits);
            return write(tx, uid, Change::Fields(edits.unwrap_or_default()), &Condition::Always);
        }
        Conflict::Dropped { uid, id } => return resolve_dropped(tx, uid, id, choice),
        Conflict::Split { uid } => return resolve_split(tx, uid, choice),
        Conflict::Guest { uid, path } => return resolve_guest(tx, uid, path, keep),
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
            let (path, value) = conflicts::moved::moved_field(tx.state(), uid);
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

    // The remaining cases get no response from an edit, so they report this office's last entry.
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

/// An *orphan* is a change to an occurrence that its series no longer has. Drops it, adds it as an occurrence, or moves it to
/// the chosen occurrence.
fn resolve_orphan(
    tx: &mut Transaction<'_>,
    uid: &str,
    id: &str,
    choice: &str,
) -> Result<Written, CommandError> {
    let target = EditTarget::load(tx.state(), uid);

    // The series may have moved again since the choices were listed.
    let is_occurrence = || {
        let Some(copy) = target.current() else { return false };
        let nearest = fasti_calendar::nearest(copy.event.object(), choice);
        nearest.is_some_and(|start| start.to_string() == choice)
    };
    if ![DROP, ADD].contains(&choice) && !is_occurrence() {
        return Err(CommandError::Precondition {
            now: target.current().map(|copy| copy.etag.clone()),
        });
    }

    // Remove the orphan's fields and, unless it is dropped, write them under the chosen recurrence ID.
    let fields = conflicts::orphan_fields(tx.state(), uid, id);
    let mut edits: FieldEdits = fields.keys().map(|path| (path.clone(), None)).collect();
    if choice != DROP {
        let from = overrides::prefix(id);
        let to = overrides::prefix(if choice == ADD { id } else { choice });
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
    let current = conflicts::orphan_fields(tx.state(), uid, id);
    let mut edits = FieldEdits::new();
    if choice == Status::CANCELED {
        edits.extend(current.into_keys().map(|path| (path, None)));
        edits.insert(excluded, Some(Leaf::Bool(true)));
    } else {
        // The exclusion may have removed earlier changes to the occurrence.
        let edited = schedules::dropped(tx.state(), uid, id);
        let edited = edited.into_iter().flat_map(|(_, fields)| fields);
        let removed = edited.filter(|(path, _)| !current.contains_key(path));
        edits.extend(removed.map(|(path, leaf)| (path, Some(leaf))));
        edits.insert(excluded, None);
    }
    write(tx, uid, Change::Fields(edits), &Condition::Always)
}

/// Resolves a split of a series ("this and following") that missed a concurrent edit. Its *continuations* are the new series.
///
/// Changes the continuations first, so that the conflict stays open if one of them is refused.
fn resolve_split(
    tx: &mut Transaction<'_>,
    uid: &str,
    choice: &str,
) -> Result<Written, CommandError> {
    let mut outcomes = splits::choices(tx.state(), uid).into_iter();
    let outcome = outcomes.find(|outcome| outcome.time.name == choice);
    let outcome = outcome.ok_or_else(|| invalid("keep", "expected one of the listed choices"))?;
    // Check that the original series stays valid before anything is written.
    EditTarget::load(tx.state(), uid).after(&outcome.time.edits)?;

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

    // The path is `participants/ID`. Clear the values that the removal hides, and then write the choice.
    let id = event::keys(path).next_back().unwrap_or_default();
    let wanted = Object::from_iter([("participants".to_owned(), json!({ id: choice }))]);
    let guest = guests::find(tx.state(), uid, path);
    let mut edits: FieldEdits =
        guest.into_iter().flat_map(|guest| guest.hidden).map(|path| (path, None)).collect();
    edits.extend(event::flatten(&wanted)?.into_iter().map(|(path, leaf)| (path, Some(leaf))));
    write(tx, uid, Change::Fields(edits), &Condition::Always)
}

/// Resolves a conflict about a policy's approval. Any other choice than the three words is the digest of an approved version.
fn resolve_policy(tx: &mut Transaction<'_>, uid: &str, choice: &str) -> Result<(), CommandError> {
    let record =
        tx.policy(uid).existing().ok_or_else(|| CommandError::UnknownPolicy(uid.to_owned()))?;
    match choice {
        "withdraw" => approvals::withdraw(tx, uid),
        "approve" => {
            // Each version has a conflict of its own, so the conflict's ID shows what the approver saw, as an ETag does.
            let condition = Condition::Matches(vec![record.working().etag.clone()]);
            let request = Approve { policy: uid.to_owned(), supersedes: Vec::new(), condition };
            approvals::approve(tx, &request, None)
        }
        "restore" => {
            let content = record.version_to_restore().cloned().unwrap_or_default();
            write(tx, uid, Change::Revert(content), &Condition::Always).map(drop)
        }
        _ => {
            let mut versions = record.into_view().approved.into_iter();
            let chosen = versions.find(|version| version.version == choice);
            let content = chosen.map(|version| version.content).unwrap_or_default();
            approvals::approve_again(tx, uid, content)
        }
    }
}

/// A *fork* is a position at which one office has signed several entries, each the start of a *history*. Removes that office, or
/// records that the histories were reviewed.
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
