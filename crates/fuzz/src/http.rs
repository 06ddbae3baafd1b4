//! Fuzzes the HTTP API, with a real core behind it.

use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::http::{HeaderName, HeaderValue, Method, Request, Uri};
use fasti_api::internal::EngineEnd;
use fasti_api::{Guard, Handle, SignOn, testing};
use serde_json::Value;

use crate::network::{Network, office, signer};
use crate::node::{Node, assert_same};

const TOKEN: &str = "token";

/// The separator of requests: ASCII's record separator.
const BETWEEN: u8 = 0x1e;

/// The limit on requests: enough to write an event, change it and read it.
const REQUESTS_MAX: usize = 4;

/// The input has requests with lines that end in a line feed: `PUT /v1/events/a`, headers, an empty line and the body.
pub(crate) fn http(bytes: &[u8]) {
    let network = Network::get();
    let requests = bytes.split(|byte| *byte == BETWEEN).filter_map(request);
    let requests: Vec<_> = requests.take(REQUESTS_MAX).collect();
    if requests.is_empty() {
        return;
    }
    let mut founder = Node::open(network.id, signer(1).clone(), network.disk.clone(), None)
        .expect("opens as it was stored");
    for request in requests {
        answer(&mut founder, request);
    }
    let shown = founder.shown();
    assert_eq!(shown["rejected"], 0, "a caller's edit counts for nothing");
    founder.reopen();
    assert_same(&founder.shown(), &shown, "opened again, it is something else");
}

fn request(bytes: &[u8]) -> Option<Request<Body>> {
    let mut rest = bytes;
    let mut line = || {
        let (line, after) = rest.split_at(rest.iter().position(|byte| *byte == b'\n')?);
        rest = &after[1..];
        Some(line)
    };
    let mut first = line()?.splitn(2, |byte| *byte == b' ');
    let mut request = Request::new(Body::empty());
    *request.method_mut() = Method::from_bytes(first.next()?).ok()?;
    *request.uri_mut() = Uri::try_from(first.next()?).ok()?;
    let headers = request.headers_mut();
    headers.insert("authorization", HeaderValue::from_static("Bearer token"));
    headers.insert("host", HeaderValue::from_static("localhost"));
    while let Some(header) = line().filter(|header| !header.is_empty()) {
        let (name, value) = header.split_at(header.iter().position(|byte| *byte == b':')?);
        let name = HeaderName::from_bytes(name).ok()?;
        headers.append(name, HeaderValue::from_bytes(value[1..].trim_ascii()).ok()?);
    }
    *request.body_mut() = Body::from(rest.to_vec());
    Some(request)
}

/// Serves a request, and checks that the response is no server error and has valid JSON if it claims to.
fn answer(node: &mut Node, request: Request<Body>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let asked = format!("{request:?}");
    let services = testing::services(office(1), Arc::clone(&node.disk));
    let (head, body) = runtime.expect("a runtime").block_on(async {
        let (handle, EngineEnd { mut commands, appended }) = Handle::new(services);
        let answer = async {
            let guard = Guard {
                token: TOKEN.into(),
                tls: None,
                names: Vec::new(),
                behind_proxy: false,
                sign_on: SignOn::default(),
                zone: "UTC".into(),
            };
            let answer = fasti_api::respond(handle, guard, request).await;
            let response = answer.expect("users that can be read");
            let (head, body) = response.into_parts();
            let body = to_bytes(body, usize::MAX).await.expect("a body");
            (head, body)
        };
        let core = async {
            while let Some(request) = commands.recv().await {
                let _ = request.reply.send(node.call(request.call));
            }
            std::future::pending().await
        };
        let _appended = appended;
        tokio::select! {
            biased;
            answer = answer => answer,
            never = core => never,
        }
    });
    assert!(!head.status.is_server_error(), "{head:?} {body:?} to {asked}");
    let content_type = head.headers.get("content-type").map(HeaderValue::as_bytes);
    if content_type.is_some_and(|media_type| media_type.ends_with(b"json")) {
        serde_json::from_slice::<Value>(&body).expect("JSON, as it says");
    }
}
