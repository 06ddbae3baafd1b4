//! What needs a person, of several kinds, with real nodes: it is on one list, is told live, and is decided by what
//! the list says.
#![allow(missing_docs, clippy::unwrap_used)]

use std::path::{Path, PathBuf};

use fasti_tests::{Cluster, edits_approved, fasti_with_faults as fasti, refuses, says, wait_for};
use serde_json::{Value, json};

/// Whoever decides them.
fn conflicts(dir: &Path) -> Vec<Value> {
    let list = |args: &[&str]| {
        let list: Value = serde_json::from_str(&says(dir, args)).unwrap();
        list["conflicts"].as_array().unwrap().clone()
    };
    [list(&["conflicts", "--json"]), list(&["conflicts", "--others", "--json"])].concat()
}

/// Without what only this office may do.
fn agreed(mut conflict: Value) -> Value {
    for choice in conflict["choices"].as_array_mut().unwrap() {
        choice.as_object_mut().unwrap().remove("may");
    }
    conflict
}

/// Waits until each lists just this kind, and gives the conflict.
fn only(dirs: &[PathBuf], kind: &str) -> Value {
    let is_listed = |dir: &PathBuf| {
        let all = conflicts(dir);
        all.len() == 1 && all[0]["kind"] == kind
    };
    wait_for(kind, || Ok(dirs.iter().all(is_listed))).unwrap();
    let [one, other] = [0, 1].map(|at| agreed(conflicts(&dirs[at]).remove(0)));
    assert_eq!(one, other);
    one
}

/// Decides as the list says, and waits until it is decided everywhere.
fn decide(dirs: &[PathBuf], at: usize, conflict: &Value, keep: &str) {
    let list = says(&dirs[at], &["conflicts"]);
    let call = list.lines().find_map(|line| line.strip_prefix("resolve: fasti ")).unwrap();
    let args: Vec<&str> =
        call.split(' ').map(|arg| if arg == "VALUE" { keep } else { arg }).collect();
    assert_eq!(args[2], conflict["id"]);
    says(&dirs[at], &args);
    wait_for("the decision", || Ok(dirs.iter().all(|dir| conflicts(dir).is_empty()))).unwrap();
}

#[test]
fn each_kind_is_listed_everywhere_told_live_and_decided_at_one_office_for_all() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let dirs = [0, 1].map(|at| cluster.nodes[at].dir().to_owned());
    let [core, denver] = &dirs;
    let mut stream = cluster.nodes[1].api().stream().unwrap();
    let mut told = move || loop {
        let message = stream.next_message().unwrap();
        if message.kind == "conflicts" {
            return message.data;
        }
    };
    assert_eq!(told(), json!({ "open": [], "changed": [] }));

    // Edited since it was approved.
    says(
        core,
        &[
            "policy",
            "publish",
            "policy_start",
            "--policy",
            "A",
            "--start",
            "2024-04-01",
            "--title",
            "A",
        ],
    );
    says(core, &["policy", "four-eyes", "off"]);
    says(core, &["policy", "approve", "A"]);
    cluster.wait_until_equal().unwrap();
    edits_approved(denver, &["event", "edit", "policy-A", "title=B"]);
    let conflict = only(&dirs, "approval");
    assert_eq!(agreed(told()["changed"][0].clone()), conflict);
    let list = says(denver, &["conflicts"]);
    assert!(
        list.lines().any(|line| line.starts_with("pending") && line.contains("Denver")),
        "{list}"
    );
    assert!(
        list.contains("Title: approved A, now B") && list.contains("approved, version"),
        "{list}"
    );
    assert!(list.contains("restore  discard the change"), "{list}");
    decide(&dirs, 1, &conflict, "restore");
    assert_eq!(told(), json!({ "open": [], "changed": [] }));
    assert!(says(core, &["event", "show", "policy-A"]).contains("A"));

    // Two want one room.
    says(core, &["resource", "add", "Room 1"]);
    let book = |title: &str| {
        [
            "booking",
            "add",
            "Room 1",
            "--start",
            "2024-05-06T09:00",
            "--duration",
            "PT1H",
            "--title",
            title,
        ]
        .map(str::to_owned)
    };
    let book = |dir: &Path, title: &str| {
        let args = book(title);
        let mut args: Vec<&str> = args.iter().map(String::as_str).collect();
        args.extend(["--time-zone", "America/Denver"]);
        says(dir, &args);
    };
    book(core, "Round");
    cluster.wait_until_equal().unwrap();
    book(denver, "Visit");
    let conflict = only(&dirs, "booking");
    let list = says(denver, &["conflicts"]);
    assert!(list.contains("title: \"Round\"") && list.contains("has the booking"), "{list}");
    let next = conflict["choices"][0]["keep"].as_str().unwrap();
    assert_eq!(next, "2024-05-06T16:00:00Z");
    let refused = fasti()
        .says(core, &["conflicts", "resolve", conflict["id"].as_str().unwrap(), "--keep", next]);
    let refused = refused.unwrap();
    assert!(refused.status == 1 && refused.err.contains("only Denver"), "{refused:?}");
    decide(&dirs, 1, &conflict, next);
    let moved = says(core, &["booking", "list", "Room 1", "--time-zone", "America/Denver"]);
    assert!(moved.contains("2024-05-06 10:00 - 11:00  Visit"), "{moved}");

    // Cancelled on one side of a divided network, edited on the other.
    cluster.divide(&[&[0], &[1]]).unwrap();
    edits_approved(core, &["policy", "publish", "policy_cancel", "--policy", "A"]);
    edits_approved(denver, &["event", "edit", "policy-A", "description=in room 1"]);
    cluster.divide(&[&[0, 1]]).unwrap();
    wait_for("two conflicts", || Ok(conflicts(denver).len() == 2)).unwrap();
    cluster.wait_until_equal().unwrap();
    let kinds: Vec<Value> = conflicts(core).iter().map(|it| it["kind"].clone()).collect();
    assert_eq!(kinds, ["cancelled", "approval"]);
    let id = conflicts(core)[0]["id"].as_str().unwrap().to_owned();
    edits_approved(denver, &["conflicts", "resolve", &id, "--keep", "confirmed"]);
    let conflict = only(&dirs, "approval");
    decide(&dirs, 0, &conflict, "approve");
    let event = says(core, &["event", "show", "policy-A"]);
    assert!(event.contains("in room 1") && !event.contains("cancelled"), "{event}");
}

