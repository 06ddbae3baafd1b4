//! Dated terms, sign-off requests, drafts and required approval over HTTP.

use data_encoding::BASE64;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{self, Got};

fn start() -> TestNode {
    let node = TestNode::start();
    send(&node, "PUT /v1/four-eyes", &json!({ "on": false }));
    node
}

#[track_caller]
pub(crate) fn send(node: &TestNode, request: &str, body: &Value) -> Got {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let got = common::json(node, request, &body);
    assert!(got.status < 300, "{request}: {}", got.text);
    got
}

#[track_caller]
pub(crate) fn get(node: &TestNode, path: &str) -> Got {
    send(node, &format!("GET {path}"), &Value::Null)
}

#[track_caller]
fn decide(node: &TestNode, path: &str) -> Value {
    send(node, &format!("POST /v1/policies/{path}"), &Value::Null).json()
}

#[track_caller]
fn publish(node: &TestNode, id: &str, mut payload: Value) -> Value {
    let kind = if payload["start_date"].is_null() { "policy_update" } else { "policy_start" };
    payload["policy_id"] = json!(id);
    send(node, "POST /v1/publish", &json!({ "type": kind, "payload": payload })).json()
}

/// Returns the user's `Authorization` header.
fn add_user(node: &TestNode, role: &str) -> String {
    let user = send(node, "POST /v1/users", &json!({ "name": role, "role": role })).json();
    let credentials = format!("{role}:{}", user["password"].as_str().unwrap());
    format!("Basic {}", BASE64.encode(credentials.as_bytes()))
}

fn column(list: &Value, name: &str) -> Value {
    list.as_array().unwrap().iter().map(|item| item[name].clone()).collect()
}

#[track_caller]
fn assert_reported(node: &TestNode, phrases: &[&str]) {
    for format in ["text", "html", "csv"] {
        let text = get(node, &format!("/v1/report?format={format}")).text;
        let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
        for phrase in phrases {
            assert!(words.contains(phrase), "{phrase:?} is not in {text}");
        }
    }
}

#[test]
fn terms_depend_on_the_day_the_office_and_the_known_entries() {
    let node = start();
    publish(&node, "A", json!({ "start_date": "2020-01-01", "limit": 50 }));
    let heads: Vec<String> =
        serde_json::from_value(get(&node, "/v1/report").json()["heads"].take()).unwrap();
    publish(&node, "A", json!({ "fasti:from": "2021-01-01", "limit": 75, "title": "Meals" }));
    publish(&node, "A", json!({ "fasti:from": "2090-01-01", "fasti:suspended": ["Boston"] }));
    for (query, standing, limit) in [
        ("on=2019-12-31", "upcoming", 50),
        ("on=2020-12-31", "in_force", 50),
        ("", "in_force", 75),
        ("on=2090-01-01", "in_force", 75),
        ("on=2090-01-01&office=Boston", "suspended", 75),
        (&format!("on=2021-01-01&as_of={}", heads.join(",")), "in_force", 50),
    ] {
        let terms = get(&node, &format!("/v1/policies/A/terms?{query}")).json();
        assert_eq!(
            json!([terms["standing"], terms["payload"]["limit"]]),
            json!([standing, limit]),
            "{query}"
        );
    }
    let today = get(&node, "/v1/policies/A/terms").json();
    assert_eq!(get(&node, "/v1/policies/A").json()["terms"]["payload"], today["payload"]);
    assert_eq!(get(&node, "/v1/report/overview").json()["policies"][0]["title"], "Meals");
    assert_reported(&node, &["2020-01-01 to 2020-12-31: in force", "limit: 75"]);
    for (path, status, word) in [
        ("A/terms?on=2021-02-30", 400, "2021-02-30"),
        ("A/terms?on=2021-02-03T10:00", 400, "a day"),
        ("A/terms?office=Bostn", 422, "Bostn"),
        ("B/terms", 404, "B"),
    ] {
        let got = common::json(&node, &format!("GET /v1/policies/{path}"), "");
        assert!(got.status == status && got.text.contains(word), "{path}: {}", got.text);
    }
}

