//! A system edits a delivered value while the same value changes in Fasti.

use fasti_model::command::Call;

use super::lasting::{TYPO, travel};
use super::*;

const BASE: &str = "Pay 5. Ask HR. Apply by May.";
const JULY: &str = "2024-07-01";

/// Erie's system holds a delivery, and Core has changed the policy since.
fn stale(fields: Value, change: Value) -> (Network, Delivery) {
    stale_at(Level::NEWEST.0, fields, change)
}

fn stale_at(level: u16, fields: Value, change: Value) -> (Network, Delivery) {
    let mut network = Network::at_level(level, fields);
    let delivery = network.subscribe(network.erie, Filter::default());
    network.world.pass(60 * MINUTE);
    network.update(network.core, change);
    network.world.settle_for(2);
    (network, delivery)
}

#[test]
fn both_edits_of_a_value_survive_and_the_system_gets_the_result() {
    let skips = |days: &[&str]| meeting(json!({"except": days}));
    for (name, [base, theirs, ours, expected]) in [
        (
            "description",
            [
                BASE,
                "Pay 6. Ask HR. Apply by May.",
                "Pay 5. Ask Legal. Apply by May.",
                "Pay 6. Ask Legal. Apply by May.",
            ]
            .map(Value::from),
        ),
        ("tags", [json!(["a"]), json!(["a", "b"]), json!(["c", "a"]), json!(["c", "a", "b"])]),
        (
            "fasti:offices",
            [
                json!(["Erie"]),
                json!(["Erie", "Waco"]),
                json!(["Erie", "Reno"]),
                json!(["Erie", "Reno", "Waco"]),
            ],
        ),
        (
            "fasti:meeting",
            [
                skips(&[]),
                skips(&["2024-01-01"]),
                skips(&["2024-01-08"]),
                json!(["2024-01-01", "2024-01-08"]),
            ],
        ),
    ] {
        let readable = |terms: &Value| match name {
            "fasti:offices" => names(&terms[name]),
            "fasti:meeting" => terms[name]["except"].clone(),
            _ => terms[name].clone(),
        };
        for age in [None, Some(30 * MINUTE)] {
            let (mut network, delivery) = stale(json!({ name: base }), json!({ name: theirs }));
            let time = age.map(|age| network.world.wall() - age);
            let result = network.write_back(network.erie, (&delivery, time), json!({ name: ours }));
            assert_eq!(outcomes(&result), json!({ name: "applied" }));
            assert_eq!(readable(&network.terms()), expected);
            assert_eq!(network.disputed(), json!([]));
            assert_eq!(readable(&json!(network.delivery(network.erie).payload)), expected);
        }
    }
}

#[test]
fn a_clash_lists_values_that_differ_only_there() {
    let (mut network, delivery) = stale(text(BASE), text("Pay 6. Ask IT. Apply by May."));
    let result =
        network.write_back(network.erie, (&delivery, None), text("Pay 7. Ask HR. Apply by June."));
    assert_eq!(outcomes(&result), json!({"description": "conflict"}));
    let [ours, theirs] = ["Pay 7. Ask IT. Apply by June.", "Pay 6. Ask IT. Apply by June."];
    assert_eq!(network.disputed(), json!([[ours, theirs]]));
    assert_eq!(network.conflicts_at(network.reno)[0].values[1].office, network.core);
    network.resolve(network.waco, theirs);
    assert_eq!(network.terms()["description"], theirs);
    assert_eq!(network.disputed(), json!([]));
}

/// Erie's system overwrites Core's change while Waco edits that change. The offices stay isolated.
fn overwritten_and_edited(level: u16, payloads: [Value; 4], is_edit_newer: bool) -> Network {
    let [fields, change, sent, edit] = payloads;
    let (mut network, delivery) = stale_at(level, fields, change);
    network.partition();
    if is_edit_newer {
        network.write_back(network.erie, (&delivery, None), sent);
        network.update(network.waco, edit);
    } else {
        network.update(network.waco, edit);
        network.write_back(network.erie, (&delivery, None), sent);
    }
    assert_eq!(network.conflicts_at(network.erie).len(), 1);
    network
}

