//! Editions of one list whose rows get other IDs.

use fasti_api::path_segment;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use super::revisions::assert_warns;
use super::sources::{member, missing, user};
use super::{events, import, messages};

/// The last two differ only in their description.
const ROWS: [(&str, u8, &str); 4] =
    [("Filing", 5, "a"), ("Audit", 5, "b"), ("Hearing", 6, "Parks"), ("Hearing", 6, "Zoning")];

/// `form` is a format and the prefix of its UIDs, which may be empty.
fn edition(form: &str, rows: &[(&str, u8, &str)]) -> Vec<u8> {
    let (format, prefix) = form.split_once(' ').unwrap();
    let row = |(title, day, note): &(&str, u8, &str)| {
        let uid =
            if prefix.is_empty() { String::new() } else { format!("{prefix}-{note}@example.org") };
        match format {
            "csv" => format!("{uid},{title},2090-01-0{day},{note}\n"),
            _ => format!(
                "BEGIN:VEVENT\nUID:{uid}\nSUMMARY:{title}\nDTSTART;VALUE=DATE:2090010{day}\nDESCRIPTION:{note}\nEND:VEVENT\n"
            ),
        }
    };
    let header = if format == "csv" { "UID,Title,Date,Notes\n" } else { "" };
    (header.to_owned() + &String::from_iter(rows.iter().map(row))).into_bytes()
}

fn counts(report: &Value) -> [u64; 2] {
    ["created", "updated"].map(|name| report[name].as_u64().unwrap())
}

#[test]
fn no_change_of_uids_doubles_a_list() {
    let pairs = [
        ("csv old", "csv new"),
        ("csv ", "csv new"),
        ("csv old", "csv "),
        ("ics old", "ics new"),
        ("csv old", "ics new"),
        ("csv ", "ics "),
    ];
    let sources = [("?source=a", "a"), ("?source=a", "b"), ("", "b")];
    for ((first, next), (earlier, source)) in
        pairs.into_iter().flat_map(|pair| sources.map(|names| (pair, names)))
    {
        let (node, context) = (TestNode::start(), format!("{first}{earlier}, {next}, {source}"));
        import(&node, &format!("events{earlier}"), &edition(first, &ROWS));
        let before = [member(&node, "/uid"), member(&node, "/description")];
        let mut rows = ROWS;
        rows.reverse();
        let (route, file) =
            (format!("events?source={source}&cancel_missing=true"), edition(next, &rows));
        let report = import(&node, &route, &file);
        assert_eq!((counts(&report), &report["canceled"]), ([0, 0], &json!(0)), "{context}");
        assert_eq!(
            messages(&report).concat().matches("--changed-ids keep").count(),
            4,
            "{context}"
        );
        for route in [format!("{route}&changed_ids=keep"), route, "events?source=c".into()] {
            let report = import(&node, &route, &file);
            assert_eq!(
                (counts(&report), missing(&report)),
                ([0, 4], json!([])),
                "{context}: {report}"
            );
        }
        assert_eq!([member(&node, "/uid"), member(&node, "/description")], before, "{context}");
    }
}

#[test]
fn the_rest_of_an_edition_with_new_uids_is_added_or_missing() {
    let node = TestNode::start();
    import(&node, "events?source=a", &edition("csv old", &ROWS[..3]));
    let report = import(&node, "events?source=a&changed_ids=keep", &edition("csv new", &ROWS[1..]));
    assert_eq!(
        (counts(&report), missing(&report)),
        ([1, 2], json!(["Filing, 2090-01-05T00:00:00"]))
    );
    let report = import(&node, "events?source=b&changed_ids=new", &edition("csv other", &ROWS));
    assert_eq!(counts(&report), [4, 0]);
}

#[test]
fn a_new_namesake_and_another_calendar_or_user_need_no_choice() {
    let node = TestNode::start();
    import(&node, "events?source=a&calendar=north", &edition("csv old", &ROWS[3..]));
    let report = import(&node, "events?source=a&calendar=north", &edition("csv old", &ROWS[2..]));
    assert_eq!((counts(&report), messages(&report)), ([1, 1], Vec::new()));
    assert_eq!(
        counts(&import(&node, "events?source=b&calendar=south", &edition("csv new", &ROWS))),
        [4, 0]
    );

    let file = |form: &str| String::from_utf8(edition(form, &[("Lunch", 7, "c")])).unwrap();
    user(&node, "ann")("POST /v1/import/events?source=a", &file("csv ann"));
    let report = user(&node, "bob")("POST /v1/import/events?source=a", &file("csv bob")).json();
    assert_eq!(counts(&report), [1, 0]);
    assert_warns(&report, "another user has an event with the same title and start");
}

