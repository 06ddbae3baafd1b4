//! Reads an event as it was at a point in its history, for a request with `as_of`.
//!
//! The result is the working copy of that point, so it includes edits that were not approved. It must not disclose what the viewer
//! cannot see today, so a draft and the past of a private event are refused.

use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::{CommandError, invalid};
use fasti_base::person::PersonRole;
use fasti_events::event;
use fasti_model::read_plan::{ReadPlan, ReadScope};
use fasti_model::{AsOf, EventView};
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::calendars::working_copy::{WorkingCopy, add_derived, utc};
use fasti_state::present::{Access, Outlet, Presented, present};
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::{history, meetings, privacy};
use fasti_state::snapshot::Snapshot;

use crate::opened::open;

/// The working copy of the event in scope at an earlier point. It has no private details, which have no history.
///
/// # Errors
/// If the disk cannot be read, the event had no version then, or the viewer may not see that version.
pub fn event_as_of(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    as_of: &AsOf,
) -> Result<EventView, CommandError> {
    let ReadScope::One(uid) = &plan.scope else {
        return Err(CommandError::UnknownEvent(String::new()));
    };
    let unknown = || CommandError::UnknownEvent(uid.clone());
    open(plan, disk)?.finish(|state| {
        let current = state.event(uid).ok_or_else(unknown)?;
        check_history_is_visible(plan, state, uid)?;

        let (fields, edits) = history::fields_as_of(state, uid, as_of)?;
        let time = |at: &Index| state.log.graph().node(*at).time;
        let created = edits.iter().map(time).min();
        let updated = edits.iter().map(time).max().unwrap_or_default();
        let mut content = event::unflatten(&fields);
        add_derived(&mut content, uid, created.map(utc), updated);
        let copy = WorkingCopy::new(uid, current.creator, content);

        // Only editors may learn of a draft.
        if !plan.actor.has_role(PersonRole::Editor)
            && was_draft(Scope::now(state), &copy, &edits, as_of)
        {
            let problem = format!("event {uid:?} did not exist at that time");
            return Err(invalid("as_of", problem));
        }
        present(copy.into_versions(), Outlet::Office).map(Presented::into_view).ok_or_else(unknown)
    })
}

/// The text that an event had while it was public is as private as the event is now.
fn check_history_is_visible(
    plan: &ReadPlan,
    state: State<'_>,
    uid: &str,
) -> Result<(), CommandError> {
    match meetings::access(state, &plan.actor, uid) {
        Access::None => return Err(CommandError::UnknownEvent(uid.to_owned())),
        Access::Busy => {
            let reason = format!("event {uid:?} is private to another user");
            return Err(CommandError::NotAllowed(reason));
        }
        Access::Full if privacy::other_owners(state, uid).is_empty() => {}
        Access::Full => plan.actor.require(
            PersonRole::Operator,
            "read earlier versions of another office's private event",
        )?,
    }

    if state.calendars.private().contains(uid) && history::edits(state, uid).is_empty() {
        let reason = format!("event {uid:?} is private and has no history");
        return Err(CommandError::NotAllowed(reason));
    }
    Ok(())
}

/// Whether the version that these edits merge to was a draft, given the proposals and decisions up to `as_of`.
fn was_draft(scope: Scope<'_>, copy: &WorkingCopy, edits: &[Index], as_of: &AsOf) -> bool {
    let graph = scope.state.log.graph();
    let includes = |at: Index| match as_of {
        AsOf::Now => true,
        AsOf::Time(until) => graph.node(at).time <= *until,
        AsOf::Entries(hashes) => {
            let heads = Vec::from_iter(hashes.iter().filter_map(|hash| graph.index(hash)));
            graph.is_ancestor(at, &heads)
        }
    };

    let Some(day) = edits.last().map(|at| scope.day_of(*at)) else { return false };
    let record = PolicyRecord::at(Scope { includes: &includes, ..scope }, &copy.uid, day);
    Snapshot::of(&record.with_working(copy.clone())).is_some_and(|state| state.is_draft)
}
