//! The fields in which entries carry events: their values, their paths, and the names of events and calendars.

use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Number, Value};

use crate::error::Object;

/// Longest uid in bytes: the recommendation of RFC 7986 for UIDs.
pub const UID_BYTES_MAX: usize = 255;
/// Longest path of a field in bytes.
pub const PATH_BYTES_MAX: usize = 1024;
/// How deep objects and arrays may be nested.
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
    /// As JSON.
    pub fn to_json(&self) -> Value {
        match self {
            Self::Bool(value) => Value::Bool(*value),
            Self::Int(value) => Value::from(*value),
            Self::Float(value) => Number::from_f64(*value).map_or(Value::Null, Value::Number),
            Self::Text(value) => Value::String(value.clone()),
            Self::Json(bytes) => serde_json::from_slice(bytes).unwrap_or(Value::Null),
        }
    }

    /// Internal: outside the compatibility promise.
    pub fn as_str(&self) -> Option<&str> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    /// Whether it is one of the values that flattening an event gives.
    ///
    /// Internal: outside the compatibility promise.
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

/// The keys of a path.
pub fn keys(path: &str) -> impl DoubleEndedIterator<Item = String> {
    path.split('/').map(|part| match part.contains('~') {
        true => part.replace("~1", "/").replace("~0", "~"),
        false => part.to_owned(),
    })
}

/// Canonical JSON: no spaces, keys sorted, arrays in their order.
pub fn canonical(value: &Value) -> Vec<u8> {
    serde_json::to_vec(&Sorted(value)).unwrap_or_default()
}

struct Sorted<'a>(&'a Value);

impl Serialize for Sorted<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::Object(object) => SortedObject(object).serialize(to),
            Value::Array(items) => to.collect_seq(items.iter().map(Sorted)),
            other => other.serialize(to),
        }
    }
}

pub struct SortedObject<'a>(pub &'a Object);

impl Serialize for SortedObject<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let mut members: Vec<(&String, &Value)> = self.0.iter().collect();
        members.sort_unstable_by_key(|it| it.0);
        to.collect_map(members.into_iter().map(|(name, value)| (name, Sorted(value))))
    }
}

/// Whether a text can name a field.
pub fn is_path(path: &str) -> bool {
    let is_plain = path.bytes().all(|byte| (b' '..=b'~').contains(&byte));
    (1..=PATH_BYTES_MAX).contains(&path.len())
        && path.bytes().filter(|byte| *byte == b'/').count() < DEPTH_MAX
        && !(path.starts_with('/') || path.ends_with('/') || path.contains("//"))
        && (is_plain || !path.chars().any(char::is_control))
}

/// Whether a text can name an event.
pub fn is_uid(uid: &str) -> bool {
    (1..=UID_BYTES_MAX).contains(&uid.len())
        && !uid.chars().any(char::is_control)
        && uid.trim() == uid
        && uid != "."
        && uid != ".."
}

/// The object again. Where one side made a member a leaf and the other put something into it, what is
/// inside shows: it says more.
pub fn unflatten<'a>(fields: impl IntoIterator<Item = (&'a String, &'a Leaf)>) -> Object {
    // Most events fit, and growing the map costs more than filling it.
    let mut object = Object::with_capacity(14);
    for (path, leaf) in fields {
        let mut at = &mut object;
        let mut keys = keys(path);
        let Some(mut key) = keys.next() else { continue };
        for next in keys {
            let slot = at.entry(key).or_insert(Value::Null);
            if !slot.is_object() {
                *slot = Value::Object(Object::new());
            }
            let Value::Object(inner) = slot else { unreachable!("made an object above") };
            at = inner;
            key = next;
        }
        let slot = at.entry(key).or_insert(Value::Null);
        // Sorted order brings a leaf before what lies under it, with few exceptions.
        if slot.as_object().is_none_or(|inner| inner.is_empty()) {
            *slot = leaf.to_json();
        }
    }
    object
}

/// Whether a text can name a calendar, or an event in one.
pub fn is_name(name: &str) -> bool {
    (1..=NAME_BYTES_MAX).contains(&name.len())
        && !name.chars().any(char::is_control)
        && name != "."
        && name != ".."
}
