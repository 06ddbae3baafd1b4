//! Replaces inline attachments that would make an event too large with a short note.
//!
//! A calendar app cannot show a warning, so the note takes the attachment's place where users look for it.

use std::borrow::Cow;
use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::event::ICALENDAR_BYTES_MAX;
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
    shorten(text, LINE_BYTES_MAX)
}

/// Like [`shorten_icalendar`], for another server's copy. If that is not enough, it replaces all but small attachments.
pub fn shorten_copy(copy: &str) -> Cow<'_, [u8]> {
    shorten(copy.as_bytes(), line_limit(copy))
}

/// Puts the attachments that [`shorten_copy`] replaced in `copy` back into the text that will overwrite it.
///
/// ```
/// use fasti_core::attachments::{restore_copy, shorten_copy};
///
/// let copy = format!("ATTACH;VALUE=BINARY:{}\r\nSUMMARY:Audit\r\n", "AAAA".repeat(300_000));
/// let edited = String::from_utf8_lossy(&shorten_copy(&copy)).replace("Audit", "Review");
/// assert!(restore_copy(edited, &copy) == copy.replace("Audit", "Review"));
/// ```
pub fn restore_copy(text: String, copy: &str) -> String {
    let limit = line_limit(copy);
    let originals: Vec<&[u8]> =
        lines(copy.as_bytes()).filter(|line| is_oversized(line, limit)).collect();
    if originals.is_empty() {
        return text;
    }
    let is_note = |line: &[u8]| {
        let unfolded = String::from_utf8_lossy(line).replace("\r\n ", "");
        is_oversized(line, 0) && unfolded.trim_end().ends_with(NOTE)
    };
    // A new override repeats the attachments of its series.
    let mut originals = originals.into_iter().cycle();
    let restored = lines(text.as_bytes())
        .flat_map(|line| if is_note(line) { originals.next().unwrap_or(line) } else { line });
    String::from_utf8_lossy(&restored.copied().collect::<Vec<u8>>()).into_owned()
}

fn line_limit(copy: &str) -> usize {
    let fits = shorten(copy.as_bytes(), LINE_BYTES_MAX).len() <= ICALENDAR_BYTES_MAX;
    if fits { LINE_BYTES_MAX } else { SMALL_BYTES_MAX }
}

fn shorten(text: &[u8], limit: usize) -> Cow<'_, [u8]> {
    if text.len() <= limit {
        return Cow::Borrowed(text);
    }
    let note = format!(
        "ATTACH;FMTTYPE=text/plain;ENCODING=BASE64;VALUE=BINARY;FILENAME={NOTE_NAME}:{NOTE}\r\n"
    );
    let mut shorter = Vec::new();
    for line in lines(text) {
        shorter.extend_from_slice(if is_oversized(line, limit) { note.as_bytes() } else { line });
    }
    Cow::Owned(shorter)
}

/// A line break before a space or a tab only folds the line (RFC 5545, section 3.1).
fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.chunk_by(|byte, next| *byte != b'\n' || matches!(next, b' ' | b'\t'))
}

fn is_oversized(line: &[u8], limit: usize) -> bool {
    line.len() > limit && line.get(..7).is_some_and(|name| name.eq_ignore_ascii_case(b"ATTACH;"))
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
