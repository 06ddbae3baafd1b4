//! An editor saves the approved version while a change to the same text is pending.

use fasti_base::error::Written;
use fasti_base::warning::WarningList as _;
use fasti_model::command::Answer;
use serde_json::json;

use crate::policies::effective::offices::Offices;

const APPROVED: &str = "Pay 5. Ask HR.";

fn upload(offices: &mut Offices, edit: (&str, &str)) -> Written {
    let Ok(Answer::Written(written)) = offices.upload(&[edit]) else { panic!("not written") };
    written
}

fn with_pending_text() -> Offices {
    let mut offices = Offices::new();
    offices.publish("policy_update", json!({"description": APPROVED})).unwrap();
    offices.approve("YSP", &[]);
    offices.publish("policy_update", json!({"description": "Pay 6. Ask HR. Sign in."})).unwrap();
    offices
}

#[test]
fn a_calendar_apps_save_keeps_the_pending_passages_that_it_did_not_edit() {
    for (edit, expected, warns) in [
        (("Ask HR", "Ask Legal"), "Pay 6. Ask Legal. Sign in.", false),
        (("Pay 5", "Pay 7"), "Pay 7. Ask HR. Sign in.", true),
    ] {
        let mut offices = with_pending_text();
        let written = upload(&mut offices, edit);
        assert_eq!(written.warnings.texts().concat().contains("replaced a pending change"), warns);
        assert_eq!(offices.working_copy()["description"], expected);
        assert!(offices.shown()["description"].as_str().unwrap().contains(APPROVED));
    }
}

#[test]
fn a_calendar_apps_save_mixes_no_sentence_with_a_pending_one() {
    let mut offices = Offices::new();
    offices.publish("policy_update", json!({"description": "Due Mar. 15."})).unwrap();
    offices.approve("YSP", &[]);
    offices.publish("policy_update", json!({"description": "Due Mar. 31."})).unwrap();
    let written = upload(&mut offices, ("Due Mar", "Due Apr"));
    assert!(written.warnings.texts().concat().contains("replaced a pending change"), "{written:?}");
    assert_eq!(offices.working_copy()["description"], "Due Apr. 15.");
}

#[test]
fn a_save_that_applies_at_once_puts_no_pending_passage_in_force() {
    let mut offices = Offices::new();
    offices.publish("policy_update", json!({"description": APPROVED})).unwrap();
    let proposal = json!({"description": "Pay 6. Ask HR.", "fasti:review": "proposal"});
    offices.publish("policy_update", proposal).unwrap();
    let written = upload(&mut offices, ("Ask HR", "Ask Legal"));
    assert!(written.warnings.texts().concat().contains("replaced a pending change"), "{written:?}");
    assert!(offices.shown()["description"].as_str().unwrap().contains("Pay 5. Ask Legal."));
}
