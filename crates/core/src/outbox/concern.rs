//! Which systems of any office are sent an event, judged by the filters in their office's status notice.

use std::sync::Arc;

use fasti_base::ids::OfficeId;
use fasti_calendar::Series;
use fasti_replication::bodies::receipts::Claim;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use super::current::Current;
use super::finality;
use super::interest::Interest;
use crate::model::systems::Target;
use crate::model::systems::{DeliveryState, System};
use crate::state::CalendarState;
use crate::state::approvals::What;
use crate::state::rules::adoption::Scope;
use crate::state::rules::succession::all_successors;

pub(super) struct Concern<'a> {
    /// The last entry that changed the event or decided on it.
    pub(super) entry: Index,
    /// The event, and a policy's meeting and deadlines.
    pub(super) uids: Vec<String>,
    current: Current<'a>,
    /// Mail is not sent for an event in the past.
    is_over: bool,
}

/// The version of an event that a system is sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Coverage {
    None,
    /// It has the newest version only if that existed when it was sent an earlier change.
    Earlier,
    Newest,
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
        let series = Series::new(Arc::new(current.effective_terms().object().clone()));
        let last_second = series.ok().and_then(|series| series.last_second());
        let mut uids = calendars.projection().parts_of(uid);
        uids.push(uid.to_owned());
        Some(Self {
            entry,
            uids,
            current,
            is_over: last_second.is_some_and(|last| last < wall / 1000),
        })
    }

    /// The entries that an office needs to know what to send: the last edits, and the decisions on the policy and its successors.
    pub(super) fn causes(&self) -> Vec<Index> {
        let Current { log, calendars, uid, .. } = &self.current;
        let scope = Scope::now(log, calendars);
        let mut causes = calendars.documents().latest(log.graph(), uid);
        causes.push(self.entry);
        for policy in all_successors(scope, uid).iter().chain([uid]) {
            for (at, statement) in &scope.statements(policy).said {
                if matches!(
                    statement.what,
                    What::Approved(_) | What::Withdrawn | What::Superseded(_)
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
        let (current, filter, log) = (&self.current, &system.filter, self.current.log);
        let interest = Interest::anywhere(filter);
        if current.is_unadopted(interest)
            || system.mails_attendees_since().is_some()
            || is_mail(system) && self.is_over
        {
            return Coverage::None;
        }
        let changed = current.changed_at(filter);
        if changed >= system.since && current.matches(filter) {
            return Coverage::Newest;
        }
        if !current.tracks_history(filter) {
            return Coverage::None;
        }
        match current.transitions(interest).map(|found| log.graph().node(found.at).time).max() {
            Some(time) if time < system.since => Coverage::None,
            // Edits of one step are delivered together.
            Some(time) if time == changed => Coverage::Newest,
            Some(_) => Coverage::Earlier,
            None => Coverage::None,
        }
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

fn is_mail(system: &System) -> bool {
    Target { url: format!("{}:", system.scheme()), options: String::new() }.is_mail()
}
