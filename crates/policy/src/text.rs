//! A policy's text, which is its event's `description`.
//!
//! Every write keeps a copy as `description` in the payload, as signed entries and peers on release 0.8 do. Releases 0.1 and 0.2
//! could leave that copy outdated, so it counts only if the event has no description. A payload `description` that is not a
//! string, which releases up to 0.8 stored, is an ordinary custom field.

use fasti_base::error::Object;
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::policy_terms::Policy;
use serde_json::{Value, json};

/// The name in both the event and the payload.
pub const FIELD: &str = "description";
/// The field path of the text's copy in the payload.
pub const COPY_PATH: &str = "fasti:policy/payload/description";

/// The room that an approval or a rejection needs beside the content.
const DECISION_BYTES: usize = 4096;

/// The text that calendars show.
pub fn of(event: &Object) -> Option<&str> {
    event.get(FIELD).or_else(|| copy(event))?.as_str()
}

/// Whether releases 0.1 and 0.2 delivered a payload with another text, or without the text.
pub fn is_copy_outdated(event: &Object) -> bool {
    if !event.contains_key(Policy::FIELD) {
        return false;
    }
    let text = of(event).unwrap_or_default();
    match copy(event) {
        None => !text.is_empty(),
        Some(Value::String(copy)) => copy != text,
        Some(_) => false,
    }
}

/// Corrects an outdated copy in an event that is about to be delivered. `terms` is the same version without notes and links.
pub fn refresh_copy(event: &mut Object, terms: &Object) {
    if copy(event).is_some_and(Value::is_string) {
        event[Policy::FIELD]["payload"][FIELD] = json!(of(terms));
    }
}

/// Leaves the text in `description` only.
pub(super) fn remove_copy(event: &mut Object) {
    if copy(event).is_some_and(Value::is_string)
        && let Some(Value::Object(policy)) = event.get_mut(Policy::FIELD)
        && let Some(Value::Object(payload)) = policy.get_mut("payload")
        && let Some(text) = payload.shift_remove(FIELD)
    {
        if payload.is_empty() {
            policy.shift_remove("payload");
        }
        event.entry(FIELD).or_insert(text);
    }
}

/// Adds a published text to the event's merge patch, or drops it from the payload's if it is unchanged.
pub(super) fn publish(event: Option<&Object>, payload: &mut Object, patch: &mut Object) {
    match payload.get(FIELD) {
        Some(Value::String(text)) if event.and_then(of) == Some(text) => {
            payload.shift_remove(FIELD);
        }
        Some(text @ (Value::String(_) | Value::Null)) => {
            patch.insert(FIELD.into(), text.clone());
        }
        // A custom field of another type takes the place of the text.
        Some(_) if event.and_then(copy).is_some_and(Value::is_string) => {
            patch.insert(FIELD.into(), Value::Null);
        }
        _ => {}
    }
}

/// Makes a merge patch that removes the text under one name remove it under both.
pub fn complete_removal(event: &Object, patch: &mut Object) {
    if !event.contains_key(Policy::FIELD) || copy(event).is_some_and(|copy| !copy.is_string()) {
        return;
    }
    if copy(patch).is_some_and(Value::is_null) {
        patch.entry(FIELD).or_insert(Value::Null);
    } else if patch.get(FIELD).is_some_and(Value::is_null)
        && copy(event).is_some()
        && let Value::Object(policy) = patch.entry(Policy::FIELD).or_insert(json!({}))
        && let Value::Object(payload) = policy.entry("payload").or_insert(json!({}))
    {
        payload.entry(FIELD).or_insert(Value::Null);
    }
}

/// Makes edits of a policy that write the text under one name write it under both. If they differ, `description` wins.
pub fn complete_edits(before: &Flat, edits: &mut FieldEdits) {
    // For each name, the outer option is whether the edits have it, and the inner one is `None` for a removal.
    let (path, text) = match (edits.get(FIELD), edits.get(COPY_PATH)) {
        // They set or remove only `description`, or set both.
        (Some(text), None) | (Some(text @ Some(_)), Some(Some(_))) => (COPY_PATH, text.clone()),
        // They set only the copy, to a string.
        (None, Some(text @ Some(Leaf::Text(_)))) => (FIELD, text.clone()),
        _ => return,
    };

    let after = event::edited(before.clone(), edits);
    let event = event::unflatten(&after);
    if event.contains_key(Policy::FIELD) && copy(&event).is_none_or(Value::is_string) {
        edits.extend(event::carried_over(&after, &[(path.to_owned(), text)].into()));
    }
}

/// Keeps only the copy, which every release reads, if the policy would otherwise exceed an entry's size.
pub fn fit(before: &Flat, edits: &mut FieldEdits, entry_bytes: usize) {
    let has_copy = before.contains_key(COPY_PATH) || edits.contains_key(COPY_PATH);
    if edits.is_empty() || !has_copy {
        return;
    }
    let after = event::edited(before.clone(), edits);
    let limit = entry_bytes.min(event::EVENT_BYTES_MAX);
    if after.get(FIELD) == after.get(COPY_PATH)
        && event::stored_bytes(&after) + DECISION_BYTES > limit
    {
        edits.remove(FIELD);
        if before.contains_key(FIELD) {
            edits.insert(FIELD.to_owned(), None);
        }
    }
}

fn copy(event: &Object) -> Option<&Value> {
    event.get(Policy::FIELD)?.get("payload")?.get(FIELD)
}
