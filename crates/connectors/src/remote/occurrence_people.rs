//! The participants of single occurrences. Fasti never writes them to Microsoft 365 or Google, so a change to them is
//! always a user's.

use std::collections::BTreeSet;

use fasti_calendar::Object;
use serde_json::{Value, json};

const OVERRIDES: &str = "recurrenceOverrides";

/// The parts of an event's overrides that change participants, by recurrence ID.
pub(crate) fn of(event: &Object) -> impl Iterator<Item = (&String, Object)> {
    let all = overrides(event).map(|(id, patch)| (id, people_in(patch)));
    all.filter(|(_, people)| !people.is_empty())
}

/// Adds such a part, unless the occurrence is deleted.
pub(crate) fn add(event: &mut Object, id: &str, people: Object) {
    let patch = &mut event.entry(OVERRIDES).or_insert_with(|| json!({}))[id];
    if patch["excluded"] != true {
        for (path, value) in people {
            patch[path] = value;
        }
    }
}

/// Gives an event's occurrences the participants that they have in `source`.
pub(crate) fn replace(event: &mut Object, source: &Object) {
    if let Some(Value::Object(all)) = event.get_mut(OVERRIDES) {
        all.retain(|_, patch| match patch.as_object_mut() {
            Some(patch) if !patch.is_empty() => {
                patch.retain(|path, _| !is_of_people(path));
                !patch.is_empty()
            }
            // A patch that was already empty adds a date.
            _ => true,
        });
        if all.is_empty() {
            event.shift_remove(OVERRIDES);
        }
    }
    for (id, people) in of(source) {
        add(event, id, people);
    }
}

/// The paths of the remaining overrides whose participants have changed.
pub(crate) fn changed(before: &Object, after: &Object) -> BTreeSet<String> {
    let earlier = before.get(OVERRIDES).unwrap_or(&Value::Null);
    overrides(after)
        .filter(|(_, patch)| patch["excluded"] != true)
        .filter(|(id, patch)| people_in(patch) != people_in(&earlier[id.as_str()]))
        .map(|(id, _)| format!("{OVERRIDES}/{id}"))
        .collect()
}

fn overrides(event: &Object) -> impl Iterator<Item = (&String, &Value)> {
    event.get(OVERRIDES).and_then(Value::as_object).into_iter().flatten()
}

fn people_in(patch: &Value) -> Object {
    let people = patch.as_object().into_iter().flatten().filter(|(path, _)| is_of_people(path));
    people.map(|(path, value)| (path.clone(), value.clone())).collect()
}

fn is_of_people(path: &str) -> bool {
    path.starts_with("participants")
}
