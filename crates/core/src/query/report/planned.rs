//! Executes a [`ReadPlan`] on a snapshot of the disk: reads policies, a part of the report, or an event's history.
//!
//! A reader applies the core's own rules to a replica with only the entries that the plan names. The cost follows the number of
//! policies in scope and of membership changes, and not the length of the log. The plan's scope is one event, or a range of
//! policies that is read in [batches](batch).
//!
//! A read about the past covers the entries inside a [`Cut`]. Later membership changes can distort it: if Denver approved a policy
//! in March, and its removal in June voided that approval, a report as of April must still show it. Such a read opens the snapshot a
//! second time, *rewound* to the cut.

mod batch;
mod opened;
pub(super) mod stored;

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::{EntryHash, OfficeIdentity};
use fasti_base::person::PersonRole;
use fasti_replication::replica::Replica;
use jiff::civil::Date;

pub(super) use self::batch::Batch;
use self::opened::{Opened, ReplayedStatements};
use self::stored::StoredPolicies;
use super::describe::{Selection, describe};
use super::past::cut_off_policies;
use super::{Cut, look, stands_alone, uid_candidates, uids};
use crate::model::command::EvidenceQuery;
use crate::model::evidence::Question;
use crate::model::lists::Page;
use crate::model::read_plan::{PolicyRange, ReadPlan, ReadScope};
use crate::model::{
    AsOf, DatedPolicy, DatedReport, PolicyView, ReportDetail, ReportView, TermsView, Viewpoint,
    WrittenView,
};
use crate::query::viewer::Context;
use crate::query::views;
use crate::state::State;
use crate::state::calendars::working_copy::WorkingCopy;
use crate::state::rules::adoption::Scope;
use crate::state::rules::record::PolicyRecord;
use crate::state::rules::{office_names, policies};

impl ReadPlan {
    /// The policies in scope, and the UID after which the list continues. A list can continue after a short or empty batch.
    ///
    /// # Errors
    /// If the disk cannot be read, or a single policy does not exist.
    pub fn policies(
        &self,
        disk: &Arc<dyn Disk>,
    ) -> Result<(Vec<PolicyView>, Option<String>), CommandError> {
        self.open(disk)?.finish(|state| {
            self.policies_in_scope(state, |record| views::policies::view(record, &self.actor))
        })
    }

    /// Like [`Self::policies`], with the terms for this office today.
    ///
    /// # Errors
    /// If the disk cannot be read, or a single policy does not exist.
    pub fn dated_policies(
        &self,
        disk: &Arc<dyn Disk>,
    ) -> Result<(Vec<DatedPolicy>, Option<String>), CommandError> {
        self.dated_policies_for(disk, &Viewpoint::default())
    }

    /// Like [`Self::dated_policies`], with the terms for any office on any day.
    ///
    /// # Errors
    /// As for [`Self::dated_policies`], and if the office is unknown.
    pub fn dated_policies_for(
        &self,
        disk: &Arc<dyn Disk>,
        viewpoint: &Viewpoint,
    ) -> Result<(Vec<DatedPolicy>, Option<String>), CommandError> {
        self.open(disk)?.finish(|state| {
            let office =
                named_office(state.log, viewpoint.office.as_deref())?.unwrap_or(state.log.origin());
            let day = viewpoint.on.unwrap_or(state.calendars.today());
            self.policies_in_scope(state, |record| self.dated_policy(record, &office, day))
        })
    }

    /// The terms of the policy in scope, as known at a point in history. The defaults are that point's day and this office.
    ///
    /// # Errors
    /// If the disk cannot be read, or the policy, the office or an entry in `as_of` is unknown.
    pub fn terms(
        &self,
        disk: &Arc<dyn Disk>,
        on: Option<Date>,
        office: Option<&str>,
        as_of: AsOf,
    ) -> Result<TermsView, CommandError> {
        let ReadScope::One(id) = &self.scope else {
            return Err(CommandError::UnknownPolicy(String::new()));
        };

        let mut opened = self.open(disk)?;
        let request = self.resolve_terms_request(&opened, id, office, as_of);
        opened.check_reads()?;
        let TermsRequest { policy_id, working_copy, office, cut, question } = request?;

        if !stands_alone(&opened.log, &cut) {
            opened = self.open_with(disk, ReplayedStatements::Rewound(&cut.inside))?;
            opened.refresh_verdicts(&cut, std::slice::from_ref(&working_copy.uid));
        }

        opened.finish(|state| {
            let includes = |at| cut.has(state.log.graph(), at);
            let scope = Scope { includes: &includes, ..Scope::now(state) };
            let today = scope.day_at(cut.time(state.log.graph(), &question));

            let mut record = PolicyRecord::at(scope, &working_copy.uid, today);
            if question.as_of == AsOf::Now {
                record = record.with_working(working_copy);
            }
            let Some(record) = record.existing() else {
                return Err(invalid("as_of", format!("policy {id:?} did not exist at that point")));
            };
            Ok(views::terms::view(&record, &policy_id, &office, on.unwrap_or(today)))
        })
    }

