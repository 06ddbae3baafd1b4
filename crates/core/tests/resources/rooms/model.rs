//! Random edits of meetings that compete for one room. After each edit, held times equal shown times, and no output
//! shows two unmarked events in the room.

use std::collections::BTreeMap;

use fasti_base::error::Condition;
use fasti_model::command::{Put, Version};
use fasti_replication::notice::systems::Filter;
use jiff::ToSpan as _;
use jiff::civil::{DateTime, date};
use serde_json::{Value, json};

use super::offices;
use crate::common::systems::confirm_all;

const UIDS: [&str; 3] = ["a", "b", "c"];

type Time = (DateTime, DateTime);

/// A weekly event and the times at which it uses the room.
fn generate(uid: &str, pick: &mut impl FnMut(i64) -> i64) -> (Value, Vec<Time>) {
    let start = date(2024, 1, 1).at(9, 0, 0, 0) + (30 * pick(4)).minutes();
    let (minutes, count) = (30 + 30 * pick(2), 1 + pick(3));
    let starts = (0..count).map(|week| start + week.weeks());
    let mut times: Vec<Time> = starts.map(|start| (start, start + minutes.minutes())).collect();
    let mut event = json!({
        "title": uid, "start": start.to_string(), "duration": format!("PT{minutes}M"), "timeZone": "Etc/UTC",
        "participants": {"hall": {"sendTo": {"imip": "mailto:hall@fasti.invalid"}, "roles": {"attendee": true}}},
    });
    if count > 1 {
        event["recurrenceRules"] = json!([{"frequency": "weekly", "count": count}]);
    }
    match pick(8) {
        0 => (event["status"], times) = (json!("cancelled"), Vec::new()),
        1 => (event["participants"], times) = (Value::Null, Vec::new()),
        2..=4 if count > 1 => {
            event["recurrenceOverrides"] =
                json!({times.remove(1).0.to_string(): {"status": "cancelled"}});
        }
        _ => {}
    }
    (event, times)
}

fn is_marked(title: &str, time: &Time) -> bool {
    title.starts_with("[Room taken]") || title.contains(&time.0.date().to_string())
}

fn overlap(one: &Time, other: &Time) -> bool {
    one.0 < other.1 && other.0 < one.1
}

#[test]
fn held_times_equal_shown_times_and_unmarked_events_never_share_a_room() {
    let (mut offices, mut seed) = (offices(), 1_u64);
    let mut pick = |bound: i64| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (seed >> 33).cast_signed() % bound
    };
    offices.subscribe(2, "caldavs://calendar.example", "{}", Filter::default());
    let (mut planned, mut synced, mut marks) = (BTreeMap::new(), BTreeMap::new(), 0);
    for step in 0..60 {
        let office = usize::try_from(pick(3)).unwrap();
        let (event, times) = generate(UIDS[office], &mut pick);
        // The meetings are meant to collide.
        let event = event.as_object().cloned().unwrap();
        let put = Put { uid: UIDS[office].into(), event, condition: Condition::Always };
        offices.world.confirm(offices.all[office], put).unwrap();
        planned.insert(UIDS[office], times);
        let bookings = offices.settled_bookings(None);
        for attempt in confirm_all(&mut offices.world, offices.all[2]) {
            synced.insert(attempt.delivery.uid.clone(), attempt.delivery.event);
        }
        let local = |time: &str| time.trim_end_matches('Z').parse::<DateTime>().unwrap();
        let held: Vec<(&str, Time)> = bookings
            .iter()
            .map(|held| (&*held.uid, (local(&held.start), local(&held.end))))
            .collect();
        let context = format!("step {step}: planned {planned:?}, held {held:?}");
        for (uid, time) in &held {
            assert!(
                planned[uid].iter().any(|shown| shown.0 <= time.0 && time.1 <= shown.1),
                "{context}"
            );
        }
        let reader = offices.reader(step % 3);
        for output in ["app", "feed", "agenda", "synced calendar"] {
            let mut unmarked: Vec<Time> = Vec::new();
            for (uid, time) in
                planned.iter().flat_map(|(uid, times)| times.iter().map(move |time| (*uid, time)))
            {
                let event = match output {
                    "app" => reader.item_of(uid).unwrap().unwrap().event,
                    "feed" => reader.item_told(uid).unwrap().unwrap().event,
                    "agenda" => reader.event_in(uid, Version::Effective).unwrap().unwrap().event,
                    _ => synced[uid].clone(),
                };
                let title = event["title"].as_str().unwrap();
                assert_ne!(
                    is_marked(title, time),
                    held.contains(&(uid, *time)),
                    "{output}: {title}, {context}"
                );
                if is_marked(title, time) {
                    marks += 1;
                    assert!(
                        held.iter().any(|(other, held)| *other != uid && overlap(held, time)),
                        "{title}, {context}"
                    );
                } else {
                    assert!(
                        !unmarked.iter().any(|other| overlap(other, time)),
                        "{output}: {context}"
                    );
                    unmarked.push(*time);
                }
            }
        }
    }
    assert!(marks > 0);
}
