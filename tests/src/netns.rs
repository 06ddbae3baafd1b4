//! Networks of their own on one machine: namespaces of Linux with an internet between them, and NAT. Needs
//! root, `ip` and `nft`.

use std::fs::File;
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::{Context as _, bail};
use nix::sched::{CloneFlags, setns};

/// What every namespace's name begins with; the process that made it comes next.
const PREFIX: &str = "fasti";

/// An internet, and what is on it. All of it goes when it is dropped.
#[derive(Debug)]
pub struct Internet {
    name: String,
    namespaces: Vec<String>,
    hosts: u8,
}

impl Internet {
    /// An internet with nobody on it; or why this machine can't have one.
    ///
    /// # Errors
    /// If `ip` or `nft` is missing, or namespaces, veth pairs, bridges or masquerading
    /// are not to be had.
    pub fn new() -> anyhow::Result<Self> {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        sweep()?;
        let count = COUNT.fetch_add(1, Ordering::Relaxed);
        let name = format!("{PREFIX}-{}-{count}", std::process::id());
        let mut internet = Self { name, namespaces: Vec::new(), hosts: 0 };
        let exchange = internet.namespace("net")?;
        ip(&exchange, "link add exchange type bridge")?;
        ip(&exchange, "link set exchange up")?;
        let probe = internet.namespace("probe")?;
        masquerade(&probe)?;
        Ok(internet)
    }

    /// A host with a public address; gives its namespace and the address.
    ///
    /// # Errors
    /// Whatever the system says.
    pub fn public(&mut self, name: &str) -> anyhow::Result<(String, String)> {
        let namespace = self.namespace(name)?;
        let address = self.plug_in(&namespace)?;
        Ok((namespace, address))
    }

    /// A host with a private address behind a router; gives its namespace. All of them have the same
    /// private address, as in so many homes.
    ///
    /// # Errors
    /// Whatever the system says.
    pub fn private(&mut self, name: &str) -> anyhow::Result<String> {
        let router = self.namespace(&router_of(name))?;
        self.plug_in(&router)?;
        let host = self.isolated(name, &router)?;
        ip(&host, "route add default via 192.168.1.1")?;
        run(inside(&router, "sh").args(["-c", "echo 1 > /proc/sys/net/ipv4/ip_forward"]))?;
        masquerade(&router)?;
        Ok(host)
    }

    /// A host at 192.168.1.2 whose only route leads to 192.168.1.1 in the `gateway` namespace. Returns its namespace.
    ///
    /// # Errors
    /// If the namespace or the link cannot be created.
    pub fn isolated(&mut self, name: &str, gateway: &str) -> anyhow::Result<String> {
        let host = self.namespace(name)?;
        ip(gateway, &format!("link add lan type veth peer name eth0 netns {host}"))?;
        ip(gateway, "addr add 192.168.1.1/24 dev lan")?;
        ip(gateway, "link set lan up")?;
        ip(&host, "addr add 192.168.1.2/24 dev eth0")?;
        ip(&host, "link set eth0 up")?;
        Ok(host)
    }

    /// The namespace of the bridge `exchange`, and its port for the newest host or router.
    pub fn last_port(&self) -> (String, String) {
        (format!("{}-net", self.name), format!("port{}", self.hosts))
    }

    fn namespace(&mut self, name: &str) -> anyhow::Result<String> {
        let namespace = format!("{}-{name}", self.name);
        run(Command::new("ip").args(["netns", "add", &namespace]))?;
        self.namespaces.push(namespace.clone());
        ip(&namespace, "link set lo up")?;
        Ok(namespace)
    }

    /// Links a namespace with the exchange; gives its address (of those that RFC 5737 keeps for examples).
    fn plug_in(&mut self, namespace: &str) -> anyhow::Result<String> {
        self.hosts += 1;
        let (exchange, port) = self.last_port();
        ip(namespace, &format!("link add wan type veth peer name {port} netns {exchange}"))?;
        ip(&exchange, &format!("link set {port} master exchange up"))?;
        let address = format!("203.0.113.{}", self.hosts);
        ip(namespace, &format!("addr add {address}/24 dev wan"))?;
        ip(namespace, "link set wan up")?;
        Ok(address)
    }
}

impl Drop for Internet {
    fn drop(&mut self) {
        for namespace in &self.namespaces {
            let _ = run(Command::new("ip").args(["netns", "del", namespace]));
        }
    }
}

/// A command that is run in a namespace.
pub fn inside(namespace: &str, program: impl AsRef<std::ffi::OsStr>) -> Command {
    let mut command = Command::new("ip");
    command.args(["netns", "exec", namespace]).arg(program);
    command
}

/// Moves the calling thread to a namespace, where its new sockets then are.
///
/// # Errors
/// If the namespace does not exist.
pub fn enter(namespace: &str) -> anyhow::Result<()> {
    let file = File::open(format!("/run/netns/{namespace}"))?;
    Ok(setns(file, CloneFlags::CLONE_NEWNET)?)
}

/// The namespace of the router in front of a [private](Internet::private) host. Its public interface is `wan`.
pub fn router_of(host: &str) -> String {
    format!("{host}-r")
}

/// What a home's router does: lets out what comes from inside, and in what answers it.
fn masquerade(router: &str) -> anyhow::Result<()> {
    const RULES: &str = "table ip home {
            chain outward {
                type nat hook postrouting priority srcnat
                oifname wan masquerade
            }
            chain inward {
                type filter hook input priority filter
                iifname wan ct state established,related accept
                iifname wan drop
            }
            chain through {
                type filter hook forward priority filter
                ct state established,related accept
                iifname lan accept
                drop
            }
        }";
    run(inside(router, "nft").arg(RULES))
}

/// Runs `ip` in a namespace, with arguments that spaces separate.
///
/// # Errors
/// If it fails.
pub fn ip(namespace: &str, args: &str) -> anyhow::Result<()> {
    run(Command::new("ip").args(["-n", namespace]).args(args.split(' ')))
}

/// Removes what runs left behind that were killed.
fn sweep() -> anyhow::Result<()> {
    let listed = Command::new("ip").args(["netns", "list"]).output().context("cannot run ip")?;
    for line in String::from_utf8_lossy(&listed.stdout).lines() {
        let name = line.split(' ').next().unwrap_or_default();
        let mut parts = name.split('-');
        if parts.next() == Some(PREFIX)
            && let Some(pid) = parts.next().and_then(|pid| pid.parse::<u32>().ok())
            && !std::path::Path::new(&format!("/proc/{pid}")).exists()
        {
            // Another test may be quicker.
            let _ = run(Command::new("ip").args(["netns", "del", name]));
        }
    }
    Ok(())
}

/// Runs a command to its end.
///
/// # Errors
/// If it fails. The error has its message.
pub fn run(command: &mut Command) -> anyhow::Result<()> {
    let output = command.output().with_context(|| format!("{command:?}"))?;
    if !output.status.success() {
        bail!("{command:?}: {}", String::from_utf8_lossy(&output.stderr).trim());
    }
    Ok(())
}
