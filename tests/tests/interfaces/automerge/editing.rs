//! Editing the policy calendar's document on real nodes. The scenarios are scripts in `tests/automerge`.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Command, Stdio};

use fasti_tests::{Cluster, Fasti, fasti_with_faults, free_port, tests_dir};
use serde_json::{Value, json};

use crate::compatibility::compat::Release;

/// Runs one scenario. Its script prints requests such as `kill Ohio`, and reads a line when each is done.
pub(super) fn run(script: &str, scenario: &str, offices: &[&str]) {
    run_from(&fasti_with_faults(), script, scenario, offices);
}

/// The nodes run `fasti` until the script asks for an upgrade.
pub(super) fn run_from(fasti: &Fasti, script: &str, scenario: &str, offices: &[&str]) {
    let mut cluster = Cluster::of(fasti, offices).unwrap();
    // Clients reconnect to the same URL, so the port must survive a restart.
    for node in &mut cluster.nodes {
        node.stop().unwrap();
        node.run_with(&["--http", &format!("127.0.0.1:{}", free_port().unwrap())]);
        node.start().unwrap();
    }
    cluster.wait_until_linked().unwrap();
    let nodes: Vec<Value> = cluster
        .nodes
        .iter()
        .map(|node| {
            let (http, token) = node.api().address();
            json!({ "name": node.name, "http": http, "token": token, "dir": node.dir() })
        })
        .collect();

    let scratch = tempfile::tempdir_in(format!("{}/automerge", env!("CARGO_TARGET_TMPDIR")))
        .expect("run `.ci/setup automerge` first");
    let mut process = Command::new("node")
        .arg(tests_dir().join("automerge").join(script))
        .arg(scenario)
        .env("FASTI_NODES", json!(nodes).to_string())
        .env("FASTI_PROGRAM", fasti.command(cluster.root(), &[]).get_program())
        .current_dir(scratch.path())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut replies = process.stdin.take().unwrap();
    for request in BufReader::new(process.stdout.take().unwrap()).lines() {
        serve(&mut cluster, &request.unwrap());
        writeln!(replies).unwrap();
    }
    assert!(process.wait().unwrap().success(), "{script} failed in {scenario}");
}

fn serve(cluster: &mut Cluster, request: &str) {
    let (action, office) = request.split_once(' ').unwrap_or((request, ""));
    let node = cluster.nodes.iter_mut().find(|node| node.name == office);
    match (action, node) {
        ("kill", Some(node)) => node.kill(),
        ("stop", Some(node)) => node.stop(),
        ("start", Some(node)) => node.start(),
        ("upgrade", Some(node)) => {
            node.upgrade_to(&fasti_with_faults());
            node.start()
        }
        ("partition", None) => cluster.divide(&[&[0], &[1]]),
        ("heal", None) => cluster.divide(&[&[0, 1]]),
        _ => panic!("unknown request: {request}"),
    }
    .unwrap();
}

#[test]
#[ignore = "needs Node.js, Chromium and the example's packages"]
fn the_app_merges_edits_of_two_offices_after_a_partition() {
    run("app.mjs", "partition", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js, Chromium and the example's packages"]
fn the_app_keeps_edits_through_an_outage_a_replacement_and_a_stop() {
    run("app.mjs", "recovery", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn edits_reach_another_office_and_its_webhook_under_the_users_name() {
    run("editing.mjs", "replication", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn offline_edits_are_written_once_after_restarts_and_a_replacement() {
    run("editing.mjs", "recovery", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn other_clients_never_see_refused_or_pending_values() {
    run("editing.mjs", "isolation", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn an_edit_through_a_read_only_url_changes_nothing_and_is_reported() {
    run("editing.mjs", "readOnly", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn two_users_type_into_one_policy_while_their_answers_are_delayed() {
    run("editing.mjs", "typing", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn an_offline_edit_replaces_newer_values_on_both_devices() {
    run("editing.mjs", "devices", &["Ohio"]);
}

#[test]
#[ignore = "needs Node.js, Chromium and the example's packages"]
fn the_app_keeps_every_key_of_two_users_at_two_offices() {
    run("app.mjs", "typing", &["Ohio", "Texas"]);
}

#[test]
#[ignore = "needs the 0.5 binary, Node.js and Chromium; run .ci/compat"]
fn the_app_of_the_previous_release_keeps_offline_edits_across_the_upgrade() {
    run_from(&Release("c7d52bc9".into()).binary(), "app.mjs", "upgrade", &["Ohio"]);
}
