//! Drafts of the Automerge document, and the secret URLs that accept them.

mod times;

use automerge::marks::{ExpandMark, Mark};
use automerge::sync::{self, SyncDoc as _};
use automerge::transaction::{CommitOptions, Transactable as _};
use automerge::{ActorId, AutoCommit, ChangeHash, ObjId, ObjType, ROOT, ReadDoc as _, ScalarValue};
use fasti_base::error::CommandError;
use fasti_base::level::Level;
use fasti_model::command::EditTerms;
use fasti_test_node::TestNode;
use jiff::Timestamp;
use serde_json::{Value, json};
use ureq::http::Request;

use crate::common::socket::Client;
use crate::common::user::User;
use crate::common::{Got, agent, ask, description};

const URLS: &str = "POST /v1/automerge/urls";
const DESCRIPTION: &str = "Meals are covered. Taxis are covered. Hotels need approval.";
/// An edit of two sentences replaces most of [`DESCRIPTION`], and so clashes with any other edit. With these, it does not.
const MORE_RULES: &str = " Tips are excluded. Receipts are required. Claims are paid monthly.";
const TEXT: &str = "A/terms/description";

/// An office with the policy `A`.
fn office(node: &TestNode) -> User<'_> {
    let office = User::office(node);
    office.publish("A", json!({
        "start_date": "2020-04-01", "end_date": "2090-12-31", "title": "Travel", "description": DESCRIPTION, "limit": 100,
        "steps": ["Ask", "Pay"], "limits": { "meals": 40, "taxis": 20 },
    }));
    office
}

fn terms(office: &User<'_>, query: &str) -> Value {
    office.get(&format!("/v1/policies/A/terms{query}"))["payload"].take()
}

/// A fork of the document, and its user's URL.
#[derive(Clone)]
struct Draft<'a> {
    node: &'a TestNode,
    copy: AutoCommit,
    base: Vec<ChangeHash>,
    url: Value,
    name: String,
    /// The time of the next changes, in Unix seconds. 0 stands for none.
    time: i64,
}

impl<'a> Draft<'a> {
    fn new(user: &User<'a>) -> Self {
        let name = ActorId::random().to_string();
        let url = user.ok(&format!("{URLS}?edit=true&name={name}"), Value::Null);
        let mut copy = download(user.node);
        Self { node: user.node, base: copy.get_heads(), copy, url, name, time: 0 }
    }

    fn at(&mut self, time: Timestamp) -> &mut Self {
        self.time = time.as_second();
        self
    }

    fn commit(&mut self) -> &mut Self {
        self.copy.commit_with(CommitOptions::default().with_time(self.time));
        self
    }

    fn object(&self, path: &str) -> ObjId {
        let keys = ["policies"].into_iter().chain(path.split_terminator('/'));
        keys.fold(ROOT, |map, key| self.copy.get(map, key).unwrap().unwrap().1)
    }

    /// Assigns values by their paths under `policies`. Null deletes a key.
    fn set(&mut self, values: Value) -> &mut Self {
        for (path, value) in values.as_object().unwrap() {
            let (parent, key) = path.rsplit_once('/').unwrap_or(("", path));
            let map = self.object(parent);
            put(&mut self.copy, &map, key, value);
        }
        self.commit()
    }

    fn replace(&mut self, path: &str, old: &str, new: &str) -> &mut Self {
        let text = self.object(path);
        let start = self.copy.text(&text).unwrap().find(old).unwrap();
        self.copy.splice_text(&text, start, old.len().cast_signed(), new).unwrap();
        self.commit()
    }

    fn path(&self) -> String {
        let (_, path) = self.url["submit"].as_str().unwrap().split_once("/automerge").unwrap();
        let document = self.url["document"].as_str().unwrap();
        format!("/automerge{path}&document={document}&draft={}", self.name)
    }

    fn changes(&mut self) -> Vec<u8> {
        self.copy.save_after(&self.base)
    }

    fn send(&mut self) -> Got {
        post(self.node, &self.path(), &[], self.changes())
    }

    /// The outcome of each field, or of a policy that was already written.
    #[track_caller]
    fn submit(&mut self) -> Value {
        let got = self.send();
        assert_eq!(got.status, 200, "{}", got.text);
        let outcomes = got.json()["outcomes"].as_array().unwrap().clone();
        let pair = |outcome: &Value| {
            let name = outcome["field"].as_str().or(outcome["policy"].as_str()).unwrap();
            (name.to_owned(), outcome["outcome"].clone())
        };
        outcomes.iter().map(pair).collect()
    }
}

fn put(copy: &mut AutoCommit, map: &ObjId, key: &str, value: &Value) {
    match value {
        Value::Null => copy.delete(map, key).unwrap(),
        Value::String(text) => {
            let id = copy.put_object(map, key, ObjType::Text).unwrap();
            copy.splice_text(&id, 0, 0, text).unwrap();
        }
        Value::Object(members) => {
            let id = copy.put_object(map, key, ObjType::Map).unwrap();
            members.iter().for_each(|(key, member)| put(copy, &id, key, member));
        }
        number => copy.put(map, key, number.as_i64().unwrap()).unwrap(),
    }
}

fn download(node: &TestNode) -> AutoCommit {
    let request = agent().get(format!("http://{}/v1/automerge/network", node.address));
    let request = request.header("authorization", format!("Bearer {}", TestNode::TOKEN));
    AutoCommit::load(&request.call().unwrap().body_mut().read_to_vec().unwrap()).unwrap()
}

/// Also checks that any origin can read the response.
#[track_caller]
fn post(node: &TestNode, path: &str, headers: &[(&str, &str)], body: Vec<u8>) -> Got {
    let mut request = Request::post(format!("http://{}{path}", node.address));
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let mut response = agent().run(request.body(body).unwrap()).unwrap();
    let text = response.body_mut().read_to_string().unwrap();
    let got = Got { status: response.status().as_u16(), headers: response.headers().clone(), text };

    description::check("POST", path, &got);
    assert_eq!(got.header("access-control-allow-origin"), "*");
    assert_eq!(got.header("access-control-allow-credentials"), "");
    got
}

fn history(office: &User<'_>) -> Vec<Value> {
    office.get("/v1/events/policy-A/history")["edits"].as_array().unwrap().clone()
}

fn field_conflicts(office: &User<'_>) -> usize {
    let all = office.get("/v1/conflicts")["conflicts"].take();
    all.as_array().unwrap().iter().filter(|conflict| conflict["kind"] == "field").count()
}

