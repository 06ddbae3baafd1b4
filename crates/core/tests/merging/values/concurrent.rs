//! Concurrent edits of one value at different offices.

use super::*;

const CASES: &str = include_str!("../../../../../tests/cases/merges.json");
const JULY: &str = "2024-07-01";

impl Network {
    /// Erie's edit is older than Waco's.
    pub(super) fn diverge(&mut self, older: Value, newer: Value) {
        self.partition();
        self.update(self.erie, older);
        self.update(self.waco, newer);
    }
}

/// The result of a case in one place of a policy: its value, or the values of its conflict.
fn run(case: &Value, field: &str, is_amended: bool) -> Value {
    let (name, member) = field.split_once('/').map_or((field, None), |(a, b)| (a, Some(b)));
    let payload = |value: &Value| match member {
        Some(_) if value.is_null() => json!({ name: meeting(json!({})) }),
        Some(member) => json!({ name: meeting(json!({ member: value })) }),
        None => json!({ name: value }),
    };
    let is_stay = name == "fasti:suspended";
    let mut network = Network::new(if is_stay { json!({}) } else { payload(&case["base"]) });
    network.partition();
    // Only the creator or an approver can write a stay, so two nodes of that role take part.
    let writers =
        if is_stay { [network.core, network.approver()] } else { [network.erie, network.waco] };
    for (office, side) in writers.into_iter().zip(["older", "newer"]) {
        let mut change = payload(&case[side]);
        if is_amended {
            change["fasti:from"] = json!(JULY);
        }
        network.update(office, change);
    }
    let (terms, disputed) = (network.terms(), network.disputed());
    let shown = if is_amended { &terms[JULY][name] } else { &terms[name] };
    let readable = |value: &Value| match (name, member) {
        ("fasti:offices" | "fasti:suspended", _) => names(value),
        (_, Some(member)) => value[member].clone(),
        _ => value.clone(),
    };
    match disputed.as_array().unwrap().as_slice() {
        [] => json!([readable(shown)]),
        [values] => {
            assert_eq!(values[0], *shown);
            values.as_array().unwrap().iter().map(readable).collect()
        }
        several => panic!("{several:?}"),
    }
}

impl Network {
    /// A further approver office, which is isolated once it has the policy.
    fn approver(&mut self) -> OfficeId {
        use fasti_replication::statement::Role;
        let office = self.world.join_as(self.core, 5, &[Role::Approver, Role::Office]);
        self.exchange(self.core, office);
        office
    }
}

#[test]
fn every_case_has_its_result_in_the_original_terms_and_in_an_amendment() {
    let cases: Vec<Value> = serde_json::from_str(CASES).unwrap();
    for case in &cases {
        let fields = match case["field"].as_str() {
            Some(field) => vec![field],
            None if case["base"].is_string() => vec!["description", "note"],
            None => vec!["tags"],
        };
        let expected = case.get("set").map_or(case["values"].clone(), |set| json!([set]));
        for field in fields {
            // A stay is always an amendment.
            for is_amended in
                [true, false].into_iter().take(if field == "fasti:suspended" { 1 } else { 2 })
            {
                let context = format!("{} in {field}, amended: {is_amended}", case["name"]);
                assert_eq!(run(case, field, is_amended), expected, "{context}");
            }
        }
    }
}

#[test]
fn an_ordinary_events_description_merges_too() {
    let mut network = Network::new(json!({}));
    let event =
        json!({"start": "2030-01-07T09:00:00", "description": "Bring water. Meet at nine."});
    network.world.put(network.core, "picnic", event);
    network.partition();
    network.world.patch(network.erie, "picnic", text("Bring juice. Meet at nine."));
    network.world.patch(network.waco, "picnic", text("Bring water. Meet at ten."));
    assert_eq!(network.disputed(), json!([]));
    let event = network.world.event(network.reno, "picnic").unwrap().event;
    assert_eq!(event["description"], "Bring juice. Meet at ten.");
}

#[test]
fn a_text_of_120_kib_merges() {
    for separator in [" ", "\n"] {
        let sentences =
            Vec::from_iter((0..4_380).map(|n| format!("Rule {n:04} applies to clubs.")));
        let edited = |remainders: &[usize]| {
            let edit = |(n, sentence): (usize, &String)| match remainders.contains(&(n % 20)) {
                true => sentence.replace("clubs", "teams"),
                false => sentence.clone(),
            };
            Vec::from_iter(sentences.iter().enumerate().map(edit)).join(separator)
        };
        assert!((119 * 1024..=120 * 1024).contains(&edited(&[]).len()));
        let mut network = Network::new(text(&edited(&[])));
        network.diverge(text(&edited(&[0])), text(&edited(&[19])));
        assert!(network.terms()["description"] == edited(&[0, 19]));
        assert_eq!(network.disputed(), json!([]));
    }
}

