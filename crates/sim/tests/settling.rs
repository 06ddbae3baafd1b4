//! In a large network, a lone edit settles within 10 simulated seconds and 10 kB per office.
#![allow(clippy::unwrap_used)]

use fasti_sim::{Scenario, measure_settling};

fn meets_targets(offices: usize, hidden: f64) {
    let mut scenario: Scenario =
        toml::from_str(include_str!("../scenarios/large/settle.toml")).unwrap();
    (scenario.offices, scenario.faults.hidden) = (offices, hidden);
    let edits = measure_settling(&scenario, 1).unwrap();
    println!("{edits:?}");
    assert_eq!(edits.len(), 5);
    assert!(
        edits.iter().all(|edit| edit.milliseconds <= 10_000 && edit.bytes_per_office <= 10_000)
    );
}

#[test]
fn forty_offices_on_rings() {
    meets_targets(40, 0.0);
}

#[test]
fn forty_offices_with_one_hub() {
    meets_targets(40, 1.0);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_hundred_offices_on_rings() {
    meets_targets(100, 0.0);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_hundred_offices_with_one_hub() {
    meets_targets(100, 1.0);
}
