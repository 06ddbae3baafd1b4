//! A network of samod peers, driven through their standard input and output. Each receiver connects only to the publisher, as to
//! a sync server.

use std::io::Write as _;
use std::process::{ChildStdout, Command, Stdio};
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tempfile::TempDir;

use crate::network::{Network, Process, TIMEOUT, lines, lock, wait_until};
use crate::peer;

pub struct Plain {
    publisher: Process,
    answers: Receiver<String>,
    /// The publisher's address and the document's ID.
    invitation: String,
    published: usize,
    receivers: Vec<(Process, Arc<Mutex<Progress>>)>,
    // Last, so that the processes end before their directories are deleted.
    root: TempDir,
}

/// The reports of one receiver.
#[derive(Default)]
struct Progress {
    /// `None` until the receiver has the document.
    policies: Option<usize>,
    listener: Option<Sender<Instant>>,
}

impl Plain {
    /// Returns once all receivers have the document.
    pub fn start(receivers: usize) -> anyhow::Result<Self> {
        let root = tempfile::tempdir()?;
        let (publisher, output) = spawn(&root, 0, "")?;
        let (sender, answers) = mpsc::channel();
        std::thread::spawn(move || lines(output).try_for_each(|line| sender.send(line)));
        let invitation = answers.recv_timeout(TIMEOUT).context("the publisher did not start")?;
        let mut network =
            Self { publisher, answers, invitation, published: 0, receivers: Vec::new(), root };
        for _ in 0..receivers {
            network.add_receiver()?;
        }
        let in_sync = wait_until(Instant::now() + TIMEOUT, || {
            Ok(network.receivers.iter().all(|(_, progress)| lock(progress).policies.is_some()))
        })?;
        ensure!(in_sync, "a samod peer did not receive the document");
        Ok(network)
    }
}

impl Network for Plain {
    fn publish(&mut self, body: &Value) -> anyhow::Result<()> {
        let input = self.publisher.0.stdin.as_mut().context("the publisher has no input")?;
        input.write_all(format!("{body}\n").as_bytes())?;
        let answer = self.answers.recv_timeout(TIMEOUT).context("the publisher did not answer")?;
        self.published = answer.parse()?;
        Ok(())
    }

    fn arrivals(&mut self) -> anyhow::Result<Receiver<Instant>> {
        let (sender, arrivals) = mpsc::channel();
        for (_, progress) in &self.receivers {
            lock(progress).listener = Some(sender.clone());
        }
        Ok(arrivals)
    }

    fn policies(&self, node: usize) -> anyhow::Result<usize> {
        Ok(match node {
            0 => self.published,
            _ => lock(&self.receivers[node - 1].1).policies.unwrap_or(0),
        })
    }

    fn add_receiver(&mut self) -> anyhow::Result<Instant> {
        let start = Instant::now();
        let (process, output) = spawn(&self.root, self.receivers.len() + 1, &self.invitation)?;
        let progress = Arc::new(Mutex::new(Progress::default()));
        self.receivers.push((process, Arc::clone(&progress)));
        std::thread::spawn(move || {
            for policies in lines(output).filter_map(|line| line.parse().ok()) {
                let mut progress = lock(&progress);
                let is_new = progress.policies.replace(policies) != Some(policies);
                if is_new && let Some(listener) = &progress.listener {
                    let _ = listener.send(Instant::now());
                }
            }
        });
        Ok(start)
    }

    fn processes(&self) -> Vec<&Process> {
        let receivers = self.receivers.iter().map(|(process, _)| process);
        std::iter::once(&self.publisher).chain(receivers).collect()
    }
}

/// Starts a receiver, or the publisher if the invitation is empty.
fn spawn(root: &TempDir, node: usize, invitation: &str) -> anyhow::Result<(Process, ChildStdout)> {
    let mut command = Command::new(std::env::current_exe()?);
    command.arg(peer::COMMAND).arg(root.path().join(node.to_string()));
    command.args(invitation.split_whitespace()).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut process = Process::spawn(&mut command)?;
    let output = process.0.stdout.take().context("a peer has no output")?;
    Ok((process, output))
}
