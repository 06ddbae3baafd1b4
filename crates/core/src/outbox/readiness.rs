//! Finds, for the schedule of policies, the facts that no signed receipt has: which offices' external systems lack a policy
//! now, and whether its meeting has its room. The systems are known from each office's status notice ([`Systems`]).

use std::cell::LazyCell;

use fasti_base::ids::OfficeId;
use fasti_policy::PolicyKind;

use super::concern::Concern;
use super::flags::Flag;
use super::reach::{self, latest_systems};
use super::status::{gets_policies, is_mail};
use super::{Outbox, StepContext};
use crate::model::systems::{System, Systems};
use crate::model::{PolicyReadiness, SystemStatus};
use crate::state::rules::room_status;

/// The readiness of each of these policies, in the same order.
pub(crate) fn of_policies(
    cx: StepContext<'_>,
    outbox: &Outbox,
    uids: &[String],
) -> Vec<PolicyReadiness> {
    let mut offices = Vec::new();
    for (office, _) in cx.log.roster().members_in_use() {
        let Some(mut status) = latest_systems(cx.gossip, office) else { continue };
        let mut systems = std::mem::take(&mut status.systems);
        systems.retain(|system| {
            gets_policies(system) || Flag::FormerRecipient.is_in(&status, &system.name)
        });
        status.systems = systems;
        if !status.systems.is_empty() {
            offices.push((*office, status));
        }
    }
    uids.iter().map(|uid| of_policy(cx, outbox, &offices, uid)).collect()
}

fn of_policy(
    cx: StepContext<'_>,
    outbox: &Outbox,
    offices: &[(OfficeId, Systems)],
    uid: &str,
) -> PolicyReadiness {
    let StepContext { log, calendars, now, .. } = cx;
    let lacks_room = room_status::meeting_lacks_room(log, calendars, uid);
    let mut readiness = PolicyReadiness { lacks_room, ..PolicyReadiness::default() };

    let summary = LazyCell::new(|| Summary::of(cx, uid));
    let concern = LazyCell::new(|| Concern::of(log, calendars, uid, now.wall));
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
        readiness.missing.extend(systems.missing);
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
        let last_edit = cx.calendars.documents().latest(cx.log.graph(), uid).pop()?;
        let copy = cx.calendars.projection().working_copy(uid)?;
        let is_policy = copy.event.policy().is_some();
        Some(Self {
            edited: cx.log.graph().node(last_edit).time,
            calendar: copy.event.calendar().to_owned(),
            is_policy,
        })
    }

    /// Whether a system takes every change of the policy, and has confirmed all its deliveries.
    fn is_surely_sent_to(&self, system: &System) -> bool {
        let filter = &system.filter;
        let takes_types =
            self.is_policy && PolicyKind::ALL.iter().all(|kind| filter.accepts(kind.as_str()));
        let takes_calendar =
            filter.calendars.is_empty() || filter.calendars.contains(&self.calendar);
        let is_selective = filter.approved || !filter.offices.is_empty() || is_mail(system);
        let is_idle = system.pending == 0 && system.dead == 0;

        takes_types && takes_calendar && !is_selective && is_idle && system.since <= self.edited
    }
}
