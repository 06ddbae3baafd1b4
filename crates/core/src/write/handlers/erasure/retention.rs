//! The command that sets retention periods and legal holds.
//!
//! A rule is stored under a calendar's or an event's ID, and its `hold` joins the reasons of all its holds. A hold can also
//! be stored under another name, such as a calendar's title. That is an [`Alias`], which an admin's node copies to the ID.
//!
//! A *retention period* erases a calendar's events some months after they end. A *legal hold* blocks any erasure. [`Kept`] names
//! the calendar or event, and [`Keep`] is the statement in the log.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::{CommandError, invalid};
use fasti_base::person::UserRole;
use fasti_events::place::CALENDAR_UIDS;
use fasti_replication::statement::Role;

use crate::model::{KeepEdit, ReleaseHold};
use crate::state::retention::{HOLD_BYTES_MAX, Keep, Kept, MONTHS_MAX, Rule, SEPARATOR, reasons};
use crate::state::rules::hold_aliases::{self, Alias};
use crate::state::rules::names::{CalendarNames, HoldNames, calendars, is_calendar_id};
use crate::state::rules::permissions::check_admin;
use crate::write::transaction::Transaction;

/// The joined reasons of the holds on each name. `None` if no hold is left.
type Holds = BTreeMap<Kept, Option<String>>;

/// The meaning of a [`KeepEdit`].
pub(super) struct Resolution {
    pub(super) statements: Vec<Keep>,
    /// The existing calendars or events that the edit applies to.
    pub(super) matched: Vec<Kept>,
    /// The reasons of the holds that the edit ends.
    pub(super) released: Vec<String>,
    pub(super) warnings: Vec<String>,
}

pub(crate) fn set(
    tx: &mut Transaction<'_>,
    edit: KeepEdit,
    only: Option<&String>,
) -> Result<(), CommandError> {
    let is_release = edit.hold == Some(None);
    let Resolution { statements, .. } = resolve(tx, edit, only)?;
    if is_release {
        // Only a release that follows the copy ends an alias.
        let mut aliases = uncopied(tx);
        aliases.retain(|alias| statements.iter().any(|keep| keep.what == alias.id));
        copy_holds(tx, aliases)?;
    }
    statements.into_iter().try_for_each(|statement| tx.append(statement).map(drop))
}

pub(crate) fn release(tx: &mut Transaction<'_>, request: ReleaseHold) -> Result<(), CommandError> {
    let ReleaseHold { what, reason } = request;
    set(tx, KeepEdit { what, months: None, hold: Some(None) }, Some(&reason))
}

/// A hold applies to everything that its name matches. A period erases data, so its name must have one meaning.
/// A release ends the hold with the reason `only`, or else all holds.
pub(super) fn resolve(
    tx: &Transaction<'_>,
    edit: KeepEdit,
    only: Option<&String>,
) -> Result<Resolution, CommandError> {
    check_admin(tx.log(), "set retention periods")?;
    tx.actor().require(UserRole::Operator, "set retention periods")?;

    // In `months` and `hold`, `None` leaves the rule as it is, and `Some(None)` removes it.
    let KeepEdit { what: name, months, hold } = edit;
    check_sound(&Keep {
        what: name.clone(),
        months: months.flatten(),
        hold: hold.clone().flatten(),
    })?;

    // A mistyped name must not list other users' private calendars.
    let visible = calendars(tx.log(), tx.calendars(), tx.actor());
    let (name, notice) = calendar_of_edit(tx, &visible, name, months.is_some());
    let names = HoldNames::new(tx.log(), tx.calendars());
    let before = stored(tx, &name);
    let mut matched = names.resolve(&name);
    matched.retain(|id| hold.is_some() || *id == name);
    let is_id = matched.contains(&name);

    // Load the holds that the edit can change, and change them.
    let aliases = aliases(tx);
    let mut holds = Holds::new();
    if hold.is_some() {
        let has_own_rule = matched.is_empty() || before.hold.is_some();
        let ids = matched.iter().chain(has_own_rule.then_some(&name));
        holds.extend(ids.map(|id| (id.clone(), in_force(tx, &aliases, id))));
    }
    let earlier = holds.clone();
    match (&hold, only) {
        // The edit changes only the period.
        (None, _) => {}
        // It places a hold.
        (Some(Some(reason)), _) => {
            for text in holds.values_mut() {
                *text = join(&reasons(text.iter().chain([reason])));
            }
        }
        // It releases one hold, or all.
        (Some(None), Some(reason)) => release_one(tx, &names, &aliases, reason, &mut holds)?,
        (Some(None), None) => {
            holds.values_mut().for_each(|text| *text = None);
            release_aliases(tx, &names, &aliases, &name, &mut holds);
        }
    }
    let released = released_reasons(&earlier, &holds);
    let several = match &hold {
        Some(Some(_)) => several_remain_warning(&holds),
        Some(None) => several_released_warning(&released),
        None => None,
    };

    // The name's statement comes first, so that the others count as its copies.
    let mut statements = Vec::new();
    let own_hold = holds.remove(&name);
    if own_hold.is_some() || months.is_some() || hold.is_none() {
        statements.push(Keep {
            what: name.clone(),
            months: months.unwrap_or(before.months),
            hold: own_hold.unwrap_or_else(|| before.hold.clone()),
        });
    }
    statements.extend(holds.into_iter().map(|(id, hold)| Keep { hold, ..stored(tx, &id) }));
    check_lengths(&statements)?;

    // Removing a misnamed rule needs no warning.
    let removes_hold = hold == Some(None) && before.hold.is_some();
    let removes_period = months == Some(None) && before.months.is_some();
    let misses_hold = hold.is_some() && matched.is_empty() && !removes_hold;
    let misses_period = months.is_some() && !is_id && !removes_period;
    let warning = unknown_name_warning(&name, &visible, misses_hold, misses_period);
    Ok(Resolution {
        statements,
        matched,
        released,
        warnings: [notice, several, warning].into_iter().flatten().collect(),
    })
}

