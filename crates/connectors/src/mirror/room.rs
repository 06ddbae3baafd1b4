//! Adapts events for a room's calendar. If an event lost the room to another booking, its title says so and names the next
//! free time.

use fasti_calendar::{Object, Zone};
use fasti_events::collection::ZONE;
use fasti_events::privacy::Privacy;
use fasti_events::schedule::Schedule;
use fasti_events::scheduling::remove_room_labels;
use fasti_model::systems::RoomTaken;
use jiff::Timestamp;
use serde_json::{Value, json};

const LABEL_START: &str = "[Room taken";

/// Such as `[Room taken: free 2030-05-06 10:00 America/Denver] Budget`, on the event's clock.
pub(super) fn label(event: &mut Object, taken: &RoomTaken) {
    let schedule = Schedule::of(event);
    let zone =
        [schedule.time_zone(), schedule.booking_zone()].into_iter().flatten().find_map(Zone::iana);
    let zone = zone.unwrap_or_else(Zone::utc);
    let local = |at: i64| zone.to_local(Timestamp::from_second(at).unwrap_or_default());

    let day = local(taken.start).date();
    let when = match taken.count {
        1 if !schedule.has_rules() => String::new(),
        1 => format!(" on {day}"),
        count => format!(" {count} times from {day}"),
    };
    let free = taken
        .next_free
        .map(|at| format!(": free {} {}", local(at).strftime("%F %H:%M"), zone.name()));

    let mut plain = event.clone();
    remove_room_labels(&mut plain);
    let title = plain.get("title").and_then(Value::as_str).unwrap_or_default();
    let marked = format!("{LABEL_START}{when}{}] {title}", free.unwrap_or_default());
    event.insert("title".into(), json!(marked.trim_end()));
}

/// Prepares an event from a room's calendar for import. `zone` is the subscription's option, which overrides the room's zone.
pub(super) fn read(event: &mut Object, zone: Option<&str>) {
    // All offices see when a room is booked.
    if Privacy::of(event) == Privacy::Secret {
        event.insert("privacy".into(), json!(Privacy::Private.as_str()));
    }
    if Schedule::of(event).is_floating()
        && let Some(zone) = zone
    {
        event.insert(ZONE.into(), json!(zone));
    }
}
