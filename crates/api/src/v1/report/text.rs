//! Renders the compliance report as plain text for a terminal.
//!
//! Each policy is a [`Section`], with its terms, its decisions, each office's sign-off duties, and its versions from the newest.
//! Each version shows the offices' evidence. `holders` are the offices that should have the policy's current state.
//!
//! This module only lays out phrases. They come from `wording`, `compliance` and `evidence`, which the other formats share.

use std::fmt::Write as _;

use fasti_calendar::encoding::one_line;
use fasti_model::command::{Compliance, DatedReport, OfficeEvidence, ReportView};

use super::compliance::{
    Fact, duties, facts, notable_offices, office_label, own_timeline, sign_offs, successor_caveat,
};
use super::evidence::{describe, heading, office_name, omitted, summary};
use super::office_notes::{self, Source};
use super::wording::{
    NO_POLICY, Section, as_of_words, changes, clean, content, dated, day, erased, missing, pending,
    proposals, rejections, signer, sorted_sections, utc, writers,
};

/// The width of the narrowest common terminal.
const COLUMNS: usize = 80;

/// The label of a continuation line.
const INDENT: &str = "            ";

const NO_RECEIPT: &str = "RECEIPT NOT CONFIRMED";

/// The report for the terminal, without standings and duties.
pub fn text(report: &ReportView) -> String {
    render(report, &[], Source::Node)
}

/// The report for the terminal.
pub fn dated_text(report: &DatedReport) -> String {
    render(&report.report, &report.compliance, Source::Node)
}

pub(super) fn render(
    report: &ReportView,
    compliance: &[Option<Compliance>],
    source: Source,
) -> String {
    let mut out = String::new();
    let _ = writeln!(out, "Policies of network\n  {}", report.network);
    wrap(&mut out, "", &format!("as of {}", as_of_words(report)));
    for note in office_notes::lines(report, source) {
        wrap(&mut out, "", &note);
    }
    wrap(&mut out, "", &format!("created at {} by {}", utc(report.made), report.name));
    for section in sorted_sections(report, compliance) {
        out.push('\n');
        terms(&mut out, section);
        decisions(&mut out, section);
        offices(&mut out, section);
        holders(&mut out, section);
        versions(&mut out, section);
    }
    if report.policies.is_empty() {
        let _ = writeln!(out, "\n{NO_POLICY}");
    }

    if !report.erased.is_empty() {
        out.push_str("\nerased events\n");
    }
    for erasure in &report.erased {
        wrap(&mut out, "  ", &erased(erasure));
    }

    if !report.heads.is_empty() {
        out.push_str("\nas of these log entries\n");
    }
    for head in &report.heads {
        wrap(&mut out, "  ", &head.to_string());
    }
    clean(&out)
}

/// The policy's title, days, standing and terms.
fn terms(out: &mut String, section: Section<'_>) {
    let id = &section.policy.policy.policy;
    wrap(out, "", &format!("{id}  {}  ({})", content(section, "title"), section.stage()));
    let start = day(section, "start");
    let end = day(section, "end");
    if !start.is_empty() {
        let end = if end.is_empty() { String::new() } else { format!(" to {end}") };
        wrap(out, "  when      ", &format!("{start}{end}"));
    }
    for Fact { label, phrase } in facts(section) {
        wrap(out, &format!("  {label:10}"), &phrase);
    }
}

/// The approvals, the successor, the open and rejected proposals, and the authors.
fn decisions(out: &mut String, section @ Section { policy, compliance }: Section<'_>) {
    let view = &policy.policy;
    for version in &view.approved {
        for by in &version.by {
            let name = section.version_name(&version.version, by);
            let line = format!("version {name} by {} at {}", signer(by), dated(by));
            wrap(out, "  approved  ", &line);
            if let Some(moment) = by.not_before {
                let _ = writeln!(out, "            not before {}", utc(moment));
            }
            let _ = writeln!(out, "  key       {}", by.office);
            let _ = writeln!(out, "  entry     {}", by.entry);
        }
    }
    if let Some(by) = &view.superseded_by {
        let caveat = successor_caveat(compliance);
        // Exported reports from release 0.6 or earlier have no stages, and keep their wording.
        if section.has_stage() {
            wrap(out, "  successor ", &format!("superseded by {by}{caveat}"));
        } else {
            wrap(out, "  replaced  ", &format!("by {by}{caveat}"));
        }
    }

    for by in proposals(policy) {
        wrap(out, "  proposed  ", &format!("by {} at {}", signer(by), dated(by)));
    }
    for change in changes(section) {
        wrap(out, "  changed   ", &change);
    }
    for author in pending(policy, signer) {
        wrap(out, "  pending   ", &format!("change {author}"));
    }
    for rejection in rejections(section, signer) {
        wrap(out, "  rejected  ", &rejection);
    }

    for line in writers(section) {
        wrap(out, "  written   ", &line);
    }
}

