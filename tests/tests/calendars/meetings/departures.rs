//! A user leaves: their access ends, their meetings pass on, and their records are reported and erased.

use fasti_tests::{Cluster, Node, fasti, has, refuses, wait_for};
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
    let dana =
        sign_in(node, "dana", &run(node, "user add dana --role editor --address d@denver.example"));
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
    let events = node.api().text("/v1/events?include_private=true").unwrap();
    for text in ["Topic one", "Topic two", "Topic held", "d@denver.example", "dana@"] {
        assert!(!events.contains(text), "{text}: {events}");
    }
    assert!(reads(&namesake, "new") && reads(&ann, "three"));
    assert_eq!(run(node, "user removed"), "no removed users at this office");
}

/// Erases a person at Denver. Returns the output, and the number of events that remain at each office.
fn erase(network: &Network, person: &str) -> (String, Value) {
    network.sync();
    let output = network.denver().call(&["event", "erase", "--person", person, "--yes"]).unwrap();
    let request = || {
        let list = network.denver().api().get("/v1/erasures/people").unwrap();
        list["people"].as_array().unwrap().last().unwrap().clone()
    };
    wait_for("all results", || Ok(request()["pending"] == json!([]))).unwrap();
    (output, request()["remaining"].take())
}

#[test]
fn a_users_own_office_destroys_their_appointments_and_then_their_account() {
    let network = Network::start();
    let (denver, boston) = (network.denver(), network.boston());
    let user = sign_in(
        boston,
        "quentin",
        &run(boston, "user add quentin --role editor --address q@boston.example"),
    );
    user.save("one", &with(&event("alone", "one", "PRIVATE"), "RRULE:FREQ=WEEKLY"));
    user.save("two", &event("alone", "two", "CONFIDENTIAL"));
    network.bob.save("other", &event("alone", "other", "CONFIDENTIAL"));
    run(boston, "user remove quentin");
    let principal = network.ann.0.at("/dav/principals/q@boston.example/");
    wait_for("the removal", || Ok(principal.request("PROPFIND", "", &[], "")?.status == 404))
        .unwrap();

    // Denver cannot tell from this address that the user wrote the private event's entry.
    let (output, remaining) = erase(&network, "q@boston.example");
    assert!(output.contains("that office destroys their private appointments"), "{output}");
    assert_eq!(remaining, json!({ "Boston": 1 }));
    assert!(!boston.api().text("/v1/events/one").unwrap().contains("Topic"));
    assert!(run(boston, "audit").contains("kept a user whose other addresses"));

    assert_eq!(erase(&network, "quentin@boston.fasti.invalid").1, json!({}));
    assert_eq!(denver.api().get("/v1/events/one").unwrap()["status"], "cancelled");
    assert!(!denver.api().text("/v1/events/one/history").unwrap().contains("quentin"));
    wait_for("the account's deletion", || {
        Ok(run(boston, "user removed") == "no removed users at this office")
    })
    .unwrap();
    wait_for("a clean directory", || {
        Ok(!has(boston.dir(), "Topic one") && !has(boston.dir(), "Topic two"))
    })
    .unwrap();
    assert!(reads(&network.bob, "other"));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_display_name_matches_an_account_unless_two_people_have_it() {
    let network = Network::start();
    let Network { ann, bob, cy, .. } = &network;
    let namesake = User::add(network.boston(), "cy", "editor");
    namesake.save("public", &event("alone", "public", "PUBLIC"));
    for (user, uid) in [(ann, "anns"), (bob, "bobs"), (cy, "cys"), (&namesake, "namesakes")] {
        user.save(uid, &event("alone", uid, "CONFIDENTIAL"));
    }
    let meeting = json!({ "title": "Plans", "start": "2036-04-01T09:00:00", "participants": {
        "1": { "name": "Kim Lee", "email": ANN },
        "2": { "name": "Kim Lee", "email": BOB },
        "3": { "name": "Cyrus Vance", "email": CY },
        "4": { "name": "cy", "email": "cy@boston.fasti.invalid" },
    }});
    let api = network.denver().api();
    api.send("PUT", "/v1/events/plans", &meeting).unwrap();
    network.sync();
    assert!(api.text("/v1/records?person=Cyrus%20Vance").unwrap().contains("Topic cys"));
    let plan = run(network.denver(), "event erase --person cy --dry-run");
    assert!(plan.contains("\"cyrus vance\"") && !plan.contains("Topic public"), "{plan}");

    assert!(
        !plan.lines().any(|line| line.starts_with("Searched") && line.contains("boston")),
        "{plan}"
    );
    assert!(!api.text("/v1/records?person=cy").unwrap().contains("Topic public"));

    let (output, _) = erase(&network, "Cyrus Vance");
    for text in ["appointments erased entirely: 1 event\n  cys", "history erased: 1 event\n  plans"]
    {
        assert!(output.contains(text), "{output}");
    }
    let (output, remaining) = erase(&network, "Kim Lee");
    assert!(output.contains("may be different people"), "{output}");
    assert_eq!(remaining, json!({ "Boston": 1, "Denver": 1 }));
    assert!(
        cy.get("cys").is_none()
            && reads(ann, "anns")
            && reads(bob, "bobs")
            && reads(&namesake, "namesakes")
    );
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_name_neither_erases_another_offices_user_nor_reports_completion() {
    let network = Network::start();
    let (denver, boston) = (network.denver(), network.boston());
    let active = User::add(boston, "bo", "editor");
    active.save("one", &event("alone", "one", "PRIVATE"));
    for (name, uid, class) in [("una", "two", "PRIVATE"), ("eve", "three", "CONFIDENTIAL")] {
        User::add(boston, name, "editor").save(uid, &event("alone", uid, class));
        run(boston, &format!("user remove {name}"));
    }
    network.sync();
    let principal = network.ann.0.at("/dav/principals/eve@boston.fasti.invalid/");
    wait_for("the removal", || Ok(principal.request("PROPFIND", "", &[], "")?.status == 404))
        .unwrap();
    for name in ["bo", "una"] {
        let address = format!("{name}@boston.fasti.invalid");
        let report = denver.api().get(&format!("/v1/records?person={name}")).unwrap();
        assert!(report["warnings"].to_string().contains(&address), "{report}");
        let (output, remaining) = erase(&network, name);
        assert!(output.contains(&address), "{output}");
        assert_eq!(remaining, json!({ "Boston": 1 }));
    }
    // Only Boston knows that this user existed.
    let (output, remaining) = erase(&network, "eve");
    assert!(output.contains("requires an address"), "{output}");
    assert_eq!(remaining, json!({ "Boston": 1 }));
    for uid in ["one", "two", "three"] {
        assert!(boston.api().text(&format!("/v1/events/{uid}")).unwrap().contains("Topic"));
    }
}

#[test]
fn a_plan_promises_no_hold_that_another_office_decides() {
    let network = Network::start();
    let (denver, bob) = (network.denver(), &network.bob);
    for uid in ["free", "held"] {
        bob.save(uid, &event("alone", uid, "PRIVATE"));
    }
    network.sync();
    run(denver, "retention hr --hold case --yes");
    run(denver, "retention --event held --hold case");
    let erase = ["event", "erase", "--person", BOB, "--yes"];
    let output = fasti().says(denver.dir(), &erase).unwrap().out;
    for text in ["legal hold: 1 event\n  held", "itself: 1 event\n  free", "may destroy"] {
        assert!(output.contains(text), "{output}");
    }
    wait_for("Boston's decision", || {
        Ok(!bob.read("/v1/events/free").to_string().contains("Topic"))
    })
    .unwrap();
    assert!(reads(bob, "held"));
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_private_meeting_loses_its_erased_creator_and_stays_private() {
    let network = Network::start();
    for (node, name, guest, address) in
        [(network.denver(), "wes", &network.cy, CY), (network.boston(), "ida", &network.bob, BOB)]
    {
        let own = format!("{name}@example.org");
        let user = sign_in(
            node,
            name,
            &run(node, &format!("user add {name} --role editor --address {own}")),
        );
        let meeting = json!({ "title": "Topic", "start": "2036-04-01T09:00:00", "privacy": "private", "participants": {
            "1": { "sendTo": { "imip": format!("mailto:{address}") }, "roles": { "attendee": true } },
        }});
        let (uid, office) = if address == CY { ("one", "denver") } else { ("two", "boston") };
        assert!(user.api(&format!("PUT /v1/events/{uid}"), &meeting).0 < 300);
        run(node, &format!("user remove {name}"));
        erase(&network, &format!("{name}@{office}.fasti.invalid"));
        assert_eq!(erase(&network, &own).1, json!({}));
        wait_for("no account and no records", || {
            let report = node.api().get(&format!("/v1/records?person={name}"))?;
            Ok(report["matched"].is_null() && report["records"] == json!([]))
        })
        .unwrap();
        let sees = |user: &User| user.read(&format!("/v1/events/{uid}"))["title"] == "Topic";
        assert!(sees(guest) && !sees(&User::add(node, name, "editor")));
    }
}

#[test]
fn previews_and_hand_overs_record_their_private_events() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let [dana, _] = ["dana", "sam"].map(|name| User::add(node, name, "editor"));
    for (uid, class) in [("one", "PRIVATE"), ("two", "CONFIDENTIAL"), ("open", "PUBLIC")] {
        dana.save(uid, &event("alone", uid, class));
    }
    for (command, verb, count) in [
        ("event erase --person dana --dry-run", "listed", 1),
        ("user hand-over dana --to sam --dry-run", "listed", 2),
        ("user hand-over dana --to sam --private transfer", "changed", 1),
    ] {
        run(node, command);
        let (log, record) =
            (run(node, "audit"), format!(r#"{verb} private events ["one", "two"]"#));
        assert_eq!(log.matches(&record).count(), count, "{log}");
    }
}

#[test]
fn a_name_that_users_at_two_other_offices_have_is_refused() {
    let offices = ["Denver", "Boston", "Chicago"];
    let cluster = Cluster::of(&fasti(), &offices).unwrap();
    for node in &cluster.nodes[1..] {
        User::add(node, "bo", "editor").save(&node.name, &event("alone", &node.name, "PRIVATE"));
    }
    run(&cluster.nodes[1], "user remove bo");
    cluster.wait_until_equal().unwrap();
    let both = "bo@boston.fasti.invalid or bo@chicago.fasti.invalid";
    refuses(cluster.nodes[0].dir(), &["event", "erase", "--person", "bo", "--yes"], both);
}

#[test]
fn holds_and_person_erasures_cover_calendars() {
    let cluster = Cluster::of(&fasti(), &["Denver"]).unwrap();
    let (node, address) = (&cluster.nodes[0], "fay@denver.fasti.invalid");
    let fay = User::add(node, "fay", "editor");
    for (id, privacy) in [("med", "private"), ("notes", "public")] {
        let about = json!({ "title": "Fay Wong", "description": address, "privacy": privacy });
        assert!(fay.api(&format!("PATCH /v1/calendars/{id}?confirm=true"), &about).0 < 300);
    }
    fay.calendar("med").save("visit", &event("alone", "visit", "PRIVATE"));
    run(node, "retention med --hold case");
    assert_eq!(fay.api("DELETE /dav/calendars/med/", &Value::Null).0, 403);
    assert!(fay.calendar("med").get("visit").is_some());
    run(node, "retention med --release-hold case --yes");

    run(node, "user remove fay");
    let report = || node.api().text(&format!("/v1/records?person={address}")).unwrap();
    assert!(report().contains("Fay Wong"), "{}", report());
    let erase = ["event", "erase", "--person", address, "--yes"];
    let said = fasti().says(node.dir(), &erase).unwrap();
    let is_listed = |id: &&str| said.out.contains(&format!("fasti:calendar/{id}"));
    assert!(said.status == 1 && ["med", "notes"].iter().all(is_listed), "{said:?}");
    refuses(node.dir(), &["event", "erase", "fasti:calendar/med", "-y"], "/dav/calendars/med/");
    assert!(run(node, "event erase --person Wong --dry-run").contains("give their address"));
    for id in ["med", "notes"] {
        let about = json!({ "title": format!("Archive of {id}"), "description": "Closed" });
        node.api().send("PATCH", &format!("/v1/calendars/{id}"), &about).unwrap();
    }
    node.call(&erase).unwrap();
    wait_for("the history to go", || Ok(!report().contains("Wong"))).unwrap();
    assert!(node.api().text("/v1/calendars").unwrap().contains("Archive"));
}
