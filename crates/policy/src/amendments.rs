//! Amendments: the terms on a day, and the period that each edit belongs to.
//!
//! A correction changes the period that supplies a field today.
//!
//! `fasti:policy/amendments` maps a day to a JSON Merge Patch (RFC 7396) for the payload. Its fields merge one by one.

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::policy_terms::Policy;
use jiff::civil::Date;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::fields::{AMENDMENTS, CUSTOM, DUE, REQUEST, Scope, TERMS, Term};
use super::payload::{VERBATIM, amended_fields, is_verbatim, null_marks};
use super::{parse_day, text};

/// The period of the original terms, which precedes every amendment.
pub const ORIGINAL: Date = Date::MIN;
/// The limit on a policy's amendments. Each approval contains them all.
pub const AMENDMENTS_MAX: usize = 500;

/// The well-formed amendments, by their first day.
pub fn all(event: &Object) -> BTreeMap<Date, &Object> {
    let all = AMENDMENTS.value(event).and_then(Value::as_object).into_iter().flatten();
    all.filter_map(|(day, fields)| Some((parse_day(day)?, fields.as_object()?))).collect()
}

/// A term's value in each period that sets it, in order.
pub fn values<'a>(
    event: &'a Object,
    term: &'static Term,
) -> impl Iterator<Item = (Date, &'a Value)> {
    let all = AMENDMENTS.value(event).and_then(Value::as_object).into_iter().flatten();
    let amended = all.filter_map(|(day, fields)| {
        fields.get(term.name).and_then(|value| Some((parse_day(day)?, value)))
    });
    let amended = BTreeMap::from_iter(amended);
    term.value(event).map(|value| (ORIGINAL, value)).into_iter().chain(amended)
}

/// The event with the terms of a day, or of its first day if that is later. It keeps its list of amendments.
pub fn on(event: &Object, day: Date) -> Object {
    let mut result = event.clone();
    for fields in begun(event, day).into_values() {
        let patch = event_patch(&result, fields);
        merge(&mut result, &patch);
    }
    result
}

/// Turns an amendment's fields, which have their names in a payload, into a merge patch for the policy's event.
fn event_patch(event: &Object, fields: &Object) -> Object {
    // A field is stored in the event itself, in `fasti:policy`, or among the publisher's own fields there.
    let mut patch = Object::new();
    let mut terms = Object::new();
    let mut custom = Object::new();
    for (name, value) in fields {
        let (part, name) = match Term::named(name) {
            Some(term) if term.scope != Scope::Dated => continue,
            Some(term) if term.member.is_empty() => (&mut patch, term.name),
            Some(term) => (&mut terms, term.member),
            None => (&mut custom, name.as_str()),
        };
        part.insert(name.to_owned(), value.clone());
    }

    text::publish(Some(event), &mut custom, &mut patch);
    if !custom.is_empty() {
        terms.insert(VERBATIM.into(), null_marks(&custom).into());
        terms.insert("payload".into(), custom.into());
    }
    patch.insert(Policy::FIELD.into(), terms.into());
    patch
}

/// The event without the amendments from these days.
pub fn without(event: &Object, days: impl Iterator<Item = Date>) -> Object {
    let removals = Object::from_iter(days.map(|day| (day.to_string(), Value::Null)));
    let mut result = event.clone();
    if !removals.is_empty() {
        let terms = json!({ AMENDMENTS.member: removals });
        merge(&mut result, &Object::from_iter([(Policy::FIELD.into(), terms)]));
    }
    result
}

/// The event as a correction sees it. An amendment that began before the old first day lies in the future again if the same
/// write sets a `first` day before it.
///
/// In January, a policy starts in July and has an amendment from May, which so supplies its first terms. A write that moves the first
/// day to March corrects the original terms instead.
pub fn correctable(event: &Object, first: Option<Date>, today: Date) -> Object {
    let last = last_correctable(first, today);
    without(event, all(event).into_keys().filter(|from| *from > last))
}

/// The latest day of an amendment that [`correctable`] keeps.
pub(crate) fn last_correctable(first: Option<Date>, today: Date) -> Date {
    first.map_or(Date::MAX, |first| first.max(today))
}

/// Turns edits of a day's terms into edits of the periods that supply each field on that day.
pub fn correct(event: &Object, edits: FieldEdits, day: Date) -> FieldEdits {
    let begun = begun(event, day);
    let mut corrected = FieldEdits::new();
    for (path, leaf) in edits {
        let (path, leaf) = match supplying_path(&begun, &path) {
            // An amendment removes a field by storing null.
            Some(amended) => (amended, Some(leaf.unwrap_or_else(null))),
            None => (path, leaf),
        };
        // The text has two paths, and a value under either one wins over a removal.
        if leaf != Some(null()) || !corrected.contains_key(&path) {
            corrected.insert(path, leaf);
        }
    }
    without_replaced_nulls(corrected)
}

/// A field's path in the latest of these amendments that sets it. `None` if the original terms supply it.
fn supplying_path(amendments: &BTreeMap<Date, &Object>, path: &str) -> Option<String> {
    let name = name_of(path)?;
    let (from, _) = amendments.iter().rfind(|(_, fields)| sets(fields, name))?;
    Some(path_in(*from, name))
}

