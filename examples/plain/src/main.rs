//! Compares Fasti with two plain designs: one Automerge document that `samod` syncs, and libp2p's gossipsub. Prints one JSON
//! object; progress goes to stderr. docs/measured.md describes the method. Needs Linux, for the memory and CPU figures.

mod args;
mod delivery;
mod fasti;
mod gossipsub;
mod measure;
mod network;
mod peer;
mod plain;

use std::collections::BTreeMap;

use anyhow::Context as _;
use serde_json::{Map, Value, json};

use crate::args::{Args, Rival};
use crate::delivery::Outage;
use crate::fasti::Fasti;
use crate::gossipsub::{Gossipsub, Limits, Variant};
use crate::measure::{Outcome, Work};
use crate::network::{Broadcast, Network};
use crate::plain::Plain;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

type Measurement = fn(&mut dyn Network, &Work) -> anyhow::Result<Outcome>;

fn main() -> anyhow::Result<()> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    match args.split_first() {
        Some((first, rest)) if first == peer::COMMAND => return peer::run(rest),
        Some((first, rest)) if first == gossipsub::node::COMMAND => {
            return gossipsub::node::run(rest);
        }
        _ => {}
    }
    let args = args::parse(&args)?;
    let figures = match args.rival {
        Rival::Samod => against_samod(&args)?,
        Rival::Gossipsub { limits, missed } => against_gossipsub(&args, limits, missed)?,
    };
    println!("{figures:#}");
    Ok(())
}

fn against_samod(args: &Args) -> anyhow::Result<Value> {
    let mut figures = Map::new();
    let mut add = |name: String, measurement: Measurement, receivers: usize| {
        let result = compare(args, &name, measurement, receivers).with_context(|| name.clone())?;
        figures.insert(name, result);
        anyhow::Ok(())
    };
    for &receivers in &args.receivers {
        add(format!("propagate_{receivers}"), measure::propagate, receivers)?;
        add(format!("burst_{receivers}"), measure::burst, receivers)?;
    }
    add("join".into(), measure::join, 0)?;
    Ok(figures.into())
}

/// Runs the three systems in turn. To save time, `propagate` and `burst` share a new network in each round, and the outages, which
/// mostly wait, run once on the smallest network.
fn against_gossipsub(args: &Args, limits: Limits, missed: usize) -> anyhow::Result<Value> {
    let systems = [
        ("fasti", None),
        ("gossipsub_transport", Some(Variant::Transport)),
        ("gossipsub_durable", Some(Variant::Durable)),
    ];
    let start = |variant, receivers| -> anyhow::Result<Box<dyn Broadcast>> {
        let network: Box<dyn Broadcast> = match variant {
            None => Box::new(Fasti::start(&args.fasti, receivers)?),
            Some(variant) => Box::new(Gossipsub::start(variant, limits, receivers)?),
        };
        delivery::warm_up(&*network)?;
        Ok(network)
    };
    let mut outcomes: BTreeMap<String, BTreeMap<&str, Vec<Outcome>>> = BTreeMap::new();
    let mut add = |name: &str, receivers: usize, system, outcome: anyhow::Result<Outcome>| {
        let name = format!("{name}_{}_nodes", receivers + 1);
        let outcome = outcome.with_context(|| format!("{name}, {system}"))?;
        eprintln!("{name}, {system}: {}", outcome.to_json());
        outcomes.entry(name).or_default().entry(system).or_default().push(outcome);
        anyhow::Ok(())
    };
    for &receivers in &args.receivers {
        for _ in 0..args.rounds {
            for (system, variant) in systems {
                let network = &mut *start(variant, receivers)?;
                add("propagate", receivers, system, delivery::propagate(network, &args.work))?;
                add("burst", receivers, system, delivery::burst(network, &args.work))?;
            }
        }
    }
    let receivers = args.receivers[0];
    for (name, outage) in [("pause", Outage::Pause), ("restart", Outage::Restart)] {
        for (system, variant) in systems {
            let network = &mut *start(variant, receivers)?;
            add(
                name,
                receivers,
                system,
                delivery::outage(network, outage, missed, args.work.limit),
            )?;
        }
    }
    let summaries = outcomes.into_iter().map(|(name, systems)| {
        let systems = systems.into_iter().map(|(system, rounds)| (system, summarize(&rounds)));
        (name, systems.collect::<Value>())
    });
    Ok(summaries.collect())
}

/// Runs a measurement on both systems in turn, each time on a new network.
fn compare(
    args: &Args,
    name: &str,
    measurement: Measurement,
    receivers: usize,
) -> anyhow::Result<Value> {
    let (mut fasti, mut samod) = (Vec::new(), Vec::new());
    for _ in 0..args.rounds {
        let outcome = measurement(&mut Fasti::start(&args.fasti, receivers)?, &args.work)?;
        eprintln!("{name}, Fasti: {}", outcome.to_json());
        fasti.push(outcome);
        let outcome = measurement(&mut Plain::start(receivers)?, &args.work)?;
        eprintln!("{name}, samod: {}", outcome.to_json());
        samod.push(outcome);
    }
    Ok(json!({ "fasti": summarize(&fasti), "samod": summarize(&samod) }))
}

/// Gives medians only if every round finished, because leaving out the slowest rounds would improve them.
fn summarize(outcomes: &[Outcome]) -> Value {
    let rounds: Vec<Value> = outcomes.iter().map(Outcome::to_json).collect();
    let finished: Vec<_> = outcomes.iter().filter_map(Outcome::figures).collect();
    if finished.len() < outcomes.len() {
        return json!({ "rounds_over_limit": outcomes.len() - finished.len(), "rounds": rounds });
    }
    let mut medians = Map::new();
    for name in finished[0].keys() {
        let mut values: Vec<f64> = finished.iter().map(|figures| figures[name]).collect();
        medians.insert((*name).into(), measure::percentile(&mut values, 50).into());
    }
    json!({ "median": medians, "rounds": rounds })
}
