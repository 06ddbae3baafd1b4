//! A text's conflict outlasts edits of other passages, and every other end of a conflict has a warning.

use fasti_model::command::{ItemImport, Patch, Predictions, SourceItem};

use super::*;
use crate::common::prose::{self, Author, Operation};

pub(super) const TRAVEL: &str = "# Travel\n\nMeals are $50 per day. Mileage is 55 cents.\n\n\
    - Atach receipts.\n- Book early.\n\nSubmit claims by Mar. 15 each year.";
pub(super) const FEBRUARY: &str = "2024-02-01";
pub(super) const MARCH: &str = "2024-03-01";
pub(super) const TYPO: (&str, &str) = ("Atach", "Attach");
const DEADLINE: (&str, &str) = ("Mar. 15", "Apr. 30");

/// The text with another rate for meals, and further replacements.
pub(super) fn travel(meals: u8, edits: &[(&str, &str)]) -> String {
    let text = TRAVEL.replace("$50", &format!("${meals}"));
    edits.iter().fold(text, |text, (old, new)| text.replace(old, new))
}

impl Network {
    /// Erie wrote $60, and Waco then $70.
    fn with_disputed_meals(level: u16, payload: fn(&str) -> Value) -> Self {
        let mut network = Self::at_level(level, json!({"description": TRAVEL, "rules": TRAVEL}));
        network.diverge(payload(&travel(60, &[])), payload(&travel(70, &[])));
        network.heal();
        network
    }

    /// The only conflict's ID, and the entries of its values.
    fn identity(&mut self) -> Value {
        let [conflict] = &self.conflicts_at(self.core)[..] else { panic!("expected one conflict") };
        json!([conflict.id, Vec::from_iter(conflict.values.iter().map(|side| side.entry))])
    }
}

fn warns(result: &Outcome<Written>) -> bool {
    result.answer.warnings.texts().concat().contains("conflict")
}

#[test]
fn a_conflict_keeps_its_authors_through_many_edits() {
    let places: [fn(&str) -> Value; 3] =
        [text, |text| json!({"rules": text}), |text| amended(MARCH, "description", text)];
    for payload in places {
        let mut network = Network::with_disputed_meals(5, payload);
        let before = network.identity();
        for cents in 70..=90 {
            let edited = travel(70, &[TYPO, ("55", &cents.to_string())]);
            assert!(!warns(&network.update(network.reno, payload(&edited))));
        }
        let expected = [70, 60].map(|meals| travel(meals, &[TYPO, ("55", "90")]));
        assert_eq!(network.disputed(), json!([expected]));
        assert_eq!(network.identity(), before);
        network.resolve(network.core, expected[1].as_str());
        assert_eq!(network.disputed(), json!([]));
    }
}

#[test]
fn generated_edits_of_other_sections_keep_the_conflict() {
    let mut network = Network::new(json!({}));
    let authors = (0..30).map(|seed| Author::new(seed, 0));
    let mut all = Vec::from_iter(
        authors
            .zip([3; 29].into_iter().chain([30]))
            .map(|(mut author, size)| (author.document(size), author)),
    );
    let payload = |all: &[(prose::Document, Author)], meals: u8| {
        let texts = all.iter().map(|(document, _)| {
            format!("# Meals\n\nMeals are ${meals}. Tips count.\n\n{}", prose::render(document))
        });
        Vec::from_iter(texts)
    };
    let write = |network: &mut Network, office, texts: Vec<String>| {
        for (nth, text) in texts.iter().enumerate() {
            let event = json!({"start": "2024-01-08T09:00:00", "description": text});
            assert_eq!(
                network.world.put(office, &format!("e{nth:02}"), event).warnings.texts(),
                [""; 0]
            );
        }
        network.world.pass(1000);
    };
    let [core, erie, waco, _] = network.all();
    write(&mut network, core, payload(&all, 50));
    network.partition();
    write(&mut network, erie, payload(&all, 60));
    write(&mut network, waco, payload(&all, 70));
    network.heal();
    for _ in 0..3 {
        for (document, author) in &mut all {
            let kinds = author.pick(&[Operation::ORDINARY, Operation::STRUCTURAL]);
            author.pick(kinds).apply(document, author);
        }
        write(&mut network, core, payload(&all, 70));
    }
    let disputed = network.disputed();
    for (nth, (shown, other)) in payload(&all, 70).iter().zip(payload(&all, 60)).enumerate() {
        assert_eq!(disputed[nth][0], *shown);
        let rival = disputed[nth][1].as_str().unwrap();
        assert!(
            rival.split_whitespace().eq(other.split_whitespace()),
            "{rival}\n\nexpected\n\n{other}"
        );
    }
}

#[test]
fn concurrent_edits_reach_both_values() {
    let mut network = Network::with_disputed_meals(5, text);
    let before = network.identity();
    network.diverge(text(&travel(70, &[TYPO])), text(&travel(70, &[DEADLINE])));
    assert_eq!(
        network.disputed(),
        json!([[travel(70, &[TYPO, DEADLINE]), travel(60, &[TYPO, DEADLINE])]])
    );
    assert_eq!(network.identity(), before);
}

#[test]
fn an_office_that_never_saw_the_conflict_does_not_end_it() {
    let mut network = Network::new(text(TRAVEL));
    network.diverge(text(&travel(60, &[])), text(&travel(70, &[])));
    network.exchange(network.erie, network.core);
    network.exchange(network.waco, network.core);
    network.update(network.core, text(&travel(70, &[TYPO])));
    network.update(network.erie, text(&travel(60, &[DEADLINE])));
    assert_eq!(
        network.disputed(),
        json!([[travel(70, &[TYPO, DEADLINE]), travel(60, &[TYPO, DEADLINE])]])
    );
}

