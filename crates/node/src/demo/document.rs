//! An Automerge client edits the policy calendar at one office, and all others get the change.

use anyhow::{Context as _, ensure};
use automerge::transaction::Transactable as _;
use automerge::{ROOT, ReadDoc as _};

use super::acts::{PATH, POLICY, text};
use super::client::Client;
use super::show::Show;
use crate::cluster::Cluster;

const BUDGET: i64 = 300_000;

pub(crate) fn play(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    let office = cluster.nodes.last().context("no nodes")?;
    show.act(&format!("Edit {}'s calendar with an Automerge client", office.name));
    let mut client = Client::connect(office.api())?;
    let old = client.sync_until(&format!("/policies/{POLICY}/terms/budget"))?;
    let before = client.document.get_heads();

    let (mut change, mut terms) = (client.document.transaction(), ROOT);
    for key in ["policies", POLICY, "terms"] {
        terms = change.get(&terms, key)?.with_context(|| format!("the document lacks {key}"))?.1;
    }
    change.put(&terms, "budget", BUDGET)?;
    let hash = change.commit().0.context("an empty change")?;
    show.say(&format!("doc.policies[{POLICY:?}].terms.budget = {BUDGET}   // was {old}"));
    let answer = client.sync_until(&format!("/edits/{hash}/outcomes/0"))?;
    show.aside(&format!("the node answers in the document: {}", text(&answer, "outcome")));

    cluster.wait_until_equal()?;
    for node in &cluster.nodes {
        let budget = node.api().get(PATH)?["fasti:policy"]["payload"]["budget"].take();
        ensure!(budget == BUDGET, "{} has a budget of {budget}", node.name);
    }
    show.verdict(true, &format!("every office has a budget of {BUDGET}"));
    show.fact("automerge_changes", client.document.get_changes(&before).len());
    Ok(())
}
