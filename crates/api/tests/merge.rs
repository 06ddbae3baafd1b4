//! The route that merges a form's values.
#![allow(clippy::unwrap_used)]

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::{self, send};

fn merge(node: &TestNode, field: &Value, base: &Value, sides: &Value) -> Value {
    common::json(
        node,
        "POST /v1/merge",
        &json!({ "field": field, "base": base, "sides": sides }).to_string(),
    )
    .json()
}

#[test]
fn values_merge_by_their_parts_and_nothing_is_written() {
    let node = TestNode::start();
    let entries = || send(&node, "GET /v1/status", &[], "").json()["entries"].as_u64().unwrap();
    let before = entries();
    let long = |changed: &[usize]| {
        String::from_iter((0..3500).map(|nth| {
            format!(
                "Rule {nth} of the code is {}.\n",
                if changed.contains(&nth) { "fresh" } else { "stale" }
            )
        }))
    };
    let cases = json!([
        [
            "description",
            "Meals: $50. Hotels: $90.",
            ["Meals: $60. Hotels: $90.", "Meals: $50. Hotels: $99."],
            "Meals: $60. Hotels: $99."
        ],
        [
            "description",
            "Fly coach.",
            ["Fly coach.\n\nKeep receipts.", "Fly coach.\n\nBook early."],
            "Fly coach.\n\nKeep receipts.\n\nBook early."
        ],
        ["description", long(&[]), [long(&[1]), long(&[3000])], long(&[1, 3000])],
        ["steps", ["a"], [["a", "b"], ["c", "a"]], ["c", "a", "b"]],
        ["limits/meals", 1, [1, 2], 2],
        ["fasti:deadlines/Audit", "2027-05-01", [null, "2027-05-01"], null],
    ]);
    for case in cases.as_array().unwrap() {
        let expected = json!({ "variants": [case[3], case[3]], "clashes": false, "passages": [] });
        assert_eq!(merge(&node, &case[0], &case[1], &case[2]), expected);
    }
    assert_eq!(entries(), before);
}

#[test]
fn a_clash_has_each_sides_variant_and_whole_sentences() {
    let node = TestNode::start();
    let sides = json!([
        "Apply by Mar. 31; ask\nfirst. Fly coach.",
        "Apply by Apr. 15; ask\nfirst. Fly coach only."
    ]);
    let merged = merge(
        &node,
        &json!("description"),
        &json!("Apply by Mar. 15; ask\nfirst. Fly coach."),
        &sides,
    );
    assert_eq!(
        merged["variants"],
        json!(["Apply by Mar. 31; ask\nfirst. Fly coach only.", sides[1]])
    );
    assert_eq!(
        merged["passages"][0]["values"],
        json!(["Apply by Mar. 31; ask\nfirst.", "Apply by Apr. 15; ask\nfirst."])
    );

    let whole = merge(&node, &json!("budget"), &json!(1), &json!([2, null]));
    assert_eq!(whole, json!({ "variants": [2, null], "clashes": true, "passages": [] }));
    for count in [0, 1, 9] {
        assert_eq!(
            merge(&node, &json!("budget"), &json!(1), &json!(vec![2; count]))["status"],
            422
        );
    }
}
