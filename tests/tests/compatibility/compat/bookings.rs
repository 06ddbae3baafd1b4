//! The bookings of release 0.7 on a machine that runs on UTC, when its office is far from it.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use fasti_tests::{Cluster, Node, fasti, wait_for};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Value, json};

use super::Release;
use crate::compatibility::upgrade::does;

/// Ten hours behind UTC all year.
const HONOLULU: &str = "Pacific/Honolulu";

/// The events that have no zone, and so hold the hours of UTC.
const SHIFTED: [&str; 4] = ["course", "fair", "standup", "workshops"];

#[test]
#[ignore = "needs older releases; run .ci/compat data"]
fn the_bookings_of_an_older_release_stay_settled_and_the_doctor_lists_shifted_ones() {
    let old = Release("0.7.0".into()).binary().with_env("TZ", "UTC");
    let mut cluster = Cluster::of(&old, &["Honolulu", "Hilo"]).unwrap();
    does(&cluster.nodes[0], &format!("policy time-zone {HONOLULU}"));
    does(&cluster.nodes[0], "resource add Hall");
    cluster.wait_until_equal().unwrap();
    book_all(&cluster);
    let before = settled(&cluster);
    assert_eq!(shifted(&cluster.nodes[0]), BTreeSet::new(), "0.7.0 sees nothing wrong");

    // One office after the other is upgraded, with the settings that it had.
    for nth in 0..2 {
        let node = &mut cluster.nodes[nth];
        node.stop().unwrap();
        node.upgrade_to(&fasti().with_env("TZ", "UTC"));
        node.start().unwrap();
        assert_eq!(settled(&cluster), before);
    }
    assert_eq!(check(&cluster.nodes[0], "office_zone")["status"], "warning");

    // The operators follow the doctor's advice.
    for node in &mut cluster.nodes {
        node.stop().unwrap();
        node.run_with(&["--http", "127.0.0.1:0", "--time-zone", HONOLULU]);
        node.start().unwrap();
    }
    assert_eq!(settled(&cluster), before);
    let [honolulu, hilo] = &cluster.nodes[..] else { unreachable!() };
    assert_eq!(check(honolulu, "office_zone")["status"], "ok");
    await_shifted(honolulu, &SHIFTED);
    await_shifted(hilo, &["fair"]);

    does(hilo, &format!("booking add Hall --event fair --time-zone {HONOLULU}"));
    let after = settled(&cluster);
    let moved: Vec<_> = after.difference(&before).collect();
    assert_eq!(moved, [&format!("fair {}T10:00:00Z {}T10:00:00Z", day(3), day(4))]);
    await_shifted(honolulu, &["course", "standup", "workshops"]);
}

fn book_all(cluster: &Cluster) {
    let [honolulu, hilo] = &cluster.nodes[..] else { unreachable!() };
    let whole_day = |after: i64| json!({ "start": format!("{}T00:00:00", day(after)), "duration": "P1D", "showWithoutTime": true });
    let hour = |after: i64, time: &str| json!({ "start": format!("{}T{time}:00", day(after)), "duration": "PT1H" });

    let mut workshops = whole_day(10);
    workshops["recurrenceRules"] =
        json!([{ "@type": "RecurrenceRule", "frequency": "weekly", "count": 3 }]);
    // This is 00:30 of the next day in UTC, so it gets the room during the course.
    let mut review = hour(0, "14:30");
    review["timeZone"] = json!(HONOLULU);

    for (node, uid, event) in [
        (honolulu, "course", whole_day(0)),
        (honolulu, "review", review),
        (honolulu, "standup", hour(6, "09:00")),
        (honolulu, "workshops", workshops),
        (hilo, "fair", whole_day(3)),
    ] {
        let booking = json!({ "resource": "Hall", "uid": uid, "event": event });
        node.api().send("POST", "/v1/bookings", &booking).unwrap();
    }
}

/// Each occurrence's UID and hours, once all seven are settled and both offices agree.
fn settled(cluster: &Cluster) -> BTreeSet<String> {
    let at = |node: &Node| -> BTreeSet<String> {
        let list = node.api().get("/v1/bookings?state=settled").unwrap();
        let line = |booking: &Value| {
            ["uid", "start", "end"].map(|name| booking[name].as_str().unwrap()).join(" ")
        };
        list["bookings"].as_array().unwrap().iter().map(line).collect()
    };
    let [honolulu, hilo] = &cluster.nodes[..] else { unreachable!() };

    cluster.wait_until_equal().unwrap();
    wait_for("seven settled bookings", || Ok(at(honolulu).len() == 7 && at(hilo) == at(honolulu)))
        .unwrap();
    at(honolulu)
}

/// The events that the doctor lists.
fn shifted(node: &Node) -> BTreeSet<String> {
    let check = check(node, "booking_zones");
    let quoted = check["summary"].as_str().unwrap().split('"').skip(1).step_by(2);
    quoted.map(str::to_owned).collect()
}

#[track_caller]
fn await_shifted(node: &Node, expected: &[&str]) {
    let found = wait_for("the doctor's list", || Ok(shifted(node).iter().eq(expected)));
    assert!(found.is_ok(), "{}", check(node, "booking_zones"));
}

fn check(node: &Node, id: &str) -> Value {
    let report = node.api().get("/v1/doctor").unwrap();
    report["checks"].as_array().unwrap().iter().find(|check| check["id"] == id).unwrap().clone()
}

/// A day about a month ahead.
fn day(after: i64) -> Date {
    static FIRST: LazyLock<Date> =
        LazyLock::new(|| TimeZone::UTC.to_datetime(Timestamp::now()).date() + 30.days());
    *FIRST + after.days()
}
