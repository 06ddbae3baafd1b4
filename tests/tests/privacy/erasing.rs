//! Erasing with real nodes: afterwards no byte of it is in any folder.
#![allow(missing_docs, clippy::unwrap_used)]

use std::fs;

use fasti_tests::{Cluster, fasti, has, refuses, says, wait_for, warns};
use serde_json::json;

const TITLE: &str = "Kim's operation on the left knee";
const UID: &str = "7a0c3f0e-kim";

#[test]
fn what_is_erased_is_in_no_folder_afterwards() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver", "Boston"]).unwrap();
    let told = cluster.root().join("told");
    fs::create_dir(&told).unwrap();
    let [core, denver, boston] = [0, 1, 2].map(|at| cluster.nodes[at].dir().to_owned());
    says(&denver, &["system", "add", "Files", &format!("file://{}", told.display())]);
    let event = json!({ "title": TITLE, "start": "2024-04-01T09:00:00", "duration": "PT1H" });
    let path = format!("/v1/events/{UID}");
    cluster.nodes[1].api().send("PUT", &path, &event).unwrap();
    cluster.wait_until_equal().unwrap();
    let patch = json!({ "description": "with Dr. Ortega" });
    cluster.nodes[2].api().send("PATCH", &path, &patch).unwrap();
    cluster.wait_until_equal().unwrap();
    wait_for("the delivery", || Ok(has(&told, TITLE))).unwrap();
    assert!([&core, &denver, &boston].iter().all(|dir| has(dir, TITLE)));

    // One of them is away.
    cluster.nodes[2].stop().unwrap();
    refuses(&denver, &["event", "erase", UID, "--yes"], "admins");
    let said = says(&core, &["event", "erase", UID, "--yes"]);
    assert!(
        said.contains("once these offices have received the erasure: ") && said.contains("Boston"),
        "{said}"
    );
    assert!(cluster.nodes[0].api().get(&path).is_err());
    let listed = says(&core, &["event", "erase"]);
    assert!(listed.contains("waiting for"), "{listed}");
    wait_for("the system to lose it", || Ok(!has(&told, TITLE))).unwrap();

    cluster.nodes[2].start().unwrap();
    cluster.wait_until_equal().unwrap();
    wait_for("the compaction", || Ok(says(&boston, &["event", "erase"]).contains("destroyed")))
        .unwrap();
    assert!(!has(&boston, TITLE));
    for (node, dir) in cluster.nodes.iter().zip([&core, &denver, &boston]) {
        wait_for("its folder to be clean", || Ok(!has(dir, TITLE) && !has(dir, "Dr. Ortega")))
            .unwrap();
        assert!(node.api().get(&path).is_err(), "{} shows it", node.name);
    }
    let listed = says(&boston, &["event", "erase"]);
    assert!(listed.contains("destroyed") && !listed.contains("waiting"), "{listed}");
    let report = says(&boston, &["report"]);
    assert!(report.contains("1 event by Core"), "{report}");
    // Nor is it in what is made from now on.
    let backup = cluster.root().join("after.backup");
    says(&denver, &["backup", backup.to_str().unwrap()]);
    let again = cluster.root().join("again");
    says(&again, &["restore", backup.to_str().unwrap()]);
    assert!(!has(&again, TITLE));
}

#[test]
fn what_is_held_of_a_person_is_told_and_erased() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = [0, 1].map(|at| cluster.nodes[at].dir().to_owned());
    let person = |name: &str, email: &str| json!({ "@type": "Participant", "name": name, "email": email, "roles": { "attendee": true } });
    let event = json!({
        "title": "Talk with Ann Ortega", "start": "2024-04-01T09:00:00", "duration": "PT1H",
        "participants": { "1": person("Kim Lee", "kim@example.org"), "2": person("Ann Ortega", "ann@example.org") },
    });
    let api = cluster.nodes[1].api();
    api.send("PUT", "/v1/events/talk", &event).unwrap();
    api.send(
        "PUT",
        "/v1/events/lunch",
        &json!({ "title": "Lunch", "start": "2024-04-02T12:00:00" }),
    )
    .unwrap();
    cluster.wait_until_equal().unwrap();

    let told = says(&core, &["report", "--person", "Kim Lee", "--from", "2024-01-01"]);
    assert!(told.contains("Kim Lee") && told.contains("kim@example.org"), "{told}");
    assert!(
        !told.contains("Ortega") && !told.contains("ann@") && !told.contains("Lunch"),
        "{told}"
    );
    let none = says(&core, &["report", "--person", "Kim Lee", "--to", "2024-01-01"]);
    assert!(none.contains("has no records about"), "{none}");
    assert!([&told, &none].iter().all(|text| text.contains("documents were not searched")));
    assert!(told.contains("whether or not they were adopted"), "{told}");
    warns(&core, &["report", "--person", "Kim Lee", "--format", "csv"], "--json");
    let policy = json!({ "type": "policy_start", "payload": { "policy_id": "P1", "start_date": "2036-04-01" } });
    cluster.nodes[0].api().send("POST", "/v1/publish", &policy).unwrap();
    refuses(&core, &["event", "erase", "P1", "--yes"], "use its UID, policy-P1");

    says(&core, &["event", "erase", "--person", "Kim Lee", "--yes"]);
    cluster.wait_until_equal().unwrap();
    for dir in [&core, &denver] {
        wait_for("its folder to be clean", || Ok(!has(dir, "Kim Lee"))).unwrap();
        assert!(has(dir, "Ann Ortega"));
    }
    let left = cluster.nodes[1].api().get("/v1/events/talk").unwrap();
    assert_eq!(left["participants"].as_object().unwrap().len(), 1, "{left}");
    assert!(says(&denver, &["report", "--person", "Kim Lee"]).contains("has no records about"));

    let said = says(&core, &["keep", "default", "7y", "--yes"]);
    assert!(said.contains("calendar default") && said.contains("7 years"), "{said}");
    let status = says(&core, &["status"]);
    assert!(status.contains("none within a month"), "{status}");
    for unlimited in ["forever", "ever"] {
        says(&core, &["keep", "default", "7y", "--yes"]);
        assert_eq!(
            says(&core, &["keep", "default", unlimited]),
            "all calendars are kept forever\n"
        );
    }
}

