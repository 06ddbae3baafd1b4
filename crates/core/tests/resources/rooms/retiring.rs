//! A retired room keeps its bookings, and grants no more.

use fasti_base::error::{CommandError, Condition};
use fasti_base::level::Level;
use fasti_model::command::{EditResource, Free, Patch, Resolve, ResourceEdit};
use serde_json::{Value, json};

use super::{
    HALL, NONE, booking, hour, offices, offices_at, policy_with_meeting, publication, weekly,
};
use crate::common::records::{heal, isolate};

fn retire(is_retired: bool) -> EditResource {
    let edit = ResourceEdit { retired: Some(is_retired), ..ResourceEdit::default() };
    EditResource { resource: "Hall".into(), edit }
}

#[test]
fn a_retired_room_keeps_its_bookings_and_refuses_new_ones_until_it_returns() {
    let mut offices = offices();
    offices.plan(1, "kept", "08T0900", 60, HALL);
    assert!(offices.world.ask(offices.all[0], retire(true)).unwrap().retired);
    offices.world.restart(offices.all[0]);
    heal(&mut offices.world);

    let new = booking("Hall", "new", &hour("09T09:00", Value::Null));
    let error = offices.world.confirm(offices.all[1], new.clone()).unwrap_err();
    assert!(error.to_string().contains("Hall is retired"), "{error}");

    let reason = ["Hall is retired, and grants no more bookings"];
    let policy = policy_with_meeting("P", "TU", Some("Hall"));
    assert_eq!(offices.refused(1, publication("policy_start", &policy)), reason);
    let patch = json!({"start": "2024-01-10T09:00:00"}).as_object().cloned().unwrap();
    let moved = Patch { uid: "kept".into(), patch, condition: Condition::Always };
    assert_eq!(offices.refused(1, moved), reason);

    let free = Free { resource: "Hall".into(), from: 1_704_672_000, to: 1_704_758_400 };
    assert_eq!(offices.world.ask(offices.all[1], free).unwrap().1, []);
    offices.world.patch(offices.all[1], "kept", json!({"duration": "PT30M"}));
    assert_eq!(offices.held("kept"), ["Hall 08T09:00-09:30"]);

    offices.world.ask(offices.all[0], retire(false)).unwrap();
    offices.world.settle();
    offices.world.ask(offices.all[1], new).unwrap();
    assert_eq!(offices.held("new"), ["Hall 09T09:00-10:00"]);
}

#[test]
fn a_request_that_crosses_the_retirement_is_not_granted() {
    let mut offices = offices();
    isolate(&mut offices.world, offices.all[1]);
    offices.plan(1, "late", "08T0900", 60, HALL);
    offices.world.ask(offices.all[0], retire(true)).unwrap();
    heal(&mut offices.world);

    assert_eq!(offices.held("late"), NONE);
    assert_eq!(offices.feed(2, "late")["title"], "[Room not booked] late");
    assert!(offices.world.conflicts(offices.all[1])[0].problem.contains("retired"));
}

#[test]
fn a_series_without_its_retired_room_is_one_conflict_with_one_decision() {
    for crosses_retirement in [false, true] {
        let mut offices = offices();
        offices.plan(0, "first", "08T0900", 60, &weekly(3));
        if crosses_retirement {
            isolate(&mut offices.world, offices.all[1]);
        }
        offices.plan(1, "series", "01T0900", 60, &weekly(4));
        offices.plan(2, "single", "15T0900", 60, HALL);
        offices.world.ask(offices.all[0], retire(true)).unwrap();
        heal(&mut offices.world);
        let held = offices.held("series");
        assert_eq!(held.len(), usize::from(!crosses_retirement));

        let mut conflicts = offices.world.conflicts(offices.all[1]);
        conflicts.sort_by_key(|conflict| conflict.uid.clone());
        let [series, single] = &conflicts[..] else { panic!("{conflicts:?}") };
        assert_eq!([&series.uid, &single.uid], ["series", "single"]);
        assert!(series.problem.contains("retired"), "{}", series.problem);
        let at_owner = offices.world.conflicts(offices.all[0]);
        assert!(at_owner.iter().any(|conflict| conflict.id == series.id), "{at_owner:?}");

        let cancel = Resolve { conflict: series.id.clone(), keep: json!("cancel") };
        offices.world.ask(offices.all[1], cancel).unwrap();
        assert_eq!(offices.held("series"), held);
        let remaining = offices.world.conflicts(offices.all[0]);
        assert!(matches!(&remaining[..], [one] if one.id == single.id), "{remaining:?}");
    }
}

#[test]
fn only_the_owner_retires_a_room_and_only_at_level_6() {
    let mut offices = offices();
    let error = offices.world.ask(offices.all[1], retire(true)).unwrap_err();
    assert!(error.to_string().contains("only its owner"), "{error}");

    let mut offices = offices_at(Level(5));
    let error = offices.world.ask(offices.all[0], retire(true)).unwrap_err();
    assert!(matches!(error, CommandError::FeatureInactive { .. }), "{error}");
}
