//! The offices of a run. Each has a host with a node, a SQLite receiver and its own clock.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use fasti_tests::netns::{Internet, inside};
use fasti_tests::wait_for;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::json;
use tempfile::TempDir;

use super::super::{Office, internet};
use super::client::{Client, items};
use super::uplink::Uplink;
use Place::{Branch, Hub};

/// An office's name. No name is part of another one, or of a monitor's fixed text.
pub(super) type Name = &'static str;

const RECEIVER_PORT: u16 = 8400;

#[derive(Clone, Copy)]
pub(super) enum Place {
    /// An office with a public address.
    Hub(Name),
    /// An office behind NAT, which only dials out.
    Branch(Name),
}

pub(super) struct Layout<'a> {
    /// The first two offices are admins and approvers.
    pub(super) offices: &'a [Place],
    /// Pairs of offices with a firewall between them.
    pub(super) firewalls: &'a [[Name; 2]],
}

pub(super) const ONE_HUB: Layout<'_> =
    Layout { offices: &[Hub("Austin"), Branch("Denver"), Branch("Erie")], firewalls: &[] };

pub(super) const TWO_HUBS: Layout<'_> = Layout {
    offices: &[Hub("Austin"), Hub("Denver"), Branch("Erie"), Branch("Waco")],
    firewalls: &[["Erie", "Denver"], ["Waco", "Austin"]],
};

pub(super) const THREE_HUBS: Layout<'_> = Layout {
    offices: &[Hub("Austin"), Hub("Denver"), Hub("Boston"), Branch("Erie"), Branch("Waco")],
    firewalls: &[],
};

pub(super) struct Network {
    pub(super) hosts: Vec<Host>,
    firewalls: Vec<[Name; 2]>,
    internet: Internet,
    pub(super) root: TempDir,
    /// On another file system than the data, as the doctor asks.
    backups: TempDir,
}

pub(super) struct Host {
    pub(super) name: Name,
    pub(super) is_hub: bool,
    pub(super) office: Office,
    pub(super) uplink: Uplink,
    pub(super) api: Client,
    pub(super) receiver: Client,
    is_paused: bool,
    backup_dir: PathBuf,
    _receiver_process: Process,
}

/// A program that ends with the test.
pub(super) struct Process(Child);

impl Network {
    pub(super) fn new(layout: &Layout<'_>) -> Self {
        let mut network = Self {
            hosts: Vec::new(),
            firewalls: layout.firewalls.to_vec(),
            internet: internet(),
            root: tempfile::tempdir().unwrap(),
            backups: tempfile::tempdir_in("/dev/shm").unwrap(),
        };
        for place in layout.offices {
            let name = network.admit(*place);
            network.host_mut(name).start();
            network.wait_for_links(name);
        }
        network
    }

    /// Creates a host, whose office founds or joins the network. Its node does not run yet.
    pub(super) fn admit(&mut self, place: Place) -> Name {
        let host = self.create_host(place);
        let name = host.name;
        for other in self.hosts.iter().filter(|other| self.has_firewall(name, other.name)) {
            host.uplink.firewall(&other.uplink);
            other.uplink.firewall(&host.uplink);
        }

        if let Some(sponsor) = self.hosts.iter().find(|other| self.can_link(&host, other)) {
            let mut invite = vec!["member", "invite", "--office", name];
            if self.hosts.len() == 1 {
                invite.extend(["--role", "office", "--role", "approver", "--role", "admin"]);
            }
            host.call(&["join", &sponsor.call(&invite)]);
        } else {
            host.call(&["init", "--office", name]);
        }
        self.hosts.push(host);
        name
    }

    /// Subscribes the receivers, and does what the doctor asks of a new network, so that no check fails without a fault.
    pub(super) fn set_up(&self) {
        self.hosts[0].call(&["policy", "require-approval", "on"]);
        let url = format!("http://127.0.0.1:{RECEIVER_PORT}/");
        // The audit compares each receiver with its office's working copies, which include drafts and pending changes.
        let options = json!({ "effective": false });
        let subscription = json!({ "name": "SQLite", "callback_url": url, "options": options });
        for host in &self.hosts {
            wait_for("the receiver to listen", || Ok(host.receiver.get("/").is_ok())).unwrap();
            let response = host.api.request("POST", "/v1/subscriptions", &subscription.to_string());
            let response = response.unwrap();
            assert_eq!(response.status, 201, "{}", response.text);
            host.call(&["resource", "add", &room_of(host.name)]);
        }
    }

    pub(super) fn host(&self, name: Name) -> &Host {
        self.hosts.iter().find(|host| host.name == name).unwrap()
    }

    pub(super) fn host_mut(&mut self, name: Name) -> &mut Host {
        self.hosts.iter_mut().find(|host| host.name == name).unwrap()
    }

