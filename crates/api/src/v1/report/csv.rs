//! Renders the report as CSV for spreadsheets.
//!
//! A *holder* is an office that should have the policy's current state. A `position` is an index in the policy's `versions`,
//! from the oldest.
//!
//! A row describes one version at one office. If Denver and Boston have versions 1 and 2 of a policy, the rows are: 2 at each
//! office, with `holds` set, and then 1 at each office. Cells are built in groups of adjacent columns, and
//! [`PolicyRows::row`] joins the groups in the order of [`HEADER`].

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::OfficeId;
use fasti_model::command::{
    AdoptionBasis, Compliance, DatedReport, HolderView, OfficeDuties, OfficeEvidence, ReportView,
};
use serde_json::Value;

use super::compliance::{
    duties, flags, key_replacements, own_timeline, reasons, sign_offs, timeline, without_four_eyes,
};
use super::office_notes::{self, Source};
use super::wording::{
    Section, evidence_key, office_first, pending, rejections, sorted_sections, state, utc, word,
};
use super::{periods, times};
use crate::http::csv;

/// Excel needs it to read accents.
pub(super) const BYTE_ORDER_MARK: char = '\u{feff}';

/// New columns go last, so the facts about one subject are not adjacent.
const HEADER: &str = "policy,state,changed,version,title,start,end,approved_by,approved_key,approved_at,approved_not_before,approved_date_possible,approved_entry,\
    office,office_key,holds,holds_since,proof_entry,\
    evidence_version,evidence_approved,evidence_current,implement_by,received_at,received_entry,confirmed_at,confirmed_entry,\
    signed_off_at,signed_off_entry,signed_off_by,signed_off_note,overdue,office_removed,cut_off,\
    changed_by,rejected,meetings,deadlines,timeline,flags,conflicts,standing,duty,requests,sign_offs,office_timeline,\
    evidence_key,received_key,confirmed_key,signed_off_key,key_replacements,without_four_eyes,effects,reasons,\
    basis,describes,revoked_by,revoked_at,stage,change_pending,period_confirmations,report_notes\r\n";

const EVIDENCE_COLUMNS: usize = 15;

/// A version's evidence at one office, the keys that signed it, and its effects.
#[derive(Default)]
struct EvidenceCells {
    /// From `evidence_version` to `cut_off`.
    statements: [String; EVIDENCE_COLUMNS],
    /// From `evidence_key` to `signed_off_key`.
    keys: [String; 4],
    effects: String,
}

/// RFC 4180: a row for each policy and holder. Rows for other versions follow, with `holds` empty.
pub(super) fn csv(DatedReport { report, compliance, .. }: &DatedReport) -> String {
    let mut table = Table { report, text: HEADER.to_owned() };
    for section in sorted_sections(report, compliance) {
        if let Some(compliance @ Compliance { latest: Some(latest), .. }) = section.compliance {
            write_policy(&mut table, section, compliance, *latest);
        }
    }
    table.text
}

/// The rows so far.
struct Table<'a> {
    report: &'a ReportView,
    text: String,
}

impl Table<'_> {
    /// Adds a row, with the notes on the whole report as its last cell.
    fn push(&mut self, mut cells: Vec<String>) {
        let is_first_row = self.text.len() == HEADER.len();
        cells.push(office_notes::for_csv_row(self.report, Source::Node, is_first_row).join("; "));
        self.text.push_str(&csv::row(cells));
    }
}

/// The cells that all rows of one version share.
struct VersionCells {
    /// From `policy` to `approved_entry`.
    terms: [String; 13],
    /// From `changed_by` to `conflicts`.
    details: [String; 7],
    basis: String,
}

/// Writes one policy's rows. It has the cells that several of them share.
struct PolicyRows<'a> {
    section: Section<'a>,
    /// The position of the latest version.
    latest: usize,
    versions: Vec<VersionCells>,
    /// From `standing` to `office_timeline`, by office.
    duties: BTreeMap<OfficeId, [String; 5]>,
    key_replacements: String,
    without_four_eyes: String,
    reasons: String,
    /// `revoked_by` and `revoked_at`.
    revoked: [String; 2],
    stage: String,
    change_pending: String,
}

/// The office of a row. A `None` leaves its columns empty.
#[derive(Clone, Copy)]
struct RowOffice<'a> {
    name: &'a str,
    key: OfficeId,
    holder: Option<&'a HolderView>,
    evidence: Option<&'a OfficeEvidence>,
}

impl<'a> RowOffice<'a> {
    fn new(name: &'a str, key: OfficeId) -> Self {
        Self { name, key, holder: None, evidence: None }
    }
}

