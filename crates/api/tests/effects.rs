//! Effects, warnings and dry runs on each route, and effects in history, reports and comparisons.

use data_encoding::BASE64;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common;
use crate::timeline::{get, send};

const JSON: (&str, &str) = ("content-type", "application/json");

/// Policy A has applied since 2020, with a limit of 50.
fn start() -> TestNode {
    let node = TestNode::start();
    send(&node, "PUT /v1/four-eyes", &json!({ "on": false }));
    publish(&node, "A", json!({ "start_date": "2020-01-01", "limit": 50 }));
    node
}

fn publication(id: &str, mut payload: Value) -> Value {
    let kind = if payload["start_date"].is_null() { "policy_update" } else { "policy_start" };
    payload["policy_id"] = json!(id);
    json!({ "type": kind, "payload": payload })
}

#[track_caller]
fn publish(node: &TestNode, id: &str, payload: Value) -> Value {
    send(node, "POST /v1/publish", &publication(id, payload)).json()
}

/// The text of each effect.
fn lines(answer: &Value) -> Vec<&str> {
    let effects = answer["effects"].as_array().into_iter().flatten();
    effects.map(|effect| effect["text"].as_str().unwrap()).collect()
}

fn heads(node: &TestNode) -> Value {
    get(node, "/v1/report").json()["heads"].take()
}

#[test]
fn every_write_returns_the_effects_that_its_dry_run_predicts() {
    let node = start();
    let first = get(&node, "/v1/events/policy-A/history").json()["edits"][0]["entry"].take();
    let mut event = get(&node, "/v1/events/policy-A").json();
    event["title"] = json!("Meals");
    let limit = json!({ "fasti:policy": { "payload": { "limit": 70 } } });
    let erase = json!({ "events": ["policy-A"] });
    let writes = [
        ("PUT /v1/events/policy-A", event, "Title: \"A\" -> \"Meals\""),
        ("POST /v1/publish", publication("A", json!({ "limit": 60 })), "limit: 50 -> 60"),
        ("PATCH /v1/events/policy-A", limit, "limit: 60 -> 70"),
        ("POST /v1/events/policy-A/restore", json!({ "as_of": first }), "limit: 70 -> 50"),
        ("POST /v1/policies/A/propose", json!({}), "in force -> not adopted"),
        ("POST /v1/policies/A/retract", json!({}), "not adopted -> in force"),
        ("POST /v1/policies/A/revoke", json!({}), "in force -> revoked"),
        ("POST /v1/policies/A/approve", json!({}), "revoked -> in force"),
        ("POST /v1/publish", publication("A", json!({ "limit": 80 })), "50 -> 80 (if approved)"),
        ("POST /v1/policies/A/approve", json!({}), "limit: 50 -> 80"),
        ("POST /v1/policies/A/revoke", json!({}), "in force -> revoked"),
        ("POST /v1/erasures", erase, "limit: 80 -> none"),
    ];
    for (request, body, effect) in writes {
        let (before, mut flagged) = (heads(&node), body.clone());
        let predicted = if request == "POST /v1/erasures" {
            flagged["dry_run"] = json!(true);
            send(&node, request, &flagged).json()
        } else {
            send(&node, &format!("{request}?dry_run=true"), &body).json()
        };
        assert_eq!(heads(&node), before, "{request}");
        let written = send(&node, request, &body).json();
        assert!(lines(&written).iter().any(|line| line.ends_with(effect)), "{request}: {written}");
        for name in ["effects", "warnings"] {
            assert_eq!(predicted[name], written[name], "{request}");
        }
    }
}

#[test]
fn a_dry_run_gives_the_current_etag_and_uses_no_idempotency_key() {
    let node = start();
    let body = publication("A", json!({ "start_date": "2090-01-01" })).to_string();
    let post = |query: &str, etag: &str| {
        let headers = [JSON, ("idempotency-key", "one"), ("if-match", etag)];
        common::send(&node, &format!("POST /v1/publish{query}"), &headers, &body)
    };
    let preview = post("?dry_run=true", "*");
    let predicted = preview.json();
    assert_eq!(json!([predicted["dry_run"], predicted["entry"]]), json!([true, "0".repeat(64)]));
    let expected = json!({
        "policy": "A", "kind": "standing", "field": "standing", "offices": null, "from": "2020-01-01", "until": "2089-12-31",
        "before": "in force", "after": "upcoming", "codes": ["in_force", "upcoming"], "pending": false,
        "text": "All offices, 2020-01-01 to 2089-12-31: in force -> upcoming",
    });
    assert_eq!(predicted["effects"][1], expected);
    let [written, retried] = [(); 2].map(|()| post("?dry_run=0", preview.header("etag")).json());
    assert_eq!(json!([written["replayed"], retried["replayed"]]), json!([null, true]));
    assert_eq!(json!([written["warnings"], retried["warnings"]]), json!([null, null]));
}

