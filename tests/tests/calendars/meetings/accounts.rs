//! Users who have several addresses, change their names, or share a name with another user.

use std::fs;

use fasti_tests::{Cluster, Dav, Fasti, Node, fasti, refuses, says, wait_for};
use serde_json::{Value, json};

use super::network::{ANN, BOB, CY, Network, User, answered, case, with};
use crate::common::files::unpack;
use crate::compatibility::upgrade::{activate_floor, releases, tar};

const FIXTURE: &str = "levels/2-namesakes.tar.gz";
const SMITHS: [&str; 2] = ["j.smith", "j_smith"];
const SHARED: &str = "j-smith@denver.fasti.invalid";

#[track_caller]
pub(super) fn run(node: &Node, line: &str) -> String {
    node.call(&line.split(' ').collect::<Vec<_>>()).unwrap().trim().to_owned()
}

pub(super) fn sign_in(node: &Node, name: &str, password: &str) -> User {
    User(Dav::new(&format!("{}/dav/calendars/default/", node.api().address().0), name, password))
}

/// A case with another UID and a class. Its title is "Topic UID".
pub(super) fn event(name: &str, uid: &str, class: &str) -> String {
    let text = case(name).replace(&format!("UID:{name}"), &format!("UID:{uid}"));
    with(
        &text.replace("SUMMARY:Budget", &format!("SUMMARY:Topic {uid}")),
        &format!("CLASS:{class}"),
    )
}

/// Whether a user gets an event's title, which CalDAV and the API must agree on.
#[track_caller]
pub(super) fn reads(user: &User, uid: &str) -> bool {
    let in_app = user.get(uid).is_some_and(|text| text.contains("Topic"));
    assert_eq!(
        user.read(&format!("/v1/events/{uid}")).to_string().contains("Topic"),
        in_app,
        "{uid}"
    );
    in_app
}

fn busy_periods(user: &User, address: &str) -> Option<usize> {
    let range = "from=2036-03-10T00:00:00Z&to=2036-03-12T00:00:00Z";
    user.read(&format!("/v1/people/busy?addresses={address}&{range}"))["people"][0]["busy"]
        .as_array()
        .map(Vec::len)
}

#[test]
fn a_namesake_inherits_nothing() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let ann = User::add(node, ANN, "editor");
    let pairs = [SMITHS, ["Lee", "lee"], ["dana", "dana"], ["kim@a.example", "kim@a.example"]];
    for (number, [old, new]) in pairs.into_iter().enumerate() {
        let uids = ["private", "secret", "invited"].map(|kind| format!("{kind}-{number}"));
        let first = User::add(node, old, "editor");
        let me = first.read("/v1/me");
        first.save(&uids[0], &event("alone", &uids[0], "PRIVATE"));
        first.save(&uids[1], &event("alone", &uids[1], "CONFIDENTIAL"));
        ann.save(
            &uids[2],
            &event("meeting", &uids[2], "PRIVATE").replace(CY, me["address"].as_str().unwrap()),
        );
        assert!(uids.iter().all(|uid| reads(&first, uid)));
        if old == new {
            run(node, &format!("user remove {old}"));
        }
        let second = User::add(node, new, "editor");
        assert_eq!(second.read("/v1/me")["name"], new);
        assert_ne!(second.read("/v1/me")["id"], me["id"]);
        for uid in &uids {
            assert!(!reads(&second, uid), "{new}: {uid}");
            assert!(second.put(uid, &event("alone", uid, "PUBLIC"), &[]) >= 400, "{new}: {uid}");
        }
        assert_eq!(
            second
                .api(
                    &format!("POST /v1/events/{}/rsvp", uids[2]),
                    &json!({ "response": "accepted" })
                )
                .0,
            403
        );
    }
    // An address passes on only by request, and without its former user's appointments.
    refuses(
        node.dir(),
        &["user", "add", "kim2", "--address", "kim@a.example"],
        "--reuse-addresses",
    );
    let heir = sign_in(
        node,
        "kim2",
        &run(node, "user add kim2 --role editor --address kim@a.example --reuse-addresses"),
    );
    assert_eq!(
        ["private-3", "secret-3", "invited-3"].map(|uid| reads(&heir, uid)),
        [false, false, true]
    );
    assert!(run(node, "user removed").contains("dana"));
}

