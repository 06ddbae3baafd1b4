//! Who counts as an author, and what is proposed, after a pending change was discarded.

use fasti_base::person::{Person, PersonRole};
use fasti_model::command::{Act, Call, Policy, Propose, Request, Undo};

use super::*;

impl Network {
    fn with_limit(is_approved: bool) -> Self {
        let mut network = Self::new(json!({"limit": 50}));
        if is_approved {
            approve(&mut network.world, network.core, "A");
        }
        network
    }

    fn ask_as<R: Request>(&mut self, user: &str, request: R) -> R::Answer {
        let person = Person { name: user.into(), role: PersonRole::Operator };
        let reply = self.world.call(self.core, Call::by(person, request));
        self.world.settle_for(2);
        R::from_reply(reply).unwrap()
    }

    fn submit_as(&mut self, user: &str, mut payload: Value) {
        payload["policy_id"] = json!("A");
        payload.as_object_mut().unwrap().entry("fasti:review").or_insert(json!("proposal"));
        let publication = json!({"type": "policy_update", "payload": payload});
        self.ask_as(user, PolicyEvent::from_json(publication).unwrap());
    }

    fn discard_as(&mut self, user: &str) {
        let conflict = self.world.conflicts(self.core).remove(0).id;
        self.ask_as(user, Resolve { conflict, keep: json!("restore") });
    }

    pub(super) fn may_approve(&mut self, user: &str) -> bool {
        self.ask_as(user, Policy { policy: "A".into() }).may.unwrap().contains(&Act::Approve)
    }
}

#[test]
fn a_discarded_change_makes_no_one_an_author_of_the_next() {
    for is_approved in [true, false] {
        for route in ["conflict", "undo", "edit"] {
            let mut network = Network::with_limit(is_approved);
            network.submit_as("ann", json!({"fasti:from": "2024-08-01", "limit": 60}));
            match route {
                "conflict" => network.discard_as("pat"),
                "undo" => {
                    let (person, after) = ("ann".into(), String::new());
                    network.ask_as(
                        "pat",
                        Undo { person, since: 0, until: i64::MAX, after, preview: false },
                    );
                }
                _ => network.submit_as("pat", json!({"fasti:amendments": {"2024-08-01": null}})),
            }
            network.submit_as("dee", json!({"limit": 55}));
            let authors = network.ask_as("pat", Policy { policy: "A".into() }).changed_by;
            let authors = Vec::from_iter(authors.into_iter().filter_map(|by| by.person));
            assert_eq!(authors, ["dee"], "{route}, approved: {is_approved}");
            let may = ["pat", "ann", "dee"].map(|user| network.may_approve(user));
            assert_eq!(may, [true, true, false], "{route}, approved: {is_approved}");
        }
    }
}

#[test]
fn a_partial_discard_is_an_edit() {
    let mut network = Network::with_limit(true);
    network.submit_as("ann", json!({"limit": 60, "cap": 9}));
    network.submit_as("pat", json!({"limit": 50}));
    network.submit_as("dee", json!({"note": "new"}));
    assert!(!network.may_approve("pat") && !network.may_approve("ann"));
}

#[test]
fn an_author_remains_one_if_a_concurrent_edit_keeps_the_discarded_change() {
    let mut network = Network::with_limit(true);
    network.submit_as("pat", json!({"fasti:from": "2024-08-01", "limit": 60}));
    isolate(&mut network.world, network.branch);
    network.discard_as("pat");
    for cap in 0..4 {
        network.update_at_branch(json!({"fasti:from": "2024-08-01", "cap": cap})).unwrap();
    }
    heal(&mut network.world);
    assert!(!network.may_approve("pat"));
}

#[test]
fn a_discard_does_not_review_published_edits() {
    let mut network = Network::with_limit(false);
    network.submit_as("ann", json!({"limit": 60}));
    network.submit_as("pat", json!({"cap": 9, "fasti:review": null}));
    network.discard_as("ann");
    network.submit_as("dee", json!({"note": "new"}));
    assert!(!network.may_approve("pat"));
}

#[test]
fn a_later_edit_does_not_reopen_a_discarded_proposal() {
    for is_approved in [true, false] {
        let mut network = Network::with_limit(is_approved);
        network.submit_as("ann", json!({"limit": 60}));
        network.discard_as("pat");
        network.update(json!({"cap": 9}));
        let policy = network.world.ask(network.branch, Policy { policy: "A".into() }).unwrap();
        assert_eq!(policy.proposed, [], "approved: {is_approved}");
    }
}

#[test]
fn a_request_to_approve_the_published_terms_outlasts_an_edit() {
    let mut network = Network::with_limit(false);
    network.submit_as("ann", json!({"limit": 60}));
    network.discard_as("pat");
    network.ask_as("ann", Propose { policy: "A".into(), condition: Condition::Always });
    network.update(json!({"cap": 9}));
    assert_eq!(network.ask_as("pat", Policy { policy: "A".into() }).proposed.len(), 1);
}
