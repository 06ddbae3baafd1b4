//! A cell that decides whether or when a row applies is read as its author meant it, or its row is refused with a remedy.

use fasti_import::{Item, Options, Status, Subject};
use jiff::civil::date;
use jiff::tz::{TimeZone, TimeZoneDatabase};
use rust_xlsxwriter::Workbook;
use serde_json::{Value, json};

use crate::read;

fn policies(zone: &str) -> Options {
    let mut options = Options::new(Subject::Policies);
    options.network_zone = zone.into();
    options
}

fn events(zone: &str) -> Options {
    let mut options = Options::new(Subject::Events);
    options.default_zone = zone.into();
    options
}

/// The items of a file that gets no message.
#[track_caller]
fn items(file: impl AsRef<[u8]>, options: &Options) -> Vec<Item> {
    let (items, messages) = read(file, options).unwrap();
    assert_eq!(messages, []);
    items
}

/// Some fields of the first item of a file that gets no message.
#[track_caller]
fn first(file: &str, options: &Options, fields: &str) -> Value {
    let item = items(file, options).remove(0);
    fields.split(' ').map(|name| item.content.get(name).cloned().unwrap_or_default()).collect()
}

/// Checks that a row is not imported, and that its error has the remedy.
#[track_caller]
fn assert_refused(file: impl AsRef<[u8]>, options: &Options, row: usize, remedy: &str) {
    let (items, messages) = read(file, options).unwrap();
    assert!(items.iter().all(|item| item.line != row), "{items:?}");
    let mut errors = messages.iter().filter(|message| message.is_error && message.line == row);
    assert!(errors.any(|error| error.reason.contains(remedy)), "{messages:?}");
}

#[test]
fn an_instant_is_a_day_in_the_networks_zone() {
    for name in ["Europe/Berlin", "Europe/London", "America/Denver", "Pacific/Auckland"] {
        let zone = TimeZoneDatabase::bundled().get(name).unwrap();
        for day in [date(2027, 1, 1), date(2027, 7, 1)] {
            let in_utc = |zone: &TimeZone, hour, minute| {
                zone.to_timestamp(day.at(hour, minute, 0, 0)).unwrap().to_string()
            };
            for cell in [
                in_utc(&zone, 0, 0),
                in_utc(&zone, 9, 30),
                in_utc(&zone, 23, 58),
                // Programs write a plain date in these ways.
                in_utc(&TimeZone::UTC, 0, 0),
                in_utc(&TimeZone::UTC, 23, 59),
                format!("{day}T00:00:00+09:00"),
            ] {
                let expected = json!(day.to_string());
                for end in ["End", "Repealed"] {
                    let file = format!("ID,Start,{end},Implement by\nA,{cell},{cell},{cell}");
                    let found =
                        first(&file, &policies(name), "start_date end_date fasti:implement_by");
                    assert_eq!(found, json!([expected, expected, expected]), "{name}: {cell}");
                }
            }
        }
    }

    let file = "ID,Start (UTC)\nA,2027-06-30 22:00";
    assert_eq!(first(file, &policies("Europe/Berlin"), "start_date"), json!(["2027-07-01"]));
    let mixed = "ID,Start\nA,2027-07-01T00:00:00Z\nB,2027-07-01T15:30:00Z";
    assert_refused(mixed, &policies("America/Denver"), 2, "write only the date");
}

#[test]
fn an_events_day_is_in_its_zone() {
    let berlin = events("Europe/Berlin");
    let file = "Title,Start,End,All day\nFair,2027-06-30T22:00:00Z,2027-07-02T22:00:00Z,Yes";
    assert_eq!(first(file, &berlin, "start duration"), json!(["2027-07-01T00:00:00", "P2D"]));
    let file = "Title,Date,Time\nBoard,2027-06-30T22:00:00Z,18:00";
    assert_eq!(first(file, &berlin, "start"), json!(["2027-07-01T18:00:00"]));
}

#[test]
fn a_termination_ends_a_policy_before_its_expiration() {
    let header = "ID,Effective Date,Expiration Date,Termination Date";
    for (cells, last) in [
        ("2090-12-31,2021-06-30", "2021-06-30"),
        (",2021-06-30", "2021-06-30"),
        ("2090-12-31,", "2090-12-31"),
        ("2021-01-31,2021-06-30", "2021-01-31"),
    ] {
        let file = format!("{header}\nA,2020-01-06,{cells}");
        assert_eq!(first(&file, &policies("UTC"), "end_date"), json!([last]), "{cells}");
    }
    let file = "ID,Start,Date Repealed,Date Rescinded\nA,2020-01-06,2022-01-31,2021-06-30";
    assert_eq!(first(file, &policies("UTC"), "end_date"), json!(["2021-06-30"]));
}