#[test]
fn another_office_finds_a_colleague_by_name_and_invents_none() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
    for (name, address) in [
        ("Mary-Ann McLee", "a1@example.org"),
        ("Łukasz", "b2@example.org"),
        ("cy", "c3@example.org"),
    ] {
        let user = json!({ "name": name, "addresses": [address] });
        denver.api().send("POST", "/v1/users", &user).unwrap();
    }
    denver.api().send("PATCH", "/v1/users/cy", &json!({ "name": "Cy Young" })).unwrap();

    let find = |words: &str| {
        boston.api().get(&format!("/v1/people?words={words}")).unwrap()["people"].take()
    };
    let colleague =
        |address: &str| json!([{ "address": address, "name": null, "office": "Denver" }]);
    wait_for("Denver's users", || Ok(find("young") == colleague("c3@example.org"))).unwrap();
    assert_eq!(find("Ann+McLee"), colleague("a1@example.org"));
    assert_eq!(find("denver").as_array().unwrap().len(), 3);
}

#[test]
fn a_user_organizes_attends_and_approves_as_one_person_at_every_address() {
    let network = Network::start();
    let (Network { ann, bob, cy, .. }, denver) = (&network, network.denver());
    let (work, alias) = ("cy@denver.example", "c.young@denver.example");
    run(denver, &format!("user addresses cy --add {alias} --primary CY@Denver.example"));
    assert_eq!(cy.read("/v1/me")["addresses"], json!([work, alias, CY]));
    let property = "<d:prop><c:calendar-user-address-set/></d:prop>";
    let principal =
        cy.0.at("/dav/principals/cy/").ask("PROPFIND", "0", "d:propfind", property).unwrap();
    assert_eq!(principal.count("mailto:"), 3, "{principal:?}");

    cy.save("own", &event("meeting", "own", "PUBLIC").replace(ANN, alias).replace(CY, ANN));
    assert!(cy.text("own").contains("SCHEDULE-STATUS=1.2"), "{}", cy.text("own"));
    cy.save("alone", &case("alone"));
    assert_eq!(busy_periods(ann, work), Some(2));
    wait_for("Cy's times at Boston", || Ok(busy_periods(bob, alias) == Some(2))).unwrap();
    assert_eq!(bob.read("/v1/people")["people"].as_array().unwrap().len(), 3);
    cy.save(
        "url",
        &event("meeting", "url", "PUBLIC").replace(&format!("mailto:{ANN}"), "/dav/principals/cy/"),
    );
    assert!(ann.text("url").contains(&format!("ORGANIZER:mailto:{work}")), "{}", ann.text("url"));

    // An attendee who skips a day declines it (RFC 6638, section 3.2.2.3).
    ann.save("series", &case("series").replace(BOB, alias).replace(CY, BOB));
    cy.edit("series", |text| answered(text, alias, "ACCEPTED"));
    cy.edit("series", |text| with(text, "EXDATE:20360317T160000Z"));
    assert_eq!(ann.responses("series", alias), ["ACCEPTED", "DECLINED"]);
    assert_eq!([ann, cy].map(|user| user.text("series").contains("EXDATE")), [false, true]);
    ann.save("review", &event("meeting", "review", "CONFIDENTIAL").replace(CY, alias));
    assert_eq!(cy.api("POST /v1/events/review/rsvp", &json!({ "response": "tentative" })).0, 200);
    assert_eq!(ann.responses("review", alias), ["TENTATIVE"]);
    run(denver, &format!("user addresses cy --remove {alias}"));
    assert!(!reads(cy, "review"));

    let away = sign_in(
        network.boston(),
        "young",
        &run(network.boston(), &format!("user add young --role editor --address {work}")),
    );
    let policy = json!({ "type": "policy_start", "payload": { "policy_id": "P", "start_date": "2036-04-01" } });
    assert_eq!(away.api("POST /v1/publish", &policy).0, 201);
    wait_for("Boston's users", || Ok(busy_periods(ann, "young@boston.fasti.invalid").is_some()))
        .unwrap();
    network.sync();
    for (name, user, status) in [("cy", cy, 403), (ANN, ann, 200)] {
        run(denver, &format!("user edit {name} --role approver"));
        assert_eq!(user.api("POST /v1/policies/P/approve", &json!({})).0, status, "{name}");
    }
}

