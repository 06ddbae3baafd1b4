//! The awkward behaviors that Microsoft and Google document, or that their users report.

use std::collections::BTreeSet;
use std::time::Duration;

use fasti_tests::{Cluster, Node, Service, StandIn, fasti};
use jiff::ToSpan as _;
use jiff::civil::{Date, Weekday, date};
use serde_json::{Value, json};

use super::cloud::starts_here;
use crate::calendar_sync::meetings::{organize, two_polls_pass, writes};
use crate::calendar_sync::sides::{Edit, Side, body, instances, text};
use crate::calendar_sync::{OFTEN, becomes, day, delivers_all, event, hour, tmp, write};

for_both_services! {
    the_check_fails_if_the_server_ignores_preconditions
    the_documented_example_syncs_both_ways
}

fn start(service: Service) -> (StandIn, Cluster) {
    (StandIn::start(service, 1000, tmp()).unwrap(), Cluster::found(&fasti(), "Denver").unwrap())
}

pub(crate) fn problem(node: &Node, there: &StandIn) -> String {
    text(&node.api().get(&format!("/v1/subscriptions/{}", there.name)).unwrap()["problem"])
}

/// An Outlook series at 18:00 that lasts an hour.
fn weekly(title: &str, first: Date, days: &[&str], zone: &str, mut range: Value) -> Value {
    let [start, end] = [18, 19]
        .map(|hour| json!({ "dateTime": format!("{first}T{hour}:00:00"), "timeZone": zone }));
    range["startDate"] = json!(first.to_string());
    let pattern = json!({ "type": "weekly", "interval": 1, "daysOfWeek": days });
    json!({ "subject": title, "start": start, "end": end, "recurrence": { "pattern": pattern, "range": range } })
}

fn the_check_fails_if_the_server_ignores_preconditions(service: Service) {
    let (there, cluster) = start(service);
    let node = &cluster.nodes[0];
    there.add_to(node, &OFTEN).unwrap();
    there.control(&json!({ "ignore_if_match": true })).unwrap();
    let checked = fasti().says(node.dir(), &["system", "check", &there.name]).unwrap();
    assert!(
        checked.status == 1 && checked.out.contains("FAILED  refuse a write with an outdated"),
        "{checked:?}"
    );
    assert_eq!(there.titles(), []);
}

