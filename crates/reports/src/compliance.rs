//! Builds a policy's [`Compliance`]: where it binds on the report's day, and which sign-offs are due.
//!
//! The *stated* content is the one that the report describes: the adopted version if there is one, and else the proposal or draft.
//!
//! The [`ReportDetail`] selects the parts, because each has a cost:
//!
//! | Part | Overview | Schedule | Full |
//! |---|---|---|---|
//! | Standing, conflicts, and the current offices' [`duties`] | yes | yes | yes |
//! | The [`course`] of standings | yes | | |
//! | Periods, the day's terms, and former offices | | yes | yes |
//! | The other [`warnings`] | yes | | yes |
//! | History: each version's terms, the reasons, and the [`decisions`] to audit | | | yes |

mod course;
mod decisions;
mod duties;
mod warnings;

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_events::policy_terms::Policy;
use fasti_model::{ChangedTerm, Compliance, Course, ReportDetail};
use fasti_policy::fields::{AMENDMENTS, DEADLINES, END, MEETING, START, TITLE, Term};
use fasti_policy::{amendments, text};
use fasti_query::views::{reasons, terms};
use fasti_replication::log::graph::Index;
use fasti_state::rules::history::signature;
use fasti_state::rules::lifecycle::released;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::record::adopted::Adopted;
use jiff::civil::Date;
use serde_json::Value;

use crate::offices::{Office, Offices};

/// The caller adds the parts that need the versions' evidence, and those that older bundles lack.
pub(crate) fn of(
    record: &PolicyRecord<'_>,
    offices: &Offices<'_>,
    day: Date,
    detail: ReportDetail,
) -> Compliance {
    let scope = record.scope;
    let content = terms::stated(record);
    let edits = scope.edits(&record.uid);

    let open_offices = open_offices(record, offices, &edits);
    let members = Vec::from_iter(open_offices.iter().map(|office| office.origin));

    let builder = duties::Builder::new(record, offices, &members, day, detail);
    let table = builder.table(open_offices.into_iter());
    let stage = scope.rules.has_stages.then(|| record.stage_view());
    let mut compliance = Compliance {
        day: day.to_string(),
        time_zone: terms::zone_name(scope),
        title: record.title_in(content, day).unwrap_or_default().to_owned(),
        stage: stage.map(|view| view.stage),
        change_pending: stage.is_some_and(|view| view.pending),
        standing: record.timeline().standing_among(&members, day),
        latest: record.versions().latest,
        content: match detail {
            ReportDetail::Full => amendments::on(content, day),
            ReportDetail::Overview | ReportDetail::Schedule => brief_content(content, day),
        },
        amendments: amendments::all(content).keys().map(Date::to_string).collect(),
        offices: table.current,
        former_offices: table.former,
        next_due: table.next_due,
        conflicts: warnings::conflicts(record, &edits),
        always_counts_sign_offs: !scope.rules.has_office_notes,

        // Set below, if the detail includes them.
        course: Course::default(),
        fields: Vec::new(),
        timeline: Vec::new(),
        version_numbers: Vec::new(),
        flags: Vec::new(),
        key_replacements: Vec::new(),
        version_terms: Vec::new(),
        changed_terms: Vec::new(),
        refusals: Vec::new(),
        reasons: Vec::new(),
        without_four_eyes: Vec::new(),
        taken_over: BTreeMap::new(),

        // Set by the caller.
        basis: None,
        adopted_version: None,
        revoked: None,
        confirmations: Vec::new(),
        unapproved_at: Vec::new(),
        version_effects: Vec::new(),
        evidence_keys: BTreeMap::new(),
    };

    if detail == ReportDetail::Overview {
        compliance.course = course::among(record, &members);
    } else {
        compliance.fields = terms::fields_on(record, day, &terms::payload(record, day));
        compliance.timeline = terms::timeline(record, &members);
        compliance.version_numbers = record.versions().numbers(scope);
    }
    if detail != ReportDetail::Schedule {
        compliance.flags = warnings::flags(record, &edits);
        compliance.key_replacements = warnings::key_replacements(scope);
    }
    if detail == ReportDetail::Full {
        add_history(&mut compliance, record, day);
    }
    compliance
}

