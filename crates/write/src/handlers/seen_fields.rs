//! Checks that the fields that a request's author saw are unchanged. They have the names that the request uses.

use fasti_base::error::{CommandError, Object, invalid};
use fasti_events::place::{CALENDAR_UIDS, REMOVED};
use fasti_events::privacy::Privacy;
use fasti_model::command::{Command, EditMember, Resolve, SeenFields};
use fasti_query::views;
use fasti_replication::statement::Role;
use fasti_state::rules::names::calendar_title;
use serde_json::{Value, json};

use super::conflicts;
use crate::transaction::Transaction;

/// Fails if a field of the command's subject has changed.
pub fn check(
    tx: &mut Transaction<'_>,
    command: &Command,
    seen: &SeenFields,
) -> Result<(), CommandError> {
    let current = match command {
        Command::EditCalendar(edit) => of_calendar(tx, &edit.calendar),
        Command::EditMember(edit) => of_member(tx, edit)?,
        Command::Resolve(resolve) => of_conflict(tx, resolve)?,
        _ => return Err(invalid("seen", "this request takes no such precondition")),
    };
    seen.check(&current)
}

/// A calendar that does not exist yet has the defaults.
fn of_calendar(tx: &Transaction<'_>, id: &str) -> Value {
    let about = match views::event(tx.state(), tx.actor(), &format!("{CALENDAR_UIDS}{id}")) {
        Ok(view) if !view.event.contains_key(REMOVED) => view.event,
        _ => Object::new(),
    };
    json!({
        "title": calendar_title(id, &about),
        "color": about.get("color"),
        "description": about.get("description"),
        "privacy": Privacy::of(&about).as_str(),
    })
}

fn of_member(tx: &Transaction<'_>, edit: &EditMember) -> Result<Value, CommandError> {
    let member = tx.log().roster().member(&edit.office);
    let member = member.ok_or_else(|| CommandError::UnknownMember(edit.office.to_string()))?;
    let role = match &member.roles[..] {
        [Role::Auditor] => Role::Auditor,
        roles if roles.contains(&Role::Admin) => Role::Admin,
        _ => Role::Office,
    };
    let approver = member.roles.contains(&Role::Approver);
    Ok(json!({ "name": member.name, "role": role, "approver": approver }))
}

/// The number of choices on the conflict's card, and the `value` of each choice with the request's `keep`.
fn of_conflict(tx: &mut Transaction<'_>, resolve: &Resolve) -> Result<Value, CommandError> {
    let conflict = conflicts::find(tx, &resolve.conflict)?;
    let view = views::conflicts::view(tx.context(), &conflict);
    let card = view.and_then(|view| views::cards::describe(tx.context(), &view));
    let choices = card.map(|card| card.choices).unwrap_or_default();

    let chosen = choices.iter().filter(|choice| choice.keep == resolve.keep);
    let values: Vec<&Option<Value>> = chosen.map(|choice| &choice.value).collect();
    Ok(json!({ "choices": choices.len(), "values": values }))
}
