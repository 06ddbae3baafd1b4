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
    conflict["card"].as_object_mut().unwrap().remove("may_approve");
    for list in ["/choices", "/card/choices"] {
        for choice in conflict.pointer_mut(list).unwrap().as_array_mut().unwrap() {
            choice.as_object_mut().unwrap().remove("may");
        }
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
    assert!(list.contains(&format!("--keep {keep}")), "{list}");
    let args = Vec::from_iter(call.split([' ', ',']).take(3).chain(["--keep", keep]));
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
    for shown in [
        "--keep approve  Denver",
        "Title: [B]\n  --keep restore  Core, shown now",
        "keep the approved version\n      Title: [A]",
    ] {
        assert!(list.contains(shown), "{list}");
    }
    assert!(says(denver, &["policy", "show", "A"]).ends_with(&list));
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
    assert!(list.contains("Round, 2024-05-0") && list.contains("has the booking"), "{list}");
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
    for shown in ["Denver, shown now\n      Scope: clubs. Pay [200.] Keep receipts.", "Round up.]"]
    {
        assert!(list.contains(shown), "{list}");
    }
    assert!(!list.contains("Purpose") && !list.contains("Ask HR"), "{list}");
    assert!(says(core, &["policy", "show", "A"]).ends_with(&list));
    let line =
        list.lines().find(|line| line.starts_with("  --side") && line.ends_with("Core")).unwrap();
    let side = line.split_whitespace().nth(1).unwrap();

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

#[test]
fn times_are_in_the_readers_zone_and_a_day_selects_its_choice() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = [0, 1].map(|at| &cluster.nodes[at]);
    let publish = |at: usize, kind: &str, start: &str, budget: Value| {
        let payload = json!({ "policy_id": "A", "start_date": start, "budget": budget });
        cluster.nodes[at]
            .api()
            .send("POST", "/v1/publish", &json!({ "type": kind, "payload": payload }))
            .unwrap();
    };
    let schedule = |at: usize, start: &str| {
        let event = json!({ "title": "Review", "start": start, "duration": "PT1H", "timeZone": "America/New_York" });
        cluster.nodes[at].api().send("PUT", "/v1/events/review", &event).unwrap();
    };
    publish(0, "policy_start", "2087-04-01", json!(1));
    schedule(0, "2087-01-08T09:00:00");
    cluster.wait_until_equal().unwrap();
    cluster.divide(&[&[0], &[1]]).unwrap();
    publish(0, "policy_update", "2087-05-01", json!("2"));
    schedule(0, "2087-01-08T09:30:00");
    publish(1, "policy_update", "2087-06-01", json!(3));
    schedule(1, "2087-01-08T15:00:00");
    cluster.divide(&[&[0, 1]]).unwrap();
    wait_for("the conflicts", || Ok(conflicts(denver.dir()).len() == 3)).unwrap();

    let in_zone =
        |zone: &str, args: &[&str]| fasti().with_env("TZ", zone).says(denver.dir(), args).unwrap();
    let list = in_zone("America/Denver", &["conflicts"]).out;
    for shown in [
        "2087-01-08 13:00 - 14:00 (America/Denver",
        "from 2087-05-01",
        "\nbudget was edited",
        "--keep '\"2\"'  Core",
        "--keep 3  Denver, shown now",
    ] {
        assert!(list.contains(shown), "{list}");
    }
    let all = conflicts(denver.dir());
    let keep = |zone: &str, label: &str, day: &str| {
        let conflict = all.iter().find(|conflict| conflict["card"]["label"] == label).unwrap();
        in_zone(zone, &["conflicts", "resolve", conflict["id"].as_str().unwrap(), "--keep", day])
    };
    assert!(keep("America/Denver", "Time", "2087-01-08").err.contains("several choices start on"));
    assert_eq!(keep("Asia/Tokyo", "Time", "2087-01-08").status, 0);
    assert_eq!(keep("Asia/Tokyo", "Dates", "2087-05-02").status, 1);
    assert_eq!(keep("Asia/Tokyo", "Dates", "2087-05-01").status, 0);
    cluster.wait_until_equal().unwrap();
    let start = |uid: &str| core.api().get(&format!("/v1/events/{uid}")).unwrap()["start"].take();
    assert_eq!(["review", "policy-A"].map(start), ["2087-01-08T09:30:00", "2087-05-01T00:00:00"]);
}

#[test]
fn a_meetings_start_is_also_in_the_readers_zone() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let dirs = [0, 1].map(|at| cluster.nodes[at].dir().to_owned());
    let publish = |at: usize, kind: &str, time: &str| {
        let meeting = "--meeting FREQ=WEEKLY;BYDAY=MO --meeting-zone America/Phoenix";
        let line = format!("policy publish {kind} --policy A {meeting} --meeting-time {time}");
        cluster.nodes[at].call(&Vec::from_iter(line.split(' '))).unwrap();
    };
    publish(0, "policy_start --start 2087-04-01", "09:00");
    cluster.wait_until_equal().unwrap();
    cluster.divide(&[&[0], &[1]]).unwrap();
    publish(0, "policy_update", "10:00");
    publish(1, "policy_update", "15:00");
    cluster.divide(&[&[0, 1]]).unwrap();
    only(&dirs, "field");

    // Honolulu is three hours behind Phoenix all year.
    let reader = fasti().with_env("TZ", "Pacific/Honolulu");
    let list = reader.says(&dirs[1], &["conflicts"]).unwrap().out;
    for start in ["07:00", "12:00"] {
        assert!(list.contains(&format!("your time: {start} (Pacific/Honolulu)")), "{list}");
    }
}

