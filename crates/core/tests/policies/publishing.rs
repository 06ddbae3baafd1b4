//! Policy IDs, dates, malformed values and the lifetime of idempotency keys.
#![allow(clippy::unwrap_used)]

use fasti_base::disk::{Disk as _, Table};
use fasti_base::error::CommandError;
use fasti_events::event::{Leaf, LeafExt as _};
use fasti_model::command::{Call, Command, IdempotencyKey, Policies, Request as _, WriteOptions};
use fasti_policy::PolicyEvent;
use fasti_replication::statement::EventEdit;
use serde_json::{Value, json};

use crate::common::World;
use crate::common::mallory::Mallory;

fn start(fields: &Value) -> Result<PolicyEvent, CommandError> {
    let mut payload = json!({"policy_id": "YSP", "start_date": "2030-04-01"});
    payload.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    PolicyEvent::from_json(json!({"type": "policy_start", "payload": payload}))
}

#[test]
fn null_and_placeholder_end_dates_remove_the_end() {
    let (mut world, denver) = World::new();
    for given in [json!(""), json!("9999-12-31"), json!(null)] {
        for end in [json!("2030-04-30"), given] {
            world.ask(denver, start(&json!({"end_date": end})).unwrap()).unwrap();
        }
        let event = world.event(denver, "policy-YSP").unwrap().event;
        assert_eq!(json!([event["fasti:policy"]["end"], event["duration"]]), json!([null, "P1D"]));
    }
}

#[test]
fn a_policy_that_release_0_8_stored_gets_no_second_spelling_unconfirmed() {
    let (mut world, denver) = World::new();
    world.publish(denver, "HR-1", "2030-04-01");
    world.settle();
    for row in ["policies/spellings", "policies/spellings/HR-1"] {
        world.offices[&denver].disk.forget(row);
    }
    world.restart(denver);
    world.settle();

    let refusal = world.ask(denver, start(&json!({"policy_id": "hr-1"})).unwrap());
    assert!(matches!(refusal, Err(CommandError::NeedsConfirmation(_))), "{refusal:?}");
}

#[test]
fn a_missing_first_day_names_its_misspelling() {
    let payload = json!({"policy_id": "YSP", "startDate": "2030-04-01"});
    let error = PolicyEvent::from_json(json!({"type": "policy_start", "payload": payload}));
    assert!(error.unwrap_err().to_string().contains(r#"rename "startDate" to "start_date""#));
}

#[test]
fn malformed_values_of_an_earlier_release_can_be_repeated_or_cleared_but_not_changed() {
    for (name, stored, changed) in [
        ("endDate", json!("2030-12-31"), json!("2031-12-31")),
        ("fasti:due", json!("May"), json!("June")),
        ("description", json!(["Meals"]), json!(["Hotels"])),
    ] {
        let (mut world, offices) = World::of(3);
        world.publish(offices[0], "A", "2030-04-01");
        world.settle();
        // An office on release 0.8 stores the value.
        let mut older = Mallory::in_world_of(&mut world, &offices);
        let fields = vec![(format!("fasti:policy/payload/{name}"), Leaf::of(&stored))];
        let link = older.editing(EventEdit { uid: "policy-A".into(), fields });
        older.write(&mut world, offices[0], link);

        let mut update = |mut payload: Value| {
            payload["policy_id"] = json!("A");
            let publication = json!({"type": "policy_update", "payload": payload});
            world.ask(offices[0], PolicyEvent::from_json(publication).unwrap())
        };
        update(json!({name: stored, "limit": 1})).unwrap();
        update(json!({name: stored, "limit": 2, "fasti:from": "2031-01-01"})).unwrap();
        let refusal = update(json!({name: changed})).unwrap_err();
        assert!(
            matches!(&refusal, CommandError::Invalid { path, .. } if path == name),
            "{refusal}"
        );
        update(json!({name: null})).unwrap();

        let event = world.event(offices[0], "policy-A").unwrap().event;
        let payload = &event["fasti:policy"]["payload"];
        assert_eq!(json!([payload[name], payload["limit"]]), json!([null, 1]), "{name}");
    }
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
