//! Renders the compliance report as a printable HTML page. It opens with the schedule, which has a row for each adopted policy.
//!
//! Each policy is a [`Section`], with its terms, its decisions, each office's sign-off duties, and its versions from the newest.
//! Each version shows the offices' evidence. `holders` are the offices that should have the policy's current state.
//!
//! This module only lays out phrases. They come from `wording`, `compliance` and `evidence`, which the other formats share. The
//! templates escape every value. Their line breaks put each paragraph and row on a line, so that two reports can be compared.

use fasti_model::command::{Compliance, DatedReport, EvidenceView, OfficeEvidence};
use maud::{Html, display, html};

use super::compliance::{
    Fact, duties, facts, notable_offices, office_label, own_timeline, sign_offs, successor_caveat,
};
use super::evidence::{describe, heading, office_name, omitted, shows_sign_offs, summary};
use super::live::Live;
use super::office_notes::{self, Source};
use super::schedule;
use super::wording::{
    NO_POLICY, Section, as_of_words, changes, clean, content, dated, day, erased, missing, pending,
    proposals, rejections, signer, sorted_sections, utc, writers,
};

/// The page's content security policy: it may load nothing.
pub(super) const CSP: &str = "default-src 'none'; style-src 'unsafe-inline'";

const DOCTYPE: &str = "<!doctype html>\n";

const STYLE: &str = "body{font:11pt/1.4 system-ui,sans-serif;margin:2rem auto;padding:0 1rem;max-width:60rem;overflow-wrap:anywhere;color:#111;background:#fff}\
    h1{font-size:1.5rem;margin:0}h2{font-size:1.15rem;margin:2rem 0 .25rem;border-bottom:1px solid #999}\
    table{border-collapse:collapse;width:100%;margin:.5rem 0}th,td{text-align:left;vertical-align:top;padding:.2rem .6rem .2rem 0}\
    th{font-weight:600}code{font-size:.8em;overflow-wrap:anywhere}caption{text-align:left;font-weight:600}tr{break-inside:avoid}h2{break-after:avoid}.missing{color:#a00;font-weight:600}\
    .state{font-weight:400;color:#444}p{margin:.25rem 0}section{break-inside:avoid}td{min-width:6em}\
    .schedule{font-size:.75em}.schedule td{min-width:0;border-top:1px solid #ccc}@media(min-width:62rem){.schedule td{min-width:6em}}@page{margin:18mm}@media print{body{margin:0;padding:0}}";

/// A self-contained page without scripts.
pub(super) fn page(
    whole @ DatedReport { report, compliance, .. }: &DatedReport,
    live: &Live,
) -> String {
    let as_of = as_of_words(report);
    let heads: Vec<String> = report.heads.iter().map(ToString::to_string).collect();

    let page = html! {
        (Html::from_already_escaped_const(DOCTYPE))
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width";
                title { "Policies as of " (as_of) }
                style { (Html::from_already_escaped_const(STYLE)) }
            } "\n"
            body {
                h1 { "Policies" } "\n"
                p { "As of " (as_of) ". Created at " (utc(report.made)) " by " (report.name) "." } "\n"
                p { "Network " code { (display(&report.network)) } } "\n"
                @for note in office_notes::lines(report, Source::Node) {
                    p { "Note: " (note) "." } "\n"
                }

                (schedule_table(&schedule::rows(whole), live))
                @for section in sorted_sections(report, compliance) {
                    (policy_section(section))
                }
                @if report.policies.is_empty() {
                    p { (NO_POLICY) } "\n"
                }

                @if !report.erased.is_empty() {
                    h2 { "Erased events" } "\n"
                    ul { @for erasure in &report.erased { li { (erased(erasure)) } } } "\n"
                }
                @if !heads.is_empty() {
                    h2 { "Entries" } "\n"
                    p { "This report covers these log entries and their ancestors: " code { (heads.join(" ")) } } "\n"
                }
            }
        } "\n"
    };
    // Escaping leaves control characters and direction overrides.
    clean(&page.into_string())
}

fn schedule_table(rows: &[schedule::Row], live: &Live) -> Html {
    html! {
        @if !rows.is_empty() {
            table class="schedule" {
                caption { "Approved schedule" }
                (table_head(&schedule::HEADINGS))
                tbody {
                    "\n"
                    @for row in rows {
                        tr { @for cell in row.cells(live) { td { (cell) } } } "\n"
                    }
                }
            } "\n"
        }
    }
}

fn policy_section(section: Section<'_>) -> Html {
    let Section { policy, compliance } = section;
    let start = day(section, "start");
    let end = day(section, "end");

    html! {
        section {
            h2 {
                (policy.policy.policy) " · " (content(section, "title")) " "
                span class="state" { (section.stage()) }
            } "\n"
            @if !start.is_empty() {
                p { (start) @if !end.is_empty() { " to " (end) } } "\n"
            }
            @for Fact { label, phrase } in facts(section) {
                @let (initial, rest) = label.split_at(1);
                p { (initial.to_uppercase()) (rest) ": " (phrase) } "\n"
            }

            (decisions(section))
            @if let Some(compliance) = compliance {
                (duties_table(section, compliance))
            }
            (holders(section))
            @for position in (0..policy.versions.len()).rev() {
                (version_table(section, position))
            }
            @if let Some(note) = omitted(policy.omitted_versions) {
                p { (note) } "\n"
            }
        } "\n"
    }
}

