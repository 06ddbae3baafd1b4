//! A policy's terms and timeline for one office, and the network's settings for policies.

use std::borrow::Cow;

use fasti_base::actor::Actor;
use fasti_base::error::Object;
use fasti_base::ids::OfficeIdentity;
use fasti_events::event;
use fasti_events::place::CALENDAR;
use fasti_events::policy_terms::Policy;
use fasti_model::{
    ApprovalView, ChangedTerm, DatedPolicy, FieldView, PendingChange, PeriodView,
    PolicySettingsView, TakeOver, TermsView,
};
use fasti_policy::effects::Difference;
use fasti_policy::fields::{DEADLINES, ID};
use fasti_policy::timeline::Period;
use fasti_policy::{self as policy, Standing, amendments, display, paragraphs, text};
use fasti_state::present::Outlet;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::{outdated, rejected};
use fasti_state::rules::record::adopted::Adopted;
use fasti_state::rules::record::pending::Change;
use fasti_state::rules::record::{PolicyRecord, approval};
use fasti_state::rules::{four_eyes, history, office_names};
use jiff::civil::Date;

/// `now` is a Unix time in milliseconds.
pub fn settings(scope: Scope<'_>, now: i64) -> PolicySettingsView {
    let graph = scope.state.log.graph();
    let calendars = scope.state.calendars;
    let time_zone = zone_name(scope);
    let require_approval = calendars.settings().requires_approval(graph, scope.includes);
    let four_eyes = calendars.approvals().is_four_eyes_on(graph);

    PolicySettingsView {
        etag: format!("{time_zone}:{}{}", u8::from(require_approval), u8::from(four_eyes)),
        time_zone,
        today: scope.day_at(now).to_string(),
        require_approval,
        four_eyes,
        _non_exhaustive: (),
    }
}

/// The approval state, and the terms for an office on a day.
pub fn dated(
    record: PolicyRecord<'_>,
    actor: &Actor,
    office: &OfficeIdentity,
    day: Date,
) -> DatedPolicy {
    let PolicyRecord { scope, today, .. } = record;
    let policy = record.view();
    let has_first_day = record.timeline().first > Date::MIN;
    let terms = has_first_day.then(|| view(&record, &policy.policy, office, day));
    let discarded = approval::discarded(&record);

    // Compare the working copy with the adopted version, and with the closest proposal.
    let base = comparison_base(&record);
    let changed_terms = base.map(|base| changes(scope, base, &policy.content)).unwrap_or_default();
    let proposals = policy.proposed.iter().map(|old| changes(scope, &old.content, &policy.content));
    let changed_since_proposal = proposals.min_by_key(Vec::len).unwrap_or_default();

    // An approved version is already part of the policy's view.
    let is_edited = policy.changed
        || !changed_terms.is_empty()
        || base.is_some_and(|base| policy::effects::differs(base, &policy.content));
    let adopted =
        if is_edited && policy.approved.is_empty() { published_version(&record) } else { None };

    let approval = record.adopted().and_then(Adopted::approval);
    let former_approval = match approval {
        Some(at) if policy.approved.is_empty() => Some(history::signature(scope.state.log, at)),
        _ => None,
    };

    let is_amended = !amendments::begun(&policy.content, today).is_empty();
    let content_today = is_amended.then(|| amendments::on(&policy.content, today));
    let outdated_amendment = blocking_amendment(&record).map(|day| day.to_string());
    let pending_changes = separate_changes(&record);
    let status = record.stage_view();
    let retracted_by = approval::retraction(&record);

    DatedPolicy {
        policy: super::policies::view(record, actor),
        stage: status.stage,
        change_pending: status.pending,
        terms,
        adopted,
        former_approval,
        content_today,
        discarded,
        outdated_amendment,
        pending_changes,
        changed_terms,
        changed_since_proposal,
        reasons: Vec::new(),
        collisions: Vec::new(),
        created_by: None,
        retracted_by,
        take_over: None,
        revision: None,
        rights: None,
    }
}

/// The other users' work that the actor would take over by proposing the policy with its ETag.
pub fn take_over(record: &PolicyRecord<'_>, actor: &Actor) -> Option<TakeOver> {
    let scope = record.scope;
    let offered = four_eyes::take_over::offered(record, actor);
    if offered.is_empty() {
        return None;
    }

    // A later edit of a text repeats the others' words, so it is left out too.
    let edits = &offered - &record.statements.accepted.keys().copied().collect();
    let is_earlier = |at| !edits.iter().any(|edit| scope.precedes(*edit, at));
    let earlier = scope.fields(&record.uid, is_earlier).unwrap_or_default();

    let whole = earlier.is_empty();
    let content = &record.view().content;
    Some(TakeOver {
        authors: approval::authors(scope.state.log, offered.into_iter()),
        whole,
        changes: if whole {
            all(scope, content)
        } else {
            changes(scope, &event::unflatten(&earlier), content)
        },
    })
}

