//! Parsing and applying a publication: `docs/publishing.md`.

use fasti_base::error::CommandError;
use fasti_events::status::Status;
use fasti_policy::{PolicyEvent, published};
use serde_json::json;

use crate::support::{invalid_path, parse, policy, publish, with};

#[test]
fn a_policy_is_an_event_named_by_its_id() {
    for id in ["HB 1042", "2016/679", "Förder-1", &"x".repeat(200)] {
        let publication = parse("policy_update", &json!({ "policy_id": id })).unwrap();
        assert_eq!(publication.uid(), format!("policy-{id}"));
        let event = policy(&json!({ "policy_id": id }));
        assert_eq!((&event["title"], &event["fasti:calendar"]), (&json!(id), &json!("policies")));
    }
}

#[test]
fn errors_name_the_invalid_field() {
    for (kind, payload, path) in [
        ("policy_begin", json!({}), "type"),
        ("policy_start", json!({}), "payload/start_date"),
        ("policy_end", json!({}), "payload/end_date"),
        ("policy_update", json!({ "policy_id": 7 }), "payload/policy_id"),
        ("policy_update", json!({ "policy_id": " P" }), "payload/policy_id"),
        ("policy_update", json!({ "policy_id": "P\n1" }), "payload/policy_id"),
        ("policy_update", json!({ "policy_id": "é".repeat(101) }), "payload/policy_id"),
        ("policy_update", json!({ "start_date": "20240401" }), "payload/start_date"),
        ("policy_update", json!({ "start_date": "2024-02-30" }), "payload/start_date"),
    ] {
        assert_eq!(invalid_path(parse(kind, &payload)), path, "{kind} {payload}");
    }
}

#[test]
fn a_cloud_event_has_the_payload_as_its_data() {
    let data = json!({ "policy_id": "P", "start_date": "2024-04-01" });
    let attributes = json!({ "specversion": "1.0", "id": "1", "source": "/hr" });
    let event = with(attributes, &json!({ "type": "policy_start", "data": data }));
    assert_eq!(PolicyEvent::from_json(event).unwrap(), parse("policy_start", &data).unwrap());
}

#[test]
fn a_publication_changes_only_the_fields_that_it_has() {
    let before = policy(&json!({
        "title": "Travel", "end_date": "2024-12-31", "description": "Text.", "limits": { "meals": 50 },
    }));
    // The update, a field, and its value afterward.
    let cases = json!([
        [{ "title": "Trips" }, "title", "Trips"],
        [{ "title": "Trips" }, "limits", { "meals": 50 }],
        [{ "title": null }, "title", "P"],
        [{ "end_date": null }, "end_date", null],
        [{ "description": null }, "description", null],
        [{ "limits": { "hotel": 90 } }, "limits", { "meals": 50, "hotel": 90 }],
        [{ "limits": null }, "limits", null],
        [{ "fasti:status": "suspended" }, "fasti:status", null],
    ]);
    for case in cases.as_array().unwrap() {
        let after = json!(published(&publish(&before, "policy_update", &case[0])));
        assert_eq!(after[case[1].as_str().unwrap()], case[2], "{case}");
    }
    for no_end in ["", "9999-12-31"] {
        let after = publish(&before, "policy_update", &json!({ "end_date": no_end }));
        assert_eq!(after["fasti:policy"].get("end"), None, "{no_end:?}");
    }
}

#[test]
fn only_a_start_creates_or_reinstates_a_policy() {
    let canceled = publish(&policy(&json!({})), "policy_cancel", &json!({}));
    let days = json!({ "start_date": "2024-04-01", "end_date": "2024-12-31" });
    for (kind, starts) in [
        ("policy_start", true),
        ("policy_update", false),
        ("policy_end", false),
        ("policy_cancel", false),
    ] {
        let missing = (!starts).then(|| CommandError::UnknownEvent("policy-P".into()));
        assert_eq!(parse(kind, &days).unwrap().patch(None).err(), missing, "{kind}");
        let status = Status::of(&publish(&canceled, kind, &days));
        assert_eq!(status != Status::Canceled, starts, "{kind}");
    }
}

#[test]
fn a_stored_empty_string_is_no_last_day() {
    // Release 0.8 stored the first for a cleared last day. A patch of the event can store the second.
    for member in ["verbatim", "payload"] {
        let mut event = policy(&json!({ "note": "" }));
        event["fasti:policy"][member]["end_date"] = json!("");

        let payload = json!(fasti_policy::payload(&event));
        assert_eq!([&payload["end_date"], &payload["note"]], [&json!(null), &json!("")]);
        assert_eq!(fasti_policy::published(&event).unwrap().get("end_date"), None);
    }
}
