//! Replaces inline attachments that would make an event too large with a short note.
//!
//! A calendar app cannot show a warning, so the note takes the attachment's place where users look for it.

use std::borrow::Cow;
use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::error::Object;

/// "This attachment was too large to store in the calendar.", in Base64.
const NOTE: &str = "VGhpcyBhdHRhY2htZW50IHdhcyB0b28gbGFyZ2UgdG8gc3RvcmUgaW4gdGhlIGNhbGVuZGFyLg==";
const NOTE_NAME: &str = "attachment-too-large.txt";
/// Smaller attachments are never the reason that an event is too large.
const SMALL_BYTES_MAX: usize = 4096;
/// The iCalendar parser reads no longer content line.
const LINE_BYTES_MAX: usize = 1 << 20;

/// The warning for a write that replaced attachments.
pub(crate) const WARNING: &str = "the event was too large with its new attachments, so they were replaced with a note; link to them instead";

/// Replaces the `ATTACH` properties of an iCalendar object that are too long to parse.
///
/// ```
/// let text = format!("ATTACH;VALUE=BINARY:{}\r\nSUMMARY:Audit\r\n", "AAAA".repeat(300_000));
/// let shorter = fasti_core::attachments::shorten_icalendar(text.as_bytes());
/// assert!(shorter.len() < 300 && shorter.ends_with(b"\r\nSUMMARY:Audit\r\n"));
/// ```
pub fn shorten_icalendar(text: &[u8]) -> Cow<'_, [u8]> {
    if text.len() <= LINE_BYTES_MAX {
        return Cow::Borrowed(text);
    }
    let note = format!(
        "ATTACH;FMTTYPE=text/plain;ENCODING=BASE64;VALUE=BINARY;FILENAME={NOTE_NAME}:{NOTE}\r\n"
    );
    // A line break before a space or a tab only folds the line (RFC 5545, section 3.1).
    let lines = text.chunk_by(|byte, next| *byte != b'\n' || matches!(next, b' ' | b'\t'));
    let mut shorter = Vec::new();
    for line in lines {
        let is_oversized =
            line.len() > LINE_BYTES_MAX && line[..7].eq_ignore_ascii_case(b"ATTACH;");
        shorter.extend_from_slice(if is_oversized { note.as_bytes() } else { line });
    }
    Cow::Owned(shorter)
}

/// The event without the inline attachments that `stored` does not have. `None` if there are none.
pub(crate) fn without_new(
    event: &Object,
    stored: impl FnOnce() -> Option<Object>,
) -> Option<Object> {
    if !event.contains_key("links") && !event.contains_key("recurrenceOverrides") {
        return None;
    }
    let mut shorter = event.clone();
    let mut has_inline = false;
    each_inline(&mut shorter, &mut |_| has_inline = true);
    if !has_inline {
        return None;
    }
    let mut known = BTreeSet::new();
    each_inline(&mut stored().unwrap_or_default(), &mut |link| {
        known.insert(link["href"].to_string());
    });
    let mut is_changed = false;
    each_inline(&mut shorter, &mut |link| {
        if !known.contains(&link["href"].to_string()) {
            is_changed = true;
            *link = json!({
                "@type": "Link",
                "href": format!("data:text/plain;base64,{NOTE}"),
                "rel": "enclosure",
                "contentType": "text/plain",
                "title": NOTE_NAME,
            });
        }
    });
    is_changed.then_some(shorter)
}

/// Visits the links that hold a file, in the series and in its occurrences.
fn each_inline(event: &mut Object, visit: &mut dyn FnMut(&mut Value)) {
    for (path, value) in event {
        let is_inline = value["href"]
            .as_str()
            .is_some_and(|href| href.len() > SMALL_BYTES_MAX && href.starts_with("data:"));
        match value {
            _ if is_inline => visit(value),
            Value::Object(inner) if path != "participants" => each_inline(inner, visit),
            _ => {}
        }
    }
}
