//! The personal layer: one user's own data about an event or a calendar, which stays on their node.
//!
//! The shared values of these fields are defaults, which apply until a user sets their own.
//!
//! The fields are grouped into [`Aspect`]s, such as reminders. [`Aspect::take`] cuts an aspect out of an event, and [`put`]
//! adds it to another. An aspect can be in three places: the event's own members, its overrides, and its preserved lines.
//!
//! The preserved lines are the member [`KEPT`]. It maps `PLACE#PROPERTY` to a pair: the lines as received, and the lines that
//! Fasti generates for them. The place is empty for the series, a recurrence ID for an occurrence, `calendar` for the enclosing
//! calendar, and contains `/alerts/` for an alarm:
//!
//! ```json
//! {"#X-MOZ-GENERATION": [["X-MOZ-GENERATION:3"], []]}
//! ```

mod copies;
mod view;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_calendar::ADDED;
use fasti_calendar::ical::{KEPT, occurrence_of_lines};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub use self::copies::{LocalFields, keep_personal, use_defaults};
pub use self::view::Personal;
use super::overrides::{self, OVERRIDES};

/// The members of a calendar that each user sets separately.
pub const CALENDAR_SETTINGS: [&str; 5] =
    ["color", "fasti:order", "fasti:timeZone", "fasti:transparency", "fasti:properties"];

/// Separates the personal part of an ETag from the shared part.
pub const ETAG_SEPARATOR: char = '.';

/// Prefixes of the iCalendar properties in which apps keep their own state.
const BOOKKEEPING: [&str; 6] =
    ["X-MOZ-", "X-EVOLUTION-", "X-LIC-", "X-APPLE-TRAVEL-", "X-APPLE-NEEDS-REPLY", "X-APPLE-EWS-"];

/// A group of fields that a user overrides as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Aspect {
    /// Alarms, with their dismissals and snoozes.
    Reminders,
    /// Whether the event makes the user busy.
    Availability,
    /// The display color.
    Color,
    /// The state that calendar apps keep in an event.
    Bookkeeping,
    /// Categories, priority and class. They are personal only in an attendee's calendar app.
    Labels,
    /// The text, place and links of an outsider's invitation, which differ between recipients. Only apps show them.
    Details,
}

impl Aspect {
    /// The aspects that are personal for every user.
    pub const COMMON: [Self; 4] =
        [Self::Reminders, Self::Availability, Self::Color, Self::Bookkeeping];

    /// The aspects that stay in a synced calendar.
    const LOCAL: [Self; 2] = [Self::Reminders, Self::Color];

    /// The aspects that apply only in calendar apps.
    const OF_APPS: [Self; 2] = [Self::Labels, Self::Details];

    /// Moves this aspect's fields out of an event or a merge patch. Overrides stay, even if they become empty.
    pub fn take(self, event: &mut Object) -> Object {
        let mut part = extract(event, |name| Self::of_member(name) == Some(self));
        let patches = self.take_from_overrides(event);
        let lines = event.get_mut(KEPT).and_then(Value::as_object_mut);
        let lines = lines.map(|lines| extract(lines, |key| Self::of_line(key) == Some(self)));
        for (name, members) in [(OVERRIDES, patches), (KEPT, lines.unwrap_or_default())] {
            if !members.is_empty() {
                part.insert(name.into(), members.into());
            }
        }
        part
    }

    /// Moves this aspect's fields out of the overrides, and returns them by recurrence ID.
    fn take_from_overrides(self, event: &mut Object) -> Object {
        let is_own =
            |pointer: &str| pointer.split('/').next().and_then(Self::of_member) == Some(self);
        let patches = event.get_mut(OVERRIDES).and_then(Value::as_object_mut).into_iter().flatten();

        let mut taken = Object::new();
        for (id, patch) in patches {
            let Some(patch) = patch.as_object_mut() else { continue };
            let own = extract(patch, is_own);
            if !own.is_empty() {
                taken.insert(id.clone(), own.into());
            }
        }
        taken
    }

    fn of_member(name: &str) -> Option<Self> {
        match name {
            "alerts" | "useDefaultAlerts" => Some(Self::Reminders),
            "freeBusyStatus" => Some(Self::Availability),
            "color" => Some(Self::Color),
            "keywords" | "priority" | "privacy" => Some(Self::Labels),
            "description"
            | "descriptionContentType"
            | "locations"
            | "virtualLocations"
            | "links" => Some(Self::Details),
            _ => None,
        }
    }

    /// `key` names preserved iCalendar lines, as `PLACE#PROPERTY`.
    fn of_line(key: &str) -> Option<Self> {
        let (place, property) = key.split_once('#')?;
        match property {
            _ if place.contains("/alerts/") => Some(Self::Reminders),
            "BEGIN:VALARM" | "X-MOZ-LASTACK" => Some(Self::Reminders),
            _ if property.starts_with("X-MOZ-SNOOZE-TIME") => Some(Self::Reminders),
            "TRANSP" | "X-MICROSOFT-CDO-BUSYSTATUS" => Some(Self::Availability),
            "COLOR" => Some(Self::Color),
            "CATEGORIES" | "PRIORITY" | "CLASS" => Some(Self::Labels),
            "DESCRIPTION" | "X-ALT-DESC" | "LOCATION" | "CONFERENCE" | "URL" | "ATTACH" => {
                Some(Self::Details)
            }
            _ if place != "calendar" && BOOKKEEPING.iter().any(|p| property.starts_with(p)) => {
                Some(Self::Bookkeeping)
            }
            _ => None,
        }
    }
}

