//! The note that tells a calendar's user the outcome of an edit, for example that it was undone or awaits approval.
//!
//! Calendar apps cannot show warnings, so the note is a line before the event's description. Only the calendar in which
//! the edit was made shows it, and Fasti removes it from each event that it receives.
//!
//! A note must disappear when it is out of date. It stores a digest of the event in `version`, and is shown only while that
//! matches. A note on an edit that awaits approval stays until the decision.

use fasti_base::error::Object;
use fasti_calendar::ical::{KEPT, formatted};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::event;
use super::overrides::{self, OVERRIDES};
use super::time_fields::{RULES, START};

const OPENING: &str = "[Fasti] An edit in this calendar ";
/// Begins the result of [`version_of_times`]. A [`version`] has no space, so the two cannot be confused.
const TIMES: &str = "times ";

/// The note on a pending edit that replaces another.
pub const SUBMITTED_IN_PLACE: &str =
    "was submitted for approval in place of an earlier change, and takes effect if it is approved";

/// A line for the description of a copy that does not show an edit as it was saved.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct EditNote {
    /// The event that gets the note.
    pub uid: String,
    /// Completes the sentence "An edit in this calendar …".
    pub text: String,
    /// The Unix time of the edit, in milliseconds.
    pub time: i64,
    /// Whether the edit was dropped, in whole or in part.
    pub is_undone: bool,
    /// Whether the edit awaits approval. The note ends with the decision.
    pub is_pending: bool,
    /// Unused. Stored notes have this field.
    pub cut: Option<String>,
    /// Unless the edit is pending, the note disappears with this version of the event.
    version: String,
}

impl EditNote {
    /// The note on an undone edit. `event` is the version that calendars show afterward.
    pub fn new(uid: &str, event: &Object, text: String, time: i64) -> Self {
        Self {
            uid: uid.to_owned(),
            text,
            time,
            is_undone: true,
            is_pending: false,
            cut: None,
            version: version(event),
        }
    }

    /// The note on an applied edit. It outlasts all changes that keep the event's starts and rules.
    pub fn until_moved(uid: &str, event: &Object, text: String, time: i64) -> Self {
        Self {
            is_undone: false,
            version: version_of_times(event),
            ..Self::new(uid, event, text, time)
        }
    }

    /// Whether the note comes from [`Self::until_moved`].
    pub fn lasts_until_moved(&self) -> bool {
        self.version.starts_with(TIMES)
    }

    /// Puts the note before the description, unless the edit is settled and the event has changed since.
    pub fn add_to(&self, event: &mut Object) {
        let current =
            if self.lasts_until_moved() { version_of_times(event) } else { version(event) };
        if self.is_pending || current == self.version {
            set_edit_note(event, &self.text);
        }
    }
}

/// Puts a note before the description, in place of any other. `text` completes the sentence "An edit in this calendar …".
pub fn set_edit_note(event: &mut Object, text: &str) {
    remove_edit_notes(event);
    // A title in the note must not end its line, in text or in HTML.
    let line = text.replace(char::is_control, " ").replace('<', "‹");
    formatted::add_note(event, &format!("{OPENING}{line}."));
}

/// Removes notes from the plain and formatted descriptions of an event and its occurrences.
pub fn remove_edit_notes(event: &mut Object) {
    formatted::remove_note(event, OPENING, remove_from_plain_texts);
}

fn remove_from_plain_texts(event: &mut Object) {
    let had_note = remove_from(event);
    if had_note && event["description"] == "" {
        event.shift_remove("description");
    }
    let patches = event.get_mut(OVERRIDES).and_then(Value::as_object_mut).into_iter().flatten();
    for patch in patches.filter_map(|(_, patch)| patch.as_object_mut()) {
        remove_from(patch);
    }

    // The iCalendar lines that are preserved as they were received may have the note too.
    if let Some(Value::Object(lines)) = event.get_mut(KEPT) {
        lines.retain(|key, pair| {
            !(key.ends_with("#DESCRIPTION") && pair.to_string().contains(OPENING))
        });
    }
}

/// Returns whether the description had a note.
fn remove_from(event: &mut Object) -> bool {
    let Some(Value::String(text)) = event.get_mut("description") else { return false };
    let Some((head, rest)) = text.split_once(OPENING) else { return false };
    *text = format!("{head}{}", after_line(rest));
    true
}

/// The text after a note's line and the blank lines below it. An editor may have saved the description as HTML.
fn after_line(text: &str) -> &str {
    const BREAKS: [&str; 5] = ["\n", "\r", "<br>", "<br/>", "<br />"];
    let ends = BREAKS.iter().chain(&["</p>", "<p>", "</div>", "<div>"]);
    let line_end = ends.filter_map(|end| text.find(end)).min();
    let mut tail = line_end.map_or("", |end| &text[end..]);
    while let Some(rest) = BREAKS.iter().find_map(|end| tail.strip_prefix(end)) {
        tail = rest;
    }
    tail
}

/// A version that changes with any edit. It includes the times, because `updated` misses a change within the same second.
fn version(event: &Object) -> String {
    digest(event, event.get("updated"))
}

/// A version that changes only with the event's starts and rules.
fn version_of_times(event: &Object) -> String {
    format!("{TIMES}{}", digest(event, None))
}

fn digest(event: &Object, updated: Option<&Value>) -> String {
    let starts = Vec::from_iter(overrides::all(event).filter_map(|(_, patch)| patch.get(START)));
    let members = json!([updated, event.get(START), event.get(RULES), starts]);
    event::etag(&Object::from_iter([(String::new(), members)]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removing_a_note_keeps_the_text_however_an_editor_saves_line_breaks() {
        for line_break in ["\n", "\r\n", "<br>", "<br/>", "<br />"] {
            let mut event = Object::from_iter([("description".into(), json!("Agenda\nBudget"))]);
            set_edit_note(&mut event, "was undone: \"Using <br>\ntags\" is approved");
            let saved = event["description"].as_str().unwrap().replace('\n', line_break);
            event["description"] = json!(saved);
            remove_edit_notes(&mut event);
            assert_eq!(event["description"], format!("Agenda{line_break}Budget"));
        }
    }
}
