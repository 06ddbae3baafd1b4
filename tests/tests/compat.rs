//! Compatibility with Fasti 0.1 (commit 5b6e864), checked against fixtures that its binary wrote.
//! `.ci/compat record` creates missing fixtures.
#![allow(clippy::unwrap_used)]

mod interface;

use std::fs;

use fasti_tests::{Fasti, Node, System, fasti, says, wait_for};
use serde_json::Value;

use crate::upgrade::{self, releases};
use interface::Interface;

pub(crate) const DATA: &str = "5b6e864.tar.gz";
const INTERFACE: &str = "5b6e864.txt";

/// The binary of the previous release.
pub(crate) fn previous() -> Fasti {
    let path = std::env::var_os("FASTI_PREVIOUS");
    Fasti::new(
        path.expect("FASTI_PREVIOUS must name the previous release's binary; run .ci/compat"),
    )
}

#[test]
fn the_data_directory_backup_and_bundle_open() {
    upgrade::check_archive(&releases().join(DATA));
}

#[test]
fn stored_deliveries_resume() {
    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name);
    upgrade::tar("-xozf", &releases().join(DATA), home.path(), &[]);
    says(&path("restored"), &["restore", path("backup").to_str().unwrap()]);
    let answers: Value = serde_json::from_slice(&fs::read(path("answers.json")).unwrap()).unwrap();
    // A backup has no delivery state, so a restored node sends everything again.
    for (name, resends) in [("denver", false), ("restored", true)] {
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
        // The receiver checks signatures against the secret that the old release stored.
        let receiver = System::start(0).unwrap();
        node.call(&["system", "edit", "CRM", "--url", &receiver.url]).unwrap();
        node.call(&["system", "resume", "CRM"]).unwrap();
        let is_drained = || {
            let state = node.api().get("/v1/subscriptions/CRM")?;
            // Deliveries expire after five days, and the fixture ages.
            if state["dead"] != 0 {
                node.call(&["system", "replay", "CRM"])?;
            }
            Ok(state["pending"] == 0 && state["dead"] == 0 && state["backlog"] == false)
        };
        wait_for("the queue to drain", is_drained).unwrap();
        assert!(receiver.has("policy-PENDING"), "{name}");
        assert_eq!(receiver.has("policy-CONFIRMED"), resends, "{name}");
    }
}

#[test]
fn routes_fields_commands_flags_keys_and_metrics_still_exist() {
    let released = fs::read_to_string(releases().join(INTERFACE)).unwrap();
    let current = Interface::of(&fasti());
    let missing = current.missing(&released);
    assert!(missing.is_empty(), "removed or changed since 0.1:\n{}", missing.join("\n"));

    // The fixture covers each category, and the check notices a difference in each.
    for (real, invented) in [
        ("PUT /v1/four-eyes", "PUT /v1/six-eyes"),
        ("to_decide:integer", "to_decide:string"),
        ("fasti member invite", "fasti member summon"),
        ("--former", "--latter"),
        (" backup-keep", " backup-hoard"),
        ("fasti_backup_failures_total", "fasti_backup_mishaps_total"),
    ] {
        let missing = current.missing(&released.replace(real, invented));
        assert!(missing.iter().any(|line| line.contains(invented)), "{real}: {missing:?}");
    }
}

#[test]
#[ignore = "needs the 0.1 binary in FASTI_PREVIOUS; run .ci/compat"]
fn the_interface_fixture_matches_the_previous_release() {
    let released = fs::read_to_string(releases().join(INTERFACE)).unwrap();
    assert!(released == Interface::of(&previous()).to_text(), "the fixture or the binary differs");
}

#[test]
#[ignore = "writes fixtures; run .ci/compat record"]
fn record_this_release_baseline() {
    fs::write(releases().join(INTERFACE), Interface::of(&previous()).to_text()).unwrap();
    if !releases().join(DATA).exists() {
        upgrade::record(previous(), &releases().join(DATA));
    }
}
