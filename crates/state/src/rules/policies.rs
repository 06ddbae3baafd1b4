//! Finds policies, by ID or in the order of their UIDs.
//!
//! A publisher names a policy by a *policy ID*, such as `TRAVEL-1`, and [`policy::uid`] derives the UID of its event from that. An
//! ordinary event has no policy ID, but can be proposed and approved too, and is then listed with the policies.

use std::collections::BTreeSet;

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_base::person::PersonRole;
use fasti_model::decisions::StatementKind;
use fasti_policy as policy;
use fasti_replication::log::graph::Index;
use fasti_replication::statement;

use super::history;
use crate::calendars::working_copy::WorkingCopy;
use crate::{CalendarState, State};

/// The event of a policy ID. Any other event can be named by its UID, but never shadows a policy.
pub fn find(state: State<'_>, id: &str) -> Result<WorkingCopy, CommandError> {
    find_for(state, &Actor::NODE, id)
}

/// Like [`find`], as if the drafts that are hidden from an actor did not exist.
///
/// Staff can create an event whose UID is a guessed policy ID. They find that event whether or not a draft has the ID.
pub fn find_for(state: State<'_>, actor: &Actor, id: &str) -> Result<WorkingCopy, CommandError> {
    let event = |uid: &str| if hides_draft(state, actor, uid) { None } else { state.event(uid) };
    match (event(&policy::uid(id)), event(id)) {
        (Some(policy), Some(_)) if id_of(state, id).is_some() => {
            Err(CommandError::NotAllowed(format!(
                "{id:?} is the ID of one policy and the UID of another; use {:?} for the first",
                policy.uid
            )))
        }
        (policy, event) => {
            policy.or(event).ok_or_else(|| CommandError::UnknownPolicy(id.to_owned()))
        }
    }
}

/// Whether an event is a draft policy and the actor is not an editor.
pub fn hides_draft(state: State<'_>, actor: &Actor, uid: &str) -> bool {
    !actor.has_role(PersonRole::Editor) && state.calendars.projection().is_draft(uid)
}

/// The policy ID of an event, or `None` for an ordinary event. Approved content counts too,
/// because a report bundle contains a successor's approval but not its edits.
pub fn id_of<'a>(state: State<'_>, uid: &'a str) -> Option<&'a str> {
    policy::candidate_id(uid)?;

    // Some UIDs prove the ID. For others, the event's content must confirm it.
    let in_content = || policy::id_in(uid, state.event(uid)?.event.object());
    policy::id_of(uid).or_else(|| id_in_approval(state, uid)).or_else(in_content)
}

fn id_in_approval<'a>(state: State<'_>, uid: &'a str) -> Option<&'a str> {
    let statements = &state.calendars.approvals().policy(uid)?.accepted;
    statements.values().find_map(|statement| match &statement.kind {
        StatementKind::Approved(content) => policy::id_in(uid, &content.object(state.log.graph())),
        _ => None,
    })
}

/// The policy ID, or else the UID.
pub fn label<'a>(state: State<'_>, uid: &'a str) -> &'a str {
    id_of(state, uid).unwrap_or(uid)
}

/// The UIDs of all published policies, and of the events that the included entries decide on.
pub fn uids(state: State<'_>, includes: &dyn Fn(Index) -> bool) -> BTreeSet<String> {
    let mut published = state.calendars.projection().policy_uids();
    published.retain(|uid| id_of(state, uid).is_some());

    let decided = state.calendars.approvals().policies();
    let decided = decided.filter(|(_, policy)| policy.accepted.keys().any(|at| includes(*at)));
    published.into_iter().chain(decided.map(|(uid, _)| uid.clone())).collect()
}

/// The first `limit` of [`uids`] after a UID.
pub fn uids_after(state: State<'_>, after: &str, limit: usize) -> BTreeSet<String> {
    uids_among(state, after, limit, |from| stored_after(state.calendars, from, limit))
}

/// Like [`uids_after`], with a substitute for [`stored_after`].
pub fn uids_among(
    state: State<'_>,
    after: &str,
    limit: usize,
    stored_after: impl Fn(&str) -> Vec<String>,
) -> BTreeSet<String> {
    // Not every stored candidate is a policy, so one batch of them may not reach the limit.
    let mut found = BTreeSet::new();
    let mut from = after.to_owned();
    while found.len() < limit {
        let candidates = stored_after(&from);
        let Some(last) = candidates.last() else { break };
        from.clone_from(last);
        found.extend(candidates.into_iter().filter(|uid| id_of(state, uid).is_some()));
    }

    let decided = state.calendars.approvals().policies_after(after);
    let decided = decided.filter(|(_, policy)| !policy.accepted.is_empty());
    found.extend(decided.map(|(uid, _)| uid.clone()).take(limit));
    found.into_iter().take(limit).collect()
}

/// The next `limit` stored events after a UID whose own UIDs begin like a policy's, in order.
pub fn stored_after(calendars: &CalendarState, after: &str, limit: usize) -> Vec<String> {
    let prefix = policy::uid("");
    let from = after.max(&prefix);

    let mut uids = Vec::new();
    calendars.projection().each_uid(from, |uid| {
        if !uid.starts_with(&prefix) {
            return false;
        }
        if uid != from {
            uids.push(uid);
        }
        uids.len() < limit
    });
    uids
}

/// A tag that changes with the working copy, and with each proposal and decision. An approval leaves the ETag as it is.
pub fn revision(calendars: &CalendarState, copy: &WorkingCopy) -> String {
    let policy = calendars.approvals().policy(&copy.uid);
    let statements = policy.map_or(0, |policy| policy.accepted.len());
    format!("{}r{statements}", copy.etag)
}

/// Whether any accepted proposal or decision is about the event.
pub fn has_approvals(calendars: &CalendarState, uid: &str) -> bool {
    calendars.approvals().policy(uid).is_some_and(|policy| !policy.accepted.is_empty())
}

/// Whether erasing the event's history would void a proposal, a decision or a sign-off.
pub fn has_signatures(state: State<'_>, uid: &str) -> bool {
    let is_sign_off =
        |at| statement::is_sign_off(state.log.graph().node(at).kind) && state.log.is_accepted(at);
    has_approvals(state.calendars, uid)
        || history::entries(state.calendars, uid).into_iter().any(is_sign_off)
}
