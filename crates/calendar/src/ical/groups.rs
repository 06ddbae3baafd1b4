//! Groups an event's related content lines. Each group is written, preserved and merged as a whole.
//!
//! A group's key has two parts: `place`, which names the component, and a name, which is usually the property's. For
//! example, `("", "ATTENDEE")` holds all attendees of the main component, and `("2027-06-07T09:00:00", "SUMMARY")` the
//! title of one occurrence.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::Object;

/// The event member that preserves iCalendar lines which JSCalendar cannot represent exactly.
///
/// For each component and group of related lines, it records the original lines and the output that they replace.
pub const KEPT: &str = "fasti:icalendar";

/// Unfolded lines, by place (see [`component_path`]) and group name (see [`group`]).
pub(super) type Groups = BTreeMap<(String, String), Vec<String>>;

/// The place of an occurrence or of one of its alarms. `occurrence` is empty for the main component.
pub(super) fn component_path(occurrence: &str, alarm: &str) -> String {
    match alarm {
        "" => occurrence.to_owned(),
        alarm => format!("{occurrence}/alerts/{alarm}"),
    }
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

/// Whether an occurrence came in a component of its own.
pub(super) fn has_component(event: &Object, id: &str) -> bool {
    let kept = event.get(KEPT).and_then(Value::as_object);
    kept.is_some_and(|kept| {
        kept.keys().any(|key| key.split_once('#').is_some_and(|(place, _)| place == id))
    })
}
