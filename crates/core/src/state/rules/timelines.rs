//! Builds the input of [`crate::policy::timeline`] from the log: adopted content, cancellations and successors.

use std::collections::BTreeMap;

use jiff::civil::Date;
use serde_json::Value;

use super::adoption::{Adoption, Basis, Scope, approvals_in};
use crate::base::error::Object;
use crate::events::event::Leaf;
use crate::events::status::Status;
use crate::policy::timeline::{Successor, Timeline};
use crate::policy::{self};
use crate::replication::log::graph::Index;
use crate::state::approvals::What;
use crate::state::calendars::documents::edit_of;

/// A policy's adopted content and its timeline.
pub(crate) struct Adopted<'a> {
    pub(crate) adoption: Adoption,
    pub(crate) timeline: Timeline,
    working_copy: &'a Object,
}

impl<'a> Adopted<'a> {
    /// An entry that is dated after `today` applies from today, because its author's clock is ahead.
    pub(crate) fn of(scope: Scope<'_>, uid: &str, working_copy: &'a Object, today: Date) -> Self {
        let adoption = scope.adoption(uid);
        let content = adoption.content.as_ref().unwrap_or(working_copy);
        let mut timeline = Timeline::of(content);
        timeline.is_draft = adoption.basis == Basis::Draft
            || adoption.basis == Basis::Proposal && !adoption.is_revoked;
        let is_canceled = adoption.is_revoked || Status::has_cancellation(content);
        let mut changes = decisions(scope, uid, &adoption);
        if is_canceled || adoption.has_status_edits {
            changes.extend(status_edits(scope, uid, &adoption));
        }
        if matches!(adoption.basis, Basis::Proposal | Basis::Draft) {
            changes.clear();
        }
        timeline.cancellations = by_day(scope, changes, is_canceled, today);
        let successors = scope.all_successors(uid);
        timeline.successors =
            successors.iter().filter_map(|uid| successor(scope, uid, today)).collect();
        Self { adoption, timeline, working_copy }
    }

    /// The working copy if nothing is adopted.
    pub(crate) fn content(&self) -> &Object {
        self.adoption.content.as_ref().unwrap_or(self.working_copy)
    }
}

/// Reads only decisions, because a predecessor's bundle lacks the successor's edits.
fn successor(scope: Scope<'_>, uid: &str, today: Date) -> Option<Successor> {
    let adoption = scope.adoption(uid);
    let content = adoption.content.as_ref()?;
    let (mut timeline, policy) = (Timeline::of(content), scope.statements(uid));
    let mut changes = decisions(scope, uid, &adoption);
    changes.retain(|(at, _)| approvals_in(&policy).any(|approval| scope.precedes(approval, *at)));
    timeline.cancellations =
        by_day(scope, changes, adoption.is_revoked || Status::has_cancellation(content), today);
    let title = content.get("title").and_then(Value::as_str).unwrap_or_default().to_owned();
    Some(Successor { id: policy::id_in(uid, content).unwrap_or(uid).to_owned(), title, timeline })
}

/// The approvals and withdrawals, and whether each leaves the policy canceled.
fn decisions(scope: Scope<'_>, uid: &str, adoption: &Adoption) -> Vec<(Index, bool)> {
    let policy = &*scope.statements(uid);
    let was_adopted = |at: Index| {
        approvals_in(policy).any(|approval| scope.precedes(approval, at))
            || !scope.published_edits(uid, adoption).is_empty()
                && !scope
                    .first_proposals(uid, policy, adoption)
                    .iter()
                    .any(|proposal| scope.precedes(*proposal, at))
    };
    let changes = policy.said.iter().filter_map(|(at, statement)| match &statement.what {
        What::Approved(content) => Some((*at, content.is_canceled(scope.log.graph()))),
        What::Withdrawn if was_adopted(*at) => Some((*at, true)),
        _ => None,
    });
    changes.collect()
}

/// The published edits that cancel or reinstate the policy.
fn status_edits(scope: Scope<'_>, uid: &str, adoption: &Adoption) -> Vec<(Index, bool)> {
    let (policy, mut changes) = (scope.statements(uid), Vec::new());
    let is_withdrawn = |edit| {
        policy
            .said
            .iter()
            .any(|(at, said)| matches!(said.what, What::Withdrawn) && scope.precedes(*at, edit))
    };
    for at in scope.published_edits(uid, adoption).into_iter().filter(|at| !is_withdrawn(*at)) {
        let mut fields = edit_of(scope.log.graph(), at).into_iter().flat_map(|edit| edit.fields);
        let Some((_, status)) = fields.find(|(path, _)| path == "status") else { continue };
        let cancels = status.as_ref().and_then(Leaf::as_str) == Some(Status::CANCELED);
        // Earlier releases did not index their reinstatements, and left no gap for them.
        if !cancels && !scope.has_timelines(at) {
            changes.clear();
        }
        changes.push((at, cancels));
    }
    changes
}

/// The days on which the policy became canceled or was reinstated. The last change results in `is_canceled`, which merging decides.
fn by_day(
    scope: Scope<'_>,
    mut changes: Vec<(Index, bool)>,
    is_canceled: bool,
    today: Date,
) -> BTreeMap<Date, bool> {
    let (mut days, mut day) = (BTreeMap::new(), Date::MIN);
    changes.sort_by_key(|(at, _)| scope.rank(*at));
    changes.dedup_by_key(|(_, cancels)| *cancels);
    for (at, cancels) in changes.into_iter().skip_while(|(_, cancels)| !cancels) {
        day = scope.day_of(at).clamp(day, today);
        days.insert(day, cancels);
    }
    if is_canceled || !days.is_empty() {
        days.insert(day, is_canceled);
    }
    days
}
