//! Write-backs that store a value under other paths than an unseen change did, as an object does in place of a number.

use serde_json::{Value, json};

use super::{delivered, update};

/// A number, an object and a clear. Each author writes another amount.
fn forms(amount: u32) -> [Value; 3] {
    [json!(amount), json!({ "amount": amount }), Value::Null]
}

#[test]
fn a_write_back_in_any_form_leaves_an_unseen_change_on_offer() {
    for base in forms(1) {
        for unseen in forms(2).into_iter().filter(|unseen| *unseen != base) {
            let sent = forms(3).into_iter().filter(|sent| *sent != base && *sent != unseen);
            for sent in sent {
                check_choices(&base, &unseen, &sent);
            }
        }
    }
}

fn check_choices(base: &Value, unseen: &Value, sent: &Value) {
    let case = format!("{base} became {unseen}, and was written back as {sent}");
    for (position, expected) in [sent, unseen].into_iter().enumerate() {
        let (mut network, delivery) = delivered(json!({ "budget": base }));
        network.run([update(json!({ "budget": unseen }))]);

        network.write_back(&delivery, json!({ "budget": sent }));
        assert_eq!(network.stored()["budget"], *sent, "{case}");

        // The conflict outlasts another edit and a restart.
        network.run([update(json!({ "note": "New" }))]);
        network.world.restart(network.other);
        let disputed = network.disputed();
        assert_eq!(disputed.as_array().unwrap().len(), 1, "{case}: {disputed}");

        network.keep(disputed[0][position].clone());
        assert_eq!(network.stored()["budget"], *expected, "{case}: {disputed}");
    }
}

#[test]
fn a_value_in_another_form_is_no_conflict_after_a_clear_that_was_delivered() {
    let [number, object, _] = forms(1);
    for (base, sent) in [(&number, &object), (&object, &number)] {
        let (mut network, _) = delivered(json!({ "budget": base }));
        let cleared = network.run([update(json!({ "budget": null }))]).pop().unwrap();

        network.write_back(&cleared, json!({ "budget": sent }));

        assert_eq!(network.stored()["budget"], *sent);
        assert_eq!(network.disputed(), json!([]));
    }
}

#[test]
fn removing_a_member_keeps_an_unseen_plain_value() {
    let (mut network, delivery) = delivered(json!({ "budget": { "meals": 1, "taxis": 2 } }));
    network.run([update(json!({ "budget": 500 }))]);

    network.write_back(&delivery, json!({ "budget": { "meals": 1, "taxis": null } }));

    assert_eq!(network.stored()["budget"], 500);
}

#[test]
fn a_first_day_without_an_end_clashes_with_an_unseen_earlier_last_day() {
    let (mut network, delivery) = delivered(json!({}));
    network.run([update(json!({ "end_date": "2070-01-31" }))]);

    network.write_back(&delivery, json!({ "start_date": "2080-01-01" }));

    assert_eq!(network.stored()["start_date"], "2080-01-01");

    network.keep(json!("2070-01-31"));
    let stored = network.stored();
    assert_eq!(stored["start_date"], json!(delivery.payload)["start_date"]);
    assert_eq!(stored["end_date"], "2070-01-31");
}
