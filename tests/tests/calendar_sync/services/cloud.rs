//! The same stories at the stand-ins for Google and for Microsoft 365.

use std::collections::BTreeSet;
use std::process::Command;

use fasti_tests::{Cluster, Node, Service, StandIn, fasti, refuses};
use jiff::Timestamp;
use jiff::civil::Weekday;
use serde_json::{Value, json};

use crate::calendar_sync::sides::{Edit, Side, instances, moment, text};
use crate::calendar_sync::{OFTEN, becomes, conflicts, day, delivers_all, event, hour, tmp, write};

macro_rules! at_both {
    ($($story:ident)*) => {$(
        mod $story {
            #[test]
            #[ignore = "needs packages from PyPI: .ci/test has them"]
            fn google() {
                super::tell(super::Service::Google, super::$story);
            }

            #[test]
            #[ignore = "needs packages from PyPI: .ci/test has them"]
            fn microsoft() {
                super::tell(super::Service::Microsoft, super::$story);
            }
        }
    )*};
}

at_both! {
    the_official_client_takes_the_stand_in
    the_check_passes_and_leaves_nothing
    each_side_keeps_what_the_other_has_no_place_for
    a_series_has_the_same_occurrences_whatever_is_done_to_it
    rules_mean_the_same_days_on_both_sides
    a_calendar_that_is_added_anew_gets_nothing_twice
    a_policy_makes_nobody_busy
    changed_days_follow_a_new_time
}

fn tell(service: Service, story: fn(&Node, &StandIn)) {
    let (there, cluster) =
        (StandIn::start(service, 3, tmp()).unwrap(), Cluster::found(&fasti(), "Denver").unwrap());
    there
        .add_to(
            &cluster.nodes[0],
            &[OFTEN, ["--option", "zone=America/Denver"], ["--option", "private=true"]].concat(),
        )
        .unwrap();
    story(&cluster.nodes[0], &there);
    assert_eq!(conflicts(&cluster.nodes[0]), [] as [Value; 0]);
    assert_eq!(there.control(&Value::Null).unwrap()["mails"], 0);
}

fn the_official_client_takes_the_stand_in(_: &Node, there: &StandIn) {
    let folder = fasti_tests::tests_dir().join("standins");
    let python = fasti_python::environment(&tmp().join("official"), &folder.join("clients.txt"));
    let mut prove = Command::new(python.join("bin/python"));
    prove.arg("-B").arg(folder.join("prove.py")).arg(format!("{:?}", there.service).to_lowercase());
    assert!(prove.status().unwrap().success());
}

fn the_check_passes_and_leaves_nothing(node: &Node, there: &StandIn) {
    let name = format!("{:?}", there.service);
    let checked = fasti().says(node.dir(), &["system", "check", &name]).unwrap();
    assert_eq!((checked.status, checked.out.lines().count()), (0, 8), "{checked:?}");
    assert_eq!((there.titles(), node.titles()), (vec![], vec![]));
    let shown = node.call(&["system", "show", &name, "--json"]).unwrap();
    assert!(
        shown.contains("\"client\"") && !shown.contains("secret") && !shown.contains("PRIVATE"),
        "{shown}"
    );

    let missing = format!("{}://missing", name.to_lowercase());
    node.call(&["system", "edit", &name, "--url", &missing]).unwrap();
    let checked = fasti().says(node.dir(), &["system", "check", &name]).unwrap();
    assert!(checked.status == 1 && checked.out.contains("calendar not found"), "{checked:?}");
    refuses(node.dir(), &["system", "add", "Other", &missing], "requires OAuth credentials");
}

