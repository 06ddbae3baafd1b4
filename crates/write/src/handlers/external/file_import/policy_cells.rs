//! Selects the cells of a policy's row that its author changed, by comparing the file, the policy and the last import.
//!
//! A row's baseline maps each field to its last imported cell, both as hashed [`Tag`]s. For example, a sheet has the limit 50, a
//! user raises it to 60 in Fasti, and the sheet is imported again. Its cell equals the baseline, so the author did not change it,
//! and 60 stays.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::mem::discriminant;

use fasti_base::error::Object;
use fasti_base::person::Tag;
use fasti_base::warning::{Warning, WarningKind};
use fasti_calendar::three_way::{self, Outcome};
use fasti_events::event;
use fasti_model::ItemContext;
use fasti_policy::amendments;
use fasti_policy::cells::{REMOVED, exported_tag, is_unset, tag};
use fasti_state::rules::history;
use serde_json::{Value, json};

use super::period::{self, Period};
use crate::transaction::Transaction;

/// The earlier versions in which a stale value is looked for.
const VERSIONS_MAX: usize = 32;

/// The names of the fields that need a warning.
#[derive(Default)]
pub(super) struct Selection {
    /// The cell is older than the policy's value.
    kept: Vec<String>,
    /// Both the cell and the policy changed.
    replaced: Vec<String>,
    /// The cell is empty, and the value did not come from this source.
    not_cleared: Vec<String>,
}

impl Selection {
    /// Reduces `cells` to the changes that apply to the `current` fields, and adds a cell for each of the `empty` fields that is
    /// cleared. `earlier` reads the policy's earlier versions from the log, and is called only if needed.
    pub(super) fn apply(
        earlier: impl FnOnce() -> Vec<Object>,
        cells: &mut Object,
        current: &Object,
        baseline: &BTreeMap<Tag, Tag>,
        empty: &[String],
        overwrites: bool,
    ) -> Self {
        let mut selection = Self::default();
        let earlier = LazyCell::new(earlier);

        cells.retain(|name, cell| {
            let in_file = tag(name, cell);
            if in_file == tag_of_field(current, name) {
                return false;
            }
            if overwrites {
                return true;
            }

            // A status export, or a file that another source imported, has no baseline here. So a cell with the value of
            // an earlier version also counts as unchanged.
            let last_imported = baseline.get(&Tag::of(name));
            let is_earlier_value = || {
                !is_unset(name, cell)
                    && earlier.iter().any(|version| tag_of_field(version, name) == in_file)
            };
            let is_base = |value: Option<&Value>| {
                let value = tag(name, value.unwrap_or(&Value::Null));
                if last_imported == Some(&value) {
                    return true;
                }
                value == in_file && is_earlier_value()
            };

            let outcome = three_way::merge(current.get(name), Some(cell), is_base);
            match outcome {
                Outcome::Stale => selection.kept.push(name.clone()),
                Outcome::Conflict if last_imported.is_some() => {
                    selection.replaced.push(name.clone());
                }
                Outcome::Conflict | Outcome::Same | Outcome::Applied => {}
            }
            outcome != Outcome::Stale
        });

        selection.clear_empty(cells, current, baseline, empty, overwrites);
        selection
    }

    /// An empty cell clears only a value that this source supplied.
    fn clear_empty(
        &mut self,
        cells: &mut Object,
        current: &Object,
        baseline: &BTreeMap<Tag, Tag>,
        empty: &[String],
        overwrites: bool,
    ) {
        for name in empty {
            if current.get(name).is_none_or(|value| is_unset(name, value)) {
                continue;
            }
            let is_imported = baseline.get(&Tag::of(name)) == Some(&tag_of_field(current, name));
            if overwrites || is_imported {
                let no_value = if name == "end_date" { json!("") } else { Value::Null };
                cells.insert(name.clone(), no_value);
            } else {
                self.not_cleared.push(name.clone());
            }
        }
    }

    pub(super) fn keeps_edits(&self) -> bool {
        !(self.kept.is_empty() && self.not_cleared.is_empty())
    }

    pub(super) fn warnings(&self) -> impl Iterator<Item = Warning> {
        let lists = [
            (WarningKind::ValueKept, "kept later edits of", &self.kept),
            (WarningKind::Overwritten, "the file's changes replace later edits of", &self.replaced),
            (WarningKind::ValueKept, "empty cells keep the values of", &self.not_cleared),
        ];
        lists
            .into_iter()
            .filter(|(_, _, names)| !names.is_empty())
            .map(|(kind, text, names)| Warning::new(kind, format!("{text} {}", names.join(", "))))
    }
}

fn tag_of_field(fields: &Object, name: &str) -> Tag {
    tag(name, fields.get(name).unwrap_or(&Value::Null))
}