/// The approvals, the successor, the open and rejected proposals, and the authors.
fn decisions(section: Section<'_>) -> Html {
    let Section { policy, compliance } = section;

    html! {
        @for version in &policy.policy.approved {
            @for by in &version.by {
                p {
                    "Approved by " (signer(by)) " at " (dated(by))
                    @if let Some(time) = by.not_before { ", not before " (utc(time)) }
                    ", version " (section.version_name(&version.version, by))
                    br; code { "key " (display(&by.office)) }
                    br; code { "entry " (display(&by.entry)) }
                } "\n"
            }
        }
        @if let Some(successor) = &policy.policy.superseded_by {
            p { "Superseded by " (successor) (successor_caveat(compliance)) } "\n"
        }

        @for by in proposals(policy) {
            p { "Proposed by " (signer(by)) " at " (dated(by)) } "\n"
        }
        @for change in changes(section) {
            p class="missing" { "Change pending: " (change) } "\n"
        }
        @for author in pending(policy, signer) {
            p { "Pending change " (author) } "\n"
        }
        @for rejection in rejections(section, signer) {
            p { "Rejected " (rejection) } "\n"
        }

        @for line in writers(section) {
            p { "Written " (line) } "\n"
        }
    }
}

/// The number of offices that have the policy. It also lists them, unless the current version's table does.
fn holders(section: Section<'_>) -> Html {
    let policy = section.policy;
    let total = policy.holders.len();
    let received = total - missing(policy).count();
    let label = if section.revocation().is_some() { "Revocation received" } else { "Received" };

    html! {
        @if policy.versions.iter().any(|version| version.current) {
            p { "Received by " (received) " of " (total) " offices" } "\n"
        } @else if total > 0 {
            table {
                caption { (label) " by " (received) " of " (total) " offices" }
                (table_head(&["Office", "Received no later than", "Evidence"]))
                tbody {
                    "\n"
                    @for holder in &policy.holders {
                        tr {
                            td { (holder.name) }
                            @match (holder.since, holder.entry) {
                                (Some(since), Some(entry)) => {
                                    td { (utc(since)) } td { code { "entry " (display(entry)) } }
                                }
                                (Some(since), None) => { td { (utc(since)) } td { "signed acknowledgment" } }
                                (None, _) => { td { span class="missing" { "not confirmed" } } td {} }
                            }
                        } "\n"
                    }
                }
            }
        }
    }
}

/// The standing, requests and sign-offs of each office that has any of its own.
fn duties_table(section: Section<'_>, compliance: &Compliance) -> Html {
    let words = compliance.standing_words();

    html! {
        @if notable_offices(compliance).next().is_some() {
            table {
                caption { "Duties" }
                (table_head(&["Office", "Standing", "Requests", "Sign-offs"]))
                tbody {
                    "\n"
                    @for office in notable_offices(compliance) {
                        tr {
                            td { (office_label(compliance, office)) }
                            td { (words.of(office.standing)) br; (lines(&own_timeline(office, words))) }
                            td { (lines(&duties(office))) }
                            td { (lines(&sign_offs(section, office, signer))) }
                        } "\n"
                    }
                }
            }
        }
    }
}

/// Each office's evidence for the version at this index of the policy's `versions`.
fn version_table(section: Section<'_>, position: usize) -> Html {
    let version = &section.policy.versions[position];
    let compliance = section.compliance;
    let has_sign_offs = shows_sign_offs(version, compliance);
    let mut headings = vec!["Office", "Received", "Confirmed by systems"];
    headings.extend(has_sign_offs.then_some("Signed off"));

    html! {
        table {
            caption {
                "Version " (heading(section, position))
                br; span class="state" { (summary(version, compliance)) }
                @for effect in section.effects_at(position) { br; small { (effect) } }
            }
            (table_head(&headings))
            tbody {
                "\n"
                @for office in &version.offices {
                    tr {
                        td { (office_name(office)) }
                        (evidence_cell(compliance, office, office.received.as_ref(), Some("not confirmed")))
                        (evidence_cell(compliance, office, office.confirmed.as_ref(), None))
                        @if has_sign_offs {
                            @let warning = office.overdue.then_some("overdue");
                            (evidence_cell(compliance, office, office.signed_off.as_ref(), warning))
                        }
                    } "\n"
                }
            }
        }
    }
}

/// An office's statement, or else the warning for its absence.
fn evidence_cell(
    compliance: Option<&Compliance>,
    office: &OfficeEvidence,
    evidence: Option<&EvidenceView>,
    warning: Option<&str>,
) -> Html {
    html! {
        td {
            @if let Some(evidence) = evidence {
                (describe(evidence, office, compliance))
                @if let Some(hash) = evidence.entry { br; code { "entry " (display(hash)) } }
            } @else if let Some(warning) = warning {
                span class="missing" { (warning) }
            }
        }
    }
}

fn table_head(headings: &[&str]) -> Html {
    html! { thead { tr { @for heading in headings { th { (heading) } } } } }
}

fn lines(lines: &[String]) -> Html {
    html! {
        @for (at, line) in lines.iter().enumerate() {
            @if at > 0 { br; }
            (line)
        }
    }
}
