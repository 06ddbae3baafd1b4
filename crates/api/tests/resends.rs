//! A sender that publishes its unchanged record again undoes nobody's change.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::Got;
use crate::common::user::User;

const JSON: (&str, &str) = ("content-type", "application/json");
const BATCH: (&str, &str) = ("content-type", "application/cloudevents-batch+json");

/// The platform has published [`record`] as policy A.
struct Office<'a> {
    operator: User<'a>,
    platform: User<'a>,
    ann: User<'a>,
    kim: User<'a>,
}

impl<'a> Office<'a> {
    /// With the scope `publisher`, the policy is approved. With `integration`, every edit applies at once.
    fn new(node: &'a TestNode, scope: &str) -> Self {
        let operator = User::office(node);
        let platform = token(&operator, "platform", scope);
        let ann = operator.add("ann", "editor");
        let kim = operator.add("kim", "approver");
        let office = Self { operator, platform, ann, kim };
        assert_eq!(office.resend(), NONE);
        office
    }

    /// Returns the fields that were not applied.
    #[track_caller]
    fn resend(&self) -> Vec<String> {
        not_applied(&send(&self.platform, "policy_start", record()))
    }

    fn approve(&self) {
        let etag = self.etag();
        let approval =
            self.kim.request("POST /v1/policies/A/approve", &[JSON, ("if-match", &etag)], "{}");
        assert_eq!(approval.status, 200, "{}", approval.text);
    }

    fn etag(&self) -> String {
        self.kim.send("GET /v1/events/policy-A", Value::Null).header("etag").to_owned()
    }

    /// The `fasti:policy` of the working copy.
    fn terms(&self, id: &str) -> Value {
        self.operator.get(&format!("/v1/events/policy-{id}"))["fasti:policy"].take()
    }

    fn limit(&self) -> Value {
        self.terms("A")["payload"]["limit"].take()
    }
}

const NONE: [&str; 0] = [];

fn record() -> Value {
    json!({
        "start_date": "2090-01-01",
        "end_date": "",
        "title": "Meals",
        "limit": 50,
        "rates": { "lunch": 10 },
        "fasti:deadlines": { "Audit": "2090-06-01" },
        "fasti:suspended": false,
    })
}

fn record_with(changes: Value) -> Value {
    let mut record = record();
    record.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    record
}

fn token<'a>(operator: &User<'a>, name: &str, scope: &str) -> User<'a> {
    let added = operator.ok("POST /v1/tokens", json!({ "name": name, "scope": scope }));
    let authorization = format!("Bearer {}", added["token"].as_str().unwrap());
    User { node: operator.node, authorization }
}

fn publication(kind: &str, mut payload: Value) -> Value {
    payload.as_object_mut().unwrap().entry("policy_id").or_insert(json!("A"));
    json!({ "type": kind, "payload": payload })
}

fn cloud_event(id: &str, kind: &str, payload: Value) -> Value {
    let data = publication(kind, payload)["payload"].take();
    json!({ "specversion": "1.0", "id": id, "source": "/erp", "type": kind, "data": data })
}

fn send(user: &User<'_>, kind: &str, payload: Value) -> Got {
    user.send("POST /v1/publish", publication(kind, payload))
}

fn send_batch(user: &User<'_>, events: &[Value]) -> Got {
    user.request("POST /v1/publish", &[BATCH], &json!(events).to_string())
}

/// An update that must apply in full.
#[track_caller]
fn edit(user: &User<'_>, payload: Value) {
    assert_eq!(not_applied(&send(user, "policy_update", payload)), NONE);
}

#[track_caller]
fn not_applied(response: &Got) -> Vec<String> {
    assert_eq!(response.status, 201, "{}", response.text);
    not_applied_in(&response.json())
}

fn not_applied_in(result: &Value) -> Vec<String> {
    let outcomes = result["outcomes"].as_array().into_iter().flatten();
    let dropped = outcomes.filter(|field| field["outcome"] == "not_applied");
    dropped.map(|field| field["field"].as_str().unwrap().to_owned()).collect()
}

#[track_caller]
fn assert_asks(response: &Got, field: &str) {
    response.assert_problem(409, "needs-confirmation", field);
    assert_eq!(response.json()["warning_codes"][0], "resend");
}

fn changes() -> [(&'static str, Value, &'static str); 8] {
    [
        ("policy_update", json!({ "start_date": "2090-02-01" }), "start_date"),
        ("policy_end", json!({ "end_date": "2090-12-31" }), "end_date"),
        ("policy_update", json!({ "title": "Food" }), "title"),
        ("policy_update", json!({ "limit": null }), "limit"),
        ("policy_update", json!({ "rates": { "lunch": 12, "dinner": 20 } }), "rates/lunch"),
        ("policy_update", json!({ "fasti:deadlines": { "Audit": null } }), "fasti:deadlines/Audit"),
        ("policy_update", json!({ "fasti:suspended": true }), "fasti:suspended"),
        ("policy_cancel", json!({}), "fasti:status"),
    ]
}

