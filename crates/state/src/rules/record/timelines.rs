//! Builds a policy's [`Timeline`] from the log: its content, its cancellations and its successors.
//!
//! A timeline's `cancellations` map a day to `true` if the policy is canceled from that day, and to `false` if it is reinstated.
//! A policy that was revoked on March 1 and approved again on May 1 has `{March 1: true, May 1: false}`.

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_events::event::Leaf;
use fasti_events::status::Status;
use fasti_model::decisions::StatementKind;
use fasti_policy::timeline::{Successor, Timeline};
use fasti_replication::log::graph::Index;
use jiff::civil::Date;
use serde_json::Value;

use super::PolicyRecord;
use crate::rules::adoption::{Scope, approvals_in, withdrawals_in};
use crate::rules::history::surviving_edit;
use crate::rules::lifecycle::released;
use crate::rules::succession;

/// The day of a cancellation that covers all of a policy's days.
const FROM_THE_START: Date = Date::MIN;

/// An entry that sets whether the policy is canceled.
struct StatusChange {
    entry: Index,
    /// `false` if the entry leaves the policy uncanceled.
    cancels: bool,
}

/// The timeline of the adopted version. A policy without one binds on no day.
pub(super) fn adopted(record: &PolicyRecord<'_>) -> Timeline {
    let scope = record.scope;
    let mut timeline = match record.adopted() {
        Some(adopted) => of_adopted(record, adopted.content()),
        None => of_unadopted(record),
    };

    let successors = succession::all_successors(scope, &record.uid);
    timeline.successors =
        successors.iter().filter_map(|uid| successor(scope, uid, record.today)).collect();
    timeline.has_stay_grace = scope.rules.has_stay_grace;
    timeline
}

/// The days on which a first proposal would bind.
pub(super) fn proposed(record: &PolicyRecord<'_>) -> Timeline {
    let mut timeline = record.working_timeline().clone();
    if record.working().event.is_canceled() {
        timeline.cancellations.insert(FROM_THE_START, true);
    }
    timeline
}

/// The timeline that approving the working copy today would leave.
pub(super) fn after_approval(record: &PolicyRecord<'_>) -> Timeline {
    let before = record.timeline();
    let mut after = record.working_timeline().clone();
    after.successors.clone_from(&before.successors);
    after.has_stay_grace = before.has_stay_grace;

    // A policy that was revoked in March and is approved again in May keeps that gap. A refused proposal leaves none.
    if record.lifecycle.was_adopted() {
        after.cancellations.clone_from(&before.cancellations);
    }

    let cancels = Status::has_cancellation(record.working().event.object());
    if after.is_canceled(record.today) != cancels {
        after.cancellations.insert(record.today, cancels);
    }
    after
}

fn of_adopted(record: &PolicyRecord<'_>, content: &Object) -> Timeline {
    let is_canceled = is_canceled(record, content);
    let mut changes = decisions(record);

    // Most policies were never canceled by an edit, which spares reading their edits.
    if is_canceled || record.has_status_edits {
        changes.extend(status_edits(record));
    }

    let mut timeline = Timeline::of(content);
    timeline.cancellations = by_day(record, changes, is_canceled);
    timeline
}

/// A policy that was never adopted has the days that its authors intend, and is a draft or canceled on all of them.
fn of_unadopted(record: &PolicyRecord<'_>) -> Timeline {
    let working = record.working().event.object();
    let mut timeline = Timeline::of(working);
    timeline.is_draft = released::has_draft_standing(&record.lifecycle, record.scope.rules);
    timeline.cancellations = by_day(record, Vec::new(), is_canceled(record, working));
    timeline
}

/// Whether the policy is canceled now, by an approver or by the status of its content.
fn is_canceled(record: &PolicyRecord<'_>, content: &Object) -> bool {
    released::is_canceled_by_approver(&record.lifecycle, record.scope.rules)
        || Status::has_cancellation(content)
}

