//! Finds, for the schedule of policies, the facts that no signed receipt has: which offices' external systems lack a policy
//! now, and whether its meeting has its room. The systems are known from each office's status notice ([`OfficeStatus`]).

use std::cell::LazyCell;

use fasti_base::ids::OfficeId;
use fasti_model::systems::mailed;
use fasti_model::{PolicyReadiness, SystemStatus};
use fasti_state::rules::room_status;

use crate::concern::Concern;
use crate::flags::{Flag, omits_policy_changes};
use crate::notice::{Listing, OfficeStatus, ReportedSystem};
use crate::transitions::is_canceled;
use crate::{BEGINNING, Outbox, StepContext, reach, status};

/// The readiness of each of these policies, in the same order.
pub fn of_policies(cx: StepContext<'_>, outbox: &Outbox, uids: &[String]) -> Vec<PolicyReadiness> {
    let offices = offices(cx, outbox);
    uids.iter().map(|uid| of_policy(cx, outbox, &offices, uid)).collect()
}

/// Whether any policy's readiness can name a missing system.
pub fn may_need_replay(cx: StepContext<'_>, outbox: &Outbox) -> bool {
    offices(cx, outbox).iter().any(Office::may_need_replay)
}

/// An office with systems that hold policies.
struct Office {
    key: OfficeId,
    /// Without its other systems.
    status: OfficeStatus,
    may_flag_policies: bool,
}

impl Office {
    fn may_need_replay(&self) -> bool {
        let is_complete = |system: &ReportedSystem| {
            let has_flag = |flag| self.status.has_flag(system, flag);
            let gets_older = system.intake.includes(BEGINNING) || has_flag(Flag::GetsUnended);
            let is_current =
                !omits_policy_changes(&system.filter) || has_flag(Flag::NoOtherOutdated);
            gets_older && is_current
        };
        self.may_flag_policies || !self.status.systems.iter().all(is_complete)
    }

    /// Whether one of its systems may await a delivery of any of these events.
    fn may_await(&self, uids: &[String]) -> bool {
        let may_await =
            |system: &ReportedSystem| uids.iter().any(|uid| system.listing(uid) != Listing::Clear);
        self.status.systems.iter().any(may_await)
    }
}

fn offices(cx: StepContext<'_>, outbox: &Outbox) -> Vec<Office> {
    let log = cx.state.log;
    let mut offices = Vec::new();
    for (key, _) in log.roster().members_in_use() {
        let status = match log.is_own_key(key) {
            true => Some(status::current(outbox, log)),
            false => OfficeStatus::latest(cx.gossip, key),
        };
        let Some(mut status) = status else { continue };
        let may_flag_policies = status.may_flag_policies(log);
        status.retain_policy_holders();
        if !status.systems.is_empty() {
            offices.push(Office { key: *key, status, may_flag_policies });
        }
    }
    offices
}

fn of_policy(
    cx: StepContext<'_>,
    outbox: &Outbox,
    offices: &[Office],
    uid: &str,
) -> PolicyReadiness {
    let StepContext { state, now, .. } = cx;
    let lacks_room = room_status::meeting_lacks_room(state, uid);
    let mut readiness = PolicyReadiness { lacks_room, ..PolicyReadiness::default() };

    let summary = LazyCell::new(|| Summary::of(cx, uid));
    let concern = LazyCell::new(|| Concern::of(state, uid, now.wall));
    for office in offices {
        let Some(summary) = &*summary else { break };
        if summary.is_surely_sent_to(office) {
            readiness.subscribed.insert(office.key);
            if office.may_await(&summary.uids) {
                readiness.behind.insert(office.key);
            }
            continue;
        }

        let Some(concern) = &*concern else { break };
        // The office's receipt shows whether it has heard of the version, so this takes it for granted.
        let has_heard = true;
        let systems = reach::systems_of(concern, outbox, &office.key, &office.status, has_heard);
        let is_missing = !systems.missing.is_empty();
        let has_unconfirmed =
            systems.listed.iter().any(|system| system.status != SystemStatus::Confirmed);
        if is_missing || !systems.listed.is_empty() {
            readiness.subscribed.insert(office.key);
        }
        if is_missing || has_unconfirmed {
            readiness.behind.insert(office.key);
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
    /// Whether this office's calendars show it as neither over nor canceled.
    is_unended: bool,
    /// The policy, its meeting and its deadlines.
    uids: Vec<String>,
}

impl Summary {
    /// `None` if the event does not exist.
    fn of(cx: StepContext<'_>, uid: &str) -> Option<Self> {
        let projection = cx.state.calendars.projection();
        let last_edit = cx.state.calendars.documents().latest(cx.state.log.graph(), uid).pop()?;
        let shown = projection.shown(uid);
        let is_unended = shown.as_ref().is_some_and(|event| {
            !is_canceled(event) && !mailed::is_over(event.object(), cx.now.wall / 1000)
        });
        let event = shown.or_else(|| Some(projection.working_copy(uid)?.event))?;

        let mut uids = projection.parts_of(uid);
        uids.push(uid.to_owned());
        Some(Self {
            edited: cx.state.log.graph().node(last_edit).time,
            calendar: event.calendar().to_owned(),
            is_policy: event.policy().is_some(),
            is_unended,
            uids,
        })
    }

    /// Whether each of an office's systems takes every change of the policy, and was sent or queued the last one.
    fn is_surely_sent_to(&self, office: &Office) -> bool {
        let is_sent = |system: &ReportedSystem| {
            let filter = &system.filter;
            let takes_calendar =
                filter.calendars.is_empty() || filter.calendars.contains(&self.calendar);
            let is_selective = filter.approved || omits_policy_changes(filter) || system.is_mail();
            let gets_as_unended =
                self.is_unended && office.status.has_flag(system, Flag::GetsUnended);
            let takes_last_edit = system.intake.includes(self.edited) || gets_as_unended;
            takes_calendar && !is_selective && takes_last_edit
        };
        self.is_policy && !office.may_flag_policies && office.status.systems.iter().all(is_sent)
    }
}
