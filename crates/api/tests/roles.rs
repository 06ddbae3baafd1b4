//! Every route and CalDAV method, with every user role.
//!
//! The required roles come from the OpenAPI description and the manual. Unit tests compare both with the route table.

use data_encoding::BASE64;
use fasti_base::person::PersonRole;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

const ROLES: [PersonRole; 5] = [
    PersonRole::Reader,
    PersonRole::Staff,
    PersonRole::Editor,
    PersonRole::Approver,
    PersonRole::Operator,
];

/// Each route's method, path and required role.
fn routes(description: &Value) -> Vec<(String, &str, Option<PersonRole>)> {
    let mut routes = Vec::new();
    for (path, operations) in description["paths"].as_object().unwrap() {
        for (method, operation) in operations.as_object().unwrap() {
            let name = &operation["security"][1]["password"][0];
            let role = ROLES.into_iter().find(|role| json!(role) == *name);
            routes.push((method.to_uppercase(), path.as_str(), role));
        }
    }
    routes
}

/// Each CalDAV method and its required role, from the last column of the manual's table of roles.
fn caldav_methods() -> Vec<(&'static str, PersonRole)> {
    let manual = include_str!("../../../docs/security.md");
    let mut methods = Vec::new();
    for role in ROLES {
        let start = format!("| {} |", json!(role).as_str().unwrap());
        for row in manual.lines().filter(|line| line.starts_with(&start)) {
            let names = row.rsplit('|').nth(1).unwrap().split_whitespace();
            methods.extend(names.map(|name| (name.trim_end_matches(','), role)));
        }
    }
    assert!(methods.len() >= 13, "{methods:?}");
    methods
}

struct Asking {
    node: TestNode,
    agent: ureq::Agent,
}

fn json_of(answer: &mut ureq::http::Response<ureq::Body>) -> Value {
    let text = answer.body_mut().read_to_string().unwrap();
    serde_json::from_str(&text).unwrap_or_default()
}

impl Asking {
    /// The status, and the problem if there is one. Most requests are about nothing that is there: what matters is whether
    /// they get so far.
    fn ask(&self, method: &str, path: &str, authorization: &str, body: &str) -> (u16, String) {
        let request = ureq::http::Request::builder()
            .method(method)
            .uri(format!("http://{}{}", self.node.address, path.replace(['{', '}', '*'], "")))
            .header("authorization", authorization)
            .header("content-type", "application/json")
            .body(body.to_owned())
            .unwrap();
        let mut answer = self.agent.run(request).unwrap();
        let status = answer.status().as_u16();
        let is_problem = status >= 400 && method != "HEAD";
        let text =
            if is_problem { answer.body_mut().read_to_string().unwrap() } else { String::new() };
        let problem: Value = serde_json::from_str(&text).unwrap_or_default();
        (status, problem["type"].as_str().unwrap_or(&text).to_owned())
    }
}

/// All of the table in every role, and as a stranger. What takes an approver or an operator, and what is refused, leaves one
/// record each.
#[test]
fn who_lacks_the_role_that_the_table_names_is_refused_and_nobody_else() {
    let agent = ureq::config::Config::builder()
        .http_status_as_error(false)
        .allow_non_standard_methods(true)
        .build();
    let asking = Asking { node: TestNode::start(), agent: agent.into() };
    let token = format!("Bearer {}", TestNode::TOKEN);
    let people = ROLES.map(|role| {
        let name = json!(role).as_str().unwrap().to_owned();
        let body = json!({ "name": name, "role": role }).to_string();
        let request = ureq::http::Request::post(format!("http://{}/v1/users", asking.node.address))
            .header("authorization", &token)
            .header("content-type", "application/json")
            .body(body)
            .unwrap();
        let answer = json_of(&mut asking.agent.run(request).unwrap());
        let password = answer["password"].as_str().unwrap();
        (role, format!("Basic {}", BASE64.encode(format!("{name}:{password}").as_bytes())))
    });
    let description: Value = serde_json::from_str(fasti_api::openapi_description()).unwrap();
    let of_apps = caldav_methods().into_iter().flat_map(|(method, role)| {
        ["/dav/", "/dav/calendars/default/a.ics", "/principals/"]
            .map(|path| (method.to_owned(), path, Some(role)))
    });
    asking.node.audited();
    for (method, path, needed) in routes(&description).into_iter().chain(of_apps) {
        let (stranger, _) = asking.ask(&method, path, "", "");
        assert_eq!(stranger == 401, needed.is_some(), "a stranger: {method} {path}: {stranger}");
        for (role, authorization) in &people {
            let (status, problem) = asking.ask(&method, path, authorization, "");
            let is_refused = ["editor", "approver", "operator"]
                .iter()
                .any(|it| problem.ends_with(&format!(":{it}-only")))
                || problem.contains("need-privileges");
            let lacks = needed.is_some_and(|needed| *role < needed);
            assert_eq!(is_refused, lacks, "{role:?}: {method} {path}: {status} {problem}");
            let mut records = asking.node.audited();
            // A public route's placeholder is a wrong secret, and enough of those reach the rate limit.
            records.retain(|record| needed.is_some() || record.status != 429);
            // Links are for who has no name, and app passwords are made by who signed on.
            let is_turned_away =
                lacks || path == "/v1/session/link" || path.starts_with("/v1/passwords");
            let adds_feed =
                method == "POST" && ["/v1/me/feed", "/v1/automerge/urls"].contains(&path);
            let is_of_note = is_turned_away
                || needed >= Some(PersonRole::Approver)
                || adds_feed
                || path == "/v1/export/policies";
            assert_eq!(records.len(), usize::from(is_of_note), "{method} {path}: {records:?}");
            for record in records {
                assert_eq!(record.refused.is_some(), is_turned_away, "{record:?}");
                assert_eq!((record.role, record.status), (Some(*role), status), "{record:?}");
            }
        }
    }
}
