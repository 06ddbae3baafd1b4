//! Keeps a write from giving a policy, a calendar or an office the name of another one, in any letter case.
//!
//! A user who types `hr-1` most likely means `HR-1`. But some systems have IDs that differ only in case, so she can confirm a second
//! one. Only new names are checked, so stored namesakes keep working.

use fasti_base::error::{CommandError, Object, invalid};
use fasti_base::ids::OfficeId;
use fasti_base::warning::{Warning, WarningKind};
use fasti_policy as policy;
use fasti_state::rules::names::{self, is_same_name};
use fasti_state::rules::{meetings, policies};
use serde_json::Value;

use crate::interpret::EditImpact;
use crate::transaction::Transaction;

/// Checks an edit, which may create a policy.
pub(super) fn check_policy(
    tx: &Transaction<'_>,
    uid: &str,
    edit: &EditImpact,
) -> Result<(), CommandError> {
    if edit.before.is_some() {
        return Ok(());
    }
    let Some(id) = policy::id_in(uid, edit.after.object()) else { return Ok(()) };

    let state = tx.state();
    let mut spellings = state.calendars.projection().policy_spellings(id);
    spellings.retain(|other| other != uid && state.event(other).is_some());
    spellings.retain(|other| meetings::check_visible(state, tx.actor(), other).is_ok());
    let Some(other) = spellings.iter().find_map(|other| policies::id_of(state, other)) else {
        return Ok(());
    };
    confirm(
        tx,
        format!(
            "this creates a second policy, because {id:?} and {other:?} differ only in letter case; to change the existing one, use {other:?}"
        ),
    )
}

/// Checks a patch of a calendar's properties, which may create the calendar.
///
/// Commands accept a calendar's ID in any letter case, so a second spelling of it is always refused.
pub(super) fn check_calendar(
    tx: &Transaction<'_>,
    id: &str,
    patch: &Object,
) -> Result<(), CommandError> {
    let calendars = names::calendar_names(tx.state(), tx.actor());
    let others = || calendars.iter().filter(|(other, ..)| *other != id);

    if !names::is_calendar_id(tx.state(), id)
        && let Some((other, ..)) = others().find(|(other, ..)| is_same_name(other, id))
    {
        let problem = format!("{id:?} is the calendar {other:?}; use that ID, or another name");
        return Err(invalid("calendar", problem));
    }

    let Some(title) = patch.get("title").and_then(Value::as_str) else { return Ok(()) };
    let keeps_title = calendars.iter().any(|(own, old, _)| own == id && is_same_name(old, title));
    let namesake = others().find(|(other, other_title, _)| {
        is_same_name(other, title) || is_same_name(other_title, title)
    });
    match namesake {
        Some((other, ..)) if !keeps_title => confirm(
            tx,
            format!(
                "the calendar {other:?} is already named {title:?}, so commands need the exact ID to tell the two apart"
            ),
        ),
        _ => Ok(()),
    }
}

/// Checks the name of an invited office, or the new name of the office with the key `renamed`.
pub(super) fn check_office(
    tx: &Transaction<'_>,
    name: &str,
    renamed: Option<&OfficeId>,
) -> Result<(), CommandError> {
    let roster = tx.log().roster();
    let is_renamed =
        |key: &OfficeId| renamed.is_some_and(|renamed| roster.is_same_office(renamed, key));

    let mut namesakes: Vec<_> = roster.members_in_use().collect();
    namesakes.retain(|(_, member)| is_same_name(&member.name, name));
    let keeps_name = namesakes.iter().any(|(key, member)| is_renamed(key) && member.name == name);
    match namesakes.iter().find(|(key, _)| !is_renamed(key)) {
        Some((key, other)) if !keeps_name => confirm(
            tx,
            format!(
                "another office ({key:?}) is already named {:?}; offices with the same name share no users, rooms or private events",
                other.name
            ),
        ),
        _ => Ok(()),
    }
}

fn confirm(tx: &Transaction<'_>, effect: String) -> Result<(), CommandError> {
    tx.require_confirmation(vec![Warning::new(WarningKind::DuplicateName, effect)])
}