/// The standing, duties and sign-offs of each office that has any of its own.
fn offices(out: &mut String, section: Section<'_>) {
    let Some(compliance) = section.compliance else { return };
    let words = compliance.standing_words();
    for office in notable_offices(compliance) {
        let name = office_label(compliance, office);
        wrap(out, "  office    ", &format!("{name}: {}", words.of(office.standing)));
        let lines =
            [own_timeline(office, words), duties(office), sign_offs(section, office, signer)];
        for line in lines.concat() {
            wrap(out, INDENT, &line);
        }
    }
}

/// The offices that have received the policy, or its revocation.
fn holders(out: &mut String, section @ Section { policy, .. }: Section<'_>) {
    if policy.holders.is_empty() {
        return;
    }
    let received = policy.holders.len() - missing(policy).count();
    let label = if section.revocation().is_some() {
        "revoked   the revocation was received"
    } else {
        "received "
    };
    let _ = writeln!(out, "  {label} by {received} of {} offices", policy.holders.len());
    // The version in force lists the same offices.
    if policy.versions.iter().any(|version| version.current) {
        return;
    }
    for holder in &policy.holders {
        let since = match (holder.since, holder.entry) {
            (Some(since), Some(_)) => {
                format!("no later than {}, shown by a later entry", utc(since))
            }
            (Some(since), None) => {
                format!("no later than {}, shown by its acknowledgment", utc(since))
            }
            (None, _) => NO_RECEIPT.into(),
        };
        wrap(out, INDENT, &format!("{}: {since}", holder.name));
    }
}

/// Newest first.
fn versions(out: &mut String, section @ Section { policy, compliance }: Section<'_>) {
    for (position, version) in policy.versions.iter().enumerate().rev() {
        wrap(out, "  version   ", &heading(section, position));
        for effect in section.effects_at(position) {
            wrap(out, INDENT, &format!("* {effect}"));
        }
        wrap(out, INDENT, &summary(version, compliance));
        for office in &version.offices {
            office_evidence(out, office, compliance);
        }
    }
    if let Some(note) = omitted(policy.omitted_versions) {
        wrap(out, INDENT, &note);
    }
}

/// One office's receipt of a version, and below it the confirmation and the sign-off.
fn office_evidence(out: &mut String, office: &OfficeEvidence, compliance: Option<&Compliance>) {
    let received = match &office.received {
        Some(found) => format!("received {}", describe(found, office, compliance)),
        None => NO_RECEIPT.into(),
    };
    wrap(out, INDENT, &format!("{}: {received}", office_name(office)));

    let mut detail = |text: &str| wrap(out, &format!("{INDENT}  "), text);
    if let Some(found) = &office.confirmed {
        detail(&format!("systems confirmed {}", describe(found, office, compliance)));
    }
    if let Some(found) = &office.signed_off {
        detail(&format!("signed off {}", describe(found, office, compliance)));
    }
    if office.overdue {
        detail("SIGN-OFF OVERDUE");
    }
}

/// Writes text after its label, wrapped at [`COLUMNS`].
fn wrap(out: &mut String, label: &str, text: &str) {
    // No line of the report starts in the column of a continuation, which may have users' text. Otherwise a long title could
    // imitate a line of the report. Further lines follow these labels in the column of their text, so continuations move right.
    let hanging = if ["", "office", "version"].contains(&label.trim()) { 4 } else { 0 };
    let mut column = label.chars().count();
    let indent = column + hanging;

    out.push_str(label);
    for (at, word) in one_line(text).split(' ').enumerate() {
        let width = word.chars().count();
        if at > 0 && column + 1 + width > COLUMNS {
            out.truncate(out.trim_end_matches(' ').len());
            let _ = write!(out, "\n{:indent$}", "");
            column = indent;
        } else if at > 0 {
            out.push(' ');
            column += 1;
        }
        out.push_str(word);
        column += width;
    }
    out.push('\n');
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_wrap_at_the_terminal_width() {
        let mut out = String::new();
        wrap(&mut out, "  written   ", &"word ".repeat(40));
        wrap(&mut out, "", &"x".repeat(90));
        let lines: Vec<&str> = out.lines().collect();
        assert!(lines[..lines.len() - 1].iter().all(|line| line.len() <= COLUMNS), "{out}");
        assert!(lines[1].starts_with("            word"), "{out}");
    }
}