fn each_side_keeps_what_the_other_has_no_place_for(node: &Node, there: &StandIn) {
    node.api().publish("YSP", &day(0).to_string(), "Sports").unwrap();
    let mut ours = json!({
        "title": "Round", "start": format!("{}T09:00:00", day(0)), "timeZone": "Europe/Zurich", "duration": "PT1H",
        "priority": 3, "privacy": "private",
        "locations": { "hall": { "@type": "Location", "name": "Hall", "coordinates": "geo:1,2" } },
    });
    write(node, "PUT", "round", ours.clone());
    delivers_all(node);
    assert_eq!(there.see(&there.find("Sports").unwrap()).starts, [hour(0, 0)].into());
    let id = there.find("Round").unwrap();
    let (theirs, value, privacy) = match there.service {
        Service::Google => ("colorId", json!("5"), "visibility"),
        Service::Microsoft => ("categories", json!(["Red"]), "sensitivity"),
    };
    there.ask("PATCH", &format!("/{id}"), &json!({ theirs: value })).unwrap();
    assert!(
        there.edit(&id, &Edit::Location("Yard".into()))
            && there.edit(&id, &Edit::Move(hour(1, 14)))
    );
    becomes(node, || starts_here(node, "round"), BTreeSet::from([hour(1, 14)]));
    ours["locations"]["hall"]["name"] = json!("Yard");
    for name in ["locations", "priority", "privacy"] {
        assert_eq!(event(node, "round")[name], ours[name]);
    }
    write(node, "PATCH", "round", json!({ "description": "Two\nlines" }));
    becomes(node, || there.see(&id).description.replace('\r', ""), "Two\nlines");
    let item = there.ask("GET", &format!("/{id}"), &Value::Null).unwrap();
    assert_eq!((&item[theirs], &item[privacy]), (&value, &json!("private")));

    assert!(there.edit(&id, &Edit::Delete));
    becomes(node, || event(node, "round")["status"].take(), "cancelled");
    for (status, count) in [("confirmed", 2), ("cancelled", 1)] {
        write(node, "PATCH", "round", json!({ "status": status }));
        becomes(node, || there.titles().len(), count);
    }
}

fn a_calendar_that_is_added_anew_gets_nothing_twice(node: &Node, there: &StandIn) {
    node.add("Ours", hour(0, 9), true);
    there.add("Theirs", hour(0, 9), true);
    becomes(node, || (node.titles().len(), there.titles().len()), (2, 2));
    node.call(&["system", "remove", &format!("{:?}", there.service)]).unwrap();
    there.add_to(node, &OFTEN).unwrap();
    assert!(node.edit(&node.find("Theirs").unwrap(), &Edit::Title("Both".into())));
    becomes(node, || there.find("Both").is_some(), true);
    delivers_all(node);
    assert_eq!((node.titles().len(), there.titles().len()), (2, 2));
}

pub(crate) fn starts_here(node: &Node, uid: &str) -> BTreeSet<Timestamp> {
    let years = (0..5).flat_map(|year| {
        let [from, to] = [year, year + 1].map(|it| day(360 * it - 1));
        let page = node
            .api()
            .get(&format!("/v1/events?expand=true&from={from}&to={to}&include_private=true"))
            .unwrap();
        page["occurrences"].as_array().unwrap().clone()
    });
    years.filter(|it| it["uid"] == uid).map(|it| moment(&text(&it["starts_at"]))).collect()
}

fn a_series_has_the_same_occurrences_whatever_is_done_to_it(node: &Node, there: &StandIn) {
    let both_have = |starts: &[(i64, i8)]| {
        let wanted: BTreeSet<Timestamp> = starts.iter().map(|it| hour(it.0, it.1)).collect();
        becomes(node, || starts_here(node, "Round"), wanted.clone());
        delivers_all(node);
        becomes(
            node,
            || there.titles().iter().map(|it| there.see(&it.0).starts).collect::<Vec<_>>(),
            [wanted],
        );
    };
    let change = |after: i64, patch: Value| {
        write(
            node,
            "PATCH",
            "Round",
            json!({ "recurrenceOverrides": { format!("{}T09:00:00", day(after)): patch } }),
        );
    };
    there.control(&json!({ "lose_answers": 1 })).unwrap();
    node.add("Round", hour(0, 9), true);
    change(1, json!({ "start": format!("{}T11:00:00", day(1)) }));
    change(2, json!({ "excluded": true }));
    both_have(&[(0, 9), (1, 11), (3, 9), (4, 9), (5, 9)]);

    let all = instances(there, &there.find("Round").unwrap());
    assert!(
        there.edit(&all[2].1, &Edit::Move(hour(3, 15))) && there.edit(&all[3].1, &Edit::Delete)
    );
    both_have(&[(0, 9), (1, 11), (3, 15), (5, 9)]);

    // Outlook drops all exceptions with that, and the write breaks off before they are back.
    there.control(&json!({ "lose_answers": 1 })).unwrap();
    write(
        node,
        "PATCH",
        "Round",
        json!({ "recurrenceRules": [{ "@type": "RecurrenceRule", "frequency": "daily", "count": 7 }] }),
    );
    both_have(&[(0, 9), (1, 11), (3, 15), (5, 9), (6, 9)]);

    // Undone.
    change(1, Value::Null);
    change(2, Value::Null);
    both_have(&[(0, 9), (1, 9), (2, 9), (3, 15), (5, 9), (6, 9)]);
}

