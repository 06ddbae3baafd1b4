//! The terms on a day: `docs/timelines.md`.

use fasti_base::error::Object;
use fasti_events::event;
use fasti_policy::dating::Dated;
use fasti_policy::{amendments, published};
use serde_json::{Value, json};

use crate::support::{day, invalid_path, parse, policy};

fn terms(policy: &Object, on: &str) -> Value {
    json!(published(&amendments::on(policy, day(on))))
}

#[test]
fn each_amendment_changes_its_own_fields_from_its_day() {
    let policy = policy(&json!({
        "title": "Travel", "limits": { "meals": 50, "hotel": 90 },
        "fasti:amendments": {
            "2024-10-01": { "title": "Trips", "limits": { "hotel": null } },
            "2024-07-01": { "limits": { "meals": 75 } },
        },
    }));
    for (on, title, limits) in [
        ("2024-06-30", "Travel", json!({ "meals": 50, "hotel": 90 })),
        ("2024-07-01", "Travel", json!({ "meals": 75, "hotel": 90 })),
        ("2024-09-30", "Travel", json!({ "meals": 75, "hotel": 90 })),
        ("2024-10-01", "Trips", json!({ "meals": 75 })),
    ] {
        let terms = terms(&policy, on);
        assert_eq!((&terms["title"], &terms["limits"]), (&json!(title), &limits), "{on}");
    }
}

#[test]
fn a_correction_changes_the_period_that_supplies_the_field_today() {
    let amended = json!({ "2024-07-01": { "limit": 75 } });
    let before = policy(&json!({ "limit": 50, "fasti:amendments": amended }));
    let fields = event::flatten(&before).unwrap();
    let patch = parse("policy_update", &json!({ "limit": 80 })).unwrap().patch(Some(&before));
    let edits = event::merge_patch(&fields, &patch.unwrap()).unwrap();
    for (today, june, july) in [("2024-08-15", 50, 80), ("2024-03-15", 80, 75)] {
        let edits = amendments::correct(&before, edits.clone(), day(today));
        let after = event::unflatten(&event::edited(fields.clone(), &edits));
        assert_eq!(terms(&after, "2024-06-30")["limit"], june, "{today}");
        assert_eq!(terms(&after, "2024-07-01")["limit"], july, "{today}");
    }
}

#[test]
fn the_last_day_and_deadlines_are_never_dated() {
    let payload = json!({
        "fasti:from": "2024-07-01", "title": "Trips", "limit": 75,
        "end_date": "2024-12-31", "fasti:deadlines": { "Report": "2024-11-01" },
    });
    let publication = parse("policy_update", &payload).unwrap();
    let dated = Dated::of(&publication, Some(&policy(&json!({})))).unwrap();
    let amendment = &dated.amendments[&day("2024-07-01")];
    assert_eq!(json!(amendment), json!({ "title": "Trips", "limit": 75 }));
    let undated =
        json!({ "end_date": "2024-12-31", "fasti:deadlines": { "Report": "2024-11-01" } });
    assert_eq!(json!(dated.correction.fields()), undated);
}

#[test]
fn a_new_policy_or_a_cancellation_cannot_be_dated() {
    let existing = policy(&json!({}));
    let payload = json!({ "start_date": "2024-01-01", "fasti:from": "2024-07-01" });
    for (kind, present) in [("policy_start", None), ("policy_cancel", Some(&existing))] {
        let dated = Dated::of(&parse(kind, &payload).unwrap(), present);
        assert_eq!(invalid_path(dated), "fasti:from", "{kind}");
    }
}
