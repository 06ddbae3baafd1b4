//! No value is lost unseen: neither behind an object, nor to an edit from a copy that showed only the other side.

use super::*;

impl Network {
    fn with_conflict(original: Value, name: &str, [older, newer]: [&Value; 2]) -> Self {
        let mut network = Self::new(original);
        network.partition();
        network.update(network.erie, json!({name: older}));
        network.update(network.waco, json!({name: newer}));
        network.heal();
        network
    }
}

#[test]
fn a_value_and_an_object_are_one_conflict_between_whole_values() {
    let value = json!(5000);
    let object = json!({"amount": 100, "currency": "USD"});
    for original in
        [json!({}), json!({"budget": 1}), json!({"budget": {"amount": 1, "currency": "USD"}})]
    {
        for sides in [[&value, &object], [&object, &value]] {
            for keep in sides {
                let mut network = Network::with_conflict(original.clone(), "budget", sides);
                let [older, newer] = sides;
                assert_eq!(network.terms()["budget"], *newer, "{original}");
                assert_eq!(network.disputed(), json!([[newer, older]]), "{original}");

                network.resolve(network.core, keep.clone());
                assert_eq!(network.disputed(), json!([]));
                assert_eq!(network.terms_at(network.reno)["budget"], *keep);
            }
        }
    }
}

#[test]
fn a_system_ends_a_conflict_only_by_sending_the_other_value() {
    for (sent, expected) in [(4, 3), (2, 0)] {
        let mut network =
            Network::with_conflict(json!({"budget": 1}), "budget", [&json!(2), &json!(3)]);
        let record = network.subscribe(network.core, Filter::default());
        let result = network.write_back(network.core, (&record, None), json!({"budget": sent}));

        assert_eq!(network.disputed()[0].as_array().map_or(0, Vec::len), expected);
        let warnings = result.answer.warnings.texts().concat();
        assert_eq!(warnings.contains("stays open"), expected > 0, "{warnings}");
        assert!(!warnings.contains("after its base"), "{warnings}");
    }
}
