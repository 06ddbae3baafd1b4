//! An approval signs only what was asked for or shown.
#![allow(clippy::unwrap_used)]

use fasti_base::error::{CommandError, Condition};
use fasti_base::ids::OfficeId;
use fasti_base::warning::WarningKind;
use fasti_model::command::{
    Approve, ApproveChanges, Call, Command, EditPolicySettings, Policy, PolicyView, Propose,
    Reject, Resolve, RetractProposal,
};
use fasti_policy::PolicyEvent;
use serde_json::{Value, json};

use crate::common::World;

/// Boston writes the policy A, and headquarters decides on it.
struct Offices {
    world: World,
    headquarters: OfficeId,
    boston: OfficeId,
}

impl Offices {
    /// Takes steps such as `publish 100` or `approve`. The number is the budget.
    fn after(steps: &str) -> Self {
        let (world, ids) = World::of(2);
        let mut offices = Self { world, headquarters: ids[0], boston: ids[1] };
        for step in steps.split(", ") {
            offices.take(step);
        }
        offices
    }

    fn take(&mut self, step: &str) {
        let (act, budget) = step.split_once(' ').unwrap_or((step, "0"));
        let budget: u64 = budget.parse().unwrap();
        let policy = "A".to_owned();
        let condition = Condition::Always;
        match act {
            "publish" => self.publish(json!({ "budget": budget })),
            "draft" => self.publish(json!({ "budget": budget, "fasti:review": "draft" })),
            "propose" => self.publish(json!({ "budget": budget, "fasti:review": "proposal" })),
            "submit" => self.run(self.boston, Propose { policy, condition }),
            "retract" => self.run(self.boston, RetractProposal { policy }),
            "reject" => {
                self.run(self.headquarters, Reject { policy, reason: "No".into(), condition });
            }
            "approve" => {
                let reviewed = self.reviewed();
                self.run(self.headquarters, approval(reviewed));
            }
            "require" => {
                let settings = EditPolicySettings {
                    require_approval: Some(true),
                    ..EditPolicySettings::default()
                };
                self.run(self.headquarters, settings);
            }
            other => panic!("unknown step {other}"),
        }
    }

    fn publish(&mut self, mut payload: Value) {
        let is_new = self.world.event(self.boston, "policy-A").is_none();
        payload["policy_id"] = json!("A");
        if is_new {
            payload["start_date"] = json!("2090-01-01");
        }
        let kind = if is_new { "policy_start" } else { "policy_update" };
        let publication = PolicyEvent::from_json(json!({ "type": kind, "payload": payload }));
        self.run(self.boston, publication.unwrap());
    }

    fn run(&mut self, at: OfficeId, command: impl Into<Command>) {
        self.world.call(at, Call::new(command)).unwrap();
        self.world.settle_for(2);
    }

    fn policy(&mut self) -> PolicyView {
        self.world.ask(self.headquarters, Policy { policy: "A".into() }).unwrap()
    }

    /// The condition of an approver who reads the policy now.
    fn reviewed(&mut self) -> Condition {
        Condition::Matches(vec![self.policy().etag])
    }

    fn approved_budget(&mut self) -> Value {
        let policy = self.policy();
        let terms = fasti_policy::published(&policy.approved[0].content).unwrap();
        terms["budget"].clone()
    }

    /// The effects for which a request needs a confirmation. It must change nothing.
    #[track_caller]
    fn question(&mut self, command: impl Into<Command>, kind: WarningKind) -> String {
        let before = self.policy();
        let reply = self.world.call(self.headquarters, Call::new(command));
        let Err(CommandError::NeedsConfirmation(effects)) = reply else { panic!("{reply:?}") };
        assert!(effects.iter().all(|effect| effect.kind == kind), "{effects:?}");
        assert_eq!(self.policy(), before);
        effects.iter().map(|effect| format!("{effect}\n")).collect()
    }
}

fn approval(condition: Condition) -> Approve {
    Approve { policy: "A".into(), supersedes: Vec::new(), condition }
}

fn only(names: &[&str]) -> ApproveChanges {
    let only = names.iter().map(|name| (*name).to_owned()).collect();
    ApproveChanges { approve: approval(Condition::Always), only }
}

