//! The items that the dry run before an import gets.

use fasti_import::{Options, Subject};

const PAST: [&str; 2] =
    ["UID:past\nDTSTART:20010607T090000Z\nDURATION:PT1H", "UID:day\nDTSTART;VALUE=DATE:20010608"];

fn screened(events: &[&str], options: &Options) -> Vec<String> {
    let events: Vec<String> =
        events.iter().map(|lines| format!("BEGIN:VEVENT\n{lines}\nEND:VEVENT\n")).collect();
    let options = options.for_screening(true).unwrap();

    let mut uids = Vec::new();
    fasti_import::read_groups(events.concat().as_bytes(), &options, |items| {
        uids.extend(items.iter().map(|item| item.key(Subject::Events).to_owned()));
        true
    })
    .unwrap();
    uids
}

#[test]
fn only_events_with_a_time_to_come_are_screened_for_rooms() {
    let options = Options::new(Subject::Events);
    assert!(screened(&PAST, &options).is_empty());

    for times in [
        "DTSTART:20900607T090000Z",
        "DTSTART:20010607T090000Z\nDTEND:20900607T090000Z",
        "DTSTART:20010607T090000Z\nRRULE:FREQ=WEEKLY",
        "DTSTART:20010607T090000Z\nRDATE:20900607T090000Z",
        "DTSTART:20010607T090000Z\nRECURRENCE-ID;RANGE=THISANDFUTURE:20010607T080000Z",
    ] {
        let upcoming = format!("UID:next\n{times}");
        assert_eq!(screened(&[PAST[0], &upcoming, PAST[1]], &options), ["next"], "{times}");
    }
}

#[test]
fn an_overwriting_import_is_screened_as_a_whole() {
    let mut options = Options::new(Subject::Events);
    options.overwrites = true;
    assert_eq!(screened(&PAST, &options), ["past", "day"]);
}