#[test]
fn delivery_status_says_when_a_change_awaits_approval() {
    let node = start();
    let awaits = |id: &str| {
        let status = get(&node, &format!("/v1/status?policy={id}")).json();
        status["policy"]["awaits_approval"].as_bool().unwrap()
    };
    let reject =
        |id| send(&node, &format!("POST /v1/policies/{id}/reject"), &json!({ "reason": "No" }));
    publish(&node, "A", json!({ "start_date": "2020-01-01", "limit": 50 }));
    assert!(!awaits("A"), "published");
    publish(&node, "A", json!({ "limit": 60, "fasti:review": "proposal" }));
    assert!(awaits("A"), "a proposed change to a published policy");
    decide(&node, "A/approve");
    assert!(!awaits("A"), "approved");
    publish(&node, "A", json!({ "limit": 70 }));
    assert!(awaits("A"), "changed since");
    reject("A");
    assert!(!awaits("A"), "rejected");
    decide(&node, "A/revoke");
    assert!(!awaits("A"), "revoked");
    publish(&node, "A", json!({ "limit": 80 }));
    assert!(awaits("A"), "edited after its revocation");
    for review in ["draft", "proposal"] {
        publish(&node, review, json!({ "start_date": "2020-01-01", "fasti:review": review }));
        assert!(awaits(review), "a new {review}");
        decide(&node, &format!("{review}/propose"));
        reject(review);
        assert!(!awaits(review), "a rejected {review}");
        decide(&node, &format!("{review}/propose"));
        assert!(awaits(review), "a {review} that was proposed again");
    }
}

#[test]
fn a_range_lists_the_policies_in_force_on_its_days() {
    let node = start();
    publish(&node, "A", json!({ "start_date": "2020-01-01", "end_date": "2095-12-31" }));
    publish(&node, "B", json!({ "start_date": "2090-01-01" }));
    publish(&node, "B", json!({ "fasti:from": "2091-01-01", "fasti:suspended": true }));
    publish(&node, "C", json!({ "start_date": "2021-01-01" }));
    decide(&node, "A/approve");
    send(&node, "POST /v1/policies/B/approve?confirm=true", &json!({ "supersedes": ["A"] }));
    for (from, to, expected) in [
        ("2019-01-01", "2019-12-31", json!([])),
        ("2089-12-31", "2089-12-31", json!(["A", "C"])),
        ("2089-12-31T23:00:00", "2090-01-01T01:00:00", json!(["A", "B", "C"])),
        ("2090-01-01", "2090-12-31", json!(["B", "C"])),
        ("2091-01-01", "2091-01-01", json!(["A", "C"])),
        ("2096-01-01", "2096-01-01", json!(["C"])),
    ] {
        let list = get(&node, &format!("/v1/policies?from={from}&to={to}")).json();
        assert_eq!(column(&list["policies"], "policy"), expected, "{from}");
    }
    assert_eq!(get(&node, "/v1/report?format=text").text.matches("(in force)").count(), 2);
}

#[test]
fn the_list_and_the_overview_describe_any_office_on_any_day() {
    let node = start();
    publish(&node, "A", json!({ "start_date": "2020-01-01", "title": "Meals" }));
    publish(&node, "A", json!({ "fasti:from": "2021-01-01", "title": "Dining" }));
    publish(&node, "A", json!({ "fasti:from": "2090-01-01", "fasti:suspended": ["Boston"] }));
    publish(&node, "B", json!({ "start_date": "2080-01-01", "fasti:offices": ["Denver"] }));
    decide(&node, "A/approve?confirm=true");
    publish(&node, "A", json!({ "end_date": "2020-02-01" }));
    let reader = add_user(&node, "reader");
    let read = |path: String| {
        let got = common::send(&node, &format!("GET {path}"), &[("authorization", &reader)], "");
        assert_eq!(got.status, 200, "{path}: {}", got.text);
        got.json()["policies"].take()
    };
    for (query, standings, title) in [
        ("on=2019-12-31&office=Denver", ["upcoming", "upcoming"], "Meals"),
        ("on=2020-06-01&office=Boston", ["in_force", "not_applicable"], "Meals"),
        ("office=Denver", ["in_force", "upcoming"], "Dining"),
        ("on=2090-01-01&office=Denver", ["in_force", "in_force"], "Dining"),
        ("on=2090-01-01&office=Boston", ["suspended", "not_applicable"], "Dining"),
    ] {
        let terms = column(&read(format!("/v1/policies?{query}")), "terms");
        assert_eq!(column(&terms, "standing"), json!(standings), "{query}");
        assert_eq!(terms[0]["payload"]["title"], title, "{query}");
        let rows = read(format!("/v1/report/overview?{query}"));
        assert_eq!(column(&rows, "standing"), json!(standings), "{query}");
        assert_eq!(json!([rows[0]["title"], rows[0]["standings"]]), json!([title, [standings[0]]]));
    }
    let rows = read("/v1/report/overview?on=2090-01-01".into());
    assert_eq!(rows[0]["standings"], json!(["in_force", "suspended", "in_force"]));
    let in_range = read("/v1/policies?from=2090-01-01&to=2090-01-31&office=Boston".into());
    assert_eq!(in_range, json!([]));
    for path in ["policies", "report/overview"] {
        for (query, status, word) in
            [("on=2021-02-30", 400, "a day"), ("office=Bostn", 422, "Bostn")]
        {
            let got = common::json(&node, &format!("GET /v1/{path}?{query}"), "");
            assert!(got.status == status && got.text.contains(word), "{path}: {}", got.text);
        }
    }
}

