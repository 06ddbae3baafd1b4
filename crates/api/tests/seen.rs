//! A write that says what its user saw changes nothing if a colleague has changed that since.

use fasti_model::command::Status;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::user::User;

fn meeting(title: &str) -> Value {
    json!({
        "title": title, "start": "2090-01-06T10:00:00", "duration": "PT1H", "timeZone": "UTC",
        "replyTo": { "imip": "mailto:ann@denver.fasti.invalid" },
        "participants": { "bob": { "sendTo": { "imip": "mailto:bob@denver.fasti.invalid" }, "roles": { "attendee": true } } },
    })
}

#[test]
fn an_edit_is_refused_only_if_a_field_that_it_saw_has_changed() {
    let node = TestNode::start();
    let office = User::office(&node);
    let eve = office.add("eve", "editor");
    office.add("ann", "staff");
    office.ok("PATCH /v1/calendars/team", json!({ "title": "Team" }));
    let hook =
        json!({ "name": "hook", "callback_url": "https://hr.example.org/fasti", "start": "now" });
    office.ok("POST /v1/subscriptions", hook);
    let member = office.get("/v1/members")["members"][0].take();
    let member_path = format!("/v1/members/{}", member["office"].as_str().unwrap());

    let approves = member["roles"].as_array().unwrap().contains(&json!("approver"));

    // The user, the path, a field, its first value, a colleague's, and the user's.
    let cases = [
        (&office, "/v1/users/ann", "role", json!(["staff", "editor", "reader"])),
        (&office, "/v1/users/ann", "addresses", json!([[], ["a@example.org"], ["b@example.org"]])),
        (&office, member_path.as_str(), "name", json!([member["name"], "Boulder", "Golden"])),
        (&office, member_path.as_str(), "approver", json!([approves, !approves, approves])),
        (&office, "/v1/calendars/team", "title", json!(["Team", "Crew", "Band"])),
        (&office, "/v1/calendars/new", "title", json!(["new", "News", "New"])),
        (&office, "/v1/calendars/team", "color", json!([null, "#111111", "#222222"])),
        // A user's color is her own.
        (&eve, "/v1/calendars/team", "color", json!(["#222222", "#333333", "#444444"])),
        (&office, "/v1/subscriptions/hook", "calendars", json!([[], ["team"], ["new"]])),
        (&office, "/v1/subscriptions/hook", "paused", json!([false, true, false])),
    ];
    for (user, path, field, values) in cases {
        let request = format!("PATCH {path}");
        let edit = |new: usize, seen: usize| {
            user.send(&request, json!({ field: values[new], "seen": { field: values[seen] } }))
        };

        let theirs = edit(1, 0);
        assert_eq!(theirs.status, 200, "{path} {field}: {}", theirs.text);
        edit(2, 0).assert_problem(412, "precondition-failed", "have changed");
        // The colleague's value is still there.
        let own = edit(2, 1);
        assert_eq!(own.status, 200, "{path} {field}: {}", own.text);
    }
}

#[test]
fn a_hand_over_covers_the_events_of_its_preview_or_none() {
    const ROUTE: &str = "POST /v1/users/ann/hand-over";
    let node = TestNode::start();
    let office = User::office(&node);
    let ann = office.add("ann", "staff");
    office.add("cy", "staff");
    for number in 0..40 {
        ann.ok(&format!("PUT /v1/events/talk-{number}"), meeting("Talk"));
    }
    let preview = || office.ok(ROUTE, json!({ "to": "cy", "dry_run": true }));
    let hand_over = |preview: &Value| {
        let etag = preview["etag"].to_string();
        let headers = [("content-type", "application/json"), ("if-match", etag.as_str())];
        office.request(ROUTE, &headers, &json!({ "to": "cy" }).to_string())
    };
    let entries = || node.ask(Status).unwrap().entries;

    let outdated = preview();
    ann.ok("PUT /v1/events/walk", meeting("Walk"));
    let before = entries();
    hand_over(&outdated).assert_problem(412, "precondition-failed", "events have changed");
    assert_eq!(entries(), before);

    let current = preview();
    assert_eq!(current["events"].as_array().unwrap().len(), 41);
    assert_eq!(hand_over(&current).json()["events"], current["events"]);
    assert_eq!(preview()["events"], json!([]));
}

