//! Lists each office's standing, duties and sign-offs for one policy.
//!
//! A policy can have several sign-off requests, each with a due day. Each request is a separate duty at each office. An office's
//! standing is given as periods: spans of days on which it stays the same.

use fasti_base::ids::OfficeIdentity;
use fasti_model::{DutyView, OfficeDuties, PeriodView, ReportDetail, SignOffRecord};
use fasti_policy::duties::{DutyState, Request};
use fasti_policy::timeline::Period;
use fasti_query::views::terms;
use fasti_state::rules::history::signature;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::record::sign_offs::Signed;
use jiff::civil::Date;

use super::course;
use crate::offices::{Office, Offices};

/// A row for each office that the policy concerns.
pub(super) struct Table {
    pub(super) current: Vec<OfficeDuties>,
    /// The offices that had closed by the report's day. Empty in an overview.
    pub(super) former: Vec<OfficeDuties>,
    /// The due day to show for the whole policy.
    pub(super) next_due: Option<String>,
}

/// The facts that all rows share.
pub(super) struct Builder<'a, 'r> {
    record: &'a PolicyRecord<'r>,
    offices: &'a Offices<'a>,
    day: Date,
    detail: ReportDetail,
    requests: Vec<Request>,
    /// The policy's periods for all offices together. `None` in an overview, which has no periods.
    common_periods: Option<Vec<Period>>,
}

impl<'a, 'r> Builder<'a, 'r> {
    /// `members` are the offices whose standings make up the policy's own periods.
    pub(super) fn new(
        record: &'a PolicyRecord<'r>,
        offices: &'a Offices<'a>,
        members: &[OfficeIdentity],
        day: Date,
        detail: ReportDetail,
    ) -> Self {
        let requests = Request::all(terms::stated(record));
        let has_periods = detail != ReportDetail::Overview;
        let common_periods = has_periods.then(|| record.timeline().periods_among(members));
        Self { record, offices, day, detail, requests, common_periods }
    }

    pub(super) fn table<'o>(&self, candidates: impl Iterator<Item = &'o Office>) -> Table {
        let mut current = Vec::new();
        let mut former = Vec::new();
        for office in candidates {
            if !self.offices.is_closed(office) {
                current.extend(self.row(office));
            } else if self.detail != ReportDetail::Overview {
                former.extend(self.row(office));
            }
        }

        let next_due = self.next_due(&current);
        Table { current, former, next_due }
    }

    /// `None` if the policy never applies to the office, and the office has not signed it off either.
    fn row(&self, office: &Office) -> Option<OfficeDuties> {
        let Self { record, day, .. } = *self;
        let timeline = record.timeline();
        let signed = Vec::from_iter(record.sign_offs(office.origin, day));
        if !timeline.is_reported_for(&office.origin) && signed.is_empty() {
            return None;
        }

        let duties = self.duties(office);
        let unanswered =
            duties.iter().filter(|duty| matches!(duty.state, DutyState::Overdue | DutyState::Open));
        let next_due = unanswered.map(|duty| &duty.due).min().cloned();

        Some(OfficeDuties {
            office: office.newest_key,
            name: record.scope.state.log.name_of(&office.newest_key),
            auditor: office.is_auditor,
            joined_later: record.scope.rules.has_periods && office.joined(record.scope) > day,
            standing: timeline.standing(&office.origin, day),
            timeline: self.own_periods(office),
            course: match self.detail {
                ReportDetail::Overview => course::own(record, office.origin),
                ReportDetail::Full | ReportDetail::Schedule => None,
            },
            next_due,
            duties,
            sign_offs: self.sign_offs(&signed),
        })
    }

    fn duties(&self, office: &Office) -> Vec<DutyView> {
        // An auditor cannot sign off.
        if office.is_auditor {
            return Vec::new();
        }
        let duty = |request| self.record.duty(office.origin, request, self.day);
        self.requests.iter().map(duty).collect()
    }

    /// An office's periods, if they differ from the common ones, as when a stay suspends the policy only at Denver.
    fn own_periods(&self, office: &Office) -> Vec<PeriodView> {
        let Some(common) = &self.common_periods else { return Vec::new() };
        if *common == self.record.timeline().periods(&office.origin) {
            return Vec::new();
        }

        // The common periods already describe the amendments.
        let without_changes =
            |period| PeriodView { changes: Vec::new(), paragraphs: Vec::new(), ..period };
        terms::timeline(self.record, &[office.origin]).into_iter().map(without_changes).collect()
    }

    fn sign_offs(&self, all: &[&Signed]) -> Vec<SignOffRecord> {
        // A schedule only counts the offices that have signed off, so it gets each one's last valid sign-off.
        if self.detail == ReportDetail::Schedule {
            let last_valid = all.iter().rfind(|signed| signed.retraction.is_none());
            return Vec::from_iter(last_valid.map(|signed| self.sign_off(signed)));
        }
        all.iter().map(|signed| self.sign_off(signed)).collect()
    }

    fn sign_off(&self, signed: &Signed) -> SignOffRecord {
        let log = self.record.scope.state.log;
        let versions = self.record.versions();
        let version = versions.signed(signed).map(|position| &versions.listed[position]);
        let answered = self.requests.iter().filter(|request| self.record.answers(signed, request));

        SignOffRecord {
            by: signature(log, signed.at),
            version: version.map(|version| version.digest.clone()),
            requests: answered.map(Request::name).collect(),
            note: signed.note.clone(),
            retracted: signed.retraction.as_ref().map(|(at, _)| signature(log, *at)),
            retraction_note: signed.retraction.as_ref().and_then(|(_, note)| note.clone()),
        }
    }

    /// The earliest due day of an unanswered duty. Days are ISO 8601 texts, which sort by date.
    fn next_due(&self, rows: &[OfficeDuties]) -> Option<String> {
        if let Some(due) = rows.iter().filter_map(|row| row.next_due.as_ref()).min() {
            return Some(due.clone());
        }

        // No duty is open, so show when the last request was due. That day can differ between offices.
        let last_duties = rows.iter().filter_map(|row| row.duties.last());
        if let Some(due) = last_duties.map(|duty| &duty.due).min() {
            return Some(due.clone());
        }

        // No office has a duty.
        self.requests.first().map(|request| request.due.to_string())
    }
}