#[test]
fn a_long_text_shows_its_clashing_passages_and_is_resolved_by_side() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let dirs = [0, 1].map(|at| cluster.nodes[at].dir().to_owned());
    let [core, denver] = &dirs;
    let text = |rule: &str| {
        format!("Purpose: safe trips.\n\nScope: clubs. {rule} Keep receipts.\n\nAsk HR.")
    };
    let edit = |dir: &Path, rule: &str| {
        let description = format!("description={}", text(rule));
        fasti().call(dir, &["event", "edit", "policy-A", &description]).unwrap();
    };
    says(core, &["policy", "publish", "policy_start", "--policy", "A", "--start", "2024-04-01"]);
    edit(core, "Pay 100.");
    cluster.wait_until_equal().unwrap();
    cluster.divide(&[&[0], &[1]]).unwrap();
    edit(core, "Pay 150.\nRound up.");
    edit(denver, "Pay 200.");
    cluster.divide(&[&[0, 1]]).unwrap();
    let conflict = only(&dirs, "field");
    assert_eq!(conflict["values"][0]["value"], text("Pay 200."));

    let list = says(denver, &["conflicts"]);
    for shown in ["Scope: clubs.", "Denver: Pay 200.", "Round up.", "Keep receipts.", "--side SIDE"]
    {
        assert!(list.contains(shown), "{list}");
    }
    assert!(!list.contains("Purpose") && !list.contains("Ask HR"), "{list}");
    let line =
        list.lines().find(|line| line.contains("Core:") && line.ends_with("Pay 150.")).unwrap();
    let side = line.split_whitespace().next().unwrap();

    let id = conflict["id"].as_str().unwrap();
    for options in [&[][..], &["--side", side, "--keep", "x"]] {
        let args = [&["conflicts", "resolve", id], options].concat();
        assert_eq!(fasti().says(denver, &args).unwrap().status, 2, "{args:?}");
    }
    refuses(denver, &["conflicts", "resolve", id, "--side", "2"], side);
    says(denver, &["conflicts", "resolve", id, "--side", side]);
    wait_for("the decision", || Ok(dirs.iter().all(|dir| conflicts(dir).is_empty()))).unwrap();
    let event = cluster.nodes[0].api().get("/v1/events/policy-A").unwrap();
    assert_eq!(event["description"], text("Pay 150.\nRound up."));
}
