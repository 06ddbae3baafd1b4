//! An act needs a confirmation for what it ends, and names what it leaves undone, in its dry run too. A harmless one has no warning.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

/// The warnings of a request, except that it is pending. Its dry run must have the same.
#[track_caller]
fn warnings(user: &User<'_>, path: &str, body: &Value) -> String {
    let predicted = user.ok(&format!("POST {path}?dry_run=true"), body.clone());
    let actual = user.ok(&format!("POST {path}"), body.clone());
    assert_eq!(predicted["warnings"], actual["warnings"]);

    let all = actual["warnings"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let others: Vec<&str> = all.filter(|warning| !warning.contains("is pending;")).collect();
    others.join("\n")
}

/// The effects for which a request is refused, in its dry run too. It then confirms them.
#[track_caller]
fn confirm(user: &User<'_>, path: &str, body: &Value) -> String {
    let [predicted, refused] =
        ["?dry_run=true", ""].map(|query| user.send(&format!("POST {path}{query}"), body.clone()));
    refused.assert_problem(409, "needs-confirmation", "nothing was changed");
    assert_eq!(predicted.json(), refused.json());

    let confirmed = user.ok(&format!("POST {path}?confirm=true"), body.clone());
    assert_eq!(confirmed["warnings"], Value::Null);
    let effects: Vec<String> = serde_json::from_value(refused.json()["warnings"].take()).unwrap();
    effects.join("\n")
}

#[track_caller]
fn publish(user: &User<'_>, kind: &str, id: &str, mut payload: Value) -> String {
    payload["policy_id"] = json!(id);
    warnings(user, "/v1/publish", &json!({ "type": kind, "payload": payload }))
}

#[track_caller]
fn start(user: &User<'_>, id: &str, first_day: &str) {
    assert_eq!(publish(user, "policy_start", id, json!({ "start_date": first_day })), "");
}

#[track_caller]
fn decide(user: &User<'_>, action: &str, id: &str) -> String {
    warnings(user, &format!("/v1/policies/{id}/{action}"), &json!({}))
}

/// The operator publishes OLD and NEW, and Kim approves NEW in the place of OLD.
fn supersede<'a>(operator: &User<'a>, first_day: &str) -> User<'a> {
    let kim = operator.add("kim", "approver");
    start(operator, "OLD", "2020-01-01");
    start(operator, "NEW", first_day);
    assert_eq!(decide(&kim, "approve", "OLD"), "");
    assert_eq!(warnings(&kim, "/v1/policies/NEW/approve", &json!({ "supersedes": ["OLD"] })), "");
    kim
}

fn standing(user: &User<'_>, id: &str) -> Value {
    user.get(&format!("/v1/policies/{id}/terms"))["standing"].take()
}

#[track_caller]
fn assert_says(warnings: &str, words: &str) {
    assert!(warnings.contains(words) && warnings.lines().count() == 1, "{warnings:?}");
}

#[test]
fn new_days_of_a_canceled_policy_need_a_confirmation() {
    let node = TestNode::start();
    let operator = User::office(&node);
    start(&operator, "A", "2020-01-01");
    publish(&operator, "policy_cancel", "A", json!({}));
    let update = |mut payload: Value| {
        payload["policy_id"] = json!("A");
        confirm(&operator, "/v1/publish", &json!({ "type": "policy_update", "payload": payload }))
    };

    assert_eq!(publish(&operator, "policy_update", "A", json!({ "title": "Corrected" })), "");
    assert_eq!(publish(&operator, "policy_cancel", "A", json!({ "start_date": "2020-02-01" })), "");
    assert_says(&update(json!({ "start_date": "2089-01-01" })), "\"A\" stays canceled");
    assert_says(&update(json!({ "end_date": "2091-01-01" })), "\"A\" stays canceled");
    let amendment = update(json!({ "fasti:from": "2090-01-01", "limit": 5 }));
    assert_says(&amendment, "the amendment from 2090-01-01 binds no office");
    assert_eq!(standing(&operator, "A"), "cancelled");

    start(&operator, "A", "2089-02-01");
    assert_eq!(standing(&operator, "A"), "upcoming");
}

