//! Sign-offs over HTTP, and the report's text, HTML and CSV.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{self, Got};

const NOTE: &str = "=cmd() <b>posted</b>";

#[track_caller]
fn send(node: &TestNode, request: &str, body: &Value) -> Got {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let got = common::json(node, request, &body);
    assert!((200..300).contains(&got.status), "{request}: {}", got.text);
    got
}

fn report(node: &TestNode, format: &str) -> String {
    send(node, &format!("GET /v1/report?format={format}"), &Value::Null).text
}

/// Without the line breaks that wrapping adds.
fn flat_text(node: &TestNode) -> String {
    report(node, "text").split_whitespace().collect::<Vec<_>>().join(" ")
}

fn without_four_eyes() -> TestNode {
    let node = TestNode::start();
    send(&node, "PUT /v1/four-eyes", &json!({ "on": false }));
    node
}

/// Approves a policy that was due in 2020, and has a meeting and a deadline.
fn approve_policy(node: &TestNode) {
    let payload =
        json!({ "policy_id": "YSP", "start_date": "2020-04-01", "title": "Youth sports" });
    send(node, "POST /v1/publish", &json!({ "type": "policy_start", "payload": payload }));
    let terms = json!({
        "implementBy": "2020-05-01",
        "deadlines": { "Budget <draft>": "2020-06-30" },
        "meetings": [{
            "title": "Check-in", "time": "09:00", "timeZone": "America/Denver", "duration": "PT1H",
            "rule": "FREQ=WEEKLY;BYDAY=MO", "except": ["2020-05-25"],
        }],
    });
    send(node, "PATCH /v1/events/policy-YSP", &json!({ "fasti:policy": terms }));
    send(node, "POST /v1/policies/YSP/approve?confirm=true", &Value::Null);
}

/// Splits a row of CSV at the commas outside quotes.
fn cells(line: &str) -> Vec<&str> {
    let mut is_quoted = false;
    let is_separator = |c| {
        is_quoted ^= c == '"';
        c == ',' && !is_quoted
    };
    line.split(is_separator).collect()
}

