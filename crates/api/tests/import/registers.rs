//! Hand-kept registers that are revised, renamed and confused with each other. The expected results are their authors' intent.

use fasti_api::path_segment;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use super::revisions::assert_warns;
use super::sources::{member, missing, user};
use super::{events, import, messages, upload};
use crate::common::json;

fn file(name: &str) -> Vec<u8> {
    super::case(&format!("../registers/{name}"))
}

/// Imports a case under its file's name, unless the query has another.
#[track_caller]
fn run(node: &TestNode, subject: &str, name: &str, query: &str) -> Value {
    let source = name.rsplit('/').next().unwrap();
    let source = if query.contains("source=") { String::new() } else { format!("source={source}") };
    import(node, &format!("{subject}?{source}{query}"), &file(name))
}

#[track_caller]
fn policies(node: &TestNode, query: &str, text: &str) -> Value {
    import(node, &format!("policies?source={query}"), text.as_bytes())
}

fn mapping(mapping: &Value) -> String {
    format!("&mapping={}", path_segment(&mapping.to_string()))
}

fn column(name: &str, meaning: &str) -> String {
    mapping(&json!({ "columns": { name: meaning } }))
}

fn policy(node: &TestNode, id: &str) -> Value {
    json(node, &format!("GET /v1/events/policy-{id}"), "").json()
}

fn field(node: &TestNode, id: &str, name: &str) -> Value {
    policy(node, id)["fasti:policy"]["payload"][name].clone()
}

/// Some members of each event, sorted.
fn table(node: &TestNode, names: &str) -> Vec<String> {
    let row = |event: &Value| {
        Vec::from_iter(names.split(' ').map(|name| event[name].as_str().unwrap_or("-"))).join(" ")
    };
    let mut rows = Vec::from_iter(events(node).iter().map(row));
    rows.sort();
    rows
}

#[test]
fn a_renamed_list_keeps_its_private_column_and_zone_and_cancels_nothing() {
    let node = TestNode::start();
    let flags = format!(
        "&whole_office=true&calendar=h&time_zone=America/New_York{}",
        column("Confidential", "private")
    );
    run(&node, "events", "1-hearings-jan.csv", &flags);
    let report = run(
        &node,
        "events",
        "1-hearings-feb.csv",
        "&whole_office=true&calendar=h&cancel_missing=true",
    );
    assert_eq!(report["continues"], json!({ "source": "1-hearings-jan.csv", "by_content": true }));
    assert_eq!([&report["created"], &report["changed"], &report["canceled"]], [1, 0, 0]);
    assert_warns(&report, "add --source \"1-hearings-jan.csv\"");
    let expected = ["Appeal A private", "Appeal B private", "Audit -", "Board -"];
    assert_eq!(
        table(&node, "title privacy timeZone"),
        expected.map(|row| format!("{row} America/New_York"))
    );
    let again = run(
        &node,
        "events",
        "1-hearings-feb.csv",
        "&whole_office=true&calendar=h&cancel_missing=true",
    );
    assert_warns(&again, "add --source \"1-hearings-jan.csv\"");
}

#[test]
fn no_revision_under_any_name_publishes_a_private_row() {
    let row = |day: usize| format!("\nAppeal {day},2090-01-{day:02},Yes");
    for (source, kept) in
        ["a", "b", ""].into_iter().flat_map(|source| [0, 1, 8].map(|kept| (source, kept)))
    {
        for header in ["Meeting,Date,Closed", "Meeting,Date,In camera"] {
            let (node, first) = (TestNode::start(), String::from_iter((1..=8).map(row)));
            import(
                &node,
                &format!("events?whole_office=true&source=a{}", column("Closed", "private")),
                format!("Meeting,Date,Closed{first}").as_bytes(),
            );
            let next = header.to_owned() + &String::from_iter((9 - kept..17).map(row));
            let got = upload(
                &node,
                &format!("events?whole_office=true&source={source}"),
                next.as_bytes(),
            );
            // Without a shared row or the column's name, only a source's name can connect the files.
            if source == "a" || kept > 0 || header.ends_with("Closed") {
                assert!(got.status == 200 || got.text.contains("--"), "{}", got.text);
                assert!(
                    !member(&node, "/privacy").to_string().contains("null"),
                    "{source} {kept} {header}: {}",
                    got.text
                );
            }
        }
    }
}

