//! Reasons and authors' times over HTTP: every write takes a reason, and history, reviews and reports show it.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

const JSON: (&str, &str) = ("content-type", "application/json");
const CSV: &[(&str, &str)] = &[("content-type", "text/csv")];

/// Policy A has applied since 2020, with a limit of 50.
fn office(node: &TestNode) -> User<'_> {
    let office = User::office(node);
    office.publish("A", json!({ "start_date": "2020-01-01", "limit": 50 }));
    office
}

fn update(mut payload: Value, reason: &str) -> Value {
    payload["policy_id"] = json!("A");
    json!({ "type": "policy_update", "payload": payload, "reason": reason })
}

fn reasons(list: &Value) -> Vec<String> {
    let all = list.as_array().into_iter().flatten();
    all.filter_map(|item| Some(item["reason"].as_str()?.to_owned())).collect()
}

fn history(user: &User<'_>, uid: &str) -> Vec<String> {
    reasons(&user.get(&format!("/v1/events/{uid}/history"))["edits"])
}

/// The response's warnings about its reason.
fn complaints(answer: &Value) -> String {
    let all = answer["warnings"].as_array().into_iter().flatten();
    let texts = all.map(|warning| warning.as_str().or(warning["reason"].as_str()).unwrap());
    Vec::from_iter(texts.filter(|text| text.contains("reason"))).join("\n")
}

#[test]
fn every_write_and_decision_records_its_reason_once() {
    let node = TestNode::start();
    let office = office(&node);
    let [ann, bob] = ["ann", "bob"].map(|name| office.add(name, "editor"));
    let kim = office.add("kim", "approver");
    let first = office.get("/v1/events/policy-A/history")["edits"][0]["entry"].take();
    let mut event = office.get("/v1/events/policy-A");
    event["title"] = json!("Meals");
    let pending = |limit| update(json!({ "limit": limit, "fasti:review": "proposal" }), "WHY");
    let (none, undo) = (Value::Null, json!({ "since": "2000-01-01T00:00:00Z", "reason": "WHY" }));
    let writes = [
        (&ann, "POST /v1/publish", update(json!({ "limit": 60 }), "  WHY\n")),
        (&ann, "PUT /v1/events/policy-A?reason=WHY", event),
        (&ann, "PATCH /v1/events/policy-A?reason=WHY", json!({ "title": "Food" })),
        (&ann, "POST /v1/events/policy-A/restore", json!({ "as_of": first, "reason": "WHY" })),
        (&ann, "POST /v1/policies/A/propose?reason=WHY", none.clone()),
        (&bob, "POST /v1/policies/A/retract?reason=WHY", none.clone()),
        (&ann, "POST /v1/policies/A/reinstate?reason=WHY", none.clone()),
        (&kim, "POST /v1/policies/A/approve", json!({ "reason": "WHY" })),
        (&ann, "POST /v1/publish", pending(70)),
        (&kim, "POST /v1/policies/A/approve", json!({ "only": ["limit"], "reason": "WHY" })),
        (&bob, "PATCH /v1/events/policy-A?reason=WHY", json!({ "title": "Lunch" })),
        (&bob, "POST /v1/undo", undo),
        (&ann, "POST /v1/publish", pending(80)),
        (&ann, "POST /v1/policies/A/retract?reason=WHY", none.clone()),
        (&kim, "POST /v1/policies/A/revoke?reason=WHY", none),
    ];
    let mut expected = Vec::new();
    for (step, (user, request, body)) in writes.into_iter().enumerate() {
        let reason = format!("step-{step}");
        let request = request.replace("WHY", &reason);
        let body = serde_json::from_str(&body.to_string().replace("WHY", &reason)).unwrap();
        let answer = user.ok(&request, body);
        assert_eq!(complaints(&answer), "", "{request}");
        expected.push(reason);
        assert_eq!(history(&kim, "policy-A"), expected, "{request}");
    }
}

#[test]
fn cancellations_discards_and_conflict_resolutions_have_reasons() {
    let node = TestNode::start();
    let office = office(&node);
    office.add("kim", "approver").ok("POST /v1/policies/A/approve", Value::Null);
    office.ok("DELETE /v1/events/policy-A?reason=Repealed%20%26%20replaced", Value::Null);
    let conflict = office.get("/v1/conflicts")["conflicts"][0]["id"].take();
    let resolve = format!("POST /v1/conflicts/{}/resolve", conflict.as_str().unwrap());
    office
        .send(&resolve, json!({ "keep": "restore", "reason": 5 }))
        .assert_problem(422, "invalid", "reason");
    office.ok(&resolve, json!({ "keep": "restore", "reason": "Wrong policy" }));
    assert_eq!(history(&office, "policy-A"), ["Repealed & replaced", "Wrong policy"]);
}

