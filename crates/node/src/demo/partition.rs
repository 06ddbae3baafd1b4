//! Two sides of a partition move the policy's date and edit its text. The newer date wins, and the sentences merge.

use std::time::Instant;

use anyhow::{Context as _, ensure};
use serde_json::json;

use super::acts::{PATH, POLICY, text};
use super::heads;
use super::room::reconnect;
use super::show::{Show, millis, millis_fact};
use super::week::days_ago;
use crate::cluster::{Cluster, Node, wait_for};

/// Each side rewrites one of the policy's two sentences.
const NEAR_SENTENCE: &str = "Clubs and schools may apply.";
const FAR_SENTENCE: &str = "Grants cover equipment and travel.";

pub(crate) fn play(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    let all = Vec::from_iter(0..cluster.nodes.len());
    let (near, far) = all.split_at(all.len() - 2);
    // The last two offices are cut off. `here` edits on the core platform's side, and `there` on the other.
    let here = &cluster.nodes[near[near.len() - 1]];
    let there = &cluster.nodes[far[0]];
    let beyond = &cluster.nodes[far[1]];
    show.act(&format!(
        "Disconnect {} and {}, and change the policy on both sides",
        there.name, beyond.name
    ));
    cluster.divide(&[near, far])?;
    let peers = |node: &Node| anyhow::Ok(node.api().get("/v1/status")?["peers"].take());
    // It is in effect once those two have at most one peer, each other.
    wait_for("the partition", || {
        Ok([peers(there)?, peers(beyond)?].iter().all(|all| all.get(1).is_none()))
    })?;

    let newer_date = days_ago(7);
    let edits = [
        (here, days_ago(14), format!("{NEAR_SENTENCE} Grants cover equipment.")),
        (there, newer_date.clone(), format!("Clubs may apply. {FAR_SENTENCE}")),
    ];
    let mut rows = vec![["office", "heads", "starts", "text"].map(String::from).to_vec()];
    for (node, date, description) in edits {
        let payload =
            json!({ "policy_id": POLICY, "start_date": date, "description": description });
        let body = json!({ "type": "policy_update", "payload": payload });
        node.api().send("POST", "/v1/publish", &body)?;
        rows.push([vec![node.name.clone(), heads::of(node)?], shown(node)?.to_vec()].concat());
    }
    show.table(&rows);
    show.aside(&format!("{} edited after {}, without knowing of its edit", there.name, here.name));

    show.act("Reconnect: the newer date wins, and the sentences merge");
    let began = Instant::now();
    reconnect(cluster)?;
    let took = began.elapsed();
    show.aside(&format!("all nodes are connected and in sync after {}", millis(took)));
    show.fact("heal_ms", millis_fact(took));
    let merged = format!("{NEAR_SENTENCE} {FAR_SENTENCE}");
    for node in &cluster.nodes {
        let shown = shown(node)?;
        ensure!(shown == [newer_date.as_str(), merged.as_str()], "{} shows {shown:?}", node.name);
    }
    show.verdict(true, &format!("every office shows {newer_date} and {merged:?}"));
    show.say(&format!("  from {}: {NEAR_SENTENCE:?}", here.name));
    show.say(&format!("  from {}: {FAR_SENTENCE:?} and the date", there.name));
    heads::show_equal(show, cluster)?;
    resolve(show, cluster, &here.name, &newer_date)
}

/// The older date is not lost: it stays listed until a user decides.
fn resolve(
    show: &mut Show,
    cluster: &Cluster,
    loser: &str,
    newer_date: &str,
) -> anyhow::Result<()> {
    let core = &cluster.nodes[0];
    let listed = core.api().get("/v1/conflicts")?;
    for node in &cluster.nodes {
        ensure!(node.api().get("/v1/conflicts")? == listed, "{} lists other conflicts", node.name);
    }
    let conflicts = listed["conflicts"].as_array().context("a list without conflicts")?;
    ensure!(conflicts.len() == 1, "expected one conflict, and found {}", conflicts.len());
    show.fact("conflicts", conflicts.len());
    let path = format!("/v1/conflicts/{}/resolve", text(&conflicts[0], "id"));
    core.api().send("POST", &path, &json!({ "keep": conflicts[0]["choices"][0]["keep"] }))?;
    cluster.wait_until_equal()?;
    ensure!(shown(core)?[0] == newer_date, "the resolution kept the older date");
    show.say(&format!(
        "Every office lists {loser}'s date as a conflict. The core platform keeps {newer_date}."
    ));
    Ok(())
}

/// The policy's first day and text at a node.
fn shown(node: &Node) -> anyhow::Result<[String; 2]> {
    let event = node.api().get(PATH)?;
    Ok([text(&event, "start").chars().take(10).collect(), text(&event, "description")])
}
