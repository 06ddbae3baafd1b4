//! What was changed of an occurrence that its series has no more: nobody loses it by editing something else, and nobody decides it
//! without knowing.
#![allow(missing_docs, clippy::unwrap_used)]

use common::World;
use fasti_base::error::Condition;
use fasti_base::ids::OfficeId;
use fasti_base::person::{Person, PersonRole};
use fasti_events::collection::Place;
use fasti_model::command::{
    AgendaQuery, Call, Command, ConflictKind, Discard, Patch, Resolve, Save, Undo, Version,
};
use serde_json::{Value, json};

use crate::common;

const UID: &str = "budget round";
const MONDAY: &str = "2027-01-11T09:00:00";

fn series(more: Value) -> Value {
    let mut event = json!({
        "title": "Budget round", "start": "2027-01-04T09:00:00", "timeZone": "Etc/UTC",
        "recurrenceRules": [{"@type": "RecurrenceRule", "frequency": "weekly"}],
    });
    event.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    event
}

/// The starts in the week of that Monday.
fn starts(world: &mut World, at: OfficeId) -> Vec<String> {
    let (from, to) = ("2027-01-11T00:00:00".into(), "2027-01-18T00:00:00".into());
    let query = AgendaQuery { from, to, zone: "UTC".into(), limit: 10, version: Version::Working };
    world.ask(at, query).unwrap().occurrences.into_iter().map(|it| it.start).collect()
}

fn move_series(world: &mut World, at: OfficeId) {
    world.patch(at, UID, json!({"start": "2027-01-05T10:00:00"}));
}

/// One office moved the series, the other one of it.
fn lost() -> (World, Vec<OfficeId>) {
    let (mut world, ids) = World::of(2);
    world.put(ids[0], UID, series(json!({})));
    world.settle();
    world.cut(ids[0], ids[1]);
    move_series(&mut world, ids[0]);
    let moved = json!({ MONDAY: {"start": "2027-01-11T14:00:00"} });
    world.patch(ids[1], UID, json!({ "recurrenceOverrides": moved }));
    world.link(ids[0], ids[1]);
    world.settle();
    assert_eq!(starts(&mut world, ids[0]), ["2027-01-12T10:00:00"]);
    assert_eq!(world.conflicts(ids[0]).len(), 1);
    (world, ids)
}

#[test]
fn taking_back_something_else_decides_nothing() {
    let (mut world, ids) = lost();
    let by = |command: Command| {
        Call::by(Person { name: "Ann".into(), role: PersonRole::Operator }, command)
    };
    let patch = json!({"title": "Typo"}).as_object().unwrap().clone();
    let patch = Patch { uid: UID.into(), patch, condition: Condition::Always };
    world.call(ids[0], by(patch.into())).unwrap();
    let undo = Undo {
        person: "Ann".into(),
        since: 0,
        until: i64::MAX,
        after: String::new(),
        preview: false,
    };
    world.call(ids[0], by(undo.into())).unwrap();
    world.settle();
    assert_eq!(world.event(ids[0], UID).unwrap().event["title"], "Budget round");
    assert_eq!(world.conflicts(ids[0]).len(), 1);
    assert_eq!(starts(&mut world, ids[0]), ["2027-01-12T10:00:00"]);
}

#[test]
fn the_private_text_of_an_occurrence_is_there_when_its_series_comes_back() {
    let (mut world, ids) = World::of(2);
    let own = json!({ MONDAY: {"title": "Surgeon"} });
    let private = json!({"privacy": "private", "recurrenceOverrides": own});
    world.put(ids[0], UID, series(private));
    world.settle();
    move_series(&mut world, ids[1]);
    world.settle();
    assert_eq!(world.conflicts(ids[0]).len(), 1);
    world.patch(ids[0], UID, json!({"priority": 1}));
    world.patch(ids[1], UID, json!({"start": "2027-01-04T09:00:00"}));
    world.settle();
    let event = world.event(ids[0], UID).unwrap().event;
    assert_eq!(event["recurrenceOverrides"][MONDAY]["title"], "Surgeon");
    assert_eq!(world.conflicts(ids[0]), []);
}

