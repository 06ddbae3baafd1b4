//! Recognizes a response that is a whole web page or a calendar. It comes from a gateway's sign-in form, a catch-all route or a
//! feed, and not from a receiver.
//!
//! The media type alone does not show that: Flask serves a receiver's plain "ok" as `text/html`.

use fasti_outbound::http::Answer;
use hyper::header::CONTENT_TYPE;

/// The tags with which a page begins. HTML lets it omit `html`, `head` and `body`. A fragment such as `<p>thanks</p>` is no page.
const PAGE_TAGS: [&str; 12] = [
    "!doctype html",
    "html",
    "head",
    "body",
    "title",
    "meta",
    "link",
    "style",
    "script",
    "form",
    "frameset",
    "iframe",
];

/// The delimiters of comments and XML declarations, which can precede the first tag.
const PROLOGS: [(&str, &str); 2] = [("<!--", "-->"), ("<?", ">")];

/// Only the start of the body matters, so it may be truncated.
pub(super) fn is_document(answer: &Answer) -> bool {
    let media_type = answer.headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let media_type = media_type.unwrap_or_default().to_ascii_lowercase();
    let text = normalized(&answer.body);

    let is_calendar =
        media_type.starts_with("text/calendar") || text.starts_with("begin:vcalendar");
    // PHP, for example, prints its warnings before the page. A receiver's JSON may quote a page.
    let is_json = text.starts_with(['{', '[', '"']);
    let has_later_page = media_type.starts_with("text/html") && !is_json && text.contains("<html");
    is_calendar || begins_page(&text) || has_later_page
}

/// The body's ASCII characters in lowercase, with single spaces. That drops a byte order mark, and the zeros of UTF-16.
fn normalized(body: &[u8]) -> String {
    let ascii = body.iter().filter(|byte| byte.is_ascii() && **byte != 0);
    let text: String = ascii.map(|byte| char::from(byte.to_ascii_lowercase())).collect();
    text.split_ascii_whitespace().collect::<Vec<_>>().join(" ")
}

fn begins_page(mut text: &str) -> bool {
    while let Some((_, end)) = PROLOGS.iter().find(|(start, _)| text.starts_with(start)) {
        // Only a page has a comment that is longer than the limit on a response.
        let Some((_, rest)) = text.split_once(end) else { return true };
        text = rest.trim_start();
    }

    let Some(tag) = text.strip_prefix('<') else { return false };
    let mut endings = PAGE_TAGS.iter().filter_map(|name| tag.strip_prefix(name));
    endings.any(|rest| rest.starts_with([' ', '>', '/']))
}