#[test]
fn a_resend_keeps_a_pending_or_approved_change_and_writes_nothing() {
    for (kind, change, field) in changes() {
        let node = TestNode::start();
        let office = Office::new(&node, "publisher");
        assert_eq!(not_applied(&send(&office.ann, kind, change)), NONE);

        let pending = office.etag();
        assert_eq!(office.resend(), [field]);
        assert_eq!(office.etag(), pending, "{field}");

        office.approve();
        let approved = office.etag();
        for _night in 0..2 {
            assert_eq!(office.resend(), [field]);
        }
        assert_eq!(office.etag(), approved, "{field}");
    }
}

#[test]
fn a_new_sender_of_a_whole_record_reverts_no_change() {
    for (kind, change, field) in changes() {
        let node = TestNode::start();
        let office = Office::new(&node, "integration");
        assert_eq!(not_applied(&send(&office.ann, kind, change)), NONE);

        let etag = office.etag();
        let successor = token(&office.operator, "successor", "integration");
        assert_eq!(not_applied(&send(&successor, "policy_start", record())), [field]);
        assert_eq!(office.etag(), etag, "{field}");
    }
}

#[test]
fn a_new_sender_edits_with_a_new_value_or_a_list_of_changes() {
    let node = TestNode::start();
    let office = Office::new(&node, "integration");
    edit(&office.ann, json!({ "start_date": "2090-02-01", "limit": 60 }));

    let move_back = send(&office.kim, "policy_start", json!({ "start_date": "2090-01-01" }));
    assert_eq!(not_applied(&move_back), NONE);
    assert_eq!(move_back.json()["warnings"], Value::Null);
    assert_eq!(office.terms("A")["start"], "2090-01-01");

    edit(&office.operator, record_with(json!({ "limit": 70 })));
    assert_eq!(office.limit(), 70);

    // The policy had this value in neither its first nor its last version.
    let successor = token(&office.operator, "successor", "integration");
    let stale = send(&successor, "policy_start", record_with(json!({ "limit": 60 })));
    assert_eq!(not_applied(&stale), ["limit"]);
    assert_eq!(office.limit(), 70);
}

#[test]
fn the_changed_fields_of_a_resend_apply() {
    let node = TestNode::start();
    let office = Office::new(&node, "integration");
    edit(&office.ann, json!({ "start_date": "2090-02-01" }));

    let response = send(&office.platform, "policy_start", record_with(json!({ "limit": 55 })));
    assert_eq!(not_applied(&response), ["start_date"]);
    let outcomes = response.json()["outcomes"].take();
    assert!(
        outcomes.as_array().unwrap().contains(&json!({ "field": "limit", "outcome": "applied" }))
    );

    let terms = office.terms("A");
    assert_eq!(terms["start"], "2090-02-01");
    assert_eq!(terms["payload"]["limit"], 55);
    assert_eq!(terms["amendments"], Value::Null, "the repeated stay is no amendment");
}

#[test]
fn a_last_day_before_the_moved_first_day_is_not_applied() {
    let node = TestNode::start();
    let office = Office::new(&node, "integration");
    edit(&office.ann, json!({ "start_date": "2090-05-01" }));

    let ended =
        send(&office.platform, "policy_start", record_with(json!({ "end_date": "2090-03-31" })));
    assert_eq!(not_applied(&ended), ["start_date", "end_date"]);
    assert_eq!(office.terms("A")["end"], Value::Null);
}

#[test]
fn a_value_that_differs_from_the_senders_last_is_an_edit_even_if_it_is_older() {
    let node = TestNode::start();
    let office = Office::new(&node, "integration");
    edit(&office.ann, json!({ "limit": 60 }));

    // This changes nothing, but it is the platform's last value from here on.
    edit(&office.platform, record_with(json!({ "limit": 60 })));
    assert_eq!(office.resend(), NONE);
    assert_eq!(office.limit(), 50);

    edit(&office.platform, json!({ "rates": null }));
    assert_eq!(office.resend(), NONE);
    assert_eq!(office.terms("A")["payload"]["rates"], json!({ "lunch": 10 }));
}

#[test]
fn another_spelling_of_the_last_value_is_a_repeat() {
    let node = TestNode::start();
    let office = Office::new(&node, "integration");
    edit(&office.ann, json!({ "limit": 60, "end_date": "2090-12-31" }));

    let respelled = record_with(json!({ "limit": 50.0, "end_date": "9999-12-31" }));
    assert_eq!(
        not_applied(&send(&office.platform, "policy_start", respelled)),
        ["end_date", "limit"]
    );
}