#[test]
fn sign_off_refuses_bad_requests_by_name() {
    let node = TestNode::start();
    let sign_off = |policy: &str, body: &str| {
        common::json(&node, &format!("POST /v1/policies/{policy}/sign-off"), body)
    };
    send(&node, "PUT /v1/four-eyes", &json!({ "on": false }));
    assert_eq!(sign_off("YSP", "").status, 404);
    approve_policy(&node);
    sign_off("YSP", r#"{"version":"0000"}"#).assert_problem(422, "invalid", "is in effect");
    sign_off("YSP", r#"{"notes":"typo"}"#).assert_problem(422, "invalid", "\"note\"");
    assert_eq!(common::json(&node, "GET /v1/report?format=receipts", "").status, 400);
    assert_eq!(sign_off("YSP", "").json()["repeated"], false);
    assert_eq!(sign_off("YSP", "{}").json()["repeated"], true);
}

#[test]
fn every_format_shows_the_evidence_and_keeps_user_text_inert() {
    let node = without_four_eyes();
    approve_policy(&node);
    send(&node, "POST /v1/policies/YSP/sign-off", &json!({ "note": NOTE }));

    let text = flat_text(&node);
    for part in [
        "1 of 3 received, 0 confirmed by systems, 1 signed off; due 2020-05-01, 2 overdue",
        "Boston: RECEIPT NOT CONFIRMED SIGN-OFF OVERDUE",
        NOTE,
        "meeting Check-in: 09:00 America/Denver for 1h repeating FREQ=WEEKLY;BYDAY=MO except 2020-05-25",
        "deadline 2020-06-30 Budget <draft>",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    let html = report(&node, "html");
    for part in ["&lt;b&gt;posted", "Budget &lt;draft&gt;", ">overdue<", "Meeting: Check-in"] {
        assert!(html.contains(part), "{part}: {html}");
    }
    assert!(!html.contains("<b>") && !html.contains("<draft>"));

    let csv = report(&node, "csv");
    let rows: Vec<Vec<&str>> = csv.lines().map(cells).collect();
    assert!(rows.iter().all(|row| row.len() == rows[0].len()), "{csv}");
    assert_eq!(rows[0][13..18], ["office", "office_key", "holds", "holds_since", "proof_entry"]);
    // Denver's two versions, then Boston's.
    let column = |name: &str| {
        let at = rows[0].iter().position(|header| *header == name).unwrap();
        let of = |office| rows.iter().filter(move |row| row[13] == office).map(move |row| row[at]);
        Vec::from_iter(of("Denver").chain(of("Boston")))
    };
    assert_eq!(column("evidence_current"), ["true", "false", "true", "false"]);
    assert_eq!(column("holds"), ["true", "", "false", ""]);
    assert_eq!(column("overdue"), ["false", "false", "true", "false"]);
    assert_eq!(column("signed_off_note")[0], format!("'{NOTE}"));
}

#[test]
fn no_field_can_put_markup_or_controls_into_the_html_report() {
    let node = without_four_eyes();
    let marked = |field: &str| format!("<x-{field} a=\"&\">");
    let publish = |payload: Value| {
        send(&node, "POST /v1/publish", &json!({ "type": "policy_start", "payload": payload }));
    };
    let id = marked("id");
    let in_url = "%3Cx-id%20a%3D%22%26%22%3E";
    let act = |action: &str, body: Value| {
        send(&node, &format!("POST /v1/policies/{in_url}/{action}"), &body);
    };
    let edit = |patch: Value| send(&node, &format!("PATCH /v1/events/policy-{in_url}"), &patch);

    publish(json!({
        "policy_id": id, "start_date": "2020-04-01", "title": marked("title") + "\u{202e}",
        marked("term"): marked("value"),
    }));
    edit(json!({ "fasti:policy": {
        "implementBy": "2020-05-01",
        "deadlines": { marked("deadline"): "2020-06-30" },
        "meetings": [{
            "title": marked("meeting"), "time": "09:00", "timeZone": "America/Denver", "duration": "PT1H",
            "rule": "FREQ=WEEKLY;BYDAY=MO",
        }],
    } }));
    act("approve?confirm=true", Value::Null);
    act("sign-off", json!({ "note": marked("note") }));
    act("sign-off/retract", json!({ "note": marked("retraction") }));
    edit(json!({ "title": "Sports" }));
    act("reject", json!({ "reason": marked("rejection") }));
    edit(json!({ "title": marked("pending"), "description": marked("text") }));

    let html = report(&node, "html");
    assert!(!html.contains("<x-") && !html.contains('\u{202e}'), "{html}");
    for field in "id title term value deadline meeting note retraction rejection pending".split(' ')
    {
        assert!(html.contains(&format!("&lt;x-{field} a=")), "{field}: {html}");
    }
}

#[test]
fn the_report_names_pending_changes_and_rejections() {
    let node = without_four_eyes();
    approve_policy(&node);
    send(&node, "PATCH /v1/events/policy-YSP", &json!({ "title": "Sports" }));
    assert!(flat_text(&node).contains("pending change by "));
    assert!(report(&node, "html").contains("Pending change by "));
    send(&node, "POST /v1/policies/YSP/reject", &json!({ "reason": "Too <i>vague</i>" }));
    let text = flat_text(&node);
    assert!(text.contains("\"Too <i>vague</i>\"") && !text.contains("pending change"), "{text}");
    assert!(report(&node, "html").contains("Too &lt;i&gt;vague"));
    assert!(report(&node, "csv").contains("Too <i>vague</i>"));

    let payload = json!({ "policy_id": "NEW", "start_date": "2020-04-01", "title": "Chess" });
    send(&node, "POST /v1/publish", &json!({ "type": "policy_start", "payload": payload }));
    send(&node, "POST /v1/policies/NEW/propose", &Value::Null);
    send(&node, "POST /v1/policies/NEW/reject", &json!({ "reason": "No budget" }));
    assert!(flat_text(&node).contains("NEW Chess (rejected)"));
}

#[test]
fn the_text_report_shows_an_approved_events_time_and_recurrence() {
    let node = without_four_eyes();
    let event = json!({
        "title": "Board", "start": "2024-04-01T09:00:00", "timeZone": "America/Denver", "duration": "PT1H30M",
        "recurrenceRules": [{
            "@type": "RecurrenceRule", "frequency": "weekly", "count": 10,
            "byDay": [{ "@type": "NDay", "day": "mo" }],
        }],
        "recurrenceOverrides": { "2024-05-27T09:00:00": { "excluded": true } },
    });
    send(&node, "PUT /v1/events/board", &event);
    send(&node, "POST /v1/policies/board/approve", &Value::Null);
    let text = flat_text(&node);
    for part in [
        "time 2024-04-01 09:00 America/Denver for 1h 30m",
        "repeats weekly, on MO, 10 times",
        "except 2024-05-27",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[test]
fn every_format_names_approvals_without_four_eyes_even_after_the_rule_is_back_on() {
    let node = without_four_eyes();
    approve_policy(&node);
    send(&node, "PUT /v1/four-eyes", &json!({ "on": true }));
    for report in [flat_text(&node), report(&node, "html"), report(&node, "csv")] {
        assert!(report.contains("OFF for the approval by Denver"), "{report}");
        assert!(report.contains("turned off by Denver"), "{report}");
    }
}
