//! The CSV report, the schedule and the workbook agree with the JSON report.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Cursor;

use calamine::{Reader as _, Xlsx};
use jiff::ToSpan as _;
use serde_json::Value;

use super::{Fault, Findings, Rule};
use crate::histories::step::{Office, POLICIES};
use crate::histories::views::{self, Snapshot};
use crate::histories::world::{World, items, text};

const CSV: Fault = Fault(Rule::OutputsAgree, "a row of the CSV report");
const SCHEDULE: Fault = Fault(Rule::OutputsAgree, "the schedule");
const STAGE: Fault = Fault(Rule::OutputsAgree, "a policy's stage");
const WORKBOOK: Fault = Fault(Rule::OutputsAgree, "the workbook's marks");

/// Cells by the names of their columns.
type Row = BTreeMap<String, String>;

pub(crate) fn check(
    world: &mut World,
    office: Office,
    snapshot: &Snapshot,
    findings: &mut Findings,
) {
    for row in csv_rows(world, office, "") {
        check_report_row(&row, &snapshot.policies[&row["policy"]], findings);
    }
    check_stages(world, office, snapshot, findings);
    check_schedule(world, office, snapshot, findings);
    check_printed_schedule(world, office, findings);
    check_workbook(world, office, snapshot, findings);
}

/// A row's digest, approval and receipt are those of one version.
fn check_report_row(row: &Row, report: &Value, findings: &mut Findings) {
    let compliance = &report["compliance"];
    findings.compare(CSV, "Its stage", text(&compliance["stage"]), row["stage"].as_str());
    let is_pending = compliance["change_pending"] == true;
    findings.compare(CSV, "A change is pending", is_pending, row["change_pending"] == "true");

    let has_evidence = !row["evidence_version"].is_empty();
    let matches = |version: &Value| {
        let approval = if version["approved"] == true { text(&version["by"]["entry"]) } else { "" };
        let has_receipt = items(&version["offices"]).iter().any(|office| {
            office["name"] == row["office"]
                && text(&office["received"]["entry"]) == row["received_entry"]
        });
        version["version"] == row["version"]
            && approval == row["approved_entry"]
            && (!has_evidence || has_receipt && row["version"] == row["evidence_version"])
    };
    if !items(&report["versions"]).iter().any(matches) {
        let cells = ["policy", "version", "evidence_version", "approved_at", "received_at"];
        let cells = cells.map(|name| (name, &row[name]));
        findings.add(CSV, format!("No single version has {cells:?}"));
    }
}

/// The list, the overview and the report have one stage, and only a published or approved policy binds.
fn check_stages(world: &mut World, office: Office, snapshot: &Snapshot, findings: &mut Findings) {
    for path in ["/v1/policies", "/v1/report/overview"] {
        let list = world.find(office.operator(), path);
        for listed in items(&list["policies"]) {
            let policy = text(&listed["policy"]);
            let Some(report) = snapshot.policies.get(policy) else { continue };
            let stage = text(&report["compliance"]["stage"]);
            findings.compare(STAGE, &format!("{policy} in {path}"), stage, text(&listed["stage"]));
        }
    }

    for (policy, report) in &snapshot.policies {
        let stage = text(&report["compliance"]["stage"]);
        let standing = text(&report["compliance"]["standing"]);
        let fits = match stage {
            "draft" | "proposed" => standing == "draft",
            "rejected" | "revoked" => ["cancelled", "not_applicable"].contains(&standing),
            _ => standing != "draft",
        };
        if !fits {
            findings.add(STAGE, format!("{policy} is {stage}, with the standing {standing}"));
        }
    }
}

/// A day's schedule has the policies that are in force or suspended then, with that day's adopted terms.
fn check_schedule(world: &mut World, office: Office, snapshot: &Snapshot, findings: &mut Findings) {
    let day = snapshot.today - 3.days();
    let mut expected = BTreeSet::new();
    for policy in POLICIES {
        let has = |standing: &&str| {
            Office::ALL.iter().any(|at| snapshot.periods(policy, *at).standing(day) == *standing)
        };
        let Some(standing) = ["in_force", "suspended"].into_iter().find(has) else { continue };
        let terms = &views::terms(world, office, policy, day)["payload"];
        let [title, first] = ["title", "start_date"].map(|name| text(&terms[name]));
        expected.insert([policy, title, first, standing].map(String::from));
    }
    let rows = csv_rows(world, office, &format!("&schedule=true&on={day}"));
    let cells =
        |row: &Row| ["policy", "title", "first_day", "standing"].map(|name| row[name].clone());
    findings.compare_sets(
        SCHEDULE,
        &format!("On {day}, it"),
        &expected,
        &rows.iter().map(cells).collect(),
    );
}

/// The schedule reads only each policy's latest version. The HTML report opens with the same table, built from all versions.
fn check_printed_schedule(world: &mut World, office: Office, findings: &mut Findings) {
    let mut read = |query: &str| {
        world.send(office.operator(), &format!("GET /v1/report?{query}"), &Value::Null).text()
    };
    let html = read("format=html");
    let schedule = read("format=text&schedule=true");

    let table =
        html.lines().skip_while(|line| !line.contains("<caption>Approved schedule")).skip(1);
    let expected = table.take_while(|line| line.starts_with("<tr>")).map(words_of_html);
    let rows = schedule.lines().skip_while(|line| !line.starts_with("POLICY")).skip(1);
    findings.compare_sets(
        SCHEDULE,
        "Beside the full report's, it",
        &expected.collect(),
        &rows.map(words).collect(),
    );
}

fn words_of_html(row: &str) -> String {
    let texts = row.split('<').filter_map(|element| Some(element.split_once('>')?.1));
    let mut text = Vec::from_iter(texts).join(" ");
    for (entity, character) in [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&amp;", "&")] {
        text = text.replace(entity, character);
    }
    words(&text)
}

fn words(line: &str) -> String {
    Vec::from_iter(line.split_whitespace()).join(" ")
}

/// Exactly the rows of drafts and of changed, canceled or superseded policies have a mark.
fn check_workbook(world: &mut World, office: Office, snapshot: &Snapshot, findings: &mut Findings) {
    let bytes = world.send(office.operator(), "GET /v1/export/policies", &Value::Null).bytes;
    let sheet = Xlsx::new(Cursor::new(bytes)).unwrap().worksheet_range("Policies").unwrap();
    let mut rows = sheet.rows().map(|row| Vec::from_iter(row.iter().map(ToString::to_string)));
    let header = rows.next().unwrap();
    for row in rows {
        let mut cells = header.iter().zip(&row);
        let is_marked = cells.any(|(name, cell)| name.ends_with("(read-only)") && !cell.is_empty());
        let needs_mark = snapshot.policies.get(&row[0]).is_none_or(|report| {
            ["draft", "cancelled"].contains(&text(&report["compliance"]["standing"]))
                || report["changed"] == true
                || !report["superseded_by"].is_null()
        });
        findings.compare(WORKBOOK, &format!("{} is marked", row[0]), needs_mark, is_marked);
    }
}

pub(super) fn csv_rows(world: &mut World, office: Office, query: &str) -> Vec<Row> {
    let line = format!("GET /v1/report?format=csv{query}");
    let bytes = world.send(office.operator(), &line, &Value::Null).bytes;
    csv::Reader::from_reader(&bytes[..]).deserialize().map(Result::unwrap).collect()
}
