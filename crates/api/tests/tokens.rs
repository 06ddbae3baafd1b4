//! Named tokens, and the audit records about tokens and users.

use data_encoding::BASE64;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{self, Got};

struct Caller<'a>(&'a TestNode, String);

impl<'a> Caller<'a> {
    fn operator(node: &'a TestNode) -> Self {
        Self(node, format!("Bearer {}", TestNode::TOKEN))
    }

    #[track_caller]
    fn send(&self, request: &str, body: &Value) -> Got {
        let headers = [
            ("authorization", &*self.1),
            ("content-type", "application/json"),
            ("sec-fetch-site", "same-origin"),
        ];
        common::ask(
            self.0,
            request,
            &headers,
            &if body.is_null() { String::new() } else { body.to_string() },
        )
    }

    #[track_caller]
    fn ok(&self, request: &str, body: &Value) -> Value {
        let got = self.send(request, body);
        assert!(got.status < 300, "{request}: {}", got.text);
        serde_json::from_str(&got.text).unwrap_or(Value::String(got.text))
    }

    #[track_caller]
    fn call(&self, request: &str) -> Value {
        self.ok(request, &Value::Null)
    }

    fn status(&self, request: &str) -> u16 {
        self.send(request, &Value::Null).status
    }

    fn token(&self, name: &str, scope: &str, ttl_s: Option<u32>) -> Self {
        let added =
            self.ok("POST /v1/tokens", &json!({ "name": name, "scope": scope, "ttl_s": ttl_s }));
        Self(self.0, format!("Bearer {}", added["token"].as_str().unwrap()))
    }

    fn user(&self, name: &str) -> Self {
        let added = self.ok("POST /v1/users", &json!({ "name": name, "role": "approver" }));
        let credentials = format!("{name}:{}", added["password"].as_str().unwrap());
        Self(self.0, format!("Basic {}", BASE64.encode(credentials.as_bytes())))
    }

    #[track_caller]
    fn publish(&self, mut payload: Value) -> Value {
        let kind = if payload["start_date"].is_null() { "policy_update" } else { "policy_start" };
        payload["policy_id"] = json!("P");
        self.ok("POST /v1/publish", &json!({ "type": kind, "payload": payload }))
    }

    fn add_private_events(&self) {
        for privacy in ["private", "secret"] {
            let event = json!({ "title": "Interview", "start": "2090-01-02T09:00:00", "duration": "PT1H", "privacy": privacy });
            self.ok(&format!("PUT /v1/events/{privacy}"), &event);
        }
    }
}

const APPROVE: &str = "POST /v1/policies/P/approve";
const READS: [&str; 4] = [
    "GET /v1/events",
    "GET /v1/events?expand=true&from=2090-01-01&to=2090-01-03",
    "GET /v1/search?words=interview",
    "GET /v1/events/private",
];

#[track_caller]
fn assert_audited(node: &TestNode, person: Option<&str>, words: &str) {
    let records = node.audited();
    let last = records.last().unwrap();
    assert!(last.person.as_deref() == person && last.did.contains(words), "{records:?}");
}

#[test]
fn bad_tokens_are_refused_and_no_token_opens_a_session() {
    let node = TestNode::start();
    let operator = Caller::operator(&node);
    let crm = operator.token("crm", "integration", None);
    for (name, ttl_s, status) in [("crm", 1, 409), ("", 1, 422), ("a:b", 1, 422), ("new", 0, 422)] {
        let body = json!({ "name": name, "scope": "read", "ttl_s": ttl_s });
        assert_eq!(operator.send("POST /v1/tokens", &body).status, status, "{body}");
    }
    assert_eq!(operator.status("DELETE /v1/tokens/new"), 404);
    assert_eq!(
        crm.send("POST /v1/session", &json!({ "token": crm.1.strip_prefix("Bearer ") })).status,
        401
    );
}

#[test]
fn revocation_and_expiry_end_streams() {
    let node = TestNode::start();
    let operator = Caller::operator(&node);
    for ttl_s in [None, Some(3)] {
        let token = operator.token("board", "read", ttl_s);
        let request = common::agent().get(format!("http://{}/v1/stream", node.address));
        let mut stream = request.header("authorization", &token.1).call().unwrap();
        assert_eq!(stream.status(), 200);
        if ttl_s.is_none() {
            operator.call("DELETE /v1/tokens/board");
        }
        stream.body_mut().read_to_string().unwrap();
        assert_eq!(token.status("GET /v1/events"), 401);
    }
    assert_audited(&node, Some("token:board"), "failed to authenticate");
}

