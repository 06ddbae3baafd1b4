//! Revised files whose sheets, columns and rows were renamed, moved or removed.

use fasti_api::path_segment;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use super::sources::{member, missing, user};
use super::{agenda, agenda_in, case, events, import, messages, upload};
use crate::common::json;

const POLICIES: &str = "policies?source=a&cancel_missing=true";
const EVENTS: &str = "events?source=a&cancel_missing=true";

fn mapped(route: &str, mapping: &str) -> String {
    format!("{route}&mapping={}", path_segment(mapping))
}

fn has(node: &TestNode, text: &str) -> bool {
    json!(events(node)).to_string().contains(text)
}

#[track_caller]
pub(super) fn assert_warns(report: &Value, text: &str) {
    assert!(messages(report).concat().contains(text), "{report}");
}

#[test]
fn a_renamed_skipped_sheet_stays_out_until_it_is_chosen() {
    let (node, renamed) = (TestNode::start(), case("revision-renamed.xlsx"));
    import(&node, &mapped(POLICIES, r#"{"sheets":{"HR":false}}"#), &case("revision-first.xlsx"));
    for _ in 0..2 {
        assert_warns(&import(&node, POLICIES, &renamed), "it is new");
        assert!(!has(&node, "Layoffs"));
    }
    import(&node, &mapped(POLICIES, r#"{"sheets":{"Current":true,"People":true}}"#), &renamed);
    assert!(has(&node, "Layoffs"));
}

#[test]
fn a_renamed_or_shifted_skipped_column_stays_out_until_it_is_chosen() {
    for (route, first, header, cells, release) in [
        (POLICIES, "Fee,Advice", "Fee,Advice (internal)", "5,Secret", r#"{"D":"text"}"#),
        (POLICIES, "Notes,Notes", "Fee,Notes,Notes", "1,5,Secret", r#"{"E":"text"}"#),
        (POLICIES, "Notes,Notes", "Notes", "Secret", r#"{"C":"text"}"#),
        (
            EVENTS,
            "Location,Notes",
            "Location,Notes (internal)",
            "5,Secret",
            r#"{"D":"description"}"#,
        ),
    ] {
        let (node, key) = (TestNode::start(), if route == EVENTS { "Title" } else { "ID" });
        let list = |header: &str, cells: &str, columns: &str| {
            let file = format!("{key},Start,{header}\nA,2027-06-14,{cells}");
            import(&node, &mapped(route, &format!(r#"{{"columns":{columns}}}"#)), file.as_bytes())
        };
        list(first, "5,Secret", r#"{"D":"skip"}"#);
        assert_warns(&list(header, cells, "{}"), "it is new");
        if first.ends_with("Advice") {
            list(header, cells, r#"{"Advice":"auto"}"#);
        }
        list(header, cells, "{}");
        assert!(!has(&node, "Secret"), "{header}");
        list(header, cells, release);
        assert!(has(&node, "Secret"), "{header}");
    }
}

#[test]
fn a_column_that_is_named_private_stops_the_import_until_it_is_chosen() {
    for (route, name, cell, meaning, is_published) in [
        (POLICIES, "Internal notes", "Secret", "skip", false),
        (POLICIES, "Internal number", "Secret", "text", true),
        (POLICIES, "Notizen (vertraulich)", "Secret", "skip", false),
        (POLICIES, "Remarques internes", "Secret", "auto", true),
        (EVENTS, "Notes (private)", "Secret", "skip", false),
        (EVENTS, "Confidential", "Yes", "private", false),
    ] {
        let node = TestNode::start();
        let (key, owner) =
            if route == EVENTS { ("Title", "&whole_office=true") } else { ("ID", "") };
        let route = format!("{route}{owner}");
        let file = format!("{key},Start,{name}\nA,2087-06-14,{cell}").into_bytes();

        upload(&node, &route, &file).assert_problem(
            422,
            "invalid",
            "may mark or hold private data",
        );
        assert_eq!(events(&node).len(), 0, "{name}");
        let preview = upload(&node, &format!("{route}&preview=true"), &file).json();
        assert_eq!(preview["sheets"][0]["undecided_columns"], json!([name]));

        let choice = json!({ "columns": { name: meaning } }).to_string();
        assert_eq!(import(&node, &mapped(&route, &choice), &file)["created"], 1, "{name}");
        // The source remembers the choice.
        assert_eq!(import(&node, &route, &file)["changed"], 0, "{name}");
        assert_eq!(has(&node, "Secret"), is_published, "{name}");
        assert_eq!(events(&node)[0]["privacy"] == "private", meaning == "private", "{name}");
    }
}

#[test]
fn a_column_that_discloses_nothing_private_stops_no_import() {
    for (route, file) in [
        (POLICIES, "ID,Start,International,Internet use\nA,2087-06-14,Some,None"),
        (EVENTS, "Title,Start,Internal notes,Confidential\nA,2087-06-14,Secret,No"),
    ] {
        let node = TestNode::start();
        assert_eq!(import(&node, route, file.as_bytes())["created"], 1, "{file}");
        assert!(!has(&node, "Secret"));
    }
}

#[test]
fn a_lost_column_is_reported_and_a_lost_private_column_stops_the_import() {
    let node = TestNode::start();
    let file =
        |names: &str| format!("Title,Date,{names}\nHearing,2027-06-14,yes,Hall").into_bytes();
    import(&node, &format!("{EVENTS}&whole_office=true"), &file("Private,Location"));
    upload(&node, EVENTS, &file("Closed,Location")).assert_problem(422, "invalid", "is gone");
    let report = import(
        &node,
        &mapped(EVENTS, r#"{"columns":{"Closed":"private"}}"#),
        &file("Closed,Where"),
    );
    assert_warns(&report, "\"Location\", which the last import read as location, is gone");
    assert_eq!(member(&node, "/privacy"), json!(["private"]));
    import(
        &node,
        &mapped(EVENTS, r#"{"columns":{"Closed":"auto"}}"#),
        b"Title,Date\nFair,2027-06-15",
    );
}

#[test]
fn rows_in_a_hidden_or_unrecognized_sheet_are_not_missing_under_any_name() {
    let node = TestNode::start();
    import(&node, POLICIES, &case("revision-first.xlsx"));
    for name in ["hidden", "unrecognized", "archived"] {
        let report = import(&node, POLICIES, &case(&format!("revision-{name}.xlsx")));
        assert_eq!(missing(&report), json!([]), "{name}");
        assert_warns(&report, "may now be in a skipped sheet");
    }
    assert_eq!(missing(&import(&node, POLICIES, &case("revision-deleted.xlsx"))), json!(["B"]));
}

#[test]
fn the_whole_file_restores_the_policies_that_a_truncated_one_canceled() {
    let node = TestNode::start();
    let truncated = "ID,Start,End\nA,2087-06-14,\n";
    let whole = format!("{truncated}B,2087-06-15,2088-01-31\n");
    import(&node, POLICIES, whole.as_bytes());
    assert_eq!(missing(&import(&node, POLICIES, truncated.as_bytes())), json!(["B"]));

    let report = import(&node, POLICIES, whole.as_bytes());
    assert_eq!((&report["changed"], messages(&report).len()), (&json!(1), 0), "{report}");
    assert_eq!(member(&node, "/status"), json!(["confirmed", "confirmed"]));
    assert_eq!(member(&node, "/fasti:policy/end")[1], "2088-01-31");
}

#[test]
fn a_removed_link_is_cleared_but_csv_cannot_remove_one() {
    let node = TestNode::start();
    import(&node, POLICIES, &case("revision-first.xlsx"));
    import(&node, "policies?source=a", b"ID,Title\nA,Parks");
    assert!(has(&node, "example.org"));
    import(&node, POLICIES, &case("revision-renamed.xlsx"));
    assert!(!has(&node, "example.org"));
}

#[test]
fn a_short_uid_identifies_a_renamed_and_moved_row() {
    let node = TestNode::start();
    import(&node, EVENTS, b"UID,Title,Date\nN-1,Council,2027-06-14");
    import(&node, EVENTS, b"UID,Title,Date\nN-1,Special session,2027-06-18");
    assert_eq!((&*agenda(&node), events(&node).len()), ("18 all day", 1));
}

#[test]
fn a_second_user_matches_the_same_list_and_not_another_with_the_same_numbers() {
    let node = TestNode::start();
    let (ann, bob) = (user(&node, "ann"), user(&node, "bob"));
    let (route, file) =
        ("POST /v1/import/events", "UID,Title,Date\n1,Council,2027-06-14\nM-2,Board,2027-06-15");
    ann(route, file);
    assert_eq!(bob(route, file).json()["updated"], 2);
    assert_eq!(bob(route, &file.replace("-15", "-16")).json()["skipped"], 1);
    assert_warns(&bob(route, &file.replace("-14", "-20")).json(), "both are kept");
    assert_eq!(agenda(&node), "14 all day, 15 all day, 20 all day");
}

#[test]
fn events_with_one_title_and_start_keep_their_identity_in_any_order() {
    for (header, row) in [
        ("Title,Date,Location\n", "Polling,2087-06-14,PLACE\n"),
        (
            "",
            "BEGIN:VEVENT\nSUMMARY:Polling\nDTSTART:20870614T090000Z\nLOCATION:PLACE\nEND:VEVENT\n",
        ),
    ] {
        let node = TestNode::start();
        for (places, expected) in [
            ("Suoth", [1, 0, 0]),
            ("South", [0, 1, 0]),
            ("North South East", [2, 0, 0]),
            ("East North South", [0, 0, 0]),
            ("South East", [0, 0, 1]),
            ("West East", [1, 0, 1]),
            ("North", [0, 1, 2]),
        ] {
            let rows =
                String::from_iter(places.split(' ').map(|place| row.replace("PLACE", place)));
            // The last edition cancels most of the list.
            let route = format!("{EVENTS}&confirm={}", places == "North");
            let report = import(&node, &route, format!("{header}{rows}").as_bytes());
            assert_eq!(
                ["created", "changed", "canceled"].map(|name| &report[name]),
                expected,
                "{places}"
            );
            for event in events(&node) {
                let is_listed =
                    places.split(' ').any(|place| event["locations"].to_string().contains(place));
                assert_eq!(event["status"] != "cancelled", is_listed, "{places}: {event}");
            }
        }
    }
}

#[test]
fn an_import_warns_exactly_while_a_policy_is_canceled() {
    let (node, both) = (TestNode::start(), b"ID,Start\nA,2027-06-14\nB,2027-06-14");
    import(&node, POLICIES, both);
    for repeats in [2, 0] {
        json(&node, "POST /v1/publish", r#"{"type":"policy_cancel","payload":{"policy_id":"B"}}"#);
        for _ in 0..repeats {
            assert_warns(&import(&node, POLICIES, both), "is canceled");
        }
        json(
            &node,
            "POST /v1/publish",
            r#"{"type":"policy_start","payload":{"policy_id":"B","start_date":"2027-06-14"}}"#,
        );
        assert_eq!(messages(&import(&node, POLICIES, both)), [""; 0]);
    }
}

#[test]
fn a_calendar_is_named_by_its_title_unless_that_is_ambiguous() {
    let (node, file) = (TestNode::start(), b"Title,Date\nFair,2087-06-14");
    import(&node, "events?source=a&calendar=c1", file);
    json(&node, "PATCH /v1/calendars/c1", r#"{"title":"Council"}"#);
    let report = import(
        &node,
        "events?source=a&calendar=council&same_list=true",
        b"Title,Date\nVote,2087-06-14",
    );
    assert_eq!(missing(&report), json!(["Fair, 2087-06-14T00:00:00"]));
    assert_eq!(member(&node, "/fasti:calendar"), json!(["c1", "c1"]));
    assert_warns(&import(&node, "events?calendar=concil", file), "adds a calendar");
    json(&node, "PATCH /v1/calendars/default?confirm=true", r#"{"title":"Council"}"#);
    upload(&node, "events?calendar=council", file).assert_problem(422, "invalid", "ambiguous");
}

#[test]
fn a_doubtful_century_is_refused_and_a_preview_marks_cut_text() {
    let file = format!("ID,Start,Title\nZ-1,1/15/65,\nZ-2,1/15/27,{}", "x".repeat(81));
    let report = import(&TestNode::start(), "policies", file.as_bytes());
    assert_warns(&report, "may be in 1965 or 2065");
    assert_eq!(report["sheets"][0]["preview"][0]["title"], "x".repeat(80) + "…");
}

#[test]
fn a_new_source_leaves_out_what_another_skips_until_it_is_chosen() {
    let list = b"ID,Start,Advice\nA,2027-06-14,Layoffs".to_vec();
    for (file, skip, release) in [
        (list, r#"{"columns":{"C":"skip"}}"#, r#"{"columns":{"C":"text"}}"#),
        (case("revision-first.xlsx"), r#"{"sheets":{"HR":false}}"#, r#"{"sheets":{"HR":true}}"#),
    ] {
        let node = TestNode::start();
        import(&node, &mapped(POLICIES, skip), &file);
        assert_eq!(import(&node, "policies?source=b", &file)["continues"]["source"], "a");
        import(&node, "policies?source=b", &file);
        assert!(!has(&node, "Layoffs"));
        import(&node, &mapped("policies?source=b", release), &file);
        assert!(has(&node, "Layoffs"));
    }
}

#[test]
fn a_blank_header_cell_loses_no_record() {
    let route = mapped(POLICIES, r#"{"columns":{"A":"policy_id","B":"title","C":"start_date"}}"#);
    let rows = "L-1,One,7/15/20\nL-2,Two,7/16/20";
    for header in ["Ordinance #,,Adopted", "Policy ID,,Start date", ",Topic,Adopted", "Ref,Topic,"]
    {
        let node = TestNode::start();
        for route in [route.as_str(), POLICIES] {
            let report = import(&node, route, format!("{header}\n{rows}").as_bytes());
            assert!(report["found"] == 2 && messages(&report).is_empty(), "{report}");
            assert_eq!(member(&node, "/title"), json!(["One", "Two"]));
        }
    }
    assert_eq!(import(&TestNode::start(), &route, rows.as_bytes())["created"], 2);
}

#[test]
fn a_source_remembers_a_date_order_that_its_dates_proved() {
    let node = TestNode::start();
    import(&node, POLICIES, b"ID,Start\nA,05/05/2024");
    assert_eq!(upload(&node, POLICIES, b"ID,Start\nA,11/01/2024").status, 422);
    import(&node, POLICIES, b"ID,Start\nA,15/01/2024");
    let report = import(&node, POLICIES, b"ID,Start\nA,11/01/2024");
    assert_eq!(report["sheets"][0]["preview"][0]["start_date"], "2024-01-11");
}

#[test]
fn a_skipped_column_or_sheet_stays_out_when_the_file_is_renamed_with_it() {
    let lists = |key: &str| {
        ["Notes", "Notes (legal)"]
            .map(|name| format!("{key},Start,{name}\nA,2027-06-14,Layoffs").into_bytes())
    };
    let workbooks = || ["revision-first.xlsx", "revision-renamed.xlsx"].map(case);
    let (column, people) = (r#"{"columns":{"C":"skip"}}"#, r#"{"sheets":{"People":true}}"#);
    for (route, [first, renamed], skip, release) in [
        (POLICIES, lists("ID"), column, r#"{"columns":{"C":"text"}}"#),
        (EVENTS, lists("Title"), column, r#"{"columns":{"C":"description"}}"#),
        (POLICIES, workbooks(), r#"{"sheets":{"HR":false}}"#, people),
        (POLICIES, workbooks(), r#"{"sheets":{"Current":true}}"#, people),
    ] {
        let (node, other) = (TestNode::start(), route.replace("source=a", "source=b"));
        import(&node, &mapped(route, skip), &first);
        assert_eq!(import(&node, &other, &renamed)["continues"]["source"], "a");
        import(&node, &other, &renamed);
        assert!(!has(&node, "Layoffs"), "{skip}");
        import(&node, &mapped(&other, release), &renamed);
        assert!(has(&node, "Layoffs"), "{skip}");
    }
}

#[test]
fn a_skipped_column_does_not_affect_an_unrelated_list() {
    let (node, skip) = (TestNode::start(), mapped(POLICIES, r#"{"columns":{"C":"skip"}}"#));
    import(&node, &skip, b"ID,Start,Advice\nA,2027-06-14,Layoffs");
    import(&node, "policies?source=b", b"Policy ID,Start date,Sponsor\nB,2027-06-14,Parks");
    assert!(has(&node, "Parks"));
}

#[test]
fn a_list_keeps_matching_another_users_event_after_a_reschedule() {
    let node = TestNode::start();
    let (ann, bob) = (user(&node, "ann"), user(&node, "bob"));
    let (route, file) = ("POST /v1/import/events?source=a", "UID,Title,Date\n1,Council,2027-06-14");
    ann(route, file);
    bob(route, file);
    let moved = file.replace("-14", "-15");
    assert_warns(&bob(route, &moved).json(), "belongs to another user");
    assert_eq!(agenda(&node), "14 all day");
    bob(&format!("{route}&overwrite=true"), &moved);
    assert_eq!(agenda(&node), "15 all day");
}

#[test]
fn a_second_copy_of_a_list_without_uids_warns_and_reveals_no_private_event() {
    let node = TestNode::start();
    let (ann, bob) = (user(&node, "ann"), user(&node, "bob"));
    let route = "POST /v1/import/events";
    let file = "Title,Date,Private\nCouncil,2027-06-14,\nHearing,2027-06-14,yes\nFair,2027-06-14,";
    ann(route, file);
    let report = bob(route, &file.replace("Fair", "Vote")).json();
    assert_warns(&report, "another user has an event with the same title and start");
    assert!(messages(&report).len() == 1 && report["warnings"][0]["item"] == "Council", "{report}");
}

#[test]
fn a_date_that_contradicts_the_remembered_order_stops_the_import() {
    for (route, key) in [(EVENTS, "Title"), (POLICIES, "ID")] {
        let (node, file) = (TestNode::start(), format!("{key},Start\nA,03/06/2027"));
        import(&node, &format!("{route}&date_order=dmy"), file.as_bytes());
        let (before, file) = (events(&node), file + "\nB,08/13/2027");
        upload(&node, route, file.as_bytes()).assert_problem(422, "invalid", "imports, dmy");
        assert_eq!(events(&node), before);
        import(&node, &format!("{route}&date_order=mdy"), file.as_bytes());
        assert!(has(&node, "2027-03-06") && has(&node, "2027-08-13"));
    }
}

#[test]
fn warnings_about_skipped_columns_repeat_and_cite_the_header_row() {
    let (node, route) = (TestNode::start(), mapped(POLICIES, r#"{"columns":{"D":"skip"}}"#));
    import(&node, &route, b"ID,Start,Notes,Notes\nA,2027-06-14,a,Secret");
    let file = b"Register,,,\nID,Start,Fee,Notes\nA,2027-06-14,5,Secret";
    for _ in 0..2 {
        let report = import(&node, POLICIES, file);
        assert_warns(&report, "D (Notes) is not imported");
        assert!(
            report["warnings"].as_array().unwrap().iter().all(|warning| warning["line"] == 2),
            "{report}"
        );
    }
    assert!(!has(&node, "Secret"));
}

#[test]
fn a_range_from_pm_to_am_ends_on_the_next_day() {
    let node = TestNode::start();
    let report = import(&node, EVENTS, b"Title,Date,Time\nCount,2027-06-14,10 PM - 2 AM");
    assert_eq!(messages(&report), [""; 0]);
    assert_eq!(member(&node, "/duration"), json!(["PT4H"]));
}

#[test]
fn a_start_that_could_be_pm_is_refused() {
    let node = TestNode::start();
    for (start, count) in [("1:00", 1), ("1:00 AM", 0), ("9:00", 0), ("13:00", 0)] {
        let file = format!("Title,Date,Start Time,End Time\nCount,2027-06-14,{start},2:30 PM");
        let report = import(&node, "events", file.as_bytes());
        assert_eq!(messages(&report).concat().matches("no AM or PM").count(), count, "{report}");
        assert_eq!(report["found"], 1 - count, "{report}");
    }
}

#[test]
fn a_workbook_counts_the_fields_that_it_omits() {
    let mut policy = json!({ "policy_id": "A", "start_date": "2027-06-14" });
    for number in 0..250 {
        policy[format!("f{number}")] = json!("x");
    }
    let file = fasti_import::policy_workbook(&[policy.as_object().unwrap().clone()]).unwrap();
    let node = TestNode::start();
    import(&node, POLICIES, b"policy_id,start_date\nA,2027-06-14");
    let report = import(&node, POLICIES, &file);
    assert_eq!(report["updated"], 1, "{report}");
    assert!(report["sheets"].to_string().contains("lack of room (4)"));
}

#[test]
fn an_import_without_a_calendar_continues_the_only_source_of_its_name() {
    let (node, one) = (TestNode::start(), "UID,Title,Date,Time\n1,Fair,2087-06-14,09:00-10:00");
    let both = format!("{one}\n2,Vote,2087-06-15,09:00-10:00");
    let north = "events?source=a&calendar=north&time_zone=Asia/Tokyo";
    import(&node, north, both.as_bytes());
    let other =
        user(&node, "bob")(&format!("POST /v1/import/{EVENTS}"), "Title,Date\nB,2088-01-01");
    assert_eq!(missing(&other.json()), json!([]));
    let report = import(&node, EVENTS, one.as_bytes());
    assert_eq!([&report["changed"], &report["canceled"]], [0, 1], "{report}");
    assert_warns(&report, "named a calendar");
    import(&node, north, both.as_bytes());
    assert_eq!(agenda_in(&node, 2087), "14 00:00-01:00, 15 00:00-01:00");

    let south = b"Title,Date\nParade,2087-06-20";
    import(&node, "events?source=a&calendar=south", south);
    let report = import(&node, EVENTS, south);
    assert_warns(&report, "several calendars");
    assert_eq!(missing(&report), json!([]));
}
