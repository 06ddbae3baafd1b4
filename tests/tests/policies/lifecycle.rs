//! Every output gives the same stage and standing, in the words of `docs/concepts.md`.
//!
//! `cases/lifecycle.txt` has the transitions. The browser test `lifecycle.spec.ts` checks the web UI against the same table.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::io::Cursor;

use calamine::{Reader as _, Xlsx};
use fasti_tests::mocks::WebhookSink;
use fasti_tests::{Cluster, Node, fasti, fasti_with_faults, refuses, tests_dir, wait_for};
use serde::Deserialize;
use serde_json::{Value, json};

use super::adopted::{columns, publish, run, words};

/// A command, and what the outputs say about a policy afterward.
#[derive(Debug, Deserialize)]
struct Step {
    policy: String,
    #[serde(rename = "fasti policy ...")]
    command: String,
    /// With the open decisions, as people read it.
    stage: String,
    standing: String,
    #[serde(rename = "in JSON")]
    standing_value: String,
    #[serde(rename = "listed in")]
    listing: Listing,
    workbook: String,
    #[serde(rename = "event list")]
    event_status: String,
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Listing {
    None,
    Report,
    /// Both the report and the schedule.
    Schedule,
}

impl Step {
    fn stage_value(&self) -> &str {
        self.stage.split(',').next().unwrap()
    }

    fn is_pending(&self) -> bool {
        self.stage.contains("change pending")
    }

    /// The CSV columns `stage`, `change_pending` and `standing`.
    fn csv_cells(&self) -> String {
        format!("{} {} {}", self.stage_value(), self.is_pending(), self.standing_value)
    }
}

#[test]
fn all_outputs_agree_after_each_transition() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    run(core, "policy four-eyes off");
    let table = csv::ReaderBuilder::new()
        .delimiter(b'|')
        .trim(csv::Trim::All)
        .from_path(tests_dir().join("cases/lifecycle.txt"));

    for step in table.unwrap().deserialize() {
        let step: Step = step.unwrap();
        println!("fasti policy {}", step.command);
        run(core, &format!("policy {}", step.command));
        check_outputs(core, &step);
    }

    refuses(core.dir(), &words("policy revoke D"), "is already revoked");
    refuses(core.dir(), &words("policy revoke F"), "reject that proposal instead");
    let history = flat(&run(core, "event history A"));
    assert!(history.contains("Core retracted") && history.contains("Core revoked"), "{history}");
}

#[test]
fn both_offices_show_a_dispute() {
    let cluster = Cluster::of(&fasti_with_faults(), &["Core", "Denver"]).unwrap();
    let core = &cluster.nodes[0];
    run(core, "policy four-eyes off");
    run(core, "member edit Denver --approver");
    publish(core, "P", json!({ "start_date": "2020-01-01" }));
    run(core, "policy approve P");
    publish(core, "P", json!({ "start_date": "2020-02-01" }));
    cluster.wait_until_equal().unwrap();

    cluster.divide(&[&[0], &[1]]).unwrap();
    wait_for("the partition", || Ok(core.api().get("/v1/status")?["peers"] == json!([]))).unwrap();
    run(core, "policy approve P");
    run(&cluster.nodes[1], "policy revoke P");
    cluster.divide(&[&[0, 1]]).unwrap();
    cluster.wait_until_equal().unwrap();

    let step = Step {
        policy: "P".into(),
        command: String::new(),
        stage: "approved, disputed".into(),
        standing: "in force".into(),
        standing_value: "in_force".into(),
        listing: Listing::Schedule,
        workbook: String::new(),
        event_status: "approved, disputed".into(),
    };
    cluster.nodes.iter().for_each(|node| check_outputs(node, &step));
}

