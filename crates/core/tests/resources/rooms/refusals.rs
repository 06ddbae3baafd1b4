//! A write that sets a room or a meeting's time is refused for the collisions that it adds. January 1, 2024 is a Monday.

use fasti_base::error::{CommandError, Condition};
use fasti_model::command::{Call, Free, NewResource, Patch, Put, Split};
use fasti_replication::bodies::resource::{Description, ResourceKind, Terms};
use serde_json::{Value, json};

use super::{HALL, NONE, Offices, at, booking, hour, offices, policy_with_meeting, publication};
use crate::common::records::{heal, isolate};

fn put(uid: &str, event: &Value) -> Put {
    let event = event.as_object().cloned().unwrap();
    Put { uid: uid.into(), event, condition: Condition::Always }
}

fn patch(uid: &str, patch: &Value) -> Patch {
    let patch = patch.as_object().cloned().unwrap();
    Patch { uid: uid.into(), patch, condition: Condition::Always }
}

/// The Hall is booked on January 8 from 09:00 to 10:00, and from 12:00 to 13:00.
fn with_bookings() -> Offices {
    let mut offices = offices();
    offices.plan(0, "board", "08T0900", 60, HALL);
    offices.plan(0, "lunch", "08T1200", 60, HALL);
    offices.world.settle();
    offices
}

#[test]
fn a_taken_room_is_refused_with_its_free_times_on_every_route() {
    let mut offices = with_bookings();
    let reason = [
        "Hall is taken at 2024-01-08 09:30 Etc/UTC; it is free from 2024-01-08 10:00 to 2024-01-08 12:00, from 2024-01-08 13:00",
    ];
    let room =
        json!({"sendTo": {"imip": "mailto:hall@fasti.invalid"}, "roles": {"attendee": true}});
    let invited = hour("08T09:30", json!({"participants": {"1": room}}));
    let plain = hour("08T09:30", Value::Null);

    for office in [0, 1] {
        assert_eq!(offices.refused(office, booking("Hall", "new", &plain)), reason);
        assert_eq!(offices.refused(office, put("new", &invited)), reason);
        assert_eq!(offices.refused(office, put("new", &hour("08T09:30", at("hall")))), reason);
        assert_eq!(offices.world.event(offices.all[office], "new"), None);
    }

    offices.world.put(offices.all[1], "stored", plain);
    assert_eq!(offices.refused(1, booking("Hall", "stored", &Value::Null)), reason);

    offices.plan(1, "booked", "09T0900", 60, HALL);
    offices.world.settle();
    assert_eq!(
        offices.refused(2, patch("booked", &json!({"start": "2024-01-08T09:30:00"}))),
        reason
    );
}

#[test]
fn a_taken_vehicle_is_refused() {
    let mut offices = offices();
    let terms = Terms { capacity: 1, before: 0, after: 0 };
    let description = Description { name: "Van".into(), kind: ResourceKind::Vehicle, terms };
    offices.world.ask(offices.all[0], NewResource { description, owner: None }).unwrap();

    let trip = hour("08T09:00", Value::Null);
    offices.world.ask(offices.all[0], booking("Van", "first", &trip)).unwrap();
    assert!(offices.refused(0, booking("Van", "second", &trip))[0].starts_with("Van is taken"));
}

#[test]
fn confirming_books_the_free_dates_of_a_series_and_waits_for_the_others() {
    let mut offices = with_bookings();
    let series =
        hour("01T09:00", json!({"recurrenceRules": [{"frequency": "weekly", "count": 3}]}));
    offices.insist(1, booking("Hall", "series", &series));
    assert_eq!(offices.held("series"), ["Hall 01T09:00-10:00", "Hall 15T09:00-10:00"]);

    offices.plan(0, "board", "09T0900", 60, HALL);
    assert_eq!(offices.held("series").len(), 3);
}

#[test]
fn a_write_that_adds_no_collision_applies_to_a_waiting_meeting() {
    let mut offices = with_bookings();
    let series =
        hour("01T09:00", json!({"recurrenceRules": [{"frequency": "weekly", "count": 3}]}));
    offices.insist(1, booking("Hall", "series", &series));

    let office = offices.all[1];
    offices.book_for(1, "Hall", "series");
    let retitled = offices.world.patch(office, "series", json!({"title": "Council"}));
    assert_eq!(retitled.warnings, []);
    for change in
        [json!({"title": "Renamed"}), json!({"duration": "PT2H"}), json!({"duration": "PT30M"})]
    {
        offices.world.ask(office, patch("series", &change)).unwrap();
        offices.world.settle_for(10);
    }
    let split = Split {
        uid: "series".into(),
        recurrence_id: "2024-01-08T09:00:00".parse().unwrap(),
        new_uid: "rest".into(),
        patch: serde_json::Map::new(),
        condition: Condition::Always,
        dry_run: false,
    };
    offices.world.ask(office, split).unwrap();

    // It would also reach into the lunch.
    offices.refused(1, patch("rest", &json!({"duration": "PT4H"})));
}

