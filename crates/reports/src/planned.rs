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
pub(crate) mod stored;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::{EntryHash, OfficeIdentity};
use fasti_base::person::PersonRole;
use fasti_model::command::EvidenceQuery;
use fasti_model::evidence::Question;
use fasti_model::lists::Page;
use fasti_model::read_plan::{PolicyRange, ReadPlan, ReadScope};
use fasti_model::{
    AsOf, DatedPolicy, DatedReport, PolicyView, ReportDetail, ReportView, TermsView, Viewpoint,
    WrittenView,
};
use fasti_policy::documents::Document;
use fasti_query::viewer::Context;
use fasti_query::views;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_state::State;
use fasti_state::calendars::document_index::named_by;
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::{history, office_names, policies};
use jiff::civil::Date;

pub(crate) use self::batch::{Batch, select_batch};
use self::stored::StoredPolicies;
pub use crate::describe::{Search, Wording};
use crate::describe::{Selection, describe};
use crate::opened::{Opened, ReplayedStatements, open, open_with};
use crate::past::cut_off_policies;
use crate::{Cut, look, stands_alone, uid_candidates, uids};

/// The policies in scope, and the UID after which the list continues. A list can continue after a short or empty batch.
///
/// # Errors
/// If the disk cannot be read, or a single policy does not exist.
pub fn policies(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
) -> Result<(Vec<PolicyView>, Option<String>), CommandError> {
    open(plan, disk)?.finish(|state| {
        policies_in_scope(plan, state, |record| views::policies::view(record, &plan.actor))
    })
}

/// Like [`policies()`], with the terms for this office today.
///
/// # Errors
/// If the disk cannot be read, or a single policy does not exist.
pub fn dated_policies(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
) -> Result<(Vec<DatedPolicy>, Option<String>), CommandError> {
    dated_policies_for(plan, disk, &Viewpoint::default())
}

/// Like [`dated_policies`], with the terms for any office on any day.
///
/// # Errors
/// As for [`dated_policies`], and if the office is unknown.
pub fn dated_policies_for(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    viewpoint: &Viewpoint,
) -> Result<(Vec<DatedPolicy>, Option<String>), CommandError> {
    open(plan, disk)?.finish(|state| {
        let office =
            named_office(state.log, viewpoint.office.as_deref())?.unwrap_or(state.log.origin());
        let day = viewpoint.on.unwrap_or(state.calendars.today());
        policies_in_scope(plan, state, |record| dated_policy(plan, record, &office, day))
    })
}