#[test]
fn a_publication_of_only_outdated_fields_needs_a_confirmation() {
    let node = TestNode::start();
    let office = Office::new(&node, "integration");
    edit(&office.ann, json!({ "start_date": "2090-02-01", "limit": 60 }));
    let etag = office.etag();

    let start = publication("policy_start", json!({ "start_date": "2090-01-01" }));
    assert_asks(&office.platform.send("POST /v1/publish", start.clone()), "start_date");
    assert_asks(
        &office.platform.send("POST /v1/publish?dry_run=true", start.clone()),
        "start_date",
    );
    let event = cloud_event("1", "policy_update", json!({ "limit": 50 }));
    assert_asks(&office.platform.send("POST /v1/publish", event), "limit");
    assert_eq!(office.etag(), etag);

    office.platform.ok("POST /v1/publish?confirm=true", start);
    assert_eq!(office.terms("A")["start"], "2090-01-01");
    assert_eq!(office.limit(), 60);
}

#[test]
fn a_refusal_for_another_effect_names_the_fields_that_a_confirmation_would_revert() {
    let node = TestNode::start_yesterday();
    let operator = User::office(&node);
    let ann = operator.add("ann", "editor");
    let meeting = |time: &str| json!({ "time": time, "timeZone": "Etc/UTC", "duration": "PT1H", "rule": "FREQ=DAILY" });
    let record =
        |time| json!({ "start_date": "2020-01-01", "limit": 50, "fasti:meeting": meeting(time) });
    operator.publish("A", record("09:00"));
    edit(&ann, json!({ "limit": 60 }));
    node.begin_today();

    // The new time has no day, so it would move past meetings.
    let refusal = send(&operator, "policy_start", record("10:00"));
    assert_asks(&refusal, "limit");
    assert_eq!(refusal.json()["warning_codes"], json!(["resend", "past_changed"]));
}

#[test]
fn a_bare_start_does_not_reinstate_another_users_cancellation() {
    let node = TestNode::start();
    let office = Office::new(&node, "integration");
    assert_eq!(send(&office.ann, "policy_cancel", json!({})).status, 201);

    let start = json!({ "start_date": "2090-01-01" });
    assert_asks(&send(&office.platform, "policy_start", start.clone()), "fasti:status");

    assert_eq!(not_applied(&send(&office.ann, "policy_start", start)), NONE);
    assert_eq!(office.operator.get("/v1/events/policy-A")["status"], "confirmed");
}

#[test]
fn an_etag_or_a_time_makes_a_repeated_value_an_edit() {
    let node = TestNode::start();
    let office = Office::new(&node, "integration");
    let mut revert = publication("policy_update", json!({ "limit": 50 }));

    edit(&office.ann, json!({ "limit": 60 }));
    let etag =
        office.platform.send("GET /v1/events/policy-A", Value::Null).header("etag").to_owned();
    let seen = office.platform.request(
        "POST /v1/publish",
        &[JSON, ("if-match", &etag)],
        &revert.to_string(),
    );
    assert_eq!(not_applied(&seen), NONE);
    assert_eq!(office.limit(), 50);

    edit(&office.ann, json!({ "limit": 70 }));
    revert["time"] = in_a_minute();
    office.platform.ok("POST /v1/publish", revert);
    assert_eq!(office.limit(), 50);
}

/// A sender's time that is later than every edit so far.
fn in_a_minute() -> Value {
    json!((jiff::Timestamp::now() + jiff::SignedDuration::from_mins(1)).to_string())
}

#[test]
fn a_value_that_was_sent_with_a_time_is_the_senders_last() {
    let node = TestNode::start();
    let office = Office::new(&node, "integration");
    let mut timed = publication("policy_update", json!({ "limit": 55 }));
    timed["time"] = in_a_minute();
    office.platform.ok("POST /v1/publish", timed);

    edit(&office.ann, json!({ "limit": 60 }));
    assert_asks(&send(&office.platform, "policy_update", json!({ "limit": 55 })), "limit");
}

#[test]
fn creating_an_existing_policy_fails_its_precondition_first() {
    let node = TestNode::start();
    let office = Office::new(&node, "integration");
    edit(&office.ann, json!({ "start_date": "2090-02-01" }));

    let body = publication("policy_start", json!({ "start_date": "2090-01-01" })).to_string();
    let response =
        office.platform.request("POST /v1/publish", &[JSON, ("if-none-match", "*")], &body);
    assert_eq!(response.status, 412, "{}", response.text);
}

