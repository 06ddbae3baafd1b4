//! Phrases for a policy's standing, timeline and sign-off duties, which the text, CSV and HTML reports share.
//!
//! A [`Compliance`] has a policy's facts on the report's day. A [`Section`] is one policy in the report, and a [`Naming`]
//! writes an author's name in the style of a format.

use fasti_model::command::{
    Compliance, DutyView, FlagView, KeyReplacement, OfficeDuties, ReasonView, SignOffRecord,
    UncheckedApproval,
};
use fasti_policy::{DutyState, StandingWords};

use super::wording::{Naming, Section, dated, reported, signer};
use super::{periods, times};

/// The fields that have their own line or column, and the text, which can be many pages long.
const NOT_LISTED: [&str; 6] =
    ["title", "start_date", "end_date", "fasti:meeting", "fasti:deadlines", "description"];

/// One line about a whole policy, such as "standing" and "in force on 2024-07-01 (UTC)".
pub(super) struct Fact {
    pub(super) label: &'static str,
    pub(super) phrase: String,
}

/// A policy's times, standing, terms and revocations.
pub(super) fn facts(section: Section<'_>) -> Vec<Fact> {
    let content = reported(section);
    let mut facts = Vec::from_iter(labeled("time", times::event_time(content)));
    facts.extend(labeled("repeats", times::recurrence(content)));
    facts.extend(labeled("meeting", times::meetings(content)));
    facts.extend(labeled("deadline", times::deadlines(content)));
    facts.extend(section.compliance.into_iter().flat_map(dated_facts));
    facts.extend(revocations(section));
    facts.extend(labeled("systems", periods::lines(section)));
    facts
}

/// The facts that depend on the report's day, and those that an auditor should review.
fn dated_facts(compliance: &Compliance) -> Vec<Fact> {
    let Compliance { standing, day, time_zone, fields, conflicts, .. } = compliance;
    let standing = compliance.standing_words().of(*standing);
    let mut facts =
        vec![Fact { label: "standing", phrase: format!("{standing} on {day} ({time_zone})") }];
    let fields = fields.iter().filter(|field| !NOT_LISTED.contains(&field.name.as_str()));
    facts.extend(labeled("term", fields.map(|field| format!("{}: {}", field.label, field.text))));

    let undecided = |field| format!("{field}: concurrent values await a decision");
    facts.extend(labeled("timeline", timeline(compliance)));
    facts.extend(labeled("reason", reasons(compliance, signer)));
    facts.extend(labeled("review", flags(compliance, signer)));
    facts.extend(labeled("four eyes", without_four_eyes(compliance, signer)));
    facts.extend(labeled("new key", key_replacements(compliance, signer)));
    facts.extend(labeled("conflict", conflicts.iter().map(undecided)));
    facts
}

fn labeled(
    label: &'static str,
    phrases: impl IntoIterator<Item = String>,
) -> impl Iterator<Item = Fact> {
    phrases.into_iter().map(move |phrase| Fact { label, phrase })
}

/// The reasons that users gave for their edits and decisions.
pub(super) fn reasons(compliance: &Compliance, naming: Naming) -> Vec<String> {
    let describe = |ReasonView { by, decision, withdrawal, reason, .. }: &ReasonView| {
        let act = decision.map_or("edited", |decision| decision.word(*withdrawal));
        format!("{act} by {} at {}: {reason:?}", naming(by), dated(by))
    };
    compliance.reasons.iter().map(describe).collect()
}

/// The cases in which an admin replaced an office's signing key.
pub(super) fn key_replacements(compliance: &Compliance, naming: Naming) -> Vec<String> {
    let describe = |KeyReplacement { name, key, by, .. }: &KeyReplacement| {
        format!("{} gave {name} the key {key} at {}", naming(by), dated(by))
    };
    compliance.key_replacements.iter().map(describe).collect()
}

/// The approvals that were given while the four-eyes rule, which requires a second person, was off.
pub(super) fn without_four_eyes(compliance: &Compliance, naming: Naming) -> Vec<String> {
    let describe = |UncheckedApproval { by, disabled_by, .. }: &UncheckedApproval| {
        let approval = format!("by {} at {}", naming(by), dated(by));
        let setting = format!("by {} at {}", naming(disabled_by), dated(disabled_by));
        format!("OFF for the approval {approval}: turned off {setting}")
    };
    compliance.without_four_eyes.iter().map(describe).collect()
}

pub(super) fn timeline(compliance: &Compliance) -> Vec<String> {
    compliance.timeline.iter().map(|period| period.line(compliance.standing_words())).collect()
}

