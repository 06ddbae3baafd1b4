//! What is private at one office, others don't learn: not from entries, nor from what a newcomer is shown, nor by editing.
#![allow(missing_docs, clippy::unwrap_used)]

use common::World;
use fasti_base::disk::{Disk as _, Table};
use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::ids::OfficeId;
use fasti_base::warning::WarningList as _;
use fasti_events::collection::Place;
use fasti_model::command::{Discard, EditCalendar, Event, KeepEdit, Patch, Put, Resolve, Save};
use fasti_replication::bodies::retention::Kept;
use serde_json::{Value, json};

use crate::common;

const WORD: &str = "Surgery";

fn object(value: Value) -> Object {
    value.as_object().unwrap().clone()
}

fn put(world: &mut World, at: OfficeId, uid: &str, more: Value) -> Result<(), CommandError> {
    let mut event = object(json!({
        "title": WORD, "start": "2030-04-01T09:00:00", "duration": "PT1H", "description": WORD,
        "locations": { "1": { "@type": "Location", "name": WORD } },
        "recurrenceRules": [{ "@type": "RecurrenceRule", "frequency": "weekly", "count": 3 }],
        "recurrenceOverrides": {
            "2030-04-08T09:00:00": { "title": WORD, "start": "2030-04-08T10:00:00" },
            "2030-04-15T09:00:00": { "excluded": true },
        },
    }));
    event.extend(object(more));
    world.ask(at, Put { uid: uid.into(), event, condition: Condition::Always }).map(drop)
}

fn event(world: &mut World, at: OfficeId, uid: &str) -> Option<Object> {
    world.ask(at, Event { uid: uid.into() }).ok().map(|it| it.event)
}

fn patch(world: &mut World, at: OfficeId, uid: &str, patch: Value) -> Result<(), CommandError> {
    let patch = Patch { uid: uid.into(), patch: object(patch), condition: Condition::Always };
    world.ask(at, patch).map(drop)
}

/// Whether anything on an office's disk says it.
fn knows(world: &World, at: OfficeId, word: &str) -> bool {
    let disk = &world.offices[&at].disk.0;
    let mut knows = false;
    for table in Table::ALL {
        disk.range(table, &[], &mut |key, row| {
            let has = |bytes: &[u8]| bytes.windows(word.len()).any(|it| it == word.as_bytes());
            knows |= has(key) || has(row);
            !knows
        })
        .unwrap();
    }
    knows
}

#[test]
fn others_see_when_it_is_and_may_move_it() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    put(&mut world, denver, "a", json!({ "privacy": "private" })).unwrap();
    world.settle();
    assert_eq!(event(&mut world, denver, "a").unwrap()["title"], WORD);
    let seen = event(&mut world, boston, "a").unwrap();
    assert_eq!((&seen["title"], &seen["start"]), (&json!("Busy"), &json!("2030-04-01T09:00:00")));
    let second = &seen["recurrenceOverrides"]["2030-04-08T09:00:00"];
    assert_eq!(second, &json!({ "start": "2030-04-08T10:00:00" }));
    assert!(knows(&world, denver, WORD) && !knows(&world, boston, WORD));

    patch(&mut world, boston, "a", json!({ "start": "2030-04-02T09:00:00" })).unwrap();
    world.settle();
    let moved = event(&mut world, denver, "a").unwrap();
    assert_eq!((&moved["title"], &moved["start"]), (&json!(WORD), &json!("2030-04-02T09:00:00")));
    world.restart(denver);
    assert_eq!(event(&mut world, denver, "a").unwrap(), moved);
}

#[test]
fn publishing_another_offices_private_event_warns() {
    let (mut world, ids) = World::of(2);
    put(&mut world, ids[0], "a", json!({ "privacy": "private" })).unwrap();
    for (office, warns) in [(ids[1], true), (ids[0], false)] {
        world.settle();
        let patch = object(json!({ "privacy": null }));
        let request = Patch { uid: "a".into(), patch, condition: Condition::Always };
        let warnings = world.ask(office, request).unwrap().warnings.texts();
        assert_eq!(warnings.concat().contains("keeps its own version"), warns);
    }
    world.settle();
    assert_eq!(event(&mut world, ids[1], "a").unwrap()["title"], WORD);
}

#[test]
fn nobody_else_makes_it_public() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    put(&mut world, denver, "a", json!({ "privacy": "private" })).unwrap();
    world.settle();
    patch(&mut world, boston, "a", json!({ "privacy": "public", "title": "What is it?" })).unwrap();
    world.settle();
    patch(&mut world, denver, "a", json!({ "priority": 1, "description": "Knee" })).unwrap();
    world.settle();
    assert_eq!(event(&mut world, denver, "a").unwrap()["title"], WORD);
    assert!(!knows(&world, boston, WORD) && !knows(&world, boston, "Knee"));

    patch(&mut world, denver, "a", json!({ "privacy": "public" })).unwrap();
    world.settle();
    assert_eq!(event(&mut world, boston, "a").unwrap()["description"], "Knee");
    assert_eq!(event(&mut world, boston, "a"), event(&mut world, denver, "a"));
}

