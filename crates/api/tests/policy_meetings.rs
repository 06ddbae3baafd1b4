//! Edits of a policy's meeting through the event routes.

use fasti_policy::part_family;
use fasti_test_node::TestNode;
use serde_json::json;

use crate::common;
use crate::common::user::User;
use crate::timeline::{get, send};

#[test]
fn a_patch_moves_a_meeting() {
    let node = TestNode::start();
    let meeting = json!({"time": "09:00", "timeZone": "America/Denver", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO"});
    let payload = json!({"policy_id": "A", "start_date": "2090-03-20", "end_date": "2090-04-02", "fasti:meeting": meeting});
    send(&node, "POST /v1/publish", &json!({ "type": "policy_start", "payload": payload }));
    let meetings = || {
        let range = "from=2090-03-20&to=2090-04-03&zone=America/Denver";
        let agenda =
            get(&node, &format!("/v1/events?expand=true&version=effective&{range}")).json();
        let mut all = agenda["occurrences"].as_array().unwrap().clone();
        all.retain(|occurrence| !occurrence["recurrence_id"].is_null());
        all
    };
    let starts = || {
        Vec::from_iter(meetings().iter().map(|one| one["start"].as_str().unwrap()[..13].to_owned()))
    };
    let request = format!("PATCH /v1/events/{}", meetings()[0]["uid"].as_str().unwrap());
    let moved =
        json!({"recurrenceOverrides": {"2090-03-27T09:00:00": {"start": "2090-03-28T14:00:00"}}});

    assert_eq!(starts(), ["2090-03-20T09", "2090-03-27T09"]);
    send(&node, &request, &moved);
    assert_eq!(starts(), ["2090-03-20T09", "2090-03-28T14"]);
    let policy = get(&node, "/v1/policies/A").text;
    assert!(policy.contains(r#""2090-03-27":"2090-03-28T14:00""#), "{policy}");

    let refused = common::json(&node, &request, r#"{"title": "Mine"}"#);
    assert!(refused.status == 403 && refused.text.contains("only the time"), "{}", refused.text);
}

#[test]
fn a_split_of_a_meeting_returns_the_effects_that_its_dry_run_predicts() {
    let node = TestNode::start();
    let meeting = json!({"time": "09:00", "timeZone": "America/Denver", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO"});
    let payload = json!({"policy_id": "A", "start_date": "2090-03-20", "fasti:meeting": meeting});
    send(&node, "POST /v1/publish", &json!({ "type": "policy_start", "payload": payload }));
    let request = format!("POST /v1/events/{}-meeting/split", part_family("policy-A"));
    let split = |dry_run: bool| {
        let patch = json!({ "start": "2090-04-03T11:00:00" });
        let body =
            json!({ "recurrence_id": "2090-04-03T09:00:00", "patch": patch, "dry_run": dry_run });
        let effects = send(&node, &request, &body).json()["effects"].take();
        (effects, get(&node, "/v1/policies/A").text.contains("11:00"))
    };
    let (predicted, is_changed) = split(true);
    assert!(!is_changed);
    assert_eq!([&predicted[0]["field"], &predicted[0]["from"]], ["fasti:meeting", "2090-04-03"]);
    assert_eq!(split(false), (predicted, true));
}

#[test]
fn no_user_makes_a_second_required_meeting_in_a_calendar_app() {
    let node = TestNode::start();
    let meeting = json!({"time": "09:00", "timeZone": "Etc/UTC", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO"});
    let payload = json!({"policy_id": "A", "start_date": "2090-03-20", "fasti:meeting": meeting});
    send(&node, "POST /v1/publish", &json!({ "type": "policy_start", "payload": payload }));
    let office = User::office(&node);
    let pasted = "BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\nUID:copy\r\nDTSTART:20900401T090000Z\r\nDURATION:PT1H\r\n\
                  SUMMARY:A\r\nDESCRIPTION:Required by policy A.\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n";
    for (name, role, status) in [("sam", "staff", 403), ("bob", "editor", 201)] {
        let (user, home) = (office.add(name, role), "/dav/calendars");
        let copy = format!("{home}/default/copy.ics");
        let series = format!("{home}/policies/{}-meeting.ics", part_family("policy-A"));
        let saved =
            user.request(&format!("PUT {copy}"), &[("content-type", "text/calendar")], pasted);
        assert_eq!(saved.status, status, "{}", saved.text);
        let shown = user.request(&format!("GET {series}"), &[], "").text.replace("\r\n ", "");
        assert!((saved.text + &shown).contains("cannot be copied"), "{role}: {shown}");
        let copied = user.request(&format!("COPY {series}"), &[("destination", &copy)], "");
        assert_eq!(copied.status, 403, "{}", copied.text);
        assert_eq!(user.request(&format!("GET {copy}"), &[], "").status, 404);
    }
}
