//! Events that nobody means: they must not panic, hang or take memory without bound.

#![allow(clippy::unwrap_used)]

use crate::rng;

use std::sync::Arc;
use std::time::{Duration, Instant};

use fasti_calendar::{Agenda, Rule, Series, Zone, ical, split};
use jiff::Timestamp;
use jiff::civil::DateTime;
use serde_json::{Map, Value, json};

use rng::Rng;

const EVENTS: usize = 1_200;
const SEED: u64 = 8984;

/// Far more than any one takes, also on a busy machine.
const PATIENCE: Duration = Duration::from_secs(10);

fn number(rng: &mut Rng) -> Value {
    match rng.between(0, 5) {
        0 => rng
            .pick(&[json!(i64::MIN), json!(i64::MAX), json!(u64::MAX), json!(0), json!(0.5)])
            .clone(),
        1 => rng.between(-400, 400).into(),
        _ => rng.between(1, 31).into(),
    }
}

fn time(rng: &mut Rng) -> Value {
    json!(*rng.pick(&[
        "2024-02-29T00:00:00",
        "2024-03-10T02:30:00",
        "0000-01-01T00:00:00",
        "9999-12-31T23:59:59",
        "2024-01-01T00:00:00.999999999",
        "2024-12-31T23:59:60",
        "2024-13-01T00:00:00",
        "2024-01-01",
        "",
        "2024-01-01T00:00:00Z",
        "\u{e9}024-01-01T00:00:00",
        "-001-01-01T00:00:00",
    ]))
}

fn anything(rng: &mut Rng) -> Value {
    match rng.between(0, 6) {
        0 => Value::Null,
        1 => true.into(),
        2 => number(rng),
        3 => time(rng),
        4 => json!([]),
        5 => json!({ "a": {} }),
        _ => json!([number(rng), time(rng)]),
    }
}

fn list(rng: &mut Rng, one: impl Fn(&mut Rng) -> Value) -> Value {
    (0..rng.between(1, 6)).map(|_| one(rng)).collect::<Vec<_>>().into()
}

fn rule(rng: &mut Rng) -> Value {
    let frequencies = ["yearly", "monthly", "weekly", "daily", "hourly", "minutely", "secondly"];
    let mut rule = json!({ "frequency": *rng.pick(&frequencies) });
    for name in
        ["byMonthDay", "byYearDay", "byWeekNo", "byHour", "byMinute", "bySecond", "bySetPosition"]
    {
        if rng.chance(20) {
            let small = |rng: &mut Rng| rng.between(1, 23).into();
            rule[name] = if rng.chance(90) { list(rng, small) } else { list(rng, number) };
        }
    }
    if rng.chance(30) {
        rule["byMonth"] = list(rng, |rng| rng.between(1, 12).to_string().into());
    }
    if rng.chance(30) {
        rule["byDay"] = list(rng, |rng| json!({ "day": *rng.pick(&["mo", "sa", "su"]) }));
    }
    for (name, percent) in [("interval", 40), ("count", 30)] {
        if rng.chance(percent) {
            rule[name] = if rng.chance(80) { rng.between(1, 5000).into() } else { number(rng) };
        }
    }
    if rng.chance(10) {
        rule["until"] = time(rng);
    }
    if rng.chance(20) {
        rule["skip"] = (*rng.pick(&["omit", "backward", "forward", "sideways"])).into();
    }
    if rng.chance(5) {
        rule[*rng.pick(&["byDay", "byMonth", "firstDayOfWeek", "rscale", "@type"])] = anything(rng);
    }
    rule
}

