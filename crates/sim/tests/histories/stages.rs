//! Long runs of decisions on one policy, which the generated histories rarely have.

use std::collections::BTreeSet;

use fasti_sim::Rng;
use serde_json::{Value, json};

use super::oracles::Findings;
use super::oracles::stages::{self, EDIT};
use super::run::run;
use super::sample::{bob, confirmed, decide, publish, start, update, webhook};
use super::step::Office::Core;
use super::step::{Actor, Step, User};
use super::world::{World, text};

const APPROVER: Actor = Actor(Core, User::Ann);

/// The stage as one author and one approver would track it on paper, act by act.
struct Model {
    /// The stage without an open first proposal.
    decided: &'static str,
    is_proposed: bool,
    was_adopted: bool,
}

impl Model {
    fn apply(&mut self, act: &str) {
        match act {
            "approve" => {
                self.decided = "approved";
                self.was_adopted = true;
            }
            "revoke" => self.decided = "revoked",
            "reject" if !self.was_adopted => self.decided = "rejected",
            _ => {}
        }
        self.is_proposed = !self.was_adopted && [EDIT, "propose"].contains(&act);
    }

    fn stage(&self) -> &'static str {
        if self.is_proposed { "proposed" } else { self.decided }
    }
}

#[test]
fn random_decisions_lead_to_the_stage_of_a_model() {
    let mut world = World::new();
    let mut findings = Findings::default();
    let mut transitions = BTreeSet::new();

    for seed in 0..36 {
        let mut rng = Rng::new(seed);
        let id = format!("P{seed}");
        let mut model =
            create(&mut world, &id, [None, Some("draft"), Some("proposal")][seed as usize % 3]);
        let mut before = stages::read(&mut world, Core, &id);
        assert_eq!(before["stage"], model.stage());

        let mut acts = Vec::new();
        for number in 0..10 {
            // An approval ends the stages that have the most rules, so it comes late.
            let choices = [EDIT, "propose", "retract", "reject", "reject", "revoke", "approve"];
            let act = *rng.pick(if number < 6 { &choices[..6] } else { &choices }).unwrap();
            if !perform(&mut world, &id, act, number) {
                continue;
            }
            acts.push(act);
            model.apply(act);

            let after = stages::read(&mut world, Core, &id);
            assert_eq!(after["stage"], model.stage(), "{id} after {acts:?}");
            stages::check_act(&before, act, &after, &mut findings);
            assert_eq!(findings.found, [], "{id} after {acts:?}");
            transitions.insert(format!("{} {act} {}", text(&before["stage"]), model.stage()));
            before = after;
        }
    }

    for rare in [
        "published reject published",
        "revoked propose proposed",
        "revoked reject revoked",
        "proposed retract draft",
        "proposed retract rejected",
    ] {
        assert!(transitions.contains(rare), "{rare} is not among {transitions:#?}");
    }
}

#[test]
fn a_refused_first_proposal_that_is_proposed_again_is_a_proposal_in_every_output() {
    let terms = json!({ "title": "Travel", "start_date": "2090-03-01", "fasti:implement_by": "2090-04-01", "fasti:review": "proposal" });
    let history = [
        webhook(),
        publish("policy_start", &terms),
        decide(APPROVER, "revoke"),
        decide(bob(Core), "propose"),
        reject(),
        update(&json!({ "limit": 2, "fasti:review": "proposal" })),
        decide(bob(Core), "retract"),
        decide(bob(Core), "propose"),
    ];
    assert_passes(&history);
}

#[test]
fn a_rejected_change_leaves_a_policy_published_or_revoked_in_every_output() {
    let change = || update(&json!({ "limit": 2, "fasti:review": "proposal" }));
    let revoke = decide(APPROVER, "revoke");
    // The second change repeats its sender's last value.
    assert_passes(&[start(), change(), reject(), revoke, confirmed(change()), reject()]);
}

#[test]
fn the_oracle_finds_a_falsified_stage_or_standing() {
    let policy =
        |stage: &str, standing: &str| json!({ "stage": stage, "terms": { "standing": standing } });
    let cases = [
        (
            policy("published", "in_force"),
            "reject",
            policy("rejected", "cancelled"),
            stages::TRANSITION,
        ),
        (
            policy("revoked", "cancelled"),
            "propose",
            policy("proposed", "cancelled"),
            stages::STANDING,
        ),
    ];
    for (before, act, after, fault) in cases {
        let mut findings = Findings::default();
        stages::check_act(&before, act, &after, &mut findings);
        assert_eq!(Vec::from_iter(findings.found.iter().map(|found| found.fault)), [fault]);
    }
}

fn assert_passes(history: &[Step]) {
    let outcome = run(history, None);
    assert!(
        outcome.responses.iter().flatten().all(|(status, _)| *status < 300),
        "{:?}",
        outcome.responses
    );
    assert_eq!(outcome.findings.found, []);
}

fn reject() -> Step {
    Step::Decide {
        by: APPROVER,
        policy: "A",
        action: "reject",
        body: json!({ "reason": "No funds" }),
    }
}

/// Bob writes drafts and proposals. A published policy has another author, so his proposals are changes to it.
fn create(world: &mut World, id: &str, review: Option<&str>) -> Model {
    let mut body = json!({ "type": "policy_start", "payload": { "policy_id": id, "start_date": "2090-03-01" } });
    let Some(review) = review else {
        world.expect(Core.operator(), "POST /v1/publish", &body);
        return Model { decided: "published", is_proposed: false, was_adopted: true };
    };

    body["payload"]["fasti:review"] = json!(review);
    world.expect(bob(Core), "POST /v1/publish", &body);
    Model { decided: "draft", is_proposed: review == "proposal", was_adopted: false }
}

/// Returns whether the node accepted the act. An edit proposes a new limit.
fn perform(world: &mut World, id: &str, act: &str, limit: usize) -> bool {
    // The acts are random, so an approval may cover several edits or a retracted one.
    let decision = format!("POST /v1/policies/{id}/{act}?confirm=true");
    let response = match act {
        EDIT => {
            let payload = json!({ "policy_id": id, "limit": limit, "fasti:review": "proposal" });
            world.send(
                bob(Core),
                "POST /v1/publish",
                &json!({ "type": "policy_update", "payload": payload }),
            )
        }
        "propose" | "retract" => world.send(bob(Core), &decision, &Value::Null),
        "reject" => world.send(APPROVER, &decision, &json!({ "reason": "No funds" })),
        _ => world.send(APPROVER, &decision, &Value::Null),
    };
    response.is_success()
}
