//! Amendments that undo a concurrent change to an earlier period.

use std::collections::BTreeSet;

use fasti_model::command::{ConflictKind, ConflictView};
use fasti_reports::planned;

use super::*;

const APRIL: &str = "2024-04-01";
const MAY: &str = "2024-05-01";
const JULY: &str = "2024-07-01";
const SEPTEMBER: &str = "2024-09-01";

fn text(paragraphs: &str) -> String {
    paragraphs.replace(' ', "\n\n")
}

fn amendment(day: &str, paragraphs: &str) -> Value {
    json!({"fasti:from": day, "description": text(paragraphs)})
}

impl Network {
    fn with_text() -> Self {
        Self::new(json!({"description": text("a b c")}))
    }

    fn diverge(&mut self, core: &[Value], branch: Value) {
        isolate(&mut self.world, self.branch);
        for payload in core {
            self.update(payload.clone());
        }
        self.update_at_branch(branch).unwrap();
        heal(&mut self.world);
    }

    /// Checks that both offices list the same.
    fn field_conflicts(&mut self) -> Vec<ConflictView> {
        self.world.settle_for(2);
        let mut conflicts = self.world.conflicts(self.core);
        assert_eq!(conflicts, self.world.conflicts(self.branch));
        conflicts.retain(|conflict| conflict.kind == ConflictKind::Field);
        conflicts
    }

    fn outdated_amendment(&mut self) -> Option<String> {
        let plan = plan(&mut self.world, self.core, ReadScope::One("A".into()));
        planned::dated_policies(&plan, &disk(&self.world, self.core))
            .unwrap()
            .0
            .remove(0)
            .outdated_amendment
    }

    fn resolve_with(&mut self, choice: &str) {
        let [conflict] = <[_; 1]>::try_from(self.field_conflicts()).unwrap();
        self.world
            .ask(self.branch, Resolve { conflict: conflict.id, keep: json!(choice) })
            .unwrap();
        self.world.settle_for(2);
    }

    fn assert_text(&mut self, day: &str, paragraphs: &str) {
        assert_eq!(self.field_conflicts(), []);
        assert_eq!(self.terms(day).1["description"], text(paragraphs));
    }
}

#[test]
fn an_amendment_that_undoes_an_approved_one_cannot_be_approved_until_resolved() {
    for (choice, expected) in [("both", "A b C"), ("as-written", "a b C")] {
        let mut network = Network::with_text();
        approve(&mut network.world, network.core, "A");
        network.world.settle_for(2);
        isolate(&mut network.world, network.branch);
        network.update(amendment(MAY, "A b c"));
        approve(&mut network.world, network.core, "A");
        network.diverge(&[], amendment(JULY, "a b C"));
        network.world.restart(network.core);
        heal(&mut network.world);
        let request =
            Approve { policy: "A".into(), supersedes: vec![], condition: Condition::Always };
        let error = network.world.ask(network.core, request).unwrap_err().to_string();
        assert!(error.contains("2024-07-01 undoes"), "{error}");
        assert!(!network.may_approve("pat"));
        assert_eq!(network.outdated_amendment().as_deref(), Some(JULY));
        network.resolve_with(choice);
        assert!(network.may_approve("pat"));
        assert_eq!(network.outdated_amendment(), None);
        approve(&mut network.world, network.core, "A");
        network.assert_text(MAY, "A b c");
        network.assert_text(JULY, expected);
    }
}

#[test]
fn interleaved_publications_are_resolved_in_date_order() {
    let mut network = Network::with_text();
    network.diverge(
        &[amendment(MAY, "A b c"), amendment(SEPTEMBER, "A b C")],
        amendment(JULY, "a B c"),
    );
    for day in [JULY, SEPTEMBER] {
        assert!(network.compliance().conflicts[0].ends_with(day));
        network.resolve_with("both");
    }
    network.assert_text(JULY, "A B c");
    network.assert_text(SEPTEMBER, "A B C");
}