#[test]
fn a_resend_does_not_correct_an_amendment_or_bring_a_removed_one_back() {
    let node = TestNode::start();
    let office = Office::new(&node, "integration");
    // It supplies the limit from the policy's first day on.
    edit(&office.ann, json!({ "fasti:from": "2090-01-01", "limit": 75 }));
    assert_eq!(office.resend(), ["limit"]);
    assert_eq!(office.terms("A")["amendments"]["2090-01-01"]["limit"], 75);

    let amendment = json!({ "fasti:from": "2091-01-01", "limit": 80 });
    edit(&office.platform, amendment.clone());
    edit(&office.ann, json!({ "fasti:amendments": { "2091-01-01": null } }));
    assert_asks(&send(&office.platform, "policy_update", amendment), "limit");
}

#[test]
fn a_resend_does_not_propose_a_rejected_value_again() {
    let node = TestNode::start();
    let office = Office::new(&node, "publisher");
    edit(&office.ann, json!({ "limit": 60 }));
    office.kim.ok("POST /v1/policies/A/reject", json!({ "reason": "No" }));

    assert_asks(&send(&office.ann, "policy_update", json!({ "limit": 60 })), "limit");
    assert_eq!(office.limit(), 50);
}

#[test]
fn a_publisher_keeps_an_approved_value_behind_a_pending_one() {
    let node = TestNode::start();
    let office = Office::new(&node, "publisher");
    edit(&office.ann, json!({ "limit": 75 }));
    office.approve();
    edit(&office.ann, json!({ "limit": 50 }));

    assert_eq!(office.resend(), ["limit"]);
    let effective = office.operator.get("/v1/events/policy-A?version=effective");
    assert_eq!(effective["fasti:policy"]["payload"]["limit"], 75);
}

#[test]
fn a_publisher_adopts_its_own_proposal_by_repeating_it() {
    let node = TestNode::start();
    let office = Office::new(&node, "publisher");
    edit(&office.platform, json!({ "limit": 60, "fasti:review": "proposal" }));
    edit(&office.platform, json!({ "limit": 60 }));

    let effective = office.operator.get("/v1/events/policy-A?version=effective");
    assert_eq!(effective["fasti:policy"]["payload"]["limit"], 60);
}

#[test]
fn a_replaced_token_is_the_same_sender() {
    let node = TestNode::start();
    let office = Office::new(&node, "integration");
    edit(&office.ann, json!({ "limit": 60 }));

    office.operator.ok("DELETE /v1/tokens/platform", Value::Null);
    let platform = token(&office.operator, "platform", "publisher");
    assert_asks(&send(&platform, "policy_update", json!({ "limit": 50 })), "limit");
}

#[test]
fn an_outdated_policy_does_not_hold_up_the_rest_of_its_batch() {
    let node = TestNode::start();
    let office = Office::new(&node, "integration");
    edit(&office.ann, json!({ "start_date": "2090-02-01" }));
    let outdated = json!({ "start_date": "2090-01-01" });
    let other = |day: &str| json!({ "policy_id": "B", "start_date": day });

    let array =
        [outdated.clone(), other("2090-03-01")].map(|payload| publication("policy_start", payload));
    let response = office.platform.send("POST /v1/publish", json!(array));
    assert_eq!(response.status, 207, "{}", response.text);
    assert_eq!(response.json()[0]["warning_codes"][0], "resend");
    assert_eq!(office.terms("B")["start"], "2090-03-01");

    // A queue retries any other status.
    let events = [
        cloud_event("1", "policy_start", outdated),
        cloud_event("2", "policy_start", other("2090-04-01")),
    ];
    let response = send_batch(&office.platform, &events);
    assert_eq!(response.status, 201, "{}", response.text);
    assert_eq!(not_applied_in(&response.json()[0]), ["start_date"]);
    assert_eq!(office.terms("A")["start"], "2090-02-01");
    assert_eq!(office.terms("B")["start"], "2090-04-01");
}

#[test]
fn a_queue_that_retries_a_batch_reverts_nothing() {
    let node = TestNode::start();
    let office = Office::new(&node, "integration");
    edit(&office.ann, json!({ "limit": 60 }));

    // At the retry, the first event's value differs from the platform's last one.
    let events = [
        cloud_event("1", "policy_update", json!({ "limit": 50 })),
        cloud_event("2", "policy_update", json!({ "limit": 70 })),
        cloud_event("3", "policy_update", json!({ "policy_id": "B", "limit": 1 })),
    ];
    assert_eq!(send_batch(&office.platform, &events).status, 404);
    assert_eq!(office.limit(), 70);

    edit(&office.ann, json!({ "limit": 80 }));
    office.ann.publish("B", json!({ "start_date": "2090-01-01" }));
    assert_eq!(send_batch(&office.platform, &events).status, 201);
    assert_eq!(office.limit(), 80);
    assert_eq!(office.terms("B")["payload"]["limit"], 1);
}
