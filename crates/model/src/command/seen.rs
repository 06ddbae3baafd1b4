//! The precondition of a write that changes only some fields.

use fasti_base::error::{CommandError, Object};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

/// The values that the caller has read, by field. If one has changed since, the response is 412 and nothing is written. Null stands
/// for an absent value, and of an object only the given members count.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, JsonSchema)]
pub struct SeenFields(pub Object);

impl SeenFields {
    /// Whether it names no field, and so always holds.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Compares the values with those of an object. No write may come between this and the caller's own.
    ///
    /// # Errors
    /// [`CommandError::Precondition`] if one differs.
    pub fn check(&self, current: &Value) -> Result<(), CommandError> {
        if has_members(current, &self.0) {
            Ok(())
        } else {
            Err(CommandError::Precondition { now: None })
        }
    }
}

fn has_members(current: &Value, seen: &Object) -> bool {
    seen.iter().all(|(name, value)| is_as_seen(&current[name], value))
}

fn is_as_seen(current: &Value, seen: &Value) -> bool {
    match (current, seen) {
        (_, Value::Object(members)) => has_members(current, members),
        (Value::Array(items), Value::Array(seen_items)) => {
            let mut pairs = items.iter().zip(seen_items);
            items.len() == seen_items.len() && pairs.all(|(item, seen)| is_as_seen(item, seen))
        }
        // A browser reads 1.0, and sends back 1.
        (Value::Number(_), Value::Number(_)) => current.as_f64() == seen.as_f64(),
        _ => current == seen,
    }
}
