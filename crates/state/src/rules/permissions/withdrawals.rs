//! Who may *withdraw* a policy. A conflict's choice `withdraw`, and the action of that name, have two meanings:
//!
//! - A proposer's withdrawal is a retraction, which ends only this office's proposals.
//! - An approver's withdrawal is a revocation, which ends all proposals and the policy itself.
//!
//! A [`Policy`] has the policy's statements in `accepted`: its proposals, retractions and decisions, each with the key that signed
//! it (`by`) and its `kind`. Its `proposals` and `decisions` are those that no later statement has ended.

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_base::person::PersonRole;
use fasti_model::decisions::{Policy, StatementKind};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use super::check_approver;
use crate::State;
use crate::rules::policies;

/// Whether a withdrawal by this actor is a retraction.
pub fn withdraws_as_proposer(state: State<'_>, actor: &Actor, uid: &str) -> bool {
    let Some(policy) = state.calendars.approvals().policy(uid) else { return false };
    let is_own = |at: &Index| {
        let proposer = state.log.person_of(*at).unwrap_or_default();
        // An approver who did not propose it acts as an approver.
        let is_proposer = !actor.has_role(PersonRole::Approver) || actor.wrote(&proposer);
        is_by_this_office(state.log, policy, *at) && is_proposer
    };
    policy.proposals.iter().any(is_own)
}

/// Checks that the actor may withdraw a policy, and that there is something to withdraw.
pub fn check_withdrawal(state: State<'_>, actor: &Actor, uid: &str) -> Result<(), CommandError> {
    let none = Policy::default();
    let policy = state.calendars.approvals().policy(uid).unwrap_or(&none);

    // Ana, an approver, means to retract her proposal, but Ben's has replaced it. Her request must not revoke the policy instead.
    if is_proposal_replaced(state.log, policy, actor) {
        return Err(CommandError::NotAllowed(format!(
            "your proposal for policy {:?} has already ended, because another user proposed again; to revoke the policy \
             itself, an approver must first reject that proposal",
            policies::label(state, uid)
        )));
    }
    if withdraws_as_proposer(state, actor, uid) {
        return actor.require(PersonRole::Editor, "retract proposals");
    }

    let has_own_proposal =
        policy.proposals.iter().any(|at| is_by_this_office(state.log, policy, *at));
    if !has_own_proposal {
        check_approver(state.log, actor, "end another user's proposal or revoke a policy")?;
    }

    let is_approved = policy.approvals().next().is_some();
    let is_superseded = policy
        .decisions
        .iter()
        .any(|at| matches!(policy.accepted[at].kind, StatementKind::Superseded(_)));
    if is_approved || is_superseded {
        actor.require(PersonRole::Approver, "revoke policies")?;
    }

    if !is_approved && policy.proposals.is_empty() {
        return Err(CommandError::NotAllowed(format!(
            "there is nothing to retract or revoke: policy {:?} is neither proposed nor approved",
            policies::label(state, uid)
        )));
    }
    Ok(())
}

/// Whether only other users' later proposals have ended the actor's, so that the actor may believe it to be open.
fn is_proposal_replaced(log: &Replica, policy: &Policy, actor: &Actor) -> bool {
    let is_own = |at: &Index| {
        is_by_this_office(log, policy, *at) && actor.wrote(&log.person_of(*at).unwrap_or_default())
    };
    if policy.proposals.is_empty() || policy.proposals.iter().any(is_own) {
        return false;
    }

    // Look for a proposal by the actor that neither a decision nor this office's retraction has followed.
    let ends_own_proposals = |at: &Index| match policy.accepted[at].kind {
        StatementKind::Proposed(_) => false,
        StatementKind::Retracted => is_by_this_office(log, policy, *at),
        StatementKind::Approved(_)
        | StatementKind::Rejected { .. }
        | StatementKind::Revoked
        | StatementKind::Superseded(_) => true,
    };
    let (endings, others): (Vec<Index>, Vec<Index>) =
        policy.accepted.keys().copied().partition(ends_own_proposals);
    others.iter().any(|at| !log.graph().is_ancestor(*at, &endings) && is_own(at))
}

fn is_by_this_office(log: &Replica, policy: &Policy, statement: Index) -> bool {
    log.is_own_key(&policy.accepted[&statement].by)
}
