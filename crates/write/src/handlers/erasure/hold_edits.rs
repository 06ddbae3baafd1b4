//! Works out the legal holds that remain after one is placed or released.
//!
//! [`Kept`] names the calendar or event that a hold is on. Each name has one rule, whose `hold` is a text that joins the reasons of
//! all its holds: "Case 12; Audit".
//!
//! Releases up to 0.2 could store a hold under another name than the ID, such as a calendar's title. That is an [`Alias`], and an
//! admin's node copies it to each ID that the name matches. For example, a hold on "Board" is copied to the two calendars with that
//! title. Releasing "Board" ends both copies. Releasing one calendar ends only its copy, because the hold on "Board" may also cover another
//! office's private calendar.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::{CommandError, invalid};
use fasti_events::place::CALENDAR_UIDS;
use fasti_replication::bodies::retention::{Keep, Kept};
use fasti_replication::statement::Role;
use fasti_state::retention::{Rule, SEPARATOR, reasons};
use fasti_state::rules::names::HoldNames;
use fasti_state::rules::stored::hold_aliases::{self, Alias};

use crate::transaction::Transaction;

/// The joined reasons of the holds on each name. `None` if no hold is left.
pub(super) type Holds = BTreeMap<Kept, Option<String>>;

/// A request about holds, with the reason that it gives.
#[derive(Clone, Copy)]
pub(super) enum HoldChange<'a> {
    Place(&'a String),
    ReleaseOne(&'a String),
    ReleaseAll,
}

/// The result of [`apply`].
pub(super) struct Changed {
    /// The new holds of each rule that must be written.
    pub(super) holds: Holds,
    /// The reasons of the holds that end.
    pub(super) released: Vec<String>,
}

/// Computes a change to the holds on `ids`, which the user selected by `name`. It writes nothing.
pub(super) fn apply<'a>(
    tx: &Transaction<'_>,
    names: &HoldNames<'_>,
    name: &Kept,
    ids: impl Iterator<Item = &'a Kept>,
    change: HoldChange<'_>,
) -> Result<Changed, CommandError> {
    let aliases = aliases(tx);
    let before: Holds = ids.map(|id| (id.clone(), in_force(tx, &aliases, id))).collect();

    let mut holds = before.clone();
    match change {
        HoldChange::Place(reason) => {
            for text in holds.values_mut() {
                *text = join(&reasons(text.iter().chain([reason])));
            }
        }
        HoldChange::ReleaseOne(reason) => release_one(tx, names, &aliases, reason, &mut holds)?,
        HoldChange::ReleaseAll => release_all(tx, names, &aliases, name, &mut holds),
    }

    let released = released_reasons(&before, &holds);
    Ok(Changed { holds, released })
}

/// The aliases that this office should copy. A private ID stays out of the log.
pub(super) fn uncopied(tx: &Transaction<'_>) -> Vec<Alias> {
    let mut aliases = if tx.log().has_role(Role::Admin) { aliases(tx) } else { Vec::new() };
    aliases.retain(|alias| !alias.is_copied && !is_private(tx, &alias.id));
    aliases
}

/// Adds each hold to its ID's rule, which keeps its period.
pub(super) fn copy_holds(
    tx: &mut Transaction<'_>,
    aliases: Vec<Alias>,
) -> Result<(), CommandError> {
    for Alias { id, hold, .. } in aliases {
        let own = stored(tx, &id);
        let copy =
            Keep { hold: join(&reasons([&hold.reason].into_iter().chain(&own.hold))), ..own };
        // If the reasons do not fit, the hold still applies under its name.
        if !copy.is_sound() {
            continue;
        }
        tx.append(copy)?;
        let (Kept::Calendar(id) | Kept::Event(id)) = id;
        tx.audit("copied a legal hold from a name to its ID", &BTreeSet::from([id]));
    }
    Ok(())
}

