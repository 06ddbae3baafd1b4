//! A restored node must not act on old data, and must say what it brings back.
#![allow(missing_docs, clippy::unwrap_used)]

mod access;
mod cursors;

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use fasti_tests::{Cluster, Node, System, fasti, says, wait_for};
use serde_json::{Value, json};

fn run(node: &Node, line: &str) -> String {
    node.call(&line.split(' ').collect::<Vec<_>>()).unwrap()
}

fn status(node: &Node) -> Value {
    node.api().get("/v1/status").unwrap()
}

fn back_up(node: &Node) -> String {
    let file = node.dir().with_extension("backup").display().to_string();
    node.call(&["backup", &file]).unwrap();
    file
}

fn start_from_backup(node: &mut Node, file: &str) {
    node.stop().unwrap();
    fs::remove_dir_all(node.dir()).unwrap();
    node.call(&["restore", file]).unwrap();
    node.start().unwrap();
}

/// Returns once the node has caught up.
fn restore(node: &mut Node, file: &str) {
    start_from_backup(node, file);
    wait_for("the catch-up", || Ok(status(node)["catching_up"] == false)).unwrap();
}

fn book(node: &Node, uid: &str, hour: u8) -> anyhow::Result<Value> {
    node.api().send("POST", "/v1/bookings", &booking_request(uid, hour))
}

fn booking_request(uid: &str, hour: u8) -> Value {
    let event = json!({ "uid": uid, "start": format!("2090-05-01T{hour}:00:00"), "timeZone": "UTC", "duration": "PT1H" });
    json!({ "resource": "Hall", "event": event })
}

fn booking(node: &Node, uid: &str) -> Value {
    let all = node.api().get("/v1/bookings").unwrap();
    let mut all = all["bookings"].as_array().unwrap().iter();
    all.find(|booking| booking["uid"] == uid && booking["state"] != "cancelled")
        .cloned()
        .unwrap_or_default()
}

/// Denver is restored while Boston is down. After the backup, it erased a policy and booked 10:00.
fn restored_alone() -> (Cluster, System) {
    let mut cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let mut system = System::start(0).unwrap();
    system.stop();
    let file = cluster.root().join("backup").display().to_string();
    let denver = &cluster.nodes[0];
    run(denver, "resource add Hall");
    book(denver, "early", 15).unwrap();
    run(
        denver,
        &format!("system add CRM {} --kind webhook --secret {}", system.url, system.secret()),
    );
    denver.api().publish("KEPT", "2090-04-01", "Kept").unwrap();
    denver.api().publish("GONE", "2090-04-01", "Zanzibar").unwrap();
    denver.call(&["backup", &file]).unwrap();
    run(denver, "event erase policy-GONE --yes");
    book(denver, "first", 10).unwrap();
    cluster.wait_until_equal().unwrap();
    cluster.nodes[0].stop().unwrap();
    let rival = booking_request("rival", 10);
    cluster.nodes[1].api().send("POST", "/v1/bookings?confirm=true", &rival).unwrap();
    book(&cluster.nodes[1], "free", 12).unwrap();
    cluster.nodes[1].stop().unwrap();
    system.resume().unwrap();
    let denver = &mut cluster.nodes[0];
    fs::remove_dir_all(denver.dir()).unwrap();
    denver.call(&["restore", &file]).unwrap();
    denver.start().unwrap();
    (cluster, system)
}

