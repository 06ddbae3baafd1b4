//! Reads the CPU time and the peak memory of processes.

use std::fs::{self, File};
use std::io::{Read as _, Seek as _};
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail, ensure};
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike as _;
use nix::time::ClockId;
use nix::unistd::Pid;

/// The longest time for one step, or for the work that follows it.
pub(super) const TIMEOUT: Duration = Duration::from_secs(900);

const MEMORY_SAMPLE_INTERVAL: Duration = Duration::from_millis(4);
/// Processes are idle after this long with hardly any CPU time.
const IDLE_TIME: Duration = Duration::from_millis(100);
const IDLE_CPU_MAX: Duration = Duration::from_millis(3);

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Cost {
    /// Of all nodes and clients.
    pub(super) cpu: Duration,
    /// The peak of the largest node, in bytes.
    pub(super) node_memory: u64,
    /// The same for clients that are processes of their own.
    pub(super) client_memory: u64,
}

impl Cost {
    pub(super) fn include(&mut self, other: Self) {
        self.cpu += other.cpu;
        self.node_memory = self.node_memory.max(other.node_memory);
        self.client_memory = self.client_memory.max(other.client_memory);
    }
}

/// Includes the threads that have ended.
pub(super) fn process_cpu(pid: u32) -> anyhow::Result<Duration> {
    let clock = ClockId::pid_cpu_clock_id(Pid::from_raw(pid.try_into()?))?;
    Ok(clock.now()?.into())
}

pub(super) fn thread_cpu() -> anyhow::Result<Duration> {
    Ok(ClockId::CLOCK_THREAD_CPUTIME_ID.now()?.into())
}

/// In bytes. `None` if the process has ended.
pub(super) fn peak_memory(pid: u32) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    let kibibytes: u64 = peak.split_whitespace().next()?.parse().ok()?;
    Some(kibibytes * 1024)
}

pub(super) fn reset_peak_memory(pid: u32) -> anyhow::Result<()> {
    Ok(fs::write(format!("/proc/{pid}/clear_refs"), "5")?)
}

pub(super) fn wait_until_idle(pids: &[u32]) -> anyhow::Result<()> {
    let total_cpu = || pids.iter().copied().map(process_cpu).sum::<anyhow::Result<Duration>>();
    let began = Instant::now();
    loop {
        let before = total_cpu()?;
        sleep(IDLE_TIME);
        // On a busy machine, a thread with work may have had no turn.
        let is_working = pids.iter().copied().any(has_active_thread);
        if !is_working && total_cpu()? - before < IDLE_CPU_MAX {
            return Ok(());
        }
        ensure!(began.elapsed() < TIMEOUT, "a node stays busy");
    }
}

/// Runs a program, which must succeed, and returns its standard output.
pub(super) fn run(command: &mut Command) -> anyhow::Result<(Vec<u8>, Cost)> {
    let output = tempfile::tempfile()?;
    let errors = tempfile::tempfile()?;
    command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(errors.try_clone()?);

    let cpu_before = children_cpu()?;
    let began = Instant::now();
    let mut child = command.spawn().context("cannot start the program")?;
    // The kernel's figure for an ended child is at least its parent's size, so the peak is sampled.
    let mut client_memory = 0;
    let status = loop {
        client_memory = peak_memory(child.id()).unwrap_or(client_memory);
        if let Some(status) = child.try_wait()? {
            break status;
        }
        if began.elapsed() > TIMEOUT {
            child.kill()?;
        }
        sleep(MEMORY_SAMPLE_INTERVAL);
    };
    let cpu = children_cpu()? - cpu_before;

    if !status.success() {
        bail!("{status}: {:.1000}", String::from_utf8_lossy(&content(errors)?).trim());
    }
    Ok((content(output)?, Cost { cpu, client_memory, node_memory: 0 }))
}

/// Whether a thread is runnable, or waits for the disk.
fn has_active_thread(pid: u32) -> bool {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    let mut stats =
        threads.filter_map(|thread| fs::read_to_string(thread.path().join("stat")).ok());
    stats.any(|stat| stat.contains(") R ") || stat.contains(") D "))
}

fn children_cpu() -> anyhow::Result<Duration> {
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    let total = usage.user_time() + usage.system_time();
    Ok(Duration::from_micros(total.num_microseconds().try_into()?))
}

fn content(mut file: File) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.rewind()?;
    file.read_to_end(&mut bytes)?;
    Ok(bytes)
}
