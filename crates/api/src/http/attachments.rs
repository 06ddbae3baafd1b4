//! Leaves the content of inline attachments out of a JSON response, on `Prefer: omit-attachments`.
//!
//! The web UI asks for this when it reads lists, which would otherwise carry every policy's documents.
//! Lists are streamed, so this filters bytes instead of parsing them.

use axum::body::Body;
use axum::extract::Request;
use axum::http::{Method, header};
use axum::middleware::Next;
use axum::response::Response;
use futures::TryStreamExt as _;

use crate::http::body;
use crate::http::json::JSON;

/// Quotes inside JSON strings are escaped, so this cannot match a user's text.
const START: &[u8] = br#""href":"data:"#;

pub(crate) async fn omit_on_request(request: Request, next: Next) -> Response {
    let is_requested = request.method() == Method::GET
        && request.headers().get("prefer").is_some_and(|value| value == "omit-attachments");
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
    Copying { matched: usize },
    Skipping { is_escaped: bool },
}

impl Filter {
    fn apply(&mut self, chunk: &[u8]) -> Vec<u8> {
        chunk.iter().copied().filter(|byte| self.keeps(*byte)).collect()
    }

    fn keeps(&mut self, byte: u8) -> bool {
        match *self {
            Self::Copying { matched } => {
                let matched =
                    if byte == START[matched] { matched + 1 } else { usize::from(byte == b'"') };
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
