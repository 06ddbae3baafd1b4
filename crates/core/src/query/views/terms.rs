//! A policy's terms and timeline for one office, and the network's settings for policies.

use jiff::civil::Date;

use crate::base::error::Object;
use crate::base::ids::OfficeIdentity;
use crate::model::{
    ApprovalView, DatedPolicy, FieldView, PeriodView, PolicySettingsView, PolicyView, TermsView,
};
use crate::policy::fields::ID;
use crate::policy::timeline::Period;
use crate::policy::{self, Standing, amendments, display, paragraphs, text};
use crate::state::approvals;
use crate::state::rules::adoption::Scope;
use crate::state::rules::conflicts::outdated;
use crate::state::rules::policies;
use crate::state::rules::timelines::Adopted;

/// `now` is a Unix time in milliseconds.
pub(crate) fn settings(scope: Scope<'_>, now: i64) -> PolicySettingsView {
    PolicySettingsView {
        time_zone: zone_name(scope),
        today: scope.day_at(now).to_string(),
        require_approval: scope
            .calendars
            .settings()
            .requires_approval(scope.log.graph(), scope.includes),
    }
}

/// Adds the terms for this office today.
pub(crate) fn dated(scope: Scope<'_>, policy: PolicyView) -> DatedPolicy {
    let today = scope.calendars.today();
    let adopted = Adopted::of(scope, &policy.uid, &policy.content, today);
    let terms = (adopted.timeline.first > Date::MIN)
        .then(|| view(scope, &policy.policy, &adopted, &scope.log.origin(), today));
    let discarded = policies::discarded(scope, &policy, &adopted.adoption);
    let is_revoked = adopted.adoption.is_revoked;
    let is_edited = |content: &Object| {
        policy.changed || is_revoked && !display::differences(content, &policy.content).is_empty()
    };
    let adopted = adopted
        .adoption
        .content
        .filter(|content| policy.approved.is_empty() && is_edited(content))
        .map(|content| ApprovalView {
            version: approvals::version(&approvals::content(&content)),
            content,
            by: Vec::new(),
        });
    let is_amended = !amendments::begun(&policy.content, today).is_empty();
    let content_today = is_amended.then(|| amendments::on(&policy.content, today));
    let conflicts = outdated::in_content(scope, &policy.uid, &policy.content);
    let outdated_amendment = conflicts.first().map(|found| found.day.to_string());
    DatedPolicy { policy, terms, adopted, content_today, discarded, outdated_amendment }
}

pub(crate) fn view(
    scope: Scope<'_>,
    id: &str,
    adopted: &Adopted<'_>,
    office: &OfficeIdentity,
    day: Date,
) -> TermsView {
    let payload = payload(adopted, day);
    TermsView {
        policy: id.to_owned(),
        office: scope.log.current_name(&office.first_key()),
        on: day.to_string(),
        time_zone: zone_name(scope),
        standing: adopted.timeline.standing(office, day),
        fields: fields(&payload),
        payload,
        timeline: timeline(adopted, &[*office]),
    }
}

pub(crate) fn payload(adopted: &Adopted<'_>, day: Date) -> Object {
    policy::published(&amendments::on(adopted.content(), day)).unwrap_or_default()
}

pub(crate) fn zone_name(scope: Scope<'_>) -> String {
    scope
        .calendars
        .settings()
        .zone(scope.log.graph(), scope.includes)
        .name()
        .replace("Etc/UTC", "UTC")
}

pub(crate) fn fields(payload: &Object) -> Vec<FieldView> {
    let fields =
        payload.iter().filter(|(name, _)| *name != ID.name).map(|(name, value)| FieldView {
            name: name.clone(),
            label: display::label(name).to_owned(),
            text: display::describe(name, value),
        });
    fields.collect()
}

/// Each period has the most binding standing among the offices.
pub(crate) fn timeline(adopted: &Adopted<'_>, offices: &[OfficeIdentity]) -> Vec<PeriodView> {
    let mut amendments = amendments::all(adopted.content()).into_iter().peekable();
    let mut wording = text::of(adopted.content()).unwrap_or_default();
    let view = |Period { from, until, standing }| {
        let begun =
            Vec::from_iter(std::iter::from_fn(|| amendments.next_if(|(day, _)| *day <= from)));
        let successor = offices
            .iter()
            .find_map(|office| adopted.timeline.successor(office, from))
            .filter(|_| standing == Standing::Superseded);
        let amended = begun.iter().rev().find_map(|&(_, fields)| fields.get(text::FIELD));
        let paragraphs = amended.map_or_else(Vec::new, |new| {
            let old = std::mem::replace(&mut wording, new.as_str().unwrap_or_default());
            new.as_str().map(|new| paragraphs::changed(old, new)).unwrap_or_default()
        });
        PeriodView {
            paragraphs,
            from: from.to_string(),
            until: until.map(|day| day.to_string()),
            standing,
            superseded_by: successor.map(|successor| successor.id.clone()),
            amendments: begun.iter().map(|(day, _)| day.to_string()).collect(),
            changes: fields(
                &begun.iter().flat_map(|(_, fields)| policy::amended_fields(fields)).collect(),
            ),
        }
    };
    adopted
        .timeline
        .periods_among(offices)
        .into_iter()
        .filter(|period| period.from > Date::MIN)
        .map(view)
        .collect()
}