#[test]
fn each_waiting_amendment_is_listed_once_the_previous_one_is_resolved() {
    let days = [APRIL, MAY, JULY, SEPTEMBER];
    // A set bit gives that amendment to the branch.
    for authors in (2..16_usize).step_by(2) {
        let mut texts = ["a x b y c z d"; 2].map(String::from);
        let mut network = Network::new(json!({"description": text(&texts[0])}));
        isolate(&mut network.world, network.branch);
        for (position, letter) in ["a", "b", "c", "d"].into_iter().enumerate() {
            let side = (authors >> position) & 1;
            let office = [network.core, network.branch][side];
            texts[side] = texts[side].replace(letter, &letter.to_uppercase());
            network
                .publish(office, "policy_update", amendment(days[position], &texts[side]))
                .unwrap();
        }
        heal(&mut network.world);
        for &day in &days[authors.trailing_zeros() as usize..] {
            assert!(network.field_conflicts()[0].path.contains(day), "{authors:04b}, {day}");
            network.resolve_with("both");
        }
        network.assert_text(JULY, "A x B y C z d");
        network.assert_text(SEPTEMBER, "A x B y C z D");
    }
}

#[test]
fn an_edit_that_ends_a_waiting_conflict_warns() {
    let steps = |day: &str, steps: [&str; 3]| json!({"fasti:from": day, "steps": steps});
    let mut network = Network::new(json!({"steps": ["a", "b", "c"]}));
    network.diverge(
        &[steps(MAY, ["A", "b", "c"]), steps(SEPTEMBER, ["A", "b", "C"])],
        steps(JULY, ["a", "B", "c"]),
    );
    assert_eq!(network.field_conflicts().len(), 1);
    let warnings = network.update(steps(SEPTEMBER, ["A", "b", "D"])).warnings.texts().concat();
    assert!(warnings.contains("2024-09-01 undoes a concurrent change"), "{warnings}");
}

#[test]
fn a_removal_carries_the_concurrent_change_into_a_waiting_amendment() {
    let mut network = Network::new(json!({"description": text("a x b y c z d")}));
    approve(&mut network.world, network.core, "A");
    network.update(amendment(APRIL, "a x b y c z D"));
    network.diverge(
        &[amendment(MAY, "A x b y c z D"), amendment(SEPTEMBER, "A x b y C z D")],
        amendment(JULY, "a x B y c z D"),
    );
    assert_eq!(network.field_conflicts().len(), 1);
    network.update(json!({"fasti:amendments": {APRIL: null}}));
    approve(&mut network.world, network.core, "A");
    network.assert_text(JULY, "A x B y c z d");
    network.assert_text(SEPTEMBER, "A x B y C z d");
}

#[test]
fn a_concurrent_correction_or_removal_is_carried_forward() {
    let mut network = Network::with_text();
    network.diverge(&[json!({"description": text("A b c")})], amendment(MAY, "a B c"));
    network.resolve_with("both");
    network.assert_text(MAY, "A B c");
    network.diverge(&[json!({"fasti:amendments": {MAY: null}})], amendment(JULY, "A B C"));
    network.resolve_with("both");
    network.assert_text(JULY, "A b C");
}

#[test]
fn known_and_included_changes_are_no_conflict() {
    let mut network = Network::with_text();
    network.diverge(&[amendment(MAY, "A b c")], amendment(JULY, "A b C"));
    network.update(amendment(SEPTEMBER, "a b C"));
    network.update(amendment("2024-08-01", "A B C"));
    network.assert_text(SEPTEMBER, "a B C");
}

#[test]
fn overlapping_changes_offer_no_merge_and_an_edit_that_ends_the_conflict_warns() {
    let mut network = Network::with_text();
    network.diverge(&[amendment(MAY, "a B c")], amendment(JULY, "a X c"));
    let conflict = network.field_conflicts().remove(0).id;
    assert!(network.world.ask(network.core, Resolve { conflict, keep: json!("both") }).is_err());
    assert_eq!(network.update(amendment(JULY, "a X C")).warnings.texts(), [""; 0]);
    assert_eq!(network.field_conflicts().len(), 1);
    let warnings = network.update(amendment(JULY, "a Y C")).warnings.texts();
    assert!(warnings.iter().any(|warning| warning.contains("closes a conflict")), "{warnings:?}");
    network.assert_text(JULY, "a Y C");
}

