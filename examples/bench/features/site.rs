//! Runs the steps of tasks on one release's nodes, and measures them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use fasti_tests::{Api, Fasti, Node, System};
use serde_json::Value;
use tempfile::TempDir;

use super::inputs::{Inputs, Scope};
use super::task::{Step, Task};
use super::usage::{self, Cost, TIMEOUT};

const FOUNDER: &str = "Core";
/// A step with `retry` fails after this many attempts on idle nodes.
const ATTEMPTS_MAX: u32 = 20;
/// The pause before a poll grows by this much each time, because a poll counts as the node's work.
const POLL_PAUSE: Duration = Duration::from_millis(100);

const PYTHON_PRELUDE: &str =
    "from datetime import date\nfrom sync_engine import SyncEngine\nengine = SyncEngine()";

#[derive(Clone, Copy)]
pub(super) struct Release<'a> {
    pub(super) fasti: &'a Fasti,
    /// The directory that has `python` and `javascript`.
    pub(super) clients: &'a Path,
}

pub(super) struct Site<'a> {
    release: Release<'a>,
    inputs: &'a Inputs,
    /// The running nodes and the stopped ones, by office.
    nodes: BTreeMap<String, Node>,
    webhook: System,
    agent: ureq::Agent,
    /// The values that earlier tasks saved.
    values: BTreeMap<String, String>,
    runs_so_far: usize,
    directory: TempDir,
}

impl<'a> Site<'a> {
    pub(super) fn found(release: Release<'a>, inputs: &'a Inputs) -> anyhow::Result<Self> {
        let directory = tempfile::tempdir()?;
        let webhook = System::start(0)?;
        let values = BTreeMap::from([
            ("dir".to_owned(), directory.path().display().to_string()),
            ("webhook".to_owned(), webhook.url.clone()),
            ("secret".to_owned(), webhook.secret().to_owned()),
        ]);
        let config = ureq::Agent::config_builder()
            .http_status_as_error(false)
            .allow_non_standard_methods(true)
            .proxy(None)
            .timeout_global(Some(TIMEOUT));
        let agent = config.build().into();

        let nodes = BTreeMap::new();
        let mut site =
            Self { release, inputs, nodes, webhook, agent, values, runs_so_far: 0, directory };
        release.fasti.call(&site.data_directory(FOUNDER), &["init", "--office", FOUNDER])?;
        site.start(FOUNDER)?;
        Ok(site)
    }

    /// The cost of one run of a task through its interface with this index, including the background work that it causes.
    pub(super) fn time(&mut self, task: &Task, index: usize) -> anyhow::Result<Cost> {
        let runs = task.runs();
        let mut scopes: Vec<Scope> = (0..runs).map(|run| self.scope(index * runs + run)).collect();
        for scope in &mut scopes {
            self.perform_all(&task.before, scope)?;
        }

        self.settle()?;
        self.pids().into_iter().try_for_each(usage::reset_peak_memory)?;
        let cpu_before = self.cpu_by_node()?;
        let mut cost = Cost::default();
        for scope in &mut scopes {
            cost.include(self.perform(&task.via[index], scope)?);
            cost.include(self.perform_all(&task.then, scope)?);
        }
        for (pid, cpu) in self.settle()? {
            let cpu = cpu - cpu_before.get(&pid).copied().unwrap_or_default();
            let node_memory = usage::peak_memory(pid).context("a node has ended")?;
            cost.include(Cost { cpu, node_memory, client_memory: 0 });
        }

        for scope in &mut scopes {
            self.perform_all(&task.after, scope)?;
        }
        self.values = scopes.swap_remove(0).values;
        cost.cpu /= u32::try_from(runs)?;
        Ok(cost)
    }

    pub(super) fn time_baseline(&mut self, step: &Step) -> anyhow::Result<Cost> {
        self.perform(step, &mut Scope { index: 0, serial: 0, values: self.values.clone() })
    }

    fn scope(&mut self, index: usize) -> Scope {
        self.runs_so_far += 1;
        Scope { index, serial: self.runs_so_far, values: self.values.clone() }
    }

    /// Waits until the nodes are idle and their Automerge documents are current. Returns their CPU times by process ID.
    fn settle(&self) -> anyhow::Result<BTreeMap<u32, Duration>> {
        let began = Instant::now();
        let mut pause = POLL_PAUSE;
        loop {
            usage::wait_until_idle(&self.pids())?;
            let cpu = self.cpu_by_node()?;
            let is_behind = |status: &Value| {
                matches!(status["automerge"]["state"].as_str(), Some("updating" | "building"))
            };
            if !self.statuses()?.iter().any(is_behind) {
                return Ok(cpu);
            }

            ensure!(began.elapsed() < TIMEOUT, "the Automerge document stays behind");
            sleep(pause);
            pause += POLL_PAUSE;
        }
    }