fn write_policy(
    table: &mut Table<'_>,
    section: Section<'_>,
    compliance: &Compliance,
    latest: usize,
) {
    let policy = section.policy;
    let rows = PolicyRows::new(section, compliance, latest);
    let latest_version = &policy.versions[latest];
    let latest_evidence =
        BTreeMap::from_iter(latest_version.offices.iter().map(|office| (office.office, office)));

    // The holders' rows also carry the evidence for the latest version, unless they describe its revocation. Exported reports
    // from release 0.5 or earlier have no `basis`, and do not say whether a policy is revoked.
    let is_unrevoked = compliance.basis.is_some() && section.revocation().is_none();
    let holders_have_latest = latest_version.current || is_unrevoked;
    for holder in &policy.holders {
        let evidence =
            if holders_have_latest { latest_evidence.get(&holder.office).copied() } else { None };
        let office = RowOffice {
            holder: Some(holder),
            evidence,
            ..RowOffice::new(&holder.name, holder.office)
        };
        table.push(rows.row(latest, Some(office)));
    }
    if policy.holders.is_empty() {
        table.push(rows.row(latest, None));
    }

    // The remaining evidence, from the newest version.
    let holders = BTreeSet::from_iter(policy.holders.iter().map(|holder| holder.office));
    for (position, version) in policy.versions.iter().enumerate().rev() {
        for office in &version.offices {
            let is_listed =
                holders_have_latest && position == latest && holders.contains(&office.office);
            if !is_listed {
                let office = RowOffice {
                    evidence: Some(office),
                    ..RowOffice::new(&office.name, office.office)
                };
                table.push(rows.row(position, Some(office)));
            }
        }
    }

    // An office that has left the audience keeps its sign-offs.
    for office in compliance.offices.iter().chain(&compliance.former_offices) {
        if !latest_evidence.contains_key(&office.office) {
            table.push(rows.row(latest, Some(RowOffice::new(&office.name, office.office))));
        }
    }
}

impl<'a> PolicyRows<'a> {
    fn new(section: Section<'a>, compliance: &Compliance, latest: usize) -> Self {
        let positions = 0..section.policy.versions.len();
        let audience = compliance.offices.iter().chain(&compliance.former_offices);
        let revoked = section.revocation().map(|by| [office_first(by), utc(by.time)]);
        Self {
            section,
            latest,
            versions: positions
                .map(|position| version_cells(section, compliance, position))
                .collect(),
            duties: audience
                .map(|office| (office.office, duty_cells(section, compliance, office)))
                .collect(),
            key_replacements: key_replacements(compliance, office_first).join("; "),
            without_four_eyes: without_four_eyes(compliance, office_first).join("; "),
            reasons: reasons(compliance, office_first).join("; "),
            revoked: revoked.unwrap_or_default(),
            stage: word(compliance.stage),
            change_pending: compliance.change_pending.to_string(),
        }
    }

    /// The cells for one version at one office. A policy without holders has a row without an office.
    fn row(&self, position: usize, office: Option<RowOffice<'_>>) -> Vec<String> {
        let version = &self.versions[position];
        let is_latest = position == self.latest;
        let holder = office.and_then(|office| office.holder);
        let found = office.and_then(|office| office.evidence);
        let evidence =
            found.map(|found| evidence_cells(self.section, position, found)).unwrap_or_default();

        // Standings and duties follow from the latest version.
        let no_duties = Default::default();
        let duties = match office {
            Some(office) if is_latest => self.duties.get(&office.key).unwrap_or(&no_duties),
            _ => &no_duties,
        };
        let periods = match (office, self.section.compliance) {
            (Some(office), Some(compliance)) if is_latest => {
                periods::of_office(compliance, office.key).join("; ")
            }
            _ => String::new(),
        };
        let office = office
            .map(|office| [office.name.to_owned(), office.key.to_string()])
            .unwrap_or_default();
        let holding = holder.map(holder_cells).unwrap_or_default();
        let describes = match holder.and(self.section.revocation()) {
            Some(_) => "revocation",
            None if is_latest => "latest_version",
            None => "earlier_version",
        };

        // In the order of `HEADER`.
        let cells = (version.terms.iter())
            .chain(&office)
            .chain(&holding)
            .chain(&evidence.statements)
            .chain(&version.details)
            .chain(duties)
            .chain(&evidence.keys)
            .chain([
                &self.key_replacements,
                &self.without_four_eyes,
                &evidence.effects,
                &self.reasons,
                &version.basis,
            ]);
        let [revoked_by, revoked_at] = &self.revoked;
        let last = [describes, revoked_by, revoked_at, &self.stage, &self.change_pending, &periods];
        cells.map(String::as_str).chain(last).map(str::to_owned).collect()
    }
}