/// Cells are text. A field that was published as a number, flag or structure stays one, also in a new amendment. So `5,000` and
/// `TRUE` are no edits of 5000 and true.
pub(super) fn restore_types(cells: &mut Object, period: Period, event: &Object) {
    let periods: Vec<Object> = period.fields(event).into_iter().chain(period::all(event)).collect();
    for (name, cell) in cells {
        let mut values = periods.iter().filter_map(|fields| fields.get(name));
        if let Some(known) = values.find(|value| !value.is_null() && *value != REMOVED)
            && let Some(typed) = cell.as_str().and_then(|text| in_type_of(known, text))
        {
            *cell = typed;
        }
    }
}

/// A cell's value in the type of a `known` value, if it can have that.
fn in_type_of(known: &Value, text: &str) -> Option<Value> {
    let json = match known {
        Value::String(_) => return None,
        Value::Bool(_) => text.to_lowercase().replace("yes", "true").replace("no", "false"),
        // `1.125` is a fraction beside a rate, but `6.000` is 6000 beside 5000.
        Value::Number(number) if number.as_f64()?.abs() >= 1000.0 => {
            without_thousands_separators(text).unwrap_or_else(|| text.to_owned())
        }
        _ => text.to_owned(),
    };
    let typed: Value = serde_json::from_str(&json).ok()?;
    (discriminant(&typed) == discriminant(known)).then_some(typed)
}

/// `None` unless all groups of digits after the first have three.
fn without_thousands_separators(text: &str) -> Option<String> {
    let separator = text.chars().find(|c| ",.'".contains(*c) || c.is_whitespace())?;
    let groups: Vec<&str> = text.split(separator).collect();
    let has_three_digits =
        |group: &&str| group.split('.').next().is_some_and(|whole| whole.len() == 3);
    let is_grouped =
        groups[0].trim_start_matches('-').len() <= 3 && groups[1..].iter().all(has_three_digits);
    is_grouped.then(|| groups.concat())
}

/// Drops the cells that have the value of any period, because a status export does not say which one it shows.
pub(super) fn drop_known(cells: &mut Object, event: &Object) {
    let periods = period::all(event);
    cells.retain(|name, cell| {
        periods
            .iter()
            .filter_map(|fields| fields.get(name))
            .all(|value| tag(name, value) != tag(name, cell))
    });
}

/// A warning about the row of an amendment that does not exist yet.
pub(super) fn check_new_amendment(cells: &Object, event: &Object) -> Option<Warning> {
    if cells.is_empty() {
        return Some(Warning::new(
            WarningKind::RowSkipped,
            "this amendment has no values, so it is not added",
        ));
    }

    // The user may have meant to move an amendment by changing its date.
    let has_cells = |fields: Object| {
        cells.iter().all(|(name, cell)| {
            fields.get(name).is_some_and(|value| tag(name, value) == tag(name, cell))
        })
    };
    let mut days = amendments::all(event).into_keys();
    let day = days.find(|day| Period::Amendment(*day).fields(event).is_some_and(has_cells))?;
    Some(Warning::new(
        WarningKind::Duplicate,
        format!(
            "the amendment from {day} has the same values; a new date adds an amendment, and does not move that one"
        ),
    ))
}

/// Fills the baseline with the values that a workbook was exported with. If the source has imported that same export before, the
/// cells of that import stay.
pub(super) fn adopt_export(
    context: &ItemContext,
    cells: &Object,
    baseline: &mut BTreeMap<Tag, Tag>,
) {
    let Some(digests) = &context.exported else { return };
    let marker = Tag::of("fasti:export");
    let export = Tag::of(digests);
    if baseline.get(&marker) != Some(&export) {
        *baseline = BTreeMap::from([(marker, export)]);
    }
    for name in cells.keys().chain(&context.empty) {
        baseline.entry(Tag::of(name)).or_insert_with(|| exported_tag(digests, name));
    }
}

/// The fields of the empty cells, and of the links that the row has lost.
pub(super) fn empty(context: &ItemContext, baseline: &BTreeMap<Tag, Tag>) -> Vec<String> {
    let had_link =
        |name: &&String| baseline.get(&Tag::of(name)).is_some_and(|link| *link != Tag::of(""));
    context.empty.iter().chain(context.unlinked.iter().filter(had_link)).cloned().collect()
}

/// The baseline that a row leaves for the next import.
pub(super) fn baseline(cells: &Object, empty: &[String]) -> BTreeMap<Tag, Tag> {
    let empty = empty.iter().map(|name| (name, &Value::Null));
    empty.chain(cells).map(|(name, cell)| (Tag::of(name), tag(name, cell))).collect()
}

/// The period's fields in the policy's latest versions before the current one, and in its first version.
pub(super) fn versions(tx: &Transaction<'_>, uid: &str, period: Period) -> Vec<Object> {
    let edits = history::edits(tx.state(), uid);
    let version = |last| {
        let includes = |at| at <= last && tx.log().is_accepted(at);
        let fields = history::fields_at(tx.state(), uid, includes)?;
        period.fields(&event::unflatten(&fields))
    };

    let before_current = edits.iter().rev().skip(1).take(VERSIONS_MAX);
    before_current.chain(edits.first()).copied().filter_map(version).collect()
}
