//! Which external systems of any office are sent an event.
//!
//! A node knows another office's subscriptions only from that office's status notice, which has a [`ReportedSystem`] for each:
//! its filter, and the time since which it gets changes. This file infers from those two what the system was sent.
//!
//! For example, Boston's payroll system subscribed on March 1, with a filter for `policy_start`:
//!
//! | The event | [`Coverage`] |
//! |---|---|
//! | A policy that started in April | `Newest` |
//! | A policy that started in April and was updated in May | `Earlier`: the filter leaves the update out |
//! | A policy that started in February | `Missed` |
//! | A draft, or an ordinary event | `None` |

use fasti_base::ids::OfficeId;
use fasti_model::decisions::StatementKind;
use fasti_model::systems::{DeliveryState, mailed};
use fasti_replication::bodies::receipts::Claim;
use fasti_replication::log::graph::Index;
use fasti_replication::notice::systems::Filter;
use fasti_state::State;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::periods;
use fasti_state::rules::succession::all_successors;
use jiff::civil::Date;

use crate::current::Current;
use crate::finality;
use crate::interest::Interest;
use crate::notice::ReportedSystem;
use crate::transitions::is_canceled;

/// The facts about one event that are compared with each system.
pub(crate) struct Concern<'a> {
    /// The last entry that changed the event or decided on it.
    pub(crate) entry: Index,
    /// The event, and a policy's meeting and deadlines.
    pub(crate) uids: Vec<String>,
    pub(crate) current: Current<'a>,
    /// Mail is not sent for an event in the past.
    is_over: bool,
}

/// The version of an event that a system is sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Coverage {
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
    pub(crate) fn is_sent(self) -> bool {
        matches!(self, Self::Earlier | Self::Newest)
    }
}

impl<'a> Concern<'a> {
    /// `None` if the event does not exist.
    pub(crate) fn of(state: State<'a>, uid: &str, wall: i64) -> Option<Self> {
        let entry = finality::last(state, uid)?;
        let current = Current::of(state, uid, DeliveryState::Tentative);
        let is_over = mailed::is_over(current.effective_terms().object(), wall / 1000);

        let mut uids = state.calendars.projection().parts_of(uid);
        uids.push(uid.to_owned());
        Some(Self { entry, uids, current, is_over })
    }

    /// The entries that an office needs to know what to send: the last edits, and the decisions on the policy and its successors.
    pub(crate) fn causes(&self) -> Vec<Index> {
        let state = self.current.state;
        let uid = &self.current.uid;
        let scope = Scope::now(state);
        let mut causes = state.calendars.documents().latest(state.log.graph(), uid);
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
        causes.extend(self.causes_of_dated_changes());
        causes
    }

    /// The entries that move or void a change by date: the network's settings, which have its time zone, and removals, which can
    /// void a successor's approval.
    fn causes_of_dated_changes(&self) -> Vec<Index> {
        let uid = &self.current.uid;
        let State { log, calendars } = self.current.state;
        let Some(record) = self.current.own_record() else { return Vec::new() };
        let timeline = record.timeline();
        let may_be_superseded = !calendars.approvals().all_successors(uid).is_empty();

        let mut causes = Vec::new();
        if may_be_superseded || !timeline.amendments.is_empty() {
            causes.extend(calendars.settings().entries().filter(|at| log.is_accepted(*at)));
        }
        if may_be_superseded {
            let removed = log.roster().removed().values();
            causes.extend(removed.filter_map(|member| Some(member.removal()?.at)));
        }
        causes
    }

    /// The last day on which an office's systems were due a change that needed no entry, as when an amendment or a stay began.
    pub(crate) fn last_dated_change(&self, office: &OfficeId) -> Option<Date> {
        let State { log, calendars } = self.current.state;
        let timeline = self.current.own_record()?.timeline();
        let period =
            periods::up_to(timeline, &log.roster().identity(office), calendars.today()).pop()?;

        match period.until {
            Some(last_day_in_audience) => last_day_in_audience.tomorrow().ok(),
            None => period.from,
        }
    }

    /// Whether the event is over or canceled.
    pub(crate) fn has_ended(&self) -> bool {
        self.is_over || is_canceled(self.current.effective_terms())
    }

    /// Whether an office is in neither the adopted nor the pending audience.
    pub(crate) fn skips(&self, office: &OfficeId) -> bool {
        let log = self.current.state.log;
        let tips: Vec<Index> = log.graph().tips().chain([self.entry]).collect();
        self.current.skips(&log.roster().origin(log.graph(), *office, &tips))
    }

    /// The version that a system is sent if its office is in the audience.
    pub(crate) fn coverage(&self, system: &ReportedSystem) -> Coverage {
        if self.is_never_sent_to(system) {
            return Coverage::None;
        }

        let ReportedSystem { filter, intake, .. } = system;
        let selects_newest = self.current.matches(filter);
        if selects_newest && intake.includes(self.newest_sent_at(filter)) {
            return Coverage::Newest;
        }

        // The last change did not send the event, but an earlier one may have.
        match self.last_selected_change_at(filter) {
            Some(time) if !intake.includes(time) => Coverage::Missed,
            // Edits of one step have the same time, and are delivered together.
            Some(time) if time == self.current.changed_at(filter) => Coverage::Newest,
            Some(_) => Coverage::Earlier,
            None if selects_newest => Coverage::Missed,
            None => Coverage::None,
        }
    }

    /// Whether the event is left out, whenever the system subscribed and whichever changes its filter selects.
    fn is_never_sent_to(&self, system: &ReportedSystem) -> bool {
        let is_unadopted = self.current.is_unadopted(Interest::anywhere(&system.filter));
        let is_past_mail = system.is_mail() && self.is_over;
        is_unadopted || system.mails_attendees || is_past_mail
    }

    /// The time of the last entry that sends the event to a system that does not have it yet.
    fn newest_sent_at(&self, filter: &Filter) -> i64 {
        let current = &self.current;
        match current.decided_at() {
            // A pending change sends nothing to a system that takes only approved versions.
            Some(decided) if filter.approved && !current.repeats_approved_version() => decided,
            _ => current.changed_or_decided_at(filter),
        }
    }

    /// The time of the last start, update, end or cancellation that a filter selects. `None` if there is none, or if the
    /// filter looks only at the newest version.
    fn last_selected_change_at(&self, filter: &Filter) -> Option<i64> {
        if !self.current.tracks_history(filter) {
            return None;
        }
        let graph = self.current.state.log.graph();
        let selected = self.current.transitions(Interest::anywhere(filter));
        selected.map(|transition| graph.node(transition.at).time).max()
    }

    /// Whether an office has signed that one of its systems accepted the last edits.
    pub(crate) fn has_receipt(&self, office: &OfficeId) -> bool {
        let uid = &self.current.uid;
        let State { log, calendars } = self.current.state;
        let is_by_office = |at: Index| log.roster().is_same_office(&log.graph().author(at), office);
        let is_confirmed = |edit: Index| {
            let receipts = calendars.receipts().naming(edit, Claim::Confirmed);
            receipts.into_iter().any(is_by_office)
        };

        let last_edits = calendars.documents().latest(log.graph(), uid);
        last_edits.into_iter().all(is_confirmed)
    }
}
