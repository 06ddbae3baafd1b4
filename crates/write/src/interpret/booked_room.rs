//! Removes the booked room from an input's location.
//!
//! If an event has no location, outputs show its booked room there. A client that saves the event sends that location back,
//! and it must not become an edit.
//!
//! The API flags such a location with the member `BOOKED`. iCalendar has no flag, so there the location is recognized by its
//! text: it lists only rooms that the event books, or once booked.

use std::cell::RefCell;

use fasti_base::error::Object;
use fasti_calendar::apply_patch;
use fasti_calendar::ical::KEPT;
use fasti_events::overrides::OVERRIDES;
use fasti_events::parsed::Event;
use fasti_model::{ImportEdit, Observation};
use fasti_policy::parts;
use fasti_replication::bodies::resource::ResourceKind;
use fasti_state::State;
use fasti_state::present::{BOOKED, ROOM_SEPARATOR, has_location};
use fasti_state::rules::effective;
use serde_json::{Value, json};

pub(super) const LOCATIONS: &str = "locations";

/// How long an app's copy may still show a room after its release: a week, in milliseconds.
const APP_LAG_MAX: i64 = 7 * 86_400_000;

/// Where an input comes from, which decides the rooms that Fasti may have put there.
#[derive(Clone, Copy)]
pub(crate) enum InputKind {
    /// A program or the web UI. Fasti marks the room in what they read.
    Api,
    /// A calendar app, at this Unix time in milliseconds.
    App(i64),
    /// A copy of any age.
    Archive,
    /// A synced calendar whose last version had no room. Only a current booking can have added one.
    Current,
}

/// Removes the room from an event and its occurrences. Returns whether the event had it.
pub(crate) fn remove(state: State<'_>, uid: &str, event: &mut Object, source: InputKind) -> bool {
    let is_marked = remove_room_flags(event);
    // Besides the rooms that are booked, those whose bookings changed since this time count.
    let since = match source {
        InputKind::Api if !is_marked => return false,
        InputKind::Api | InputKind::Archive => i64::MIN,
        InputKind::App(now) => now - APP_LAG_MAX,
        InputKind::Current => i64::MAX,
    };

    let may_have_room = has_location(event) || event.contains_key(OVERRIDES);
    // A policy's meeting has its own rule: see `interpret::meeting`.
    if !may_have_room || parts::is_part(uid) {
        return false;
    }
    let names = room_names(state, uid, since);
    if names.is_empty() {
        return false;
    }

    match effective::scheduled(state, uid) {
        Some(stored) if !has_location(stored.object()) => {
            remove_named(event, stored.object(), &names)
        }
        _ => false,
    }
}

/// False if [`remove`] would certainly leave this event as it is, so that a caller need not copy it.
pub(crate) fn may_remove(state: State<'_>, uid: &str, event: &Object) -> bool {
    let places = event.get(LOCATIONS).and_then(Value::as_object);
    let is_marked = places.into_iter().flatten().any(|(_, place)| place.get(BOOKED).is_some());
    let was_booked = state.calendars.bookings().of_event(uid).next().is_some();
    is_marked || was_booked || event.contains_key(OVERRIDES)
}

/// Like [`remove`], for the locations that list only these names.
fn remove_named(event: &mut Object, stored: &Object, names: &[String]) -> bool {
    let series = event.get(LOCATIONS).cloned().unwrap_or_default();
    let is_room_in_series = is_only_rooms(&series, names);
    // The recurrence IDs whose preserved LOCATION line must go too. The series has the empty ID.
    let mut cleared = Vec::from_iter(is_room_in_series.then(String::new));

    for (id, patch) in patches(event) {
        let Some(places) = patched_locations(&series, patch) else { continue };
        let has_stored_location =
            stored.get(OVERRIDES).is_some_and(|all| !all[id][LOCATIONS].is_null());

        if !has_stored_location && is_only_rooms(&places, names) {
            patch.retain(|path, _| !is_of_locations(path));
            cleared.push(id.clone());
        } else if is_room_in_series && patch.get("excluded") != Some(&Value::Bool(true)) {
            // The patch must not point into the location that the series loses.
            patch.retain(|path, _| !is_of_locations(path));
            patch.insert(LOCATIONS.into(), places);
        }
    }

    if is_room_in_series {
        event.shift_remove(LOCATIONS);
    }
    if let Some(lines) = event.get_mut(KEPT).and_then(Value::as_object_mut) {
        for place in cleared {
            lines.shift_remove(&format!("{place}#LOCATION"));
        }
    }
    is_room_in_series
}

