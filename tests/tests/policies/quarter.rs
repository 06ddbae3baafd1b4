//! An auditor reads last quarter's schedule, after an outage, an early-morning revocation and a new office.

use std::fs;
use std::path::Path;

use fasti_tests::mocks::WebhookSink;
use fasti_tests::{Cluster, Node, fasti, wait_for};
use jiff::Timestamp;

use crate::compatibility::upgrade::does;

const QUARTER: &str = "--from 2027-01-01 --to 2027-03-31";

#[test]
#[ignore = "needs libfaketime"]
fn a_past_quarter_names_late_offices_and_ignores_what_followed() {
    let home = tempfile::tempdir().unwrap();
    let clock = home.path().join("clock");
    set_clock(&clock, "2027-01-30T09:00+09:00");
    let fasti = fasti()
        .with_env("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1")
        .with_env("FAKETIME_TIMESTAMP_FILE", clock.to_str().unwrap())
        .with_env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
    let mut cluster = Cluster::of(&fasti, &["Core", "Tokyo"]).unwrap();
    let system = WebhookSink::start().unwrap();
    for node in &cluster.nodes {
        does(node, &format!("subscription add Rota {} --kind webhook --approved", system.url()));
    }

    // Tokyo is offline when the policy is approved, and on its first days.
    cluster.nodes[1].stop().unwrap();
    let core = &cluster.nodes[0];
    does(core, "policy four-eyes off");
    does(core, "policy time-zone Asia/Tokyo");
    core.api().publish("FEES", "2027-02-01", "Fees").unwrap();
    does(core, "policy approve FEES");
    await_row(core, "", "1 of 2 1 of");

    restart_at(&mut cluster, &clock, "2027-02-05T09:00+09:00");
    await_row(&cluster.nodes[0], "", "2 of 2 2 of 2");

    // It is still March 31 in UTC.
    restart_at(&mut cluster, &clock, "2027-04-01T08:30+09:00");
    does(&cluster.nodes[0], "policy revoke FEES");
    cluster.join("Paris").unwrap();
    cluster.wait_until_equal().unwrap();

    let core = &cluster.nodes[0];
    await_row(core, QUARTER, "2 of 2 by 2 -");
    await_row(core, QUARTER, "confirmed late by Tokyo on 2027-02-05");
    await_row(core, "--on 2027-02-02", "1 of 2 by 1 -");
    await_row(core, "--as-of 2027-03-31", "approved in force All");
    for options in ["--from 2027-02-05 --to 2027-03-31", "--as-of 2027-03-31"] {
        let row = schedule(core, options);
        assert!(!row.contains("late by") && !row.contains("Paris"), "{row}");
    }

    let both = ["Core", "Tokyo"];
    assert_eq!(overview(core, "2027-02-02", "applies_to"), both);
    for list in ["received", "confirmed"] {
        assert_eq!(overview(core, "2027-02-02", list), ["Core"]);
        assert_eq!(overview(core, "2027-02-05", list), both);
    }

    // Tokyo is offline again when another policy is revoked.
    does(core, "policy publish policy_start --policy FINES --start 2027-04-01");
    does(core, "policy approve FINES");
    cluster.wait_until_equal().unwrap();
    restart_at(&mut cluster, &clock, "2027-04-10T09:00+09:00");
    cluster.nodes[1].stop().unwrap();
    let core = &cluster.nodes[0];
    does(core, "policy revoke FINES");
    await_row(core, "--policy FINES", "which 2 of 3 offices received");

    restart_at(&mut cluster, &clock, "2027-04-20T09:00+09:00");
    let core = &cluster.nodes[0];
    await_row(core, "--policy FINES", "which 3 of 3 offices received");
    await_row(core, "--policy FINES --to 2027-04-15", "which 2 of 3 offices received");
    assert_eq!(overview(core, "2027-04-15", "received"), ["Core", "Paris"]);
}

/// The names in one list of offices, for the last policy in the overview of a day.
fn overview(node: &Node, day: &str, list: &str) -> Vec<String> {
    let page = node.api().get(&format!("/v1/report/overview?on={day}")).expect("an overview");
    let row = page["policies"].as_array().and_then(|rows| rows.last()).expect("a row");
    let indexes: Vec<usize> = serde_json::from_value(row[list].clone()).expect("indexes");
    let name = |index: usize| page["offices"][index]["name"].as_str().expect("a name").to_owned();
    indexes.into_iter().map(name).collect()
}

fn set_clock(file: &Path, time: &str) {
    let wanted = time.parse::<Timestamp>().expect("a time").as_second();
    let offset = wanted - Timestamp::now().as_second();
    fs::write(file, format!("{offset:+}")).expect("the clock file");
}

fn restart_at(cluster: &mut Cluster, clock: &Path, time: &str) {
    for node in &mut cluster.nodes {
        node.stop().expect("a stop");
    }
    set_clock(clock, time);
    for node in &mut cluster.nodes {
        node.start().expect("a start");
    }
    cluster.wait_until_linked().expect("links");
}

/// The text schedule, with single spaces.
fn schedule(node: &Node, options: &str) -> String {
    let text = does(node, format!("report --schedule {options}").trim_end());
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn await_row(node: &Node, options: &str, expected: &str) {
    let found = wait_for(expected, || Ok(schedule(node, options).contains(expected)));
    assert!(found.is_ok(), "expected {expected:?} in {}", schedule(node, options));
}