#[test]
fn an_integration_is_named_and_counts_as_the_node_token_for_four_eyes() {
    let node = TestNode::start();
    let operator = Caller::operator(&node);
    let crm = operator.token("crm", "integration", None);
    crm.publish(json!({ "start_date": "2024-04-01" }));
    assert_audited(&node, Some("token:crm"), "policy-P");
    assert!(crm.call("GET /v1/events/policy-P/history").to_string().contains("token:crm"));
    crm.call("POST /v1/policies/P/sign-off");
    assert_eq!(operator.status(APPROVE), 403);
    operator.user("ann").call(APPROVE);
    assert_eq!(crm.publish(json!({ "limit": 2 }))["pending"], true);
}

#[test]
fn a_publisher_adopts_only_its_own_fields() {
    for is_created_by_publisher in [true, false] {
        let node = TestNode::start();
        let operator = Caller::operator(&node);
        let (core, ann) = (operator.token("core", "publisher", None), operator.user("ann"));
        let creator = if is_created_by_publisher { &core } else { &ann };
        creator.publish(json!({ "start_date": "2024-04-01", "limit": "limit-1", "fee": "fee-1" }));
        operator.ok("PATCH /v1/policy-settings", &json!({ "require_approval": true }));
        ann.publish(json!({ "fee": "fee-2" }));
        let is_approved =
            |value: &str| core.call("GET /v1/policies/P")["approved"].to_string().contains(value);
        assert!(core.publish(json!({ "limit": "limit-2" }))["pending"].is_null());
        core.publish(json!({ "limit": "limit-3", "fasti:from": "2090-01-01" }));
        assert_eq!(
            ["limit-2", "limit-3", "fee-1", "fee-2"].map(is_approved),
            [true, true, true, false]
        );
        assert!(
            core.call("GET /v1/report?format=text").to_string().contains("publisher token core")
        );
        assert_eq!(ann.status(APPROVE), 403);
        operator.call(APPROVE);
        assert_eq!(["limit-2", "limit-3", "fee-2"].map(is_approved), [true; 3]);

        core.publish(json!({ "limit": "limit-4" }));
        assert_eq!(core.call("GET /v1/policies/P")["changed"], false);
        let entries = core.call("GET /v1/status")["entries"].clone();
        core.publish(json!({ "limit": "limit-4" }));
        assert_eq!(core.call("GET /v1/status")["entries"], entries);
    }
}

#[test]
fn a_publisher_leaves_drafts_proposals_and_withdrawals_to_approvers() {
    let node = TestNode::start();
    let operator = Caller::operator(&node);
    let (core, ann) = (operator.token("core", "publisher", None), operator.user("ann"));
    operator.publish(json!({ "start_date": "2024-04-01", "fasti:review": "draft" }));
    assert_eq!(core.publish(json!({ "limit": 1 }))["pending"], true);
    ann.call(&format!("{APPROVE}?confirm=true"));
    assert_eq!(core.publish(json!({ "limit": 2, "fasti:review": "proposal" }))["pending"], true);
    assert_eq!(operator.status(APPROVE), 403);
    ann.call("POST /v1/policies/P/revoke");
    assert_eq!(core.publish(json!({ "limit": 3 }))["pending"], true);
}