/// The locations of an occurrence, given those of its series. `None` if its patch does not apply to them.
fn patched_locations(series: &Value, patch: &Object) -> Option<Value> {
    let mut instance = Object::from_iter([(LOCATIONS.to_owned(), series.clone())]);
    apply_patch(&mut instance, &location_members(patch)).ok()?;
    Some(instance.shift_remove(LOCATIONS).unwrap_or_default())
}

/// Removes the room from both versions of a synced calendar's item: the new one, and the one from its last sync.
pub fn remove_from_copy(state: State<'_>, edit: &mut ImportEdit, observed: &Observation) {
    let ImportEdit { uid, event, before, .. } = edit;
    // Another office may have written the room of a booking that this one lacks.
    if !observed.booked_rooms.is_empty() {
        let stored = effective::scheduled(state, uid).map(Event::into_object);
        let stored = stored.unwrap_or_default();
        for version in event.iter_mut().chain(before.iter_mut().map(|(before, _)| before)) {
            remove_named(version, &stored, &observed.booked_rooms);
        }
    }

    // A copy that had the room at its last sync may still have it, however long ago the booking ended.
    let may_repeat = match before {
        Some((before, _)) => remove(state, uid, before, InputKind::Archive),
        None => true,
    };
    if let Some(event) = event {
        let source = if may_repeat { InputKind::Archive } else { InputKind::Current };
        remove(state, uid, event, source);
    }
}

/// Removes the `BOOKED` flag from all locations. Returns whether any had it.
fn remove_room_flags(event: &mut Object) -> bool {
    let mut is_marked = false;
    let mut unmark = |event: &mut Object| {
        let places = event.get_mut(LOCATIONS).and_then(Value::as_object_mut).into_iter().flatten();
        for place in places.filter_map(|(_, place)| place.as_object_mut()) {
            is_marked |= place.shift_remove(BOOKED).is_some();
        }
    };
    unmark(event);
    patches(event).for_each(|(_, patch)| unmark(patch));
    is_marked
}

fn patches(event: &mut Object) -> impl Iterator<Item = (&String, &mut Object)> {
    let all = event.get_mut(OVERRIDES).and_then(Value::as_object_mut).into_iter().flatten();
    all.filter_map(|(id, patch)| Some((id, patch.as_object_mut()?)))
}

pub(super) fn is_of_locations(path: &str) -> bool {
    path.split('/').next() == Some(LOCATIONS)
}

/// The members of an event or a patch that set locations.
pub(super) fn location_members(part: &Object) -> Object {
    let members = part.iter().filter(|(path, _)| is_of_locations(path));
    members.map(|(path, value)| (path.clone(), value.clone())).collect()
}

/// All names, present and former, of the rooms that an event books or whose bookings changed since a Unix time in milliseconds.
fn room_names(state: State<'_>, uid: &str, since: i64) -> Vec<String> {
    let bookings = state.calendars.bookings();
    let names = RefCell::new(Vec::new());
    for room in bookings.of_event(uid).filter_map(|id| bookings.register(&id)) {
        if room.description().kind != ResourceKind::Room {
            continue;
        }
        if bookings.is_booked(&room.id, uid)
            || room.books(uid).any(|book| room.book(book).time >= since)
        {
            // A test that never matches visits every name.
            room.was_named(|name| {
                names.borrow_mut().push(name.trim().to_owned());
                false
            });
        }
    }
    names.into_inner()
}

/// Whether the locations are one list of these names, and nothing else.
fn is_only_rooms(places: &Value, names: &[String]) -> bool {
    let Some(all) = places.as_object().filter(|all| all.len() == 1) else { return false };
    let Some(place) = all.values().next() else { return false };
    let Some(text) = place["name"].as_str() else { return false };

    // A name may contain the separator, so this removes the longest matching name instead of splitting the text.
    let mut rest = format!("{}{ROOM_SEPARATOR}", text.trim());
    while let Some(shorter) = without_first_name(&rest, names) {
        rest = shorter.to_owned();
    }
    rest.is_empty() && *place == json!({ "@type": "Location", "name": text })
}

/// The list without the longest of these names that it starts with, and without the separator after that name.
fn without_first_name<'a>(list: &'a str, names: &[String]) -> Option<&'a str> {
    let after_name = names.iter().filter_map(|name| list.strip_prefix(name.as_str()));
    after_name.filter_map(|rest| rest.strip_prefix(ROOM_SEPARATOR)).min_by_key(|rest| rest.len())
}
