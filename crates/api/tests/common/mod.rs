//! A client over real HTTP, which holds each answer against the API's description.

pub(crate) mod description;
pub(crate) mod socket;
pub(crate) mod user;

use fasti_test_node::TestNode;
use serde_json::Value;
use ureq::Agent;
use ureq::http::{HeaderMap, Request};

/// An answer.
pub(crate) struct Got {
    pub(crate) status: u16,
    pub(crate) headers: HeaderMap,
    pub(crate) text: String,
}

impl Got {
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_else(|_| panic!("no JSON: {}", self.text))
    }

    pub(crate) fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().unwrap())
    }

    /// Checks that it is a problem document that says these words.
    #[track_caller]
    pub(crate) fn assert_problem(&self, status: u16, name: &str, words: &str) {
        assert_eq!(self.status, status, "{}", self.text);
        assert_eq!(self.header("content-type"), "application/problem+json");
        let problem = self.json();
        assert_eq!(problem["type"], format!("urn:fasti:problem:{name}"));
        assert_eq!(problem["status"], status);
        assert!(problem["title"].is_string());
        let hint = problem["hint"].as_str().unwrap_or_default();
        let text = format!("{}; {hint}", problem["detail"].as_str().unwrap());
        assert!(text.contains(words), "{problem}");
    }
}

pub(crate) fn agent() -> Agent {
    let config = ureq::config::Config::builder().http_status_as_error(false).proxy(None);
    // An unoptimized build takes milliseconds to zero the default buffers, for every connection.
    let config = config.input_buffer_size(16 << 10).output_buffer_size(16 << 10);
    config.allow_non_standard_methods(true).build().into()
}

/// `request` is a method and a path; the token is sent unless `headers` have an `authorization`.
#[track_caller]
pub(crate) fn send(node: &TestNode, request: &str, headers: &[(&str, &str)], body: &str) -> Got {
    if headers.iter().any(|(name, _)| *name == "authorization") {
        return ask(node, request, headers, body);
    }
    let token = format!("Bearer {}", TestNode::TOKEN);
    ask(node, request, &[&[("authorization", &*token)], headers].concat(), body)
}

/// The same without any credentials but those given.
#[track_caller]
pub(crate) fn ask(node: &TestNode, request: &str, headers: &[(&str, &str)], body: &str) -> Got {
    let (method, path) = request.split_once(' ').unwrap();
    let mut request =
        Request::builder().method(method).uri(format!("http://{}{path}", node.address));
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let mut response = agent().run(request.body(body.to_owned()).unwrap()).unwrap();
    let text = match response.body_mut().read_to_vec().unwrap() {
        // Workbooks and Automerge documents are not text.
        bytes if bytes.starts_with(b"PK") || response.headers().contains_key("fasti-document") => {
            String::from_utf8_lossy(&bytes).into_owned()
        }
        bytes => String::from_utf8(bytes).unwrap(),
    };
    let got = Got { status: response.status().as_u16(), headers: response.headers().clone(), text };
    description::check(method, path, &got);
    got
}

#[track_caller]
pub(crate) fn json(node: &TestNode, request: &str, body: &str) -> Got {
    send(node, request, &[("content-type", "application/json")], body)
}
