//! Legal holds that are stored under a title or a policy ID, as releases up to 0.2 allowed.
//!
//! A hold on "Sales Team" is an *alias* for one on the calendar `sales`. [`Kept`] names a hold's target: a calendar or an event.
//!
//! Each node applies such a hold to the IDs that it matches. An admin also copies it to those IDs,
//! to outlast a rename. The original stays until it is released: it dates the
//! hold, and its name may be the ID of another office's private calendar.

use fasti_replication::bodies::retention::Kept;

use crate::State;
use crate::retention::{Hold, Rules};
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
        for id in names.resolve(name).into_iter().filter(|id| id != name) {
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