/// The adopted version with which to compare the working copy. `None` unless a change is pending or the policy was refused.
fn comparison_base<'r>(record: &'r PolicyRecord<'_>) -> Option<&'r Object> {
    let policy = record.view();
    if !policy.changed && !record.lifecycle.is_refused() {
        return None;
    }
    let approved = policy.approved.first().map(|first| &first.content);
    approved.or(record.lifecycle.separate_content())
}

/// The adopted content, in the form of an approval without signatures.
fn published_version(record: &PolicyRecord<'_>) -> Option<ApprovalView> {
    let content = record.lifecycle.separate_content()?;
    Some(ApprovalView {
        version: fasti_replication::bodies::approval::version(
            &fasti_replication::bodies::approval::content(content),
        ),
        content: content.clone(),
        by: Vec::new(),
    })
}

/// The day of an amendment that lacks a concurrent change, or else of one that may have rejected passages.
fn blocking_amendment(record: &PolicyRecord<'_>) -> Option<Date> {
    let policy = record.view();
    match outdated::in_content(record.scope, &policy.uid, &policy.content).first() {
        Some(found) => Some(found.day),
        None => {
            rejected::find(record.scope, &policy.uid).into_iter().find_map(|found| found.amendment)
        }
    }
}

/// The pending changes that can be decided one by one. There are none in a dispute.
fn separate_changes(record: &PolicyRecord<'_>) -> Vec<PendingChange> {
    if !record.view().changed || record.view().disputed {
        return Vec::new();
    }
    record.pending().changes.iter().map(|change| pending_change(record, change)).collect()
}

/// One pending change, with its authors.
pub(super) fn pending_change(record: &PolicyRecord<'_>, change: &Change) -> PendingChange {
    PendingChange {
        name: change.name.clone(),
        label: change.label.clone(),
        after: change.after.clone(),
        by: approval::authors(record.scope.state.log, change.edits.iter().copied()),
        _non_exhaustive: (),
    }
}

/// The terms that differ between two versions, in words.
pub fn changes(scope: Scope<'_>, old: &Object, new: &Object) -> Vec<ChangedTerm> {
    let mut all = policy::differences(&scope.displayed(old), &scope.displayed(new));
    // A change that only stores an office's new name also needs approval.
    if all.is_empty() {
        all = policy::differences(old, new);
    }
    all.into_iter()
        .map(|Difference { label, field, from, until, before, after }| ChangedTerm {
            label,
            field: Some(field),
            from,
            until,
            before,
            after,
            _non_exhaustive: (),
        })
        .collect()
}

/// All terms of a version, as changes from none.
pub fn all(scope: Scope<'_>, version: &Object) -> Vec<ChangedTerm> {
    changes(scope, &defaults_in(version), version)
}

/// The members that every published policy has. They tell a reader nothing.
fn defaults_in(version: &Object) -> Object {
    let mut defaults = version.clone();
    defaults.retain(|name, value| match name.as_str() {
        "@type" => *value == "Event",
        "status" => *value == "confirmed",
        "showWithoutTime" => *value == true,
        CALENDAR => *value == policy::POLICIES,
        _ => false,
    });
    // Only in a policy do these members have the same labels.
    defaults.insert(Policy::FIELD.into(), Object::new().into());
    defaults
}

/// The terms and the standing for an office on a day. `id` is the policy's ID.
pub fn view(record: &PolicyRecord<'_>, id: &str, office: &OfficeIdentity, day: Date) -> TermsView {
    let scope = record.scope;
    let payload = payload(record, day);
    let adopted_later = adoption_after(record, day);
    let mut notes = Vec::from_iter(deadline_note(record, day));
    if let Some(adopted) = adopted_later {
        notes.push(format!(
            "this version was adopted on {adopted}, after {day}; for the terms as known then, use --as-of {day}"
        ));
    }

    // Otherwise a new office with a removed one's name would read that it is listed, and that the policy does not apply to it.
    let shown = display::with_office_names(stated(record), |key| {
        office_names::distinct_name(scope.state.log, key)
    });

    TermsView {
        policy: id.to_owned(),
        office: scope.state.log.current_name(&office.first_key()),
        on: day.to_string(),
        time_zone: zone_name(scope),
        stage: record.stage(),
        standing: record.timeline().standing(office, day),
        disputed: record.reviewed().is_some_and(|view| view.disputed),
        fields: fields_as_shown(shown, day, &payload),
        adopted_later: adopted_later.map(|adopted| adopted.to_string()),
        notes,
        payload,
        timeline: timeline(record, &[*office]),
    }
}

/// The day of the adopted version's approval or last edit, if it follows `day`.
///
/// A correction also changes past days. If June's correction raises a limit to 200, the terms for March say 200 too.
fn adoption_after(record: &PolicyRecord<'_>, day: Date) -> Option<Date> {
    if day >= record.today {
        return None;
    }
    let scope = record.scope;
    let adopted = match record.adopted()?.approval() {
        Some(approval) => scope.day_of(approval),
        None => {
            let mut edits = record.published_edits();
            edits.sort_by_key(|at| scope.state.log.graph().node(*at).time);
            scope.day_of(
                edits.into_iter().rfind(|at| !history::only_sets_type(scope.state.log, *at))?,
            )
        }
    };
    (adopted > day).then_some(adopted)
}

