//! Compares Fasti with the plain design: one Automerge document that `samod` syncs. Prints one JSON object; progress goes to
//! stderr. docs/measured.md describes the method. Needs Linux, for the memory figures.

mod fasti;
mod measure;
mod network;
mod peer;
mod plain;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, bail};
use serde_json::{Map, Value, json};

use crate::fasti::Fasti;
use crate::measure::{Outcome, Work};
use crate::network::Network;
use crate::plain::Plain;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const USAGE: &str = "usage: plain FASTI [OPTION N]...

FASTI is the path of an optimized `fasti` binary.

  --rounds N        Rounds of each measurement [default: 3]
  --receivers N     Receivers of propagate and burst [default: 3 and 10]
  --publications N  Publications of propagate [default: 300]
  --changes N       Publications of burst and join [default: 10000]
  --limit N         Seconds for each measurement [default: 12]";

struct Args {
    fasti: PathBuf,
    rounds: usize,
    receivers: Vec<usize>,
    work: Work,
}

type Measurement = fn(&mut dyn Network, &Work) -> anyhow::Result<Outcome>;

fn main() -> anyhow::Result<()> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    if let Some((first, rest)) = args.split_first()
        && first == peer::COMMAND
    {
        return peer::run(rest);
    }
    let args = parse(&args)?;
    let mut figures = Map::new();
    let mut add = |name: String, measurement: Measurement, receivers: usize| {
        let result = compare(&args, &name, measurement, receivers).with_context(|| name.clone())?;
        figures.insert(name, result);
        anyhow::Ok(())
    };
    for &receivers in &args.receivers {
        add(format!("propagate_{receivers}"), measure::propagate, receivers)?;
        add(format!("burst_{receivers}"), measure::burst, receivers)?;
    }
    add("join".into(), measure::join, 0)?;
    println!("{:#}", Value::Object(figures));
    Ok(())
}

fn parse(args: &[String]) -> anyhow::Result<Args> {
    let (fasti, options) =
        args.split_first().filter(|(path, _)| !path.starts_with('-')).context(USAGE)?;
    let work = Work { publications: 300, changes: 10_000, limit: Duration::from_secs(12) };
    let mut args = Args { fasti: fasti.into(), rounds: 3, receivers: vec![3, 10], work };
    for option in options.chunks(2) {
        let value = option.get(1).and_then(|text| text.parse::<usize>().ok());
        match (option[0].as_str(), value.filter(|value| *value > 0)) {
            ("--rounds", Some(value)) => args.rounds = value,
            ("--receivers", Some(value)) => args.receivers = vec![value],
            ("--publications", Some(value)) => args.work.publications = value,
            ("--changes", Some(value)) => args.work.changes = value,
            ("--limit", Some(value)) => args.work.limit = Duration::from_secs(value as u64),
            _ => bail!("invalid option `{}`\n\n{USAGE}", option.join(" ")),
        }
    }
    Ok(args)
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
