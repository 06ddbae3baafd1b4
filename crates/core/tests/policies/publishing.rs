//! Policy IDs, dates, warnings and the lifetime of idempotency keys.
#![allow(clippy::unwrap_used)]

use fasti_base::disk::{Disk as _, Table};
use fasti_base::error::CommandError;
use fasti_base::warning::WarningList as _;
use fasti_model::command::{Call, Command, IdempotencyKey, Policies, Request as _, WriteOptions};
use fasti_policy::PolicyEvent;
use serde_json::{Value, json};

use crate::common::World;

fn start(fields: &Value) -> Result<PolicyEvent, CommandError> {
    let mut payload = json!({"policy_id": "YSP", "start_date": "2030-04-01"});
    payload.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    PolicyEvent::from_json(json!({"type": "policy_start", "payload": payload}))
}

#[test]
fn placeholder_end_dates_remove_the_end_and_null_keeps_it() {
    let (mut world, denver) = World::new();
    for (given, expected) in [
        (json!(""), json!([null, "P1D"])),
        (json!("9999-12-31"), json!([null, "P1D"])),
        (json!(null), json!(["2030-04-30", "P30D"])),
    ] {
        for end in [json!("2030-04-30"), given] {
            world.ask(denver, start(&json!({"end_date": end})).unwrap()).unwrap();
        }
        let event = world.event(denver, "policy-YSP").unwrap().event;
        assert_eq!(json!([event["fasti:policy"]["end"], event["duration"]]), expected);
    }
}

#[test]
fn near_misses_are_reported_and_custom_fields_are_not() {
    for name in
        ["endDate", "End Date", "end-date", "end_dat", "end_dtae", "date_end", "end", "Title"]
    {
        let warnings = start(&json!({name: "2030-12-31"})).unwrap().warnings.texts();
        assert!(warnings.len() == 1 && warnings[0].contains(name), "{name}: {warnings:?}");
    }
    let custom =
        json!({"id": 1, "state": 1, "due_date": 1, "time": 1, "mandate": 1, "start_time": 1});
    assert_eq!(start(&custom).unwrap().warnings.texts(), [""; 0]);
    let payload = json!({"policy_id": "YSP", "startDate": "2030-04-01"});
    let error = PolicyEvent::from_json(json!({"type": "policy_start", "payload": payload}));
    assert!(error.unwrap_err().to_string().contains(r#"rename "startDate" to "start_date""#));
}

#[test]
fn misspelled_terms_are_reported_with_the_valid_names() {
    let valid = "fasti:offices, fasti:meeting, fasti:deadlines, fasti:implement_by";
    for name in ["fasti:office", "fasti:implementBy", "Fasti:Offices", "fasti_meeting", "fasti:due"]
    {
        let warnings = start(&json!({name: "Denver"})).unwrap().warnings.texts();
        assert!(
            matches!(&warnings[..], [one] if one.contains(name) && one.contains(valid)),
            "{name}: {warnings:?}"
        );
    }
    let correct = json!({"fasti:offices": [], "offices": 3, "implement_by": 1, "name": 1, "to": 1});
    assert_eq!(start(&correct).unwrap().warnings.texts(), [""; 0]);
}

#[test]
fn unusable_ids_are_refused() {
    for id in [json!(""), json!(" A"), json!("A "), json!("A\nB"), json!(7), json!("ö".repeat(101))]
    {
        assert!(start(&json!({"policy_id": id})).unwrap_err().to_string().contains("policy_id"));
    }
}

#[test]
fn a_meeting_is_not_a_policy_just_because_of_its_uid() {
    let (mut world, denver) = World::new();
    let meeting = json!({"title": "Review", "start": "2030-04-01T09:00:00", "privacy": "private"});
    world.put(denver, "policy-review@example.org", meeting);
    world.publish(denver, "HB 1042", "2030-04-01");
    let all = Policies { after: String::new(), proposed: false, approved: false };
    let listed = world.ask(denver, all).unwrap();
    assert_eq!(listed.iter().map(|view| &view.policy).collect::<Vec<_>>(), ["HB 1042"]);
    assert!(world.try_patch(denver, "policy-HB 1042", json!({"privacy": "private"})).is_err());
    assert!(
        world.ask(denver, start(&json!({"policy_id": "review@example.org"})).unwrap()).is_err()
    );
}

#[test]
fn keys_last_seven_days_and_are_then_deleted() {
    const DAY: u64 = 86_400;
    let (mut world, denver) = World::new();
    let publish = |world: &mut World, number: u32| {
        let key = Some(IdempotencyKey::new(&number.to_string(), "publish", &json!({})));
        let options = WriteOptions { key, ..WriteOptions::default() };
        let call = Call::with_options(start(&json!({})).unwrap(), options);
        PolicyEvent::from_reply(world.call(denver, call)).unwrap().replayed
    };
    let rows = |world: &World| {
        let mut count = 0;
        let mut each = |key: &[u8], _: &[u8]| {
            count += usize::from(key.starts_with(b"idempotency/"));
            true
        };
        world.offices[&denver].disk.0.range(Table::Meta, b"", &mut each).unwrap();
        count
    };
    assert!((0..2500).all(|number| !publish(&mut world, number)));
    world.restart(denver);
    world.sleep(7 * DAY);
    world.settle_for(60);
    assert!(publish(&mut world, 0) && rows(&world) >= 2500);
    world.sleep(2 * DAY);
    world.settle_for(600);
    assert_eq!(rows(&world), 0);
    assert!(!publish(&mut world, 0));
}

#[test]
fn a_batch_of_publications_shows_at_other_offices_in_the_step_that_stores_it() {
    let (mut world, offices) = World::of(2);
    world.publish(offices[0], "first", "2030-04-01");
    let publication =
        |number| Command::Publish(start(&json!({"policy_id": format!("P{number}")})).unwrap());
    let replies = world.ask_at_once::<100>(offices[0], std::array::from_fn(publication));
    assert!(replies.iter().all(Result::is_ok));
    world.deliver();
    assert_eq!(world.status(offices[1]).events, 101);
}