/// Adds the result of [`Aspect::take`] to an event, except for occurrences that it no longer has.
pub fn put(event: &mut Object, part: &Object) {
    let gone = put_overrides(event, part);
    put_lines(event, part, &gone);

    let members = part.iter().filter(|(name, _)| ![OVERRIDES, KEPT].contains(&name.as_str()));
    event.extend(members.map(|(name, value)| (name.clone(), value.clone())));
}

/// Adds a part's fields to the event's overrides. Returns the recurrence IDs that the event excludes or no longer has.
fn put_overrides(event: &mut Object, part: &Object) -> BTreeSet<String> {
    let ids = occurrences_in(part);
    let outside_rules = overrides::not_in_rules(event, ids.iter().map(String::as_str));

    let mut gone = BTreeSet::new();
    for id in ids {
        let existing = event.get(OVERRIDES).and_then(|all| all.get(&id));
        let is_gone = match existing {
            Some(patch) => overrides::is_excluded(patch),
            None => outside_rules.contains(&id),
        };
        if is_gone {
            gone.insert(id);
            continue;
        }

        let patch = child(child(event, OVERRIDES), &id);
        let own = part.get(OVERRIDES).and_then(|all| all.get(&id)).and_then(Value::as_object);
        patch.extend(own.cloned().unwrap_or_default());
        // Without this mark, a patch for an occurrence that no rule generates would look orphaned.
        if outside_rules.contains(&id) && !patch.is_empty() {
            patch.insert(ADDED.into(), json!(true));
        }
    }
    gone
}

/// Adds a part's preserved lines, except for those of the occurrences that are `gone`.
fn put_lines(event: &mut Object, part: &Object, gone: &BTreeSet<String>) {
    for (key, value) in lines(part) {
        if let Some(id) = occurrence_of_lines(key) {
            if gone.contains(id) {
                continue;
            }
            // This key makes the occurrence a component of its own.
            child(event, KEPT).insert(format!("{id}#"), json!([[], []]));
        }
        child(event, KEPT).insert(key.clone(), value.clone());
    }
}

/// Removes those of these overrides that existed only to hold personal data.
pub fn remove_empty_overrides(event: &mut Object, ids: &BTreeSet<String>) {
    // An override that no rule generates adds its occurrence, so it must stay even if it is empty.
    let added = overrides::not_in_rules(event, ids.iter().map(String::as_str));
    let with_lines: BTreeSet<&str> =
        custom_lines(event).into_keys().filter_map(|key| occurrence_of_lines(key)).collect();
    let is_empty = |id: &str| {
        let patch = event.get(OVERRIDES).and_then(|all| all.get(id)).and_then(Value::as_object);
        let has_no_change = patch.is_some_and(|patch| patch.keys().all(|name| name == "sequence"));
        has_no_change && !with_lines.contains(id)
    };
    let empty: BTreeSet<&str> =
        ids.difference(&added).map(String::as_str).filter(|id| is_empty(id)).collect();

    if let Some(Value::Object(patches)) = event.get_mut(OVERRIDES) {
        patches.retain(|id, _| !empty.contains(id.as_str()));
    }
    if let Some(Value::Object(lines)) = event.get_mut(KEPT) {
        lines.retain(|key, _| occurrence_of_lines(key).is_none_or(|id| !empty.contains(id)));
    }
    if event.get(OVERRIDES).and_then(Value::as_object).is_some_and(Object::is_empty) {
        event.shift_remove(OVERRIDES);
    }
}

/// The recurrence IDs that the result of [`Aspect::take`] mentions.
pub fn occurrences_in(part: &Object) -> BTreeSet<String> {
    let of_lines = lines(part).filter_map(|(key, _)| occurrence_of_lines(key));
    overrides::all(part).map(|(id, _)| id.as_str()).chain(of_lines).map(str::to_owned).collect()
}

/// The preserved iCalendar lines that hold content, as opposed to formatting or an app's additions.
pub fn custom_lines(event: &Object) -> BTreeMap<&String, &Value> {
    let is_custom = |(key, pair): &(&String, &Value)| {
        let Some((place, property)) = key.split_once('#') else { return false };
        // A pair holds the lines as received, and the lines that Fasti generates for them.
        place != "calendar"
            && pair[0] != json!([])
            && pair[1] == json!([])
            && !["CREATED", "DTSTAMP", "LAST-MODIFIED", "X-ALT-DESC"].contains(&property)
            && !["X-MICROSOFT-", "X-MS-", "X-APPLE-"].iter().any(|p| property.starts_with(p))
    };
    lines(event).filter(is_custom).collect()
}

fn lines(event: &Object) -> impl Iterator<Item = (&String, &Value)> {
    event.get(KEPT).and_then(Value::as_object).into_iter().flatten()
}

/// Moves the members whose keys `selects` accepts into a new object.
fn extract(object: &mut Object, selects: impl Fn(&str) -> bool) -> Object {
    let mut taken = Object::new();
    object.retain(|key, value| {
        let is_selected = selects(key);
        if is_selected {
            taken.insert(key.clone(), value.take());
        }
        !is_selected
    });
    taken
}

/// A member that is an object, created or replaced if necessary.
fn child<'a>(object: &'a mut Object, name: &str) -> &'a mut Object {
    let value = object.entry(name).or_insert(Value::Null);
    if !value.is_object() {
        *value = Object::new().into();
    }
    let Value::Object(inner) = value else { unreachable!("made an object above") };
    inner
}
