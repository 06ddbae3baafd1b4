//! "This and following" with rooms, privacy and a second office.
#![allow(clippy::unwrap_used)]

use fasti_base::error::Condition;
use fasti_base::ids::OfficeId;
use fasti_booking::BookingState;
use fasti_model::command::{BookRequest, BookingsQuery, NewResource, Split};
use fasti_replication::bodies::resource::{Description, ResourceKind, Terms};
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Value, json};

use crate::common::World;

/// Denver's series of 52 weekly meetings in its hall, and a request to split at the 41st.
fn booked_series(privacy: &str) -> (World, [OfficeId; 2], Split) {
    let (mut world, offices) = World::of(2);
    let today =
        Timestamp::from_millisecond(world.wall()).unwrap().to_zoned_datetime(TimeZone::UTC).date();
    let week = |number: i64| today.at(9, 0, 0, 0) + (1 + 7 * number).days();
    let terms = Terms { capacity: 1, before: 0, after: 0 };
    let description = Description { name: "Hall".into(), kind: ResourceKind::Room, terms };
    world.ask(offices[0], NewResource { description, owner: None }).unwrap();
    let event = json!({
        "title": "Review", "start": week(0).to_string(), "duration": "PT1H", "timeZone": "Etc/UTC",
        "privacy": privacy, "fasti:name": "from-an-app.ics",
        "recurrenceRules": [{"frequency": "weekly", "count": 52}],
        "recurrenceOverrides": {week(2).to_string(): {"excluded": true}, week(45).to_string(): {"excluded": true}},
    });
    let event = event.as_object().cloned();
    let booking = BookRequest {
        resource: "Hall".into(),
        uid: "old".into(),
        event,
        slots: Vec::new(),
        zone: None,
    };
    world.ask(offices[0], booking).unwrap();
    world.settle();
    let patch = json!({"title": "Planning"}).as_object().unwrap().clone();
    let split = Split {
        uid: "old".into(),
        recurrence_id: week(40),
        new_uid: "new".into(),
        patch,
        condition: Condition::Always,
        dry_run: false,
    };
    (world, [offices[0], offices[1]], split)
}

#[test]
fn the_new_series_has_the_remaining_occurrences_their_room_and_their_privacy() {
    for (privacy, title_elsewhere) in [("public", "Planning"), ("private", "Busy")] {
        let (mut world, [denver, boston], split) = booked_series(privacy);
        let [old, new] = world.ask(denver, split).unwrap().map(|part| part.event);
        assert_eq!([&old["title"], &new["title"]], ["Review", "Planning"]);
        assert_eq!(new["recurrenceRules"][0]["count"], 12);
        assert_eq!(new.get("fasti:name"), None);
        world.restart(denver);
        world.settle_for(120);
        assert_eq!(world.event(boston, "new").unwrap().event["title"], title_elsewhere);
        for (uid, expected) in [("old", 39), ("new", 11)] {
            let state = Some(BookingState::Settled);
            let query = BookingsQuery {
                uid: Some(uid.into()),
                state,
                limit: 100,
                ..BookingsQuery::default()
            };
            assert_eq!(world.ask(boston, query).unwrap().0.len(), expected, "{uid}");
        }
        assert!(world.conflicts(boston).is_empty());
    }
}

#[test]
fn a_dry_run_or_a_refusal_writes_nothing() {
    for (privacy, reason_elsewhere) in
        [("public", "which booked"), ("private", "private at another office")]
    {
        let (mut world, [denver, boston], split) = booked_series(privacy);
        let before = world.status(denver).frontier;
        let patched =
            |patch: Value| Split { patch: patch.as_object().unwrap().clone(), ..split.clone() };
        for (office, request, reason) in [
            (boston, split.clone(), reason_elsewhere),
            (denver, patched(json!({"start": "noon"})), "local date-time"),
            (denver, patched(json!({"description": "x".repeat(3_000_001)})), "bytes"),
            (denver, patched(json!({"privacy": "secret"})), "cannot be secret"),
            (denver, Split { new_uid: "old".into(), ..split.clone() }, "in use"),
            (
                denver,
                Split { recurrence_id: split.recurrence_id + 1.day(), ..split.clone() },
                "recurrence ids",
            ),
            (denver, Split { condition: Condition::Matches(Vec::new()), ..split.clone() }, "ETag"),
        ] {
            let error = world.ask(office, request).unwrap_err().to_string();
            assert!(error.contains(reason), "{error}");
        }
        let [_, preview] = world.ask(denver, Split { dry_run: true, ..split }).unwrap();
        assert_eq!(preview.event["recurrenceRules"][0]["count"], 12);
        world.settle();
        assert_eq!(world.status(denver).frontier, before);
    }
}
