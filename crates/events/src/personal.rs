//! The personal layer: one user's own data about an event or a calendar, which stays on their node.
//!
//! The shared values of these fields are defaults, which apply until a user sets their own.
//!
//! The fields are grouped into [`Aspect`]s, such as reminders. [`Aspect::take`] cuts an aspect out of an event, and [`put`]
//! adds it to another. An aspect can be in three places: the event's own members, its *overrides* (the patches for single
//! occurrences, by recurrence ID), and its *preserved lines* (iCalendar lines that are stored as an app wrote them).

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_calendar::ADDED;
use fasti_calendar::ical::KEPT;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::edit_note::EditNote;
use super::event;
use super::meeting::Meeting;
use super::overrides::{self, OVERRIDES};
use super::participant::Response;
use super::status::Status;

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

/// Gives an event the reminders, availability and color of the copy that it is about to replace.
pub fn keep_personal(event: &mut Object, mut copy: Object) {
    for aspect in [Aspect::Reminders, Aspect::Availability, Aspect::Color] {
        aspect.take(event);
        put(event, &aspect.take(&mut copy));
    }
}

/// Replaces an event's reminders and color with the defaults. Returns whether that changed it.
pub fn use_defaults(event: &mut Object, defaults: &Object) -> bool {
    // The occurrences that had their own values, and have no default ones.
    let mut occurrences = BTreeSet::new();
    let mut is_changed = false;
    for aspect in Aspect::LOCAL {
        let own = aspect.take(event);
        let default = aspect.take(&mut defaults.clone());
        put(event, &default);
        occurrences.extend(&occurrences_in(&own) - &occurrences_in(&default));
        is_changed |= own != default;
    }

    occurrences.retain(|id| overrides::all(defaults).all(|(other, _)| other != id));
    remove_empty_overrides(event, &occurrences);
    is_changed
}

/// Records whether a synced calendar has set its own reminders or color for an event.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocalFields(BTreeSet<Aspect>);

impl LocalFields {
    /// Whether the copy follows the event's defaults.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the fields that an edit in the calendar changed.
    pub fn add_changed(&mut self, before: &Object, after: &Object) {
        let values = |aspect: Aspect, event: &Object| {
            let mut part = aspect.take(&mut event.clone());
            // Servers reformat the preserved lines.
            part.shift_remove(KEPT);
            part
        };
        let is_changed = |aspect: &Aspect| values(*aspect, before) != values(*aspect, after);
        self.0.extend(Aspect::LOCAL.into_iter().filter(is_changed));
    }

    /// Gives an event these fields of the copy that it is about to replace.
    pub fn keep(&self, event: &mut Object, mut copy: Object) {
        for aspect in &self.0 {
            aspect.take(event);
            put(event, &aspect.take(&mut copy));
        }
    }
}

/// One user's data about one event or calendar.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Personal {
    /// The aspects that differ from the defaults, each as [`Aspect::take`] returns it.
    pub aspects: BTreeMap<Aspect, Object>,
    /// The attendee deleted the invitation. Their apps lack it for as long as it is declined or canceled.
    pub is_deleted: bool,
    /// The same for single occurrences, by recurrence ID.
    pub deleted_occurrences: BTreeSet<String>,
    /// Values of [`CALENDAR_SETTINGS`]. Null hides the default.
    pub settings: Object,
    /// The outcome of the user's last edit in a calendar app. It is loaded from a row of its own.
    #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")]
    pub note: Option<EditNote>,
}

impl Personal {
    /// Replaces an event's or a calendar's defaults.
    pub fn apply(&self, event: &mut Object) {
        for (aspect, part) in
            self.aspects.iter().filter(|(aspect, _)| !Aspect::OF_APPS.contains(aspect))
        {
            aspect.take(event);
            put(event, part);
        }
        for (name, value) in &self.settings {
            match value {
                Value::Null => event.shift_remove(name),
                value => event.insert(name.clone(), value.clone()),
            };
        }
    }

    /// Like [`Self::apply`], for the calendar apps of the user with these addresses. `None` if they deleted the event.
    pub fn apply_for_app(&self, mut event: Object, addresses: &[String]) -> Option<Object> {
        if let Some(note) = &self.note {
            note.add_to(&mut event);
        }
        if self.is_deleted || !self.deleted_occurrences.is_empty() {
            if self.hides(&event, addresses) {
                return None;
            }
            self.exclude_deleted_occurrences(&mut event, addresses);
        }

        self.apply(&mut event);
        for (aspect, part) in
            self.aspects.iter().filter(|(aspect, _)| Aspect::OF_APPS.contains(aspect))
        {
            aspect.take(&mut event);
            put(&mut event, part);
        }
        Some(event)
    }

