//! Reports, statuses and files show the adopted schedule, and nothing else as adopted.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::fs;

use fasti_tests::mocks::{Responder, WebhookSink};
use fasti_tests::{Cluster, Node, fasti, refuses, says, tests_dir, wait_for, warns};
use serde_json::{Value, json};

use crate::common::files::unpack;

#[test]
fn each_row_has_one_version_and_a_revocation_needs_its_own_receipts() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Austin"]).unwrap();
    let file = cluster.root().join("report").display().to_string();
    let [core, austin] = &mut cluster.nodes[..] else { unreachable!() };
    run(core, "policy four-eyes off");
    let received = || columns(core, "report --schedule", "standing received");
    for (title, day) in [("Sports", "2020-04-01"), ("Games", "2020-04-15")] {
        publish(
            core,
            "P",
            json!({ "title": title, "start_date": day, "fasti:review": "proposal" }),
        );
        run(core, "policy approve P");
        wait_for("the receipt", || Ok(received() == ["in_force 2"])).unwrap();
    }
    austin.stop().unwrap();
    publish(core, "P", json!({ "title": "Cuts", "start_date": "2020-06-01" }));
    run(core, "policy revoke P");

    let mut rows = columns(core, "report", "office describes basis title start holds");
    rows.retain(|row| row.starts_with("Austin"));
    let expected = [
        "Austin revocation approved Games 2020-04-15 false",
        "Austin latest_version approved Games 2020-04-15 ",
        "Austin earlier_version approved Sports 2020-04-01 ",
    ];
    assert_eq!(rows, expected);
    assert_eq!(received(), ["cancelled 1"]);
    let overview = core.api().get("/v1/report/overview").unwrap();
    assert_eq!(overview["policies"][0]["received"].as_array().unwrap().len(), 1);
    for format in ["text", "html"] {
        let text = run(core, &format!("report --format {format}"));
        assert!(text.contains("received by 1 of 2 offices") && !text.contains("Cuts"), "{text}");
    }

    austin.start().unwrap();
    wait_for("the revocation's receipt", || Ok(received() == ["cancelled 2"])).unwrap();
    for (format, words) in
        [("receipts", "by Austin"), ("bundle", "revocation was received by 2 of 2")]
    {
        fs::write(
            &file,
            core.api().bytes(&format!("/v1/report?policy=P&format={format}")).unwrap(),
        )
        .unwrap();
        let text = run(core, &format!("report verify {file}"));
        let start = text.to_lowercase().find("revoked").unwrap();
        assert!(text[start..].contains(words), "{text}");
    }
    // The rows of earlier versions are no edits.
    fs::write(&file, run(core, "report --format csv")).unwrap();
    run(core, &format!("policy import {file}"));
    assert_eq!(core.api().get("/v1/policies/P").unwrap()["title"], "Cuts");
}

/// Release 0.5.0 exported and verified this bundle. It has a revocation, pending changes and a closed office.
#[test]
fn an_older_bundle_keeps_its_holders_and_timelines() {
    let (cases, no_node) = (tests_dir().join("cases"), tempfile::tempdir().unwrap());
    let bundle = cases.join("revoked-policy.fasti").display().to_string();
    let verified: Value =
        serde_json::from_str(&says(no_node.path(), &["report", "verify", &bundle, "--json"]))
            .unwrap();
    let released: Value =
        serde_json::from_slice(&fs::read(cases.join("revoked-policy.json")).unwrap()).unwrap();
    assert_eq!(verified["report"], released);
}