#[test]
fn ending_a_running_successor_needs_a_confirmation() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let kim = supersede(&operator, "2021-01-01");
    let neither = "this leaves neither \"NEW\" nor its predecessor \"OLD\" in force: All offices";

    let deletion = operator.send("DELETE /v1/events/policy-NEW", Value::Null);
    assert_eq!(deletion.json()["warning_codes"], json!(["neither_in_force"]));
    let cancellation = json!({ "type": "policy_cancel", "payload": { "policy_id": "NEW" } });
    let refused = operator.send("POST /v1/publish", cancellation);
    assert_eq!(refused.status, 409);
    assert_says(
        refused.json()["warnings"][0].as_str().unwrap(),
        &format!("if approved, {neither}"),
    );

    assert_says(&confirm(&kim, "/v1/policies/NEW/revoke", &json!({})), neither);
    assert_eq!(standing(&kim, "OLD"), "superseded");

    // The predecessor also returns for the days on which its successor applied.
    let both = "both \"OLD\" and its successor \"NEW\" in force: All offices, 2021-01-01 to ";
    assert_says(&confirm(&kim, "/v1/policies/OLD/approve", &json!({})), both);
    assert_eq!(standing(&kim, "OLD"), "in_force");
}

#[test]
fn revoking_a_successor_before_its_first_day_has_no_warning() {
    let node = TestNode::start();
    let kim = supersede(&User::office(&node), "2090-01-01");
    assert_eq!(decide(&kim, "revoke", "NEW"), "");
    assert_eq!(standing(&kim, "OLD"), "in_force");
}

#[test]
fn approving_a_superseded_policy_again_puts_both_in_force_only_if_confirmed() {
    let node = TestNode::start();
    let kim = supersede(&User::office(&node), "2021-01-01");
    let both = "both \"OLD\" and its successor \"NEW\" in force: All offices, from 2021-01-01";
    assert_says(&confirm(&kim, "/v1/policies/OLD/approve", &json!({})), both);
    assert_eq!([standing(&kim, "OLD"), standing(&kim, "NEW")], ["in_force", "in_force"]);
}

#[test]
fn correcting_a_predecessor_or_reversing_a_succession_has_no_warning() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let kim = supersede(&operator, "2021-01-01");
    assert_eq!(publish(&operator, "policy_update", "OLD", json!({ "title": "Corrected" })), "");
    assert_eq!(decide(&kim, "approve", "OLD"), "");

    assert_eq!(warnings(&kim, "/v1/policies/OLD/approve", &json!({ "supersedes": ["NEW"] })), "");
    assert_eq!([standing(&kim, "OLD"), standing(&kim, "NEW")], ["in_force", "superseded"]);
}

#[test]
fn an_approval_that_does_not_bring_a_predecessor_back_says_so() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let kim = operator.add("kim", "approver");
    start(&operator, "OLD", "2020-01-01");
    start(&operator, "NEW", "2021-01-01");
    kim.ok("POST /v1/policies/NEW/approve", json!({ "supersedes": ["OLD"] }));
    confirm(&kim, "/v1/policies/NEW/revoke", &json!({}));

    assert_says(&decide(&kim, "approve", "OLD"), "\"OLD\" stays superseded");
    assert_eq!(standing(&kim, "OLD"), "superseded");
    confirm(&kim, "/v1/policies/OLD/approve", &json!({}));
    assert_eq!(standing(&kim, "OLD"), "in_force");
}

fn daily_meeting(time: &str) -> Value {
    json!({ "rule": "FREQ=DAILY", "time": time, "timeZone": "America/Denver", "duration": "PT1H" })
}

#[test]
fn a_successor_ends_its_predecessors_deadlines_and_rooms_only_if_confirmed() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let kim = operator.add("kim", "approver");
    let book = |room: &str, policy: &str| {
        operator.ok("POST /v1/bookings", json!({ "resource": room, "uid": policy }));
    };
    let start = |id: &str, first_day: &str, deadlines: Value| {
        let meeting = daily_meeting("09:00");
        let terms = json!({ "start_date": first_day, "fasti:deadlines": deadlines, "fasti:meeting": meeting });
        publish(&operator, "policy_start", id, terms);
    };
    let deadlines =
        json!({ "Interim": "2089-06-01", "Audit": "2090-03-01", "Final": "2090-06-01" });
    start("OLD", "2089-01-01", deadlines);
    start("NEW", "2090-01-01", json!({ "Audit": "2090-03-01" }));
    decide(&kim, "approve", "OLD");
    for room in ["Hall", "Lab"] {
        operator.ok("POST /v1/resources", json!({ "name": room }));
        book(room, "OLD");
    }
    // Until the approval, nothing says that NEW replaces OLD.
    operator.ok("POST /v1/bookings?confirm=true", json!({ "resource": "Hall", "uid": "NEW" }));

    let all = confirm(&kim, "/v1/policies/NEW/approve", &json!({ "supersedes": ["OLD"] }));
    let [deadline, room] = all.lines().collect::<Vec<_>>()[..] else { panic!("{all}") };
    assert_says(
        deadline,
        "this cancels the deadline \"Final\" of \"OLD\": All offices, on 2090-06-01",
    );
    assert_says(room, "this releases the room \"Lab\"");
    assert_says(room, "from 2090-01-01");

    // A later change of the successor ends nothing more.
    publish(&operator, "policy_update", "NEW", json!({ "title": "Corrected" }));
    assert_eq!(decide(&kim, "approve", "NEW"), "");
}

