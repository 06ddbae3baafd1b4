//! Lists that are revised and imported again, by several users.

use data_encoding::BASE64;
use fasti_api::path_segment;
use fasti_test_node::TestNode;
use serde_json::{Value, json};

use super::{agenda_in, case, events, import, messages, text, upload};
use crate::common::{Got, json, send};

/// Adds a user, and returns a function that sends their requests.
pub(super) fn user<'a>(node: &'a TestNode, name: &str) -> impl Fn(&str, &str) -> Got + use<'a> {
    let added =
        json(node, "POST /v1/users", &json!({ "name": name, "role": "editor" }).to_string()).json();
    let basic = format!(
        "Basic {}",
        BASE64.encode(format!("{name}:{}", added["password"].as_str().unwrap()).as_bytes())
    );
    move |request: &str, body: &str| {
        send(node, request, &[("authorization", &basic), ("content-type", "text/csv")], body)
    }
}

pub(super) fn member(node: &TestNode, pointer: &str) -> Value {
    events(node).iter().map(|event| event.pointer(pointer).cloned()).collect()
}

pub(super) fn missing(report: &Value) -> Value {
    report["missing"].as_array().unwrap().iter().map(|message| message["item"].clone()).collect()
}

#[test]
fn a_second_calendar_gets_a_copy_unless_a_move_is_requested() {
    for name in ["shared-holiday.ics", "same-title-1.csv"] {
        let node = TestNode::start();
        for calendar in ["north", "south", "north", "south"] {
            import(&node, &format!("events?calendar={calendar}"), &case(name));
        }
        let has = |calendar: &str| member(&node, "/fasti:calendar").to_string().contains(calendar);
        assert!(has("north") && has("south") && events(&node).len() == 2, "{name}");
        import(&node, "events?calendar=east&move=true", &case(name));
        assert!(has("east") && has("south") && events(&node).len() == 2, "{name}");
    }
}

#[test]
fn users_keep_their_own_rows_and_an_operator_names_the_owner() {
    let node = TestNode::start();
    let (ann, bob) = (user(&node, "ann"), user(&node, "bob"));
    let lunch =
        |place: &str| format!("Subject,Start Date,Private,Location\nLunch,2027-06-14,yes,{place}");
    import(&node, "events?owner=ann", lunch("Clinic").as_bytes());
    assert_eq!(bob("POST /v1/import/events", &lunch("Diner")).json()["created"], 1);
    assert_eq!(ann("POST /v1/import/events", &lunch("Clinic")).json()["updated"], 1);
    let sees = |got: Got| ["Clinic", "Diner"].map(|place| got.text.contains(place));
    assert_eq!(
        [sees(ann("GET /v1/events", "")), sees(bob("GET /v1/events", ""))],
        [[true, false], [false, true]]
    );
    assert_eq!(bob("POST /v1/import/events?owner=ann", &lunch("Bar")).status, 403);
    assert_eq!(bob("GET /v1/import/source?subject=events&source=a&owner=ann", "").status, 403);
    upload(&node, "events?owner=anne", b"").assert_problem(422, "invalid", "no user");

    ann("POST /v1/import/events", &text("shared-holiday.ics"));
    let renamed = text("shared-holiday.ics").replace("New Year", "Closed");
    assert!(bob("POST /v1/import/events", &renamed).text.contains("belongs to another user"));
    assert!(member(&node, "/title").to_string().contains("New Year"));
    assert_eq!(bob("POST /v1/import/events?overwrite=true", &renamed).json()["changed"], 1);
}

#[test]
fn the_nodes_token_imports_a_private_row_only_for_a_chosen_owner() {
    let file = b"Title,Date,Private\nFair,2027-06-14,no\nLawyer,2027-06-15,yes";
    for (choice, readers) in [("owner=ann", [true, false]), ("whole_office=true", [true, true])] {
        let node = TestNode::start();
        let users = ["ann", "bob"].map(|name| user(&node, name));

        let refused = upload(&node, "events", file).json();
        assert_eq!(refused["problems"].as_array().unwrap().len(), 1, "{refused}");
        assert!(refused["problems"].to_string().contains("--owner"), "{refused}");
        assert_eq!(member(&node, "/title"), json!(["Fair"]));

        import(&node, &format!("events?{choice}"), file);
        let reads = users.each_ref().map(|user| user("GET /v1/events", "").text.contains("Lawyer"));
        assert_eq!(reads, readers, "{choice}");
        assert_eq!(users[0]("POST /v1/import/events?whole_office=true", "").status, 400);
    }
}

#[test]
fn an_event_that_release_0_2_imported_still_matches_and_new_uids_do_not_reveal_titles() {
    let hash = |title| fasti_calendar::ical::fingerprint(&[title, "2027-06-14T00:00:00"]);
    let node = TestNode::start();
    let old = json!({ "uid": hash("Fair") + "@no-uid", "title": "Fair", "start": "2027-06-14T00:00:00", "duration": "P1D", "showWithoutTime": true });
    json(&node, "POST /v1/events", &old.to_string());
    let report =
        import(&node, "events", b"Subject,Start Date\nFair,2027-06-14\nHearing,2027-06-14");
    assert_eq!([&report["created"], &report["updated"]], [1, 1]);
    assert!(!member(&node, "/uid").to_string().contains(&hash("Hearing")));
}

