//! Groups an event's related content lines. Each group is written, preserved and merged as a whole.
//!
//! A group's key has two parts: `place`, which names the component, and a name, which is usually the property's. For
//! example, `("", "ATTENDEE")` holds all attendees of the main component, and `("2027-06-07T09:00:00", "SUMMARY")` the
//! title of one occurrence.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::Object;
pub use crate::object::KEPT;

/// Unfolded lines, by place (see [`component_path`]) and group name (see [`group`]).
pub(super) type Groups = BTreeMap<(String, String), Vec<String>>;

/// A group's lines in two versions of an event. They are empty where a version lacks the group.
pub(super) struct Pair<'a> {
    pub(super) key: &'a (String, String),
    pub(super) lines: [&'a [String]; 2],
}

/// The groups of both versions, sorted by key. One pass over both spares a search for each group.
pub(super) fn pairs<'a>(one: &'a Groups, other: &'a Groups) -> Vec<Pair<'a>> {
    let only_other = |(key, lines): (&'a (String, String), &'a Vec<String>)| Pair {
        key,
        lines: [&[], lines.as_slice()],
    };
    let mut others = other.iter().peekable();
    let mut pairs = Vec::new();
    for (key, lines) in one {
        while let Some(earlier) = others.next_if(|(other_key, _)| *other_key < key) {
            pairs.push(only_other(earlier));
        }
        let same = others.next_if(|(other_key, _)| *other_key == key);
        let other_lines = same.map(|(_, lines)| lines.as_slice()).unwrap_or_default();
        pairs.push(Pair { key, lines: [lines.as_slice(), other_lines] });
    }
    pairs.extend(others.map(only_other));
    pairs
}

/// The place of an occurrence or of one of its alarms. `occurrence` is empty for the main component.
pub(super) fn component_path(occurrence: &str, alarm: &str) -> String {
    match alarm {
        "" => occurrence.to_owned(),
        alarm => format!("{occurrence}/alerts/{alarm}"),
    }
}

/// The places that have lines, in order.
pub(super) fn places(groups: &Groups) -> Vec<String> {
    let mut places: Vec<&String> = groups.keys().map(|(place, _)| place).collect();
    places.dedup();
    places.into_iter().cloned().collect()
}

/// The group of a property. The three ways to state an end share one.
pub(super) fn group(name: &str) -> &str {
    match name {
        "DURATION" | "DUE" => "DTEND",
        other => other,
    }
}

/// Whether lines say when a reminder rings or was dismissed. They hold no text that an app would show.
pub(super) fn is_reminder_state(place: &str, group: &str) -> bool {
    if place.contains("/alerts/") {
        group.starts_with("X-") || ["ACKNOWLEDGED", "ACTION", "RELATED-TO", "UID"].contains(&group)
    } else {
        group == "X-MOZ-LASTACK" || group.starts_with("X-MOZ-SNOOZE-TIME")
    }
}

/// The places of the components that an event came in.
pub(super) fn imported_places(event: &Object) -> BTreeSet<&str> {
    let keys = event.get(KEPT).and_then(Value::as_object).into_iter().flat_map(Object::keys);
    keys.filter_map(|key| key.split_once('#')).map(|(place, _)| place).collect()
}