#[test]
fn a_second_first_or_last_day_must_agree() {
    for (column, same, field) in [
        ("Effective Date", "2020-01-06", "start_date"),
        ("Valid until", "2090-12-31", "end_date"),
        ("Actual end", "2090-12-31", "end_date"),
        ("Extended to", "2090-12-31", "end_date"),
    ] {
        let file =
            |cell: &str| format!("ID,Start Date,End Date,{column}\nA,2020-01-06,2090-12-31,{cell}");
        let mut options = policies("UTC");
        for harmless in [same, "", "See the minutes"] {
            assert_eq!(items(file(harmless), &options).len(), 1);
        }
        assert_refused(file("2024-05-31"), &options, 2, &format!("--column \"{column}={field}\""));

        options.mapping.columns.insert(column.into(), field.into());
        assert_eq!(first(&file("2024-05-31"), &options, field), json!(["2024-05-31"]));
    }
}

#[test]
fn no_sign_that_a_policy_may_be_out_of_force_is_ignored() {
    for (file, row, remedy) in [
        ("ID,Start,Approval Status\nA,2020-01-06,On hold", 2, "--status \"On hold=current\""),
        ("ID,Start,Active\nA,2020-01-06,x\nB,2020-01-06,", 3, "enter Yes or No"),
        (
            "ID,Start,Legal status,Rollout status\nA,2020-01-06,Enacted,In progress",
            2,
            "contradicts",
        ),
        ("ID,Start,Suspended\nA,2020-01-06,Yes", 2, "Amended from"),
        ("ID,Start,Withdrawn Date\nA,2020-01-06,2090-01-31", 2, "--status"),
        ("ID,Start,End,Status\nA,2020-01-06,2021-01-31,Vetoed", 2, "--status"),
        ("ID,Start\nRepealed policies,\nA,2020-01-06", 3, "--status \"Repealed policies=current\""),
    ] {
        assert_refused(file, &policies("UTC"), row, remedy);
    }
}

#[test]
fn a_harmless_column_or_heading_refuses_nothing() {
    for file in [
        "ID,Start,Status checked\nA,2020-01-06,2026-11-03",
        "ID,Start,Legal status,Implementation status\nA,2020-01-06,Enacted,In progress",
        "ID,Start,Status,Training status\nA,2020-01-06,Active,Complete",
        "ID,Start,End\nRepealed policies,,\nA,2020-01-06,2021-01-31",
    ] {
        let (items, messages) = read(file, &policies("UTC")).unwrap();
        assert_eq!(items.len(), 1, "{messages:?}");
        assert_ne!(json!(items[0].status), "draft", "{file}");
    }
}

/// A workbook with one policy, and a third column.
fn workbook(sheet_name: &str, [name, value]: [&str; 2], is_hidden: bool) -> Vec<u8> {
    let mut workbook = Workbook::new();
    let sheet = workbook.add_worksheet().set_name(sheet_name).unwrap();
    sheet.write_row(0, 0, ["ID", "Start", name]).unwrap();
    sheet.write_row(1, 0, ["A", "2020-01-06", value]).unwrap();
    if is_hidden {
        sheet.set_column_hidden(2).unwrap();
    }
    workbook.save_to_buffer().unwrap()
}

#[test]
fn a_hidden_column_or_a_sheets_name_may_keep_a_policy_out_of_force() {
    let mut options = policies("UTC");
    for column in [["Status", "Repealed"], ["End date", "2021-01-31"], ["Archived", "Yes"]] {
        assert_refused(workbook("Register", column, true), &options, 2, "--include-hidden");
    }
    assert_eq!(
        read(workbook("Register", ["Status", "Active"], true), &options).unwrap().0.len(),
        1
    );

    let drafts = workbook("Drafts", ["Owner", "Finance"], false);
    assert_refused(&drafts, &options, 2, "--status \"Drafts=current\"");
    options.mapping.statuses.insert("drafts".into(), Status::Draft);
    assert_eq!(json!(items(&drafts, &options)[0].status), "draft");
}

#[test]
fn a_date_in_a_text_column_follows_its_files_convention_or_stays_text() {
    let review = |start: &str, cells: [&str; 2], options: &Options| {
        let [own, other] = cells;
        let file = format!("ID;Start;Review Date\nA;{start};{own}\nB;{start};{other}");
        first(&file, options, "review_date")[0].clone()
    };
    let mut options = policies("UTC");
    for (start, cells, expected) in [
        ("17.06.2026", ["03.04.2027", ""], "2027-04-03"),
        ("6/17/2026", ["3/4/2027", "Annually"], "2027-03-04"),
        ("2026-06-17", ["April 3, 2027", ""], "2027-04-03"),
        // Nothing shows the order.
        ("2026-06-17", ["3/4/2027", ""], "3/4/2027"),
        ("1/1/2026", ["3/4/2027", ""], "3/4/2027"),
        // The column has another order than the first days.
        ("17/6/2026", ["3/4/2027", "6/17/2027"], "3/4/2027"),
        ("17.06.2026", ["1.2.27", ""], "1.2.27"),
        ("17.06.2026", ["June 2027", ""], "June 2027"),
        ("17.06.2026", ["03.04.2027 14:00", ""], "03.04.2027 14:00"),
    ] {
        assert_eq!(review(start, cells, &options), expected, "{start}: {cells:?}");
    }

    let file = "ID;Start;Section\nA;17.06.2026;12.3.2010";
    assert_eq!(first(file, &options, "section"), json!(["12.3.2010"]));
    options.mapping.columns.insert("Review Date".into(), "text".into());
    assert_eq!(review("17.06.2026", ["03.04.2027", ""], &options), "03.04.2027");
}

