//! What takes place when: asked again as events change, and at other nodes.
#![allow(missing_docs, clippy::unwrap_used)]

use common::World;
use fasti_base::error::{CommandError, Object};
use fasti_base::ids::OfficeId;
use fasti_model::command::{AgendaQuery, AgendaView, OccurrenceView, Version};
use serde_json::json;

use crate::common;

fn ask(world: &mut World, at: OfficeId, from: &str, to: &str) -> AgendaView {
    let (from, to) = (format!("{from}T00:00:00"), format!("{to}T00:00:00"));
    let query = AgendaQuery {
        from,
        to,
        zone: "America/Denver".into(),
        limit: 1000,
        version: Version::Working,
    };
    let view = world.ask(at, query).unwrap();
    assert!(!view.more, "{view:?}");
    view
}

fn starts(all: &AgendaView) -> Vec<&str> {
    all.occurrences.iter().map(|it| it.start.as_str()).collect()
}

/// What takes place: what the occurrence says of itself, or else the event.
fn event(all: &AgendaView, of: &OccurrenceView) -> Object {
    let event = all.events.iter().find(|it| it.uid == of.uid).unwrap();
    of.event.as_ref().unwrap_or(&event.event).object()
}

#[test]
fn occurrences_are_found_as_events_come_move_and_go() {
    let (mut world, ids) = World::of(2);
    let [one, two] = ids[..] else { unreachable!() };
    world.publish(one, "A", "2024-04-02");
    world.put(
        one,
        "round",
        json!({"@type": "Event", "title": "Round", "start": "2024-04-01T17:00:00", "timeZone": "Europe/Berlin",
            "duration": "PT1H", "locations": {"1": {"@type": "Location", "name": "Hall"}},
            "recurrenceRules": [{"@type": "RecurrenceRule", "frequency": "daily", "count": 4}],
            "recurrenceOverrides": {
                "2024-04-03T17:00:00": {"excluded": true},
                "2024-04-04T17:00:00": {"title": "Outside", "locations": null}}}),
    );
    world.settle();
    for at in [one, two] {
        let all = ask(&mut world, at, "2024-04-01", "2024-05-01");
        assert_eq!(
            starts(&all),
            [
                "2024-04-01T09:00:00",
                "2024-04-02T00:00:00",
                "2024-04-02T09:00:00",
                "2024-04-04T09:00:00"
            ]
        );
        // Each event is told once, and an occurrence only where it is another one.
        let [first, policy, second, outside] = &all.occurrences[..] else { panic!("{all:?}") };
        assert_eq!((all.events.len(), &first.event, &second.event), (2, &None, &None));
        assert_eq!(event(&all, first)["title"], "Round");
        assert_eq!(event(&all, outside)["title"], "Outside");
        // What an occurrence has not, is a null in its patch, and stays.
        assert!(event(&all, first).contains_key("locations"));
        assert!(!event(&all, outside).contains_key("locations"));
        assert_eq!(outside.recurrence_id.as_deref(), Some("2024-04-04T17:00:00"));
        assert_eq!(policy.recurrence_id, None);
    }
    // Kept as events change, wherever they are changed.
    world.patch(two, "round", json!({"start": "2024-04-10T17:00:00", "recurrenceOverrides": null}));
    world.patch(one, "policy-A", json!({"start": "2024-06-01T00:00:00"}));
    world.settle();
    for at in [one, two] {
        let all = ask(&mut world, at, "2024-04-01", "2024-05-01");
        assert_eq!((all.occurrences.len(), starts(&all)[0]), (4, "2024-04-10T09:00:00"));
        let before = all;
        world.restart(at);
        assert_eq!(ask(&mut world, at, "2024-04-01", "2024-05-01"), before);
    }
}

#[test]
fn a_range_that_makes_no_sense_is_refused() {
    let (mut world, ids) = World::of(1);
    for (from, zone, path) in
        [("2024-04-01T00:00:00", "Denver", "zone"), ("yesterday", "America/Denver", "from")]
    {
        let (from, to) = (from.to_owned(), "2024-04-02T00:00:00".to_owned());
        let query =
            AgendaQuery { from, to, zone: zone.into(), limit: 10, version: Version::Working };
        let error = world.ask(ids[0], query).unwrap_err();
        assert!(matches!(&error, CommandError::Invalid { path: at, .. } if at == path), "{error}");
    }
}