#[test]
fn a_restored_node_catches_up_before_it_delivers_or_books() {
    let (mut cluster, system) = restored_alone();
    let denver = &mut cluster.nodes[0];
    // Ordinary edits work, but a moved event must not take its room along yet.
    run(denver, "event edit early start=2090-05-01T10:00:00");
    denver.stop().unwrap();
    denver.start().unwrap();
    assert!(run(denver, "status").contains("--skip-catch-up"));
    let refusal = book(denver, "second", 10).unwrap_err();
    assert!(format!("{refusal:#}").contains("catches up"), "{refusal:#}");
    assert_eq!(denver.api().event("second").unwrap(), None);
    assert!(status(denver)["deliveries"]["pending"].as_u64() >= Some(2));
    assert_eq!(system.taken().requests, 0);

    cluster.nodes[1].start().unwrap();
    let denver = &cluster.nodes[0];
    wait_for("all deliveries", || {
        assert!(!format!("{:?}", system.taken()).contains("Zanzibar"));
        Ok(system.has("policy-KEPT") && status(denver)["deliveries"]["pending"] == 0)
    })
    .unwrap();
    assert!(!format!("{:?}", system.taken()).contains("Zanzibar"));
    assert_eq!(status(denver)["catching_up"], false);
    let expected = ["settled", "settled", "displaced", "displaced"];
    let states =
        || ["first", "free", "rival", "early"].map(|uid| booking(denver, uid)["state"].clone());
    let decided = wait_for("the bookings", || Ok(states() == expected));
    assert!(decided.is_ok(), "{:?}", states());
}

#[test]
fn an_operator_can_skip_catching_up() {
    let (mut cluster, system) = restored_alone();
    let denver = &mut cluster.nodes[0];
    assert!(run(denver, "restore --skip-catch-up").contains("resumed"));
    wait_for("a delivery", || Ok(system.has("policy-KEPT"))).unwrap();
    denver.stop().unwrap();
    denver.start().unwrap();
    book(denver, "second", 18).unwrap();
    assert_eq!(booking(denver, "second")["state"], "settled");
    assert!(run(denver, "restore --skip-catch-up").contains("not waiting"));
    assert_eq!(run(denver, "audit").matches("skipped catching up").count(), 1);
}

#[test]
fn an_office_that_stays_down_does_not_block_catching_up() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver", "Boston"]).unwrap();
    let file = cluster.root().join("backup").display().to_string();
    cluster.nodes[2].stop().unwrap();
    let denver = &mut cluster.nodes[1];
    denver.stop().unwrap();
    denver.call(&["backup", &file]).unwrap();
    fs::remove_dir_all(denver.dir()).unwrap();
    denver.call(&["restore", &file]).unwrap();
    denver.start().unwrap();
    wait_for("Denver to resume", || Ok(status(denver)["catching_up"] == false)).unwrap();
}

