//! Measures Fasti's nodes as processes with data directories on disk. `features` prints a table, and the other benchmarks
//! print one JSON object. Progress goes to stderr.
//!
//! ```sh
//! cargo run --profile dist --example bench          # all benchmarks; over an hour
//! cargo run --profile dist --example bench -- propagate --receivers 10
//! cargo run --profile dist --example bench -- features --beside ../before/target/release/fasti
//! ```
//! Figures depend on the machine, so each run measures the machine as well: what a sync of its disk and
//! an HTTP request cost.

mod caldav;
mod decades;
#[cfg(target_os = "linux")]
mod features;
mod floor;
mod in_process;
mod journal;
mod machine;
mod memory;
mod nats;
mod network;
mod settle;
mod traffic;
#[cfg(target_os = "linux")]
mod wan;

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context as _;
use clap::{Parser, ValueEnum};
use fasti_tests::Fasti;
use serde_json::{Map, Value, json};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Set in the environment, it makes this program the node that it starts.
const AS_NODE: &str = "FASTI_BENCH_NODE";

/// Measures Fasti.
#[derive(Debug, Parser)]
struct Args {
    /// What to measure [default: all]
    #[arg(value_enum)]
    what: Vec<What>,
    /// Receivers of propagate and burst; repeat for several [default: 3 and 10]
    #[arg(long, value_name = "N")]
    receivers: Vec<usize>,
    /// Alternating rounds of nats and nats-latency
    #[arg(long, value_name = "N", default_value = "7", value_parser = clap::value_parser!(u8).range(1..))]
    rounds: u8,
    /// Simulated offices, from 31 to 360; repeat for several
    #[arg(long, value_name = "N", default_values = ["40", "100"])]
    offices: Vec<usize>,
    /// Edits in ten years [default: 2,000,000]
    #[arg(long, value_name = "N", default_value = "2000000", hide_default_value = true)]
    edits: u64,
    /// Policies with a document of 2 MB
    #[arg(long, value_name = "N", default_value = "1000")]
    with_documents: usize,
    /// The TCP congestion control of wan; repeat for several
    #[arg(long, value_name = "NAME", default_values = ["bbr", "cubic"])]
    congestion_control: Vec<String>,
    /// The binary that runs the nodes [default: the one built into this benchmark]
    #[arg(long, value_name = "FASTI")]
    node: Option<PathBuf>,
    /// Another version's program, to be measured beside this one
    #[arg(long, value_name = "FASTI")]
    beside: Option<PathBuf>,
    #[cfg(target_os = "linux")]
    #[command(flatten)]
    features: features::Options,
}

impl Args {
    fn wants(&self, what: What) -> bool {
        self.what.is_empty() || self.what.contains(&what)
    }