    /// Whether the user deleted the invitation, and has not been asked to respond again since.
    pub fn hides(&self, event: &Object, addresses: &[String]) -> bool {
        if !self.is_deleted {
            return false;
        }
        if Status::of(event) == Status::Canceled {
            return true;
        }

        // The user must have declined the series and each occurrence to which they are invited.
        let meeting = Meeting::of(event);
        let address = meeting.address_among(addresses);
        let series_and_occurrences = std::iter::once(None).chain(meeting.occurrences().map(Some));
        let mut invited =
            series_and_occurrences.filter(|id| meeting.find(*id, address).is_some()).peekable();
        invited.peek().is_some() && invited.all(|id| has_declined(&meeting, id, address))
    }

    /// The ETag of a version with this data.
    pub fn etag(&self, shared: &str) -> String {
        if *self == Self::default() {
            return shared.to_owned();
        }
        let object = Object::from_iter([(String::new(), json!(self))]);
        format!("{shared}{ETAG_SEPARATOR}{}", &event::etag(&object)[..8])
    }

    /// Excludes the occurrences that the user deleted, for as long as they are declined.
    fn exclude_deleted_occurrences(&self, event: &mut Object, addresses: &[String]) {
        let meeting = Meeting::of(event);
        let address = meeting.address_among(addresses);
        for id in &self.deleted_occurrences {
            if has_declined(&meeting, Some(id), address)
                && let Some(patch) = event.get_mut(OVERRIDES).and_then(|all| all.get_mut(id))
            {
                *patch = json!({ "excluded": true });
            }
        }
    }
}

/// Adds the result of [`Aspect::take`] to an event, except for occurrences that it no longer has.
pub fn put(event: &mut Object, part: &Object) {
    let ids = occurrences_in(part);
    let unknown = overrides::not_in_rules(event, ids.iter().map(String::as_str));

    let mut gone = BTreeSet::new();
    for id in &ids {
        let existing = event.get(OVERRIDES).and_then(|all| all.get(id));
        let is_gone = match existing {
            Some(patch) => overrides::is_excluded(patch),
            None => unknown.contains(id),
        };
        if is_gone {
            gone.insert(id.as_str());
            continue;
        }
        let patch = child(child(event, OVERRIDES), id);
        let own = part.get(OVERRIDES).and_then(|all| all.get(id)).and_then(Value::as_object);
        patch.extend(own.cloned().unwrap_or_default());
        // Without this mark, a patch for an occurrence that no rule generates would look orphaned.
        if unknown.contains(id) && !patch.is_empty() {
            patch.insert(ADDED.into(), json!(true));
        }
    }

    for (key, value) in lines(part) {
        if let Some(id) = occurrence_of(key) {
            if gone.contains(id) {
                continue;
            }
            // This key makes the occurrence a component of its own.
            child(event, KEPT).insert(format!("{id}#"), json!([[], []]));
        }
        child(event, KEPT).insert(key.clone(), value.clone());
    }

    let members = part.iter().filter(|(name, _)| ![OVERRIDES, KEPT].contains(&name.as_str()));
    event.extend(members.map(|(name, value)| (name.clone(), value.clone())));
}

/// Removes those of these overrides that existed only to hold personal data.
pub fn remove_empty_overrides(event: &mut Object, ids: &BTreeSet<String>) {
    let added = overrides::not_in_rules(event, ids.iter().map(String::as_str));
    for id in ids.iter().filter(|id| !added.contains(*id)) {
        let patch = event.get(OVERRIDES).and_then(|all| all.get(id)).and_then(Value::as_object);
        let is_here = |key: &str| occurrence_of(key) == Some(id);
        let is_empty = patch.is_some_and(|patch| patch.keys().all(|name| name == "sequence"));
        if is_empty && !custom_lines(event).keys().any(|key| is_here(key)) {
            child(event, OVERRIDES).shift_remove(id);
            if let Some(Value::Object(lines)) = event.get_mut(KEPT) {
                lines.retain(|key, _| !is_here(key));
            }
        }
    }
    if event.get(OVERRIDES).and_then(Value::as_object).is_some_and(Object::is_empty) {
        event.shift_remove(OVERRIDES);
    }
}

/// The recurrence IDs that the result of [`Aspect::take`] mentions.
pub fn occurrences_in(part: &Object) -> BTreeSet<String> {
    let of_lines = lines(part).filter_map(|(key, _)| occurrence_of(key));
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

fn has_declined(meeting: &Meeting, occurrence: Option<&str>, address: &str) -> bool {
    meeting.find(occurrence, address).is_some_and(|one| one.response() == Response::Declined)
}

fn lines(event: &Object) -> impl Iterator<Item = (&String, &Value)> {
    event.get(KEPT).and_then(Value::as_object).into_iter().flatten()
}

/// The recurrence ID in the key of preserved lines.
fn occurrence_of(key: &str) -> Option<&str> {
    key.split(['#', '/']).next().filter(|id| id.starts_with(|first: char| first.is_ascii_digit()))
}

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
