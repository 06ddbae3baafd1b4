//! The operations that the measurements need from each system.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, ChildStdout, Command};
use std::sync::mpsc::Receiver;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use rustix::process::{Pid, Signal};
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

/// A network in which lost messages can be counted.
pub trait Broadcast: Network {
    /// The number of publications that node 0 had to retry, because its transport refused them.
    fn refused(&self) -> usize;

    /// The number of policies that every node shows.
    fn policies_everywhere(&self) -> anyhow::Result<usize>;

    /// Replaces the process of a receiver that was killed before the first publication.
    fn restart(&mut self, node: usize) -> anyhow::Result<()>;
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

    /// User and system time of all threads, including those that have ended.
    pub fn cpu_seconds(&self) -> anyhow::Result<f64> {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", self.0.id()))?;
        // The name is field 2 and may contain spaces. `utime` and `stime` are fields 14 and 15.
        let (_, fields) = stat.rsplit_once(')').context("a process has no name")?;
        let ticks = fields.split_whitespace().skip(11).take(2).map(str::parse::<f64>);
        Ok(ticks.sum::<Result<f64, _>>()? / rustix::param::clock_ticks_per_second() as f64)
    }

    pub fn signal(&self, signal: Signal) -> anyhow::Result<()> {
        Ok(rustix::process::kill_process(Pid::from_child(&self.0), signal)?)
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

pub fn lines(output: ChildStdout) -> impl Iterator<Item = String> {
    BufReader::new(output).lines().map_while(Result::ok)
}

pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