fn the_documented_example_syncs_both_ways(service: Service) {
    let (there, cluster) = start(service);
    let node = &cluster.nodes[0];
    there.add("Theirs", hour(0, 9), false);
    there.add_to(node, &["--calendars", "policies", "--option", "calendar=policies"]).unwrap();
    becomes(node, || node.find("Theirs").is_some(), true);
    assert!(node.edit(&node.find("Theirs").unwrap(), &Edit::Title("Both".into())));
    becomes(node, || there.find("Both").is_some(), true);
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn a_looping_delta_query_falls_back_to_the_list() {
    let (there, cluster) = start(Service::Microsoft);
    let node = &cluster.nodes[0];
    let monday = day(-37).nth_weekday(1, Weekday::Monday).unwrap();
    let days = ["monday", "tuesday", "wednesday", "thursday", "friday"];
    let (series, _) =
        organize(&there, &weekly("Standup", monday, &days, "UTC", json!({ "type": "noEnd" })));
    there.add("Single", hour(0, 9), false);
    there.add_to(node, &OFTEN).unwrap();
    becomes(node, || node.titles().len(), 2);
    let count = |end: &str| {
        there.requests().unwrap().iter().filter(|request| request.ends_with(end)).count()
    };
    two_polls_pass(node, &there);
    let listed = || there.control(&Value::Null).unwrap()["listed"].take();
    let (fetches, in_full) = (count(&series), listed());
    two_polls_pass(node, &there);
    assert_eq!((count("/delta"), count(&series), listed()), (2, fetches, in_full));

    assert!(there.edit(&series, &Edit::Title("Daily".into())));
    assert!(there.edit(&there.find("Single").unwrap(), &Edit::Delete));
    becomes(
        node,
        || node.titles().into_iter().map(|(_, title)| title).collect::<Vec<_>>(),
        ["Daily"],
    );
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn editing_a_teams_meeting_keeps_it_online() {
    let (there, cluster) = start(Service::Microsoft);
    let node = &cluster.nodes[0];
    let mut call = body(there.service, "Call", hour(0, 9), true);
    call["isOnlineMeeting"] = json!(true);
    call["body"] = json!({ "contentType": "text", "content": "Agenda" });
    let (id, uid) = organize(&there, &call);
    there.add_to(node, &OFTEN).unwrap();
    becomes(node, || node.titles().len(), 1);
    let is_online = |id: &str| {
        there.ask("GET", &format!("/{id}"), &Value::Null).unwrap()["isOnlineMeeting"] == true
    };
    let extended = text(&event(node, &uid)["description"]) + "\nBring <figures>";
    for (description, expected) in
        [(&*extended, "Agenda\r\nBring <figures>\r\n__"), ("Replaced", "Replaced\r\n__")]
    {
        write(node, "PATCH", &uid, json!({ "description": description }));
        becomes(node, || there.see(&id).description.starts_with(expected), true);
        assert!(is_online(&id));
        assert_eq!(there.see(&id).description.matches("Join the meeting").count(), 1);
    }
    let overrides = json!({ format!("{}T09:00:00", day(1)): { "description": "Once" } });
    write(node, "PATCH", &uid, json!({ "recurrenceOverrides": overrides }));
    let (_, second) = instances(&there, &id).remove(1);
    becomes(node, || there.see(&second).description.starts_with("Once"), true);
    assert!(is_online(&second));
    two_polls_pass(node, &there);
    assert_eq!(writes(&there).len(), 3);
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn a_series_in_a_custom_zone_is_right_or_refused() {
    let (there, cluster) = start(Service::Microsoft);
    let node = &cluster.nodes[0];
    // Daylight saving time starts in between.
    let first = date(day(0).year() + 1, 2, 1).nth_weekday_of_month(1, Weekday::Tuesday).unwrap();
    let range = json!({ "type": "numbered", "numberOfOccurrences": 10 });
    let [custom, named] =
        ["tzone://Microsoft/Custom", "British Columbia Standard Time"].map(|zone| {
            organize(&there, &weekly("Tuesdays", first, &["tuesday"], zone, range.clone())).1
        });
    there.add_to(node, &[OFTEN, ["--option", "zone=Etc/UTC"]].concat()).unwrap();
    becomes(
        node,
        || problem(node, &there).contains("unknown time zone \"tzone://Microsoft/Custom\""),
        true,
    );
    assert_eq!(
        (event(node, &custom), event(node, &named)["timeZone"].take()),
        (Value::Null, json!("America/Vancouver"))
    );

    node.call(&["system", "remove", &there.name]).unwrap();
    there.add_to(node, &[OFTEN, ["--option", "zone=America/Denver"]].concat()).unwrap();
    let tuesdays = (0..10).map(|week| {
        (first + week.weeks()).at(18, 0, 0, 0).in_tz("America/Denver").unwrap().timestamp()
    });
    becomes(node, || starts_here(node, &custom), tuesdays.collect::<BTreeSet<_>>());
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn a_zone_that_graph_does_not_list_keeps_its_instants() {
    let (there, cluster) = start(Service::Microsoft);
    let node = &cluster.nodes[0];
    there.add_to(node, &OFTEN).unwrap();
    // Daylight saving time starts within ten weeks. Troll station then adds two hours, which no Windows zone does.
    let first = date(day(0).year() + 1, 2, 1).at(18, 0, 0, 0);
    let add = |uid: &str, zone: &str, count: i64| {
        let mut event = json!({ "title": uid, "start": first.to_string(), "timeZone": zone, "duration": "PT1H" });
        if count > 1 {
            event["recurrenceRules"] = json!([{ "frequency": "weekly", "count": count }]);
        }
        write(node, "PUT", uid, event);
    };

    let cases = [
        ("Zurich", "Europe/Zurich", 10),
        ("Toronto", "America/Toronto", 10),
        ("Kyiv", "Europe/Kyiv", 10),
        ("Troll", "Antarctica/Troll", 1),
    ];
    for (uid, zone, count) in cases {
        add(uid, zone, count);
        delivers_all(node);
        let weeks = (0..count).map(|week| (first + week.weeks()).in_tz(zone).unwrap().timestamp());
        let id = there.find(uid).unwrap();
        assert_eq!(there.see(&id).starts, weeks.collect::<BTreeSet<_>>(), "{zone}");
    }

    // Outlook's names for the zones cause no edit in either direction.
    two_polls_pass(node, &there);
    assert_eq!(writes(&there).len(), cases.len());
    for (uid, zone, _) in cases {
        assert_eq!(event(node, uid)["timeZone"], zone);
    }

    add("Series", "Antarctica/Troll", 10);
    let deliveries = || node.call(&["system", "deliveries"]).unwrap();
    becomes(node, || deliveries().contains("Outlook has no time zone"), true);
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn googles_quota_gets_few_requests() {
    let (there, cluster) = start(Service::Google);
    let node = &cluster.nodes[0];
    for number in 0..40 {
        there.add(&format!("Theirs{number}"), hour(0, 9), false);
    }
    there.add_to(node, &[OFTEN, ["--calendars", "default"]].concat()).unwrap();
    becomes(node, || node.titles().len(), 40);
    let fetches =
        there.requests().unwrap().iter().filter(|request| request.contains("/events/")).count();
    assert_eq!(fetches, 0, "the list had the events");

    there.control(&json!({ "over_quota": true })).unwrap();
    let before = there.requests().unwrap().len();
    for number in 0..40 {
        let event = json!({ "start": format!("{}T09:00:00", day(0)), "fasti:calendar": "default" });
        write(node, "PUT", &format!("ours{number}"), event);
    }
    becomes(node, || problem(node, &there).contains("backing off"), true);
    std::thread::sleep(Duration::from_secs(5));
    // At most four requests are in flight when each pause starts, and the pauses double.
    let refused = there.requests().unwrap().len() - before;
    assert!(refused <= 24, "{refused} requests");
    there.control(&json!({ "over_quota": false })).unwrap();
    becomes(node, || there.titles().len(), 80);
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn a_copy_made_in_outlook_is_a_new_event() {
    const PROPERTIES: &str = "singleValueExtendedProperties";
    let (there, cluster) = start(Service::Microsoft);
    let node = &cluster.nodes[0];
    there.add_to(node, &OFTEN).unwrap();
    node.add("Original", hour(0, 9), true);
    delivers_all(node);
    let mut copy = body(there.service, "Copy", hour(9, 9), false);
    let property = "String {6f1d3c52-8b0e-4a7c-9d45-fa571ca1e9d2} Name FastiUid";
    copy[PROPERTIES] = json!([{ "id": property, "value": "Original" }]);
    let (id, uid) = organize(&there, &copy);
    becomes(node, || event(node, &uid)["title"].take(), "Copy");
    assert!(node.edit(&uid, &Edit::Title("Copy 2".into())));
    becomes(node, || there.see(&id).title, "Copy 2");

    // Restoring an occurrence replaces the series, and reinstating it creates one. Neither touches the copy.
    let count = || there.find("Original").map_or(0, |id| there.see(&id).starts.len());
    let second = format!("{}T09:00:00", day(1));
    for (patch, expected) in [
        (json!({ "recurrenceOverrides": { &second: { "excluded": true } } }), 5),
        (json!({ "recurrenceOverrides": null }), 6),
        (json!({ "status": "cancelled" }), 0),
        (json!({ "status": "confirmed" }), 6),
    ] {
        write(node, "PATCH", "Original", patch);
        becomes(node, count, expected);
        delivers_all(node);
    }
    two_polls_pass(node, &there);
    assert_eq!((node.titles().len(), there.titles().len()), (2, 2));
    assert_eq!((there.see(&id).title, problem(node, &there)), ("Copy 2".into(), String::new()));
}
