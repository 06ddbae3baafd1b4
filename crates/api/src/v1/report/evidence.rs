//! Phrases for a policy's versions and each office's evidence, shared by the text and HTML reports.
//!
//! Evidence can be cut off by its office's removal. A sign-off answers the `original` request, or the one for an amendment,
//! which is named by its day. An older report bundle lacks some facts, and must keep the text that its release gave it.
//!
//! An office that has left the network is called `removed` in a version's rows, and is among the `former_offices` in the compliance.

use std::collections::{BTreeMap, BTreeSet};

use fasti_model::command::{
    AdoptionBasis, Compliance, EvidenceView, OfficeEvidence, VersionReport, VersionTotals,
};
use fasti_policy::{DutyState, Standing};

use super::progress::has_signed_off;
use super::wording::{Section, dated, evidence_key, short_key, signer, utc};

/// The number of the version at this index of the policy's `versions`, and who adopted or wrote it.
pub(super) fn heading(section: Section<'_>, position: usize) -> String {
    let version = &section.policy.versions[position];
    let basis = section.compliance.and_then(|compliance| compliance.basis);
    let is_after_release_0_6 = section.has_stage();
    let is_unadopted = is_after_release_0_6 && basis == Some(AdoptionBasis::Proposed);
    let act = match version.approved {
        true => "approved",
        false if is_unadopted => "written",
        false => "published",
    };
    let label = match section.compliance.map(|compliance| compliance.standing) {
        _ if is_unadopted => " (not adopted)",
        _ if !version.current => "",
        Some(Standing::InForce) if is_after_release_0_6 => " (in force)",
        Some(Standing::InForce) => " (in effect)",
        _ => " (current)",
    };
    format!(
        "{}{label}, {act} by {} at {}",
        section.version_at(position),
        signer(&version.by),
        dated(&version.by)
    )
}

/// Such as "3 of 4 received, 2 confirmed by systems, 1 signed off".
pub(super) fn summary(version: &VersionReport, compliance: Option<&Compliance>) -> String {
    let VersionTotals { offices, received, confirmed, signed_off, overdue } =
        totals(version, compliance);
    let receipts = format!("{received} of {offices} received, {confirmed} confirmed by systems");

    if !shows_sign_offs(version, compliance) {
        return receipts;
    }

    let requests = compliance.map(request_totals).unwrap_or_default();
    // A version's sign-offs can answer different requests, so no single due date belongs to their number.
    if requests.len() > 1 && version.current {
        return format!("{receipts}; {}", requests.join("; "));
    }

    let due = match &version.implement_by {
        Some(day) if requests.len() <= 1 => format!("; due {day}, {overdue} overdue"),
        _ => String::new(),
    };
    let earlier = match compliance.map_or(0, |compliance| earlier_sign_offs(version, compliance)) {
        0 => String::new(),
        count => format!(" and {count} on an earlier version that still counts"),
    };
    format!("{receipts}, {signed_off} signed off{earlier}{due}")
}

/// Whether a sign-off of a version was requested or given. An older bundle's text counts them in any case.
pub(super) fn shows_sign_offs(version: &VersionReport, compliance: Option<&Compliance>) -> bool {
    let Some(compliance) = compliance else { return true };
    compliance.always_counts_sign_offs
        || version.implement_by.is_some()
        || version.offices.iter().any(|office| office.signed_off.is_some())
        || earlier_sign_offs(version, compliance) > 0
}

/// A version's totals. It adds the offices that were removed since, except in a bundle from release 0.5 or earlier, which has no
/// `basis`.
fn totals(version: &VersionReport, compliance: Option<&Compliance>) -> VersionTotals {
    let is_after_release_0_5 = compliance.is_some_and(|compliance| compliance.basis.is_some());
    let count = |found: Option<&EvidenceView>| u64::from(found.is_some_and(|found| !found.cut_off));
    let mut totals = version.totals;
    for office in version.offices.iter().filter(|office| is_after_release_0_5 && office.removed) {
        totals.offices += 1;
        totals.received += count(office.received.as_ref());
        totals.confirmed += count(office.confirmed.as_ref());
        totals.signed_off += count(office.signed_off.as_ref());
    }
    totals
}

/// The offices that did not sign the current wording, and need not: a correction keeps their sign-off.
fn earlier_sign_offs(version: &VersionReport, compliance: &Compliance) -> usize {
    let unsigned = version.offices.iter().filter(|row| version.current && row.signed_off.is_none());
    let unsigned = BTreeSet::from_iter(unsigned.map(|row| row.office));
    let offices = compliance.offices.iter().chain(&compliance.former_offices);
    offices.filter(|office| unsigned.contains(&office.office) && has_signed_off(office)).count()
}

/// The progress of each sign-off request, with the original one first.
fn request_totals(compliance: &Compliance) -> Vec<String> {
    #[derive(Default)]
    struct Totals {
        signed: usize,
        overdue: usize,
    }

    let mut by_request: BTreeMap<(bool, &str), Totals> = BTreeMap::new();
    let offices = compliance.offices.iter().chain(&compliance.former_offices);
    for duty in offices.flat_map(|office| &office.duties) {
        // As text, "original" would sort after the amendments' days.
        let is_amendment = duty.request != "original";
        let totals = by_request.entry((is_amendment, duty.request.as_str())).or_default();
        totals.signed += usize::from(duty.signed.is_some());
        totals.overdue += usize::from(duty.state == DutyState::Overdue);
    }

    let lines = by_request.into_iter().map(|((_, request), Totals { signed, overdue })| {
        format!("request {request}: {signed} signed off, {overdue} overdue")
    });
    lines.collect()
}

pub(super) fn office_name(office: &OfficeEvidence) -> String {
    match (office.removed, office.auditor) {
        (true, _) => format!("{} (removed)", office.name),
        (_, true) => format!("{} (auditor)", office.name),
        _ => office.name.clone(),
    }
}

/// The time of a statement, with its user, its note, its key and any caveat.
pub(super) fn describe(
    evidence: &EvidenceView,
    office: &OfficeEvidence,
    compliance: Option<&Compliance>,
) -> String {
    let parts = [
        Some(utc(evidence.time)),
        evidence.person.as_ref().map(|person| format!("by {person}")),
        evidence.note.as_ref().map(|note| format!("with the note {note:?}")),
        evidence_key(compliance, office.office, evidence.entry).map(short_key),
        evidence.entry.is_none().then(|| "(acknowledgment)".into()),
        evidence.cut_off.then(|| "(VOIDED by the office's removal)".into()),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(" ")
}

pub(super) fn omitted(count: u64) -> Option<String> {
    (count > 0).then(|| {
        format!("{count} older versions are not listed; report on an earlier time to see them")
    })
}
