//! The complete plans of retention changes and erasures, and the people that they find.

use fasti_base::error::Condition;
use fasti_model::command::Put;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

fn put(node: &TestNode, uid: &str, event: &Value) {
    let event = event.as_object().cloned().unwrap();
    node.ask(Put { uid: uid.into(), event, condition: Condition::Always }).unwrap();
}

/// The events on all pages.
fn pages(by: &User<'_>, path: &str, body: &Value, limit: usize) -> Vec<Value> {
    let (mut all, mut next) = (Vec::new(), Some(String::new()));
    while let Some(after) = next {
        let page = by.ok(&format!("POST {path}/plan?limit={limit}&after={after}"), body.clone());
        let events = page["events"].as_array().unwrap();
        next = page["next"].as_str().map(str::to_owned);
        assert!(events.len() == limit || next.is_none() && events.len() < limit, "{page}");
        all.extend(events.iter().cloned());
    }
    all
}

fn outcomes(events: &[Value]) -> Value {
    events.iter().map(|event| json!([event["uid"], event["action"], event["reason"]])).collect()
}

#[test]
fn a_retention_plan_has_every_due_event_in_pages_and_as_csv() {
    let node = TestNode::start();
    let olga = User::office(&node).add("olga", "operator");
    let (mut expected, mut lines) =
        (Vec::new(), vec!["uid,title,date,calendar,action,reason".to_owned()]);
    for number in 0..1500 {
        let (uid, title) = (format!("e{number:04}"), format!("Case {number}"));
        // The core's second and third batch have no due event.
        let date = if (100..500).contains(&number) { "2190-04-01" } else { "2010-04-01" };
        put(&node, &uid, &json!({ "title": title, "start": format!("{date}T09:00:00") }));
        if date == "2010-04-01" {
            lines.push(format!("{uid},{title},{date},default,erase,"));
            expected.push(json!({
                "uid": uid, "title": title, "date": date, "calendar": "default", "action": "erase", "reason": null,
            }));
        }
    }
    put(&node, "held", &json!({ "title": "=1+1, \"a\"\nb", "start": "2011-05-06T09:00:00" }));
    olga.ok("PUT /v1/retention", json!({ "event": "held", "hold": "case 5" }));
    lines.push("held,\"'=1+1, \"\"a\"\"\nb\",2011-05-06,default,keep,held".to_owned());

    let change = json!({ "calendar": "default", "months": 84 });
    let mut listed = pages(&olga, "/v1/retention", &change, 100);
    assert_eq!(outcomes(&listed.split_off(1100)), json!([["held", "keep", "held"]]));
    assert_eq!(listed, expected);
    let table = olga.send("POST /v1/retention/plan?format=csv", change.clone());
    assert!(table.header("content-type").starts_with("text/csv"));
    assert_eq!(table.text, lines.join("\r\n") + "\r\n");
    assert_eq!(
        olga.get("/v1/status")["kept"].as_array().unwrap().len(),
        1,
        "a plan changes nothing"
    );
    for (query, words) in
        [("limit=0", "limit"), ("after=!", "after"), ("format=csv&limit=5", "json")]
    {
        let refused = olga.send(&format!("POST /v1/retention/plan?{query}"), change.clone());
        assert!(refused.status == 400 && refused.text.contains(words), "{}", refused.text);
    }
}

#[test]
fn an_erasures_plan_says_what_happens_to_each_event() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let kim = operator.add("kim", "editor");
    let mut expected = Vec::new();
    for number in 0..70 {
        let (uid, is_in_title) = (format!("m{number:02}"), number % 7 == 0);
        let title = if is_in_title { "Call Kim" } else { "Call" };
        let event = json!({ "title": title, "start": "2030-04-01T09:00:00", "participants": { "1": { "name": "Kim" } } });
        put(&node, &uid, &event);
        expected.push(json!([uid, "erase_person", is_in_title.then_some("text")]));
    }
    let secret = json!({ "title": "Doctor", "start": "2030-04-02T09:00:00", "privacy": "secret" });
    kim.ok("PUT /v1/events/secret", secret);
    expected.push(json!(["secret", "erase", null]));
    for by in [&operator.add("olga", "operator"), &operator] {
        let listed = pages(by, "/v1/erasures/people", &json!({ "person": "kim" }), 30);
        assert_eq!(outcomes(&listed), json!(expected));
        assert_eq!([&listed[70]["title"], &listed[70]["date"]], ["", "2030-04-02"]);
    }
    for (keep_present, action) in [(false, "erase"), (true, "erase_history")] {
        let body = json!({ "events": ["m02", "m01"], "keep_present": keep_present });
        let listed = pages(&operator, "/v1/erasures", &body, 1);
        assert_eq!(outcomes(&listed), json!([["m01", action, null], ["m02", action, null]]));
    }
}

