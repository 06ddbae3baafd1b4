//! Runs `fasti` commands, and starts, stops and kills one node's process.

use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use fasti_runtime::NodeFile;
use tokio::net::TcpSocket;

use super::{Api, ports};

/// The path and environment of a `fasti` program.
#[derive(Clone, Debug)]
pub struct Fasti {
    program: PathBuf,
    env: Vec<(String, String)>,
    /// Where a node listens at its first start.
    listen: String,
}

impl Fasti {
    /// Uses the program at this path.
    pub fn new(program: impl Into<PathBuf>) -> Self {
        Self { program: program.into(), env: Vec::new(), listen: "/ip4/127.0.0.1/tcp/0".into() }
    }

    /// Uses the current executable, which must act as `fasti` when this environment variable is set.
    ///
    /// # Errors
    /// If the executable's path is unknown.
    pub fn myself(variable: &str) -> anyhow::Result<Self> {
        Ok(Self::new(std::env::current_exe()?).with_env(variable, "1"))
    }

    /// Adds an environment variable.
    #[must_use]
    pub fn with_env(mut self, name: &str, value: &str) -> Self {
        self.env.push((name.into(), value.into()));
        self
    }

    /// Builds a command for a data directory, without mDNS, colors or a proxy.
    pub fn command(&self, dir: &Path, args: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command.args(args).arg("--dir").arg(dir).env("FASTI_NO_MDNS", "1").env("NO_COLOR", "1");
        // The nodes are on this machine, whatever proxy its environment names.
        command.env("FASTI_PROXY", "none");
        command.envs(self.env.iter().map(|(name, value)| (name, value)));
        command
    }

    /// Runs a command and waits for it.
    ///
    /// # Errors
    /// If it can't be run.
    pub fn output(&self, dir: &Path, args: &[&str]) -> anyhow::Result<Output> {
        Ok(self.command(dir, args).output()?)
    }

    /// Runs a command, and returns its exit status and output as text.
    ///
    /// # Errors
    /// If it can't be run, or was ended by a signal.
    pub fn says(&self, dir: &Path, args: &[&str]) -> anyhow::Result<Said> {
        let output = self.output(dir, args)?;
        Ok(Said {
            status: output.status.code().context("ended by a signal")?,
            out: String::from_utf8(output.stdout)?,
            err: String::from_utf8(output.stderr)?,
        })
    }

    /// Runs a command, and returns its standard output.
    ///
    /// # Panics
    /// If the command fails or writes to standard error.
    #[track_caller]
    pub fn prints(&self, dir: &Path, args: &[&str]) -> String {
        match self.says(dir, args) {
            Ok(Said { status: 0, out, err }) if err.is_empty() => out,
            said => panic!("fasti {}: {said:?}", args.join(" ")),
        }
    }

    /// Runs a command, and returns its trimmed standard output.
    ///
    /// # Errors
    /// If the command fails. The error includes its standard error.
    pub fn call(&self, dir: &Path, args: &[&str]) -> anyhow::Result<String> {
        let output = self.output(dir, args)?;
        if !output.status.success() {
            bail!("fasti {}: {}", args.join(" "), String::from_utf8_lossy(&output.stderr).trim());
        }
        Ok(String::from_utf8(output.stdout)?.trim().to_owned())
    }
}

/// The result of a command.
#[derive(Debug)]
pub struct Said {
    /// Its exit status.
    pub status: i32,
    /// Its standard output.
    pub out: String,
    /// Its standard error.
    pub err: String,
}

/// A node of a test or an example. It is killed when it is dropped.
#[derive(Debug)]
pub struct Node {
    /// The office's name.
    pub name: String,
    /// The office's ID, as 64 hex digits. Empty until the first start.
    pub office: String,
    fasti: Fasti,
    dir: PathBuf,
    /// The arguments of `fasti run`, including `--http`.
    run: Vec<String>,
    /// Once it has run, it runs again at the same addresses.
    listen: Vec<String>,
    /// Sockets that keep those ports while the node is stopped.
    reservations: Vec<TcpSocket>,
    process: Option<Child>,
    api: Option<Api>,
}

impl Node {
    /// A stopped node, in a data directory that `init` or `join` created.
    pub fn new(fasti: &Fasti, name: &str, dir: &Path) -> Self {
        Self {
            name: name.into(),
            office: String::new(),
            fasti: fasti.clone(),
            dir: dir.into(),
            run: vec!["--http".into(), "127.0.0.1:0".into()],
            listen: vec![fasti.listen.clone()],
            reservations: Vec::new(),
            process: None,
            api: None,
        }
    }

    /// Replaces the arguments of `fasti run` for later starts, including the default `--http 127.0.0.1:0`.
    pub fn run_with(&mut self, args: &[&str]) {
        self.run = args.iter().map(|&arg| arg.to_owned()).collect();
    }

