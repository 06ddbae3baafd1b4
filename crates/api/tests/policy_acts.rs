//! An act on a policy happens whole or not at all, and only on the policy that its user saw.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::Got;
use crate::common::user::User;

/// The ways in which a policy can be in force.
const ADOPTIONS: [&str; 2] = ["published", "approved"];

struct Office<'a> {
    ana: User<'a>,
    eve: User<'a>,
    /// Ben and Kim are approvers.
    ben: User<'a>,
    kim: User<'a>,
    token: User<'a>,
}

impl<'a> Office<'a> {
    fn of(node: &'a TestNode) -> Self {
        let token = User::office(node);
        Self {
            ana: token.add("ana", "editor"),
            eve: token.add("eve", "editor"),
            ben: token.add("ben", "approver"),
            kim: token.add("kim", "approver"),
            token,
        }
    }

    fn adopt(&self, id: &str, adoption: &str) {
        let terms = json!({ "start_date": "2090-01-01", "title": "Fees", "fee": 1, "fine": 1 });
        self.token.publish(id, terms);
        if adoption == "approved" {
            succeed(act(&self.kim, id, "approve", json!({})));
        }
    }

    /// The fee and the fine: as adopted, and in the working copy.
    fn amounts(&self, id: &str) -> Value {
        let policy = read(&self.token, id);
        let adopted = &policy["terms"]["payload"];
        let working = &policy["content"]["fasti:policy"]["payload"];
        json!([[adopted["fee"], adopted["fine"]], [working["fee"], working["fine"]]])
    }

    fn history(&self, id: &str) -> Value {
        self.token.get(&format!("/v1/events/policy-{id}/history"))
    }
}

#[test]
fn no_act_applies_after_a_colleagues_edit_or_decision() {
    let node = TestNode::start();
    let office = Office::of(&node);
    let Office { ana, eve, ben, kim, .. } = &office;
    let acts = [
        (ana, "save", json!({ "terms": { "fee": 3 }, "then": "propose" })),
        (ben, "save", json!({ "terms": { "fee": 3 }, "then": "send_back", "reason": "Lower" })),
        (ana, "save", json!({ "type": "policy_cancel", "terms": {} })),
        (ana, "discard", json!({})),
        (eve, "discard", json!({ "all": true })),
        (ana, "retract", Value::Null),
        (ana, "propose", Value::Null),
        (ben, "approve", json!({})),
        (ben, "reject", json!({ "reason": "Too high" })),
        (ben, "revoke", Value::Null),
    ];
    let interruptions = [
        (kim, "approve", json!({})),
        (kim, "reject", json!({ "reason": "Not now" })),
        (eve, "retract", Value::Null),
        (eve, "save", json!({ "terms": { "fasti:from": "2091-01-01", "fine": 9 } })),
    ];

    for (number, (colleague, interruption, body)) in interruptions.iter().enumerate() {
        let id = &format!("P{number}");
        office.adopt(id, "approved");
        propose(ana, id, json!({ "fee": 2 }));
        let seen = read(ana, id);
        succeed(act(colleague, id, interruption, body.clone()));

        let history = office.history(id);
        for (user, verb, body) in &acts {
            let got = act_on(user, &seen, verb, body.clone());
            assert_eq!(got.status, 412, "{verb} after {interruption}: {}", got.text);
        }
        assert_eq!(office.history(id), history);
    }
}

#[test]
fn a_save_whose_later_step_fails_writes_nothing() {
    let node = TestNode::start();
    let office = Office::of(&node);
    let Office { ana, ben, .. } = &office;
    office.adopt("P", "approved");
    propose(ana, "P", json!({ "fee": 2 }));
    let history = office.history("P");

    let terms = json!({ "fee": 3 });
    for (user, body, status) in [
        (ana, json!({ "terms": terms, "patch": { "start": 7 }, "then": "propose" }), 422),
        (ben, json!({ "terms": terms, "then": "send_back" }), 422),
        (ana, json!({ "terms": terms, "then": "send_back", "reason": "Lower" }), 403),
        // This correction leaves nothing to send back.
        (ben, json!({ "terms": { "fee": 1 }, "then": "send_back", "reason": "Lower" }), 403),
    ] {
        for verb in ["save", "save?confirm=true"] {
            let got = act(user, "P", verb, body.clone());
            assert_eq!(got.status, status, "{body}: {}", got.text);
        }
    }
    assert_eq!(office.history("P"), history);

    let new = json!({ "terms": { "start_date": "2090-01-01" }, "patch": { "start": 7 } });
    assert_eq!(create(ana, "NEW", &new).status, 422);
    assert_eq!(ana.send("GET /v1/policies/NEW", Value::Null).status, 404);
}

#[test]
fn a_new_policy_is_proposed_with_its_attachment() {
    let node = TestNode::start();
    let Office { ana, ben, .. } = Office::of(&node);
    let link =
        json!({ "@type": "Link", "rel": "enclosure", "href": "data:text/plain;base64,YQ==" });
    let body = json!({
        "terms": { "start_date": "2090-01-01" },
        "patch": { "links": { "a": link } },
        "then": "propose",
    });
    succeed(create(&ana, "P", &body));

    let policy = read(&ben, "P");
    assert_eq!(policy["terms"]["standing"], "draft");
    assert_eq!(policy["proposed"][0]["content"]["links"]["a"], link);
    assert_eq!(ben.duties(), "approve P");
    assert_eq!(create(&ben, "P", &body).status, 412);
}