fn event(rng: &mut Rng) -> Map<String, Value> {
    let mut event = Map::new();
    let mut set = |name: &str, value: Value| drop(event.insert(name.into(), value));
    set("start", if rng.chance(70) { "2024-02-29T10:00:00".into() } else { time(rng) });
    set("@type", (*rng.pick(&["Event", "Task"])).into());
    set(
        "duration",
        (*rng.pick(&[
            "PT1H",
            "P1D",
            "P9999999D",
            "PT99999999999999999999H",
            "P1Y",
            "-P1D",
            "PT631107417600S",
            "",
        ]))
        .into(),
    );
    set(
        "timeZone",
        rng.pick(&[Value::Null, "America/New_York".into(), "/own".into(), json!(1)]).clone(),
    );
    if rng.chance(30) {
        set("due", time(rng));
    }
    for name in ["recurrenceRules", "excludedRecurrenceRules"] {
        if rng.chance(60) {
            set(name, if rng.chance(95) { list(rng, rule) } else { anything(rng) });
        }
    }
    if rng.chance(40) {
        let mut overrides = Map::new();
        for _ in 0..rng.between(1, 5) {
            let key = time(rng).as_str().unwrap_or_default().to_owned();
            let pointer =
                *rng.pick(&["start", "due", "duration", "timeZone", "excluded", "a/b", "~", ""]);
            overrides.insert(
                key,
                if rng.chance(90) { json!({ pointer: anything(rng) }) } else { anything(rng) },
            );
        }
        set("recurrenceOverrides", overrides.into());
    }
    let observance = |rng: &mut Rng| {
        json!([{
            "start": time(rng), "offsetFrom": *rng.pick(&["+0100", "-23:59:59", "+99", "+0é"]),
            "offsetTo": *rng.pick(&["+0200", "-0000", "+2359"]), "recurrenceRules": list(rng, rule),
        }])
    };
    set(
        "timeZones",
        json!({ "/own": { "standard": observance(rng), "daylight": observance(rng) } }),
    );
    event
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn events_that_nobody_means_end_in_time() {
    expand_hostile_events();
}

fn file(component: &str, lines: &str) -> String {
    format!(
        "BEGIN:VCALENDAR\r\nBEGIN:{component}\r\nUID:e1\r\n{lines}\r\nEND:{component}\r\nEND:VCALENDAR\r\n"
    )
}

#[test]
fn a_time_with_a_multibyte_character_is_reported() {
    let valid = "20270607T090000";
    for position in 0..valid.len() - 1 {
        // The length in bytes stays that of a valid time.
        let time = format!("{}é{}", &valid[..position], &valid[position + 2..]);
        let contents = ical::read(file("VEVENT", &format!("DTSTART:{time}")).as_bytes());
        assert!(!contents.problems.is_empty(), "{time}");
    }
}

#[test]
fn a_duration_whose_units_overflow_together_has_no_end() {
    let zone = Zone::iana("Europe/Berlin").unwrap();
    // Each unit is the largest that the parser accepts.
    for duration in ["P1043497W7304484D", "PT175307616H10518456960M631107417600S"] {
        let lines = format!("DTSTART;TZID=Europe/Berlin:20270607T090000\r\nDURATION:{duration}");
        let (_, task) = ical::read(file("VTODO", &lines).as_bytes()).events.remove(0);
        assert_eq!(task.get("due"), None);

        let (_, event) = ical::read(file("VEVENT", &lines).as_bytes()).events.remove(0);
        let written = ical::write(std::slice::from_ref(&event));
        assert!(written.contains(&format!("DURATION:{duration}")), "{written}");

        let series = Series::new(Arc::new(event)).unwrap();
        let found = series.occurrences(Timestamp::MIN..Timestamp::MAX, &zone, 50).occurrences;
        assert!(found.is_empty(), "{found:?}");
    }
}

#[test]
#[ignore = "benchmark"]
fn measure_time_to_expand_the_slowest_hostile_event() {
    let took = expand_hostile_events();
    println!("{took:?}");
    assert!(took < PATIENCE);
}

fn expand_hostile_events() -> Duration {
    let mut rng = Rng::new(SEED);
    let zone = Zone::iana("Europe/Berlin").unwrap();
    let at = |text: &str| -> Timestamp { text.parse().unwrap() };
    let ranges = [
        Timestamp::MIN..Timestamp::MAX,
        at("2024-02-01T00:00:00Z")..at("2024-04-01T00:00:00Z"),
        at("9999-12-30T00:00:00Z")..at("9999-12-30T20:00:00Z"),
        at("2025-01-01T00:00:00Z")..at("2024-01-01T00:00:00Z"),
    ];
    let mut agenda = Agenda::new(ranges[1].clone(), zone.clone(), 100);
    let mut slowest = Duration::ZERO;
    let mut found = 0;
    for n in 0..EVENTS {
        let event = event(&mut rng);
        let told = Value::from(event.clone()).to_string();
        let begin = Instant::now();
        // By itself, a rule that matches nothing is searched for until the year 9999.
        if let Some(Value::Array(rules)) = event.get("recurrenceRules")
            && n % 8 == 0
        {
            for rule in rules.iter().filter_map(|rule| Rule::from_json(rule, "").ok()) {
                let start: DateTime = "2024-02-29T10:00:00".parse().unwrap();
                found += rule.occurrences(start).take(50).count();
            }
        }
        let event = Arc::new(event);
        if let Ok(series) = Series::new(Arc::clone(&event)) {
            for range in &ranges {
                let items = series.occurrences(range.clone(), &zone, 50).occurrences;
                assert!(items.len() <= 50, "{told}");
                for item in &items {
                    assert!(item.starts_at <= item.ends_at, "{told}");
                    series.instance(item.recurrence_id);
                }
                if let Some(item) = items.get(2) {
                    let _ = split(&event, item.recurrence_id, "rest");
                }
            }
            agenda.add(&n.to_string(), &series);
        }
        let took = begin.elapsed();
        slowest = slowest.max(took);
    }
    let page = agenda.finish();
    assert!(page.items.len() <= 100);
    println!("{EVENTS} events, {found} occurrences of their rules; the slowest took {slowest:?}");
    slowest
}
