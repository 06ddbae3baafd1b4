//! Renders the compliance report as a printable HTML page. It opens with the schedule, which has a row for each adopted policy.
//!
//! Each policy is a [`Section`], with its terms, its decisions, each office's sign-off duties, and its versions from the newest.
//! Each version shows the offices' evidence. `holders` are the offices that should have the policy's current state.
//!
//! This module only lays out phrases. They come from `wording`, `compliance` and `evidence`, which the other formats share. Any text
//! that users wrote must pass through [`escaped`].

use std::fmt::Write as _;

use fasti_core::command::{Compliance, DatedReport, EvidenceView, OfficeEvidence};

use super::compliance::{
    Fact, duties, facts, notable_offices, office_label, own_timeline, sign_offs, successor_caveat,
};
use super::evidence::{describe, heading, office_name, omitted, shows_sign_offs, summary};
use super::live::Live;
use super::office_notes::{self, Source};
use super::schedule;
use super::wording::{
    NO_POLICY, Section, as_of_words, changes, clean, content, dated, day, erased, field_names,
    missing, pending, proposals, rejections, sections, signer, utc,
};

/// The page's content security policy: it may load nothing.
pub(super) const CSP: &str = "default-src 'none'; style-src 'unsafe-inline'";

const STYLE: &str = "body{font:11pt/1.4 system-ui,sans-serif;margin:2rem auto;padding:0 1rem;max-width:60rem;overflow-wrap:anywhere;color:#111;background:#fff}\
    h1{font-size:1.5rem;margin:0}h2{font-size:1.15rem;margin:2rem 0 .25rem;border-bottom:1px solid #999}\
    table{border-collapse:collapse;width:100%;margin:.5rem 0}th,td{text-align:left;vertical-align:top;padding:.2rem .6rem .2rem 0}\
    th{font-weight:600}code{font-size:.8em;overflow-wrap:anywhere}caption{text-align:left;font-weight:600}tr{break-inside:avoid}h2{break-after:avoid}.missing{color:#a00;font-weight:600}\
    .state{font-weight:400;color:#444}p{margin:.25rem 0}section{break-inside:avoid}td{min-width:6em}\
    .schedule{font-size:.75em}.schedule td{min-width:0;border-top:1px solid #ccc}@media(min-width:62rem){.schedule td{min-width:6em}}@page{margin:18mm}@media print{body{margin:0;padding:0}}";

/// A self-contained page without scripts.
pub(super) fn html(
    whole @ DatedReport { report, compliance, .. }: &DatedReport,
    live: &Live,
) -> String {
    let mut out = String::new();
    let _ = write!(
        out,
        "<!doctype html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\
         <meta name=\"viewport\" content=\"width=device-width\"><title>Policies as of {as_of}</title>\
         <style>{STYLE}</style></head>\n<body><h1>Policies</h1>\n<p>As of {as_of}. Created at {made} by {name}.</p>\n\
         <p>Network <code>{network}</code></p>\n",
        as_of = escaped(&as_of_words(report)),
        made = utc(report.made),
        name = escaped(&report.name),
        network = report.network,
    );
    for note in office_notes::lines(report, Source::Node) {
        let _ = writeln!(out, "<p>Note: {}.</p>", escaped(&note));
    }

    html_schedule(&mut out, &schedule::rows(whole), live);
    for section in sections(report, compliance) {
        html_policy(&mut out, section);
    }
    if report.policies.is_empty() {
        let _ = writeln!(out, "<p>{NO_POLICY}</p>");
    }

    if !report.erased.is_empty() {
        let all =
            report.erased.iter().map(|erasure| format!("<li>{}</li>", escaped(&erased(erasure))));
        let _ = writeln!(out, "<h2>Erased events</h2>\n<ul>{}</ul>", all.collect::<String>());
    }
    if !report.heads.is_empty() {
        let heads: Vec<String> = report.heads.iter().map(ToString::to_string).collect();
        let hashes = heads.join(" ");
        let _ = writeln!(
            out,
            "<h2>Entries</h2>\n<p>This report covers these log entries and their ancestors: <code>{hashes}</code></p>"
        );
    }
    out.push_str("</body></html>\n");
    out
}