#[test]
fn what_is_the_office_s_alone_never_becomes_an_entry() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    let before = world.status(denver).entries;
    put(&mut world, denver, "a-secret", json!({ "privacy": "secret" })).unwrap();
    patch(&mut world, denver, "a-secret", json!({ "priority": 1 })).unwrap();
    world.settle();
    assert_eq!(world.status(denver).entries, before);
    assert_eq!(event(&mut world, denver, "a-secret").unwrap()["priority"], 1);
    assert_eq!(event(&mut world, boston, "a-secret"), None);

    // Nor does a newcomer hear of it, who is shown what takes place before it has the log.
    let newcomer = world.join(denver, 9, "Newcomer");
    world.link(denver, newcomer);
    world.settle();
    for at in [boston, newcomer] {
        assert!(!knows(&world, at, WORD) && !knows(&world, at, "a-secret"));
    }
    let gone = Discard { uid: "a-secret".into(), condition: Condition::Always };
    world.ask(denver, gone).unwrap();
    assert!(!knows(&world, denver, WORD), "who deletes it has destroyed it");
}

#[test]
fn a_calendar_is_private_with_all_that_is_in_it() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    let edit = |calendar: &str, patch: Value| EditCalendar {
        calendar: calendar.into(),
        patch: Some(object(patch)),
    };
    let about = json!({ "title": "Doctors", "privacy": "secret" });
    world.ask(denver, edit("doctors", about)).unwrap();
    put(&mut world, denver, "a", json!({ "fasti:calendar": "doctors" })).unwrap();
    world.settle();
    assert!(!knows(&world, boston, WORD) && !knows(&world, boston, "octors"));

    world.ask(denver, edit("doctors", json!({ "privacy": "private" }))).unwrap();
    world.settle();
    assert_eq!(event(&mut world, boston, "a").unwrap()["title"], "Busy");
    assert!(!knows(&world, boston, WORD) && !knows(&world, boston, "octors"));

    // What all know stays so.
    put(&mut world, boston, "b", json!({ "fasti:calendar": "staff" })).unwrap();
    world.settle();
    for calendar in ["staff", "default", "policies"] {
        let refused = world.ask(denver, edit(calendar, json!({ "privacy": "secret" })));
        assert!(matches!(refused, Err(CommandError::Invalid { .. })), "{calendar}: {refused:?}");
    }

    world.ask(denver, edit("doctors", json!({ "privacy": "public" }))).unwrap();
    world.settle();
    assert_eq!(event(&mut world, boston, "a").unwrap()["title"], WORD);
}

#[test]
fn what_others_knew_is_gone_for_them() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    put(&mut world, denver, "a", json!({})).unwrap();
    world.settle();
    patch(&mut world, denver, "a", json!({ "privacy": "secret" })).unwrap();
    world.settle();
    let left = event(&mut world, boston, "a").unwrap();
    assert_eq!((&left["title"], &left["status"]), (&json!("Busy"), &json!("cancelled")));
    let here = event(&mut world, denver, "a").unwrap();
    assert_eq!((&here["title"], here.get("status")), (&json!(WORD), None));
    patch(&mut world, denver, "a", json!({ "privacy": null })).unwrap();
    world.settle();
    assert_eq!(event(&mut world, boston, "a").unwrap()["title"], WORD);
    assert_eq!(event(&mut world, boston, "a").unwrap().get("status"), None);
}

#[test]
fn apps_and_calendar_systems_heed_it_as_well() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    let said = |privacy: &str| {
        object(json!({
            "@type": "Event", "uid": privacy, "title": WORD, "privacy": privacy,
            "start": "2030-04-01T09:00:00", "duration": "PT1H",
        }))
    };
    for privacy in ["private", "secret"] {
        let place = Place { calendar: "default".into(), name: format!("{privacy}.ics") };
        let (uid, condition) = (format!("saved-{privacy}"), Condition::Always);
        world.ask(denver, Save { uid, event: said(privacy), place, condition }).unwrap();
    }
    world.settle();
    assert_eq!(event(&mut world, boston, "saved-private").unwrap()["title"], "Busy");
    assert_eq!(event(&mut world, boston, "saved-secret"), None);
    assert!(!knows(&world, boston, WORD));
}

