//! Keeps a description and its HTML copy in step.
//!
//! Apps store a description twice. The *HTML copy* of the plain text is in the parameter `ALTREP` (Thunderbird) or in the
//! property `X-ALT-DESC` (Outlook). An app that knows the HTML copy shows only that, and only the HTML copy has the links.
//! Both forms of HTML copy are among an event's preserved lines.

use std::fmt::Write as _;

use serde_json::{Value, json};

use super::groups::KEPT;
use super::lines::Line;
use super::values;
use crate::{Object, html};

const MEMBER: &str = "description";
const OVERRIDES: &str = "recurrenceOverrides";
const DESCRIPTION: &str = "DESCRIPTION";
const ALT_DESC: &str = "X-ALT-DESC";
const ALTREP: &str = "ALTREP";
const INLINE_HTML: &str = "data:text/html,";

/// The formatted description of an event or an occurrence.
struct HtmlCopy {
    /// The recurrence ID, which is empty for the event itself.
    place: String,
    line: Line,
    /// `None` if `ALTREP` only refers to a document elsewhere.
    html: Option<String>,
}

/// Whether the preserved lines with this key or path can hold an HTML copy.
pub fn may_hold_twin(key: &str) -> bool {
    matches!(key.rsplit_once('#'), Some((_, DESCRIPTION | ALT_DESC)))
}

/// Puts a line before both forms of the description. An occurrence with a description of its own gets none.
pub fn add_note(event: &mut Object, note: &str) {
    let text = format!("{note}\n\n{}", description(event, ""));
    set_noted_text(event, text.trim_end(), note);
}

/// Like [`add_note`], given the plain text that already has the note.
pub fn set_noted_text(event: &mut Object, text: &str, note: &str) {
    let html_copies = HtmlCopy::all(event);
    event.insert(MEMBER.into(), json!(text));

    for mut html_copy in html_copies {
        if own_description(event, &html_copy.place).is_none() {
            html_copy.html = html_copy.html.map(|own| html::with_note(&own, note));
            html_copy.store(event);
        }
    }
}

/// Removes the note that begins with `opening` from every HTML copy, while `remove_plain` removes it from the plain texts.
pub fn remove_note(event: &mut Object, opening: &str, remove_plain: impl FnOnce(&mut Object)) {
    let html_copies = HtmlCopy::all(event);
    remove_plain(event);

    for mut html_copy in html_copies {
        match html_copy.html.as_deref().and_then(|own| without_note(own, opening)) {
            Some(rest) => html_copy.html = Some(rest),
            None if html_copy.line.value.contains(opening) => {}
            None => continue,
        }
        let has_text = html_copy.html.as_deref().is_some_and(|own| !html::text(own).is_empty());
        if has_text || !description(event, &html_copy.place).is_empty() {
            html_copy.store(event);
        } else {
            html_copy.remove(event);
        }
    }
}

/// Drops each HTML copy that an edit left as it was, although it reworded the plain text.
pub fn drop_outdated_twins(before: &Object, after: &mut Object) {
    for html_copy in HtmlCopy::all(after) {
        let is_untouched =
            html_copy.earlier(before).is_some_and(|earlier| earlier.html == html_copy.html);
        let is_reworded = !has_same_words(
            description(before, &html_copy.place),
            description(after, &html_copy.place),
        );
        if html_copy.html.is_some() && is_untouched && is_reworded {
            html_copy.remove(after);
        }
    }
}

/// Replaces each plain text that an edit left as it was, although it reworded the HTML copy.
pub fn replace_outdated_texts(before: &Object, after: &mut Object) {
    for html_copy in HtmlCopy::all(after) {
        let Some(old_text) = html_copy.earlier(before).and_then(|earlier| earlier.text()) else {
            continue;
        };
        let Some(new_text) = html_copy.text() else { continue };
        let plain = description(after, &html_copy.place);

        let is_untouched = plain == description(before, &html_copy.place);
        // A plain text that said more than its HTML copy is no mere copy, so it stays.
        let was_copy = has_same_words(plain, &old_text);
        if is_untouched && was_copy && !has_same_words(plain, &new_text) {
            set_description(after, &html_copy.place, &new_text);
            html_copy.store(after);
        }
    }
}

impl HtmlCopy {
    fn all(event: &Object) -> Vec<Self> {
        let keys = event.get(KEPT).and_then(Value::as_object).into_iter().flat_map(Object::keys);
        keys.filter_map(|key| Self::read(event, key)).collect()
    }