    fn receivers(&self) -> Vec<usize> {
        if self.receivers.is_empty() { vec![3, 10] } else { self.receivers.clone() }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum What {
    /// CPU time, memory and growth of each feature through each interface, as a table; needs Python and `.ci/setup javascript-client`
    Features,
    /// 300 publications, one at a time, until each is durable on every other node
    Propagate,
    /// 10,000 publications, each its own change, until all nodes show all
    Burst,
    /// Propagate and burst beside NATS JetStream with SQLite receivers, and their lower bounds; needs nats-server and Python
    Nats,
    /// The median and 99th percentile until all nodes have a publication, and until all webhooks have, beside NATS
    NatsLatency,
    /// Time and network bytes until an edit is settled among 40 nodes, and the bytes of a publication; several minutes
    Traffic,
    /// Time and network bytes until an edit is settled among simulated offices
    Settle,
    /// Network bytes of an edit in the simulator; 300 offices take several minutes
    Simulated,
    /// Where the bytes of a single edit among 40 simulated offices go, and their lower bound
    LoneEdit,
    /// Entries and documents over lines with delay, loss and an outage, beside curl; needs root and `.ci/setup wan`
    Wan,
    /// Bytes written to disk for each publication
    Disk,
    /// Propagate and burst with and without the journal
    Journal,
    /// Calendar apps: a node with 1,000 and 10,000 events, and Radicale with as many
    Caldav,
    /// Ten offices that edited 50,000 events for ten years: disk, memory, start, and a newcomer
    Decades,
    /// Memory with 1,000 policies that each have a 2 MB document: idle, and with 20 readers of the report
    Documents,
    /// Memory with 16 concurrent imports or batches of 8 MiB, under a cap of 1 GB
    Overload,
}

fn main() -> ExitCode {
    if std::env::var_os(AS_NODE).is_some() {
        return fasti_node::main();
    }
    match run(&Args::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(args: &Args) -> anyhow::Result<()> {
    let fasti = match &args.node {
        Some(program) => Fasti::new(program),
        None => Fasti::myself(AS_NODE)?,
    };
    let mut versions = vec![fasti];
    versions.extend(args.beside.as_ref().map(Fasti::new));

    if args.what != [What::Features] {
        println!("{:#}", compare(args, &versions)?);
    }
    #[cfg(target_os = "linux")]
    if args.wants(What::Features) {
        features::run(&args.features, &versions[0], versions.get(1))?;
    }
    Ok(())
}

fn compare(args: &Args, versions: &[Fasti]) -> anyhow::Result<Value> {
    let mut figures: Vec<Value> =
        versions.iter().map(|fasti| measure(args, fasti)).collect::<Result<_, _>>()?;
    if args.wants(What::NatsLatency) {
        let sizes =
            args.receivers().into_iter().map(|count| nats::latency(versions, count, args.rounds));
        let sizes = sizes.collect::<anyhow::Result<Vec<_>>>().context("nats-latency")?;
        for (version, own) in figures.iter_mut().enumerate() {
            own["nats_latency"] = sizes.iter().map(|results| results[version].clone()).collect();
        }
    }
    Ok(match &figures[..] {
        [this, beside] => json!({ "this": this, "beside": beside }),
        _ => figures.remove(0),
    })
}

fn measure(args: &Args, fasti: &Fasti) -> anyhow::Result<Value> {
    let wants = |what| args.wants(what);
    let receivers = args.receivers();
    let mut figures = Map::new();
    figures.insert("machine".into(), machine::measure()?);
    let mut note = |name: &str, value: Value| {
        eprintln!("{name}: {value}");
        figures.insert(name.into(), value);
    };
    if wants(What::Propagate) {
        let all: anyhow::Result<Vec<Value>> =
            receivers.iter().map(|n| network::propagate(fasti, *n)).collect();
        note("propagate", json!(all.context("propagate")?));
    }
    if wants(What::Burst) {
        let all: anyhow::Result<Vec<Value>> =
            receivers.iter().map(|n| network::burst(fasti, *n)).collect();
        note("burst", json!(all.context("burst")?));
    }
    if wants(What::Nats) {
        let all: anyhow::Result<Vec<Value>> =
            receivers.iter().map(|n| nats::compare(fasti, *n, args.rounds)).collect();
        note("nats", json!(all.context("nats")?));
    }
    if wants(What::Traffic) {
        note("traffic", settle::real(fasti).context("traffic")?);
    }
    if wants(What::Settle) {
        let all: anyhow::Result<Vec<Value>> =
            args.offices.iter().map(|n| settle::simulated(*n)).collect();
        note("settle", json!(all.context("settle")?));
    }
    if wants(What::Simulated) {
        let all: anyhow::Result<Vec<Value>> =
            args.offices.iter().map(|n| traffic::simulated(*n)).collect();
        note("simulated", json!(all.context("simulated")?));
    }
    if wants(What::LoneEdit) {
        note("lone_edit", traffic::lone_edit().context("lone-edit")?);
    }
    #[cfg(target_os = "linux")]
    if wants(What::Wan) {
        note("wan", wan::measure(fasti, &args.congestion_control).context("wan")?);
    }
    if wants(What::Disk) {
        note("disk", traffic::disk(fasti).context("disk")?);
    }
    if wants(What::Journal) {
        let all: anyhow::Result<Vec<Value>> =
            receivers.iter().map(|n| journal::compare(fasti, *n)).collect();
        note("journal", json!(all.context("journal")?));
    }
    if wants(What::Caldav) {
        note("caldav", caldav::measure(fasti).context("caldav")?);
    }
    if wants(What::Decades) {
        note("decades", decades::measure(fasti, args.edits).context("decades")?);
    }
    if wants(What::Documents) {
        note("documents", memory::measure(fasti, args.with_documents).context("documents")?);
    }
    if wants(What::Overload) {
        note("overload", memory::overload(fasti).context("overload")?);
    }
    Ok(Value::Object(figures))
}