#[test]
fn lists_and_exports_have_no_draft_or_pending_date() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    publish(core, "CHANGED", json!({ "start_date": "2090-04-01" }));
    publish(core, "CHANGED", json!({ "start_date": "2090-05-01", "fasti:review": "proposal" }));
    publish(core, "DRAFT", json!({ "start_date": "2090-06-01", "fasti:review": "draft" }));
    publish(core, "FIRST", json!({ "start_date": "2090-07-01", "fasti:review": "proposal" }));

    let effective = fasti().says(core.dir(), &words("event export")).unwrap();
    assert_eq!(effective.err, "");
    let events = Vec::from_iter(effective.out.split("BEGIN:VEVENT").skip(1));
    let [changed, first] = events[..] else { panic!("{events:?}") };
    assert_has(changed, "DTSTART;VALUE=DATE:20900401");
    assert_has(first, "STATUS:TENTATIVE");
    assert_has(first, "SUMMARY:[Proposed]");

    let days = "--from 2090-04-01 --to 2090-07-01";
    let lists =
        ["events", "events?expand=true&from=2090-04-01&to=2090-07-01", "search?words=changed"];
    let commands = ["event list".to_owned(), format!("event list {days} --json")];
    let from_api = lists.map(|path| core.api().text(&format!("/v1/{path}")).unwrap());
    for list in from_api.into_iter().chain(commands.map(|command| run(core, &command))) {
        assert_has(&list, "2090-04-01");
        assert!(!list.contains("2090-05-01") && !list.contains("DRAFT"), "{list}");
    }

    // Importing the export neither discards the pending date nor stores a label.
    let file = cluster.root().join("export.ics");
    fs::write(&file, &effective.out).unwrap();
    core.call(&["event", "import", file.to_str().unwrap()]).unwrap();
    let working = run(core, "event export --working-copies");
    assert_has(&working, "DTSTART;VALUE=DATE:20900501");
    assert!(!working.contains("[Proposed]"), "{working}");
    let for_editing = core.api().get("/v1/events/policy-CHANGED").unwrap();
    assert_eq!(for_editing["start"], "2090-05-01T00:00:00");

    let marked = run(core, &format!("event list {days} --working-copies"));
    assert_eq!(marked.matches("not adopted").count(), 3);
    assert_has(&run(core, &format!("agenda {days}")), "published, change pending");
}

#[test]
fn calendars_say_that_a_retracted_proposal_is_a_draft() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let calendar = || run(core, "event export").replace("\r\n ", "");
    publish(core, "P", json!({ "start_date": "2090-07-01", "fasti:review": "proposal" }));

    run(core, "policy retract P");
    assert_has(&calendar(), "The policy is a draft.");

    run(core, "policy propose P");
    assert_has(&calendar(), "This proposal has not been approved.");
}

#[test]
fn a_document_is_current_only_while_its_policy_is_adopted() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let file = cluster.root().join("rules.txt");
    fs::write(&file, "Rules").unwrap();
    let draft = format!(
        "publish policy_start --policy P --start 2020-01-01 --draft --document {}",
        file.display()
    );
    run(core, "policy four-eyes off");

    for (command, current) in [(draft.as_str(), "no"), ("approve P", "yes"), ("revoke P", "no")] {
        run(core, &format!("policy {command}"));
        assert_eq!(cell(&run(core, "policy documents P"), "rules.txt", "CURRENT"), current);
    }
}

#[test]
fn a_byte_order_mark_is_optional() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    publish(core, "P", json!({ "title": "Café hours", "start_date": "2020-01-01" }));
    for line in ["report --format csv", "report --schedule --format csv"] {
        assert!(run(core, line).starts_with("policy,"));
        assert!(run(core, &format!("{line} --bom")).starts_with("\u{feff}policy,"));
    }
    refuses(core.dir(), &words("report --format html --bom"), "needs the format csv");
}

#[test]
fn the_schedule_awaits_no_confirmation_from_an_office_without_systems() {
    let cluster = Cluster::of(&fasti(), &["Core", "Austin"]).unwrap();
    let [core, austin] = &cluster.nodes[..] else { unreachable!() };
    let system = WebhookSink::start().unwrap();
    let await_counts = |counts: &str| {
        wait_for(counts, || Ok(flat(&run(core, "report --schedule")).contains(counts))).unwrap();
    };
    run(austin, &format!("subscription add Rota {} --kind webhook", system.url()));
    run(austin, "subscription pause Rota");
    publish(core, "P", json!({ "start_date": "2020-01-01" }));
    await_counts("2 of 2 0 of 1 -");
    run(austin, "subscription resume Rota");
    await_counts("2 of 2 1 of 1 -");
}

fn check_outputs(node: &Node, step: &Step) {
    check_policy(node, step);
    check_events(node, step);
    check_workbook(node, step);
    check_schedule(node, step);
    if step.listing == Listing::None {
        check_hidden(node, step);
    } else {
        check_report(node, step);
    }
}

fn check_policy(node: &Node, step @ Step { policy, stage, standing, .. }: &Step) {
    let json = node.api().get(&format!("/v1/policies/{policy}")).unwrap();
    check_json(&json, &json["terms"]["standing"], step);
    assert_eq!(json["terms"]["stage"], step.stage_value());

    let list = run(node, "policy list");
    assert_eq!(cell(&list, policy, "STAGE"), stage);
    assert_eq!(cell(&list, policy, "STANDING"), standing);
    let shown = flat(&run(node, &format!("policy show {policy}")));
    assert_has(&shown, &format!("stage {stage} "));
    assert_has(&shown, &format!("standing {standing} at"));
    let status = run(node, &format!("status --policy {policy}"));
    assert_has(&status, &format!("stage: {stage}; standing: {standing} at"));
    let terms = flat(&run(node, &format!("policy terms {policy}")));
    assert_has(&terms, &format!("stage {} standing {standing} at", step.stage_value()));
}

