//! The memory that JSON from outside needs, which its size in bytes does not show.

use serde_json::Value;

use crate::error::Object;

/// Estimates the memory that parsing takes, which can be a hundred times the text's size.
pub fn parsed_size(json: &[u8]) -> usize {
    let mut slots = 0;
    let mut in_string = false;
    let mut bytes = json.iter();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => in_string = !in_string,
            b'\\' => drop(bytes.next()),
            _ if in_string => {}
            // Collections start with four slots and grow by doubling.
            b'[' | b'{' => slots += 4,
            b',' => slots += 2,
            b':' => slots += 1,
            _ => {}
        }
    }
    json.len() + slots * size_of::<Value>()
}

/// The memory of an object's members, without spare capacity.
pub fn object_size(object: &Object) -> usize {
    object.iter().map(|(name, value)| size_of::<String>() + name.len() + value_size(value)).sum()
}

fn value_size(value: &Value) -> usize {
    let content = match value {
        Value::String(text) => text.len(),
        Value::Array(items) => items.iter().map(value_size).sum(),
        Value::Object(object) => object_size(object),
        Value::Null | Value::Bool(_) | Value::Number(_) => 0,
    };
    size_of::<Value>() + content
}