#[test]
fn dry_runs_change_nothing_and_the_audit_log_lists_what_was_erased() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = [0, 1].map(|at| cluster.nodes[at].dir().to_owned());
    let api = cluster.nodes[1].api();
    for (uid, year, privacy) in [("old-talk", 2010, "public"), ("visit", 2090, "private")] {
        let event = json!({
            "title": "Knee surgery", "start": format!("{year}-04-01T09:00:00"), "privacy": privacy,
            "participants": { "1": { "name": "Kim Lee" } },
        });
        api.send("PUT", &format!("/v1/events/{uid}"), &event).unwrap();
    }
    cluster.wait_until_equal().unwrap();
    let entries = || cluster.nodes[0].api().get("/v1/status").unwrap()["entries"].as_u64().unwrap();
    let before = entries();
    for command in [
        ["keep", "default", "7y"],
        ["event", "erase", "old-talk"],
        ["event", "erase", "--person=Kim Lee"],
    ] {
        let plan = says(&core, &[&command[..], &["--dry-run"]].concat());
        assert!(
            plan.contains("1 event\n  2010-04-01  default  old-talk  \"Knee surgery\""),
            "{plan}"
        );
        // Without a terminal, the command stops at its question.
        let unconfirmed = fasti().says(&core, &command).unwrap();
        assert!(unconfirmed.err.contains("add --yes"));
        assert_eq!(entries(), before);
    }

    says(&core, &["keep", "default", "7y", "--yes"]);
    let is_expiry = |line: &str| line.contains("[\"old-talk\"]") && !line.contains("previewed");
    wait_for("the audit record", || Ok(says(&core, &["audit"]).lines().any(is_expiry))).unwrap();
    let result = says(&core, &["event", "erase", "--person", "Kim Lee", "--yes"]);
    assert!(result.contains("Pending offices: Denver"), "{result}");
    wait_for("Denver's result", || Ok(says(&core, &["event", "erase"]).contains("complete")))
        .unwrap();
    wait_for("clean directories", || {
        Ok(!has(&denver, "Kim Lee") && !has(&core, "Kim Lee") && !has(&core, "Knee"))
    })
    .unwrap();
    assert_eq!(api.get("/v1/events/visit").unwrap()["title"], "Knee surgery");
}

#[test]
fn a_refusal_is_audited_with_its_reason_and_erased_history_has_its_own_label() {
    let cluster = Cluster::found(&fasti(), "Core").unwrap();
    let (core, api) = (cluster.nodes[0].dir(), cluster.nodes[0].api());
    for title in [TITLE, "Away"] {
        let event = json!({ "title": title, "start": "2024-04-01T09:00:00" });
        api.send("PUT", "/v1/events/visit", &event).unwrap();
    }
    says(core, &["keep", "default", "--hold", "case 12"]);
    refuses(core, &["event", "erase", "visit", "--yes"], "case 12");
    let audit = says(core, &["audit"]);
    let record = audit.lines().find(|line| line.contains("tried to erase events [\"visit\"]"));
    assert!(
        record.is_some_and(|line| line.contains("case 12") && line.contains("refused")),
        "{audit}"
    );

    says(core, &["keep", "default", "--release", "--yes"]);
    says(core, &["event", "erase", "--past", "visit", "--yes"]);
    wait_for("the compaction", || Ok(says(core, &["event", "erase"]).contains("history erased")))
        .unwrap();
    assert!(!has(core, TITLE));
}