    /// Uses another program for later starts and commands.
    pub fn upgrade_to(&mut self, fasti: &Fasti) {
        self.fasti = fasti.clone();
    }

    /// Its data directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Its log file.
    pub fn log(&self) -> PathBuf {
        self.dir.with_extension("log")
    }

    /// The client for its HTTP API.
    ///
    /// # Panics
    /// If it isn't running.
    pub fn api(&self) -> &Api {
        self.api.as_ref().unwrap_or_else(|| panic!("{} is not running", self.name))
    }

    /// Like [`Fasti::call`], for this node's data directory.
    ///
    /// # Errors
    /// If the command fails. The error includes its standard error.
    pub fn call(&self, args: &[&str]) -> anyhow::Result<String> {
        self.fasti.call(&self.dir, args)
    }

    /// The process ID, while it runs.
    pub fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(Child::id)
    }

    /// Starts it and waits until it is ready.
    ///
    /// # Errors
    /// If it exits, or is not ready within a minute. The error includes the end of its log.
    pub fn start(&mut self) -> anyhow::Result<()> {
        // The file shows that the node is ready, so one that a killed process left must go.
        let _ = std::fs::remove_file(self.dir.join("node.json"));
        let mut log = File::options().create(true).append(true).open(self.log())?;
        writeln!(log, "--- start")?;
        let mut args = vec!["run"];
        args.extend(self.run.iter().map(String::as_str));
        for address in &self.listen {
            args.extend(["--listen", address]);
        }
        let mut command = self.fasti.command(&self.dir, &args);
        let mut process = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log).spawn()?;

        let start = Instant::now();
        let file = loop {
            if let Ok(file) = NodeFile::read(&self.dir) {
                break file;
            }
            if let Some(status) = process.try_wait()? {
                bail!("{} ended with {status}: {}", self.name, self.last_of_log());
            }
            if start.elapsed() > Duration::from_secs(60) {
                let _ = process.kill();
                bail!("{} is not ready after a minute: {}", self.name, self.last_of_log());
            }
            std::thread::sleep(Duration::from_millis(2));
        };

        self.listen = file.listen.iter().map(|address| without_peer(address)).collect();
        self.reservations =
            self.listen.iter().filter_map(|address| ports::reserve_multiaddr(address)).collect();
        let api = Api::new(&file)?;
        self.process = Some(process);
        if self.office.is_empty() {
            let status = api.get("/v1/status")?;
            self.office = status["office"].as_str().context("a status without office")?.to_owned();
        }
        self.api = Some(api);
        Ok(())
    }

    fn last_of_log(&self) -> String {
        let text = std::fs::read_to_string(self.log()).unwrap_or_default();
        let lines: Vec<_> = text.lines().collect();
        lines[lines.len().saturating_sub(10)..].join("\n")
    }

    /// Kills the process with SIGKILL, as in a crash.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn kill(&mut self) -> anyhow::Result<()> {
        self.api = None;
        if let Some(mut process) = self.process.take() {
            process.kill()?;
            process.wait()?;
        }
        Ok(())
    }

    /// Sends SIGTERM, and waits for the process to exit.
    ///
    /// # Errors
    /// If its exit status is not 0.
    pub fn stop(&mut self) -> anyhow::Result<()> {
        self.api = None;
        if let Some(mut process) = self.process.take() {
            // The shell has it built in, and slim containers have no `kill` program.
            Command::new("/bin/sh").args(["-c", &format!("kill {}", process.id())]).status()?;
            let status = process.wait()?;
            if !status.success() {
                bail!("{} stopped with {status}", self.name);
            }
        }
        Ok(())
    }

    /// Lets it run on after this program has ended.
    pub fn leave(mut self) {
        self.process = None;
    }

    /// Its CPU time in seconds and its peak memory in bytes. `None` if it is stopped, or without `/proc`.
    pub fn usage(&self) -> Option<(f64, u64)> {
        let pid = self.pid()?;
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        // Fields 14 and 15 (user and system time in hundredths of a second), counted after the name.
        let fields: Vec<&str> = stat.rsplit(") ").next()?.split(' ').collect();
        let ticks: u64 =
            fields.get(11)?.parse::<u64>().ok()? + fields.get(12)?.parse::<u64>().ok()?;
        let status = std::fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
        let kib: u64 = peak.trim().trim_end_matches(" kB").parse().ok()?;
        Some((ticks as f64 / 100.0, kib * 1024))
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // An instrumented binary writes its profile only when it exits normally.
        if std::env::var_os("LLVM_PROFILE_FILE").is_some() {
            let _ = self.stop();
        }
        let _ = self.kill();
    }
}

fn without_peer(address: &str) -> String {
    address.split("/p2p/").next().unwrap_or(address).to_owned()
}
