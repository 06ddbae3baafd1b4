//! Agreement with implementations that share nothing with ours, in Python: dateutil, the steps of
//! RFC 8984 followed to the letter, and recurring-ical-events. They are installed from the package index
//! into the target directory by the first test that needs them.

#![allow(clippy::unwrap_used)]

use crate::rng;

use std::collections::BTreeMap;
use std::sync::Arc;

use fasti_calendar::{Occurrence, Problem, Rule, Series, Zone};
use jiff::civil::{Date, DateTime, date};
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Map, Value, json};

use crate::oracle::ask;
use rng::Rng;

const ZONES: &[&str] = &[
    "America/New_York",
    "America/Denver",
    "Europe/Berlin",
    "Australia/Lord_Howe",
    "Asia/Kolkata",
    "America/St_Johns",
    "Pacific/Auckland",
    "Etc/UTC",
];

const WEEKDAYS: &[&str] = &["mo", "tu", "we", "th", "fr", "sa", "su"];

/// How many rules are compared, and under which seed.
const RULES: usize = 4_000;
const SEED: u64 = 5545;

/// Occurrences that are compared of each rule.
const MOST: usize = 40;

struct Case {
    start: DateTime,
    horizon: DateTime,
    rule: Map<String, Value>,
    zone: &'static str,
    days: i64,
    seconds: i64,
}

/// Shortly before the clocks change somewhere, half of the time: else any time of three decades.
fn start(rng: &mut Rng, frequency: &str) -> DateTime {
    let year = rng.between(1994, 2026) as i16;
    let anywhere = date(year, 1, 1).checked_add(rng.between(0, 364).days()).unwrap();
    let changes = [
        date(year, 3, 8),
        date(year, 3, 29),
        date(year, 4, 1),
        date(year, 10, 3),
        date(year, 10, 27),
        date(year, 11, 1),
    ];
    // dateutil searches for what never comes until the end of the year.
    let day: Date = match frequency {
        "secondly" => return date(year, 12, 31).at(23, *rng.pick(&[0, 1, 15]), 7, 0),
        "minutely" => date(year, 12, 29),
        _ if rng.chance(50) => anywhere,
        _ => *rng.pick(&changes),
    };
    let minute = *rng.pick(&[0, 0, 15, 30, 59]);
    day.at(*rng.pick(&[0, 1, 2, 2, 3, 9, 12, 23]), minute, *rng.pick(&[0, 0, 0, 7]), 0)
}

fn numbers(rng: &mut Rng, most: u64, mut one: impl FnMut(&mut Rng) -> i64) -> Value {
    let n = rng.between(1, most as i64);
    let mut numbers: Vec<i64> = (0..n).map(|_| one(rng)).filter(|n| *n != 0).collect();
    numbers.sort_unstable();
    numbers.dedup();
    if numbers.is_empty() { json!([1]) } else { json!(numbers) }
}

