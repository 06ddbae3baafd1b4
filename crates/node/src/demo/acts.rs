//! The demo's basic acts: start the network, publish a policy, kill a node during writes, and compare all nodes at the end.
//!
//! The founding office, `cluster.nodes[0]`, plays the core platform. [`Show`] prints the narration, and collects the facts for
//! `--json`.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use serde_json::{Value, json};

use super::show::{Show, millis, millis_fact};
use super::week::days_ago;
use crate::cluster::{Api, Cluster, Fasti, Node, Stream, wait_for};

/// The ID of the policy that the demo follows, its event's UID, and that event's path in the API.
pub(crate) const POLICY: &str = "YSP";
pub(crate) const UID: &str = "policy-YSP";
pub(crate) const PATH: &str = "/v1/events/policy-YSP";
const TEXT: &str = "Clubs may apply. Grants cover equipment.";
/// Later acts move the start. It stays in the past, so the policy is always in force.
const FIRST_START_DAYS_AGO: i64 = 21;
/// The number of events that the core platform writes while a node is killed.
const BURST: usize = 300;

pub(crate) fn start(show: &mut Show, fasti: &Fasti, names: &[String]) -> anyhow::Result<Cluster> {
    show.section(&format!("Start the core platform and {} offices", names.len() - 1));
    let began = Instant::now();
    let mut cluster = Cluster::found(fasti, &names[0])?;
    for name in &names[1..] {
        cluster.join(name)?;
    }
    show.aside("each office is a process of its own, and joins with a single-use ticket");
    cluster.wait_until_linked()?;
    cluster.wait_until_equal()?;
    let took = began.elapsed();
    show.verdict(
        true,
        &format!("all {} nodes are connected to each other after {}", names.len(), millis(took)),
    );
    show.fact("nodes", names.len());
    Ok(cluster)
}

pub(crate) fn publish(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    show.act("Publish \"Youth Sports Funding\" at the core platform");
    let (core, offices) = cluster.nodes.split_first().context("no nodes")?;
    let Latencies { answered, arrived } = publish_and_time(core, offices)?;
    show.aside(&format!(
        "acknowledged after {}: signed and stored on the core platform's disk",
        millis(answered)
    ));

    let mut rows =
        vec![["office", "title in its calendar", "start", "latency"].map(String::from).to_vec()];
    for (office, arrived) in offices.iter().zip(&arrived) {
        let event = office.api().event(UID)?.context("an office did not receive the policy")?;
        let start = text(&event, "start");
        rows.push(vec![
            office.name.clone(),
            text(&event, "title"),
            start[..10.min(start.len())].into(),
            millis(*arrived),
        ]);
    }
    show.table(&rows);
    show.aside(
        "latency: from the request until the verified, stored change is on the office's event stream",
    );
    show.fact("publish_ms", arrived.iter().map(|time| millis_fact(*time)).collect::<Vec<_>>());
    Ok(())
}

/// Times since the request to publish.
struct Latencies {
    /// Until the core platform's response.
    answered: Duration,
    /// Until the policy was on each office's event stream.
    arrived: Vec<Duration>,
}

/// Publishes the policy, while a thread for each office waits for it.
fn publish_and_time(core: &Node, offices: &[Node]) -> anyhow::Result<Latencies> {
    let streams: Vec<Stream> =
        offices.iter().map(|office| office.api().stream()).collect::<anyhow::Result<_>>()?;
    let began = Instant::now();
    std::thread::scope(|scope| {
        let waiting: Vec<_> =
            streams.into_iter().map(|stream| scope.spawn(move || arrival(stream, began))).collect();
        let payload = json!({
            "policy_id": POLICY, "title": "Youth Sports Funding", "start_date": days_ago(FIRST_START_DAYS_AGO),
            "description": TEXT, "budget": 250_000,
        });
        let body = json!({ "type": "policy_start", "payload": payload });
        core.api().send("POST", "/v1/publish", &body)?;
        let answered = began.elapsed();

        let mut arrived = Vec::new();
        for thread in waiting {
            let Ok(time) = thread.join() else { anyhow::bail!("an event stream reader panicked") };
            arrived.push(time?);
        }
        Ok(Latencies { answered, arrived })
    })
}

/// When the policy comes over an event stream.
fn arrival(mut stream: Stream, began: Instant) -> anyhow::Result<Duration> {
    loop {
        let message = stream.next_message()?;
        if message.kind == "event" && message.data["uid"] == UID {
            return Ok(began.elapsed());
        }
    }
}

pub(crate) fn edit(show: &Show, node: &Node, patch: &Value) -> anyhow::Result<()> {
    node.api().send("PATCH", PATH, patch)?;
    show.aside(&format!("{} edits {}", node.name, patch));
    Ok(())
}

