//! Fasti's three-way merge, for the values of a document. Null stands for an absent value.
//!
//! `own` and `other` are two edits of `base`. They *clash* where both change the same part differently. The merge
//! itself is in `fasti_events`, and gives one variant for each side that could win. A [`Shape`] selects its rules.

use std::collections::BTreeSet;

use fasti_base::level::Level;
use fasti_events::event::AMENDMENTS;
use fasti_events::merge::{self, Shape};
use serde_json::{Value, json};

/// The stored path of any field that merges as a text or a list.
const CUSTOM_FIELD: &str = "fasti:policy/payload/field";

/// Merges a field of the terms in the same units as the node. `own` wins the clashes.
pub(crate) fn merge_field(name: &str, base: &Value, own: &Value, other: &Value) -> Value {
    if base == own {
        return other.clone();
    }
    // An office that a user has typed lacks the key by which sets merge.
    let mut items = [base, own, other].into_iter().filter_map(Value::as_array).flatten();
    let has_keys = items.all(Value::is_object);
    // Every amendment stores its fields under their names in the terms.
    let merged = match Shape::of(&format!("{AMENDMENTS}0000-01-01/{name}")) {
        Some(Shape::Meeting) if own.is_object() => merge_meeting(base, own, other),
        Some(shape @ (Shape::Audience | Shape::Stay | Shape::Documents)) if has_keys => {
            merge_stored(shape, [base, own, other])
        }
        _ => Some(merge(base, own, other).0),
    };
    merged.unwrap_or_else(|| own.clone())
}

/// The merge of a custom value in which `own` wins, and whether any part clashes.
pub(crate) fn merge(base: &Value, own: &Value, other: &Value) -> (Value, bool) {
    if base == own || own == other {
        return (other.clone(), false);
    }
    if base == other {
        return (own.clone(), false);
    }
    if own.is_object() && other.is_object() {
        let mut clashes = false;
        let merged = map_members([own, other], |key| {
            let (member, clash) = merge(&base[key], &own[key], &other[key]);
            clashes |= clash;
            member
        });
        return (merged, clashes);
    }
    let merge = |[base, sides @ ..]: [&Value; 3]| {
        merge::merge_at(Level::NEWEST, Shape::Custom, base, &sides)
    };
    match merge::while_typing([base, own, other], merge).as_deref() {
        // A space loses to any other edit of its sentence, but the author's next key needs it.
        Some([first, _]) if first == other && own.is_string() && parts(own) == parts(base) => {
            (own.clone(), true)
        }
        Some([first, second]) => (first.clone(), first != second),
        _ => (own.clone(), true),
    }
}

/// An object with a value for each key of two others. It keeps a null only where the first one has it.
pub(crate) fn map_members(objects: [&Value; 2], mut member: impl FnMut(&str) -> Value) -> Value {
    let keys = objects.into_iter().filter_map(Value::as_object).flat_map(|object| object.keys());
    let members = BTreeSet::from_iter(keys).into_iter().map(|key| (key, member(key)));
    members.filter(|(key, value)| !value.is_null() || objects[0].get(key) == Some(value)).collect()
}

/// A value's sentences and items, sorted. Those of an object's members start with their keys.
pub(crate) fn parts(value: &Value) -> Vec<String> {
    let mut all: Vec<String> = match value {
        Value::Null => Vec::new(),
        Value::Object(members) => (members.iter())
            .flat_map(|(key, member)| {
                parts(member).into_iter().map(move |part| format!("{key}/{part}"))
            })
            .collect(),
        _ => {
            merge::parts(Level::NEWEST, CUSTOM_FIELD, value).into_iter().map(String::from).collect()
        }
    };
    all.sort_unstable();
    all
}

/// `None` if the meetings clash whole.
fn merge_meeting(base: &Value, own: &Value, other: &Value) -> Option<Value> {
    let stored = [base, own, other].map(|meeting| json!([meeting]));
    let merged = merge_stored(Shape::Meeting, stored.each_ref())?;
    Some(map_members([own, other], |key| match key {
        // A room that a user has typed lacks the ID by which the node compares rooms.
        "room" if own[key] == base[key] => other[key].clone(),
        "room" => own[key].clone(),
        _ => merged[0][key].clone(),
    }))
}

/// The variant in which the first side wins. `None` if the sides clash whole.
fn merge_stored(shape: Shape, [base, sides @ ..]: [&Value; 3]) -> Option<Value> {
    merge::merge_at(Level::NEWEST, shape, base, &sides)?.into_iter().next()
}