/// The stand-ins expand them with code that is not ours. Each goes there, and a copy of what it became comes back.
fn rules_mean_the_same_days_on_both_sides(node: &Node, there: &StandIn) {
    let january = jiff::civil::date(day(0).year() + 1, 1, 1);
    let nth = |nth| january.nth_weekday_of_month(nth, Weekday::Tuesday).unwrap();
    let days = |names: &[&str]| {
        names.iter().map(|it| json!({ "@type": "NDay", "day": it })).collect::<Value>()
    };
    let tuesday = |nth: i8| json!([{ "@type": "NDay", "day": "tu", "nthOfPeriod": nth }]);
    let week = days(&["mo", "tu", "we", "th", "fr", "sa", "su"]);
    let rules = [
        (
            nth(1),
            json!({ "frequency": "daily", "interval": 7, "until": format!("{}T08:00:00", nth(4)) }),
        ),
        (nth(1), json!({ "frequency": "daily", "byDay": days(&["tu", "fr"]), "count": 4 })),
        (
            nth(1),
            json!({ "frequency": "weekly", "interval": 2, "byDay": days(&["su", "tu"]), "count": 5 }),
        ),
        (january, json!({ "frequency": "monthly", "interval": 3, "count": 3 })),
        (
            january.last_of_month(),
            json!({ "frequency": "monthly", "byMonthDay": [-1], "count": 4 }),
        ),
        (nth(-1), json!({ "frequency": "monthly", "byDay": tuesday(-1), "count": 4 })),
        (
            january,
            json!({ "frequency": "monthly", "byDay": week, "bySetPosition": [1], "count": 3 }),
        ),
        (january.last_of_month(), json!({ "frequency": "yearly", "count": 3 })),
        (
            nth(2),
            json!({ "frequency": "yearly", "byMonth": ["1"], "byDay": tuesday(2), "count": 3 }),
        ),
    ];
    let add = |uid: &str, first, rule: &Value| {
        let start = format!("{first}T19:00:00");
        let event = json!({ "title": uid, "start": start, "timeZone": "America/Denver", "duration": "PT1H", "recurrenceRules": [rule] });
        write(node, "PUT", uid, event);
    };
    for (at, (first, rule)) in rules.iter().enumerate() {
        add(&format!("R{at}"), *first, rule);
        delivers_all(node);
        let id = there.find(&format!("R{at}")).unwrap();
        assert_eq!(there.see(&id).starts, starts_here(node, &format!("R{at}")), "{rule}");
        let mut recurrence =
            there.ask("GET", &format!("/{id}"), &Value::Null).unwrap()["recurrence"].take();
        let (title, zone) = match there.service {
            Service::Google => ("summary", "America/Denver"),
            Service::Microsoft => ("subject", "Mountain Standard Time"),
        };
        if let Some(range) = recurrence.get_mut("range") {
            range["recurrenceTimeZone"] = json!(zone);
        }
        let [start, end] = [19, 20]
            .map(|it| json!({ "dateTime": format!("{first}T{it}:00:00"), "timeZone": zone }));
        there.ask("POST", "", &json!({ title: format!("C{at}"), "start": start, "end": end, "recurrence": recurrence })).unwrap();
    }
    becomes(node, || node.titles().len(), 2 * rules.len());
    for (at, (_, rule)) in rules.iter().enumerate() {
        let [ours, copy] =
            ["R", "C"].map(|it| starts_here(node, &node.find(&format!("{it}{at}")).unwrap()));
        assert!(ours == copy && ours.len() > 2, "{rule}: {ours:?}, {copy:?}");
    }
    if there.service == Service::Microsoft {
        add("Twice", january, &json!({ "frequency": "monthly", "byMonthDay": [1, 15] }));
        becomes(
            node,
            || {
                node.call(&["system", "deliveries"])
                    .unwrap()
                    .contains("does not support its recurrence rule")
            },
            true,
        );
    }
}