#[test]
fn a_doubtful_file_stops_until_the_user_names_the_source_or_makes_the_choice() {
    let list = |id: &str| format!("ID,Start,Notes\n{id},2020-01-06,Secret {id}");
    for (query, is_published) in [
        ("a".to_owned(), false),
        (format!("b{}", column("Notes", "auto")), true),
        (format!("b{}", column("C", "text")), true),
    ] {
        let node = TestNode::start();
        policies(&node, &format!("a{}", column("Notes", "skip")), &list("A"));
        upload(&node, "policies?source=b", list("B").as_bytes()).assert_problem(
            422,
            "invalid",
            "--source \"a\"",
        );
        let preview = upload(&node, "policies?source=b&preview=true", list("B").as_bytes()).json();
        assert_eq!(preview["sheets"][0]["columns"][2]["name"], "Notes");
        policies(&node, &query, &list("B"));
        assert_eq!(field(&node, "B", "notes").is_string(), is_published);
    }
}

#[test]
fn the_latest_edition_lends_its_choices_and_only_to_its_own_user() {
    let (node, list) = (TestNode::start(), "ID,Start,Notes\nA,2020-01-06,Secret");
    policies(&node, &format!("jan{}", column("Notes", "skip")), list);
    policies(&node, &format!("feb{}", column("Notes", "text")), &list.replace("Secret", "Open"));
    assert_eq!(
        policies(&node, "mar", &list.replace("Secret", "Later"))["continues"]["source"],
        "feb"
    );
    assert_eq!(field(&node, "A", "notes"), "Later");

    let list = "Title,Date,Time\nBoard,2090-01-05,10:00";
    user(&node, "ann")("POST /v1/import/events?source=a&time_zone=Asia/Tokyo", list);
    let report = user(&node, "bob")("POST /v1/import/events?source=b", list).json();
    assert!(report.get("continues").is_none() && !report.to_string().contains("Tokyo"), "{report}");
}

#[test]
fn a_renamed_register_keeps_its_column_of_repeals() {
    let node = TestNode::start();
    run(&node, "policies", "1-register-jan.csv", &column("Repealed", "end_date"));
    let report = run(&node, "policies", "1-register-feb.csv", "");
    assert_eq!(policy(&node, "A-1")["fasti:policy"]["end"], "2026-06-30");
    assert_eq!(
        (&report["standings"], &report["out_of_force"]),
        (&json!({ "ended": 1 }), &json!(1))
    );
}

#[test]
fn two_lists_with_one_name_never_cancel_each_other() {
    let node = TestNode::start();
    for (name, is_told) in
        [("finance", false), ("systems", true), ("finance", false), ("systems", false)]
    {
        let report =
            run(&node, "policies", &format!("1-{name}/policies.csv"), "&cancel_missing=true");
        assert_eq!(missing(&report), json!([]));
        assert_eq!(messages(&report).concat().contains("--same-list"), is_told, "{report}");
    }
    let (query, cards) =
        ("policies.csv&cancel_missing=true", "Policy ID,Title,Effective\nFIN-1,Cards,2026-01-05");
    assert_eq!(missing(&policies(&node, query, cards)), json!(["FIN-2"]));
    assert_eq!(
        missing(&policies(&node, &format!("{query}&same_list=true"), cards)),
        json!(["IT-1"])
    );
}