#[test]
fn a_draft_is_one_entry_of_its_user_with_its_last_message_as_the_reason() {
    let node = TestNode::start();
    let office = office(&node);
    let mut draft = Draft::new(&office.add("kim", "editor"));
    draft.replace(TEXT, "Meals", "Lunches");
    draft.set(json!({ "A/terms/limit": 1 }));
    draft.set(json!({ "A/terms/limit": 120, "A/terms/limits/taxis": null }));
    draft.copy.empty_change(CommitOptions::default().with_message("Act 12"));
    office.publish(
        "A",
        json!({ "description": "Meals are covered. Taxis are covered. Hotels are covered." }),
    );
    let before = history(&office).len();
    node.audited();

    let expected = json!({ "terms/description": "applied", "terms/limit": "applied", "terms/limits/taxis": "applied" });
    assert_eq!(draft.submit(), expected);

    let now = terms(&office, "");
    assert_eq!(now["description"], "Lunches are covered. Taxis are covered. Hotels are covered.");
    assert_eq!([&now["limit"], &now["limits"]], [&json!(120), &json!({ "meals": 40 })]);
    let edits = history(&office);
    assert_eq!(edits.len(), before + 1);
    assert!(
        edits.iter().any(|edit| edit["person"] == "kim" && edit["reason"] == "Act 12"),
        "{edits:?}"
    );

    let records = node.audited();
    let record = records.iter().find(|record| record.request == "POST /automerge/submit").unwrap();
    assert_eq!(record.person.as_deref(), Some("kim"));
    assert_eq!(record.did, r#"submitted an Automerge draft for the policies ["A"]"#);
    let secret = draft.url["path"].as_str().unwrap().rsplit('=').next().unwrap();
    let logged = format!("{records:?}");
    assert!(!logged.contains(secret) && !logged.contains(&draft.name), "{logged}");
}

#[test]
fn a_retry_names_the_first_entry_and_keeps_a_colleagues_revert() {
    let node = TestNode::start();
    let office = office(&node);
    office.publish("A", json!({ "description": format!("{DESCRIPTION}{MORE_RULES}") }));
    let mut draft = Draft::new(&office);
    let first = draft.set(json!({ "A/terms/limit": 200 })).send().json();
    office.publish_again("A", json!({ "limit": 100 }));

    let entry = &first["outcomes"][0]["entry"];
    assert!(history(&office).iter().any(|edit| edit["entry"] == *entry), "{first}");
    let expected = json!({ "policy": "A", "outcome": "already_written", "entry": entry });
    assert_eq!(draft.send().json()["outcomes"][0], expected);
    assert_eq!(draft.submit(), json!({ "A": "already_written", "terms/limit": "not_applied" }));
    assert_eq!(terms(&office, "")["limit"], 100);

    // Only the new part is written. The draft still shows another limit, so each response names that.
    assert_eq!(
        draft.set(json!({ "A/terms/title": "Trips" })).submit(),
        json!({ "terms/title": "applied", "terms/limit": "not_applied" })
    );
    assert_eq!(terms(&office, "")["limit"], 100);
    draft.replace(TEXT, "Meals", "Lunch").submit();
    assert_eq!(
        draft.replace(TEXT, "Lunch", "Lunches").submit(),
        json!({ "terms/description": "applied", "terms/limit": "not_applied" })
    );

    // A colleague's edit of another passage leaves the draft's in place.
    let text = format!("Lunches are covered. Taxis are covered. Inns need approval.{MORE_RULES}");
    office.publish("A", json!({ "limit": 200, "description": text }));
    assert_eq!(draft.submit(), json!({ "A": "already_written" }));
    assert_eq!(field_conflicts(&office), 0);

    // An edit of the same passage does not.
    office.publish("A", json!({ "description": text.replace("Lunches", "Dinners") }));
    let answer = draft.replace(TEXT, "Taxis", "Buses").send().json();
    assert!(answer["warnings"].to_string().contains("earlier edits"), "{answer}");
    let expected = json!({ "A": "already_written", "terms/description": "not_applied" });
    assert_eq!(draft.submit(), expected);

    // A refused change is not written, although the earlier ones are.
    let blank_title = json!({ "A/terms/title": " " });
    assert_eq!(draft.set(blank_title).submit(), json!({ "terms/title": "not_applied" }));
}

#[test]
fn each_policy_is_written_once_whichever_write_of_a_submit_fails() {
    for failing in 0..2 {
        let node = TestNode::start();
        let office = office(&node);
        office.publish("B", json!({ "start_date": "2020-01-01" }));
        let mut draft = Draft::new(&office);
        draft.set(json!({ "A/terms/limit": 1, "B/terms/limit": 2 }));

        node.fail_write_after(failing, CommandError::Unavailable("the disk is full".into()));
        assert_eq!(draft.send().status, 503);
        draft.submit();

        for (id, limit) in [("A", 1), ("B", 2)] {
            assert_eq!(office.get(&format!("/v1/policies/{id}/terms"))["payload"]["limit"], limit);
            let edits = office.get(&format!("/v1/events/policy-{id}/history"))["edits"].take();
            assert_eq!(edits.as_array().unwrap().len(), 2, "{id}");
        }
    }
}

#[test]
fn a_renamed_user_keeps_their_url_and_no_edit_is_repeated() {
    let node = TestNode::start();
    let office = office(&node);
    let mut draft = Draft::new(&office.add("kim", "editor"));
    draft.set(json!({ "A/terms/limit": 1 })).submit();
    let before = history(&office).len();

    office.ok("PATCH /v1/users/kim", json!({ "name": "kim.park" }));
    let outcomes = draft.set(json!({ "A/terms/title": "Trips" })).submit();

    assert_eq!(outcomes, json!({ "terms/title": "applied" }));
    let edits = history(&office);
    assert_eq!(edits.len(), before + 1);
    assert!(edits.iter().any(|edit| edit["person"] == "kim.park"), "{edits:?}");
}

#[test]
fn an_edit_that_was_read_before_an_erasure_is_not_written() {
    let node = TestNode::start();
    let office = User::office(&node);
    let mut request = EditTerms { policy: "A".into(), is_new: true, ..EditTerms::default() };
    request.terms.insert("start_date".into(), json!("2020-01-01"));
    node.ask(request.clone()).unwrap();

    office.ok("POST /v1/erasures", json!({ "events": ["policy-A"] }));
    assert!(matches!(node.ask(request), Err(CommandError::Unavailable(_))));
}

#[test]
fn concurrent_retries_write_one_entry() {
    let node = TestNode::start();
    let office = office(&node);
    let mut draft = Draft::new(&office);
    draft.replace(TEXT, "Meals", "Meals and drinks");
    let before = history(&office).len();

    let mut results = std::thread::scope(|scope| {
        let retries =
            [(); 4].map(|()| draft.clone()).map(|mut copy| scope.spawn(move || copy.submit()));
        retries.map(|retry| retry.join().unwrap()).to_vec()
    });
    results.retain(|result| *result != json!({ "A": "already_written" }));
    assert_eq!(results, [json!({ "terms/description": "applied" })]);
    assert_eq!(history(&office).len(), before + 1);
}

#[test]
fn a_submit_that_wrote_nothing_is_evaluated_again() {
    let node = TestNode::start();
    let office = office(&node);
    let mut draft = Draft::new(&office);
    let before = history(&office).len();

    for (field, value) in
        [("start_date", "0020-07-01"), ("title", " "), ("fasti:from", "2080-01-01")]
    {
        let mut mistaken = draft.clone();
        mistaken.set(json!({ format!("A/terms/{field}"): value, "A/terms/limit": 5 }));
        assert_eq!(mistaken.submit(), json!({ format!("terms/{field}"): "not_applied" }));
    }
    draft.set(json!({ "A/terms/end_date": "2019-01-01", "A/terms/limit": 5 }));
    assert_eq!(
        draft.submit(),
        json!({ "terms/end_date": "not_applied", "terms/limit": "not_applied" })
    );
    assert_eq!(history(&office).len(), before);

    office.publish("A", json!({ "start_date": "2018-01-01" }));
    assert_eq!(draft.submit(), json!({ "terms/end_date": "applied", "terms/limit": "applied" }));
}

#[test]
fn clashes_and_approvals_have_their_usual_outcomes() {
    let node = TestNode::start();
    let office = office(&node);
    let kim = office.add("kim", "editor");
    let mut draft = Draft::new(&kim);
    office.publish("A", json!({ "limit": 150 }));
    assert_eq!(
        draft.set(json!({ "A/terms/limit": 200 })).submit(),
        json!({ "terms/limit": "conflict" })
    );
    assert_eq!(field_conflicts(&office), 1);

    let mut draft = Draft::new(&kim);
    draft.set(json!({ "A/terms/title": "Trips", "A/terms/fasti:review": "proposal" }));
    assert_eq!(draft.submit(), json!({ "terms/title": "pending" }));
    assert_eq!(draft.submit(), json!({ "A": "already_written" }));
    assert_eq!(
        draft.set(json!({ "A/terms/title": "Tours" })).submit(),
        json!({ "terms/title": "pending" })
    );
    assert_eq!(terms(&office, "")["title"], "Travel");
}

#[test]
fn a_stale_draft_leaves_both_values_of_any_term_in_the_document() {
    for (name, published, drafted) in [
        ("start_date", json!("2020-06-01"), json!("2020-05-01")),
        ("end_date", json!("2095-06-01"), json!("2095-05-01")),
        ("limit", json!(150), json!(200)),
    ] {
        let node = TestNode::start();
        let office = office(&node);
        let mut draft = Draft::new(&office.add("kim", "editor"));
        office.publish("A", json!({ name: published }));
        let outcomes = draft.set(json!({ format!("A/terms/{name}"): drafted })).submit();
        assert_eq!(outcomes, json!({ format!("terms/{name}"): "conflict" }));

        let copy = Draft::new(&office);
        let values = copy.copy.get_all(copy.object("A/terms"), name).unwrap();
        assert_eq!(values.len(), 2, "{name}");
    }
}

#[test]
fn an_approval_credits_only_the_edits_that_it_adopts() {
    let node = TestNode::start();
    let office = office(&node);
    let pat = office.add("pat", "approver");
    pat.ok("POST /v1/policies/A/approve", json!({}));
    for (user, path) in [("kim", "A/terms/limit"), ("lee", "A/terms/meals")] {
        let mut draft = Draft::new(&office.add(user, "editor"));
        draft.set(json!({ path: 200 }));
        draft.copy.empty_change(CommitOptions::default().with_message(format!("Act of {user}")));
        draft.submit();
    }

    for (key, author) in [("meals", "lee"), ("limit", "kim")] {
        pat.ok("POST /v1/policies/A/approve", json!({ "only": [key] }));
        let mut document = download(&node);
        let last = document.get_changes(&[]).pop().unwrap();
        let message: Value = serde_json::from_str(last.message().unwrap()).unwrap();

        assert_eq!(message["approved"], true);
        let [edit] = &message["edits"].as_array().unwrap()[..] else { panic!("{message}") };
        assert_eq!(edit["person"], author);
        assert_eq!(edit["reason"], format!("Act of {author}"));
    }
}

#[test]
fn each_period_is_edited_by_itself() {
    let node = TestNode::start();
    let office = office(&node);
    office.publish("A", json!({ "fasti:from": "2021-01-01", "limit": 110, "title": "Trips" }));
    office.publish("A", json!({ "fasti:from": "2022-01-01", "limit": 120 }));
    let limits = || {
        ["2020", "2021", "2022", "2080"]
            .map(|year| terms(&office, &format!("?on={year}-06-01"))["limit"].take())
    };

    assert_eq!(
        Draft::new(&office).set(json!({ "A/terms/limit": 101 })).submit(),
        json!({ "terms/limit": "applied" })
    );
    assert_eq!(limits(), [101, 110, 120, 120]);

    let mut draft = Draft::new(&office);
    draft.set(json!({
        "A/amendments/2021-01-01/limit": 111,
        "A/amendments/2021-01-01/title": null,
        "A/amendments/2022-01-01": null,
        "A/amendments/2080-01-01": { "limit": 180 },
    }));
    let expected = json!({
        "amendments/2021-01-01/limit": "applied",
        "amendments/2021-01-01/title": "not_applied",
        "amendments/2022-01-01": "applied",
        "amendments/2080-01-01/limit": "applied",
    });
    assert_eq!(draft.submit(), expected);
    assert_eq!(limits(), [101, 111, 111, 180]);
    assert_eq!(field_conflicts(&office), 0);

    let mut draft = Draft::new(&office);
    office.publish("A", json!({ "fasti:from": "2080-01-01", "limit": 181 }));
    draft.set(json!({ "A/amendments/2080-01-01/limit": 182 }));
    assert_eq!(draft.submit(), json!({ "amendments/2080-01-01/limit": "conflict" }));
}

#[test]
fn a_new_amendment_keeps_a_correction_that_its_author_had_not_seen() {
    let node = TestNode::start();
    let office = office(&node);
    let mut draft = Draft::new(&office);
    let amended = "Meals are covered. Taxis are covered. Hotels are covered.";
    draft.set(json!({ "A/amendments/2080-01-01": { "description": amended } }));
    office.publish(
        "A",
        json!({ "description": "Lunches are covered. Taxis are covered. Hotels need approval." }),
    );

    assert_eq!(draft.submit(), json!({ "amendments/2080-01-01/description": "applied" }));
    let text = terms(&office, "?on=2080-01-01")["description"].take();
    assert_eq!(text, "Lunches are covered. Taxis are covered. Hotels are covered.");
}

#[test]
fn a_draft_adds_cancels_and_reinstates_policies_and_writes_nothing_else() {
    let node = TestNode::start();
    let office = office(&node);
    let standing = |id: &str| office.get(&format!("/v1/policies/{id}/terms"))["standing"].take();

    let mut draft = Draft::new(&office);
    draft.set(json!({ "A/status": "cancelled", "A/version": 7 }));
    draft.set(json!({ "B": { "terms": { "start_date": "2020-01-01" }, "amendments": { "2021-01-01": { "limit": 5 } } } }));
    draft.copy.put(ROOT, "notes", 1).unwrap();
    let expected = json!({
        "status": "applied", "version": "not_applied", "notes": "not_applied",
        "terms/start_date": "applied", "amendments/2021-01-01/limit": "applied",
    });
    assert_eq!(draft.submit(), expected);
    assert_eq!([standing("A"), standing("B")], ["cancelled", "in_force"]);
    assert_eq!(office.get("/v1/policies/B/terms")["payload"]["limit"], 5);

    assert_eq!(
        Draft::new(&office).set(json!({ "A/terms/limit": 1 })).submit(),
        json!({ "terms/limit": "applied" })
    );
    assert_eq!(standing("A"), "cancelled");
    assert_eq!(
        Draft::new(&office).set(json!({ "A/status": "active" })).submit(),
        json!({ "status": "applied" })
    );
    assert_eq!(
        Draft::new(&office).set(json!({ "A/status": "revoked" })).submit(),
        json!({ "status": "not_applied" })
    );
    assert_eq!(
        Draft::new(&office).set(json!({ "A": null })).submit(),
        json!({ "terms": "not_applied" })
    );
    assert_eq!(standing("A"), "in_force");
}

#[test]
fn line_ends_and_an_empty_description_are_no_edits() {
    let node = TestNode::start();
    let office = office(&node);
    office.publish("B", json!({ "start_date": "2020-01-01" }));
    let text_of_b = || office.get("/v1/policies/B/terms")["payload"]["description"].take();
    assert_eq!(
        Draft::new(&office).set(json!({ "B/terms/limit": 1 })).submit(),
        json!({ "terms/limit": "applied" })
    );
    assert_eq!(text_of_b(), Value::Null);
    assert_eq!(
        Draft::new(&office).replace("B/terms/description", "", "New.").submit(),
        json!({ "terms/description": "applied" })
    );
    assert_eq!(text_of_b(), "New.");

    for line_end in ["\r\n", "\r"] {
        let text = |lines: [&str; 3]| lines.join(line_end);
        let lines = || terms(&office, "")["description"].as_str().unwrap().replace(line_end, "\n");
        office.publish("A", json!({ "description": text(["Meals: 30 dollars.", "Taxis: 40 dollars.", "Hotels: 90 dollars."]) }));
        assert_eq!(
            Draft::new(&office).set(json!({ "A/terms/limit": line_end.len() })).submit(),
            json!({ "terms/limit": "applied" })
        );

        assert_eq!(
            Draft::new(&office).replace(TEXT, "40", "55").submit(),
            json!({ "terms/description": "applied" })
        );
        assert_eq!(lines(), "Meals: 30 dollars.\nTaxis: 55 dollars.\nHotels: 90 dollars.");

        if line_end == "\r" {
            continue;
        }
        let mut draft = Draft::new(&office);
        office.publish("A", json!({ "description": text(["Meals: 30 dollars.", "Taxis: 55 dollars.", "Hotels: 95 dollars."]) }));
        assert_eq!(
            draft.replace(TEXT, "30", "35").submit(),
            json!({ "terms/description": "applied" }),
            "{line_end:?}"
        );
        assert_eq!(lines(), "Meals: 35 dollars.\nTaxis: 55 dollars.\nHotels: 95 dollars.");
    }
    assert_eq!(field_conflicts(&office), 0);
}

#[test]
fn a_draft_that_is_no_plain_fork_is_refused_with_the_remedy() {
    let node = TestNode::start();
    let office = office(&node);
    let mut draft = Draft::new(&office);
    let untouched = draft.clone();
    draft.replace(TEXT, "Meals", "Lunches");
    office.publish("A", json!({ "title": "Trips" }));
    let before = history(&office).len();
    let refuses =
        |draft: &mut Draft<'_>, words| draft.send().assert_problem(422, "invalid-draft", words);

    let mut merged = draft.clone();
    let mut newer = download(&node);
    merged.copy.merge(&mut newer).unwrap();
    refuses(&mut merged, "new clone");
    refuses(merged.set(json!({ "A/terms/limit": 1 })), "new clone");
    merged.base = newer.get_heads();
    refuses(&mut merged, "new clone");

    let mut marked = draft.clone();
    let text = marked.object(TEXT);
    marked.copy.mark(&text, Mark::new("bold".into(), true, 0, 3), ExpandMark::None).unwrap();
    refuses(&mut marked, "rich-text marks");
    let mut with_block = draft.clone();
    with_block.copy.split_block(&text, 3).unwrap();
    refuses(&mut with_block, "blocks");

    let mut impostor = untouched.clone();
    let actor = newer.get_changes(&[]).pop().unwrap().actor_id().clone();
    impostor.copy.set_actor(actor);
    refuses(impostor.set(json!({ "A/terms/limit": 1 })), "same actor ID");

    let mut tab = untouched.clone();
    tab.copy.set_actor(ActorId::random());
    draft.copy.merge(&mut tab.set(json!({ "A/terms/limit": 1 })).copy).unwrap();
    refuses(&mut draft, "emptyChange");
    assert_eq!(history(&office).len(), before);

    draft.copy.empty_change(CommitOptions::default());
    assert_eq!(draft.submit(), json!({ "terms/description": "applied", "terms/limit": "applied" }));

    // Changes that arrive before the first edit are part of the base.
    let mut late = Draft { name: ActorId::random().to_string(), ..untouched };
    late.copy.set_actor(ActorId::random());
    late.copy.merge(&mut download(&node)).unwrap();
    assert_eq!(
        late.set(json!({ "A/terms/title": "Tours" })).submit(),
        json!({ "terms/title": "applied" })
    );
}

#[test]
fn bad_bytes_an_unknown_base_and_another_document_write_nothing() {
    let node = TestNode::start();
    let office = office(&node);
    office.publish("B", json!({ "start_date": "2020-01-01" }));
    let mut draft = Draft::new(&office);
    let before = history(&office).len();
    let changes = draft.set(json!({ "A/terms/limit": 1 })).changes();
    let path = draft.path();
    let send = |body: &[u8]| post(&node, &path, &[], body.to_vec());

    assert_eq!(send(&[]).json()["outcomes"], json!([]));
    send(b"{}").assert_problem(422, "invalid-draft", "truncated");
    send(&changes[..changes.len() - 1]).assert_problem(422, "invalid-draft", "truncated");
    send(&draft.copy.save()).assert_problem(422, "invalid-draft", "saveSince");
    send(&vec![0; (4 << 20) + 1]).assert_problem(413, "too-large", "larger than");
    Draft { name: "draft-1".into(), ..draft.clone() }.send().assert_problem(
        422,
        "invalid-draft",
        "128 random bits",
    );
    post(&node, path.split('&').next().unwrap(), &[], changes).assert_problem(
        400,
        "malformed",
        "document and draft",
    );

    let mut dated = draft.clone();
    dated.copy.put(dated.object("A/terms"), "signed", ScalarValue::Timestamp(1)).unwrap();
    assert_eq!(dated.submit(), json!({ "terms/signed": "not_applied" }));

    let mut of_edited_handle = draft.clone();
    of_edited_handle.base = of_edited_handle.copy.get_heads();
    let refusal = of_edited_handle.set(json!({ "A/terms/limit": 2 })).send();
    refusal.assert_problem(409, "unknown-base", "synced document that the app has edited");

    let mut of_another_document = draft.clone();
    of_another_document.url["document"] = json!("automerge:2j9knpCseyhnK8izDmLpGP5WMdZQ");
    of_another_document.send().assert_problem(410, "document-replaced", "show the user");

    // This node has no timers, so it never signs the receipt that gives the document its new ID.
    office.ok("POST /v1/erasures", json!({ "events": ["policy-B"] }));
    draft.send().assert_problem(409, "erasure-pending", "try again");
    assert_eq!(history(&office).len(), before);
}

#[test]
fn only_the_secret_counts_and_any_origin_may_submit() {
    let node = TestNode::start();
    let office = office(&node);
    let kim = office.add("kim", "editor");
    let mut draft = Draft::new(&kim);
    let changes = draft.set(json!({ "A/terms/limit": 1 })).changes();
    let foreign = [
        ("origin", "https://app.example"),
        ("sec-fetch-site", "cross-site"),
        ("authorization", &*office.authorization),
    ];
    let send = |path: &str| post(&node, path, &foreign, changes.clone());

    let preflight = ask(&node, &format!("OPTIONS {}", draft.path()), &foreign[..2], "");
    let allowed = ["origin", "methods", "credentials"]
        .map(|name| preflight.header(&format!("access-control-allow-{name}")));
    assert_eq!((preflight.status, allowed), (204, ["*", "POST", ""]));
    let other_route = office.request("POST /v1/automerge/urls", &foreign[..2], "");
    assert_eq!((other_route.status, other_route.header("access-control-allow-origin")), (403, ""));
    assert_eq!(post(&node, &draft.path(), &[("host", "app.example")], changes.clone()).status, 421);

    for query in ["", "?network=true"] {
        let url = kim.ok(&format!("POST /v1/automerge/urls{query}"), Value::Null);
        assert_eq!(url["submit"], Value::Null);
        send(&url["path"].as_str().unwrap().replace('?', "/submit?")).assert_problem(
            403,
            "not-allowed",
            "--edit",
        );
    }
    office.ok("PATCH /v1/users/kim", json!({ "role": "reader" }));
    assert_eq!(send(&draft.path()).status, 403);
    office.ok("PATCH /v1/users/kim", json!({ "role": "editor" }));
    assert_eq!(send(&draft.path()).status, 200);
    assert!(history(&office).iter().any(|edit| edit["person"] == "kim"));

    kim.ok(
        &format!("DELETE /v1/automerge/urls/{}", draft.url["id"].as_str().unwrap()),
        Value::Null,
    );
    assert_eq!(send(&draft.path()).status, 404);
    assert!((0..100).any(|_| send(&draft.path()).status == 429));
}

#[test]
fn a_url_syncs_read_only_until_the_id_changes() {
    let node = TestNode::start();
    let office = office(&node);
    let rita = office.add("rita", "reader");
    assert_eq!(rita.send(&format!("{URLS}?edit=true"), Value::Null).status, 403);
    let url = rita.ok(URLS, Value::Null);
    assert!(
        url["reveals"].as_str().unwrap().contains("all audiences") && url["warnings"].is_null(),
        "{url}"
    );
    assert_eq!(url["websocket"], format!("ws://{}{}", node.address, url["path"].as_str().unwrap()));

    let mut client = Client::join(&node, &url).unwrap();
    assert_eq!(client.peer, format!("{}/{}", url["document"].as_str().unwrap(), node.office()));
    let mut copy = AutoCommit::new();
    copy.put(ROOT, "stray", 1).unwrap();
    copy.commit();
    let mut state = sync::State::new();
    let mut catch_up = |client: &mut Client| {
        let heads = download(&node).get_heads();
        while !copy.get_missing_deps(&heads).is_empty() {
            if let Some(message) = copy.sync().generate_sync_message(&mut state) {
                client.send("sync", message.encode());
            }
            let message = sync::Message::decode(&client.receive().unwrap().data).unwrap();
            copy.sync().receive_sync_message(&mut state, message).unwrap();
        }
    };
    catch_up(&mut client);
    office.publish("A", json!({ "title": "Trips" }));
    catch_up(&mut client);
    assert_eq!(Vec::from_iter(copy.keys(ROOT)), ["policies", "stray"]);
    assert_eq!(Vec::from_iter(download(&node).keys(ROOT)), ["policies"]);

    office.ok("POST /v1/erasures", json!({ "events": ["policy-A"] }));
    let close_code = std::iter::repeat_with(|| client.receive()).find_map(Result::err).unwrap();
    // The second code means that the node awaits its receipt for the erasure.
    assert!([1012, 1013].contains(&close_code), "{close_code}");
}

#[test]
fn below_level_2_the_feature_is_inactive() {
    let node = TestNode::start_at_level(Level::BASE);
    let office = User::office(&node);
    for request in [URLS, "GET /v1/automerge/network"] {
        office.send(request, Value::Null).assert_problem(409, "feature-inactive", "level");
    }
}

#[test]
fn below_the_floor_a_draft_is_not_refused_and_can_be_submitted_later() {
    let node = TestNode::start_at_level(Level(4));
    let mut draft = Draft::new(&User::office(&node).add("ann", "editor"));
    draft.set(json!({ "B": { "terms": { "start_date": "2090-04-01" } } }));
    draft.send().assert_problem(409, "feature-inactive", "activate-level 5");
    crate::floor::activate(&node);
    draft.submit();
    assert_eq!(User::office(&node).get("/v1/policies/B")["policy"], "B");
}

#[test]
fn a_copy_with_the_answers_heads_shows_the_result() {
    let node = TestNode::start();
    let office = office(&node);
    let mut draft = Draft::new(&office);
    draft.set(json!({ "A/terms/limit": 200 }));

    for outcome in ["applied", "already_written"] {
        let answer = draft.send().json();
        assert_eq!(answer["outcomes"][0]["outcome"], outcome);

        let heads = answer["heads"].as_array().unwrap().iter();
        let heads = Vec::from_iter(heads.map(|head| head.as_str().unwrap().parse().unwrap()));
        let mut copy = Draft::new(&office);
        copy.copy = copy.copy.fork_at(&heads).unwrap();
        let (limit, _) = copy.copy.get(copy.object("A/terms"), "limit").unwrap().unwrap();
        assert_eq!(limit.as_i64(), Some(200));
    }
}

/// A node with the policy `A`, in which each of these fields has a conflict that shows the second value.
fn with_conflicts<'a>(node: &'a TestNode, published: Value, drafted: Value) -> User<'a> {
    let office = office(node);
    office.publish("A", json!({ "fasti:from": "2080-01-01", "limit": 180 }));
    let mut stale = Draft::new(&office);
    office.publish("A", published);
    stale.set(drafted).submit();
    office
}