#[test]
fn a_successor_whose_meeting_has_no_room_names_its_predecessors() {
    let approve_with = |room: Option<&str>| {
        let node = TestNode::start();
        let operator = User::office(&node);
        let kim = operator.add("kim", "approver");
        for name in ["Hall", "Lab"] {
            operator.ok("POST /v1/resources", json!({ "name": name }));
        }
        for (id, first_day, room) in
            [("OLD", "2089-01-01", Some("Hall")), ("NEW", "2090-01-01", room)]
        {
            let mut meeting = daily_meeting("09:00");
            if let Some(room) = room {
                meeting["room"] = json!(room);
            }
            let terms =
                json!({ "policy_id": id, "start_date": first_day, "fasti:meeting": meeting });
            let shares_room = id == "NEW" && room == Some("Hall");
            let body = json!({ "type": "policy_start", "payload": terms });
            operator.ok(&format!("POST /v1/publish?confirm={shares_room}"), body);
        }
        decide(&kim, "approve", "OLD");
        let approve = if room.is_some() { warnings } else { confirm };
        approve(&kim, "/v1/policies/NEW/approve", &json!({ "supersedes": ["OLD"] }))
    };

    let released = approve_with(None);
    assert_says(&released, "this releases the room \"Hall\"");
    assert_says(&released, "from 2090-01-01");
    assert_eq!(approve_with(Some("Hall")), "");
    assert_eq!(approve_with(Some("Lab")), "");
}

#[test]
fn a_start_that_the_clocks_skip_is_named_on_every_route() {
    // In the United States, clocks go from 02:00 to 03:00 on the second Sunday of March.
    const SKIPPED: &str = "2090-03-12T02:30:00";
    const SAYS: &str = "clocks in America/Denver skip 2090-03-12 02:30, so it starts at 03:30";
    let node = TestNode::start();
    let operator = User::office(&node);
    operator.ok("POST /v1/resources", json!({ "name": "Hall" }));
    let at =
        |start: &str| json!({ "start": start, "duration": "PT1H", "timeZone": "America/Denver" });

    assert_says(&warnings(&operator, "/v1/events", &at(SKIPPED)), SAYS);
    let booking = json!({ "resource": "Hall", "event": at(SKIPPED) });
    assert_says(&warnings(&operator, "/v1/bookings", &booking), SAYS);
    assert_eq!(warnings(&operator, "/v1/events", &at("2090-03-12T03:00:00")), "");

    let mut series = at("2090-03-10T09:00:00");
    series["recurrenceRules"] = json!([{ "@type": "RecurrenceRule", "frequency": "daily" }]);
    operator.ok("PUT /v1/events/talk", series);
    let predicted =
        |patch: Value| operator.ok("PATCH /v1/events/talk?dry_run=true", patch)["warnings"].take();
    let moved = json!({ "start": SKIPPED });
    assert_eq!(predicted(moved.clone()), json!([SAYS]));
    assert_eq!(
        predicted(json!({ "recurrenceOverrides": { "2090-03-12T09:00:00": moved } })),
        json!([SAYS])
    );

    let split = json!({ "recurrence_id": "2090-03-12T09:00:00", "uid": "later", "patch": moved });
    assert_eq!(operator.ok("POST /v1/events/talk/split", split)["warnings"], json!([SAYS]));
    let renamed = operator.ok("PATCH /v1/events/later", json!({ "title": "Walk" }));
    assert_eq!(renamed["warnings"], Value::Null);
}

