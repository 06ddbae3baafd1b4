//! Offices behind NAT: real nodes in network namespaces of Linux, with routers that masquerade. They can't dial each
//! other, and hear each other through whoever both can dial.
#![cfg(target_os = "linux")]
#![allow(missing_docs, clippy::unwrap_used)]

mod hub;
mod moving;
mod mtu;
mod proxy;
mod site;
mod soak;

use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use fasti_tests::netns::{Internet, inside};
use fasti_tests::wait_for;
use serde_json::Value;

const PORT: u16 = 8378;

/// A node in a namespace, spoken to with its own command line there.
struct Office {
    namespace: String,
    dir: PathBuf,
    address: String,
    process: Option<Child>,
    env: Vec<(&'static str, String)>,
    /// Replaces /etc/hosts.
    hosts: Option<PathBuf>,
    log_filter: &'static str,
}

impl Office {
    fn new(root: &tempfile::TempDir, name: &str, namespace: String, address: &str) -> Self {
        let dir = root.path().join(name);
        let (address, log_filter) = (address.into(), "warn,fasti=info,fasti_net=debug");
        Self { namespace, dir, address, process: None, env: Vec::new(), hosts: None, log_filter }
    }

    fn command(&self, args: &[&str]) -> Command {
        let installed = std::env::var("FASTI_INSTALLED");
        let program = installed.as_deref().unwrap_or(env!("CARGO_BIN_EXE_fasti"));
        let mut command = match &self.hosts {
            Some(hosts) => site::with_hosts(&self.namespace, hosts, program),
            None => inside(&self.namespace, program),
        };
        for name in ["all_proxy", "http_proxy", "https_proxy", "no_proxy"] {
            command.env_remove(name).env_remove(name.to_uppercase());
        }
        command.envs(self.env.iter().cloned());
        command.args(args).arg("--dir").arg(&self.dir);
        command.env("FASTI_NO_MDNS", "1").env("NO_COLOR", "1");
        command
    }

    fn call(&self, args: &[&str]) -> anyhow::Result<String> {
        let output = self.command(args).output()?;
        let said = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
        anyhow::ensure!(output.status.success(), "{args:?}: {}", said(&output.stderr));
        Ok(said(&output.stdout))
    }

    /// Runs the node and waits until it is ready.
    fn start(&mut self) {
        self.start_with(&[]);
    }

    fn start_with(&mut self, options: &[&str]) {
        let log = File::options().create(true).append(true).open(self.log_file()).unwrap();
        let tcp = format!("/ip4/{}/tcp/{PORT}", self.address);
        let http = "127.0.0.1:0";
        let args = ["run", "--listen", &tcp, "--http", http, "--log", self.log_filter];
        let mut command = self.command(&[&args, options].concat());
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        self.process = Some(command.spawn().unwrap());
        wait_for("the node to be ready", || {
            if let Some(status) = self.process.as_mut().unwrap().try_wait()? {
                anyhow::bail!("it ended with {status}: {}", self.log());
            }
            Ok(self.dir.join("node.json").exists())
        })
        .unwrap();
    }

    /// Ends it as a power failure would.
    fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            let _ = process.kill();
            let _ = process.wait();
            let _ = std::fs::remove_file(self.dir.join("node.json"));
        }
    }

    fn log_file(&self) -> PathBuf {
        self.dir.with_extension("log")
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.log_file()).unwrap_or_default()
    }

    fn status(&self) -> anyhow::Result<Value> {
        Ok(serde_json::from_str(&self.call(&["status", "--json"])?)?)
    }

    fn member(&self, name: &str) -> anyhow::Result<Value> {
        let status = self.status()?;
        let mut members = status["members"].as_array().unwrap().iter();
        Ok(members.find(|it| it["name"] == name).cloned().unwrap_or_default())
    }

    /// Whether it is linked with another one, and not only through others.
    fn is_linked(&self, name: &str) -> anyhow::Result<bool> {
        let peers = self.status()?["peers"].clone();
        Ok(peers.as_array().unwrap().contains(&self.member(name)?["office"]))
    }

    fn wait_for_link(&self, name: &str) {
        let linked = || self.is_linked(name);
        wait_for(&format!("a link with {name}"), linked).unwrap_or_else(|error| {
            panic!("{error}: {:#}\n{}", self.status().unwrap(), self.log());
        });
    }

    /// Waits until it knows that another one holds all that it holds.
    fn wait_for_acknowledgement(&self, name: &str) -> Duration {
        let acknowledged = || Ok(self.member(name)?["acknowledged"] == true);
        wait_for(&format!("{name} to acknowledge all"), acknowledged).unwrap()
    }

    fn publish(&self, policy: &str) {
        let start = ["--start", "2024-04-01"];
        self.call(
            &[&["policy", "publish", "policy_start", "--policy", policy][..], &start].concat(),
        )
        .unwrap();
    }

    fn has(&self, policy: &str) -> anyhow::Result<bool> {
        Ok(self.call(&["event", "list", "--json"])?.contains(policy))
    }

    fn wait_for_policy(&self, policy: &str) -> Duration {
        wait_for(&format!("{policy} to arrive"), || self.has(policy)).unwrap()
    }
}

