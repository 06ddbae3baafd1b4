//! Every scenario under some seeds: what runs on each change of the program. The suite as a whole is some
//! hundreds of seeds; `fasti-sim run` runs as many as there is time for.
#![allow(clippy::unwrap_used)]

use std::path::{Path, PathBuf};

use fasti_sim::{Mutation, Options, Scenario, Sweep, sweep};

/// Seeds of each scenario in the fast suite. The module `remaining` runs the rest, in `.ci/full`.
const FAST_SEEDS: u64 = 1;

fn holds(name: &str, from: u64, seeds: u64) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios").join(name);
    let scenario = Scenario::load(&path).unwrap();
    let plan = Sweep { scenarios: vec![(path, scenario)], from, seeds, jobs: 1 };
    let failures = sweep(&plan, Options::default(), || false, |_, _, _| {});
    let told: Vec<String> = failures
        .iter()
        .map(|(path, failure)| {
            let file: PathBuf = path.components().rev().take(4).collect();
            let file: PathBuf = file.components().rev().collect();
            format!("{failure}\nreplay: {}", failure.replay(&file, Mutation::None))
        })
        .collect();
    assert!(told.is_empty(), "{}", told.join("\n"));
}

#[test]
fn a_proposal_during_a_slow_cancellation() {
    holds("replicas.toml", 20139, 1);
}

#[test]
fn a_sign_off_before_an_approval_under_another_publication_type() {
    holds("replicas.toml", 40062, 1);
}

#[test]
fn concurrent_approvals_under_different_publication_types() {
    holds("replicas.toml", 40292, 1);
}

/// A test for each scenario file, so that they run side by side and none is forgotten.
macro_rules! scenarios {
    ($($(#[$attribute:meta])* $name:ident: $seeds:literal,)*) => {
        $(
            #[test]
            $(#[$attribute])*
            fn $name() {
                holds(concat!(stringify!($name), ".toml"), 1, FAST_SEEDS);
            }
        )*

        mod remaining {
            use super::{FAST_SEEDS, holds};
            $(
                #[test]
                #[ignore = "slow: .ci/test --slow runs it"]
                fn $name() {
                    holds(concat!(stringify!($name), ".toml"), 1 + FAST_SEEDS, $seeds - FAST_SEEDS);
                }
            )*
        }

        #[test]
        fn every_scenario_file_is_run() {
            let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios");
            let named = [$(concat!(stringify!($name), ".toml")),*];
            for file in std::fs::read_dir(folder).unwrap() {
                let file = file.unwrap().file_name().into_string().unwrap();
                let is_scenario = Path::new(&file).extension().is_some_and(|e| e == "toml");
                assert!(!is_scenario || named.contains(&file.as_str()), "{file} is not run");
            }
        }
    };
}

scenarios! {
    all_faults: 40,
    authors: 20,
    bookings: 25,
    calm: 10,
    clocks: 20,
    #[ignore = "slow: .ci/test --slow runs it"]
    crashes: 8,
    deliveries: 10,
    erasing: 30,
    everything: 10,
    forks: 12,
    garbage: 20,
    hub: 12,
    joins: 12,
    keys: 40,
    levels: 10,
    #[ignore = "slow: .ci/test --slow runs it"]
    liars: 12,
    #[ignore = "slow: .ci/test --slow runs it"]
    lossy: 6,
    members: 40,
    newer: 20,
    #[ignore = "slow: .ci/test --slow runs it"]
    partitions: 8,
    polls: 6,
    receipts: 10,
    replicas: 13,
    rings: 10,
    roles: 20,
    rooms: 6,
    #[ignore = "slow: .ci/test --slow runs it"]
    slow_disks: 6,
    sponsors: 10,
}
