//! Listing events by the local time of their first occurrence.
#![allow(clippy::unwrap_used)]

use fasti_base::disk::{Disk as _, Table, Write};
use fasti_base::error::Condition;
use fasti_base::ids::OfficeId;
use fasti_model::command::{Discard, EventsQuery, Version};
use serde_json::json;

use crate::common::World;

/// Every UID in the range, fetched in pages of two.
fn listed(world: &mut World, at: OfficeId, from: Option<&str>, to: Option<&str>) -> Vec<String> {
    let [from, to] = [from, to].map(|day| day.map(|day| format!("{day}T00:00:00")));
    let mut uids: Vec<String> = Vec::new();
    loop {
        let query = EventsQuery {
            after: uids.last().cloned(),
            from: from.clone(),
            to: to.clone(),
            limit: 2,
            version: Version::Working,
        };
        let (page, more) = world.ask(at, query).unwrap();
        uids.extend(page.into_iter().map(|view| view.uid));
        if !more {
            return uids;
        }
    }
}

fn calendar() -> (World, OfficeId) {
    let (mut world, at) = World::new();
    let weekly = json!([{"@type": "RecurrenceRule", "frequency": "weekly"}]);
    for (uid, event) in [
        ("before", json!({"start": "2030-03-31T23:00:00", "duration": "PT1H"})),
        ("deleted", json!({"start": "2030-04-03T09:00:00"})),
        ("due", json!({"@type": "Task", "due": "2030-04-02T12:00:00"})),
        ("east", json!({"start": "2030-04-01T00:00:00", "timeZone": "Pacific/Kiritimati"})),
        ("endless", json!({"start": "2030-04-02T09:00:00", "recurrenceRules": weekly})),
        ("later", json!({"start": "2030-04-08T00:00:00"})),
        ("long", json!({"start": "2020-01-01T09:00:00", "duration": "P5000D"})),
        ("moved", json!({"start": "2030-04-02T09:00:00", "recurrenceRules": weekly})),
        ("old series", json!({"start": "2029-04-02T09:00:00", "recurrenceRules": weekly})),
        ("undated", json!({"@type": "Task"})),
        ("west", json!({"start": "2030-04-07T23:59:00", "timeZone": "Pacific/Pago_Pago"})),
    ] {
        world.put(at, uid, event);
    }
    world.patch(at, "moved", json!({"start": "2031-01-01T09:00:00"}));
    world.ask(at, Discard { uid: "deleted".into(), condition: Condition::Always }).unwrap();
    world.settle();
    (world, at)
}

fn assert_ranges(world: &mut World, at: OfficeId) {
    let week = listed(world, at, Some("2030-04-01"), Some("2030-04-08"));
    assert_eq!(week, ["deleted", "due", "east", "endless", "long", "west"]);
    assert_eq!(listed(world, at, Some("2030-04-08"), None), ["later", "long", "moved"]);
    assert_eq!(listed(world, at, None, Some("2030-04-01")), ["before", "long", "old series"]);
}

#[test]
fn a_range_has_every_event_whose_first_occurrence_overlaps_it() {
    let (mut world, at) = calendar();
    assert_ranges(&mut world, at);
}

#[test]
fn an_older_store_lists_the_same_before_and_after_its_index_is_completed() {
    let (mut world, at) = calendar();
    let (disk, mut removals) = (&world.offices[&at].disk, Vec::new());
    let mut remove = |key: &[u8], _: &[u8]| {
        removals.push(Write { table: Table::Times, key: key.to_vec(), value: None });
        key[0] < 255
    };
    disk.0.range(Table::Times, &[128], &mut remove).unwrap();
    removals.retain(|write| write.key[0] < 255);
    assert_eq!(removals.len(), 4);
    disk.0.commit(&removals);
    disk.forget("people complete");
    assert_ranges(&mut world, at);

    world.restart(at);
    world.settle();
    assert!(world.offices[&at].disk.0.get(Table::Meta, b"people complete").unwrap().is_some());
    assert_ranges(&mut world, at);
}