#[test]
fn missing_rows_are_listed_canceled_on_request_and_restored_when_they_return() {
    let node = TestNode::start();
    let list = |query: &str, day: &str| {
        import(
            &node,
            &format!("events?source={query}"),
            format!("Subject,Date\nFair,2087-06-07\nBoard,2087-06-{day}").as_bytes(),
        )
    };
    list("a", "14");
    import(&node, "events?source=b&cancel_missing=true", b"Subject,Date\nOther,2087-06-30");
    assert_eq!(missing(&list("a&cancel_missing=true", "xx")), json!([]));
    assert_eq!(
        missing(&import(&node, "events?source=a&cancel_missing=true", b"Subject,Date\n")),
        json!([])
    );
    assert_eq!(missing(&list("a", "15")), json!(["Board, 2087-06-14T00:00:00"]));
    assert_eq!(agenda_in(&node, 2087), "07 all day, 14 all day, 15 all day, 30 all day");
    assert_eq!(list("a&cancel_missing=true", "15")["canceled"], 1);
    assert_eq!(agenda_in(&node, 2087), "07 all day, 15 all day, 30 all day");
    assert_eq!(missing(&list("a", "15")), json!([]));
    list("a&cancel_missing=true", "14");
    assert_eq!(agenda_in(&node, 2087), "07 all day, 14 all day, 30 all day");
}

#[test]
fn hidden_rows_and_skipped_sheets_are_not_missing() {
    let node = TestNode::start();
    import(&node, "policies?source=a", b"ID,Start\nH-2,2027-06-14\nX,2027-06-14");
    assert_eq!(
        missing(&import(
            &node,
            "policies?source=a&cancel_missing=true",
            &case("policy-hidden.xlsx")
        )),
        json!(["X"])
    );
    assert_eq!(member(&node, "/status"), json!(["confirmed", "confirmed", "cancelled"]));

    let file = case("policy-sheets.xlsx");
    assert_eq!(import(&node, "policies?source=b", &file)["sheets"][1]["name"], "Repealed");
    let skip = format!("&mapping={}", path_segment(r#"{"sheets":{"repealed":false}}"#));
    for query in [&*skip, ""] {
        let report = import(&node, &format!("policies?source=b{query}"), &file);
        assert_eq!((missing(&report), &report["found"]), (json!([]), &json!(1)));
    }
}

#[test]
fn a_source_remembers_its_columns_by_name() {
    let (node, file) = (TestNode::start(), b"Ref,Start,Notes\nA,1/2/2027,Secret");
    upload(&node, "policies", file).assert_problem(422, "invalid", "mapping");
    assert_eq!(
        upload(&node, "policies?preview=true", file).json()["sheets"][0]["columns"][0]["meaning"],
        "text"
    );
    let mapping = path_segment(r#"{"columns":{"A":"policy_id","C":"skip"}}"#);
    import(&node, &format!("policies?source=a&date_order=dmy&mapping={mapping}"), file);
    let report = import(&node, "policies?source=a", b"Notes,Ref,Start\nSecret,B,3/2/2027");
    assert_eq!(
        report["sheets"][0]["preview"],
        json!([{ "policy_id": "B", "start_date": "2027-02-03" }])
    );
    assert!(!json!(events(&node)).to_string().contains("Secret"));
}

#[test]
fn a_policy_reimport_applies_only_the_changes_in_the_file() {
    let node = TestNode::start();
    let list = |query: &str, end: &str| {
        import(
            &node,
            &format!("policies?source={query}"),
            format!("ID,Title,Start,End\nA,Parks,2027-06-14,{end}").as_bytes(),
        )
    };
    list("a", "2027-08-31");
    node.boston().patch("policy-A", &json!({ "title": "Pools" }));
    for source in ["a", "copy"] {
        assert_eq!(messages(&list(source, "2027-08-31")), ["kept later edits of title"]);
    }
    for end in ["2027-09-30", "2027-08-31", "", "2027-08-31", "Ongoing"] {
        assert_eq!(list("a", end)["changes"][0]["reason"], "changes end_date", "{end}");
        assert_eq!(
            member(&node, "/fasti:policy/end"),
            json!([end.starts_with('2').then_some(end)])
        );
    }
    list("a&overwrite=true", "");
    assert_eq!(member(&node, "/title"), json!(["Parks"]));
}

#[test]
fn the_user_decides_about_an_id_that_release_0_2_misread() {
    for (choice, count) in [("keep", 3), ("new", 4)] {
        let (node, file) = (TestNode::start(), case("policy-number-formats.xlsx"));
        import(&node, "policies", b"ID,Start\n4.1,2027-06-14");
        assert!(
            messages(&import(&node, "policies?source=a", &file))[0]
                .contains("stored this row as \"4.1\"")
        );
        import(&node, &format!("policies?source=a&changed_ids={choice}"), &file);
        assert_eq!(messages(&import(&node, "policies?source=a", &file)), [""; 0]);
        assert_eq!(events(&node).len(), count);
    }
}

#[test]
fn the_overview_csv_changes_only_the_edited_field_in_every_language() {
    let export = text("round-trip-2.csv");
    let (english, rows) = export.split_once('\n').unwrap();
    for header in [
        english,
        "Nummer,Titel,Stand,Gültig ab,Gültig bis,Umsetzung fällig am,Boston,Denver",
        "Numéro,Titre,État,Date d’effet,Date de fin,Mise en œuvre attendue le,Boston,Denver",
        "Número,Título,Estado,Entrada en vigor,Fecha de fin,Fecha límite de implantación,Boston,Denver",
    ] {
        let (node, file) = (TestNode::start(), format!("{header}\n{rows}"));
        import(&node, "policies", &case("round-trip-1.csv"));
        let report = import(&node, "policies?source=export", file.as_bytes());
        assert_eq!(
            report["changes"],
            json!([{ "line": 4, "item": "A-1", "reason": "changes fasti:implement_by" }])
        );
        assert_eq!(import(&node, "policies", file.replace("007", "7").as_bytes())["created"], 0);
    }
}
