//! Large edits, and their limits.
#![allow(clippy::unwrap_used)]

use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_base::warning::WarningList as _;
use fasti_model::command::{ActivateLevel, Put};
use serde_json::{Map, Value, json};

use crate::common::World;

fn with_text(bytes: usize) -> Value {
    json!({ "start": "2030-04-01T09:00:00", "description": "x".repeat(bytes) })
}

fn with_fields(count: usize) -> Value {
    let keywords: Map<String, Value> = (0..count).map(|n| (n.to_string(), json!(true))).collect();
    json!({ "start": "2030-04-01T09:00:00", "keywords": keywords })
}

fn refusal(world: &mut World, office: OfficeId, event: &Value) -> String {
    let (event, entries) = (event.as_object().unwrap().clone(), world.status(office).entries);
    let error = world.ask(office, Put { uid: "a".into(), event, condition: Default::default() });
    assert_eq!(world.status(office).entries, entries);
    error.unwrap_err().to_string()
}

#[test]
fn large_events_take_one_entry_and_arrive_together_with_their_activation() {
    let (mut world, ids) = World::of_at_level(2, Level::BASE);
    let events = [with_text(200_000), with_fields(5000)];
    // The other office receives the activation together with the large entries.
    world.cut(ids[0], ids[1]);
    world.ask(ids[0], ActivateLevel { level: Level::NEWEST, force: true }).unwrap();
    let entries = world.status(ids[0]).entries;
    for (uid, event) in ["text", "fields"].into_iter().zip(&events) {
        world.put(ids[0], uid, event.clone());
    }
    assert_eq!(world.status(ids[0]).entries, entries + 2);
    world.link(ids[0], ids[1]);
    world.settle();
    world.patch(ids[1], "fields", json!({ "title": "Edited" }));
    world.restart(ids[0]);
    world.link(ids[0], ids[1]);
    world.settle();
    assert_eq!(world.event(ids[1], "text").unwrap().event["description"], events[0]["description"]);
    let edited = world.event(ids[0], "fields").unwrap().event;
    assert_eq!((&edited["title"], &edited["keywords"]), (&json!("Edited"), &events[1]["keywords"]));
}

#[test]
fn the_limit_also_holds_over_several_edits() {
    let (mut world, office) = World::new();
    assert!(refusal(&mut world, office, &with_text(3_000_001)).ends_with("the limit is 3000000"));
    assert!(refusal(&mut world, office, &with_fields(32_769)).ends_with("at most 32768 fields"));
    world.put(office, "a", with_text(2_000_000));
    let grown = world.try_patch(office, "a", json!({ "title": "x".repeat(1_000_001) }));
    assert!(matches!(grown, Err(CommandError::TooLarge { max: 3_000_000, .. })), "{grown:?}");
}

#[test]
fn a_new_attachment_that_does_not_fit_becomes_a_note() {
    let (mut world, office) = World::new();
    let file = |data: &str, bytes| json!({ "href": format!("data:image/png;base64,{}", data.repeat(bytes)) });
    let mut event =
        json!({ "start": "2030-04-01T09:00:00", "links": { "old": file("A", 1_000_000) } });
    assert_eq!(world.put(office, "a", event.clone()).warnings.texts(), [""; 0]);
    event["links"]["new"] = file("B", 2_500_000);
    let warnings = world.put(office, "a", event.clone()).warnings.texts();
    assert!(warnings.iter().any(|warning| warning.contains("attachments")), "{warnings:?}");
    let links = &world.event(office, "a").unwrap().event["links"];
    assert_eq!(links["old"], event["links"]["old"]);
    assert_eq!(links["new"]["title"], "attachment-too-large.txt");
}