#[test]
fn a_second_list_that_counts_from_one_replaces_nothing_unless_asked() {
    let node = TestNode::start();
    run(&node, "policies", "2-finance.csv", "");
    for _ in 0..2 {
        let report = run(&node, "policies", "2-systems.csv", "&cancel_missing=true");
        assert_eq!(report["skipped"], 2);
        assert_warns(&report, "--id-prefix");
    }
    run(&node, "policies", "2-finance.csv", "source=");
    for source in ["2-finance.csv", ""] {
        upload(&node, &format!("policies?source={source}"), &file("2-systems.csv")).assert_problem(
            422,
            "invalid",
            "--id-prefix",
        );
    }
    let report = run(&node, "policies", "2-systems.csv", &mapping(&json!({ "id_prefix": "IT-" })));
    assert!(report["created"] == 2 && messages(&report).is_empty(), "{report}");
    assert_eq!(run(&node, "policies", "2-systems.csv", "source=renamed")["updated"], 2);
    assert_eq!(
        table(&node, "uid title"),
        ["policy-1 Travel", "policy-2 Petty cash", "policy-IT-1 Passwords", "policy-IT-2 Laptops"]
    );
    run(
        &node,
        "policies",
        "2-systems.csv",
        &format!("&overwrite=true{}", mapping(&json!({ "id_prefix": "" }))),
    );
    assert_eq!(policy(&node, "1")["title"], "Passwords");
}

#[test]
fn many_clashing_ids_stop_the_import_and_a_skipped_policy_gets_no_amendment() {
    let list = |title: &str, year: u16, count: usize| {
        let rows = (1..=count).map(|id| format!("\n{id},,{title} {id},{year}-01-06"));
        format!("ID,Amended from,Title,Start{}", String::from_iter(rows))
    };
    let node = TestNode::start();
    policies(&node, "orders", &list("Order", 2020, 4));
    let before = events(&node);
    upload(&node, "policies?source=measures", list("Measure", 2021, 9).as_bytes()).assert_problem(
        422,
        "invalid",
        "\"orders\" uses the same IDs",
    );
    assert_eq!(
        policies(&node, "measures", &(list("Measure", 2021, 1) + "\n1,2022-01-03,Amended,"))["skipped"],
        2
    );
    assert_eq!(events(&node), before);
}

#[test]
fn calendars_that_count_their_uids_keep_their_own_meetings() {
    for (host, sources) in
        [("default", ["a", "b"]), ("default", ["", ""]), ("example.org", ["a", "b"])]
    {
        let node = TestNode::start();
        for (name, source) in
            ["2-spring.ics", "2-summer.ics"].into_iter().zip(sources).cycle().take(4)
        {
            let text =
                String::from_utf8(file(name)).unwrap().replace("@default", &format!("@{host}"));
            import(&node, &format!("events?calendar=c&source={source}"), text.as_bytes());
        }
        assert_eq!(table(&node, "title"), ["Audit", "Board", "Library", "Parks"], "{host}");
    }
}

#[test]
fn repealed_and_draft_rows_stay_out_of_force() {
    let node = TestNode::start();
    for _ in 0..2 {
        let report = run(&node, "policies", "3-status.csv", "");
        assert_eq!(report["standings"], json!({ "in_force": 1, "ended": 1, "draft": 1 }));
        assert_eq!(messages(&report), [""; 0]);
    }
    assert_eq!(policy(&node, "A-2")["fasti:policy"]["end"], "2019-06-30");
    assert_eq!(
        [field(&node, "A-2", "status"), field(&node, "A-2", "repealed_date")],
        ["Repealed", "2019-06-30"]
    );
}