    fn read(event: &Object, key: &str) -> Option<Self> {
        let (place, property) = key.split_once('#')?;
        let is_of_alarm = place.contains('/');
        if is_of_alarm || !may_hold_twin(key) {
            return None;
        }
        let [received] = event.get(KEPT)?[key][0].as_array()?.as_slice() else { return None };
        let line = Line::parse(received.as_str()?).filter(|line| line.name == property)?;
        let value = values::text(&line.value);

        let html = if property == ALT_DESC {
            Some(value)
        } else if has_same_words(&value, description(event, place)) {
            line.param(ALTREP)?.strip_prefix(INLINE_HTML).and_then(percent_decoded)
        } else {
            // The line is from before an edit of the description, and is no longer exported.
            return None;
        };
        Some(Self { place: place.to_owned(), line, html })
    }

    /// The same HTML copy before an edit. A newly changed occurrence began as a copy of its series.
    fn earlier(&self, before: &Object) -> Option<Self> {
        Self::read(before, &self.key())
            .or_else(|| Self::read(before, &format!("#{}", self.line.name)))
    }

    /// The visible text, if there is some and all of it can be read.
    fn text(&self) -> Option<String> {
        let text = html::text(self.html.as_ref()?);
        (!text.is_empty() && !text.contains(char::REPLACEMENT_CHARACTER)).then_some(text)
    }

    fn key(&self) -> String {
        format!("{}#{}", self.place, self.line.name)
    }

    /// Makes this the HTML copy of the event's current description.
    fn store(mut self, event: &mut Object) {
        let received_and_generated = if self.line.name == ALT_DESC {
            json!([[with_value(&self.line, self.html.as_deref().unwrap_or_default())], []])
        } else {
            if let Some(html) = &self.html {
                self.line.set(ALTREP, &format!("{INLINE_HTML}{}", percent_encoded(html)));
            }
            let plain = description(event, &self.place);
            let generated = Line::new(DESCRIPTION, &[], &values::escaped(plain));
            json!([[with_value(&self.line, plain)], [generated.text]])
        };
        if let Some(Value::Object(lines)) = event.get_mut(KEPT) {
            lines.insert(self.key(), received_and_generated);
        }
    }

    fn remove(&self, event: &mut Object) {
        if let Some(Value::Object(lines)) = event.get_mut(KEPT) {
            lines.shift_remove(&self.key());
        }
    }
}

fn description<'a>(event: &'a Object, place: &str) -> &'a str {
    let value = own_description(event, place).or_else(|| event.get(MEMBER));
    value.and_then(Value::as_str).unwrap_or_default()
}

fn own_description<'a>(event: &'a Object, occurrence: &str) -> Option<&'a Value> {
    event.get(OVERRIDES)?.get(occurrence)?.get(MEMBER)
}

fn set_description(event: &mut Object, place: &str, text: &str) {
    let part = match place {
        "" => Some(event),
        id => event.get_mut(OVERRIDES).and_then(|all| all.get_mut(id)?.as_object_mut()),
    };
    if let Some(part) = part {
        part.insert(MEMBER.into(), json!(text));
    }
}

/// Apps and servers add and remove whitespace without any edit.
fn has_same_words(one: &str, other: &str) -> bool {
    one.split_whitespace().eq(other.split_whitespace())
}

fn without_note(document: &str, opening: &str) -> Option<String> {
    let text = html::text(document);
    let note = text[text.find(opening)?..].lines().next()?;
    html::without_note(document, note)
}

/// A line's name and parameters with another text.
fn with_value(line: &Line, text: &str) -> String {
    let head = line.text.strip_suffix(&line.value).unwrap_or_default();
    format!("{head}{}", values::escaped(text))
}

/// Like JavaScript's `encodeURIComponent`, which Thunderbird uses. Its lines therefore return to their own spelling.
fn percent_encoded(text: &str) -> String {
    let mut encoded = String::new();
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b"-_.!~*'()".contains(&byte) {
            encoded.push(char::from(byte));
        } else {
            let _ = write!(encoded, "%{byte:02X}");
        }
    }
    encoded
}

fn percent_decoded(text: &str) -> Option<String> {
    let mut pieces = text.split('%');
    let mut bytes = Vec::from(pieces.next()?);
    for piece in pieces {
        let (digits, rest) = piece.split_at_checked(2)?;
        bytes.extend(hex::decode(digits).ok()?);
        bytes.extend(rest.bytes());
    }
    String::from_utf8(bytes).ok()
}
