//! One hub and branches behind NAT, in network namespaces with slow lines. The baseline is `curl` on the same line.

mod line;
mod office;

use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use fasti_tests::netns::{Internet, inside};
use fasti_tests::{Fasti, wait_for};
use serde_json::{Value, json};

use self::line::{Line, Quality, Running, ip};
use self::office::{Office, curl, output};
use crate::network::round;

const LOSSY: Quality = Quality { delay_ms: 80, loss_percent: 2, bytes_per_second: None };
const DISTANT: Quality = Quality { delay_ms: 60, loss_percent: 0, bytes_per_second: None };
const NARROW: Quality = Quality { bytes_per_second: Some(1_000_000), ..DISTANT };
const LARGE: usize = 25_000_000;
const SMALL: usize = 20_000;
/// Longer than the eight seconds after which nodes close a silent link.
const OUTAGE: Duration = Duration::from_secs(12);

/// The fields are dropped in this order.
struct Network {
    hub: Office,
    branches: Vec<Office>,
    lines: Vec<Line>,
    /// Serves the hub's documents to `curl`.
    _server: Running,
    server_url: String,
    _internet: Internet,
    _root: tempfile::TempDir,
}

/// Runs every case with each of these TCP congestion controls.
pub(crate) fn measure(fasti: &Fasti, controls: &[String]) -> anyhow::Result<Value> {
    let mut figures = json!({});
    type Case = fn(&Fasti, &str) -> anyhow::Result<Value>;
    for control in controls {
        for (name, case) in [("distant", distant as Case), ("narrow", narrow), ("lossy", lossy)] {
            figures[control][name] = case(fasti, control).context(name)?;
            eprintln!("{control}, {name}: {}", figures[control][name]);
        }
    }
    Ok(figures)
}

/// The speed of a document at a round trip of 120 ms.
fn distant(fasti: &Fasti, control: &str) -> anyhow::Result<Value> {
    let network = Network::new(fasti, 1, DISTANT, control)?;
    let (mut own, mut baseline) = (Vec::new(), Vec::new());
    for number in 0..3 {
        let document = network.hub.upload(LARGE)?;
        let start = network.hub.publish(&format!("D{number}"), &[&document])?;
        own.push(network.wait_for_document(&document)? - start);
        baseline.push(network.curl(&document)?);
    }
    own.sort();
    baseline.sort();
    Ok(json!({
        "document_25_mb_ms": spread(&mut own),
        "curl_ms": spread(&mut baseline),
        "share_of_curl_speed": round(baseline[1].div_duration_f64(own[1])),
    }))
}

/// Log entries, a small document and an outage while a large document fills a line of 8 Mbit/s.
fn narrow(fasti: &Fasti, control: &str) -> anyhow::Result<Value> {
    const SIZE: usize = 10_000_000;
    let network = Network::new(fasti, 1, NARROW, control)?;
    let Network { hub, branches, lines, .. } = &network;
    let mut idle = network.propagate(hub, "I", 10)?;
    let (large, small, sent) = (hub.upload(SIZE)?, hub.upload(SMALL)?, hub.sent_bytes()?);
    hub.publish("LARGE", &[&large])?;
    // The window has reached its full size by then.
    std::thread::sleep(Duration::from_secs(2));
    let mut busy = network.propagate(hub, "B", 10)?;
    let start = hub.publish("SMALL", &[&small])?;
    let overtaking = network.wait_for_document(&small)? - start;
    std::thread::sleep(Duration::from_secs(1));
    let is_unfinished = !branches[0].has(&large);
    lines[0].set_connected(false)?;
    std::thread::sleep(OUTAGE);
    lines[0].set_connected(true)?;
    network.wait_for_document(&large)?;
    Ok(json!({
        "entry_on_idle_line_ms": spread(&mut idle),
        "entry_during_transfer_ms": spread(&mut busy),
        "document_20_kb_during_transfer_ms": overtaking.as_millis(),
        "bytes_repeated_after_outage":
            is_unfinished.then_some((hub.sent_bytes()? - sent).saturating_sub((SIZE + SMALL) as u64)),
    }))
}