/// Release 0.5.0 approved three policies as "Sports" and revoked them. One was edited before that, and one proposed again
/// afterward. It showed and delivered both as "Cuts". Its effective subscription was then paused.
#[test]
fn an_upgrade_corrects_revoked_policies_in_calendars_and_systems() {
    let (home, system) = (tempfile::tempdir().unwrap(), WebhookSink::start().unwrap());
    unpack(&tests_dir().join("releases/revoked/c7d52bc9.tar.gz"), home.path());
    let mut core = Node::new(&fasti(), "Core", &home.path().join("core"));
    core.start().unwrap();
    run(&core, &format!("subscription edit Payroll --url {}", system.url()));
    run(&core, "subscription resume Payroll");
    let pending = || core.api().get("/v1/subscriptions/Payroll").unwrap()["pending"].take();
    wait_for("the corrections", || Ok(system.latest().len() >= 2 && pending() == 0)).unwrap();
    for uid in ["policy-edited", "policy-proposed"] {
        let shown = core.api().get(&format!("/v1/events/{uid}?version=effective")).unwrap();
        for event in [&shown, &system.latest()[uid]["event"]] {
            let terms = ["title", "start", "status"].map(|name| &event[name]);
            assert_eq!(terms, ["Sports", "2020-04-01T00:00:00", "cancelled"], "{uid}");
        }
    }
    assert_eq!(system.requests("policy-unchanged"), 0);
}

#[test]
fn the_schedule_has_only_adopted_terms() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    run(core, "policy four-eyes off");
    publish(
        core,
        "A",
        json!({ "title": "<Sports>", "start_date": "2020-04-01", "end_date": "2090-08-31" }),
    );
    run(core, "policy approve A");
    run(core, "policy sign-off A");
    publish(core, "A", json!({ "title": "Cuts", "start_date": "2019-01-01" }));
    publish(core, "B", json!({ "title": "=Parks", "start_date": "2091-01-01" }));
    for review in ["draft", "proposal"] {
        publish(core, review, json!({ "start_date": "2020-01-01", "fasti:review": review }));
    }
    let names = "policy title first_day last_day standing offices basis received signed_off notes";
    let expected = [
        "A <Sports> 2020-04-01 2090-08-31 in_force All approved 1 1 a change is pending",
        "B '=Parks 2091-01-01  upcoming All published 1  ",
    ];
    assert_eq!(columns(core, "report --schedule", names), expected);
    for (days, policies) in [
        ("--on 2020-03-31", ""),
        ("--on 2020-04-01", "A"),
        ("--from 2090-08-31 --to 2091-01-01", "AB"),
        ("--from 2090-09-01", "B"),
        ("--to 2090-12-31", "A"),
    ] {
        assert_eq!(
            columns(core, &format!("report --schedule {days}"), "policy").concat(),
            policies,
            "{days}"
        );
    }
    assert_eq!(
        columns(core, "report", "policy basis")[..3],
        ["A approved", "B published", "proposal proposed"]
    );
    for line in ["report --schedule", "policy list"] {
        let text = run(core, line);
        assert!(text.contains("2020-04-01  2090-08-31") && !text.contains("Cuts"), "{text}");
    }
    let html = run(core, "report --format html");
    let (opening, _) = html.split_once("<section>").unwrap();
    assert!(opening.contains("<td>A</td><td>&lt;Sports&gt;</td><td>2020-04-01</td>"), "{opening}");
    refuses(core.dir(), &words("report --schedule --format bundle"), "text or csv");
    refuses(
        core.dir(),
        &words("report --schedule --from 2030-01-02 --to 2030-01-01"),
        "before the first",
    );

    let other = Cluster::of(&fasti(), &["Core"]).unwrap();
    let [workbook, schedule] = ["policies.xlsx", "schedule.csv"]
        .map(|name| cluster.root().join(name).display().to_string());
    run(core, &format!("policy export --output {workbook}"));
    fs::write(&schedule, run(core, "report --schedule --format csv")).unwrap();
    for file in [workbook, schedule] {
        let said = fasti()
            .says(other.nodes[0].dir(), &["policy", "import", &file, "--overwrite"])
            .unwrap();
        assert!(said.status == 1 && said.err.contains("no such policy"), "{said:?}");
    }
    assert_eq!(other.nodes[0].api().get("/v1/policies").unwrap()["policies"], json!([]));
}

