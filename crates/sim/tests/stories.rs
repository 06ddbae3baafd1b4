//! Stories: runs that are about one thing, told with the numbers that matter.
#![allow(clippy::unwrap_used)]

use std::path::Path;

use fasti_sim::{Options, Outcome, Scenario, Stats, run};

fn live(scenario: &str, seed: u64) -> Outcome {
    let scenario: Scenario = toml::from_str(scenario).unwrap();
    let outcome = run(&scenario, seed, Options { measure: true, ..Options::default() });
    if let Err(failure) = &outcome.result {
        panic!("{failure}");
    }
    outcome
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn two_halves_agree_within_a_minute_of_a_long_partition() {
    let outcome = live(
        r#"
        about = "half against half for a minute"
        offices = 8
        seconds = 75
        clients = { edit_every_ms = 200 }
        faults = { divide_at_second = 5, divide_seconds = 65 }
        "#,
        1,
    );
    assert!(outcome.stats.edits > 100);
    assert!(outcome.stats.healed_us < 60_000_000, "{:?}", outcome.stats);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn twenty_newcomers_join_a_busy_network() {
    let outcome = live(
        r#"
        about = "joins"
        offices = 3
        seconds = 60
        clients = { edit_every_ms = 300 }
        faults = { joins = 20 }
        "#,
        1,
    );
    assert_eq!(outcome.stats.joined, 20);
}

#[test]
fn in_a_mesh_every_office_gets_a_change_in_one_hop_and_once() {
    let outcome = live(
        r#"
        about = "a mesh"
        offices = 30
        seconds = 15
        clients = { edit_every_ms = 200, from_second = 2, edits_max = 50, publish_only = true }
        "#,
        1,
    );
    let figures = outcome.figures.unwrap();
    assert_eq!(figures.copies_max, 1, "{figures:?}");
    // A link of at most 100 ms, 2 ms of jitter, two commits and what else they waited for.
    assert!(figures.p99_ms < 115.0, "{figures:?}");
}

/// Every office has one way to the others, and is one for some of them.
#[test]
fn with_most_links_missing_a_change_is_everywhere_within_a_second() {
    let outcome = live(
        r#"
        about = "a tree"
        offices = 7
        seconds = 15
        clients = { edit_every_ms = 200, from_second = 2, edits_max = 50, publish_only = true }
        faults = { apart = 1.0 }
        "#,
        1,
    );
    let figures = outcome.figures.unwrap();
    assert_eq!(figures.reached, figures.changes * 6);
    assert_eq!(figures.copies_max, 1, "{figures:?}");
    assert!(figures.max_ms < 1000.0, "{figures:?}");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn on_rings_every_office_gets_a_change_at_most_four_times() {
    let outcome = live(
        r#"
        about = "rings"
        offices = 100
        seconds = 10
        # Three minutes, and the round in which receipts are acknowledged.
        heal_seconds = 1680
        clients = { edit_every_ms = 100, from_second = 3, edits_max = 30, publish_only = true }
        "#,
        1,
    );
    let figures = outcome.figures.unwrap();
    assert!(figures.copies_max <= 4, "{figures:?}");
    assert_eq!(figures.reached, figures.changes * 99);
    assert!(figures.p99_ms < 350.0, "{figures:?}");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn on_rings_offices_behind_nat_get_every_change() {
    let outcome = live(
        r#"
        about = "rings with few who can be dialled"
        offices = 60
        seconds = 40
        clients = { edit_every_ms = 200, from_second = 20, edits_max = 50, publish_only = true }
        faults = { hidden = 0.9 }
        "#,
        1,
    );
    let figures = outcome.figures.unwrap();
    assert_eq!(figures.reached, figures.changes * 59);
    assert!(figures.max_ms < 1000.0, "{figures:?}");
}

/// That the oracles of removals and lies have something to look at.
#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn in_the_scenario_of_removals_all_of_it_happens() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/members.toml");
    let scenario = Scenario::load(&path).unwrap();
    let (mut removals, mut cut, mut stayed, mut rotated, mut lies) = (0, 0, 0, 0, 0);
    for seed in 1..=8 {
        let outcome = run(&scenario, seed, Options::default());
        if let Err(failure) = &outcome.result {
            panic!("{failure}");
        }
        removals += outcome.stats.removals;
        cut += outcome.stats.cut;
        stayed += outcome.stats.stayed;
        rotated += outcome.stats.rotated;
        lies += outcome.stats.lies;
    }
    assert!(removals > 8 && cut > 8 && stayed > 8 && rotated > 2 && lies > 100);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn in_the_scenario_of_keys_replacements_both_win_and_lose() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/keys.toml");
    let scenario = Scenario::load(&path).unwrap();
    let (mut won, mut lost, mut cut) = (0, 0, 0);
    let has_seen_all = (1..=20).any(|seed| {
        let outcome = run(&scenario, seed, Options::default());
        outcome.result.unwrap();
        won += outcome.stats.replaced;
        lost += outcome.stats.replacements_lost;
        cut += outcome.stats.cut;
        won > 0 && lost > 0 && cut > 0
    });
    assert!(has_seen_all, "{won} won, {lost} lost, {cut} entries cut off");
}

/// That the oracle of bookings has something to look at, where promises are kept and where some are broken.
#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn in_the_scenarios_of_bookings_most_that_is_settled_is_looked_for() {
    let of = |name: &str, seeds: u64| {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios").join(name);
        let scenario = Scenario::load(&path).unwrap();
        let mut totals = [0; 4];
        for seed in 1..=seeds {
            let outcome = run(&scenario, seed, Options::default());
            if let Err(failure) = &outcome.result {
                panic!("{failure}");
            }
            let Stats { decided, settled, kept, excused, .. } = outcome.stats;
            for (total, count) in totals.iter_mut().zip([decided, settled, kept, excused]) {
                *total += count;
            }
        }
        totals
    };
    let [decided, settled, kept, excused] = of("bookings.toml", 10);
    let counted = format!("{decided} decided, {settled} settled, {kept} kept, {excused} excused");
    assert!(decided > 20 && settled > 300, "{counted}");
    assert!(kept > 20 * settled && 2 * excused < settled, "{counted}");
    let [decided, settled, kept, excused] = of("all_faults.toml", 40);
    let counted = format!("{decided} decided, {settled} settled, {kept} kept, {excused} excused");
    assert!(decided > 25 && settled > 250, "{counted}");
    assert!(kept > 2 * settled && 4 * excused < 3 * settled, "{counted}");
}

/// That the oracle of deliveries has something to look at.
#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn in_the_scenario_of_deliveries_all_of_it_happens() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/deliveries.toml");
    let scenario = Scenario::load(&path).unwrap();
    // Chance has each of it happen in more seeds or fewer: so as many are run as it takes.
    let wanted = [60, 5000, 3000, 10, 50, 50];
    let mut totals = [0; 6];
    for seed in 17..=40 {
        let outcome = run(&scenario, seed, Options::default());
        if let Err(failure) = &outcome.result {
            panic!("{failure}");
        }
        let Stats { systems, deliveries, confirmed, dead, replayed, stale, .. } = outcome.stats;
        let counts = [systems, deliveries, confirmed, dead, replayed, stale];
        for (total, count) in totals.iter_mut().zip(counts) {
            *total += count;
        }
        if totals.iter().zip(wanted).all(|(total, wanted)| *total > wanted) {
            break;
        }
    }
    let [systems, deliveries, confirmed, dead, replayed, stale] = totals;
    let counted = format!(
        "{systems} systems, {deliveries} tried, {confirmed} confirmed, {dead} dead, {replayed} replayed, {stale} stale"
    );
    assert!(totals.iter().zip(wanted).all(|(total, wanted)| *total > wanted), "{counted}");
    assert!(deliveries > confirmed + 500, "{counted}");
}

#[test]
fn the_levels_scenario_activates_a_level() {
    assert!(live(include_str!("../scenarios/levels.toml"), 1).stats.activations > 0);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn the_newer_scenario_has_conflicts_at_old_mixed_and_new_levels() {
    let mut found = [false; 3];
    let completes = |seed| {
        let counts = live(include_str!("../scenarios/newer.toml"), seed).stats.winners_checked;
        found = std::array::from_fn(|at| found[at] || counts[at] > 0);
        found == [true; 3]
    };
    assert!((2..40).any(completes), "{found:?}");
}

#[test]
fn the_receipts_scenario_signs_off_and_checks_reports() {
    let mut runs = (2..10).map(|seed| live(include_str!("../scenarios/receipts.toml"), seed).stats);
    assert!(runs.any(|stats| stats.signed_off > 0 && stats.receipts_checked > 100));
}

/// These seeds have a late concurrent edit, a successor that is approved again, and a dispute during delivery.
#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn evidence_and_finality_survive_rare_orders_of_decisions() {
    for seed in [1025, 1026, 1159] {
        assert!(live(include_str!("../scenarios/receipts.toml"), seed).stats.receipts_checked > 0);
    }
}