#[test]
fn a_renamed_user_keeps_everything_also_after_a_restore() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let password = run(node, "user add cy --role approver");
    let (ann, cy) = (User::add(node, ANN, "editor"), sign_in(node, "cy", &password));
    cy.save("alone", &event("alone", "alone", "CONFIDENTIAL"));
    ann.save("meeting", &event("meeting", "meeting", "PRIVATE"));
    let policy = json!({ "type": "policy_start", "payload": { "policy_id": "P", "start_date": "2036-04-01" } });
    assert_eq!(cy.api("POST /v1/publish", &policy).0, 201);
    let (id, feed) = (cy.read("/v1/me")["id"].take(), cy.api("POST /v1/me/feed", &Value::Null).1);
    for names in ["cy cyrus", "cyrus cy", "cy young"] {
        run(node, &format!("user rename {names}"));
    }
    assert_eq!(cy.api("GET /v1/me", &Value::Null).0, 401);
    let young = sign_in(node, "young", &password);
    assert_eq!(young.api("POST /v1/policies/P/approve", &json!({})).0, 403);
    young.save("new", &event("alone", "new", "PUBLIC"));
    assert_eq!(ann.read("/v1/events/new/history")["edits"][0]["person"], "young");
    let undone =
        young.api("POST /v1/undo", &json!({ "since": "2020-01-01T00:00:00Z", "preview": true })).1;
    assert!(undone.to_string().contains("policy-P"), "{undone}");

    let (backup, dir) = (cluster.root().join("backup"), cluster.folder_of("Restored"));
    node.call(&["backup", backup.to_str().unwrap()]).unwrap();
    says(&dir, &["restore", backup.to_str().unwrap()]);
    let mut restored = Node::new(&fasti(), "Restored", &dir);
    restored.start().unwrap();
    for node in [node, &restored] {
        let (young, namesake) =
            (sign_in(node, "young", &password), User::add(node, "cy", "editor"));
        assert_eq!(young.read("/v1/me")["id"], id);
        assert!(young.text("alone").contains("TRIGGER:-PT15M"));
        assert!(node.api().text(feed["path"].as_str().unwrap()).unwrap().contains("UID:meeting"));
        for uid in ["alone", "meeting"] {
            assert_eq!([&young, &namesake].map(|user| reads(user, uid)), [true, false], "{uid}");
        }
    }
}

#[test]
fn the_upgrade_separates_accounts_that_shared_an_address() {
    let home = tempfile::tempdir().unwrap();
    unpack(&releases().join(FIXTURE), home.path());
    let passwords: Value =
        serde_json::from_slice(&fs::read(home.path().join("passwords")).unwrap()).unwrap();
    let mut node = Node::new(&fasti(), "Denver", &home.path().join("denver"));
    for is_assigned in [false, true] {
        node.start().unwrap();
        let smiths = SMITHS.map(|name| sign_in(&node, name, passwords[name].as_str().unwrap()));
        let readers = |uid: &str| smiths.each_ref().map(|user| reads(user, uid));
        for class in ["PRIVATE", "CONFIDENTIAL"] {
            assert_eq!(readers(&format!("j.smith-{class}")), [true, false]);
            assert_eq!(readers(&format!("j_smith-{class}")), [false, true]);
        }
        assert!(smiths[0].text("j.smith-PRIVATE").contains("TRIGGER:-PT15M"));
        assert_eq!(readers("meeting"), [is_assigned, false]);
        let doctor = node.api().text("/v1/doctor").unwrap();
        assert_eq!(SMITHS.map(|name| doctor.contains(name)), [!is_assigned; 2], "{doctor}");
        if !is_assigned {
            assert_eq!(run(&node, "user list").matches("ambiguous").count(), 2);
            assert!(run(&node, "report --person gone").contains("Topic gone-CONFIDENTIAL"));
            assert!(!reads(&User::add(&node, "gone", "editor"), "gone-PRIVATE"));
            run(&node, &format!("user addresses j.smith --add {SHARED} --reuse-addresses"));
        }
        node.stop().unwrap();
    }
}

#[test]
fn a_user_whom_an_earlier_release_removed_is_erased_apart_from_a_newcomer() {
    let home = tempfile::tempdir().unwrap();
    unpack(&releases().join(FIXTURE), home.path());
    let mut node = Node::new(&fasti(), "Denver", &home.path().join("denver"));
    node.start().unwrap();
    activate_floor(&node);
    User::add(&node, "gone", "editor");
    assert_eq!(node.api().get("/v1/records?person=gone").unwrap()["records"], json!([]));
    let output = run(&node, "event erase --person gone --yes");
    assert!(output.contains("erased: 0 events") && output.contains("can also mean"), "{output}");
    assert!(run(&node, "user removed").contains("gone"));
    let output = run(&node, "event erase --person gone@denver.fasti.invalid --yes");
    assert!(output.contains("erased entirely: 2 events"), "{output}");
    assert!(
        run(&node, "event erase --person j.smith --dry-run").contains("several users share it")
    );
}

