//! Refuses the query parameters and body members that a write's route does not read.
//!
//! An approval with the typo `supercedes` would otherwise succeed, and leave the predecessor in force.

use std::collections::BTreeMap;

use serde_json::Value;
use serde_json::value::RawValue;

use crate::http::problem::Problem;

/// The most names in one refusal.
const NAMED_MAX: usize = 20;

/// Whether a handler would ignore the members that the schema of its query or body lacks. Null means that it reads none.
///
/// A schema that says anything about other members either refuses or stores them.
pub(super) fn is_lenient(schema: &Value) -> bool {
    if schema.is_null() {
        return true;
    }
    let says_nothing_of_others =
        schema["additionalProperties"].is_null() && schema["unevaluatedProperties"].is_null();
    schema["properties"].is_object() && says_nothing_of_others
}

/// The names of a body's members that are not null. `None` if it has content other than an object.
pub(super) fn members(body: &[u8]) -> Option<Vec<String>> {
    match serde_json::from_slice::<Option<BTreeMap<String, &RawValue>>>(body) {
        Ok(members) => {
            let given = members.into_iter().flatten().filter(|(_, value)| value.get() != "null");
            Some(given.map(|(name, _)| name).collect())
        }
        Err(_) if body.trim_ascii().is_empty() => Some(Vec::new()),
        Err(_) => None,
    }
}

/// Fails if there are any `names`. `place` is the part of the request that has them.
pub(super) fn refuse(names: &[String], place: &str) -> Result<(), Problem> {
    if names.is_empty() {
        return Ok(());
    }
    let names: Vec<String> = names.iter().take(NAMED_MAX).map(|name| format!("{name:?}")).collect();
    Err(Problem::malformed(format!(
        "{}: unknown in the {place} of this request, so nothing was changed",
        names.join(", ")
    )))
}
