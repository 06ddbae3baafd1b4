//! A policy's standing at each office, the offices' duties, and the edits that an auditor should review.
//!
//! The *standing* says whether a policy binds an office on a day. A *duty* is a sign-off that the policy requests from an office.
//! A *flag* is an edit that took effect without an approval, although it may have needed one.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_events::policy_terms::Policy;
use fasti_policy::duties::{DutyState, Request};
use fasti_policy::effects::Effects;
use fasti_policy::fields::{
    AMENDMENTS, DEADLINES, DUE, END, MEETING, OFFICES, START, SUSPENDED, TITLE, Term,
};
use fasti_policy::{amendments, display, marks, text};
use fasti_replication::log::graph::Index;
use fasti_replication::log::row::{Rejection, Verdict};
use fasti_replication::statement::Role;
use jiff::civil::Date;
use serde_json::Value;

use super::offices::{Office, Offices};
use crate::model::{
    ChangedTerm, Compliance, FlagView, KeyReplacement, OfficeDuties, PeriodView, PolicyRefusal,
    ReportDetail, SignOffRecord, UncheckedApproval,
};
use crate::query::views::{reasons, terms};
use crate::state::approvals::What;
use crate::state::calendars::documents::edit_of;
use crate::state::rules::adoption::{Scope, approvals_in};
use crate::state::rules::conflicts::outdated;
use crate::state::rules::history::{self, signature};
use crate::state::rules::lifecycle::released;
use crate::state::rules::record::PolicyRecord;
use crate::state::rules::record::adopted::Adopted;
use crate::state::rules::record::sign_offs::Signed;

/// The number of flags that a report lists for a policy. It keeps the newest.
const FLAGS_MAX: usize = 100;

pub(super) fn of(
    record: &PolicyRecord<'_>,
    offices: &Offices<'_>,
    day: Date,
    detail: ReportDetail,
) -> Compliance {
    let (scope, timeline, requests) =
        (record.scope, record.timeline(), Request::all(terms::stated(record)));
    let edits = scope.edits(&record.uid);
    // A policy that was entered after an office closed never bound it.
    let was_open = |office: &&Office| {
        office
            .removal
            .zip(edits.first())
            .is_none_or(|(removal, first)| !scope.precedes(removal, *first))
    };
    let members = Vec::from_iter(offices.counted().filter(was_open).map(|office| office.origin));
    let is_full = detail == ReportDetail::Full;
    let has_periods = detail != ReportDetail::Overview;
    let has_warnings = detail != ReportDetail::Schedule;
    let detailed = has_periods.then(|| timeline.periods_among(&members));
    let (mut rows, mut former_offices) = (Vec::new(), Vec::new());
    for office in offices
        .counted()
        .filter(was_open)
        .filter(|office| has_periods || !offices.is_closed(office))
    {
        let (origin, own) = (&office.origin, Vec::from_iter(record.sign_offs(office.origin, day)));
        let duty = |request: &Request| record.duty(*origin, request, day);
        if timeline.is_reported_for(origin) || !own.is_empty() {
            let duties = Vec::from_iter(requests.iter().filter(|_| !office.is_auditor).map(duty));
            let unanswered = (duties.iter())
                .filter(|duty| matches!(duty.state, DutyState::Overdue | DutyState::Open));
            let list = if offices.is_closed(office) { &mut former_offices } else { &mut rows };
            list.push(OfficeDuties {
                office: office.newest_key,
                name: scope.log.name_of(&office.newest_key),
                auditor: office.is_auditor,
                standing: timeline.standing(origin, day),
                timeline: match &detailed {
                    Some(common) if *common != timeline.periods(origin) => {
                        let periods = terms::timeline(record, &[*origin]).into_iter();
                        periods
                            .map(|period| PeriodView {
                                changes: Vec::new(),
                                paragraphs: Vec::new(),
                                ..period
                            })
                            .collect()
                    }
                    _ => Vec::new(),
                },
                next_due: unanswered.map(|duty| &duty.due).min().cloned(),
                duties,
                sign_offs: sign_offs(record, &own, &requests, detail),
            });
        }
    }
    let next_due = rows.iter().filter_map(|row| row.next_due.clone()).min().or_else(|| {
        let last = rows.iter().filter_map(|row| row.duties.last());
        let due = last.map(|duty| duty.due.clone()).min();
        due.or_else(|| requests.first().map(|request| request.due.to_string()))
    });
    let versions = record.versions().listed.iter().filter(|_| is_full);
    let status = scope.rules.has_stages.then(|| record.stage_view());
    Compliance {
        stage: status.map(|status| status.stage),
        change_pending: status.is_some_and(|status| status.pending),
        basis: None,
        adopted_version: None,
        revoked: None,
        latest: record.versions().latest,
        version_terms: versions.map(|version| schedule_terms(&version.content, day)).collect(),
        former_offices,
        next_due,
        amendments: amendments::all(terms::stated(record)).keys().map(Date::to_string).collect(),
        day: day.to_string(),
        time_zone: terms::zone_name(scope),
        title: record.title_in(terms::stated(record), day).unwrap_or_default().to_owned(),
        standing: timeline.standing_among(&members, day),
        content: match detail {
            ReportDetail::Full => amendments::on(terms::stated(record), day),
            ReportDetail::Overview | ReportDetail::Schedule => {
                original_terms(terms::stated(record), day)
            }
        },
        fields: if has_periods {
            terms::fields_on(record, day, &terms::payload(record, day))
        } else {
            Vec::new()
        },
        changed_terms: if is_full { changed_terms(record) } else { Vec::new() },
        timeline: if has_periods { terms::timeline(record, &members) } else { Vec::new() },
        version_numbers: if has_periods { record.versions().numbers(scope) } else { Vec::new() },
        version_effects: Vec::new(),
        offices: rows,
        flags: if has_warnings { flags(record, &edits) } else { Vec::new() },
        conflicts: if has_warnings { conflicts(record, &edits) } else { Vec::new() },
        key_replacements: if has_warnings { key_replacements(record) } else { Vec::new() },
        evidence_keys: BTreeMap::new(),
        refusals: if is_full { refusals(record) } else { Vec::new() },
        reasons: if is_full { reasons::all(record) } else { Vec::new() },
        without_four_eyes: if is_full { without_four_eyes(record) } else { Vec::new() },
    }
}

