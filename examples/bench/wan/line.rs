//! A branch's line to the internet, with delay, loss and a rate limit. VDE's wirefilter provides them, because not every
//! kernel has netem.

use std::path::Path;
use std::process::{Child, Stdio};

use anyhow::{Context as _, ensure};
use fasti_tests::netns::inside;
use fasti_tests::wait_for;

/// Each applies to both directions.
#[derive(Clone, Copy)]
pub(super) struct Quality {
    pub(super) delay_ms: u32,
    pub(super) loss_percent: u32,
    /// The queue in front of this limit has no bound.
    pub(super) bytes_per_second: Option<u32>,
}

/// A process that is killed when this is dropped.
pub(super) struct Running(pub(super) Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

pub(super) struct Line {
    namespace: String,
    /// The device at the exchange's end.
    outer: String,
    _processes: [Running; 2],
}

impl Line {
    /// Inserts the line between a port and the exchange.
    pub(super) fn new(
        (namespace, port): (String, String),
        quality: Quality,
        root: &Path,
    ) -> anyhow::Result<Self> {
        let [inner, outer, bridge] = ["in", "out", "br"].map(|end| format!("{port}{end}"));
        for args in [
            format!("link add {bridge} up type bridge"),
            format!("tuntap add {inner} mode tap"),
            format!("tuntap add {outer} mode tap"),
            format!("link set {port} master {bridge}"),
            format!("link set {inner} master {bridge} up"),
            format!("link set {outer} master exchange up"),
        ] {
            ip(&namespace, &args)?;
        }
        // Both programs end when their input closes.
        let spawn = |program: &str, args: &str| {
            let mut command = inside(&namespace, program);
            command.args(args.split(' ')).stdin(Stdio::piped());
            command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().map(Running)
        };
        let socket = root.join(port);
        let args = format!("--hub --tap {inner} --sock {}", socket.display());
        let switch = spawn("vde_switch", &args)?;
        wait_for("vde_switch", || Ok(socket.join("ctl").exists())).context("run .ci/setup wan")?;
        let Quality { delay_ms, loss_percent, bytes_per_second } = quality;
        let limit = bytes_per_second.map(|rate| format!(" -b {rate}")).unwrap_or_default();
        let args =
            format!("-v {}:tap://{outer} -d {delay_ms} -l {loss_percent}{limit}", socket.display());
        let filter = spawn("wirefilter", &args)?;
        Ok(Self { namespace, outer, _processes: [switch, filter] })
    }

    /// While it is disconnected, packets vanish without an error at either end.
    pub(super) fn set_connected(&self, is_connected: bool) -> anyhow::Result<()> {
        let master = if is_connected { "master exchange" } else { "nomaster" };
        ip(&self.namespace, &format!("link set {} {master}", self.outer))
    }
}

pub(super) fn ip(namespace: &str, args: &str) -> anyhow::Result<()> {
    ensure!(inside(namespace, "ip").args(args.split(' ')).status()?.success(), "ip {args} failed");
    Ok(())
}
