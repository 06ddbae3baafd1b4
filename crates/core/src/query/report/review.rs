//! Reads what an approver sees before deciding: a policy's earlier versions, and the effects of approving it today.
//!
//! Those effects include the sign-offs that the approval would request. A [`ReadPlan`] names the log entries that these reads
//! need, and its scope must be one policy.

use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_policy::DutyState;
use fasti_policy::duties::Request;
use fasti_policy::effects::Detail;

use super::Cut;
use super::offices::Offices;
use crate::model::read_plan::{ReadPlan, ReadScope};
use crate::model::{AsOf, DutyView, NumberedVersion, OwedSignOff, PolicyReview};
use crate::query::views;
use crate::state::rules::permissions::check_public;
use crate::state::rules::record::PolicyRecord;

impl ReadPlan {
    /// A version of the policy in scope. `None` if its report does not list that number.
    ///
    /// # Errors
    /// If the disk cannot be read, or the policy is unknown or private.
    pub fn version(
        &self,
        disk: &Arc<dyn Disk>,
        number: u64,
    ) -> Result<Option<NumberedVersion>, CommandError> {
        self.with_policy(disk, |record| {
            // An ordinary event has no versions to report until it is approved.
            let is_policy =
                fasti_policy::id_in(&record.uid, record.working().event.object()).is_some();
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

    /// The effect of approving the policy in scope today. Its collisions need a [`PendingCollisions`](crate::command::PendingCollisions) query.
    ///
    /// # Errors
    /// As for [`Self::version`].
    pub fn review(&self, disk: &Arc<dyn Disk>) -> Result<PolicyReview, CommandError> {
        self.with_policy(disk, |record| PolicyReview {
            version: record.view().version.clone(),
            sign_offs: open_sign_offs(&record.if_approved()),
            collisions: Vec::new(),
            effects: super::effects::of_approval(record, Detail::Text).unwrap_or_default(),
        })
    }

    /// Opens a snapshot, and reads the record of the policy in scope. Refuses a private event.
    pub(super) fn with_policy<T>(
        &self,
        disk: &Arc<dyn Disk>,
        read: impl FnOnce(&PolicyRecord<'_>) -> T,
    ) -> Result<T, CommandError> {
        let ReadScope::One(id) = &self.scope else {
            return Err(CommandError::UnknownPolicy(String::new()));
        };
        self.open(disk)?.finish(|state| {
            let record = views::policies::find(state, &self.actor, id)?;
            check_public(state, &record.uid)?;
            Ok(read(&record))
        })
    }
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
