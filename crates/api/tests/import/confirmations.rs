//! An import that needs a confirmation changes nothing without one.

use super::*;

const REGISTER: &str = "policies?source=register&cancel_missing=true";

/// The first rows of a register. Each policy has this limit.
fn register(rows: usize, limit: u32) -> Vec<u8> {
    let rows: String =
        (1..=rows).map(|row| format!("\nP-{row},Policy {row},2090-01-01,{limit}")).collect();
    format!("ID,Title,Start,Limit{rows}\n").into_bytes()
}

fn canceled(node: &TestNode) -> usize {
    events(node).iter().filter(|event| event["status"] == "cancelled").count()
}

/// The import and its dry run must be refused, and its preview must list the effect.
#[track_caller]
fn assert_asks(node: &TestNode, route: &str, file: &[u8], code: &str, words: &str) {
    let before = events(node);
    for mode in ["", "&dry_run=true"] {
        let got = upload(node, &format!("{route}{mode}"), file);
        got.assert_problem(409, "needs-confirmation", words);
        assert_eq!(got.json()["warning_codes"][0], code);
    }
    let preview = upload(node, &format!("{route}&preview=true"), file).json();
    assert_eq!(preview["unconfirmed"][0]["code"], code, "{preview}");
    assert_eq!(preview["problems"], json!([]));
    assert_eq!(events(node), before);
}

#[test]
fn a_truncated_file_cancels_and_changes_nothing_unconfirmed() {
    for (rows, left) in [(3, 1), (20, 10), (300, 270)] {
        let node = TestNode::start();
        import(&node, REGISTER, &register(rows, 100));
        let truncated = register(left, 200);
        let effect = format!("cancels {} of the list's {rows} items", rows - left);
        assert_asks(&node, REGISTER, &truncated, "cancels_many", &effect);

        let report = import(&node, &format!("{REGISTER}&confirm=true"), &truncated);
        assert_eq!([&report["canceled"], &report["changed"]], [rows - left, left]);
        assert_eq!(messages(&report), [""; 0]);
    }
}

#[test]
fn a_new_edition_drops_a_few_rows_without_a_question() {
    for (rows, left) in [(2, 1), (10, 8), (50, 45)] {
        let node = TestNode::start();
        import(&node, REGISTER, &register(rows, 100));
        import(&node, REGISTER, &register(left, 100));
        assert_eq!(canceled(&node), rows - left);
    }
}

#[test]
fn a_client_that_reads_the_file_itself_is_asked_too() {
    let node = TestNode::start();
    import(&node, REGISTER, &register(10, 100));
    let source = json(&node, "GET /v1/import/source?subject=policies&source=register", "").json();
    let keys: Vec<&Value> = source["rows"].as_array().unwrap().iter().map(|row| &row[0]).collect();
    let body = json!({ "missing": keys[..8], "found": 2 }).to_string();

    let finish = "POST /v1/import/finish?subject=policies&source=register&cancel_missing=true";
    json(&node, finish, &body).assert_problem(
        409,
        "needs-confirmation",
        "cancels 8 of the list's 10",
    );
    assert_eq!(canceled(&node), 0);
    json(&node, &format!("{finish}&confirm=true"), &body);
    assert_eq!(canceled(&node), 8);
}

#[test]
fn overwriting_brings_no_erased_record_back_unconfirmed() {
    let meetings =
        b"UID,Subject,Date\nfair@example.org,Fair,2087-06-07\nvote@example.org,Vote,2087-06-14";
    for (subject, file) in [("policies", register(2, 100)), ("events", meetings.to_vec())] {
        let node = TestNode::start();
        let route = format!("{subject}?source=list&overwrite=true");
        import(&node, &route, &file);
        let erasure = json!({ "events": [events(&node)[0]["uid"]] });
        assert_eq!(json(&node, "POST /v1/erasures", &erasure.to_string()).status, 202);

        assert_asks(&node, &route, &file, "restores_erased", "it was erased");
        assert_eq!(import(&node, &format!("{route}&confirm=true"), &file)["created"], 1);
    }
}

