//! Zones, encodings and other habits of real programs, and the repair of events that an earlier release misread.

use std::sync::Arc;
use std::time::{Duration, Instant};

use fasti_calendar::{Diagnostic, Object, Series, Zone, diagnose, encoding, ical, repair};
use jiff::Timestamp;
use serde_json::{Value, json};

/// Outlook's definition of Central European time.
fn definition(name: &str) -> String {
    format!(
        "BEGIN:VTIMEZONE\nTZID:{name}\nBEGIN:STANDARD\nDTSTART:16010101T030000\nTZOFFSETFROM:+0200\nTZOFFSETTO:+0100\n\
         RRULE:FREQ=YEARLY;INTERVAL=1;BYDAY=-1SU;BYMONTH=10\nEND:STANDARD\nBEGIN:DAYLIGHT\nDTSTART:16010101T020000\n\
         TZOFFSETFROM:+0100\nTZOFFSETTO:+0200\nRRULE:FREQ=YEARLY;INTERVAL=1;BYDAY=-1SU;BYMONTH=3\nEND:DAYLIGHT\nEND:VTIMEZONE\n"
    )
}

pub(crate) fn calendar(head: &str, events: &[&str]) -> String {
    let events: String = events
        .iter()
        .map(|lines| format!("BEGIN:VEVENT\nUID:a@example.org\n{lines}\nEND:VEVENT\n"))
        .collect();
    format!("BEGIN:VCALENDAR\n{head}\n{events}END:VCALENDAR\n")
}

#[track_caller]
fn read(file: impl AsRef<[u8]>) -> Object {
    let mut contents = ical::read(file.as_ref());
    assert_eq!((contents.events.len(), &contents.problems[..]), (1, &[][..]));
    contents.events.remove(0).1
}

/// The starts in UTC, as month, day and time.
pub(crate) fn starts(event: &Object) -> String {
    let series = Series::new(Arc::new(event.clone())).unwrap();
    let all = series.occurrences(Timestamp::MIN..Timestamp::MAX, &Zone::utc(), 20).occurrences;
    let all = all.iter().filter(|one| {
        series.instance(one.recurrence_id).get("status") != Some(&json!("cancelled"))
    });
    all.map(|one| one.starts_at.strftime("%m-%d %H:%M").to_string()).collect::<Vec<_>>().join(", ")
}

#[test]
fn zones_without_a_definition_are_found_by_their_name_and_survive_an_export() {
    for (name, summer, winter) in [
        ("Pacific Standard Time", "16:00", "17:00"),
        ("pacific standard time", "16:00", "17:00"),
        ("\"(UTC-05:00) Eastern Time (US & Canada)\"", "13:00", "14:00"),
        ("\"(GMT+01.00) Amsterdam / Berlin / Bern / Rom / Stockholm / Wien\"", "07:00", "08:00"),
        ("Amsterdam, Berlin, Bern", "07:00", "08:00"),
        ("UTC+2", "07:00", "07:00"),
        ("\"GMT+05:30\"", "03:30", "03:30"),
        ("-0330", "12:30", "12:30"),
    ] {
        let event = read(calendar(
            "",
            &[&format!(
                "DTSTART;TZID={name}:20270607T090000\nRRULE:FREQ=MONTHLY;INTERVAL=6;COUNT=2"
            )],
        ));
        let expected = format!("06-07 {summer}, 12-07 {winter}");
        assert_eq!((starts(&event), diagnose(&event)), (expected.clone(), vec![]), "{name}");
        let export = ical::write(&[event]);
        assert!(export.contains("BEGIN:VTIMEZONE") && !export.contains("JSPROP"), "{export}");
        assert_eq!(starts(&read(export)), expected, "{name}");
    }
    // An offset with an unknown place says nothing about daylight saving time.
    let event = read(calendar("", &["DTSTART;TZID=\"(UTC+01:00) Atlantis\":20270607T090000"]));
    assert_eq!(diagnose(&event), [Diagnostic::UnknownZone("(UTC+01:00) Atlantis".into())]);
}

