//! The labels, notes, text and links that make a policy readable in calendar apps.
//!
//! Apps send these additions back with their edits, so each one can also be removed again. `shown` is the version with the
//! additions, and the stored working copy has none.

use fasti_base::error::Object;
use fasti_calendar::ical::formatted;
use fasti_events::policy_terms::Policy;
use serde_json::{Value, json};

use super::fields::DOCUMENTS;
use super::{documents, text};

/// The title prefix of a proposed policy.
pub const PROPOSED: &str = "[Proposed] ";
/// The title prefix of a disputed policy.
pub const DISPUTED: &str = "[Disputed] ";

const NOTE: &str = "[Fasti] ";
const LINK: &str = "Link: ";
const LINKS_MAX: usize = 20;

/// Puts a label before the event's title.
pub fn add_label(event: &mut Object, label: &str) {
    let title = format!("{label}{}", member(event, "title"));
    event.insert("title".into(), json!(title));
}

/// The description that calendars show, if it differs from the event's own.
pub fn description(event: &Object, notes: &[String]) -> Option<String> {
    let text = text(event);

    let documents = DOCUMENTS.value(event).into_iter().flat_map(documents::listed);
    let documents =
        Vec::from_iter(documents.map(|document| format!("Document: {}", document.name)));
    let note_line = |note: &String| format!("{NOTE}{}", note.replace(char::is_control, " "));
    let notes: Vec<String> = notes.iter().chain(&documents).map(note_line).collect();

    let links = links(event).into_iter().filter(|link| !text.contains(link));
    let links: Vec<String> = links.take(LINKS_MAX).map(|link| format!("{LINK}{link}")).collect();

    let sections = [notes.join("\n"), text.to_owned(), links.join("\n")];
    let sections: Vec<String> = sections.into_iter().filter(|text| !text.is_empty()).collect();
    let shown = sections.join("\n\n");
    (shown != member(event, "description")).then_some(shown)
}

/// Stores the result of [`description`]. An ordinary event's formatted description gets the notes too, as one paragraph.
pub fn set_description(event: &mut Object, description: &str, notes: &[String]) {
    if notes.is_empty() || event.contains_key(Policy::FIELD) {
        event.insert("description".into(), json!(description));
        return;
    }
    let line = notes.join(" ").replace(char::is_control, " ");
    formatted::set_noted_text(event, description, &format!("{NOTE}{line}"));
}

/// An edited event without the notes of [`set_description`], in either form of its description.
pub fn without_notes(edited: &Object, shown: &Object, working_copy: &Object) -> Object {
    let edited_text = member(edited, "description");
    let shown_text = member(shown, "description");
    let is_added_note = |line: &str| line.starts_with(NOTE) && !text(working_copy).contains(line);

    let mut event = edited.clone();
    if shown_text.lines().chain(edited_text.lines()).any(is_added_note) {
        let own_text = without_additions(edited_text, shown_text, working_copy);
        formatted::remove_note(&mut event, NOTE, |event| {
            event.insert("description".into(), json!(own_text));
        });
    }
    event
}

/// A shown version without the notes and links of [`set_description`].
pub fn with_own_description(shown: &Object, working_copy: &Object) -> Object {
    let mut event = without_notes(shown, shown, working_copy);

    let added: Vec<String> = links(shown).iter().map(|link| format!("{LINK}{link}")).collect();
    let mut own = member(&event, "description");
    while let Some(rest) = added.iter().find_map(|line| without_last_line(own, line)) {
        own = rest;
    }

    if own.is_empty() {
        event.shift_remove("description");
    } else {
        let own = json!(own);
        event.insert("description".into(), own);
    }
    event
}

/// `None` if the text ends with another line.
fn without_last_line<'a>(text: &'a str, line: &str) -> Option<&'a str> {
    let rest = text.strip_suffix(line)?;
    (rest.is_empty() || rest.ends_with('\n')).then(|| rest.trim_end_matches('\n'))
}

/// An edited title without the label that its editor was shown.
pub fn without_label<'a>(edited: &'a str, shown: &str) -> &'a str {
    let label = [PROPOSED, DISPUTED].into_iter().find(|label| shown.starts_with(label));
    label.and_then(|label| edited.strip_prefix(label)).unwrap_or(edited)
}

/// An edited description without the lines that were added to the text of the working copy.
pub fn without_additions(edited: &str, shown: &str, working_copy: &Object) -> String {
    let has_line = |text: &str, line: &str| text.lines().any(|other| other.trim_end() == line);
    let is_added = |line: &str| {
        let is_shown_link = line.starts_with(LINK) && has_line(shown, line);
        let looks_added = line.starts_with(NOTE) || is_shown_link;
        looks_added && !has_line(text(working_copy), line)
    };
    let lines: Vec<&str> = edited.lines().filter(|line| !is_added(line.trim_end())).collect();
    lines.join("\n").trim().to_owned()
}

fn text(event: &Object) -> &str {
    text::of(event).unwrap_or_default()
}

fn member<'a>(event: &'a Object, name: &str) -> &'a str {
    event.get(name).and_then(Value::as_str).unwrap_or_default()
}

fn payload(event: &Object) -> Option<&Value> {
    event.get(Policy::FIELD)?.get("payload")
}

/// The web addresses in a policy's payload and links, sorted.
fn links(event: &Object) -> Vec<&str> {
    let links = if event.contains_key(Policy::FIELD) { event.get("links") } else { None };
    let fields = payload(event).and_then(Value::as_object).into_iter().flatten();
    let custom = fields.filter(|(name, value)| *name != text::FIELD || !value.is_string());
    let mut pending: Vec<&Value> = custom.map(|(_, value)| value).chain(links).collect();
    let mut found = Vec::new();
    while let Some(value) = pending.pop() {
        match value {
            Value::String(text) if is_link(text) => found.push(text.as_str()),
            Value::Array(items) => pending.extend(items),
            Value::Object(members) => pending.extend(members.values()),
            _ => {}
        }
    }
    found.sort_unstable();
    found.dedup();
    found
}

fn is_link(text: &str) -> bool {
    let has_scheme = text.starts_with("https://") || text.starts_with("http://");
    has_scheme && !text.contains(|letter: char| letter.is_whitespace() || letter.is_control())
}