fn case(rng: &mut Rng) -> Case {
    let frequency = *rng.pick(&[
        "yearly", "yearly", "yearly", "monthly", "monthly", "monthly", "weekly", "weekly", "daily",
        "daily", "hourly", "minutely", "secondly",
    ]);
    let start = start(rng, frequency);
    let is_long = matches!(frequency, "yearly" | "monthly");
    let is_short = matches!(frequency, "hourly" | "minutely" | "secondly");
    let mut rule = Map::new();
    let mut set = |name: &str, value: Value| rule.insert(name.into(), value);
    set("@type", "RecurrenceRule".into());
    set("frequency", frequency.into());
    if rng.chance(50) {
        set("interval", rng.between(1, if is_short { 50 } else { 4 }).into());
    }
    if rng.chance(40) {
        set("firstDayOfWeek", (*rng.pick(WEEKDAYS)).into());
    }
    if is_long && rng.chance(20) {
        set("skip", (*rng.pick(&["omit", "backward", "forward"])).into());
    }
    if rng.chance(if is_short { 10 } else { 30 }) {
        let mut months: Vec<_> =
            (0..rng.between(1, 4)).map(|_| rng.between(1, 12).to_string()).collect();
        months.dedup();
        set("byMonth", json!(months));
    }
    if rng.chance(if frequency == "yearly" { 20 } else { 3 }) {
        set(
            "byWeekNo",
            numbers(rng, 4, |rng| *rng.pick(&[1, 1, 2, 20, 51, 52, 53, -1, -1, -2, -30])),
        );
    }
    if rng.chance(if frequency == "yearly" { 15 } else { 3 }) {
        set("byYearDay", numbers(rng, 6, |rng| rng.between(-366, 366)));
    }
    if rng.chance(if is_long { 35 } else { 10 }) {
        set(
            "byMonthDay",
            numbers(rng, 5, |rng| {
                if rng.chance(30) { *rng.pick(&[29, 30, 31, -1, 1]) } else { rng.between(-31, 31) }
            }),
        );
    }
    if rng.chance(if is_short { 20 } else { 45 }) {
        let with_nth = is_long && rng.chance(50);
        let days: Vec<Value> = (0..rng.between(1, 4))
            .map(|_| {
                let day = *rng.pick(WEEKDAYS);
                let far = frequency == "yearly" && rng.chance(30);
                let nth = if far {
                    rng.between(-53, 53)
                } else {
                    *rng.pick(&[1, 2, 3, 4, 5, -1, -2, -5])
                };
                if with_nth && nth != 0 && rng.chance(80) {
                    json!({ "@type": "NDay", "day": day, "nthOfPeriod": nth })
                } else {
                    json!({ "@type": "NDay", "day": day })
                }
            })
            .collect();
        set("byDay", json!(days));
    }
    let times = if is_short { 35 } else { 15 };
    if rng.chance(times) {
        let mut hours: Vec<i64> = (0..rng.between(1, 8)).map(|_| rng.between(0, 23)).collect();
        if frequency == "secondly" || frequency == "minutely" {
            hours.push(start.hour().into());
        }
        hours.sort_unstable();
        hours.dedup();
        set("byHour", json!(hours));
    }
    for name in ["byMinute", "bySecond"] {
        if rng.chance(times) {
            let mut values: Vec<i64> = (0..rng.between(1, 4)).map(|_| rng.between(0, 59)).collect();
            values.sort_unstable();
            values.dedup();
            set(name, json!(values));
        }
    }
    if rng.chance(25) {
        set("bySetPosition", numbers(rng, 3, |rng| *rng.pick(&[1, 2, 3, -1, -2, -3, 10, -10])));
    }
    const DAY: i64 = 24 * 60;
    let minutes = match frequency {
        "yearly" => 26 * 365 * DAY,
        "monthly" => 12 * 365 * DAY,
        "weekly" => 6 * 365 * DAY,
        "daily" => 3 * 365 * DAY,
        "hourly" => 300 * DAY,
        "minutely" => 2 * DAY,
        _ => 40,
    };
    let horizon = start.checked_add(minutes.minutes()).unwrap();
    match rng.between(0, 3) {
        0 => drop(set("count", rng.between(1, 30).into())),
        1 => {
            let step = if rng.chance(50) { DAY } else { 60 };
            let until = (rng.between(0, minutes) / step * step).minutes();
            set("until", start.checked_add(until).unwrap().to_string().into());
        }
        _ => {}
    }
    let zone = *rng.pick(ZONES);
    Case {
        start,
        horizon,
        rule,
        zone,
        days: *rng.pick(&[0, 0, 1, 1, 3]),
        seconds: *rng.pick(&[0, 3600, 86_400, 5400]),
    }
}

/// Ours: what an event with this rule has, as [local time, start, end].
fn ours(case: &Case) -> Vec<Value> {
    let event = json!({
        "@type": "Event", "start": case.start.to_string(), "timeZone": case.zone,
        "duration": format!("P{}DT{}S", case.days, case.seconds),
        "recurrenceRules": [case.rule],
    });
    let series = Series::new(Arc::new(event.as_object().cloned().unwrap())).unwrap();
    // A rule that matches nothing never reaches its count, which is a problem and no other end.
    let is_sound = |problem: &Problem| matches!(problem, Problem::LongCount { .. });
    assert!(series.problems().iter().all(is_sound), "{:?}", series.problems());
    let utc = Zone::utc();
    let end = Zone::iana(case.zone).unwrap().to_timestamp(case.horizon).unwrap();
    let found =
        series.occurrences(Timestamp::MIN..end.checked_add(24.hours()).unwrap(), &utc, MOST);
    let mut found: Vec<_> = found.occurrences;
    check_later_range(&series, &found);
    found.sort_by_key(|item| item.recurrence_id);
    found
        .iter()
        .filter(|item| item.recurrence_id <= case.horizon)
        .map(|item| {
            json!([
                item.recurrence_id.to_string(),
                item.starts_at.as_second(),
                item.ends_at.as_second()
            ])
        })
        .collect()
}

/// From the middle on there must be the same, though it is found by jumping there.
fn check_later_range(series: &Series, all: &[Occurrence]) {
    let (Some(middle), Some(last)) = (all.get(all.len() / 2), all.last()) else { return };
    let range = middle.starts_at..last.starts_at;
    let told = |item: &Occurrence| (item.recurrence_id, item.starts_at, item.ends_at);
    let wanted: Vec<_> = all
        .iter()
        .filter(|item| item.starts_at < range.end)
        .filter(|item| item.starts_at >= range.start || item.ends_at > range.start)
        .map(told)
        .collect();
    let found = series.occurrences(range, &Zone::utc(), 1000).occurrences;
    assert_eq!(found.iter().map(told).collect::<Vec<_>>(), wanted, "{:?}", series.event());
}