#[test]
fn no_sequence_of_statuses_puts_a_repealed_or_draft_row_into_force() {
    let cells = [
        "Active,,",
        "Draft,,",
        "Repealed,,",
        "Repealed,2090-01-01,",
        "Expired,2021-01-04,",
        ",,2021-01-04",
        ",,Yes",
    ];
    let node = TestNode::start();
    for (at, (first, second)) in
        cells.iter().flat_map(|first| cells.map(|second| (first, second))).enumerate()
    {
        let list = |cells: &str| {
            let file = format!("ID,Start,Status,End,Repealed\nP{at},2020-01-06,{cells}");
            upload(&node, "policies?source=a", file.as_bytes()).json()
        };
        let is_in_force = |report: &Value| report["standings"]["in_force"] == 1;
        assert_eq!(is_in_force(&list(first)), *first == "Active,,", "{first}");
        let report = list(second);
        match second {
            "Active,," => {
                assert_eq!(is_in_force(&report), *first != "Draft,,", "{first}: {report}");
            }
            // A draft of a new version leaves the adopted one alone.
            "Draft,," if *first == "Active,," => assert_eq!(report["skipped"], 1, "{report}"),
            _ => assert!(!is_in_force(&report), "{first} {second}: {report}"),
        }
        assert_eq!(list(second)["changed"], 0, "{first} {second}");
    }
}

#[test]
fn statuses_can_be_mapped_and_an_old_version_yields_to_the_current_one() {
    let node = TestNode::start();
    let list = "ID,Start,Stage\nA,2020-01-06,Parked\nB,2019-01-07,Superseded\nB,2020-01-06,Active\nC,TBD,Draft";
    let query = format!("policies?source=a&dry_run=true{}", column("Stage", "status"));
    assert_warns(&upload(&node, &query, list.as_bytes()).json(), "--status \"Parked=current\"");
    let choices =
        mapping(&json!({ "columns": { "Stage": "status" }, "statuses": { "parked": "draft" } }));
    for query in [format!("a{choices}"), "b".into()] {
        let report = policies(&node, &query, list);
        assert_eq!(
            (&report["standings"], &report["problems"]),
            (&json!({ "in_force": 1, "draft": 1 }), &json!([]))
        );
    }
    assert_eq!(policy(&node, "B")["fasti:policy"]["start"], "2020-01-06");
}

#[test]
fn a_later_effective_date_offers_an_amendment() {
    let node = TestNode::start();
    run(&node, "policies", "3-version-1.csv", "source=meals");
    let next = String::from_utf8(file("3-version-2.csv")).unwrap().replace("2037", "2097");
    let report = policies(&node, "meals", &next);
    assert_warns(&report, "--amend");
    assert_eq!(report["standings"], json!({ "in_force": 1 }));
    for (query, limit) in
        [("meals&amend=true", "75"), ("meals", "75"), ("meals", "80"), ("renamed", "90")]
    {
        let report = policies(&node, query, &next.replace(",75", &format!(",{limit}")));
        assert_eq!(messages(&report), [""; 0]);
        let terms = &policy(&node, "M-1")["fasti:policy"];
        assert_eq!([&terms["start"], &terms["payload"]["limit"]], ["2020-01-06", "50"]);
        assert_eq!(terms["amendments"], json!({ "2097-07-01": { "limit": limit } }));
    }
}

#[test]
fn struck_text_and_footnote_marks_are_not_live_text() {
    let node = TestNode::start();
    let report = run(&node, "policies", "4-struck.xlsx", "");
    assert_eq!(table(&node, "uid"), ["policy-R-1", "policy-R-3"]);
    let values = [("R-1", "description"), ("R-1", "limit"), ("R-3", "limit")]
        .map(|(id, name)| field(&node, id, name));
    assert_eq!(values, ["Staff may claim meals.", "$75", "$100"]);
    for cells in ["deleted: 3", "cells: D2, E2", "cells: E4"] {
        assert_warns(&report, cells);
    }
}

