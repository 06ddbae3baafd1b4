//! The three-way merge of a returned record: `docs/two-way.md`.

use fasti_base::error::Object;
use fasti_base::level::Level;
use fasti_events::event::Leaf;
use fasti_policy::PolicyKind;
use fasti_policy::sender_time::Sender;
use fasti_policy::write_back::{self, Base, Delivered, History, Merged, Salt};
use serde_json::{Value, json};

use crate::support::{day, parse, policy, publish, with};

const SALT: Salt = Salt([7; 16]);
const TEXT: &str = "Meals are $50. Submit by May.";

/// A log in which the delivered text is the only earlier value.
struct Log;

impl History for Log {
    fn level(&self) -> Level {
        Level::NEWEST
    }

    fn version_to_restore(&self) -> Option<&Object> {
        None
    }

    fn stored_form(&self, _: &str, leaf: &Leaf) -> Option<Value> {
        Some(leaf.to_json())
    }

    fn find(&self, _: &str, test: &dyn Fn(&Value) -> bool) -> Option<Value> {
        Some(json!(TEXT)).filter(test)
    }
}

/// A system's copy of a delivered policy.
struct System {
    policy: Object,
    delivered: Base,
    held: Base,
    sender: Sender,
}

impl System {
    fn new() -> Self {
        let policy = policy(&json!({
            "title": "Travel", "end_date": "2024-12-31", "description": TEXT, "note": "a\nb",
            "budget": 12000, "active": true, "limits": { "meals": 50, "hotel": 90 },
        }));
        let (terms, day, kind) = (&policy, day("2024-02-01"), "policy_start");
        let base = Base::new(SALT, Delivered { terms, day, kind, is_ended: false, uncut: None });
        Self { policy, delivered: base.clone(), held: base, sender: Sender::default() }
    }

    fn change_in_fasti(&mut self, kind: &str, payload: &Value) {
        self.policy = publish(&self.policy, kind, payload);
    }

    fn write_back(&mut self, kind: &str, record: &Value) -> Merged {
        let request = parse(kind, &with(json!({ "fasti:base": "delivered" }), record)).unwrap();
        let (bases, sender) = ([&self.delivered, &self.held], &mut self.sender);
        let merged = write_back::merge(
            SALT,
            bases,
            &request,
            (&self.policy, day("2024-02-01")),
            sender,
            &Log,
        )
        .unwrap();
        self.held = merged.after.clone();
        merged
    }
}

/// The fields to write, or null, and the outcomes by field.
fn summary(merged: &Merged) -> [Value; 2] {
    let outcomes = merged.outcomes.iter().map(|one| (one.field.clone(), json!(one.outcome)));
    [json!(merged.write.as_ref().map(|write| write.publication.fields())), outcomes.collect()]
}

/// Each case has the change in Fasti, the returned record, the fields to write and the outcomes.
#[track_caller]
fn check(cases: &Value) {
    for case in cases.as_array().unwrap() {
        let mut system = System::new();
        system.change_in_fasti("policy_update", &case[0]);
        let found = summary(&system.write_back("policy_update", &case[1]));
        assert_eq!(found, case.as_array().unwrap()[2..], "{case}");
    }
}

#[test]
fn an_echo_writes_nothing_in_any_spelling() {
    check(&json!([
        [{ "budget": 1 }, { "budget": 12000 }, null, {}],
        [{ "budget": 1 }, {}, null, {}],
        [{}, { "budget": 12000.0, "note": "a\r\nb", "active": 1, "absent": "" }, null, {}],
    ]));
}

#[test]
fn a_changed_field_wins_and_conflicts_only_with_another_new_value() {
    check(&json!([
        [{}, { "budget": 2 }, { "budget": 2 }, { "budget": "applied" }],
        [{ "title": "Trips" }, { "title": "Travel", "budget": 2 }, { "budget": 2 }, { "budget": "applied" }],
        [{ "budget": 1 }, { "budget": 2 }, { "budget": 2 }, { "budget": "conflict" }],
        [
            { "end_date": "2024-06-30" },
            { "start_date": "2024-09-01", "end_date": "2024-12-31" },
            { "start_date": "2024-09-01", "end_date": "2024-12-31" },
            { "start_date": "applied", "end_date": "conflict" },
        ],
    ]));
}