impl Drop for Office {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            println!("---- {}\n{}", self.dir.display(), self.log());
        }
    }
}

/// The core platform, with a public address; Denver and Boston, each behind a NAT, of whom Boston has joined with a
/// ticket of Denver's.
struct Offices {
    core: Office,
    denver: Office,
    boston: Office,
    internet: Internet,
    root: tempfile::TempDir,
}

fn internet() -> Internet {
    Internet::new().expect("network namespaces with NAT need root, ip and nft")
}

fn offices() -> Offices {
    let mut internet = internet();
    let root = tempfile::tempdir().unwrap();
    let (namespace, address) = internet.public("core").unwrap();
    let mut core = Office::new(&root, "core", namespace, &address);
    core.call(&["init", "--office", "Core"]).unwrap();
    core.start();

    let mut private = |name: &str| {
        let namespace = internet.private(name).unwrap();
        Office::new(&root, name, namespace, "192.168.1.2")
    };
    let (mut denver, mut boston) = (private("denver"), private("boston"));
    let ticket = core.call(&["member", "invite", "--office", "Denver", "--role", "admin"]).unwrap();
    denver.call(&["join", &ticket]).unwrap();
    denver.start();
    denver.wait_for_link("Core");

    // Nobody reaches Denver from elsewhere, so its ticket names whom it reaches itself.
    let ticket = denver.call(&["member", "invite", "--office", "Boston"]).unwrap();
    let equal = || Ok(core.status()?["frontier"] == denver.status()?["frontier"]);
    wait_for("the core platform to hear of the invitation", equal).unwrap();
    boston.call(&["join", &ticket]).unwrap();
    boston.start();
    boston.wait_for_link("Core");
    Offices { core, denver, boston, internet, root }
}

#[test]
#[ignore = "needs root, ip and nft"]
fn two_that_cant_dial_each_other_hear_each_other_through_a_third() {
    let offices = offices();
    let Offices { core, denver, mut boston, .. } = offices;
    denver.wait_for_acknowledgement("Boston");
    denver.publish("PUSHED");
    let took = boston.wait_for_policy("PUSHED");
    println!("at Boston {took:?} after it was published, asked for with a command each time");
    let took = denver.wait_for_acknowledgement("Boston");
    println!("acknowledged {took:?} later");
    assert!(!denver.is_linked("Boston").unwrap() && !boston.is_linked("Denver").unwrap());
    assert_eq!(denver.member("Boston").unwrap()["connected"], true, "through the core platform");

    boston.kill();
    for n in 0..20 {
        denver.publish(&format!("MISSED-{n}"));
    }
    boston.start();
    boston.wait_for_link("Core");
    for office in [&core, &denver, &boston] {
        for name in ["Core", "Denver", "Boston"] {
            office.wait_for_acknowledgement(name);
        }
    }
}

#[test]
#[ignore = "needs root, ip and nft"]
fn whoever_both_can_dial_will_do_and_may_be_gone_for_a_while() {
    let offices = offices();
    let Offices { mut core, denver, boston, mut internet, root } = offices;
    let (namespace, address) = internet.public("austin").unwrap();
    let mut austin = Office::new(&root, "austin", namespace, &address);
    let ticket = core.call(&["member", "invite", "--office", "Austin"]).unwrap();
    austin.call(&["join", &ticket]).unwrap();
    austin.start();
    for office in [&denver, &boston] {
        office.wait_for_link("Austin");
    }
    core.kill();
    denver.publish("WITHOUT-CORE");
    boston.wait_for_policy("WITHOUT-CORE");
    denver.wait_for_acknowledgement("Boston");

    austin.kill();
    for office in [&denver, &boston] {
        let alone = || Ok(office.status()?["peers"].as_array().unwrap().is_empty());
        wait_for("the last link to be lost", alone).unwrap();
    }
    boston.publish("WHILE-APART");
    core.start();
    denver.wait_for_policy("WHILE-APART");
    boston.wait_for_acknowledgement("Denver");
}
