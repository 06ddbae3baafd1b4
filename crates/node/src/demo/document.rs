//! An Automerge client follows the network's document at one office, and submits a draft of it at another.

use anyhow::{Context as _, ensure};
use automerge::transaction::Transactable as _;
use automerge::{ActorId, ROOT, ReadDoc as _};
use serde_json::Value;

use super::acts::{PATH, POLICY, text};
use super::client::Client;
use super::heads;
use super::show::Show;
use crate::cluster::Cluster;

const BUDGET: i64 = 300_000;

pub(crate) fn play(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    let [_, reader, .., writer] = &cluster.nodes[..] else { anyhow::bail!("too few offices") };
    show.act(&format!(
        "Read the Automerge document at {}, and submit a draft of it at {}",
        reader.name, writer.name
    ));

    let budget = format!("/policies/{POLICY}/terms/budget");
    let mut client = Client::connect(reader.api())?;
    let old = client.sync_until(&budget, |_| true)?;
    let base = client.document.get_heads();

    let mut draft = client.document.fork();
    let mut change = draft.transaction();
    let mut terms = ROOT;
    for key in ["policies", POLICY, "terms"] {
        terms = change.get(&terms, key)?.with_context(|| format!("the document lacks {key}"))?.1;
    }
    change.put(&terms, "budget", BUDGET)?;
    change.commit();
    show.say(&format!("draft.policies[{POLICY:?}].terms.budget = {BUDGET}   // was {old}"));

    // The other office must have the changes that the draft is based on.
    heads::wait_until_equal(cluster)?;
    let path = "/v1/automerge/urls?edit=true";
    let url = writer.api().send("POST", path, &Value::Null)?;
    let name = ActorId::random().to_string();
    let answer = writer.api().submit_draft(&url, &name, &draft.save_after(&base))?;
    show.aside(&format!("{} answers: {}", writer.name, text(&answer["outcomes"][0], "outcome")));

    client.sync_until(&budget, |value| *value == BUDGET)?;
    show.aside(&format!("the client at {} has received the change", reader.name));

    cluster.wait_until_equal()?;
    for node in &cluster.nodes {
        let budget = node.api().get(PATH)?["fasti:policy"]["payload"]["budget"].take();
        ensure!(budget == BUDGET, "{} has a budget of {budget}", node.name);
    }
    show.verdict(true, &format!("every office has a budget of {BUDGET}"));
    show.fact("automerge_changes", client.document.get_changes(&base).len());
    Ok(())
}
