//! Events as JSCalendar objects (RFC 8984), and as the flat fields in which they merge.
//!
//! A field is a leaf of the JSON tree, named by its JSON Pointer (RFC 6901) without the leading slash, as in a
//! JSCalendar PatchObject: `locations/1/name`. Arrays and empty objects are leaves, because JSCalendar uses maps with
//! IDs wherever parts are edited separately. [`crate::document`] merges the fields.
//!
//! This module flattens events, and limits their size. `edits` computes changes of the fields, and `validation` checks values.

mod edits;
mod validation;

use std::collections::BTreeMap;

use fasti_base::capacity::Capacity;
use fasti_base::error::{CommandError, Object, invalid};
pub(crate) use fasti_base::field::is_path;
use fasti_base::field::{DEPTH_MAX, SortedObject};
pub use fasti_base::field::{
    Leaf, PATH_BYTES_MAX, UID_BYTES_MAX, canonical, is_uid, keys, unflatten,
};
use fasti_calendar::three_way::normalized;
use jiff::civil::DateTime;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

pub use self::edits::{
    carried_over, each_edited, edited, merge_patch, replace, replace_members, replace_owned,
};
pub use self::validation::{validate, validate_overrides};
use crate::schedule::Schedule;
use crate::status::Status;

/// The most fields of an event at feature level 1.
pub const FIELDS_MAX: usize = 4096;
/// The limit on an event's stored size in bytes. Such an event fits into one entry from feature level 2 on.
pub const EVENT_BYTES_MAX: usize = 3_000_000;
/// The limit on an uploaded iCalendar object from feature level 2 on, in bytes.
pub const ICALENDAR_BYTES_MAX: usize = 2 << 20;

/// The prefix of the fields of a policy's amendments. Like overrides, they store nulls.
pub const AMENDMENTS: &str = "fasti:policy/amendments/";

/// The operations on a [`Leaf`] that need the rules for events.
pub trait LeafExt: Sized {
    /// The leaf that stores a value. `None` for an object with members, which is several fields.
    fn of(value: &Value) -> Option<Self>;

    /// Whether both values have the same meaning.
    fn means(&self, other: &Self) -> bool;
}

impl LeafExt for Leaf {
    fn of(value: &Value) -> Option<Self> {
        let wrapped = Object::from_iter([("v".to_owned(), value.clone())]);
        flatten_patch(&wrapped).ok()?.remove("v")
    }

    fn means(&self, other: &Self) -> bool {
        normalized(&self.to_json()) == normalized(&other.to_json())
    }
}

/// An event's fields, by path.
pub type Flat = BTreeMap<String, Leaf>;

/// Field paths with their new values. `None` removes the field.
pub type FieldEdits = BTreeMap<String, Option<Leaf>>;

/// Appends a key to a path, escaped as in a JSON Pointer. An empty prefix is the root.
pub fn join(prefix: &str, key: &str) -> String {
    let mut path = String::with_capacity(prefix.len() + 1 + key.len());
    if !prefix.is_empty() {
        path.push_str(prefix);
        path.push('/');
    }
    if key.contains(['~', '/']) {
        path.push_str(&key.replace('~', "~0").replace('/', "~1"));
    } else {
        path.push_str(key);
    }
    path
}

fn leaf(path: &str, value: &Value) -> Result<Leaf, CommandError> {
    match value {
        Value::Bool(value) => Ok(Leaf::Bool(*value)),
        Value::Number(number) => match (number.as_i64(), number.as_f64()) {
            (Some(int), _) => Ok(Leaf::Int(int)),
            (None, Some(float)) if !number.is_u64() && float.is_finite() => Ok(Leaf::Float(float)),
            _ => Err(invalid(path, "the number is outside of the 64-bit range")),
        },
        Value::String(text) => Ok(Leaf::Text(text.clone())),
        other => Ok(Leaf::Json(canonical(other))),
    }
}

/// The fields of an object. As in JSCalendar, a null member counts as absent, except in PatchObjects and amendments.
///
/// # Errors
/// [`CommandError::Invalid`] for a path, nesting depth or number that an event cannot store.
pub fn flatten(object: &Object) -> Result<Flat, CommandError> {
    let mut flat = Flat::new();
    flatten_into(&mut flat, "", object, 0, is_patch)?;
    Ok(flat)
}

/// Like [`flatten`], but keeps every null.
pub fn flatten_patch(patch: &Object) -> Result<Flat, CommandError> {
    let mut flat = Flat::new();
    flatten_into(&mut flat, "", patch, 0, |_| true)?;
    Ok(flat)
}

/// Checked while flattening, because each path repeats the names of all its parents.
fn check_count(fields: usize) -> Result<(), CommandError> {
    Capacity::LARGE.check_fields(fields)
}

