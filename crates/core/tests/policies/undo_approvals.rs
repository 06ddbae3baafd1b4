//! Undoing or withdrawing one user's act leaves other users' decisions in force.
#![allow(clippy::unwrap_used)]

use fasti_base::error::{CommandError, Condition};
use fasti_base::ids::OfficeId;
use fasti_base::person::{Person, PersonRole};
use fasti_model::command::{
    Approve, Call, Patch, Policy, PolicyState, PolicyView, Propose, Request, RetractProposal, Undo,
    UndoneView,
};
use serde_json::json;

use crate::common::World;
use crate::common::records::approve;

/// Policy `A` is approved at headquarters.
struct Offices {
    world: World,
    hq: OfficeId,
    boston: OfficeId,
}

impl Offices {
    fn new() -> Self {
        let (mut world, ids) = World::of(2);
        world.publish(ids[0], "A", "2030-04-01");
        approve(&mut world, ids[0], "A");
        Self { world, hq: ids[0], boston: ids[1] }
    }

    fn ask<R: Request>(&mut self, user: &str, request: R) -> Result<R::Answer, CommandError> {
        let person = Person { name: user.into(), role: PersonRole::Operator };
        R::from_reply(self.world.call(self.hq, Call::by(person, request)))
    }

    fn propose(&mut self, user: &str, title: &str) {
        let patch = json!({ "title": title }).as_object().cloned().unwrap();
        self.ask(user, Patch { uid: "policy-A".into(), patch, condition: Condition::Always })
            .unwrap();
        self.ask(user, Propose { policy: "A".into(), condition: Condition::Always }).unwrap();
    }

    fn undo(&mut self, user: &str, person: &str) -> Vec<UndoneView> {
        let [preview, result] = [true, false].map(|preview| {
            let undo = Undo {
                person: person.into(),
                since: 0,
                until: i64::MAX,
                after: String::new(),
                preview,
            };
            self.ask(user, undo).unwrap().0
        });
        assert_eq!(preview, result);
        result
    }

    #[track_caller]
    fn assert_first_version_in_force(&mut self) -> PolicyView {
        self.world.settle();
        let policy = self.world.ask(self.boston, Policy { policy: "A".into() }).unwrap();
        assert_eq!((policy.state, policy.disputed), (PolicyState::Approved, false));
        assert_eq!(policy.approved[0].content["title"], "A");
        policy
    }
}

fn approval(policy: &str) -> Approve {
    Approve { policy: policy.into(), supersedes: Vec::new(), condition: Condition::Always }
}

#[test]
fn undoing_a_proposal_keeps_the_approval() {
    let mut offices = Offices::new();
    offices.propose("ed", "Second");
    let undone = offices.undo("omar", "ed").remove(0);
    assert_eq!((undone.withdrawn, undone.problem.is_none()), (true, true));
    let policy = offices.assert_first_version_in_force();
    assert_eq!((policy.changed, policy.proposed.is_empty()), (false, true));
}

#[test]
fn undoing_a_second_approval_restores_the_first_and_four_eyes_still_applies() {
    let mut offices = Offices::new();
    offices.propose("ed", "Second");
    offices.ask("ann", approval("A")).unwrap();
    offices.undo("ann", "ann");
    let policy = offices.assert_first_version_in_force();
    assert_eq!((policy.changed, &*policy.title), (true, "Second"));
    assert_eq!(offices.undo("ann", "ann"), []);
    assert!(matches!(offices.ask("ed", approval("A")), Err(CommandError::Only { .. })));
    offices.ask("ann", approval("A")).unwrap();
    // That approval did review Ed's change.
    offices.propose("ann", "Third");
    offices.ask("ed", approval("A")).unwrap();
}

#[test]
fn undoing_a_successors_approval_reinstates_its_predecessor() {
    let mut offices = Offices::new();
    offices.world.publish(offices.hq, "B", "2031-04-01");
    offices.ask("ann", Approve { supersedes: vec!["A".into()], ..approval("B") }).unwrap();
    assert_eq!(offices.undo("omar", "ann").len(), 2);
    offices.assert_first_version_in_force();
}

#[test]
fn retracting_a_replaced_proposal_does_not_cancel_the_policy() {
    let mut offices = Offices::new();
    offices.propose("ann", "Second");
    offices.propose("ed", "Third");
    let error = offices.ask("ann", RetractProposal { policy: "A".into() }).unwrap_err();
    assert!(error.to_string().contains("no open proposal"), "{error}");
    assert_eq!(offices.assert_first_version_in_force().proposed.len(), 1);
}
