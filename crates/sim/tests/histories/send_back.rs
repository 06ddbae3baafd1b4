//! Two approvers at two offices, who both wrote one policy, and one person with an account at each.

use serde_json::{Value, json};

use super::oracles::dead_ends::is_barred;
use super::run::run;
use super::sample::{approve, start};
use super::step::Office::{Core, Denver};
use super::step::{Actor, Step, User};
use super::world::{World, items, text};

const ANA: Actor = Actor(Core, User::Ann);
const BEN: Actor = Actor(Denver, User::Ann);

#[test]
fn a_new_a_published_and_an_approved_policy_can_be_sent_back() {
    let send_back = Step::SendBack {
        approvers: [ANA, BEN],
        policy: "A",
        titles: ["Torus", "Tours"].map(Into::into),
    };
    for before in [vec![], vec![start()], vec![start(), approve()]] {
        let history = [before, vec![Step::AfterReading(Box::new(send_back.clone()))]].concat();
        let outcome = run(&history, None);
        assert_eq!(outcome.findings.found, []);
        let approval = &outcome.responses[history.len() - 1];
        assert!(matches!(approval, Some((200, _))), "{approval:?}");
    }
}

#[test]
fn another_office_honors_a_take_over_but_no_other_proposal() {
    let mut world = World::new();
    propose(&mut world, ANA, json!({ "start_date": "2090-04-01", "fine": 0 }));
    let warnings = propose(&mut world, BEN, json!({ "fine": 500 }));
    assert!(warnings.contains("no approver can approve"), "{warnings}");
    for approver in [ANA, BEN] {
        assert_eq!(world.get(approver, "/v1/duties")["duties"][0]["send_back"], true);
    }

    world.expect(BEN, "POST /v1/policies/A/reject", &json!({ "reason": "Again, please" }));
    world.settle();
    propose(&mut world, ANA, json!({ "title": "Fines" }));
    world.expect(ANA, "POST /v1/policies/A/propose", &json!({}));
    world.settle();
    assert!(is_barred(&mut world, BEN, "A"));

    let shown = world.get(ANA, "/v1/policies/A");
    assert!(items(&shown["take_over"]["changes"]).iter().any(|term| term["after"] == "500"));
    let etag = format!("\"{}\"", text(&shown["etag"]));
    assert!(
        world.request(ANA, "POST /v1/policies/A/propose", &[("if-match", &etag)], "").is_success()
    );
    world.settle();
    assert!(is_barred(&mut world, ANA, "A"));
    world.approve(BEN);
}

#[test]
fn a_third_approver_at_another_office_prevents_a_deadlock() {
    let mut world = World::new();
    world.add_user(Actor(Core, User::Sam), "approver");
    propose(&mut world, ANA, json!({ "start_date": "2090-04-01", "fine": 0 }));
    let warnings = propose(&mut world, BEN, json!({ "fine": 5 }));
    assert!(!warnings.contains("no approver"), "{warnings}");
    assert_eq!(world.get(BEN, "/v1/duties")["duties"], json!([]));
}

#[test]
fn removing_an_account_or_an_address_does_not_free_its_owner() {
    let without_address = json!({ "addresses": [] });
    let removals = [
        (Core, "DELETE", &Value::Null),
        (Core, "PATCH", &without_address),
        (Denver, "PATCH", &without_address),
    ];
    for (office, method, body) in removals {
        let mut world = one_person_with_two_accounts();
        world.expect(office.operator(), &format!("{method} {}", account()), body);
        world.wait(5);
        assert!(is_barred(&mut world, BEN, "A"), "{method} at {office}");

        let storage = world.network.nodes[&Denver].storage.clone();
        world.restart(Denver, storage);
        assert!(is_barred(&mut world, BEN, "A"), "{method} at {office}, after a restart");
        let may = world.get(BEN, "/v1/policies/A")["may"].take();
        assert!(!items(&may).contains(&json!("approve")), "{may}");
    }
}

#[test]
fn erasing_a_person_makes_every_office_forget_their_addresses() {
    let mut world = one_person_with_two_accounts();
    assert!(remembered(&world).iter().all(|rows| *rows > 0));
    for office in [Core, Denver] {
        world.expect(office.operator(), &format!("DELETE {}", account()), &Value::Null);
    }
    world.wait(5);

    let erasure = json!({ "person": "dana@example.org", "void_approvals": ["policy-A"] });
    world.expect(Core.operator(), "POST /v1/erasures/people", &erasure);
    world.wait(10);
    assert_eq!(remembered(&world), [0, 0, 0]);
}

/// The person proposes a policy at Core, without waiting for their address to spread.
fn one_person_with_two_accounts() -> World {
    let mut world = World::new();
    for office in [Denver, Core] {
        let address = json!({ "addresses": ["dana@example.org"] });
        world.expect(office.operator(), &format!("PATCH {}", account()), &address);
    }
    propose(&mut world, ANA, json!({ "start_date": "2090-04-01" }));
    assert!(is_barred(&mut world, BEN, "A"));
    world
}

fn account() -> String {
    format!("/v1/users/{}", User::Ann.name())
}

/// For each office, the number of rows with addresses that it has seen.
fn remembered(world: &World) -> Vec<usize> {
    let mut counts = Vec::new();
    for node in world.network.nodes.values() {
        let mut count = 0;
        node.storage
            .each_row(|_, key, _| count += usize::from(key.starts_with(b"seen-addresses/")));
        counts.push(count);
    }
    counts
}

/// Returns the warnings.
fn propose(world: &mut World, by: Actor, mut payload: Value) -> String {
    let kind = if payload["start_date"].is_null() { "policy_update" } else { "policy_start" };
    payload["policy_id"] = json!("A");
    payload["fasti:review"] = json!("proposal");
    let answer = world.expect(by, "POST /v1/publish", &json!({ "type": kind, "payload": payload }));
    world.settle();
    answer["warnings"].to_string()
}
