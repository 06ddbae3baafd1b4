//! The newer of two concurrent edits wins.

use fasti_base::error::Condition;
use fasti_base::level::Level;
use fasti_model::command::{ActivateLevel, AsOf, ConflictKind, Restore};
use fasti_replication::statement::{Remove, Role};
use serde_json::{Value, json};

use super::{Offices, POLICY, SECOND, SERIES, assert_choices, second_meeting, time};
use crate::common::World;
use crate::common::records::{activate, heal, isolate};

/// Denver edits the series during a partition, and Boston a second later.
fn series_edited(older: &Value, newer: &Value) -> Offices {
    Offices::new().with_series(json!({})).apart(|offices| {
        offices.world.patch(offices.denver, SERIES, older.clone());
        offices.world.pass(1000);
        offices.world.patch(offices.boston, SERIES, newer.clone());
    })
}

fn crossed_days() -> Offices {
    Offices::new().with_policy(Some("2030-12-31")).apart(|offices| {
        offices.publish(offices.denver, "policy_update", json!({"start_date": "2030-09-01"}));
        offices.world.pass(1000);
        offices.publish(offices.boston, "policy_end", json!({"end_date": "2030-06-30"}));
    })
}

#[test]
fn the_protocols_merge_vectors_hold() {
    let (_, block) =
        include_str!("../../../../../docs/protocol.md").split_once("```merges\n").unwrap();
    for line in block.lines().take_while(|line| *line != "```") {
        let (sides, expected) = line.split_once("=>").unwrap();
        let (mut world, founder) = World::at_level(Level::BASE);
        let mut ids = vec![founder];
        for (seed, _) in (2..).zip(sides.matches('|')) {
            ids.push(world.join_as(founder, seed, &[Role::Admin]));
        }
        let offices = Offices { world, denver: founder, boston: ids[1] };
        let mut offices = offices.with_policy(Some("2030-12-31"));
        heal(&mut offices.world);
        ids.iter().for_each(|office| isolate(&mut offices.world, *office));
        let zero = offices.world.wall();
        for (office, side) in ids.iter().zip(sides.split('|')) {
            for edit in side.split_whitespace() {
                let parts: Vec<&str> = edit.split(['@', ':', '.']).collect();
                let [level, time, first, "", last] = parts[..] else { panic!("{edit}") };
                let level = Level(level.parse().unwrap());
                offices.world.ask(*office, ActivateLevel { level, force: true }).unwrap();
                offices.world.pass(zero + time.parse::<i64>().unwrap() - offices.world.wall());
                let mut days = json!({});
                for (name, day) in [("start_date", first), ("end_date", last)] {
                    match day {
                        "" => {}
                        "none" => days[name] = json!(""),
                        day => days[name] = json!(format!("2030-{day}")),
                    }
                }
                offices.publish(*office, "policy_update", days);
            }
        }
        heal(&mut offices.world);
        activate(&mut offices.world, founder);
        offices.assert_converged();
        let days = offices.days().replace("2030-", "");
        let days = days.split(' ').take(2).collect::<Vec<_>>().join("..");
        let found = [days, offices.world.conflicts(founder).len().to_string()];
        assert_eq!(expected.split_whitespace().take(2).collect::<Vec<_>>(), found, "{line}");
    }
}

#[test]
fn the_newer_value_shows_and_the_conflict_lists_both() {
    // Writing more fields gives the older title the higher ID.
    let older = json!({"color": "red", "title": "Older"});
    let mut offices = series_edited(&older, &json!({"title": "Newer"}));
    let event = offices.event(SERIES);
    assert_eq!([&event["title"], &event["color"]], ["Newer", "red"]);
    let values = offices.conflict(ConflictKind::Field).values;
    assert_eq!([&values[0].value, &values[1].value], ["Newer", "Older"]);
}

#[test]
fn a_clock_in_the_future_cannot_pin_a_schedule() {
    let mut offices = Offices::new().with_series(json!({})).apart(|offices| {
        offices.world.pass(600_000);
        offices.world.patch(offices.denver, SERIES, json!({"start": "2030-01-07T14:00:00"}));
        offices.world.pass(-600_000);
        offices.world.patch(offices.boston, SERIES, json!({"duration": "PT2H"}));
    });
    assert_eq!(time(&mut offices), "14:00:00 PT1H America/Denver");
    offices.world.patch(offices.boston, SERIES, json!({"start": "2030-01-07T08:00:00"}));
    offices.assert_converged();
    assert_eq!(time(&mut offices), "08:00:00 PT1H America/Denver");
    offices.assert_no_conflict();
}

