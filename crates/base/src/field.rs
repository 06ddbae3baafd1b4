//! The flat form in which entries carry events: a map from paths, such as `locations/1/name`, to [`Leaf`] values.
//!
//! Also validates paths, UIDs and the names of calendars and events.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Number, Value};

use crate::error::Object;

/// The longest UID in bytes, as RFC 7986 recommends.
pub const UID_BYTES_MAX: usize = 255;
/// Longest path of a field in bytes.
pub const PATH_BYTES_MAX: usize = 1024;
/// The maximum nesting depth of objects and arrays.
pub const DEPTH_MAX: usize = 32;
/// Longest name of a calendar, or of an event in one, in bytes.
pub const NAME_BYTES_MAX: usize = UID_BYTES_MAX + ".ics".len();

/// The value of a field.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Leaf {
    /// A boolean.
    Bool(bool),
    /// A number without a fraction.
    Int(i64),
    /// A finite number that is written with a fraction or an exponent.
    Float(f64),
    /// A string.
    Text(String),
    /// An array, an empty object, or null in a PatchObject, as canonical JSON: no spaces, keys sorted.
    Json(#[serde(with = "serde_bytes")] Vec<u8>),
}

impl Leaf {
    /// The value as JSON. A non-finite number or malformed JSON becomes null.
    pub fn to_json(&self) -> Value {
        match self {
            Self::Bool(value) => Value::Bool(*value),
            Self::Int(value) => Value::from(*value),
            Self::Float(value) => Number::from_f64(*value).map_or(Value::Null, Value::Number),
            Self::Text(value) => Value::String(value.clone()),
            Self::Json(bytes) => serde_json::from_slice(bytes).unwrap_or(Value::Null),
        }
    }

    /// The string, if this is a [`Self::Text`].
    pub fn as_str(&self) -> Option<&str> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    /// Whether flattening an event can produce this value.
    pub fn is_sound(&self) -> bool {
        match self {
            Self::Bool(_) | Self::Int(_) | Self::Text(_) => true,
            Self::Float(value) => value.is_finite(),
            Self::Json(bytes) => serde_json::from_slice::<Value>(bytes).is_ok_and(|value| {
                let is_leaf = match &value {
                    Value::Array(_) | Value::Null => true,
                    Value::Object(object) => object.is_empty(),
                    _ => false,
                };
                is_leaf && canonical(&value) == *bytes
            }),
        }
    }
}

/// Splits a path into its keys, and unescapes them as in a JSON Pointer.
pub fn keys(path: &str) -> impl DoubleEndedIterator<Item = String> {
    path.split('/').map(|part| unescaped(part).into_owned())
}

fn unescaped(part: &str) -> Cow<'_, str> {
    match part.contains('~') {
        true => part.replace("~1", "/").replace("~0", "~").into(),
        false => part.into(),
    }
}

/// Canonical JSON: no spaces, keys sorted, arrays in their order.
///
/// Numbers have `serde_json`'s form, which the protocol specifies. Its vectors notice if an update changes that form.
pub fn canonical(value: &Value) -> Vec<u8> {
    serde_json::to_vec(&Sorted(value)).unwrap_or_default()
}

/// Like [`canonical`], for an object without some of its members.
pub fn canonical_without(object: &Object, omitted: &[&str]) -> Vec<u8> {
    let members = object.iter().filter(|(name, _)| !omitted.contains(&name.as_str()));
    let sorted = BTreeMap::from_iter(members.map(|(name, value)| (name, Sorted(value))));
    serde_json::to_vec(&sorted).unwrap_or_default()
}

/// Serializes a value as in [`canonical`].
pub struct Sorted<'a>(pub &'a Value);

impl Serialize for Sorted<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::Object(object) => SortedObject(object).serialize(to),
            Value::Array(items) => to.collect_seq(items.iter().map(Sorted)),
            other => other.serialize(to),
        }
    }
}

/// Serializes an object with its keys sorted at every depth.
pub struct SortedObject<'a>(pub &'a Object);

impl Serialize for SortedObject<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let mut members: Vec<(&String, &Value)> = self.0.iter().collect();
        members.sort_unstable_by_key(|(name, _)| *name);
        to.collect_map(members.into_iter().map(|(name, value)| (name, Sorted(value))))
    }
}

