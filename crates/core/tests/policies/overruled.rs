//! An author hears that another version was chosen only if her change is gone.
#![allow(clippy::unwrap_used)]

use fasti_base::person::PersonRole;
use fasti_model::command::PlanPolicyCalendar;
use fasti_model::{AfterSave, SavePolicy};
use fasti_reports::outline;
use serde_json::json;

use crate::common::planned::disk;
use crate::common::prose::{Author, Operation, render};
use crate::policies::effective::offices::Offices;

const TEXT: &str = "\
## Meals

- Lunch
- Dinner

Alcohol is covered. Keep the receipt.

## Taxis

Tips are covered. Keep the receipt.

| Trip | Covered |
|---|---|
| Airport | Yes |

## Hotels

Book early. Ask HR.";

/// Ana's corrections before the last section. Most leave the text with the same sentences.
const CORRECTIONS: [(&str, &str); 7] = [
    ("Alcohol is covered.", "Alcohol is not covered."),
    ("- Lunch\n- Dinner", "- Dinner\n- Lunch"),
    ("- Dinner", "  - Dinner"),
    ("## Taxis", "### Taxis"),
    ("Tips are covered. Keep the receipt.", "Tips are covered."),
    ("- Dinner\n", "- Dinner\n\nKeep the receipt.\n"),
    ("covered. Keep the receipt.\n\n## Taxis", "covered.\n\nKeep the receipt.\n\n## Taxis"),
];

#[test]
fn a_correction_is_overruled_only_by_an_edit_that_undoes_it() {
    for (old, new) in CORRECTIONS {
        let anas = TEXT.replace(old, new);
        for (bos_base, expected) in [(anas.as_str(), vec![]), (TEXT, vec!["ana"])] {
            let mut offices = approved(TEXT);
            correct(&mut offices, 1, "ana", &anas);
            correct(&mut offices, 2, "bo", &bos_base.replace("Ask HR.", "Ask Legal."));
            assert_eq!(overruled_authors(&mut offices), expected, "{new}");
        }
    }
}

#[test]
fn a_corrected_word_stays_when_a_colleague_corrects_another_in_its_sentence() {
    for text in [
        "Meals are $50 a day; for hotels, ask HR.",
        "Meals are $50 in the U.S. For hotels, ask HR.",
        "Meals are **$50.** For hotels, ask HR.",
        "| Meals | Hotels |\n|---|---|\n| $50 | Ask HR |",
    ] {
        let mut offices = approved(text);
        let anas = text.replace("$50", "$60");
        correct(&mut offices, 1, "ana", &anas);
        let bos = anas.replace("HR", "Legal");
        correct(&mut offices, 2, "bo", &bos);
        assert_eq!(overruled_authors(&mut offices), [""; 0], "{text}");

        correct(&mut offices, 0, "cy", &bos.replace("$60", "$70"));
        assert_eq!(overruled_authors(&mut offices), ["ana"], "{text}");
    }
}

#[test]
fn undoing_one_correction_overrules_only_its_author() {
    let without_tips = |text: &str| text.replace("Tips are covered. ", "");
    let anas = TEXT.replace("Ask HR.", "Ask Legal.");
    let mut offices = approved(TEXT);
    correct(&mut offices, 1, "ana", &anas);
    correct(&mut offices, 2, "bo", &without_tips(&anas));
    correct(&mut offices, 0, "cy", &without_tips(TEXT));
    assert_eq!(overruled_authors(&mut offices), ["ana"]);
}

#[test]
fn a_notice_ends_when_the_correction_returns_beside_another() {
    let anas = TEXT.replace("Alcohol is covered.", "Alcohol is not covered.");
    let mut offices = approved(TEXT);
    correct(&mut offices, 1, "ana", &anas);
    correct(&mut offices, 2, "bo", &TEXT.replace("Ask HR.", "Ask Legal."));
    assert_eq!(overruled_authors(&mut offices), ["ana"]);

    correct(&mut offices, 2, "bo", &anas.replace("Ask HR.", "Ask Legal."));
    assert_eq!(overruled_authors(&mut offices), [""; 0]);
}

#[test]
fn corrections_of_different_sections_overrule_no_author() {
    use Operation::{Indent, InsertBoilerplate, JoinBlocks, Rewrap, SplitBlock};
    let rearrangements = [Indent, InsertBoilerplate, JoinBlocks, Rewrap, SplitBlock];
    let operations = [Operation::ORDINARY, &rearrangements].concat();

    for seed in 0..40 {
        let mut author = Author::new(seed, 0);
        let mut document = author.document(4);
        let mut offices = approved(&render(&document));
        for (office, user, section) in [(1, "ana", 2), (2, "bo", 0)] {
            author.pick(&operations).apply_in_section(section, &mut document, &mut author);
            correct(&mut offices, office, user, &render(&document));
        }
        assert_eq!(overruled_authors(&mut offices), [""; 0], "seed {seed}");
    }
}

fn approved(text: &str) -> Offices {
    let mut offices = Offices::new();
    offices.publish("policy_update", json!({ "description": text })).unwrap();
    offices.approve("YSP", &[]);
    offices
}

/// Saves and proposes a text, as the web UI's form does.
fn correct(offices: &mut Offices, office: usize, user: &str, text: &str) {
    let office = offices.all[office];
    let condition = offices.world.reviewed(office, "YSP");
    let save = SavePolicy {
        policy: "YSP".into(),
        kind: None,
        terms: json!({ "description": text }).as_object().cloned(),
        patch: None,
        next: AfterSave::Propose,
        condition,
    };
    offices.by(office, user, PersonRole::Editor, save.into()).unwrap();
}

fn overruled_authors(offices: &mut Offices) -> Vec<String> {
    let office = offices.all[1];
    let plan = offices.world.ask(office, PlanPolicyCalendar { ids: vec!["YSP".into()] }).unwrap();
    let (_, outline) = outline::outlines(&plan, &disk(&offices.world, office)).unwrap().remove(0);
    let values = outline.unwrap().overruled.into_iter().flat_map(|notice| notice.values);
    values.map(|value| value.by.person.unwrap()).collect()
}
