//! Finds, for the schedule of policies, the facts that no signed receipt has: which offices' external systems lack a policy
//! now, and whether its meeting has its room. The systems are known from each office's status notice ([`OfficeStatus`]).

use std::cell::LazyCell;

use fasti_base::ids::OfficeId;
use fasti_model::{PolicyReadiness, SystemStatus};
use fasti_policy::PolicyKind;
use fasti_state::rules::room_status;

use crate::concern::Concern;
use crate::notice::{OfficeStatus, ReportedSystem};
use crate::{Outbox, StepContext, reach, status};

/// The readiness of each of these policies, in the same order.
pub fn of_policies(cx: StepContext<'_>, outbox: &Outbox, uids: &[String]) -> Vec<PolicyReadiness> {
    let mut offices = Vec::new();
    for (office, _) in cx.state.log.roster().members_in_use() {
        let status = match cx.state.log.is_own_key(office) {
            true => Some(status::current(outbox, cx.state.log)),
            false => OfficeStatus::latest(cx.gossip, office),
        };
        let Some(mut status) = status else { continue };
        status.retain_policy_holders();
        if !status.systems.is_empty() {
            offices.push((*office, status));
        }
    }
    uids.iter().map(|uid| of_policy(cx, outbox, &offices, uid)).collect()
}

fn of_policy(
    cx: StepContext<'_>,
    outbox: &Outbox,
    offices: &[(OfficeId, OfficeStatus)],
    uid: &str,
) -> PolicyReadiness {
    let StepContext { state, now, .. } = cx;
    let lacks_room = room_status::meeting_lacks_room(state, uid);
    let mut readiness = PolicyReadiness { lacks_room, ..PolicyReadiness::default() };

    let summary = LazyCell::new(|| Summary::of(cx, uid));
    let concern = LazyCell::new(|| Concern::of(state, uid, now.wall));
    for (office, status) in offices {
        let Some(summary) = &*summary else { break };
        if status.systems.iter().all(|system| summary.is_surely_sent_to(system)) {
            readiness.subscribed.insert(*office);
            continue;
        }

        let Some(concern) = &*concern else { break };
        // The office's receipt shows whether it has heard of the version, so this takes it for granted.
        let has_heard = true;
        let systems = reach::systems_of(concern, outbox, office, status, has_heard);
        let is_missing = !systems.missing.is_empty();
        let has_unconfirmed =
            systems.listed.iter().any(|system| system.status != SystemStatus::Confirmed);
        if is_missing || !systems.listed.is_empty() {
            readiness.subscribed.insert(*office);
        }
        if is_missing || has_unconfirmed {
            readiness.behind.insert(*office);
        }

        // Every user can read which policies are missing, so no draft or private event may be among them.
        let is_shared =
            concern.current.has_versions() && !state.calendars.projection().is_draft(uid);
        if is_missing && is_shared {
            readiness.has_ended = concern.has_ended();
            readiness.missing.extend(systems.missing);
        }
    }
    readiness
}

/// The facts that decide the usual case, without the cost of a policy's record.
struct Summary {
    /// The time of the last edit.
    edited: i64,
    calendar: String,
    /// False for an ordinary event with approvals, whose changes have other types.
    is_policy: bool,
}

impl Summary {
    fn of(cx: StepContext<'_>, uid: &str) -> Option<Self> {
        let last_edit = cx.state.calendars.documents().latest(cx.state.log.graph(), uid).pop()?;
        let copy = cx.state.calendars.projection().working_copy(uid)?;
        let is_policy = copy.event.policy().is_some();
        Some(Self {
            edited: cx.state.log.graph().node(last_edit).time,
            calendar: copy.event.calendar().to_owned(),
            is_policy,
        })
    }

    /// Whether a system takes every change of the policy, and has confirmed all its deliveries.
    fn is_surely_sent_to(&self, system: &ReportedSystem) -> bool {
        let filter = &system.filter;
        let takes_types =
            self.is_policy && PolicyKind::ALL.iter().all(|kind| filter.accepts(kind.as_str()));
        let takes_calendar =
            filter.calendars.is_empty() || filter.calendars.contains(&self.calendar);
        let is_selective = filter.approved || !filter.offices.is_empty() || system.is_mail();
        let is_idle = system.unconfirmed_count == 0;
        let takes_last_edit = system.intake.includes(self.edited);

        takes_types && takes_calendar && !is_selective && is_idle && takes_last_edit
    }
}
