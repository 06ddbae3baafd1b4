//! The record of each sender's last values. See "Resends" in `docs/publishing.md`.

use fasti_policy::last_sent::{Comparison, LastSent};
use fasti_policy::write_back::Salt;
use serde_json::json;

const SALT: Salt = Salt([1; 16]);

fn record(all: &mut LastSent, sender: &str, paths: impl Iterator<Item = String>) {
    let mut own = all.of(SALT, sender);
    for path in paths {
        own.record(&path, Some(&json!("Jane Roe")));
    }
    all.put(own);
}

fn compare(all: &LastSent, salt: Salt, sender: &str, path: &str) -> Comparison {
    all.of(salt, sender).compare(path, Some(&json!("Jane Roe")))
}

#[test]
fn a_guess_is_confirmed_only_with_the_salt() {
    let mut all = LastSent::default();
    record(&mut all, "platform", ["contact".to_owned()].into_iter());

    assert_eq!(compare(&all, SALT, "platform", "contact"), Comparison::Same);
    assert_eq!(compare(&all, Salt([2; 16]), "platform", "contact"), Comparison::Unknown);
    let stored = postcard::to_vec(&all).unwrap();
    let text = String::from_utf8_lossy(&stored);
    assert!(["platform", "contact", "Jane"].iter().all(|word| !text.contains(word)), "{text}");
}

#[test]
fn a_parent_and_its_members_replace_each_other() {
    let mut values = LastSent::default().of(SALT, "platform");
    let fifty = json!(50);
    values.record("limits/meals", Some(&fifty));
    values.record("limits/hotel", Some(&fifty));

    values.record("limits", None);
    assert_eq!(values.compare("limits", None), Comparison::Same);
    assert_eq!(values.compare("limits/meals", Some(&fifty)), Comparison::Different);

    values.record("limits/meals", Some(&fifty));
    assert_eq!(values.compare("limits", None), Comparison::Different);
    assert_eq!(values.compare("limits/meals", Some(&fifty)), Comparison::Same);
    assert_eq!(values.compare("limits/hotel", Some(&fifty)), Comparison::Different);
}

#[test]
fn the_record_stays_small_with_any_number_of_senders_and_fields() {
    let mut all = LastSent::default();
    let fields = |count: usize| (0..count).map(|number| format!("field {number}"));
    let size = |all: &LastSent| postcard::to_vec(all).unwrap().len();

    for sender in 0..30 {
        record(&mut all, &sender.to_string(), fields(1000));
    }
    assert!(size(&all) < 300_000);
    assert_eq!(compare(&all, SALT, "0", "field 0"), Comparison::Unknown);
    assert_eq!(compare(&all, SALT, "29", "field 0"), Comparison::Same);

    record(&mut all, "large", fields(30_000));
    assert!(size(&all) < 300_000);
}