    /// Returns the clients' cost.
    fn perform_all(&mut self, steps: &[Step], scope: &mut Scope) -> anyhow::Result<Cost> {
        let mut cost = Cost::default();
        for step in steps {
            cost.include(self.perform(step, scope)?);
        }
        Ok(cost)
    }

    fn perform(&mut self, step: &Step, scope: &mut Scope) -> anyhow::Result<Cost> {
        let Some(list) = &step.each else { return self.perform_with_retries(step, scope) };

        let mut cost = Cost::default();
        for index in 0..self.inputs.list(list)?.len() {
            cost.include(self.perform_with_retries(step, &mut Scope { index, ..scope.clone() })?);
        }
        Ok(cost)
    }

    fn perform_with_retries(&mut self, step: &Step, scope: &mut Scope) -> anyhow::Result<Cost> {
        let (verb, rest) = step.action();
        let attempts = if step.retry { ATTEMPTS_MAX } else { 1 };
        for attempt in 1..attempts {
            usage::wait_until_idle(&self.pids())?;
            if let Ok(cost) = self.attempt(step, scope) {
                return Ok(cost);
            }
            sleep(POLL_PAUSE * attempt);
        }
        self.attempt(step, scope).with_context(|| format!("{verb} {rest:.80}"))
    }

    fn attempt(&mut self, step: &Step, scope: &mut Scope) -> anyhow::Result<Cost> {
        let (output, cost) = self.act(step, scope)?;
        let text = String::from_utf8_lossy(&output);
        self.inputs.check(step, &text, scope).with_context(|| format!("in {text:.300}"))?;

        for (name, pointer) in &step.save {
            let pointer = self.inputs.expand(pointer, scope)?;
            scope.values.insert(name.clone(), extract(&text, &pointer)?);
        }
        if let Some(name) = &step.keep {
            fs::write(self.directory.path().join(name), &output)?;
        }
        Ok(cost)
    }

    /// Returns the step's output, and its client's cost.
    fn act(&mut self, step: &Step, scope: &Scope) -> anyhow::Result<(Vec<u8>, Cost)> {
        let inputs = self.inputs;
        let expand = |template: &str| inputs.expand(template, scope);
        let (verb, rest) = step.action();
        let office = step.at.as_deref().unwrap_or(FOUNDER);

        let output = match verb {
            "fasti" => {
                let words: Vec<String> =
                    rest.split_whitespace().map(expand).collect::<Result<_, _>>()?;
                let words: Vec<&str> = words.iter().map(String::as_str).collect();
                return usage::run(
                    &mut self.release.fasti.command(&self.data_directory(office), &words),
                );
            }
            "python" => return usage::run(&mut self.python(office, &expand(rest)?)?),
            "node" => return usage::run(&mut self.javascript(&expand(rest)?)),
            "sqlite" => return usage::run(&mut self.sqlite(rest)),
            "start" => self.start(rest).map(|()| String::new())?,
            "stop" => self.stop(rest).map(|()| String::new())?,
            "synced" => self.require_synced().map(|()| String::new())?,
            "received" => serde_json::to_string(&self.webhook.taken().bases)?,
            _ => return self.request(step, office, scope),
        };
        Ok((output.into_bytes(), Cost::default()))
    }

    fn request(&self, step: &Step, office: &str, scope: &Scope) -> anyhow::Result<(Vec<u8>, Cost)> {
        let expand = |template: &str| self.inputs.expand(template, scope);
        let (method, target) = step.action();
        let target = expand(target)?;
        let (origin, token) = self.api(office)?.address();

        let mut headers = BTreeMap::new();
        let is_path = target.starts_with('/');
        if step.is_caldav() {
            let login = data_encoding::BASE64.encode(expand("ed:${password}")?.as_bytes());
            let media_type = if method == "PUT" { "text/calendar" } else { "application/xml" };
            headers.insert("authorization", format!("Basic {login}"));
            headers.insert("content-type", media_type.to_owned());
            headers.insert("depth", "1".to_owned());
        } else if is_path {
            headers.insert("authorization", format!("Bearer {token}"));
            headers.insert("content-type", "application/json".to_owned());
        }
        for (name, value) in &step.headers {
            headers.insert(name.as_str(), expand(value)?);
        }

        let url = if is_path { format!("{origin}{target}") } else { target };
        let mut request = ureq::http::Request::builder().method(method).uri(url);
        for (name, value) in headers {
            request = request.header(name, value);
        }
        let body = match &step.file {
            Some(path) => fs::read(expand(path)?)?,
            None => expand(step.body.as_deref().unwrap_or_default())?.into_bytes(),
        };

        let cpu_before = usage::thread_cpu()?;
        let mut response = self.agent.run(request.body(body)?)?;
        let output = response.body_mut().with_config().limit(1 << 30).read_to_vec()?;
        let cpu = usage::thread_cpu()? - cpu_before;

        let status = response.status();
        ensure!(status.is_success(), "{status}: {:.1000}", String::from_utf8_lossy(&output));
        Ok((output, Cost { cpu, ..Cost::default() }))
    }