#[test]
fn each_publication_in_a_batch_or_cloud_event_has_its_own_reason() {
    let node = TestNode::start();
    let office = office(&node);
    let cloud = json!({
        "specversion": "1.0", "id": "1", "source": "core", "type": "policy_update", "reason": "Third",
        "data": { "policy_id": "A", "limit": 3 },
    });
    let unexplained =
        json!({ "type": "policy_update", "payload": { "policy_id": "A", "limit": 2 } });
    let long = update(json!({ "limit": 9 }), &"é".repeat(1001));
    let batch = json!([update(json!({ "limit": 1 }), "First"), long, unexplained, cloud]);
    office.ok("POST /v1/publish?dry_run=true", batch.clone());
    assert_eq!(history(&office, "policy-A"), [""; 0]);
    let results = office.ok("POST /v1/publish", batch);
    assert!(results[1]["detail"].as_str().unwrap().contains("at most 2000 bytes, found 2002"));
    let binary = [
        JSON,
        ("ce-specversion", "1.0"),
        ("ce-id", "2"),
        ("ce-source", "core"),
        ("ce-type", "policy_update"),
        ("ce-reason", "D%C3%A9cret 4"),
    ];
    for _attempt in 0..2 {
        let got = office.request("POST /v1/publish", &binary, r#"{"policy_id": "A", "limit": 4}"#);
        assert_eq!(complaints(&got.json()), "");
    }
    assert_eq!(history(&office, "policy-A"), ["First", "Third", "Décret 4"]);
}

#[test]
fn a_write_without_effect_warns_unless_it_repeats_a_recorded_reason() {
    let node = TestNode::start();
    let office = office(&node);
    let publish = |reason| office.ok("POST /v1/publish", update(json!({ "limit": 60 }), reason));
    let (first, resent, other) = (publish("Act 12"), publish("Act 12"), publish("Act 13"));
    assert_eq!([complaints(&first), complaints(&resent), complaints(&publish(" "))], ["", "", ""]);
    assert_eq!(complaints(&other), "the reason was not recorded, because no policy changed");
    assert_eq!(other["etag"], first["etag"]);
    assert_eq!(history(&office, "policy-A"), ["Act 12"]);
}

#[test]
fn an_import_gives_its_reason_to_each_changed_policy_and_warns_once() {
    let node = TestNode::start();
    let office = office(&node);
    let import = |reason: &str, limit: u32| {
        let file = format!("policy_id,start_date,limit\nB,2020-01-01,1\nC,2020-01-01,{limit}\n");
        let request = format!("POST /v1/import/policies?source=list&reason={reason}");
        complaints(&office.request(&request, CSV, &file).json())
    };
    assert_eq!([import("Spring", 1), import("Fall", 2)], ["", ""]);
    assert_eq!(import("Winter", 2), "the reason was not recorded, because no policy changed");
    assert_eq!(history(&office, "policy-B"), ["Spring"]);
    assert_eq!(history(&office, "policy-C"), ["Spring", "Fall"]);
}

#[test]
fn a_later_due_date_with_a_reason_keeps_completed_sign_offs() {
    let node = TestNode::start();
    let office = office(&node);
    office.publish("A", json!({ "fasti:implement_by": "2090-06-01" }));
    office.ok("POST /v1/policies/A/sign-off", json!({}));
    let duty = || {
        let report = office.get("/v1/report?policy=A");
        let offices = report["policies"][0]["compliance"]["offices"].as_array().unwrap();
        offices.iter().find(|row| row["name"] == "Denver").unwrap()["duties"][0].clone()
    };
    let signed = duty()["signed"].take();
    assert!(signed.is_string());
    let extension = json!({ "fasti:implement_by": "2090-09-01" });
    office.ok("POST /v1/publish", update(extension, "Extended by 89 FR 1234"));
    assert_eq!(json!([duty()["due"], duty()["signed"]]), json!(["2090-09-01", signed]));
    for path in ["/v1/policies/A/terms", "/v1/events/policy-A"] {
        assert!(!office.get(path).to_string().contains("89 FR"), "{path}");
    }
    assert_eq!(history(&office, "policy-A"), ["Extended by 89 FR 1234"]);
}

#[test]
fn a_review_has_the_reasons_of_open_work_and_a_report_has_all_as_text() {
    let node = TestNode::start();
    let office = office(&node);
    let [ann, kim] =
        [("ann", "editor"), ("kim", "approver")].map(|(name, role)| office.add(name, role));
    office.ok("PATCH /v1/policy-settings", json!({ "require_approval": true }));
    let review = || reasons(&kim.get("/v1/policies/A")["reasons"]);
    ann.ok("POST /v1/publish", update(json!({ "limit": 60 }), "<b>Prices</b>, \"rose\""));
    kim.ok("POST /v1/policies/A/approve", json!({ "reason": "Budgeted" }));
    ann.ok("POST /v1/publish", update(json!({ "limit": 900 }), "Generous"));
    ann.ok("POST /v1/publish", update(json!({ "title": "Meals" }), "Clearer"));
    assert_eq!(review(), ["Budgeted", "Generous", "Clearer"]);
    kim.ok("POST /v1/policies/A/reject", json!({ "reason": "Too much", "only": ["limit"] }));
    assert_eq!(review(), ["Budgeted", "Clearer"]);
    let all = history(&ann, "policy-A");
    assert_eq!(all[1..], ["Budgeted", "Generous", "Clearer", "Too much"]);
    assert_eq!(kim.get("/v1/policies")["policies"][0]["reasons"], Value::Null);

    let report = kim.get("/v1/report?policy=A");
    let listed = &report["policies"][0]["compliance"]["reasons"];
    assert_eq!(reasons(listed), all[..4]);
    assert_eq!(
        json!([listed[1]["decision"], listed[1]["by"]["person"]]),
        json!(["approved", "kim"])
    );
    for (format, quoted) in [
        ("text", r#""<b>Prices</b>, \"rose\"""#),
        ("html", "&lt;b&gt;Prices&lt;/b&gt;"),
        ("csv", r#"""<b>Prices</b>, \""rose\"""""#),
    ] {
        let text = kim.send(&format!("GET /v1/report?format={format}"), Value::Null).text;
        let words = Vec::from_iter(text.split_whitespace()).join(" ");
        let approver = if format == "csv" { "Denver (kim)" } else { "kim (Denver)" };
        assert!(
            words.contains(quoted) && words.contains(&format!("approved by {approver}")),
            "{text}"
        );
    }
}

#[test]
fn a_conflicts_values_have_their_authors_times() {
    let node = TestNode::start();
    let office = office(&node);
    let payload = json!({ "policy_id": "B", "start_date": "2020-01-01" });
    office.ok("POST /v1/publish", json!({ "type": "policy_start", "payload": payload }));
    let mut boston = node.boston();
    let time = jiff::Timestamp::now().as_millisecond() + 60_000;
    let stated = jiff::Timestamp::from_millisecond(time).unwrap().to_string();
    let payload = json!({ "policy_id": "B", "title": "Meals" });
    office.ok(
        "POST /v1/publish",
        json!({ "type": "policy_update", "payload": payload, "time": stated }),
    );
    boston.patch("policy-B", &json!({ "title": "Food" }));
    let duty = office.first()["conflict"].take();
    for conflict in [office.get("/v1/conflicts")["conflicts"][0].take(), duty] {
        let sides = conflict["values"].as_array().unwrap().iter();
        let sides = Value::from_iter(sides.map(|side| json!([side["value"], side["changed"]])));
        assert_eq!(sides, json!([["Meals", time], ["Food", null]]));
    }
}

#[test]
fn history_has_the_authors_time_beside_the_entrys() {
    let node = TestNode::start();
    let office = office(&node);
    let payload = json!({ "policy_id": "B", "start_date": "2020-01-01" });
    let timed =
        json!({ "type": "policy_start", "payload": payload, "time": "2024-01-01T00:00:00.250Z" });
    office.ok("POST /v1/publish", timed);
    office.publish("B", json!({ "limit": 1 }));
    let edits = office.get("/v1/events/policy-B/history")["edits"].take();
    assert_eq!(
        json!([edits[0]["changed"], edits[1]["changed"]]),
        json!([1_704_067_200_250_i64, null])
    );
    assert!(edits[0]["time"].as_i64() > edits[0]["changed"].as_i64());
}
