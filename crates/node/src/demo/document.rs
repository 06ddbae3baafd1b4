//! A stock Automerge document follows a change that another office publishes.

use anyhow::{Context as _, ensure};
use automerge::{AutoSerde, Automerge};
use serde_json::{Value, json};

use super::show::Show;
use crate::cluster::{Cluster, Node};

const BUDGET: u64 = 300_000;

pub(crate) fn play(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    let (core, office) = (&cluster.nodes[0], cluster.nodes.last().context("no nodes")?);
    show.act(&format!("Follow {}'s policy calendar as an Automerge document", office.name));
    let mut copy = download(office)?;
    show.aside(&format!("a client loads GET /v1/automerge at {}", office.name));
    show.say(&format!("policies[\"YSP-2024\"].terms.budget is {}", budget(&copy)));

    let payload = json!({ "policy_id": "YSP-2024", "budget": BUDGET });
    core.api().send(
        "POST",
        "/v1/publish",
        &json!({ "type": "policy_update", "payload": payload }),
    )?;
    show.say(&format!("The core platform publishes a budget of {BUDGET}."));
    cluster.wait_until_equal()?;

    let before = copy.get_heads();
    copy.merge(&mut download(office)?)?;
    let changes = copy.get_changes(&before).len();
    show.aside(&format!("the client merges {}'s document; new changes: {changes}", office.name));
    let merged = budget(&copy);
    ensure!(merged == BUDGET, "the Automerge document has a budget of {merged}");
    show.verdict(true, &format!("policies[\"YSP-2024\"].terms.budget is {merged}"));
    show.fact("automerge_changes", changes);
    Ok(())
}

fn download(node: &Node) -> anyhow::Result<Automerge> {
    Ok(Automerge::load(&node.api().bytes("/v1/automerge")?)?)
}

fn budget(document: &Automerge) -> Value {
    json!(AutoSerde::from(document))["policies"]["YSP-2024"]["terms"]["budget"].clone()
}
