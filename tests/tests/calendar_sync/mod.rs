//! Sync between real nodes and the offices' own calendars: CalDAV servers, Google, Microsoft 365 and published feeds.
#![allow(missing_docs, clippy::unwrap_used)]

/// Runs each of these functions as two tests, one for each service.
macro_rules! for_both_services {
    ($($test:ident)*) => {$(
        mod $test {
            #[test]
            #[ignore = "needs packages from PyPI: .ci/test has them"]
            fn google() {
                super::$test(fasti_tests::Service::Google);
            }

            #[test]
            #[ignore = "needs packages from PyPI: .ci/test has them"]
            fn microsoft() {
                super::$test(fasti_tests::Service::Microsoft);
            }
        }
    )*};
}

mod caldav_meetings;
mod echoes;
mod formatting;
mod homes;
mod mail;
mod meeting_model;
mod meeting_rooms;
mod meetings;
mod model;
mod moves;
mod office_zone;
mod one_way;
mod originals;
mod partial_copies;
mod policy_meetings;
mod published;
mod reading_office;
mod room_zones;
mod rooms;
mod services;
mod shared_meeting;
mod sides;
mod users_and_rooms;

use std::fmt::Debug;
use std::path::Path;

use fasti_tests::{Node, wait_for};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Value, json};

pub(crate) const OFTEN: [&str; 2] = ["--option", "look_every_s=1"];

fn tmp() -> &'static Path {
    Path::new(env!("CARGO_TARGET_TMPDIR"))
}

/// So many days after a day that lies ahead: Microsoft tells of changes around today, and rooms are booked for what is to come.
fn day(after: i64) -> Date {
    static TODAY: std::sync::OnceLock<Date> = std::sync::OnceLock::new();
    *TODAY.get_or_init(|| TimeZone::UTC.to_datetime(Timestamp::now()).date()) + (30 + after).days()
}

fn event(node: &Node, uid: &str) -> Value {
    node.api().event(uid).unwrap().unwrap_or_default()
}

fn write(node: &Node, method: &str, uid: &str, body: Value) {
    node.api().send(method, &format!("/v1/events/{uid}"), &body).unwrap();
}

fn conflicts(node: &Node) -> Vec<Value> {
    node.api().get("/v1/conflicts").unwrap()["conflicts"].as_array().unwrap().clone()
}

/// Waits until something is so; else says what it is, and how a node's systems fare.
#[track_caller]
fn becomes<T: PartialEq<U> + Debug, U: Debug>(node: &Node, look: impl Fn() -> T, wanted: U) {
    let is_so = || {
        // Servers in Python have no time for the node if they are asked without a pause.
        std::thread::sleep(std::time::Duration::from_millis(30));
        Ok(look() == wanted)
    };
    if wait_for("it", is_so).is_err() {
        let [all, owed] = ["list", "deliveries"].map(|it| node.call(&["system", it]).unwrap());
        panic!("expected {wanted:?}, found {:?}\n{all}\n{owed}", look());
    }
}

#[track_caller]
pub(crate) fn delivers_all(node: &Node) {
    let owed = || node.api().get("/v1/status").unwrap()["deliveries"].take();
    becomes(node, owed, json!({ "pending": 0, "dead": 0 }));
}

/// An event of an hour, as a calendar app writes it.
fn text_of(uid: &str, title: &str, start: Timestamp, lines: &str) -> String {
    let [start, end] =
        [start, start + 1.hour()].map(|it| it.strftime("%Y%m%dT%H%M%SZ").to_string());
    format!(
        "BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//A person//EN\nBEGIN:VEVENT\nUID:{uid}\nDTSTAMP:20260101T000000Z\n\
         DTSTART:{start}\nDTEND:{end}\nSUMMARY:{title}\n{lines}END:VEVENT\nEND:VCALENDAR\n"
    )
}

/// An hour in UTC, of [`day`].
fn hour(after: i64, hour: i8) -> Timestamp {
    TimeZone::UTC.to_timestamp(day(after).at(hour, 0, 0, 0)).unwrap()
}

/// A list of events, including those that are private to a user or a calendar.
fn list_with_private(node: &Node, query: &str) -> Value {
    let path = format!("/v1/events?{query}");
    // Releases up to 0.8 list them by default, and refuse the parameter.
    let with_private = node.api().get(&format!("{path}&include_private=true"));
    with_private.or_else(|_| node.api().get(&path)).unwrap()
}