/// Whether a string is a valid path: within the limits, without empty keys or control characters.
pub fn is_path(path: &str) -> bool {
    // One pass, because every path of every flattened event is checked.
    let mut keys = 1;
    let mut previous = b'/';
    let mut is_plain = true;
    for byte in path.bytes() {
        if byte == b'/' && previous == b'/' {
            return false;
        }
        keys += usize::from(byte == b'/');
        is_plain &= (b' '..=b'~').contains(&byte);
        previous = byte;
    }
    previous != b'/'
        && path.len() <= PATH_BYTES_MAX
        && keys <= DEPTH_MAX
        && (is_plain || !path.chars().any(char::is_control))
}

/// Whether a string is a valid UID for an event.
pub fn is_uid(uid: &str) -> bool {
    (1..=UID_BYTES_MAX).contains(&uid.len())
        && !uid.chars().any(char::is_control)
        && uid.trim() == uid
        && uid != "."
        && uid != ".."
}

/// Rebuilds an object from its fields. If concurrent edits set both a leaf and fields below its path, the nested fields
/// win, because they carry more information.
pub fn unflatten<'a>(fields: impl IntoIterator<Item = (&'a String, &'a Leaf)>) -> Object {
    // Most events fit, and growing the map costs more than filling it.
    let mut object = Object::with_capacity(14);
    for (path, leaf) in fields {
        let mut at = &mut object;
        let mut keys = path.split('/').map(unescaped);
        let Some(key) = keys.next_back() else { continue };
        for parent in keys {
            at = member_object(at, parent);
        }
        let slot = at.entry(key).or_insert(Value::Null);
        // In sorted order, a leaf precedes the fields below it, with few exceptions.
        if slot.as_object().is_none_or(|inner| inner.is_empty()) {
            *slot = leaf.to_json();
        }
    }
    object
}

/// The object under a key, which replaces any other value there.
fn member_object<'a>(object: &'a mut Object, key: Cow<'_, str>) -> &'a mut Object {
    // Among sorted fields it is usually the last member, which is found without copying or hashing the key.
    let is_last = object.keys().next_back().is_some_and(|last| *last == key);
    let slot = match is_last {
        true => object.values_mut().next_back(),
        false => Some(object.entry(key).or_insert(Value::Null)),
    };
    let Some(slot) = slot else { unreachable!("the object has a last member") };

    if !slot.is_object() {
        *slot = Value::Object(Object::new());
    }
    let Value::Object(inner) = slot else { unreachable!("made an object above") };
    inner
}

/// Whether a string is a valid name for a calendar, or for an event in one.
pub fn is_name(name: &str) -> bool {
    (1..=NAME_BYTES_MAX).contains(&name.len())
        && !name.chars().any(char::is_control)
        && name != "."
        && name != ".."
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn paths_are_unescaped_as_in_rfc_6901() {
        assert_eq!(keys("a~1b/m~0n/~01").collect::<Vec<_>>(), ["a/b", "m~n", "~1"]);
    }

    #[test]
    fn canonical_json_sorts_keys_but_not_arrays() {
        let value = json!({ "b": [2, { "d": 1, "c": 1 }], "a": null });
        assert_eq!(canonical(&value), br#"{"a":null,"b":[2,{"c":1,"d":1}]}"#);
    }

    /// The expected text is that of `JSON.stringify` in Node.js.
    #[test]
    fn canonical_json_escapes_only_what_it_must() {
        let value = json!("\"\\/\u{8}\t\n\u{c}\r\u{1f}é");
        assert_eq!(canonical(&value), r#""\"\\/\b\t\n\f\r\u001fé""#.as_bytes());
    }

    #[test]
    fn nested_fields_win_over_a_leaf_in_either_order() {
        let (outer, inner, leaf) = ("a".to_owned(), "a/b".to_owned(), Leaf::Int(1));
        for paths in [[&outer, &inner], [&inner, &outer]] {
            let object = unflatten(paths.map(|path| (path, &leaf)));
            assert_eq!(Value::Object(object), json!({ "a": { "b": 1 } }));
        }
    }
}
