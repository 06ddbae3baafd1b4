//! Replaces inline attachments that would make an event too large with a short note.
//!
//! A calendar app cannot show a warning, so the note takes the attachment's place where users look for it. An event's copy
//! on another calendar server keeps its real attachments.
//!
//! The first half of the module works on iCalendar text, before it is parsed. The second half works on JSCalendar events, in
//! which an attachment is an entry of `links` whose `href` is a `data:` URI.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_calendar::ical::{self, Line};
use serde_json::{Value, json};

use super::event::ICALENDAR_BYTES_MAX;

/// "This attachment was too large to store in the calendar.", in Base64.
const NOTE: &str = "VGhpcyBhdHRhY2htZW50IHdhcyB0b28gbGFyZ2UgdG8gc3RvcmUgaW4gdGhlIGNhbGVuZGFyLg==";
const NOTE_NAME: &str = "attachment-too-large.txt";
/// Smaller attachments are never the reason that an event is too large.
const SMALL_BYTES_MAX: usize = 4096;
/// The iCalendar parser reads no longer content line.
const LINE_BYTES_MAX: usize = 1 << 20;

/// The warning for a write that replaced attachments.
pub const WARNING: &str = "the event was too large with its new attachments, so they were replaced with a note; link to them instead";

/// Replaces the `ATTACH` properties of an iCalendar object that are too long to parse.
///
/// ```
/// let text = format!("ATTACH;VALUE=BINARY:{}\r\nSUMMARY:Audit\r\n", "AAAA".repeat(300_000));
/// let shorter = fasti_events::attachments::shorten_icalendar(text.as_bytes());
/// assert!(shorter.len() < 300 && shorter.ends_with(b"\r\nSUMMARY:Audit\r\n"));
/// ```
pub fn shorten_icalendar(text: &[u8]) -> Cow<'_, [u8]> {
    shorten(text, LINE_BYTES_MAX)
}

/// Like [`shorten_icalendar`], for another server's copy. If that is not enough, it replaces all but small attachments.
pub fn shorten_copy(copy: &str) -> Cow<'_, [u8]> {
    shorten(copy.as_bytes(), line_limit(copy))
}

/// Puts the attachments of `copy` that Fasti replaced with notes back into the text that will overwrite it.
///
/// ```
/// use fasti_events::attachments::{restore_copy, shorten_copy};
///
/// let copy = format!("ATTACH;VALUE=BINARY:{}\r\nSUMMARY:Audit\r\n", "AAAA".repeat(300_000));
/// let edited = String::from_utf8_lossy(&shorten_copy(&copy)).replace("Audit", "Review");
/// assert!(restore_copy(edited, &copy) == copy.replace("Audit", "Review"));
/// ```
pub fn restore_copy(text: String, copy: &str) -> String {
    let large = || lines(copy.as_bytes()).filter(|line| is_oversized(line, SMALL_BYTES_MAX));
    if large().next().is_none() {
        return text;
    }
    // A note that the core wrote has its attachment's ID.
    let by_id: BTreeMap<String, &[u8]> =
        large().filter_map(|line| Some((ical::attachment_id(&parse(line)?), line))).collect();
    // The notes from `shorten_copy` have none, so they match by order. The list repeats, because a new override repeats
    // the attachments of its series.
    let limit = line_limit(copy);
    let shortened = Vec::from_iter(large().filter(|line| line.len() > limit));
    let mut unnamed = shortened.into_iter().cycle();

    let mut restored = Vec::new();
    for line in lines(text.as_bytes()) {
        let original = parse_note(line).and_then(|note| match note.param("JSID") {
            Some(id) => by_id.get(id).copied(),
            None => unnamed.next(),
        });
        restored.extend_from_slice(original.unwrap_or(line));
    }
    String::from_utf8_lossy(&restored).into_owned()
}

/// `None` unless the line is an attachment that holds [`NOTE`].
fn parse_note(line: &[u8]) -> Option<Line> {
    if !is_attachment(line) || line.len() > SMALL_BYTES_MAX {
        return None;
    }
    parse(line).filter(|line| line.value == NOTE)
}

/// Unfolds and parses one content line.
fn parse(folded: &[u8]) -> Option<Line> {
    let folded = String::from_utf8_lossy(folded);
    let mut parts = folded.lines();
    let first = parts.next();
    let continuations = parts.filter_map(|part| part.get(1..));
    let unfolded: String = first.into_iter().chain(continuations).collect();
    Line::parse(&unfolded)
}

/// The length above which [`shorten_copy`] replaces this copy's attachments.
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
    line.len() > limit && is_attachment(line)
}

fn is_attachment(line: &[u8]) -> bool {
    line.get(..7).is_some_and(|name| name.eq_ignore_ascii_case(b"ATTACH;"))
}

// ---- JSCalendar ----

/// The event without the inline attachments that `stored` does not have. `None` if there are none.
pub fn without_new(event: &Object, stored: impl FnOnce() -> Option<Object>) -> Option<Object> {
    if !has_inline(event) {
        return None;
    }
    let mut known = BTreeSet::new();
    each_link(&mut stored().unwrap_or_default(), &mut |_, link| {
        known.extend(inline_file(link).map(str::to_owned));
    });
    let mut shorter = event.clone();
    replace(&mut shorter, |_, file| !known.contains(file)).then_some(shorter)
}

/// Gives another system's copy the notes that `stored` has in place of its attachments.
pub fn adopt_notes(copy: &mut Object, stored: &Object) {
    let mut ids = BTreeSet::new();
    each_link(&mut stored.clone(), &mut |id, link| {
        if link["href"].as_str().is_some_and(|href| href.ends_with(NOTE)) {
            ids.insert(id.to_owned());
        }
    });
    replace(copy, |id, _| ids.contains(id));
}

/// Whether the series or an occurrence holds a file that is not small.
pub fn has_inline(event: &Object) -> bool {
    event.iter().any(|(path, value)| {
        if inline_file(value).is_some() {
            return true;
        }
        path != "participants" && value.as_object().is_some_and(has_inline)
    })
}

/// Replaces the files that `is_wanted` selects by their link's ID and their content. Returns whether there were any.
fn replace(event: &mut Object, is_wanted: impl Fn(&str, &str) -> bool) -> bool {
    let mut is_changed = false;
    each_link(event, &mut |id, link| {
        if inline_file(link).is_some_and(|file| is_wanted(id, file)) {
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
    is_changed
}

/// A link's `data:` URI, unless it is small.
fn inline_file(link: &Value) -> Option<&str> {
    link["href"].as_str().filter(|href| href.len() > SMALL_BYTES_MAX && href.starts_with("data:"))
}

/// Visits the links of the series and of its occurrences, with their IDs.
fn each_link(event: &mut Object, visit: &mut dyn FnMut(&str, &mut Value)) {
    for (path, value) in event {
        match value {
            _ if value["href"].is_string() => visit(path.rsplit('/').next().unwrap_or(path), value),
            Value::Object(inner) if path != "participants" => each_link(inner, visit),
            _ => {}
        }
    }
}
