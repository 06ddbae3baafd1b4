//! Runs the scripts in `tests/automerge` against real nodes.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Command, Stdio};

use fasti_tests::{Cluster, Fasti, fasti_with_faults, free_port, tests_dir};
use serde_json::{Value, json};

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
            json!({ "name": node.name, "http": http, "token": token, "dir": node.dir(), "log": node.log() })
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
