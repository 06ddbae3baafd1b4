//! Skipped meetings, from "Meetings, deadlines and audience" in `docs/policies.md`.

use fasti_base::error::Object;
use fasti_policy::timeline::Timeline;
use fasti_policy::{parts, skip_meetings};
use serde_json::{Value, json};

use crate::support::{OHIO, day, identity, policy, with};

fn weekly(weekday: &str) -> Value {
    let rule = format!("FREQ=WEEKLY;BYDAY={weekday}");
    json!({"time": "09:00", "timeZone": "Asia/Tokyo", "duration": "PT45M", "rule": rule, "title": "Sync"})
}

fn except(weekday: &str, days: &[&str]) -> Value {
    with(weekly(weekday), &json!({ "except": days }))
}

/// Mondays, and Fridays from March to April. January 15 is skipped, and February 5 has moved to the next day.
fn amended() -> Object {
    policy(&json!({
        "end_date": "2024-04-30",
        "fasti:meeting": except("MO", &["2024-01-15"]),
        "fasti:amendments": {"2024-03-01": {"fasti:meeting": [weekly("FR")]}},
        "fasti:moved_meetings": {"2024-02-05": "2024-02-06T10:00"},
    }))
}

fn skip(days: &[&str], from: Option<&str>, today: &str) -> Result<Value, String> {
    let days = Vec::from_iter(days.iter().map(|text| day(text)));
    let fields = skip_meetings(&amended(), &days, from.map(day), day(today));
    fields.map(Value::from).map_err(|error| error.to_string())
}

#[test]
fn each_day_is_added_to_the_period_that_has_its_meeting() {
    let fridays = except("FR", &["2024-03-08"]);
    assert_eq!(
        skip(&["2024-03-08", "2024-02-06", "2024-01-08", "2024-01-15"], None, "2024-01-02"),
        Ok(json!({
            "fasti:meeting": except("MO", &["2024-01-08", "2024-01-15", "2024-02-05"]),
            "fasti:amendments": {"2024-03-01": {"fasti:meeting": fridays}},
        }))
    );
    for (from, today) in [(None, "2024-03-04"), (Some("2024-03-05"), "2024-01-02")] {
        assert_eq!(skip(&["2024-03-08"], from, today), Ok(json!({ "fasti:meeting": fridays })));
    }
}

#[test]
fn a_day_that_cannot_be_skipped_is_refused() {
    for (skipped, from, today, problem) in [
        ("2024-01-09", None, "2024-01-02", "no meeting on 2024-01-09"),
        ("2023-12-25", None, "2024-01-02", "no meeting"),
        ("2024-03-04", None, "2024-01-02", "no meeting"),
        ("2024-05-03", None, "2024-01-02", "no meeting"),
        ("2024-01-08", Some("2024-01-10"), "2024-01-02", "precedes 2024-01-10"),
        ("2024-01-08", None, "2024-03-04", "an amendment has replaced"),
    ] {
        let error = skip(&[skipped], from, today).unwrap_err();
        assert!(error.contains(problem), "{skipped}: {error}");
    }
}

/// Radicale refuses a series that has no occurrence.
#[test]
fn a_series_without_meetings_is_not_shown() {
    for (fields, count) in [
        (json!({}), 1),
        (json!({"fasti:meeting": except("MO", &["2024-01-01"])}), 0),
        (json!({"fasti:moved_meetings": {"2024-01-01": "2024-01-09T09:00"}}), 0),
    ] {
        let week = policy(&with(
            json!({"end_date": "2024-01-07", "fasti:meeting": weekly("MO")}),
            &fields,
        ));
        let shown = parts::of("policy-P", &week, &Timeline::of(&week), &identity(OHIO));
        assert_eq!(shown.len(), count, "{fields}");
    }
}
