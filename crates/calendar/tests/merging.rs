//! Importing an event again, and the scheduling messages of RFC 5546.

use fasti_calendar::ical::{self, ReadOptions};
use fasti_calendar::merge::{Incoming, Merged, Note, is_unrelated, merge};
use fasti_calendar::{Object, Series};
use serde_json::{Value, json};

use crate::dialects::{calendar, starts};

/// Three Mondays at 07:00 UTC.
const SERIES: &str = "DTSTAMP:20270101T000000Z\nSUMMARY:Hearing\nLOCATION:Hall\nATTENDEE:mailto:b@example.org\n\
                      DTSTART;TZID=Europe/Berlin:20270607T090000\nRRULE:FREQ=WEEKLY;COUNT=3";
const SECOND: &str = "RECURRENCE-ID:20270614T070000Z";

fn incoming(method: &str, events: &[&str]) -> Incoming {
    let (file, mut found) = (calendar(&format!("METHOD:{method}"), events), None);
    let options = ReadOptions { messages: true, ..ReadOptions::default() };
    let report = ical::read_entries(&ical::parse(file.as_bytes()).0, &options, |entry| {
        found
            .replace(Incoming {
                event: entry.event.into(),
                method: entry.method,
                modified: entry.modified,
            })
            .is_none()
    });
    assert_eq!(report.problems, []);
    found.unwrap()
}

/// The series, last written on 1 February.
fn stored() -> Object {
    let mut event = merge(None, &incoming("PUBLISH", &[SERIES]), false).event.unwrap();
    event.insert("updated".into(), json!("2027-02-01T00:00:00Z"));
    event
}

fn apply(event: &mut Object, method: &str, lines: &str) -> Vec<Note> {
    let Merged { event: merged, notes } = merge(Some(event), &incoming(method, &[lines]), false);
    *event = merged.unwrap_or_else(|| event.clone());
    notes
}

fn moved(sequence: u8, day: u8) -> String {
    format!("{SECOND}\nSEQUENCE:{sequence}\nDTSTART:202706{day}T070000Z")
}

#[test]
fn messages_about_one_occurrence_apply_in_the_order_of_their_sequences() {
    let mut event = stored();
    assert_eq!(apply(&mut event, "REQUEST", &moved(2, 16)), []);
    assert_eq!(
        apply(&mut event, "REQUEST", &moved(1, 15)),
        [Note::Outdated { found: 1, stored: 2 }]
    );
    apply(&mut event, "PUBLISH", SERIES);
    assert_eq!(starts(&event), "06-07 07:00, 06-16 07:00, 06-21 07:00");
    assert_eq!(apply(&mut event, "CANCEL", "RECURRENCE-ID;VALUE=DATE:20270614\nSEQUENCE:4"), []);
    assert_eq!(
        apply(&mut event, "REQUEST", &moved(3, 17)),
        [Note::Outdated { found: 3, stored: 4 }]
    );
    assert_eq!(starts(&event), "06-07 07:00, 06-21 07:00");
    assert_eq!(apply(&mut event, "REQUEST", &format!("{SERIES}\nSEQUENCE:5")), []);
    assert_eq!(starts(&event), "06-07 07:00, 06-14 07:00, 06-21 07:00");
}

#[test]
fn a_message_can_add_an_occurrence_or_cancel_all_that_follow() {
    let mut event = stored();
    apply(&mut event, "ADD", "SEQUENCE:1\nDTSTART:20270610T120000Z");
    apply(
        &mut event,
        "REQUEST",
        "RECURRENCE-ID:20270621T070000Z\nSEQUENCE:1\nDTSTART:20270622T070000Z",
    );
    assert_eq!(starts(&event), "06-07 07:00, 06-10 12:00, 06-14 07:00, 06-22 07:00");
    apply(&mut event, "CANCEL", "RECURRENCE-ID;RANGE=THISANDFUTURE:20270614T070000Z\nSEQUENCE:2");
    assert_eq!(starts(&event), "06-07 07:00, 06-10 12:00");
}

#[test]
fn messages_that_do_not_apply_change_nothing_and_say_so() {
    let mut event = stored();
    assert_eq!(
        apply(&mut event, "COUNTER", "DTSTART:20270608T070000Z"),
        [Note::Unsupported("COUNTER".into())]
    );
    assert_eq!(
        apply(&mut event, "CANCEL", "RECURRENCE-ID:20270615T070000Z"),
        [Note::Unknown("CANCEL".into())]
    );
    assert_eq!(event, stored());
    assert_eq!(
        merge(None, &incoming("CANCEL", &[SERIES]), false),
        Note::Unknown("CANCEL".into()).into()
    );
}