#[test]
fn a_resolution_does_not_publish_a_proposal() {
    for (proposed, in_force) in [(0, "a b C"), (1, "A b c")] {
        let mut network = Network::with_text();
        let mut sides = [amendment(MAY, "A b c"), amendment(JULY, "a b C")];
        sides[proposed]["fasti:review"] = json!("proposal");
        network.diverge(&sides[..1], sides[1].clone());
        network.resolve_with("both");
        network.assert_text(JULY, in_force);
        approve(&mut network.world, network.core, "A");
        network.assert_text(JULY, "A b C");
    }
}

#[test]
fn documents_merge_by_name() {
    let file =
        |name: &str, digit: &str| json!({"name": name, "sha256": digit.repeat(64), "size": 1});
    let (old, new, annex, memo) =
        (file("form", "1"), file("form", "2"), file("annex", "3"), file("memo", "4"));
    let mut network = Network::new(json!({"fasti:documents": [old, memo]}));
    network.diverge(
        &[json!({"fasti:from": MAY, "fasti:documents": [new]})],
        json!({"fasti:from": JULY, "fasti:documents": [old, memo, annex]}),
    );
    network.resolve_with("both");
    assert_eq!(network.terms(JULY).1["fasti:documents"], json!([new, annex]));
}

#[test]
fn a_change_or_a_removal_reaches_a_later_amendment_without_a_warning() {
    let documents = |names: &str| {
        let document = |name| json!({"name": name, "size": 1, "sha256": "ab".repeat(32)});
        names.split(' ').map(document).collect::<Value>()
    };
    for field in ["description", "fasti:documents"] {
        let value =
            |parts| if field == "description" { json!(text(parts)) } else { documents(parts) };
        let from = |day, parts| json!({"fasti:from": day, field: value(parts)});
        let removal = json!({"fasti:amendments": {MAY: null}});
        let listed = json!({"fasti:amendments": {MAY: null, JULY: {field: value("x m b n w")}}});
        for (change, expected) in [
            (json!({field: value("a m y n c")}), "x m y n z"),
            (from("2024-06-01", "x m y n c"), "x m y n z"),
            (removal, "a m b n z"),
            (listed, "x m b n w"),
        ] {
            let mut network = Network::new(json!({field: value("a m b n c")}));
            network.update(from(MAY, "x m b n c"));
            network.update(from(JULY, "x m b n z"));

            let warnings = network.update(change.clone()).warnings;

            // A merge may reorder documents.
            let in_any_order = |value: &Value| match value.as_array() {
                Some(items) => items.iter().map(|item| item["name"].to_string()).collect(),
                None => BTreeSet::from([value.to_string()]),
            };
            let july = network.terms(JULY).1[field].take();
            assert_eq!(in_any_order(&july), in_any_order(&value(expected)), "{field}, {change}");
            assert_eq!(warnings, [], "{field}, {change}");
        }
    }
}

#[test]
fn a_stay_that_lifts_a_concurrent_one_is_a_conflict() {
    let stay = |day, offices: &Value| json!({"fasti:from": day, "fasti:suspended": offices});
    let (core, branch) = (json!(["Core"]), json!(["Office 2"]));
    for (earlier, later, choice, expected) in [
        (&branch, &core, "both", Standing::Suspended),
        (&branch, &core, "as-written", Standing::InForce),
        (&json!(true), &core, "both", Standing::Suspended),
        (&branch, &json!(false), "both", Standing::Suspended),
        (&branch, &json!(true), "", Standing::Suspended),
        (&branch, &json!(["Core", "Office 2"]), "", Standing::Suspended),
    ] {
        // The branch may write stays because it creates the policy.
        let (mut world, ids) = World::of(2);
        world.settle();
        world.publish(ids[1], "A", "2023-11-01");
        world.settle();
        let mut network = Network { world, core: ids[0], branch: ids[1] };
        network.diverge(&[stay(MAY, earlier)], stay(JULY, later));
        if !choice.is_empty() {
            assert!(network.field_conflicts()[0].problem.contains("2024-07-01 lifts a stay"));
            assert_eq!(network.outdated_amendment().as_deref(), Some(JULY));
            network.resolve_with(choice);
        }
        assert_eq!(network.field_conflicts(), []);
        assert_eq!(network.terms(JULY).0, expected, "{earlier}, then {later}");
    }
}
