//! Builds the input of [`fasti_policy::timeline`] from the log: adopted content, cancellations and successors.

use std::collections::BTreeMap;

use fasti_events::event::Leaf;
use fasti_events::status::Status;
use fasti_policy::timeline::{Successor, Timeline};
use fasti_replication::log::graph::Index;
use jiff::civil::Date;
use serde_json::Value;

use super::PolicyRecord;
use crate::state::approvals::What;
use crate::state::rules::adoption::{Basis, Scope, approvals_in};
use crate::state::rules::history::surviving_edit;

pub(super) fn adopted(record: &PolicyRecord<'_>) -> Timeline {
    let PolicyRecord { scope, today, basis, is_revoked, .. } = *record;
    let mut timeline = Timeline::of(record.content());
    timeline.is_draft = basis == Basis::Draft || basis == Basis::Proposal && !is_revoked;
    timeline.has_stay_grace = scope.rules.has_stay_grace;
    let mut changes = Vec::new();
    if basis.is_adopted() {
        changes = decisions(record);
        if is_canceled(record) || record.has_status_edits {
            changes.extend(status_edits(record));
        }
    }
    timeline.cancellations = by_day(scope, changes, is_canceled(record), today);
    let successors = scope.all_successors(&record.uid);
    timeline.successors =
        successors.iter().filter_map(|uid| successor(scope, uid, today)).collect();
    timeline
}

fn is_canceled(record: &PolicyRecord<'_>) -> bool {
    record.is_revoked || Status::has_cancellation(record.content())
}

/// Reads only decisions, because a predecessor's bundle lacks the successor's edits.
fn successor(scope: Scope<'_>, uid: &str, today: Date) -> Option<Successor> {
    let record = PolicyRecord::at(scope, uid, today);
    let content = record.adopted.as_ref()?;
    let (mut timeline, mut changes) = (Timeline::of(content), decisions(&record));
    changes.retain(|(at, _)| approvals_in(&record.statements).any(|old| scope.precedes(old, *at)));
    timeline.cancellations = by_day(scope, changes, is_canceled(&record), today);
    let title = content.get("title").and_then(Value::as_str).unwrap_or_default().to_owned();
    Some(Successor {
        id: fasti_policy::id_in(uid, content).unwrap_or(uid).to_owned(),
        title,
        timeline,
    })
}

/// The approvals and withdrawals, and whether each leaves the policy canceled.
fn decisions(record: &PolicyRecord<'_>) -> Vec<(Index, bool)> {
    let (scope, policy) = (record.scope, &*record.statements);
    let was_adopted = |at: Index| {
        approvals_in(policy).any(|approval| scope.precedes(approval, at))
            || !record.published_edits().is_empty()
                && !scope
                    .first_proposals(&record.uid, policy, &record.awaiting)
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
fn status_edits(record: &PolicyRecord<'_>) -> Vec<(Index, bool)> {
    let (scope, policy, mut changes) = (record.scope, &record.statements, Vec::new());
    let is_withdrawn = |edit| {
        policy
            .said
            .iter()
            .any(|(at, said)| matches!(said.what, What::Withdrawn) && scope.precedes(*at, edit))
    };
    for at in record.published_edits().into_iter().filter(|at| !is_withdrawn(*at)) {
        let mut fields = surviving_edit(scope.log, at).into_iter().flat_map(|edit| edit.fields);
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