#[test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
fn rules_mean_what_dateutil_and_the_letter_of_the_rfc_say() {
    compare_rules(RULES / 4);
}

#[test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
fn thousands_of_rules_agree() {
    compare_rules(RULES);
}

fn compare_rules(count: usize) {
    let mut rng = Rng::new(SEED);
    let cases: Vec<Case> = (0..count).map(|_| case(&mut rng)).collect();
    let lines = cases.iter().map(|case| {
        json!({
            "start": case.start.to_string(), "horizon": case.horizon.to_string(), "rule": case.rule,
            "zone": case.zone, "days": case.days, "seconds": case.seconds, "most": MOST,
        })
    });
    let answers = ask("rules.py", lines);
    let mut wrong = Vec::new();
    let mut tally: BTreeMap<&str, usize> = BTreeMap::new();
    for (case, answer) in cases.iter().zip(&answers) {
        let ours = ours(case);
        *tally.entry("occurrences").or_default() += ours.len();
        for oracle in ["literal", "dateutil"] {
            let Some(theirs) = answer[oracle].as_array() else { continue };
            *tally.entry(oracle).or_default() += 1;
            if *theirs != ours {
                let at = ours.iter().zip(theirs).take_while(|(a, b)| a == b).count();
                wrong.push(format!(
                    "{} in {} with {}\n  differs from {oracle} at {at} of {} and {}: ours {:?}, theirs {:?}",
                    case.start, case.zone, Value::from(case.rule.clone()),
                    ours.len(), theirs.len(), ours.get(at), theirs.get(at),
                ));
            }
        }
    }
    println!("compared: {tally:?}");
    // What dateutil has no answer for is told in its script, and is not much.
    assert!(tally["literal"] == count && tally["dateutil"] > count * 85 / 100, "{tally:?}");
    assert!(
        wrong.is_empty(),
        "{} differ:\n{}",
        wrong.len(),
        wrong[..wrong.len().min(15)].join("\n")
    );
}

/// How many events are compared.
const EVENTS: usize = 3_000;

/// An event with exclusions, additions and changed occurrences, as JSCalendar and as iCalendar.
fn event_twice(rng: &mut Rng) -> (Value, String) {
    let zone = *rng.pick(ZONES);
    // An hour is never where the clocks change: Python adds it on the local clock, and we exactly.
    let (duration, hour) = match rng.chance(50) {
        true => ("P1D", rng.between(0, 23)),
        false => ("PT1H", rng.between(9, 20)),
    };
    let start =
        date(rng.between(2000, 2025) as i16, rng.between(1, 12) as i8, rng.between(1, 28) as i8)
            .at(hour as i8, *rng.pick(&[0, 30]), 0, 0);
    let (frequency, interval, count) =
        (*rng.pick(&["daily", "weekly", "monthly"]), rng.between(1, 3), rng.between(2, 40));
    let mut event = json!({
        "@type": "Event", "start": start.to_string(), "timeZone": zone, "duration": duration, "title": "all",
        "recurrenceRules": [{ "frequency": frequency, "interval": interval, "count": count }],
    });
    let rule = Rule::from_json(&event["recurrenceRules"][0], "").unwrap();
    let ids: Vec<DateTime> = rule.occurrences(start).collect();

    let local = |at: DateTime| at.strftime("%Y%m%dT%H%M%S").to_string();
    let part = |more: &str, at: DateTime, title: &str| {
        format!(
            "BEGIN:VEVENT\r\nUID:a\r\nDTSTAMP:20000101T000000Z\r\nSUMMARY:{title}\r\n\
             DTSTART;TZID={zone}:{}\r\nDURATION:{duration}\r\n{more}END:VEVENT\r\n",
            local(at)
        )
    };
    let mut lines =
        format!("RRULE:FREQ={};INTERVAL={interval};COUNT={count}\r\n", frequency.to_uppercase());
    let mut changed = String::new();
    let mut overrides = Map::new();
    for _ in 0..rng.between(0, 6) {
        let id = *rng.pick(&ids);
        // Also the same time again, or the place of another.
        let other = id.checked_add((rng.between(-40, 40) * 12).hours()).unwrap();
        if overrides.contains_key(&id.to_string()) || overrides.contains_key(&other.to_string()) {
            continue;
        }
        match rng.between(0, 3) {
            0 => {
                lines += &format!("EXDATE;TZID={zone}:{}\r\n", local(id));
                overrides.insert(id.to_string(), json!({ "excluded": true }));
            }
            1 if !ids.contains(&other) && (9..21).contains(&other.hour()) => {
                lines += &format!("RDATE;TZID={zone}:{}\r\n", local(other));
                overrides.insert(other.to_string(), json!({}));
            }
            2 if (9..21).contains(&other.hour()) => {
                let recurrence_id = format!("RECURRENCE-ID;TZID={zone}:{}\r\n", local(id));
                changed += &part(&recurrence_id, other, "one");
                let patch = json!({ "start": other.to_string(), "title": "one" });
                overrides.insert(id.to_string(), patch);
            }
            3 if (9..21).contains(&other.hour()) => {
                let range =
                    format!("RECURRENCE-ID;RANGE=THISANDFUTURE;TZID={zone}:{}\r\n", local(id));
                let title = format!("from {id} on");
                changed += &part(&range, other, &title);
                let patch = json!({
                    "start": other.to_string(), "title": title, "fasti:range": "thisAndFuture",
                });
                overrides.insert(id.to_string(), patch);
            }
            _ => {}
        }
    }
    event["recurrenceOverrides"] = overrides.into();
    let whole = part(&lines, start, "all");
    let ics = format!(
        "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:-//a//b//EN\r\n{whole}{changed}END:VCALENDAR\r\n"
    );
    (event, ics)
}

