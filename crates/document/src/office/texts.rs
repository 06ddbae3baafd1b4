//! The form in which a text document shows a policy, so that a text editor can be bound to any of its strings.
//!
//! Such a document is one user's own, and they type directly into it. The terms there differ from the stored ones in two ways:
//! every line end is a line feed, and a missing description is an empty string.

use serde_json::Value;

use crate::paths::{CONFLICT_VALUES, DESCRIPTION, STANDING, TERMS};

/// Prepares a policy of the shared document. Its timeline stays as it is, because an edit names that as seen.
pub(crate) fn prepare_policy(policy: &mut Value) {
    if let Some(values) = policy.get_mut(CONFLICT_VALUES) {
        use_line_feeds(values);
    }
    if let Some(terms) = policy.get_mut(TERMS) {
        prepare_terms(terms);
    }
}

pub(crate) fn prepare_terms(terms: &mut Value) {
    use_line_feeds(terms);
    add_description(terms);
}

/// Gives a policy its description again after its user has deleted it. A new policy that was refused is only the user's.
pub(crate) fn restore_description(policy: &mut Value) {
    if policy.get(STANDING).is_some() {
        add_description(&mut policy[TERMS]);
    }
}

/// CodeMirror counts a line end as one character, so each CRLF before the caret would shift its splices by one.
pub(crate) fn use_line_feeds(value: &mut Value) {
    match value {
        Value::String(text) if text.contains('\r') => {
            *text = text.replace("\r\n", "\n").replace('\r', "\n");
        }
        Value::Array(items) => items.iter_mut().for_each(use_line_feeds),
        Value::Object(members) => members.values_mut().for_each(use_line_feeds),
        _ => {}
    }
}

/// The other values that the node may store where the document shows this one.
pub(crate) fn stored_forms(shown: &Value) -> Vec<Value> {
    if shown == "" {
        return vec![Value::Null];
    }
    let mut forms = Vec::from(["\r\n", "\r"].map(|end| with_line_ends(shown, end)));
    forms.retain(|form| form != shown);
    forms
}

fn with_line_ends(value: &Value, end: &str) -> Value {
    match value {
        Value::String(text) => text.replace('\n', end).into(),
        Value::Array(items) => items.iter().map(|item| with_line_ends(item, end)).collect(),
        Value::Object(members) => {
            members.iter().map(|(key, member)| (key, with_line_ends(member, end))).collect()
        }
        other => other.clone(),
    }
}

/// A splice needs a text, even an empty one.
fn add_description(terms: &mut Value) {
    if terms.is_object() && terms[DESCRIPTION].is_null() {
        terms[DESCRIPTION] = "".into();
    }
}
