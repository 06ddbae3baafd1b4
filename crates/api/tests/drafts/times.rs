//! The newer of a draft's value and a colleague's shows, and the other stays on offer.

use fasti_test_node::TestNode;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::{DESCRIPTION, Draft, MORE_RULES, TEXT, history, office, terms, with_approver};
use crate::common::user::User;

fn hours_ago(hours: i64) -> Timestamp {
    Timestamp::now() - SignedDuration::from_hours(hours)
}

/// A draft of Kim's, cloned from the policy as it was published yesterday.
fn offline_draft<'a>(node: &'a TestNode, office: &User<'a>) -> Draft<'a> {
    let draft = Draft::new(&office.add("kim", "editor"));
    node.begin_today();
    draft
}

fn publish_at(office: &User<'_>, time: Timestamp, mut payload: Value) {
    payload["policy_id"] = json!("A");
    let publication =
        json!({ "type": "policy_update", "time": time.to_string(), "payload": payload });
    office.ok("POST /v1/publish", publication);
}

/// The conflicts between values, as text.
fn on_offer(office: &User<'_>) -> String {
    let mut conflicts = office.get("/v1/conflicts")["conflicts"].take();
    conflicts.as_array_mut().unwrap().retain(|conflict| conflict["kind"] != "approval");
    conflicts.to_string()
}

#[test]
fn an_older_value_of_any_term_loses_and_stays_on_offer() {
    for (name, published, drafted) in [
        ("start_date", json!("2020-06-01"), json!("2020-05-01")),
        ("end_date", json!("2095-06-01"), json!("2095-05-01")),
        ("title", json!("Trips"), json!("Tours")),
        ("limit", json!(150), json!(987_654)),
        ("limits/meals", json!(45), json!(987_654)),
    ] {
        let node = TestNode::start_yesterday();
        let office = office(&node);
        let mut draft = offline_draft(&node, &office);
        draft.at(hours_ago(2)).set(json!({ format!("A/terms/{name}"): drafted }));
        let payload = name.rsplit('/').fold(published.clone(), |value, key| json!({ key: value }));
        publish_at(&office, hours_ago(1), payload);

        assert_eq!(draft.submit(), json!({ format!("terms/{name}"): "conflict" }));

        assert_eq!(terms(&office, "").pointer(&format!("/{name}")), Some(&published));
        let offered = on_offer(&office);
        assert!(offered.contains(drafted.to_string().trim_matches('"')), "{name}: {offered}");

        let before = history(&office).len();
        assert_eq!(draft.submit()["A"], "already_written", "{name}");
        assert_eq!(history(&office).len(), before);
    }
}

#[test]
fn each_value_has_the_time_of_the_last_change_that_touched_it() {
    let node = TestNode::start_yesterday();
    let office = office(&node);
    let mut draft = offline_draft(&node, &office);
    draft.at(hours_ago(4)).set(json!({ "A/terms/limit": 987_654, "A/terms/title": "Tour" }));
    draft.set(json!({ "A/terms/owner": "Kim" }));
    publish_at(&office, hours_ago(3), json!({ "limit": 150, "title": "Trips" }));
    draft.at(hours_ago(2)).set(json!({ "A/terms/title": "Tours" }));
    let before = history(&office).len();

    let expected =
        json!({ "terms/limit": "conflict", "terms/title": "conflict", "terms/owner": "applied" });
    assert_eq!(draft.submit(), expected);

    let now = terms(&office, "");
    assert_eq!(json!([now["limit"], now["title"], now["owner"]]), json!([150, "Tours", "Kim"]));
    let offered = on_offer(&office);
    assert!(offered.contains("987654") && offered.contains("Trips"), "{offered}");
    assert_eq!(history(&office).len(), before + 1);

    // Kim insists.
    draft.at(Timestamp::now()).set(json!({ "A/terms/limit": 300 })).submit();
    assert_eq!(terms(&office, "")["limit"], 300);
}

