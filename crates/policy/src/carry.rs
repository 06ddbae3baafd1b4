//! Carries a change to a policy's field into its later amendments.
//!
//! An amendment stores each value whole. If an amendment rewrites one paragraph of a text, and a user later fixes a typo in
//! another paragraph of the original, the amendment's copy needs the fix too. That is a three-way merge: `before` and `after` are
//! the earlier period's values, and `own` is the amendment's.
//!
//! From feature level 4, [`fasti_events::merge`] does the merge. [`apply`] has the rules of level 3.

pub mod forward;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::level::Level;
use fasti_events::event::{Flat, Leaf};
use fasti_events::merge::stored::lines::merge as merge_lines;
use fasti_events::merge::{self, Shape};
use jiff::civil::Date;
use serde_json::{Value, json};

use super::amendments::{ORIGINAL, locate, path_in};
use super::documents::{self, Document};
use super::fields::{DOCUMENTS, SUSPENDED, Scope, Term};
use super::{paths, text};

/// The fields that level 3 carries, apart from stays, by their names in an amendment.
pub const FIELDS: [&str; 2] = [text::FIELD, DOCUMENTS.name];

/// A field's value in each period that sets it.
pub fn periods<'a>(fields: &'a Flat, name: &str) -> BTreeMap<Date, &'a Leaf> {
    let mut periods = BTreeMap::new();
    for (path, leaf) in fields {
        if let Some((day, _)) = locate(path).filter(|(_, field)| *field == name) {
            // The original text sorts before its copy.
            periods.entry(day).or_insert(leaf);
        }
    }
    periods
}

/// The value in force in the period of a path, which that period may inherit. Null if there is none.
pub fn value_at(fields: &Flat, path: &str) -> Value {
    let leaf = match locate(path) {
        Some((day, name)) => periods(fields, name).range(..=day).next_back().map(|(_, leaf)| *leaf),
        None => fields.get(path),
    };
    leaf.map_or(Value::Null, Leaf::to_json)
}

/// The value in force on the day before an amendment. Null if there is none.
pub fn preceding(periods: &BTreeMap<Date, &Leaf>, day: Date) -> Value {
    periods.range(..day).next_back().map_or(Value::Null, |(_, leaf)| leaf.to_json())
}

/// A stored path of the field with this name, for rules that are the same in every amendment.
pub fn path_of(name: &str) -> String {
    path_in(Date::ZERO, name)
}

/// How the field with this name in an amendment merges.
pub fn shape(name: &str) -> Option<Shape> {
    let is_dated = Term::named(&paths::name(name)).is_none_or(|term| term.scope == Scope::Dated);
    if is_dated { Shape::of(&path_of(name)) } else { None }
}

/// The fields that an amendment sets and whose value has parts in some period, with their shapes.
pub fn with_parts(fields: &Flat) -> BTreeMap<String, Shape> {
    let located = || fields.iter().filter_map(|(path, leaf)| Some((locate(path)?, leaf)));
    let amended = located().filter(|((day, _), _)| *day != ORIGINAL);
    let amended = BTreeSet::from_iter(amended.map(|((_, name), _)| name));

    let mut shapes = BTreeMap::new();
    for ((_, name), leaf) in located() {
        if amended.contains(name)
            && let Some(shape) = shape(name)
        {
            let has_parts = name == text::FIELD || shape.has_parts(&leaf.to_json());
            if has_parts {
                shapes.insert(name.to_owned(), shape);
            }
        }
    }
    shapes
}

/// `own` with the change from `before` to `after`: the result in which its passages win the clashes, and the one in which
/// those of `after` do. `None` if they clash whole.
pub fn variants(
    level: Level,
    shape: Shape,
    before: &Value,
    after: &Value,
    own: &Value,
) -> Option<[Value; 2]> {
    if before == after || after == own {
        return Some([own.clone(), own.clone()]);
    }
    if before == own {
        return Some([after.clone(), after.clone()]);
    }
    merge::merge_at(level, shape, before, &[own, after])?.try_into().ok()
}

/// `own` with the change from `before` to `after`. `None` if both change the same paragraph or document.
pub fn apply(name: &str, before: &Value, after: &Value, own: &Value) -> Option<Value> {
    if before == after || after == own {
        return Some(own.clone());
    }
    if name == SUSPENDED.name {
        keep_stays(before, after, own)
    } else if name == text::FIELD {
        apply_to_text(before, after, own)
    } else {
        apply_to_documents(before, after, own)
    }
}

fn apply_to_text(before: &Value, after: &Value, own: &Value) -> Option<Value> {
    // The authors are placeholders.
    let base = ([0; 16], before.as_str().unwrap_or_default());
    let changed = ([1; 16], after.as_str().unwrap_or_default());
    let amended = ([2; 16], own.as_str().unwrap_or_default());
    merge_lines(base, &[changed, amended]).map(Value::from)
}

/// Merges the lists by the documents' names.
fn apply_to_documents(before: &Value, after: &Value, own: &Value) -> Option<Value> {
    let old_list = Vec::from_iter(documents::listed(before));
    let new_list = Vec::from_iter(documents::listed(after));
    let own_list = Vec::from_iter(documents::listed(own));

    let mut seen = BTreeSet::new();
    let mut merged: Vec<Document> = Vec::new();
    for Document { name, .. } in own_list.iter().chain(&new_list) {
        let has_name = |document: &&Document| document.name == *name;
        let old = old_list.iter().find(has_name);
        let new = new_list.iter().find(has_name);
        let amended = own_list.iter().find(has_name);

        let both_changed = amended != old && new != old;
        if both_changed && new != amended {
            return None;
        }
        if seen.insert(name) {
            let chosen = if amended == old { new } else { amended };
            merged.extend(chosen.cloned());
        }
    }
    Some(if merged == own_list { own.clone() } else { json!(merged) })
}

/// `own` with the offices that `after` newly suspends. `None` if that is all of them, and `own` ends the stay of some.
fn keep_stays(before: &Value, after: &Value, own: &Value) -> Option<Value> {
    // A stay is a list of offices, or `true` for all of them.
    if before == true || own == true {
        return Some(own.clone());
    }
    let old = offices_by_key(before);
    let mut offices = offices_by_key(own);
    if after == true {
        let ends_a_stay = old.keys().any(|key| !offices.contains_key(key));
        return if ends_a_stay { None } else { Some(after.clone()) };
    }

    let count = offices.len();
    offices.extend(offices_by_key(after).into_iter().filter(|(key, _)| !old.contains_key(key)));
    if offices.len() == count {
        return Some(own.clone());
    }
    Some(offices.into_values().cloned().collect())
}

fn offices_by_key(stay: &Value) -> BTreeMap<Option<&str>, &Value> {
    let listed = stay.as_array().into_iter().flatten();
    listed.map(|office| (office["office"].as_str(), office)).collect()
}
