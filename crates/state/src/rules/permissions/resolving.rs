//! Who may resolve a conflict: a merge result that needs a user's decision.
//!
//! The user must be allowed to change the event that the conflict concerns. Some kinds of conflict also need a certain role or
//! office.

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_base::person::PersonRole;
use fasti_model::Conflict;
use serde_json::Value;

use super::{ClaimChange, check_admin, check_approver, check_claim_change, check_withdrawal};
use crate::State;
use crate::rules::record::PolicyRecord;
use crate::rules::{bookings, four_eyes, meetings, staff};

/// Checks that the actor may resolve a conflict with this choice, such as `"approve"` or `"cancel"`.
pub fn check_decision(
    state: State<'_>,
    actor: &Actor,
    conflict: &Conflict,
    choice: &Value,
) -> Result<(), CommandError> {
    let State { log, calendars } = state;
    actor.require(PersonRole::Staff, "resolve this conflict")?;
    check_event(state, actor, conflict)?;

    let choice = choice.as_str().unwrap_or_default();
    match conflict {
        // Resolving these only edits the event.
        Conflict::Field { .. }
        | Conflict::Time { .. }
        | Conflict::Dropped { .. }
        | Conflict::Split { .. }
        | Conflict::Guest { .. }
        | Conflict::Canceled { .. }
        | Conflict::Orphan { .. } => Ok(()),
        Conflict::Policy { uid } => check_policy_choice(state, actor, uid, choice),
        // A booking lost its time to another. Any choice but canceling it counts as a change to its event.
        Conflict::Booking { resource, key } => {
            let change = if choice == "cancel" { ClaimChange::Cancel } else { ClaimChange::Move };
            if change == ClaimChange::Move {
                let booked = bookings::register(calendars, resource)?.book(key.book);
                meetings::check_editable(state, actor, &booked.uid)?;
            }
            check_claim_change(state, resource, *key, change)
        }
        // An event moved away from the time that `office` booked for it.
        Conflict::Moved { resource, office, .. } => {
            let owner = bookings::register(calendars, resource)?.owner();
            if [*office, owner].contains(&log.origin().first_key()) {
                return Ok(());
            }
            Err(CommandError::NotAllowed(format!(
                "only {}, which booked it, or {}, which owns the resource, can decide",
                log.current_name(office),
                log.current_name(&owner)
            )))
        }
        // One office's key signed two different histories.
        Conflict::Fork { .. } => {
            actor.require(PersonRole::Operator, "manage offices")?;
            check_admin(log, "resolve a forked office's conflict")
        }
    }
}

/// Checks that the conflict's event is the user's own if they are staff, and is not private to another user.
fn check_event(state: State<'_>, actor: &Actor, conflict: &Conflict) -> Result<(), CommandError> {
    if let Conflict::Booking { resource, key } = conflict {
        let booked = bookings::register(state.calendars, resource)?.book(key.book);
        staff::check_target(state, actor, &booked.uid)?;
    } else if let Some(uid) = conflict.event() {
        staff::check_target(state, actor, uid)?;
    }

    // A move concerns only a booking, and only public events can be approved.
    let is_about_details = !matches!(conflict, Conflict::Moved { .. } | Conflict::Policy { .. });
    if is_about_details && let Some(uid) = conflict.event() {
        meetings::check_editable(state, actor, uid)?;
    }
    Ok(())
}

/// Checks a choice about a policy that is disputed, or has a change that awaits approval.
fn check_policy_choice(
    state: State<'_>,
    actor: &Actor,
    uid: &str,
    choice: &str,
) -> Result<(), CommandError> {
    match choice {
        // Restoring the approved version is an ordinary edit.
        "restore" => Ok(()),
        "withdraw" => check_withdrawal(state, actor, uid),
        "approve" => {
            check_approver(state.log, actor, "approve policies")?;
            // Users cannot approve a change that they wrote.
            four_eyes::check(&PolicyRecord::now(state, uid), actor, None)
        }
        _ => check_approver(state.log, actor, "approve policies"),
    }
}