#[test]
fn what_must_be_known_can_t_be_private() {
    let (mut world, ids) = World::of(2);
    let refused = put(&mut world, ids[0], "policy-YSP", json!({ "privacy": "private" }));
    assert!(matches!(refused, Err(CommandError::Invalid { .. })), "{refused:?}");
}

#[test]
fn a_conflict_of_a_private_event_is_decided_by_what_shows_already() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    let once =
        json!({ "privacy": "private", "recurrenceRules": null, "recurrenceOverrides": null });
    put(&mut world, denver, "a", once).unwrap();
    world.settle();
    world.cut(denver, boston);
    for (at, hour) in [(denver, "10"), (boston, "11")] {
        patch(&mut world, at, "a", json!({ "start": format!("2030-04-01T{hour}:00:00") })).unwrap();
    }
    world.link(denver, boston);
    world.settle();
    let conflict = world.conflicts(denver).remove(0);
    let keep = event(&mut world, denver, "a").unwrap()["start"].clone();
    world.ask(denver, Resolve { conflict: conflict.id, keep: keep.clone() }).unwrap();
    world.settle();
    for at in [denver, boston] {
        assert!(world.conflicts(at).is_empty());
        assert_eq!(event(&mut world, at, "a").unwrap()["start"], keep);
    }
    assert!(!knows(&world, boston, WORD));
}

#[test]
fn what_is_an_office_s_alone_goes_there_when_its_calendar_was_kept_long_enough() {
    let (mut world, ids) = World::of(2);
    let old = json!({ "privacy": "secret", "start": "2020-04-01T09:00:00", "recurrenceRules": null, "recurrenceOverrides": null });
    put(&mut world, ids[1], "old", old).unwrap();
    let what = Kept::Calendar("default".into());
    world.ask(ids[0], KeepEdit { what, months: Some(Some(12)), hold: None }).unwrap();
    world.settle();
    assert_eq!(event(&mut world, ids[1], "old"), None);
    assert!(!knows(&world, ids[1], WORD));
}

#[test]
fn what_was_in_a_private_calendar_stays_private_when_that_is_deleted() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    let said = |patch: Option<Value>| EditCalendar {
        calendar: "doctors".into(),
        patch: patch.map(object),
    };
    world.ask(denver, said(Some(json!({ "privacy": "private" })))).unwrap();
    put(&mut world, denver, "d", json!({ "title": "Oncology", "fasti:calendar": "doctors" }))
        .unwrap();
    world.ask(denver, said(None)).unwrap();
    patch(&mut world, denver, "d", json!({ "priority": 1 })).unwrap();
    world.settle();
    assert!(!knows(&world, boston, "Oncology"));
}

#[test]
fn what_is_added_to_an_event_that_others_call_private_stays_here() {
    let (mut world, ids) = World::of(2);
    let (denver, boston) = (ids[0], ids[1]);
    put(&mut world, denver, "team", json!({ "title": "Team" })).unwrap();
    world.settle();
    patch(&mut world, boston, "team", json!({ "privacy": "private" })).unwrap();
    world.settle();
    assert_eq!(event(&mut world, denver, "team").unwrap()["privacy"], "private");
    patch(
        &mut world,
        denver,
        "team",
        json!({ "description": "Layoffs", "start": "2030-01-05T10:00:00" }),
    )
    .unwrap();
    world.settle();
    assert!(!knows(&world, boston, "Layoffs"));
    assert_eq!(event(&mut world, denver, "team").unwrap()["description"], "Layoffs");
    let seen = event(&mut world, boston, "team").unwrap();
    assert_eq!((&seen["title"], &seen["start"]), (&json!("Team"), &json!("2030-01-05T10:00:00")));
}

#[test]
fn what_another_office_writes_into_one_occurrence_stays_there() {
    let (mut world, ids) = World::of(2);
    put(&mut world, ids[0], "a", json!({ "privacy": "private" })).unwrap();
    world.settle();
    let one =
        json!({ "recurrenceOverrides": { "2030-04-08T09:00:00": { "description": "Knee" } } });
    patch(&mut world, ids[1], "a", one).unwrap();
    world.settle();
    assert!(knows(&world, ids[1], "Knee") && !knows(&world, ids[0], "Knee"));
}

#[test]
fn an_oversized_edit_that_would_publish_an_event_keeps_its_private_details() {
    let (mut world, office) = World::new();
    let event =
        json!({ "start": "2030-04-01T09:00:00", "title": "Interview", "privacy": "private" });
    world.put(office, "a", event);
    let patch = json!({ "privacy": "public", "description": "x".repeat(3_000_001) });
    let refused = world.try_patch(office, "a", patch);
    assert!(matches!(refused, Err(CommandError::TooLarge { .. })), "{refused:?}");
    assert_eq!(world.event(office, "a").unwrap().event["title"], "Interview");
}