#[test]
fn a_concurrent_edit_does_not_reopen_a_resolved_conflict() {
    for meals in [60, 70] {
        let mut network = Network::with_disputed_meals(5, text);
        network.partition();
        network.resolve(network.core, travel(meals, &[]));
        network.update(network.reno, text(&travel(70, &[TYPO])));
        assert_eq!(network.disputed(), json!([]));
        assert_eq!(network.terms()["description"], travel(meals, &[TYPO]));
    }
}

#[test]
fn a_write_back_that_clashes_hides_no_value() {
    let mut network = Network::new(text(TRAVEL));
    let delivery = network.subscribe(network.reno, Filter::default());
    network.diverge(text(&travel(60, &[])), text(&travel(70, &[])));
    network.heal();
    network.update(network.reno, text(&travel(70, &[TYPO])));
    network.write_back(network.reno, (&delivery, None), text(&travel(80, &[])));
    assert_eq!(network.disputed(), json!([([80, 70, 60].map(|meals| travel(meals, &[TYPO])))]));
}

#[test]
fn rewriting_a_clashing_passage_settles_only_that_one() {
    let mut network = Network::new(text(TRAVEL));
    network.diverge(text(&travel(60, &[("15", "20")])), text(&travel(70, &[DEADLINE])));
    network.heal();
    assert!(warns(&network.update(network.core, text(&travel(65, &[DEADLINE])))));
    assert_eq!(network.disputed(), json!([[travel(65, &[DEADLINE]), travel(65, &[("15", "20")])]]));
    assert!(warns(&network.update(network.core, text(&travel(65, &[("15", "25")])))));
    assert_eq!(network.disputed(), json!([]));
}

#[test]
fn an_erasure_ends_the_conflict() {
    let mut network = Network::with_disputed_meals(5, text);
    assert!(!warns(&network.update(network.core, text(&travel(70, &[TYPO])))));
    network.erase_history();
    assert_eq!(network.disputed(), json!([]));
}

#[test]
fn an_amendment_keeps_its_conflict_with_an_earlier_period() {
    for (is_concurrent, choice) in [(false, "earlier"), (true, "both")] {
        let mut network = Network::new(text(TRAVEL));
        network.approve(&[]).unwrap();
        network.propose(network.erie, "dana", amended(FEBRUARY, "description", travel(60, &[])));
        let meals = if is_concurrent { 60 } else { 65 };
        if is_concurrent {
            network.partition();
        }
        network.propose(
            network.waco,
            "maria",
            amended(MARCH, "description", travel(meals, &[DEADLINE])),
        );
        network.reject(FEBRUARY);
        network.heal();
        let before = network.identity();
        let fixed = amended(MARCH, "description", travel(meals, &[DEADLINE, TYPO]));
        assert!(!warns(&network.propose(network.reno, "kim", fixed)));
        network.terms();
        assert_eq!(network.identity(), before);
        assert!(network.approve(&[]).is_err());
        network.resolve(network.waco, choice);
        assert_eq!(network.terms()[MARCH], text(&travel(50, &[DEADLINE, TYPO])));
        assert_eq!(network.disputed(), json!([]));
    }
}

#[test]
fn an_edit_warns_exactly_if_it_ends_a_conflict() {
    let mut network = Network::new(json!({}));
    let cases = json!([
        [{"title": "One"}, {"title": "Two"}, {"title": "Three"}],
        [{"start": "2024-01-08T10:00:00"}, {"duration": "PT2H"}, {"start": "2024-01-09T10:00:00"}],
        [{"status": "cancelled"}, {"title": "Two"}, {"status": "confirmed"}],
        [{"description": "Ask HR."}, {"description": "Ask Legal."}, {"description": null}],
    ]);
    for (nth, case) in cases.as_array().unwrap().iter().enumerate() {
        let uid = format!("e{nth}");
        network.world.put(
            network.core,
            &uid,
            json!({"start": "2024-01-08T09:00:00", "duration": "PT1H"}),
        );
        network.partition();
        network.world.patch(network.erie, &uid, case[0].clone());
        network.world.patch(network.waco, &uid, case[1].clone());
        network.heal();
        for (patch, ends) in [(&json!({"priority": 1}), false), (&case[2], true)] {
            let patch = Patch {
                uid: uid.clone(),
                patch: patch.as_object().unwrap().clone(),
                condition: Condition::Always,
            };
            assert_eq!(warns(&network.world.write(network.core, patch).unwrap()), ends, "{case}");
            assert_eq!(network.conflicts_at(network.core).is_empty(), ends, "{case}");
        }
    }
}

#[test]
fn a_file_import_warns_exactly_if_it_ends_a_conflict() {
    let mut network = Network::with_disputed_meals(5, text);
    // A file shows no conflict, so only the other value ends it.
    for (meals, dry_run, open) in [(70, false, 1), (80, false, 1), (60, true, 1), (60, false, 0)] {
        let row = json!({"policy_id": "A", "start_date": "2023-11-01", "description": travel(meals, &[TYPO])});
        let item = SourceItem::Policy(row.as_object().unwrap().clone()).into();
        let mut request = ItemImport {
            item,
            dry_run,
            predictions: Predictions::default(),
            context: Box::default(),
        };
        request.context.overwrites = true;
        let warnings = network.world.ask(network.reno, request).unwrap().warnings.texts().concat();
        assert_eq!(warnings.contains("ends the open conflict"), meals == 60, "{warnings}");
        assert_eq!(network.conflicts_at(network.reno).len(), open);
    }
}
