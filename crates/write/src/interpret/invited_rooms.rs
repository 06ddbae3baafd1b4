//! Makes a location that only lists an event's invited rooms follow those rooms. Apps write such a location themselves.
//!
//! For example, a meeting invites the room Aspen, and its location is "Aspen". An edit that invites Birch instead also sets the
//! location to "Birch". The location "Aspen, by the elevator" would stay.
//!
//! The location changes in the edit that changes the rooms, so it never needs an approval of its own.

use fasti_base::error::{CommandError, Object};
use fasti_booking::ResourceBookings;
use fasti_calendar::apply_patch;
use fasti_events::event::{self, FieldEdits};
use fasti_events::overrides::{self, OVERRIDES};
use fasti_events::parsed::Event;
use fasti_events::participant::PARTICIPANTS;
use fasti_replication::bodies::resource::ResourceKind;
use fasti_state::present::ROOM_SEPARATOR;
use fasti_state::rules::invited::Invited;
use fasti_state::{CalendarState, State};
use serde_json::{Value, json};

use super::booked_room::{LOCATIONS, is_of_locations, location_members};
use super::target::EditTarget;

/// Stands for the whole series where the ID of one occurrence is expected.
const SERIES: &str = "";

/// Adds the changes of location to edits of the current version.
pub(super) fn update_location(
    state: State<'_>,
    target: &EditTarget<'_>,
    edits: &mut FieldEdits,
) -> Result<(), CommandError> {
    let calendars = state.calendars;
    if !edits.keys().any(|path| path.contains(PARTICIPANTS)) {
        return Ok(());
    }
    let Some(before) = target.current().map(|copy| &copy.event) else { return Ok(()) };
    let old = Invited::of(calendars, target.uid(), before);
    if old.ids().is_empty() {
        return Ok(());
    }

    let after = Event::new(target.after(edits)?);
    let new = Invited::of(calendars, target.uid(), &after);
    let mut result = after.object().clone();
    let occurrences =
        overrides::all(after.object()).filter(|(_, patch)| !overrides::is_excluded(patch));
    for id in [SERIES].into_iter().chain(occurrences.map(|(id, _)| id.as_str())) {
        let old_rooms = rooms(calendars, &old, id);
        let new_rooms = rooms(calendars, &new, id);
        let has_same_rooms =
            old_rooms.iter().map(|room| room.id).eq(new_rooms.iter().map(|room| room.id));

        // A location that the edit itself changes is its author's choice.
        let mut wanted = places(after.object(), id);
        if !has_same_rooms
            && wanted == places(before.object(), id)
            && let Some(key) = listing(&wanted, &old_rooms)
        {
            wanted = location_of(key, &new_rooms);
        }

        // This also keeps an occurrence with unchanged rooms from inheriting the series' new location.
        if wanted != places(&result, id) {
            set_places(&mut result, id, wanted);
        }
    }

    if result != *after.object() {
        edits.extend(event::replace(&event::flatten(after.object())?, &event::flatten(&result)?));
    }
    Ok(())
}

/// The rooms of an occurrence, or of the [`SERIES`], in the order of their names.
fn rooms<'a>(
    calendars: &'a CalendarState,
    invited: &Invited,
    id: &str,
) -> Vec<ResourceBookings<'a>> {
    let ids = invited.ids().into_iter().filter(|room| invited.includes(*room, id));
    let mut rooms = Vec::from_iter(ids.filter_map(|room| calendars.bookings().register(&room)));
    rooms.retain(|room| room.description().kind == ResourceKind::Room);
    rooms.sort_by_key(|room| &room.description().name);
    rooms
}

/// The locations that list these rooms under one ID. Null if there is no room.
fn location_of(key: String, rooms: &[ResourceBookings<'_>]) -> Value {
    if rooms.is_empty() {
        return Value::Null;
    }
    let names = Vec::from_iter(rooms.iter().map(|room| room.description().name.as_str()));
    json!({ key: { "@type": "Location", "name": names.join(ROOM_SEPARATOR) } })
}

/// The ID of the only location, if it has nothing but present or former names of these rooms.
fn listing(places: &Value, rooms: &[ResourceBookings<'_>]) -> Option<String> {
    let (key, place) = places.as_object().filter(|all| all.len() == 1)?.iter().next()?;
    let is_room = |text: &str| {
        let text = text.trim().to_lowercase();
        rooms.iter().any(|room| room.was_named(|name| name.trim().to_lowercase() == text))
    };
    let mut parts = place["name"].as_str()?.split(';');
    parts.all(|part| is_room(part) || part.split(',').all(is_room)).then(|| key.clone())
}

/// The locations of an occurrence, or of the [`SERIES`].
fn places(event: &Object, id: &str) -> Value {
    let mut instance = location_members(event);
    let patch = event.get(OVERRIDES).and_then(|all| all.get(id)?.as_object());
    if let Some(patch) = patch
        && apply_patch(&mut instance, &location_members(patch)).is_err()
    {
        return Value::Null;
    }
    instance.shift_remove(LOCATIONS).unwrap_or_default()
}

fn set_places(event: &mut Object, id: &str, places: Value) {
    if let Some(patch) = event.get_mut(OVERRIDES).and_then(|all| all.get_mut(id)?.as_object_mut()) {
        patch.retain(|path, _| !is_of_locations(path));
        patch.insert(LOCATIONS.into(), places);
    } else if places.is_null() {
        event.shift_remove(LOCATIONS);
    } else {
        event.insert(LOCATIONS.into(), places);
    }
}
