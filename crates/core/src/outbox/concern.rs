//! Which external systems of any office are sent an event.
//!
//! A node knows another office's subscriptions only from that office's status notice, which has a [`System`] for each: its
//! filter, and the time `since` which it gets changes. This file infers from those two what the system was sent.
//!
//! For example, Boston's payroll system subscribed on March 1 with a filter for `policy_start`. It was sent a policy that started
//! in April, but not the update from May. It has missed a policy that started in February.

use fasti_base::ids::OfficeId;
use fasti_replication::bodies::receipts::Claim;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use super::current::Current;
use super::finality;
use super::interest::Interest;
use crate::model::systems::Target;
use crate::model::systems::{DeliveryState, Filter, System, mailed};
use crate::state::CalendarState;
use crate::state::approvals::StatementKind;
use crate::state::rules::adoption::Scope;
use crate::state::rules::succession::all_successors;

/// The facts about one event that are compared with each system.
pub(super) struct Concern<'a> {
    /// The last entry that changed the event or decided on it.
    pub(super) entry: Index,
    /// The event, and a policy's meeting and deadlines.
    pub(super) uids: Vec<String>,
    pub(super) current: Current<'a>,
    /// Mail is not sent for an event in the past.
    is_over: bool,
}

/// The version of an event that a system is sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Coverage {
    /// The system does not take this event.
    None,
    /// Its filter selects the event, but it subscribed after the last matching change.
    Missed,
    /// It has the newest version only if that existed when it was sent an earlier change.
    Earlier,
    /// Its filter selected the last change.
    Newest,
}

impl Coverage {
    pub(super) fn is_sent(self) -> bool {
        matches!(self, Self::Earlier | Self::Newest)
    }
}

impl<'a> Concern<'a> {
    /// `None` if the event does not exist.
    pub(super) fn of(
        log: &'a Replica,
        calendars: &'a CalendarState,
        uid: &str,
        wall: i64,
    ) -> Option<Self> {
        let entry = finality::last(log, calendars, uid)?;
        let current = Current::of(log, calendars, uid, DeliveryState::Tentative);
        let is_over = mailed::is_over(current.effective_terms().object(), wall / 1000);

        let mut uids = calendars.projection().parts_of(uid);
        uids.push(uid.to_owned());
        Some(Self { entry, uids, current, is_over })
    }

    /// The entries that an office needs to know what to send: the last edits, and the decisions on the policy and its successors.
    pub(super) fn causes(&self) -> Vec<Index> {
        let Current { log, calendars, uid, .. } = &self.current;
        let scope = Scope::now(log, calendars);
        let mut causes = calendars.documents().latest(log.graph(), uid);
        causes.push(self.entry);

        for policy in all_successors(scope, uid).iter().chain([uid]) {
            for (at, statement) in &scope.statements(policy).accepted {
                if matches!(
                    statement.kind,
                    StatementKind::Approved(_)
                        | StatementKind::Revoked
                        | StatementKind::Superseded(_)
                ) {
                    causes.push(*at);
                }
            }
        }
        causes
    }

    /// Whether an office is in neither the adopted nor the pending audience.
    pub(super) fn skips(&self, office: &OfficeId) -> bool {
        let log = self.current.log;
        let tips: Vec<Index> = log.graph().tips().chain([self.entry]).collect();
        self.current.skips(&log.roster().origin(log.graph(), *office, &tips))
    }

    /// The version that a system is sent if its office is in the audience.
    pub(super) fn coverage(&self, system: &System) -> Coverage {
        let current = &self.current;
        let filter = &system.filter;
        let interest = Interest::anywhere(filter);
        let is_past_mail = is_mail(system) && self.is_over;
        if current.is_unadopted(interest)
            || system.mails_attendees_since().is_some()
            || is_past_mail
        {
            return Coverage::None;
        }

        let selects_newest = current.matches(filter);
        if selects_newest && self.last_sent_at(filter) >= system.since {
            return Coverage::Newest;
        }

        match self.last_transition_at(interest) {
            Some(time) if time < system.since => Coverage::Missed,
            // Edits of one step are delivered together.
            Some(time) if time == current.changed_at(filter) => Coverage::Newest,
            Some(_) => Coverage::Earlier,
            None if selects_newest => Coverage::Missed,
            None => Coverage::None,
        }
    }

    /// The time of the last entry that sends the event to a system that does not have it yet.
    fn last_sent_at(&self, filter: &Filter) -> i64 {
        let current = &self.current;
        match decided_at(current) {
            // A pending change sends nothing to a system that takes only approved versions.
            Some(decided) if filter.approved && !current.repeats_approved_version() => decided,
            _ => changed_or_decided_at(current, filter),
        }
    }

    /// The time of the last start, update, end or cancellation that a filter of types or offices selects.
    fn last_transition_at(&self, interest: Interest<'_>) -> Option<i64> {
        if !self.current.tracks_history(interest.filter) {
            return None;
        }
        let graph = self.current.log.graph();
        self.current.transitions(interest).map(|found| graph.node(found.at).time).max()
    }

    /// Whether an office has signed that one of its systems accepted the last edits.
    pub(super) fn has_receipt(&self, office: &OfficeId) -> bool {
        let Current { log, calendars, uid, .. } = &self.current;
        calendars.documents().latest(log.graph(), uid).into_iter().all(|edit| {
            let receipts = calendars.receipts().naming(edit, Claim::Confirmed);
            receipts
                .into_iter()
                .any(|at| log.roster().is_same_office(&log.graph().author(at), office))
        })
    }
}

/// The time of an event's last change or decision, by its author's clock.
pub(super) fn changed_or_decided_at(current: &Current<'_>, filter: &Filter) -> i64 {
    let changed = current.changed_at(filter);
    decided_at(current).map_or(changed, |decided| decided.max(changed))
}

/// The time of the last approval, withdrawal or supersession.
fn decided_at(current: &Current<'_>) -> Option<i64> {
    Some(current.log.graph().node(current.last_decision()?).time)
}

/// Whether a system can be sent policies. False for a target that is only read, a room's calendar, and invitation mail.
pub(super) fn gets_policies(system: &System) -> bool {
    let is_only_read = system.since == i64::MAX;
    !is_only_read && system.filter.room.is_none() && system.mails_attendees_since().is_none()
}

/// A notice has only the scheme of a system's URL, which suffices to tell.
pub(super) fn is_mail(system: &System) -> bool {
    Target { url: format!("{}:", system.scheme()), options: String::new() }.is_mail()
}
