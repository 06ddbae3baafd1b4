//! Renders the report as CSV for spreadsheets.

use std::collections::{BTreeMap, BTreeSet};

use fasti_core::command::{DatedReport, HolderView, OfficeDuties, OfficeEvidence};
use serde_json::json;

use super::compliance::{
    duties, flags, key_replacements, own_timeline, reasons, sign_offs, timeline, without_four_eyes,
};
use super::schedule;
use super::wording::{
    Section, content, day, evidence_key, pending, rejections, reported, sections, signer, state,
    utc,
};
use crate::http::csv;

const EVIDENCE_COLUMNS: usize = 15;

/// A version's evidence at one office, the keys that signed it, and its effects. New columns go last, so they are not adjacent.
type EvidenceCells = ([String; EVIDENCE_COLUMNS], [String; 4], String);

/// RFC 4180: a row for each policy and holder. Rows for other versions and former members follow, with `holds` empty.
pub(super) fn csv(DatedReport { report, compliance, .. }: &DatedReport) -> String {
    let mut out = String::from(
        "policy,state,changed,version,title,start,end,approved_by,approved_key,approved_at,approved_not_before,approved_date_possible,approved_entry,\
         office,office_key,holds,holds_since,proof_entry,\
         evidence_version,evidence_approved,evidence_current,implement_by,received_at,received_entry,confirmed_at,confirmed_entry,\
         signed_off_at,signed_off_entry,signed_off_by,signed_off_note,overdue,office_removed,cut_off,\
         changed_by,rejected,meetings,deadlines,timeline,flags,conflicts,standing,duty,requests,sign_offs,office_timeline,\
         evidence_key,received_key,confirmed_key,signed_off_key,key_replacements,without_four_eyes,effects,reasons\r\n",
    );
    for section @ Section { policy, compliance } in sections(report, compliance) {
        let view = &policy.policy;
        let approved = view.approved.first();
        // A superseded policy stays in force until its successor starts.
        let current =
            policy.versions.iter().find(|version| version.current && compliance.is_some());
        let superseded = policy.versions.last().filter(|version| {
            compliance.is_some() && view.superseded_by.is_some() && version.version == view.version
        });
        let by = approved.and_then(|it| it.by.first()).or(current
            .or(superseded)
            .filter(|version| version.approved)
            .map(|version| &version.by));
        let of_policy = [
            view.policy.clone(),
            state(policy),
            view.changed.to_string(),
            approved.map_or_else(
                || {
                    current
                        .filter(|_| view.changed)
                        .map_or(&view.version, |current| &current.version)
                        .clone()
                },
                |it| it.version.clone(),
            ),
            content(section, "title").to_owned(),
            day(section, "start").to_owned(),
            day(section, "end").to_owned(),
            by.map(signer).unwrap_or_default(),
            by.map(|by| by.office.to_string()).unwrap_or_default(),
            by.map(|by| utc(by.time)).unwrap_or_default(),
            by.and_then(|by| by.not_before).map(utc).unwrap_or_default(),
            by.map(|by| (!by.impossible).to_string()).unwrap_or_default(),
            by.map(|by| by.entry.to_string()).unwrap_or_default(),
        ];
        let of_office = |holder: &HolderView| {
            [
                holder.name.clone(),
                holder.office.to_string(),
                holder.since.is_some().to_string(),
                holder.since.map(utc).unwrap_or_default(),
                holder.entry.map(|it| it.to_string()).unwrap_or_default(),
            ]
        };
        let details = [
            pending(policy),
            rejections(section),
            schedule::meetings(reported(section)),
            schedule::deadlines(reported(section)),
            Vec::from_iter(compliance.map(|compliance| timeline(compliance).join(" | "))),
            compliance.map(flags).unwrap_or_default(),
            compliance.map(|compliance| compliance.conflicts.clone()).unwrap_or_default(),
        ]
        .map(|phrases| phrases.join("; "));
        let audience = compliance.map_or(&[][..], |compliance| &compliance.offices);
        let duties: BTreeMap<_, _> = audience
            .iter()
            .map(|office| (office.office.to_string(), duty_cells(section, office)))
            .collect();
        let caveats = [compliance.map(key_replacements), compliance.map(without_four_eyes)]
            .map(|phrases| phrases.unwrap_or_default().join("; "));
        let reasons = compliance.map(reasons).unwrap_or_default().join("; ");
        let no_duties = Default::default();
        let mut row = |office: [String; 5], (evidence, keys, effects): EvidenceCells| {
            let cells = of_policy.iter().chain(&office).chain(&evidence).chain(&details);
            let cells = cells.chain(duties.get(&office[1]).unwrap_or(&no_duties));
            let cells = cells.chain(&keys).chain(&caveats).chain([&effects, &reasons]);
            out.push_str(&csv::row(cells));
        };
        // The holders' rows also carry the evidence for the version in force.
        let current = policy.versions.iter().enumerate().find(|(_, version)| version.current);
        for holder in &policy.holders {
            let evidence = current.and_then(|(position, version)| {
                let office =
                    version.offices.iter().find(|office| office.office == holder.office)?;
                Some(evidence(section, position, office))
            });
            row(of_office(holder), evidence.unwrap_or_default());
        }
        if policy.holders.is_empty() {
            row(Default::default(), Default::default());
        }
        for (position, version) in policy.versions.iter().enumerate().rev() {
            for office in &version.offices {
                if version.current
                    && policy.holders.iter().any(|holder| holder.office == office.office)
                {
                    continue;
                }
                let mut cells: [String; 5] = Default::default();
                (cells[0], cells[1]) = (office.name.clone(), office.office.to_string());
                row(cells, evidence(section, position, office));
            }
        }
        // An amendment can add an office that no version lists yet.
        let listed =
            policy.versions.iter().flat_map(|version| &version.offices).map(|office| office.office);
        let listed: BTreeSet<_> =
            listed.chain(policy.holders.iter().map(|holder| holder.office)).collect();
        for office in audience.iter().filter(|office| !listed.contains(&office.office)) {
            let mut cells: [String; 5] = Default::default();
            (cells[0], cells[1]) = (office.name.clone(), office.office.to_string());
            row(cells, Default::default());
        }
    }
    out
}

