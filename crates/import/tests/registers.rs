//! Hand-kept lists. The expected values are those that their authors see.

use fasti_import::{Options, Subject};
use serde_json::{Value, json};

use crate::{read, refusal};

fn case(name: &str) -> Vec<u8> {
    std::fs::read(format!("{}/../../tests/cases/import/{name}", env!("CARGO_MANIFEST_DIR")))
        .unwrap()
}

fn options(name: &str, columns: &[(&str, &str)]) -> Options {
    let mut options =
        Options::new(if name.starts_with("event") { Subject::Events } else { Subject::Policies });
    options.default_zone = "America/Denver".into();
    options
        .mapping
        .columns
        .extend(columns.iter().map(|(name, field)| ((*name).into(), (*field).into())));
    options
}

/// The named fields of each row, and all messages.
fn rows(file: impl AsRef<[u8]>, options: &Options, fields: &str) -> (String, String) {
    let (items, messages) = read(file, options).unwrap();
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let rows = items.iter().map(|item| {
        Vec::from_iter(
            fields.split(' ').map(|name| item.content.get(name).map_or("-".into(), text)),
        )
        .join(" ")
    });
    (
        Vec::from_iter(rows).join("; "),
        Vec::from_iter(messages.into_iter().map(|message| message.reason)).join("\n"),
    )
}