fn check_events(node: &Node, Step { policy, event_status, .. }: &Step) {
    let uid = format!("policy-{policy}");
    assert_eq!(cell(&run(node, "event list --working-copies"), &uid, "STATUS"), event_status);
    assert_has(&flat(&run(node, &format!("event show {uid}"))), &format!("status {event_status} "));
}

fn check_workbook(node: &Node, step: &Step) {
    let bytes = node.api().bytes("/v1/export/policies").unwrap();
    let sheet = Xlsx::new(Cursor::new(bytes)).unwrap().worksheet_range("Policies").unwrap();
    let column = sheet.headers().unwrap().iter().position(|name| name.starts_with("Not adopted"));
    let row = sheet.rows().find(|row| row[0] == step.policy.as_str()).unwrap();
    assert_eq!(column.map(|at| row[at].to_string()).unwrap_or_default(), step.workbook);
}

fn check_schedule(node: &Node, step: &Step) {
    let command = format!("report --schedule --policy {}", step.policy);
    let rows = columns(node, &command, "stage change_pending standing");
    if step.listing != Listing::Schedule {
        assert!(rows.is_empty(), "{rows:?}");
        return;
    }
    assert_eq!(rows, [step.csv_cells()]);
    let text = run(node, &command);
    assert_eq!(cell(&text, &step.policy, "STAGE"), step.stage_value());
    assert_eq!(cell(&text, &step.policy, "STANDING"), step.standing);
    assert_eq!(text.contains("a change is pending"), step.is_pending());
}

/// Only an editor's overview has a policy that began as a draft.
fn check_hidden(node: &Node, step: &Step) {
    let report = node.api().get(&format!("/v1/report?policy={}", step.policy)).unwrap();
    assert_eq!(report["policies"], json!([]));
    assert_eq!(overview_row(node, "drafts", step)["stage"], step.stage_value());
}

fn check_report(node: &Node, step @ Step { policy, stage, standing, .. }: &Step) {
    let path = format!("/v1/report?policy={policy}");
    let compliance = node.api().get(&path).unwrap()["policies"][0]["compliance"].take();
    check_json(&compliance, &compliance["standing"], step);
    let row = overview_row(node, "policies", step);
    check_json(&row, &row["standing"], step);
    let command = format!("report --policy {policy}");
    assert_eq!(columns(node, &command, "stage change_pending standing")[0], step.csv_cells());

    let html = node.api().text(&format!("{path}&format=html")).unwrap();
    assert_has(&html, &format!(">{stage}</span></h2>"));
    assert_has(&html, &format!("Standing: {standing} on"));

    let bundle = tempfile::NamedTempFile::new().unwrap();
    fs::write(&bundle, node.api().bytes(&format!("{path}&format=bundle")).unwrap()).unwrap();
    let verified = node.call(&["report", "verify", bundle.path().to_str().unwrap()]).unwrap();
    for text in [flat(&run(node, &command)), flat(&verified)] {
        assert_has(&text, &format!("({stage})"));
        assert_has(&text, &format!("standing {standing} on"));
        for word in ["withdrawn", "canceled", "draft"] {
            let is_expected = stage == word || standing == word;
            assert_eq!(text.contains(word), is_expected, "{word}: {text}");
        }
        if step.listing == Listing::Report {
            assert!(!text.contains("published by"), "{text}");
        }
    }
}

#[track_caller]
fn check_json(json: &Value, standing: &Value, step: &Step) {
    assert_eq!(json["stage"], step.stage_value());
    assert_eq!(json["change_pending"] == true, step.is_pending());
    assert_eq!(*standing, step.standing_value);
}

fn overview_row(node: &Node, list: &str, step: &Step) -> Value {
    let overview = node.api().get("/v1/report/overview").unwrap();
    let mut rows = overview[list].as_array().unwrap().iter();
    rows.find(|row| row["policy"] == step.policy).unwrap().clone()
}

/// The cell under a heading, in the row of a printed table that has `key` as a cell.
fn cell<'a>(table: &'a str, key: &str, heading: &str) -> &'a str {
    let column = table.lines().find_map(|line| line.find(heading)).unwrap();
    let row = table.lines().find(|line| line.split("  ").any(|cell| cell.trim() == key)).unwrap();
    row[column..].split("  ").next().unwrap()
}

/// The text without its alignment and line breaks.
fn flat(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[track_caller]
fn assert_has(text: &str, phrase: &str) {
    assert!(text.contains(phrase), "no {phrase:?} in: {text}");
}
