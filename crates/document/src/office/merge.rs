//! Fasti's three-way merge, for the values of a document. Null stands for an absent value.
//!
//! `own` and `other` are two edits of `base`. Where both change the same part differently, they clash. The merge itself
//! is in `fasti_events`, and gives one variant for each side that could win. A [`Shape`] selects its rules.

use std::collections::BTreeSet;

use fasti_base::level::Level;
use fasti_events::event::AMENDMENTS;
use fasti_events::merge::{self, Shape};
use serde_json::{Map, Value, json};

/// The stored path of any field that merges as a text or a list.
const CUSTOM_FIELD: &str = "fasti:policy/payload/field";

/// The result of [`merge`].
pub(crate) struct Merged {
    pub(crate) value: Value,
    pub(crate) has_clash: bool,
}

/// Merges a field of the terms in the same units as the node. `own` wins the clashes.
pub(crate) fn merge_field(name: &str, base: &Value, own: &Value, other: &Value) -> Value {
    if base == own {
        return other.clone();
    }

    // An office that a user has typed lacks the key by which sets merge.
    let mut items = [base, own, other].into_iter().filter_map(Value::as_array).flatten();
    let has_keys = items.all(Value::is_object);

    // Shapes go by stored paths. An amendment stores its fields under their names in the terms, so any day gives such a path.
    let stored_path = format!("{AMENDMENTS}0000-01-01/{name}");
    let merged = match Shape::of(&stored_path) {
        Some(Shape::Meeting) if own.is_object() => merge_meeting(base, own, other),
        Some(shape @ (Shape::Audience | Shape::Stay | Shape::Documents)) if has_keys => {
            merge_stored(shape, [base, own, other])
        }
        _ => Some(merge(base, own, other).value),
    };
    merged.unwrap_or_else(|| own.clone())
}

/// Merges a value that Fasti does not interpret. `own` wins the clashes.
pub(crate) fn merge(base: &Value, own: &Value, other: &Value) -> Merged {
    if base == own || own == other {
        return Merged { value: other.clone(), has_clash: false };
    }
    if base == other {
        return Merged { value: own.clone(), has_clash: false };
    }

    if own.is_object() && other.is_object() {
        let mut has_clash = false;
        let value = map_members([own, other], |key| {
            let member = merge(&base[key], &own[key], &other[key]);
            has_clash |= member.has_clash;
            member.value
        });
        return Merged { value, has_clash };
    }

    let merge_parts = |[base, sides @ ..]: [&Value; 3]| {
        merge::merge_at(Level::NEWEST, Shape::Custom, base, &sides)
    };
    let variants = merge::while_typing([base, own, other], merge_parts);
    let Some([own_wins, other_wins]) = variants.as_deref() else {
        return Merged { value: own.clone(), has_clash: true };
    };

    // A space loses to any other edit of its sentence, but the author's next key needs it.
    let loses_space = own_wins == other && own.is_string() && parts(own) == parts(base);
    if loses_space {
        return Merged { value: own.clone(), has_clash: true };
    }
    Merged { value: own_wins.clone(), has_clash: own_wins != other_wins }
}

/// An object with `member(key)` for each key of two objects, sorted. It keeps a null only where the first one has it.
pub(crate) fn map_members(objects: [&Value; 2], mut member: impl FnMut(&str) -> Value) -> Value {
    let keys = objects.into_iter().filter_map(Value::as_object).flat_map(|object| object.keys());

    let mut members = Map::new();
    for key in BTreeSet::from_iter(keys) {
        let value = member(key);
        if !value.is_null() || objects[0].get(key) == Some(&Value::Null) {
            members.insert(key.clone(), value);
        }
    }
    Value::Object(members)
}

/// A value's sentences and items, sorted. Those of an object's members start with their keys.
pub(crate) fn parts(value: &Value) -> Vec<String> {
    let mut all = Vec::new();
    match value {
        Value::Null => {}
        Value::Object(members) => {
            for (key, member) in members {
                all.extend(parts(member).into_iter().map(|part| format!("{key}/{part}")));
            }
        }
        _ => all
            .extend(merge::parts(Level::NEWEST, CUSTOM_FIELD, value).into_iter().map(String::from)),
    }
    all.sort_unstable();
    all
}

/// `None` if the meetings clash whole.
fn merge_meeting(base: &Value, own: &Value, other: &Value) -> Option<Value> {
    // The node stores a meeting as the only item of a list.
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