#[test]
fn assigning_a_conflicts_shown_value_settles_only_that_conflict() {
    let cases = [
        ("terms/limit", json!({ "limit": 150 }), json!(200)),
        ("terms/title", json!({ "title": "Journeys" }), json!("Trips")),
        ("terms/description", json!({ "description": "No meals." }), json!("All meals.")),
        ("terms/limits/meals", json!({ "limits": { "meals": 45 } }), json!(50)),
        ("terms/start_date", json!({ "start_date": "2020-06-01" }), json!("2020-05-01")),
        ("terms/end_date", json!({ "end_date": "2095-06-01" }), json!("2095-05-01")),
        (
            "amendments/2080-01-01/limit",
            json!({ "fasti:amendments": { "2080-01-01": { "limit": 181 } } }),
            json!(182),
        ),
    ];
    for (field, mut published, shown) in cases {
        let node = TestNode::start();
        let path = format!("A/{field}");
        published["fee"] = json!(1);
        let office = with_conflicts(&node, published, json!({ &path: shown, "A/terms/fee": 2 }));
        assert_eq!(field_conflicts(&office), 2, "{field}");
        let before = terms(&office, "?on=2080-01-01");

        let mut choice = Draft::new(&office.add("kim", "editor"));
        assert_eq!(choice.set(json!({ &path: shown })).submit(), json!({ field: "applied" }));
        assert_eq!(field_conflicts(&office), 1, "{field}");
        assert_eq!(terms(&office, "?on=2080-01-01"), before);
        assert_eq!(choice.submit(), json!({ "A": "already_written" }));

        let copy = Draft::new(&office);
        let (parent, key) = path.rsplit_once('/').unwrap();
        assert_eq!(copy.copy.get_all(copy.object(parent), key).unwrap().len(), 1, "{field}");
        assert_eq!(copy.copy.get_all(copy.object("A/terms"), "fee").unwrap().len(), 2, "{field}");
    }
}

