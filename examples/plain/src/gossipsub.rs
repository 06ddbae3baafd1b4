//! A network of gossipsub nodes, driven through their standard input and output. All nodes are connected to each other.

pub mod node;
mod store;

use std::collections::HashSet;
use std::io::Write as _;
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use anyhow::{Context as _, ensure};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tempfile::TempDir;

use self::node::{RECEIVED, STATUS, Settings};
use crate::network::{Broadcast, Network, Process, TIMEOUT, lines, lock, wait_until};

pub struct Gossipsub {
    variant: Variant,
    limits: Limits,
    /// The number of nodes once all have started.
    size: usize,
    published: usize,
    refused: usize,
    // Before `root`, so that the processes end before their files are deleted.
    nodes: Vec<Node>,
    root: TempDir,
}

#[derive(Clone, Copy, Deserialize, Serialize)]
pub enum Variant {
    /// A receiver reports a publication on arrival, and does nothing else.
    Transport,
    /// Nodes sync each publication to disk before they send or report it, and receivers publish receipts.
    Durable,
}

#[derive(Clone, Copy, Deserialize, Serialize)]
pub enum Limits {
    Default,
    Raised,
}

struct Node {
    process: Process,
    address: String,
    answers: Receiver<String>,
    progress: Arc<Mutex<Progress>>,
}

/// The reports of one receiver.
#[derive(Default)]
struct Progress {
    /// A set, because a refused publication stays in gossipsub's cache, and so may arrive besides its retry.
    policies: HashSet<String>,
    listener: Option<Sender<Instant>>,
    has_exited: bool,
}

impl Gossipsub {
    /// Returns once all nodes are connected to each other and the mesh has formed.
    pub fn start(variant: Variant, limits: Limits, receivers: usize) -> anyhow::Result<Self> {
        let (size, root) = (receivers + 1, tempfile::tempdir()?);
        let mut network =
            Self { variant, limits, size, published: 0, refused: 0, nodes: Vec::new(), root };
        for _ in 0..size {
            network.add_receiver()?;
        }
        network.wait_for_mesh()?;
        Ok(network)
    }

    /// Starts a node, which dials all others that are running.
    fn run(&self, number: usize) -> anyhow::Result<Node> {
        let others = self.nodes.iter().enumerate().filter(|(other, _)| *other != number);
        let settings = Settings {
            number,
            size: self.size,
            variant: self.variant,
            limits: self.limits,
            file: self.root.path().join(number.to_string()),
            peers: others.map(|(_, node)| node.address.clone()).collect(),
        };
        let mut command = Command::new(std::env::current_exe()?);
        command.arg(node::COMMAND).arg(serde_json::to_string(&settings)?);
        let mut process = Process::spawn(command.stdin(Stdio::piped()).stdout(Stdio::piped()))?;
        let output = process.0.stdout.take().context("a node has no output")?;
        let (sender, answers) = mpsc::channel();
        let progress = Arc::new(Mutex::new(Progress::default()));
        let reports = Arc::clone(&progress);
        std::thread::spawn(move || {
            for line in lines(output) {
                match line.strip_prefix(RECEIVED) {
                    Some(policy) => lock(&reports).add(policy),
                    None => drop(sender.send(line)),
                }
            }
            lock(&reports).has_exited = true;
        });
        let address = answers.recv_timeout(TIMEOUT).context("a gossipsub node did not start")?;
        Ok(Node { process, address, answers, progress })
    }

    fn wait_for_mesh(&mut self) -> anyhow::Result<()> {
        let (deadline, others) = (Instant::now() + TIMEOUT, self.nodes.len() - 1);
        let mesh_min = libp2p::gossipsub::Config::default().mesh_n_low().min(others);
        for node in &mut self.nodes {
            let has_formed = wait_until(deadline, || {
                let (subscribers, mesh) = node.ask(STATUS)?;
                Ok(subscribers == others && mesh >= mesh_min)
            })?;
            ensure!(has_formed, "the gossipsub nodes did not connect and form a mesh");
        }
        Ok(())
    }
}

impl Network for Gossipsub {
    fn publish(&mut self, body: &Value) -> anyhow::Result<()> {
        (self.published, self.refused) = self.nodes[0].ask(&body.to_string())?;
        Ok(())
    }

    fn arrivals(&mut self) -> anyhow::Result<Receiver<Instant>> {
        let (sender, arrivals) = mpsc::channel();
        for node in &self.nodes {
            lock(&node.progress).listener = Some(sender.clone());
        }
        Ok(arrivals)
    }

    fn policies(&self, node: usize) -> anyhow::Result<usize> {
        let progress = lock(&self.nodes[node].progress);
        ensure!(!progress.has_exited, "gossipsub node {node} has exited");
        Ok(if node == 0 { self.published } else { progress.policies.len() })
    }

    fn add_receiver(&mut self) -> anyhow::Result<Instant> {
        let start = Instant::now();
        self.nodes.push(self.run(self.nodes.len())?);
        Ok(start)
    }

    fn processes(&self) -> Vec<&Process> {
        self.nodes.iter().map(|node| &node.process).collect()
    }
}

impl Broadcast for Gossipsub {
    fn refused(&self) -> usize {
        self.refused
    }

    fn policies_everywhere(&self) -> anyhow::Result<usize> {
        let sets = self.nodes[1..].iter().map(|node| lock(&node.progress).policies.clone());
        Ok(sets.reduce(|common, set| &common & &set).map_or(0, |common| common.len()))
    }

    fn restart(&mut self, node: usize) -> anyhow::Result<()> {
        self.nodes[node] = self.run(node)?;
        self.wait_for_mesh()
    }
}

impl Node {
    fn ask(&mut self, request: &str) -> anyhow::Result<(usize, usize)> {
        let input = self.process.0.stdin.as_mut().context("a node has no input")?;
        input.write_all(format!("{request}\n").as_bytes())?;
        let answer = self.answers.recv_timeout(TIMEOUT).context("a node did not answer")?;
        Ok(serde_json::from_str(&answer)?)
    }
}

impl Progress {
    fn add(&mut self, policy: &str) {
        if self.policies.insert(policy.into())
            && let Some(listener) = &self.listener
        {
            let _ = listener.send(Instant::now());
        }
    }
}