fn version_cells(section: Section<'_>, compliance: &Compliance, position: usize) -> VersionCells {
    let policy = section.policy;
    let content = &compliance.version_terms[position];
    let version = &policy.versions[position];
    let is_latest = compliance.latest == Some(position);

    let approval = version.approved.then_some(&version.by);
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let terms = [
        policy.policy.policy.clone(),
        state(policy),
        policy.policy.changed.to_string(),
        version.version.clone(),
        text(&content["title"]),
        text(&content["fasti:policy"]["start"]),
        text(&content["fasti:policy"]["end"]),
        approval.map(office_first).unwrap_or_default(),
        approval.map(|by| by.office.to_string()).unwrap_or_default(),
        approval.map(|by| utc(by.time)).unwrap_or_default(),
        approval.and_then(|by| by.not_before).map(utc).unwrap_or_default(),
        approval.map(|by| (!by.impossible).to_string()).unwrap_or_default(),
        approval.map(|by| by.entry.to_string()).unwrap_or_default(),
    ];
    let details = [
        pending(policy, office_first),
        rejections(section, office_first),
        times::meetings(content),
        times::deadlines(content),
        Vec::from_iter(is_latest.then(|| timeline(compliance).join(" | "))),
        flags(compliance, office_first),
        compliance.conflicts.clone(),
    ];

    // The basis is the policy's. An approved policy can have an earlier version that was only published.
    let basis = match compliance.basis {
        Some(AdoptionBasis::Approved) if !version.approved => Some(AdoptionBasis::Published),
        basis => basis,
    };
    VersionCells { terms, details: details.map(|phrases| phrases.join("; ")), basis: word(basis) }
}

/// `holds`, `holds_since` and `proof_entry`.
fn holder_cells(HolderView { since, entry, .. }: &HolderView) -> [String; 3] {
    [
        since.is_some().to_string(),
        since.map(utc).unwrap_or_default(),
        entry.map(|hash| hash.to_string()).unwrap_or_default(),
    ]
}

/// The office's standing, its worst duty, its requests and its sign-offs.
fn duty_cells(section: Section<'_>, compliance: &Compliance, office: &OfficeDuties) -> [String; 5] {
    // The worst state sorts first.
    let worst = office.duties.iter().map(|duty| duty.state).min();
    [
        word(office.standing),
        word(worst),
        duties(office).join("; "),
        sign_offs(section, office, office_first).join("; "),
        own_timeline(office, compliance.standing_words()).join(" | "),
    ]
}

fn evidence_cells(section: Section<'_>, position: usize, office: &OfficeEvidence) -> EvidenceCells {
    let version = &section.policy.versions[position];
    let compliance = section.compliance;
    let all = [&office.received, &office.confirmed, &office.signed_off].map(Option::as_ref);
    let [received_at, confirmed_at, signed_off_at] =
        all.map(|found| found.map(|found| utc(found.time)).unwrap_or_default());
    let [received_entry, confirmed_entry, signed_off_entry] = all.map(|found| {
        found.and_then(|found| found.entry).map(|hash| hash.to_string()).unwrap_or_default()
    });

    let signed_off = office.signed_off.clone().unwrap_or_default();
    // A statement is cut off if the office's removal voided it.
    let cut_off = ["received", "confirmed", "signed_off"].into_iter().zip(all);
    let cut_off = cut_off.filter(|(_, found)| found.is_some_and(|found| found.cut_off));
    let [received_key, confirmed_key, signed_off_key] = all.map(|found| {
        let key = evidence_key(compliance, office.office, found.and_then(|found| found.entry));
        key.map(|key| key.to_string()).unwrap_or_default()
    });

    let statements = [
        version.version.clone(),
        version.approved.to_string(),
        version.current.to_string(),
        version.implement_by.clone().unwrap_or_default(),
        received_at,
        received_entry,
        confirmed_at,
        confirmed_entry,
        signed_off_at,
        signed_off_entry,
        signed_off.person.unwrap_or_default(),
        signed_off.note.unwrap_or_default(),
        office.overdue.to_string(),
        office.removed.to_string(),
        cut_off.map(|(name, _)| name).collect::<Vec<_>>().join(" "),
    ];
    let keys = [version.by.office.to_string(), received_key, confirmed_key, signed_off_key];
    EvidenceCells { statements, keys, effects: section.effects_at(position).join(" | ") }
}