#[test]
fn a_policy_is_not_imported_without_its_refused_amendment() {
    let file = "ID,Amended from,Start,Limit\nA,,2020-01-06,50\nB,,2020-01-06,50\nA,spring,,75";
    assert_refused(file, &policies("UTC"), 2, "row 4 of the same policy");
    let (items, _) = read(file, &policies("UTC")).unwrap();
    assert!(matches!(&items[..], [other] if other.line == 3), "{items:?}");
}

#[test]
fn an_events_status_is_read_or_chosen() {
    let file = |column: &str, cell: &str| format!("Meeting,Date,{column}\nParks,2027-06-14,{cell}");
    let mut options = events("UTC");
    for (column, cell, status) in [
        ("Status", "Canceled - no quorum", json!("cancelled")),
        ("Status", "MEETING CANCELLED", json!("cancelled")),
        ("Status", "Tentative", json!("tentative")),
        ("Status", "Scheduled", json!(null)),
        ("Canceled", "Yes", json!("cancelled")),
        ("Canceled", "No", json!(null)),
    ] {
        assert_eq!(first(&file(column, cell), &options, "status"), json!([status]), "{cell}");
    }
    for cell in ["Postponed", "Not canceled", "Canceled?", "Held over"] {
        assert_refused(
            file("Status", cell),
            &options,
            2,
            &format!("--status \"{cell}=confirmed\""),
        );
    }

    options.mapping.statuses.insert("postponed".into(), "canceled".parse().unwrap());
    options.mapping.statuses.insert("Held over".into(), Status::Skip);
    assert_eq!(first(&file("Status", "Postponed"), &options, "status"), json!(["cancelled"]));
    assert_eq!(items(file("Status", "Held over"), &options), []);
}

#[test]
fn a_files_other_rows_show_its_convention() {
    let denver = events("America/Denver");
    let times = |other: &str| format!("Title,Date,Time\nA,2027-06-14,7:30\nB,2027-06-14,{other}");
    assert_eq!(first(&times("14:00"), &denver, "start"), json!(["2027-06-14T07:30:00"]));
    assert_refused(times("2:00 PM"), &denver, 2, "AM or PM");

    let days = |end: &str| {
        format!(
            "Title,Start,End\nA,2027-06-14 00:00,2027-06-16 00:00\nB,2027-07-01 00:00,{end} 00:00"
        )
    };
    assert_eq!(first(&days("2027-07-02"), &denver, "duration"), json!(["P2D"]));
    assert_eq!(first(&days("2027-07-01"), &denver, "duration"), json!(["P3D"]));

    let instants =
        |other: &str| format!("Title,Start\nA,2027-01-19T00:00:00Z\nB,2027-01-20T{other}:00Z");
    assert_eq!(first(&instants("16:00"), &denver, "start"), json!(["2027-01-18T17:00:00"]));
    assert_refused(instants("00:00"), &denver, 2, "write only the date");
}

#[test]
fn a_zones_abbreviation_is_the_offices_own_if_it_fits() {
    for (office, cell, zone) in [
        ("America/Phoenix", "MST", "America/Phoenix"),
        ("Asia/Shanghai", "CST", "Asia/Shanghai"),
        ("America/Denver", "CST", "America/Chicago"),
    ] {
        let file = format!("Title,Date,Time,Time Zone\nA,2027-07-14,09:00,{cell}");
        assert_eq!(first(&file, &events(office), "timeZone"), json!([zone]));
    }
}

#[test]
fn an_unclear_duration_is_refused() {
    let file = "Title,Date,Time,Duration\nA,2027-06-14,09:00,2";
    assert_refused(file, &events("UTC"), 2, "90 min");
}

#[test]
fn rows_do_not_repeat_a_huge_column_name() {
    let file = format!("ID,Start,{}\nA,2020-01-06,x", "n".repeat(200_000));
    let item = json!(items(file, &policies("UTC"))[0]).to_string();
    assert!(item.len() < 1000, "{}", item.len());
}