#[test]
fn private_text_goes_along_to_the_occurrence_that_takes_its_place() {
    let (mut world, ids) = World::of(2);
    let own = json!({ MONDAY: {"title": "Surgeon", "start": "2027-01-11T14:00:00"} });
    let private = json!({"privacy": "private", "recurrenceOverrides": own});
    world.put(ids[0], UID, series(private));
    world.settle();
    move_series(&mut world, ids[1]);
    world.settle();
    let (conflict, keep) = (world.conflicts(ids[0]).remove(0).id, json!("2027-01-12T10:00:00"));
    world.ask(ids[0], Resolve { conflict, keep }).unwrap();
    world.settle();
    let event = world.event(ids[0], UID).unwrap().event;
    assert_eq!(event["recurrenceOverrides"]["2027-01-12T10:00:00"]["title"], "Surgeon");
}

#[test]
fn an_occurrence_that_is_added_there_is_as_it_is_said_now() {
    for patch in [json!({}), json!({"title": "Extra"})] {
        let (mut world, ids) = lost();
        world.patch(ids[0], UID, json!({ "recurrenceOverrides": { MONDAY: patch } }));
        world.settle();
        assert_eq!(starts(&mut world, ids[1]), [MONDAY, "2027-01-12T10:00:00"]);
        assert_eq!(world.conflicts(ids[0]), []);
    }
}

#[test]
fn whoever_brings_the_occurrence_back_is_told_what_shows() {
    for discards in [false, true] {
        let (mut world, ids) = lost();
        if discards {
            world.ask(ids[0], Discard { uid: UID.into(), condition: Condition::Always }).unwrap();
        }
        let written = world.put(ids[0], UID, series(json!({})));
        assert_eq!(starts(&mut world, ids[0]), ["2027-01-11T14:00:00"]);
        assert_eq!(world.event(ids[0], UID).unwrap().etag, written.etag);
        assert_eq!(world.conflicts(ids[0]), []);
    }
}

#[test]
fn an_app_keeps_one_of_a_series_by_its_date() {
    let (mut world, ids) = World::of(1);
    let mut save = |rule: &str, more: &str| {
        let component = |more: &str| {
            format!("BEGIN:VEVENT\r\nUID:{UID}\r\nDTSTAMP:20260101T000000Z\r\n{more}END:VEVENT\r\n")
        };
        let series = format!("DTSTART:20270104T090000Z\r\nRRULE:FREQ=WEEKLY;{rule}\r\n{more}");
        let one =
            "RECURRENCE-ID:20270113T090000Z\r\nDTSTART:20270113T090000Z\r\nSUMMARY:Special\r\n";
        let components = component(&series) + &component(one);
        let file = format!("BEGIN:VCALENDAR\r\nVERSION:2.0\r\n{components}END:VCALENDAR\r\n");
        let event = fasti_calendar::ical::read(file.as_bytes()).events.remove(0).1;
        let place = Place { calendar: "default".into(), name: "budget.ics".into() };
        let condition = Condition::Always;
        world.ask(ids[0], Save { uid: UID.into(), event, place, condition }).unwrap();
        starts(&mut world, ids[0])
    };
    let both = [MONDAY, "2027-01-13T09:00:00"];
    assert_eq!(save("BYDAY=MO,WE", ""), both);
    assert_eq!(save("BYDAY=MO", "RDATE:20270113T090000Z\r\n"), both);
}

#[test]
fn when_it_would_be_is_only_asked_once_it_takes_place() {
    let (mut world, ids) = World::of(3);
    world.put(ids[0], UID, series(json!({})));
    world.settle();
    let pairs = [(0, 1), (1, 2), (0, 2)];
    pairs.iter().for_each(|(a, b)| world.cut(ids[*a], ids[*b]));
    move_series(&mut world, ids[0]);
    for (at, hour) in [(1, 14), (2, 15)] {
        let moved = json!({ MONDAY: {"start": format!("2027-01-11T{hour}:00:00")} });
        world.patch(ids[at], UID, json!({ "recurrenceOverrides": moved }));
    }
    pairs.iter().for_each(|(a, b)| world.link(ids[*a], ids[*b]));
    world.settle();
    let conflicts = world.conflicts(ids[0]);
    assert_eq!(conflicts.len(), 1, "{conflicts:#?}");
    assert_eq!(conflicts[0].kind, ConflictKind::Occurrence);
    let conflict = conflicts[0].id.clone();
    world.ask(ids[2], Resolve { conflict, keep: json!("drop") }).unwrap();
    world.settle();
    assert_eq!(world.conflicts(ids[0]), []);
    assert_eq!(starts(&mut world, ids[1]), ["2027-01-12T10:00:00"]);
}