#[test]
fn a_correction_goes_back_to_the_author_and_never_takes_effect() {
    for adoption in ADOPTIONS {
        let node = TestNode::start();
        let office = Office::of(&node);
        let Office { ana, ben, .. } = &office;
        office.adopt("P", adoption);
        propose(ana, "P", json!({ "fee": 20 }));

        let patch = json!({ "fasti:policy": { "payload": { "fee": 2 } } });
        let body = json!({ "patch": patch, "then": "send_back", "reason": "A typo" });
        succeed(act(ben, "P", "save", body));

        assert_eq!(office.amounts("P"), json!([[1, 1], [1, 1]]), "{adoption}");
        let rejection = read(ana, "P")["rejected"][0].take();
        assert_eq!(rejection["reason"], "A typo");
        assert_eq!(rejection["content"]["fasti:policy"]["payload"]["fee"], 2);
        assert_eq!([ana.duties(), ben.duties()], ["revise P", ""], "{adoption}");
    }
}

#[test]
fn an_approver_who_corrects_a_new_policy_is_an_author_until_it_is_taken_over() {
    let node = TestNode::start();
    let Office { ana, ben, .. } = Office::of(&node);
    let new = json!({ "terms": { "start_date": "2090-01-01", "fee": 20 }, "then": "propose" });
    succeed(create(&ana, "P", &new));
    let correction = json!({ "terms": { "fee": 2 }, "then": "send_back", "reason": "A typo" });
    succeed(act(&ben, "P", "save", correction));
    assert_eq!([ana.duties(), ben.duties()], ["revise P", ""]);

    // A save has not shown the correction, so it takes nothing over.
    succeed(act(&ana, "P", "save", json!({ "then": "propose" })));
    assert_eq!(act(&ben, "P", "approve", json!({})).status, 403);

    succeed(act(&ana, "P", "propose", Value::Null));
    succeed(act(&ben, "P", "approve", json!({})));
}

#[test]
fn a_discard_keeps_a_colleagues_change() {
    let node = TestNode::start();
    let office = Office::of(&node);
    let Office { ana, eve, .. } = &office;
    // The proposals in order, and the working copy after Ana's discard.
    let cases = [
        (vec![(ana, json!({ "fee": 2 }))], [1, 1]),
        (vec![(ana, json!({ "fee": 2 })), (eve, json!({ "fine": 3 }))], [1, 3]),
        (vec![(eve, json!({ "fine": 3 })), (ana, json!({ "fee": 2 }))], [1, 3]),
        (vec![(eve, json!({ "fee": 3 })), (ana, json!({ "fee": 2, "fine": 2 }))], [3, 1]),
        (vec![(ana, json!({ "fee": 2, "fine": 2 })), (eve, json!({ "fee": 3 }))], [3, 1]),
    ];

    for adoption in ADOPTIONS {
        for (number, (proposals, expected)) in cases.iter().enumerate() {
            let id = &format!("{adoption}{number}");
            office.adopt(id, adoption);
            for (user, terms) in proposals {
                propose(user, id, terms.clone());
            }
            succeed(act(ana, id, "discard", json!({})));

            assert_eq!(office.amounts(id), json!([[1, 1], expected]), "{id}");
            assert_eq!(read(ana, id)["rights"]["own_changes"], json!([]), "{id}");
            assert_eq!(act(ana, id, "discard", json!({})).status, 403, "{id}");
        }
    }
}

#[test]
fn a_discard_keeps_a_colleagues_amendment_unless_it_names_all_changes() {
    let node = TestNode::start();
    let office = Office::of(&node);
    let Office { ana, eve, ben, .. } = &office;
    office.adopt("P", "approved");
    propose(ben, "P", json!({ "fasti:from": "2091-01-01", "fee": 2 }));
    propose(eve, "P", json!({ "fasti:from": "2092-01-01", "fine": 3 }));

    succeed(act(ben, "P", "discard", json!({})));
    let policy = read(ben, "P");
    assert_eq!(policy["pending_changes"].as_array().unwrap().len(), 1);
    assert_eq!(policy["rights"]["approvable_changes"], json!(["2092-01-01/fine"]));

    succeed(act(ana, "P", "discard", json!({ "all": true })));
    assert_eq!(read(ana, "P")["changed"], false);
}