#[test]
fn each_version_of_a_dispute_gives_the_terms_that_it_showed() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = [0, 1].map(|at| &cluster.nodes[at]);
    says(core.dir(), &["member", "edit", "Denver", "--approver"]);
    says(core.dir(), &["policy", "four-eyes", "off"]);
    let policies = ["A", "B", "C"];
    let adopt = |at: usize, kind: &str, mut payload: Value| {
        let api = cluster.nodes[at].api();
        for id in policies {
            payload["policy_id"] = json!(id);
            api.send("POST", "/v1/publish", &json!({ "type": kind, "payload": payload })).unwrap();
            api.send("POST", &format!("/v1/policies/{id}/approve"), &json!({})).unwrap();
        }
    };
    adopt(0, "policy_start", json!({ "start_date": "2024-04-01", "meals": 50, "hotel": 100 }));
    cluster.wait_until_equal().unwrap();
    cluster.divide(&[&[0], &[1]]).unwrap();
    adopt(0, "policy_update", json!({ "meals": 60 }));
    adopt(1, "policy_update", json!({ "hotel": 120 }));
    cluster.divide(&[&[0, 1]]).unwrap();
    cluster.wait_until_equal().unwrap();

    let list = says(denver.dir(), &["conflicts"]);
    for (nth, id) in policies.into_iter().enumerate() {
        let shown = says(denver.dir(), &["policy", "show", id]);
        let (_, card) = shown.split_once("resolve: fasti conflicts resolve ").unwrap();
        assert!(list.contains(card), "{list}\n{card}");
        let mut choices =
            card.split("  --keep ").skip(1).filter(|choice| !choice.starts_with("withdraw"));
        let choice = choices.nth(nth).unwrap();
        let has_its_terms = || {
            let terms = denver.api().get(&format!("/v1/policies/{id}/terms")).unwrap();
            ["meals", "hotel"]
                .iter()
                .all(|name| choice.contains(&format!("{name}: [{}]", terms["payload"][name])))
        };
        assert_eq!(has_its_terms(), choice.contains("shown now"), "{card}");
        let [conflict, keep] =
            [card, choice].map(|text| text.split([',', ' ', '\n']).next().unwrap());
        says(denver.dir(), &["conflicts", "resolve", conflict, "--keep", keep]);
        assert!(has_its_terms(), "{card}");
    }
}

#[test]
fn an_approver_office_settles_two_dates_in_one_command() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = [0, 1].map(|at| cluster.nodes[at].dir());
    let run = |dir: &Path, line: &str| {
        let said = fasti().says(dir, &Vec::from_iter(line.split(' '))).unwrap();
        assert_eq!(said.status, 0, "{line}: {}", said.err);
        said.out
    };
    run(core, "policy publish policy_start --policy A --start 2087-04-01 --title Travel");
    run(core, "policy four-eyes off");
    run(core, "policy approve A");
    cluster.wait_until_equal().unwrap();

    cluster.divide(&[&[0], &[1]]).unwrap();
    run(denver, "policy publish policy_update --policy A --start 2087-05-01 --title Trips");
    run(core, "policy publish policy_update --policy A --start 2087-06-01");
    cluster.divide(&[&[0, 1]]).unwrap();
    wait_for("the conflict", || Ok(conflicts(core).len() == 2)).unwrap();

    let list = run(core, "conflicts");
    assert!(list.contains("--keep 2087-05-01  Denver") && !list.contains("T00:00"), "{list}");
    let offer = list.lines().find_map(|line| line.strip_prefix("approve: fasti ")).unwrap();
    let (command, _) = offer.split_once(',').unwrap();
    let id = command.split(' ').nth(2).unwrap();
    refuses(
        core,
        &["conflicts", "approve", id, "--keep", "2087-05-01", "--if-match", "0"],
        "precondition failed",
    );
    assert!(run(core, &format!("{command} --keep 2087-05-01")).starts_with("approved"));

    cluster.wait_until_equal().unwrap();
    let terms = cluster.nodes[1].api().get("/v1/policies/A/terms").unwrap();
    assert_eq!(
        [&terms["payload"]["start_date"], &terms["payload"]["title"]],
        ["2087-05-01", "Travel"]
    );
}

#[test]
fn a_new_approver_at_an_office_that_does_not_approve_gets_a_warning() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    for (node, warns) in cluster.nodes.iter().zip([false, true]) {
        let added =
            fasti().says(node.dir(), &["user", "add", "maria", "--role", "approver"]).unwrap();
        assert_eq!(added.err.contains("not an approver office"), warns, "{}", added.err);

        let edited =
            node.api().send("PATCH", "/v1/users/maria", &json!({ "role": "approver" })).unwrap();
        assert_eq!(edited["warnings"].to_string().contains("not an approver office"), warns);
    }
}