#[test]
fn a_drafts_time_lies_between_its_base_and_its_arrival() {
    // Without a time, or with one in the future, the value is as new as the submit.
    for (time, expected) in
        [(Timestamp::UNIX_EPOCH, 200), (hours_ago(-1000), 200), (hours_ago(1000), 150)]
    {
        let node = TestNode::start_yesterday();
        let office = office(&node);
        let mut draft = offline_draft(&node, &office);
        draft.at(time).set(json!({ "A/terms/limit": 200, "A/terms/title": "Tours" }));
        publish_at(&office, hours_ago(1), json!({ "limit": 150 }));
        draft.submit();
        assert_eq!(terms(&office, "")["limit"], expected, "{time}");

        // A publication from before the base is older than the draft, and one after its arrival is newer.
        let late = json!({ "policy_id": "A", "title": "Old" });
        let late =
            json!({ "type": "policy_update", "time": hours_ago(500).to_string(), "payload": late });
        office.send("POST /v1/publish", late);
        assert_eq!(terms(&office, "")["title"], "Tours", "{time}");
        publish_at(&office, hours_ago(0) + SignedDuration::from_secs(1), json!({ "title": "New" }));
        assert_eq!(terms(&office, "")["title"], "New", "{time}");
    }
}

#[test]
fn a_value_that_clashes_with_nothing_keeps_its_time() {
    let node = TestNode::start_yesterday();
    let office = office(&node);
    let mut draft = offline_draft(&node, &office);
    draft.at(hours_ago(4)).set(json!({ "A/terms/limit": 200 }));
    draft.at(hours_ago(2)).set(json!({ "A/terms/title": "Tours" }));
    assert_eq!(draft.submit(), json!({ "terms/limit": "applied", "terms/title": "applied" }));

    publish_at(&office, hours_ago(3), json!({ "limit": 150, "title": "Trips" }));

    let now = terms(&office, "");
    assert_eq!(json!([now["limit"], now["title"]]), json!([150, "Tours"]));
}

#[test]
fn an_older_text_loses_only_the_passages_that_clash() {
    let node = TestNode::start_yesterday();
    let office = office(&node);
    let text = format!("{DESCRIPTION}{MORE_RULES}");
    office.publish("A", json!({ "description": text }));
    let mut draft = offline_draft(&node, &office);
    let mut other_passage = Draft::new(&office);
    draft.at(hours_ago(2)).replace(TEXT, "Meals", "Lunches").replace(TEXT, "monthly", "weekly");
    other_passage.at(hours_ago(2)).replace(TEXT, "Tips", "Gifts");
    let newer = text.replace("Meals", "Dinners");
    publish_at(&office, hours_ago(1), json!({ "description": newer }));

    assert_eq!(other_passage.submit(), json!({ "terms/description": "applied" }));
    assert_eq!(on_offer(&office), "[]");
    assert_eq!(draft.submit(), json!({ "terms/description": "conflict" }));

    let shown = newer.replace("Tips", "Gifts").replace("monthly", "weekly");
    assert_eq!(terms(&office, "")["description"], shown);
    let offered = on_offer(&office);
    assert!(offered.contains(&shown.replace("Dinners", "Lunches")), "{offered}");
}

#[test]
fn an_older_last_day_before_a_newer_first_day_stays_on_offer() {
    let node = TestNode::start_yesterday();
    let office = office(&node);
    let mut draft = offline_draft(&node, &office);
    draft.at(hours_ago(2)).set(json!({ "A/terms/end_date": "2070-01-31" }));
    let newer = json!({ "policy_id": "A", "start_date": "2080-01-01" });
    office
        .ok("POST /v1/publish?confirm=true", json!({ "type": "policy_update", "payload": newer }));

    assert_eq!(draft.submit(), json!({ "terms/end_date": "conflict" }));

    let now = terms(&office, "");
    assert_eq!([&now["start_date"], &now["end_date"]], ["2080-01-01", "2090-12-31"]);
    assert!(on_offer(&office).contains("2070-01-31"), "{}", on_offer(&office));
}

