//! Reading the changed and deleted occurrences of an Outlook series.

use fasti_tests::{Cluster, Node, Service, StandIn, fasti};
use serde_json::{Value, json};

use super::quirks::problem;
use crate::calendar_sync::meetings::{organize, two_polls_pass};
use crate::calendar_sync::sides::{Edit, Side, body, instances};
use crate::calendar_sync::{OFTEN, becomes, day, delivers_all, event, hour, tmp, write};

/// An office that syncs a calendar with one endless series, every seventh day.
struct Synced {
    outlook: StandIn,
    cluster: Cluster,
    id: String,
    uid: String,
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn only_the_exceptions_of_a_series_are_read() {
    let Synced { outlook, cluster, uid, .. } = start(false);
    let node = &cluster.nodes[0];
    for week in 0..20 {
        change_week(node, &uid, week, json!({ "title": format!("Week {week}") }));
    }
    delivers_all(node);
    two_polls_pass(node, &outlook);

    let earlier = outlook.requests().unwrap().len();
    change_week(node, &uid, 10, json!({ "title": "Retreat" }));
    let frontier = node.api().frontier().unwrap();
    delivers_all(node);
    two_polls_pass(node, &outlook);

    let requests = outlook.requests().unwrap().split_off(earlier);
    assert!(requests.iter().any(|request| request.starts_with("PATCH")), "{requests:?}");
    assert!(!requests.iter().any(|request| request.ends_with("/instances")), "{requests:?}");
    assert_eq!(node.api().frontier().unwrap(), frontier);
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn occurrences_sync_both_ways_in_a_government_cloud() {
    let Synced { outlook, cluster, id, uid } = start(true);
    let node = &cluster.nodes[0];
    let overrides = || event(node, &uid)["recurrenceOverrides"].take();
    assert_eq!(overrides(), Value::Null);

    let occurrences = instances(&outlook, &id);
    assert!(outlook.edit(&occurrences[0].1, &Edit::Title("Kickoff".into())));
    assert!(outlook.edit(&id, &Edit::Skip(hour(7, 9))));
    let mut expected =
        json!({ start_of(0): { "title": "Kickoff" }, start_of(1): { "excluded": true } });
    becomes(node, overrides, expected.clone());

    for (week, patch) in [(2, json!({ "title": "Retreat" })), (200, json!({ "excluded": true }))] {
        change_week(node, &uid, week, patch.clone());
        expected[start_of(week)] = patch;
    }
    delivers_all(node);
    two_polls_pass(node, &outlook);
    assert_eq!(overrides(), expected);
    assert_eq!(problem(node, &outlook), "");

    // Another network sees only the result in Outlook.
    let other = Cluster::found(&fasti(), "Boston").unwrap();
    let reader = &other.nodes[0];
    outlook.add_to(reader, &OFTEN).unwrap();
    becomes(reader, || event(reader, &uid)["recurrenceOverrides"].take(), expected);

    change_week(node, &uid, 600, json!({ "excluded": true }));
    let deliveries = || node.call(&["system", "deliveries", "--json"]).unwrap();
    becomes(node, || deliveries().contains("over 5 years away"), true);
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn a_government_cloud_keeps_each_occurrence_on_its_day_far_from_utc() {
    let outlook = StandIn::start(Service::Microsoft, 1000, tmp()).unwrap();
    outlook.control(&json!({ "government_cloud": true })).unwrap();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    outlook.add_to(node, &OFTEN).unwrap();

    for (zone, hour, is_all_day) in [
        ("Pacific/Port_Moresby", 8, false),
        ("Pacific/Honolulu", 22, false),
        ("Pacific/Kiritimati", 0, true),
        ("Pacific/Honolulu", 0, true),
    ] {
        let at = |after: i64| day(after).at(hour, 0, 0, 0).to_string();
        let end = if is_all_day { at(1) } else { day(0).at(hour, 30, 0, 0).to_string() };
        let range = json!({ "type": "numbered", "startDate": day(0).to_string(), "numberOfOccurrences": 4 });
        let series = json!({
            "subject": "Review",
            "isAllDay": is_all_day,
            "start": { "dateTime": at(0), "timeZone": zone },
            "end": { "dateTime": end, "timeZone": zone },
            "recurrence": { "pattern": { "type": "daily", "interval": 7 }, "range": range },
        });
        let (id, uid) = organize(&outlook, &series);
        let occurrences = instances(&outlook, &id);
        assert!(outlook.edit(&occurrences[1].1, &Edit::Title("Kickoff".into())));
        let expected = json!({ at(7): { "title": "Kickoff" } });
        becomes(node, || event(node, &uid)["recurrenceOverrides"].take(), expected);

        write(
            node,
            "PATCH",
            &uid,
            json!({ "recurrenceOverrides": { at(14): { "excluded": true } } }),
        );
        let kept = [0, 1, 3].map(|week| occurrences[week].clone());
        becomes(node, || instances(&outlook, &id), kept);
    }
}

fn start(is_government_cloud: bool) -> Synced {
    let outlook = StandIn::start(Service::Microsoft, 1000, tmp()).unwrap();
    outlook.control(&json!({ "government_cloud": is_government_cloud })).unwrap();
    let mut series = body(Service::Microsoft, "Review", hour(0, 9), false);
    series["recurrence"] = json!({
        "pattern": { "type": "daily", "interval": 7 },
        "range": { "type": "noEnd", "startDate": day(0).to_string() },
    });
    let (id, uid) = organize(&outlook, &series);

    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    outlook.add_to(node, &OFTEN).unwrap();
    becomes(node, || event(node, &uid)["title"].take(), "Review");
    Synced { outlook, cluster, id, uid }
}

fn start_of(week: i64) -> String {
    format!("{}T09:00:00", day(7 * week))
}

fn change_week(node: &Node, uid: &str, week: i64, patch: Value) {
    write(node, "PATCH", uid, json!({ "recurrenceOverrides": { start_of(week): patch } }));
}
