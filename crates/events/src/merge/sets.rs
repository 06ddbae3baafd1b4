//! Merges the terms of a policy that are sets: offices, documents, and a meeting with its skipped days.
//!
//! The sides are ordered from the newest. Each merge returns `None` if the sides cannot be combined, which leaves the
//! choice to a user.
//!
//! For example, the base's offices are Austin and Boston. One side adds Denver, and another removes Austin. The result has
//! Boston and Denver.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

/// The most documents in one list.
pub const DOCUMENTS_MAX: usize = 50;
/// The most days that a meeting skips.
pub const SKIPPED_DAYS_MAX: usize = 500;

/// The members of a meeting that merge. The others are its schedule.
const MEETING_DETAILS: [&str; 3] = ["title", "room", "except"];

/// Returns the part of an item that identifies it.
type Key = fn(&Value) -> &Value;

/// The offices that a policy applies to. `None` if a version means all offices, or if no office would remain.
pub(super) fn audience(base: &Value, sides: &[&Value]) -> Option<Value> {
    // An empty audience means all offices, which is not a set of keys.
    let is_list = |value: &Value| value.as_array().is_some_and(|offices| !offices.is_empty());
    if !is_list(base) || !sides.iter().copied().all(is_list) {
        return None;
    }

    let offices = merge_set(base, sides, |office| &office["office"])?;
    if offices.is_empty() { None } else { Some(Value::Array(offices)) }
}

/// The offices at which a policy is suspended, or `false` for none.
pub(super) fn stay(base: &Value, sides: &[&Value]) -> Option<Value> {
    let offices = merge_set(base, sides, |office| &office["office"])?;
    Some(if offices.is_empty() { Value::Bool(false) } else { Value::Array(offices) })
}

/// The documents in the newest side's order, followed by those that only older sides have.
pub(super) fn documents(base: &Value, sides: &[&Value]) -> Option<Value> {
    let name: Key = |document| &document["name"];
    let old = by_key(base, name)?;
    let new: Vec<_> = sides.iter().map(|side| by_key(side, name)).collect::<Option<_>>()?;

    let mut seen = BTreeSet::new();
    let mut merged = Vec::new();
    for document in sides.iter().filter_map(|side| side.as_array()).flatten() {
        let name = name(document).as_str()?;
        if !seen.insert(name) {
            continue;
        }
        // All sides that add, replace or remove this document must agree. A removal is a change to `None`.
        let original = old.get(name);
        let mut changes = new.iter().map(|side| side.get(name)).filter(|found| *found != original);
        let chosen = changes.next().unwrap_or(original);
        if changes.any(|other| other != chosen) {
            return None;
        }
        if let Some(&document) = chosen {
            merged.push(document.clone());
        }
    }

    match merged.len() {
        0 => Some(Value::Null),
        1..=DOCUMENTS_MAX => Some(Value::Array(merged)),
        _ => None,
    }
}

/// For each side, the merged meeting in which it wins a clash over the title or the room. `None` if a side changes the
/// schedule.
pub(super) fn meeting(base: &Value, sides: &[&Value]) -> Option<Vec<Value>> {
    let base = only_item(base)?;
    let sides: Vec<&Value> = sides.iter().copied().map(only_item).collect::<Option<_>>()?;
    let common = schedule(base)?;
    if sides.iter().any(|side| schedule(side).as_ref() != Some(&common)) {
        return None;
    }

    let members = |name: &str| Vec::from_iter(sides.iter().map(|side| &side[name]));
    let days = merge_set(&base["except"], &members("except"), |day| day)?;
    if days.len() > SKIPPED_DAYS_MAX {
        return None;
    }
    let except = if days.is_empty() { Value::Null } else { Value::Array(days) };

    let variant = |winner: usize| {
        let title = choose(&base["title"], &members("title"), winner, |title| title);
        let room = choose(&base["room"], &members("room"), winner, |room| &room["id"]);
        let mut meeting = common.clone();
        for (name, value) in MEETING_DETAILS.into_iter().zip([title, room, &except]) {
            if !value.is_null() {
                meeting.insert(name.to_owned(), value.clone());
            }
        }
        meeting.sort_keys();
        json!([meeting])
    };
    Some((0..sides.len()).map(variant).collect())
}

fn only_item(list: &Value) -> Option<&Value> {
    list.as_array().filter(|items| items.len() == 1)?.first()
}

/// A meeting without its [`MEETING_DETAILS`].
fn schedule(meeting: &Value) -> Option<Map<String, Value>> {
    let mut members = meeting.as_object()?.clone();
    members.retain(|name, _| !MEETING_DETAILS.contains(&name.as_str()));
    Some(members)
}

/// The winner's value if it changed the key, or else the newest change.
fn choose<'a>(base: &'a Value, sides: &[&'a Value], winner: usize, key: Key) -> &'a Value {
    let winner_first = [sides[winner]].into_iter().chain(sides.iter().copied());
    let changed_key = winner_first.map(key).find(|found| *found != key(base));
    let chosen = changed_key.unwrap_or(key(base));

    // A room's name is stored with its ID, and two names for one room are no conflict.
    sides.iter().copied().find(|side| key(side) == chosen && *side != base).unwrap_or(base)
}

/// The items that a side added or that all sides kept, sorted by key. Each has the newest spelling that differs from the base.
fn merge_set(base: &Value, sides: &[&Value], key: Key) -> Option<Vec<Value>> {
    let old = by_key(base, key)?;
    let new: Vec<_> = sides.iter().map(|side| by_key(side, key)).collect::<Option<_>>()?;

    // The oldest side goes first, so that newer ones overwrite it.
    let mut merged = old.clone();
    for (key, item) in new.iter().rev().flatten() {
        if old.get(key) != Some(item) {
            merged.insert(key, item);
        }
    }

    merged.retain(|key, _| {
        let is_added = !old.contains_key(key);
        is_added || new.iter().all(|side| side.contains_key(key))
    });
    Some(merged.into_values().cloned().collect())
}

/// `None` if the value is not a set, or an item has no key.
fn by_key(set: &Value, key: Key) -> Option<BTreeMap<&str, &Value>> {
    match set {
        Value::Null | Value::Bool(false) => Some(BTreeMap::new()),
        _ => set.as_array()?.iter().map(|item| Some((key(item).as_str()?, item))).collect(),
    }
}