/// The terms of the policy in scope, as known at a point in history. The defaults are that point's day and this office.
///
/// # Errors
/// If the disk cannot be read, or the policy, the office or an entry in `as_of` is unknown.
pub fn terms(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    on: Option<Date>,
    office: Option<&str>,
    as_of: AsOf,
) -> Result<TermsView, CommandError> {
    let ReadScope::One(id) = &plan.scope else {
        return Err(CommandError::UnknownPolicy(String::new()));
    };

    let mut opened = open(plan, disk)?;
    let request = resolve_terms_request(plan, &opened, id, office, as_of);
    opened.check_reads()?;
    let TermsRequest { policy_id, working_copy, office, cut, question } = request?;

    if !stands_alone(&opened.log, &cut) {
        opened = open_with(plan, disk, ReplayedStatements::Rewound(&cut.inside))?;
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

/// The documents that the accepted entries about the policy in scope name, each with its entry's position, oldest first.
///
/// # Errors
/// If the disk cannot be read, or the policy does not exist.
pub fn documents(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
) -> Result<Vec<(Index, Document)>, CommandError> {
    let ReadScope::One(id) = &plan.scope else {
        return Err(CommandError::UnknownPolicy(String::new()));
    };
    open(plan, disk)?.finish(|state| {
        let record = views::policies::find(state, &plan.actor, id)?;
        let entries = history::entries(state.calendars, &record.uid);

        let mut found = BTreeMap::new();
        for at in entries.into_iter().filter(|at| state.log.is_accepted(*at)) {
            let Some(statement) = state.log.statement(at) else { continue };
            for document in named_by(&statement) {
                found.insert((at, document.sha256), document);
            }
        }
        Ok(found.into_iter().map(|((at, _), document)| (at, document)).collect())
    })
}

/// The report on the policies in scope. Its `next` works as for [`policies()`].
///
/// To continue a report, pass the `heads` of its first part. Only the first part lists erasures.
///
/// # Errors
/// If the disk cannot be read, a single policy does not exist, or `as_of` names an unknown entry.
pub fn report(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    as_of: AsOf,
    heads: Option<&[EntryHash]>,
) -> Result<ReportView, CommandError> {
    dated_report(plan, disk, as_of, heads, ReportDetail::Full).map(|dated| dated.report)
}

/// Like [`report`], with standings and duties.
///
/// # Errors
/// As for [`report`].
pub fn dated_report(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    as_of: AsOf,
    heads: Option<&[EntryHash]>,
    detail: ReportDetail,
) -> Result<DatedReport, CommandError> {
    dated_report_for(plan, disk, as_of, heads, detail, &Viewpoint::default())
}

/// Like [`dated_report`], for any day and for one office. `as_of` still decides which entries are known.
///
/// # Errors
/// As for [`report`], and if the office is unknown.
pub fn dated_report_for(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    as_of: AsOf,
    heads: Option<&[EntryHash]>,
    detail: ReportDetail,
    viewpoint: &Viewpoint,
) -> Result<DatedReport, CommandError> {
    searched_report(plan, disk, as_of, heads, detail, viewpoint, None)
}

/// Like [`dated_report_for`]. With a `search`, it describes only the policies whose wording passes that test.
///
/// # Errors
/// As for [`dated_report_for`].
pub fn searched_report(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    as_of: AsOf,
    heads: Option<&[EntryHash]>,
    detail: ReportDetail,
    viewpoint: &Viewpoint,
    search: Option<Search<'_>>,
) -> Result<DatedReport, CommandError> {
    let is_first_part = heads.is_none();
    let replay = if is_first_part {
        ReplayedStatements::WithErasures
    } else {
        ReplayedStatements::WithoutErasures
    };
    let mut opened = open_with(plan, disk, replay)?;

    let (mut cut, question) = resolve_report_request(plan, &mut opened, as_of)?;
    let office = named_office(&opened.log, viewpoint.office.as_deref())?;
    if let Some(heads) = heads {
        cut = cut.again(opened.log.graph(), heads);
    }

    let (Batch { uids, next }, detail) = if stands_alone(&opened.log, &cut) {
        (report_batch(plan, &opened, &cut, &BTreeSet::new()), detail)
    } else {
        opened = open_with(plan, disk, ReplayedStatements::Rewound(&cut.inside))?;
        // A shorter report uses the stored working copies, which were merged with today's verdicts.
        (rewound_report_batch(plan, &mut opened, &cut), ReportDetail::Full)
    };

    opened.finish(|state| {
        let selection =
            Selection { on: viewpoint.on, office, search, ..Selection::of(&uids, detail) };
        let mut dated = describe(state, &cut, &question, &selection, None)?.dated;
        if !is_first_part {
            dated.report.erased.clear();
        }
        if !plan.actor.has_role(PersonRole::Editor) {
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
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    before: Option<u64>,
    limit: usize,
) -> Result<Page<WrittenView, u64>, CommandError> {
    let ReadScope::One(uid) = &plan.scope else {
        return Err(CommandError::UnknownEvent(String::new()));
    };
    open(plan, disk)?.finish(|state| {
        let cx = Context { state, actor: &plan.actor, now: plan.time };
        views::history(cx, uid, before, limit)
            .ok_or_else(|| CommandError::UnknownEvent(uid.clone()))
    })
}

/// The policies in one batch of a range that the viewer may see, and the UID after which the list continues.
pub fn policies_in<T>(
    plan: &ReadPlan,
    state: State<'_>,
    range: &PolicyRange,
    format: impl Fn(PolicyRecord<'_>) -> T,
) -> (Vec<T>, Option<String>) {
    let stored = StoredPolicies::on_disk(state.calendars);
    let Batch { uids, next } = select_batch(plan, state, stored, range, &BTreeSet::new());

    let mut formatted = Vec::new();
    for uid in &uids {
        let Some(copy) = state.event(uid) else { continue };
        let Some(record) = views::policies::visible(state, &plan.actor, copy) else {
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
    plan: &ReadPlan,
    state: State<'_>,
    format: impl Fn(PolicyRecord<'_>) -> T,
) -> Result<(Vec<T>, Option<String>), CommandError> {
    match &plan.scope {
        ReadScope::One(id) => {
            let record = views::policies::find(state, &plan.actor, id)?;
            Ok((vec![format(record)], None))
        }
        ReadScope::Range(range) => Ok(policies_in(plan, state, range, format)),
    }
}

/// Only a single public policy gets its reasons, its creator, a take-over and rights, which take further reads of the log.
fn dated_policy(
    plan: &ReadPlan,
    record: PolicyRecord<'_>,
    office: &OfficeIdentity,
    day: Date,
) -> DatedPolicy {
    let State { log, calendars } = record.scope.state;
    let is_single = matches!(plan.scope, ReadScope::One(_));
    if !is_single || calendars.private().contains(&record.uid) {
        return views::terms::dated(record, &plan.actor, office, day);
    }

    let reasons = views::reasons::current(&record);
    let creator = record.scope.creator(&record.uid);
    let created_by = creator.map(|creator| log.current_name(&creator.first_key()));
    let take_over = views::terms::take_over(&record, &plan.actor);
    let revision = Some(policies::revision(calendars, record.working()));
    let rights = views::policies::rights(&record, &plan.actor);
    let dated = views::terms::dated(record, &plan.actor, office, day);
    DatedPolicy { reasons, created_by, take_over, revision, rights, ..dated }
}

fn resolve_terms_request(
    plan: &ReadPlan,
    opened: &Opened,
    id: &str,
    office: Option<&str>,
    as_of: AsOf,
) -> Result<TermsRequest, CommandError> {
    let state = opened.state();
    let record = views::policies::find(state, &plan.actor, id)?;
    let office = named_office(state.log, office)?.unwrap_or(state.log.origin());
    let policy_id = record.view().policy.clone();
    let working_copy = record.working().clone();

    let query = EvidenceQuery { policy: None, as_of };
    let (cut, question) = look(state, query, plan.time)?;
    Ok(TermsRequest { policy_id, working_copy, office, cut, question })
}

/// Checks that the viewer may read the report, and finds the entries that it covers. A disk error takes precedence over the
/// errors that it can cause, such as an unknown policy.
fn resolve_report_request(
    plan: &ReadPlan,
    opened: &mut Opened,
    as_of: AsOf,
) -> Result<(Cut, Question), CommandError> {
    let policy = match &plan.scope {
        ReadScope::One(id) => Some(id.clone()),
        ReadScope::Range(_) => None,
    };
    if let Some(id) = &policy {
        let cx = Context { state: opened.state(), actor: &plan.actor, now: plan.time };
        let permission = cx.check_evidence(Some(id));
        opened.check_reads()?;
        permission?;
    }

    let found = look(opened.state(), EvidenceQuery { policy, as_of }, plan.time);
    opened.check_reads()?;
    found
}

/// The policies of this part of the report. `vanished` are policies whose every edit a later removal may have voided.
fn report_batch(plan: &ReadPlan, opened: &Opened, cut: &Cut, vanished: &BTreeSet<String>) -> Batch {
    let state = opened.state();
    match &plan.scope {
        ReadScope::One(id) => {
            Batch { uids: Vec::from_iter(uids(state, cut, Some(id))), next: None }
        }
        ReadScope::Range(range) => {
            let stored = StoredPolicies::on_disk(state.calendars);
            let mut batch = select_batch(plan, state, stored, range, vanished);
            batch.uids.retain(|uid| vanished.contains(uid) || is_policy(state, cut, uid));
            batch
        }
    }
}

/// Like [`report_batch`], for a rewound snapshot. It also restores the verdicts of the batch's entries.
fn rewound_report_batch(plan: &ReadPlan, opened: &mut Opened, cut: &Cut) -> Batch {
    match &plan.scope {
        // The verdicts come first, because they decide which UID the ID meant.
        ReadScope::One(id) => {
            opened.refresh_verdicts(cut, &uid_candidates(id));
            report_batch(plan, opened, cut, &BTreeSet::new())
        }
        ReadScope::Range(_) => {
            let vanished = cut_off_policies(&opened.log, cut);
            let batch = report_batch(plan, opened, cut, &vanished);
            opened.refresh_verdicts(cut, &batch.uids);
            batch
        }
    }
}

/// The arguments of [`terms`], resolved in today's state.
struct TermsRequest {
    policy_id: String,
    working_copy: WorkingCopy,
    office: OfficeIdentity,
    cut: Cut,
    question: Question,
}

/// Whether an event is published as a policy, or was proposed or decided on inside the cut.
pub(crate) fn is_policy(state: State<'_>, cut: &Cut, uid: &str) -> bool {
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
