//! Extracts the terms from a publisher's payload, and rebuilds the payload from the event.
//!
//! The terms that Fasti interprets are stored in the event's member `fasti:policy`. The publisher's own fields are stored in
//! `fasti:policy/payload`.

use fasti_base::error::Object;
use fasti_events::policy_terms::Policy;
use serde_json::Value;

use super::fields::{END, Kind, TERMS, Term, optional};
use super::{STATUS, text};

/// The member of `fasti:policy` that records published values which the event cannot represent.
/// It mirrors the payload: `true` stands for null, and a string is the published value.
pub(super) const VERBATIM: &str = "verbatim";

/// The fields published so far, or `None` for an ordinary event. They are as published, but a cleared last day is null.
pub fn payload(event: &Object) -> Option<Object> {
    let policy = event.get(Policy::FIELD)?.as_object()?;
    let mut payload = published(event)?;
    // Fasti uses the ID as the title of a policy that was published without one.
    let given = policy.get(VERBATIM).and_then(|verbatim| verbatim.get("title"));
    if payload.get("title") == payload.get("policy_id") && payload.get("title") != given {
        payload.shift_remove("title");
    }
    if let Some(Value::Object(verbatim)) = policy.get(VERBATIM) {
        restore(&mut payload, verbatim);
    }
    Some(payload)
}

/// The policy's fields under their published names, always with a title and without nulls.
pub fn published(event: &Object) -> Option<Object> {
    let policy = event.get(Policy::FIELD)?.as_object()?;
    let mut fields = Object::new();
    for term in TERMS.iter().filter(|term| term.is_delivered()) {
        let value =
            term.value(event).map(|value| term.in_payload(value)).filter(|value| !value.is_null());
        fields.extend(value.map(|value| (term.name.to_owned(), value.clone())));
    }
    for (name, value) in policy.get("payload").and_then(Value::as_object).into_iter().flatten() {
        if !is_blank_term(name, value) {
            fields.entry(name).or_insert_with(|| value.clone());
        }
    }
    if fields.get(text::FIELD).is_none_or(Value::is_string) {
        fields.extend(text::of(event).map(|text| (text::FIELD.to_owned(), text.into())));
    }
    // Release 0.2 stores it if a system publishes a delivered payload.
    fields.shift_remove(STATUS);
    fields.shift_remove(super::BASE);
    Some(fields)
}

/// Whether the last day was cleared with an empty string, which its [`payload`] has as null.
pub fn has_blank_end(event: &Object) -> bool {
    let verbatim = event.get(Policy::FIELD).and_then(|policy| policy.get(VERBATIM));
    let is_blank = verbatim.is_some_and(|verbatim| verbatim[END.name] == "");
    is_blank && END.value(event).is_none()
}

/// Whether a custom field is an empty string under the name of a term that is not a text. In SQL, that sorts before every date.
fn is_blank_term(name: &str, value: &Value) -> bool {
    value == "" && Term::named(name).is_some_and(|term| term.kind != Kind::Text)
}

/// Moves the optional terms out of a payload, into a merge patch for `fasti:policy`.
pub(super) fn take_terms(payload: &mut Object) -> Object {
    let take =
        |term: &Term| Some((term.member.to_owned(), term.stored(payload.shift_remove(term.name)?)));
    optional().filter_map(take).collect()
}

/// An amendment's fields as they were published.
pub fn amended_fields(amendment: &Object) -> Object {
    let field = |(name, value): (&String, &Value)| match Term::named(name) {
        Some(term) => term.is_delivered().then(|| (name.clone(), term.in_payload(value).clone())),
        None => Some((name.clone(), value.clone())),
    };
    amendment.iter().filter_map(field).collect()
}

/// The publisher's name for a field path in the optional terms.
pub fn name_in_payload(path: &str) -> Option<String> {
    optional().find_map(|term| Some(format!("{}{}", term.name, term.rest_of(path)?)))
}

/// Whether a field path of an event is inside [`VERBATIM`].
pub(super) fn is_verbatim(path: &str) -> bool {
    path.starts_with("fasti:policy/verbatim/")
}

/// A merge patch for [`VERBATIM`] that marks the payload's nulls and unmarks its other fields.
pub(super) fn null_marks(payload: &Object) -> Object {
    let mark = |value: &Value| match value {
        Value::Null => Value::Bool(true),
        Value::Object(inner) if !inner.is_empty() => Value::Object(null_marks(inner)),
        _ => Value::Null,
    };
    payload.iter().map(|(name, value)| (name.clone(), mark(value))).collect()
}

/// Adds a null for each field that [`VERBATIM`] records, where the payload has no value.
fn restore(payload: &mut Object, verbatim: &Object) {
    for (name, mark) in verbatim {
        let value = payload.entry(name).or_insert_with(|| match mark {
            Value::Object(_) => Value::Object(Object::new()),
            // Approvers are not shown this member, so it must not be able to supply content.
            _ => Value::Null,
        });
        if let (Value::Object(inner), Value::Object(marks)) = (value, mark) {
            restore(inner, marks);
        }
    }
}