#[test]
fn the_overview_has_each_days_sign_off_marks() {
    let node = start();
    publish(&node, "A", json!({ "start_date": "2020-01-01", "fasti:implement_by": "2020-02-01" }));
    publish(&node, "B", json!({ "start_date": "2020-01-01", "fasti:implement_by": "2090-01-01" }));
    decide(&node, "A/sign-off");
    for (day, expected) in [
        ("2020-01-15", json!([["open"], ["open"]])),
        ("2020-02-02", json!([["overdue"], ["open"]])),
        ("2090-01-02", json!([["signed_off", "late"], ["overdue"]])),
    ] {
        let page = get(&node, &format!("/v1/report/overview?office=Denver&on={day}")).json();
        assert_eq!(column(&page["offices"], "name"), json!(["Denver"]));
        let marks = |row: &Value| {
            let all = ["open", "overdue", "signed_off", "late"].into_iter();
            Value::from_iter(all.filter(|mark| row[mark] == json!([0])))
        };
        let rows = page["policies"].as_array().unwrap();
        assert_eq!(Value::from_iter(rows.iter().map(marks)), expected, "{day}");
    }
}

#[test]
fn reports_show_late_retracted_and_missed_sign_offs() {
    let node = start();
    publish(&node, "A", json!({ "start_date": "2020-01-01", "fasti:implement_by": "2020-02-01" }));
    publish(
        &node,
        "A",
        json!({ "fasti:from": "2090-01-01", "limit": 75, "fasti:implement_by": "2089-12-01" }),
    );
    let signed = decide(&node, "A/sign-off");
    assert_eq!(column(&signed["answered"], "request"), json!(["original"]));
    assert_eq!(column(&signed["open"], "request"), json!(["2090-01-01"]));
    let name = signed["by"]["name"].as_str().unwrap();
    let metrics = (0..100)
        .map(|_| get(&node, "/metrics").text)
        .find(|text| text.contains("policies_overdue"))
        .unwrap();
    for (office, count) in [(name, 0), ("Boston", 1)] {
        assert!(
            metrics.contains(&format!("fasti_policies_overdue{{office=\"{office}\"}} {count}\n")),
            "{metrics}"
        );
    }
    let counts = || {
        let page = get(&node, "/v1/report/overview").json();
        ["signed_off", "late", "open", "overdue", "missed"]
            .map(|list| page["policies"][0][list].as_array().unwrap().len())
    };
    assert_eq!(counts(), [0, 1, 3, 2, 0]);
    let mut row = get(&node, "/v1/report/overview").json()["policies"][0].take();
    row["due_on"].as_array_mut().unwrap().sort_by_key(ToString::to_string);
    assert_eq!(row["due_on"], json!(["2020-02-01", "2020-02-01", "2089-12-01"]));
    let totals = "request original: 1 signed off, 2 overdue; request 2090-01-01: 0 signed off";
    let html = get(&node, "/v1/report?format=html").text;
    assert!(html.contains(totals), "{html}");
    let unknown =
        common::json(&node, "POST /v1/policies/A/sign-off", r#"{"requests": ["2091-01-01"]}"#);
    unknown.assert_problem(422, "invalid", "2090-01-01");
    send(&node, "POST /v1/policies/A/sign-off", &json!({ "requests": ["2090-01-01"] }));
    publish(&node, "A", json!({ "title": "Meals" }));
    assert_eq!(counts(), [1, 1, 2, 2, 0]);
    send(&node, "POST /v1/policies/A/sign-off/retract", &json!({ "note": "Too early" }));
    assert_eq!(counts(), [0, 1, 3, 2, 0]);
    publish(&node, "A", json!({ "end_date": "2020-12-31" }));
    assert_eq!(counts(), [1, 1, 0, 0, 2]);
    let wording = format!("signed version 2 [{}]", signed["version"].as_str().unwrap());
    assert_reported(&node, &["LATE", "MISSED", "RETRACTED", "Too early", &wording]);
    assert_eq!(get(&node, "/v1/report").json()["policies"][0]["compliance"]["standing"], "ended");
}

#[test]
fn reports_show_changed_paragraphs_labels_and_version_numbers() {
    let node = start();
    let text = |meals: u32, hotels: u32| {
        let preamble = "Whereas. ".repeat(50);
        format!("{preamble}\n\n## Meals\n\nUp to ${meals}.\n\n## Hotels\n\nUp to ${hotels}.")
    };
    publish(
        &node,
        "A",
        json!({ "start_date": "2020-01-01", "title": "Travel", "description": text(50, 50) }),
    );
    publish(
        &node,
        "A",
        json!({ "fasti:from": "2021-01-01", "description": text(75, 50), "fasti:implement_by": "2021-02-01", "fasti:offices": ["Denver"] }),
    );
    publish(&node, "A", json!({ "fasti:from": "2022-01-01", "description": text(75, 90) }));
    decide(&node, "A/approve?confirm=true");
    publish(&node, "A", json!({ "fasti:from": "2023-01-01", "description": text(80, 90) }));
    assert_reported(
        &node,
        &[
            "2021-12-31: in force; Text removed under Meals: Up to $50.; Text added under Meals: Up to $75.;",
            "2022-01-01: in force; Text removed under Hotels: Up to $50.; Text added under Hotels: Up to $90.",
        ],
    );
    let html = get(&node, "/v1/report?format=html").text;
    for phrase in [
        "Version 3 [",
        ", version 3 [",
        "Sign-off due from 2021-01-01, Text from 2021-01-01",
        "Text, Title",
        "it is now [...] Up to $80. [...]",
    ] {
        assert!(html.contains(phrase), "{phrase:?} is not in {html}");
    }
    for phrase in ["Whereas", "fasti:", "amendments/", "description"] {
        assert!(!html.contains(phrase), "{phrase:?} is in {html}");
    }
}

#[test]
fn spans_follow_publications_stays_successors_and_erasures() {
    let node = start();
    let spans = || {
        let list = get(&node, "/v1/policy-spans?from=2021-01-01&to=2021-12-31").json();
        let span = |span: &Value| format!("{} {} {}", span["policy"], span["from"], span["until"]);
        Vec::from_iter(list["spans"].as_array().unwrap().iter().map(span))
            .join(", ")
            .replace('"', "")
    };
    assert_eq!(spans(), "");
    publish(&node, "A", json!({ "start_date": "2020-01-01" }));
    publish(&node, "A", json!({ "fasti:from": "2021-02-01", "fee": 1 }));
    publish(
        &node,
        "B",
        json!({ "start_date": "2021-09-01", "fasti:review": "draft", "fasti:replaces": "A" }),
    );
    publish(&node, "C", json!({ "start_date": "2020-01-01", "fasti:offices": ["Boston"] }));
    publish(&node, "D", json!({ "start_date": "2019-01-01", "end_date": "2021-01-01" }));
    assert_eq!(spans(), "D 2019-01-01 2021-01-01, A 2020-01-01 null");
    send(&node, "POST /v1/erasures", &json!({ "events": ["policy-D"] }));
    assert_eq!(spans(), "A 2020-01-01 null");
    decide(&node, "B/approve");
    assert_eq!(spans(), "B 2021-09-01 null, A 2020-01-01 2021-08-31");
    publish(&node, "B", json!({ "fasti:from": "2021-11-01", "fasti:suspended": true }));
    decide(&node, "B/approve?confirm=true");
    assert_eq!(spans(), "A 2021-11-01 null, B 2021-09-01 2021-10-31, A 2020-01-01 2021-08-31");
    for query in
        ["from=2021-01-01", "from=2021-01-02&to=2021-01-01", "from=2021-01-01T09:00&to=2022-01-01"]
    {
        assert_eq!(common::json(&node, &format!("GET /v1/policy-spans?{query}"), "").status, 400);
    }
}

#[test]
fn reports_show_flags_and_open_conflicts() {
    let node = TestNode::start();
    publish(&node, "A", json!({ "start_date": "2020-01-01" }));
    let mut boston = node.boston();
    publish(&node, "A", json!({ "title": "Meals" }));
    boston.patch("policy-A", &json!({ "title": "Food", "fasti:policy": { "end": "2020-12-31" } }));
    let page = get(&node, "/v1/report/overview").json();
    assert_eq!(
        json!([page["policies"][0]["flags"], page["policies"][0]["conflicts"]]),
        json!([1, 1])
    );
    assert_reported(&node, &["Boston changed Last day", "Title"]);
}

#[test]
fn required_approval_keeps_the_terms_until_an_approver_decides() {
    let node = start();
    publish(&node, "A", json!({ "start_date": "2020-01-01", "limit": 50 }));
    let is_recommended = || get(&node, "/v1/doctor").text.contains("require-approval on");
    assert!(is_recommended());
    common::json(&node, "PATCH /v1/policy-settings", r#"{"time_zone": "Mars"}"#)
        .assert_problem(422, "invalid", "Mars");
    send(&node, "PATCH /v1/policy-settings", &json!({ "require_approval": true }));
    assert!(!is_recommended());
    assert_eq!(publish(&node, "A", json!({ "limit": 75, "title": "Meals" }))["pending"], true);
    assert_eq!(get(&node, "/v1/report/overview").json()["policies"][0]["title"], "A");
    for (action, standing, limit) in [
        ("retract", "in_force", 50),
        ("approve?confirm=true", "in_force", 75),
        ("revoke", "cancelled", 75),
    ] {
        let terms = &decide(&node, &format!("A/{action}"))["terms"];
        assert_eq!(
            json!([terms["standing"], terms["payload"]["limit"]]),
            json!([standing, limit]),
            "{action}"
        );
    }
    assert_eq!(get(&node, "/v1/policies/A/terms?on=2021-01-01").json()["standing"], "in_force");
}

#[test]
fn readers_see_a_draft_only_after_its_approval() {
    let node = start();
    let [reader, editor] = ["reader", "editor"].map(|role| add_user(&node, role));
    let read = |user: &str, path: &str| {
        common::send(&node, &format!("GET /v1/{path}"), &[("authorization", user)], "")
    };
    let draft = json!({ "start_date": "2090-01-01", "fasti:deadlines": { "Notices": "2090-01-02" }, "fasti:review": "draft" });
    publish(&node, "LAYOFFS", draft);
    decide(&node, "LAYOFFS/propose");
    let lists = [
        "events?version=working",
        "events?from=2090-01-01&to=2090-01-03&expand=true&version=working",
        "search?words=layoffs&version=working",
        "changes",
        "policies",
        "policies?proposed=true",
        "policies?from=2090-01-01&to=2090-01-03",
    ];
    let items = [
        "events/policy-LAYOFFS",
        "events/policy-LAYOFFS/history",
        "policies/LAYOFFS",
        "policies/LAYOFFS/terms",
    ];
    for path in lists.iter().chain(&["report", "report/overview", "conflicts", "deliveries"]) {
        let got = read(&reader, path);
        assert!(got.status == 200 && !got.text.contains("LAYOFFS"), "{path}: {}", got.text);
    }
    let reports = [
        "report?policy=LAYOFFS",
        "report?policy=LAYOFFS&format=bundle",
        "report?policy=LAYOFFS&format=receipts",
        "status?policy=LAYOFFS",
    ];
    for path in items.iter().chain(&reports) {
        assert_eq!(read(&reader, path).status, 404, "{path}");
    }
    read(&reader, "report?format=bundle").assert_problem(403, "editor-only", "draft");
    let assert_visible = |user: &str| {
        lists.iter().for_each(|path| {
            assert!(
                read(user, path).text.contains("LAYOFFS")
                    || user == reader && path.contains("proposed"),
                "{path}"
            );
        });
        items.iter().for_each(|path| assert_eq!(read(user, path).status, 200, "{path}"));
    };
    assert_visible(&editor);
    decide(&node, "LAYOFFS/approve");
    assert_visible(&reader);
}

/// Without TRANSP, an event is opaque (RFC 5545, section 3.8.2.7).
#[test]
fn a_policy_is_transparent_and_saving_it_changes_nothing() {
    const PATH: &str = "/dav/calendars/policies/policy-A.ics";
    let node = start();
    publish(&node, "A", json!({ "start_date": "2090-01-01", "end_date": "2090-12-31" }));
    decide(&node, "A/approve");
    let user = add_user(&node, "editor");
    let headers = [("authorization", &*user), ("content-type", "text/calendar")];
    let text = common::send(&node, &format!("GET {PATH}"), &headers, "").text;
    assert!(text.contains("TRANSP:TRANSPARENT\r\n"), "{text}");
    // An app can still have the copy that an earlier release sent.
    for copy in [text.clone(), text.replace("TRANSP:TRANSPARENT\r\n", "")] {
        assert!(common::send(&node, &format!("PUT {PATH}"), &headers, &copy).status < 300);
        assert_eq!(get(&node, "/v1/policies/A").json()["changed"], false);
    }
    let query = r#"<free-busy-query xmlns="urn:ietf:params:xml:ns:caldav"><time-range start="20900301T000000Z" end="20900302T000000Z"/></free-busy-query>"#;
    let headers = [headers[0], ("content-type", "application/xml"), ("depth", "1")];
    let busy = common::send(&node, "REPORT /dav/calendars/policies/", &headers, query).text;
    assert!(busy.contains("BEGIN:VFREEBUSY") && !busy.contains("\nFREEBUSY"), "{busy}");
}

#[test]
fn approving_a_replacement_supersedes_its_predecessor_once() {
    let node = start();
    let standing = || get(&node, "/v1/policies/OLD/terms").json()["standing"].clone();
    publish(&node, "OLD", json!({ "start_date": "2020-01-01" }));
    decide(&node, "OLD/approve");
    for (replaces, review) in
        [("TYPO", json!("draft")), ("NEW", json!("draft")), ("OLD", Value::Null)]
    {
        let payload = json!({ "policy_id": "NEW", "start_date": "2021-01-01", "fasti:replaces": replaces, "fasti:review": review });
        let body = json!({ "type": "policy_start", "payload": payload }).to_string();
        let refused = common::json(&node, "POST /v1/publish", &body);
        assert!(
            refused.status == 422 && refused.text.contains("fasti:replaces"),
            "{}",
            refused.text
        );
    }
    publish(
        &node,
        "NEW",
        json!({ "start_date": "2021-01-01", "fasti:replaces": "OLD", "fasti:review": "draft" }),
    );
    assert_eq!(standing(), "in_force");
    decide(&node, "NEW/approve");
    assert_eq!(standing(), "superseded");

    decide(&node, "OLD/approve?confirm=true");
    publish(&node, "NEW", json!({ "title": "Corrected" }));
    decide(&node, "NEW/approve");
    assert_eq!(standing(), "in_force", "an undone supersession stays undone");
}

#[test]
fn a_version_keeps_its_number_when_others_are_omitted() {
    let node = start();
    publish(&node, "P", json!({ "start_date": "2020-01-01", "title": "1" }));
    send(&node, "POST /v1/policies/P/sign-off", &json!({}));
    for number in 2..=23 {
        publish(&node, "P", json!({ "title": number.to_string() }));
    }
    publish(&node, "P", json!({ "title": "pending", "fasti:review": "proposal" }));
    let report = get(&node, "/v1/report?policy=P").json();
    let numbers = Vec::from_iter([1].into_iter().chain(4..=23));
    assert_eq!(report["policies"][0]["compliance"]["version_numbers"], json!(numbers));
    for number in ["1", "4", "23"] {
        assert_eq!(
            get(&node, &format!("/v1/policies/P/versions/{number}")).json()["content"]["title"],
            number
        );
    }
    for number in ["0", "2", "24", "first"] {
        assert_eq!(
            common::json(&node, &format!("GET /v1/policies/P/versions/{number}"), "").status,
            404
        );
    }
}

#[test]
fn a_review_lists_the_sign_offs_that_an_approval_would_request() {
    let node = start();
    let own = get(&node, "/v1/status").json()["name"].clone();
    let owed = |name| column(&get(&node, "/v1/policies/P/review").json()["sign_offs"], name);
    publish(
        &node,
        "P",
        json!({ "start_date": "2020-01-01", "fasti:implement_by": "2020-02-01", "fasti:offices": [own], "fasti:review": "draft" }),
    );
    assert_eq!([owed("due"), owed("overdue")], [json!(["2020-02-01"]), json!([true])]);
    decide(&node, "P/approve");
    send(&node, "POST /v1/policies/P/sign-off", &json!({}));
    publish(&node, "P", json!({ "title": "Corrected" }));
    assert_eq!(owed("due"), json!([]));
    publish(
        &node,
        "P",
        json!({ "fasti:from": "2090-01-01", "limit": 5, "fasti:implement_by": "2089-12-01" }),
    );
    assert_eq!([owed("request"), owed("overdue")], [json!(["2090-01-01"]), json!([false])]);
}

#[test]
fn the_overview_searches_todays_text_and_pages_drafts() {
    let node = start();
    publish(
        &node,
        "A",
        json!({ "start_date": "2020-01-01", "description": "Taxis", "fasti:review": "draft" }),
    );
    publish(
        &node,
        "B",
        json!({ "start_date": "2020-01-01", "title": "Travel", "description": "Trains" }),
    );
    publish(&node, "B", json!({ "fasti:from": "2021-01-01", "description": "Taxis" }));
    let overview = |query: &str| get(&node, &format!("/v1/report/overview?{query}")).json();
    assert_eq!(column(&overview("words=TAXI+travel")["policies"], "policy"), json!(["B"]));
    assert_eq!(overview("words=trains"), json!({ "offices": [], "policies": [], "next": null }));
    let first = overview("words=taxi&limit=1");
    assert_eq!(
        first["drafts"],
        json!([{ "policy": "A", "title": "A", "state": "draft", "stage": "draft" }])
    );
    assert!(first["next"].is_string());
}

#[test]
fn reports_call_a_policy_without_approval_published() {
    let node = start();
    publish(&node, "P", json!({ "start_date": "2020-01-01" }));
    for (format, expected) in [
        ("text", "(published)"),
        ("html", ">published<"),
        ("csv", "P,published,"),
        ("json", "\"state\":\"published\""),
    ] {
        let report = get(&node, &format!("/v1/report?format={format}")).text;
        assert!(report.contains(expected), "{report}");
    }
}

#[test]
fn undoing_an_approval_restores_the_terms_before_it() {
    for (is_approved, has_rejection) in [(false, false), (false, true), (true, false), (true, true)]
    {
        let node = start();
        let propose =
            |limit| publish(&node, "A", json!({ "limit": limit, "fasti:review": "proposal" }));
        publish(&node, "A", json!({ "start_date": "2020-01-01", "limit": 50 }));
        if is_approved {
            decide(&node, "A/approve");
        }
        if has_rejection {
            propose(900);
            send(&node, "POST /v1/policies/A/reject", &json!({ "reason": "Too much" }));
        }
        propose(75);
        let approver = add_user(&node, "approver");
        let headers = [("authorization", approver.as_str())];
        assert_eq!(common::ask(&node, "POST /v1/policies/A/approve", &headers, "").status, 200);
        // The undo must not put this later edit in force.
        publish(&node, "A", json!({ "title": "Unreviewed" }));

        let undo = json!({ "person": "approver", "since": "2020-01-01T00:00:00Z" });
        let undone = send(&node, "POST /v1/undo", &undo).json();
        let case = format!("approved: {is_approved}, rejection: {has_rejection}, {undone}");
        let policy = get(&node, "/v1/policies/A").json();
        assert_eq!(policy["terms"]["standing"], "in_force", "{case}");
        assert_eq!(policy["terms"]["payload"]["limit"], 50, "{case}");
        assert_ne!(policy["terms"]["payload"]["title"], "Unreviewed", "{case}");
        assert_eq!(column(&policy["pending_changes"], "name"), json!(["limit", "title"]), "{case}");
    }
}

#[test]
fn an_earlier_end_names_the_deadlines_that_it_passes() {
    let node = start();
    let deadlines = json!({ "Apply": "2090-03-15", "Report": "2090-03-31", "Audit": "2091-02-01" });
    let terms = json!({ "start_date": "2090-01-01", "end_date": "2090-12-31", "fasti:deadlines": deadlines });
    assert_eq!(publish(&node, "A", terms)["warnings"], Value::Null);
    assert_eq!(
        publish(&node, "A", json!({ "end_date": "2090-03-15" }))["warnings"],
        json!([
            "the deadline \"Report\" on 2090-03-31 still applies, although the policy ends on 2090-03-15; remove it if it should end too"
        ])
    );
    assert_eq!(publish(&node, "A", json!({ "end_date": "2090-03-20" }))["warnings"], Value::Null);
}
