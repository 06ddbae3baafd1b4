//! In a room's calendar, an event that doesn't have the room says so in its title: that is what every program shows. The mark is
//! no part of the event, and is taken off whatever is read there.

use fasti_calendar::{Object, Zone};
use fasti_core::collection::ZONE;
use fasti_core::domain::{Privacy, Schedule};
use fasti_core::outbox::RoomTaken;
use jiff::Timestamp;
use serde_json::{Value, json};

const MARK: &str = "[Room taken";

/// Such as `[Room taken: free 2030-05-06 10:00] Budget`, on the event's clock.
pub(super) fn mark(event: &mut Object, taken: &RoomTaken) {
    let schedule = Schedule::of(event);
    let zone =
        [schedule.time_zone(), schedule.booking_zone()].into_iter().flatten().find_map(Zone::iana);
    let (zone, named) = zone.map_or_else(|| (Zone::utc(), " UTC"), |it| (it, ""));
    let local = |at: i64| zone.to_local(Timestamp::from_second(at).unwrap_or_default());
    let day = local(taken.start).date();
    let when = match taken.count {
        1 if !schedule.has_rules() => String::new(),
        1 => format!(" on {day}"),
        count => format!(" {count} times from {day}"),
    };
    let free =
        taken.next_free.map(|at| format!(": free {}{named}", local(at).strftime("%F %H:%M")));
    let title = event.get("title").and_then(Value::as_str).unwrap_or_default();
    let marked = format!("{MARK}{when}{}] {title}", free.unwrap_or_default());
    event.insert("title".into(), json!(marked.trim_end()));
}

/// An event of a room's calendar as it is meant: without marks, and booked on the office's clock if it has none.
pub(super) fn read(event: &mut Object, zone: &Zone) {
    unmark(event);
    let overrides = event.get_mut("recurrenceOverrides").and_then(Value::as_object_mut);
    overrides.into_iter().flatten().filter_map(|it| it.1.as_object_mut()).for_each(unmark);
    // All offices see when a room is booked.
    if Privacy::of(event) == Privacy::Secret {
        event.insert("privacy".into(), json!(Privacy::Private.as_str()));
    }
    if Schedule::of(event).is_floating() {
        event.insert(ZONE.into(), json!(zone.name()));
    }
}

fn unmark(event: &mut Object) {
    let marked = event.get("title").and_then(|it| it.as_str()?.strip_prefix(MARK)?.split_once(']'));
    if let Some(title) = marked.map(|it| json!(it.1.trim_start())) {
        event.insert("title".into(), title);
    }
}
