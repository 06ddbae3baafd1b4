//! Drafts of the network's Automerge document, and the secret URLs that accept them.

use automerge::marks::{ExpandMark, Mark};
use automerge::sync::{self, SyncDoc as _};
use automerge::transaction::{CommitOptions, Transactable as _};
use automerge::{ActorId, AutoCommit, ChangeHash, ObjId, ObjType, ROOT, ReadDoc as _, ScalarValue};
use fasti_api::testing::TestNode;
use serde_json::{Value, json};
use ureq::http::Request;

use crate::automerge_edits::{office, terms};
use crate::common::socket::Client;
use crate::common::user::User;
use crate::common::{Got, agent, ask, description};

const URLS: &str = "POST /v1/automerge/urls?network=true";
const TEXT: &str = "A/terms/description";

/// A fork of the network's document, and its user's URL.
#[derive(Clone)]
struct Draft<'a> {
    node: &'a TestNode,
    copy: AutoCommit,
    base: Vec<ChangeHash>,
    url: Value,
    name: String,
}

impl<'a> Draft<'a> {
    fn new(user: &User<'a>) -> Self {
        let name = ActorId::random().to_string();
        let url = user.ok(&format!("{URLS}&edit=true&name={name}"), Value::Null);
        let mut copy = download(user.node);
        Self { node: user.node, base: copy.get_heads(), copy, url, name }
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
        self.copy.commit();
        self
    }

    fn replace(&mut self, path: &str, old: &str, new: &str) -> &mut Self {
        let text = self.object(path);
        let start = self.copy.text(&text).unwrap().find(old).unwrap();
        self.copy.splice_text(&text, start, old.len().cast_signed(), new).unwrap();
        self.copy.commit();
        self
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
    let mut draft = Draft::new(&office);
    let first = draft.set(json!({ "A/terms/limit": 200 })).send().json();
    office.publish("A", json!({ "limit": 100 }));

    let entry = &first["outcomes"][0]["entry"];
    assert!(history(&office).iter().any(|edit| edit["entry"] == *entry), "{first}");
    let expected = json!([{ "policy": "A", "outcome": "already_written", "entry": entry }]);
    assert_eq!(draft.send().json()["outcomes"], expected);
    assert_eq!(terms(&office, "")["limit"], 100);

    // Only the new part is written.
    assert_eq!(
        draft.set(json!({ "A/terms/title": "Trips" })).submit(),
        json!({ "terms/title": "applied" })
    );
    assert_eq!(terms(&office, "")["limit"], 100);
    draft.replace(TEXT, "Meals", "Lunch").submit();
    assert_eq!(
        draft.replace(TEXT, "Lunch", "Lunches").submit(),
        json!({ "terms/description": "applied" })
    );
    assert_eq!(field_conflicts(&office), 0);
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

    for query in ["?network=true", "?edit=true"] {
        let url = kim.ok(&format!("POST /v1/automerge/urls{query}"), Value::Null);
        assert_eq!(url["submit"], Value::Null);
        send(&url["path"].as_str().unwrap().replace('?', "/submit?")).assert_problem(
            403,
            "not-allowed",
            "--network --edit",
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
fn a_network_url_replaces_no_other_and_syncs_read_only_until_the_id_changes() {
    let node = TestNode::start();
    let office = office(&node);
    let rita = office.add("rita", "reader");
    assert_eq!(rita.send(&format!("{URLS}&edit=true"), Value::Null).status, 403);
    assert_eq!(office.send(&format!("{URLS}&edit=true&text=true"), Value::Null).status, 422);
    let released = rita.ok("POST /v1/automerge/urls", Value::Null);
    let url = rita.ok(URLS, Value::Null);
    assert!(
        url["reveals"].as_str().unwrap().contains("all audiences") && url["warnings"].is_null(),
        "{url}"
    );
    assert_eq!(url["websocket"], format!("ws://{}{}", node.address, url["path"].as_str().unwrap()));
    assert!(Client::join(&node, &released).is_ok());

    let mut client = Client::join(&node, &url).unwrap();
    let document = url["document"].as_str().unwrap().replace("automerge:", "");
    assert_eq!(client.document, format!("{document}/{}", node.office()));
    client.document = document;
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
    let node = TestNode::start();
    let office = User { node: &node, authorization: format!("Bearer {}", TestNode::TOKEN) };
    for request in [URLS, "GET /v1/automerge/network"] {
        office.send(request, Value::Null).assert_problem(409, "feature-inactive", "level");
    }
}