/// Five offices. Each branch's line has 80 ms of delay and 2% loss in each direction.
fn lossy(fasti: &Fasti, control: &str) -> anyhow::Result<Value> {
    let network = Network::new(fasti, 4, LOSSY, control)?;
    let hub = &network.hub;
    let mut figures = json!({
        "entry_from_hub_ms": spread(&mut network.propagate(hub, "H", 30)?),
        "entry_from_branch_ms": spread(&mut network.propagate(&network.branches[0], "B", 30)?),
    });
    for (name, size) in [("document_20_kb", SMALL), ("document_25_mb", LARGE)] {
        let document = hub.upload(size)?;
        let start = hub.publish(name, &[&document])?;
        let own = network.wait_for_document(&document)? - start;
        figures[name] =
            json!({ "ms": own.as_millis(), "curl_ms": network.curl(&document)?.as_millis() });
    }
    Ok(figures)
}

impl Network {
    fn new(fasti: &Fasti, count: usize, quality: Quality, control: &str) -> anyhow::Result<Self> {
        let (mut internet, root) = (Internet::new()?, tempfile::tempdir()?);
        let (namespace, address) = internet.public("hub")?;
        // Set on the routes, so that the machine's default does not affect the result.
        ip(&namespace, &format!("route replace 203.0.113.0/24 dev wan congctl {control}"))
            .with_context(|| format!("this kernel needs the module tcp_{control}"))?;
        let mut hub = Office::new(fasti, namespace, root.path());
        hub.call(&["init", "--office", "Hub"])?;
        hub.start(&address)?;
        let mut server = inside(&hub.namespace, "python3");
        server.args(["-m", "http.server", "8000", "--bind", &address, "--directory"]);
        server.arg(hub.documents()).stdout(Stdio::null()).stderr(Stdio::null());
        let server = Running(server.spawn()?);
        let (mut branches, mut lines) = (Vec::new(), Vec::new());
        for name in (0..count).map(|number| format!("branch{number}")) {
            let mut branch = Office::new(fasti, internet.private(&name)?, root.path());
            let route = format!("route replace default via 192.168.1.1 congctl {control}");
            ip(&branch.namespace, &route)?;
            lines.push(Line::new(internet.last_port(), quality, root.path())?);
            branch.call(&["join", &hub.call(&["member", "invite", "--office", &name])?])?;
            branch.start("192.168.1.2")?;
            branches.push(branch);
        }
        for branch in &branches {
            wait_for("a branch to sync", || {
                std::thread::sleep(Duration::from_millis(100));
                Ok(branch.status()?["frontier"] == hub.status()?["frontier"])
            })?;
        }
        let server_url = format!("http://{address}:8000");
        Ok(Self {
            hub,
            branches,
            lines,
            _server: server,
            server_url,
            _internet: internet,
            _root: root,
        })
    }

    /// The times from an entry being durable at its author until it is durable at every office.
    fn propagate(
        &self,
        author: &Office,
        prefix: &str,
        count: usize,
    ) -> anyhow::Result<Vec<Duration>> {
        let mut times = Vec::new();
        for policy in (0..count).map(|number| format!("{prefix}{number}")) {
            let start = author.publish(&policy, &[])?;
            let mut end = start;
            for office in self.branches.iter().chain([&self.hub]) {
                if office.namespace != author.namespace {
                    end = end.max(office.arrival(&policy)?);
                }
            }
            times.push(end - start);
        }
        Ok(times)
    }

    /// Returns when the last branch has the document.
    fn wait_for_document(&self, document: &Value) -> anyhow::Result<Instant> {
        let start = Instant::now();
        while !self.branches.iter().all(|branch| branch.has(document)) {
            ensure!(start.elapsed() < Duration::from_secs(1200), "a document did not arrive");
            std::thread::sleep(Duration::from_millis(5));
        }
        Ok(Instant::now())
    }

    /// The time until all branches have downloaded a document at once over plain HTTP.
    fn curl(&self, document: &Value) -> anyhow::Result<Duration> {
        let url =
            format!("{}/{}", self.server_url, document["sha256"].as_str().context("no hash")?);
        let downloads = Vec::from_iter(self.branches.iter().map(|branch| {
            let mut command = curl(&branch.namespace, &url);
            command.args(["--output", "/dev/null", "--write-out", "%{time_total}"]);
            std::thread::spawn(move || output(&mut command))
        }));
        let mut longest = Duration::ZERO;
        for download in downloads {
            let seconds = download.join().ok().context("a download panicked")??;
            longest = longest.max(Duration::from_secs_f64(seconds.parse()?));
        }
        Ok(longest)
    }
}

fn spread(times: &mut [Duration]) -> Value {
    times.sort();
    let [min, median, max] = [0, times.len() / 2, times.len() - 1].map(|at| times[at].as_millis());
    json!({ "min": min, "median": median, "max": max })
}
