//! Finds the rooms that an event names as its locations.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeIdentity;
use fasti_booking::ResourceBookings;
use fasti_events::overrides;
use fasti_events::parsed::Event;
use fasti_policy::parts;
use fasti_replication::bodies::resource::ResourceKind;

use super::places;
use crate::CalendarState;

/// The form in which locations and rooms' names are compared.
pub(super) fn folded(name: &str) -> String {
    name.trim().to_lowercase()
}

pub(super) fn is_room(register: ResourceBookings<'_>) -> bool {
    register.description().kind == ResourceKind::Room
}

/// The room that a location stands for in an office's event: its own with that name, or else the network's only one.
pub(super) fn named<'a>(
    calendars: &'a CalendarState,
    office: OfficeIdentity,
    name: &str,
) -> Option<ResourceBookings<'a>> {
    let has_name =
        |room: &ResourceBookings<'_>| is_room(*room) && folded(&room.description().name) == name;
    let rooms: Vec<_> = calendars.bookings().registers().filter(has_name).collect();
    match rooms[..] {
        [only] => Some(only),
        _ => rooms.iter().copied().find(|room| room.owner() == office.first_key()),
    }
}

/// The locations of all occurrences, in lowercase. Empty for a policy and for its meetings, which book the room that they name.
pub(super) fn location_names(uid: &str, event: &Event) -> BTreeSet<String> {
    if parts::is_part(uid) || event.policy().is_some() {
        return BTreeSet::new();
    }

    let mut all = places(event.object()).unwrap_or_default();
    for (id, patch) in overrides::all(event.object()) {
        let Some(patch) = patch.as_object() else { continue };
        if patch.keys().any(|path| path.starts_with("locations")) {
            all.extend(places_of_occurrence(event, id).unwrap_or_default());
        }
    }
    all.iter().map(|place| folded(place)).collect()
}

fn places_of_occurrence(event: &Event, recurrence_id: &str) -> Option<Vec<String>> {
    let series = event.series().ok()?;
    places(&series.instance(recurrence_id.parse().ok()?))
}