#[test]
fn a_restore_lists_revived_access_and_keeps_the_audit_log() {
    let mut cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (root, system) = (cluster.root().to_owned(), System::start(0).unwrap());
    let denver = &mut cluster.nodes[0];
    denver.api().publish("A", "2090-04-01", "A policy").unwrap();
    run(denver, "user add ann --role operator");
    run(denver, "feed add policies");
    run(denver, "token add board --scope read");
    run(denver, &format!("system add CRM {} --kind webhook", system.url));
    // Larger than a block of the backup.
    let record = |n| {
        format!(
            "{}\n",
            json!({ "time": "2020-01-01T00:00:00Z", "from": "", "request": format!("{n:0500}"), "status": 200 })
        )
    };
    let old: String = (0..10_000).map(record).collect();
    fs::write(denver.dir().join("audit/2020-01.jsonl"), &old).unwrap();

    for state in ["running", "stopped"] {
        if state == "stopped" {
            denver.stop().unwrap();
        }
        let (dir, file) = (root.join(state), format!("{}/{state}.backup", root.display()));
        denver.call(&["backup", &file]).unwrap();
        let plan: Value =
            serde_json::from_str(&says(&dir, &["restore", &file, "--dry-run", "--json"])).unwrap();
        assert_eq!(plan["users"], json!([{ "name": "ann", "role": "operator" }]));
        assert_eq!(plan["tokens"], json!([{ "name": "board", "scope": "read" }]));
        assert_eq!(plan["feeds"][0]["calendar"], "policies");
        assert_eq!(plan["subscriptions"], json!([{ "name": "CRM", "scheme": "http" }]));
        assert!(!dir.exists());

        let (output, audit) = (says(&dir, &["restore", &file]), says(&dir, &["audit"]));
        for revived in ["1: ann (operator)", "(policies)", "1: board (read)", "1: CRM (http)"] {
            assert!(output.contains(revived) && audit.contains(revived), "{output}{audit}");
        }
        assert!(audit.contains("added system"), "{audit}");
        let month = dir.join("audit/2020-01.jsonl");
        assert!(fs::read_to_string(&month).unwrap() == old);
        assert_eq!(month.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    }
}

#[test]
fn backups_survive_a_clock_that_is_years_ahead_of_them() {
    let mut cluster = Cluster::found(&fasti(), "Core").unwrap();
    let folder = tempfile::tempdir().unwrap();
    let core = &mut cluster.nodes[0];
    let name = |day| format!("Core-{}-2020-04-{day:02}T000000Z.backup", &core.office[..8]);
    let month: Vec<_> = (1..=30).map(|day| folder.path().join(name(day))).collect();
    month.iter().for_each(|file| fs::write(file, "").unwrap());
    core.stop().unwrap();
    core.run_with(&["--http", "127.0.0.1:0", "--backup-dir", folder.path().to_str().unwrap()]);
    core.start().unwrap();
    let is_new = || status(core)["backups"]["last"].as_i64() > Some(1_700_000_000_000);
    wait_for("a new backup", || Ok(is_new())).unwrap();
    assert!(!month[0].exists() && month[1..].iter().all(|file| file.exists()));
}

#[test]
fn a_restore_names_its_offices_and_a_lost_policy_can_be_canceled() {
    let mut cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let system = System::start(0).unwrap();
    let [old, new] = ["old", "new"].map(|name| cluster.root().join(name).display().to_string());
    cluster.nodes[1].stop().unwrap();
    let denver = &mut cluster.nodes[0];
    run(
        denver,
        &format!("system add CRM {} --kind webhook --secret {}", system.url, system.secret()),
    );
    denver.call(&["backup", &old]).unwrap();
    assert!(run(denver, "member remove Boston --yes").contains("take a new backup"));
    denver.call(&["backup", &new]).unwrap();
    denver.api().publish("LOST", "2090-04-01", "Lost").unwrap();
    wait_for("the policy", || Ok(system.has("policy-LOST"))).unwrap();
    denver.stop().unwrap();
    fs::remove_dir_all(denver.dir()).unwrap();

    let output = denver.call(&["restore", &old, "--dry-run"]).unwrap();
    assert!(output.contains("Boston (") && output.contains("If one was removed"), "{output}");
    let output = denver.call(&["restore", &new]).unwrap();
    assert!(output.contains("1: Denver (") && output.contains("--cancel-unknown"), "{output}");
    denver.start().unwrap();
    denver.call(&["subscription", "replay", "CRM", "--event", "policy-LOST"]).unwrap_err();
    let is_canceled = || format!("{:?}", system.taken()).to_lowercase().contains("cancelled");
    assert!(!is_canceled());
    run(denver, "subscription replay CRM --event policy-LOST --cancel-unknown");
    wait_for("the cancellation", || Ok(is_canceled())).unwrap();
}

#[test]
fn the_plan_says_which_users_have_no_access() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let (core, file) = (&cluster.nodes[0], format!("{}/core.backup", cluster.root().display()));
    for line in ["user add ann --role operator", "user add bob --role editor", "user disable ann"] {
        run(core, line);
    }
    core.call(&["backup", &file]).unwrap();
    let dir = cluster.root().join("restored");
    let plan = says(&dir, &["restore", &file, "--dry-run"]);
    assert!(plan.contains("2: ann (operator, disabled), bob (editor)"), "{plan}");
    let plan = says(&dir, &["restore", &file, "--dry-run", "--json"]);
    assert_eq!(
        serde_json::from_str::<Value>(&plan).unwrap()["users"],
        json!([{ "name": "ann", "role": "operator", "state": "disabled" }, { "name": "bob", "role": "editor" }])
    );
}