#[test]
fn skipping_a_column_affects_no_other_list_and_says_what_stays() {
    let node = TestNode::start();
    run(&node, "policies", "5-staff.csv", "");
    assert_warns(
        &run(&node, "policies", "5-staff.csv", &column("Notes", "skip")),
        "stay published",
    );
    upload(&node, "policies?source=5-staff.csv", &file("5-systems.csv")).assert_problem(
        422,
        "invalid",
        "--source NAME",
    );
    for _ in 0..2 {
        assert_eq!(messages(&run(&node, "policies", "5-systems.csv", "")), [""; 0]);
        assert_eq!(
            [field(&node, "I-1", "description"), field(&node, "I-1", "limit")],
            ["Lock the screen.", "50"]
        );
    }
}

#[test]
fn unclear_dates_and_times_refuse_their_rows() {
    let node = TestNode::start();
    let report = run(&node, "events", "6-times.csv", "&time_zone=America/Denver");
    assert_eq!(report["problems"].as_array().unwrap().len(), 4);
    for text in [
        "row 2, column C (Time): \"1:30 - 3:00\" has no AM or PM",
        "row 3, column B (Date): \"Jan 12-13\" is not a valid date",
        "row 4, column B (Date): \"2027-01-18T00:00:00Z\" may be a whole day",
        "row 5, column B (Date): \"Monday, January 26, 2027\" is a Tuesday",
    ] {
        assert_warns(&report, text);
    }
    let report = run(&node, "policies", "6-dates.xlsx", "");
    assert_warns(&report, "row 2, column C (Start date): \"1905-07-11\" may be only a year");
    assert_warns(&report, "row 3, column D (End date): \"Jun-27\" shows no day");
    assert_eq!(events(&node), [Value::Null; 0]);
}

#[test]
fn headings_and_footnotes_are_not_records() {
    let node = TestNode::start();
    for (name, canceled) in [("7-sections-1.csv", json!([])), ("7-sections-2.csv", json!(["F-2"]))]
    {
        let report = run(&node, "policies", name, "source=s&cancel_missing=true");
        assert_eq!((&report["problems"], missing(&report)), (&json!([]), canceled));
        assert_warns(&report, "not imported: 2 (Finance)");
    }
    assert_eq!(policy(&node, "F-2")["status"], "cancelled");
}

#[test]
fn the_header_is_never_a_record_and_a_missing_column_is_one_error() {
    let (node, orders) = (TestNode::start(), file("7-data-as-header.csv"));
    upload(&node, &format!("policies?{}", column("Order", "policy_id")), &orders).assert_problem(
        422,
        "invalid",
        "A \"State\", B \"Order\"",
    );
    let columns = mapping(&json!({ "columns": { "Order": "policy_id", "Date": "start_date" } }));
    assert_eq!(run(&node, "policies", "7-data-as-header.csv", &columns)["created"], 3);

    let columns = mapping(&json!({ "columns": { "A": "start_date", "B": "title" } }));
    for query in [&*columns, "", "source=renamed"] {
        let report = run(&node, "events", "7-no-header.csv", query);
        assert!(report["found"] == 2 && messages(&report).is_empty(), "{report}");
    }

    let report = run(&node, "policies", "7-no-start.csv", "");
    assert_eq!(messages(&report).len(), 1);
    assert_warns(&report, "C \"Adopted\"; assign it with --column NAME=start_date");
}

#[test]
fn text_from_word_survives_the_workbook() {
    let node = TestNode::start();
    assert_eq!(
        json(&node, "POST /v1/publish", &String::from_utf8(file("8-word.json")).unwrap()).status,
        201
    );
    run(&node, "policies", "8-word-tab.csv", "");
    run(&node, "policies", "8-text-column.csv", &column("Policy Text", "description"));
    assert_eq!(policy(&node, "W-3")["description"], "Keep receipts.");

    let request = crate::common::agent().get(format!("http://{}/v1/export/policies", node.address));
    let mut response =
        request.header("authorization", format!("Bearer {}", TestNode::TOKEN)).call().unwrap();
    let (workbook, other) = (response.body_mut().read_to_vec().unwrap(), TestNode::start());
    assert_eq!(import(&node, "policies", &workbook)["changed"], 0);
    // An exported row creates no policy.
    import(&other, "policies", b"policy_id,start_date\nW-1,2027-01-01\nW-2,2027-01-01");
    import(&other, "policies?overwrite=true", &workbook);
    assert_eq!(
        policy(&other, "W-1")["description"],
        "1.\tPurpose\nStaff may claim meals.\u{b}Keep receipts."
    );
    assert_eq!(policy(&other, "W-2")["description"], "1.\tPurpose\n2.\tScope");
}

