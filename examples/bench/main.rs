//! Measures Fasti: nodes as processes with folders on disk, and the core by itself. Prints one JSON object;
//! progress goes to stderr.
//!
//! ```sh
//! cargo run --profile dist --example bench          # all benchmarks; over an hour
//! cargo run --profile dist --example bench -- propagate --receivers 10
//! cargo run --profile dist --example bench -- large edits --beside ../before/target/release/fasti
//! ```
//! Figures depend on the machine, so each run measures the machine as well: what a sync of its disk and
//! an HTTP request cost.

mod age;
mod amendments;
mod browsers;
mod caldav;
mod cpu;
mod decades;
mod deliver;
mod draft_age;
mod floor;
mod follower;
mod growth;
mod in_process;
mod journal;
mod large;
mod large_document;
mod lists;
mod machine;
mod memory;
mod nats;
mod network;
mod network_document;
mod pages;
mod proofs;
mod settle;
mod size;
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

/// Measures Fasti; prints JSON.
#[derive(Debug, Parser)]
struct Args {
    /// What to measure [default: all]
    #[arg(value_enum)]
    what: Vec<What>,
    /// Receivers of propagate and burst; repeat for several [default: 3 and 10]
    #[arg(long, value_name = "N")]
    receivers: Vec<usize>,
    /// Changes that a fresh node has to get, or that are backed up; repeat for several [default: 10000 and 100000]
    #[arg(long, value_name = "N")]
    changes: Vec<u64>,
    /// Simulated offices, from 31 to 360; repeat for several
    #[arg(long, value_name = "N", default_values = ["40", "100"])]
    offices: Vec<usize>,
    /// Edits in ten years [default: 2,000,000]
    #[arg(long, value_name = "N", default_value = "2000000", hide_default_value = true)]
    edits: u64,
    /// Policies in the overview of amendments
    #[arg(long, value_name = "N", default_value = "5000")]
    policies: usize,
    /// Policies of 20 kB in large-document
    #[arg(long, value_name = "N", default_value = "2000", value_parser = clap::value_parser!(u64).range(1..))]
    long_policies: u64,
    /// Edits of the old policy in age and draft-age
    #[arg(long, value_name = "N", default_value = "3000")]
    age: usize,
    /// The same for the other binary, which may be too slow for more
    #[arg(long, value_name = "N", default_value = "300")]
    age_beside: usize,
    /// Policies in size
    #[arg(long, value_name = "N", default_value = "10000", value_parser = clap::value_parser!(u32).range(1..))]
    size: u32,
    /// A directory in which size keeps its policies for later runs
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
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
    /// A fresh node gets everything
    Join,
    /// A node that was away gets 1,000 changes
    Rejoin,
    /// A backup of a running node, and a node that is restored from it
    Backup,
    /// 300 bookings in a network of five, one at a time, until each is settled for the office that booked
    Book,
    /// 20,000 signed deliveries to one webhook
    Deliver,
    /// 200 publications, one at a time, until the systems of ten offices have applied each
    Confirm,
    /// Calendar apps: a node with 1,000 and 10,000 events, and Radicale with as many
    Caldav,
    /// 50,000 events as people have them: importing, memory, starting, and writing while others read
    Large,
    /// 20,000 edits of one event
    Edits,
    /// Ten offices that edited 50,000 events for ten years: disk, memory, start, and a newcomer
    Decades,
    /// One policy's report, short proof and bundle among the edits of ten years, also after a removal
    Proofs,
    /// Startup, memory and every list with bookings, policies and meetings, at two sizes
    Growth,
    /// Status, and memory with 20 browsers, with 5,000 policies
    Policies,
    /// The overview of 5,000 policies with 10 amendments each, beside 5,000 without
    Amendments,
    /// CPU time and disk for a policy of 20 kB after 30 and 3,000 edits; with --beside, in alternating rounds
    Age,
    /// CPU time of submitting a draft after 30 and 3,000 edits; with --beside, in alternating rounds
    DraftAge,
    /// CPU time and memory of the list and the schedule with 10,000 policies; with --beside, in alternating rounds
    Size,
    /// Lists and reports of 2,000 policies and an agenda of 3,000 meetings; with --beside, in alternating requests
    Lists,
    /// The network's document with 500 and 5,000 policies of ten edits each: memory, a rebuild, a first sync and drafts
    NetworkDocument,
    /// The network's document with 2,000 policies of 20 kB in three versions: a download, a first sync and drafts in JavaScript;
    /// needs `.ci/setup automerge-example`
    LargeDocument,
    /// Memory with 1,000 policies that each have a 2 MB document: idle, and with 20 readers of the report
    Documents,
    /// Memory with 16 concurrent imports or batches of 8 MiB, under a cap of 1 GB
    Overload,
    /// Startup and memory with 50,000 and 500,000 bookings
    Startup,
    /// One core by itself: applying and opening
    InProcess,
}