#[test]
fn choices_and_edits_in_one_draft_each_name_their_entry() {
    let node = TestNode::start();
    let drafted = json!({ "A/terms/limit": 200, "A/terms/title": "Trips" });
    let office = with_conflicts(&node, json!({ "limit": 1, "title": "Tours" }), drafted.clone());

    let answer = Draft::new(&office).set(drafted).set(json!({ "A/terms/fee": 3 })).send().json();
    let outcomes = answer["outcomes"].as_array().unwrap();
    assert!(outcomes.iter().all(|outcome| outcome["outcome"] == "applied"), "{answer}");
    let entries = outcomes.iter().map(|outcome| outcome["entry"].as_str().unwrap());
    assert_eq!(std::collections::BTreeSet::from_iter(entries).len(), 3, "{answer}");
    assert_eq!(field_conflicts(&office), 0);
}

#[test]
fn only_an_assignment_of_the_conflicting_field_is_a_choice() {
    let node = TestNode::start();
    let office = with_conflicts(
        &node,
        json!({ "title": "Journeys", "limits": { "meals": 45 } }),
        json!({ "A/terms/title": "Trips", "A/terms/limits/meals": 50 }),
    );

    let mut draft = Draft::new(&office);
    draft.set(json!({ "A/terms/limits": { "meals": 50, "taxis": 25 } }));
    // An editor replaces a whole string with a text at the first keystroke, which its user then takes back.
    draft.set(json!({ "A/terms/title": "Trips!" })).replace("A/terms/title", "!", "");

    assert_eq!(draft.submit()["terms/limits/taxis"], "applied");
    assert_eq!(field_conflicts(&office), 2);
}

