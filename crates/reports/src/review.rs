//! Reads what an approver sees before deciding: a policy's earlier versions, and the effects of approving it today.
//!
//! Those effects include the sign-offs that the approval would request. A [`ReadPlan`] names the log entries that these reads
//! need, and its scope must be one policy.

use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_model::read_plan::ReadPlan;
use fasti_model::{AsOf, DutyView, NumberedVersion, OwedSignOff, PolicyReview};
use fasti_policy::DutyState;
use fasti_policy::duties::Request;
use fasti_policy::effects::Detail;
use fasti_state::rules::record::PolicyRecord;

use crate::Cut;
use crate::offices::Offices;
use crate::opened::with_policy;

/// A version of the policy in scope. `None` if its report does not list that number.
///
/// # Errors
/// If the disk cannot be read, or the policy is unknown or private.
pub fn version(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    number: u64,
) -> Result<Option<NumberedVersion>, CommandError> {
    with_policy(plan, disk, |record| {
        // An ordinary event has no versions to report until it is approved.
        let is_policy = fasti_policy::id_in(&record.uid, record.working().event.object()).is_some();
        let all = record.versions();
        let mut numbered = all.numbers(record.scope).into_iter().zip(&all.listed);
        let (_, version) = numbered.find(|(found, _)| *found == number)?;
        (is_policy || version.is_approved).then(|| NumberedVersion {
            number,
            version: version.digest.clone(),
            content: version.content.clone(),
        })
    })
}

/// The effect of approving the policy in scope today. Its collisions need a [`PendingCollisions`](fasti_model::command::PendingCollisions) query.
///
/// # Errors
/// As for [`version`].
pub fn review(plan: &ReadPlan, disk: &Arc<dyn Disk>) -> Result<PolicyReview, CommandError> {
    with_policy(plan, disk, |record| PolicyReview {
        version: record.view().version.clone(),
        sign_offs: open_sign_offs(&record.if_approved()),
        collisions: Vec::new(),
        effects: crate::effects::of_approval(record, Detail::Text).unwrap_or_default(),
    })
}

/// The sign-offs that the adopted version requests, and that offices have not given.
fn open_sign_offs(record: &PolicyRecord<'_>) -> Vec<OwedSignOff> {
    let state = record.scope.state;
    let cut = Cut::of(state.log.graph(), state.log.graph().now(), &AsOf::Now);
    let offices = Offices::new(state, &cut, record.today);
    let Some(adopted) = record.adopted() else { return Vec::new() };

    let mut requested = Vec::new();
    for request in Request::all(adopted.content()) {
        for office in offices.counted().filter(|office| !office.is_auditor) {
            let DutyView { request, due, state: duty_state, .. } =
                record.duty(office.origin, &request, record.today);
            if matches!(duty_state, DutyState::Open | DutyState::Overdue) {
                let name = state.log.name_of(&office.newest_key);
                let overdue = duty_state == DutyState::Overdue;
                requested.push(OwedSignOff { name, request, due, overdue });
            }
        }
    }
    requested
}