#[test]
fn the_items_of_a_dry_run_see_each_other() {
    let node = start();
    let batch = json!([
        publication("B", json!({ "start_date": "2020-01-01", "limit": 1 })),
        publication("B", json!({ "fasti:from": "2021-01-01", "limit": 2 })),
        publication("C", json!({ "limit": 3 })),
    ]);
    let items = send(&node, "POST /v1/publish?dry_run=true", &batch).json();
    assert_eq!(lines(&items[1]), ["All offices, from 2021-01-01: limit: 1 -> 2"]);
    assert_eq!(items[2]["status"], 404);
    assert_eq!(common::json(&node, "GET /v1/policies/B", "").status, 404);
    let long = json!(vec![&batch[0]; 1001]).to_string();
    common::json(&node, "POST /v1/publish?dry_run=true", &long).assert_problem(
        400,
        "malformed",
        "1000",
    );
}

#[test]
fn a_cancellation_and_an_undo_have_effects() {
    let node = start();
    let predicted = send(&node, "DELETE /v1/events/policy-A?dry_run=true", &Value::Null).json();
    assert!(lines(&predicted)[0].ends_with("in force -> canceled"), "{predicted}");
    let undo = |preview: bool| {
        let body = json!({ "person": "", "since": "2020-01-01T00:00:00Z", "preview": preview });
        send(&node, "POST /v1/undo", &body).json()
    };
    assert_eq!(lines(&undo(true)), lines(&predicted));
    let canceled = send(&node, "DELETE /v1/events/policy-A", &Value::Null);
    assert_eq!(canceled.header("fasti-effects"), lines(&predicted)[0]);
    let reinstatement = publication("A", json!({ "start_date": "2020-01-01" }));
    send(&node, "POST /v1/publish?confirm=true", &reinstatement);
    assert_eq!(lines(&undo(false)), lines(&predicted));
}

