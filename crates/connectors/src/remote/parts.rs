//! Divides an item into the parts that a seal covers separately.
//!
//! The seal of each of Fasti's writes has a digest of every part. A part that no longer matches its digest was edited by a
//! user.

use std::collections::BTreeMap;

use fasti_calendar::three_way::respelled;
use fasti_calendar::{Object, ical};
use serde_json::{Value, json};

/// Values that are equal before a write and after reading it back. Null is an absent part.
///
/// A part is a member of the event, [`TIME`], or an [`occurrence`].
pub(crate) type Parts = BTreeMap<String, Value>;

/// The part for [`TIME_MEMBERS`], which have a meaning only together.
pub(crate) const TIME: &str = "start";
pub(crate) const TIME_MEMBERS: [&str; 4] = ["start", "duration", "timeZone", "showWithoutTime"];
pub(crate) const OVERRIDES: &str = "recurrenceOverrides";
/// The members that servers and apps change with any write.
pub(crate) const BOOKKEEPING: [&str; 5] = ["created", "updated", "sequence", "prodId", ical::KEPT];

/// The parts of an event on a server that stores iCalendar.
pub(crate) fn of(event: &Object) -> Parts {
    let mut parts = Parts::from([(TIME.into(), json!(TIME_MEMBERS.map(|name| event.get(name))))]);
    for (name, value) in event {
        let members = value.as_object().into_iter().flatten();
        match name.as_str() {
            "@type" | "uid" => {}
            OVERRIDES => parts.extend(members.map(|(id, patch)| (occurrence(id), of_patch(patch)))),
            // Of the preserved iCalendar lines, only the `X-` properties count.
            ical::KEPT => {
                let custom = Vec::from_iter(members.filter(|(group, _)| group.starts_with("#X-")));
                parts.insert(name.clone(), json!((!custom.is_empty()).then_some(custom)));
            }
            name if TIME_MEMBERS.contains(&name) || BOOKKEEPING.contains(&name) => {}
            _ => drop(parts.insert(name.clone(), respelled(value, squeezed))),
        }
    }
    parts
}

/// The name of a changed occurrence's part.
pub(crate) fn occurrence(id: impl std::fmt::Display) -> String {
    format!("{OVERRIDES}/{id}")
}

/// A text without whitespace, which servers add and remove.
pub(crate) fn squeezed(text: &str) -> String {
    text.split_whitespace().collect()
}

fn of_patch(patch: &Value) -> Value {
    let mut patch = respelled(patch, squeezed);
    if let Some(members) = patch.as_object_mut() {
        members.retain(|name, _| !BOOKKEEPING.contains(&name.as_str()));
    }
    patch
}