/// A successor, with the days on which it takes over. `None` if it has no approved content.
///
/// Reads only decisions, because the report bundle of a predecessor lacks the successor's edits.
fn successor(scope: Scope<'_>, uid: &str, today: Date) -> Option<Successor> {
    let record = PolicyRecord::at(scope, uid, today);
    let content = record.lifecycle.separate_content()?;

    let mut changes = decisions(&record);
    changes.retain(|change| was_approved_at(&record, change.entry));
    let mut timeline = Timeline::of(content);
    timeline.cancellations = by_day(&record, changes, is_canceled(&record, content));

    Some(Successor {
        id: fasti_policy::id_in(uid, content).unwrap_or(uid).to_owned(),
        title: content.get("title").and_then(Value::as_str).unwrap_or_default().to_owned(),
        timeline,
    })
}

/// The approvals, and the revocations of an adopted version.
fn decisions(record: &PolicyRecord<'_>) -> Vec<StatusChange> {
    let mut changes = Vec::new();
    for (&entry, statement) in &record.statements.accepted {
        let cancels = match &statement.kind {
            StatementKind::Approved(content) => content.is_canceled(record.scope.state.log.graph()),
            // Revoking a first proposal ends nothing that was in force, so it leaves no gap.
            StatementKind::Revoked if was_adopted_at(record, entry) => true,
            _ => continue,
        };
        changes.push(StatusChange { entry, cancels });
    }
    changes
}

fn was_adopted_at(record: &PolicyRecord<'_>, entry: Index) -> bool {
    was_approved_at(record, entry) || was_published_at(record, entry)
}

fn was_approved_at(record: &PolicyRecord<'_>, entry: Index) -> bool {
    approvals_in(&record.statements).any(|approval| record.scope.precedes(approval, entry))
}

/// Whether the policy has published edits, and no first proposal before this entry had taken them out of force.
fn was_published_at(record: &PolicyRecord<'_>, entry: Index) -> bool {
    if record.published_edits().is_empty() {
        return false;
    }
    let first_proposals =
        record.lifecycle.first_proposals(record.scope, &record.uid, &record.statements);
    !first_proposals.iter().any(|proposal| record.scope.precedes(*proposal, entry))
}

/// The published edits that cancel or reinstate the policy.
fn status_edits(record: &PolicyRecord<'_>) -> Vec<StatusChange> {
    let scope = record.scope;
    let mut changes = Vec::new();

    let may_set_status = scope.prefilter(&record.uid, |edit| edit.writes("status"));
    for entry in record.published_edits().into_iter().filter(|at| may_set_status(*at)) {
        // A publisher cannot reinstate a policy that an approver revoked.
        if withdrawals_in(&record.statements).any(|withdrawal| scope.precedes(withdrawal, entry)) {
            continue;
        }

        let Some(edit) = surviving_edit(scope.state.log, entry) else { continue };
        let Some((_, status)) = edit.fields.iter().find(|(path, _)| path == "status") else {
            continue;
        };
        let cancels = status.as_ref().and_then(Leaf::as_str) == Some(Status::CANCELED);

        // Below feature level 3, reinstatements were not indexed. Such an edit undoes the earlier ones, and leaves no gap.
        if !cancels && !scope.has_timelines(entry) {
            changes.clear();
        }
        changes.push(StatusChange { entry, cancels });
    }
    changes
}

/// The days on which the policy became canceled (`true`) or was reinstated (`false`).
fn by_day(
    record: &PolicyRecord<'_>,
    mut changes: Vec<StatusChange>,
    is_canceled_now: bool,
) -> BTreeMap<Date, bool> {
    // Most policies were never canceled, which spares sorting their approvals.
    if !changes.iter().any(|change| change.cancels) {
        changes.clear();
    }

    // Keep only the changes that flip the status. Those before the first cancellation are skipped below.
    changes.sort_by_cached_key(|change| record.scope.rank(change.entry));
    changes.dedup_by_key(|change| change.cancels);

    let mut days = BTreeMap::new();
    let mut day = FROM_THE_START;
    for change in changes.into_iter().skip_while(|change| !change.cancels) {
        // A wrong clock can neither reorder the changes nor put one in the future.
        day = record.scope.day_of(change.entry).clamp(day, record.today);
        days.insert(day, change.cancels);
    }

    // Among concurrent changes, the merge decides the result, and not the order above.
    if is_canceled_now || !days.is_empty() {
        days.insert(day, is_canceled_now);
    }
    days
}