#[test]
fn an_address_finds_a_user_whom_an_earlier_release_removed() {
    let home = tempfile::tempdir().unwrap();
    unpack(&releases().join(FIXTURE), home.path());
    let mut node = Node::new(&fasti(), "Denver", &home.path().join("denver"));
    node.start().unwrap();
    let records = |person: &str| {
        node.api().get(&format!("/v1/records?person={person}")).unwrap()["records"].take()
    };
    assert_eq!(records("gone@denver.fasti.invalid"), records("gone"));
    assert_eq!(records("gone@boston.fasti.invalid"), json!([]));
    activate_floor(&node);
    let output = run(&node, "event erase --person gone@denver.fasti.invalid --yes");
    assert!(output.contains("erased entirely: 2 events"), "{output}");
}

#[test]
fn a_reused_address_opens_no_appointment_that_names_it_as_organizer() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let add = |name: &str| {
        sign_in(
            node,
            name,
            &run(node, &format!("user add {name} --role editor --address {ANN} --reuse-addresses")),
        )
    };
    let rae = add("rae");
    for class in ["PRIVATE", "CONFIDENTIAL"] {
        rae.save(class, &with(&event("alone", class, class), &format!("ORGANIZER:mailto:{ANN}")));
    }
    rae.save("meeting", &event("meeting", "meeting", "PRIVATE"));
    for name in ["uma", "vic"] {
        let (heir, report) = (add(name), run(node, &format!("report --person {name}")));
        for (uid, expected) in [("PRIVATE", false), ("CONFIDENTIAL", false), ("meeting", true)] {
            assert_eq!(
                [reads(&heir, uid), report.contains(&format!("Topic {uid}"))],
                [expected; 2],
                "{name}: {uid}"
            );
            assert!(reads(&rae, uid));
        }
    }
}

#[test]
fn the_audit_log_follows_a_user_and_lists_the_private_events_of_a_report() {
    let mut cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let password = run(node, &format!("user add ann --role editor --address {ANN}"));
    let ann = sign_in(node, "ann", &password);
    let id = ann.read("/v1/me")["id"].as_str().unwrap().to_owned();
    ann.save("alone", &event("alone", "alone", "CONFIDENTIAL"));
    let refused = ["GET /v1/users", "GET /v1/tokens", "GET /v1/doctor"];
    ann.api(refused[0], &Value::Null);
    run(node, "user rename ann ann.lee");
    sign_in(node, "ann.lee", &password).api(refused[1], &Value::Null);
    User::add(node, "ann", "editor").api(refused[2], &Value::Null);
    let dir = node.dir().to_owned();
    let audit = |person: &str| fasti().says(&dir, &["audit", "--person", person]).unwrap();
    let found = |person: &str| {
        let output = audit(person).out;
        refused.map(|request| output.contains(request))
    };
    for person in ["ann.lee", "ANN.LEE", ANN, &id] {
        assert_eq!(found(person), [true, true, false], "{person}");
    }
    assert_eq!(found("ann"), [false, false, true]);
    assert!(
        audit("ann").err.contains(&id) && audit("anne").err.contains("no user at this office has")
    );
    assert!(run(node, "event erase --person ann.lee --dry-run").contains(" ann.lee,"));

    run(node, "report --person ann.lee");
    let output = audit("the node's token").out;
    assert!(
        output.contains(&format!("(user ID {id}); read private events [\"alone\"]")),
        "{output}"
    );
    cluster.nodes[0].stop().unwrap();
    assert_eq!(found("ann.lee"), [false, true, false]);
    assert!(audit("ann.lee").err.contains("exact name"));
}

#[test]
#[ignore = "writes the fixture if it is missing, with the binary of release 0.2 in FASTI_0_2"]
fn record_this_release_namesakes() {
    let archive = releases().join(FIXTURE);
    if archive.exists() {
        return;
    }
    let mut cluster =
        Cluster::found(&Fasti::new(std::env::var("FASTI_0_2").unwrap()), "Denver").unwrap();
    let (node, mut passwords) = (&cluster.nodes[0], json!({}));
    for name in SMITHS.into_iter().chain(["gone"]) {
        let password = run(node, &format!("user add {name} --role editor"));
        for class in ["PRIVATE", "CONFIDENTIAL"] {
            let uid = format!("{name}-{class}");
            sign_in(node, name, &password).save(&uid, &event("alone", &uid, class));
        }
        passwords[name] = password.into();
    }
    User::add(node, ANN, "editor")
        .save("meeting", &event("meeting", "meeting", "PRIVATE").replace(CY, SHARED));
    run(node, "user remove gone");
    assert!(reads(
        &sign_in(node, "j_smith", passwords["j_smith"].as_str().unwrap()),
        "j.smith-CONFIDENTIAL"
    ));
    cluster.nodes[0].stop().unwrap();
    fs::write(cluster.root().join("passwords"), passwords.to_string()).unwrap();
    tar("-czf", &archive, cluster.root(), &["denver", "passwords"]);
}