/// A policy that was entered after an office closed never bound it.
fn open_offices<'o>(
    record: &PolicyRecord<'_>,
    offices: &'o Offices<'_>,
    edits: &[Index],
) -> Vec<&'o Office> {
    let was_open = |office: &&Office| match (office.removal, edits.first()) {
        (Some(removal), Some(first_edit)) => !record.scope.precedes(removal, *first_edit),
        _ => true,
    };
    offices.counted().filter(was_open).collect()
}

/// Adds the facts that bundles of release 0.5 and earlier lack.
pub(crate) fn add_adoption(compliance: &mut Compliance, record: &PolicyRecord<'_>) {
    compliance.basis = Some(released::basis(&record.lifecycle));
    let version = record.adopted().and_then(Adopted::version);
    compliance.adopted_version = version.map(|version| version.digest.clone());
    compliance.revoked =
        record.revocations().first().map(|at| signature(record.scope.state.log, *at));
}

fn add_history(compliance: &mut Compliance, record: &PolicyRecord<'_>, day: Date) {
    let versions = record.versions().listed.iter();
    compliance.version_terms =
        versions.map(|version| version_terms(&version.content, day)).collect();
    compliance.changed_terms = changed_terms(record);
    compliance.refusals = decisions::refusals(record);
    compliance.reasons = reasons::all(record);
    compliance.without_four_eyes = decisions::without_four_eyes(record);
    if record.scope.rules.has_take_overs {
        compliance.taken_over = decisions::taken_over(record);
    }
}

/// A version's title, days, meeting and deadlines on a day, in the form of an event.
fn version_terms(content: &Object, day: Date) -> Object {
    let begun = amendments::begun(content, day);
    let value_on_day = |term: &Term| {
        let amended = begun.values().rev().find_map(|fields| fields.get(term.name));
        let value = amended.or_else(|| term.value(content))?;
        // An amendment clears a term with null.
        (!value.is_null()).then(|| value.clone())
    };

    let mut terms = Object::new();
    for term in &[START, END, MEETING, DEADLINES] {
        if let Some(value) = value_on_day(term) {
            terms.insert(term.member.to_owned(), value);
        }
    }
    Object::from_iter([
        (TITLE.name.to_owned(), value_on_day(&TITLE).unwrap_or_default()),
        (Policy::FIELD.to_owned(), Value::Object(terms)),
    ])
}

/// Removes the typed members beside the wording of changes, which the report of a bundle from release 0.8 or earlier lacks.
pub(crate) fn remove_codes(compliance: &mut Compliance) {
    for term in &mut compliance.changed_terms {
        term.field = None;
        term.from = None;
        term.until = None;
    }

    let of_refusals = compliance.refusals.iter_mut().map(|refusal| &mut refusal.effects);
    for list in compliance.version_effects.iter_mut().chain(of_refusals) {
        list.effects.iter_mut().for_each(|effect| effect.codes.clear());
    }
}

/// The terms in which the working copy differs from the approved version.
fn changed_terms(record: &PolicyRecord<'_>) -> Vec<ChangedTerm> {
    let view = record.view();
    match view.approved.first() {
        Some(old) if view.changed => terms::changes(record.scope, &old.content, &view.content),
        _ => Vec::new(),
    }
}

/// The status, the original terms and a day's text, without the cost of copying amendments and documents.
fn brief_content(content: &Object, day: Date) -> Object {
    let mut brief = copy_members(content, |name| ["@type", "status", "progress"].contains(&name));
    if let Some(Value::Object(terms)) = content.get(Policy::FIELD) {
        let original = copy_members(terms, |name| name != AMENDMENTS.member);
        brief.insert(Policy::FIELD.into(), Value::Object(original));
    }

    brief.insert(text::FIELD.into(), text_on(content, day).into());
    brief
}

/// A version's text with the amendments that have begun by a day.
pub(crate) fn text_on(content: &Object, day: Date) -> Option<&str> {
    let begun = amendments::begun(content, day);
    match begun.into_values().rev().find_map(|fields| fields.get(text::FIELD)) {
        Some(amended) => amended.as_str(),
        None => text::of(content),
    }
}

fn copy_members(object: &Object, is_wanted: impl Fn(&str) -> bool) -> Object {
    let wanted = object.iter().filter(|(name, _)| is_wanted(name));
    wanted.map(|(name, value)| (name.clone(), value.clone())).collect()
}
