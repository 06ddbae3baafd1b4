//! A pending change stays out of force, and stays in its author's text document.

use serde_json::{Value, json};

use super::run::run;
use super::sample::{approve, bob, start};
use super::step::Office::Core;
use super::step::{Operation, Row, Session, Step, policy_uid};

#[test]
fn a_text_document_keeps_an_offline_reversal_of_an_approved_edit() {
    let reversals = [
        ("limit", json!(2), json!(1)),
        ("note", json!("Ask first."), Value::Null),
        ("description", json!("One. Two. Three. Four."), json!("One. Two. Three.")),
    ];
    for (name, approved, original) in reversals {
        let online = Session::new(bob(Core));
        let offline = Session { is_stale: true, ..online };
        let notes = last_notes(&[
            Step::ActivateLevel5,
            Step::UseTextUrls(Core),
            start(),
            approve(),
            Step::EditInClient(online.edit("A", vec![Operation::set(name, approved)])),
            approve(),
            Step::EditInClient(offline.edit("A", vec![Operation::set(name, original)])),
        ]);
        assert!(notes.contains("outcomes: pending"), "{name}: {notes}");
    }
}

#[test]
fn an_import_with_a_pending_row_also_brings_back_an_erased_policy() {
    let row = |policy, title: &str| Row {
        policy,
        title: title.into(),
        start: "2090-03-01".parse().unwrap(),
        note: "Ask first".into(),
    };
    let import =
        |title| Step::Import { by: bob(Core), rows: vec![row("A", title), row("B", "Gifts")] };

    // With required approval, the oracle does not let B into force either.
    for requires_approval in [false, true] {
        let notes = last_notes(&[
            Step::ActivateLevel5,
            import("Travel"),
            approve(),
            Step::Erase { uid: policy_uid("B"), only_history: false },
            Step::RequireApproval(requires_approval),
            import("Trips"),
        ]);
        assert!(notes.contains("brings it back"), "{notes}");
        assert!(notes.contains("is pending"), "{notes}");
    }
}

/// Runs a history that must break no rule, and returns the notes of its last response.
#[track_caller]
fn last_notes(history: &[Step]) -> String {
    let outcome = run(history, None);
    assert_eq!(outcome.findings.found, []);
    outcome.responses[history.len() - 1].clone().unwrap().1
}
