//! Compares a policy's values with spreadsheet cells.
//!
//! An exported row carries a hash of each value. On import, a cell whose hash is unchanged was not edited, so an old spreadsheet
//! does not undo newer changes.

use std::borrow::Cow;
use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_base::person::Tag;
use serde_json::{Value, json};

use super::NO_END;
use super::fields::{FROM, OFFICES, SUSPENDED};

/// Stands for an amendment's null, which removes a field, whereas an empty cell leaves the field alone.
pub const REMOVED: &str = "(removed)";
/// The field and column header that mark the exported rows of a canceled policy. It never becomes a field.
pub const CANCELED_MARK: &str = "Canceled (read-only)";
/// Like [`CANCELED_MARK`], for a policy whose values were never adopted, or no longer are.
pub const UNADOPTED_MARK: &str = "Not adopted (read-only)";

/// Whether a value is equivalent to an empty cell.
pub fn is_unset(name: &str, value: &Value) -> bool {
    let is_open_end = name == "end_date" && value == NO_END;
    value.is_null() || value == "" || *value == json!([]) || is_open_end
}

/// A hash that is equal for values that look the same in a cell.
pub fn tag(name: &str, value: &Value) -> Tag {
    match value {
        _ if is_unset(name, value) => Tag::of(""),
        Value::String(text) => Tag::of(&text.trim().replace("\r\n", "\n").replace('\r', "\n")),
        // A cell has names, and the policy has each name with its key.
        Value::Array(offices) if [OFFICES.name, SUSPENDED.name].contains(&name) => {
            let names = offices
                .iter()
                .map(|office| office.get("name").unwrap_or(office).to_string().to_lowercase());
            Tag::of(&String::from_iter(BTreeSet::from_iter(names)))
        }
        other => Tag::of(&other.to_string()),
    }
}

/// Replaces an amendment's nulls and an empty audience with [`REMOVED`].
pub fn mark_removals(fields: &mut Object) {
    for (name, value) in fields {
        let is_empty_audience = name == OFFICES.name && *value == json!([]);
        if value.is_null() || is_empty_audience {
            *value = json!(REMOVED);
        }
    }
}

/// Hashes of an exported row's values, from which an import tells which cells were edited.
pub fn cell_digests(row: &Object) -> String {
    let mut row = Cow::Borrowed(row);
    if row.contains_key(FROM.name) {
        mark_removals(row.to_mut());
    }
    let digests =
        row.iter().map(|(name, value)| [label(name), hex::encode(tag(name, value).0)].concat());
    Vec::from_iter(digests).join(" ")
}

/// A field's [`tag`] in [`cell_digests`]. A field that is not listed was empty.
pub fn exported_tag(digests: &str, name: &str) -> Tag {
    let label = label(name);
    let digest = digests.split(' ').find_map(|digest| digest.strip_prefix(label.as_str()));
    let bytes = digest.and_then(|digest| <[u8; 12]>::try_from(hex::decode(digest).ok()?).ok());
    bytes.map_or_else(|| Tag::of(""), Tag)
}

/// Whether [`cell_digests`] came from a row with [`CANCELED_MARK`].
pub fn is_marked_canceled(digests: &str) -> bool {
    digests.contains(&label(CANCELED_MARK))
}

/// The prefix of a field's item in [`cell_digests`]: a short hash of its name, and `=`.
fn label(name: &str) -> String {
    hex::encode(&Tag::of(name).0[..6]) + "="
}
