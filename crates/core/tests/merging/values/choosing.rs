//! Keeping an offered value makes no one its author, unless its writers could then approve it alone.

use fasti_model::command::{EditPolicySettings, Policy};
use fasti_replication::bodies::approval::FourEyes;

use super::lasting::{TRAVEL, TYPO, travel};
use super::*;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Basis {
    Approved,
    Required,
    Published,
    FirstProposal,
}

impl Network {
    /// Ana at Core proposed $60, and Dana at Erie then $70.
    fn with_rival_proposals(level: u16, basis: Basis) -> Self {
        let mut fields = text(TRAVEL);
        if basis == Basis::FirstProposal {
            fields["fasti:review"] = json!("proposal");
        }
        let mut network = Self::at_level(level, fields);
        network.world.ask(network.core, FourEyes { on: true }).unwrap();
        if matches!(basis, Basis::Approved | Basis::Required) {
            network.approve(&[]).unwrap();
        }
        let require_approval = Some(matches!(basis, Basis::Required | Basis::FirstProposal));
        network
            .world
            .ask(
                network.core,
                EditPolicySettings { require_approval, ..EditPolicySettings::default() },
            )
            .unwrap();
        network.partition();
        network.propose(network.core, "ana", text(&travel(60, &[])));
        network.propose(network.erie, "dana", text(&travel(70, &[])));
        network.heal();
        network
    }

    /// Returns whether the user was told that it counts as writing. The card must have said the same.
    fn choose(&mut self, user: &str, keep: &str) -> bool {
        let conflict = self.conflicts_at(self.core).remove(0);
        let card = self.card(&conflict);
        let request = Resolve { conflict: conflict.id, keep: keep.into() };
        let written = self.write_as(self.core, user, request).unwrap().answer;
        assert!(written.pending, "{written:?}");
        let warns = written.warnings.texts().concat().contains("counts as writing");
        assert_eq!(
            card.choices.iter().all(|choice| choice.keep != keep || choice.makes_author),
            warns
        );
        warns
    }

    fn is_barred(&mut self, user: &str) -> bool {
        self.world.settle_for(2);
        let approve = Approve {
            policy: "A".into(),
            supersedes: vec![],
            condition: self.world.reviewed(self.core, "A"),
        };
        let error = self.ask_as(self.core, user, approve).err();
        error
            .inspect(|error| assert!(error.to_string().contains("wrote or proposed"), "{error}"))
            .is_some()
    }
}

#[test]
fn the_chooser_can_approve_and_the_writers_cannot() {
    for basis in [Basis::Approved, Basis::Required, Basis::Published, Basis::FirstProposal] {
        for meals in [60, 70] {
            let mut network = Network::with_rival_proposals(5, basis);
            network.propose(network.core, "kim", text(&travel(70, &[TYPO])));
            assert!(!network.choose("pat", &travel(meals, &[TYPO])));
            let policy = network.world.ask(network.reno, Policy { policy: "A".into() }).unwrap();
            assert!(!json!([policy.changed_by, policy.proposed]).to_string().contains("\"pat\""));
            assert_eq!(
                ["ana", "kim", "pat"].map(|user| network.is_barred(user)),
                [true, true, false],
                "{basis:?}"
            );
            assert_eq!(network.terms_at(network.reno)["description"], travel(meals, &[TYPO]));
        }
    }
}

#[test]
fn a_new_value_counts_as_writing() {
    let mut network = Network::with_rival_proposals(5, Basis::Approved);
    assert!(network.choose("pat", &travel(65, &[])));
    assert!(network.is_barred("pat"));
}

#[test]
fn an_author_cannot_revive_and_approve_a_value_that_lost() {
    let mut network = Network::with_rival_proposals(5, Basis::Approved);
    network.approve(&[]).unwrap();
    assert!(network.choose("ana", &travel(60, &[])));
    assert!(network.is_barred("ana"));
}

#[test]
fn a_choice_that_is_concurrent_with_an_approval_counts_as_writing() {
    let mut network = Network::with_rival_proposals(5, Basis::Approved);
    network.partition();
    network.approve(&[]).unwrap();
    let conflict = network.conflicts_at(network.erie).remove(0).id;
    network
        .ask_as(network.erie, "lee", Resolve { conflict, keep: travel(60, &[]).into() })
        .unwrap();
    network.heal();
    let policy = network.world.ask(network.core, Policy { policy: "A".into() }).unwrap();
    assert_eq!(Value::from_iter(policy.changed_by.into_iter().map(|by| by.person)), json!(["lee"]));
}

#[test]
fn a_decision_on_another_change_frees_no_writer_of_the_chosen_value() {
    let mut network = Network::new(json!({"contact": 1}));
    network.approve(&[]).unwrap();
    network.partition();
    network.propose(network.core, "ana", json!({"contact": 2}));
    for contact in [3, 1] {
        network.propose(network.erie, "dana", json!({"contact": contact, "budget": 5}));
    }
    network.heal();
    network.resolve(network.waco, 2);
    network.approve(&["budget"]).unwrap();
    assert!(network.is_barred("ana"));
}

#[test]
fn a_rejection_or_a_discard_ends_the_conflict() {
    for rejects in [true, false] {
        let mut network = Network::with_rival_proposals(5, Basis::Approved);
        network.propose(network.core, "kim", text(&travel(70, &[TYPO])));
        let warnings = match rejects {
            true => network.reject("description"),
            false => network.update(network.erie, text(TRAVEL)).answer.warnings.texts(),
        };
        assert!(warnings.concat().contains("ends the open conflict in \"Text\""), "{warnings:?}");
        assert_eq!(network.disputed(), json!([]));
    }
}
