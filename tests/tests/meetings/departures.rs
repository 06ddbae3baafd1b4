//! A user leaves: their access ends, their meetings pass on, and their records are reported and erased.

use fasti_tests::{Cluster, Node, fasti, refuses, wait_for};
use serde_json::{Value, json};

use super::accounts::{event, reads, run, sign_in};
use super::network::{ANN, BOB, CY, Network, User, answered, case, with};

fn outcomes(result: &Value) -> Value {
    let events = result["events"].as_array().unwrap().iter();
    events.map(|event| (event["uid"].as_str().unwrap(), event["outcome"].clone())).collect()
}

fn json_of(node: &Node, line: &str) -> Value {
    serde_json::from_str(&run(node, &format!("{line} --json"))).unwrap()
}

#[test]
fn disabling_ends_passwords_feeds_and_tickets_for_good() {
    let mut cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let node = &cluster.nodes[0];
    let password = run(node, "user add dee --role operator");
    let dee = sign_in(node, "dee", &password);
    dee.save("alone", &event("alone", "alone", "PRIVATE"));
    let invited = dee.api("POST /v1/invite", &json!({ "name": "Reno", "roles": ["admin"] })).1;
    let feed = dee.api("POST /v1/me/feed", &Value::Null).1;
    let other = run(node, "member invite --office Tulsa");
    let listed = run(node, "user credentials dee");
    let revoked = run(node, "user disable dee");
    for kind in ["password-", "feed-", "ticket-"] {
        assert!(listed.contains(kind) && revoked.contains(kind), "{listed}\n{revoked}");
    }
    let tickets = json_of(node, "member tickets")["tickets"].take();
    assert!(tickets[0]["name"] == "Tulsa" && tickets[1].is_null(), "{tickets}");
    run(node, &format!("member revoke-ticket {}", tickets[0]["id"].as_str().unwrap()));
    for (name, ticket) in [("Reno", invited["ticket"].as_str().unwrap()), ("Tulsa", other.as_str())]
    {
        refuses(&cluster.folder_of(name), &["join", ticket], "revoked");
    }
    cluster.wait_until_equal().unwrap();
    assert_eq!(run(&cluster.nodes[1], "member tickets"), "no unused tickets");

    let node = &mut cluster.nodes[0];
    node.stop().unwrap();
    node.start().unwrap();
    assert_eq!(run(node, "member tickets"), "no unused tickets");
    refuses(node.dir(), &["user", "reset-password", "dee"], "disabled");
    run(node, "user enable dee");
    assert_eq!(sign_in(node, "dee", &password).api("GET /v1/me", &Value::Null).0, 401);
    assert_eq!(node.api().without_token(feed["path"].as_str().unwrap(), None).unwrap().status, 404);
    let dee = sign_in(node, "dee", &run(node, "user reset-password dee"));
    assert!(reads(&dee, "alone"));
    run(
        node,
        &format!(
            "user revoke {}",
            json_of(node, "user credentials dee")["credentials"][0]["id"].as_str().unwrap()
        ),
    );
    assert_eq!(dee.api("GET /v1/me", &Value::Null).0, 401);
}