#[test]
fn a_newer_first_day_after_an_older_last_day_shows_with_the_drafts_last_day() {
    let node = TestNode::start_yesterday();
    let office = office(&node);
    let mut draft = offline_draft(&node, &office);
    publish_at(&office, hours_ago(2), json!({ "end_date": "2070-01-31" }));
    draft.at(hours_ago(1)).set(json!({ "A/terms/start_date": "2080-01-01" }));

    let expected = json!({ "terms/start_date": "applied", "terms/end_date": "conflict" });
    assert_eq!(draft.submit(), expected);

    let now = terms(&office, "");
    assert_eq!([&now["start_date"], &now["end_date"]], ["2080-01-01", "2090-12-31"]);
    assert!(on_offer(&office).contains("2070-01-31"), "{}", on_offer(&office));
}

#[test]
fn a_last_day_shares_the_conflict_of_its_older_first_day() {
    let node = TestNode::start_yesterday();
    let office = office(&node);
    let mut draft = offline_draft(&node, &office);
    let days = json!({ "A/terms/start_date": "2020-05-01", "A/terms/end_date": "2095-05-01" });
    draft.at(hours_ago(2)).set(days);
    publish_at(&office, hours_ago(1), json!({ "start_date": "2020-06-01" }));

    let expected = json!({ "terms/start_date": "conflict", "terms/end_date": "conflict" });
    assert_eq!(draft.submit(), expected);

    assert_eq!(terms(&office, "")["start_date"], "2020-06-01");
    assert!(on_offer(&office).contains("2095-05-01"), "{}", on_offer(&office));
}

#[test]
fn an_object_clashes_with_a_colleagues_plain_value() {
    let object = json!({ "amount": "Ninety" });
    for (drafted, shown) in [(hours_ago(3), json!(987_654)), (hours_ago(1), object.clone())] {
        let node = TestNode::start_yesterday();
        let office = office(&node);
        let mut draft = offline_draft(&node, &office);
        draft.at(drafted).set(json!({ "A/terms/limit": object }));
        publish_at(&office, hours_ago(2), json!({ "limit": 987_654 }));

        assert_eq!(draft.submit(), json!({ "terms/limit/amount": "conflict" }));

        assert_eq!(terms(&office, "")["limit"], shown);
        let offered = on_offer(&office);
        assert!(offered.contains("987654") && offered.contains("Ninety"), "{offered}");
    }
}

#[test]
fn a_draft_that_loses_a_value_still_awaits_approval() {
    for asks_for_review in [false, true] {
        let node = TestNode::start_yesterday();
        let office = if asks_for_review {
            office(&node)
        } else {
            let [office, _approver] = with_approver(&node);
            office
        };
        let mut draft = offline_draft(&node, &office);
        draft.at(hours_ago(2)).set(json!({ "A/terms/limit": 987_654, "A/terms/title": "Tours" }));
        if asks_for_review {
            draft.set(json!({ "A/terms/fasti:review": "proposal" }));
        }
        publish_at(&office, hours_ago(1), json!({ "limit": 150 }));

        assert_eq!(draft.submit(), json!({ "terms/limit": "conflict", "terms/title": "pending" }));

        let adopted = terms(&office, "");
        assert_eq!(adopted["title"], "Travel");
        assert_eq!(adopted["limit"], if asks_for_review { 150 } else { 100 });
        assert!(on_offer(&office).contains("987654"), "{}", on_offer(&office));
    }
}

/// Checks that one conflict offers exactly these values, the shown one first, and chooses one.
#[track_caller]
fn choose(office: &User<'_>, values: [&Value; 2], keep: &Value) {
    let conflicts = office.get("/v1/conflicts")["conflicts"].take();
    let [conflict] = &conflicts.as_array().unwrap()[..] else { panic!("{conflicts}") };
    let choices = conflict["choices"].as_array().unwrap();
    assert_eq!(choices.iter().map(|choice| &choice["keep"]).collect::<Vec<_>>(), values);

    let id = conflict["id"].as_str().unwrap();
    office.ok(&format!("POST /v1/conflicts/{id}/resolve"), json!({ "keep": keep }));
    assert_eq!(on_offer(office), "[]");
}

