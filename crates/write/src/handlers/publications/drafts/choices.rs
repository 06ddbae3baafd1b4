//! Settles the conflicts whose shown values a draft keeps.
//!
//! The network's document shows a conflict as one key with several values: the shown one, and its rivals. Assigning the shown
//! value changes no term, but is a choice. It is written like the same choice in the list of conflicts, as an entry of its own.

use fasti_base::error::CommandError;
use fasti_events::event::{self, Leaf};
use fasti_model::{Conflict, KeptValue};
use fasti_policy::fields::{END, START};
use fasti_policy::outcomes::OutcomeKind::{Applied, NotApplied, Pending};
use fasti_policy::{FieldOutcome, paths};
use fasti_query::views::adopted::{AdoptedPolicy, adopted};
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::{self, outdated, schedules, sides};
use serde_json::Value;

use crate::handlers::conflicts::decide;
use crate::transaction::Transaction;

const CHANGED: &str =
    "the field or its conflict has changed since the draft was cloned; choose again in a new clone";
const PENDING: &str =
    "a change to this field awaits approval; settle its conflict in the list of conflicts";
const BOTH_DAYS: &str = "the conflict is about the first and the last day together; assign both";

/// A draft's choices for one policy.
#[derive(Default)]
pub(super) struct Choices<'a> {
    valid: Vec<&'a KeptValue>,
    refused: Vec<FieldOutcome>,
    /// Whether a day has rivals, and the draft does not keep it.
    leaves_day_open: bool,
}

impl<'a> Choices<'a> {
    /// Compares the conflicts that the user saw with those that the document shows now.
    pub(super) fn check(tx: &Transaction<'_>, uid: &str, kept: &'a [KeptValue]) -> Self {
        let mut choices = Self::default();
        if kept.is_empty() {
            return choices;
        }
        let now = adopted(Scope::now(tx.state()), uid);

        for choice in kept {
            match refusal(tx, uid, now.as_ref(), choice) {
                Some(reason) => choices.refused.push(NotApplied.of(&choice.path, Some(reason))),
                None => choices.valid.push(choice),
            }
        }

        choices.leaves_day_open = [START.name, END.name].into_iter().any(|day| {
            let has_rivals = now.as_ref().is_some_and(|now| !rivals(now, day).is_empty());
            has_rivals && choices.valid.iter().all(|choice| choice.path != day)
        });
        choices
    }

    /// Writes the valid choices, and returns the outcomes of all.
    pub(super) fn write(self, tx: &mut Transaction<'_>, uid: &str) -> Vec<FieldOutcome> {
        let mut outcomes = self.refused;
        for choice in self.valid {
            let outcome = settle(tx, uid, choice, self.leaves_day_open);
            outcomes.push(
                outcome
                    .unwrap_or_else(|error| NotApplied.of(&choice.path, Some(&error.to_string()))),
            );
        }
        outcomes
    }
}

/// Why a choice would decide more than its user saw.
fn refusal(
    tx: &Transaction<'_>,
    uid: &str,
    now: Option<&AdoptedPolicy>,
    choice: &KeptValue,
) -> Option<&'static str> {
    let Some(now) = now else { return Some(CHANGED) };
    let keys = keys_in_document(&choice.path);
    let shown = keys.split_first().and_then(|(member, rest)| {
        rest.iter().try_fold(now.members.get(member)?, |value, key| value.get(key))
    });
    let has_new_rival =
        rivals(now, &choice.path).iter().any(|rival| !choice.rivals.contains(rival));
    if shown != Some(&choice.shown) || has_new_rival {
        return Some(CHANGED);
    }

    // The choice writes the working copy's value, which must be the adopted one.
    let record = tx.policy(uid);
    let adopted = event::flatten(record.version_to_restore()?).ok()?;
    let working = event::flatten(record.working().event.object()).ok()?;
    let mut pending = event::replace(&adopted, &working).into_keys();
    pending.any(|stored| is_within(&stored, &choice.path)).then_some(PENDING)
}

fn settle(
    tx: &mut Transaction<'_>,
    uid: &str,
    choice: &KeptValue,
    leaves_day_open: bool,
) -> Result<FieldOutcome, CommandError> {
    let path = choice.path.as_str();
    // A colleague may have made the same choice, and one choice settles both days.
    let Some(conflict) = conflict_at(tx, uid, path) else { return Ok(Applied.of(path, None)) };

    let keep = match &conflict {
        Conflict::Field { path, .. } => {
            let sides = sides::of(Scope::now(tx.state()), uid, path);
            sides.first().and_then(|(_, leaf)| leaf.as_ref()).map(Leaf::to_json)
        }
        _ if leaves_day_open => return Ok(NotApplied.of(path, Some(BOTH_DAYS))),
        _ => shown_schedule(tx, uid),
    };
    let Some(keep) = keep else { return Ok(NotApplied.of(path, Some(CHANGED))) };

    if !tx.has_next_salt() {
        tx.set_next_salt(Some(choice.salt));
    }
    let written = decide(tx, &conflict, &keep)?;
    let is_held_back = tx
        .log()
        .graph()
        .index(&written.entry)
        .is_some_and(|at| tx.policy(uid).lifecycle.holds_back(at));
    Ok(if is_held_back { Pending } else { Applied }.of(path, None))
}

/// The open conflict between the values of a field. One about the whole schedule comes before that of a day.
fn conflict_at(tx: &Transaction<'_>, uid: &str, path: &str) -> Option<Conflict> {
    let open = conflicts::unsettled(tx.state(), uid);
    let is_day = [START.name, END.name].contains(&path);
    let of_schedule = open
        .iter()
        .find(|conflict| is_day && matches!(conflict, Conflict::Time { id, .. } if id.is_empty()));

    let of_field = open.iter().find(|conflict| match conflict {
        // The document does not show a conflict between periods.
        Conflict::Field { path: stored, .. }
            if outdated::is_listed(tx.calendars(), uid, stored) =>
        {
            false
        }
        Conflict::Field { path: stored, .. } => {
            paths::of_stored(stored).is_some_and(|name| name == path)
        }
        _ => false,
    });
    of_schedule.or(of_field).cloned()
}

/// The name of the offered schedule that has the working copy's days.
fn shown_schedule(tx: &Transaction<'_>, uid: &str) -> Option<Value> {
    let working = tx.working_copy(uid)?;
    let mut offered = schedules::choices(tx.state(), uid, "").into_iter();
    let shown = offered.find(|time| {
        [START, END].iter().all(|day| day.value(&time.schedule) == day.value(working.object()))
    })?;
    Some(shown.name.into())
}

fn rivals<'p>(policy: &'p AdoptedPolicy, path: &str) -> Vec<&'p Value> {
    let keys = keys_in_document(path);
    policy.rivals.iter().filter(|(at, _)| *at == keys).map(|(_, rival)| rival).collect()
}

/// The keys in the document's policy for a path in a payload.
fn keys_in_document(path: &str) -> Vec<String> {
    let (parents, name) = match paths::split(path) {
        (Some(day), name) => (vec!["amendments".to_owned(), day.to_owned()], name),
        (None, name) => (vec!["terms".to_owned()], name),
    };
    parents.into_iter().chain(event::keys(name)).collect()
}

/// Whether a stored path is that of a payload's field, or of one of its members.
fn is_within(stored: &str, path: &str) -> bool {
    paths::of_stored(stored).is_some_and(|name| fasti_policy::selection::covers(path, &name))
}