/// Removes one reason from `holds`, and from each alias whose copies no longer have it.
fn release_one(
    tx: &Transaction<'_>,
    names: &HoldNames<'_>,
    aliases: &[Alias],
    reason: &String,
    holds: &mut Holds,
) -> Result<(), CommandError> {
    let current = reasons(holds.values().flatten());
    let ending = reasons([reason]);
    if !ending.iter().all(|part| current.contains(part)) {
        let problem =
            format!("no legal hold has the reason {reason:?}; the reasons are {current:?}");
        return Err(invalid("release", problem));
    }

    for text in holds.values_mut() {
        *text = without(text.as_ref(), Some(reason));
    }

    // An alias loses the reason too, unless an ID outside this release still has it.
    for alias in aliases {
        let keeps_reason = |other: &Alias| {
            other.name == alias.name
                && !holds.contains_key(&other.id)
                && reasons(&in_force(tx, aliases, &other.id)).iter().any(|own| ending.contains(own))
        };
        if holds.contains_key(&alias.id)
            && !aliases.iter().any(keeps_reason)
            && ends_with_id(tx, names, alias)
        {
            holds.insert(alias.name.clone(), without(Some(&alias.hold.reason), Some(reason)));
        }
    }
    Ok(())
}

/// Ends all of `holds`, which the user selected by `name`. An alias and its copies end together.
fn release_all(
    tx: &Transaction<'_>,
    names: &HoldNames<'_>,
    aliases: &[Alias],
    name: &Kept,
    holds: &mut Holds,
) {
    for text in holds.values_mut() {
        *text = None;
    }

    // If the user named an alias, its IDs lose only that alias's reasons. They may also be held for others.
    let mut is_alias_named = false;
    for alias in aliases.iter().filter(|alias| alias.name == *name) {
        is_alias_named = true;
        let others = without(stored(tx, &alias.id).hold.as_ref(), Some(&alias.hold.reason));
        holds.entry(alias.id.clone()).and_modify(|hold| *hold = others);
    }
    if is_alias_named {
        return;
    }

    // Otherwise an alias ends if this releases all of its IDs.
    for alias in aliases {
        let mut siblings = aliases.iter().filter(|other| other.name == alias.name);
        let are_all_released = siblings.all(|other| holds.get(&other.id) == Some(&None));
        if are_all_released && ends_with_id(tx, names, alias) {
            holds.insert(alias.name.clone(), None);
        }
    }
}

/// Whether releasing an alias's IDs may end the hold on its name too.
///
/// It may not if the name is another ID, or if it may mean another office's private calendar and not this shared namesake.
fn ends_with_id(tx: &Transaction<'_>, names: &HoldNames<'_>, alias: &Alias) -> bool {
    let is_id = names.resolve(&alias.name).contains(&alias.name);
    let is_shared_calendar = matches!(alias.id, Kept::Calendar(_)) && !is_private(tx, &alias.id);
    !is_id && !is_shared_calendar
}

fn is_private(tx: &Transaction<'_>, id: &Kept) -> bool {
    match id {
        Kept::Calendar(id) => tx.calendars().private().contains(&format!("{CALENDAR_UIDS}{id}")),
        Kept::Event(uid) => tx.calendars().private().is_secret(uid),
    }
}

fn released_reasons(before: &Holds, after: &Holds) -> Vec<String> {
    let ended = before.iter().filter_map(|(id, text)| {
        let remaining = after.get(id).and_then(Option::as_ref);
        without(text.as_ref(), remaining)
    });
    reasons(&Vec::from_iter(ended))
}

fn aliases(tx: &Transaction<'_>) -> Vec<Alias> {
    let stored = tx.calendars().retention().stored_rules(tx.log());
    hold_aliases::find(tx.state(), &stored)
}

/// The statement that repeats a rule. It is too long if concurrent holds do not fit in one.
pub(super) fn stored(tx: &Transaction<'_>, what: &Kept) -> Keep {
    let Rule { months, holds } = tx.calendars().retention().rule(tx.log(), what);
    Keep { what: what.clone(), months, hold: join(&holds) }
}

/// The holds on an ID, including those that are only stored under another name.
fn in_force(tx: &Transaction<'_>, aliases: &[Alias], id: &Kept) -> Option<String> {
    let own = stored(tx, id).hold;
    let uncopied = aliases.iter().filter(|alias| alias.id == *id && !alias.is_copied);
    join(&reasons(uncopied.map(|alias| &alias.hold.reason).chain(&own)))
}

/// The joined reasons of `text` that are not among those of `removed`.
fn without(text: Option<&String>, removed: Option<&String>) -> Option<String> {
    let removed = reasons(removed);
    let mut left = reasons(text);
    left.retain(|reason| !removed.contains(reason));
    join(&left)
}

fn join(reasons: &[String]) -> Option<String> {
    (!reasons.is_empty()).then(|| reasons.join(SEPARATOR))
}
