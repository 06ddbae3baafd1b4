//! The heads of the network's Automerge document, which are equal at offices that have the same entries.

use serde_json::Value;

use super::show::Show;
use crate::cluster::{Cluster, Node, wait_for};

/// Enough digits to tell two hashes apart.
const SHOWN_DIGITS: usize = 8;

/// A node's abbreviated heads, once its document reflects its whole log.
pub(crate) fn of(node: &Node) -> anyhow::Result<String> {
    let mut document = Value::Null;
    wait_for("the Automerge document", || {
        document = node.api().get("/v1/status")?["automerge"].take();
        Ok(document["state"] == "current")
    })?;

    let hashes = document["heads"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let abbreviated = Vec::from_iter(hashes.filter_map(|hash| hash.get(..SHOWN_DIGITS)));
    Ok(abbreviated.join(" "))
}

/// Returns each node's heads.
pub(crate) fn wait_until_equal(cluster: &Cluster) -> anyhow::Result<Vec<String>> {
    let mut all = Vec::new();
    wait_for("equal heads", || {
        all = cluster.nodes.iter().map(of).collect::<anyhow::Result<_>>()?;
        Ok(all.iter().all(|heads| *heads == all[0]))
    })?;
    Ok(all)
}

pub(crate) fn show_equal(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    let all = wait_until_equal(cluster)?;
    show.verdict(true, &format!("every office's Automerge document has the heads {}", all[0]));
    show.fact("heads", all);
    Ok(())
}