#[test]
fn a_choice_settles_no_value_that_its_user_has_not_seen() {
    let node = TestNode::start();
    let office = office(&node);
    let mut stale = [(); 3].map(|()| Draft::new(&office));
    office.publish("A", json!({ "limit": 150 }));
    stale[0].set(json!({ "A/terms/limit": 200 })).submit();
    let mut choice = Draft::new(&office.add("kim", "editor"));
    choice.set(json!({ "A/terms/limit": 200 }));

    // First another value shows. Then the chosen one does again, with a new rival.
    for (colleague, limit) in stale[1..].iter_mut().zip([300, 200]) {
        colleague.set(json!({ "A/terms/limit": limit })).submit();
        assert_eq!(choice.submit(), json!({ "terms/limit": "not_applied" }));
        assert_eq!(field_conflicts(&office), 1);
        assert_eq!(terms(&office, "")["limit"], limit);
    }
}

#[test]
fn a_value_that_is_changed_back_is_named_unless_this_office_has_the_change() {
    let node = TestNode::start();
    let office = office(&node);
    let mut draft = Draft::new(&office);
    let change = json!({
        "A/terms/limit": 200, "A/terms/limits": { "meals": 45, "taxis": 20 }, "A/status": "cancelled",
        "A/amendments/2080-01-01": { "fee": 1 },
    });
    let revert = json!({
        "A/terms/limit": 100, "A/terms/limits/meals": 40, "A/status": "active",
        "A/amendments/2080-01-01": null,
    });

    // Another office could have written the first half.
    draft.set(change.clone()).replace(TEXT, "Meals", "Lunches");
    draft.set(revert.clone()).replace(TEXT, "Lunches", "Meals");
    let mut expected = json!({
        "terms/limit": "not_applied", "terms/limits/meals": "not_applied", "status": "not_applied",
        "terms/description": "not_applied", "amendments/2080-01-01/fee": "not_applied",
        "terms/title": "applied",
    });
    assert_eq!(draft.set(json!({ "A/terms/title": "Trips" })).submit(), expected);

    expected.as_object_mut().unwrap().remove("terms/title");
    expected["A"] = json!("already_written");
    assert_eq!(draft.submit(), expected);

    draft.set(change).submit();
    let expected = json!({
        "terms/limit": "applied", "terms/limits/meals": "applied", "status": "applied",
        "amendments/2080-01-01": "applied",
    });
    assert_eq!(draft.set(revert).submit(), expected);
}