#[test]
fn past_meetings_are_never_missing() {
    let node = TestNode::start();
    run(&node, "events", "9-year-1.csv", "source=board&cancel_missing=true");
    assert_eq!(
        missing(&run(&node, "events", "9-year-2.csv", "source=board&cancel_missing=true")),
        json!([])
    );
    assert_eq!(table(&node, "status"), ["-", "-"]);

    let series = |uid: &str, rule: &str| {
        format!(
            "BEGIN:VEVENT\nUID:{uid}@example.org\nSUMMARY:{uid}\nDTSTART:20200106T090000Z\nRRULE:FREQ=WEEKLY{rule}\nEND:VEVENT\n"
        )
    };
    let route = "events?source=series&cancel_missing=true";
    import(
        &node,
        route,
        (series("kept", "") + &series("over", ";COUNT=3") + &series("running", "")).as_bytes(),
    );
    assert_eq!(
        missing(&import(&node, route, series("kept", "").as_bytes())),
        json!(["running, 2020-01-06T09:00:00"])
    );
    let meetings = |year: u16| {
        let request =
            format!("GET /v1/events?expand=true&from={year}-02-01&to={year}-02-07&zone=UTC");
        let agenda = json(&node, &request, "").json();
        agenda["occurrences"].to_string().contains("running@")
    };
    assert!(
        meetings(2021) && !meetings(2090) && !table(&node, "status").concat().contains("cancelled")
    );
    import(&node, route, (series("kept", "") + &series("running", "")).as_bytes());
    assert!(meetings(2090), "a row that returns continues its series");
}

#[test]
fn no_other_edition_of_a_list_publishes_its_skipped_column() {
    let edition =
        |header: &str, cells: &str| format!("ID,Title,Start{header}\nA,Parks,2020-01-06{cells}");
    let wide = edition(",a1,a2,a3,a4,a5,a6,Notes", ",1,2,3,4,5,6,Secret");
    for (source, file) in [
        ("jan", wide.clone()),
        ("extract", edition(",Notes", ",Secret")),
        ("feb", wide.replace("Notes", "Status")),
        ("other", wide.replace("Notes", "Remarks")),
    ] {
        let node = TestNode::start();
        policies(&node, "jan", &edition("", ""));
        policies(&node, &format!("feb{}", column("Notes", "skip")), &wide);
        let got = upload(&node, &format!("policies?source={source}"), file.as_bytes());
        assert!(!json!(events(&node)).to_string().contains("Secret"), "{source}: {}", got.text);
    }
}

#[test]
fn an_ended_row_cancels_no_extended_or_newer_policy() {
    let (node, list) =
        (TestNode::start(), "ID,Title,Start,End,Status\nA,Travel,2020-01-06,2025-12-31,Expired");
    policies(&node, "register", list);
    let extension = json!({ "type": "policy_update", "payload": { "policy_id": "A", "end_date": "2090-12-31" } });
    json(&node, "POST /v1/publish", &extension.to_string());
    assert_eq!(policies(&node, "register", list)["standings"], json!({ "in_force": 1 }));
    let before = events(&node);
    for (source, file) in [
        ("archive", "ID,Title,Start,Status\nA,Travel,2019-01-07,Superseded"),
        ("measures", "ID,Measure,Start\nA,Curfew,2018-01-08"),
    ] {
        assert_eq!(policies(&node, source, file)["skipped"], 1);
    }
    assert_eq!(events(&node), before);
}

