//! Reasons between offices: they replicate with policies only, and person searches and erasure cover them.
#![allow(clippy::unwrap_used)]

use fasti_base::error::{Condition, Written};
use fasti_base::ids::OfficeId;
use fasti_base::person::{Person, PersonRole};
use fasti_base::warning::WarningList as _;
use fasti_model::command::{
    Call, Outcome, Patch, Propose, Put, ReadScope, Reason, ReasonOutcome, Reject, Request, Undo,
    WriteOptions,
};
use fasti_model::systems::{NewSubscription, Secret, Start, Target};
use fasti_policy::PolicyEvent;
use fasti_query::{Reader, RecordsIndex, Subject};
use fasti_replication::notice::systems::Filter;
use fasti_reports::effects;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::common::World;
use crate::common::planned::{disk, plan};
use crate::common::records::{erase_person, network, stores};
use crate::common::systems::confirm_all;

const UID: &str = "policy-A";

const NO_REASON: &str = "";

fn because(text: &str) -> WriteOptions {
    Reason::new(text).unwrap().into()
}

fn ask_as<R: Request>(
    world: &mut World,
    at: OfficeId,
    user: &str,
    reason: &str,
    request: R,
) -> Outcome<R::Answer> {
    let user = Some(Person { name: user.into(), role: PersonRole::Operator });
    let reply = world.call(at, Call { user, ..Call::write(request, because(reason)) });
    world.settle_for(2);
    Outcome::from_reply::<R>(reply).unwrap()
}

fn publication(kind: &str, mut payload: Value) -> PolicyEvent {
    payload["policy_id"] = json!("A");
    PolicyEvent::from_json(json!({ "type": kind, "payload": payload })).unwrap()
}

fn patch(uid: &str, patch: &Value) -> Patch {
    Patch {
        uid: uid.into(),
        patch: patch.as_object().unwrap().clone(),
        condition: Condition::Always,
    }
}

/// Each reason in policy A's history, after its author.
fn history(world: &mut World, at: OfficeId) -> Vec<String> {
    let plan = plan(world, at, ReadScope::One(UID.into()));
    let entries = effects::history_with_effects(&plan, &disk(world, at), None, 100)
        .unwrap()
        .items
        .into_iter();
    entries
        .filter_map(|entry| Some(format!("{}: {}", entry.edit.by.person?, entry.reason?)))
        .collect()
}

fn mentions(world: &World, at: OfficeId, person: &str) -> bool {
    Reader::office(&*world.offices[&at].disk.0)
        .find_person(&mut RecordsIndex::default(), &Subject::named(person))
        .unwrap()
        .uids
        .contains(UID)
}

#[test]
fn every_office_reads_a_reason_once() {
    let (mut world, [core, _, boston]) = network();
    world.publish(core, "A", "2020-01-01");
    world.settle();
    let change = publication("policy_update", json!({ "limit": 60, "fasti:review": "proposal" }));
    let predicted = world.predict(boston, change.clone(), because("Tried"));
    assert_eq!(predicted.unwrap().reason, Some(ReasonOutcome::Recorded));
    ask_as(&mut world, boston, "ann", "Prices rose", change);
    let reject = Reject { policy: "A".into(), reason: "No".into(), condition: Condition::Always };
    assert!(world.call(core, Call::with_options(reject.clone(), because("Twice"))).is_err());
    ask_as(&mut world, core, "pat", NO_REASON, reject);
    // A refused command must not leave its reason to the next one.
    let unknown = Propose { policy: "B".into(), condition: Condition::Always };
    assert!(world.call(core, Call::with_options(unknown, because("Stray"))).is_err());
    ask_as(&mut world, core, "pat", NO_REASON, patch(UID, &json!({ "title": "Meals" })));
    for office in [core, boston] {
        assert_eq!(history(&mut world, office), ["ann: Prices rose", "pat: No"]);
    }
}