#[test]
fn a_second_round_merges_from_the_result_of_the_first() {
    let mut network = Network::new(text("Meals are free. Ask HR. Book early. Keep receipts."));
    network.diverge(
        text("Meals are paid. Ask HR. Book early. Keep receipts."),
        text("Meals are free. Ask IT. Book early. Keep receipts."),
    );
    assert_eq!(
        network.terms()["description"],
        "Meals are paid. Ask IT. Book early. Keep receipts."
    );
    network.diverge(
        text("Meals are paid. Ask HR. Book online. Keep receipts."),
        text("Meals are capped. Ask IT. Book early. Keep tickets."),
    );
    assert_eq!(
        network.terms()["description"],
        "Meals are capped. Ask HR. Book online. Keep tickets."
    );
    assert_eq!(network.disputed(), json!([]));
}

#[test]
fn a_long_absent_office_revives_nothing_that_the_others_added_and_deleted() {
    let mut network = Network::new(text("Meals are free. Ask HR. Book early."));
    network.partition();
    network.update(network.erie, text("Meals are free. Tips count. Ask HR. Book early."));
    network.exchange(network.erie, network.waco);
    network.update(network.erie, text("Meals are free. Ask HR. Book early."));
    network.update(network.waco, text("Meals are free. Tips count. Ask IT. Book early."));
    network.update(network.reno, text("Meals are free. Ask HR. Book late."));
    assert_eq!(network.terms()["description"], "Meals are free. Ask IT. Book late.");
    assert_eq!(network.disputed(), json!([]));
}

#[test]
fn opposite_decisions_on_a_clash_are_a_conflict() {
    for (at_waco, expected) in
        [("Pay 7. Ask Legal.", 2), ("Pay 8. Ask Legal.", 2), ("Pay 6. Ask Legal.", 0)]
    {
        let mut network = Network::new(text("Pay 5. Ask HR."));
        network.diverge(text("Pay 7. Ask Legal."), text("Pay 6. Ask HR."));
        assert_eq!(network.disputed(), json!([["Pay 6. Ask Legal.", "Pay 7. Ask Legal."]]));
        network.partition();
        network.resolve(network.erie, "Pay 6. Ask Legal.");
        network.resolve(network.waco, at_waco);
        assert_eq!(network.terms()["description"], at_waco);
        assert_eq!(network.disputed()[0].as_array().map_or(0, Vec::len), expected);
    }
}

#[test]
fn two_new_values_clash_whole() {
    for [older, newer] in [[json!("One. Two."), json!("One. Three.")], [json!(["a"]), json!(["b"])]]
    {
        let mut network = Network::new(json!({}));
        network.diverge(json!({"note": older}), json!({"note": newer}));
        assert_eq!(network.disputed(), json!([[newer, older]]));
    }
}

#[test]
fn documents_merge_by_name_even_if_one_office_removes_the_last() {
    let file = |name: &str, byte: &str| json!({"name": name, "sha256": byte.repeat(32), "size": 1});
    let list = |files: &[&Value]| json!({"fasti:documents": files});
    let [a, b, c, other_b] =
        [("a", "01"), ("b", "02"), ("c", "03"), ("b", "04")].map(|(n, b)| file(n, b));
    for (older, newer, expected, conflicts) in [
        (list(&[&a, &b]), list(&[&a, &c]), json!([a, c, b]), 0),
        (list(&[]), list(&[&a, &b]), json!([b]), 0),
        (list(&[&a, &b]), list(&[]), json!([b]), 0),
        (list(&[&a, &b]), list(&[&a, &other_b]), json!([a, other_b]), 1),
    ] {
        let mut network = Network::new(list(&[&a]));
        network.diverge(older, newer);
        assert_eq!(network.terms()["fasti:documents"], expected);
        assert_eq!(network.disputed().as_array().unwrap().len(), conflicts);
    }
}

#[test]
fn a_meetings_details_merge_unless_its_schedule_changed() {
    let with = |details: Value| json!({"fasti:meeting": meeting(details)});
    let skipped = json!({"except": ["2024-01-01"]});
    let mut network = Network::new(with(json!({})));
    network.diverge(with(skipped.clone()), with(json!({"title": "Briefing"})));
    let merged = &network.terms()["fasti:meeting"];
    assert_eq!(json!([merged["title"], merged["except"]]), json!(["Briefing", ["2024-01-01"]]));
    assert_eq!(network.disputed(), json!([]));

    let mut network = Network::new(with(json!({})));
    network.diverge(with(skipped), with(json!({"time": "10:00"})));
    assert_eq!(network.terms()["fasti:meeting"]["except"], Value::Null);
    assert_eq!(network.disputed()[0].as_array().unwrap().len(), 2);
}

#[test]
fn level_3_keeps_its_result_unless_all_sides_are_of_level_4() {
    let [base, older, newer] = ["Pay 5. Ask HR.", "Pay 6. Ask HR.", "Pay 5. Ask Legal."];
    let mut network = Network::at_level(3, text(base));
    network.partition();
    network.activate(4);
    network.exchange(network.core, network.waco);
    network.update(network.erie, text(older));
    network.update(network.waco, text(newer));
    assert_eq!(network.disputed(), json!([[newer, older]]));

    // The base can be of any level.
    let mut network = Network::at_level(3, text(base));
    network.activate(4);
    network.diverge(text(older), text(newer));
    assert_eq!(network.terms()["description"], "Pay 6. Ask Legal.");
}
