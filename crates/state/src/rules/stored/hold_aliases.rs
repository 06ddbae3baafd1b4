//! Legal holds that are stored under a title or a policy ID, as releases up to 0.2 allowed.
//!
//! A hold on "Sales Team" is an *alias* for one on the calendar `sales`. [`Kept`] names a hold's target: a calendar or an event.
//!
//! Each node applies such a hold to the IDs that it matches. An admin also copies it to those IDs,
//! to outlast a rename. The original stays until it is released: it dates the
//! hold, and its name may be the ID of another office's private calendar.

use std::collections::BTreeSet;

use fasti_events::place::{CALENDAR_UIDS, DEFAULT_CALENDAR};
use fasti_policy::POLICIES;
use fasti_replication::bodies::retention::Kept;

use crate::State;
use crate::retention::{Hold, Rules};
use crate::rules::history;
use crate::rules::names::HoldNames;

/// A hold under `name` that applies to `id`.
pub struct Alias {
    /// What the hold's entry names.
    pub name: Kept,
    /// What that name resolves to.
    pub id: Kept,
    /// Its reason and entries.
    pub hold: Hold,
    /// Whether an admin has already stored the hold under `id` too.
    pub is_copied: bool,
}

/// The aliases among stored rules. Releasing a copy ends its alias.
pub fn find(state: State<'_>, stored: &Rules) -> Vec<Alias> {
    let mut aliases = Vec::new();
    if stored.holds.is_empty() {
        return aliases;
    }
    let names = HoldNames::new(state);
    for (name, hold) in &stored.holds {
        let mut ids: BTreeSet<Kept> = names.resolve(name).into_iter().collect();
        // The admin may have meant a private calendar, and a namesake that appeared later must not end its hold.
        if let Kept::Calendar(name) = name
            && !was_id(state, name, hold)
        {
            ids.extend(names.private_namesakes(name));
        }

        for id in ids.into_iter().filter(|id| id != name) {
            let is_copied = state.calendars.retention().has_repeated(state.log.graph(), &id, hold);
            let is_released = is_copied && !stored.holds.contains_key(&id);
            if !is_released {
                aliases.push(Alias { name: name.clone(), id, hold: hold.clone(), is_copied });
            }
        }
    }
    aliases
}

/// Extends stored rules to the IDs that their holds match.
pub fn apply(state: State<'_>, mut rules: Rules) -> Rules {
    for Alias { id, hold, .. } in find(state, &rules) {
        rules.holds.entry(id).and_modify(|own| own.entries.extend(&hold.entries)).or_insert(hold);
    }
    rules
}

/// Whether the log shows that a calendar had this ID when the hold was placed.
fn was_id(state: State<'_>, name: &str, hold: &Hold) -> bool {
    let precedes_hold =
        |created| hold.entries.iter().all(|at| state.log.graph().is_ancestor(created, &[*at]));
    let creation = history::first_edit(state, &format!("{CALENDAR_UIDS}{name}"));
    [DEFAULT_CALENDAR, POLICIES].contains(&name) || creation.is_some_and(precedes_hold)
}