#[test]
fn the_writes_of_one_step_see_each_other() {
    let mut offices = offices();
    let typed = ["first", "second"].map(|uid| Call::new(put(uid, &hour("09T09:00", at("Hall")))));
    let policies = ["A", "B"].map(|id| {
        Call::new(publication("policy_start", &policy_with_meeting(id, "MO", Some("Hall"))))
    });

    for calls in [typed, policies] {
        let [first, second] = offices.world.call_at_once(offices.all[1], calls);
        assert!(first.is_ok(), "{first:?}");
        assert!(matches!(second, Err(CommandError::NeedsConfirmation(_))), "{second:?}");
    }
}

#[test]
fn a_policys_meeting_has_its_room_before_it_is_booked() {
    let mut offices = offices();
    let owner = offices.all[0];
    let policy = policy_with_meeting("P", "MO", Some("Hall"));
    offices.world.ask(owner, publication("policy_start", &policy)).unwrap();
    offices.refused(0, booking("Hall", "rival", &hour("08T09:00", Value::Null)));

    let later = json!({"policy_id": "P", "fasti:meeting": {"time": "11:00"}});
    offices.world.ask(owner, publication("policy_update", &later)).unwrap();
    offices.insist(0, booking("Hall", "rival", &hour("08T11:00", Value::Null)));
    assert_eq!(offices.held("P"), ["Hall 01T11:00-12:00", "Hall 08T11:00-12:00"]);
}

#[test]
fn a_private_location_refuses_nobody() {
    let mut offices = offices();
    offices.plan(0, "private", "08T0900", 60, "LOCATION:Hall\nCLASS:PRIVATE");
    offices
        .world
        .ask(offices.all[0], booking("Hall", "new", &hour("08T09:00", Value::Null)))
        .unwrap();
    assert_eq!(offices.held("new"), ["Hall 08T09:00-10:00"]);
}

#[test]
fn an_office_that_cannot_know_of_a_booking_is_not_refused_and_waits() {
    let mut offices = offices();
    let event = hour("08T09:00", Value::Null);
    isolate(&mut offices.world, offices.all[1]);
    for (office, uid) in [(0, "first"), (1, "second")] {
        offices.world.ask(offices.all[office], booking("Hall", uid, &event)).unwrap();
    }
    heal(&mut offices.world);
    assert_eq!(offices.held("second"), NONE);
}

#[test]
fn a_policy_is_refused_for_its_meeting_but_not_for_its_days_or_its_approval() {
    let mut offices = with_bookings();
    let mut policy = policy_with_meeting("P", "MO", Some("Hall"));
    offices.refused(1, publication("policy_start", &policy));

    policy["end_date"] = json!("2024-01-05");
    offices.publish("policy_start", policy.clone()).unwrap();
    offices.approve("P", &[]);

    // A system sends its whole record, with the same meeting.
    policy["end_date"] = json!("2024-01-20");
    offices.publish("policy_update", policy).unwrap();
    offices.approve("P", &[]);
    assert_eq!(offices.held("P"), ["Hall 01T09:00-10:00", "Hall 15T09:00-10:00"]);

    let at_noon = json!({"policy_id": "P", "fasti:meeting": {"time": "12:00"}});
    offices.refused(1, publication("policy_update", &at_noon));
}

#[test]
fn an_offices_own_room_for_a_meeting_is_refused_if_it_is_taken() {
    let mut offices = with_bookings();
    offices.publish_meeting("P", "MO", None);
    offices.refused(2, booking("Hall", "P", &Value::Null));
}

#[test]
fn free_times_leave_out_all_that_a_refusal_counts() {
    let mut offices = offices();
    offices.plan(1, "typed", "08T0900", 60, "LOCATION:Hall");
    offices.plan(1, "series", "01T1200", 60, &format!("{HALL}\nRRULE:FREQ=WEEKLY"));
    offices.plan(2, "private", "08T1500", 60, "LOCATION:Hall\nCLASS:PRIVATE");
    offices.world.settle();

    let mut free_on = |day: &str| -> Vec<String> {
        let from = format!("{day}T00:00:00Z").parse::<jiff::Timestamp>().unwrap().as_second();
        let query = Free { resource: "Hall".into(), from, to: from + 86_400 };
        let (_, free) = offices.world.ask(offices.all[2], query).unwrap();
        free.iter().map(|time| format!("{}-{}", &time.start[11..13], &time.end[11..13])).collect()
    };
    assert_eq!(free_on("2024-01-08"), ["00-09", "10-12", "13-00"]);
    assert_eq!(free_on("2029-01-08"), ["00-12", "13-00"]);
}