/// Adds the facts that bundles of release 0.5 and earlier lack.
pub(super) fn add_adoption(compliance: &mut Compliance, record: &PolicyRecord<'_>) {
    compliance.basis = Some(released::basis(&record.lifecycle));
    let version = record.adopted().and_then(Adopted::version);
    compliance.adopted_version = version.map(|version| version.digest.clone());
    compliance.revoked = record.revocations().first().map(|at| signature(record.scope.log, *at));
}

/// See [`Compliance::version_terms`].
fn schedule_terms(content: &Object, day: Date) -> Object {
    let begun = amendments::begun(content, day);
    let value = |term: &Term| {
        let amended = begun.values().rev().find_map(|fields| fields.get(term.name));
        amended.or_else(|| term.value(content)).filter(|value| !value.is_null()).cloned()
    };
    let terms = [START, END, MEETING, DEADLINES]
        .iter()
        .filter_map(|term| Some((term.member.to_owned(), value(term)?)));
    Object::from_iter([
        (TITLE.name.to_owned(), value(&TITLE).unwrap_or_default()),
        (Policy::FIELD.to_owned(), Value::Object(terms.collect())),
    ])
}

/// The terms in which the working copy differs from the approved version.
fn changed_terms(record: &PolicyRecord<'_>) -> Vec<ChangedTerm> {
    let view = record.view();
    match view.approved.first() {
        Some(old) if view.changed => terms::changes(record.scope, &old.content, &view.content),
        _ => Vec::new(),
    }
}

/// The rejections and revocations, oldest first.
fn refusals(record: &PolicyRecord<'_>) -> Vec<PolicyRefusal> {
    let mut all = Vec::new();
    for (at, statement) in &record.statements.said {
        let (version, reason) = match &statement.what {
            What::Withdrawn => (None, String::new()),
            What::Rejected { content, reason } => (Some(content.version()), reason.clone()),
            _ => continue,
        };
        let by = signature(record.scope.log, *at);
        all.push(PolicyRefusal { by, version, reason, effects: Effects::default() });
    }
    all.sort_by_key(|refusal| (refusal.by.time, refusal.by.entry));
    all
}

/// The approvals that were given while authors could approve their own changes.
fn without_four_eyes(record: &PolicyRecord<'_>) -> Vec<UncheckedApproval> {
    let scope = record.scope;
    let log = scope.log;
    let graph = log.graph();

    let unchecked = |approval: Index| {
        let was_valid = |setting: Index| match graph.node(setting).verdict {
            // The approving node obeyed the setting until it learned of the admin's removal.
            Verdict::Rejected(Rejection::Removed) => {
                !log.roster().is_removed_under(graph, &graph.author(setting), &[approval])
            }
            verdict => verdict == Verdict::Accepted,
        };
        let applied = |setting| scope.precedes(setting, approval) && was_valid(setting);
        let setting = scope.calendars.approvals().four_eyes_disabled_by(graph, applied)?;
        Some(UncheckedApproval {
            by: signature(log, approval),
            disabled_by: signature(log, setting),
        })
    };
    let mut all = Vec::from_iter(approvals_in(&record.statements).filter_map(unchecked));
    all.sort_by_key(|approval| (approval.by.time, approval.by.entry));
    all
}

fn key_replacements(record: &PolicyRecord<'_>) -> Vec<KeyReplacement> {
    let (log, mut all) = (record.scope.log, Vec::new());
    for (&at, &key) in log.roster().replacements() {
        if (record.scope.includes)(at) && log.roster().is_admitted(&key) {
            let (office, name) = (log.roster().identity(&key).first_key(), log.name_of(&key));
            all.push(KeyReplacement { office, name, key, by: signature(log, at) });
        }
    }
    all.sort_by_key(|replacement| (replacement.by.time, replacement.by.entry));
    all
}

