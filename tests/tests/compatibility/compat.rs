//! Every release's data, and the previous release's interface, checked against fixtures that their binaries wrote.
#![allow(clippy::unwrap_used)]

mod bookings;
mod deliveries;
mod imports;
mod interface;
mod labels;
mod merges;
mod network_document;
mod periods;
pub(crate) mod policies;
mod release;
mod subscriptions;
mod unwritten_edits;

use std::fs;
use std::path::Path;

use fasti_tests::{Node, System, fasti, says, tests_dir, wait_for};
use serde_json::{Value, json};

use crate::compatibility::upgrade;
use interface::Interface;
pub(crate) use release::Release;

#[test]
fn stored_deliveries_resume() {
    Release::with_data().for_each(|release| resume_deliveries(&release.fixture("tar.gz")));
}

fn resume_deliveries(archive: &Path) {
    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name);
    crate::common::files::unpack(archive, home.path());
    says(&path("restored"), &["restore", path("backup").to_str().unwrap()]);
    let answers: Value = serde_json::from_slice(&fs::read(path("answers.json")).unwrap()).unwrap();
    // A backup has no delivery state, so a restored node sends everything again.
    for (name, resends) in [("denver", false), ("restored", true)] {
        // The receiver checks signatures against the secret that the old release stored.
        let receiver = System::start(0).unwrap();
        subscriptions::move_receivers(&path(name), |system| {
            (system == "CRM").then(|| receiver.url.clone())
        });
        let mut node = Node::new(&fasti(), name, &path(name));
        node.start().unwrap();
        if resends {
            // The fixture's other offices are not running.
            assert_eq!(node.api().get("/v1/status").unwrap()["catching_up"], true);
            node.call(&["restore", "--skip-catch-up"]).unwrap();
        } else {
            let confirmed = node.api().get(upgrade::CONFIRMED).unwrap();
            upgrade::still_says(&answers[upgrade::CONFIRMED], &confirmed, "confirmed");
        }
        node.call(&["system", "resume", "CRM"]).unwrap();
        deliveries::drain(&node, "CRM");
        assert!(receiver.has("policy-PENDING"), "{name}");
        assert_eq!(receiver.has("policy-CONFIRMED"), resends, "{name}");
    }
}

/// The fixture has a delivery after its system's write-back of `cap`, and a backup in which Fasti has changed every other field.
#[test]
fn an_issued_base_keeps_working() {
    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name);
    crate::common::files::unpack(&upgrade::releases().join("bases/9dd289c2.tar.gz"), home.path());
    says(&path("restored"), &["restore", path("backup").to_str().unwrap()]);
    let mut node = Node::new(&fasti(), "Denver", &path("restored"));
    node.start().unwrap();
    upgrade::activate_floor(&node);
    let mut record: Value =
        serde_json::from_slice(&fs::read(path("delivery.json")).unwrap()).unwrap();
    record["payload"]["fasti:amendments"] = record["amendments"].clone();
    let before = node.api().event("policy-A").unwrap();
    let echo = node.api().send("POST", "/v1/publish", &record).unwrap();
    assert_eq!([&echo["outcomes"], &echo["warnings"]], [&Value::Null; 2]);
    assert_eq!(node.api().event("policy-A").unwrap(), before);

    (record["payload"]["title"], record["payload"]["rate"]) = ("Trips".into(), 5.into());
    let edit = node.api().send("POST", "/v1/publish", &record).unwrap();
    let expected =
        r#"[{"field":"rate","outcome":"conflict"},{"field":"title","outcome":"applied"}]"#;
    assert_eq!(edit["outcomes"].to_string(), expected);
    let terms = node.api().event("policy-A").unwrap().unwrap()["fasti:policy"].take();
    assert_eq!([&terms["payload"]["rate"], &terms["amendments"]["2022-01-01"]["rate"]], [1, 5]);
}

#[test]
fn policies_evidence_holds_and_the_journal_open() {
    for release in Release::with_data().filter(|release| !release.is_first()) {
        let home = tempfile::tempdir().unwrap();
        let path = |name: &str| home.path().join(name);
        crate::common::files::unpack(&release.fixture("tar.gz"), home.path());
        for name in ["bundle", "policy-bundle", "policy-receipts"] {
            let text = says(home.path(), &["report", "verify", path(name).to_str().unwrap()]);
            assert!(text.contains("\"Posted\""), "{name}: {text}");
        }
        says(&path("restored"), &["restore", path("backup").to_str().unwrap()]);
        for name in ["denver", "restored", "crashed"] {
            let mut node = Node::new(&fasti(), name, &path(name));
            node.start().unwrap();
            policies::assert_records(&node);
            assert_eq!(node.api().event("policy-JOURNALED").unwrap().is_some(), name == "crashed");
        }
    }
}

