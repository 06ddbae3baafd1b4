//! A moved meeting follows the standing of its new day.

use super::*;

type Ending = fn(&mut Network);

/// Each ends the policy at the branch by November 22, with the days in force that remain afterward.
const ENDINGS: [(Ending, &[&str]); 5] = [
    (|network| drop(network.update(json!({"end_date": "2023-11-21"}))), &[]),
    (
        |network| {
            let stay = json!({"2023-11-22": {"fasti:suspended": true}, "2023-12-20": {"fasti:suspended": false}});
            network.update(json!({ "fasti:amendments": stay }));
        },
        &["12-25"],
    ),
    (
        |network| {
            drop(network.update(json!({"fasti:from": "2023-11-22", "fasti:offices": ["Core"]})));
        },
        &[],
    ),
    (|network| network.supersede(json!({"start_date": "2023-11-22"})), &[]),
    (
        |network| {
            network.go_to("2023-11-22T12:00:00Z");
            network.world.ask(network.core, Revoke { policy: "A".into() }).unwrap();
        },
        &[],
    ),
];

fn mondays(moves: Value) -> Network {
    let meeting = meeting("FREQ=WEEKLY;BYDAY=MO", "09:00");
    Network::new(json!({"fasti:meeting": meeting, "fasti:moved_meetings": moves}))
}

#[test]
fn a_postponed_meeting_ends_with_the_policy() {
    for (nth, (end, later)) in ENDINGS.into_iter().enumerate() {
        let mut network = mondays(json!({"2023-11-20": "2023-11-24T09:00"}));
        end(&mut network);
        assert_eq!(network.days("-meeting"), [&["11-06", "11-13"][..], later].concat(), "{nth}");
    }
}

#[test]
fn a_meeting_that_was_brought_forward_outlasts_the_end_of_the_policy() {
    for (nth, (end, later)) in ENDINGS.into_iter().enumerate() {
        let mut network = mondays(json!({"2023-11-27": "2023-11-21T09:00"}));
        end(&mut network);
        let expected = [&["11-06", "11-13", "11-20", "11-21"][..], later].concat();
        assert_eq!(network.days("-meeting"), expected, "{nth}");
    }
}

#[test]
fn a_meeting_moves_out_of_a_stay_and_a_move_into_one_warns() {
    let mut network = mondays(Value::Null);
    let stay =
        json!({"2023-11-22": {"fasti:suspended": true}, "2023-12-20": {"fasti:suspended": false}});
    network.update(json!({ "fasti:amendments": stay }));
    let moves = json!({"2023-12-18": "2023-12-21T09:00", "2023-12-25": "2023-12-19T09:00"});
    let written = network.update(json!({ "fasti:moved_meetings": moves }));
    assert_eq!(
        written.warnings.texts(),
        [
            "the policy is not in force on 2023-12-19, so the meeting of 2023-12-25 does not take place"
        ]
    );
    assert_eq!(network.days("-meeting"), ["11-06", "11-13", "11-20", "12-21"]);
}
