//! Reads a page of an event's history, with each entry's reason and, for a policy, its effects.
//!
//! An entry that ended a conflict also lists the values that lost, as overruled.

use std::collections::BTreeMap;
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_model::decisions::StatementKind;
use fasti_model::lists::Page;
use fasti_model::read_plan::{ReadPlan, ReadScope};
use fasti_model::{HistoryEntry, WrittenView};
use fasti_policy as policy;
use fasti_policy::effects::{Detail, Effects};
use fasti_query::viewer::Context;
use fasti_query::views;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Annotation;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::history;

use super::sees_drafts;
use super::states::Past;
use crate::opened::open;

/// Each entry's state is merged from the policy's edits, so a long history has shorter pages.
const EDIT_READS_MAX: usize = 20_000;
/// The number of entries that a page may have with any length of history.
const SHORTEST_PAGE: usize = 20;

/// Like [`planned::history_page`](crate::planned::history_page), with each entry's effects on a policy. Only editors get the effects on a draft.
///
/// # Errors
/// As for [`planned::history_page`](crate::planned::history_page).
pub fn history_with_effects(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    before: Option<u64>,
    limit: usize,
) -> Result<Page<HistoryEntry, u64>, CommandError> {
    let ReadScope::One(uid) = &plan.scope else {
        return Err(CommandError::UnknownEvent(String::new()));
    };
    open(plan, disk)?.finish(|state| {
        let scope = Scope::now(state);
        let is_public = !state.calendars.private().contains(uid);
        let has_effects = policy::candidate_id(uid).is_some() && is_public;

        let edits = if has_effects { history::edits(state, uid).len() } else { 0 };
        let longest_page = SHORTEST_PAGE.max(EDIT_READS_MAX / edits.max(1));
        let cx = Context { state, actor: &plan.actor, now: plan.time };
        let Page { items, next } = views::history(cx, uid, before, limit.min(longest_page))
            .ok_or_else(|| CommandError::UnknownEvent(uid.clone()))?;

        let index_of = |edit: &WrittenView| state.log.graph().index(&edit.by.entry);
        let mut overruled = BTreeMap::new();
        if has_effects && sees_drafts(plan) {
            let page = Vec::from_iter(items.iter().filter_map(index_of));
            overruled = views::overruled::in_history(scope, uid, &page);
        }

        let mut past = Past::new(scope, uid);
        let mut entries = Vec::with_capacity(items.len());
        for edit in items {
            let at = index_of(&edit);
            let mut entry = annotated(scope, uid, edit, at);
            if !is_public {
                entry.reason = None;
            }
            if has_effects && let Some(at) = at {
                entry.effects = past.effects_of(at, sees_drafts(plan), Detail::Text);
                entry.overruled = overruled.remove(&at).unwrap_or_default();
            }
            entries.push(entry);
        }
        Ok(Page { items: entries, next })
    })
}

/// The entry `at` with the time and the reason that its author stated, and without effects.
fn annotated(scope: Scope<'_>, uid: &str, edit: WrittenView, at: Option<Index>) -> HistoryEntry {
    let annotation = at.map(|at| Annotation::read(scope.state.log.graph(), at)).unwrap_or_default();
    let statements = scope.state.calendars.approvals().policy(uid);
    let decision = at.and_then(|at| Some(&statements?.accepted.get(&at)?.kind));

    // A rejection has its reason in the statement itself.
    let reason = match decision {
        Some(StatementKind::Rejected { reason, .. }) => reason.clone(),
        _ => annotation.reason,
    };
    HistoryEntry {
        edit,
        withdrawal: decision.and_then(views::withdrawal),
        effects: Effects::default(),
        changed: annotation.time.map(|micros| micros.div_euclid(1000)),
        reason: (!reason.is_empty()).then_some(reason),
        overruled: Vec::new(),
    }
}