/// The office's standing, its worst duty, its requests and its sign-offs.
fn duty_cells(section: Section<'_>, office: &OfficeDuties) -> [String; 5] {
    let worst = office.duties.iter().map(|duty| duty.state).min();
    let [standing, worst] = [json!(office.standing), json!(worst)]
        .map(|word| word.as_str().unwrap_or_default().to_owned());
    [
        standing,
        worst,
        duties(office).join("; "),
        sign_offs(section, office).join("; "),
        own_timeline(office).join(" | "),
    ]
}

fn evidence(section: Section<'_>, position: usize, office: &OfficeEvidence) -> EvidenceCells {
    let (version, compliance) = (&section.policy.versions[position], section.compliance);
    let all = [&office.received, &office.confirmed, &office.signed_off].map(Option::as_ref);
    let [received_at, confirmed_at, signed_off_at] =
        all.map(|found| found.map(|found| utc(found.time)).unwrap_or_default());
    let [received_entry, confirmed_entry, signed_off_entry] = all.map(|found| {
        found.and_then(|found| found.entry).map(|hash| hash.to_string()).unwrap_or_default()
    });
    let signed_off = office.signed_off.clone().unwrap_or_default();
    let cut_off = ["received", "confirmed", "signed_off"].into_iter().zip(all);
    let cut_off = cut_off.filter(|(_, found)| found.is_some_and(|found| found.cut_off));
    let [received_key, confirmed_key, signed_off_key] = all.map(|found| {
        let key = evidence_key(compliance, office.office, found.and_then(|found| found.entry));
        key.map(|key| key.to_string()).unwrap_or_default()
    });
    let cells = [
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
    (cells, keys, section.effects_at(position).join(" | "))
}
