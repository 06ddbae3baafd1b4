//! Policies with their approval state, and the actions that the user can take, such as approving or signing off.
//!
//! A [`PolicyRecord`] has a policy's history and its working copy. The node itself can be the actor that reads, and then sees
//! everything and is offered no actions.
//!
//! Actions are found in two steps. [`openings`] reads the policy's history for the facts that decide them, and lists cache its
//! result for all users. [`actions`] then applies one actor's roles to those facts.

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_base::person::PersonRole;
use fasti_events::parsed::Event;
use fasti_events::policy_terms::Policy;
use fasti_model::read_cache::{Openings, Review};
use fasti_model::{Act, EventView, MissingRole, PolicyStage, PolicyState, PolicyView, RightsView};
use fasti_policy::duties::may_sign;
use fasti_replication::statement::Role;
use fasti_state::State;
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::present::{Access, Outlet, present};
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::{outdated, rejected};
use fasti_state::rules::record::{PolicyRecord, own_changes};
use fasti_state::rules::{four_eyes, meetings, permissions, policies};

/// The policy with this ID, if the actor may see it.
pub fn one(state: State<'_>, actor: &Actor, id: &str) -> Result<PolicyView, CommandError> {
    find(state, actor, id).map(|record| view(record, actor))
}

/// The record for a policy's ID or UID. A policy that is hidden from the actor gets the same error as an unknown one.
pub fn find<'a>(
    state: State<'a>,
    actor: &Actor,
    id: &str,
) -> Result<PolicyRecord<'a>, CommandError> {
    let record = visible(state, actor, policies::find_for(state, actor, id)?);
    record.ok_or_else(|| CommandError::UnknownPolicy(id.to_owned()))
}

/// The record, with as much of the working copy as the actor may see.
pub fn visible<'a>(state: State<'a>, actor: &Actor, copy: WorkingCopy) -> Option<PolicyRecord<'a>> {
    // Any event can be named as a policy, even a private one.
    let versions = match meetings::access(state, actor, &copy.uid) {
        Access::Full => copy.into_versions(),
        access => copy.into_versions().with_access(access),
    };
    let EventView { uid, etag, event, .. } = present(versions, Outlet::Office)?.into_view();
    Some(PolicyRecord::of(
        state,
        WorkingCopy { uid, etag, creator: None, event: Event::new(event) },
    ))
}

/// A policy's approval state, with the actor's actions.
pub fn view(record: PolicyRecord<'_>, actor: &Actor) -> PolicyView {
    if actor.is_node() {
        return record.into_view();
    }
    let may = actions(record.scope, &record.uid, &openings(&record, actor), actor);
    PolicyView { may, ..record.into_view() }
}

/// The facts that [`actions`] needs for this actor. They [`suffice`] for most others too.
pub fn openings(record: &PolicyRecord<'_>, actor: &Actor) -> Openings {
    let state = record.scope.state;
    let view = record.view();
    let is_public = permissions::check_public(state, &record.uid).is_ok();
    // Approving a predecessor again undoes its supersession.
    let is_approved = view.state == PolicyState::Approved && !record.has_successor();
    let is_settled = is_approved && !view.changed && !view.disputed;
    let is_policy = Policy::of(&view.content).is_some()
        || policies::has_approvals(state.calendars, &record.uid);

    // A draft that its author has canceled must be restored first.
    let is_discarded = record.stage() == PolicyStage::Draft && !record.awaits_approval();

    let is_open = is_public && !is_settled && !is_discarded;
    // Only an approver undoes a supersession, so an unchanged predecessor has nothing to propose.
    let is_replaced = record.has_successor() && !view.changed && !view.disputed;
    let can_be_proposed = is_open && !is_replaced && view.proposed.is_empty();
    let can_be_rejected = is_public && view.can_be_rejected();
    let can_be_signed_off =
        is_public && is_policy && may_sign(record.timeline(), &state.log.origin(), record.today);

    // A review is costly, and only an approver's actions depend on it.
    let needs_review = is_open && permissions::is_approving_user(state.log, actor);
    let review = needs_review.then(|| review(record));
    Openings { is_open, can_be_proposed, can_be_rejected, can_be_signed_off, review }
}