#[test]
fn only_the_sign_off_that_the_user_saw_is_retracted() {
    let node = TestNode::start();
    let office = Office::of(&node);
    let Office { ana, eve, kim, .. } = &office;
    office.adopt("P", "approved");
    let seen = ana.ok("POST /v1/policies/P/sign-off", json!({}))["by"]["entry"].to_string();

    let amendment = json!({ "fasti:from": "2091-01-01", "fasti:implement_by": "2091-02-01" });
    propose(eve, "P", amendment);
    succeed(act(kim, "P", "approve", json!({})));
    let later = eve.ok("POST /v1/policies/P/sign-off", json!({ "requests": ["2091-01-01"] }));
    let later = later["by"]["entry"].to_string();

    let retract = |entry: &str| {
        ana.request("POST /v1/policies/P/sign-off/retract", &[("if-match", entry)], "").status
    };
    // The last request is a retry after a lost response.
    assert_eq!([retract(&seen), retract(&later), retract(&later)], [412, 200, 412]);
}

#[test]
fn a_users_rights_predict_the_nodes_answers() {
    let node = TestNode::start();
    let office = Office::of(&node);
    let Office { ana, ben, kim, .. } = &office;
    office.adopt("P", "approved");
    propose(ana, "P", json!({ "fee": 2 }));
    propose(ben, "P", json!({ "fine": 3 }));

    for user in [ana, ben, kim] {
        let rights = read(user, "P")["rights"].take();
        let passes = |verb: &str, body: Value| {
            act(user, "P", &format!("{verb}?dry_run=true&confirm=true"), body).status == 200
        };
        assert_eq!(rights["retract"], passes("retract", Value::Null));
        assert_eq!(rights["revoke"], passes("revoke", Value::Null));
        assert_eq!(rights["own_changes"] != json!([]), passes("discard", json!({})));
        for name in ["fee", "fine"] {
            let is_offered =
                rights["approvable_changes"].as_array().unwrap().contains(&json!(name));
            assert_eq!(is_offered, passes("approve", json!({ "only": [name] })), "{name}");
        }
    }
    assert_eq!(read(ana, "P")["rights"]["missing_role"], "user");
    assert!(read(ben, "P")["rights"]["missing_role"].is_null());
}

#[test]
fn a_session_predicts_the_nodes_answers() {
    let node = TestNode::start();
    let token = User::office(&node);
    for role in ["reader", "staff", "editor", "approver", "operator"] {
        let user = token.add(role, role);
        let event = json!({ "title": "Talk", "start": "2090-01-06T10:00:00" });
        let requests = [
            ("book", format!("PUT /v1/events/{role}"), event),
            ("edit", format!("PATCH /v1/calendars/{role}"), json!({ "title": role })),
            ("operate", "POST /v1/users".to_owned(), json!({ "name": format!("{role}-guest") })),
        ];

        let mut passed = Vec::new();
        for (action, request, body) in requests {
            if user.send(&request, body).status < 300 {
                passed.push(action);
            }
        }
        assert_eq!(user.get("/v1/session")["may"], json!(passed), "{role}");
    }
}

#[test]
fn a_policy_offers_only_the_acts_that_its_stage_calls_for() {
    let node = TestNode::start();
    let Office { ana, ben, .. } = &Office::of(&node);
    let offered = || {
        let policy = read(ben, "P");
        let may = |action: &str| policy["may"].as_array().unwrap().contains(&json!(action));
        let mut actions: Vec<&str> =
            ["propose", "approve", "reject"].into_iter().filter(|action| may(action)).collect();
        actions.extend((policy["rights"]["revoke"] == true).then_some("revoke"));
        actions.join(" ")
    };

    ana.publish("P", json!({ "start_date": "2090-01-01", "fasti:review": "draft" }));
    assert_eq!(offered(), "propose approve");
    succeed(act(ana, "P", "save", json!({ "type": "policy_cancel", "terms": {} })));
    assert_eq!(offered(), "");
    let restore = json!({ "type": "policy_start", "terms": { "start_date": "2090-01-01" } });
    succeed(act(ana, "P", "save", restore));
    succeed(act(ana, "P", "propose", Value::Null));
    assert_eq!(offered(), "approve reject");
    succeed(act(ben, "P", "approve", json!({})));
    assert_eq!(offered(), "revoke");
}

fn read(user: &User<'_>, id: &str) -> Value {
    user.get(&format!("/v1/policies/{id}"))
}

fn create(user: &User<'_>, id: &str, body: &Value) -> Got {
    let headers = [("content-type", "application/json"), ("if-none-match", "*")];
    user.request(&format!("POST /v1/policies/{id}/save"), &headers, &body.to_string())
}

#[track_caller]
fn propose(user: &User<'_>, id: &str, terms: Value) {
    succeed(act(user, id, "save", json!({ "terms": terms, "then": "propose" })));
}

/// Acts on the policy as it is.
fn act(user: &User<'_>, id: &str, verb: &str, body: Value) -> Got {
    act_on(user, &read(user, id), verb, body)
}

fn act_on(user: &User<'_>, seen: &Value, verb: &str, body: Value) -> Got {
    let request = format!("POST /v1/policies/{}/{verb}", seen["policy"].as_str().unwrap());
    let revision = seen["revision"].to_string();
    let headers = [("content-type", "application/json"), ("if-match", revision.as_str())];
    let body = if body.is_null() { String::new() } else { body.to_string() };
    user.request(&request, &headers, &body)
}

#[track_caller]
fn succeed(got: Got) {
    assert_eq!(got.status, 200, "{}", got.text);
}