#[test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
fn events_have_what_recurring_ical_events_finds_in_them() {
    let mut rng = Rng::new(SEED);
    let cases: Vec<_> = (0..EVENTS)
        .map(|_| {
            let (event, ics) = event_twice(&mut rng);
            let series = Series::new(Arc::new(event.as_object().cloned().unwrap())).unwrap();
            assert_eq!(series.problems(), &[]);
            let start: DateTime = event["start"].as_str().unwrap().parse().unwrap();
            let from = Zone::utc().to_timestamp(start).unwrap();
            let from = from.checked_add((rng.between(-500, 2000)).hours()).unwrap();
            let to = from.checked_add(rng.between(1, 2000).hours()).unwrap();
            (series, ics, from..to)
        })
        .collect();
    let lines = cases.iter().map(|(_, ics, range)| {
        json!({ "ics": ics, "from": range.start.to_string(), "to": range.end.to_string() })
    });
    let answers = ask("events.py", lines);
    let mut occurrences = 0;
    for ((series, ics, range), theirs) in cases.iter().zip(&answers) {
        let found = series.occurrences(range.clone(), &Zone::utc(), 10_000);
        let mut ours: Vec<_> = found
            .occurrences
            .iter()
            .map(|item| {
                let title =
                    series.instance(item.recurrence_id)["title"].as_str().unwrap().to_owned();
                (item.starts_at.as_second(), item.ends_at.as_second(), title)
            })
            .collect();
        ours.sort();
        occurrences += ours.len();
        assert_eq!(json!(ours), *theirs, "{} to {} of {ics}", range.start, range.end);
    }
    println!("compared: {EVENTS} events with {occurrences} occurrences");
}

#[test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
fn every_exported_zone_has_the_offsets_of_zoneinfo() {
    let event = |zone: &str, year: i16| {
        let start = format!("{year}-02-01T09:00:00");
        let event = json!({ "@type": "Event", "uid": start, "start": start, "timeZone": zone });
        event.as_object().cloned().unwrap()
    };
    let mut cases = Vec::new();
    for name in jiff::tz::TimeZoneDatabase::bundled().available() {
        let zone = name.as_str();
        let alone = fasti_calendar::ical::write(&[event(zone, 2027)]);
        cases.push(json!({ "zone": zone, "ics": alone, "from": 2027, "to": 2058 }));

        // A feed defines each zone once, before it knows of its older events.
        let mut feed = String::new();
        let mut writer = fasti_calendar::ical::Writer::begin(&[], &mut feed);
        writer.add(&event(zone, 2027), &mut feed);
        writer.add(&event(zone, 1975), &mut feed);
        writer.end(&mut feed);
        cases.push(json!({ "zone": zone, "ics": feed, "from": 1975, "to": 2030 }));
    }
    assert!(cases.len() > 1000);

    // Rules go on after the years from which they were derived.
    for zone in ["America/Denver", "Asia/Jerusalem", "America/Santiago", "Africa/Cairo"] {
        let ics = fasti_calendar::ical::write(&[event(zone, 1955)]);
        cases.push(json!({ "zone": zone, "ics": ics, "from": 1955, "to": 2150 }));
    }

    let answers = crate::oracle::ask("zones.py", cases.iter().cloned());
    let wrong: Vec<String> = (cases.iter().zip(answers))
        .filter(|(_, times)| *times != json!([]))
        .map(|(case, times)| format!("{} from {}: {times}", case["zone"], case["from"]))
        .collect();
    assert!(wrong.is_empty(), "{} definitions differ:\n{}", wrong.len(), wrong.join("\n"));
}
