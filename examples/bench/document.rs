//! The cost of the Automerge document: a network with a client at each node, beside one that runs with `--no-automerge`.

use std::sync::mpsc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use automerge::{Automerge, ROOT, ReadDoc as _};
use fasti_tests::{Api, Cluster, Fasti};
use serde_json::{Value, json};

use crate::follower::Follower;
use crate::large::memory;
use crate::network::{self, BATCH, percentiles, round};

const RECEIVERS: usize = 3;
const ROUNDS: u64 = 10;
/// Long enough for several updates of the document.
const ROUND: Duration = Duration::from_secs(2);
/// Lets the document's work end before the other network's turn.
const SETTLE: Duration = Duration::from_secs(2);

pub(crate) fn measure(fasti: &Fasti, policies: u64) -> anyhow::Result<Value> {
    let disabled = fasti.clone().with_env("FASTI_NO_AUTOMERGE", "1");
    let mut clusters =
        [populate(&disabled, policies, RECEIVERS)?, populate(fasti, policies, RECEIVERS)?];
    let bytes = clusters[1].nodes[1].api().bytes("/v1/automerge")?;
    let document = Automerge::load(&bytes)?;
    let (_, map) = document.get(ROOT, "policies")?.context("no policies")?;
    ensure!(document.length(map) as u64 == policies, "the document lacks policies");
    clusters[1].nodes.iter().try_for_each(|node| follow(node.api()))?;
    let built = megabytes(&clusters)?;

    for cluster in &mut clusters {
        for node in &mut cluster.nodes {
            node.stop()?;
            node.start()?;
        }
        cluster.wait_until_linked()?;
    }
    let restarted = Instant::now();
    clusters[1].nodes.iter().try_for_each(|node| follow(node.api()))?;
    let reload = restarted.elapsed();
    let loaded = megabytes(&clusters)?;

    let arrivals = [network::arrivals(&clusters[0])?, network::arrivals(&clusters[1])?];
    let mut times = [Vec::new(), Vec::new()];
    // Alternating rounds share any other load on the machine.
    for _ in 0..ROUNDS {
        for ((cluster, arrivals), times) in clusters.iter().zip(&arrivals).zip(&mut times) {
            let start = Instant::now();
            while start.elapsed() < ROUND {
                let number = policies + times.len() as u64;
                times.push(propagate(cluster, arrivals, number)?);
            }
            std::thread::sleep(SETTLE);
        }
    }
    let [without, with] = times.each_mut().map(|times| percentiles(times));
    let ratio =
        |of: fn(&[Duration]) -> Duration| round(of(&times[1]).div_duration_f64(of(&times[0])));
    Ok(json!({
        "policies": policies,
        "document_bytes": bytes.len(),
        "all_clients_synced_after_restart_seconds": round(reload.as_secs_f64()),
        "memory_mb": { "after_publishing": built, "after_restart": loaded },
        "everywhere_ms": { "without": without, "with": with },
        "median_ratio": ratio(|sorted| sorted[sorted.len() / 2]),
        "mean_ratio": ratio(|times| times.iter().sum()),
    }))
}

/// Every tenth policy has a meeting and a deadline.
pub(crate) fn populate(fasti: &Fasti, policies: u64, receivers: usize) -> anyhow::Result<Cluster> {
    let cluster = network::cluster(fasti, receivers)?;
    let policy = |number: u64| {
        let mut policy = network::policy(number);
        let payload = &mut policy["payload"];
        payload["description"] =
            json!(format!("Clubs in district {number} can apply for funding. ").repeat(10));
        if number.is_multiple_of(10) {
            payload["fasti:meeting"] = json!({ "time": "09:00", "timeZone": "America/Denver", "duration": "PT1H", "rule": "FREQ=WEEKLY" });
            payload["fasti:deadlines"] = json!({ "Report": "2024-09-30" });
        }
        policy
    };
    for batch in Vec::from_iter((0..policies).map(policy)).chunks(BATCH as usize) {
        cluster.nodes[0].api().send("POST", "/v1/publish", &json!(batch))?;
    }
    cluster.wait_until_equal()?;
    Ok(cluster)
}

/// The mean resident and peak memory of each network's nodes.
fn megabytes(clusters: &[Cluster; 2]) -> anyhow::Result<Value> {
    std::thread::sleep(SETTLE * 5);
    let (mut resident, mut peak) = ([0; 2], [0; 2]);
    for (side, cluster) in clusters.iter().enumerate() {
        for node in &cluster.nodes {
            let (now, most) = memory(node)?;
            resident[side] += now;
            peak[side] += most;
        }
    }
    let figures = |sums: [u64; 2]| {
        let [without, with] = sums.map(|sum| (sum as f64 / (RECEIVERS + 1) as f64 / 1e6).round());
        json!({ "without": without, "with": with, "added": with - without })
    };
    Ok(json!({ "resident": figures(resident), "peak": figures(peak) }))
}

fn propagate(
    cluster: &Cluster,
    arrivals: &mpsc::Receiver<Instant>,
    number: u64,
) -> anyhow::Result<Duration> {
    let start = Instant::now();
    cluster.nodes[0].api().send("POST", "/v1/publish", &network::policy(number))?;
    let mut last = start;
    for _ in 0..RECEIVERS {
        last = last.max(
            arrivals.recv_timeout(Duration::from_secs(30)).context("a change did not arrive")?,
        );
    }
    Ok(last - start)
}

/// Connects a read-only client, which follows the document from then on.
fn follow(api: &Api) -> anyhow::Result<()> {
    let mut follower =
        Follower::connect(api, &api.send("POST", "/v1/automerge/urls", &json!({}))?)?;
    std::thread::spawn(move || while follower.next().is_ok() {});
    Ok(())
}