#[test]
fn a_system_that_the_audience_skips_is_named() {
    let cluster = Cluster::of(&fasti(), &["Core", "Austin"]).unwrap();
    let [core, austin] = &cluster.nodes[..] else { unreachable!() };
    let system = Responder::start(|_, _| (200, String::new())).unwrap();
    let subscribe = |node: &Node, name: &str| {
        run(node, &format!("subscription add {name} {} --kind webhook", system.url()))
    };
    let status = || core.api().get("/v1/status?policy=P").unwrap()["policy"].take();
    subscribe(core, "Payroll");
    let line = "policy publish policy_start --policy P --start 2090-01-01 --offices Austin";
    warns(core.dir(), &words(line), "register each system at its own office's node");
    wait_for("the status", || Ok(status()["skipped"][0]["system"] == "Payroll")).unwrap();
    assert_eq!(status()["systems"], 0);
    cluster.wait_until_equal().unwrap();
    wait_for("Austin's status", || {
        Ok(run(austin, "status --policy P").contains("skipped: Payroll is registered at Core"))
    })
    .unwrap();

    subscribe(austin, "Rota");
    wait_for("Austin's system", || Ok(run(core, "status").contains("Rota"))).unwrap();
    assert_eq!(publish(core, "P", json!({ "start_date": "2090-01-02" })), "");

    // A pending audience adds its systems, and hides none.
    publish(
        core,
        "P",
        json!({ "start_date": "2090-01-02", "fasti:offices": ["Core"], "fasti:review": "proposal" }),
    );
    wait_for("both systems", || Ok(status()["confirmed_by"] == 2)).unwrap();
    assert_eq!(status()["skipped"], Value::Null);
}

#[test]
fn a_failed_test_shows_the_response_and_a_replay_retries_at_once() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let system = Responder::start(|headers, _| {
        (403, format!("tenant {}", headers["x-tenant"].to_str().unwrap()))
    })
    .unwrap();
    run(
        core,
        &format!(
            "subscription add CRM {} --kind webhook --option headers/X-Tenant=10.40",
            system.url()
        ),
    );
    let said = fasti().says(core.dir(), &words("subscription test CRM")).unwrap();
    assert!(said.status == 1 && said.err.contains("tenant 10.40"), "{said:?}");
    publish(core, "P", json!({ "start_date": "2090-01-01" }));
    wait_for("a failed attempt", || {
        Ok(run(core, "subscription replay CRM").contains("retrying 1 delivery"))
    })
    .unwrap();
}

#[test]
fn renaming_and_closing_an_office_keep_its_past_and_block_no_update() {
    let cluster = Cluster::of(&fasti(), &["Core", "West"]).unwrap();
    let core = &cluster.nodes[0];
    let send = |limit: u32| {
        publish(
            core,
            "P",
            json!({ "start_date": "2020-01-01", "fasti:implement_by": "2020-02-01", "fasti:offices": ["West"], "limit": limit }),
        )
    };
    let policy = || core.api().get("/v1/policies/P").unwrap();
    let past =
        || columns(core, "report --schedule --on 2021-01-01", "policy standing offices received");
    send(1);
    wait_for("the receipt", || Ok(past() == ["P in_force West 1"])).unwrap();
    let version = policy()["version"].take();
    run(core, "member edit West --name Pacific");
    assert!(send(1).contains("was renamed"));
    assert_eq!(policy()["version"], version);
    publish(core, "P", json!({ "start_date": "2020-01-01", "fasti:offices": ["Pacific"] }));
    let version = policy()["version"].take();
    send(1);
    assert_eq!(policy()["version"], version);

    wait_for("the next receipt", || Ok(past() == ["P in_force Pacific 1"])).unwrap();
    run(core, "member remove Pacific --yes");
    assert_eq!(past(), ["P in_force Pacific 1"]);
    let report = core.api().get("/v1/report").unwrap()["policies"][0]["compliance"].take();
    assert_eq!(
        [0, 1].map(|nth| &report["timeline"][nth]["standing"]),
        ["in_force", "not_applicable"]
    );
    assert_eq!(report["former_offices"][0]["duties"][0]["state"], "missed");
    assert!(send(2).contains("was removed"));
    let terms = policy()["terms"].take();
    assert_eq!(json!([terms["payload"]["limit"], terms["standing"]]), json!([2, "not_applicable"]));
    warns(
        core.dir(),
        &words("policy publish policy_update --policy P --suspend=Pacific"),
        "was removed",
    );

    let list = "policy list --on 2021-01-01 --office West";
    assert!(run(core, list).contains("1 of 1 in force at Pacific"));
    run(core, "member edit Core --name West");
    assert!(run(core, list).contains("0 of 1 in force at West"));
    run(core, "member edit West --name Core");
    refuses(core.dir(), &words(list), "several offices were named");
}