    fn python(&self, office: &str, code: &str) -> anyhow::Result<Command> {
        let (url, token) = self.api(office)?.address();
        let mut command = Command::new("python3");
        command.arg("-c").arg(format!("{PYTHON_PRELUDE}\n{code}"));
        command.env("PYTHONPATH", self.release.clients.join("python"));
        // As in an installation, the modules are compiled only once.
        command.env("PYTHONPYCACHEPREFIX", self.directory.path().join("pycache"));
        command.env_remove("PYTHONDONTWRITEBYTECODE");
        command.env("FASTI_URL", url).env("FASTI_TOKEN", token);
        Ok(command)
    }

    fn javascript(&self, code: &str) -> Command {
        let mut command = Command::new("node");
        // An open connection would keep the process alive.
        command.args(["--input-type=module", "--eval"]).arg(format!("{code}\nprocess.exit();"));
        command.current_dir(self.release.clients.join("javascript"));
        command
    }

    fn sqlite(&self, function: &str) -> Command {
        let mut command = Command::new("python3");
        command.arg(super::examples().join("bench/features/sqlite_baseline.py"));
        command
            .arg(function)
            .arg(self.inputs.directory())
            .arg(self.directory.path().join("baseline.db"));
        command
    }

    fn start(&mut self, office: &str) -> anyhow::Result<()> {
        let node = Node::new(self.release.fasti, office, &self.data_directory(office));
        self.nodes.entry(office.to_owned()).or_insert(node).start()
    }

    fn stop(&mut self, office: &str) -> anyhow::Result<()> {
        self.nodes.get_mut(office).with_context(|| format!("{office} has never run"))?.stop()
    }

    fn require_synced(&self) -> anyhow::Result<()> {
        let statuses = self.statuses()?;
        for status in &statuses {
            ensure!(
                status["frontier"] == statuses[0]["frontier"],
                "the nodes have different entries"
            );
            ensure!(status["merging"].as_u64().unwrap_or(0) == 0, "a node is still merging");
        }
        Ok(())
    }

    fn data_directory(&self, office: &str) -> PathBuf {
        self.directory.path().join(office)
    }

    fn api(&self, office: &str) -> anyhow::Result<&Api> {
        let node = self.running().find(|node| node.name == office);
        Ok(node.with_context(|| format!("{office} is not running"))?.api())
    }

    fn running(&self) -> impl Iterator<Item = &Node> {
        self.nodes.values().filter(|node| node.pid().is_some())
    }

    fn pids(&self) -> Vec<u32> {
        self.nodes.values().filter_map(Node::pid).collect()
    }

    fn statuses(&self) -> anyhow::Result<Vec<Value>> {
        self.running().map(|node| node.api().get("/v1/status")).collect()
    }

    fn cpu_by_node(&self) -> anyhow::Result<BTreeMap<u32, Duration>> {
        self.pids().into_iter().map(|pid| Ok((pid, usage::process_cpu(pid)?))).collect()
    }
}

/// The value at a JSON pointer, or the text of an XML element such as `sync-token`. An empty pointer selects the whole text.
fn extract(text: &str, pointer: &str) -> anyhow::Result<String> {
    let missing = || format!("no {pointer} in {text:.300}");
    if pointer.is_empty() {
        return Ok(text.trim().to_owned());
    }
    if !pointer.starts_with('/') {
        let (_, rest) = text.split_once(&format!("{pointer}>")).with_context(missing)?;
        return Ok(rest.split('<').next().unwrap_or_default().to_owned());
    }

    let json: Value = serde_json::from_str(text).with_context(missing)?;
    let value = json.pointer(pointer).with_context(missing)?;
    Ok(value.as_str().map_or_else(|| value.to_string(), str::to_owned))
}
