//! Which conflicts an approver settles by approving one side, and which approver may do that.
//!
//! For example, Ana and Bo concurrently change the limit of an approved policy. An approver picks Bo's limit, which settles the
//! conflict and approves that limit in one step.
//!
//! | Term | Meaning |
//! |---|---|
//! | `subject` | The part of the policy that the conflict is about, such as the limit, with its sides ([`ConflictTopic`]) |
//! | Side | One of the competing edits |
//! | Pending change | A part's edits that take effect only with an approval |
//! | `scope` | The entries that count. Leaving out the later ones gives the policy as a side's author knew it. |
//! | Contribution | An edit whose author may not approve a side, if the [`four_eyes`] rule is on |

use std::collections::BTreeSet;

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_model::command::PolicyStage;
use fasti_replication::log::graph::Index;

use super::adoption::{Scope, decisions_in};
use super::conflicts::subject::ConflictTopic;
use super::record::PolicyRecord;
use super::{four_eyes, permissions};

/// Whether a side of a conflict is a request to the approvers. It stays one if they approve the working copy without it.
pub fn is_awaited(record: &PolicyRecord<'_>, subject: &ConflictTopic) -> bool {
    if record.scope.state.calendars.private().contains(&record.uid) {
        return false;
    }
    match record.stage() {
        // Every edit needs an approval.
        PolicyStage::Approved | PolicyStage::Proposed => true,
        // It is in force without an approval, so edits take effect at once unless they are proposed.
        PolicyStage::Published => subject.has_proposed_side(record),
        // It is not in force, and concerns approvers only if the log has a proposal for it.
        PolicyStage::Draft | PolicyStage::Rejected | PolicyStage::Revoked => {
            !record.statements.proposals.is_empty()
        }
    }
}

/// Refuses a user who is no approver or, under the four-eyes rule, an author of any side. A merged text has edits of all.
pub fn check(
    record: &PolicyRecord<'_>,
    actor: &Actor,
    subject: &ConflictTopic,
) -> Result<(), CommandError> {
    let scope = record.scope;
    permissions::check_approver(scope.state.log, actor, "approve policies")?;
    if !four_eyes::applies(scope, actor) {
        return Ok(());
    }

    four_eyes::check_entries(scope, actor, contributions(record, subject))?;

    // An adopted policy is approved part by part. Any other is approved whole, so all its authors count.
    let changes = record.stage().is_adopted().then(|| subject.changes(record));
    four_eyes::check(record, actor, changes.as_deref())
}

/// The sides, and the edits that were pending in each when it was written.
///
/// Today's pending change can lack them. If Ana's sentence was rejected while Bo edited the same text, Bo's side still has it.
fn contributions(record: &PolicyRecord<'_>, subject: &ConflictTopic) -> BTreeSet<Index> {
    let scope = record.scope;
    let rules = scope.state.calendars.documents().rules(scope.state.log.graph());

    let mut found = BTreeSet::from_iter(subject.sides.iter().copied());
    let pending = subject.changes(record).into_iter().flat_map(|change| change.edits.clone());
    found.extend(rules.heads(pending));

    for side in found.clone() {
        let is_known = |at| scope.precedes(at, side);
        let as_written = Scope { includes: &is_known, ..scope };
        let earlier = PolicyRecord::at(as_written, &record.uid, record.today);
        found.extend(subject.changes(&earlier).into_iter().flat_map(|change| &change.edits));
    }

    // The revert that comes with a rejection has no new content.
    found.retain(|edit| {
        let is_part_of_decision =
            decisions_in(&record.statements).any(|decision| scope.is_written_with(*edit, decision));
        !is_part_of_decision && !scope.has_no_author(&record.uid, *edit)
    });
    found
}
