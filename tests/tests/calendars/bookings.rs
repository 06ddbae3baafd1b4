//! Rooms that are booked on the command line, with real nodes: one's own, another office's, and one that two want.
#![allow(missing_docs, clippy::unwrap_used)]

use std::path::Path;

use fasti_tests::{Cluster, fasti, says, wait_for};
use serde_json::{Value, json};

fn state_of(dir: &Path, title: &str) -> anyhow::Result<String> {
    let all: Value = serde_json::from_str(&says(dir, &["booking", "list", "--json"]))?;
    let all = all["bookings"].as_array().unwrap();
    let found = all.iter().find(|it| it["title"] == title).map(|it| it["state"].as_str().unwrap());
    Ok(found.unwrap_or_default().to_owned())
}

#[test]
fn own_rooms_are_settled_at_once_and_others_soon() {
    let mut cluster = Cluster::found(&fasti(), "Core").unwrap();
    cluster.join("Denver").unwrap();
    let [core, denver] = [0, 1].map(|at| cluster.nodes[at].dir().to_owned());
    cluster.wait_until_equal().unwrap();
    let zone = ["--time-zone", "America/Denver"];
    let added = says(&denver, &["resource", "add", "Room 1", "--buffer", "10m"]);
    assert!(
        added.contains("Room 1") && added.contains("10m") && added.contains("Denver"),
        "{added}"
    );
    cluster.wait_until_equal().unwrap();

    let at = |start: &str, title: &str| -> Vec<String> {
        let args =
            ["booking", "add", "Room 1", "--start", start, "--duration", "PT1H", "--title", title];
        args.iter().chain(&zone).map(|it| (*it).to_owned()).collect()
    };
    let book = |dir: &Path, start: &str, title: &str| {
        let args = at(start, title);
        says(dir, &args.iter().map(String::as_str).collect::<Vec<_>>())
    };
    let own = book(&denver, "2024-05-06T09:00", "Round");
    assert!(own.contains("2024-05-06 09:00 - 10:00") && own.contains("settled"), "{own}");
    let asked = book(&core, "2024-05-06T11:00", "Visit");
    assert!(
        asked.contains("tentative, waiting for Denver") || asked.contains("settled"),
        "{asked}"
    );
    wait_for("Denver's word", || Ok(state_of(&core, "Visit")? == "settled")).unwrap();

    // With the ten minutes around it, this is too early.
    let late = book(&core, "2024-05-06T12:05", "Lunch");
    assert!(late.contains("Lunch"), "{late}");
    wait_for("a decision", || Ok(state_of(&core, "Lunch")? == "displaced")).unwrap();
    let shown = says(&core, &["booking", "list", "Room 1", "--time-zone", "America/Denver"]);
    assert!(shown.contains("displaced") && shown.contains("booked by Core for"), "{shown}");
    assert!(shown.contains("free 2024-05-06"), "{shown}");
    assert!(says(&core, &["conflicts"]).contains("Lunch"));
    let free = says(
        &core,
        &["resource", "free", "Room 1", "--from", "2024-05-06", "--time-zone", "America/Denver"],
    );
    assert!(free.starts_with("2024-05-06 00:00 - "), "{free}");

    // Who held it gives it up, and the one who waited has it.
    let all: Value = serde_json::from_str(&says(&core, &["booking", "list", "--json"])).unwrap();
    let visit =
        all["bookings"].as_array().unwrap().iter().find(|it| it["title"] == "Visit").unwrap();
    says(&core, &["event", "cancel", visit["uid"].as_str().unwrap()]);
    wait_for("the room", || Ok(state_of(&core, "Lunch")? == "settled")).unwrap();
    assert_eq!(says(&core, &["conflicts"]), "no conflicts to resolve\n");
}