#[test]
fn a_definition_wins_over_a_name_that_it_contradicts() {
    let zone_of = |name: &str| {
        let event = read(calendar(
            &definition(&name.replace(',', "\\,")),
            &[&format!("DTSTART;TZID=\"{name}\":20270607T090000")],
        ));
        assert_eq!(starts(&event), "06-07 07:00");
        assert_eq!(starts(&ical::as_read(&event)), "06-07 07:00");
        event["timeZone"].clone()
    };
    assert_eq!(zone_of("W. Europe Standard Time"), "Europe/Berlin");
    assert_eq!(zone_of("Tokyo Standard Time"), "/Tokyo Standard Time");
    assert_eq!(zone_of("Here, there"), "/Here, there");
}

#[test]
fn outlooks_rules_change_the_clocks_when_berlin_does() {
    let defined = ical::zone(&ical::components_of(definition("Custom").as_bytes())[0]).unwrap();
    let berlin = Zone::iana("Europe/Berlin").unwrap();
    let first = jiff::civil::date(2027, 1, 1).at(0, 30, 0, 0);
    for local in first.series(jiff::Span::new().hours(1)).take(2 * 365 * 24) {
        assert_eq!(defined.to_timestamp(local), berlin.to_timestamp(local), "{local}");
    }
}

#[test]
fn one_export_keeps_a_windows_zone_right_for_events_of_any_year() {
    let event = |year: u16| {
        let mut event =
            read(calendar("", &[&format!("DTSTART;TZID=Romance Standard Time:{year}0607T090000")]));
        event["uid"] = json!(year.to_string());
        event
    };
    let again = ical::read(ical::write(&[event(2027), event(2010)]).as_bytes()).events;
    assert_eq!(
        again.iter().map(|(_, event)| starts(event)).collect::<Vec<_>>(),
        ["06-07 07:00"; 2]
    );
}

#[test]
fn an_all_day_series_ends_on_the_authors_day() {
    for (head, until) in [
        ("X-WR-TIMEZONE:Pacific/Auckland", "20270608T120000Z"),
        ("X-WR-TIMEZONE:America/Denver", "20270609T060000Z"),
        ("X-WR-TIMEZONE:America/Denver", "20270610T055959Z"),
        ("X-WR-TIMEZONE:America/Denver", "20270609T000000Z"),
        ("X-WR-TIMEZONE:Europe/Berlin", "20270609T235959Z"),
        ("", "20270608T220000Z"),
    ] {
        let event = read(calendar(
            head,
            &[&format!("DTSTART;VALUE=DATE:20270608\nRRULE:FREQ=DAILY;UNTIL={until}")],
        ));
        assert_eq!(starts(&event), "06-08 00:00, 06-09 00:00", "{head} {until}");
    }
}

#[test]
fn a_start_without_a_zone_has_that_of_its_end() {
    let lines = "DTSTART:20270607T090000\nDTEND;TZID=Europe/Berlin:20270607T100000";
    assert_eq!(starts(&read(calendar("", &[lines]))), "06-07 07:00");
}

#[test]
fn an_occurrence_that_was_deleted_after_its_change_stays_deleted() {
    let series =
        "SEQUENCE:2\nDTSTART:20270607T090000Z\nRRULE:FREQ=DAILY;COUNT=2\nEXDATE:20270608T090000Z";
    let changed = "SEQUENCE:1\nRECURRENCE-ID:20270608T090000Z\nDTSTART:20270608T100000Z";
    let event = read(calendar("", &[series, changed]));
    assert_eq!([starts(&event), starts(&ical::as_read(&event))], ["06-07 09:00"; 2]);
}