/// Adds the edits that open a sign-off request for each new due date that comes with an amendment or other changed terms.
pub fn open_requests(before: &Flat, edits: &mut FieldEdits) {
    let is_request =
        |path: &str| locate(path).is_some_and(|(_, name)| [DUE.name, REQUEST.name].contains(&name));
    let has_other_terms = edits.keys().any(|path| is_substantive(path) && !is_request(path));
    if !has_other_terms {
        return;
    }

    // A removed due date is not a text, and opens no request.
    let texts = edits.iter().filter(|(_, leaf)| matches!(leaf, Some(Leaf::Text(_))));
    let due_dates =
        texts.filter_map(|(path, _)| locate(path)).filter(|(_, name)| *name == DUE.name);
    for period in Vec::from_iter(due_dates.map(|(period, _)| period)) {
        let path = if period == ORIGINAL { REQUEST.path() } else { path_in(period, REQUEST.name) };
        if !edits.contains_key(&path) {
            // Offices that make the same edit concurrently open the same request.
            let input = postcard::to_vec(&(before.get(&path), &*edits)).unwrap_or_default();
            edits.insert(path, Some(Leaf::Text(hex::encode(&Sha256::digest(input)[..4]))));
        }
    }
}

/// Whether a field holds content, as opposed to the type or formatting of a publication.
pub fn is_substantive(path: &str) -> bool {
    !is_verbatim(path) && path != Policy::KIND_PATH && !event::is_kept(path)
}

/// The period of a field path, and its path within an amendment. `None` for fields that are never dated.
pub fn locate(path: &str) -> Option<(Date, &str)> {
    let Some(rest) = path.strip_prefix(event::AMENDMENTS) else {
        return Some((ORIGINAL, name_of(path)?));
    };
    let (day, name) = rest.split_once('/')?;
    Some((parse_day(day)?, name))
}

/// The stored path of a field in the amendment from a day.
pub fn path_in(day: Date, name: &str) -> String {
    format!("{}{day}/{name}", event::AMENDMENTS)
}

/// The value by which an amendment removes a field.
pub fn null() -> Leaf {
    Leaf::Json(b"null".to_vec())
}

/// The amendments that apply on a day, or on the policy's first day if that is later.
pub fn begun(event: &Object, day: Date) -> BTreeMap<Date, &Object> {
    let mut all = all(event);
    if !all.is_empty() {
        let day =
            Policy::of(event).and_then(|terms| terms.start()).map_or(day, |first| day.max(first));
        all.retain(|from, _| *from <= day);
    }
    all
}

/// The path within an amendment that corresponds to a path of the original terms.
fn name_of(path: &str) -> Option<&str> {
    if path == text::FIELD {
        return Some(path);
    }
    if let Some(custom) = path.strip_prefix(CUSTOM) {
        return Term::named(custom).is_none().then_some(custom);
    }
    let dated =
        TERMS.iter().find(|term| term.scope == Scope::Dated && term.rest_of(path) == Some(""));
    dated.map(|term| term.name)
}

/// Whether a merge patch decides the value at a path.
pub fn sets(patch: &Object, path: &str) -> bool {
    let mut inner = patch;
    for key in event::keys(path) {
        match inner.get(&key) {
            Some(Value::Object(next)) => inner = next,
            other => return other.is_some(),
        }
    }
    true
}

/// A value that replaces an object, or the reverse, needs no null for the replaced fields.
fn without_replaced_nulls(mut edits: FieldEdits) -> FieldEdits {
    let mut replaced = Vec::new();
    for (path, leaf) in edits.iter().filter(|(path, _)| path.starts_with(event::AMENDMENTS)) {
        let mut parents = path.match_indices('/').map(|(end, _)| &path[..end]);
        if let Some(parent) = parents.find(|parent| edits.contains_key(*parent)) {
            replaced.push(if *leaf == Some(null()) { path.clone() } else { parent.to_owned() });
        }
    }
    edits.extend(replaced.into_iter().map(|path| (path, None)));
    edits
}

/// Applies a merge patch. As with stored fields, an object disappears with its last member.
pub(super) fn merge(target: &mut Object, patch: &Object) {
    for (name, value) in patch {
        let merged = match value {
            Value::Object(inner) => {
                let mut object = match target.get_mut(name).map(Value::take) {
                    Some(Value::Object(object)) => object,
                    _ => Object::new(),
                };
                merge(&mut object, inner);
                if object.is_empty() && !inner.is_empty() { json!(null) } else { object.into() }
            }
            other => other.clone(),
        };
        match merged {
            Value::Null => target.shift_remove(name),
            merged => target.insert(name.clone(), merged),
        };
    }
}

/// The fields of each amendment by day, as `fasti:amendments` takes them.
pub fn published_amendments(event: &Object) -> Object {
    let all = all(event).into_iter();
    all.map(|(day, fields)| (day.to_string(), amended_fields(fields).into())).collect()
}
