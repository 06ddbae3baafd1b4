//! Histories in which an edit replaces another user's pending value, whose author must get a notice.

use serde_json::{Value, json};

use super::passages::TEXT;
use super::run::run;
use super::sample::{approve, bob, decide, start};
use super::step::Office::{self, Boston, Core, Denver};
use super::step::{Actor, Step, User};
use super::world::{World, items, text};

#[test]
fn an_author_is_told_if_a_pending_value_is_replaced_after_a_revocation() {
    let history = [
        start(),
        approve(),
        propose(Boston, &json!({ "limit": 2 })),
        decide(Actor(Denver, User::Ann), "revoke"),
        propose(Core, &json!({ "limit": 3 })),
    ];
    assert_eq!(run(&history, None).findings.found, []);
}

#[test]
fn replacing_the_approved_values_of_a_revoked_policy_overrules_no_author() {
    let mut world = approved_policy();
    update(&mut world, Boston, &json!({ "limit": 2, TEXT: "Ask Legal." }));
    for action in ["approve", "revoke"] {
        world.expect(Actor(Core, User::Ann), &format!("POST /v1/policies/A/{action}"), &json!({}));
        world.settle();
    }

    update(&mut world, Denver, &json!({ "limit": 3, TEXT: "Walk." }));
    world.expect(Actor(Core, User::Ann), "POST /v1/policies/A/approve", &json!({}));
    world.settle();
    assert!(!is_overruled(&mut world, Boston));
}

#[test]
fn a_sentence_that_an_amendment_only_inherits_belongs_to_its_own_author() {
    let mut world = approved_policy();
    let from = |day: &str, text: &str| json!({ TEXT: text, "fasti:from": day });
    update(&mut world, Boston, &from("2090-05-01", "Ask HR. Pay 1. Sign. Walk."));
    update(&mut world, Core, &from("2090-06-01", "Ask HR. Pay 1. Sign. Walk. Run."));
    update(&mut world, Denver, &from("2090-06-01", "Ask HR. Pay 1. Sign. Walk. Rest."));

    assert!(is_overruled(&mut world, Core));
    assert!(!is_overruled(&mut world, Boston));
}

#[test]
fn a_text_is_replaced_even_if_its_numbering_or_table_header_remains() {
    for [first, second] in [
        ["1. Walk.\n2. Rest.", "1. Drive.\n2. Park."],
        ["| Item |\n|---|\n| Taxis |", "| Item |\n|---|\n| Trains |"],
        ["Ask the U.S. Treasury.", "Ask the U.S. Mint."],
    ] {
        let mut world = approved_policy();
        update(&mut world, Boston, &json!({ TEXT: first }));
        update(&mut world, Core, &json!({ TEXT: second }));
        assert!(is_overruled(&mut world, Boston), "{first}");
    }
}

#[test]
fn an_author_is_told_if_an_edit_removes_a_pending_sentence_and_leaves_a_conflict_open() {
    let mut world = approved_policy();
    world.network.cut(Boston, Core);
    world.network.cut(Boston, Denver);
    update(&mut world, Boston, &json!({ TEXT: "Ask HR. Pay 2. Sign." }));
    world.wait(2);
    update(&mut world, Core, &json!({ TEXT: "Ask HR. Pay 3. Sign." }));
    world.reconnect();
    world.settle();

    update(&mut world, Denver, &json!({ TEXT: "Walk. Ask HR. Pay 3. Sign." }));
    // Core's last text again is a deliberate revert.
    let payload = json!({ "policy_id": "A", TEXT: "Ask HR. Pay 3. Sign." });
    let revert = json!({ "type": "policy_update", "payload": payload });
    world.expect(bob(Core), "POST /v1/publish?confirm=true", &revert);
    world.settle();

    let list = world.get(Core.operator(), "/v1/conflicts");
    assert!(items(&list["conflicts"]).iter().any(|conflict| conflict["path"] == TEXT), "{list}");
    assert!(is_overruled(&mut world, Denver));
    // Boston's amount is still on offer.
    assert!(!is_overruled(&mut world, Boston));
}

#[test]
fn a_user_who_added_a_sentence_to_the_losing_side_is_named_on_its_card_and_told() {
    for is_approved in [true, false] {
        let mut world = if is_approved { approved_policy() } else { proposed_policy() };
        world.network.cut(Boston, Core);
        world.network.cut(Boston, Denver);
        update(&mut world, Boston, &json!({ TEXT: "Use the travel card for everything." }));
        world.wait(2);
        update(&mut world, Core, &json!({ TEXT: "Ask HR. Pay 3. Sign." }));
        world.reconnect();
        world.settle();
        update(&mut world, Denver, &json!({ TEXT: "Ask HR. Tips count too. Pay 3. Sign." }));

        let list = world.get(Core.operator(), "/v1/conflicts");
        let conflict =
            items(&list["conflicts"]).iter().find(|found| found["path"] == TEXT).unwrap();
        let [continued, other] = items(&conflict["card"]["choices"]) else { panic!("{conflict}") };
        assert_eq!(continued["by"]["name"], "Core");
        assert_eq!(continued["continued_by"][0]["name"], "Denver", "{conflict}");
        assert!(other["continued_by"].is_null());

        let line = format!("POST /v1/conflicts/{}/resolve", text(&conflict["id"]));
        world.expect(Actor(Core, User::Ann), &line, &json!({ "keep": other["keep"] }));
        world.settle();
        let told = [Boston, Core, Denver].map(|office| is_overruled(&mut world, office));
        assert_eq!(told, [false, true, true], "approved: {is_approved}");
    }
}

fn propose(office: Office, fields: &Value) -> Step {
    let mut fields = fields.as_object().unwrap().clone();
    fields.insert("fasti:review".into(), json!("proposal"));
    Step::Publish { by: bob(office), policy: "A", kind: "policy_update", fields }
}

fn approved_policy() -> World {
    let mut world = proposed_policy();
    world.expect(Actor(Core, User::Ann), "POST /v1/policies/A/approve", &json!({}));
    world.settle();
    world
}

fn proposed_policy() -> World {
    let mut world = World::new();
    let payload = json!({ "policy_id": "A", "start_date": "2090-04-01", "limit": 1, TEXT: "Ask HR. Pay 1. Sign." });
    let body = json!({ "type": "policy_start", "payload": payload });
    world.expect(Core.operator(), "POST /v1/publish", &body);
    world.expect(Core.operator(), "POST /v1/policies/A/propose", &json!({}));
    world.settle();
    world
}

/// Bob at an office changes the policy, and all connected offices receive his edit.
fn update(world: &mut World, office: Office, fields: &Value) {
    let mut body = json!({ "type": "policy_update", "payload": fields });
    body["payload"]["policy_id"] = json!("A");
    world.expect(bob(office), "POST /v1/publish", &body);
    world.settle();
}

/// Whether Bob at an office has the notice of an overruled value.
fn is_overruled(world: &mut World, office: Office) -> bool {
    let duties = world.get(bob(office), "/v1/duties");
    items(&duties["duties"]).iter().any(|duty| !items(&duty["overruled"]).is_empty())
}
