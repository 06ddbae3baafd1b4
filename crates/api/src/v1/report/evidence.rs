//! Phrases for a policy's versions and each office's evidence, shared by the text and HTML reports.

use fasti_core::command::{Compliance, EvidenceView, OfficeEvidence, VersionReport, VersionTotals};
use fasti_core::policy::Standing;

use super::wording::{signer, utc};

pub(super) fn heading(version: &VersionReport, compliance: Option<&Compliance>) -> String {
    let label = match compliance.map(|compliance| compliance.standing) {
        _ if !version.current => "",
        Some(Standing::InForce) => " (in effect)",
        _ => " (current)",
    };
    format!(
        "{}{label}, {} by {} at {}",
        version.version,
        if version.approved { "approved" } else { "published" },
        signer(&version.by),
        utc(version.by.time)
    )
}

pub(super) fn summary(version: &VersionReport) -> String {
    let VersionTotals { offices, received, confirmed, signed_off, overdue } = version.totals;
    let due = version.implement_by.as_ref().map(|day| format!("; due {day}, {overdue} overdue"));
    format!(
        "{received} of {offices} received, {confirmed} confirmed by systems, {signed_off} signed off{}",
        due.unwrap_or_default()
    )
}

pub(super) fn office_name(office: &OfficeEvidence) -> String {
    match (office.removed, office.auditor) {
        (true, _) => format!("{} (removed)", office.name),
        (_, true) => format!("{} (auditor)", office.name),
        _ => office.name.clone(),
    }
}

/// The time of a statement, with its user, its note and any caveat.
pub(super) fn describe(evidence: &EvidenceView) -> String {
    let parts = [
        Some(utc(evidence.time)),
        evidence.person.as_ref().map(|person| format!("by {person}")),
        evidence.note.as_ref().map(|note| format!("with the note {note:?}")),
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