#[test]
fn a_whole_string_can_be_replaced_or_become_a_text() {
    let node = TestNode::start();
    let office = office(&node);
    let mut draft = Draft::new(&office);
    let whole = ScalarValue::from("Meals are paid.");
    draft.copy.put(draft.object("A/terms"), "description", whole).unwrap();
    assert_eq!(draft.submit(), json!({ "terms/description": "applied" }));

    draft.set(json!({ TEXT: "Meals are paid." }));
    assert_eq!(draft.submit(), json!({ "A": "already_written" }));
    draft.replace(TEXT, "paid", "free").submit();
    assert_eq!(terms(&office, "")["description"], "Meals are free.");
}

/// An office whose policy `A` is approved, and its approver.
fn with_approver(node: &TestNode) -> [User<'_>; 2] {
    let office = office(node);
    let pat = office.add("pat", "approver");
    pat.ok("POST /v1/policies/A/approve", json!({}));
    [office, pat]
}

fn reject(approver: &User<'_>, policy: &str) {
    approver.ok(&format!("POST /v1/policies/{policy}/reject"), json!({ "reason": "Too much" }));
}

#[test]
fn a_corrected_draft_proposes_its_rejected_or_discarded_values_again() {
    let endings: [fn(&User<'_>); 2] = [
        |pat| reject(pat, "A"),
        |pat| {
            let text = "Meals are covered. Taxis are covered. Hotels need approval.";
            let mut approved = json!({ "limit": 100, "title": "Travel", "description": text });
            approved["fasti:amendments"] = json!({ "2080-01-01": null });
            approved["limits"] = json!({ "taxis": 20 });
            pat.publish("A", approved);
        },
    ];
    for end in endings {
        let node = TestNode::start();
        let [office, pat] = with_approver(&node);
        let mut draft = Draft::new(&office.add("ann", "editor"));
        draft.replace(TEXT, "Meals", "Lunches").set(json!({
            "A/terms/limit": 500, "A/terms/title": "Trpis", "A/terms/limits/taxis": null,
            "A/amendments/2080-01-01": { "fee": 7 },
        }));
        draft.submit();
        end(&pat);

        draft.replace(TEXT, "Hotels", "Inns").set(json!({ "A/terms/title": "Trips" }));
        let expected = json!({
            "terms/description": "pending", "terms/limit": "pending", "terms/title": "pending",
            "terms/limits/taxis": "pending", "amendments/2080-01-01/fee": "pending",
        });
        assert_eq!(draft.submit(), expected);
        assert_eq!(draft.submit(), json!({ "A": "already_written" }));
        pat.ok("POST /v1/policies/A/approve", json!({}));

        let now = terms(&office, "?on=2080-01-01");
        assert_eq!(
            now["description"],
            "Lunches are covered. Taxis are covered. Inns need approval."
        );
        assert_eq!([&now["limit"], &now["fee"]], [500, 7]);
        assert_eq!([&now["title"], &now["limits"]], [&json!("Trips"), &json!({ "meals": 40 })]);
    }
}

#[test]
fn a_retry_names_the_rejected_values_and_proposes_nothing() {
    let node = TestNode::start();
    let [office, pat] = with_approver(&node);
    office.publish("B", json!({ "start_date": "2020-01-01" }));
    let mut draft = Draft::new(&office.add("ann", "editor"));
    draft.set(json!({ "A/terms/limit": 500 })).submit();
    // The last submit writes only another policy.
    draft.set(json!({ "B/terms/fee": 1 })).submit();
    reject(&pat, "A");
    let before = history(&office).len();

    let expected =
        json!({ "A": "already_written", "B": "already_written", "terms/limit": "not_applied" });
    assert_eq!(draft.submit(), expected);
    assert_eq!(history(&office).len(), before);

    draft.copy.empty_change(CommitOptions::default());
    assert_eq!(draft.submit(), json!({ "B": "already_written", "terms/limit": "pending" }));
}

#[test]
fn a_resubmit_continues_from_the_drafts_approved_values() {
    let node = TestNode::start();
    let [office, pat] = with_approver(&node);
    let mut draft = Draft::new(&office.add("ann", "editor"));
    draft.set(json!({ "A/terms/limit": 500, "A/terms/fee": 1 })).submit();
    pat.ok("POST /v1/policies/A/approve", json!({}));
    office.publish("A", json!({ "fee": 2 }));
    pat.ok("POST /v1/policies/A/approve", json!({}));

    // The draft returns to the value of its clone, and is rejected twice.
    draft.set(json!({ "A/terms/limit": 100 })).submit();
    for title in ["Trips", "Tours"] {
        reject(&pat, "A");
        let expected = json!({ "terms/limit": "pending", "terms/title": "pending", "terms/fee": "not_applied" });
        assert_eq!(draft.set(json!({ "A/terms/title": title })).submit(), expected);
    }
    pat.ok("POST /v1/policies/A/approve", json!({}));

    let now = terms(&office, "");
    assert_eq!([&now["limit"], &now["fee"]], [100, 2]);
}

#[test]
fn a_new_policy_that_is_proposed_again_has_exactly_the_drafts_values() {
    let proposal = |mut terms: Value, amendments: Value| {
        terms["start_date"] = json!("2020-01-01");
        terms["fasti:review"] = json!("proposal");
        json!({ "N": { "terms": terms, "amendments": amendments } })
    };

    for ending in ["reject", "retract", "cancel", "none"] {
        let node = TestNode::start();
        let [office, pat] = with_approver(&node);
        let ann = office.add("ann", "editor");
        let first = json!({
            "title": "Parking", "fee": 3, "fine": 500, "end_date": "2090-01-01", "description": "Pay.",
        });
        let amended =
            json!({ "2080-01-01": { "fee": 5, "fine": 600 }, "2081-01-01": { "fee": 6 } });
        Draft::new(&ann).set(proposal(first, amended)).submit();
        match ending {
            "reject" => reject(&pat, "N"),
            "retract" => drop(ann.ok("POST /v1/policies/N/retract", json!({}))),
            "cancel" => {
                let body = json!({ "type": "policy_cancel", "payload": { "policy_id": "N" } });
                pat.ok("POST /v1/publish", body);
            }
            _ => {}
        }

        let second = proposal(
            json!({ "title": "Parking", "fee": 4 }),
            json!({ "2080-01-01": { "fee": 5 } }),
        );
        let outcomes = Draft::new(&ann).set(second).submit();
        assert!(outcomes.as_object().unwrap().values().all(|kind| kind == "pending"), "{outcomes}");
        assert_eq!(field_conflicts(&office), 0, "{ending}");
        office.add("sam", "approver").ok("POST /v1/policies/N/approve?confirm=true", json!({}));

        for (day, fee) in [("2021-01-01", 4), ("2095-01-01", 5)] {
            let now = office.get(&format!("/v1/policies/N/terms?on={day}"));
            let expected = json!({ "policy_id": "N", "start_date": "2020-01-01", "title": "Parking", "fee": fee });
            assert_eq!(now["payload"], expected, "{ending}");
            assert_eq!(now["standing"], "in_force", "{ending}");
        }
    }
}

#[test]
fn a_rejected_new_policy_is_proposed_again_only_by_a_changed_draft() {
    let node = TestNode::start();
    let [office, pat] = with_approver(&node);
    let stage = || office.get("/v1/policies/N")["stage"].take();
    let mut draft = Draft::new(&office.add("ann", "editor"));
    let terms = json!({ "start_date": "2020-01-01", "fee": 3, "fasti:review": "proposal" });
    draft.set(json!({ "N": { "terms": terms } })).submit();

    for _ in 0..2 {
        reject(&pat, "N");
        let named = json!({
            "N": "already_written", "terms/start_date": "not_applied", "terms/fee": "not_applied",
        });
        assert_eq!(draft.submit(), named);
        assert_eq!(stage(), "rejected");

        draft.copy.empty_change(CommitOptions::default());
        assert_eq!(
            draft.submit(),
            json!({ "terms/start_date": "pending", "terms/fee": "pending" })
        );
        assert_eq!(stage(), "proposed");
    }
}

#[test]
fn a_description_must_be_a_string_in_a_draft() {
    let node = TestNode::start();
    let office = office(&node);
    let text = terms(&office, "")["description"].take();

    for wrong in [json!(5), json!({ "en": "Pay 5." })] {
        let mut draft = Draft::new(&office);
        draft.set(json!({ TEXT: wrong, "A/terms/limit": 1 }));
        assert_eq!(draft.submit(), json!({ "terms/description": "not_applied" }));

        let mut draft = Draft::new(&office);
        draft.set(json!({ "A/amendments/2080-01-01": { "description": wrong } }));
        assert_eq!(draft.submit(), json!({ "amendments/2080-01-01/description": "not_applied" }));
        assert_eq!(terms(&office, "?on=2080-01-01")["description"], text);
    }
}

#[test]
fn a_sentence_that_a_draft_corrects_reaches_a_later_amendment() {
    let node = TestNode::start();
    let office = office(&node);
    let text = |meals: u32, hotels: u32| format!("Meals cost ${meals}. Hotels cost ${hotels}.");
    office.publish("A", json!({ "description": text(50, 100) }));
    office.publish("A", json!({ "fasti:from": "2080-01-01", "description": text(50, 120) }));

    let mut draft = Draft::new(&office);
    draft.set(json!({ TEXT: text(55, 100) }));

    assert_eq!(draft.submit(), json!({ "terms/description": "applied" }));
    assert_eq!(terms(&office, "?on=2080-01-01")["description"], text(55, 120));
}

#[test]
fn a_draft_writes_no_misspelled_term() {
    let node = TestNode::start();
    let office = office(&node);
    let before = terms(&office, "");

    let mut draft = Draft::new(&office);
    draft.set(json!({ "A/terms/endDate": "2089-06-30" }));
    assert_eq!(draft.submit(), json!({ "terms/endDate": "not_applied" }));

    let mut draft = Draft::new(&office);
    draft.set(json!({ "A/terms/fasti:reveiw": "proposal", "A/terms/limit": 1 }));
    assert_eq!(draft.submit()["terms/fasti:reveiw"], "not_applied");

    assert_eq!(terms(&office, ""), before);
}

#[test]
fn a_proposed_cancellation_awaits_approval() {
    let node = TestNode::start();
    let office = office(&node);
    let mut draft = Draft::new(&office);

    draft.set(json!({ "A/terms/fasti:review": "proposal" }));
    assert_eq!(draft.submit(), json!({ "terms/fasti:review": "not_applied" }));
    draft.set(json!({ "A/status": "cancelled" }));
    assert_eq!(draft.submit(), json!({ "status": "pending" }));
    assert_eq!(draft.submit(), json!({ "A": "already_written" }));
    assert_eq!(office.get("/v1/policies/A/terms")["standing"], "in_force");
}

#[test]
fn a_draft_that_rewrites_the_past_writes_no_policy_until_it_is_confirmed() {
    // B is written after A, so only a prediction can keep A unchanged.
    for changes in [
        json!({ "B/terms/fasti:implement_by": "2090-06-01" }),
        json!({ "B/terms/fasti:implement_by": "2090-06-01", "A/terms/limit": 200 }),
    ] {
        let node = TestNode::start_yesterday();
        let office = office(&node);
        office.publish(
            "B",
            json!({ "start_date": "2020-01-01", "fasti:implement_by": "2020-06-01" }),
        );
        node.begin_today();
        let due = || office.get("/v1/policies/B/terms")["payload"]["fasti:implement_by"].take();

        let mut draft = Draft::new(&office);
        draft.set(changes).send().assert_problem(
            409,
            "needs-confirmation",
            "overdue since 2020-06-01",
        );
        assert_eq!(json!([terms(&office, "")["limit"], due()]), json!([100, "2020-06-01"]));

        let confirmed =
            post(&node, &format!("{}&confirm=true", draft.path()), &[], draft.changes());
        assert_eq!((confirmed.status, due()), (200, json!("2090-06-01")));
    }
}