/// Core limits a policy for all offices to two. The system's list lacks Waco, whose own edit only adds Reno.
fn audiences() -> [Value; 4] {
    [
        json!({}),
        json!({"fasti:offices": ["Erie", "Waco"]}),
        json!({"fasti:offices": ["Erie", "Reno"]}),
        json!({"fasti:offices": ["Erie", "Waco", "Reno"]}),
    ]
}

/// The choices of an office's only conflict, starting with the one that shows.
fn offered(network: &mut Network, office: OfficeId) -> Value {
    let conflicts = network.conflicts_at(office);
    assert_eq!(conflicts.len(), 1, "{conflicts:?}");
    conflicts[0].choices.iter().map(|choice| names(&choice.keep)).collect()
}

#[test]
fn an_edit_that_never_saw_a_write_back_leaves_its_conflict_open_in_every_order() {
    let texts = [(50, &[][..]), (60, &[][..]), (70, &[][..]), (60, &[TYPO][..])]
        .map(|(meals, edits)| text(&travel(meals, edits)));
    for (name, payloads, expected) in [
        ("fasti:offices", audiences(), json!([["Erie", "Reno"], ["Erie", "Waco"]])),
        ("description", texts, json!([travel(70, &[TYPO]), travel(60, &[])])),
    ] {
        for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
            for is_edit_newer in [false, true] {
                let mut network = overwritten_and_edited(5, payloads.clone(), is_edit_newer);
                let [core, erie, waco, _] = network.all();
                let links = [(core, erie), (core, waco), (erie, waco)];
                for (one, other) in order.map(|nth: usize| links[nth]) {
                    network.exchange(one, other);
                }
                for office in [core, erie, waco] {
                    assert_eq!(
                        offered(&mut network, office),
                        expected,
                        "{order:?}, {is_edit_newer}"
                    );
                }
                assert_eq!(names(&network.terms()[name]), expected[0]);
                let replaced = network.conflicts_at(core).remove(0).choices.remove(1).keep;
                network.resolve(core, replaced);
                assert_eq!(network.disputed(), json!([]));
                assert_eq!(names(&network.terms_at(core)[name]), expected[1]);
            }
        }
    }
}

#[test]
fn a_concurrent_edit_does_not_reopen_a_resolved_write_back() {
    let mut network = overwritten_and_edited(5, audiences(), true);
    let shown = network.conflicts_at(network.erie).remove(0).choices.remove(0).keep;
    network.resolve(network.erie, shown);
    assert_eq!(network.disputed(), json!([]));
}

#[test]
fn an_edit_that_clashes_whole_stands_in_for_the_overwritten_value() {
    let limits = [50, 60, 70, 80].map(|limit| json!({"limit": limit}));
    assert_eq!(overwritten_and_edited(5, limits, true).disputed(), json!([[80, 70]]));
}

#[test]
fn at_level_4_a_concurrent_edit_ends_a_write_backs_conflict() {
    let mut network = overwritten_and_edited(4, audiences(), true);
    assert_eq!(names(&network.terms()["fasti:offices"]), json!(["Erie", "Reno"]));
    assert_eq!(network.disputed(), json!([]));
}

#[test]
fn an_older_write_back_loses_only_the_passages_that_clash() {
    let (mut network, delivery) = stale(text(BASE), text("Pay 6. Ask HR. Apply by May."));
    let time = Some(network.world.wall() - 30 * MINUTE);
    let result =
        network.write_back(network.erie, (&delivery, time), text("Pay 7. Ask HR. Apply by June."));
    assert_eq!(outcomes(&result), json!({"description": "not_applied"}));
    assert!(
        result.answer.warnings.texts().concat().contains("other edits of this value were merged")
    );
    assert_eq!(network.terms()["description"], "Pay 6. Ask HR. Apply by June.");
    assert_eq!(network.disputed(), json!([]));
}

