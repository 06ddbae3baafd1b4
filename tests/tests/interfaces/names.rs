//! Events, holds, filters, exports and feeds accept the names that users see, and report those that match nothing.
#![allow(missing_docs, clippy::unwrap_used)]

use std::fs;

use fasti_tests::{Cluster, fasti, has, refuses, says, wait_for, warns};
use serde_json::json;

#[test]
fn exports_and_feeds_accept_titles() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let (core, api) = (cluster.nodes[0].dir(), cluster.nodes[0].api());
    assert!(says(core, &["feed", "add", "policies"]).contains("/feeds/policies.ics"));
    for (id, title, privacy) in [
        ("bids", "Procurement", "public"),
        ("mine", "Procurement", "private"),
        ("east", "Team", "public"),
        ("west", "Team", "public"),
    ] {
        let calendar = json!({ "title": title, "privacy": privacy });
        api.send("PATCH", &format!("/v1/calendars/{id}?confirm=true"), &calendar).unwrap();
        let event = json!({ "start": "2030-04-01T09:00:00", "fasti:calendar": id });
        api.send("PUT", &format!("/v1/events/{id}"), &event).unwrap();
    }
    api.send("PUT", "/v1/events/lunch", &json!({ "start": "2030-04-01T12:00:00" })).unwrap();
    let list = Vec::from_iter(says(core, &["calendar", "list"]).split_whitespace()).join(" ");
    for row in ["default Calendar public", "mine Procurement private", "policies policies"] {
        assert!(list.contains(row), "{list}");
    }
    for (name, uid) in [("procurement", "bids"), ("Calendar", "lunch"), ("default", "lunch")] {
        let file = says(core, &["event", "export", "--calendar", name]);
        assert_eq!(
            Vec::from_iter(file.lines().filter_map(|line| line.strip_prefix("UID:"))),
            [uid]
        );
    }
    let said = fasti().says(core, &["event", "export", "--calendar", "Bidz"]).unwrap();
    assert!(said.status == 0 && said.err.contains("\"bids\" (Procurement)"), "{said:?}");
    assert!(says(core, &["feed", "add", "Procurement"]).contains("/feeds/bids.ics"));
    refuses(core, &["feed", "add", "Team"], "is ambiguous");
}

#[test]
fn new_filters_are_resolved_and_doctor_lists_stored_names_without_a_match() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let (core, api) = (cluster.nodes[0].dir(), cluster.nodes[0].api());
    let add = |name: &str, types: &str, calendars: &str| {
        let directory = cluster.root().join(name);
        fs::create_dir(&directory).unwrap();
        let url = format!("file://{}", directory.display());
        let args = ["system", "add", name, &url, "--types", types, "--calendars", calendars];
        let said = fasti().says(core, &args).unwrap();
        assert_eq!(said.status, 0, "{said:?}");
        said
    };
    let said = add("CRM", "policy-start", "Policies");
    assert!(said.out.contains("calendars: policies"), "{said:?}");
    assert!(said.err.is_empty(), "{said:?}");
    let payload = json!({ "policy_id": "YSP", "start_date": "2030-04-01" });
    api.send("POST", "/v1/publish", &json!({ "type": "policy_start", "payload": payload }))
        .unwrap();
    wait_for("the delivery", || Ok(has(&cluster.root().join("CRM"), "YSP"))).unwrap();

    let url = format!("file://{}", cluster.root().display());
    let mistyped = ["system", "add", "Typo", &url, "--types", "policy_begin"];
    refuses(core, &mistyped, "the types are policy_start");
    let warnings = add("Typo", "policy_start", "Procurement").err;
    assert!(warnings.contains("\"default\" (Calendar)"), "{warnings}");
    api.send("PATCH", "/v1/calendars/bids", &json!({ "title": "Procurement" })).unwrap();
    let stranger = fasti_replication::log::entry::Signer::from_seed(&[7; 32]).office();
    let repeated = json!({ "calendars": ["Procurement"], "offices": [stranger] });
    let edited = api.send("PATCH", "/v1/subscriptions/Typo", &repeated).unwrap();
    assert_eq!(edited["calendars"], json!(["Procurement"]));
    // Two values match nothing.
    assert_eq!(edited["warnings"].as_array().unwrap().len(), 2, "{edited}");

    for rule in [
        json!({ "calendar": "Legal", "hold": "case 5" }),
        json!({ "calendar": "Calender", "months": 12 }),
        json!({ "event": "YPS", "hold": "case 5" }),
    ] {
        api.send("PUT", "/v1/retention?confirm=true", &rule).unwrap();
    }
    api.send("PUT", "/v1/retention", &json!({ "event": "YSP", "hold": "case 5" })).unwrap();
    let doctor = fasti().says(core, &["doctor"]).unwrap().out;
    for name in ["Procurement", &stranger.to_string(), "Legal", "Calender", "YPS"] {
        assert!(doctor.contains(&format!("{name:?}")), "{name}: {doctor}");
    }
    assert!(!doctor.contains("YSP") && !doctor.contains("CRM"), "{doctor}");
}

#[test]
fn a_title_at_another_office_creates_no_twin_and_diverts_no_hold() {
    let cluster = Cluster::of(&fasti(), &["Core", "Erie"]).unwrap();
    let [core, erie] = &cluster.nodes[..] else { unreachable!() };
    core.api().send("PATCH", "/v1/calendars/council", &json!({ "title": "Council" })).unwrap();
    let minutes = json!({ "start": "2030-04-01T09:00:00", "fasti:calendar": "council" });
    core.api().send("PUT", "/v1/events/minutes", &minutes).unwrap();
    cluster.wait_until_equal().unwrap();
    let add = ["event", "add", "--title", "Vote", "--start", "2030-04-02", "--calendar", "Council"];
    says(erie.dir(), &add);
    cluster.wait_until_equal().unwrap();
    let held = says(core.dir(), &["retention", "Council", "--hold", "case 1"]);
    assert!(held.contains("calendar council\nCovered by the hold: 2 events"), "{held}");
    refuses(core.dir(), &["event", "erase", "minutes", "--yes"], "case 1");

    // Offices that are apart, and earlier releases, can still create a namesake.
    core.api().send("PATCH", "/v1/calendars/Board", &json!({})).unwrap();
    core.api()
        .send("PATCH", "/v1/calendars/council?confirm=true", &json!({ "title": "Board" }))
        .unwrap();
    for command in [
        "event add --title Vote --start 2030-04-02 --calendar Board",
        "agenda --calendar Board",
        "event export --calendar Board",
        "feed add Board",
        "retention Board --hold case-2",
    ] {
        let args = Vec::from_iter(command.split(' '));
        warns(core.dir(), &args, r#"it is also the title of "council""#);
    }
}
