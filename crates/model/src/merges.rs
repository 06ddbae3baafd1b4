//! Merges values that are not stored, such as a form's, as concurrent edits would merge.

use fasti_base::error::{CommandError, invalid};
use fasti_base::level::Level;
use fasti_events::merge::{self, Passage, SIDES_MAX};
use fasti_policy::carry;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;

/// The result of a three-way merge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct MergedValues {
    /// For each side, the merge in which it wins every clash. If the values cannot be merged, these are the sides.
    pub variants: Vec<Value>,
    /// Whether the variants differ.
    pub clashes: bool,
    /// The places where they differ, with values in the order of `variants`. Empty unless they are texts or lists with
    /// something in common.
    pub passages: Vec<Passage>,
}

impl MergedValues {
    /// Merges stored values of the policy field with this payload name. Null means that the field is absent.
    ///
    /// # Errors
    /// If there are fewer than two sides, or more than eight.
    pub fn new(
        level: Level,
        field: &str,
        base: &Value,
        sides: &[Value],
    ) -> Result<Self, CommandError> {
        if !(2..=SIDES_MAX).contains(&sides.len()) {
            return Err(invalid(
                "sides",
                format!("expected 2 to {SIDES_MAX} values, and found {}", sides.len()),
            ));
        }

        let by_parts = carry::shape(field)
            .and_then(|shape| merge::merge_at(level, shape, base, &Vec::from_iter(sides)));
        let variants = by_parts.unwrap_or_else(|| whole_variants(base, sides));
        let clashes = variants.windows(2).any(|pair| pair[0] != pair[1]);
        let passages = merge::passages(&carry::path_of(field), &Vec::from_iter(&variants));
        Ok(Self { variants, clashes, passages })
    }
}

/// The variants of values that cannot be merged by their parts. A side that changed nothing takes the first changed value.
fn whole_variants(base: &Value, sides: &[Value]) -> Vec<Value> {
    let changed = sides.iter().find(|side| *side != base).unwrap_or(base);
    sides.iter().map(|side| if side == base { changed } else { side }).cloned().collect()
}
