//! Selects the cells of a policy's row that its author changed, by comparing the file, the policy and the last import.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::base::error::Object;
use crate::base::person::Tag;
use crate::events::event;
use crate::model::ImportContext;
use crate::policy;
use crate::state::rules::history;
use crate::write::transaction::Transaction;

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
    /// Reduces `cells` to the changes that apply to the `current` fields.
    pub(super) fn apply(
        tx: &Transaction<'_>,
        uid: &str,
        cells: &mut Object,
        current: &Object,
        baseline: &BTreeMap<Tag, Tag>,
        empty: &[String],
        overwrites: bool,
    ) -> Self {
        let (mut selection, earlier) = (Self::default(), LazyCell::new(|| versions(tx, uid)));
        let of = |fields: &Object, name: &str| tag(name, fields.get(name).unwrap_or(&Value::Null));
        cells.retain(|name, cell| {
            let (theirs, ours, base) =
                (tag(name, cell), of(current, name), baseline.get(&Tag::of(name)));
            if theirs == ours {
                return name == "policy_id";
            }
            // An export, or a file that another source imported, has no baseline here.
            let is_stale = || {
                base == Some(&theirs)
                    || !is_unset(name, cell)
                        && earlier.iter().any(|version| of(version, name) == theirs)
            };
            if !overwrites && base != Some(&ours) {
                if is_stale() {
                    selection.kept.push(name.clone());
                    return false;
                }
                selection.replaced.extend(base.map(|_| name.clone()));
            }
            // Cells are text. A field that was published as a number, flag or structure stays one.
            let typed = cell.as_str().and_then(|text| serde_json::from_str::<Value>(text).ok());
            if let Some((typed, known)) = typed.zip(current.get(name))
                && !known.is_string()
                && std::mem::discriminant(&typed) == std::mem::discriminant(known)
            {
                *cell = typed;
            }
            true
        });
        for name in empty
            .iter()
            .filter(|name| !["policy_id", "title", "start_date"].contains(&name.as_str()))
        {
            if current.get(name).is_none_or(|value| is_unset(name, value)) {
                continue;
            }
            if overwrites || baseline.get(&Tag::of(name)) == Some(&of(current, name)) {
                cells
                    .insert(name.clone(), if name == "end_date" { json!("") } else { Value::Null });
            } else {
                selection.not_cleared.push(name.clone());
            }
        }
        selection
    }

    pub(super) fn keeps_edits(&self) -> bool {
        !(self.kept.is_empty() && self.not_cleared.is_empty())
    }

    pub(super) fn warnings(&self) -> impl Iterator<Item = String> {
        let lists = [
            ("kept later edits of", &self.kept),
            ("the file's changes replace later edits of", &self.replaced),
            ("empty cells keep the values of", &self.not_cleared),
        ];
        lists
            .into_iter()
            .filter(|(_, names)| !names.is_empty())
            .map(|(text, names)| format!("{text} {}", names.join(", ")))
    }
}

/// The fields of the empty cells, and of the links that the row has lost.
pub(super) fn empty(context: &ImportContext, baseline: &BTreeMap<Tag, Tag>) -> Vec<String> {
    let had_link =
        |name: &&String| baseline.get(&Tag::of(name)).is_some_and(|link| *link != Tag::of(""));
    context.empty.iter().chain(context.unlinked.iter().filter(had_link)).cloned().collect()
}

pub(super) fn baseline(cells: &Object, empty: &[String]) -> BTreeMap<Tag, Tag> {
    let empty = empty.iter().map(|name| (name, &Value::Null));
    empty.chain(cells).map(|(name, cell)| (Tag::of(name), tag(name, cell))).collect()
}

pub(super) fn is_unset(name: &str, value: &Value) -> bool {
    value.is_null()
        || value == ""
        || *value == json!([])
        || name == "end_date" && value == policy::NO_END
}

/// Equal for values that look the same in a cell.
fn tag(name: &str, value: &Value) -> Tag {
    match value {
        _ if is_unset(name, value) => Tag::of(""),
        Value::String(text) => Tag::of(&text.trim().replace("\r\n", "\n").replace('\r', "\n")),
        // A cell has names, and the policy has each name with its key.
        Value::Array(offices) if name == "fasti:offices" => {
            let names = offices
                .iter()
                .map(|office| office.get("name").unwrap_or(office).to_string().to_lowercase());
            Tag::of(&String::from_iter(BTreeSet::from_iter(names)))
        }
        other => Tag::of(&other.to_string()),
    }
}

/// The first version's fields and those of the latest ones.
fn versions(tx: &Transaction<'_>, uid: &str) -> Vec<Object> {
    let edits = history::edits(tx.log(), tx.calendars(), uid);
    let version = |last| {
        let includes = |at| at <= last && tx.log().is_accepted(at);
        policy::published(&event::unflatten(&history::fields_at(
            tx.log(),
            tx.calendars(),
            uid,
            includes,
        )?))
    };
    edits
        .iter()
        .rev()
        .skip(1)
        .take(VERSIONS_MAX)
        .chain(edits.first())
        .copied()
        .filter_map(version)
        .collect()
}