fn html_schedule(out: &mut String, rows: &[schedule::Row], live: &Live) {
    if rows.is_empty() {
        return;
    }
    let header = schedule::HEADINGS.map(|name| format!("<th>{name}</th>")).concat();
    let _ = writeln!(
        out,
        "<table class=\"schedule\"><caption>Approved schedule</caption><thead><tr>{header}</tr></thead><tbody>"
    );
    for row in rows {
        let cells = row.cells(live).map(|cell| format!("<td>{}</td>", escaped(&cell))).concat();
        let _ = writeln!(out, "<tr>{cells}</tr>");
    }
    out.push_str("</tbody></table>\n");
}

fn html_policy(out: &mut String, section: Section<'_>) {
    let Section { policy, compliance } = section;
    let view = &policy.policy;
    let _ = writeln!(
        out,
        "<section><h2>{} · {} <span class=\"state\">{}</span></h2>",
        escaped(&view.policy),
        escaped(content(section, "title")),
        section.stage()
    );
    let start = day(section, "start");
    let end = day(section, "end");
    if !start.is_empty() {
        let end = if end.is_empty() { String::new() } else { format!(" to {}", escaped(end)) };
        let _ = writeln!(out, "<p>{}{end}</p>", escaped(start));
    }
    for Fact { label, phrase } in facts(section) {
        let (initial, rest) = label.split_at(1);
        let _ = writeln!(out, "<p>{}{rest}: {}</p>", initial.to_uppercase(), escaped(&phrase));
    }

    html_decisions(out, section);
    if let Some(compliance) = compliance {
        html_duties(out, section, compliance);
    }
    html_holders(out, section);
    for position in (0..policy.versions.len()).rev() {
        html_version(out, section, position);
    }
    if let Some(note) = omitted(policy.omitted_versions) {
        let _ = writeln!(out, "<p>{note}</p>");
    }
    out.push_str("</section>\n");
}

/// The approvals, the successor, the open and rejected proposals, and the authors.
fn html_decisions(out: &mut String, section: Section<'_>) {
    let Section { policy, compliance } = section;
    let view = &policy.policy;
    for version in &view.approved {
        for by in &version.by {
            let _ = writeln!(
                out,
                "<p>Approved by {} at {}{}, version {}<br><code>key {}</code><br><code>entry {}</code></p>",
                escaped(&signer(by)),
                dated(by),
                by.not_before.map(|time| format!(", not before {}", utc(time))).unwrap_or_default(),
                section.version_name(&version.version, by),
                by.office,
                by.entry
            );
        }
    }
    if let Some(by) = &view.superseded_by {
        let _ =
            writeln!(out, "<p>Superseded by {}{}</p>", escaped(by), successor_caveat(compliance));
    }

    for by in proposals(policy) {
        let _ = writeln!(out, "<p>Proposed by {} at {}</p>", escaped(&signer(by)), dated(by));
    }
    for change in changes(section) {
        let _ = writeln!(out, "<p class=\"missing\">Change pending: {}</p>", escaped(&change));
    }
    for author in pending(policy, signer) {
        let _ = writeln!(out, "<p>Pending change {}</p>", escaped(&author));
    }
    for rejection in rejections(section, signer) {
        let _ = writeln!(out, "<p>Rejected {}</p>", escaped(&rejection));
    }

    for written in &policy.written {
        let Some(fields) = field_names(written.fields.iter().map(String::as_str)) else { continue };
        let fields = escaped(&fields);
        let name = escaped(&signer(&written.by));
        let at = dated(&written.by);
        let _ = writeln!(out, "<p>Written by {name} at {at}: {fields}</p>");
    }
}

/// The number of offices that have the policy. It also lists them, unless the current version's table does.
fn html_holders(out: &mut String, section: Section<'_>) {
    let policy = section.policy;
    let received = policy.holders.len() - missing(policy).count();
    if policy.versions.iter().any(|version| version.current) {
        let _ = writeln!(out, "<p>Received by {received} of {} offices</p>", policy.holders.len());
    } else if !policy.holders.is_empty() {
        let label = if section.revocation().is_some() { "Revocation received" } else { "Received" };
        let _ = writeln!(
            out,
            "<table><caption>{label} by {received} of {} offices</caption><thead><tr><th>Office</th><th>Received no later than</th><th>Evidence</th></tr></thead><tbody>",
            policy.holders.len()
        );
        for holder in &policy.holders {
            let (since, known_by) = match (holder.since, holder.entry) {
                (Some(since), Some(entry)) => (utc(since), format!("<code>entry {entry}</code>")),
                (Some(since), None) => (utc(since), "signed acknowledgment".into()),
                (None, _) => ("<span class=\"missing\">not confirmed</span>".into(), String::new()),
            };
            let _ = writeln!(
                out,
                "<tr><td>{}</td><td>{since}</td><td>{known_by}</td></tr>",
                escaped(&holder.name)
            );
        }
        out.push_str("</tbody></table>");
    }
}

