//! The time zones of resources, and the bookings that were made in another zone.
//!
//! An all-day event has no zone of its own. If Boston books a Denver room for June 17 from midnight in Boston, the booking starts
//! and ends two hours early there.

use std::collections::BTreeMap;

use fasti_base::ids::ResourceId;
use fasti_state::rules::{bookings, effective, room_zones};
use fasti_state::{CalendarState, State};

/// The zone of each resource whose office has announced one.
pub fn all(calendars: &CalendarState) -> BTreeMap<ResourceId, String> {
    let rooms = calendars.bookings().registers();
    rooms
        .filter_map(|room| Some((room.id, room_zones::of_room(calendars, room)?.to_owned())))
        .collect()
}

/// The future bookings that may miss a resource's day, if this office made them or owns the resource.
/// `now` is a Unix time in milliseconds.
pub fn shifted(state: State<'_>, resource: ResourceId, now: i64) -> Vec<String> {
    let Some(room) = state.calendars.bookings().register(&resource) else { return Vec::new() };
    let office = state.log.origin().first_key();
    let is_owner = room.owner() == office;
    let mut uids = bookings::upcoming(state.calendars, room);
    uids.sort_unstable();
    uids.dedup();

    let mut found = Vec::new();
    for uid in uids {
        let mut claims = room.live(&uid, |author| is_owner || *author == office);
        if claims.any(|claim| room.span(claim).end > now.div_euclid(1000))
            && let Some(event) = effective::scheduled(state, &uid)
            && let Some(warning) = room_zones::warning(state.calendars, room, &event, now)
        {
            found.push(format!("event {uid:?} ({warning})"));
        }
    }
    found
}
