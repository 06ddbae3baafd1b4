//! Maintains the custom text fields that release 0.2 made from columns that are terms today.
//!
//! That release stored an unknown column, such as one with due dates, as a custom field with the cell's text: a *former field*.
//! Receiving systems may still read it, so a policy that has such a field keeps getting the cell's text there, besides the term.

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_base::person::Tag;
use fasti_base::warning::{Warning, WarningKind};
use fasti_model::ItemContext;
use fasti_policy::fields::{DUE, END, OFFICES, START};
use serde_json::{Value, json};

/// Adds each former field that the policy uses to the row's `cells`, or to its `empty` fields. `original` has the policy's original
/// terms, and `baseline` has the hashes of the row's last imported cells.
pub(crate) fn add_cells(
    context: &ItemContext,
    original: &Object,
    baseline: &BTreeMap<Tag, Tag>,
    cells: &mut Object,
    empty: &mut Vec<String>,
) {
    if is_export(context) {
        return;
    }
    for (name, text) in &context.former_fields {
        // A field that an earlier import cleared returns when its cell is filled again.
        let was_emptied = baseline.get(&Tag::of(name)) == Some(&Tag::of(""));
        let is_used = original.get(name).map_or(was_emptied, Value::is_string);
        let has_own_column = cells.contains_key(name) || empty.contains(name);
        if !is_used || has_own_column {
            continue;
        }

        if text.is_empty() {
            empty.push(name.clone());
        } else {
            cells.insert(name.clone(), json!(text));
        }
    }
}

/// Warnings about text fields that are named like a term in `changes`, and that the row does not update.
pub(crate) fn warnings(context: &ItemContext, changes: &Object, original: &Object) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for (name, value) in original {
        let follows_column = !is_export(context) && context.former_fields.contains_key(name);
        if !value.is_string() || changes.contains_key(name) || follows_column {
            continue;
        }

        let header = name.replace('_', "");
        let changed_term = [START, END, OFFICES, DUE].into_iter().find(|term| {
            changes.contains_key(term.name)
                && term.columns.split(' ').any(|column| column == header)
        });
        if let Some(term) = changed_term {
            warnings.push(Warning::new(
                WarningKind::ValueKept,
                format!("{} changes, but the custom field {name} keeps its text", term.label),
            ));
        }
    }
    warnings
}

/// Whether Fasti wrote the file, as a status export or a policy workbook.
fn is_export(context: &ItemContext) -> bool {
    context.update_only || context.exported.is_some()
}
