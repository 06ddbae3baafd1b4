//! A policy has one text, and a publication that changes no field makes no version.
#![allow(clippy::unwrap_used)]

use fasti_base::person::PersonRole;
use fasti_model::command::{AsOf, Resolve, SignOff};
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};

use crate::common::planned::report;
use crate::common::systems::confirm_all;
use crate::policies::effective::offices::{self, Offices, UID};

const OLD: &str = "Meals up to $50";
const NEW: &str = "Meals up to $75";
const PLAIN: &str = r#"{"format": "plain"}"#;
const EFFECTIVE: &str = r#"{"format": "plain", "effective": true}"#;

fn publish_text(offices: &mut Offices, text: impl Into<Value>) {
    offices.publish("policy_update", json!({"description": text.into()})).unwrap();
}

fn patch(offices: &mut Offices, patch: Value) {
    offices.world.patch(offices.all[1], UID, patch);
    offices.world.settle();
}

fn in_payload(text: impl Into<Value>) -> Value {
    json!({"fasti:policy": {"payload": {"description": text.into()}}})
}

/// The members that release 0.2 shows in calendars and delivers in payloads.
fn stored(offices: &mut Offices) -> Value {
    let event = json!(offices.working_copy());
    json!([event["description"], event["fasti:policy"]["payload"]["description"]])
}

/// Subscribes to the working copy, the effective version and the approved version at the third office.
fn subscribe(offices: &mut Offices, types: &[&str]) {
    let filter =
        Filter { types: types.iter().map(ToString::to_string).collect(), ..Filter::default() };
    offices.subscribe(2, "https://working.example", PLAIN, filter.clone());
    offices.subscribe(2, "https://effective.example", EFFECTIVE, filter.clone());
    offices.subscribe(2, "https://approved.example", PLAIN, Filter { approved: true, ..filter });
}

fn delivered_types(offices: &mut Offices) -> Vec<String> {
    let attempts = confirm_all(&mut offices.world, offices.all[2]);
    attempts.into_iter().map(|attempt| attempt.delivery.kind).collect()
}

fn edit_concurrently(offices: &mut Offices, published: &str, edited: &str) {
    let [core, denver, boston] = offices.all;
    offices.world.cut(boston, core);
    offices.world.cut(boston, denver);
    publish_text(offices, published);
    offices.world.patch(boston, UID, json!({"description": edited}));
    offices.world.link(boston, core);
    offices.world.link(boston, denver);
    offices.world.settle();
}

#[test]
fn every_input_changes_the_text_for_every_subscriber() {
    let inputs: [fn(&mut Offices); 5] = [
        |offices| publish_text(offices, NEW),
        |offices| patch(offices, json!({"description": NEW})),
        |offices| patch(offices, in_payload(NEW)),
        |offices| drop(offices.upload(&[(OLD, NEW)]).unwrap()),
        |offices| {
            let mut event = json!(offices.working_copy());
            event["description"] = json!(NEW);
            offices.world.put(offices.all[1], UID, event);
        },
    ];
    for input in inputs {
        let mut offices = Offices::new();
        offices
            .publish("policy_update", json!({"description": OLD, "form": "https://a.example"}))
            .unwrap();
        offices.approve("YSP", &[]);
        input(&mut offices);
        assert_eq!(stored(&mut offices), json!([NEW, NEW]));
        assert!(offices.shown()["description"].as_str().unwrap().contains(OLD));
        subscribe(&mut offices, &[]);
        offices.approve("YSP", &[]);
        let attempts = confirm_all(&mut offices.world, offices.all[2]);
        assert_eq!(attempts.len(), 3);
        for delivery in attempts.into_iter().map(|attempt| attempt.delivery) {
            assert!(!json!(delivery.event).to_string().contains(OLD));
            assert_eq!(delivery.policy.unwrap()["description"], NEW);
            assert_eq!(delivery.payload.unwrap()["description"], NEW);
        }
    }
}

#[test]
fn every_input_removes_the_text_and_a_rejection_restores_it() {
    let inputs: [fn(&mut Offices); 4] = [
        |offices| publish_text(offices, Value::Null),
        |offices| patch(offices, json!({"description": null})),
        |offices| patch(offices, in_payload(Value::Null)),
        |offices| drop(offices.upload(&[(&format!("DESCRIPTION:{OLD}\r\n"), "")]).unwrap()),
    ];
    for input in inputs {
        let mut offices = Offices::new();
        patch(&mut offices, json!({"description": OLD}));
        offices.approve("YSP", &[]);
        input(&mut offices);
        assert_eq!(stored(&mut offices), json!([null, null]));
        offices.by(offices.all[0], "ann", PersonRole::Approver, offices::reject("No")).unwrap();
        assert_eq!(stored(&mut offices), json!([OLD, OLD]));
    }
}

#[test]
fn a_stored_policy_with_two_texts_delivers_the_one_in_calendars() {
    let mut offices = Offices::new();
    let mut event = json!(offices.working_copy());
    event["uid"] = json!("policy-TWO");
    event["description"] = json!(NEW);
    event["fasti:policy"]["id"] = json!("TWO");
    event["fasti:policy"]["payload"] = json!({"description": OLD});
    // A new event is stored as given.
    offices.world.put(offices.all[0], "policy-TWO", event);
    offices.world.settle();
    subscribe(&mut offices, &[]);
    offices.approve("TWO", &[]);
    let attempts = confirm_all(&mut offices.world, offices.all[2]);
    assert_eq!(attempts.len(), 3);
    for delivery in attempts.into_iter().map(|attempt| attempt.delivery) {
        assert!(!json!(delivery.event).to_string().contains(OLD));
        assert_eq!(json!(delivery.payload)["description"], NEW);
        assert!(!offices.publish("policy_start", json!(delivery.payload)).unwrap().pending);
    }
    let event = offices.world.event(offices.all[2], "policy-TWO").unwrap().event;
    assert_eq!(event["fasti:policy"]["payload"]["description"], OLD, "an echo writes nothing");
}