/// The standing, requests and sign-offs of each office that has any of its own.
fn html_duties(out: &mut String, section: Section<'_>, compliance: &Compliance) {
    if notable_offices(compliance).next().is_none() {
        return;
    }
    out.push_str(
        "<table><caption>Duties</caption><thead><tr><th>Office</th><th>Standing</th><th>Requests</th>\
         <th>Sign-offs</th></tr></thead><tbody>\n",
    );
    let words = compliance.standing_words();
    for office in notable_offices(compliance) {
        let timeline = escaped_lines(&own_timeline(office, words));
        let duties = escaped_lines(&duties(office));
        let sign_offs = escaped_lines(&sign_offs(section, office, signer));
        let name = escaped(&office_label(compliance, office));
        let standing = words.of(office.standing);
        let _ = writeln!(
            out,
            "<tr><td>{name}</td><td>{standing}<br>{timeline}</td><td>{duties}</td><td>{sign_offs}</td></tr>"
        );
    }
    out.push_str("</tbody></table>");
}

/// Each office's evidence for the version at this index of the policy's `versions`.
fn html_version(out: &mut String, section: Section<'_>, position: usize) {
    let version = &section.policy.versions[position];
    let compliance = section.compliance;
    let effects = section.effects_at(position).into_iter();
    let effects =
        String::from_iter(effects.map(|line| format!("<br><small>{}</small>", escaped(&line))));
    let has_sign_offs = shows_sign_offs(version, compliance);
    let sign_off_heading = if has_sign_offs { "<th>Signed off</th>" } else { "" };
    let _ = writeln!(
        out,
        "<table><caption>Version {}<br><span class=\"state\">{}</span>{effects}</caption><thead><tr><th>Office</th>\
         <th>Received</th><th>Confirmed by systems</th>{sign_off_heading}</tr></thead><tbody>",
        escaped(&heading(section, position)),
        escaped(&summary(version, compliance))
    );
    for office in &version.offices {
        let _ = write!(
            out,
            "<tr><td>{}</td><td>{}</td><td>{}</td>",
            escaped(&office_name(office)),
            evidence_cell(compliance, office, office.received.as_ref(), Some("not confirmed")),
            evidence_cell(compliance, office, office.confirmed.as_ref(), None),
        );
        if has_sign_offs {
            let warning = office.overdue.then_some("overdue");
            let cell = evidence_cell(compliance, office, office.signed_off.as_ref(), warning);
            let _ = write!(out, "<td>{cell}</td>");
        }
        out.push_str("</tr>\n");
    }
    out.push_str("</tbody></table>");
}

/// An office's statement, or else the warning for its absence.
fn evidence_cell(
    compliance: Option<&Compliance>,
    office: &OfficeEvidence,
    evidence: Option<&EvidenceView>,
    warning: Option<&str>,
) -> String {
    match (evidence, warning) {
        (Some(evidence), _) => {
            let entry = evidence.entry.map(|hash| format!("<br><code>entry {hash}</code>"));
            escaped(&describe(evidence, office, compliance)) + &entry.unwrap_or_default()
        }
        (None, Some(warning)) => format!("<span class=\"missing\">{warning}</span>"),
        (None, None) => String::new(),
    }
}

fn escaped_lines(lines: &[String]) -> String {
    lines.iter().map(|line| escaped(line)).collect::<Vec<_>>().join("<br>")
}

fn escaped(text: &str) -> String {
    let text = clean(text);
    if !text.contains(['&', '<', '>', '"']) {
        return text;
    }
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_is_escaped() {
        assert_eq!(escaped("<b onclick=\"x\">&"), "&lt;b onclick=&quot;x&quot;&gt;&amp;");
    }
}
