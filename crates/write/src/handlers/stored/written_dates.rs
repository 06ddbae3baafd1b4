//! Keeps the dates that releases up to 0.8 imported into custom fields as they were written, such as `17.06.2027`.
//!
//! An import reads such a date as `2027-06-17`. That alone must not make a new version of the policy, or replace a user's later edit.

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_base::person::Tag;
use fasti_model::ItemContext;
use fasti_policy::cells::tag;
use serde_json::json;

/// Gives each of a row's `cells` its written form, if the policy's `original` terms or the last import had that. `baseline` has the
/// hashes of the row's last imported cells.
pub(crate) fn restore(
    context: &ItemContext,
    original: &Object,
    baseline: &BTreeMap<Tag, Tag>,
    cells: &mut Object,
) {
    for (name, text) in &context.written_dates {
        let Some(cell) = cells.get_mut(name) else { continue };
        let written = json!(text);

        let is_stored = original.get(name) == Some(&written);
        let was_imported = baseline.get(&Tag::of(name)) == Some(&tag(name, &written));
        if is_stored || was_imported {
            *cell = written;
        }
    }
}