/// A request has room for 64 terms, and other offices need one of them to find the person's account.
#[test]
fn an_erasure_is_refused_if_the_persons_addresses_leave_no_room_for_the_account() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let erase = |person: &str, aliases: usize| {
        let guest = |nth| json!({ "email": format!("{nth}.{person}"), "sendTo": { "imip": format!("mailto:{person}") } });
        let guests = Value::from_iter((0..aliases).map(|nth| (nth.to_string(), guest(nth))));
        let event = json!({ "start": "2030-04-01T09:00:00", "participants": guests });
        put(&node, &format!("with-{aliases}"), &event);
        operator.send("POST /v1/erasures/people", json!({ "person": person }))
    };

    assert_eq!(erase("mia@example.org", 60).status, 202);

    let refused = erase("kim@example.org", 63);
    assert!(refused.status == 422 && refused.text.contains("up to 64"), "{}", refused.text);
    assert!(operator.get("/v1/events/with-63").to_string().contains("kim@example.org"));
}

#[test]
fn a_bookable_person_is_found_and_listed_until_the_resource_is_renamed() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let mut ids = Vec::new();
    for name in ["Zelda Quist", "Yann Roy"] {
        let added = operator.ok("POST /v1/resources", json!({ "name": name, "kind": "person" }));
        ids.push(added["id"].as_str().unwrap().to_owned());
        let event = json!({ "title": "Shift", "start": "2130-04-01T09:00:00", "duration": "PT1H", "timeZone": "Etc/UTC" });
        operator.ok(
            "POST /v1/bookings",
            json!({ "resource": name, "uid": &name[..1], "event": event }),
        );
    }
    let found = operator.get("/v1/records?person=zelda+quist")["records"].take();
    let facts = found
        .as_array()
        .unwrap()
        .iter()
        .map(|record| json!([record["event"], record["said"]["name"]]));
    assert_eq!(Value::from_iter(facts), json!([[null, "Zelda Quist"], ["Z", null]]));

    let zelda = json!({ "person": "Zelda Quist" });
    let uid = format!("fasti:resource/{}", ids[0]);
    assert_eq!(
        outcomes(&pages(&operator, "/v1/erasures/people", &zelda, 10)),
        json!([[uid, "keep", "text"]])
    );
    let erased = operator.ok("POST /v1/erasures/people", zelda.clone());
    assert_eq!(erased["plan"]["kept"]["text"]["examples"][&uid], "Zelda Quist");

    operator.ok(&format!("PATCH /v1/resources/{}", ids[0]), json!({ "name": "Former employee" }));
    let erased = operator.ok("POST /v1/erasures/people", zelda);
    assert_eq!(erased["plan"]["kept"], json!({}));
    assert_eq!(erased["other_records"], 3, "the definition, the booking and the new name remain");
}

#[test]
fn a_name_in_a_removed_amendment_is_history() {
    let node = TestNode::start();
    let operator = User::office(&node);
    for (kind, mut payload) in [
        ("policy_start", json!({ "start_date": "2130-01-01", "contact": "The desk" })),
        ("policy_update", json!({ "fasti:from": "2131-01-01", "contact": "Zelda Quist" })),
        ("policy_update", json!({ "fasti:amendments": { "2131-01-01": null } })),
    ] {
        payload["policy_id"] = json!("P");
        operator.ok("POST /v1/publish", json!({ "type": kind, "payload": payload }));
    }
    let zelda = json!({ "person": "Zelda Quist" });
    let listed = pages(&operator, "/v1/erasures/people", &zelda, 10);
    assert_eq!(outcomes(&listed), json!([["policy-P", "erase_person", null]]));
    assert_eq!(operator.ok("POST /v1/erasures/people", zelda)["plan"]["kept"], json!({}));
    assert!(!operator.get("/v1/events/policy-P/history").to_string().contains("Zelda"));
}