#[test]
fn an_import_changes_only_what_its_preview_saw() {
    // The route, the file's header, and the part of a row after its ID and title.
    let lists = [
        ("events", "UID,Subject,Start Date", "2090-01-06"),
        ("policies", "ID,Title,Start", "2090-01-01"),
    ];
    for (subject, header, start) in lists {
        let node = TestNode::start();
        let office = User::office(&node);
        let ann = office.add("ann", "editor");
        let eve = office.add("eve", "editor");
        let send = |query: &str, titles: &[&str], etag: Option<&Value>| {
            let rows =
                titles.iter().enumerate().map(|(id, title)| format!("R{id},{title},{start}"));
            let file = [vec![header.to_owned()], rows.collect()].concat().join("\n");
            let etag = etag.map(Value::to_string);
            let mut headers = vec![("content-type", "application/octet-stream")];
            headers.extend(etag.as_deref().map(|etag| ("if-match", etag)));
            ann.request(&format!("POST /v1/import/{subject}?source=list&{query}"), &headers, &file)
        };
        assert_eq!(send("", &["One", "Two", "Three"], None).json()["created"], 3);
        let path = |row: usize| {
            format!("/v1/events/{}R{row}", if subject == "policies" { "policy-" } else { "" })
        };

        // The options, the file, the row that Eve edits after the preview, and whether the import would change that row.
        let cases: [(&str, &[&str], usize, bool); 5] = [
            ("overwrite=false", &["First", "Two", "Three"], 0, true),
            ("overwrite=true", &["Start", "Two", "Three"], 0, true),
            ("overwrite=true", &["Front", "Two", "Three"], 1, true),
            ("overwrite=false", &["Head", "Two", "Three"], 1, false),
            ("cancel_missing=true", &["Head", "Two"], 2, true),
        ];
        for (number, (options, titles, row, is_affected)) in cases.into_iter().enumerate() {
            let preview = || send(&format!("{options}&preview=true"), titles, None).json();
            let import = |seen: &Value| {
                send(&format!("{options}&confirm=true"), titles, Some(&seen["etag"]))
            };
            let mut seen = preview();
            let by_eve = format!("Eve {number}");
            eve.ok(&format!("PATCH {}", path(row)), json!({ "title": by_eve }));

            if is_affected {
                let entries = node.ask(Status).unwrap().entries;
                import(&seen).assert_problem(412, "precondition-failed", "since its preview");
                assert_eq!(node.ask(Status).unwrap().entries, entries, "{subject} {number}");
                seen = preview();
            }
            let result = import(&seen).json();
            for count in ["changed", "canceled"] {
                assert_eq!(result[count], seen[count], "{subject} {number}: {result}");
            }
            if !is_affected {
                assert_eq!(eve.get(&path(row))["title"], by_eve);
            }
        }
    }
}

#[test]
fn a_response_to_an_approved_meeting_counts_for_the_time_that_its_guest_saw() {
    const ROUTE: &str = "POST /v1/events/talk/rsvp";
    for (change, decision, expected) in [
        (json!({ "start": "2090-01-06T11:00:00" }), "approve", "needs-action"),
        (json!({ "start": "2090-01-06T11:00:00" }), "reject", "accepted"),
        (json!({ "title": "Walk" }), "approve", "accepted"),
        (json!({ "title": "Walk" }), "reject", "accepted"),
    ] {
        let node = TestNode::start();
        let office = User::office(&node);
        let ann = office.add("ann", "editor");
        let bob = office.add("bob", "staff");
        ann.ok("PUT /v1/events/talk", meeting("Talk"));
        ann.ok("POST /v1/policies/talk/propose", json!({}));
        office.ok("POST /v1/policies/talk/approve", json!({}));

        let shown = || bob.send("GET /v1/events/talk?version=effective", Value::Null);
        let accept = |etag: &str| {
            let headers = [("content-type", "application/json"), ("if-match", etag)];
            bob.request(ROUTE, &headers, r#"{"response":"accepted"}"#).status
        };
        let outdated = shown();
        ann.ok("PATCH /v1/events/talk", change.clone());
        assert_eq!(accept(outdated.header("etag")), 412);
        assert_eq!(accept(shown().header("etag")), 200);

        let request = format!("POST /v1/policies/talk/{decision}?confirm=true");
        office.ok(&request, json!({ "reason": "Decided" }));
        let response = shown().json()["participants"]["bob"]["participationStatus"].take();
        assert_eq!(response.as_str().unwrap_or("needs-action"), expected, "{change} {decision}");
    }
}

#[test]
fn a_conflict_is_resolved_only_as_its_card_showed_it() {
    let node = TestNode::start();
    let office = User::office(&node);
    office.ok("PUT /v1/events/talk", meeting("One"));
    let mut boston = node.boston();
    office.ok("PATCH /v1/events/talk", json!({ "title": "Two" }));
    boston.patch("talk", &json!({ "title": "Three" }));

    let read = || office.get("/v1/conflicts")["conflicts"][0].take();
    let keep = |conflict: &Value, title: &str| {
        let choices = conflict["card"]["choices"].as_array().unwrap();
        let choice = choices.iter().find(|choice| choice["keep"] == title).unwrap();
        let seen = json!({ "choices": choices.len(), "values": [choice["value"]] });
        let request = format!("POST /v1/conflicts/{}/resolve", conflict["id"].as_str().unwrap());
        office.send(&request, json!({ "keep": title, "seen": seen })).status
    };
    let outdated = read();
    boston.patch("talk", &json!({ "title": "Four" }));
    assert_eq!(keep(&outdated, "Three"), 412);
    assert_eq!(keep(&read(), "Four"), 200);
    assert_eq!(office.get("/v1/events/talk")["title"], "Four");
}
