//! A signed-in user, or the node's token.

use data_encoding::BASE64;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use super::{Got, send};

pub(crate) struct User<'a> {
    pub(crate) node: &'a TestNode,
    pub(crate) authorization: String,
}

impl<'a> User<'a> {
    pub(crate) fn office(node: &'a TestNode) -> Self {
        Self { node, authorization: format!("Bearer {}", TestNode::TOKEN) }
    }

    pub(crate) fn add(&self, name: &str, role: &str) -> Self {
        let user = self.ok("POST /v1/users", json!({ "name": name, "role": role }));
        let login = format!("{name}:{}", user["password"].as_str().unwrap());
        Self {
            node: self.node,
            authorization: format!("Basic {}", BASE64.encode(login.as_bytes())),
        }
    }

    pub(crate) fn send(&self, request: &str, body: Value) -> Got {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        self.request(request, &[("content-type", "application/json")], &body)
    }

    pub(crate) fn request(&self, request: &str, headers: &[(&str, &str)], body: &str) -> Got {
        let headers = [&[("authorization", &*self.authorization)], headers].concat();
        send(self.node, request, &headers, body)
    }

    #[track_caller]
    pub(crate) fn ok(&self, request: &str, body: Value) -> Value {
        let got = self.send(request, body);
        assert!(got.status < 300, "{request}: {}", got.text);
        if got.status == 204 { Value::Null } else { got.json() }
    }

    #[track_caller]
    pub(crate) fn get(&self, path: &str) -> Value {
        self.ok(&format!("GET {path}"), Value::Null)
    }

    pub(crate) fn publish(&self, id: &str, payload: Value) {
        self.ok("POST /v1/publish", publication(id, payload));
    }

    /// Publishes a value that this user has sent before, and means to revert the changes since.
    pub(crate) fn publish_again(&self, id: &str, payload: Value) {
        self.ok("POST /v1/publish?confirm=true", publication(id, payload));
    }

    pub(crate) fn first(&self) -> Value {
        self.ok("GET /v1/duties", Value::Null)["duties"][0].clone()
    }

    /// Reads one duty per page, so that every test also covers the cursor.
    pub(crate) fn duties(&self) -> String {
        let (mut all, mut next) = (Vec::new(), Some(String::new()));
        while let Some(after) = next {
            let page = self.ok(&format!("GET /v1/duties?limit=1&after={after}"), Value::Null);
            for duty in page["duties"].as_array().unwrap() {
                all.push(format!("{} {}", duty["kind"], duty["subject"]).replace('"', ""));
            }
            next = page["next"].as_str().map(str::to_owned);
        }
        all.join(", ")
    }
}

fn publication(id: &str, mut payload: Value) -> Value {
    let kind = if payload["start_date"].is_null() { "policy_update" } else { "policy_start" };
    payload["policy_id"] = json!(id);
    json!({ "type": kind, "payload": payload })
}