#[test]
fn a_successor_takes_over_meetings_with_their_responses_and_rooms() {
    let network = Network::start();
    let (Network { ann, bob, cy, .. }, denver) = (&network, network.denver());
    let dee = User::add(denver, "dee", "operator");
    ann.save("series", &with(&case("series"), "ATTENDEE:mailto:room-1@fasti.invalid"));
    ann.save("past", &event("meeting", "past", "PUBLIC").replace("20360310", "20200310"));
    ann.save(
        "review",
        &event("meeting", "review", "CONFIDENTIAL").replace(CY, "x@partner.example"),
    );
    ann.save("gym", &with(&event("alone", "gym", "PRIVATE"), "RRULE:FREQ=WEEKLY"));
    let split = json!({ "recurrence_id": "2036-03-25T16:00:00", "uid": "gym-2" });
    denver.api().send("POST", "/v1/events/gym/split", &split).unwrap();
    assert_eq!([ann, cy].map(|user| reads(user, "gym-2")), [true, false]);
    network.sync();
    bob.edit("series", |text| answered(text, BOB, "ACCEPTED"));
    bob.edit("series", |text| with(text, "EXDATE:20360317T160000Z"));
    network.sync();
    let room = cy.responses("series", "room-1@fasti.invalid");
    assert!(
        json_of(denver, &format!("user disable {ANN}"))["warnings"]
            .to_string()
            .contains("this user: 4")
    );

    let hand_over = |name: &str, body: Value| {
        let (status, result) = dee.api(&format!("POST /v1/users/{name}/hand-over"), &body);
        assert!(status == 200 && !result.to_string().contains("Topic"), "{result}");
        outcomes(&result)
    };
    let expected =
        json!({ "gym": "kept", "gym-2": "kept", "review": "kept", "series": "transferred" });
    assert_eq!(
        outcomes(&json_of(denver, &format!("user hand-over {ANN} --to cy --dry-run"))),
        expected
    );
    assert!(cy.text("series").contains(ANN));
    assert_eq!(hand_over(ANN, json!({ "to": "cy" })), expected);
    let text = cy.text("series");
    assert!(
        text.matches(&format!("ORGANIZER:mailto:{CY}")).count() == 2 && !text.contains(ANN),
        "{text}"
    );
    assert_eq!(cy.responses("series", BOB), ["ACCEPTED", "DECLINED"]);
    assert_eq!(cy.responses("series", "room-1@fasti.invalid"), room);
    cy.edit("series", |text| text.replace("DURATION:PT1H", "DURATION:PT2H"));
    assert!(
        dee.text("series").contains("PT2H")
            && dee.text("past").contains(ANN)
            && !reads(cy, "review")
    );

    run(denver, &format!("user remove {ANN}"));
    let mut token = String::new();
    cy.sync(&mut token);
    hand_over(ANN, json!({ "to": "cy", "private": "transfer" }));
    assert_eq!(cy.sync(&mut token)[0], ["gym", "gym-2", "review"]);
    assert!(["gym", "gym-2", "review"].iter().all(|uid| reads(cy, uid) && !reads(&dee, uid)));
    assert_eq!(hand_over(ANN, json!({ "to": "cy" })), json!({}));

    let expected = json!({ "gym": "canceled", "gym-2": "canceled", "review": "canceled", "series": "transferred" });
    assert_eq!(hand_over("cy", json!({ "to": BOB, "private": "cancel" })), expected);
    network.sync();
    assert_eq!(bob.read("/v1/events/gym")["status"], "cancelled");
    bob.edit("series", |text| text.replace("SUMMARY:", "SUMMARY:New "));
    network.sync();
    assert!(dee.text("series").contains("SUMMARY:New "));
    network.assert_no_conflicts();
}

#[test]
fn a_report_and_an_erasure_cover_the_whole_account_and_spare_a_namesake() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let ann = User::add(node, ANN, "editor");
    let dana = sign_in(node, "dana", &run(node, "user add dana --address d@denver.example"));
    let id = dana.read("/v1/me")["id"].as_str().unwrap().to_owned();
    for (uid, class) in [("one", "PRIVATE"), ("two", "CONFIDENTIAL"), ("held", "PRIVATE")] {
        dana.save(uid, &event("alone", uid, class));
    }
    for (uid, address) in
        [("three", "d@denver.example"), ("four", "dana@denver.fasti.invalid"), ("other", CY)]
    {
        ann.save(uid, &event("meeting", uid, "PUBLIC").replace(CY, address));
    }
    let reported = |person: &str| -> Vec<&'static str> {
        let report = node.api().text(&format!("/v1/records?person={person}")).unwrap();
        ["one", "two", "three", "four", "other", "new"]
            .into_iter()
            .filter(|uid| report.contains(&format!("Topic {uid}")))
            .collect()
    };
    let all = ["one", "two", "three", "four"];
    for person in ["dana", "Dana", "d@denver.example", &id] {
        assert_eq!(reported(person), all, "{person}");
    }
    run(node, "user remove dana");
    let namesake = User::add(node, "dana", "editor");
    namesake.save("new", &event("alone", "new", "PRIVATE"));
    assert_eq!((reported(&id), reported("dana")), (all.to_vec(), vec!["new"]));

    run(node, "retention --event held --hold case");
    let erase = ["event", "erase", "--person", &id, "--yes"];
    assert!(format!("{:#}", node.call(&erase).unwrap_err()).contains("incomplete"));
    assert!(node.api().text("/v1/events/held").unwrap().contains("Topic held"));
    run(node, "retention --event held --release --yes");
    node.call(&erase).unwrap();
    let events = node.api().text("/v1/events").unwrap();
    for text in ["Topic one", "Topic two", "Topic held", "d@denver.example", "dana@"] {
        assert!(!events.contains(text), "{text}: {events}");
    }
    assert!(reads(&namesake, "new") && reads(&ann, "three"));
    assert_eq!(run(node, "user removed"), "no removed users");
}

#[test]
fn another_office_reports_the_private_appointments_that_an_erasure_leaves() {
    let network = Network::start();
    network.bob.save("alone", &event("alone", "alone", "CONFIDENTIAL"));
    run(network.boston(), &format!("user remove {BOB}"));
    run(network.denver(), &format!("event erase --person {BOB} --yes"));
    let request = || network.denver().api().get("/v1/erasures/people").unwrap()["people"][0].take();
    wait_for("Boston's result", || Ok(request()["pending"] == json!([]))).unwrap();
    assert_eq!(request()["remaining"], json!({ "Boston": 1 }));
}
