//! Explains a CalDAV server's error responses.

use fasti_outbound::error::DeliveryError;
use fasti_outbound::http::Answer;
use hyper::StatusCode;
use roxmltree::Document;

const REASON_CHARS_MAX: usize = 400;

/// Whether an answer names a precondition that failed (RFC 4918, 16).
pub(super) fn names_precondition(answer: &Answer, precondition: &str) -> bool {
    String::from_utf8_lossy(&answer.body).contains(precondition)
}

/// Whether the server found an item invalid. Not every server names the precondition (RFC 4791, section 5.3.2.1).
pub(super) fn rejects_content(answer: &Answer) -> bool {
    match answer.status {
        StatusCode::BAD_REQUEST | StatusCode::UNSUPPORTED_MEDIA_TYPE => true,
        status => status.is_client_error() && names_precondition(answer, "valid-calendar-"),
    }
}

/// An error response with the server's reason, and an explanation if its precondition is a common one.
pub(super) fn refusal(answer: &Answer) -> DeliveryError {
    let known = [
        ("supported-calendar-component", "this calendar does not support this component type"),
        ("valid-calendar-data", "the server rejected the iCalendar data as invalid"),
        ("max-resource-size", "it exceeds the server's size limit"),
        ("quota-not-exceeded", "the server is out of storage"),
        ("need-privileges", "this account does not have permission"),
    ];
    if answer.status == StatusCode::UNAUTHORIZED {
        return answer.error_with("the user name or password is wrong; include both in the URL");
    }
    let explanation = known.iter().find(|(name, _)| names_precondition(answer, name));
    let reason = reason(&String::from_utf8_lossy(&answer.body));
    answer.error_with(match explanation {
        Some((_, words)) => format!("{words} ({reason})"),
        None => reason,
    })
}

/// The failed preconditions and the text of a body. Its markup would fill an error message before the reason begins.
fn reason(body: &str) -> String {
    let body = body.trim_start();
    let text = match Document::parse(body) {
        Ok(xml) if xml.root_element().has_tag_name("error") => {
            let root = xml.root_element();
            let words = root.descendants().map(|node| match node.tag_name().name() {
                _ if node.is_text() => node.text().unwrap_or_default(),
                name if node.parent() == Some(root) && name != "responsedescription" => name,
                _ => "",
            });
            words.collect::<Vec<_>>().join(" ")
        }
        _ if body.starts_with('<') => {
            let page = body.find("<body").map_or(body, |start| &body[start..]);
            let texts = page.split('<').filter_map(|part| Some(part.split_once('>')?.1));
            texts.collect::<Vec<_>>().join(" ")
        }
        _ => body.to_owned(),
    };
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    words.chars().filter(|c| !c.is_control()).take(REASON_CHARS_MAX).collect()
}
