//! Standings and successors: `docs/timelines.md`.

use fasti_base::error::Object;
use fasti_policy::Standing::{
    Cancelled, Draft, Ended, InForce, NotApplicable, Superseded, Suspended, Upcoming,
};
use fasti_policy::timeline::{Period, Successor, Timeline};
use fasti_policy::{amendments, published};
use serde_json::{Value, json};

use crate::support::{OHIO, TEXAS, day, identity, only, policy, with};

fn successor(timeline: Timeline) -> Successor {
    Successor { id: "NEW".into(), title: "New".into(), timeline }
}

/// The policy OT-2024 of the manual's example, with some stays by day.
fn overtime(stays: &Value) -> Object {
    let amendments = with(json!({ "2025-01-01": { "weekly": 1128 } }), stays);
    policy(&json!({ "start_date": "2024-07-01", "weekly": 844, "fasti:amendments": amendments }))
}

fn both_stays() -> Value {
    json!({
        "2024-06-28": { "fasti:suspended": only(TEXAS) },
        "2024-11-15": { "fasti:suspended": true },
    })
}

#[test]
fn the_overtime_example_has_one_threshold_in_force_on_each_day() {
    let old = policy(&json!({ "start_date": "2020-01-01", "weekly": 684 }));
    let first_stay = json!({ "2024-06-28": { "fasti:suspended": only(TEXAS) } });
    for (stays, office, thresholds) in [
        (json!({}), OHIO, [684, 844, 844, 1128]),
        (json!({}), TEXAS, [684, 844, 844, 1128]),
        (first_stay, TEXAS, [684, 684, 684, 684]),
        (both_stays(), OHIO, [684, 844, 684, 684]),
    ] {
        let new = overtime(&stays);
        let mut replaced = Timeline::of(&old);
        replaced.successors.push(successor(Timeline::of(&new)));
        let days = ["2024-06-30", "2024-07-01", "2024-11-15", "2025-01-01"].map(day);
        for (on, expected) in days.into_iter().zip(thresholds) {
            let found: Vec<Value> = [(&old, &replaced), (&new, &Timeline::of(&new))]
                .into_iter()
                .filter(|(_, timeline)| timeline.standing(&identity(office), on) == InForce)
                .map(|(policy, _)| {
                    published(&amendments::on(policy, on)).unwrap()["weekly"].clone()
                })
                .collect();
            assert_eq!(found, [expected], "{stays} on {on}");
        }
    }
}

#[test]
fn the_overtime_example_has_three_periods_at_ohio() {
    let expected = [
        ("2024-07-01", Some("2024-11-14"), InForce),
        ("2024-11-15", Some("2024-12-31"), Suspended),
        ("2025-01-01", None, Suspended),
    ]
    .map(|(from, until, standing)| Period { from: day(from), until: until.map(day), standing });
    assert_eq!(Timeline::of(&overtime(&both_stays())).periods(&identity(OHIO)), expected);
}

/// Tries every combination of the conditions in the manual's table of standings.
#[test]
fn the_first_matching_row_gives_the_standing() {
    let rows = [Draft, NotApplicable, Cancelled, Ended, Superseded, Suspended, Upcoming];
    for combination in 0..1 << rows.len() {
        let matching = rows.into_iter().enumerate().filter(|(row, _)| combination >> row & 1 == 1);
        let matching = Vec::from_iter(matching.map(|(_, standing)| standing));
        let has = |standing| matching.contains(&standing);
        if has(Ended) && has(Upcoming) {
            continue;
        }
        let mut timeline = Timeline::of(&policy(&json!({
            "start_date": if has(Upcoming) { "2024-06-02" } else { "2024-01-01" },
            "end_date": if has(Ended) { "2024-05-31" } else { "2024-12-31" },
            "fasti:offices": only(if has(NotApplicable) { TEXAS } else { OHIO }),
            "fasti:amendments": { "2024-05-01": { "fasti:suspended": has(Suspended) } },
        })));
        timeline.is_draft = has(Draft);
        timeline.cancellations.extend(has(Cancelled).then_some((day("2024-06-01"), true)));
        let later = successor(Timeline::of(&policy(&json!({ "start_date": "2024-06-01" }))));
        timeline.successors.extend(has(Superseded).then_some(later));
        let expected = matching.first().copied().unwrap_or(InForce);
        assert_eq!(timeline.standing(&identity(OHIO), day("2024-06-01")), expected, "{matching:?}");
    }
}

#[test]
fn a_successor_replaces_its_predecessor_for_its_audience_unless_revoked_early() {
    for (audience, revoked, expected) in [
        (OHIO, None, Superseded),
        (TEXAS, None, InForce),
        (OHIO, Some("2024-06-30"), InForce),
        (OHIO, Some("2024-07-02"), Superseded),
    ] {
        let payload = json!({ "start_date": "2024-07-01", "fasti:offices": only(audience) });
        let mut later = Timeline::of(&policy(&payload));
        later.cancellations.extend(revoked.map(|on| (day(on), true)));
        let mut timeline = Timeline::of(&policy(&json!({})));
        timeline.successors.push(successor(later));
        let found = timeline.standing(&identity(OHIO), day("2024-08-01"));
        assert_eq!(found, expected, "{payload} revoked {revoked:?}");
    }
}