#[test]
fn no_office_stores_a_reason_for_an_ordinary_or_private_event() {
    let (mut world, [core, _, boston]) = network();
    for privacy in ["public", "private", "secret"] {
        let event =
            json!({ "title": "Doctor", "start": "2030-01-01T09:00:00", "privacy": privacy });
        let event = event.as_object().unwrap().clone();
        let put = Put { uid: privacy.into(), event, condition: Condition::Always };
        let created = ask_as(&mut world, boston, "ann", "Biopsy", put);
        let moved = patch(privacy, &json!({ "start": "2030-01-02T09:00:00" }));
        let moved = ask_as(&mut world, boston, "ann", "Biopsy", moved);
        for Written { warnings, .. } in [created.answer, moved.answer] {
            assert!(
                warnings.texts().concat().contains("only policies have reasons"),
                "{warnings:?}"
            );
        }
    }
    let undo = Undo {
        person: "ann".into(),
        since: 0,
        until: i64::MAX,
        after: String::new(),
        preview: false,
    };
    let undone = ask_as(&mut world, boston, "ann", "Biopsy", undo);
    assert_eq!(undone.reason, Some(ReasonOutcome::NotPolicy));
    assert!(!stores(&world, core, "Biopsy") && !stores(&world, boston, "Biopsy"));
}

#[test]
fn a_person_who_is_named_only_in_a_reason_is_found_and_erased() {
    let (mut world, offices @ [core, _, boston]) = network();
    world.publish(core, "A", "2020-01-01");
    world.settle();
    let change = publication("policy_update", json!({ "limit": 60 }));
    ask_as(&mut world, boston, "ann", "After a complaint by Kim Lee", change);
    assert!(mentions(&world, core, "Kim Lee") && stores(&world, core, "Kim Lee"));
    erase_person(&mut world, core, "Kim Lee", &[], false);
    world.settle();
    for office in offices {
        assert!(!stores(&world, office, "Kim Lee"));
        assert_eq!(world.event(office, UID).unwrap().event["fasti:policy"]["payload"]["limit"], 60);
    }
}

#[test]
fn a_person_who_is_named_only_in_a_passage_that_lost_a_merge_is_found_and_erased() {
    let (mut world, offices @ [core, _, boston]) = network();
    let text = |text: &str| json!({ "start_date": "2020-01-01", "description": text });
    world.ask(core, publication("policy_start", text("Ask HR first. Keep all receipts. Taxis are covered. Meals are covered. Apply by May."))).unwrap();
    let options = r#"{"format":"plain","effective":true,"two_way":true}"#.into();
    let target = Target { url: "https://crm.example".into(), options };
    let (filter, start, secret) = (Filter::default(), Start::Beginning, Secret(vec![7; 32]));
    world
        .ask(boston, NewSubscription { name: "crm".into(), target, filter, start, secret })
        .unwrap();
    world.settle_for(5);
    let mut record = confirm_all(&mut world, boston).pop().unwrap().delivery.payload.unwrap();
    world.pass(3_600_000);
    world.ask(core, publication("policy_update", text("Ask Legal first. Keep all receipts. Taxis are covered. Meals are covered. Apply by May."))).unwrap();
    world.settle_for(2);

    // The system's edit is older, so only its last sentence is written.
    record.insert("description".into(), json!("Ask Kim Lee first. Keep all receipts. Taxis are covered. Meals are covered. Apply by June."));
    let time = Timestamp::from_millisecond(world.wall() - 1_800_000).unwrap().to_string();
    let write_back = json!({ "type": "policy_update", "payload": record, "time": time });
    ask_as(&mut world, boston, "ann", "From the CRM", PolicyEvent::from_json(write_back).unwrap());
    assert_eq!(
        world.event(core, UID).unwrap().event["description"],
        "Ask Legal first. Keep all receipts. Taxis are covered. Meals are covered. Apply by June."
    );
    assert_eq!(history(&mut world, core), ["ann: From the CRM"]);
    assert!(mentions(&world, core, "Kim Lee") && stores(&world, core, "Kim Lee"));
    erase_person(&mut world, core, "Kim Lee", &[], false);
    world.settle();
    assert!(offices.iter().all(|office| !stores(&world, *office, "Kim Lee")));
}
