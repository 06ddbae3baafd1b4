//! A report names everyone who wrote a part of the reported version.

use fasti_model::command::{AsOf, SignatureView};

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

    pub(super) fn writing_offices(&mut self, field: &str) -> Vec<OfficeId> {
        self.writers(field).iter().map(|by| by.office).collect()
    }
}

#[test]
fn a_merged_value_has_the_authors_of_all_its_parts() {
    let meetings = [json!({}), json!({"title": "New"}), json!({"except": ["2024-03-04"]})];
    let offices = [json!(["Erie"]), json!(["Erie", "Waco"]), json!(["Erie", "Reno"])];
    for (name, field, [base, older, newer]) in [
        (
            "description",
            "description",
            [
                "Meals are free. Ask Legal. Book early.",
                "Meals are paid. Ask Legal. Book early.",
                "Meals are free. Ask Legal. Book late.",
            ]
            .map(Value::from),
        ),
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
        assert_eq!(network.writing_offices(name), [network.erie], "Reno only chose it");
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
    let mut network = Network::new(text("Meals are free. Ask Legal."));
    network.update(network.reno, text("Meals are billed. Ask Sales."));
    network.approve(&[]).unwrap();
    network.propose(network.erie, "dana", text("Meals are paid. Ask Sales."));
    network.propose(
        network.waco,
        "maria",
        amended("2024-03-01", "description", "Meals are paid. Ask Payroll."),
    );
    network.reject("description");
    network.approve(&[]).unwrap();
    assert_eq!(network.writing_offices("payload/description"), [network.reno]);
    assert_eq!(network.writing_offices("2024-03-01/description"), [network.waco]);
}

#[test]
fn the_author_of_a_rejected_amendment_did_not_write_its_replacement() {
    let mut network = Network::new(text("Meals are free. Ask Legal."));
    network.approve(&[]).unwrap();
    network.propose(
        network.erie,
        "dana",
        amended("2024-03-01", "description", "Meals are free. Ask Payroll."),
    );
    network.reject("2024-03-01");
    network.propose(
        network.waco,
        "maria",
        amended("2024-03-01", "description", "Meals are free. Ask Finance."),
    );
    network.approve(&[]).unwrap();
    assert_eq!(network.writing_offices("2024-03-01/description"), [network.waco]);
}

#[test]
fn pending_and_rejected_edits_take_no_part_from_its_author() {
    let mut network = Network::new(text("Meals are free. Ask Legal."));
    network.update(network.reno, text("Meals are paid. Ask Legal."));
    network.approve(&[]).unwrap();
    network.propose(network.erie, "dana", text("Meals are paid."));
    network.propose(
        network.waco,
        "maria",
        json!({"description": "Meals are paid. Ask Legal. Book early.", "limit": 1}),
    );
    network.approve(&["limit"]).unwrap();
    assert_eq!(network.writing_offices("description"), [network.core, network.reno]);
    network.reject("description");
    network.propose(network.erie, "dana", text("Meals are paid. Ask Legal. Keep receipts."));
    network.approve(&[]).unwrap();
    assert_eq!(network.writing_offices("description"), [network.core, network.reno, network.erie]);
}

#[test]
fn an_approved_merge_keeps_its_authors_beside_a_pending_or_rejected_change() {
    let mut network = Network::new(text("Meals are free. Ask Legal."));
    network.diverge(text("Meals are paid. Ask Legal."), text("Meals are free. Ask Payroll."));
    network.heal();
    network.approve(&[]).unwrap();
    network.propose(
        network.reno,
        "kim",
        json!({"description": "Meals are paid. Book early.", "limit": 1, "rate": 1}),
    );
    network.approve(&["limit"]).unwrap();
    assert_eq!(network.writing_offices("description"), [network.erie, network.waco]);
    network.reject("description");
    network.approve(&[]).unwrap();
    assert_eq!(network.writing_offices("description"), [network.erie, network.waco]);
}

#[test]
fn the_next_editor_did_not_write_what_an_erasure_kept() {
    let mut network = Network::new(text("Meals are free. Ask Legal."));
    network.erase_history();
    for (office, new) in [
        (network.erie, "Meals are free. Ask Legal. Book early."),
        (network.waco, "Meals are free. Ask Legal. Keep receipts."),
    ] {
        network.update(office, text(new));
        network.heal();
    }
    assert_eq!(network.writing_offices("description"), [network.waco]);
}

#[test]
fn a_rejection_at_level_3_makes_nobody_an_author_at_level_4() {
    let mut network = Network::at_level(3, text("A."));
    network.update(network.reno, text("B."));
    network.approve(&[]).unwrap();
    network.propose(network.waco, "maria", text("X."));
    network.reject("description");
    network.activate(4);
    network.propose(network.erie, "dana", text("B. C."));
    network.approve(&[]).unwrap();
    assert_eq!(network.writing_offices("description"), [network.reno, network.erie]);
}

#[test]
fn level_3_names_only_the_last_edit() {
    let mut network = Network::at_level(3, text("A. B."));
    network.update(network.erie, text("A. B1."));
    assert_eq!(network.writing_offices("description"), [network.erie]);
}

#[test]
#[ignore = "a benchmark"]
#[expect(clippy::disallowed_methods, reason = "a benchmark reads the clock")]
fn measure_time_of_tracing_authors_through_200_edits_of_2000_sentences() {
    let version = |edits: usize| {
        let rule = |nth| format!("Rule {nth} is {}.\n", if nth < edits { "new" } else { "old" });
        text(&String::from_iter((0..2000).map(rule)))
    };
    let [plain, traced] = [3, 4].map(|level| {
        let mut network = Network::at_level(level, version(0));
        for edits in 1..=200 {
            network.update(network.core, version(edits));
        }
        let measure = |_| {
            let start = std::time::Instant::now();
            report(&mut network.world, network.core, Some("A"), &AsOf::Now);
            start.elapsed()
        };
        (0..3).map(measure).min().unwrap()
    });
    println!("a report: {plain:?} at level 3, {traced:?} at level 4");
    // Only level 4 traces the text's authors through all of its edits, which takes about two more reports' time.
    assert!(traced <= 5 * plain);
}
