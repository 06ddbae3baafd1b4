//! A report names everyone who wrote a part of the reported version.

use fasti_core::command::{AsOf, SignatureView};

use super::*;
use crate::common::planned::report;

impl Network {
    /// The edits that every office's report lists for a field, oldest first.
    pub(super) fn writers(&mut self, field: &str) -> Vec<SignatureView> {
        self.heal();
        let [written, others @ ..] = self.all().map(|office| {
            report(&mut self.world, office, Some("A"), &AsOf::Now).policies.remove(0).written
        });
        for other in others {
            assert_eq!(other, written);
        }
        let all = written.into_iter();
        let of_field = all.filter(|edit| edit.fields.iter().any(|path| path.ends_with(field)));
        of_field.map(|edit| edit.by).collect()
    }

    fn writing_offices(&mut self, field: &str) -> Vec<OfficeId> {
        self.writers(field).iter().map(|by| by.office).collect()
    }
}

#[test]
fn a_merged_value_has_the_authors_of_all_its_parts() {
    let meetings = [json!({}), json!({"title": "New"}), json!({"except": ["2024-03-04"]})];
    let offices = [json!(["Erie"]), json!(["Erie", "Waco"]), json!(["Erie", "Reno"])];
    for (name, field, [base, older, newer]) in [
        ("description", "description", ["A. B. C.", "A1. B. C.", "A. B. C1."].map(Value::from)),
        ("tags", "tags", [json!(["a"]), json!(["a", "b"]), json!(["c", "a"])]),
        ("fasti:offices", "offices", offices),
        ("fasti:meeting", "meetings", meetings.map(meeting)),
    ] {
        let mut network = Network::new(json!({ name: base }));
        network.diverge(json!({ name: older }), json!({ name: newer }));
        assert_eq!(network.writing_offices(field), network.all()[..3], "{name}");
    }
}

#[test]
fn a_resolved_conflict_has_the_author_of_the_chosen_value() {
    for (name, [base, older, newer]) in [
        ("description", ["A.", "B.", "C."].map(Value::from)),
        ("limit", [1, 2, 3].map(Value::from)),
    ] {
        let mut network = Network::new(json!({ name: base }));
        network.diverge(json!({ name: older }), json!({ name: newer }));
        assert_eq!(network.writing_offices(name), [network.waco]);
        network.resolve(network.reno, older);
        assert_eq!(network.writing_offices(name), [network.erie, network.reno]);
    }
}

#[test]
fn a_value_that_was_written_again_has_only_its_new_author() {
    let mut network = Network::new(json!({"limit": 1}));
    for (office, limit) in [(network.erie, 2), (network.waco, 1)] {
        network.update(office, json!({ "limit": limit }));
        network.heal();
    }
    assert_eq!(network.writing_offices("limit"), [network.waco]);
}

#[test]
fn a_rejection_makes_nobody_an_author() {
    let mut network = Network::new(text("A. B."));
    network.update(network.reno, text("A0. B0."));
    network.approve(&[]).unwrap();
    network.propose(network.erie, "dana", text("A1. B0."));
    network.propose(network.waco, "maria", amended("2024-03-01", "description", "A1. B1."));
    network.reject("description");
    network.approve(&[]).unwrap();
    assert_eq!(network.writing_offices("payload/description"), [network.reno]);
    assert_eq!(network.writing_offices("2024-03-01/description"), [network.waco]);
}

#[test]
fn level_3_names_only_the_last_edit() {
    let mut network = Network::at_level(3, text("A. B."));
    network.update(network.erie, text("A. B1."));
    assert_eq!(network.writing_offices("description"), [network.erie]);
}