    pub(super) fn names(&self) -> Vec<Name> {
        self.hosts.iter().map(|host| host.name).collect()
    }

    /// The offices to which this one has a direct link while there is no fault.
    pub(super) fn neighbors(&self, name: Name) -> Vec<Name> {
        let host = self.host(name);
        let linked = self.hosts.iter().filter(|other| self.can_link(host, other));
        linked.map(|other| other.name).collect()
    }

    pub(super) fn wait_for_links(&self, name: Name) {
        wait_for(&format!("the links of {name}"), || Ok(self.has_all_links(name))).unwrap();
    }

    pub(super) fn has_all_links(&self, name: Name) -> bool {
        let status = self.host(name).api.get("/v1/status").unwrap_or_default();
        items(&status["peers"]).count() == self.neighbors(name).len()
    }

    fn can_link(&self, one: &Host, other: &Host) -> bool {
        let can_dial = one.is_hub || other.is_hub;
        one.name != other.name && can_dial && !self.has_firewall(one.name, other.name)
    }

    fn has_firewall(&self, one: Name, other: Name) -> bool {
        self.firewalls.contains(&[one, other]) || self.firewalls.contains(&[other, one])
    }

    fn create_host(&mut self, place: Place) -> Host {
        let (Hub(name) | Branch(name)) = place;
        let is_hub = matches!(place, Hub(_));
        let namespace = match place {
            Hub(_) => self.internet.public(name).unwrap().0,
            Branch(_) => self.internet.private(name).unwrap(),
        };

        // The node listens on every address, because its own one can change.
        let mut office = Office::new(&self.root, name, namespace.clone(), "0.0.0.0");
        office.log_filter = "warn,fasti=info";
        office.env = clock_variables(&office.dir.with_extension("clock"));

        let mut receiver = inside(&namespace, "python3");
        receiver.args(["-c", include_str!("receiver.py")]);
        receiver.arg(office.dir.with_extension("sqlite")).arg(RECEIVER_PORT.to_string());

        let host = Host {
            name,
            is_hub,
            uplink: Uplink::new(&self.internet, &namespace, is_hub, self.hosts.len()),
            api: Client::of_node(&namespace, &office.dir),
            receiver: Client::of_port(&namespace, RECEIVER_PORT),
            is_paused: false,
            backup_dir: self.backups.path().join(name),
            office,
            _receiver_process: Process::spawn(&mut receiver),
        };
        fs::create_dir(&host.backup_dir).unwrap();
        host.set_clock("+0");
        host
    }
}

impl Host {
    pub(super) fn start(&mut self) {
        let backup_dir = self.backup_dir.to_str().unwrap();
        self.office.start_with(&["--time-zone", "UTC", "--backup-dir", backup_dir]);
    }

    pub(super) fn call(&self, args: &[&str]) -> String {
        self.office.call(args).unwrap()
    }

    /// The node's process ID, unless the node was killed.
    pub(super) fn pid(&self) -> Option<u32> {
        self.office.process.as_ref().map(Child::id)
    }

    /// How the node ended, if it did so by itself.
    pub(super) fn exit_status(&mut self) -> Option<ExitStatus> {
        self.office.process.as_mut()?.try_wait().unwrap()
    }

    pub(super) fn is_running(&self) -> bool {
        self.pid().is_some() && !self.is_paused
    }

    pub(super) fn set_paused(&mut self, is_paused: bool) {
        self.signal(if is_paused { Signal::SIGSTOP } else { Signal::SIGCONT });
        self.is_paused = is_paused;
    }

    pub(super) fn signal(&self, signal: Signal) {
        let pid = i32::try_from(self.pid().unwrap()).unwrap();
        kill(Pid::from_raw(pid), signal).unwrap();
    }

    /// Steps the wall clock to an offset from the true time, such as `+3d`. The node sees it within a second.
    pub(super) fn set_clock(&self, offset: &str) {
        let next = self.office.dir.with_extension("next-clock");
        fs::write(&next, format!("{offset}\n")).unwrap();
        fs::rename(next, self.office.dir.with_extension("clock")).unwrap();
    }
}

impl Process {
    pub(super) fn spawn(command: &mut Command) -> Self {
        Self(command.stdin(Stdio::null()).spawn().unwrap())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The name of the room that an office owns.
pub(super) fn room_of(office: Name) -> String {
    format!("Room{}", &office[..1])
}

/// Makes libfaketime read the wall clock's offset from a file.
fn clock_variables(file: &Path) -> Vec<(&'static str, String)> {
    vec![
        // The dynamic linker expands `$LIB`.
        ("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1".into()),
        ("FAKETIME_TIMESTAMP_FILE", file.to_str().unwrap().into()),
        ("FAKETIME_CACHE_DURATION", "1".into()),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1".into()),
        // A killed node would leave its shared memory behind.
        ("FAKETIME_DISABLE_SHM", "1".into()),
    ]
}
