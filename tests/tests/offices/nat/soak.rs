//! The soak test: real nodes on separate hosts, under a steady load and random real faults. See docs/testing.md.
//!
//! A [`Run`] injects one [`Fault`] at a time. It compares the monitors with the fault while that lasts, heals it, waits for
//! convergence, and audits the data. It records each violated requirement and goes on.

mod alerts;
mod audit;
mod client;
mod faults;
mod load;
mod monitors;
mod network;
mod planted;
mod prometheus;
mod report;
mod run;
mod uplink;
mod usage;

use std::time::{Duration, Instant};

use fastrand::Rng;

use faults::Fault;
use network::{Layout, Network};
use report::Report;
use run::Run;

/// Runs every fault once, and further rounds until `FASTI_SOAK_SECONDS` have passed.
#[test]
#[ignore = "needs root, ip, nft, libfaketime, Python and Prometheus"]
fn slow_random_faults() {
    let seed = setting("FASTI_SOAK_SEED").unwrap_or(1);
    let duration = Duration::from_secs(setting("FASTI_SOAK_SECONDS").unwrap_or(0));
    let mut report = Report::new();
    report.note(&format!("seed {seed}, for at least {} s", duration.as_secs()));

    let (newcomer, founders) = network::THREE_HUBS.offices.split_last().unwrap();
    let mut network = Network::new(&Layout { offices: founders, ..network::THREE_HUBS });
    faults::join_with_wrong_clock(&mut network, *newcomer, &mut report);
    let mut run = Run::start(network, seed, report);

    let started = Instant::now();
    let mut rng = Rng::with_seed(seed);
    for fault in Fault::round(&mut rng) {
        run.endure(&fault);
    }
    let further_faults = std::iter::repeat_with(|| Fault::round(&mut rng)).flatten();
    for fault in further_faults.take_while(|_| started.elapsed() < duration) {
        run.endure(&fault);
    }
    run.finish().assert_no_violation();
}

#[test]
#[ignore = "needs root, ip, nft, libfaketime, Python and Prometheus"]
fn slow_one_hub_is_healthy() {
    assert_healthy(&network::ONE_HUB);
}

#[test]
#[ignore = "needs root, ip, nft, libfaketime, Python and Prometheus"]
fn slow_two_hubs_with_their_own_branches_are_healthy() {
    assert_healthy(&network::TWO_HUBS);
}

#[test]
#[ignore = "needs root, ip, nft, libfaketime, Python and Prometheus"]
fn slow_three_hubs_are_healthy() {
    assert_healthy(&network::THREE_HUBS);
}

fn assert_healthy(layout: &Layout<'_>) {
    let mut run = Run::start(Network::new(layout), 1, Report::new());
    run.endure(&Fault::None);
    run.finish().assert_no_violation();
}

fn setting(name: &str) -> Option<u64> {
    let value = std::env::var(name).ok()?;
    Some(value.parse().unwrap_or_else(|_| panic!("{name} must be a whole number, not {value:?}")))
}