#[test]
fn another_calendars_list_lends_no_zone() {
    let (node, list) = (TestNode::start(), b"Title,Date,Time\nBoard,2090-01-05,10:00");
    import(&node, "events?source=a&calendar=east&time_zone=Asia/Tokyo", list);
    assert!(!import(&node, "events?source=b&calendar=west", list).to_string().contains("Tokyo"));
}

#[test]
fn each_edition_applies_its_changes_to_the_last_one_under_any_name() {
    let editions = [("2025-06-30", "$35"), ("", "$40"), ("", "$35"), ("2025-06-30", "")];
    for names in [["a", "b", "c", "d"], ["a", "b", "a", "b"], ["a", "b", "b", ""]] {
        let node = TestNode::start();
        for (name, (repeal, fee)) in names.into_iter().zip(editions) {
            let list =
                format!("ID,Title,Start,Repealed Date,Fee\nA,Signs,2021-02-20,{repeal},{fee}");
            assert_eq!(messages(&policies(&node, name, &list)), [""; 0], "{names:?}");
            let terms = &policy(&node, "A")["fasti:policy"];
            let found = [&terms["end"], &terms["payload"]["fee"]]
                .map(|value| value.as_str().unwrap_or_default());
            assert_eq!(found, [repeal, fee], "{names:?}");
        }
    }
}

#[test]
fn a_list_with_the_same_numbers_and_dates_replaces_no_title() {
    let list = |kind: &str, count: usize| {
        let rows = (1..=count).map(|id| format!("\n2026-{id},{kind} {id},2026-01-13"));
        format!("Number,Title,Effective{}", String::from_iter(rows))
    };
    let node = TestNode::start();
    policies(&node, "ordinances", &list("Ordinance", 3));
    assert_eq!(policies(&node, "resolutions", &list("Resolution", 2))["skipped"], 2);
    upload(&node, "policies?source=resolutions", list("Resolution", 3).as_bytes()).assert_problem(
        422,
        "invalid",
        "--id-prefix",
    );
    let corrected = list("Ordinance", 3).replace("Ordinance 2", "Signs");
    assert_eq!(policies(&node, "renamed", &corrected)["changed"], 1);
    assert_eq!(table(&node, "title"), ["Ordinance 1", "Ordinance 3", "Signs"]);
}

#[test]
fn a_duplicate_row_hides_no_policy_from_the_effect() {
    let report =
        policies(&TestNode::start(), "a", "ID,Start\nA,2020-01-06\nB,2020-01-06\nB,2020-01-06");
    assert_eq!(report["standings"], json!({ "in_force": 2 }));
}

#[test]
fn correcting_a_status_reinstates_the_policy_that_it_canceled() {
    for names in [["a", "a", "a"], ["a", "b", "c"]] {
        let node = TestNode::start();
        let editions = [("Active", "in_force"), ("Repealed", "cancelled"), ("Active", "in_force")];
        for (name, (status, standing)) in names.into_iter().zip(editions) {
            let report = policies(&node, name, &format!("ID,Start,Status\nA,2020-01-06,{status}"));
            assert_eq!(report["standings"], json!({ standing: 1 }), "{report}");
        }
    }
}