/// The deliveries of [`policies::POLICIES`] that wait in a fixture's paused subscriptions.
fn queued(node: &Node) -> Vec<String> {
    let mut queued = Vec::new();
    for system in ["Approved", "CRM", "Effective", "ERP", "Plain"] {
        let list = node.api().get(&format!("/v1/deliveries?system={system}")).unwrap();
        for delivery in list["deliveries"].as_array().unwrap() {
            let [uid, kind] = ["uid", "type"].map(|name| delivery[name].as_str().unwrap());
            if policies::POLICIES.iter().any(|(id, _)| uid.ends_with(id)) {
                queued.push(format!("{system} {uid} {kind}"));
            }
        }
    }
    queued
}

/// Without its converted rows, a subscription would get an unchanged policy again, or a change as a second start.
#[test]
fn subscriptions_still_know_what_their_systems_hold() {
    // The working copy lacks the last day that its successor sets.
    const CORRECTION: &str = "Plain policy-SUPERSEDED policy_update";
    for release in ["0.3.0", "9dd289c2"] {
        let home = tempfile::tempdir().unwrap();
        crate::common::files::unpack(&Release(release.into()).fixture("tar.gz"), home.path());
        let mut node = Node::new(&fasti(), "Denver", &home.path().join("denver"));
        for _ in 0..2 {
            node.start().unwrap();
            assert_eq!(queued(&node), [CORRECTION], "{release}");
            node.stop().unwrap();
        }
        node.start().unwrap();
        upgrade::activate_floor(&node);
        for (id, title) in [("PUBLISHED", "PUBLISHED"), ("APPROVED", "Pending")] {
            let payload = json!({ "policy_id": id, "title": title });
            let update = json!({ "type": "policy_update", "payload": payload });
            node.api().send("POST", "/v1/publish", &update).unwrap();
        }
        let mut queued = queued(&node);
        // It is newer than these policies.
        queued.retain(|delivery| !delivery.starts_with("CRM"));
        let expected = [
            "Effective policy-APPROVED policy_start",
            "ERP policy-APPROVED policy_start",
            "Plain policy-APPROVED policy_update",
            CORRECTION,
        ];
        assert_eq!(queued, expected, "{release}");
    }
}

/// Fasti 0.2 sent no withdrawal as a cancellation, and canceled an approved policy before its successor's first day.
#[test]
fn only_deliveries_that_0_2_got_wrong_are_corrected() {
    let home = tempfile::tempdir().unwrap();
    crate::common::files::unpack(&Release("0347fd25".into()).fixture("tar.gz"), home.path());
    let mut node = Node::new(&fasti(), "Denver", &home.path().join("denver"));
    node.start().unwrap();
    let queued = || queued(&node);
    wait_for("the corrections", || Ok(queued().len() >= 3)).unwrap();
    let expected = [
        "Approved policy-SUPERSEDED policy_start",
        "ERP policy-WITHDRAWN policy_cancel",
        "Plain policy-WITHDRAWN policy_cancel",
    ];
    assert_eq!(queued(), expected);
}

/// How the recorded facts begin that this release no longer has. The changelog has the upgrade step for each documented one.
const RETIRED: &[&str] = &[
    "GET /v1/automerge: ",
    "GET /v1/conflicts 200 conflicts[] values[]: impossible",
    "GET /v1/conflicts 200 conflicts[] values[]: not_before",
    "GET /v1/duties 200 duties[] conflict values[]: impossible",
    "GET /v1/duties 200 duties[] conflict values[]: not_before",
    "GET /v1/feeds 200 feeds[]: text",
    "GET /v1/status 200 policy web_pages",
    "GET /v1/status 200 policy: web_pages",
    "GET /v1/subscriptions 200 subscriptions[] missing",
    "GET /v1/subscriptions 200 subscriptions[]: missing",
    "GET /v1/subscriptions/{name} 200 missing",
    "GET /v1/subscriptions/{name} 200: missing",
    "PATCH /v1/subscriptions/{name} 200 missing",
    "PATCH /v1/subscriptions/{name} 200: missing",
    "POST /v1/automerge/urls 201: reveals:null",
    "POST /v1/automerge/urls 201: websocket:null",
    "POST /v1/erasures/people 200: not_requested",
    "POST /v1/erasures/people 202: not_requested",
    "POST /v1/policies/{id}/withdraw",
    "POST /v1/subscriptions 201 missing",
    "POST /v1/subscriptions 201: missing",
    "POST /v1/subscriptions/{name}/rotate 200 missing",
    "POST /v1/subscriptions/{name}/rotate 200: missing",
    // It is still accepted, but the help omits it.
    "fasti feed automerge: --network",
    "fasti feed automerge: --text",
    "fasti init: --level",
    "fasti policy withdraw: ",
    "metric fasti_automerge_failing: ",
    "DeliveryStatus: web_pages",
    "Subscription: missing_policies",
    "SyncEngine.subscribe: start='now'",
    "SyncEngine.withdraw: ",
    "SyncEngine: withdraw",
    // Only the client constructs these results.
    "DeliveryStatus.__init__: ",
    "Policy.__init__: ",
    "PolicyReport.__init__: ",
    "Subscription.__init__: ",
    "Terms.__init__: ",
];