#[test]
fn a_past_schedule_and_a_comparison_name_their_versions() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let notes =
        |day: &str| columns(core, &format!("report --schedule --on {day}"), "notes").concat();
    run(core, "policy four-eyes off");
    publish(core, "P", json!({ "title": "Gifts", "start_date": "2020-01-01" }));
    run(core, "policy approve P");
    let backdated = notes("2020-06-01");
    assert!(backdated.starts_with("first approved on "), "{backdated}");
    assert!(backdated.contains("use --as-of 2020-06-01"), "{backdated}");
    assert!(notes("2090-01-01").starts_with("receipts and confirmations are as of the report's"));
    run(core, "policy publish policy_update --policy P --from 2021-01-01 --title Meals");
    run(core, "policy approve P");
    assert!(notes("2020-12-31").contains("includes a later amendment from 2021-01-01"));
    assert!(notes("2021-01-01").contains("was adopted after 2021-01-01"));
    assert!(notes("2021-01-01").contains("the title, days, offices, approval and counts are of"));
    assert!(!notes("2090-01-01").contains("version"));
    let text = run(core, "report --schedule --to 2020-12-31");
    assert!(text.contains("of version 2"), "{text}");
    assert!(
        text.contains("count up to the last requested day, unless the terms were adopted later")
    );

    let text = run(core, "policy compare P");
    assert!(text.contains("the adopted version of P and the working copy of P"), "{text}");
    assert!(text.contains("--from NUMBER"), "{text}");
    assert!(run(core, "policy compare P --from 1").contains("Meals"));
}

#[test]
fn a_list_of_earlier_days_names_the_approver_of_a_revoked_or_superseded_policy() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    run(core, "policy four-eyes off");
    for (policy, first_day) in
        [("GONE", "2020-01-01"), ("OLD", "2020-01-01"), ("NEW", "2022-01-01")]
    {
        publish(core, policy, json!({ "title": "Gifts", "start_date": first_day }));
    }
    for line in ["approve GONE", "revoke GONE", "approve OLD", "approve NEW --supersedes OLD"] {
        run(core, &format!("policy {line}"));
    }

    let names_approver = |line: &str, policy: &str| {
        let list = run(core, line);
        list.lines().find(|row| row.starts_with(policy)).unwrap().contains("Core")
    };
    assert!(names_approver("policy list --on 2021-01-01", "GONE"));
    assert!(names_approver("policy list --on 2021-01-01", "OLD"));
    assert!(!names_approver("policy list", "GONE"), "it would read as the revocation's signer");
}

#[test]
fn closing_an_office_keeps_its_receipts_and_its_missing_ones() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = &mut cluster.nodes[..] else { unreachable!() };
    run(core, "policy four-eyes off");
    publish(core, "P", json!({ "start_date": "2020-01-01" }));
    run(core, "policy approve P");
    run(core, "policy revoke P");
    let schedule = || columns(core, "report --schedule --policy P", "received office_count");
    wait_for("the receipt", || Ok(schedule() == ["2 2"])).unwrap();
    denver.stop().unwrap();
    publish(core, "Q", json!({ "start_date": "2020-01-01" }));
    let facts = || {
        let text = run(core, "report");
        let counts = text.lines().filter(|line| line.contains(" of 2 "));
        [
            Vec::from_iter(counts.map(String::from)),
            columns(core, "report", "policy office describes holds holds_since received_at"),
            columns(core, "report --schedule --on 2021-01-01", "received office_count notes"),
            schedule(),
        ]
    };
    let before = facts();
    assert!(before[0].concat().contains("1 of 2 received"), "{before:?}");
    run(core, "member remove Denver --yes");
    assert_eq!(facts(), before);
    let notes = columns(core, "report --schedule", "notes");
    assert!(
        !notes[0].contains("omit") && notes[1].contains("counts omit Denver (removed)"),
        "{notes:?}"
    );
    publish(core, "R", json!({ "start_date": "2020-01-01" }));
    assert_eq!(columns(core, "report --policy R", "office"), ["Core"]);
}

