//! The work on a series is linear in its changed occurrences. The tests count allocated bytes, which do not depend on the
//! machine's load. They are unit tests because the counter replaces the allocator.

use std::fmt::Write as _;
use std::sync::Arc;

use jiff::ToSpan as _;
use jiff::civil::{DateTime, date};
use serde_json::json;

use crate::merge::{Incoming, merge};
use crate::{Object, Series, ical};

const FEW: i64 = 20;
const MANY: i64 = 10 * FEW;

const SERIES: &str = "BEGIN:VEVENT\r\nUID:daily\r\nDTSTART:20270101T090000Z\r\nDURATION:PT1H\r\n\
                      RRULE:FREQ=DAILY\r\nSUMMARY:Standup\r\nX-TEAM:Claims\r\nEND:VEVENT\r\n";

fn recurrence_id(day: i64) -> DateTime {
    date(2027, 1, 1).at(9, 0, 0, 0) + day.days()
}

/// A file with `main`, and occurrences that each have a later time, a title and an app's own line.
fn file(main: &str, changed: i64, title: &str) -> String {
    let mut text = format!("BEGIN:VCALENDAR\r\n{main}");
    for number in 0..changed {
        let day = recurrence_id(number).strftime("%Y%m%d");
        write!(
            text,
            "BEGIN:VEVENT\r\nUID:daily\r\nRECURRENCE-ID:{day}T090000Z\r\nDTSTART:{day}T100000Z\r\n\
             DURATION:PT1H\r\nSUMMARY:{title} {number}\r\nX-TOPIC:{number}\r\nEND:VEVENT\r\n"
        )
        .unwrap();
    }
    text + "END:VCALENDAR\r\n"
}

fn read(file: &str) -> Object {
    ical::read(file.as_bytes()).events.remove(0).1
}

fn incoming(file: &str) -> Incoming {
    Incoming { event: Arc::new(read(file)), method: None, modified: None }
}

/// The series as an import stores it.
fn imported(changed: i64) -> Object {
    merge(None, &incoming(&file(SERIES, changed, "Topic")), false).event.unwrap()
}

/// `prepare` gets the number of changed occurrences, and its result goes to `work`, which is measured.
#[track_caller]
fn assert_linear<T>(prepare: impl Fn(i64) -> T, work: impl Fn(&T)) {
    let [few, many] = [FEW, MANY].map(|changed| {
        let input = prepare(changed);
        allocation_counter::measure(|| work(&input)).bytes_total
    });
    // Lists and maps double their capacity, so ten times the items can take up to 16 times the bytes.
    assert!(many < 16 * few, "{few} bytes for {FEW} occurrences, and {many} for {MANY}");
}

#[test]
fn reading_a_series_is_linear() {
    assert_linear(|changed| file(SERIES, changed, "Topic"), |file| drop(read(file)));
}

#[test]
fn writing_a_series_is_linear() {
    assert_linear(imported, |event| drop(ical::write(std::slice::from_ref(event))));
}

#[test]
fn listing_a_series_occurrences_is_linear() {
    assert_linear(
        |changed| (changed, Arc::new(imported(changed))),
        |(changed, event)| {
            let series = Series::new(Arc::clone(event)).unwrap();
            for day in 0..*changed {
                assert_eq!(series.instance(recurrence_id(day))["title"], format!("Topic {day}"));
            }
        },
    );
}

#[test]
fn importing_changed_occurrences_is_linear_with_and_without_their_series() {
    for main in [SERIES, ""] {
        assert_linear(
            |changed| (imported(changed), incoming(&file(main, changed, "Budget"))),
            |(stored, update)| {
                let merged = merge(Some(stored), update, true).event.unwrap();
                assert_eq!(
                    merged["recurrenceOverrides"]["2027-01-03T09:00:00"]["title"],
                    "Budget 2"
                );
            },
        );
    }
}

#[test]
fn an_occurrence_has_only_its_own_lines_and_those_of_its_series() {
    let [of_few, of_many] = [FEW, MANY].map(|changed| {
        Series::new(Arc::new(imported(changed))).unwrap().instance(recurrence_id(2))
    });
    assert_eq!(of_few, of_many);

    let lines = &of_many[ical::KEPT];
    assert_eq!(lines["#X-TEAM"][0], json!(["X-TEAM:Claims"]));
    assert_eq!(lines["2027-01-03T09:00:00#X-TOPIC"][0], json!(["X-TOPIC:2"]));
}