#[test]
fn an_unedited_day_is_not_written_without_the_edited_day_that_crossed_it() {
    let cases = [
        // Fasti's days, the system's days, and the one that it edited.
        (["2024-09-01", "2025-03-01"], ["2024-01-01", "2024-06-30"], "end_date"),
        (["2023-01-01", "2024-06-30"], ["2024-09-01", "2024-12-31"], "start_date"),
    ];
    let days = |[first, last]: [&str; 2]| json!({ "start_date": first, "end_date": last });
    for (in_fasti, in_system, edited) in cases {
        let mut system = System::new();
        system.change_in_fasti("policy_update", &days(in_fasti));
        system.sender.time = Some(1);
        system.sender.newer.insert(edited.into());

        let found = summary(&system.write_back("policy_update", &days(in_system)));
        assert_eq!(found, [json!(null), json!({ edited: "not_applied" })]);
    }
}

#[test]
fn null_clears_a_field_and_an_omission_does_not() {
    check(&json!([
        [{}, { "budget": null }, { "budget": null }, { "budget": "applied" }],
        [{}, { "end_date": null }, { "end_date": "" }, { "end_date": "applied" }],
        [{}, { "title": null }, null, { "title": "not_applied" }],
        [{}, { "start_date": null }, null, { "start_date": "not_applied" }],
        [{}, { "limits": { "meals": 50 } }, null, { "limits": "not_applied" }],
    ]));
}

#[test]
fn a_malformed_field_is_not_applied_and_the_other_edits_are() {
    for (name, value) in [("description", json!(5)), ("fasti:office", json!("Ohio"))] {
        let record = json!({ name: value, "budget": 2 });

        let merged = System::new().write_back("policy_update", &record);

        let outcomes = json!({ name: "not_applied", "budget": "applied" });
        assert_eq!(summary(&merged), [json!({ "budget": 2 }), outcomes]);
    }
}

#[test]
fn a_text_merges_by_sentence_and_the_write_back_wins_clashes() {
    let text =
        |meals, month| json!({ "description": format!("Meals are ${meals}. Submit by {month}.") });
    check(&json!([
        [text(50, "June"), text(60, "May"), text(60, "June"), { "description": "applied" }],
        [text(70, "June"), text(60, "May"), text(60, "June"), { "description": "conflict" }],
    ]));
}

#[test]
fn a_newer_change_in_fasti_stays() {
    let mut system = System::new();
    system.change_in_fasti("policy_update", &json!({ "budget": 1 }));
    system.sender = Sender { time: Some(1), newer: ["budget".into()].into(), ..Sender::default() };
    let merged = system.write_back("policy_update", &json!({ "budget": 2, "title": "Trips" }));
    let outcomes = json!({ "budget": "not_applied", "title": "applied" });
    assert_eq!(summary(&merged), [json!({ "title": "Trips" }), outcomes]);
}

#[test]
fn a_second_write_back_is_compared_with_the_first() {
    let mut system = System::new();
    // An edit, its retry, and a return to the delivered value.
    for (budget, writes) in [(2, true), (2, false), (12000, true)] {
        let record = json!({ "budget": budget });
        let [written, _] = summary(&system.write_back("policy_update", &record));
        assert_eq!(written, json!(writes.then_some(&record)), "{record}");
        system.change_in_fasti("policy_update", &record);
    }
}

#[test]
fn a_cancellation_applies_and_the_delivered_type_does_not_reinstate() {
    let mut system = System::new();
    system.change_in_fasti("policy_cancel", &json!({}));
    assert!(system.write_back("policy_start", &json!({})).write.is_none());

    let write = System::new().write_back("policy_cancel", &json!({})).write.unwrap();
    assert_eq!(write.publication.kind, PolicyKind::Cancel);
}