/// Whether the facts from another actor's read decide this one's actions. An editor's facts lack the review that
/// an approver needs.
pub fn suffice(scope: Scope<'_>, openings: &Openings, actor: &Actor) -> bool {
    !openings.is_open
        || openings.review.is_some()
        || !permissions::is_approving_user(scope.state.log, actor)
}

/// The actions that an actor can take on a policy. `None` for the node itself.
pub fn actions(
    scope: Scope<'_>,
    uid: &str,
    openings: &Openings,
    actor: &Actor,
) -> Option<Vec<Act>> {
    if actor.is_node() {
        return None;
    }
    let state = scope.state;
    let is_editor = state.log.may_write() && actor.has_role(PersonRole::Editor);
    let is_approver = permissions::is_approving_user(state.log, actor);

    let passes =
        |review: &Review| !review.is_blocked && !four_eyes::is_among(scope, actor, &review.authors);
    let may_withdraw = policies::has_approvals(state.calendars, uid)
        && permissions::check_withdrawal(state, actor, uid).is_ok();
    let actions = [
        (Act::Propose, is_editor && openings.can_be_proposed),
        (Act::Approve, is_approver && openings.review.as_ref().is_some_and(passes)),
        (Act::Reject, is_approver && openings.can_be_rejected),
        (Act::Withdraw, may_withdraw),
        (Act::SignOff, is_editor && openings.can_be_signed_off),
    ];
    Some(actions.into_iter().filter_map(|(act, is_allowed)| is_allowed.then_some(act)).collect())
}

/// What an actor may do beyond their [`actions`], which takes further reads of the log. `None` for the node itself.
pub fn rights(record: &PolicyRecord<'_>, actor: &Actor) -> Option<RightsView> {
    if actor.is_node() {
        return None;
    }
    let state = record.scope.state;
    let is_editor = state.log.may_write() && actor.has_role(PersonRole::Editor);
    let is_approver = permissions::may_approve(state.log, actor);

    let missing_role = match (is_approver, state.log.has_role(Role::Approver)) {
        (true, _) => None,
        (false, true) => Some(MissingRole::User),
        (false, false) => Some(MissingRole::Office),
    };
    // Revoking a policy that was never adopted would only be a rejection without a reason.
    let revoke =
        record.lifecycle.was_adopted() && permissions::check_revocation(record, actor).is_ok();
    let own = if is_editor { own_changes::of(record, actor) } else { Vec::new() };
    Some(RightsView {
        missing_role,
        retract: is_editor && permissions::withdraws_as_proposer(state, actor, &record.uid),
        revoke,
        suspend: is_editor && permissions::check_stay(state, &record.uid).is_ok(),
        approvable_changes: if is_approver { approvable(record, actor) } else { Vec::new() },
        own_changes: own.iter().map(|own| own.change.name.clone()).collect(),
        _non_exhaustive: (),
    })
}

/// The names of the pending changes of which an approver is no author.
fn approvable(record: &PolicyRecord<'_>, actor: &Actor) -> Vec<String> {
    let passes_whole = four_eyes::check(record, actor, None).is_ok();
    let mut names = Vec::new();
    for change in &record.pending().changes {
        if passes_whole || four_eyes::check(record, actor, Some(&[change])).is_ok() {
            names.push(change.name.clone());
        }
    }
    names
}

/// The obstacles to an approval: conflicts that block it, and the authors, who may not approve their own change under the
/// four-eyes rule.
fn review(record: &PolicyRecord<'_>) -> Review {
    let scope = record.scope;
    let is_blocked = !outdated::in_content(scope, &record.uid, &record.view().content).is_empty()
        || !rejected::find(scope, &record.uid).is_empty();
    Review { is_blocked, authors: four_eyes::barred(record) }
}
