//! A network of Fasti nodes, driven through the command line and the HTTP API.

use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::time::Instant;

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tempfile::TempDir;
use ureq::Agent;

use crate::network::{Broadcast, Network, Process, TIMEOUT, wait_until};

pub struct Fasti {
    program: PathBuf,
    agent: Agent,
    // Before `root`, so that the processes end before their directories are deleted.
    nodes: Vec<Node>,
    root: TempDir,
}

struct Node {
    process: Process,
    url: String,
    authorization: String,
}

impl Fasti {
    /// Returns once all nodes are connected to each other and in sync.
    pub fn start(program: &Path, receivers: usize) -> anyhow::Result<Self> {
        let agent = Agent::config_builder().proxy(None).timeout_recv_response(Some(TIMEOUT));
        let mut network = Self {
            program: program.into(),
            agent: agent.build().into(),
            nodes: Vec::new(),
            root: tempfile::tempdir()?,
        };
        network.call(0, &["init", "--office", "Office 0"])?;
        network.nodes.push(network.run(0)?);
        for _ in 0..receivers {
            network.add_receiver()?;
        }
        let in_sync = wait_until(Instant::now() + TIMEOUT, || network.is_in_sync())?;
        ensure!(in_sync, "the Fasti nodes did not connect and sync");
        Ok(network)
    }

    fn dir(&self, node: usize) -> PathBuf {
        self.root.path().join(node.to_string())
    }

    fn command(&self, node: usize, args: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command.args(args).arg("--dir").arg(self.dir(node)).stdin(Stdio::null());
        command.envs([("FASTI_NO_MDNS", "1"), ("FASTI_PROXY", "none"), ("FASTI_LOG", "error")]);
        command
    }

    fn call(&self, node: usize, args: &[&str]) -> anyhow::Result<String> {
        let output = self.command(node, args).output();
        let output = output.with_context(|| format!("cannot run {}", self.program.display()))?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "fasti {}: {errors}", args[0]);
        Ok(String::from_utf8(output.stdout)?.trim().into())
    }

    fn run(&self, node: usize) -> anyhow::Result<Node> {
        let args = ["run", "--http", "127.0.0.1:0", "--listen", "/ip4/127.0.0.1/tcp/0"];
        let process = Process::spawn(self.command(node, &args).stdout(Stdio::null()))?;
        let path = self.dir(node).join("node.json");
        let mut file = Value::Null;
        wait_until(Instant::now() + TIMEOUT, || {
            let bytes = std::fs::read(&path).unwrap_or_default();
            file = serde_json::from_slice(&bytes).unwrap_or_default();
            Ok(!file.is_null())
        })?;
        let field = |name: &str| file[name].as_str().context("a Fasti node did not start");
        let authorization = format!("Bearer {}", field("token")?);
        Ok(Node { process, url: field("http")?.into(), authorization })
    }

    fn get(&self, node: usize, path: &str) -> anyhow::Result<ureq::Body> {
        let Node { url, authorization, .. } = &self.nodes[node];
        let request = self.agent.get(format!("{url}{path}")).header("authorization", authorization);
        Ok(request.call()?.into_body())
    }

    fn is_in_sync(&self) -> anyhow::Result<bool> {
        let mut frontiers = Vec::new();
        for node in 0..self.nodes.len() {
            let status: Value =
                serde_json::from_slice(&self.get(node, "/v1/status")?.read_to_vec()?)?;
            if status["peers"].as_array().map_or(0, Vec::len) + 1 < self.nodes.len() {
                return Ok(false);
            }
            frontiers.push(status["frontier"].clone());
        }
        Ok(frontiers.iter().all(|frontier| *frontier == frontiers[0]))
    }
}

impl Network for Fasti {
    fn publish(&mut self, body: &Value) -> anyhow::Result<()> {
        let Node { url, authorization, .. } = &self.nodes[0];
        let request =
            self.agent.post(format!("{url}/v1/publish")).header("authorization", authorization);
        let mut response = request.content_type("application/json").send(body.to_string())?;
        let answers: Value = serde_json::from_slice(&response.body_mut().read_to_vec()?)?;
        // A batch succeeds even if some of its publications are refused.
        for answer in answers.as_array().into_iter().flatten() {
            ensure!(!answer["entry"].is_null(), "a publication was refused: {answer}");
        }
        Ok(())
    }

    fn arrivals(&mut self) -> anyhow::Result<Receiver<Instant>> {
        let (sender, arrivals) = mpsc::channel();
        for node in 1..self.nodes.len() {
            let stream = self.get(node, "/v1/stream?entries_only=true")?.into_reader();
            let mut lines = BufReader::new(stream).lines().map_while(Result::ok);
            // The first message has only the stream's position. No later entry is missed.
            lines.next().context("the event stream ended")?;
            let messages = lines
                .filter_map(|line| serde_json::from_str::<Value>(line.strip_prefix("data:")?).ok());
            let sender = sender.clone();
            std::thread::spawn(move || {
                // Receipts are entries too, but name no event.
                let mut changes = messages.filter(|entry| !entry["uids"][0].is_null());
                changes.try_for_each(|_| sender.send(Instant::now()))
            });
        }
        Ok(arrivals)
    }

    fn policies(&self, node: usize) -> anyhow::Result<usize> {
        let status: Value = serde_json::from_str(&self.get(node, "/v1/status")?.read_to_string()?)?;
        Ok(status["events"].as_u64().context("the status has no events")?.try_into()?)
    }

    fn add_receiver(&mut self) -> anyhow::Result<Instant> {
        let node = self.nodes.len();
        let ticket = self.call(0, &["member", "invite", "--office", &format!("Office {node}")])?;
        self.call(node, &["join", &ticket])?;
        let start = Instant::now();
        self.nodes.push(self.run(node)?);
        Ok(start)
    }

    fn processes(&self) -> Vec<&Process> {
        self.nodes.iter().map(|node| &node.process).collect()
    }
}

impl Broadcast for Fasti {
    /// A refusal fails `publish`, which ends the run.
    fn refused(&self) -> usize {
        0
    }

    /// The publisher's log is a chain, so every node has the policies of the node that has the fewest.
    fn policies_everywhere(&self) -> anyhow::Result<usize> {
        (0..self.nodes.len())
            .try_fold(usize::MAX, |fewest, node| Ok(fewest.min(self.policies(node)?)))
    }

    fn restart(&mut self, node: usize) -> anyhow::Result<()> {
        // The killed process left its address behind.
        std::fs::remove_file(self.dir(node).join("node.json"))?;
        self.nodes[node] = self.run(node)?;
        Ok(())
    }
}