    /// The report on the policies in scope. Its `next` works as for [`Self::policies`].
    ///
    /// To continue a report, pass the `heads` of its first part. Only the first part lists erasures.
    ///
    /// # Errors
    /// If the disk cannot be read, a single policy does not exist, or `as_of` names an unknown entry.
    pub fn report(
        &self,
        disk: &Arc<dyn Disk>,
        as_of: AsOf,
        heads: Option<&[EntryHash]>,
    ) -> Result<ReportView, CommandError> {
        self.dated_report(disk, as_of, heads, ReportDetail::Full).map(|dated| dated.report)
    }

    /// Like [`Self::report`], with standings and duties.
    ///
    /// # Errors
    /// As for [`Self::report`].
    pub fn dated_report(
        &self,
        disk: &Arc<dyn Disk>,
        as_of: AsOf,
        heads: Option<&[EntryHash]>,
        detail: ReportDetail,
    ) -> Result<DatedReport, CommandError> {
        self.dated_report_for(disk, as_of, heads, detail, &Viewpoint::default())
    }

    /// Like [`Self::dated_report`], for any day and for one office. `as_of` still decides which entries are known.
    ///
    /// # Errors
    /// As for [`Self::report`], and if the office is unknown.
    pub fn dated_report_for(
        &self,
        disk: &Arc<dyn Disk>,
        as_of: AsOf,
        heads: Option<&[EntryHash]>,
        detail: ReportDetail,
        viewpoint: &Viewpoint,
    ) -> Result<DatedReport, CommandError> {
        let is_first_part = heads.is_none();
        let replay = if is_first_part {
            ReplayedStatements::WithErasures
        } else {
            ReplayedStatements::WithoutErasures
        };
        let mut opened = self.open_with(disk, replay)?;

        let (mut cut, question) = self.resolve_report_request(&mut opened, as_of)?;
        let office = named_office(&opened.log, viewpoint.office.as_deref())?;
        if let Some(heads) = heads {
            cut = cut.again(opened.log.graph(), heads);
        }

        let (Batch { uids, next }, detail) = if stands_alone(&opened.log, &cut) {
            (self.report_batch(&opened, &cut, &BTreeSet::new()), detail)
        } else {
            opened = self.open_with(disk, ReplayedStatements::Rewound(&cut.inside))?;
            // A shorter report uses the stored working copies, which were merged with today's verdicts.
            (self.rewound_report_batch(&mut opened, &cut), ReportDetail::Full)
        };

        opened.finish(|state| {
            let selection = Selection { on: viewpoint.on, office, ..Selection::of(&uids, detail) };
            let mut dated = describe(state, &cut, &question, &selection, None)?.dated;
            if !is_first_part {
                dated.report.erased.clear();
            }
            if !self.actor.has_role(PersonRole::Editor) {
                dated.drafts.clear();
            }
            dated.report.next = next;
            Ok(dated)
        })
    }

    /// The latest edits before a position in the history of the event in scope, and the position for earlier ones.
    ///
    /// # Errors
    /// If the disk cannot be read, or the scope is not the UID of an event.
    pub fn history_page(
        &self,
        disk: &Arc<dyn Disk>,
        before: Option<u64>,
        limit: usize,
    ) -> Result<Page<WrittenView, u64>, CommandError> {
        let ReadScope::One(uid) = &self.scope else {
            return Err(CommandError::UnknownEvent(String::new()));
        };
        self.open(disk)?.finish(|state| {
            let cx = Context { state, actor: &self.actor, now: self.time };
            views::history(cx, uid, before, limit)
                .ok_or_else(|| CommandError::UnknownEvent(uid.clone()))
        })
    }

