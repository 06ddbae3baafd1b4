//! The rows with policies' review labels, which release 0.8 did not write.

use fasti_base::disk::{Disk as _, Table, Write};
use fasti_base::error::Condition;
use fasti_base::person::PersonRole;
use fasti_model::ReviewLabel;
use fasti_model::command::{Reject, Version};
use fasti_query::Reader;
use serde_json::json;

use super::offices::{self, Offices, UID};

/// Restarts the first office on its store as release 0.8 leaves it. Returns the policy's title and label there.
fn after_upgrade(offices: &mut Offices) -> (String, Option<ReviewLabel>) {
    let office = offices.all[0];
    offices.world.settle();
    let disk = &offices.world.offices[&office].disk;
    let mut writes = Vec::new();
    let mut remove_label = |key: &[u8], _: &[u8]| {
        let is_label = key.starts_with(b"policies/label/");
        if is_label {
            writes.push(Write { table: Table::Meta, key: key.to_vec(), value: None });
        }
        is_label
    };
    disk.0.range(Table::Meta, b"policies/label/", &mut remove_label).unwrap();

    let checked_by = postcard::to_vec(&((0_u16, 8_u16, 0_u16), office)).ok();
    let key = "dated effective versions checked".into();
    writes.push(Write { table: Table::Meta, key, value: checked_by });
    disk.0.commit(&writes);
    disk.forget("labeled effective versions checked");

    offices.world.restart(office);
    offices.world.settle();
    let reader = Reader::office(&*offices.world.offices[&office].disk.0).with_separate_labels(true);
    let view = reader.event_in(UID, Version::Effective).unwrap().unwrap();
    (view.event["title"].as_str().unwrap().to_owned(), view.labels.and_then(|labels| labels.review))
}

#[test]
fn the_upgrade_labels_a_first_proposal() {
    let mut offices = Offices::with_author(1, "bob");
    offices.by(offices.all[1], "bob", PersonRole::Editor, offices::propose()).unwrap();

    assert_eq!(after_upgrade(&mut offices), ("Youth sports".into(), Some(ReviewLabel::Proposed)));
}

#[test]
fn the_upgrade_labels_a_dispute() {
    let mut offices = Offices::approved();
    offices.publish("policy_update", json!({"title": "Other"})).unwrap();
    let [core, denver, boston] = offices.all;
    offices.world.cut(boston, core);
    offices.world.cut(boston, denver);
    offices.approve("YSP", &[]);
    let reject = Reject { policy: "YSP".into(), reason: "No".into(), condition: Condition::Always };
    offices.world.ask(boston, reject).unwrap();
    offices.world.link(boston, core);

    assert_eq!(after_upgrade(&mut offices), ("Other".into(), Some(ReviewLabel::Disputed)));
}