#[test]
fn choosing_a_column_doubles_no_row() {
    let file = b"id,Body,Title,Date\n1,Parks,Meeting,2090-01-05\n2,Zoning,Meeting,2090-01-05\n3,Parks,Fair,2090-01-06";
    for (column, choice) in
        [("Body=description", ""), ("Body=location", ""), ("id=uid", "&changed_ids=keep")]
    {
        let (node, (name, field)) = (TestNode::start(), column.split_once('=').unwrap());
        assert_warns(&import(&node, "events?source=a", file), "differs from row 2");
        let mapping = path_segment(&json!({ "columns": { name: field } }).to_string());
        let report = import(&node, &format!("events?source=a&mapping={mapping}{choice}"), file);
        assert_eq!((events(&node).len(), missing(&report)), (3, json!([])), "{column}: {report}");
    }
}

#[test]
fn a_renumbered_register_doubles_no_policy() {
    let node = TestNode::start();
    let list = |prefix: &str, fee: u8| {
        format!(
            "ID,Title,Start,Fee\n{prefix}1,Travel,2020-01-06,{fee}\n{prefix}2,Cards,2020-01-06,5"
        )
        .into_bytes()
    };
    import(&node, "policies?source=a", &list("A-", 5));
    assert_warns(&import(&node, "policies?source=a", &list("B-", 5)), "--changed-ids keep");
    for (query, fee) in [("&changed_ids=keep", 6), ("", 7)] {
        let report = import(
            &node,
            &format!("policies?source=a&cancel_missing=true{query}"),
            &list("B-", fee),
        );
        assert_eq!((counts(&report), missing(&report)), ([0, 2], json!([])), "{report}");
        assert_eq!(member(&node, "/fasti:policy/payload/fee"), json!([fee.to_string(), "5"]));
    }
}

#[test]
fn many_rows_with_one_start_are_all_recognized() {
    const COUNT: u64 = 300;
    for (subject, header) in [("events", "UID,Title,Date\n"), ("policies", "ID,Title,Start\n")] {
        let node = TestNode::start();
        let list = |prefix: &str| {
            let row = |number| format!("{prefix}-{number},Item {number},2090-01-01\n");
            (header.to_owned() + &String::from_iter((0..COUNT).map(row))).into_bytes()
        };
        assert_eq!(counts(&import(&node, subject, &list("A"))), [COUNT, 0], "{subject}");
        let route = format!("{subject}?source=b");
        assert_eq!(counts(&import(&node, &route, &list("B"))), [0, 0], "{subject}");
        let report = import(&node, &format!("{route}&changed_ids=keep"), &list("B"));
        assert_eq!(counts(&report), [0, COUNT], "{subject}");
    }
}

#[test]
fn private_recurring_and_edited_events_are_recognized() {
    let list = |prefix: &str| {
        let event = |(number, line): (usize, &str)| {
            format!(
                "BEGIN:VEVENT\nUID:{prefix}-{number}@example.org\nSUMMARY:Item {number}\nDTSTART:20900105T090000Z\n{line}\nEND:VEVENT\n"
            )
        };
        let lines = [
            "CLASS:PRIVATE",
            "CLASS:CONFIDENTIAL",
            "RRULE:FREQ=WEEKLY",
            "LOCATION:Hall",
            "LOCATION:Annex",
        ];
        String::from_iter(lines.into_iter().enumerate().map(event)).into_bytes()
    };
    let node = TestNode::start();
    assert_eq!(counts(&import(&node, "events?source=a&whole_office=true", &list("old"))), [5, 0]);
    let mut boston = node.boston();
    boston.patch("old-3@example.org", &json!({ "start": "2090-02-01T09:00:00" }));
    boston.patch("old-4@example.org", &json!({ "title": "Renamed" }));
    let fields = || ["/uid", "/title", "/start", "/privacy"].map(|field| member(&node, field));
    let before = fields();
    assert!(json!(before).to_string().contains("Renamed"), "{before:?}");

    assert_eq!(counts(&import(&node, "events?source=a", &list("new"))), [0, 0]);
    assert_eq!(counts(&import(&node, "events?source=a&changed_ids=keep", &list("new"))), [0, 5]);
    assert_eq!(fields(), before);
}