#[test]
fn first_edits_of_different_paragraphs_merge() {
    let mut offices = Offices::new();
    publish_text(&mut offices, "a\n\nb");
    edit_concurrently(&mut offices, "A\n\nb", "a\n\nB");
    assert_eq!(stored(&mut offices), json!(["A\n\nB", "A\n\nB"]));
    assert!(offices.world.conflicts(offices.all[0]).is_empty());
}

#[test]
fn edits_of_one_paragraph_are_one_conflict() {
    for choice in 0..2 {
        let mut offices = Offices::new();
        publish_text(&mut offices, "Meals");
        edit_concurrently(&mut offices, OLD, NEW);
        let conflicts = offices.world.conflicts(offices.all[0]);
        let [conflict] = &conflicts[..] else { panic!("{conflicts:?}") };
        let resolve =
            Resolve { conflict: conflict.id.clone(), keep: conflict.choices[choice].keep.clone() };
        offices.world.ask(offices.all[0], resolve).unwrap();
        let text = &conflict.choices[choice].keep;
        assert_eq!(stored(&mut offices), json!([text, text]));
        assert!(offices.world.conflicts(offices.all[2]).is_empty());
    }
}

#[test]
fn a_text_can_fill_an_entry() {
    let mut offices = Offices::new();
    let size = 900_000;
    publish_text(&mut offices, "a".repeat(size));
    patch(&mut offices, json!({"description": "b".repeat(size)}));
    offices.approve("YSP", &[]);
    assert!(offices.shown()["description"] == "b".repeat(size));
}

#[test]
fn a_structured_description_does_not_replace_the_text() {
    let mut offices = Offices::new();
    publish_text(&mut offices, OLD);

    let translations = json!({"description": {"en": "Meals"}});
    let refusal = offices.publish("policy_update", translations).unwrap_err();

    assert!(refusal.to_string().contains("expected a string"), "{refusal}");
    assert_eq!(stored(&mut offices), json!([OLD, OLD]));
}

#[test]
fn an_unchanged_publication_keeps_the_version_and_its_sign_offs() {
    for mut offices in [Offices::new(), Offices::approved()] {
        let boston = offices.all[2];
        let sign_off = |version| SignOff { policy: "YSP".into(), version, note: String::new() };
        let signed = offices.world.ask(boston, sign_off(None)).unwrap().version;
        for kind in ["policy_update", "policy_start", "policy_end"] {
            let same = json!({"start_date": "2030-04-01", "end_date": "2030-06-30", "fasti:status": "proposed"});
            let written = offices.publish(kind, same).unwrap();
            assert!(!written.pending && written.warnings.is_empty(), "{written:?}");
            assert!(offices.world.conflicts(boston).is_empty());
            assert!(!json!(offices.working_copy()).to_string().contains("fasti:status"));
            let report = report(&mut offices.world, boston, Some("YSP"), &AsOf::Now);
            let [version] = &report.policies[0].versions[..] else { panic!("{report:?}") };
            assert_eq!(
                (&version.version, version.current, version.totals.signed_off),
                (&signed, true, 1)
            );
        }
        offices.approve("YSP", &[]);
        assert!(offices.world.ask(boston, sign_off(Some(signed))).unwrap().repeated);
        assert!(offices.publish("policy_cancel", json!({})).unwrap().pending);
    }
}

#[test]
fn an_unchanged_update_is_not_delivered() {
    let mut offices = Offices::new();
    subscribe(&mut offices, &[]);
    offices.subscribe(2, "https://events.example", "{}", Filter::default());
    offices.publish("policy_start", json!({"start_date": "2030-04-02"})).unwrap();
    offices.approve("YSP", &[]);
    assert!(delivered_types(&mut offices).len() >= 4);
    offices.publish("policy_update", json!({"start_date": "2030-04-02"})).unwrap();
    assert_eq!(delivered_types(&mut offices), [""; 0]);
    offices.world.patch(offices.all[2], UID, json!({"title": "Pending"}));
    assert_eq!(offices.policy().changed_by.len(), 1, "the publisher changed nothing");
}

#[test]
fn a_type_filter_gets_an_end_that_changes_no_field() {
    for next in [None, Some(json!({})), Some(json!({"title": "Pending"}))] {
        let mut offices = Offices::approved();
        subscribe(&mut offices, &["policy_end"]);
        let [core, denver, boston] = offices.all;
        offices.world.cut(boston, core);
        offices.world.cut(boston, denver);
        offices.publish("policy_end", json!({"end_date": "2030-06-30"})).unwrap();
        if let Some(fields) = next.clone() {
            offices.publish("policy_update", fields).unwrap();
        }
        offices.world.link(boston, core);
        offices.world.settle();
        assert_eq!(delivered_types(&mut offices), ["policy_end"; 3], "{next:?}");
    }
}
