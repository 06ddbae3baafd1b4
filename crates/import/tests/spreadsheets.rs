//! CSV as people and their programs save it.

use fasti_import::dates::DateOrder;
use fasti_import::{Options, Subject};
use serde_json::{Value, json};

use crate::{read, refusal};

fn policies() -> Options {
    Options::new(Subject::Policies)
}

#[track_caller]
fn contents(file: impl AsRef<[u8]>, options: &Options) -> Value {
    let (items, messages) = read(file, options).unwrap();
    assert!(messages.iter().all(|message| !message.is_error), "{messages:?}");
    items.into_iter().map(|item| item.content).collect()
}

#[test]
fn separators_titles_case_and_encodings_do_not_matter() {
    let expected = json!([{ "policy_id": "007", "title": "Parks, café", "start_date": "2027-06-17", "annual_budget": "5" }]);
    let tabs = "policy_id\ttitle\tstart_date\tannual_budget\r\n007\tParks, café\t2027-06-17\t5\r\n";
    let utf16: Vec<u8> =
        format!("\u{feff}{tabs}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    for file in [
        tabs.as_bytes(),
        &utf16,
        "\u{feff}Policy ID,Title,Start Date,Annual Budget\n007,\"Parks, café\",2027-06-17,5".as_bytes(),
        "sep=;\rPolicies, 2027;;\r\r;;;\rPOLICY_ID;TITLE;START_DATE;ANNUAL_BUDGET;\r;;;\r=\"007\"; Parks, café ;17.06.2027;5;\r\r".as_bytes(),
        b"Start (DD/MM/YYYY)|Name|Annual budget|ID\n17/06/2027|Parks, caf\xe9|5|007\n",
        "id; title; startDate; annual_budget\n007; \"Parks, café\"; 2027-06-17; 5\n".as_bytes(),
    ] {
        assert_eq!(contents(file, &policies()), expected, "{}", String::from_utf8_lossy(file));
    }
}

#[test]
fn a_no_break_space_in_an_id_is_a_space() {
    assert_eq!(contents("id,title\nHB\u{a0}1042,Parks", &policies())[0]["policy_id"], "HB 1042");
}

#[test]
fn dates_are_read_in_any_unambiguous_spelling() {
    for date in [
        "2027-06-17",
        "2027/6/17",
        "20270617",
        "17.06.2027",
        "6/17/2027",
        "6/17/27",
        "17-Jun-27",
        "17 June 2027",
        "Thursday, June 17th, 2027",
        "17. Juni 2027",
        "2027-06-17 00:00:00",
        "6/17/2027 12:00 AM",
        "46555",
    ] {
        assert_eq!(
            contents(format!("id;start\nP;{date}"), &policies())[0]["start_date"],
            "2027-06-17",
            "{date}"
        );
    }
}

#[test]
fn the_date_order_comes_from_the_file_or_from_the_user_and_is_never_guessed() {
    let file = "id,start,end\nA,1/2/2027,\n";
    assert_eq!(
        refusal(file, &policies()),
        "row 2, column B (start): \"1/2/2027\" can be read as more than one date; set --date-order to dmy, mdy or ymd"
    );
    assert!(refusal("id,start\nA,27/06/07", &policies()).contains("--date-order"));
    for (order, date) in [(DateOrder::Dmy, "2027-02-01"), (DateOrder::Mdy, "2027-01-02")] {
        let mut options = policies();
        options.date_order = Some(order);
        assert_eq!(contents(file, &options)[0]["start_date"], date);
    }
    let settled = format!("{file}B,3/3/2027,31/12/2027\n");
    assert_eq!(contents(&settled, &policies())[0]["start_date"], "2027-02-01");
    assert!(refusal(settled + "C,12/31/2027,", &policies()).starts_with("row 4, column B"));
}

#[test]
fn errors_name_the_row_and_column_and_cost_only_that_policy() {
    let file = "Policies\n\nid,title,start,end\nA,\"Two\nlines\",2027-02-30,\n\nB,Good,2027-01-01,\n,No ID,2027-01-01,\n\
                B,Again,2027-01-01,\nC,Parks, pools,2027-01-01,2027-02-01\nD,Backward,2027-02-01,2027-01-01\nE,Good,2027-01-01,\n";
    let (items, messages) = read(file, &policies()).unwrap();
    assert_eq!(items.iter().map(|item| item.line).collect::<Vec<_>>(), [11]);
    let places: Vec<&str> =
        messages.iter().map(|message| message.reason.split(':').next().unwrap()).collect();
    assert_eq!(
        places,
        [
            "row 4, column C (start)",
            "row 6, column A (id)",
            "row 7, column A (id)",
            "row 8, column A (id)",
            "row 9, column E",
            "row 10, column D (end)"
        ]
    );
    assert!(
        refusal("id,title\nA,\"Open\nB,Next\n", &policies()).starts_with("row 2: a quotation mark")
    );
    assert!(refusal("id,title,Title\nA,B,C\n", &policies()).contains("two columns"));
    assert!(refusal("a,b\n1,2\n", &policies()).contains("policy_id"));
}

#[test]
fn outlook_and_google_rows_become_events() {
    let mut options = Options::new(Subject::Events);
    options.default_zone = "America/Denver".into();
    let outlook = "Subject,Start Date,Start Time,End Date,End Time,All day event,Private,Location,Mileage\n\
                   Hearing,6/17/2027,11:30:00 AM,6/17/2027,1:00:00 PM,False,True,Hall,3\n\
                   Fair,6/7/2027,12:00:00 AM,6/9/2027,12:00:00 AM,True,False,,\n";
    let google = "Subject,Start Date,Start Time,End Date,End Time,All Day Event,Private,Location\n\
                  Hearing,06/17/2027,11:30 AM,,1 PM,,TRUE,Hall\nFair,06/07/2027,,06/08/2027,,,FALSE,\n";
    let events = contents(outlook, &options);
    assert_eq!(contents(google, &options), events, "the UIDs are equal too");
    let members = |event: &Value| {
        json!(["start", "duration", "timeZone", "privacy"].map(|name| &event[name]))
    };
    assert_eq!(
        members(&events[0]),
        json!(["2027-06-17T11:30:00", "PT1H30M", "America/Denver", "private"])
    );
    assert_eq!(members(&events[1]), json!(["2027-06-07T00:00:00", "P2D", null, null]));
    assert_eq!(
        (&events[0]["locations"]["1"]["name"], &events[1]["showWithoutTime"]),
        (&json!("Hall"), &json!(true))
    );
    assert_eq!(
        read(outlook, &options).unwrap().1[0].reason,
        "these columns are not imported: Mileage; --column NAME=FIELD assigns one"
    );

    let twins = contents(
        "Subject,Start Date,Location\nVote,2027-06-07,North\nVote,2027-06-07,South",
        &options,
    );
    assert_ne!(twins[0]["uid"], twins[1]["uid"]);
    let (items, messages) =
        read("Subject,Start Date,Start Time,End Time\nLate,2027-06-07,22:00,02:00", &options)
            .unwrap();
    assert!(items.is_empty());
    assert_eq!(messages[0].reason, "row 2, column D (End Time): \"02:00\" is before the start");
}
