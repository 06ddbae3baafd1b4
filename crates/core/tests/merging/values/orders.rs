//! No order of approvals and rejections adopts an undecided or rejected passage.

use std::collections::VecDeque;

use fasti_model::command::Policy;

use super::lasting::{FEBRUARY, MARCH, TRAVEL, TYPO, travel};
use super::*;

/// Each change's name, and the edit that it adds to the previous one's text.
const CHANGES: [(&str, (&str, &str)); 3] =
    [("description", ("$50", "$60")), (FEBRUARY, ("55", "65")), (MARCH, TYPO)];

impl Network {
    fn approved_text_in_march(&mut self) -> Value {
        let policy = self.world.ask(self.core, Policy { policy: "A".into() }).unwrap();
        let content = &policy.approved[0].content;
        let amendments = Value::from(published_amendments(content));
        let amended =
            [MARCH, FEBRUARY].into_iter().find_map(|day| amendments[day].get("description"));
        amended.unwrap_or(&content["description"]).clone()
    }
}

#[test]
fn every_order_of_the_same_decisions_gives_the_same_terms() {
    for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
        for approvals in 1..8 {
            let mut network = Network::new(text(TRAVEL));
            network.approve(&[]).unwrap();
            let mut edits = Vec::new();
            for ((name, edit), office) in
                CHANGES.into_iter().zip([network.erie, network.waco, network.reno])
            {
                edits.push(edit);
                let new = travel(50, &edits);
                let payload = if name == "description" {
                    text(&new)
                } else {
                    amended(name, "description", new)
                };
                network.propose(office, "dana", payload);
            }
            let (mut open, mut approved) = (VecDeque::from(order), Vec::new());
            while let Some(nth) = open.pop_front() {
                let (name, edit) = CHANGES[nth];
                if approvals & (1 << nth) == 0 {
                    network.reject(name);
                } else if let Err(error) = network.approve(&[name]) {
                    assert!(error.to_string().contains("reject that change first"), "{error}");
                    assert!(open.iter().any(|other| *other < nth), "{error}");
                    open.push_back(nth);
                } else {
                    approved.push(edit);
                }
                assert_eq!(
                    network.approved_text_in_march(),
                    travel(50, &approved),
                    "{order:?}, {approvals:03b}"
                );
            }
        }
    }
}

#[test]
fn one_save_of_two_periods_is_approved_in_order_or_together() {
    let mut network = Network::new(text(TRAVEL));
    network.approve(&[]).unwrap();
    let amendments = json!({FEBRUARY: text(&travel(60, &[])), MARCH: text(&travel(60, &[TYPO]))});
    network.propose(network.erie, "dana", json!({"fasti:amendments": amendments, "budget": 1}));
    let error = network.approve(&[MARCH]).unwrap_err().to_string();
    assert!(error.contains("change to \"Text from 2024-02-01\""), "{error}");
    network.approve(&[FEBRUARY, MARCH]).unwrap();
}

#[test]
fn an_amendment_that_was_edited_during_its_rejection_needs_a_resolution() {
    for (is_approved, rejected) in
        [(true, FEBRUARY), (false, FEBRUARY), (true, "2024-02-01/description")]
    {
        for keeps in [false, true] {
            let mut network = Network::new(text(TRAVEL));
            if is_approved {
                network.approve(&[]).unwrap();
            }
            network.propose(
                network.erie,
                "ana",
                json!({"fasti:from": FEBRUARY, "description": travel(60, &[]), "budget": 1}),
            );
            network.partition();
            network.reject(rejected);
            network.propose(
                network.waco,
                "dana",
                amended(FEBRUARY, "description", travel(60, &[TYPO])),
            );
            network.heal();
            network.propose(network.waco, "dana", amended(FEBRUARY, "budget", 2));
            network.terms();
            for only in [&[][..], &[FEBRUARY]] {
                let error = network.approve(only).unwrap_err().to_string();
                assert!(error.contains("was rejected while another office edited it"), "{error}");
            }
            let conflict = network.conflicts_at(network.core).remove(0);
            let card = network.card(&conflict);
            assert!(card.blocks_approval);
            let choice = card.choices.into_iter().find(|choice| choice.rejection != keeps).unwrap();
            let expected = if keeps { travel(60, &[TYPO]) } else { TRAVEL.into() };
            assert_eq!(choice.value.unwrap(), expected);
            network.resolve(network.waco, choice.keep);
            network.approve(&[]).unwrap();
            assert_eq!(network.approved_text_in_march(), expected);
        }
    }
}