/// Kills the last office's node while it and the core platform write. Fails if any acknowledged write is lost.
pub(crate) fn kill_in_a_burst(show: &mut Show, cluster: &mut Cluster) -> anyhow::Result<()> {
    let last = cluster.nodes.len() - 1;
    let victim_name = cluster.nodes[last].name.clone();
    show.act(&format!("Kill {victim_name}'s node (SIGKILL) during a burst of writes"));

    let core = cluster.nodes[0].api().clone();
    let victim = cluster.nodes[last].api().clone();
    let answered = AtomicUsize::new(0);
    let from_core = std::thread::scope(|scope| -> anyhow::Result<_> {
        let publishing = scope.spawn(|| {
            (0..BURST).filter(|n| add_event(&core, &format!("burst-{n}")).is_ok()).count()
        });
        // The victim writes as well: what it answered must survive it.
        scope.spawn(|| {
            while add_event(&victim, &format!("last-{}", answered.load(Relaxed))).is_ok() {
                answered.fetch_add(1, Relaxed);
            }
        });
        wait_for("the burst to start", || Ok(answered.load(Relaxed) >= BURST / 10))?;
        cluster.nodes[last].kill()?;
        Ok(publishing.join().unwrap_or(0))
    })?;
    let from_victim = answered.into_inner();
    show.aside(&format!("the core platform acknowledged {from_core} of {BURST} writes; {victim_name} acknowledged {from_victim} before the crash"));

    let began = Instant::now();
    cluster.nodes[last].start()?;
    let ready = began.elapsed();
    cluster.wait_until_linked()?;
    cluster.wait_until_equal()?;
    let equal = began.elapsed();
    show.aside(&format!(
        "restarted: ready after {}, caught up after {}",
        millis(ready),
        millis(equal)
    ));

    // The core platform must have taken all of its own writes, and have each one that the victim acknowledged.
    let mut lost = BURST - from_core;
    for n in 0..from_victim {
        lost += usize::from(cluster.nodes[0].api().event(&format!("last-{n}"))?.is_none());
    }
    show.verdict(lost == 0, &format!("{lost} acknowledged writes were lost"));
    anyhow::ensure!(lost == 0, "acknowledged writes were lost");
    show.fact("restart_ms", millis_fact(equal));
    show.fact("answered", from_core + from_victim);
    show.fact("lost", lost);
    Ok(())
}

/// The burst consists of events, because hundreds of policies would crowd the real ones out of the web UI. They are old
/// enough to stay out of this month's calendar.
fn add_event(api: &Api, uid: &str) -> anyhow::Result<Value> {
    let start = format!("{}T09:00:00", days_ago(90));
    let event =
        json!({ "@type": "Event", "uid": uid, "title": "Club registration", "start": start });
    api.send("POST", "/v1/events", &event)
}

/// Waits for the nodes to converge, and returns whether they did. Equal *frontiers* mean equal sets of log entries.
pub(crate) fn compare(show: &mut Show, cluster: &Cluster, has_table: bool) -> anyhow::Result<bool> {
    // Acknowledgements follow the entries by a tenth of a second.
    // The table shows the statuses that passed this check, because a receipt can arrive at any time.
    let mut statuses: Vec<Value> = Vec::new();
    let known = wait_for("all nodes to acknowledge all entries", || {
        let all = cluster.nodes.iter().map(|node| node.api().get("/v1/status"));
        statuses = all.collect::<anyhow::Result<_>>()?;
        for status in &statuses {
            let members = status["members"].as_array().context("a status without members")?;
            if !members.iter().all(|member| member["acknowledged"] == true) {
                return Ok(false);
            }
        }
        Ok(statuses.iter().all(|status| status["frontier"] == statuses[0]["frontier"]))
    });

    let mut rows = vec![
        ["office", "frontier", "entries", "events", "conflicts", "acknowledged by"]
            .map(String::from)
            .to_vec(),
    ];
    let mut frontiers = Vec::new();
    for (node, status) in cluster.nodes.iter().zip(&statuses) {
        let members = status["members"].as_array().context("a status without members")?;
        let acknowledged = members.iter().filter(|member| member["acknowledged"] == true).count();
        let frontier = text(status, "frontier");
        rows.push(vec![
            node.name.clone(),
            frontier.chars().take(16).collect(),
            status["entries"].to_string(),
            status["events"].to_string(),
            status["conflicts"].to_string(),
            format!("{acknowledged} of {}", members.len()),
        ]);
        frontiers.push(frontier);
    }
    if has_table {
        show.table(&rows);
    }

    let equal = frontiers.windows(2).all(|pair| pair[0] == pair[1]);
    show.verdict(
        equal,
        if equal { "all nodes have the same data" } else { "the nodes have different data" },
    );
    if let Err(error) = &known {
        show.verdict(false, &format!("{error:#}"));
    }
    show.fact("frontiers", frontiers);
    show.fact("equal", equal);
    Ok(equal && known.is_ok())
}

/// A JSON object's string member, or an empty string.
pub(crate) fn text(value: &Value, field: &str) -> String {
    value[field].as_str().unwrap_or_default().to_owned()
}