#[test]
fn what_can_not_be_booked_is_refused_with_a_reason() {
    let cluster = Cluster::found(&fasti(), "Core").unwrap();
    let core = cluster.nodes[0].dir();
    let refuses = |args: &[&str], why: &str| {
        let said = fasti().says(core, args).unwrap();
        assert!(said.status == 1 && said.err.contains(why), "{args:?}: {}", said.err);
    };
    let start = ["--start", "2024-05-06T09:00", "--title", "x"];
    refuses(&[&["booking", "add", "Room 9"], &start[..]].concat(), "not found");
    assert!(says(core, &["resource", "list"]).starts_with("no resources"));
    says(core, &["resource", "add", "Room 1"]);
    refuses(&["resource", "add", "Van", "--owner", "Nowhere"], "not found");
    refuses(&["resource", "add", "Van", "--capacity", "0"], "capacity");
    refuses(&["booking", "add", "Room 1", "--event", "nothing"], "not found");
}

#[test]
fn a_retired_room_is_listed_and_refused() {
    let cluster = Cluster::found(&fasti(), "Core").unwrap();
    let core = cluster.nodes[0].dir();
    says(core, &["resource", "add", "Hall"]);
    assert!(says(core, &["resource", "edit", "Hall", "--retired"]).contains("retired room"));

    let book = ["booking", "add", "Hall", "--start", "2090-03-28T09:00", "--title", "Party"];
    let refused = fasti().says(core, &book).unwrap();
    assert!(refused.status == 1 && refused.err.contains("Hall is retired"), "{}", refused.err);

    says(core, &["resource", "edit", "Hall", "--retired=false"]);
    assert!(says(core, &book).contains("settled"));
}

#[test]
fn the_command_line_refuses_and_marks_collisions() {
    let cluster = Cluster::found(&fasti(), "Core").unwrap();
    let node = &cluster.nodes[0];
    // Returns standard output and standard error.
    let run = |line: &str| {
        let output = fasti().output(node.dir(), &Vec::from_iter(line.split(' '))).unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap())
    };
    run("resource add Hall");
    run("booking add Hall --start 2090-03-28T09:00 --time-zone UTC --title Board");
    let meeting = json!({"time": "09:00", "timeZone": "UTC", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO", "room": "Hall"});
    let publish = |kind: &str, payload: Value| {
        node.api()
            .send("POST", "/v1/publish", &json!({ "type": kind, "payload": payload }))
            .unwrap();
    };
    publish(
        "policy_start",
        json!({"policy_id": "FIT", "start_date": "2090-03-20", "fasti:meeting": meeting}),
    );
    run("policy four-eyes off");
    run("policy approve FIT");

    let lunch = "booking add Hall --start 2090-03-20T09:30 --time-zone UTC --title Lunch";
    let refused = fasti().says(node.dir(), &Vec::from_iter(lunch.split(' '))).unwrap();
    assert_eq!(refused.status, 1);
    assert!(refused.err.contains("it is free from 2090-03-20 10:00"), "{}", refused.err);
    assert!(!run("booking list")[0].contains("Lunch"));

    let [booked, warned] = run(&format!("{lunch} --yes"));
    assert!(booked.contains("displaced"), "{booked}");
    assert!(warned.contains("warning: it overlaps a required meeting of policy FIT"), "{warned}");
    let [agenda, _] = run("agenda --from 2090-03-20 --to 2090-03-20 --time-zone UTC");
    assert!(
        agenda.contains("[Room taken] Lunch") && agenda.contains("overlaps meeting of FIT"),
        "{agenda}"
    );

    let moves = json!({ "2090-03-27": "2090-03-28T09:00" });
    let moved = json!({"type": "policy_update", "payload": {"policy_id": "FIT", "fasti:moved_meetings": moves}});
    node.api().send("POST", "/v1/publish?confirm=true", &moved).unwrap();
    let [shown, _] = run("policy show FIT");
    let [_, warned] = run("policy approve FIT --dry-run");
    // The board has the Hall at the new time.
    for text in [shown, warned] {
        assert!(text.contains("Hall is taken at 2090-03-28 09:00"), "{text}");
    }
}