#[test]
fn an_id_in_another_letter_case_stops_the_whole_file() {
    let node = TestNode::start();
    let file = |ids: &str| {
        let rows: String = ids.split(' ').map(|id| format!("\n{id},2090-06-14")).collect();
        format!("ID,Start{rows}").into_bytes()
    };
    import(&node, "policies", &file("Sé-1a S-20"));

    let route = "policies?overwrite=false";
    for (ids, existing) in [("NEW sÉ-1A", "\"Sé-1a\""), ("T-1 t-1", "\"T-1\"")] {
        assert_asks(&node, route, &file(ids), "duplicate_name", existing);
    }
    // These two rows are in different batches.
    let others: Vec<String> = (0..250).map(|row| format!("N-{row}")).collect();
    let far_apart = file(&format!("U-1 {} u-1", others.join(" ")));
    assert_asks(&node, route, &far_apart, "duplicate_name", "\"U-1\"");
    assert_eq!(messages(&import(&node, route, &file("s-2"))), [""; 0]);

    import(&node, "policies?confirm=true", &file("T-1 t-1"));
    assert_eq!(messages(&import(&node, route, &file("T-1 t-1"))), [""; 0]);
}

#[test]
fn overwriting_discloses_no_private_event_unconfirmed() {
    let node = TestNode::start();
    let file = b"UID,Subject,Date,Private\nfair@example.org,Fair,2087-06-07,No";
    import(&node, "events?source=list", file);
    let patched = json(&node, "PATCH /v1/events/fair@example.org", r#"{"privacy":"private"}"#);
    assert_eq!(patched.status, 200);

    let route = "events?source=list&overwrite=true";
    assert_asks(&node, route, file, "disclosed", "from private to public");
    assert_eq!(import(&node, &format!("{route}&confirm=true"), file)["changed"], 1);
}

#[test]
fn a_new_version_replaces_no_past_terms_unconfirmed() {
    let node = TestNode::start();
    let route = "policies?source=list";
    import(&node, route, b"ID,Title,Start,Limit\nM-1,Meals,2020-01-01,50");

    let next = b"ID,Title,Start,Limit\nM-1,Meals,2024-01-01,75";
    assert_asks(&node, route, next, "past_changed", "--amend");
    assert_eq!(messages(&import(&node, &format!("{route}&amend=true"), next)), [""; 0]);
}

#[test]
fn a_renumbered_row_does_not_bring_its_erased_record_back() {
    for (subject, header) in [("policies", "ID,Title,Start"), ("events", "UID,Subject,Date")] {
        let node = TestNode::start();
        let file =
            |id: &str| format!("{header}\n{id},Fair,2087-06-07\nK-1,Vote,2087-06-14").into_bytes();
        let route = format!("{subject}?source=list");
        import(&node, &route, &file("P-3"));
        import(&node, &format!("{route}&changed_ids=keep"), &file("P-7"));

        let uid = if subject == "policies" { "policy-P-3" } else { "P-3" };
        let erasure = json!({ "events": [uid] });
        assert_eq!(json(&node, "POST /v1/erasures", &erasure.to_string()).status, 202);

        let report = import(&node, &route, &file("P-7"));
        assert_eq!([&report["created"], &report["skipped"]], [0, 1], "{report}");
        let overwriting = format!("{route}&overwrite=true");
        assert_asks(&node, &overwriting, &file("P-7"), "restores_erased", "it was erased");
    }
}

#[test]
fn a_preview_lists_the_choices_that_its_refused_rows_need() {
    let node = TestNode::start();
    let file = b"ID,Title,Start,Status\nA,Dogs,2020-01-01,Parked\nB,Cats,2020-01-01,Parked\nC,Owls,2020-01-01,Active";
    let preview = upload(&node, "policies?preview=true", file).json();
    assert_eq!(preview["sheets"][0]["undecided_statuses"], json!(["Parked"]));
    assert_eq!(preview["sheets"][0]["undecided_columns"], json!([]));
}