#[test]
fn line_ends_and_encodings_do_not_change_the_text() {
    let with = |summary: &str| calendar("", &[&format!("DTSTART:20270607T090000Z\n{summary}")]);
    let plain = with("SUMMARY:Bürger\n büro\\n€");
    for file in [
        plain.replace('\n', "\r").into_bytes(),
        plain.replace('\n', "\r\r\n").into_bytes(),
        plain.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        with("SUMMARY;ENCODING=QUOTED-PRINTABLE:B=C3=BCrger=\nb=C3=\n=BCro=0D=0A=E2=82=AC")
            .into_bytes(),
        with("SUMMARY;CHARSET=ISO-8859-15;QUOTED-PRINTABLE:B=FCrgerb=FCro=0A=A4").into_bytes(),
        with("SUMMARY;QUOTED-PRINTABLE:B=FCrgerb=FCro=0A=80").into_bytes(),
        with_bytes(b"SUMMARY;CHARSET=ISO-8859-15:B\xfcrger\n b\xfcro\\n\xa4"),
        // The fold splits a character.
        with_bytes(b"SUMMARY:B\xc3\r\n \xbcrgerb\xc3\xbcro\\n\xe2\x82\xac"),
    ] {
        let decoded = encoding::decode(&file, None).unwrap();
        assert!(decoded.guess.is_none());
        let event = read(decoded.bytes);
        assert_eq!(event["title"], "Bürgerbüro\n€");
        assert!(ical::write(&[event]).contains("SUMMARY:Bürgerbüro\\n€\r\n"));
    }
    let decode =
        |bytes: &[u8], label| encoding::decode(bytes, label).map(|text| text.bytes.into_owned());
    assert_eq!(decode(b"\xa3\xf3d\x9f", Some("windows-1250")).unwrap(), "Łódź".as_bytes());
    assert_eq!(decode("Łódź".as_bytes(), Some("iso-8859-1")).unwrap(), "Łódź".as_bytes());
}

/// A calendar whose event has this line.
fn with_bytes(line: &[u8]) -> Vec<u8> {
    let file = calendar("", &["DTSTART:20270607T090000Z\nLINE"]);
    let (before, after) = file.split_once("LINE").unwrap();
    [before.as_bytes(), line, after.as_bytes()].concat()
}

/// RFC 5545, section 3.1.4. A calendar app's request is not decoded first, because it has no place for a warning.
#[test]
fn a_line_that_is_not_utf_8_is_reported() {
    let problems = ical::read(&with_bytes(b"SUMMARY:\xa3\xf3d\x9f")).problems;
    assert_eq!((problems[0].line, &*problems[0].reason), (6, "the text is not valid UTF-8"));
}

/// A weekly series as release 0.1 stored it when it did not know the zone.
fn stored_by_release_0_1(tzid: &str) -> Object {
    let event = json!({
        "uid": "a", "@type": "Event", "start": "2027-06-07T09:00:00", "title": "Edited since",
        "recurrenceRules": [{ "@type": "RecurrenceRule", "frequency": "weekly", "until": "2027-06-14T07:00:00" }],
        "fasti:icalendar": {
            "#DTSTART": [[format!("DTSTART;TZID={tzid}:20270607T090000")], ["DTSTART:20270607T090000"]],
            "#RRULE": [["RRULE:FREQ=WEEKLY;UNTIL=20270614T070000Z"], ["RRULE:FREQ=WEEKLY;UNTIL=20270614T070000"]],
        },
    });
    event.as_object().unwrap().clone()
}

#[test]
fn a_stored_event_with_a_dropped_zone_is_found_and_repaired() {
    let name = "(UTC+01:00) Amsterdam, Berlin, Bern";
    let mut event = stored_by_release_0_1(&format!("\"{name}\""));
    assert_eq!(diagnose(&event), [Diagnostic::UnknownZone(name.into())]);
    assert!(ical::write(&[event.clone()]).contains("DTSTART;TZID="), "apps still get the zone");
    let repaired = repair(&event, None).unwrap();
    assert_eq!(
        (starts(&repaired).as_str(), diagnose(&repaired)),
        ("06-07 07:00, 06-14 07:00", vec![])
    );
    assert_eq!(repaired["title"], "Edited since");
    event["start"] = json!("2027-06-07T08:00:00");
    assert_eq!(starts(&repair(&event, None).unwrap()), "06-07 06:00, 06-14 06:00");

    let typo = stored_by_release_0_1("Europe/Berlim");
    assert_eq!(repair(&typo, None), None);
    assert_eq!(
        starts(&repair(&typo, Zone::iana("Europe/Berlin").as_ref()).unwrap()),
        "06-07 07:00, 06-14 07:00"
    );
}

#[test]
fn a_stored_rule_that_had_no_effect_is_repaired() {
    let line = "RRULE:FREQ=DAILY;COUNT=2;X-END=1";
    for (member, value) in [
        ("recurrenceRules", json!([{ "frequency": "DAILY", "count": 2 }])),
        ("fasti:icalendar", json!({ "#RRULE": [[line], []] })),
    ] {
        let Value::Object(event) =
            json!({ "uid": "a", "start": "2027-06-07T09:00:00", member: value })
        else {
            panic!()
        };
        assert_eq!(diagnose(&event).len(), 1);
        assert_eq!(starts(&repair(&event, None).unwrap()), "06-07 09:00, 06-08 09:00");
    }
}

