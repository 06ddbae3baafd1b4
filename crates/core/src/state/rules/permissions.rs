//! What an actor at this office may do. Commands enforce these checks, and responses use them to
//! list the available actions.
//!
//! Other offices validate only an office's roles, because only this node knows its users.

use std::collections::BTreeSet;

use fasti_base::actor::Actor;
use fasti_base::error::{CommandError, Who, invalid, only};
use fasti_base::ids::ResourceId;
use fasti_base::person::UserRole;
use fasti_booking::Key;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_replication::statement::{ERASED_MAX, Role};
use serde_json::Value;

use super::conflicts::Conflict;
use super::record::{self, PolicyRecord};
use super::{bookings, four_eyes, holds, policies, staff};
use crate::model::Act;
use crate::state::CalendarState;
use crate::state::approvals::{Policy, REJECTIONS, What};

/// The available actions, given for each the user's minimum role and whether the office may take it.
/// `None` if the actor is not a user.
pub(crate) fn actions<const N: usize>(
    log: &Replica,
    actor: &Actor,
    candidates: [(Act, UserRole, bool); N],
) -> Option<Vec<Act>> {
    if actor.is_node() {
        return None;
    }
    let allowed = candidates
        .into_iter()
        .filter(|(_, role, office_may)| *office_may && log.may_write() && actor.has_role(*role));
    Some(allowed.map(|(act, ..)| act).collect())
}

/// `action` completes the error message, as in "erase events".
pub(crate) fn check_admin(log: &Replica, action: &str) -> Result<(), CommandError> {
    if log.has_role(Role::Admin) { Ok(()) } else { Err(only(Who::Admins, action)) }
}

pub(crate) fn check_approver(
    log: &Replica,
    actor: &Actor,
    action: &str,
) -> Result<(), CommandError> {
    if !log.has_role(Role::Approver) {
        return Err(only(Who::ApprovingOffices, action));
    }
    actor.require(UserRole::Approver, action)
}

/// Refuses a private event, because proposals and approvals contain the whole event.
pub(crate) fn check_public(calendars: &CalendarState, uid: &str) -> Result<(), CommandError> {
    if calendars.private().contains(uid) {
        return Err(CommandError::NotAllowed(format!(
            "event {uid:?} is private, and proposals and approvals are shared with all offices; make it public first"
        )));
    }
    Ok(())
}

/// Whether a withdrawal by this actor is a proposer's, which ends only this office's proposals.
pub(crate) fn withdraws_as_proposer(
    log: &Replica,
    calendars: &CalendarState,
    actor: &Actor,
    uid: &str,
) -> bool {
    let Some(policy) = calendars.approvals().policy(uid) else { return false };
    let is_own = |at: &Index| {
        let proposer = log.person_of(*at).unwrap_or_default();
        // An approver who did not propose it acts as an approver.
        let is_proposer = !actor.has_role(UserRole::Approver) || actor.wrote(&proposer);
        log.acts_for(&policy.said[at].by) && is_proposer
    };
    log.levels().active() >= REJECTIONS.level && policy.proposals.iter().any(is_own)
}

/// Checks a withdrawal. A proposer's retracts their proposal, and an approver's ends all proposals and revokes the policy.
pub(crate) fn check_withdrawal(
    log: &Replica,
    calendars: &CalendarState,
    actor: &Actor,
    uid: &str,
) -> Result<(), CommandError> {
    let none = Policy::default();
    let policy = calendars.approvals().policy(uid).unwrap_or(&none);
    if log.levels().active() >= REJECTIONS.level && is_proposal_replaced(log, policy, actor) {
        return Err(CommandError::NotAllowed(format!(
            "your proposal for policy {:?} has already ended, because another user proposed again; to revoke the policy \
             itself, an approver must first reject that proposal",
            policies::label(log, calendars, uid)
        )));
    }
    if withdraws_as_proposer(log, calendars, actor, uid) {
        return actor.require(UserRole::Editor, "retract proposals");
    }

    if !policy.proposals.iter().any(|at| log.acts_for(&policy.said[at].by)) {
        check_approver(log, actor, "end another user's proposal or revoke a policy")?;
    }

    let is_approved = policy.approvals().next().is_some();
    let is_superseded =
        policy.decisions.iter().any(|at| matches!(policy.said[at].what, What::Superseded(_)));
    if is_approved || is_superseded {
        actor.require(UserRole::Approver, "revoke policies")?;
    }

    if !is_approved && policy.proposals.is_empty() {
        return Err(CommandError::NotAllowed(format!(
            "there is nothing to retract or revoke: policy {:?} is neither proposed nor approved",
            policies::label(log, calendars, uid)
        )));
    }
    Ok(())
}

