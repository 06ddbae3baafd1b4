//! The operations that the measurements need from either system.

use std::process::{Child, Command};
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use serde_json::Value;

/// A node that takes longer than this to start or to answer a request is broken, which ends the run.
pub const TIMEOUT: Duration = Duration::from_secs(60);

/// Processes on loopback, each with its own directory. Node 0 publishes, and the others receive.
pub trait Network {
    /// Hands node 0 one publication or an array of them, and waits for its answer.
    fn publish(&mut self, body: &Value) -> anyhow::Result<()>;

    /// From now on, yields the time at which any receiver reports a change.
    fn arrivals(&mut self) -> anyhow::Result<Receiver<Instant>>;

    /// The number of policies that a node shows.
    fn policies(&self, node: usize) -> anyhow::Result<usize>;

    /// Adds a receiver, and returns the time at which its process was started.
    fn add_receiver(&mut self) -> anyhow::Result<Instant>;

    /// Every node's process, in order.
    fn processes(&self) -> Vec<&Process>;
}

/// A child process that is killed when it is dropped.
pub struct Process(pub Child);

impl Process {
    pub fn spawn(command: &mut Command) -> anyhow::Result<Self> {
        Ok(Self(command.spawn().with_context(|| format!("cannot start {command:?}"))?))
    }

    /// Peak resident memory.
    pub fn peak_megabytes(&self) -> anyhow::Result<f64> {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.0.id()))?;
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
        let kib: f64 = peak.context("a node has exited")?.trim_end_matches("kB").trim().parse()?;
        Ok(kib * 1024.0 / 1e6)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Polls a condition, and returns whether it held before the deadline.
pub fn wait_until(
    deadline: Instant,
    mut condition: impl FnMut() -> anyhow::Result<bool>,
) -> anyhow::Result<bool> {
    while Instant::now() < deadline {
        if condition()? {
            return Ok(true);
        }
        std::thread::sleep(Duration::from_millis(2));
    }
    Ok(false)
}