#[test]
fn a_series_that_arrives_after_its_update_keeps_the_update() {
    let mut event = merge(None, &incoming("REQUEST", &[&moved(1, 15)]), false).event.unwrap();
    apply(&mut event, "REQUEST", SERIES);
    assert_eq!(starts(&event), "06-07 07:00, 06-15 07:00, 06-21 07:00");
}

#[test]
fn a_reply_for_one_occurrence_changes_only_that_one() {
    let mut event = stored();
    assert_eq!(
        apply(
            &mut event,
            "REPLY",
            &format!("{SECOND}\nATTENDEE;PARTSTAT=DECLINED:MAILTO:B@example.org")
        ),
        []
    );
    let series = Series::new(event.into()).unwrap();
    let answer = |day| {
        let instance = series.instance(jiff::civil::date(2027, 6, day).at(9, 0, 0, 0));
        assert_eq!(instance["title"], "Hearing");
        instance["participants"][ical::participant_id("mailto:b@example.org")]["participationStatus"].clone()
    };
    assert_eq!([answer(7), answer(14)], [Value::Null, json!("declined")]);
}

#[test]
fn when_both_sides_change_a_field_the_later_one_wins_with_a_note() {
    let file = |stamp: &str| {
        SERIES.replace("Hearing", "Theirs").replace("Hall", "Annex").replace("20270101", stamp)
    };
    for (stamp, title, note) in [
        ("20270115", "Ours", Note::Kept(vec!["title".into()])),
        ("20270215", "Theirs", Note::Replaced(vec!["title".into()])),
    ] {
        let mut event = stored();
        event["title"] = json!("Ours");
        assert_eq!(apply(&mut event, "PUBLISH", &file(stamp)), [note]);
        assert_eq!(
            (&event["title"], &event["locations"]["1"]["name"]),
            (&json!(title), &json!("Annex"))
        );
    }
}

#[test]
fn a_newer_download_of_the_same_content_keeps_an_edit() {
    let mut event = stored();
    event["start"] = json!("2027-06-07T10:00:00");
    let before = event.clone();
    assert_eq!(
        apply(&mut event, "PUBLISH", &SERIES.replace("20270101", "20270301")),
        [Note::Kept(vec!["schedule".into()])]
    );
    assert_eq!(event, before);
}

#[test]
fn moving_the_series_does_not_leave_an_edited_occurrence_behind() {
    let mut event = stored();
    event.insert(
        "recurrenceOverrides".into(),
        json!({ "2027-06-14T09:00:00": { "title": "Long" } }),
    );
    let notes = apply(&mut event, "PUBLISH", &SERIES.replace("0607", "0608"));
    assert_eq!(notes, [Note::Replaced(vec!["occurrence 2027-06-14T09:00:00".into()])]);
    assert_eq!(starts(&event), "06-08 07:00, 06-15 07:00, 06-22 07:00");
}

#[test]
fn an_event_that_was_never_imported_yields_only_to_a_later_file() {
    let Value::Object(mut event) = json!({
        "uid": "a@example.org", "@type": "Event", "title": "Ours", "start": "2027-06-07T09:00:00",
        "updated": "2027-02-01T00:00:00Z", "fasti:calendar": "team",
    }) else {
        panic!()
    };
    assert!(matches!(apply(&mut event, "PUBLISH", SERIES)[..], [Note::Kept(_)]));
    assert_eq!(event["title"], "Ours");
    apply(&mut event, "PUBLISH", &SERIES.replace("20270101", "20270301"));
    assert_eq!((&event["title"], &event["fasti:calendar"]), (&json!("Hearing"), &json!("team")));
}

#[test]
fn a_short_uid_alone_does_not_make_two_events_the_same() {
    let check = |uid: &str, lines: &str, is_other_calendar| {
        let mut file = incoming("PUBLISH", &[lines]);
        file.event_mut()["uid"] = json!(uid);
        is_unrelated(&stored(), &file, is_other_calendar)
    };
    let other = "SUMMARY:Closed\nDTSTART;VALUE=DATE:20270705";
    assert!(check("1", other, false) && check("a@example.org", other, true));
    assert!(
        !check("a@example.org", other, false)
            && !check("1", &format!("{other}\nSEQUENCE:1"), false)
    );
    assert!(!check("1", &SERIES.replace("Hearing", "Vote"), false) && !check("1", SERIES, true));
}