#[test]
fn later_edits_of_one_delivery_merge_too() {
    let (mut network, delivery) = stale(text(BASE), text("Pay 6. Ask HR. Apply by May."));
    for (sent, expected) in [
        ("Pay 5. Ask Legal. Apply by May.", "Pay 6. Ask Legal. Apply by May."),
        ("Pay 5. Ask IT. Apply by June.", "Pay 6. Ask IT. Apply by June."),
        ("Pay 5. Ask HR. Apply by June.", "Pay 6. Ask HR. Apply by June."),
        (BASE, "Pay 6. Ask HR. Apply by May."),
    ] {
        network.write_back(network.erie, (&delivery, None), text(sent));
        assert_eq!(network.terms()["description"], expected);
        assert_eq!(network.disputed(), json!([]));
    }
}

#[test]
fn the_base_can_be_a_merge_of_concurrent_edits() {
    let mut network = Network::new(text("Meals are free. Ask Legal. Book early. Keep receipts."));
    network.partition();
    network.update(network.waco, text("Meals are paid. Ask Legal. Book early. Keep receipts."));
    network.update(network.reno, text("Meals are free. Ask Payroll. Book early. Keep receipts."));
    network.heal();
    let delivery = network.subscribe(network.erie, Filter::default());
    network.update(network.core, text("Meals are paid. Ask Payroll. Book late. Keep receipts."));
    network.world.settle_for(2);
    network.write_back(
        network.erie,
        (&delivery, None),
        text("Meals are paid. Ask Payroll. Book early. Keep copies."),
    );
    assert_eq!(
        network.terms()["description"],
        "Meals are paid. Ask Payroll. Book late. Keep copies."
    );
    assert_eq!(network.disputed(), json!([]));
}

#[test]
fn a_field_that_is_new_to_an_amendment_merges_from_the_delivered_terms() {
    let (mut network, delivery) =
        stale(text(BASE), amended(JULY, "description", "Pay 6. Ask HR. Apply by May."));
    let change = amended(JULY, "description", "Pay 5. Ask Legal. Apply by May.");
    network.write_back(network.erie, (&delivery, None), change);
    let terms = network.terms();
    assert_eq!(
        [&terms["description"], &terms[JULY]["description"]],
        [BASE, "Pay 6. Ask Legal. Apply by May."]
    );
    assert_eq!(network.disputed(), json!([]));
}

#[test]
fn a_merge_puts_no_pending_passage_in_force() {
    let ours = "Pay 5. Ask Legal. Apply by May.";
    for (is_approved, expected) in [(false, ours), (true, "Pay 9. Ask Legal. Apply by May.")] {
        let mut network = Network::new(text(BASE));
        if is_approved {
            network.approve(&[]).unwrap();
        }
        let delivery = network.subscribe(network.erie, Filter::default());
        network.propose(network.waco, "dana", text("Pay 9. Ask HR. Apply by May."));
        let result = network.write_back(network.erie, (&delivery, None), text(ours));
        assert_eq!(result.answer.pending, is_approved);
        assert_eq!(network.terms()["description"], expected);
        let in_force = network.delivery(network.erie).payload.unwrap();
        assert_eq!(in_force["description"], if is_approved { BASE } else { ours });
    }
}

#[test]
fn a_publishers_write_back_adopts_no_pending_passage() {
    let mut network = Network::new(text(BASE));
    network.approve(&[]).unwrap();
    let delivery = network.subscribe(network.core, Filter::default());
    network.propose(network.waco, "dana", text("Pay 9. Ask HR. Apply by May."));
    let ours = "Pay 5. Ask Legal. Apply by May.";
    let person = Person::token("platform", PersonRole::Editor, true);
    let command = publication(write_back(&delivery, None, text(ours)));
    network.world.call(network.core, Call::by(person, command)).unwrap();
    assert_eq!(network.delivery(network.core).payload.unwrap()["description"], ours);
}