fn check_sound(requested: &Keep) -> Result<(), CommandError> {
    if requested.is_sound() {
        return Ok(());
    }
    let problem = format!(
        "expected a calendar's id, or an event's uid without months; 1 to {MONTHS_MAX} months; and a reason of 1 to \
         {HOLD_BYTES_MAX} bytes"
    );
    Err(invalid("", problem))
}

fn several_remain_warning(holds: &Holds) -> Option<String> {
    let remaining = reasons(holds.values().flatten());
    if remaining.len() < 2 {
        return None;
    }
    Some(format!(
        "several legal holds apply: {remaining:?}; release each by its reason, because a release without one ends them all"
    ))
}

fn several_released_warning(released: &[String]) -> Option<String> {
    let count = released.len();
    (count > 1).then(|| format!("this releases {count} legal holds: {released:?}"))
}

/// The warning for a hold or a period whose name matches nothing at this office.
fn unknown_name_warning(
    name: &Kept,
    visible: &CalendarNames,
    misses_hold: bool,
    misses_period: bool,
) -> Option<String> {
    let choices = visible.choices();
    match name {
        Kept::Calendar(name) if misses_hold => {
            Some(format!("no calendar at this office is named {name:?}; {choices}"))
        }
        Kept::Calendar(name) if misses_period => Some(format!(
            "the period is stored under the ID {name:?}, which no calendar at this office has; {choices}"
        )),
        Kept::Event(name) if misses_hold => Some(format!(
            "no event or policy at this office has the ID {name:?}; see fasti event list and fasti policy list"
        )),
        _ => None,
    }
}

fn released_reasons(before: &Holds, after: &Holds) -> Vec<String> {
    let ended = before.iter().filter_map(|(id, text)| {
        let remaining = after.get(id).and_then(Option::as_ref);
        without(text.as_ref(), remaining)
    });
    reasons(&Vec::from_iter(ended))
}

fn check_lengths(statements: &[Keep]) -> Result<(), CommandError> {
    let mut texts = statements.iter().filter_map(|keep| keep.hold.as_ref());
    let Some(text) = texts.find(|text| text.len() > HOLD_BYTES_MAX) else { return Ok(()) };
    let problem = format!(
        "the reasons of all holds must fit in {HOLD_BYTES_MAX} bytes, but {text:?} has {}; use a shorter reason or release a hold",
        text.len()
    );
    Err(invalid("hold", problem))
}

