//! The cost of the network's Automerge document at one node, for policies with ten edits each.

use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use automerge::transaction::Transactable as _;
use automerge::{AutoCommit, ObjId, ObjType, ROOT, ReadDoc as _};
use fasti_tests::{Cluster, Fasti, Node};
use serde_json::{Value, json};

use crate::follower::Follower;
use crate::large::memory;
use crate::network::{self, BATCH, percentiles, round};

const EDITS: u64 = 10;
const KEYSTROKES: usize = 400;
const DRAFTS: u64 = 10;
/// A node counts as idle after this long without work.
const IDLE_TIME: Duration = Duration::from_secs(7);
const IDLE_CPU_SECONDS: f64 = 0.1;
const TIMEOUT: Duration = Duration::from_secs(900);

/// `beside` is a release without this document, whose memory is the baseline.
pub(crate) fn measure(
    fasti: &Fasti,
    beside: Option<&Fasti>,
    policies: u64,
) -> anyhow::Result<Value> {
    // The older program writes the log, because only the newer one can open both formats.
    let mut cluster = Cluster::found(beside.unwrap_or(fasti), "Core")?;
    let node = &mut cluster.nodes[0];
    populate(node, policies)?;
    let mut figures = json!({ "policies": policies });

    if beside.is_some() {
        wait_until_idle(node)?;
        figures["beside_idle_mb"] = json!(idle_megabytes(node)?);
        restart(node)?;
        figures["beside_restarted_mb"] = json!(idle_megabytes(node)?);
    }

    node.stop()?;
    node.upgrade_to(fasti);
    let _ = std::fs::remove_file(node.dir().join("automerge-network.redb"));
    node.start()?;
    figures["rebuild"] = rebuild(node)?;
    figures["idle_mb"] = json!(idle_megabytes(node)?);
    restart(node)?;
    figures["restarted_mb"] = json!(idle_megabytes(node)?);

    let url = editing_url(node)?;
    figures["first_sync"] = cost(node, || Follower::connect(node.api(), &url).map(drop))?;
    figures["loaded_mb"] = json!(memory(node)?.0 / 1_000_000);

    let bytes = node.api().bytes("/v1/automerge/network")?;
    figures["document_kb"] = json!(bytes.len() / 1000);
    let mut document = AutoCommit::load(&bytes)?;
    let drafts = (0..=DRAFTS).map(|number| draft(&mut document, number));
    let drafts = drafts.collect::<anyhow::Result<Vec<_>>>()?;

    // A client keeps the document loaded, which the node may have ended while the drafts were made.
    let client = Follower::connect(node.api(), &url)?;
    let before = cpu_seconds(node)?;
    for (number, changes) in drafts.iter().enumerate().skip(1) {
        submit(node, &url, number, changes)?;
    }
    figures["loaded_submit_cpu_ms"] =
        json!(((cpu_seconds(node)? - before) * 1000.0 / DRAFTS as f64).round());
    drop(client);

    // The node comes back on another port.
    restart(node)?;
    let url = editing_url(node)?;
    figures["cold_submit"] = cost(node, || submit(node, &url, 0, &drafts[0]))?;
    Ok(figures)
}

/// Seven of ten edits change a number in a text of 450 bytes, and the others the first day.
fn populate(node: &Node, policies: u64) -> anyhow::Result<()> {
    for edit in 0..=EDITS {
        let publication = |number: u64| {
            let mut publication = network::policy(number);
            if edit % 3 == 0 {
                publication["payload"]["start_date"] = json!(format!("2024-04-{:02}", edit + 1));
            }
            if edit == 0 || edit % 3 != 0 {
                let rules =
                    format!("Clubs in district {number} can apply for funding. ").repeat(10);
                publication["payload"]["description"] =
                    json!(format!("{rules}Pay {edit}00 dollars."));
            }
            publication
        };
        for batch in Vec::from_iter((0..policies).map(publication)).chunks(BATCH as usize) {
            node.api().send("POST", "/v1/publish", &json!(batch))?;
        }
    }
    Ok(())
}

