//! Phrases for the confirmations of a policy's periods: its original terms, each amendment, and each way in which it ends.

use std::collections::BTreeMap;

use fasti_base::ids::OfficeId;
use fasti_model::command::{Compliance, ConfirmationState, PeriodConfirmation, PeriodSubject};

use super::wording::{Section, evidence_key, short_key, utc};

/// For each period, such as "amendment from 2027-07-01: confirmed by Denver at …; no confirmation from Boston".
///
/// Omits what the version's own evidence says already, and everything if no system has ever confirmed the policy.
pub(super) fn lines(section: Section<'_>) -> Vec<String> {
    let Some(compliance) = section.compliance else { return Vec::new() };
    let all = &compliance.confirmations;
    let mut rows = section.policy.versions.iter().flat_map(|version| &version.offices);
    let has_version_receipt = rows.any(|row| row.confirmed.is_some());
    if !has_version_receipt && all.iter().all(|period| period.evidence.is_none()) {
        return Vec::new();
    }

    let mut lines = Vec::new();
    if !all.iter().all(|period| repeats_version(section, period)) {
        let mut by_period: BTreeMap<_, Vec<&PeriodConfirmation>> = BTreeMap::new();
        for period in all {
            by_period.entry((&period.from, period.subject)).or_default().push(period);
        }
        lines.extend(by_period.values().map(|offices| line(compliance, offices)));
    }
    lines.extend(unapproved_note(compliance));
    lines
}

/// One office's periods, such as "revocation from 2027-07-01: not recorded".
pub(super) fn of_office(compliance: &Compliance, office: OfficeId) -> Vec<String> {
    let describe = |period: &PeriodConfirmation| {
        let state = match (period.state, &period.evidence) {
            (ConfirmationState::Confirmed, Some(evidence)) => {
                format!("confirmed at {}", utc(evidence.time))
            }
            (ConfirmationState::NotRecorded, _) => "not recorded".to_owned(),
            _ => "no confirmation".to_owned(),
        };
        format!("{}: {state}", label(compliance, period))
    };
    let own = compliance.confirmations.iter().filter(|period| period.office == office);
    own.map(describe).collect()
}

/// Names the offices that are not counted as confirmed, by their state.
pub(super) fn gaps(offices: &[(&str, ConfirmationState)]) -> Vec<String> {
    let phrases = [
        (ConfirmationState::Unconfirmed, "no confirmation from"),
        (ConfirmationState::NotRecorded, "not recorded for"),
    ];

    let mut gaps = Vec::new();
    for (state, phrase) in phrases {
        let matching = offices.iter().filter(|(_, own)| *own == state);
        let names: Vec<&str> = matching.map(|(name, _)| *name).collect();
        if !names.is_empty() {
            gaps.push(format!("{phrase} {}", names.join(", ")));
        }
    }
    gaps
}

pub(super) fn unapproved_note(compliance: &Compliance) -> Option<String> {
    let names = &compliance.unapproved_at;
    (!names.is_empty()).then(|| format!("a system holds unapproved values at {}", names.join(", ")))
}

/// Whether a period is the policy's only one so far, and has the same result as the latest version.
fn repeats_version(section: Section<'_>, period: &PeriodConfirmation) -> bool {
    let is_only_period = period.from.is_none() && period.until.is_none();
    let mut rows = section.latest().into_iter().flat_map(|version| &version.offices);
    let has_version = rows.any(|row| row.office == period.office && row.confirmed.is_some());

    is_only_period
        && period.subject == PeriodSubject::Terms
        && has_version == period.evidence.is_some()
}

/// The same period at several offices.
fn line(compliance: &Compliance, offices: &[&PeriodConfirmation]) -> String {
    let mut parts = Vec::new();
    for period in offices.iter().filter(|period| period.state == ConfirmationState::Confirmed) {
        let Some(evidence) = &period.evidence else { continue };
        let key = evidence_key(Some(compliance), period.office, evidence.entry);
        let key = key.map(short_key).unwrap_or_default();
        parts.push(format!("confirmed by {} at {} {key}", period.name, utc(evidence.time)));
    }

    let states: Vec<_> =
        offices.iter().map(|period| (period.name.as_str(), period.state)).collect();
    parts.extend(gaps(&states));
    format!("{}: {}", label(compliance, offices[0]), parts.join("; "))
}

fn label(compliance: &Compliance, period: &PeriodConfirmation) -> String {
    let is_amendment = period.from.as_ref().is_some_and(|day| compliance.amendments.contains(day));
    let is_revocation = compliance.revoked.is_some() && period.until.is_none();
    let subject = match period.subject {
        PeriodSubject::Stay => "stay",
        PeriodSubject::Supersession => "supersession",
        PeriodSubject::Cancellation if is_revocation => "revocation",
        PeriodSubject::Cancellation => "cancellation",
        _ if is_amendment => "amendment",
        _ if period.from.is_none() => "original terms",
        _ => "terms",
    };
    match &period.from {
        Some(day) => format!("{subject} from {day}"),
        None => subject.to_owned(),
    }
}