    /// The policies in one batch of a range that the viewer may see, and the UID after which the list continues.
    pub(crate) fn policies_in<T>(
        &self,
        state: State<'_>,
        range: &PolicyRange,
        format: impl Fn(PolicyRecord<'_>) -> T,
    ) -> (Vec<T>, Option<String>) {
        let stored = StoredPolicies::on_disk(state.calendars);
        let Batch { uids, next } = self.batch(state, stored, range, &BTreeSet::new());

        let mut formatted = Vec::new();
        for uid in &uids {
            let Some(copy) = state.event(uid) else { continue };
            let Some(record) = views::policies::visible(state, &self.actor, copy) else {
                continue;
            };
            // The batch has every policy with a proposal, even if an edit has since discarded the proposed change.
            if range.proposed && record.view().proposed.is_empty() {
                continue;
            }
            formatted.push(format(record));
        }
        (formatted, next)
    }

    fn policies_in_scope<T>(
        &self,
        state: State<'_>,
        format: impl Fn(PolicyRecord<'_>) -> T,
    ) -> Result<(Vec<T>, Option<String>), CommandError> {
        match &self.scope {
            ReadScope::One(id) => {
                let record = views::policies::find(state, &self.actor, id)?;
                Ok((vec![format(record)], None))
            }
            ReadScope::Range(range) => Ok(self.policies_in(state, range, format)),
        }
    }

    /// Only a single public policy gets its reasons, its creator and a take-over, which take further reads of the log.
    fn dated_policy(
        &self,
        record: PolicyRecord<'_>,
        office: &OfficeIdentity,
        day: Date,
    ) -> DatedPolicy {
        let State { log, calendars } = record.scope.state;
        let is_single = matches!(self.scope, ReadScope::One(_));
        if !is_single || calendars.private().contains(&record.uid) {
            return views::terms::dated(record, &self.actor, office, day);
        }

        let reasons = views::reasons::current(&record);
        let creator = record.scope.creator(&record.uid);
        let created_by = creator.map(|creator| log.current_name(&creator.first_key()));
        let take_over = views::terms::take_over(&record, &self.actor);
        let dated = views::terms::dated(record, &self.actor, office, day);
        DatedPolicy { reasons, created_by, take_over, ..dated }
    }

    fn resolve_terms_request(
        &self,
        opened: &Opened,
        id: &str,
        office: Option<&str>,
        as_of: AsOf,
    ) -> Result<TermsRequest, CommandError> {
        let state = opened.state();
        let record = views::policies::find(state, &self.actor, id)?;
        let office = named_office(state.log, office)?.unwrap_or(state.log.origin());
        let policy_id = record.view().policy.clone();
        let working_copy = record.working().clone();

        let query = EvidenceQuery { policy: None, as_of };
        let (cut, question) = look(state, query, self.time)?;
        Ok(TermsRequest { policy_id, working_copy, office, cut, question })
    }

    /// Checks that the viewer may read the report, and finds the entries that it covers. A disk error takes precedence over the
    /// errors that it can cause, such as an unknown policy.
    fn resolve_report_request(
        &self,
        opened: &mut Opened,
        as_of: AsOf,
    ) -> Result<(Cut, Question), CommandError> {
        let policy = match &self.scope {
            ReadScope::One(id) => Some(id.clone()),
            ReadScope::Range(_) => None,
        };
        if let Some(id) = &policy {
            let cx = Context { state: opened.state(), actor: &self.actor, now: self.time };
            let permission = cx.check_evidence(Some(id));
            opened.check_reads()?;
            permission?;
        }

        let found = look(opened.state(), EvidenceQuery { policy, as_of }, self.time);
        opened.check_reads()?;
        found
    }

    /// The policies of this part of the report. `vanished` are policies whose every edit a later removal may have voided.
    fn report_batch(&self, opened: &Opened, cut: &Cut, vanished: &BTreeSet<String>) -> Batch {
        let state = opened.state();
        match &self.scope {
            ReadScope::One(id) => {
                Batch { uids: Vec::from_iter(uids(state, cut, Some(id))), next: None }
            }
            ReadScope::Range(range) => {
                let stored = StoredPolicies::on_disk(state.calendars);
                let mut batch = self.batch(state, stored, range, vanished);
                batch.uids.retain(|uid| vanished.contains(uid) || is_policy(state, cut, uid));
                batch
            }
        }
    }

    /// Like [`Self::report_batch`], for a rewound snapshot. It also restores the verdicts of the batch's entries.
    fn rewound_report_batch(&self, opened: &mut Opened, cut: &Cut) -> Batch {
        match &self.scope {
            // The verdicts come first, because they decide which UID the ID meant.
            ReadScope::One(id) => {
                opened.refresh_verdicts(cut, &uid_candidates(id));
                self.report_batch(opened, cut, &BTreeSet::new())
            }
            ReadScope::Range(_) => {
                let vanished = cut_off_policies(&opened.log, cut);
                let batch = self.report_batch(opened, cut, &vanished);
                opened.refresh_verdicts(cut, &batch.uids);
                batch
            }
        }
    }
}

/// The arguments of [`ReadPlan::terms`], resolved in today's state.
struct TermsRequest {
    policy_id: String,
    working_copy: WorkingCopy,
    office: OfficeIdentity,
    cut: Cut,
    question: Question,
}

/// Whether an event is published as a policy, or was proposed or decided on inside the cut.
pub(super) fn is_policy(state: State<'_>, cut: &Cut, uid: &str) -> bool {
    if let Some(statements) = state.calendars.approvals().policy(uid)
        && statements.accepted.keys().any(|at| cut.has(state.log.graph(), *at))
    {
        return true;
    }
    policies::id_of(state, uid).is_some() && state.calendars.projection().row(uid).is_some()
}

/// The office with this name, if the request named one.
fn named_office(log: &Replica, name: Option<&str>) -> Result<Option<OfficeIdentity>, CommandError> {
    let Some(name) = name else { return Ok(None) };
    Ok(Some(office_names::resolve(log, "office", name)?.identity))
}