/// Replaces the title in an edit that sets a period with its ID. Also returns the warning about the name.
fn calendar_of_edit(
    tx: &Transaction<'_>,
    visible: &CalendarNames,
    name: Kept,
    sets_period: bool,
) -> (Kept, Option<String>) {
    let Kept::Calendar(typed) = &name else { return (name, None) };
    let Some(id) = visible.find(typed).ok().filter(|id| sets_period && id != typed) else {
        let warning = visible.namesake_warning(typed);
        return (name, warning);
    };

    // A stored rule may be about another office's private calendar, so its name counts as an ID.
    let Keep { months, hold, .. } = stored(tx, &name);
    if months.is_some() || hold.is_some() || is_calendar_id(tx.calendars(), typed) {
        let warning =
            format!("this does not change the period of the calendar {id:?}; use that ID");
        return (name, Some(warning));
    }
    (Kept::Calendar(id.to_owned()), visible.write_warning(typed))
}

/// The aliases that this office should copy. A private ID stays out of the log.
pub(super) fn uncopied(tx: &Transaction<'_>) -> Vec<Alias> {
    let is_private = |id: &Kept| match id {
        Kept::Calendar(id) => tx.calendars().private().contains(&format!("{CALENDAR_UIDS}{id}")),
        Kept::Event(uid) => tx.calendars().private().is_secret(uid),
    };
    let mut aliases = if tx.log().has_role(Role::Admin) { aliases(tx) } else { Vec::new() };
    aliases.retain(|alias| !alias.is_copied && !is_private(&alias.id));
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

/// Removes one reason from `holds`, and from each misnamed hold whose copies no longer have it.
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

    for alias in aliases {
        let keeps_reason = |other: &Alias| {
            other.name == alias.name
                && !holds.contains_key(&other.id)
                && reasons(&in_force(tx, aliases, &other.id)).iter().any(|own| ending.contains(own))
        };
        if holds.contains_key(&alias.id)
            && !aliases.iter().any(keeps_reason)
            && !names.resolve(&alias.name).contains(&alias.name)
        {
            holds.insert(alias.name.clone(), without(Some(&alias.hold.reason), Some(reason)));
        }
    }
    Ok(())
}

/// Adjusts a release of `name`, so that a misnamed hold and its copies end together.
fn release_aliases(
    tx: &Transaction<'_>,
    names: &HoldNames<'_>,
    aliases: &[Alias],
    name: &Kept,
    holds: &mut Holds,
) {
    for alias in aliases.iter().filter(|alias| alias.name == *name) {
        // The ID may also be held for another reason.
        let others = without(stored(tx, &alias.id).hold.as_ref(), Some(&alias.hold.reason));
        holds.entry(alias.id.clone()).and_modify(|hold| *hold = others);
    }

    for alias in aliases {
        let mut siblings = aliases.iter().filter(|other| other.name == alias.name);
        if siblings.all(|other| holds.get(&other.id) == Some(&None))
            && !aliases.iter().any(|other| other.name == *name)
            && !names.resolve(&alias.name).contains(&alias.name)
        {
            holds.insert(alias.name.clone(), None);
        }
    }
}

fn aliases(tx: &Transaction<'_>) -> Vec<Alias> {
    let stored = tx.calendars().retention().stored_rules(tx.log().graph());
    hold_aliases::find(tx.log(), tx.calendars(), &stored)
}

/// The statement that repeats a rule. It is too long if concurrent holds do not fit in one.
fn stored(tx: &Transaction<'_>, what: &Kept) -> Keep {
    let Rule { months, holds } = tx.calendars().retention().rule(tx.log().graph(), what);
    Keep { what: what.clone(), months, hold: join(&holds) }
}

/// The holds on an ID, including those that are only stored under another name.
fn in_force(tx: &Transaction<'_>, aliases: &[Alias], id: &Kept) -> Option<String> {
    let own = stored(tx, id).hold;
    let uncopied = aliases.iter().filter(|alias| alias.id == *id && !alias.is_copied);
    join(&reasons(uncopied.map(|alias| &alias.hold.reason).chain(&own)))
}

fn without(text: Option<&String>, removed: Option<&String>) -> Option<String> {
    let removed = reasons(removed);
    let mut left = reasons(text);
    left.retain(|reason| !removed.contains(reason));
    join(&left)
}

fn join(reasons: &[String]) -> Option<String> {
    (!reasons.is_empty()).then(|| reasons.join(SEPARATOR))
}
