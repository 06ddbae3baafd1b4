//! A pending change stays out of force.

use super::run::run;
use super::sample::{approve, bob};
use super::step::Office::Core;
use super::step::{Row, Step, policy_uid};

#[test]
fn an_import_with_a_pending_row_skips_an_erased_policy() {
    let row = |policy, title: &str| Row {
        policy,
        title: title.into(),
        start: "2090-03-01".parse().unwrap(),
        note: "Ask first".into(),
    };
    let import =
        |title| Step::Import { by: bob(Core), rows: vec![row("A", title), row("B", "Gifts")] };

    for requires_approval in [false, true] {
        let notes = last_notes(&[
            import("Travel"),
            approve(),
            Step::Erase { uid: policy_uid("B"), only_history: false },
            Step::RequireApproval(requires_approval),
            import("Trips"),
        ]);
        assert!(notes.contains("skipped: it was erased"), "{notes}");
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