#[test]
fn a_value_in_another_form_clashes_with_a_colleagues_clear() {
    let cases = [
        ("limit", json!({ "amount": 90 }), "terms/limit/amount"),
        ("limits", json!(90), "terms/limits"),
    ];
    for (name, value, field) in cases {
        for (age, [shown, other]) in [(3, [&Value::Null, &value]), (1, [&value, &Value::Null])] {
            let node = TestNode::start_yesterday();
            let office = office(&node);
            let mut draft = offline_draft(&node, &office);
            draft.at(hours_ago(age)).set(json!({ format!("A/terms/{name}"): value }));
            publish_at(&office, hours_ago(2), json!({ name: null }));

            assert_eq!(draft.submit(), json!({ field: "conflict" }), "{age} hours ago");

            assert_eq!(terms(&office, "")[name], *shown);
            choose(&office, [shown, other], other);
            assert_eq!(terms(&office, "")[name], *other);
        }
    }
}

#[test]
fn a_first_day_without_an_end_clashes_with_a_colleagues_earlier_last_day() {
    let drafted = json!(["2080-01-01", null]);
    let published = json!(["2020-04-01", "2070-01-31"]);
    let cases = [(3, &published, &drafted, "2080-01-01"), (1, &drafted, &published, "2070-01-31")];
    for (age, shown, other, losing_day) in cases {
        let node = TestNode::start_yesterday();
        let office = User::office(&node);
        office.publish("A", json!({ "start_date": "2020-04-01" }));
        let mut draft = offline_draft(&node, &office);
        draft.at(hours_ago(age)).set(json!({ "A/terms/start_date": "2080-01-01" }));
        draft.set(json!({ "A/terms/title": "Tours" }));
        publish_at(&office, hours_ago(2), json!({ "end_date": "2070-01-31" }));

        assert_eq!(draft.submit()["terms/title"], "applied", "{age} hours ago");

        let now = terms(&office, "");
        assert_eq!(json!([now["start_date"], now["end_date"]]), *shown);

        let conflict = office.get("/v1/conflicts")["conflicts"][0].take();
        let resolve = format!("POST /v1/conflicts/{}/resolve", conflict["id"].as_str().unwrap());
        let mut keeps = conflict["choices"].as_array().unwrap().iter().map(|one| &one["keep"]);
        let keep = keeps.find(|keep| keep.to_string().contains(losing_day)).unwrap();
        office.ok(&resolve, json!({ "keep": keep }));

        let chosen = terms(&office, "");
        assert_eq!(json!([chosen["start_date"], chosen["end_date"]]), *other);
        assert_eq!(on_offer(&office), "[]");
    }
}

#[test]
fn only_the_values_that_show_get_advice() {
    const DEADLINE: &str = "still applies";
    const AMENDMENT: &str = "overrides this change";
    let cases = [
        (json!({ "end_date": "2095-01-01" }), [false, true]),
        (json!({ "start_date": "2075-01-01" }), [false, true]),
        (json!({ "limit": 150 }), [true, false]),
    ];
    for (newer, expected) in cases {
        let node = TestNode::start_yesterday();
        let office = office(&node);
        let later = json!({
            "fasti:deadlines": { "Audit": "2085-01-01" }, "fasti:amendments": { "2076-01-01": { "limit": 5 } },
        });
        office.publish("A", later);
        let mut draft = offline_draft(&node, &office);
        let edits = json!({ "A/terms/end_date": "2070-01-31", "A/terms/limit": 200 });
        draft.at(hours_ago(2)).set(edits);
        publish_at(&office, hours_ago(1), newer.clone());

        let warnings = draft.send().json()["warnings"].to_string();

        let found = [DEADLINE, AMENDMENT].map(|advice| warnings.contains(advice));
        assert_eq!(found, expected, "{newer}: {warnings}");
    }
}

#[test]
fn a_losing_draft_needs_no_confirmation_of_either_sides_effects() {
    let node = TestNode::start_yesterday();
    let office = office(&node);
    office.publish("A", json!({ "fasti:implement_by": "2021-01-01" }));
    let mut draft = offline_draft(&node, &office);
    draft.at(hours_ago(2)).set(json!({ "A/terms/fasti:implement_by": "2085-01-01" }));
    // The colleague confirms that this clears the overdue mark.
    office.publish_again("A", json!({ "fasti:implement_by": "2080-01-01" }));

    assert_eq!(draft.submit(), json!({ "terms/fasti:implement_by": "conflict" }));

    assert_eq!(terms(&office, "")["fasti:implement_by"], "2080-01-01");
}