#[test]
fn removing_a_zone_on_purpose_is_not_a_dropped_zone() {
    let mut event = read(calendar("", &["DTSTART;TZID=Pacific Standard Time:20270607T090000"]));
    event.shift_remove("timeZone");
    assert_eq!(diagnose(&event), []);
}

#[test]
fn events_that_define_one_name_differently_keep_their_own_definitions() {
    let start = "DTSTART;TZID=Customized Time Zone:20270607T090000";
    let berlin = read(calendar(&definition("Customized Time Zone"), &[start]));
    let shifted =
        definition("Customized Time Zone").replace("+0200", "+1030").replace("+0100", "+0930");
    let shifted = read(calendar(&shifted, &[start]));
    assert_eq!([starts(&berlin), starts(&shifted)], ["06-07 07:00", "06-06 22:30"]);
    let (mut text, events) = (String::new(), [&berlin, &shifted, &berlin]);
    let mut writer = ical::Writer::begin(&[], &mut text);
    events.iter().for_each(|event| writer.add(event, &mut text));
    // A definition that is not the event's own would be corrected in JSON.
    assert!(!text.contains("JSPROP"), "{text}");
    assert_eq!(starts(&read(ical::write(&[shifted]))), "06-06 22:30");
}

/// The shortest of several runs. Never inlined, so that Callgrind can count each call.
#[inline(never)]
fn best(work: &dyn Fn() -> usize) -> Duration {
    let run = |_| {
        let start = Instant::now();
        assert!(work() > 0);
        start.elapsed()
    };
    (0..9).map(run).min().unwrap()
}

#[test]
#[ignore = "a benchmark"]
fn measure_time_of_outlook_zones_beside_an_iana_zone() {
    let file = |name: &str| {
        let event = |n: usize| {
            format!(
                "BEGIN:VEVENT\nUID:{n}\nSUMMARY:Hearing\nDTSTART;TZID={name}:20270607T090000\nDTEND;TZID={name}:20270607T100000\nEND:VEVENT\n"
            )
        };
        format!(
            "BEGIN:VCALENDAR\n{}{}END:VCALENDAR\n",
            definition(name),
            (0..500).map(event).collect::<String>()
        )
    };
    let measure = |name: &str| {
        let text = file(name);
        let events: Vec<Object> =
            ical::read(text.as_bytes()).events.into_iter().map(|(_, event)| event).collect();
        let shared: Vec<_> = events.iter().cloned().map(Arc::new).collect();
        let utc = Zone::utc();
        let expand = |event: &Arc<Object>| {
            let series = Series::new(Arc::clone(event)).unwrap();
            series.occurrences(Timestamp::MIN..Timestamp::MAX, &utc, 20).occurrences.len()
        };
        let times = [
            best(&|| ical::read(text.as_bytes()).events.len()),
            best(&|| shared.iter().map(expand).sum()),
            best(&|| events.chunks(1).map(|event| ical::write(event).len()).sum()),
            best(&|| ical::write(&events).len()),
        ];
        // An event that holds its definition is larger, whatever is done with the zone.
        let copying = best(&|| events.iter().map(|event| starts(event).len()).sum());
        println!("{name}: read, expand, write singly and write together take {times:?}");
        println!("{name}: expanding with two copies of each event takes {copying:?}");
        times
    };
    let baseline = measure("Europe/Berlin");
    let named = measure("W. Europe Standard Time");
    // Only printed: each event must carry a zone that has no known name, which makes it several times as large.
    measure("Customized Time Zone");
    for (outlook, baseline) in named.into_iter().zip(baseline) {
        assert!(outlook <= baseline.mul_f64(1.5), "{outlook:?} against {baseline:?}");
    }
}

#[test]
fn a_lone_component_with_a_rule_is_a_series_despite_its_recurrence_id() {
    let series = "DTSTART:20300107T090000Z\nRRULE:FREQ=WEEKLY;COUNT=3";
    let exported = format!("{series}\nRECURRENCE-ID:20300107T090000Z");
    assert_eq!(read(calendar("", &[&exported])), read(calendar("", &[series])));
}