/// The periods at one office. Empty if the office has the policy's timeline.
pub(super) fn own_timeline(office: &OfficeDuties, words: StandingWords) -> Vec<String> {
    office.timeline.iter().map(|period| period.line(words)).collect()
}

/// The edits that an auditor should review, each with the cause.
pub(super) fn flags(compliance: &Compliance, naming: Naming) -> Vec<String> {
    let describe = |FlagView { by, fields, concurrent, .. }: &FlagView| {
        let reason = match concurrent {
            true => "before it learned that approval is required",
            false => "but neither created the policy nor approves policies",
        };
        format!("{} changed {} at {}, {reason}", naming(by), fields.join(", "), dated(by))
    };
    compliance.flags.iter().map(describe).collect()
}

/// An office's sign-off requests, such as "request original due 2024-07-01: OVERDUE".
pub(super) fn duties(office: &OfficeDuties) -> Vec<String> {
    let describe = |DutyView { request, due, state, signed, .. }: &DutyView| {
        let state = match state {
            DutyState::Overdue | DutyState::Missed | DutyState::Late => {
                state.to_string().to_uppercase()
            }
            _ => state.to_string(),
        };
        let signed = signed.as_ref().map(|day| format!(" ({day})")).unwrap_or_default();
        format!("request {request} due {due}: {state}{signed}")
    };
    office.duties.iter().map(describe).collect()
}

/// Each sign-off with the wording that it covers, and its retraction.
pub(super) fn sign_offs(
    section: Section<'_>,
    office: &OfficeDuties,
    naming: Naming,
) -> Vec<String> {
    office.sign_offs.iter().map(|record| sign_off(section, office, record, naming)).collect()
}

fn sign_off(
    section: Section<'_>,
    office: &OfficeDuties,
    record: &SignOffRecord,
    naming: Naming,
) -> String {
    let mut parts = vec![match &record.version {
        Some(version) => format!("signed version {}", section.version_name(version, &record.by)),
        None => "signed an unlisted version".to_owned(),
    }];
    if !record.requests.is_empty() {
        parts.push(format!("for request {}", record.requests.join(", ")));
    }
    parts.push(format!("by {} at {}", naming(&record.by), dated(&record.by)));
    if let Some(note) = &record.note {
        parts.push(format!("with the note {note:?}"));
    }
    if let Some(by) = &record.retracted {
        parts.push(format!("and RETRACTED by {} at {}", naming(by), dated(by)));
    }
    if let Some(note) = &record.retraction_note {
        parts.push(format!("with the note {note:?}"));
    }
    if record.by.office != office.office {
        parts.push(format!("(signed with its earlier key {})", record.by.office));
    }
    parts.join(" ")
}

/// The offices that have a duty or a sign-off, or whose standing differs from the policy's.
pub(super) fn notable_offices(compliance: &Compliance) -> impl Iterator<Item = &OfficeDuties> {
    compliance.offices.iter().chain(&compliance.former_offices).filter(|office| {
        office.standing != compliance.standing
            || !office.timeline.is_empty()
            || !office.duties.is_empty()
            || !office.sign_offs.is_empty()
    })
}

/// An office's name, with a mark if it has closed.
pub(super) fn office_label(compliance: &Compliance, office: &OfficeDuties) -> String {
    let is_former = compliance.former_offices.iter().any(|former| former.office == office.office);
    format!("{}{}", office.name, if is_former { " (removed)" } else { "" })
}

pub(super) fn has_duty(office: &OfficeDuties, state: DutyState) -> bool {
    office.duties.iter().any(|duty| duty.state == state)
}

/// The withdrawals that ended the policy. They are the refusals that name no version: the others are rejections.
fn revocations(section: Section<'_>) -> Vec<Fact> {
    let all = section.compliance.into_iter().flat_map(|compliance| &compliance.refusals);
    // Exported reports from release 0.6 or earlier have no stages, and keep their word.
    let label = if section.has_stage() { "revoked" } else { "withdrawn" };
    let describe = |by| Fact { label, phrase: format!("by {} at {}", signer(by), dated(by)) };
    all.filter(|refusal| refusal.version.is_none()).map(|refusal| describe(&refusal.by)).collect()
}

/// Qualifies a successor that was revoked or suspended before it replaced anything.
pub(super) fn successor_caveat(compliance: Option<&Compliance>) -> &'static str {
    let applies = compliance.is_none_or(|compliance| {
        let own = compliance.offices.iter().flat_map(|office| &office.timeline);
        own.chain(&compliance.timeline).any(|period| period.superseded_by.is_some())
    });
    if applies { "" } else { ", but on no day at any office" }
}