#[test]
fn tokens_read_no_private_events_and_the_node_token_is_audited() {
    let node = TestNode::start();
    let operator = Caller::operator(&node);
    operator.user("ann").add_private_events();
    let namesake = operator.token("ann", "read", None);
    for visibility in ["user", "office"] {
        operator.ok("PUT /v1/privacy", &json!({ "visibility": visibility }));
        assert_eq!(namesake.status("GET /v1/events/secret"), 404);
        for request in READS {
            assert!(!namesake.call(request).to_string().contains("Interview"), "{request}");
            let request = match request {
                "GET /v1/events/private" => request.to_owned(),
                list if list.contains('?') => format!("{list}&include_private=true"),
                list => format!("{list}?include_private=true"),
            };
            assert!(operator.call(&request).to_string().contains("Interview"), "{request}");
            assert_audited(&node, None, "read private events");
        }
    }
    operator.ok("PATCH /v1/events/secret", &json!({ "title": "Other" }));
    assert_audited(&node, None, r#"changed private events ["secret"]"#);
    operator.call("DELETE /v1/events/secret");
    assert_audited(&node, None, r#"deleted private events ["secret"]"#);
    operator.status("DELETE /dav/calendars/default/secret.ics");
    assert_eq!(node.audited()[0].request, "DELETE /dav/calendars/default/secret.ics");
}

#[test]
fn records_name_roles_and_accounts_and_only_operators_see_hold_reasons() {
    let node = TestNode::start();
    let operator = Caller::operator(&node);
    let ann = operator.user("ann");
    assert_audited(&node, None, "approver");
    operator.ok("POST /v1/invite", &json!({ "name": "Reno", "roles": ["admin"] }));
    assert_audited(&node, None, "admin");
    for (name, recorded) in [("ann", Some("ann")), ("a-mistyped-password", None)] {
        Caller(&node, String::new())
            .send("POST /v1/session", &json!({ "name": name, "password": "wrong" }));
        assert_audited(&node, recorded, "");
        let basic = BASE64.encode(format!("{name}:wrong").as_bytes());
        Caller(&node, format!("Basic {basic}")).status("GET /v1/events");
        assert_audited(&node, recorded, "");
    }
    operator.ok("PUT /v1/retention", &json!({ "calendar": "default", "hold": "case 12" }));
    assert_eq!(
        [operator, ann].map(|caller| caller.call("GET /v1/status").to_string().contains("case 12")),
        [true, false]
    );
}

/// The description lists the whole route table, and the guide states the intent. A route that the guide omits must be closed.
#[test]
fn every_scope_opens_exactly_its_documented_routes() {
    let node = TestNode::start();
    let operator = Caller::operator(&node);
    let description: Value = serde_json::from_str(fasti_api::openapi_description()).unwrap();
    let (_, table) = include_str!("../../../docs/tokens.md").split_once("## Routes").unwrap();
    let mut routes: Vec<(String, &str)> = Vec::new();
    for (path, operations) in description["paths"].as_object().unwrap() {
        for (method, operation) in operations.as_object().unwrap() {
            if operation["security"][0]["token"].is_array() {
                routes.push((method.to_uppercase(), path));
            }
        }
    }
    for method in
        ["OPTIONS", "GET", "PUT", "DELETE", "MOVE", "POST", "PROPFIND", "REPORT", "MKCALENDAR"]
    {
        routes.extend(
            ["/dav/calendars/default/a.ics", "/principals/"].map(|path| (method.to_owned(), path)),
        );
    }
    for scope in ["read", "metrics", "integration", "publisher"] {
        let token = operator.token(scope, scope, None);
        let rows: String =
            table.lines().filter(|row| row.contains(&format!("`{scope}`"))).collect();
        let mut opened = 0;
        for (method, path) in &routes {
            let request = ureq::http::Request::builder()
                .method(method.as_str())
                .uri(format!("http://{}{}", node.address, path.replace(['{', '}'], "")))
                .header("authorization", &token.1);
            let status = common::agent()
                .run(request.body(String::new()).unwrap())
                .unwrap()
                .status()
                .as_u16();
            let is_open = rows.contains(&format!("`{method} {path}`"));
            assert!(
                status != 401 && (status != 403) == is_open,
                "{scope}: {method} {path}: {status}"
            );
            opened += usize::from(is_open);
        }
        assert_eq!(opened, rows.matches(" /").count(), "{scope}");
    }
}

#[test]
fn no_list_gives_a_token_a_draft() {
    let node = TestNode::start();
    let operator = Caller::operator(&node);
    operator.publish(
        json!({ "start_date": "2090-01-01", "title": "Layoffs", "fasti:review": "draft" }),
    );
    let vendor = operator.token("vendor", "integration", None);

    for list in ["/v1/policies", "/v1/report/overview"] {
        let has_draft = |caller: &Caller<'_>| {
            caller.call(&format!("GET {list}")).to_string().contains("Layoffs")
        };
        assert_eq!([has_draft(&operator), has_draft(&vendor)], [true, false], "{list}");
    }
    assert_eq!(vendor.call("GET /v1/policies/P")["title"], "Layoffs");
}

#[test]
fn the_nodes_token_lists_bookings_without_private_titles() {
    let node = TestNode::start();
    let operator = Caller::operator(&node);
    let ann = operator.user("ann");
    operator.ok("POST /v1/resources", &json!({ "name": "Hall" }));
    let event = json!({
        "title": "Interview", "start": "2090-01-02T09:00:00", "duration": "PT1H", "timeZone": "America/Denver", "privacy": "private",
    });
    ann.ok("POST /v1/bookings", &json!({ "resource": "Hall", "event": event }));

    let title =
        |caller: &Caller<'_>| caller.call("GET /v1/bookings")["bookings"][0]["title"].take();
    assert_eq!([title(&ann), title(&operator)], ["Interview", "Busy"]);
}