/// `changes` has a recorded fact of each category and an altered one, which the check must notice.
#[track_caller]
fn assert_keeps(current: &Interface, fixture: &Path, changes: &[(&str, &str)]) {
    let released = fs::read_to_string(fixture).unwrap();
    let mut missing = current.missing(&released);
    missing.retain(|fact| !RETIRED.iter().any(|start| fact.starts_with(start)));
    assert!(missing.is_empty(), "removed or changed:\n{}", missing.join("\n"));
    for (real, invented) in changes {
        let missing = current.missing(&released.replace(real, invented));
        assert!(missing.iter().any(|line| line.contains(invented)), "{real}: {missing:?}");
    }
}

#[test]
fn routes_fields_commands_flags_keys_and_metrics_still_exist() {
    let current = Interface::of(&fasti()).with_old_names(&fasti());
    let changes = [
        ("PUT /v1/four-eyes", "PUT /v1/six-eyes"),
        ("to_decide:integer", "to_decide:string"),
        ("fasti member invite", "fasti member summon"),
        ("--former", "--latter"),
        (" backup-keep", " backup-hoard"),
        ("fasti_backup_failures_total", "fasti_backup_mishaps_total"),
    ];
    assert_keeps(&current, &Release::previous().fixture("txt"), &changes);
}

#[test]
#[ignore = "needs Python: .ci/test installs it"]
fn the_python_client_keeps_its_classes_and_arguments() {
    let current = Interface::of_python_client(&tests_dir().join(".."));
    let changes = [
        ("SyncEngine.sign_off", "SyncEngine.sign_on"),
        ("2:callback_url", "3:callback_url"),
        ("if_match=None", "if_match=1"),
        ("requires:policy_id,self", "requires:self"),
        ("is:TimeoutError", "is:KeyError"),
        (" replayed", " rewound"),
    ];
    assert_keeps(&current, &Release::previous().fixture("python"), &changes);
}

#[test]
#[ignore = "needs the previous release; run .ci/compat"]
fn the_previous_release_refuses_a_directory_that_this_one_has_run() {
    let home = tempfile::tempdir().unwrap();
    let old = Release::previous().binary();
    let dir = &home.path().join("node");
    let [before, after] =
        ["before", "after"].map(|name| home.path().join(name).display().to_string());
    old.call(dir, &["init", "--office", "Core"]).unwrap();
    // Only reading leaves the way back open.
    says(dir, &["backup", &before]);
    old.call(dir, &["restore", "--check", &before]).unwrap();
    let mut node = Node::new(&old, "Core", dir);
    node.start().unwrap();
    node.stop().unwrap();
    for end in [Node::stop, Node::kill] {
        node.upgrade_to(&fasti());
        node.start().unwrap();
        node.api().publish("A", "2090-04-01", "Kept").unwrap();
        end(&mut node).unwrap();
        node.upgrade_to(&old);
        let error = node.start().unwrap_err().to_string();
        assert!(error.contains("upgrade the program"), "{error}");
    }
    says(dir, &["backup", &after]);
    assert!(old.call(dir, &["restore", "--check", &after]).is_err());
}

/// Records the data of an unreleased store format in the file that `FASTI_RECORD_ARCHIVE` names.
#[test]
#[ignore = "writes a fixture; see docs/upgrading.md"]
fn record_this_format() {
    upgrade::record(fasti(), Path::new(&std::env::var_os("FASTI_RECORD_ARCHIVE").unwrap()));
}

/// Records the working tree under its version. The release script then deletes the previous release's interface.
#[test]
#[ignore = "writes fixtures; the release script runs it"]
fn record_this_release() {
    let release = Release(env!("CARGO_PKG_VERSION").into());
    let missing = |extension| Some(release.fixture(extension)).filter(|path| !path.exists());
    if let Some(path) = missing("tar.gz") {
        upgrade::record(fasti(), &path);
    }
    if let Some(path) = missing("python") {
        fs::write(path, Interface::of_python_client(&tests_dir().join("..")).to_text()).unwrap();
    }
    if let Some(path) = missing("txt") {
        fs::write(path, Interface::of(&fasti()).to_text()).unwrap();
    }
}