/// Deadlines have one value for all days, so a past day shows later ones, and lacks those that were removed since.
fn deadline_note(record: &PolicyRecord<'_>, day: Date) -> Option<String> {
    let had_deadlines = || {
        let is_deadline = |path: &str| DEADLINES.rest_of(path).is_some();
        !record.scope.edits_matching(&record.uid, |edit| edit.paths().any(is_deadline)).is_empty()
    };
    if day >= record.today {
        return None;
    }
    if DEADLINES.value(stated(record)).is_none() && !had_deadlines() {
        return None;
    }

    let known = match record.today == record.scope.state.calendars.today() {
        true => "today's".to_owned(),
        false => format!("those of {}", record.today),
    };
    Some(format!(
        "deadlines are never dated, so these terms have {known}; ask as of {day} for the deadlines known then"
    ))
}

/// The content that a policy's terms, report and duties describe.
///
/// Editors also read the terms of a draft, which no calendar shows. An output with this content must therefore give the stage
/// or the standing too.
pub fn stated<'r>(record: &'r PolicyRecord<'_>) -> &'r Object {
    match record.version(Outlet::Agenda) {
        Some(effective) => effective,
        None => record.working().event.object(),
    }
}

/// The terms on a day, as the publisher's fields.
pub fn payload(record: &PolicyRecord<'_>, day: Date) -> Object {
    let content = stated(record);
    let amended = (!amendments::all(content).is_empty()).then(|| amendments::on(content, day));
    policy::published(amended.as_ref().unwrap_or(content)).unwrap_or_default()
}

/// The IANA name of the network's time zone within the scope.
pub fn zone_name(scope: Scope<'_>) -> String {
    scope
        .state
        .calendars
        .settings()
        .zone(scope.state.log.graph(), scope.includes)
        .name()
        .replace("Etc/UTC", "UTC")
}

/// A day's [`payload`] as text.
pub fn fields_on(record: &PolicyRecord<'_>, day: Date, payload: &Object) -> Vec<FieldView> {
    fields_as_shown(record.scope.displayed(stated(record)), day, payload)
}

/// `shown` is the policy with the names under which its offices are displayed.
fn fields_as_shown(shown: Cow<'_, Object>, day: Date, payload: &Object) -> Vec<FieldView> {
    match shown {
        Cow::Borrowed(_) => fields(payload),
        // An office in the terms was renamed. The payload keeps the stored name, and the text shows the current one.
        Cow::Owned(renamed) => {
            fields(&policy::published(&amendments::on(&renamed, day)).unwrap_or_default())
        }
    }
}

fn fields(payload: &Object) -> Vec<FieldView> {
    let fields =
        payload.iter().filter(|(name, _)| *name != ID.name).map(|(name, value)| FieldView {
            name: name.clone(),
            label: display::label(name).to_owned(),
            text: display::describe(name, value),
        });
    fields.collect()
}

/// The policy's periods, each with the amendments that begin it. A period has the most binding standing among the offices.
pub fn timeline(record: &PolicyRecord<'_>, offices: &[OfficeIdentity]) -> Vec<PeriodView> {
    let content = record.scope.displayed(stated(record));
    let mut amendments = amendments::all(&content).into_iter().peekable();
    // The policy's text in the preceding period.
    let mut wording = text::of(stated(record)).unwrap_or_default();

    let mut periods = Vec::new();
    for Period { from, until, standing } in record.timeline().periods_among(offices) {
        // A period without a first day cannot be shown.
        if from == Date::MIN {
            continue;
        }

        // The amendments that have begun since the preceding period.
        let begun =
            Vec::from_iter(std::iter::from_fn(|| amendments.next_if(|(day, _)| *day <= from)));
        let changes = begun.iter().flat_map(|(_, fields)| policy::amended_fields(fields)).collect();
        let mut paragraphs = Vec::new();
        if let Some(new) = begun.iter().rev().find_map(|&(_, fields)| fields.get(text::FIELD)) {
            if let Some(new) = new.as_str() {
                paragraphs = paragraphs::changed(wording, new);
            }
            wording = new.as_str().unwrap_or_default();
        }

        let successor = match standing {
            Standing::Superseded => {
                offices.iter().find_map(|office| record.timeline().successor(office, from))
            }
            _ => None,
        };
        periods.push(PeriodView {
            paragraphs,
            from: from.to_string(),
            until: until.map(|day| day.to_string()),
            standing,
            superseded_by: successor.map(|successor| successor.id.clone()),
            amendments: begun.iter().map(|(day, _)| day.to_string()).collect(),
            changes: fields(&changes),
        });
    }
    periods
}