#[test]
fn any_column_that_retires_a_row_keeps_it_out_of_force() {
    // Each column, with a value for a current row and one for a retired row.
    let columns = [
        ("Active", "Yes", "No"),
        ("In force (Y/N)", "Y", "N"),
        ("Superseded By", "N/A", "Travel Policy"),
        ("Replaced by", "", "45001"),
        ("Archived", "FALSE", "TRUE"),
        ("Repealed", "No", "Yes"),
        ("Repealed Date", "", "2021-01-04"),
        ("Status", "Adopted", "Retired"),
    ];
    let node = TestNode::start();
    let pairs = columns.iter().flat_map(|one| columns.iter().map(move |other| (one, other)));
    for (at, (one, other)) in pairs.filter(|(one, other)| one != other).enumerate() {
        let file = format!(
            "ID,Start,{},{}\nA{at},2020-01-06,{},{}\nB{at},2020-01-06,{},{}",
            one.0, other.0, one.1, other.1, one.2, other.1
        );
        let report = upload(&node, "policies?dry_run=true", file.as_bytes()).json();
        assert_eq!(report["standings"]["in_force"], 1, "{file}: {report}");
        assert!(!messages(&report).concat().contains("not a clear status"), "{file}: {report}");
    }
    for (header, cell, query, in_force) in [
        ("Active", "No", column("Active", "status"), Value::Null),
        ("Active", "No", column("Active", "text"), json!(1)),
        ("Current", "250", String::new(), json!(1)),
    ] {
        let file = format!("ID,Start,{header}\nC,2020-01-06,{cell}");
        let report =
            upload(&node, &format!("policies?dry_run=true{query}"), file.as_bytes()).json();
        assert_eq!(report["standings"]["in_force"], in_force, "{report}");
    }
    let report = policies(&node, "a", "ID,Start,Superseded By\nD,2020-01-06,P-9 (in part)");
    assert_warns(&report, "not a clear status");
}

#[test]
fn an_instant_starts_a_policy_on_the_networks_day() {
    let node = TestNode::start();
    let set = json(&node, "PATCH /v1/policy-settings", r#"{"time_zone":"Europe/Berlin"}"#);
    assert_eq!(set.status, 200, "{}", set.text);
    policies(&node, "a", "ID,Start\nA,2090-06-30T22:00:00Z");
    assert_eq!(policy(&node, "A")["fasti:policy"]["start"], "2090-07-01");
}

#[test]
fn a_cell_that_shows_a_published_number_or_flag_is_no_edit() {
    let node = TestNode::start();
    let payload = json!({ "policy_id": "A", "start_date": "2090-01-06", "limit": 5000, "rate": 7.5, "open": true });
    let publication = json!({ "type": "policy_start", "payload": payload });
    assert_eq!(json(&node, "POST /v1/publish", &publication.to_string()).status, 201);
    let list = |cells: &str| {
        policies(&node, "a", &format!("ID;Start;Limit;Rate;Open\nA;2090-01-06;{cells}"))
    };

    for cells in ["5000;7.5;true", "5,000;7.50;TRUE", "5.000;7.500;Yes", "5 000;7.5;yes"] {
        let report = list(cells);
        assert!(report["changed"] == 0 && messages(&report).is_empty(), "{cells}: {report}");
    }
    assert_eq!(messages(&list("6,000;1.125;No")), [""; 0]);
    let values = ["limit", "rate", "open"].map(|name| field(&node, "A", name));
    assert_eq!(json!(values), json!([6000, 1.125, false]));
}

#[test]
fn a_review_date_that_was_stored_as_written_is_no_edit() {
    let node = TestNode::start();
    let list = |query: &str, [first, second]: [&str; 2]| {
        let rows = format!("A;17.06.2090;{first}\nB;17.06.2090;{second}");
        policies(&node, query, &format!("ID;Start;Review Date\n{rows}"))
    };
    let dates = || ["A", "B"].map(|id| field(&node, id, "review_date"));
    list(&format!("a{}", column("Review Date", "text")), ["03.04.2091"; 2]);
    let edit = json!({ "fasti:policy": { "payload": { "review_date": "Postponed" } } });
    assert_eq!(json(&node, "PATCH /v1/events/policy-B", &edit.to_string()).status, 200);

    let report = list(&format!("a{}", column("Review Date", "auto")), ["03.04.2091"; 2]);
    assert_eq!(report["changed"], 0, "{report}");
    assert_eq!(dates(), ["03.04.2091", "Postponed"]);

    list("a", ["04.03.2091", "03.04.2091"]);
    assert_eq!(dates(), ["2091-03-04", "Postponed"]);
}
