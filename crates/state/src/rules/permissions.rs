//! What an actor at this office may do. Commands enforce these checks, and responses use them to list the available actions.
//!
//! There are two kinds of roles, and many actions need both: the office's [`Role`] in the network, and the user's [`PersonRole`] on
//! this node. Other offices validate only the first, because only this node knows its users.

mod resolving;
mod withdrawals;

use std::collections::BTreeSet;

use fasti_base::actor::Actor;
use fasti_base::error::{CommandError, Who, invalid, only};
use fasti_base::ids::ResourceId;
use fasti_base::person::PersonRole;
use fasti_booking::Key;
use fasti_events::place::CALENDAR_UIDS;
use fasti_model::{Act, PolicyStage};
use fasti_replication::replica::Replica;
use fasti_replication::statement::{ERASED_MAX, Role};

pub use self::resolving::check_decision;
pub use self::withdrawals::{check_withdrawal, withdraws_as_proposer};
use super::record::PolicyRecord;
use super::{adoption, bookings, holds, policies, record};
use crate::State;

/// The actions that a user may take. `None` if the actor is not a user.
///
/// Each candidate is an action, the role that the user needs for it, and whether this office may take it.
pub fn actions<const N: usize>(
    log: &Replica,
    actor: &Actor,
    candidates: [(Act, PersonRole, bool); N],
) -> Option<Vec<Act>> {
    if actor.is_node() {
        return None;
    }
    let allowed = candidates
        .into_iter()
        .filter(|(_, role, office_may)| *office_may && log.may_write() && actor.has_role(*role));
    Some(allowed.map(|(act, ..)| act).collect())
}

/// Checks that this office is an admin. `action` completes the error message, as in "erase events".
pub fn check_admin(log: &Replica, action: &str) -> Result<(), CommandError> {
    if log.has_role(Role::Admin) { Ok(()) } else { Err(only(Who::Admins, action)) }
}

/// Checks that both this office and the user are approvers. This is the one definition of who may approve.
pub fn check_approver(log: &Replica, actor: &Actor, action: &str) -> Result<(), CommandError> {
    if !log.has_role(Role::Approver) {
        return Err(only(Who::ApprovingOffices, action));
    }
    actor.require(PersonRole::Approver, action)
}

/// Whether [`check_approver`] passes.
pub fn may_approve(log: &Replica, actor: &Actor) -> bool {
    check_approver(log, actor, "").is_ok()
}

/// The same for a user. False for the node itself, which is offered no actions.
pub fn is_approving_user(log: &Replica, actor: &Actor) -> bool {
    !actor.is_node() && may_approve(log, actor)
}

/// Checks that the actor may revoke a policy, and that no approver has refused it yet.
pub fn check_revocation(record: &PolicyRecord<'_>, actor: &Actor) -> Result<(), CommandError> {
    let state = record.scope.state;
    check_approver(state.log, actor, "revoke policies")?;
    check_public(state, &record.uid)?;
    if !record.lifecycle.is_refused() {
        return Ok(());
    }

    let problem = match record.stage() {
        PolicyStage::Proposed => "is only proposed again; reject that proposal instead".into(),
        stage => format!("is already {stage}"),
    };
    Err(CommandError::NotAllowed(format!("policy {:?} {problem}", record.view().policy)))
}

/// Checks that this office may begin or end a stay of a policy: it created the policy, or is an approver.
pub fn check_stay(state: State<'_>, uid: &str) -> Result<(), CommandError> {
    if state.log.has_role(Role::Approver) {
        return Ok(());
    }
    match adoption::Scope::now(state).creator(uid) {
        Some(creator) if creator != state.log.origin() => Err(CommandError::NotAllowed(format!(
            "only {}, which created this policy, or an approver office can begin or end a stay",
            state.log.current_name(&creator.first_key())
        ))),
        _ => Ok(()),
    }
}

/// Refuses a private event, because proposals and approvals contain the whole event.
pub fn check_public(state: State<'_>, uid: &str) -> Result<(), CommandError> {
    if state.calendars.private().contains(uid) {
        return Err(CommandError::NotAllowed(format!(
            "event {uid:?} is private, and proposals and approvals are shared with all offices; make it public first"
        )));
    }
    Ok(())
}

/// A change to the booking of one occurrence.
#[derive(Clone, Copy, PartialEq)]
pub enum ClaimChange {
    /// The booking gets another time.
    Move,
    /// The booking ends.
    Cancel,
}

/// Checks that this office may move or cancel a *claim*: the booking of one occurrence.
///
/// The office that booked can do both. The resource's owner can only cancel it.
pub fn check_claim_change(
    state: State<'_>,
    resource: &ResourceId,
    key: Key,
    change: ClaimChange,
) -> Result<(), CommandError> {
    let is_cancellation = change == ClaimChange::Cancel;
    let office = state.log.origin().first_key();
    let register = bookings::register(state.calendars, resource)?;
    let author = register.author(key);
    let is_owners_cancellation = is_cancellation && register.owner() == office;
    if author == office || is_owners_cancellation {
        return Ok(());
    }

    let author = state.log.current_name(&author);
    let owner = state.log.current_name(&register.owner());
    Err(CommandError::NotAllowed(if is_cancellation {
        format!(
            "only {author}, which booked it, or {owner}, which owns the resource, can release this booking"
        )
    } else {
        format!(
            "only {author}, which booked it, can move this booking; the resource's owner can release it with \"cancel\""
        )
    }))
}

/// Checks that this office may erase these events, and that nothing protects them.
pub fn check_erasure(state: State<'_>, uids: &BTreeSet<String>) -> Result<(), CommandError> {
    check_admin(state.log, "erase events")?;
    if !(1..=ERASED_MAX).contains(&uids.len()) {
        return Err(invalid("events", format!("expected 1 to {ERASED_MAX} events")));
    }

    let rules = holds::rules(state);
    for uid in uids {
        if state.event(uid).is_none() {
            return Err(CommandError::UnknownEvent(uid.clone()));
        }
        holds::check_erasure(state, &rules, uid)?;

        if let Some(predecessor) = record::superseded_by(state, uid) {
            let old = policies::label(state, &predecessor);
            let new = policies::label(state, uid);
            return Err(CommandError::NotAllowed(format!(
                "policy {new} superseded {old}, which would take effect again; revoke {old} first, and erase its history too if {new} has already begun"
            )));
        }

        // An erasure is a log entry, and secret events and calendars are not in the log.
        if state.calendars.private().is_secret(uid) {
            if let Some(id) = uid.strip_prefix(CALENDAR_UIDS) {
                return Err(CommandError::NotAllowed(format!(
                    "calendar {id:?} exists only at this office; to delete it and its events, use its owner's calendar app, or send DELETE /dav/calendars/{id}/ with the node's token"
                )));
            }
            return Err(CommandError::NotAllowed(format!(
                "event {uid:?} exists only at this office; delete it in a calendar app to destroy it"
            )));
        }
    }
    Ok(())
}