/// A file, some fields, their values in each row, and parts of the messages.
#[rustfmt::skip]
const CASES: &[(&str, &str, &str, &[&str])] = &[
    ("policy-hidden.xlsx", "policy_id counsel_notes", "H-1 -", &["hidden columns are not imported: D", "hidden rows are not imported: 3"]),
    ("event-merged-private.xlsx", "privacy", "private; private", &[]),
    ("policy-merged.xlsx", "end_date fasti:offices", r#"2027-08-31 ["Denver"]; 2027-08-31 ["Denver"]"#, &[]),
    ("policy-number-formats.xlsx", "policy_id", "4.10; 0042; HR-007", &[]),
    ("policy-formula-no-value.xlsx", "policy_id", "", &["D2 has a formula without a saved value"]),
    ("policy-formula-error.xlsx", "policy_id", "", &["B2 is a formula error"]),
    ("policy-1904.xlsx", "start_date", "2027-06-14; 2027-06-14", &[]),
    ("event-midnight.xlsx", "duration", "PT4H; PT6H; P1D", &[]),
    ("policy-plain-headers.csv", "end_date fasti:offices fasti:implement_by", r#"2027-08-31 ["Denver"] 2027-06-21; 2022-12-31 ["Denver"] -"#, &[]),
    ("policy-other-headers.csv", "policy_id title start_date", "2027-14 Noise 2027-06-14", &[]),
    ("event-date-start-end.csv", "start duration", "2027-06-14T09:00:00 PT1H30M", &[]),
    ("event-outlook-french.csv", "start duration locations", r#"2027-06-14T09:00:00 PT1H {"1":{"@type":"Location","name":"Salle 2"}}"#, &["1252"]),
    ("event-zone-in-header.csv", "start duration timeZone", "2027-06-14T15:00:00 PT1H UTC", &[]),
    ("event-status.csv", "status duration", "cancelled PT1H30M", &[]),
    ("event-sensitivity.csv", "privacy", "secret; public", &[]),
    ("event-times.csv", "title start duration timeZone",
        "B 2027-06-14T09:00:00 PT2H America/Denver; C 2027-06-14T22:00:00 PT2H America/Denver; D 2027-06-14T22:00:00 PT2H America/Denver; \
         E 2027-06-14T09:30:00 PT1H America/Denver; F 2027-06-14T09:00:00 PT1H America/New_York",
        &["\"11:00-01:00\" ends before it starts"]),
    ("policy-date-words.csv", "start_date end_date", "2027-06-14 ; 2027-06-14 ; 2027-06-14 -; 2027-06-14 -", &[]),
];

#[test]
fn each_case_is_read_as_its_author_meant() {
    let failures = CASES.iter().filter_map(|(name, fields, expected, parts)| {
        let (found, messages) = rows(case(name), &options(name, &[]), fields);
        let is_told = messages.lines().count() == parts.len()
            && parts.iter().all(|part| messages.contains(part));
        (found != *expected || !is_told).then(|| format!("{name}: {found} | {messages}"))
    });
    assert_eq!(Vec::from_iter(failures), [""; 0]);
}

#[test]
fn percentages_and_links_are_kept_and_hidden_data_only_on_request() {
    let all = |name, options: &Options| json!(read(case(name), options).unwrap().0).to_string();
    let mut options = options("policy", &[]);
    assert!(all("policy-number-formats.xlsx", &options).contains("\"7.5%\""));
    assert!(all("policy-hyperlink.xlsx", &options).contains("_url\":\"http"));
    options.mapping.columns.insert("D".into(), "text".into());
    assert!(!all("policy-hidden.xlsx", &options).contains("counsel"));
    options.include_hidden = true;
    assert!(
        ["counsel", "H-2"].iter().all(|part| all("policy-hidden.xlsx", &options).contains(part))
    );
}

#[test]
fn a_refusal_lists_the_columns_and_the_user_assigns_them() {
    let file = "Register;2027\nRef;Topic;Adopted;Notes\nR-1;Parks, pools;2027-06-14;Secret\n";
    let error = refusal(file, &options("policy", &[]));
    assert!(
        error.contains(r#"A "Ref", B "Topic", C "Adopted""#) && error.contains("--column"),
        "{error}"
    );
    for columns in [["ref", "Topic", "ADOPTED", "Notes"], ["A", "b", "C", "D"]] {
        let columns =
            Vec::from_iter(columns.into_iter().zip(["policy_id", "title", "start", "skip"]));
        let (found, messages) =
            rows(file, &options("policy", &columns), "policy_id title start_date notes");
        assert_eq!((&*found, &*messages), ("R-1 Parks, pools 2027-06-14 -", ""));
    }
    assert!(refusal(file, &options("policy", &[("Note", "skip")])).contains("no column \"Note\""));
    assert!(refusal(file, &options("policy", &[("Ref", "key")])).contains("no field \"key\""));

    let two = case("policy-two-starts.csv");
    assert!(refusal(&two, &options("policy", &[])).contains("two columns could be start_date"));
    assert_eq!(
        rows(two, &options("policy", &[("Start Date (adopted)", "start_date")]), "start_date").0,
        "2027-06-14"
    );
}

#[test]
fn times_and_lengths_are_read_when_clear_and_reported_otherwise() {
    for (cells, expected) in [
        ("9:00-11,", "09:00:00 PT2H"),
        ("1 to 3 p.m.,", "13:00:00 PT2H"),
        ("11–1pm,", "11:00:00 PT2H"),
        ("10 PM - 12 AM,", "22:00:00 PT2H"),
        ("noon,1:30", "12:00:00 PT1H30M"),
        ("14.30 Uhr,1.5 hours", "14:30:00 PT1H30M"),
        ("09:00:00-04:00,1h30", "07:00:00 PT1H30M"),
        ("All day,2 days", "00:00:00 P2D"),
    ] {
        let found = rows(
            format!("Title,Date,Time,Duration\nA,2027-06-14,{cells}"),
            &options("event", &[]),
            "start duration",
        );
        assert_eq!(found, (format!("2027-06-14T{expected}"), String::new()), "{cells}");
    }
    for cells in [",9-5,", ",TBD,", ",9:00,2", " 11:00-01:00,,"] {
        let (_, messages) = rows(
            format!("Title,Date,Time,Duration\nA,2027-06-14{cells}"),
            &options("event", &[]),
            "start",
        );
        assert!(messages.starts_with("row 2, column"), "{cells}");
    }
}

#[test]
fn outlooks_spanish_export_is_read() {
    let file = "Asunto,Fecha de comienzo,Comienzo,Fecha de finalización,Finalización,Todo el día,Privado\n\
                Pleno,14/6/2027,9:00:00,14/6/2027,10:00:00,Falso,Verdadero";
    assert_eq!(
        rows(file, &options("event", &[]), "start duration privacy").0,
        "2027-06-14T09:00:00 PT1H private"
    );
}

#[test]
fn a_declared_date_with_a_midnight_is_all_day() {
    let file = "BEGIN:VEVENT\nUID:a\nDTSTART;VALUE=DATE:20270614T000000Z\nEND:VEVENT\n";
    assert_eq!(
        rows(file, &options("event", &[]), "start showWithoutTime timeZone").0,
        "2027-06-14T00:00:00 true -"
    );
}

#[test]
fn a_workbook_with_two_times_for_one_part_is_read() {
    let mut file = case("policy-1904.xlsx");
    file[10] ^= 1;
    assert_eq!(read(file, &options("policy", &[])).unwrap().0.len(), 2);
}

#[test]
fn the_last_day_of_9999_survives_the_policy_workbook() {
    let policy = json!({ "policy_id": "A", "end_date": "9999-12-31" });
    let file = fasti_import::policy_workbook(&[policy.as_object().unwrap().clone()]).unwrap();
    assert_eq!(rows(file, &options("policy", &[]), "end_date").0, "9999-12-31");
}

#[test]
fn two_days_are_never_a_day_and_a_year() {
    for (cell, expected) in [
        ("Jan 12-13", ""),
        ("12-13 Jan", ""),
        ("Jan 12/13", ""),
        ("January 12th – 13th", ""),
        ("12.-13. Januar", ""),
        ("Jan-12-13", "2013-01-12"),
        ("12-Jan-13", "2013-01-12"),
        ("12 Jan 13", "2013-01-12"),
        ("Jan 12 '13", "2013-01-12"),
    ] {
        assert_eq!(
            rows(format!("ID,Start\nA,{cell}"), &options("policy", &[]), "start_date").0,
            expected,
            "{cell}"
        );
    }
}

#[test]
fn only_a_date_or_time_with_two_readings_is_refused() {
    for (cells, is_refused) in [
        ("2027-06-14,7:00", true),
        ("2027-06-14,2-4", true),
        ("6/14/2027 1:30,", true),
        ("Dienstag 14. Juni 2027,", true),
        ("Tue 6/14/2027,", true),
        ("6/14/55,", true),
        ("2027-06-14,07:00", false),
        ("2027-06-14,7h00", false),
        ("2027-06-14,8:30", false),
        ("2027-06-14,1-3 pm", false),
        ("2027-06-14,10 PM - 2 AM", false),
        ("2027-06-14T01:30:00,", false),
        ("Mon 6/14/2027,", false),
        ("lundi 14 juin 2027,", false),
        ("14 mar 2027,", false),
        ("1925-06-14,", false),
        ("6/14/2027 0:00,", false),
    ] {
        let (found, messages) =
            rows(format!("Title,Date,Time\nA,{cells}"), &options("event", &[]), "title");
        assert_eq!(found.is_empty(), is_refused, "{cells}: {messages}");
        assert_eq!(messages.starts_with("row 2, column"), is_refused, "{cells}: {messages}");
    }

    let (found, messages) = rows("Title,Date\nA,2207-06-14", &options("event", &[]), "title");
    assert!(found == "A" && messages.contains("check the year"), "{messages}");
}

#[test]
fn a_status_is_read_only_if_it_is_clear() {
    for (value, expected) in [
        ("ACTIVE", "\"current\""),
        ("In effect", "\"current\""),
        ("Amended", "\"current\""),
        ("", "\"current\""),
        ("Draft v2", "\"draft\""),
        ("Revised draft", "\"draft\""),
        ("Pending approval", "\"draft\""),
        ("Repealed by Ord. 12", "\"ended\""),
        ("Rescinded effective 2020", "\"ended\""),
        ("No longer in force", "\"ended\""),
        ("Repealed in part", "?"),
        ("Active (replaced A-1)", "?"),
        ("Under review", "?"),
        ("In force (replaced A-1)", "?"),
        ("Awaiting final approval", "?"),
        ("Never adopted", "?"),
        ("Repealed effective July 2090", "?"),
        ("To be repealed", "?"),
        ("Adopted as amended", "\"current\""),
        ("Approved 3 May 2020", "\"current\""),
        ("Amended by Ord. 12", "\"current\""),
        ("Repealed as of 7/1/21", "\"ended\""),
        ("Denied", "\"ended\""),
        ("Suspended", "?"),
        ("On hold", "?"),
        ("Active - on hold", "?"),
        ("Adopted by Council (stayed)", "?"),
        ("Effective upon approval", "?"),
        ("Active?", "?"),
        ("Sections 2 and 3 repealed", "?"),
        ("Proposed repeal", "?"),
        ("Repealed as of 7/1/68", "?"),
    ] {
        let (items, messages) =
            read(format!("ID,Start,Status\nA,2020-01-06,{value}"), &options("policy", &[]))
                .unwrap();
        let found = match (&items[..], &messages[..]) {
            ([item], []) => json!(item.status).to_string(),
            ([], [error]) if error.is_error && error.reason.contains("--status") => "?".into(),
            other => panic!("{value}: {other:?}"),
        };
        assert_eq!(found, expected, "{value}");
    }
}

#[test]
fn the_user_chooses_the_header_row_or_none() {
    let file = "ID,Title\nRef,Name\nA,Parks";
    for (row, columns, expected) in [
        (1, &[][..], "Ref Name; A Parks"),
        (2, &[("Ref", "id")], "A Parks"),
        (0, &[("A", "id"), ("B", "title")], "ID Title; Ref Name; A Parks"),
    ] {
        let mut options = options("policy", columns);
        options.mapping.header_row = Some(row);
        assert_eq!(rows(file, &options, "policy_id title"), (expected.into(), String::new()));
    }
}

#[test]
fn a_list_without_a_header_keeps_its_first_row_however_it_writes_dates() {
    for [first, second] in
        [["2027-01-01", "2027-05-31"], ["1 Jan 2027", "31 May 2027"], ["46388", "46538"]]
    {
        let file = format!("{first},New Year\n{second},Memorial Day");
        let found = rows(file, &options("event", &[("A", "start_date"), ("B", "title")]), "start");
        assert_eq!(found, ("2027-01-01T00:00:00; 2027-05-31T00:00:00".into(), String::new()));
    }
}

#[test]
fn either_of_two_status_columns_keeps_a_row_out_of_force() {
    let file = "ID,Start,Status (HR),Status (Legal)\nA,2020-01-06,Active,Repealed";
    let (items, messages) = read(file, &options("policy", &[])).unwrap();
    assert_eq!((json!(items[0].status), messages), (json!("ended"), vec![]));
}

#[test]
fn usual_names_of_numbers_and_days_are_recognized() {
    for header in [
        "Nr.;Inkrafttreten;Außerkrafttreten",
        "Ordinance #;Effective;Expires",
        "Document No.;Start;End",
        "ID #;Start;End",
    ] {
        let found = rows(
            format!("{header}\nA;15.01.2024;31.12.2025"),
            &options("policy", &[]),
            "policy_id start_date end_date",
        );
        assert_eq!(found.0, "A 2024-01-15 2025-12-31", "{header}");
    }
    assert!(
        refusal("Ref,Title,Signed\nA,Parks,2024-01-15", &options("policy", &[]))
            .contains("as policy_id or start_date")
    );
}
