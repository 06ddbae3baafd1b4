//! Each office sees its own rooms first, its own sign-offs in calendars, and which integrations failed a test.
#![allow(clippy::unwrap_used)]

use fasti_tests::{Cluster, Dav, Node, System, fasti, says, wait_for};
use serde_json::{Value, json};

#[track_caller]
fn assert_in_order(text: &str, parts: &[&str]) {
    let positions = Vec::from_iter(parts.iter().map(|part| text.find(part)));
    assert!(positions.is_sorted() && positions[0].is_some(), "{parts:?} in {text}");
}

#[test]
fn lists_of_rooms_name_the_office_and_begin_with_ours() {
    let cluster = Cluster::of(&fasti(), &["Boston", "Denver"]).unwrap();
    let [boston, denver] = &cluster.nodes[..] else { panic!() };
    for (node, room) in [(boston, "Back Bay"), (denver, "Summit"), (denver, "Peak")] {
        says(node.dir(), &["resource", "add", room]);
    }
    cluster.wait_until_equal().unwrap();
    let list = |node: &Node| says(node.dir(), &["resource", "list"]);
    assert_in_order(&list(denver), &["Peak", "Denver", "Summit", "Back Bay", "Boston"]);
    assert_in_order(&list(boston), &["Back Bay", "Boston", "Peak", "Denver", "Summit"]);
    let (mut paged, mut after) = (Vec::new(), Some(String::new()));
    while let Some(cursor) = after {
        let page = denver.api().get(&format!("/v1/resources?limit=1&after={cursor}")).unwrap();
        paged.push(json!([page["resources"][0]["name"], page["resources"][0]["local"]]));
        after = page["next"].as_str().map(str::to_owned);
    }
    assert_eq!(json!(paged), json!([["Peak", true], ["Summit", true], ["Back Bay", false]]));

    let principals = Dav::of(denver, "ann").unwrap().at("/dav/principals/");
    let found = principals.ask("PROPFIND", "1", "d:propfind", "<d:prop><d:displayname/></d:prop>");
    assert_in_order(
        &found.unwrap().body,
        &["Peak (Denver)", "Summit (Denver)", "Back Bay (Boston)"],
    );
    let book = ["booking", "add", "Back Bay", "--start", "2090-01-02T09:00", "--title", "Visit"];
    let booked = says(denver.dir(), &book);
    assert!(booked.contains("Back Bay (Boston)"), "{booked}");
}

#[test]
fn sign_offs_reach_the_agenda_feeds_and_apps_of_their_own_office() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let payload = json!({
        "policy_id": "MEALS", "title": "Meals", "start_date": "2090-01-01", "fasti:implement_by": "2090-01-15",
    });
    let publication = json!({ "type": "policy_start", "payload": payload });
    cluster.nodes[0].api().send("POST", "/v1/publish", &publication).unwrap();
    cluster.wait_until_equal().unwrap();
    let feed = |node: &Node| {
        let added =
            node.api().send("POST", "/v1/feeds", &json!({ "calendar": "policies" })).unwrap();
        node.api().text(added["path"].as_str().unwrap()).unwrap()
    };
    let denver = &cluster.nodes[1];
    let ann = denver
        .api()
        .send("POST", "/v1/users", &json!({ "name": "ann", "role": "editor" }))
        .unwrap();
    let dav = |node: &Node| {
        let url = format!("{}/dav/calendars/policies/", node.api().address().0);
        Dav::new(&url, "ann", ann["password"].as_str().unwrap())
    };
    let sync = |node: &Node, token: &str| {
        let props = "<d:sync-level>1</d:sync-level><d:prop><d:getetag/><c:calendar-data/></d:prop>";
        let inner = format!("<d:sync-token>{token}</d:sync-token>{props}");
        dav(node).ask("REPORT", "1", "d:sync-collection", &inner).unwrap()
    };
    let first = sync(denver, "");
    for calendar in [&first.body, &feed(denver)] {
        assert!(calendar.contains("SUMMARY:Sign-off due: Meals"), "{calendar}");
        assert!(calendar.contains("DTSTART;VALUE=DATE:20900115"), "{calendar}");
    }
    let agenda = denver.api().get("/v1/events?expand=true&zone=UTC&from=2090-01-15&to=2090-01-16");
    assert_eq!(agenda.unwrap()["events"][0]["event"]["title"], "Sign-off due: Meals");

    denver.api().send("POST", "/v1/policies/MEALS/sign-off", &json!({})).unwrap();
    let second = sync(denver, first.element("d:sync-token").unwrap());
    assert_eq!(second.count("<d:response>"), 1, "{second:?}");
    assert!(second.body.contains("SUMMARY:Signed off: Meals"), "{second:?}");
    assert!(!first.body.contains(second.element("d:getetag").unwrap()));
    let name = second.element("d:href").unwrap().rsplit('/').next().unwrap();
    assert_eq!(dav(denver).request("DELETE", name, &[], "").unwrap().status, 403);
    cluster.wait_until_equal().unwrap();
    assert!(feed(&cluster.nodes[0]).contains("SUMMARY:Sign-off due: Meals"));

    // The app has already dropped the event, and must get it back.
    let third = sync(denver, second.element("d:sync-token").unwrap());
    assert_eq!(third.element("d:getetag"), second.element("d:getetag"));

    cluster.nodes[1].stop().unwrap();
    cluster.nodes[1].start().unwrap();
    let token = third.element("d:sync-token").unwrap();
    assert_eq!(sync(&cluster.nodes[1], token).count("<d:response>"), 0);
}

#[test]
fn a_failed_test_is_remembered_until_the_system_works() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let mut system = System::start(0).unwrap();
    let send = |node: &Node, method: &str, path: &str, body: Value| {
        node.api().send(method, &format!("/v1/subscriptions{path}"), &body).unwrap()
    };
    let test = |node: &Node| send(node, "POST", "/CRM/test", json!({}))["delivered"] == true;
    let state = |node: &Node| {
        let shown = node.api().get("/v1/subscriptions/CRM").unwrap();
        json!([shown["state"], shown["test_failed"], shown["problem"].is_string()])
    };
    let (failing, active) = (json!(["failing", true, true]), json!(["active", null, false]));
    let mistyped = format!("{}x", system.url);
    let new = json!({ "name": "CRM", "callback_url": mistyped, "secret": system.secret() });
    send(&cluster.nodes[1], "POST", "", new);
    assert!(!test(&cluster.nodes[1]));
    cluster.nodes[1].kill().unwrap();
    cluster.nodes[1].start().unwrap();
    let [core, denver] = &cluster.nodes[..] else { panic!() };
    assert_eq!(state(denver), failing);
    wait_for("the other office to learn of the failure", || {
        Ok(core.api().get("/v1/status")?["systems"][0]["state"] == "failing")
    })
    .unwrap();
    for edit in [json!({ "paused": true }), json!({ "paused": false, "approved": false })] {
        send(denver, "PATCH", "/CRM", edit);
    }
    assert_eq!(state(denver), failing);

    // The receiver accepts only messages that are signed with the original secret.
    send(denver, "PATCH", "/CRM", json!({ "callback_url": system.url }));
    assert_eq!(state(denver), active);
    assert!(test(denver));

    for ends_with_delivery in [false, true] {
        system.stop();
        assert!(!test(denver));
        system.resume().unwrap();
        assert_eq!(state(denver), failing);
        if ends_with_delivery {
            denver.api().publish("P", "2090-01-01", "Meals").unwrap();
        } else {
            assert!(test(denver));
        }
        wait_for("the failure to be forgotten", || Ok(state(denver) == active)).unwrap();
    }
}