#[test]
fn an_import_asks_before_it_clears_a_mark_but_not_when_it_is_repeated() {
    let node = TestNode::start_yesterday();
    let import = |query: &str, due: &str| {
        let file = format!(
            "policy_id,start_date,Sign-off due,Amended from,limit\nB,2020-01-01,{due},,1\nB,,,2021-01-01,2\n"
        );
        let request = format!("POST /v1/import/policies?source=register{query}");
        common::send(&node, &request, &[("content-type", "text/csv")], &file).json()
    };
    let (predicted, first) = (import("&dry_run=true", "2020-06-01"), import("", "2020-06-01"));
    assert!(
        lines(&first).contains(&r#"All offices, from 2021-01-01: limit: "1" -> "2""#),
        "{first}"
    );
    assert_eq!(predicted["effects"], first["effects"]);
    assert!(!first["warnings"].to_string().contains("\"this "), "{first}");

    node.begin_today();
    let again = import("", "2020-06-01");
    assert_eq!(json!([again["effects"], again["warnings"]]), json!([null, []]));

    let before = heads(&node);
    for query in ["&dry_run=true", ""] {
        let refusal = import(query, "2090-06-01");
        assert_eq!(refusal["warning_codes"], json!(["duty_cleared"]), "{refusal}");
        assert!(refusal["warnings"].to_string().contains("overdue since 2020-06-01"), "{refusal}");
    }
    assert_eq!(import("&preview=true", "2090-06-01")["unconfirmed"][0]["line"], 2);
    assert_eq!(heads(&node), before);

    let confirmed = import("&confirm=true", "2090-06-01");
    assert_eq!(json!([confirmed["changed"], confirmed["warnings"]]), json!([1, []]));
}

#[test]
fn history_and_every_report_format_keep_earlier_dates_and_removals() {
    let node = start();
    let name = "=<b>Inspect";
    for day in [json!("2088-01-18"), json!("2089-01-18"), Value::Null] {
        publish(&node, "A", json!({ "fasti:deadlines": { name: day } }));
    }
    let changes = ["none -> 2088-01-18", "2088-01-18 -> 2089-01-18", "2089-01-18 -> none"];
    let history = get(&node, "/v1/events/policy-A/history").json();
    let report = get(&node, "/v1/report").json();
    for (position, change) in changes.iter().enumerate() {
        let line = format!("All offices, all days: Deadline \"{name}\": {change}");
        assert_eq!(lines(&history["edits"][position + 1]), [&line]);
        assert_eq!(
            lines(&report["policies"][0]["compliance"]["version_effects"][position + 1]),
            [&line]
        );
    }
    for format in ["text", "html", "csv"] {
        let text = get(&node, &format!("/v1/report?format={format}")).text;
        assert!(
            !text.contains("metadata") && (format != "html" || !text.contains("<b>")),
            "{text}"
        );
        let words = Vec::from_iter(text.split_whitespace()).join(" ").replace("&gt;", ">");
        assert!(changes.iter().all(|change| words.contains(change)), "{text}");
    }
}

#[test]
fn history_lists_a_rejection_after_the_revert_that_it_wrote() {
    let node = start();
    for limit in 1..=12 {
        publish(&node, "A", json!({ "limit": limit, "fasti:review": "proposal" }));
        send(&node, "POST /v1/policies/A/reject", &json!({ "reason": "Too little" }));
        let edits = get(&node, "/v1/events/policy-A/history").json()["edits"].take();
        assert_eq!(edits.as_array().unwrap().last().unwrap()["decision"], "rejected", "{edits}");
    }
}

#[test]
fn every_report_format_says_what_an_earlier_rejection_refused() {
    let node = start();
    publish(&node, "A", json!({ "limit": 5000, "fasti:review": "proposal" }));
    send(&node, "POST /v1/policies/A/reject", &json!({ "reason": "Too much" }));
    publish(&node, "A", json!({ "limit": 60, "fasti:review": "proposal" }));
    send(&node, "POST /v1/policies/A/approve", &json!({}));
    let refused = "All offices, all days: limit: 50 -> 5000 (if approved)";
    let report = get(&node, "/v1/report").json();
    assert_eq!(lines(&report["policies"][0]["compliance"]["refusals"][0]), [refused]);
    for format in ["text", "html", "csv"] {
        let text = get(&node, &format!("/v1/report?format={format}")).text;
        let words = Vec::from_iter(text.split_whitespace()).join(" ").replace("&gt;", ">");
        assert!(words.contains("Too much") && words.contains(refused), "{text}");
    }
}

#[test]
fn any_two_versions_can_be_compared_but_readers_see_no_draft() {
    let node = start();
    let user = send(&node, "POST /v1/users", &json!({ "name": "rita", "role": "reader" })).json();
    let credentials = format!("rita:{}", user["password"].as_str().unwrap());
    let reader = format!("Basic {}", BASE64.encode(credentials.as_bytes()));
    let read =
        |path: &str| common::send(&node, &format!("GET {path}"), &[("authorization", &reader)], "");
    let compare = |query: &str| get(&node, &format!("/v1/policies/{query}")).json();
    let draft =
        json!({ "start_date": "2020-01-01", "title": "A", "limit": 4711, "fasti:review": "draft" });
    let entry = publish(&node, "B", draft)["entry"].as_str().unwrap().to_owned();
    publish(&node, "B", json!({ "limit": 75 }));
    assert_eq!(
        lines(&compare("B/compare?from=1&to=2")),
        ["All offices, all days: limit: 4711 -> 75"]
    );
    assert!(
        lines(&compare("B/compare")).contains(&"All offices, from 2020-01-01: none -> in force")
    );
    assert!(
        lines(&compare("B/review"))
            .contains(&"All offices, all days: limit: none -> 75 (if approved)")
    );
    for query in ["B/compare", "A/compare?against=B&from=working"] {
        assert_eq!(read(&format!("/v1/policies/{query}")).status, 404);
    }

    send(&node, "POST /v1/policies/B/approve?confirm=true", &json!({ "supersedes": ["A"] }));
    assert_eq!(lines(&compare("B/compare?against=A")), ["All offices, all days: limit: 50 -> 75"]);
    let old = format!("B/compare?from={entry}&to=adopted");
    assert_eq!(lines(&compare(&old)), ["All offices, all days: limit: 4711 -> 75"]);
    assert_eq!(read(&format!("/v1/policies/{old}")).status, 404);
    assert!(get(&node, "/v1/events/policy-B/history").text.contains("-> 4711"));
    for path in ["/v1/events/policy-B/history", "/v1/report"] {
        let text = read(path).text;
        assert!(text.contains("limit: none -> 75") && !text.contains(" 4711"), "{text}");
    }
    for (query, status) in
        [("A/compare?from=9", 404), ("A/compare?to=next", 400), ("C/compare", 404)]
    {
        assert_eq!(read(&format!("/v1/policies/{query}")).status, status, "{query}");
    }
}

#[test]
fn one_change_has_its_effects_with_whole_values() {
    let node = start();
    let [old, new] =
        ["50", "60"].map(|rate| format!("{} Meals: {rate}.", "Keep receipts. ".repeat(50)));
    publish(&node, "A", json!({ "description": old }));
    let amended = publish(&node, "A", json!({ "fasti:from": "2090-01-01", "description": new }));
    send(&node, "POST /v1/policies/A/approve?confirm=true", &json!({}));
    publish(&node, "A", json!({ "fasti:from": "2091-01-01", "limit": 60 }));
    publish(&node, "A", json!({ "fasti:from": "2092-01-01", "limit": 70 }));
    let compare =
        |query: &str| common::json(&node, &format!("GET /v1/policies/A/compare?{query}"), "");
    let values = |query: &str| {
        let list = compare(&format!("{query}&values=true")).json();
        assert_eq!(lines(&list).len(), 1, "{list}");
        json!([
            list["effects"][0]["from"],
            list["effects"][0]["until"],
            list["effects"][0]["values"]
        ])
    };
    let edit = format!("entry={}", amended["entry"].as_str().unwrap());
    for query in [edit.as_str(), "amendment=2090-01-01"] {
        assert_eq!(values(query), json!(["2090-01-01", null, [old, new]]));
        assert!(compare(query).json()["effects"][0]["values"].is_null());
    }
    assert_eq!(values("only=%5B%222091-01-01/limit%22%5D"), json!(["2091-01-01", null, [50, 60]]));
    let rejection = json!({ "reason": "Too much", "only": ["2092-01-01"] });
    let rejected = send(&node, "POST /v1/policies/A/reject", &rejection).json();
    let entry = rejected["rejected"][0]["by"]["entry"].as_str().unwrap();
    assert_eq!(values(&format!("entry={entry}")), json!(["2092-01-01", null, [50, 70]]));
    for (query, status) in [
        ("amendment=2091-01-01", 404),
        ("only=%5B%22title%22%5D", 404),
        ("only=title", 400),
        ("entry=1", 400),
        ("amendment=2090-01-01&from=1", 400),
    ] {
        assert_eq!(compare(query).status, status, "{query}");
    }
}

#[test]
fn lists_have_every_due_date_and_a_correction_keeps_its_sign_offs() {
    let node = start();
    publish(&node, "A", json!({ "fasti:implement_by": "2080-01-01" }));
    send(&node, "POST /v1/policies/A/sign-off", &json!({}));
    publish(&node, "A", json!({ "limit": 51 }));
    let report = get(&node, "/v1/report?format=text").text;
    let report = Vec::from_iter(report.split_whitespace()).join(" ");
    assert!(
        report.contains("0 signed off and 1 on an earlier version that still counts"),
        "{report}"
    );

    publish(
        &node,
        "A",
        json!({ "fasti:from": "2090-02-01", "limit": 60, "fasti:implement_by": "2090-01-15" }),
    );
    let row = &get(&node, "/v1/report/overview").json()["policies"][0];
    assert_eq!(row["amendments"], json!(["2090-02-01"]));
    assert_eq!(row["sign_off_days"], json!(["2080-01-01", "2090-01-15"]));
    let spans = get(&node, "/v1/policy-spans?from=2090-01-01&to=2090-01-15").json();
    let due = &spans["sign_offs"];
    assert_eq!(
        json!([due[0]["policy"], due[0]["request"], due[0]["due"], due[1]]),
        json!(["A", "2090-02-01", "2090-01-15", null])
    );
}

#[test]
fn a_revoked_policy_keeps_its_past_until_a_successor_replaces_it() {
    let node = start();
    let standing = || get(&node, "/v1/policies/A/terms?on=2021-06-01").json()["standing"].take();
    send(&node, "POST /v1/policies/A/revoke", &json!({}));
    send(&node, "POST /v1/policies/A/propose", &json!({}));
    assert_eq!(standing(), "in_force");

    publish(&node, "B", json!({ "start_date": "2021-01-01" }));
    let approval =
        send(&node, "POST /v1/policies/B/approve", &json!({ "supersedes": ["A"] })).json();
    assert_eq!(standing(), "superseded");
    assert!(
        lines(&approval).iter().any(|line| line.ends_with("in force -> superseded")),
        "{approval}"
    );
}

#[test]
fn restoring_one_form_of_the_first_day_restores_the_other() {
    for field in ["start", "fasti:policy/start"] {
        let node = start();
        let first = get(&node, "/v1/events/policy-A/history").json()["edits"][0]["entry"].take();
        publish(&node, "A", json!({ "start_date": "2020-02-01" }));
        send(
            &node,
            "POST /v1/events/policy-A/restore",
            &json!({ "as_of": first, "fields": [field] }),
        );
        let event = get(&node, "/v1/events/policy-A").json();
        assert_eq!(event["start"], "2020-01-01T00:00:00", "{field}");
        assert_eq!(event["fasti:policy"]["start"], "2020-01-01", "{field}");
    }
}