#[test]
fn one_request_is_signed_without_a_question() {
    for steps in [
        "publish 100",
        "propose 100",
        "draft 1, draft 2, draft 100, submit",
        "draft 1, propose 100",
        "publish 1, publish 2, propose 100",
        "publish 1, approve, publish 100",
        "publish 1, approve, propose 100",
        "publish 1, approve, publish 2, publish 100, submit",
        "publish 1, approve, propose 2, reject, propose 100",
        "publish 1, approve, publish 2, approve, publish 100",
        "publish 1, approve, publish 100, publish 100",
        "propose 1, reject, propose 100",
        "require, publish 100",
        "require, publish 1, approve, publish 100",
    ] {
        println!("{steps}");
        let mut offices = Offices::after(steps);
        offices.run(offices.headquarters, approval(Condition::Always));
        assert_eq!(offices.approved_budget(), 100);
    }
}

#[test]
fn an_edit_that_arrives_after_the_review_is_not_signed_unseen() {
    for (read, later) in [
        ("propose 100", "publish 999999"),
        ("propose 100", "propose 999999"),
        ("propose 100", "retract, propose 999999"),
        ("draft 100", "draft 999999"),
        ("publish 100", "publish 999999"),
        ("publish 1, propose 100", "publish 999999"),
        ("publish 1, approve, publish 100", "publish 999999"),
        ("publish 1, approve, propose 100", "publish 999999"),
        ("publish 1, approve, propose 100", "propose 999999"),
        ("require, publish 100", "publish 999999"),
        ("require, publish 1, approve, publish 100", "publish 999999"),
    ] {
        println!("{read}; {later}");
        let mut offices = Offices::after(read);
        let reviewed = offices.reviewed();
        later.split(", ").for_each(|step| offices.take(step));

        // `If-Match: *` names no version.
        for condition in [Condition::Always, Condition::Exists] {
            let question = offices.question(approval(condition), WarningKind::UnseenChanges);
            assert!(
                question.contains("budget: 999999") && !question.contains("@type"),
                "{question}"
            );
        }
        let stale = offices.world.ask(offices.headquarters, approval(reviewed));
        assert!(matches!(stale, Err(CommandError::Precondition { .. })), "{stale:?}");

        offices.world.confirm(offices.headquarters, approval(Condition::Always)).unwrap();
        assert_eq!(offices.approved_budget(), 999_999);
    }
}

#[test]
fn an_etag_or_a_conflicts_id_signs_the_version_that_it_names() {
    let steps = "publish 1, approve, publish 2, publish 100";
    let mut offices = Offices::after(steps);
    offices.take("approve");
    assert_eq!(offices.approved_budget(), 100);

    let mut offices = Offices::after(steps);
    let approve_listed = |offices: &mut Offices| {
        let conflict = offices.world.conflicts(offices.headquarters).remove(0).id;
        Resolve { conflict, keep: json!("approve") }
    };
    let outdated = approve_listed(&mut offices);
    offices.take("publish 200");
    let refused = offices.world.ask(offices.headquarters, outdated);
    assert!(matches!(refused, Err(CommandError::UnknownConflict(_))), "{refused:?}");

    let current = approve_listed(&mut offices);
    offices.run(offices.headquarters, current);
    assert_eq!(offices.approved_budget(), 200);
}

#[test]
fn each_named_change_is_a_request_of_its_own() {
    let mut offices = Offices::after("publish 1, approve, publish 100");
    offices.publish(json!({ "fine": 5 }));
    offices.publish(json!({ "limit": 7 }));
    offices.publish(json!({ "limit": 8 }));

    let whole = offices.question(approval(Condition::Always), WarningKind::UnseenChanges);
    for change in ["budget: 100 (approved: 1)", "fine: 5", "limit: 8"] {
        assert!(whole.contains(change), "{whole}");
    }
    let part = offices.question(only(&["limit"]), WarningKind::UnseenChanges);
    assert!(part.contains("limit: 8") && !part.contains("budget"), "{part}");

    offices.run(offices.headquarters, only(&["budget", "fine"]));
    assert_eq!(offices.approved_budget(), 100);
    // The approval has seen the limit's edits, but has not decided on them.
    offices.question(approval(Condition::Always), WarningKind::UnseenChanges);
}

#[test]
fn a_retracted_change_is_approved_only_with_a_confirmation() {
    let mut offices = Offices::after("publish 1, approve, propose 100");
    let reviewed = offices.reviewed();
    offices.take("retract");

    for condition in [Condition::Always, reviewed.clone()] {
        offices.question(approval(condition), WarningKind::RetractedRequest);
    }
    offices.world.confirm(offices.headquarters, approval(reviewed)).unwrap();
    assert_eq!(offices.approved_budget(), 100);
}
