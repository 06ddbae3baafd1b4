//! Leaves the content of policies' documents out of a list, on `Prefer: omit-attachments`.
//!
//! The web UI asks for this, because its lists would otherwise carry every policy's documents. Other events stay whole,
//! because it copies and moves their occurrences from what it has listed.

use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderMap, header};
use axum::middleware::Next;
use axum::response::Response;
use fasti_events::policy_terms::Policy;
use fasti_model::command::EventText;
use futures::TryStreamExt as _;
use serde_json::{Value, json};

use crate::http::body;
use crate::http::json::JSON;

/// The start of a data URL in a link. Quotes inside JSON strings are escaped, so this cannot match inside a value. It does match
/// any other member whose name is `href` or ends in `"href`, such as a custom field, and [`Filter`] shortens those too.
const START: &str = r#""href":"data:"#;

pub(crate) fn is_omission_requested(headers: &HeaderMap) -> bool {
    super::prefer::has(headers, "omit-attachments")
}

/// Shortens the data URLs in a policy's own links. Those of its overrides stay.
pub(crate) fn omit_documents(text: &mut EventText) {
    if !text.as_str().contains(START) {
        return;
    }
    let mut event = text.object();
    if Policy::of(&event).is_none() {
        return;
    }
    let links = event.get_mut("links").and_then(Value::as_object_mut);
    for link in links.into_iter().flat_map(serde_json::Map::values_mut) {
        if link["href"].as_str().is_some_and(|href| href.starts_with("data:")) {
            link["href"] = json!("data:");
        }
    }
    *text = event.into();
}

/// For the list of policies and the report. They are streamed, so this filters bytes instead of parsing them.
pub(crate) async fn omit_on_request(request: Request, next: Next) -> Response {
    let is_requested = matches!(request.uri().path(), "/v1/policies" | "/v1/report")
        && is_omission_requested(request.headers());
    let mut response = next.run(request).await;
    if !is_requested || body::media_type(response.headers()) != JSON {
        return response;
    }
    response.headers_mut().remove(header::CONTENT_LENGTH);
    let mut filter = Filter::Copying { matched: 0 };
    response.map(|body| {
        Body::from_stream(body.into_data_stream().map_ok(move |chunk| filter.apply(&chunk)))
    })
}

/// Shortens each `href` that is a data URL to `data:`.
#[derive(Clone, Copy)]
enum Filter {
    /// Passes bytes through. The last `matched` of them are the beginning of [`START`].
    Copying { matched: usize },
    /// Drops a data URL's bytes up to its closing quote. `is_escaped` is set after a backslash.
    Skipping { is_escaped: bool },
}

impl Filter {
    fn apply(&mut self, chunk: &[u8]) -> Vec<u8> {
        chunk.iter().copied().filter(|byte| self.keeps(*byte)).collect()
    }

    fn keeps(&mut self, byte: u8) -> bool {
        match *self {
            Self::Copying { matched } => {
                let matched = if byte == START.as_bytes()[matched] {
                    matched + 1
                } else {
                    // A quote may begin a new match.
                    usize::from(byte == b'"')
                };
                *self = match matched == START.len() {
                    true => Self::Skipping { is_escaped: false },
                    false => Self::Copying { matched },
                };
                true
            }
            Self::Skipping { is_escaped: false } if byte == b'"' => {
                *self = Self::Copying { matched: 0 };
                true
            }
            Self::Skipping { is_escaped } => {
                *self = Self::Skipping { is_escaped: !is_escaped && byte == b'\\' };
                false
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_data_urls_are_shortened_wherever_the_chunks_end() {
        let event = |first: &str, second: &str| {
            let links = [first, "https://example.org", second].map(|href| json!({ "href": href }));
            json!({ "links": links, "title": r#""href":"data:text""#, "text": "data:,text" })
        };
        let text = event("data:text/plain;base64,QQ==", r#"data:,"\"#).to_string();
        for size in 1..=text.len() {
            let mut filter = Filter::Copying { matched: 0 };
            let chunks = text.as_bytes().chunks(size);
            let short: Vec<u8> = chunks.flat_map(|chunk| filter.apply(chunk)).collect();
            assert_eq!(serde_json::from_slice::<Value>(&short).unwrap(), event("data:", "data:"));
        }
    }
}