/// Writes ordinary events until the document is built.
fn rebuild(node: &Node) -> anyhow::Result<Value> {
    let began = Instant::now();
    let mut writes = Vec::new();
    while node.api().get("/v1/status")?["automerge"]["state"] == "building" {
        ensure!(began.elapsed() < TIMEOUT, "the document was not built");
        let event = json!({ "title": "Lunch", "start": "2024-06-01T12:00:00" });
        let start = Instant::now();
        node.api().send("POST", "/v1/events", &event)?;
        writes.push(start.elapsed());
        std::thread::sleep(Duration::from_millis(100));
    }
    ensure!(!writes.is_empty(), "the document was built before the first write");

    Ok(json!({
        "seconds": round(began.elapsed().as_secs_f64()),
        "cpu_seconds": round(cpu_seconds(node)?),
        "peak_mb": memory(node)?.1 / 1_000_000,
        "writes_ms": percentiles(&mut writes),
    }))
}

/// The changes of a user who types into one policy's text.
fn draft(document: &mut AutoCommit, number: u64) -> anyhow::Result<Vec<u8>> {
    let mut draft = document.fork();
    let base = draft.get_heads();

    let id = network::policy(number)["payload"]["policy_id"].take();
    let mut terms = ROOT;
    for key in ["policies", id.as_str().context("no policy ID")?, "terms"] {
        terms = draft.get(&terms, key)?.with_context(|| format!("the document lacks {key}"))?.1;
    }
    let text = description_as_text(&mut draft, &terms)?;
    for (position, key) in "Schools may apply. ".chars().cycle().take(KEYSTROKES).enumerate() {
        draft.splice_text(&text, position, 0, &key.to_string())?;
        draft.commit();
    }
    Ok(draft.save_after(&base))
}

/// Replaces a whole string with a text, as an editor does.
pub(crate) fn description_as_text(draft: &mut AutoCommit, terms: &ObjId) -> anyhow::Result<ObjId> {
    let (value, id) = draft.get(terms, "description")?.context("there is no text")?;
    let Some(whole) = value.as_str().map(str::to_owned) else { return Ok(id) };

    let text = draft.put_object(terms, "description", ObjType::Text)?;
    draft.splice_text(&text, 0, 0, &whole)?;
    Ok(text)
}

pub(crate) fn editing_url(node: &Node) -> anyhow::Result<Value> {
    node.api().send("POST", "/v1/automerge/urls?edit=true", &Value::Null)
}

fn submit(node: &Node, url: &Value, number: usize, changes: &[u8]) -> anyhow::Result<()> {
    let answer =
        node.api().submit_draft(url, &format!("a-draft-of-the-benchmark-{number}"), changes)?;
    ensure!(answer["outcomes"][0]["outcome"] == "applied", "the draft was answered with {answer}");
    Ok(())
}

fn cost(node: &Node, work: impl Fn() -> anyhow::Result<()>) -> anyhow::Result<Value> {
    let began = Instant::now();
    let before = cpu_seconds(node)?;
    work()?;
    Ok(json!({
        "seconds": round(began.elapsed().as_secs_f64()),
        "cpu_seconds": round(cpu_seconds(node)? - before),
        "peak_mb": memory(node)?.1 / 1_000_000,
    }))
}

pub(crate) fn restart(node: &mut Node) -> anyhow::Result<()> {
    node.stop()?;
    node.start()
}

fn idle_megabytes(node: &Node) -> anyhow::Result<u64> {
    wait_until_idle(node)?;
    Ok(memory(node)?.0 / 1_000_000)
}

pub(crate) fn wait_until_idle(node: &Node) -> anyhow::Result<()> {
    let began = Instant::now();
    loop {
        let before = cpu_seconds(node)?;
        std::thread::sleep(IDLE_TIME);
        if cpu_seconds(node)? - before < IDLE_CPU_SECONDS {
            return Ok(());
        }
        ensure!(began.elapsed() < TIMEOUT, "the node stays busy");
    }
}

pub(crate) fn cpu_seconds(node: &Node) -> anyhow::Result<f64> {
    Ok(node.usage().context("the node is not running")?.0)
}