fn main() -> ExitCode {
    if std::env::var_os(AS_NODE).is_some() {
        return fasti_node::main();
    }
    match compare(&Args::parse()) {
        Ok(figures) => {
            println!("{figures:#}");
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn compare(args: &Args) -> anyhow::Result<Value> {
    let fasti = match &args.node {
        Some(program) => Fasti::new(program),
        None => Fasti::myself(AS_NODE)?,
    };
    let mut versions = vec![fasti];
    let mut figures = vec![measure(args, &versions[0])?];
    if let Some(beside) = &args.beside {
        eprintln!("{}:", beside.display());
        versions.push(Fasti::new(beside));
        figures.push(measure(args, &versions[1])?);
    }
    if args.wants(What::Age) {
        let ages = age::measure(&versions, [args.age, args.age_beside]).context("age")?;
        for (own, age) in figures.iter_mut().zip(ages) {
            own["age"] = age;
        }
    }
    if args.wants(What::DraftAge) {
        let drafts = draft_age::measure(&versions, args.age).context("draft-age")?;
        for (own, drafts) in figures.iter_mut().zip(drafts) {
            own["draft_age"] = drafts;
        }
    }
    if args.wants(What::Size) {
        let sizes = size::measure(&versions, args.size, args.keep.as_deref()).context("size")?;
        for (own, size) in figures.iter_mut().zip(sizes) {
            own["size"] = size;
        }
    }
    if args.wants(What::Lists) {
        figures[0]["lists"] = lists::measure(&versions[0], versions.get(1)).context("lists")?;
    }
    if args.wants(What::NetworkDocument) {
        let sizes = [args.policies / 10, args.policies].into_iter();
        let sizes =
            sizes.map(|size| network_document::measure(&versions[0], versions.get(1), size as u64));
        figures[0]["network_document"] =
            sizes.collect::<anyhow::Result<_>>().context("network-document")?;
    }
    if args.wants(What::LargeDocument) {
        figures[0]["large_document"] =
            large_document::measure(&versions[0], versions.get(1), args.long_policies)
                .context("large-document")?;
    }
    if args.wants(What::NatsLatency) {
        let sizes = args.receivers().into_iter().map(|count| nats::latency(&versions, count));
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
    let changes =
        if args.changes.is_empty() { vec![10_000, 100_000] } else { args.changes.clone() };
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
            receivers.iter().map(|n| nats::compare(fasti, *n)).collect();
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
    if wants(What::Join) {
        let all: anyhow::Result<Vec<Value>> =
            changes.iter().map(|n| network::join(fasti, *n)).collect();
        note("join", json!(all.context("join")?));
    }
    if wants(What::Book) {
        note("book", network::book(fasti).context("book")?);
    }
    if wants(What::Deliver) {
        note("deliver", deliver::throughput(fasti).context("deliver")?);
    }
    if wants(What::Confirm) {
        note("confirm", deliver::latency(fasti).context("confirm")?);
    }
    if wants(What::Caldav) {
        note("caldav", caldav::measure(fasti).context("caldav")?);
    }
    if wants(What::Rejoin) {
        note("rejoin", network::rejoin(fasti).context("rejoin")?);
    }
    if wants(What::Backup) {
        let all: anyhow::Result<Vec<Value>> =
            changes.iter().map(|n| network::backup(fasti, *n)).collect();
        note("backup", json!(all.context("backup")?));
    }
    if wants(What::Large) {
        note("large", large::measure(fasti).context("large")?);
    }
    if wants(What::Edits) {
        note("edits", large::edits(fasti).context("edits")?);
    }
    if wants(What::Decades) {
        note("decades", decades::measure(fasti, args.edits).context("decades")?);
    }
    if wants(What::Proofs) {
        note("proofs", proofs::measure(fasti, args.edits).context("proofs")?);
    }
    if wants(What::Growth) {
        note("growth", growth::measure(fasti).context("growth")?);
    }
    if wants(What::Policies) {
        note("policies", growth::policies(fasti).context("policies")?);
    }
    if wants(What::Amendments) {
        note("amendments", amendments::measure(fasti, args.policies).context("amendments")?);
    }
    if wants(What::Documents) {
        note("documents", memory::measure(fasti, args.with_documents).context("documents")?);
    }
    if wants(What::Overload) {
        note("overload", memory::overload(fasti).context("overload")?);
    }
    if wants(What::Startup) {
        note("startup", growth::startup(fasti).context("startup")?);
    }
    if wants(What::InProcess) {
        note("in_process", json!(in_process::run(&[1_000, 10_000, 100_000])?));
    }
    Ok(Value::Object(figures))
}