#[test]
fn the_newer_whole_schedule_shows_and_every_choice_remains() {
    let (moved, floating) = (json!({"start": "2030-01-07T14:00:00"}), json!({"timeZone": null}));
    let results = ["14:00:00 PT1H America/Denver", "09:00:00 PT1H none", "14:00:00 PT1H none"];
    assert_eq!(time(&mut series_edited(&moved, &floating)), results[1]);
    assert_choices(ConflictKind::Time, || series_edited(&floating, &moved), time, &results);

    // The stored document has no trace of the removed zone.
    let mut offices = series_edited(&floating, &moved);
    offices.world.restart(offices.denver);
    offices.world.patch(offices.denver, SERIES, json!({"title": "Renamed"}));
    offices.assert_converged();
    assert_eq!(time(&mut offices), results[0]);
    offices.conflict(ConflictKind::Time);
}

#[test]
fn occurrences_follow_the_newer_edit() {
    let moved = second_meeting(json!({"start": "2030-01-15T14:00:00"}));
    let longer = second_meeting(json!({"duration": "PT2H"}));
    for (older, newer) in [(&moved, &longer), (&longer, &moved)] {
        let mut offices = series_edited(older, newer);
        assert_eq!(offices.event(SERIES)["recurrenceOverrides"], newer["recurrenceOverrides"]);
        assert_eq!(offices.conflict(ConflictKind::Time).choices.len(), 3);
    }
    let dropped = second_meeting(json!({"excluded": true}));
    let later = json!({"start": "2030-01-07T10:00:00"});
    let results = ["07T09 21T09 28T09", "07T10 14T10 21T10 28T10", "07T10 21T10 28T10"];
    for (older, newer, shown) in [(&later, &dropped, results[0]), (&dropped, &later, results[1])] {
        assert_eq!(series_edited(older, newer).meetings(), shown);
        assert_choices(
            ConflictKind::Time,
            || series_edited(older, newer),
            Offices::meetings,
            &results,
        );
    }
}

#[test]
fn a_newer_move_does_not_duplicate_the_meetings_of_a_split() {
    let mut offices = Offices::new().with_series(json!({})).apart(|offices| {
        offices.split(offices.denver, SECOND, "later", json!({"start": "2030-01-14T10:00:00"}));
        offices.world.pass(1000);
        offices.world.patch(offices.boston, SERIES, json!({"start": "2030-01-07T11:00:00"}));
    });
    assert_eq!(offices.meetings(), "07T11 14T10 21T10 28T10");
    offices.conflict(ConflictKind::Time);
}

#[test]
fn hidden_days_can_be_chosen_and_never_return_by_themselves() {
    let newer = "2030-04-01 2030-06-30 2030-04-01T00:00:00 P91D";
    let older = "2030-09-01 2030-12-31 2030-09-01T00:00:00 P122D";
    assert_choices(ConflictKind::Time, crossed_days, Offices::days, &[older, newer]);

    let mut offices = crossed_days();
    let merged = offices.world.patch(offices.denver, POLICY, json!({"title": "Merged"})).entry;
    offices.publish(offices.denver, "policy_end", json!({"end_date": "2030-10-31"}));
    offices.assert_converged();
    assert_eq!(offices.days(), "2030-04-01 2030-10-31 2030-04-01T00:00:00 P214D");
    offices.assert_no_conflict();

    let (as_of, condition) = (AsOf::Entries(vec![merged]), Condition::Always);
    let restore = Restore { uid: POLICY.into(), as_of, fields: Vec::new(), condition };
    offices.world.ask(offices.denver, restore).unwrap();
    assert_eq!(offices.days(), newer);
}

#[test]
fn a_rejected_edit_leaves_no_policy_that_ends_before_it_starts() {
    let (world, ids) = World::of(3);
    let mut offices = Offices { world, denver: ids[0], boston: ids[1] }.with_policy(None);
    offices.world.settle();
    isolate(&mut offices.world, ids[0]);
    offices.world.ask(ids[0], Remove { office: ids[2] }).unwrap();
    offices.publish(ids[2], "policy_update", json!({"start_date": "2030-01-01"}));
    offices.world.settle();
    offices.publish(ids[1], "policy_end", json!({"end_date": "2030-02-01"}));
    offices.world.link(ids[0], ids[1]);
    offices.world.settle();
    assert_eq!(offices.days(), "2030-04-01 2030-04-01 2030-04-01T00:00:00 P1D");
    assert!(!offices.conflict(ConflictKind::Time).choices.is_empty());
    assert_eq!(offices.world.conflicts(ids[0]), offices.world.conflicts(ids[1]));
}