/// A schedule only counts the offices that have signed off, so it gets each one's last valid sign-off.
fn sign_offs(
    record: &PolicyRecord<'_>,
    own: &[&Signed],
    requests: &[Request],
    detail: ReportDetail,
) -> Vec<SignOffRecord> {
    let view = |signed: &&Signed| sign_off(record, signed, requests);
    if detail == ReportDetail::Schedule {
        return Vec::from_iter(own.iter().rfind(|signed| signed.retraction.is_none()).map(view));
    }
    own.iter().map(view).collect()
}

fn sign_off(record: &PolicyRecord<'_>, signed: &Signed, requests: &[Request]) -> SignOffRecord {
    let (log, versions) = (record.scope.log, record.versions());
    SignOffRecord {
        by: signature(log, signed.at),
        version: versions.signed(signed).map(|position| versions.listed[position].digest.clone()),
        requests: requests
            .iter()
            .filter(|request| record.answers(signed, request))
            .map(Request::name)
            .collect(),
        note: signed.note.clone(),
        retracted: signed.retraction.as_ref().map(|(at, _)| signature(log, *at)),
        retraction_note: signed.retraction.as_ref().and_then(|(_, note)| note.clone()),
    }
}

/// The published edits that an auditor should review: those that are concurrent with a setting that requires approvals, and
/// those by which an office that neither created the policy nor approves changed whom it binds, or when.
fn flags(record: &PolicyRecord<'_>, edits: &[Index]) -> Vec<FlagView> {
    let scope = record.scope;
    let log = scope.log;
    let graph = log.graph();
    let requirements = scope.calendars.settings().requirements();
    let requirements =
        Vec::from_iter(requirements.filter(|at| (scope.includes)(*at) && log.is_accepted(*at)));
    let has_one_author = || edits.iter().all(|at| graph.author(*at) == graph.author(edits[0]));
    if requirements.is_empty() && has_one_author() {
        return Vec::new();
    }

    let flag = |at: Index| {
        let concurrent = requirements.iter().any(|setting| log.is_concurrent(at, &[*setting]));
        let is_outsider = log.origin_of(at) != log.origin_of(edits[0])
            && !log.roster().had_role(graph, at, Role::Approver);
        if !concurrent && !is_outsider {
            return None;
        }

        let edit = edit_of(graph, at)?;
        let written =
            edit.fields.iter().filter(|(path, leaf)| leaf.is_some() || !marks::is_mark(path));
        let paths = written.map(|(path, _)| path);
        let fields = labels(paths.filter(|path| concurrent || changes_duty(path)));
        (!fields.is_empty()).then(|| FlagView { by: signature(log, at), fields, concurrent })
    };

    let newest_first = record.published_edits().into_iter().rev();
    let mut flags = Vec::from_iter(newest_first.filter_map(flag).take(FLAGS_MAX));
    flags.reverse();
    flags
}

/// Whether a field decides which offices a policy binds, or when.
fn changes_duty(path: &str) -> bool {
    let terms = [OFFICES.name, DUE.name, START.name, END.name, SUSPENDED.name];
    path == "status"
        || marks::removal(path).is_some()
        || Term::at(path).is_some_and(|term| terms.contains(&term.name))
}

/// The labels of the terms that have an open conflict.
fn conflicts(record: &PolicyRecord<'_>, edits: &[Index]) -> Vec<String> {
    let Scope { log, calendars, includes, .. } = record.scope;
    if edits.is_sorted_by(|a, b| record.scope.precedes(*a, *b)) {
        return Vec::new();
    }
    let mut paths = history::contested_at(log, calendars, &record.uid, includes);
    let found = outdated::find(record.scope, &record.uid).into_iter();
    let found = found.filter(|found| {
        let needs_selections = found.is_stay() || found.kind() == outdated::Kind::LostMove;
        record.scope.rules.has_selections || !needs_selections
    });
    paths.extend(found.map(|found| found.path()));
    labels(paths.iter())
}

/// The terms, the status and a day's text, without the cost of copying amendments and documents.
fn original_terms(content: &Object, day: Date) -> Object {
    let member = |(name, value): (&String, &Value)| (name.clone(), value.clone());
    let mut brief: Object = content
        .iter()
        .filter(|(name, _)| ["@type", "status", "progress"].contains(&name.as_str()))
        .map(member)
        .collect();
    if let Some(Value::Object(terms)) = content.get(Policy::FIELD) {
        let terms = terms.iter().filter(|(name, _)| *name != AMENDMENTS.member).map(member);
        brief.insert(Policy::FIELD.into(), Value::Object(terms.collect()));
    }
    let amended = amendments::begun(content, day)
        .into_values()
        .rev()
        .find_map(|fields| fields.get(text::FIELD));
    brief.insert(
        text::FIELD.into(),
        amended.map_or_else(|| text::of(content), Value::as_str).into(),
    );
    brief
}

fn labels<'a>(paths: impl Iterator<Item = &'a String>) -> Vec<String> {
    let label = |path: &String| display::path_label(path);
    BTreeSet::from_iter(paths.filter_map(label)).into_iter().collect()
}