/// Whether only other users' later proposals have ended the actor's, so that the actor may believe it to be open.
fn is_proposal_replaced(log: &Replica, policy: &Policy, actor: &Actor) -> bool {
    let is_own = |at: &Index| {
        log.acts_for(&policy.said[at].by) && actor.wrote(&log.person_of(*at).unwrap_or_default())
    };
    if policy.proposals.is_empty() || policy.proposals.iter().any(is_own) {
        return false;
    }

    let ends_own_proposals = |at: &Index| match policy.said[at].what {
        What::Proposed(_) => false,
        What::TakenBack => log.acts_for(&policy.said[at].by),
        _ => true,
    };
    let (endings, others): (Vec<Index>, Vec<Index>) =
        policy.said.keys().copied().partition(ends_own_proposals);
    others.iter().any(|at| !log.graph().is_ancestor(*at, &endings) && is_own(at))
}

/// The office that booked can move or cancel a claim. The resource's owner can cancel it.
pub(crate) fn check_claim_change(
    log: &Replica,
    calendars: &CalendarState,
    resource: &ResourceId,
    key: Key,
    is_cancellation: bool,
) -> Result<(), CommandError> {
    let office = log.origin().first_key();
    let register = bookings::register(calendars, resource)?;
    let author = register.author(key);
    let is_owners_cancellation = is_cancellation && register.owner() == office;
    if author == office || is_owners_cancellation {
        return Ok(());
    }

    let author = log.current_name(&author);
    let owner = log.current_name(&register.owner());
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

/// Checks that the actor may resolve a conflict with this choice.
pub(crate) fn check_decision(
    log: &Replica,
    calendars: &CalendarState,
    actor: &Actor,
    conflict: &Conflict,
    choice: &Value,
) -> Result<(), CommandError> {
    actor.require(UserRole::Staff, "resolve this conflict")?;
    if let Conflict::Booking { resource, key } = conflict {
        let booked = bookings::register(calendars, resource)?.book(key.book);
        staff::check_target(log, calendars, actor, &booked.uid)?;
    } else if let Some(uid) = conflict.event() {
        staff::check_target(log, calendars, actor, uid)?;
    }

    // Only public events can be approved.
    let is_about_details = !matches!(conflict, Conflict::Moved { .. } | Conflict::Policy { .. });
    if is_about_details && let Some(uid) = conflict.event() {
        super::meetings::check_editable(log, calendars, actor, uid)?;
    }

    match (conflict, choice.as_str().unwrap_or_default()) {
        (
            Conflict::Field { .. }
            | Conflict::Time { .. }
            | Conflict::Dropped { .. }
            | Conflict::Split { .. }
            | Conflict::Guest { .. }
            | Conflict::Canceled { .. }
            | Conflict::Orphan { .. },
            _,
        )
        | (Conflict::Policy { .. }, "restore") => Ok(()),
        (Conflict::Policy { uid }, "withdraw") => check_withdrawal(log, calendars, actor, uid),
        (Conflict::Policy { uid }, "approve") => {
            check_approver(log, actor, "approve policies")?;
            four_eyes::check(&PolicyRecord::now(log, calendars, uid), actor, None)
        }
        (Conflict::Policy { .. }, _) => check_approver(log, actor, "approve policies"),
        (Conflict::Booking { resource, key }, choice) => {
            if choice != "cancel" {
                let booked = bookings::register(calendars, resource)?.book(key.book);
                super::meetings::check_editable(log, calendars, actor, &booked.uid)?;
            }
            check_claim_change(log, calendars, resource, *key, choice == "cancel")
        }
        (Conflict::Moved { resource, office, .. }, _) => {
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
        (Conflict::Fork { .. }, _) => {
            actor.require(UserRole::Operator, "manage offices")?;
            check_admin(log, "resolve a forked office's conflict")
        }
    }
}

/// Checks that this office may erase these events, and that nothing protects them.
pub(crate) fn check_erasure(
    log: &Replica,
    calendars: &CalendarState,
    uids: &BTreeSet<String>,
) -> Result<(), CommandError> {
    check_admin(log, "erase events")?;
    if !(1..=ERASED_MAX).contains(&uids.len()) {
        return Err(invalid("events", format!("expected 1 to {ERASED_MAX} events")));
    }

    let rules = holds::rules(log, calendars);
    for uid in uids {
        if calendars.event(log, uid).is_none() {
            return Err(CommandError::UnknownEvent(uid.clone()));
        }
        holds::check_erasure(log, calendars, &rules, uid)?;
        if let Some(predecessor) = record::superseded_by(log, calendars, uid) {
            let old = policies::label(log, calendars, &predecessor);
            let new = policies::label(log, calendars, uid);
            return Err(CommandError::NotAllowed(format!(
                "policy {new} superseded {old}, which would take effect again; revoke {old} first, and erase its history too if {new} has already begun"
            )));
        }
        if calendars.private().is_secret(uid) {
            if let Some(id) = uid.strip_prefix(fasti_events::place::CALENDAR_UIDS) {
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