#[test]
fn a_new_time_keeps_a_meetings_room_and_skipped_days() {
    let node = TestNode::start();
    let operator = User::office(&node);
    operator.ok("POST /v1/resources", json!({ "name": "Hall" }));
    let mut meeting = daily_meeting("09:00");
    meeting["room"] = json!("Hall");
    meeting["except"] = json!(["2090-03-05"]);
    let terms = json!({ "start_date": "2090-01-01", "fasti:meeting": meeting });
    publish(&operator, "policy_start", "A", terms);

    let amendment = json!({ "fasti:from": "2090-02-01", "fasti:meeting": daily_meeting("10:00") });
    assert_eq!(publish(&operator, "policy_update", "A", amendment), "");

    let terms = operator.get("/v1/policies/A/terms?on=2090-02-01");
    let amended = &terms["payload"]["fasti:meeting"];
    let kept = json!([amended["time"], amended["room"]["name"], amended["except"]]);
    assert_eq!(kept, json!(["10:00", "Hall", ["2090-03-05"]]));
}

#[test]
fn a_publication_that_contradicts_itself_is_refused() {
    let node = TestNode::start();
    let operator = User::office(&node);
    operator
        .publish("A", json!({ "start_date": "2020-01-01", "end_date": "2095-01-01", "limit": 50 }));
    operator.publish("A", json!({ "fasti:from": "2090-01-01", "limit": 60 }));
    let etag = || operator.get("/v1/policies/A")["etag"].take();
    let before = etag();

    let postponed =
        json!({ "fasti:from": "2091-01-01", "fasti:amendments": { "2090-01-01": null } });
    for (kind, mut payload, words) in [
        ("policy_end", json!({ "end_date": "" }), "policy_end requires a date"),
        ("policy_end", json!({ "end_date": "9999-12-31" }), "policy_end requires a date"),
        ("policy_update", postponed.clone(), "also give its fields"),
    ] {
        payload["policy_id"] = json!("A");
        let refused =
            operator.send("POST /v1/publish", json!({ "type": kind, "payload": payload }));
        refused.assert_problem(422, "invalid", words);
    }
    assert_eq!(etag(), before);

    let mut moved = postponed;
    moved["limit"] = json!(60);
    assert_eq!(publish(&operator, "policy_update", "A", moved), "");
    let limit =
        |day| operator.get(&format!("/v1/policies/A/terms?on={day}"))["payload"]["limit"].take();
    assert_eq!([limit("2090-01-01"), limit("2091-01-01")], [50, 60]);
}

#[test]
fn a_malformed_value_in_an_occurrence_is_refused() {
    let node = TestNode::start();
    let operator = User::office(&node);
    let rules = json!([{ "@type": "RecurrenceRule", "frequency": "daily" }]);
    operator.ok(
        "PUT /v1/events/talk",
        json!({ "start": "2090-03-10T09:00:00", "recurrenceRules": rules }),
    );

    for (name, value) in [
        ("start", json!("2090-03-12 10:00")),
        ("duration", json!("30m")),
        ("status", json!("canceled")),
        ("title", json!(5)),
        ("excluded", json!("true")),
    ] {
        let patch = json!({ "recurrenceOverrides": { "2090-03-12T09:00:00": { name: value } } });
        operator.send("PATCH /v1/events/talk", patch).assert_problem(422, "invalid", name);
    }
    assert_eq!(operator.get("/v1/events/talk")["recurrenceOverrides"], Value::Null);
}

#[test]
fn an_early_end_of_a_stay_replaces_its_former_end() {
    for other_term in [json!({}), json!({ "limit": 60 })] {
        let node = TestNode::start();
        let operator = User::office(&node);
        let stay_from = |day: &str, is_suspended: bool| {
            let stay = json!({ "fasti:from": day, "fasti:suspended": is_suspended });
            assert_eq!(publish(&operator, "policy_update", "A", stay), "");
        };
        let terms_on = |day: &str| operator.get(&format!("/v1/policies/A/terms?on={day}"));
        start(&operator, "A", "2020-01-01");
        operator.publish("A", json!({ "fasti:amendments": { "2090-06-01": other_term } }));

        stay_from("2090-02-01", true);
        stay_from("2090-06-01", false);
        stay_from("2090-03-01", false);
        assert_eq!(terms_on("2090-03-01")["standing"], "in_force");

        stay_from("2090-05-01", true);
        let july = terms_on("2090-07-01");
        assert_eq!(july["standing"], "suspended");
        assert_eq!(july["payload"]["limit"], other_term["limit"]);
    }
}
