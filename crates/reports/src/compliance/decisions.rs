//! Lists the decisions on a policy that a full report shows to an auditor: refusals, take-overs, and approvals without the
//! four-eyes rule.
//!
//! An admin turns that rule on and off with a log entry.

use std::collections::BTreeMap;

use fasti_base::ids::EntryHash;
use fasti_model::decisions::StatementKind;
use fasti_model::{PolicyRefusal, SignatureView, UncheckedApproval};
use fasti_policy::effects::Effects;
use fasti_replication::log::graph::Index;
use fasti_replication::log::row::{Rejection, Verdict};
use fasti_replication::replica::Replica;
use fasti_state::rules::adoption::approvals_in;
use fasti_state::rules::four_eyes::take_over;
use fasti_state::rules::history::signature;
use fasti_state::rules::record::PolicyRecord;

/// The rejections and revocations, oldest first. The caller adds their effects.
pub(super) fn refusals(record: &PolicyRecord<'_>) -> Vec<PolicyRefusal> {
    let mut all = Vec::new();
    for (at, statement) in &record.statements.accepted {
        let (version, reason) = match &statement.kind {
            StatementKind::Revoked => (None, String::new()),
            StatementKind::Rejected { content, reason } => {
                (Some(content.version()), reason.clone())
            }
            _ => continue,
        };
        let by = signature(record.scope.state.log, *at);
        all.push(PolicyRefusal { by, version, reason, effects: Effects::default() });
    }
    all.sort_by_key(|refusal| (refusal.by.time, refusal.by.entry));
    all
}

/// The proposals that took over other users' edits, by each edit's hash.
pub(super) fn taken_over(record: &PolicyRecord<'_>) -> BTreeMap<EntryHash, SignatureView> {
    let log = record.scope.state.log;
    let all = take_over::of_edits(record).into_iter();
    all.map(|(edit, proposal)| (log.graph().node(edit).hash, signature(log, proposal))).collect()
}

/// The approvals that were given while the four-eyes rule was off, oldest first.
pub(super) fn without_four_eyes(record: &PolicyRecord<'_>) -> Vec<UncheckedApproval> {
    let scope = record.scope;
    let log = scope.state.log;
    let approvals = scope.state.calendars.approvals();

    let mut all = Vec::new();
    for approval in approvals_in(&record.statements) {
        let applied =
            |setting| scope.precedes(setting, approval) && was_valid_for(log, setting, approval);
        if let Some(setting) = approvals.four_eyes_disabled_by(log.graph(), applied) {
            let by = signature(log, approval);
            all.push(UncheckedApproval { by, disabled_by: signature(log, setting) });
        }
    }
    all.sort_by_key(|approval| (approval.by.time, approval.by.entry));
    all
}

/// Whether a setting was valid as far as the author of an approval knew.
fn was_valid_for(log: &Replica, setting: Index, approval: Index) -> bool {
    let graph = log.graph();
    match graph.node(setting).verdict {
        Verdict::Accepted => true,
        // The admin was removed, which voided the setting. The approving node obeyed it until it learned of the removal.
        Verdict::Rejected(Rejection::Removed) => {
            !log.roster().is_removed_under(graph, &graph.author(setting), &[approval])
        }
        _ => false,
    }
}