#[test]
fn terms_for_a_past_day_say_that_they_were_adopted_later() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    run(core, "policy four-eyes off");
    for command in ["publish policy_start --policy P --start 2020-01-01", "approve P"] {
        run(core, &format!("policy {command}"));
        assert!(run(core, "policy terms P --on 2020-06-01").contains("use --as-of 2020-06-01"));
        assert!(run(core, "policy list --on 2020-06-01").contains("1 adopted or changed after"));
        let past = core.api().get("/v1/report/overview?on=2020-06-01").unwrap();
        let terms = core.api().get("/v1/policies/P/terms?on=2020-06-01").unwrap();
        assert_eq!(past["policies"][0]["adopted_later"], terms["adopted_later"].as_str().unwrap());
        let current = core.api().get("/v1/report/overview").unwrap();
        assert!(current["policies"][0]["adopted_later"].is_null());
        for line in ["policy terms P", "policy list --on 2090-01-01"] {
            assert!(!run(core, line).contains("--as-of"), "{line}");
        }
    }
}

#[test]
fn a_printed_time_includes_its_entry() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    run(core, "policy four-eyes off");
    publish(core, "P", json!({ "start_date": "2020-01-01", "fasti:review": "proposal" }));
    run(core, "policy approve P");
    let printed = columns(core, "report --schedule", "approved_at").concat();
    for time in [&printed, &printed[.."2020-01-01 09:00".len()]] {
        for command in ["report --schedule", "policy terms P"] {
            let text = core.call(&[words(command), vec!["--as-of", time]].concat()).unwrap();
            assert!(text.contains("in force"), "{time}: {text}");
        }
    }

    let midnight: i64 = 1_711_929_600_000;
    for (time, milliseconds) in [("00:00", 59_999), ("02:00:00+02:00", 999), ("00:00:00.000", 0)] {
        let report = run(core, &format!("report --json --as-of 2024-04-01T{time}"));
        let report: Value = serde_json::from_str(&report).unwrap();
        assert_eq!(report["as_of"]["time"], midnight + milliseconds, "{time}");
    }
}

#[test]
fn a_proposal_has_one_row_for_each_office() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    let rows = || columns(core, "report", "describes holds evidence_approved");
    publish(core, "P", json!({ "start_date": "2020-01-01", "fasti:review": "proposal" }));
    assert_eq!(rows(), ["latest_version true false"]);
    run(core, "policy reject P --reason Costs");
    assert_eq!(rows(), ["latest_version true false"]);
}

pub(super) fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

#[track_caller]
pub(super) fn run(node: &Node, line: &str) -> String {
    node.call(&words(line)).unwrap()
}

/// Returns the warnings.
pub(super) fn publish(node: &Node, id: &str, mut payload: Value) -> String {
    payload["policy_id"] = json!(id);
    let response = node
        .api()
        .send("POST", "/v1/publish", &json!({ "type": "policy_start", "payload": payload }))
        .unwrap();
    response["warnings"].as_array().into_iter().flatten().filter_map(Value::as_str).collect()
}

/// The named cells of each row of a command's CSV.
pub(super) fn columns(node: &Node, line: &str, names: &str) -> Vec<String> {
    let text = run(node, &format!("{line} --format csv"));
    let rows =
        csv::Reader::from_reader(text.as_bytes()).into_deserialize::<BTreeMap<String, String>>();
    rows.map(Result::unwrap)
        .map(|row| Vec::from_iter(names.split(' ').map(|name| row[name].as_str())).join(" "))
        .collect()
}