/// Refuses an event that outgrows the limits, even over several edits. An event that merging made
/// too large can still be canceled or shortened.
pub fn check_size(
    fields: &[(&String, &Leaf)],
    before: &Flat,
    capacity: Capacity,
) -> Result<(), CommandError> {
    let size = stored_bytes(fields.iter().copied());
    if size > EVENT_BYTES_MAX && size > stored_bytes(before) {
        return Err(CommandError::TooLarge { size, max: EVENT_BYTES_MAX });
    }
    capacity.check_fields(fields.len())
}

/// At least the size of these fields in an entry, and about their size in JSON. A cancellation adds nothing.
pub fn stored_bytes<'a>(fields: impl IntoIterator<Item = (&'a String, &'a Leaf)>) -> usize {
    let marks_cancellation = |path: &str| Status::FIELDS.contains(&path) || path == "fasti:removed";
    let counted = fields.into_iter().filter(|(path, _)| !marks_cancellation(path));
    counted.map(|(path, leaf)| path.len() + value_bytes(leaf) + 8).sum()
}

fn value_bytes(leaf: &Leaf) -> usize {
    match leaf {
        Leaf::Text(text) => text.len() + escape_bytes(text),
        Leaf::Json(json) => json.len(),
        Leaf::Bool(_) | Leaf::Int(_) | Leaf::Float(_) => 10,
    }
}

/// The bytes that JSON adds to escape a text, as in `\n` and `\u0001`.
fn escape_bytes(text: &str) -> usize {
    // A `match` in the loop below would take a mispredicted branch at each word.
    static ADDED: [u8; 256] = {
        let mut added = [0; 256];
        let mut byte = 0;
        while byte < added.len() {
            added[byte] = match byte as u8 {
                b'"' | b'\\' | b'\n' | b'\r' | b'\t' => 1,
                ..0x20 => 5,
                _ => 0,
            };
            byte += 1;
        }
        added
    };
    text.bytes().map(|byte| usize::from(ADDED[usize::from(byte)])).sum()
}

/// Adds the fields of the object at `prefix`. `keeps_null` tells by its path whether a null is stored.
fn flatten_into(
    flat: &mut Flat,
    prefix: &str,
    object: &Object,
    depth: usize,
    keeps_null: fn(&str) -> bool,
) -> Result<(), CommandError> {
    for (key, value) in object {
        let path = checked_path(prefix, key, depth)?;
        match value {
            Value::Null if !keeps_null(&path) => {}
            Value::Object(inner) if !inner.is_empty() => {
                flatten_into(flat, &path, inner, depth + 1, keeps_null)?;
            }
            other => {
                check_depth(&path, other, depth)?;
                let leaf = leaf(&path, other)?;
                flat.insert(path, leaf);
                check_count(flat.len())?;
            }
        }
    }
    Ok(())
}

/// Whether a member is inside a PatchObject (RFC 8984, section 1.4.9) or an amendment, where null removes a property.
fn is_patch(path: &str) -> bool {
    let mut parts = path.split('/');
    let has_patches = matches!(parts.next(), Some("recurrenceOverrides" | "localizations"));
    let is_in_patch = has_patches && parts.count() >= 2;
    is_in_patch || path.strip_prefix(AMENDMENTS).is_some_and(|rest| rest.contains('/'))
}

fn checked_path(prefix: &str, key: &str, depth: usize) -> Result<String, CommandError> {
    let path = join(prefix, key);
    if depth >= DEPTH_MAX {
        return Err(invalid(prefix, format!("nested deeper than {DEPTH_MAX} levels")));
    }
    if !is_path(&path) {
        return Err(invalid(
            prefix,
            format!(
                "property paths must be 1 to {PATH_BYTES_MAX} bytes without control characters"
            ),
        ));
    }
    Ok(path)
}

fn check_depth(path: &str, value: &Value, depth: usize) -> Result<(), CommandError> {
    if depth > DEPTH_MAX {
        return Err(invalid(path, format!("nested deeper than {DEPTH_MAX} levels")));
    }
    match value {
        Value::Array(items) => items.iter().try_for_each(|item| check_depth(path, item, depth + 1)),
        Value::Object(object) => {
            object.values().try_for_each(|item| check_depth(path, item, depth + 1))
        }
        _ => Ok(()),
    }
}

/// Whether a field holds preserved iCalendar lines, which record how another program wrote the event.
pub fn is_kept(path: &str) -> bool {
    path.starts_with("fasti:icalendar/")
}

/// An event's entity tag. Two events have the same tag exactly if their content is equal.
pub fn etag(event: &Object) -> String {
    let hash = Sha256::digest(serde_json::to_vec(&SortedObject(event)).unwrap_or_default());
    hex::encode(&hash[..8])
}

/// Whether the fields include those of the edit that created the event.
pub fn is_created(fields: &Flat) -> bool {
    fields.contains_key("@type")
}

/// The local start and end of an event's first occurrence, for listing by date. A task without a start uses its due
/// time.
pub fn local_span(event: &Object) -> Option<(DateTime, DateTime)> {
    Schedule::of(event).local_span()
}
