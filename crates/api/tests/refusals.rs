//! A request that takes several writes makes none of them if a later one is refused.

use fasti_model::command::Status;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

#[track_caller]
fn assert_changes_nothing(user: &User<'_>, request: &str, body: Value, reason: &str) {
    let entries = || user.node.ask(Status).unwrap().entries;
    let before = entries();
    let refusal = user.send(request, body);
    assert!(refusal.status >= 400 && refusal.text.contains(reason), "{}", refusal.text);
    assert_eq!(entries(), before, "{request}: {}", refusal.text);
}

fn publication(mut payload: Value) -> Value {
    payload["policy_id"] = json!("A");
    payload["start_date"] = json!("2090-01-01");
    json!({ "type": "policy_start", "payload": payload })
}

fn appointment(calendar: &str) -> Value {
    json!({ "title": "Talk", "start": "2090-01-02T09:00:00", "duration": "PT1H", "timeZone": "UTC",
        "fasti:calendar": calendar })
}

#[test]
fn a_change_that_is_too_large_to_propose_is_not_stored() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let text = |letter: &str| letter.repeat(1_600_000);
    operator.ok("POST /v1/publish", publication(json!({ "annex": text("a") })));

    let proposal = publication(json!({ "appendix": text("b"), "fasti:review": "proposal" }));
    assert_changes_nothing(&operator, "POST /v1/publish", proposal, "too-large");
}

#[test]
fn a_calendar_keeps_its_privacy_if_one_of_its_events_cannot_follow() {
    let node = TestNode::start();
    let operator = User::office(&node);
    operator.ok("PUT /v1/privacy", json!({ "visibility": "user" }));
    let ann = operator.add("ann", "editor");
    let bob = operator.add("bob", "editor");
    operator.ok("PATCH /v1/calendars/team", json!({ "title": "Team", "privacy": "private" }));
    let mut private = appointment("team");
    private["privacy"] = json!("private");
    bob.ok("PUT /v1/events/doctor", private);

    // A private calendar's properties are not in the log.
    let calendars = || ann.get("/v1/calendars");
    let before = calendars();
    assert_changes_nothing(
        &ann,
        "PATCH /v1/calendars/team",
        json!({ "privacy": "secret" }),
        "another user",
    );
    assert_eq!(calendars(), before);
}

#[test]
fn a_calendar_that_cannot_be_emptied_keeps_all_its_events() {
    let node = TestNode::start();
    let operator = User::office(&node);
    operator.ok("PUT /v1/privacy", json!({ "visibility": "user" }));
    operator.ok("PUT /v1/events/agenda", appointment("team"));
    let meeting =
        json!({ "rule": "FREQ=DAILY", "time": "09:00", "timeZone": "UTC", "duration": "PT1H" });
    operator.ok("POST /v1/publish", publication(json!({ "fasti:meeting": meeting })));
    operator.ok("PATCH /v1/events/policy-A", json!({ "fasti:calendar": "team" }));

    assert_changes_nothing(
        &operator,
        "DELETE /dav/calendars/team/",
        Value::Null,
        "edit the policy",
    );
}

#[test]
fn a_series_stays_whole_if_its_continuation_is_refused() {
    let node = TestNode::start();
    let operator = User::office(&node);
    operator.ok("PUT /v1/privacy", json!({ "visibility": "user" }));
    let ann = operator.add("ann", "editor");
    let bob = operator.add("bob", "editor");
    bob.ok("PATCH /v1/calendars/diary", json!({ "title": "Diary", "privacy": "private" }));
    let mut series = appointment("team");
    series["recurrenceRules"] = json!([{ "@type": "RecurrenceRule", "frequency": "daily" }]);
    ann.ok("PUT /v1/events/talk", series);

    let patch = json!({ "fasti:calendar": "diary" });
    let split = json!({ "recurrence_id": "2090-01-04T09:00:00", "patch": patch });
    assert_changes_nothing(&ann, "POST /v1/events/talk/split", split, "private");
}

#[test]
fn a_resource_beyond_the_limit_writes_no_entry() {
    let node = TestNode::start();
    let operator = User::office(&node);
    for number in 0..1000 {
        operator.ok("POST /v1/resources", json!({ "name": format!("Desk {number}") }));
    }
    assert_changes_nothing(&operator, "POST /v1/resources", json!({ "name": "Hall" }), "limit");
}