fn a_policy_makes_nobody_busy(node: &Node, there: &StandIn) {
    node.api().publish("YSP", &day(0).to_string(), "Sports").unwrap();
    delivers_all(node);
    let id = there.find("Sports").unwrap();
    let (name, free) = match there.service {
        Service::Google => ("transparency", "transparent"),
        Service::Microsoft => ("showAs", "free"),
    };
    assert_eq!(there.ask("GET", &format!("/{id}"), &Value::Null).unwrap()[name], free);
    // It is not stored, or it would be a change to the policy.
    assert!(there.edit(&id, &Edit::Title("Games".into())));
    becomes(node, || event(node, "policy-YSP")["title"].take(), "Games");
    assert_eq!(event(node, "policy-YSP")["freeBusyStatus"], Value::Null);
}

fn changed_days_follow_a_new_time(node: &Node, there: &StandIn) {
    node.add("Round", hour(0, 9), true);
    let at = |after: i64, hour: i8| day(after).at(hour, 0, 0, 0).to_string();
    let days = json!({ at(1, 9): { "start": at(1, 15) }, at(2, 9): { "description": "Agenda" } });
    write(node, "PATCH", "Round", json!({ "recurrenceOverrides": days }));
    delivers_all(node);
    assert!(node.edit("Round", &Edit::Move(hour(0, 10))));
    delivers_all(node);
    let wanted = (0..6).map(|after| hour(after, if after == 1 { 15 } else { 10 }));
    let (starts, ids): (Vec<_>, Vec<_>) =
        instances(there, &there.find("Round").unwrap()).into_iter().unzip();
    assert_eq!(starts, Vec::from_iter(wanted));
    assert_eq!(starts_here(node, "Round"), BTreeSet::from_iter(starts));
    assert_eq!(there.see(&ids[2]).description, "Agenda");
}

/// Graph starts a series on the first day that fits its pattern: see `days` in `microsoft_time.py`.
#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn outlook_has_the_same_dates_as_fasti_or_the_delivery_says_why_not() {
    tell(Service::Microsoft, |node, there| {
        let monday = day(0).nth_weekday(1, Weekday::Monday).unwrap();
        let first = monday.last_of_month().tomorrow().unwrap();
        let second_monday = first.nth_weekday_of_month(2, Weekday::Monday).unwrap();
        let rules = [
            (monday, json!({ "frequency": "weekly", "interval": 2, "byDay": [{ "day": "mo" }] })),
            (monday, json!({ "frequency": "daily", "byDay": [{ "day": "mo" }, { "day": "fr" }] })),
            (first, json!({ "frequency": "monthly", "byMonthDay": [1] })),
            (
                second_monday,
                json!({ "frequency": "monthly", "byDay": [{ "day": "mo", "nthOfPeriod": 2 }] }),
            ),
        ];
        for (number, (start, mut rule)) in rules.into_iter().enumerate() {
            let uid = format!("R{number}");
            rule["count"] = json!(4);
            let at = |day: jiff::civil::Date| format!("{day}T09:00:00");
            let series = json!({
                "title": uid, "start": at(start.tomorrow().unwrap()), "timeZone": "Etc/UTC",
                "duration": "PT1H", "recurrenceRules": [rule],
            });
            write(node, "PUT", &uid, series);
            let errors = || node.call(&["system", "deliveries"]).unwrap();
            becomes(node, || errors().contains("Outlook would show other dates"), true);
            assert_eq!(there.find(&uid), None);
            write(node, "PATCH", &uid, json!({ "start": at(start) }));
            delivers_all(node);
            assert_eq!(there.see(&there.find(&uid).unwrap()).starts, starts_here(node, &uid));
        }
    });
}
